//! Implements `squall init`. [`create_for_binary`] writes the files for testing an unmodified
//! program, and [`create`] writes an example Rust service with its harness.
//!
//! The harness is a separate Cargo workspace. The simulator's compiler flags apply only there, so
//! they never affect the service's `cargo build` or `cargo test`.

mod binary;
mod error;
mod existing;
mod project_file;
mod source;
mod template;

pub use binary::{
    Service,
    backing::Backing,
    compose::{ComposeDraft, ComposeSystem, path_from},
    create_for_binary,
    database::Database,
    own_server::OwnServer,
};
pub use error::Error;
pub use project_file::{PROJECT_FILE, ProjectFile, ProjectFileError};
pub use source::Source;

use std::{
    fs, io,
    path::{Path, PathBuf},
};
use template::Layout;

/// The path of the Cargo configuration file that sets the simulator's compiler flags, relative to
/// the project's top directory.
pub const HARNESS_CONFIG: &str = "harness/.cargo/config.toml";

/// The command that builds the harness from the project's top directory.
pub const BUILD_COMMAND: &str = "cargo build --release --locked --manifest-path \
    harness/Cargo.toml --config harness/.cargo/config.toml";

/// The commands with which a summary ends.
const NEXT_STEPS: &str = "    squall run      # one seed of the first scenario
    squall sweep    # many seeds of every scenario
After a failure, use `squall replay`, `squall shrink` and `squall explain`.";

/// A file to write.
struct File {
    path: PathBuf,
    contents: String,
}

/// Writes a project into `dir`, or adds a harness to the Cargo project that is already there.
/// Returns a summary for the user.
///
/// # Errors
/// Fails if `dir` has files but no `Cargo.toml`, if a file would be overwritten, or on an I/O
/// error. All checks run before the first write.
pub fn create(dir: &Path, source: &Source) -> Result<String, Error> {
    let layout = layout_of(dir)?;
    let root = resolve(dir)?;
    let files = template::render(layout, &root, source);
    reject_existing(&files)?;
    // Several projects can be added to one workspace at once.
    let workspace = existing::exclude_from_workspace(&root.join("harness"))?;
    let _lock = workspace
        .map(|it| squall_input::atomic::lock_for_update(&it.path).map_err(Error::io(&it.path)))
        .transpose()?;
    let edits: Vec<File> = match layout {
        Layout::NewProject => existing::exclude_from_workspace(&root)?
            .into_iter()
            .collect(),
        Layout::ExistingProject => existing::add_alias(&root)?
            .into_iter()
            .chain(existing::exclude_from_workspace(&root.join("harness"))?)
            .collect(),
    };
    let mut summary = format!("Wrote {} files to {}\n", files.len(), root.display());
    for edit in &edits {
        summary += &format!(
            "{} {}\n",
            if edit.path.exists() {
                "Updated"
            } else {
                "Created"
            },
            edit.path.display()
        );
    }
    write_files(files.iter().chain(&edits))?;
    for note in source.notes() {
        summary += &format!("Note: {note}\n");
    }
    Ok(format!(
        "{summary}Next:\n{}{NEXT_STEPS}\nWithout an installed `squall`, use `cargo harness run` \
         and so on, in the top directory.",
        change_dir(dir)
    ))
}

fn reject_existing(files: &[File]) -> Result<(), Error> {
    match files
        .iter()
        .find(|file| file.path.symlink_metadata().is_ok())
    {
        Some(file) => Err(Error::Exists(file.path.clone())),
        None => Ok(()),
    }
}

/// Writes all of `files`, or none.
fn write_files<'a>(files: impl Iterator<Item = &'a File>) -> Result<(), Error> {
    squall_input::atomic::write_all(files.map(|file| (&*file.path, &*file.contents)))
        .map_err(|(path, error)| Error::io(path)(error))
}

/// Returns the line of a summary that changes to `dir`, which is empty for the current directory.
fn change_dir(dir: &Path) -> String {
    match dir.to_string_lossy() {
        name if name == "." => String::new(),
        name => format!("    cd {}\n", squall_build::shell_quote(&name)),
    }
}

fn layout_of(dir: &Path) -> Result<Layout, Error> {
    if dir.join("Cargo.toml").is_file() {
        return Ok(Layout::ExistingProject);
    }
    match fs::read_dir(dir) {
        // A fresh `git init` counts as empty.
        Ok(mut entries) => {
            if entries.all(|entry| entry.is_ok_and(|entry| entry.file_name() == ".git")) {
                Ok(Layout::NewProject)
            } else {
                Err(Error::NotEmpty(dir.to_path_buf()))
            }
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Layout::NewProject),
        Err(error) => Err(Error::io(dir)(error)),
    }
}

/// Returns the canonical form of a path whose last components may not exist yet.
fn resolve(path: &Path) -> Result<PathBuf, Error> {
    let absolute = std::path::absolute(path).map_err(Error::io(path))?;
    match (
        absolute.canonicalize(),
        absolute.parent(),
        absolute.file_name(),
    ) {
        (Ok(canonical), ..) => Ok(canonical),
        (Err(error), Some(parent), Some(name)) if error.kind() == io::ErrorKind::NotFound => {
            Ok(resolve(parent)?.join(name))
        }
        (Err(error), ..) => Err(Error::io(path)(error)),
    }
}

#[cfg(test)]
mod tests;
