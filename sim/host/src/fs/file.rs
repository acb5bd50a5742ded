//! Open files and directories.

use super::{
    disk::{disk, normalize, poll_now},
    metadata::Metadata,
};
use crate::{context::on_machine, runtime::block_until};
use squall_env::{Disk, File as _, OpenMode};
use squall_machine::{SimDir, SimFile};
use std::{
    fmt,
    io::{self, Read, Seek, SeekFrom, Write},
    os::unix::fs::FileExt,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

/// The flags of an [`OpenOptions`].
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenFlags {
    pub(crate) read: bool,
    pub(crate) write: bool,
    pub(crate) append: bool,
    pub(crate) truncate: bool,
    pub(crate) create: bool,
    pub(crate) create_new: bool,
}

/// Options for opening a file, like [`std::fs::OpenOptions`].
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    pub(crate) flags: OpenFlags,
}

/// Defines the setter methods of std's `OpenOptions`, such as `read` and `write`. The macro's
/// arguments name the nested fields that lead from `self` to the [`OpenFlags`].
macro_rules! open_options {
    ($($at:tt)+) => {
        /// Sets read access.
        pub fn read(&mut self, yes: bool) -> &mut Self {
            self.$($at).+.read = yes;
            self
        }

        /// Sets write access.
        pub fn write(&mut self, yes: bool) -> &mut Self {
            self.$($at).+.write = yes;
            self
        }

        /// Sets append mode, in which every write goes to the end of the file.
        pub fn append(&mut self, yes: bool) -> &mut Self {
            self.$($at).+.append = yes;
            self
        }

        /// Sets whether an existing file is truncated to length 0.
        pub fn truncate(&mut self, yes: bool) -> &mut Self {
            self.$($at).+.truncate = yes;
            self
        }

        /// Sets whether the file is created if it does not exist.
        pub fn create(&mut self, yes: bool) -> &mut Self {
            self.$($at).+.create = yes;
            self
        }

        /// Sets whether to create a new file, and fail if it already exists.
        pub fn create_new(&mut self, yes: bool) -> &mut Self {
            self.$($at).+.create_new = yes;
            self
        }
    };
}
pub(crate) use open_options;

impl OpenOptions {
    /// Returns options with every flag unset.
    pub fn new() -> OpenOptions {
        OpenOptions::default()
    }

    open_options! { flags }

    /// Opens a file. A directory can be opened too, but only for reading.
    ///
    /// # Errors
    /// Returns `NotFound`, `AlreadyExists`, `IsADirectory`, or `InvalidInput` for a combination of
    /// options that std rejects.
    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let OpenFlags {
            read,
            write,
            append,
            truncate,
            create,
            create_new,
        } = self.flags;
        let writes = write || append;
        let invalid = |message| Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        if !writes && (truncate || create || create_new) {
            return invalid("creating or truncating a file requires write or append access");
        }
        if !writes && !read {
            return invalid("must specify at least one of read, write, or append access");
        }
        if append && truncate && !create_new {
            return invalid("a file cannot be opened with both append and truncate");
        }
        let (disk, name) = (disk()?, normalize(path)?);
        let target = match disk.open_dir(&name) {
            Ok(dir) if !writes => OpenTarget::Dir(dir),
            _ => {
                let mode = match (create_new, create) {
                    (true, _) => OpenMode::New,
                    (false, true) => OpenMode::OrCreate,
                    (false, false) => OpenMode::Existing,
                };
                let file = poll_now(disk.open(&name, mode))?;
                if truncate {
                    poll_now(file.truncate(0))?;
                }
                OpenTarget::File(file)
            }
        };
        Ok(File(Arc::new(Description {
            target,
            reads: read,
            writes,
            appends: append,
            position: AtomicU64::new(0),
        })))
    }
}

/// The file or directory that an open [`File`] refers to.
pub(crate) enum OpenTarget {
    File(SimFile),
    Dir(SimDir),
}

/// An open file description, which all clones of a [`File`] share.
struct Description {
    target: OpenTarget,
    reads: bool,
    writes: bool,
    appends: bool,
    position: AtomicU64,
}

/// An open file or directory.
pub struct File(Arc<Description>);

// std's and tokio's files implement `Debug`, so services derive it for structs that hold a file.
impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("File")
            .field("position", &self.position())
            .finish_non_exhaustive()
    }
}

