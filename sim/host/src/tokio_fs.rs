//! A replacement for `tokio::fs` that uses the node's simulated disk. It behaves like [`fs`],
//! except that a sync blocks only the calling task.

use crate::{fs, waker::await_on_machine};
pub use fs::Metadata;
use squall_env::File as _;
use std::{
    io::{self, Read, Seek, SeekFrom, Write},
    path::Path,
    pin::Pin,
    task::{Context, Poll},
};
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

/// An open file or directory.
#[derive(Debug)]
pub struct File {
    inner: fs::File,
}

impl From<fs::File> for File {
    fn from(inner: fs::File) -> File {
        File { inner }
    }
}

impl File {
    /// Opens a file for reading.
    ///
    /// # Errors
    /// Returns `NotFound` if the file does not exist.
    pub async fn open(path: impl AsRef<Path>) -> io::Result<File> {
        fs::File::open(path).map(File::from)
    }

    /// Opens a file for writing, and creates or truncates it.
    ///
    /// # Errors
    /// Returns `NotFound` if the parent directory does not exist.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<File> {
        fs::File::create(path).map(File::from)
    }

    /// Converts a blocking [`fs::File`] into an async file.
    pub fn from_std(file: fs::File) -> File {
        File::from(file)
    }

    /// Returns another handle to the same file. Both handles share one read/write position.
    ///
    /// # Errors
    /// Never fails. The `Result` matches tokio's signature.
    pub async fn try_clone(&self) -> io::Result<File> {
        self.inner.try_clone().map(File::from)
    }

    /// Truncates the file, or extends it with zeros.
    ///
    /// # Errors
    /// See [`fs::File::set_len`].
    pub async fn set_len(&self, len: u64) -> io::Result<()> {
        self.inner.set_len(len)
    }

    /// Makes a file's contents or a directory's entries durable.
    ///
    /// # Errors
    /// If a fault makes the sync fail.
    pub async fn sync_data(&self) -> io::Result<()> {
        match self.inner.target() {
            fs::OpenTarget::File(file) => await_on_machine(file.sync_data()).await,
            fs::OpenTarget::Dir(dir) => await_on_machine(dir.sync()).await,
        }
    }

    /// Calls [`File::sync_data`], because the simulated disk stores a file's length with its data.
    ///
    /// # Errors
    /// If a fault makes the sync fail.
    pub async fn sync_all(&self) -> io::Result<()> {
        self.sync_data().await
    }

    /// Returns whether this is a file or a directory, and its length in bytes.
    ///
    /// # Errors
    /// Never fails. The `Result` matches tokio's signature.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        self.inner.metadata()
    }

    /// Converts this into a blocking [`fs::File`].
    pub async fn into_std(self) -> fs::File {
        self.inner
    }
}

impl AsyncRead for File {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _cx: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = self.inner.read(to.initialize_unfilled())?;
        to.advance(read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for File {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _cx: &mut Context<'_>,
        from: &[u8],
    ) -> Poll<io::Result<usize>> {
        // tokio's writes are not cut short by a full disk: they fail.
        Poll::Ready(self.inner.write_all(from).map(|()| from.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncSeek for File {
    fn start_seek(mut self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        self.inner.seek(to).map(drop)
    }

    fn poll_complete(mut self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Poll::Ready(self.inner.stream_position())
    }
}

/// Options for opening a file, like `tokio::fs::OpenOptions`.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions(fs::OpenOptions);

impl OpenOptions {
    /// Returns options with every flag unset.
    pub fn new() -> OpenOptions {
        OpenOptions::default()
    }

    fs::open_options! { 0 flags }

    /// Opens a file. A directory can be opened too, but only for reading.
    ///
    /// # Errors
    /// See [`fs::OpenOptions::open`].
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        self.0.open(path).map(File::from)
    }
}

/// Defines async wrappers around functions of [`fs`].
macro_rules! async_wrappers {
    ($($(#[$doc:meta])* $name:ident($($argument:ident),*) -> $result:ty;)*) => {$(
        $(#[$doc])*
        ///
        /// # Errors
        /// See the function of the same name in [`fs`].
        pub async fn $name($($argument: impl AsRef<Path>),*) -> io::Result<$result> {
            fs::$name($($argument),*)
        }
    )*};
}

async_wrappers! {
    /// Returns the type and length of the file or directory at `path`.
    metadata(path) -> Metadata;
    /// Reads a whole file.
    read(path) -> Vec<u8>;
    /// Reads a whole file into a string.
    read_to_string(path) -> String;
    /// Creates a directory and its missing parents.
    create_dir_all(path) -> ();
    /// Creates a directory.
    create_dir(path) -> ();
    /// Removes an empty directory.
    remove_dir(path) -> ();
    /// Removes a directory and everything in it.
    remove_dir_all(path) -> ();
    /// Copies the contents of `from` to `to`, and returns the number of bytes copied.
    copy(from, to) -> u64;
    /// Renames a file or a directory.
    rename(from, to) -> ();
    /// Removes a file.
    remove_file(path) -> ();
}

/// Returns whether `path` exists.
///
/// # Errors
/// See [`fs::exists`].
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    fs::exists(path)
}

/// Creates a file with these contents, or replaces its contents. It does not sync the file.
///
/// # Errors
/// See [`fs::write`].
pub async fn write(path: impl AsRef<Path>, data: impl AsRef<[u8]>) -> io::Result<()> {
    fs::write(path, data)
}
