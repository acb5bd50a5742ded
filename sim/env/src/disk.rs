//! The disk traits: files and directories with exactly the durability that POSIX guarantees.
//!
//! A write is visible at once, and durable after [`File::sync_data`]. A create, rename or remove is
//! visible at once, and durable after a [`Disk::sync_dir`] of the parent directory. Paths are
//! relative to the node's data directory and use `/`.

use bytes::Bytes;
use std::{future::Future, io, sync::Arc};

/// The mode for opening a file. Every mode allows both reading and writing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Opens an existing file, or fails with `NotFound`.
    Existing,
    /// Opens the file, creating an empty one if it does not exist.
    OrCreate,
    /// Creates a new file, or fails with `AlreadyExists`.
    New,
}

/// One node's data directory.
pub trait Disk: Clone + Send + Sync + 'static {
    /// An open file.
    type File: File;

    /// Returns a disk whose root is the subdirectory `dir` of this one.
    fn within(&self, dir: &str) -> Self;

    /// Opens a file.
    fn open(
        &self,
        path: &str,
        mode: OpenMode,
    ) -> impl Future<Output = io::Result<Self::File>> + Send;

    /// Durably creates a directory and its parents. Succeeds if the directory already exists.
    fn create_dir(&self, path: &str) -> impl Future<Output = io::Result<()>> + Send;

    /// Renames a file or a directory, replacing `to` atomically.
    fn rename(&self, from: &str, to: &str) -> impl Future<Output = io::Result<()>> + Send;

    /// Unlinks a file.
    fn remove(&self, path: &str) -> impl Future<Output = io::Result<()>> + Send;

    /// Returns the names of the files in a directory, sorted. Subdirectories are omitted.
    fn list(&self, dir: &str) -> impl Future<Output = io::Result<Vec<String>>> + Send;

    /// Makes the directory's entries durable.
    fn sync_dir(&self, dir: &str) -> impl Future<Output = io::Result<()>> + Send;
}

/// A memory-mapped copy of a file, from [`File::map`].
#[derive(Clone)]
pub struct Mapped {
    /// The file's contents.
    pub bytes: Bytes,
    pub(crate) release_pages: Arc<dyn Fn() + Send + Sync>,
}

impl Mapped {
    /// Releases the memory of the pages that have been read. They are paged in again if they are
    /// accessed later.
    pub fn release_pages(&self) {
        (self.release_pages)();
    }
}

/// An open file. Offsets and lengths are in bytes.
#[allow(
    clippy::len_without_is_empty,
    reason = "`len` is a system call, and a file is not a collection"
)]
pub trait File: Send + Sync + 'static {
    /// Reads `len` bytes from `offset`, or fewer at the end of the file.
    fn read_at(&self, offset: u64, len: usize) -> impl Future<Output = io::Result<Vec<u8>>> + Send;

    /// Writes all of `data` at `offset`. Any gap after the previous end of the file reads as zeros.
    fn write_at(&self, offset: u64, data: Vec<u8>) -> impl Future<Output = io::Result<()>> + Send;

    /// Writes all of `data` at the end of the file, and returns the offset at which it starts.
    fn append(&self, data: Vec<u8>) -> impl Future<Output = io::Result<u64>> + Send;

    /// Truncates the file to `len`, or extends it with zeros.
    fn truncate(&self, len: u64) -> impl Future<Output = io::Result<()>> + Send;

    /// Extends the file to `len` with zeros and reserves their blocks, so that writing there needs
    /// no more space. A longer file is unchanged. Fails with `StorageFull` if there is not enough
    /// space.
    fn allocate(&self, len: u64) -> impl Future<Output = io::Result<()>> + Send;

    /// Makes every completed write durable, along with the file length needed to read the data
    /// back.
    fn sync_data(&self) -> impl Future<Output = io::Result<()>> + Send;

    /// Returns the file's length.
    fn len(&self) -> impl Future<Output = io::Result<u64>> + Send;

    /// Returns a read-only view of the file's current contents, paged in on demand. Later changes
    /// to the file do not affect it. Returns `None` if the environment cannot provide one; read the
    /// file instead.
    fn map(&self) -> impl Future<Output = io::Result<Option<Mapped>>> + Send {
        std::future::ready(Ok(None))
    }
}
