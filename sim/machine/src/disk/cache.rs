//! Decides which reads need the device, and lets programs bypass or empty the page cache.
//!
//! Only a fault can reveal whether a clean page is cached. The kernel may evict one at any time, so all
//! of them count as evicted when reads begin to fail, and the disk tracks those that are used from then
//! on.

use super::{
    BLOCK, DiskState,
    handle::{SimFile, on_disk},
};
use squall_effect::{DiskAccess, DiskChange};
use std::{io, ops::Range, sync::atomic::Ordering};

impl DiskState {
    pub(super) fn fails_reads(&self) -> bool {
        self.faults.iter().any(|fault| {
            matches!(fault, DiskChange::Errors { on, .. } | DiskChange::SingleError { on, .. }
                if on.contains(&DiskAccess::Read))
        })
    }

    /// Notes that the pages which hold `bytes` of a file are in the cache.
    #[inline]
    pub(super) fn note_cached(&mut self, inode: u64, bytes: Range<usize>) {
        if self.fails_reads() {
            let blocks = bytes.start / BLOCK..bytes.end.div_ceil(BLOCK);
            self.cached.extend(blocks.map(|block| (inode, block)));
        }
    }

    /// Returns the offset of the first of `bytes` that must be read from the device.
    pub(super) fn first_uncached(
        &self,
        inode: u64,
        bytes: Range<usize>,
        is_direct: bool,
    ) -> Option<usize> {
        let file = &self.inodes[&inode];
        let is_cached =
            |block| file.is_only_in_cache(block) || self.cached.contains(&(inode, block));
        let mut blocks = bytes.start / BLOCK..bytes.end.div_ceil(BLOCK);
        let block = blocks.find(|it| file.is_on_device(*it) && (is_direct || !is_cached(*it)))?;
        Some(bytes.start.max(block * BLOCK)).filter(|offset| *offset < bytes.end)
    }
}

impl SimFile {
    /// Sets whether reads through this handle bypass the cache, as with `O_DIRECT`.
    pub fn set_direct(&self, is_direct: bool) {
        self.is_direct.store(is_direct, Ordering::Relaxed);
    }

    /// Drops the clean pages that lie within `bytes` from the cache, like `POSIX_FADV_DONTNEED`. The
    /// file must not be mapped.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn evict(&self, bytes: Range<u64>) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            let (file, end) = (disk.inode(self.inode), bytes.end as usize);
            let end = if end < file.len() {
                end / BLOCK
            } else {
                file.len().div_ceil(BLOCK)
            };
            let blocks = (bytes.start as usize).div_ceil(BLOCK).min(end)..end;
            file.evict(blocks.clone());
            disk.cached
                .retain(|(inode, block)| *inode != self.inode || !blocks.contains(block));
            Ok(())
        })
    }

    /// Like [`File::read_at`](squall_env::File::read_at), for a file that is not mapped. The kernel may
    /// have evicted the pages of a failed sync from such a file.
    ///
    /// # Errors
    /// If a fault makes the read fail.
    pub fn read_unmapped(&self, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        self.read(offset as usize, len, true)
    }
}
