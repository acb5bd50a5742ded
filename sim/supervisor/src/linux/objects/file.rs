//! Open files, directories and devices.

use super::{errors::errno_of, storage::Storage};
use nix::{
    errno::Errno,
    sys::memfd::{MFdFlags, memfd_create},
};
use squall_machine::{FileStatus, SimDir, SimFile, Volume};
use std::{fs::File, ops::Range, os::unix::fs::FileExt, sync::Arc};

/// The metadata that `stat` reports.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Status {
    /// The store that has the file, or will have it once it changes.
    pub(crate) volume: Option<Volume>,
    pub(crate) inode: u64,
    /// The file type and permission bits.
    pub(crate) mode: u32,
    /// The ids of the user and the group.
    pub(crate) owner: [u32; 2],
    pub(crate) links: u64,
    pub(crate) len: u64,
    /// The number of bytes that are not in holes.
    pub(crate) allocated: u64,
    /// The modification time in nanoseconds since the Unix epoch.
    pub(crate) modified: i64,
    /// The time of the last change to the contents or the metadata, in the same unit.
    pub(crate) changed: i64,
    /// The access time, in the same unit. As with `noatime`, reading does not change it.
    pub(crate) accessed: i64,
}

impl Status {
    /// The modification time of everything that the program has not modified: 2025-01-01.
    pub(crate) const INSTALLED_AT: i64 = 1_735_689_600_000_000_000;

    /// The size that directories report.
    const DIR_LEN: u64 = 4096;

    /// Returns the metadata of something that is not on a writable file system.
    pub(crate) fn fixed(inode: u64, mode: u32, len: u64) -> Status {
        let is_dir = mode & libc::S_IFMT == libc::S_IFDIR;
        let len = if is_dir { Status::DIR_LEN } else { len };
        Status {
            volume: None,
            owner: [0; 2],
            inode,
            mode,
            links: if is_dir { 2 } else { 1 },
            len,
            allocated: len,
            changed: Status::INSTALLED_AT,
            accessed: Status::INSTALLED_AT,
            modified: Status::INSTALLED_AT,
        }
    }

    /// Returns the metadata after a change to the contents at the wall time `nanos`.
    pub(crate) fn modified_at(self, nanos: u64) -> Status {
        Status {
            modified: nanos as i64,
            changed: nanos as i64,
            ..self
        }
    }

    /// Returns a number that identifies the file across all file systems.
    pub(crate) fn id(&self) -> u64 {
        self.inode << 1 | u64::from(self.volume.is_some())
    }

    /// Returns the `S_IF` constant of the file's type.
    pub(crate) fn kind(&self) -> u32 {
        self.mode & libc::S_IFMT
    }

    /// Returns whether this is a pipe, a socket or another object that no file system has.
    pub(crate) fn is_anonymous(&self) -> bool {
        self.volume.is_none() && matches!(self.kind(), 0 | libc::S_IFIFO | libc::S_IFSOCK)
    }

    pub(crate) fn is_dir(&self) -> bool {
        self.kind() == libc::S_IFDIR
    }
}

impl From<FileStatus> for Status {
    fn from(status: FileStatus) -> Status {
        // The disk has only files and directories. The mode of any other file includes its type.
        // A program that starts as root may use its initial files as another user.
        let initial = if status.owner()[0] == 0 { 0o755 } else { 0o700 };
        let mode = status.attributes.map_or(initial, |set| set.mode);
        let (kind, len) = match (status.is_dir, mode & libc::S_IFMT) {
            (true, _) => (libc::S_IFDIR, Status::DIR_LEN),
            (false, 0) => (libc::S_IFREG, status.len),
            (false, kind) => (kind, status.len),
        };
        Status {
            volume: Some(status.volume),
            owner: status.owner(),
            inode: status.id,
            mode: kind | mode,
            links: status.links,
            len,
            allocated: if status.is_dir { len } else { status.allocated },
            accessed: status.accessed.map_or(Status::INSTALLED_AT, |time| time.0),
            changed: status.changed.map_or(Status::INSTALLED_AT, |time| time.0),
            modified: status
                .attributes
                .map_or(Status::INSTALLED_AT, |set| set.modified.0),
        }
    }
}

