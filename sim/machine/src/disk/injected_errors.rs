//! Decides which accesses a fault makes fail, and which reads and writes it cuts short.
//!
//! Where ext4's reaction to a failed sync depends on the kernel's version or its free memory, the
//! seed decides. After 3 of 4 failures, a block whose first write failed reads as zeros even if it
//! is written again, as on Linux 6.18. After 1 of 4, a program's next read finds the pages evicted.
//! 1 of 8 aborts the journal.

use super::{BLOCK, DiskState, inode::Aftermath};
use squall_effect::{DiskAccess, DiskChange, Errno};
use squall_history::stream;

/// A fault that affects an access, and its error.
pub(super) type Injected = (DiskChange, Errno);

impl DiskState {
    /// Decides whether a fault makes an access fail that cannot be partial.
    pub(super) fn injected_error(&mut self, access: DiskAccess) -> Option<Injected> {
        let injected = self.draw_error(access, access != DiskAccess::Write)?;
        self.end_if_single(&injected.0);
        if access == DiskAccess::Write {
            self.note_failed_write(&injected);
        }
        Some(injected)
    }

    /// Decides what follows from the failure of the sync `ticket`. This changes no other random choice.
    pub(super) fn aftermath(&self, ticket: u64) -> Aftermath {
        let mut rng = stream(
            self.fault_rng.clone().bits(),
            &format!("failed sync {ticket}"),
        );
        Aftermath {
            strands_blocks: rng.ratio(3, 4),
            evicts_pages: rng.ratio(1, 4),
            aborts_journal: rng.ratio(1, 8),
        }
    }

    /// Returns the number of bytes that faults let a read of `len` bytes return, or its error.
    pub(super) fn admit_read(
        &mut self,
        inode: u64,
        offset: usize,
        len: usize,
        is_direct: bool,
    ) -> Result<usize, Errno> {
        // Linux returns the bytes before a page that fails, and the next read tries it again.
        let len_before = |page: usize| (page > offset && !is_direct).then(|| page - offset);
        let len = match self.inodes[&inode].first_unreadable(offset, len, is_direct) {
            Some(page) => len_before(page).ok_or(Errno::Eio)?,
            None => len,
        };
        if !self.fails_reads() {
            return Ok(len);
        }
        if !self.guarantees.is_ext4() {
            let error = self.injected_error(DiskAccess::Read);
            return error.map_or(Ok(len), |(_, errno)| Err(errno));
        }
        let bytes = offset..offset.saturating_add(len).min(self.inodes[&inode].len());
        let Some(uncached) = self.first_uncached(inode, bytes.clone(), is_direct) else {
            return Ok(len);
        };
        let Some((fault, errno)) = self.draw_error(DiskAccess::Read, true) else {
            if !is_direct {
                self.note_cached(inode, bytes);
            }
            return Ok(len);
        };
        if let Some(len) = len_before(uncached) {
            return Ok(len);
        }
        self.end_if_single(&fault);
        Err(errno)
    }

    /// Returns the number of bytes that faults let a write of `len` bytes store, or its error.
    pub(super) fn admit_write(
        &mut self,
        inode: u64,
        offset: usize,
        len: usize,
    ) -> Result<usize, Errno> {
        let pending = self.next_write_error.take();
        let may_be_short = pending.is_none() && len > 1;
        let Some((fault, errno)) = pending.or_else(|| self.draw_error(DiskAccess::Write, true))
        else {
            return Ok(len);
        };
        if may_be_short && fault.has_partial_writes() {
            let mut end = offset + self.fault_rng.in_range(1..=len as u64 - 1) as usize;
            // Linux stops at the end of a block, so it never mixes old and new bytes within one. An
            // append may end anywhere, as it could if the file had another length.
            if end < self.inodes[&inode].len() {
                end -= end % BLOCK;
            }
            if end > offset {
                self.next_write_error = Some((fault, errno));
                return Ok(end - offset);
            }
        }
        self.end_if_single(&fault);
        self.note_failed_write(&(fault, errno));
        Err(errno)
    }

    fn draw_error(&mut self, access: DiskAccess, includes_partial: bool) -> Option<Injected> {
        let injected = self.faults.iter().find_map(|fault| {
            let (DiskChange::Errors { on, errno, rate }
            | DiskChange::SingleError { on, errno, rate }) = fault
            else {
                return None;
            };
            let is_hit = on.contains(&access)
                && (includes_partial || !fault.has_partial_writes())
                && self
                    .fault_rng
                    .ratio(rate.numerator.into(), rate.denominator.into());
            is_hit.then(|| (fault.clone(), *errno))
        })?;
        self.meet_faults(|fault| *fault == injected.0);
        Some(injected)
    }

    fn end_if_single(&mut self, fault: &DiskChange) {
        if matches!(fault, DiskChange::SingleError { .. })
            && let Some(index) = self.faults.iter().position(|other| other == fault)
        {
            self.faults.remove(index);
            self.next_write_error.take_if(|(by, _)| by == fault);
        }
    }
}
