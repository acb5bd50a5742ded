//! Finds and reads a project's files.

use squall_input::bounded;
use squall_scenario::yaml::SOURCE_MAX;
use std::{
    cell::RefCell,
    collections::BTreeSet,
    fs::File,
    io,
    path::{Component, Path, PathBuf},
    rc::Rc,
};

/// The names that Compose searches for, in its order of preference.
const NAMES: [&str; 4] = [
    "compose.yaml",
    "compose.yml",
    "docker-compose.yml",
    "docker-compose.yaml",
];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// The type of an existing file, after any links.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    /// A regular file.
    File,
    /// A directory.
    Dir,
    /// A socket, a device or a pipe.
    Special,
}

/// The functions through which a project's files are read.
#[derive(Clone)]
pub struct Files {
    /// Returns the type of the file to which a path leads, if there is one.
    pub kind: fn(&Path) -> Option<FileKind>,
    /// Returns the absolute form of a path.
    pub absolute: fn(&Path) -> io::Result<PathBuf>,
    /// Opens a Compose file.
    pub open: fn(&Path) -> io::Result<File>,
    /// Opens a file whose contents must not be stored.
    pub open_private: fn(&Path) -> io::Result<File>,
    /// The paths that have been sought in vain. All clones share them.
    pub absent: Rc<RefCell<BTreeSet<PathBuf>>>,
}

impl Files {
    /// Returns the functions of the standard library.
    pub fn direct() -> Files {
        Files {
            kind: |path| {
                path.metadata()
                    .ok()
                    .map(|it| match (it.is_file(), it.is_dir()) {
                        (true, _) => FileKind::File,
                        (_, true) => FileKind::Dir,
                        _ => FileKind::Special,
                    })
            },
            absolute: |path| std::path::absolute(path),
            open: |path| File::open(path),
            open_private: |path| File::open(path),
            absent: Rc::default(),
        }
    }

    pub(crate) fn kind_of(&self, path: &Path) -> Option<FileKind> {
        let kind = (self.kind)(path);
        if kind.is_none() {
            self.absent.borrow_mut().insert(path.to_path_buf());
        }
        kind
    }

    pub(crate) fn is_file(&self, path: &Path) -> bool {
        self.kind_of(path) == Some(FileKind::File)
    }

    /// Returns the override file that Compose adds to `given`, if that is one file with a standard name.
    pub fn override_of(&self, given: &[PathBuf]) -> Option<PathBuf> {
        let [only] = given else { return None };
        NAMES.iter().find(|name| only.ends_with(name))?;
        let mut all = OVERRIDES
            .iter()
            .map(|name| clean(&only.with_file_name(name)));
        all.find(|it| self.is_file(it))
    }

    pub(crate) fn text(&self, path: &Path) -> Result<String, String> {
        decode(path, self.bytes(path, self.open)?)
    }

    pub(crate) fn private_text(&self, path: &Path) -> Result<String, String> {
        decode(path, self.private_bytes(path)?)
    }

    pub(crate) fn private_bytes(&self, path: &Path) -> Result<Vec<u8>, String> {
        self.bytes(path, self.open_private)
    }

    fn bytes(&self, path: &Path, open: fn(&Path) -> io::Result<File>) -> Result<Vec<u8>, String> {
        if !self.is_file(path) {
            return Err(format!(
                "{} is missing or is not a regular file",
                path.display()
            ));
        }
        open(path)
            .and_then(|file| bounded::read(file, SOURCE_MAX))
            .map_err(|error| format!("{}: {error}", path.display()))
    }
}

fn decode(path: &Path, bytes: Vec<u8>) -> Result<String, String> {
    squall_input::decompress(path, bytes, SOURCE_MAX as u64)
        .and_then(squall_input::decode)
        .map_err(|error| format!("{}: {}", path.display(), error.with_position()))
}

/// Replaces each directory in `given` with its Compose file.
///
/// # Errors
/// If a directory has no Compose file.
pub fn find_files(given: &[PathBuf]) -> Result<Vec<PathBuf>, String> {
    let find = |path: &PathBuf| {
        if path.is_dir() {
            (NAMES
                .iter()
                .map(|name| clean(&path.join(name)))
                .find(|it| it.is_file()))
            .ok_or_else(|| {
                format!(
                    "{} has no compose.yaml: pass the file itself",
                    path.display()
                )
            })
        } else {
            Ok(clean(path))
        }
    };
    given.iter().map(find).collect()
}

/// Removes `.` and `..` from a path without following links, as Compose does.
pub fn clean(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if result.file_name().is_some() || result.has_root() => {
                _ = result.pop()
            }
            _ => result.push(part),
        }
    }
    if result.as_os_str().is_empty() {
        ".".into()
    } else {
        result
    }
}