/// A file on a writable file system.
#[derive(Clone)]
pub(crate) struct DataFile {
    pub(crate) file: Arc<SimFile>,
    pub(crate) inode: u64,
    pub(crate) volume: Volume,
}

impl DataFile {
    /// The offset in bytes up to which a file can hold data. Files are kept in memory.
    pub(crate) const DATA_MAX: u64 = 1 << 30;

    /// All bytes of a file.
    pub(crate) const ALL: Range<u64> = 0..u64::MAX;

    /// Opens the same file again.
    pub(crate) fn reopen(&self) -> Result<DataFile, Errno> {
        let file = Arc::new(self.file.reopen().map_err(errno_of)?);
        Ok(DataFile { file, ..*self })
    }

    pub(crate) fn status(&self) -> Result<Status, Errno> {
        let (storage, _) = Storage::of(self.volume, self.inode);
        Ok(storage.status(self.file.status().map_err(errno_of)?))
    }
}

impl Storage {
    /// Converts the metadata that this storage or its source has reported.
    pub(crate) fn status(self, status: impl Into<Status>) -> Status {
        let status = status.into();
        Status {
            volume: Some(self.volume()),
            inode: self.inode(status.inode),
            ..status
        }
    }

    /// Converts a file that has been opened in this storage.
    pub(crate) fn file(self, file: DataFile) -> DataFile {
        DataFile {
            volume: self.volume(),
            inode: self.inode(file.inode),
            ..file
        }
    }
}

/// An unchanged file of the host or of an image, or a generated one.
pub(crate) struct ReadOnlyFile {
    pub(crate) file: File,
    pub(crate) status: Status,
}

impl ReadOnlyFile {
    /// Returns a file that contains `bytes`.
    pub(crate) fn generated(bytes: &[u8], status: Status) -> Result<ReadOnlyFile, Errno> {
        ReadOnlyFile::named("squall-file", bytes, status)
    }

    /// Like [`ReadOnlyFile::generated`], with the name that the file's real mappings have.
    pub(crate) fn named(name: &str, bytes: &[u8], status: Status) -> Result<ReadOnlyFile, Errno> {
        let file = File::from(memfd_create(name, MFdFlags::MFD_CLOEXEC)?);
        file.write_all_at(bytes, 0).map_err(errno_of)?;
        let status = Status {
            len: bytes.len() as u64,
            ..status
        };
        Ok(ReadOnlyFile { file, status })
    }

    pub(crate) fn duplicate(&self) -> Result<ReadOnlyFile, Errno> {
        Ok(ReadOnlyFile {
            file: self.file.try_clone().map_err(errno_of)?,
            status: self.status,
        })
    }

    pub(crate) fn read(&self, offset: u64, len: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; len.min(self.status.len.saturating_sub(offset) as usize)];
        self.file
            .read_exact_at(&mut bytes, offset)
            .map_err(errno_of)?;
        Ok(bytes)
    }
}

/// An entry of a directory.
#[derive(Clone)]
pub(crate) struct DirEntry {
    pub(crate) name: String,
    pub(crate) status: Status,
}

/// An open directory, or the working directory.
#[derive(Clone)]
pub(crate) enum Directory {
    /// A directory on a writable file system.
    Writable(Arc<SimDir>),
    /// The directory at this absolute path, which is unchanged or on another node's disk.
    Outside(String, Status),
}

impl Directory {
    pub(crate) fn status(&self) -> Result<Status, Errno> {
        match self {
            Directory::Writable(dir) => dir.status().map(Status::from).map_err(errno_of),
            Directory::Outside(_, status) => Ok(*status),
        }
    }
}

/// A device in `/dev`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Device {
    Null,
    Zero,
    Random,
}

impl Device {
    pub(crate) fn status(self) -> Status {
        Status::fixed(1 + self as u64, libc::S_IFCHR | 0o666, 0)
    }
}
