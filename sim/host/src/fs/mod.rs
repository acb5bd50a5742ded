//! `std::fs` on the node's simulated disk. What was written is seen at once and durable after a sync; names are durable after a sync of their
//! directory. Everything but a sync takes no time; while one lasts, the node's only thread is blocked: whatever else it does happens
//! after it.
//!
//! A path names the same file however it begins: `/data/log`, `data/log` and `./data/log` are one.

mod disk;
mod file;
mod metadata;

use disk::{at_once, disk, name};
pub use file::{File, OpenOptions};
pub(crate) use file::{What, open_options};
pub use metadata::Metadata;
use squall_env::Disk;
use std::{
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

/// What there is of this name.
///
/// # Errors
/// `NotFound`.
pub fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    disk()?.look_up(&name(path)?).map(Metadata)
}

/// Whether there is something of this name.
///
/// # Errors
/// As [`metadata`], but for `NotFound`.
pub fn exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path) {
        Ok(_) => Ok(true),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(e) => Err(e),
    }
}

/// All of a file.
///
/// # Errors
/// `NotFound`, or where a fault makes it fail.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut all = vec![];
    File::open(path)?.read_to_end(&mut all)?;
    Ok(all)
}

/// All of a file, as text.
///
/// # Errors
/// `NotFound`; `InvalidData` where it is not UTF-8.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path)?).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))
}

/// Makes a file of this, or replaces what is in it. Nothing is durable by that.
///
/// # Errors
/// `NotFound` without its directory, or where a fault makes it fail.
pub fn write(path: impl AsRef<Path>, data: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path)?.write_all(data.as_ref())
}

/// Copies a file's contents, and returns their length. The copy is not durable yet.
///
/// # Errors
/// As [`File::open`] and [`File::create`], or `InvalidInput` if `from` is a directory.
pub fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    let mut source = File::open(from)?;
    if source.metadata()?.is_dir() {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            "the source path is not a regular file",
        ));
    }
    io::copy(&mut source, &mut File::create(to)?)
}

/// Creates a directory and its missing parents. A power loss can lose each new directory until its parent is synced.
///
/// # Errors
/// `AlreadyExists` or `NotADirectory` if a file is in the way.
pub fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    if path.as_os_str().is_empty() {
        return Ok(());
    }
    let created = match (create_dir(path), path.parent()) {
        (Err(e), Some(parent)) if e.kind() == io::ErrorKind::NotFound => {
            create_dir_all(parent).and_then(|()| create_dir(path))
        }
        (created, _) => created,
    };
    created.or_else(|e| {
        if metadata(path).is_ok_and(|found| found.is_dir()) {
            Ok(())
        } else {
            Err(e)
        }
    })
}

/// Creates a directory. A power loss can lose it, with everything in it, until its parent is synced.
///
/// # Errors
/// `AlreadyExists`, or `NotFound` or `NotADirectory` for its parent.
pub fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    // Without a trailing slash, so that an existing file gives `AlreadyExists`.
    disk()?.mkdir(&name(path.as_ref().components().as_path())?)
}

/// Removes an empty directory.
///
/// # Errors
/// `NotFound`, `NotADirectory` or `DirectoryNotEmpty`.
pub fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    disk()?.rmdir(&name(path)?)
}

/// Removes a directory and everything in it. This is not atomic: a power loss can keep some of the removals.
///
/// # Errors
/// `NotFound` or `NotADirectory`.
pub fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let dir = name(path)?;
    for (entry, is_dir) in disk()?.read_dir(&dir)? {
        let entry = format!("{dir}/{entry}");
        if is_dir {
            remove_dir_all(entry)
        } else {
            remove_file(entry)
        }?;
    }
    disk()?.rmdir(&dir)
}

/// Renames a file or a directory. A file replaces a file, and a directory replaces an empty directory.
///
/// # Errors
/// `NotFound`, `IsADirectory`, `NotADirectory`, `DirectoryNotEmpty`, or `InvalidInput` for moving a directory into itself.
pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    at_once(disk()?.rename(&name(from)?, &name(to)?))
}

/// Unlinks a file.
///
/// # Errors
/// `NotFound`.
pub fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    at_once(disk()?.remove(&name(path)?))
}

/// What is in a directory, in order of names.
///
/// # Errors
/// `NotFound`.
pub fn read_dir(path: impl AsRef<Path>) -> io::Result<impl Iterator<Item = io::Result<DirEntry>>> {
    let dir = path.as_ref().to_path_buf();
    let all = disk()?.read_dir(&name(&dir)?)?;
    Ok(all.into_iter().map(move |(name, _)| {
        Ok(DirEntry {
            path: dir.join(&name),
            name,
        })
    }))
}

/// A name in a directory.
#[derive(Clone, Debug)]
pub struct DirEntry {
    path: PathBuf,
    name: String,
}

impl DirEntry {
    /// With the directory's path.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// Without it.
    pub fn file_name(&self) -> std::ffi::OsString {
        self.name.clone().into()
    }

    /// What it stands for.
    ///
    /// # Errors
    /// `NotFound`, once it is gone.
    pub fn metadata(&self) -> io::Result<Metadata> {
        metadata(&self.path)
    }
}
