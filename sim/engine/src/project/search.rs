//! Finds the `squall.toml` that applies to the current directory.
//!
//! That file names programs to start, so it counts only if it belongs to the user's own project.

use crate::Error;
use squall_init::{PROJECT_FILE, ProjectFile};
use squall_input::bounded;
use squall_scenario::yaml::SOURCE_MAX;
use std::{
    fmt, fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

/// The files that Squall writes beside `plan.yaml`, in a saved run or an archive.
const BESIDE_SAVED_PLAN: [&str; 5] = [
    "run.json",
    "verdict.json",
    "failure.json",
    "calls.log.gz",
    "host.json",
];

/// A project that contains the current directory. Its paths are relative to the current directory.
#[derive(Clone, Debug)]
pub struct UserProject {
    /// The top directory. It is empty if that is the current one.
    pub root: PathBuf,
    /// The settings in `squall.toml`.
    pub file: ProjectFile,
}

/// A `squall.toml` that does not apply. It displays as a warning.
#[derive(Debug, PartialEq, Eq)]
pub struct IgnoredFile {
    path: PathBuf,
    reason: &'static str,
}

impl fmt::Display for IgnoredFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ignoring {}: {}", self.path.display(), self.reason)
    }
}

impl UserProject {
    /// Returns the nearest project, and adds the files that were skipped to `ignored`. `run` is the
    /// saved run that the command was given, from which nothing is trusted.
    pub fn find(
        run: Option<&Path>,
        ignored: &mut Vec<IgnoredFile>,
    ) -> Result<Option<UserProject>, Error> {
        let Ok(current) = std::env::current_dir() else {
            return Ok(None);
        };
        let user = rustix::process::geteuid().as_raw();
        let Some(root) = find_root(&current, run, user, ignored) else {
            return Ok(None);
        };
        let mut file = read(&root.join(PROJECT_FILE))?;
        let paths = file.system.iter_mut().chain(&mut file.harness);
        for path in paths.chain(&mut file.scenarios).chain([&mut file.reports]) {
            *path = root.join(&*path);
        }
        Ok(Some(UserProject { root, file }))
    }
}

/// Reads a project file.
pub fn read(path: &Path) -> Result<ProjectFile, Error> {
    let text = fs::File::open(path)
        .and_then(|file| bounded::read(file, SOURCE_MAX))
        .and_then(|bytes| io::read_to_string(bytes.as_slice()))
        .map_err(Error::io(path))?;
    ProjectFile::parse(&text).map_err(|error| Error::invalid_file(path, error))
}

/// Returns the path from `current` to the nearest directory with a file that `user` can trust.
fn find_root(
    current: &Path,
    run: Option<&Path>,
    user: u32,
    ignored: &mut Vec<IgnoredFile>,
) -> Option<PathBuf> {
    let run = run.and_then(|run| current.join(run).canonicalize().ok());
    let is_saved_run = |dir: &Path| {
        let has = |name: &str| dir.join(name).exists();
        (has("plan.yaml") || has("plan.min.yaml"))
            && (run.as_deref() == Some(dir) || BESIDE_SAVED_PLAN.into_iter().any(has))
    };
    let mut root = PathBuf::new();
    for dir in current.ancestors() {
        let file = dir.join(PROJECT_FILE);
        if file.is_file() {
            let owners = [dir.metadata(), file.metadata(), file.symlink_metadata()];
            let is_own = owners
                .iter()
                .flatten()
                .all(|metadata| metadata.uid() == user);
            let reason = if dir.ancestors().any(is_saved_run) {
                "it is inside a saved run, which must not start programs. If you trust its author, \
                 pass `--system FILE`"
            } else if dir != current && !is_own {
                "it or its directory belongs to another user. If you trust it, run the command in \
                 that directory"
            } else {
                return Some(root);
            };
            let path = root.join(PROJECT_FILE);
            ignored.push(IgnoredFile { path, reason });
        }
        root.push("..");
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Searches from `from` in a tree of empty `files`. Returns the root and the ignored files.
    fn search(
        files: &[&str],
        from: &str,
        run: Option<&str>,
        is_owner: bool,
    ) -> (Option<PathBuf>, Vec<PathBuf>) {
        let temporary = tempfile::tempdir().unwrap();
        let top = temporary.path().canonicalize().unwrap();
        fs::create_dir_all(top.join(from)).unwrap();
        for file in files {
            fs::write(top.join(file), "").unwrap();
        }
        let user = top.metadata().unwrap().uid() + u32::from(!is_owner);
        let mut ignored = vec![];
        let root = find_root(&top.join(from), run.map(Path::new), user, &mut ignored);
        (root, ignored.into_iter().map(|file| file.path).collect())
    }

    #[test]
    fn the_nearest_file_wins() {
        let found = search(&["squall.toml", "a/squall.toml"], "a/b/c", None, true);
        assert_eq!(found, (Some("../..".into()), vec![]));
    }

    #[test]
    fn another_users_file_counts_only_in_the_current_directory() {
        let found = search(&["a/squall.toml"], "a/b", None, false);
        assert_eq!(found, (None, vec!["../squall.toml".into()]));
        let found = search(&["a/squall.toml"], "a", None, false);
        assert_eq!(found, (Some("".into()), vec![]));
    }

    #[test]
    fn files_at_any_depth_of_a_saved_run_are_skipped() {
        let files = [
            "squall.toml",
            "a/plan.yaml",
            "a/run.json",
            "a/b/squall.toml",
        ];
        let found = search(&files, "a/b", None, true);
        assert_eq!(found, (Some("../..".into()), vec!["squall.toml".into()]));
    }

    #[test]
    fn a_plan_makes_a_saved_run_of_a_directory_that_is_given_as_one() {
        let files = ["a/plan.yaml", "a/squall.toml"];
        let (root, _) = search(&files, "a", Some("."), true);
        assert_eq!(root, None);
        let (root, _) = search(&files, "a", None, true);
        assert_eq!(root, Some("".into()));
    }
}
