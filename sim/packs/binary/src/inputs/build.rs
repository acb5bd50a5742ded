//! Rejects a test binary that `squall test` has built from other sources than the present ones.

use super::user_builds::{extension, files_below, modified};
use crate::file::SystemFile;
use squall_collections::DynSort;
use squall_run::BuildInputs;
use squall_supervisor::host;
use std::path::{Path, PathBuf};

/// The most files that an error names.
const NAMED_MAX: usize = 5;

/// Fails with a message that names the files which have changed since the build.
pub(crate) fn require_current(file: &SystemFile) -> Result<(), String> {
    let is_checked = file.document.test.is_some() && !host::Image::replaces_host();
    let Some(Ok(dir)) = is_checked.then(|| file.dir.join(".").canonicalize()) else {
        return Ok(());
    };
    let fix = "Repeat the `squall test` command, which builds it again";
    let stored = BuildInputs::read(&dir).map_err(|problem| {
        let path = file.dir.join(BuildInputs::FILE);
        let (path, problem) = (path.display(), squall_input::escape(&problem));
        format!("cannot read {path}, which lists the sources of the test binary: {problem}. {fix}")
    })?;
    let changed = match stored {
        Some(stored) => stored.changed(&dir),
        None => newer_sources(file, &dir).unwrap_or_default(),
    };
    let current = std::env::current_dir().unwrap_or_default();
    let name = |path: &PathBuf| {
        let path = path.strip_prefix(&current).unwrap_or(path);
        squall_input::escape(&path.to_string_lossy()).to_string()
    };
    let names = Vec::from_iter(changed.iter().take(NAMED_MAX).map(name)).join(", ");
    let subject = match changed.len() {
        0 => return Ok(()),
        1 => format!("{names} has"),
        2..=NAMED_MAX => format!("{names} have"),
        all => format!("{names} and {} more have", all - NAMED_MAX),
    };
    Err(format!(
        "the test binary of `{}` is out of date: {subject} changed since it was built. {fix}",
        file.document.name.0
    ))
}

/// For a directory that an earlier release wrote, which lacks the list of sources, returns the
/// project's sources that are newer than the binary.
fn newer_sources(file: &SystemFile, dir: &Path) -> Option<Vec<PathBuf>> {
    dir.parent().filter(|it| it.ends_with("tests"))?;
    let binary = dir.join(&file.document.kinds().first()?.binary.as_ref()?.0);
    let language = match binary.extension() {
        Some(it) if it == "test" => "go",
        _ => binary.parent()?.ends_with("deps").then_some("rs")?,
    };
    let (built, project) = (
        modified(&binary)?,
        file.test_project()?.canonicalize().ok()?,
    );
    let is_newer = |it: &PathBuf| extension(it) == language && modified(it) > Some(built);
    let mut found = Vec::from_iter(files_below(&project).filter(is_newer));
    found.dyn_sort();
    Some(found)
}
