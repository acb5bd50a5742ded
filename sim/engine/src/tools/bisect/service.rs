//! Places today's system file in a worktree, so that its paths lead to another commit's service.

use crate::Error;
use std::{
    collections::BTreeSet,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
};
use walkdir::WalkDir;

/// The service of a system file, whose commits are to be searched.
#[derive(Clone, Debug)]
pub struct Service {
    /// The system file, which must be in the repository.
    pub system_file: PathBuf,
    /// The files of the test, relative to the system file. A commit that lacks one gets today's.
    pub test_files: BTreeSet<PathBuf>,
}

impl Service {
    /// Returns the path of the system file within `repository`.
    pub(super) fn path_in(&self, repository: &Path) -> Result<PathBuf, Error> {
        let dir = self.system_file.with_file_name(".");
        let dir = dir.canonicalize().map_err(Error::io(&dir))?;
        let dir = dir.strip_prefix(repository).map_err(|_| {
            Error::Usage(format!(
                "{} is outside the repository {}, so no commit changes its programs. Move it there, \
                 and give `binary` as a relative path",
                self.system_file.display(),
                repository.display()
            ))
        })?;
        Ok(dir.join(self.system_file.file_name().unwrap_or_default()))
    }

    /// Copies the system file from `repository` to `tree`, and the test's files that `tree` lacks.
    pub(super) fn install(&self, repository: &Path, tree: &Path) -> Result<(), Error> {
        let system_file = self.path_in(repository)?;
        let mut files = vec![];
        for path in &self.test_files {
            let Ok(path) = repository
                .join(&system_file)
                .with_file_name(path)
                .canonicalize()
            else {
                continue;
            };
            // A directory that the commit has is left as it is, because it may hold the service.
            let is_missing = |path: &Path| {
                let name = path.strip_prefix(repository);
                name.is_ok_and(|name| tree.join(name).symlink_metadata().is_err())
            };
            if is_missing(&path) {
                let entries = WalkDir::new(path).into_iter().flatten();
                let paths = entries
                    .map(|entry| entry.into_path())
                    .filter(|path| path.is_file());
                files.extend(
                    paths.filter_map(|path| Some(path.strip_prefix(repository).ok()?.into())),
                );
            }
        }
        files.push(system_file);
        files.iter().try_for_each(|name: &PathBuf| {
            let to = tree.join(name);
            copy(&repository.join(name), &to).map_err(Error::io(&to))
        })
    }

    /// Returns the options that select the copy of the system file in `tree`.
    pub(super) fn arguments(&self, repository: &Path, tree: &Path) -> Result<Vec<OsString>, Error> {
        let mut arguments = Vec::new();
        for (name, value) in squall_report::system_options() {
            let value = match *name {
                "--system" => tree.join(self.path_in(repository)?),
                _ => value.clone(),
            };
            arguments
                .push([name.as_ref(), value.as_os_str()].join("=".as_ref() as &std::ffi::OsStr));
        }
        Ok(arguments)
    }
}

/// Copies a file with its permissions. A link at `to` is replaced, and not followed.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    _ = fs::remove_file(to);
    squall_input::atomic::write(to, fs::read(from)?)?;
    fs::set_permissions(to, fs::metadata(from)?.permissions())
}
