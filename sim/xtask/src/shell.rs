//! Commands and file operations whose errors name what failed.

use std::{
    error::Error,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

pub(crate) type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

/// Returns the top directory of the repository.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the xtask crate should be two levels below the repository root")
}

/// Returns a cargo command that runs in the top directory.
pub(crate) fn cargo(args: &[&str]) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(args).current_dir(root());
    command
}

/// Runs a command and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("{command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?} failed: {}", output.status).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}

/// Returns cargo's target directory.
pub(crate) fn target_dir() -> Result<PathBuf> {
    let metadata: serde_json::Value = serde_json::from_str(&output(&mut cargo(&[
        "metadata",
        "--no-deps",
        "--format-version",
        "1",
    ]))?)?;
    Ok(metadata["target_directory"]
        .as_str()
        .ok_or("the output of `cargo metadata` has no `target_directory` field")?
        .into())
}

/// Removes a directory that an earlier run may have left.
pub(crate) fn remove_dir(dir: &Path) -> Result {
    if dir.exists() {
        fs::remove_dir_all(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    }
    Ok(())
}

/// Writes a file, creating its directory if needed.
pub(crate) fn write(path: &Path, contents: &str) -> Result {
    let written = path
        .parent()
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| fs::write(path, contents));
    Ok(written.map_err(|error| format!("{}: {error}", path.display()))?)
}

/// Copies a file, creating the destination's directory if needed.
pub(crate) fn copy(from: &Path, to: &Path) -> Result {
    let copied = to
        .parent()
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| fs::copy(from, to));
    copied.map_err(|error| format!("copying {} to {}: {error}", from.display(), to.display()))?;
    Ok(())
}
