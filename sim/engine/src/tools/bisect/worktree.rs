//! A temporary git worktree.

use crate::{Error, tool};
use std::{
    path::{Path, PathBuf},
    process::Command,
};
use tempfile::TempDir;

/// Runs git in `dir`, and returns its standard output.
pub(super) fn git(dir: &Path, args: &[&str]) -> Result<String, Error> {
    tool::output(Command::new("git").args(args).current_dir(dir))
}

/// A worktree of the repository in the current directory. It is removed when dropped.
pub(super) struct Worktree {
    /// The worktree's top directory.
    pub(super) path: PathBuf,
    /// The temporary directory that contains the worktree. It also holds files that must survive
    /// checkouts.
    pub(super) scratch: TempDir,
    /// The canonical top directory of the user's own working tree.
    pub(super) repository: PathBuf,
}

impl Worktree {
    /// Creates a worktree with `commit` checked out.
    pub(super) fn create(commit: &str) -> Result<Worktree, Error> {
        let top = PathBuf::from(git(Path::new("."), &["rev-parse", "--show-toplevel"])?);
        let repository = top.canonicalize().map_err(Error::io(&top))?;
        let scratch = tempfile::tempdir().map_err(Error::io(&std::env::temp_dir()))?;
        let tree = Worktree {
            path: scratch.path().join("tree"),
            scratch,
            repository,
        };
        let path = tree.path.to_string_lossy();
        git(
            &tree.repository,
            &["worktree", "add", "--detach", &path, commit],
        )?;
        Ok(tree)
    }

    /// Returns the directory of this worktree that corresponds to the user's `dir`, and creates it.
    /// That is the top directory if `dir` is `None` or outside the repository.
    pub(super) fn counterpart(&self, dir: Option<&Path>) -> Result<PathBuf, Error> {
        let dir = dir.and_then(|dir| dir.join(".").canonicalize().ok());
        let name = dir
            .as_ref()
            .and_then(|dir| dir.strip_prefix(&self.repository).ok());
        let path = self.path.join(name.unwrap_or(Path::new("")));
        std::fs::create_dir_all(&path).map_err(Error::io(&path))?;
        Ok(path)
    }

    /// Checks out `commit`, discarding changes to tracked files.
    pub(super) fn checkout(&self, commit: &str) -> Result<(), Error> {
        let args = ["checkout", "--quiet", "--force", "--detach", commit];
        git(&self.path, &args).map(drop)
    }
}

impl Drop for Worktree {
    fn drop(&mut self) {
        // If this fails, the next `git worktree prune` cleans up.
        let path = self.path.to_string_lossy();
        _ = git(&self.repository, &["worktree", "remove", "--force", &path]);
    }
}
