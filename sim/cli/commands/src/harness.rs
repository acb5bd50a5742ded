//! Builds the Rust harness that `squall.toml` names, and runs the command there.

use crate::invocation::Invocation;
use serde_json::Value;
use squall_engine::Error;
use squall_report::CommandLine;
use std::{
    os::unix::process::CommandExt as _,
    path::Path,
    process::{Command, Stdio},
};

/// The variable that gives a harness the word with which the user started Squall.
const STARTED_BY: &str = "SQUALL_STARTED_BY";

/// The commands that need the system under test.
const COMMANDS: [&str; 17] = [
    "run", "sweep", "replay", "debug", "shrink", "explain", "keep", "verify", "lint", "plan",
    "list", "score", "record", "new", "schema", "bisect", "tune",
];

/// Makes printed commands start with `squall` if that started this harness, so that they rebuild it.
pub(crate) fn adopt_program_name() {
    std::env::var(STARTED_BY)
        .into_iter()
        .for_each(squall_report::set_printed_program);
}

/// Returns whether the harness must run this command.
pub(crate) fn is_needed(given: &Invocation) -> bool {
    // With a model, `check` reads the history of another tool.
    let needs_system =
        COMMANDS.contains(&given.name.as_str()) || (given.name == "check" && !given.has("model"));
    needs_system
        && !given.has("system")
        && !given.has("run_programs")
        && std::env::var_os(STARTED_BY).is_none()
}

/// Builds the package in `harness`, and replaces this process with it. Returns only an error.
pub(crate) fn exec(root: &Path, harness: &Path) -> Error {
    match build(root, harness) {
        Ok(executable) => {
            let mut command = Command::new(&executable);
            command.args(std::env::args_os().skip(1));
            let error = command.env(STARTED_BY, CommandLine::program()).exec();
            Error::io(executable.as_ref())(error)
        }
        Err(error) => error,
    }
}

/// Returns the path of the harness's executable.
fn build(root: &Path, harness: &Path) -> Result<String, Error> {
    let manifest = harness.join("Cargo.toml");
    let manifest = manifest.canonicalize().map_err(|error| {
        let reason = format!("{error}: `harness` in squall.toml must name a Cargo package");
        Error::invalid_file(&manifest, reason)
    })?;
    let mut cargo = Command::new("cargo");
    cargo.args([
        "build",
        "--release",
        "--message-format=json-render-diagnostics",
    ]);
    cargo.arg("--manifest-path").arg(&manifest);
    // Cargo reads the configuration of its working directory itself, and would repeat the flags.
    let config = manifest.with_file_name(".cargo/config.toml");
    let top = root.join(".");
    if config.exists() && top.canonicalize().ok().as_deref() != manifest.parent() {
        cargo.arg("--config").arg(config);
    }
    cargo.current_dir(top).stdin(Stdio::null());
    let output = cargo.stderr(Stdio::inherit()).output().map_err(|error| {
        Error::Usage(format!(
            "cannot run cargo to build the harness: {error}. Install Rust, and put it on PATH"
        ))
    })?;
    let shown = harness.display();
    if !output.status.success() {
        return Err(Error::Usage(format!(
            "the harness in {shown} does not build"
        )));
    }
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let executable = |message: Value| Some(message["executable"].as_str()?.to_string());
    let mut executables = Vec::from_iter(messages.map_while(Result::ok).filter_map(executable));
    match executables.len() {
        1 => Ok(executables.remove(0)),
        count => Err(Error::Usage(format!(
            "the harness in {shown} must build exactly one executable, found {count}"
        ))),
    }
}
