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
    repository: PathBuf,
}

impl Worktree {
    /// Creates a worktree with `commit` checked out.
    pub(super) fn create(commit: &str) -> Result<Worktree, Error> {
        let repository = git(Path::new("."), &["rev-parse", "--show-toplevel"])?.into();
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

    /// Checks out `commit`, discarding changes to tracked files.
    pub(super) fn checkout(&self, commit: &str) -> Result<(), Error> {
        let args = ["checkout", "--quiet", "--force", "--detach", commit];
        git(&self.path, &args).map(drop)
    }
}

impl Drop for Worktree {
    fn drop(&mut self) {
        // If these commands fail, the next `git worktree prune` cleans up.
        _ = git(&self.path, &["bisect", "reset"]);
        let path = self.path.to_string_lossy();
        _ = git(&self.repository, &["worktree", "remove", "--force", &path]);
    }
}
