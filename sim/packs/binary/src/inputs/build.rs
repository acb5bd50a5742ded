//! Rejects a test binary that `squall test` has built from other sources than the present ones.

use crate::file::SystemFile;
use squall_run::BuildInputs;
use squall_supervisor::host;
use std::path::PathBuf;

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
    // Earlier releases stored no list.
    let changed = stored.map_or_else(Vec::new, |stored| stored.changed(&dir));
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
