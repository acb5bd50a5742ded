//! Recognizes a source that is newer than its program only because git has written it.
//!
//! A clone gives every file a new modification time, and a change of branches does so for each file
//! that differs. The source then still has the contents from which the program was built.

use std::{
    path::Path,
    process::{Command, Stdio},
    time::{SystemTime, UNIX_EPOCH},
};

/// The most commits of the reflog that are examined for a different version of a source.
const VISITS_MAX: usize = 50;

/// A commit that was checked out.
struct Visit {
    commit: String,
    /// The time of the checkout, in seconds since the Unix epoch.
    at: u64,
    /// True if this commit started the repository, whose files are therefore older.
    is_initial_commit: bool,
}

/// The history of a git checkout since a program was built.
pub(super) struct SinceBuild<'a> {
    root: &'a Path,
    /// The commit whose sources the program should have.
    commit: String,
    /// The commits that were checked out later, or `None` if git has written all sources since.
    later: Option<Vec<String>>,
    /// The time of the build, if only that connects the program with `commit`.
    built_at: Option<u64>,
}

impl<'a> SinceBuild<'a> {
    /// Reads the history of the checkout at `root` since `program` was `built`. Returns `None` without git.
    pub(super) fn read(
        root: &'a Path,
        program: &Path,
        built: SystemTime,
    ) -> Option<SinceBuild<'a>> {
        let of_whole_tree = |commit: String| SinceBuild {
            root,
            commit,
            later: None,
            built_at: None,
        };
        if has_contents_of(root, "HEAD", program) {
            let commit = git(root, &["log", "-1", "--format=%H"], Some(program))?;
            return Some(of_whole_tree(commit.trim().to_string()));
        }
        let built_at = built.duration_since(UNIX_EPOCH).ok()?.as_secs();
        let mut visits = read_reflog(root)?;
        let earlier = visits.iter().position(|visit| visit.at < built_at);
        visits.truncate(earlier.map_or(visits.len(), |index| index + 1));
        let at_build = visits.pop()?;
        // The program is older than the clone, as when CI downloads it from the job that built it.
        if at_build.at > built_at && !at_build.is_initial_commit {
            return Some(SinceBuild {
                built_at: Some(built_at),
                ..of_whole_tree(at_build.commit)
            });
        }
        let later = visits.into_iter().take(VISITS_MAX);
        Some(SinceBuild {
            root,
            commit: at_build.commit,
            later: Some(later.map(|visit| visit.commit).collect()),
            built_at: None,
        })
    }

    /// Returns true if git has rewritten `source` with the contents that it had at the build. Without
    /// such a rewrite, a newer file was edited, and the program may have been built with that edit.
    pub(super) fn has_only_rewritten(&self, source: &Path) -> bool {
        let is_as_in = |commit: &String| has_contents_of(self.root, commit, source);
        let was_rewritten = || {
            self.later
                .as_ref()
                .is_none_or(|later| !later.iter().all(is_as_in))
        };
        let precedes = |built_at: u64| {
            let args = ["log", "-1", "--format=%ct", &self.commit];
            let time = git(self.root, &args, Some(source));
            time.and_then(|time| time.trim().parse().ok()) <= Some(built_at)
        };
        is_as_in(&self.commit) && was_rewritten() && self.built_at.is_none_or(precedes)
    }
}

/// Returns the commits that were checked out, newest first.
fn read_reflog(root: &Path) -> Option<Vec<Visit>> {
    let log = git(
        root,
        &["reflog", "show", "--date=unix", "--format=%H %gd %gs"],
        None,
    )?;
    let parse = |line: &str| {
        let (commit, rest) = line.split_once(" HEAD@{")?;
        let (at, action) = rest.split_once('}')?;
        Some(Visit {
            commit: commit.to_string(),
            at: at.parse().ok()?,
            is_initial_commit: action.trim_start().starts_with("commit (initial)"),
        })
    };
    log.lines().map(parse).collect()
}

/// Returns true if `commit` has the file, with its present contents.
fn has_contents_of(root: &Path, commit: &str, file: &Path) -> bool {
    let listed = git(root, &["ls-tree", commit], Some(file)).unwrap_or_default();
    listed.split_whitespace().nth(2).is_some_and(|stored| {
        git(root, &["hash-object"], Some(file)).is_some_and(|present| present.trim() == stored)
    })
}

/// Runs git in `root`, on `file` if there is one. Returns its output, or `None` if it fails.
fn git(root: &Path, args: &[&str], file: Option<&Path>) -> Option<String> {
    let mut command = Command::new("git");
    command.arg("--literal-pathspecs").args(args);
    command.arg("--").args(file).current_dir(root);
    let output = command.stdin(Stdio::null()).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    output.status.success().then(|| text.into_owned())
}
