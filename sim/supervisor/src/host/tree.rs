//! Resolves paths one name at a time, in the same way for a recording and its replay.

use super::image::{Entry, Metadata};
use squall_machine::{AbortKind, Process};
use std::{fs::File, io, path::Path};

pub(super) const ENOENT: i32 = 2;
const ENOTDIR: i32 = 20;
const ELOOP: i32 = 40;

/// The most symbolic links that one path may lead through.
const LINKS_MAX: usize = 40;

/// The treatment of a symbolic link that is the last component of a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Last {
    Followed,
    Kept,
}

#[derive(Debug)]
pub(super) enum Failure {
    Io(io::Error),
    /// The image does not have the result for this path.
    Unrecorded(String),
}

impl Failure {
    pub(super) fn errno(number: i32) -> Failure {
        Failure::Io(io::Error::from_raw_os_error(number))
    }
}

impl From<Failure> for io::Error {
    /// Aborts the current run if the result is unknown, because a guess could change its verdict.
    fn from(failure: Failure) -> io::Error {
        let reason = match failure {
            Failure::Io(error) => return error,
            Failure::Unrecorded(path) => format!(
                "the archive lacks {:?}, which the exported run did not need. Install the \
                 service, and pass `--system FILE` instead of `--run-programs`",
                squall_image::path_in_node(path.as_ref())
            ),
        };
        if let Some(process) = Process::running() {
            process.abort_run(AbortKind::MissingFile, &reason);
        }
        io::Error::other(reason)
    }
}

pub(super) fn text_of(path: &Path) -> io::Result<&str> {
    let error = || io::Error::other(format!("{path:?} is not UTF-8, so it cannot be exported"));
    path.to_str().ok_or_else(error)
}

/// A source of files. A path of type `str` is absolute, and leads through no links.
pub(super) trait Tree {
    fn current_dir(&self) -> &Path;
    fn variable(&self, name: &str) -> Option<String>;
    fn entry(&self, path: &str) -> Result<Entry, Failure>;
    fn list(&self, path: &str) -> Result<Vec<String>, Failure>;
    fn open(&self, path: &str) -> Result<File, Failure>;

    /// Like [`Tree::walk`], but aborts the current run if the result is unknown.
    fn resolve(&self, path: &Path, last: Last) -> io::Result<(String, Metadata)> {
        Ok(self.walk(path, last)?)
    }

    /// Returns the canonical form of `path`, and the metadata of the file there.
    fn walk(&self, path: &Path, last: Last) -> Result<(String, Metadata), Failure> {
        if path.as_os_str().is_empty() {
            return Err(Failure::errno(ENOENT));
        }
        let path = self.current_dir().join(path);
        let text = text_of(&path).map_err(Failure::Io)?;
        let mut names = Vec::from_iter(text.rsplit('/').map(String::from));
        let (mut done, mut found, mut links) = (String::new(), Metadata::DIRECTORY, 0);
        while let Some(name) = names.pop() {
            if !found.is_dir() {
                return Err(Failure::errno(ENOTDIR));
            } else if name == ".." {
                done.truncate(done.rfind('/').unwrap_or(0));
            }
            if matches!(name.as_str(), "" | "." | "..") {
                continue;
            }
            let next = format!("{done}/{name}");
            match self.entry(&next) {
                Ok(Entry::Found(metadata)) => (done, found) = (next, metadata),
                Ok(Entry::Link(_)) if last == Last::Kept && names.is_empty() => {
                    return Ok((next, Metadata::LINK));
                }
                Ok(Entry::Link(_)) if links == LINKS_MAX => return Err(Failure::errno(ELOOP)),
                Ok(Entry::Link(target)) => {
                    links += 1;
                    names.extend(target.rsplit('/').map(String::from));
                    if target.starts_with('/') {
                        done.clear();
                    }
                }
                Ok(Entry::Error(number)) => return Err(Failure::errno(number)),
                Err(Failure::Unrecorded(_)) => return Err(Failure::Unrecorded(text.into())),
                Err(other) => return Err(other),
            }
        }
        Ok((if done.is_empty() { "/".into() } else { done }, found))
    }
}
