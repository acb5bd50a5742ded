//! The files of a new project, and writing them all or not at all.

use crate::Error;
use std::{
    io,
    path::{Path, PathBuf},
};

/// A file to write.
pub(crate) struct File {
    pub(crate) path: PathBuf,
    pub(crate) contents: String,
}

pub(crate) fn reject_existing(files: &[File]) -> Result<(), Error> {
    match files
        .iter()
        .find(|file| file.path.symlink_metadata().is_ok())
    {
        Some(file) => Err(Error::Exists(file.path.clone())),
        None => Ok(()),
    }
}

/// Writes all of `files`, or none.
pub(crate) fn write_files<'a>(files: impl Iterator<Item = &'a File>) -> Result<(), Error> {
    squall_input::atomic::write_all(files.map(|file| (&*file.path, &*file.contents)))
        .map_err(|(path, error)| Error::io(path)(error))
}

/// Returns the canonical form of a path whose last components may not exist yet.
pub(crate) fn resolve(path: &Path) -> Result<PathBuf, Error> {
    let absolute = std::path::absolute(path).map_err(Error::io(path))?;
    match (
        absolute.canonicalize(),
        absolute.parent(),
        absolute.file_name(),
    ) {
        (Ok(canonical), ..) => Ok(canonical),
        (Err(error), Some(parent), Some(name)) if error.kind() == io::ErrorKind::NotFound => {
            Ok(resolve(parent)?.join(name))
        }
        (Err(error), ..) => Err(Error::io(path)(error)),
    }
}
