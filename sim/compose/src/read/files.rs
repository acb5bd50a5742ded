//! Finds and reads a project's files.

use squall_input::internal::bounded;
use squall_scenario::yaml::SOURCE_MAX;
use std::{
    fs::File,
    io,
    path::{Component, Path, PathBuf},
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

/// The functions through which a project's files are read.
#[derive(Clone, Copy)]
pub struct Files {
    /// Returns whether a path leads to a regular file.
    pub is_file: fn(&Path) -> bool,
    /// Opens a Compose file.
    pub open: fn(&Path) -> io::Result<File>,
    /// Opens a file whose contents must not be stored.
    pub open_private: fn(&Path) -> io::Result<File>,
}

impl Files {
    /// The functions of the standard library.
    pub const DIRECT: Files = Files {
        is_file: Path::is_file,
        open: |path| File::open(path),
        open_private: |path| File::open(path),
    };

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
        if !(self.is_file)(path) {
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
    let text = squall_input::decode(bytes, SOURCE_MAX as u64);
    text.map(squall_input::normalize_owned)
        .map_err(|error| format!("{}: {error}", path.display()))
}

/// Replaces each directory in `given` with its Compose file. If `adds_override` is true, a single file
/// with a standard name is followed by its override file.
///
/// # Errors
/// If a directory has no Compose file.
pub fn find_files(given: &[PathBuf], adds_override: bool) -> Result<Vec<PathBuf>, String> {
    let find = |path: &PathBuf| match path.is_dir() {
        true => (NAMES
            .iter()
            .map(|name| clean(&path.join(name)))
            .find(|it| it.is_file()))
        .ok_or_else(|| {
            format!(
                "{} has no compose.yaml: pass the file itself",
                path.display()
            )
        }),
        false => Ok(clean(path)),
    };
    let mut files = given.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    if let [only] = &files[..]
        && adds_override
        && NAMES.iter().any(|name| only.ends_with(name))
    {
        let found = OVERRIDES
            .iter()
            .map(|name| only.with_file_name(name))
            .find(|it| it.is_file());
        files.extend(found);
    }
    Ok(files)
}

/// Removes `.` and `..` from a path without following links, as Compose does.
pub(crate) fn clean(path: &Path) -> PathBuf {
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
