//! The stored form of observations of the host.

use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt,
    path::PathBuf,
};

/// The properties of a file that can affect a run. Only a regular file has more than its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Metadata {
    kind: Kind,
    /// The size in bytes.
    pub size: u64,
    /// The permission bits.
    pub mode: u32,
    /// The time of the last modification, in seconds since 1970.
    pub modified: i64,
    /// The nanoseconds since the start of that second.
    #[serde(default)]
    pub(crate) modified_nanos: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    File,
    Directory,
    Link,
    Other,
}

impl Metadata {
    pub(super) const DIRECTORY: Metadata = Metadata::of_kind(Kind::Directory);
    pub(super) const LINK: Metadata = Metadata::of_kind(Kind::Link);

    const fn of_kind(kind: Kind) -> Metadata {
        Metadata {
            kind,
            size: 0,
            mode: 0,
            modified: 0,
            modified_nanos: 0,
        }
    }

    /// Returns whether this is a regular file.
    pub fn is_file(&self) -> bool {
        self.kind == Kind::File
    }

    /// Returns whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.kind == Kind::Directory
    }

    /// Returns whether this is a symbolic link.
    pub fn is_symlink(&self) -> bool {
        self.kind == Kind::Link
    }
}

impl From<fs::Metadata> for Metadata {
    fn from(real: fs::Metadata) -> Metadata {
        match real.file_type() {
            kind if kind.is_file() => Metadata {
                kind: Kind::File,
                size: real.len(),
                mode: real.mode() & 0o777,
                modified: real.mtime(),
                modified_nanos: real.mtime_nsec(),
            },
            kind if kind.is_dir() => Metadata::DIRECTORY,
            kind if kind.is_symlink() => Metadata::LINK,
            _ => Metadata::of_kind(Kind::Other),
        }
    }
}

/// The result of looking up one name in a directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Entry {
    Found(Metadata),
    /// A symbolic link with this target.
    Link(String),
    /// The lookup failed with this error number.
    Error(i32),
}

/// Everything that a process has observed of the host, apart from the contents of files. Its paths
/// are absolute, and lead through no links.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Image {
    pub(super) current_dir: PathBuf,
    pub(super) variables: BTreeMap<String, String>,
    pub(super) entries: BTreeMap<String, Entry>,
    pub(super) listings: BTreeMap<String, Vec<String>>,
    pub(super) opened: BTreeSet<String>,
    /// The error number for each path that could not be opened or listed.
    pub(super) unreadable: BTreeMap<String, i32>,
    /// The directory of each unpacked container image, by its reference.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) containers: BTreeMap<String, PathBuf>,
    /// The project's `.env*` files. Earlier releases did not list them.
    #[serde(default)]
    pub(super) dotenv_files: Option<Vec<PathBuf>>,
}

impl Image {
    /// Returns the files whose contents are needed, in the order of their paths.
    pub fn files(&self) -> impl Iterator<Item = (&str, Metadata)> {
        self.opened
            .iter()
            .filter_map(|path| Some((path.as_str(), self.file(path)?)))
    }

    /// Returns the metadata of `path`, if it is one of the [files](Self::files).
    pub(super) fn file(&self, path: &str) -> Option<Metadata> {
        match self.entries.get(path)? {
            Entry::Found(it) => (it.is_file() && self.opened.contains(path)).then_some(*it),
            Entry::Link(_) | Entry::Error(_) => None,
        }
    }
}
