//! Writes the paths of a test command so that its system file works wherever the project is.

use crate::Error;
use std::path::{Component, Path, PathBuf};

/// The directory in which a simulated program finds the copy of its project.
const COPY_DIR: &str = "/data";

/// The directories that a program needs at their usual place. A project that contains one of them
/// has no copy at its original path.
const SHARED_DIRS: [&str; 6] = ["/etc", "/opt", "/tmp", "/usr/bin", "/usr/lib", "/var/tmp"];

/// Returns the repository or the module that contains `dir`, or else `dir` itself.
pub(super) fn project_root(dir: &Path) -> &Path {
    let is_module = |ancestor: &&Path| {
        ["go.mod", "Cargo.toml", "pyproject.toml"]
            .iter()
            .any(|name| ancestor.join(name).exists())
    };
    let repository = dir
        .ancestors()
        .find(|ancestor| ancestor.join(".git").exists());
    repository
        .or_else(|| dir.ancestors().filter(is_module).last())
        .or_else(|| around_current_dir(dir))
        .unwrap_or(dir)
}

/// Returns the project of a test that its runner starts in `dir`, if that is not the current directory.
fn around_current_dir(dir: &Path) -> Option<&Path> {
    let current = std::env::current_dir()
        .ok()
        .filter(|current| current != dir)?;
    let is_root =
        |ancestor: &&Path| **ancestor == current || ancestor.join("CMakeLists.txt").exists();
    dir.ancestors().filter(is_root).last()
}

/// Returns the part of `path` below `root`, if there is one.
pub(super) fn relative(path: &Path, root: &Path) -> Option<String> {
    let path = std::path::absolute(path).ok()?;
    let real = path.parent()?.canonicalize().ok()?.join(path.file_name()?);
    Some(real.strip_prefix(root).ok()?.to_str()?.to_string())
        .filter(|relative| !relative.is_empty())
}

/// Returns where a relative path leads from the project's copy, if it leads to `real` from `root`.
/// The copy is a top-level directory.
pub(super) fn beside_copy(real: &Path, root: &Path) -> Option<String> {
    let rest = root
        .ancestors()
        .find_map(|ancestor| real.strip_prefix(ancestor).ok())?;
    let is_free = !Path::new("/").join(rest.iter().next()?).exists() && !rest.starts_with("data");
    (is_free && !real.starts_with(root)).then(|| format!("/{}", rest.display()))
}

pub(super) fn text_of(path: &Path) -> Result<String, Error> {
    let text = path.to_str().map(String::from);
    text.ok_or_else(|| Error::invalid_file(path, "this path must be UTF-8; rename it"))
}

/// Returns the path that leads from the canonical directory `dir` to the absolute path `to`. It
/// starts with `.` or `..`.
pub(super) fn between(dir: &Path, to: &Path) -> Result<String, Error> {
    let pairs = dir.components().zip(to.components());
    let shared = pairs.take_while(|(a, b)| a == b).count();
    let mut path = PathBuf::from_iter(dir.components().skip(shared).map(|_| Component::ParentDir));
    if path.as_os_str().is_empty() {
        path.push(Component::CurDir);
    }
    path.extend(to.components().skip(shared));
    text_of(&path)
}

/// Returns whether `path` is in the project at `root`, which a program also finds at that path.
pub(super) fn is_in_project(path: &Path, root: &Path) -> bool {
    path.starts_with(root)
        && !SHARED_DIRS
            .iter()
            .any(|shared| Path::new(shared).starts_with(root))
}

/// Makes the absolute paths into the project in `text` lead to the same files of the project's copy.
pub(super) fn in_copy(text: &str, root: &Path) -> String {
    let Some(root) = root.to_str().filter(|_| is_in_project(root, root)) else {
        return text.to_string();
    };
    let is_separator = |c: char| c.is_whitespace() || "\"'`=:,;<>|&()".contains(c);
    let mut result = String::new();
    let mut done = 0;
    for (at, _) in text.match_indices(root) {
        let before = text[..at].rsplit(is_separator).next().unwrap_or_default();
        let after = text[at + root.len()..].chars().next();
        // A path can also follow a short option, such as `-I`, or the scheme of a URL.
        let is_start =
            ["", "//"].contains(&before) || (before.len() == 2 && before.starts_with('-'));
        if is_start && after.is_none_or(|c| c == '/' || is_separator(c)) {
            result.extend([&text[done..at], COPY_DIR]);
            done = at + root.len();
        }
    }
    result + &text[done..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_paths_into_the_project_are_rewritten() {
        for (text, expected) in [
            ("/src/app", "/data"),
            ("--db=/src/app/db", "--db=/data/db"),
            ("-I/src/app/a:/src/app", "-I/data/a:/data"),
            ("cat '/src/app/a' >/src/app/b", "cat '/data/a' >/data/b"),
            ("file:///src/app/db", "file:///data/db"),
        ] {
            assert_eq!(in_copy(text, "/src/app".as_ref()), expected);
        }
        for text in [
            "/src/apple",
            "/src/app.bak",
            "/x/src/app",
            "http://h/src/app",
        ] {
            assert_eq!(in_copy(text, "/src/app".as_ref()), text);
        }
        assert_eq!(in_copy("/tmp/db", "/tmp".as_ref()), "/tmp/db");
    }

    #[test]
    fn a_path_between_two_places_is_never_a_bare_name() {
        for (to, expected) in [
            ("/a", ".."),
            ("/a/b", "."),
            ("/a/b/c", "./c"),
            ("/d", "../../d"),
        ] {
            assert_eq!(between("/a/b".as_ref(), to.as_ref()).unwrap(), expected);
        }
    }
}
