//! The calls behind a file's unsynced changes, which show the lengths that it has had and what a power
//! loss undid.

use crate::disk::SECTOR;
use squall_history::{FileChange, SimTime};
use std::{ops::Range, sync::Arc};

/// The most entries of one list. Further calls are combined with the last entry of their kind.
const ENTRIES_MAX: usize = 1024;

/// One or more calls that wrote to a file or changed its length.
#[derive(Clone)]
pub(super) struct Operation {
    pub(super) call: FileChange,
    pub(super) at: SimTime,
    pub(super) last: SimTime,
    pub(super) count: u64,
    /// The bytes that were written or added. For a truncation, this ends at the new length.
    pub(super) bytes: Range<usize>,
    /// True if the file became longer.
    pub(super) grows: bool,
    /// The file's path at the time, if it has been renamed since.
    pub(super) path: Option<Arc<str>>,
    /// The start of the failed sync that covered the calls.
    pub(super) failed_sync: Option<SimTime>,
}

impl Operation {
    pub(super) fn new(call: FileChange, at: SimTime, bytes: Range<usize>) -> Operation {
        Operation {
            call,
            at,
            last: at,
            count: 1,
            bytes,
            grows: false,
            path: None,
            failed_sync: None,
        }
    }

    pub(super) fn sectors(&self) -> Range<usize> {
        self.bytes.start / SECTOR..self.bytes.end.div_ceil(SECTOR)
    }

    pub(super) fn writes_data(&self) -> bool {
        matches!(self.call, FileChange::Write | FileChange::Store)
    }
}

/// A bounded list of operations, oldest first.
#[derive(Clone, Default)]
pub(super) struct Operations(pub(super) Vec<Operation>);

impl Operations {
    pub(super) fn push(&mut self, new: Operation) {
        let is_full = self.0.len() >= ENTRIES_MAX;
        match self
            .0
            .iter_mut()
            .rfind(|old| !is_full || old.call == new.call)
        {
            // Stores are found sector by sector.
            Some(old)
                if new.call == FileChange::Store
                    && (old.call, old.last, old.bytes.end)
                        == (new.call, new.at, new.bytes.start) =>
            {
                old.bytes.end = new.bytes.end;
            }
            Some(old) if is_full => {
                old.bytes = old.bytes.start.min(new.bytes.start)..old.bytes.end.max(new.bytes.end);
                old.last = new.last;
                old.count += new.count;
                old.grows |= new.grows;
            }
            _ => self.0.push(new),
        }
    }

    /// Forgets the latest call, before which the file had the length `len`.
    pub(super) fn pop(&mut self, len: usize) {
        self.0.pop_if(|last| {
            last.bytes.end = len.clamp(last.bytes.start, last.bytes.end);
            last.count -= 1;
            last.count == 0
        });
    }
}