impl File {
    /// Opens a file for reading.
    ///
    /// # Errors
    /// Returns `NotFound` if the file does not exist.
    pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new().read(true).open(path)
    }

    /// Opens a file for writing, and creates or truncates it.
    ///
    /// # Errors
    /// Returns `NotFound` if the parent directory does not exist.
    pub fn create(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .open(path)
    }

    /// Creates a new file, and opens it for reading and writing.
    ///
    /// # Errors
    /// Returns `AlreadyExists` if the path exists.
    pub fn create_new(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new()
            .read(true)
            .write(true)
            .create_new(true)
            .open(path)
    }

    /// Returns a new [`OpenOptions`].
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    pub(crate) fn target(&self) -> &OpenTarget {
        &self.0.target
    }

    fn position(&self) -> u64 {
        self.0.position.load(Ordering::Relaxed)
    }

    fn set_position(&self, position: u64) {
        self.0.position.store(position, Ordering::Relaxed);
    }

    /// Returns the underlying simulated file. Fails with `EBADF` if `allowed` is false, or with
    /// `EISDIR` if this handle refers to a directory.
    fn file_if(&self, allowed: bool) -> io::Result<&SimFile> {
        match self.target() {
            _ if !allowed => Err(io::Error::from_raw_os_error(libc::EBADF)),
            OpenTarget::File(file) => Ok(file),
            OpenTarget::Dir(_) => Err(io::Error::from_raw_os_error(libc::EISDIR)),
        }
    }

    /// Truncates the file, or extends it with zeros. The position does not change.
    ///
    /// # Errors
    /// If the file is not open for writing, or a fault makes the call fail.
    pub fn set_len(&self, len: u64) -> io::Result<()> {
        if !self.0.writes || i64::try_from(len).is_err() {
            return Err(io::Error::from_raw_os_error(libc::EINVAL));
        }
        poll_now(self.file_if(true)?.truncate(len))
    }

    /// Makes a file's contents or a directory's entries durable, and blocks the calling thread
    /// meanwhile. A power loss or a kill can interrupt it.
    ///
    /// # Errors
    /// If a fault makes the sync fail.
    pub fn sync_data(&self) -> io::Result<()> {
        let sync = on_machine(|| match self.target() {
            OpenTarget::File(file) => file.start_sync(),
            OpenTarget::Dir(dir) => dir.start_sync(),
        })?;
        block_until(sync.completes_at());
        on_machine(|| sync.finish()).map(drop)
    }

    /// Calls [`File::sync_data`], because the simulated disk stores a file's length with its data.
    ///
    /// # Errors
    /// If a fault makes the sync fail.
    pub fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }

    /// Returns another handle to the same file. Both handles share one read/write position.
    ///
    /// # Errors
    /// Never fails. The `Result` matches std's signature.
    pub fn try_clone(&self) -> io::Result<File> {
        Ok(File(self.0.clone()))
    }

    /// Returns whether this is a file or a directory, and its length in bytes.
    ///
    /// # Errors
    /// Never fails. The `Result` matches std's signature.
    pub fn metadata(&self) -> io::Result<Metadata> {
        match self.target() {
            OpenTarget::File(file) => Ok(Metadata(Some(poll_now(file.len())?))),
            OpenTarget::Dir(_) => Ok(Metadata(None)),
        }
    }

    /// Reads bytes at offset `at` into `to`, and returns the number of bytes read. As with
    /// [`FileExt::read_at`], the file's position does not change.
    ///
    /// # Errors
    /// If the file is not open for reading, or a fault makes the call fail.
    pub fn read_at(&self, to: &mut [u8], at: u64) -> io::Result<usize> {
        let data = poll_now(self.file_if(self.0.reads)?.read_at(at, to.len()))?;
        to[..data.len()].copy_from_slice(&data);
        Ok(data.len())
    }

    /// Writes `from` at offset `at`, and returns the number of bytes written, like
    /// [`FileExt::write_at`]. As on Linux, a file that was opened for appending ignores the offset.
    ///
    /// # Errors
    /// If the file is not open for writing, or a fault makes the call fail.
    pub fn write_at(&self, from: &[u8], at: u64) -> io::Result<usize> {
        self.write_from(from, at).map(|(_, len)| len)
    }

    /// Writes as much of `data` as fits on the disk. Returns its offset and its length.
    fn write_from(&self, data: &[u8], mut at: u64) -> io::Result<(u64, usize)> {
        let file = self.file_if(self.0.writes)?;
        if self.0.appends && !data.is_empty() {
            at = poll_now(file.len())?;
        }
        Ok((at, poll_now(async { file.write_some(at, data) })?))
    }
}

impl FileExt for File {
    fn read_at(&self, to: &mut [u8], at: u64) -> io::Result<usize> {
        File::read_at(self, to, at)
    }

    fn write_at(&self, from: &[u8], at: u64) -> io::Result<usize> {
        File::write_at(self, from, at)
    }
}

/// Implements std's I/O traits for the given types, so that both `File` and `&File` have them, as
/// in std.
macro_rules! io_traits {
    ($($file:ty),*) => {$(
        impl Read for $file {
            fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
                let read = File::read_at(self, to, self.position())?;
                self.set_position(self.position() + read as u64);
                Ok(read)
            }
        }

        impl Write for $file {
            fn write(&mut self, from: &[u8]) -> io::Result<usize> {
                let (at, len) = self.write_from(from, self.position())?;
                self.set_position(at + len as u64);
                Ok(len)
            }

            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }

        impl Seek for $file {
            fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
                let position = match to {
                    SeekFrom::Start(at) => Some(at),
                    SeekFrom::Current(by) => self.position().checked_add_signed(by),
                    SeekFrom::End(by) => self.metadata()?.len().checked_add_signed(by),
                };
                let position = position
                    .filter(|at| i64::try_from(*at).is_ok())
                    .ok_or(io::Error::from_raw_os_error(libc::EINVAL))?;
                self.set_position(position);
                Ok(position)
            }
        }
    )*};
}

io_traits!(File, &File);
