//! The files that the docs tests read, and the problems that they report.

use super::markdown::Page;
use crate::support::{expect_exit, is_build_output, root};
use std::{
    collections::BTreeSet,
    fmt, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The directory of files that were saved from earlier releases and are never edited.
const FIXTURES: &str = ".ci/fixtures/";

/// A defect in a file, printed as `PATH:LINE: MESSAGE`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    path: String,
    line: usize,
    message: String,
}

impl Problem {
    pub fn new(path: &str, line: usize, message: impl Into<String>) -> Problem {
        Problem {
            path: path.to_string(),
            line,
            message: message.into(),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.path, self.line, self.message)
    }
}

/// Fails the test with all of the problems, if there are any.
#[track_caller]
pub fn assert_none(mut problems: Vec<Problem>) {
    problems.sort();
    let report: Vec<String> = problems.iter().map(Problem::to_string).collect();
    assert!(
        problems.is_empty(),
        "{} problem(s):\n\n{}\n",
        problems.len(),
        report.join("\n")
    );
}

/// Asserts that there are as many problems as prefixes, and that each problem's text starts with
/// the prefix at the same index.
#[track_caller]
pub fn assert_reported(problems: &[Problem], prefixes: &[&str]) {
    let found: Vec<String> = problems.iter().map(Problem::to_string).collect();
    let equal = found.len() == prefixes.len()
        && found
            .iter()
            .zip(prefixes)
            .all(|(problem, prefix)| problem.starts_with(prefix));
    assert!(equal, "expected {prefixes:#?}\nfound {found:#?}");
}

/// A directory tree, with paths relative to its root.
pub struct Repository {
    root: PathBuf,
    files: BTreeSet<String>,
}

impl Repository {
    /// Lists the files of this git checkout. Ignored files are left out, because a fresh clone does
    /// not have them.
    pub fn checkout() -> Repository {
        let root = root();
        if !root.join(".git").exists() {
            // An unpacked source archive.
            return Repository {
                files: walk(&root),
                root,
            };
        }
        let args = [
            "ls-files",
            "-z",
            "--cached",
            "--others",
            "--exclude-standard",
        ];
        let listed = expect_exit(
            &Command::new("git")
                .args(args)
                .current_dir(&root)
                .output()
                .expect("git is installed"),
            0,
        );
        let files = listed
            .split('\0')
            .filter(|path| root.join(path).is_file())
            .map(str::to_string)
            .collect();
        Repository { root, files }
    }

    /// Writes `files` (path and content) into `root`, for tests of the checks themselves.
    pub fn create(root: &Path, files: &[(&str, &str)]) -> Repository {
        for (path, content) in files {
            let path = root.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        Repository {
            root: root.to_path_buf(),
            files: walk(root),
        }
    }

    /// Returns the path of every file except those in `.ci/fixtures/`.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        self.files
            .iter()
            .map(String::as_str)
            .filter(|path| !path.starts_with(FIXTURES))
    }

    pub fn has_file(&self, path: &str) -> bool {
        self.files.contains(path)
    }

    pub fn has_directory(&self, path: &str) -> bool {
        let prefix = format!("{path}/");
        path.is_empty() || self.files.iter().any(|file| file.starts_with(&prefix))
    }

    /// Reads a file, replacing invalid UTF-8. Panics if it is missing.
    pub fn read(&self, path: &str) -> String {
        let bytes =
            fs::read(self.root.join(path)).unwrap_or_else(|e| panic!("cannot read {path}: {e}"));
        String::from_utf8_lossy(&bytes).into_owned()
    }

    pub fn page(&self, path: &str) -> Page {
        Page::parse(path, &self.read(path))
    }

    /// Returns every Markdown file.
    pub fn pages(&self) -> Vec<Page> {
        self.files()
            .filter(|path| path.ends_with(".md"))
            .map(|path| self.page(path))
            .collect()
    }

    /// Returns the pages whose commands are tested.
    pub fn manual(&self) -> Vec<Page> {
        let is_tested = |page: &Page| {
            matches!(page.path.as_str(), "README.md" | "CONTRIBUTING.md")
                || page.path.starts_with("docs/")
        };
        self.pages().into_iter().filter(is_tested).collect()
    }
}

/// Resolves `target` against the directory of the file `from`. Returns `None` if the result is
/// outside the repository.
pub fn resolve(from: &str, target: &str) -> Option<String> {
    let mut parts: Vec<&str> = if target.starts_with('/') {
        Vec::new()
    } else {
        from.split('/').collect()
    };
    parts.pop();
    for part in target.split('/') {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop()?,
            name => parts.push(name),
        }
    }
    Some(parts.join("/"))
}

fn walk(root: &Path) -> BTreeSet<String> {
    let (mut files, mut pending) = (BTreeSet::new(), vec![root.to_path_buf()]);
    while let Some(dir) = pending.pop() {
        for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
            let path = entry.path();
            if path.is_file() {
                files.insert(path.strip_prefix(root).unwrap().display().to_string());
            } else if entry.file_type().unwrap().is_dir() && !is_build_output(&path) {
                pending.push(path);
            }
        }
    }
    files
}
