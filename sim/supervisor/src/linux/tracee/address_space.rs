//! Chooses free addresses by the rules of a recent Linux without address randomization.

use crate::linux::sys::pages::PAGE;
use std::{collections::BTreeMap, ops::Range};

/// The addresses that a program can use. The main thread's stack is at their end.
pub(super) const USABLE: Range<u64> = 0x1_0000..0x7fff_ffff_f000;

/// The address from which mappings are placed downwards.
const MAPPINGS_END: u64 = USABLE.end - (128 << 20);

/// The addresses for `MAP_32BIT`.
pub(super) const LOW: Range<u64> = 1 << 30..2 << 30;

pub(super) const HUGE_PAGE: u64 = 2 << 20;

/// The kind of memory behind a mapping, which decides whether it is aligned for huge pages.
#[derive(Clone, Copy)]
pub(crate) enum Backing {
    /// Private anonymous memory.
    Anonymous,
    /// A file of the host, from this offset on.
    HostFile(u64),
    /// Shared memory, or the mirror of a simulated file.
    Shared,
}

impl Backing {
    /// Returns the offset in a huge page at which a mapping of `len` bytes must start, if any.
    fn huge_page_offset(self, len: u64) -> Option<u64> {
        match self {
            Backing::Anonymous => len.is_multiple_of(HUGE_PAGE).then_some(0),
            Backing::HostFile(offset) => {
                let to_boundary = offset.wrapping_neg() % HUGE_PAGE;
                (len >= to_boundary + HUGE_PAGE).then_some(offset % HUGE_PAGE)
            }
            Backing::Shared => None,
        }
    }
}

/// Rounds a length up to whole pages. One that would overflow is too long for any mapping anyway.
pub(super) fn whole_pages(len: u64) -> u64 {
    len.min(1 << 62).next_multiple_of(PAGE)
}

/// The free addresses of a process.
pub(super) struct AddressSpace {
    /// The end of each gap, by its start. No two gaps touch.
    gaps: BTreeMap<u64, u64>,
}

impl AddressSpace {
    pub(super) fn new() -> AddressSpace {
        AddressSpace {
            gaps: BTreeMap::from([(USABLE.start, USABLE.end)]),
        }
    }

    fn last_gap_before(&self, address: u64) -> Option<Range<u64>> {
        let (start, end) = self.gaps.range(..address).next_back()?;
        Some(*start..*end)
    }

    pub(super) fn is_free(&self, range: &Range<u64>) -> bool {
        self.last_gap_before(range.end)
            .is_some_and(|gap| gap.start <= range.start && range.end <= gap.end)
    }

    pub(super) fn occupy(&mut self, range: Range<u64>) {
        while !range.is_empty()
            && let Some(gap) = self.last_gap_before(range.end)
            && gap.end > range.start
        {
            self.gaps.remove(&gap.start);
            let rests = [(gap.start, range.start), (range.end, gap.end)];
            self.gaps
                .extend(rests.into_iter().filter(|(start, end)| start < end));
        }
    }

    pub(super) fn release(&mut self, range: Range<u64>) {
        let (mut start, mut end) = (range.start.max(USABLE.start), range.end.min(USABLE.end));
        if start >= end {
            return;
        }
        while let Some(gap) = self.last_gap_before(end + 1)
            && gap.end >= start
        {
            self.gaps.remove(&gap.start);
            (start, end) = (start.min(gap.start), end.max(gap.end));
        }
        self.gaps.insert(start, end);
    }

    /// Returns the address for a new mapping of `len` bytes, which must be whole pages.
    pub(super) fn find(&self, len: u64, backing: Backing) -> Option<u64> {
        let aligned = backing.huge_page_offset(len).and_then(|offset| {
            let highest = self.highest(len + HUGE_PAGE, MAPPINGS_END)? + HUGE_PAGE;
            Some(highest - (highest - offset) % HUGE_PAGE)
        });
        aligned.or_else(|| self.highest(len, MAPPINGS_END))
    }

    /// Returns the highest address of `len` free bytes below `limit`.
    pub(super) fn highest(&self, len: u64, limit: u64) -> Option<u64> {
        self.gaps.iter().rev().find_map(|(start, end)| {
            let address = limit.min(*end).checked_sub(len)?;
            (address >= *start).then_some(address)
        })
    }

    /// Like [`AddressSpace::find`], but for `MAP_32BIT`.
    pub(super) fn find_low(&self, len: u64) -> Option<u64> {
        self.gaps.range(..LOW.end).find_map(|(start, end)| {
            let address = LOW.start.max(*start);
            (address + len <= LOW.end.min(*end)).then_some(address)
        })
    }
}
