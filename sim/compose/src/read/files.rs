//! Finds and reads a project's files.

use squall_scenario::yaml::SOURCE_MAX;
use std::{
    fs, io,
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
    /// Reads a Compose file.
    pub read: fn(&Path) -> io::Result<Vec<u8>>,
    /// Reads a file whose contents must not be stored.
    pub read_private: fn(&Path) -> io::Result<Vec<u8>>,
}

impl Files {
    /// The functions of the standard library.
    pub const DIRECT: Files = Files {
        is_file: Path::is_file,
        read: |path| fs::read(path),
        read_private: |path| fs::read(path),
    };

    pub(crate) fn text(&self, path: &Path) -> Result<String, String> {
        decode(path, self.bytes(path, self.read)?)
    }

    pub(crate) fn private_text(&self, path: &Path) -> Result<String, String> {
        decode(path, self.private_bytes(path)?)
    }

    pub(crate) fn private_bytes(&self, path: &Path) -> Result<Vec<u8>, String> {
        self.bytes(path, self.read_private)
    }

    fn bytes(
        &self,
        path: &Path,
        read: fn(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<Vec<u8>, String> {
        if !(self.is_file)(path) {
            return Err(format!(
                "{} is missing or is not a regular file",
                path.display()
            ));
        }
        read(path).map_err(|error| format!("{}: {error}", path.display()))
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
