//! A replacement for `std::fs` that uses the node's simulated disk.
//!
//! Writes are visible immediately, and durable once the file is synced. A new or renamed entry is
//! durable once its directory is synced. Only syncs take simulated time. A sync blocks the calling
//! thread, so in a task it stalls all of the node's tasks; [`tokio_fs`](crate::tokio_fs) avoids
//! that.
//!
//! The current directory is the root: `/data/log`, `data/log` and `./data/log` are the same file.
//!
//! ```no_run
//! use squall_host::fs::{self, File};
//! use std::io::{self, Write};
//!
//! /// Replaces the file `state` atomically and durably.
//! fn save(state: &[u8]) -> io::Result<()> {
//!     let mut file = File::create("state.tmp")?;
//!     file.write_all(state)?;
//!     file.sync_all()?;
//!     fs::rename("state.tmp", "state")?;
//!     // Without this sync, a power loss can undo the rename.
//!     File::open(".")?.sync_all()
//! }
//! ```

mod disk;
mod file;
mod metadata;

use disk::{disk, normalize, poll_now};
pub use file::{File, OpenOptions};
pub(crate) use file::{OpenTarget, open_options};
pub use metadata::Metadata;
use squall_env::Disk;
use std::{
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

/// Returns the type and length of the file or directory at `path`.
///
/// # Errors
/// Returns `NotFound` if the path does not exist.
pub fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    disk()?.lookup(&normalize(path)?).map(Metadata)
}

/// Returns whether `path` exists.
///
/// # Errors
/// Returns any error of [`metadata`] other than `NotFound`.
pub fn exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path) {
        Ok(_) => Ok(true),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(e) => Err(e),
    }
}

/// Reads a whole file.
///
/// # Errors
/// Returns `NotFound`, or an error injected by a fault.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut all = vec![];
    File::open(path)?.read_to_end(&mut all)?;
    Ok(all)
}

/// Reads a whole file into a string.
///
/// # Errors
/// Fails like [`read`], or with `InvalidData` if the contents are not UTF-8.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path)?).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))
}

/// Creates a file with these contents, or replaces its contents. It does not sync the file.
///
/// # Errors
/// Returns `NotFound` if the parent directory does not exist, or an error injected by a fault.
pub fn write(path: impl AsRef<Path>, data: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path)?.write_all(data.as_ref())
}

/// Copies the contents of `from` to `to`, and returns the number of bytes copied. The copy is not
/// durable until it is synced.
///
/// # Errors
/// Returns any error of [`File::open`] or [`File::create`], or `InvalidInput` if `from` is a
/// directory.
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

/// Creates a directory and its missing parents. A power loss can lose each new directory until its
/// parent is synced.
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

/// Creates a directory. A power loss can lose it, with everything in it, until its parent is
/// synced.
///
/// # Errors
/// `AlreadyExists`, or `NotFound` or `NotADirectory` for its parent.
pub fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    // Without a trailing slash, so that an existing file gives `AlreadyExists`.
    disk()?.mkdir(&normalize(path.as_ref().components().as_path())?)
}

/// Removes an empty directory.
///
/// # Errors
/// `NotFound`, `NotADirectory` or `DirectoryNotEmpty`.
pub fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    disk()?.rmdir(&normalize(path)?)
}

/// Removes a directory and everything in it. This is not atomic: after a power loss, only some of
/// the entries may be gone.
///
/// # Errors
/// `NotFound` or `NotADirectory`.
pub fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let dir = normalize(path)?;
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

/// Renames a file or a directory. A file replaces a file, and a directory replaces an empty
/// directory.
///
/// # Errors
/// `NotFound`, `IsADirectory`, `NotADirectory`, `DirectoryNotEmpty`, or `InvalidInput` for moving a
/// directory into itself.
pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    poll_now(disk()?.rename(&normalize(from)?, &normalize(to)?))
}

/// Removes a file.
///
/// # Errors
/// Returns `NotFound` if the file does not exist.
pub fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    poll_now(disk()?.remove(&normalize(path)?))
}

/// Returns the entries of a directory. As on Linux, their order is arbitrary: it depends on the seed.
///
/// # Errors
/// Returns `NotFound` if the directory does not exist.
pub fn read_dir(path: impl AsRef<Path>) -> io::Result<impl Iterator<Item = io::Result<DirEntry>>> {
    let dir = path.as_ref().to_path_buf();
    let all = disk()?.read_dir_unsorted(&normalize(&dir)?)?;
    Ok(all.into_iter().map(move |name| {
        Ok(DirEntry {
            path: dir.join(&name),
            name,
        })
    }))
}

/// An entry returned by [`read_dir`].
#[derive(Clone, Debug)]
pub struct DirEntry {
    path: PathBuf,
    name: String,
}

impl DirEntry {
    /// Returns the directory's path joined with the entry's name.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// Returns the entry's name, without the directory.
    pub fn file_name(&self) -> std::ffi::OsString {
        self.name.clone().into()
    }

    /// Returns the entry's type and length.
    ///
    /// # Errors
    /// Returns `NotFound` if the entry has since been removed.
    pub fn metadata(&self) -> io::Result<Metadata> {
        metadata(&self.path)
    }
}
