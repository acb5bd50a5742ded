//! Preallocates disk space for the current log segment and the next one.
//!
//! Writes to the log therefore do not fail for lack of space. A full disk is noticed early enough
//! to reject new proposals ([`SegmentAllocator::admits`]), which leaves the remaining space for
//! Raft's own writes, especially votes.

use super::sync_dir;
use squall_env::{Disk, Env, File, OpenMode};
use std::{
    io,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    time::Duration,
};
use tokio::sync::{Mutex, Notify};

pub const DIR: &str = "wal";

/// The delay before retrying an allocation that failed.
pub(super) const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The source of preallocated segment files. It keeps one spare file ready.
pub(crate) struct SegmentAllocator<F> {
    pub(super) segment_bytes: u64,
    spare: Mutex<Option<F>>,
    /// A copy of `spare.is_some()` that can be read without taking the lock.
    has_spare: AtomicBool,
    remaining: AtomicU64,
    full: AtomicBool,
    /// True once the log is dropped and needs no more files.
    closed: AtomicBool,
    spare_wanted: Notify,
    /// Notified whenever preallocating a segment file fails.
    became_full: Notify,
}

fn spare_path() -> String {
    format!("{DIR}/spare")
}

/// Returns the temporary path of a segment that does not have its final name yet.
fn staging_path(sequence: u64) -> String {
    format!("{DIR}/taken-{sequence:016x}")
}

/// Creates a zero-filled file, allocates its blocks and syncs it.
async fn reserve<E: Env>(
    disk: &E::Disk,
    path: &str,
    bytes: u64,
) -> io::Result<<E::Disk as Disk>::File> {
    let file = disk.open(path, OpenMode::OrCreate).await?;
    file.truncate(0).await?;
    file.allocate(bytes).await?;
    file.sync_data().await?;
    Ok(file)
}

impl<F: File> SegmentAllocator<F> {
    pub(super) fn new(segment_bytes: u64) -> SegmentAllocator<F> {
        let (ready, full, closed) = (
            AtomicBool::new(false),
            AtomicBool::new(false),
            AtomicBool::new(false),
        );
        SegmentAllocator {
            segment_bytes,
            spare: Mutex::new(None),
            has_spare: ready,
            remaining: AtomicU64::new(0),
            full,
            closed,
            spare_wanted: Notify::new(),
            became_full: Notify::new(),
        }
    }

    /// Stops the task that preallocates spare segment files ([`SegmentAllocator::maintain_spare`]).
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Relaxed);
        self.spare_wanted.notify_one();
    }

    /// Returns whether there is enough space to accept a write of this many bytes.
    pub(crate) fn admits(&self, bytes: usize) -> bool {
        let spare = if self.has_spare.load(Ordering::Relaxed) {
            self.segment_bytes
        } else {
            0
        };
        let remaining = self.remaining.load(Ordering::Relaxed) + spare;
        !self.full.load(Ordering::Relaxed) || remaining >= self.segment_bytes / 4 + 2 * bytes as u64
    }

    /// Returns whether the disk is too full to preallocate the next segment. The current segment
    /// may still have space.
    pub(crate) fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed)
    }

    /// Waits until [`SegmentAllocator::is_full`] is true. Only one task may wait at a time.
    pub(crate) async fn until_full(&self) {
        while !self.is_full() {
            self.became_full.notified().await;
        }
    }

    /// Records the number of free bytes in the current segment.
    pub(super) fn set_remaining(&self, bytes: u64) {
        self.remaining.store(bytes, Ordering::Relaxed);
    }

    /// Returns an allocated file of `bytes` bytes for a new segment, under a temporary name that
    /// recovery ignores.
    pub(super) async fn take<E: Env>(
        &self,
        disk: &E::Disk,
        sequence: u64,
        bytes: u64,
    ) -> io::Result<F>
    where
        E::Disk: Disk<File = F>,
    {
        let mut spare = self.spare.lock().await;
        let file = match spare.take_if(|_| bytes == self.segment_bytes) {
            Some(file) => {
                disk.rename(&spare_path(), &staging_path(sequence)).await?;
                file
            }
            None => reserve::<E>(disk, &staging_path(sequence), bytes).await?,
        };
        self.has_spare.store(spare.is_some(), Ordering::Relaxed);
        self.spare_wanted.notify_one();
        Ok(file)
    }

    /// Durably renames the file from [`SegmentAllocator::take`] to its final `path`.
    pub(super) async fn publish<E: Env>(
        &self,
        disk: &E::Disk,
        sequence: u64,
        path: &str,
    ) -> io::Result<()>
    where
        E::Disk: Disk<File = F>,
    {
        disk.rename(&staging_path(sequence), path).await?;
        sync_dir::<E>(disk, DIR).await
    }

    /// Allocates a new spare segment file whenever the previous spare is taken, and retries on
    /// failure.
    pub(super) async fn maintain_spare<E: Env>(&self, disk: E::Disk)
    where
        E::Disk: Disk<File = F>,
    {
        loop {
            self.spare_wanted.notified().await;
            loop {
                let mut spare = self.spare.lock().await;
                if self.closed.load(Ordering::Relaxed) {
                    return;
                }
                if spare.is_some() {
                    break;
                }
                match reserve::<E>(&disk, &spare_path(), self.segment_bytes).await {
                    Ok(file) => {
                        *spare = Some(file);
                        self.has_spare.store(true, Ordering::Relaxed);
                        self.full.store(false, Ordering::Relaxed);
                        break;
                    }
                    // Other disk errors will also reach the writer, which reports them.
                    Err(e) => self
                        .full
                        .store(e.kind() == io::ErrorKind::StorageFull, Ordering::Relaxed),
                }
                drop(spare);
                self.became_full.notify_one();
                E::sleep(SPACE_RETRY_INTERVAL).await;
            }
        }
    }
}
