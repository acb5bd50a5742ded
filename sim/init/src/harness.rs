//! Writes an example Rust service with its harness, or adds a harness to a Cargo project.

use crate::{
    Error, Source, existing,
    files::{File, reject_existing, resolve, write_files},
    next_steps::{NEXT_STEPS, change_dir},
    template::{self, Layout},
};
use std::{fs, io, path::Path};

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
