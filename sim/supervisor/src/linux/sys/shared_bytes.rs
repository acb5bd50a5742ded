//! The bytes of a file that several processes change at the same time.

use memmap2::MmapRaw;
use std::{fs::File, io, sync::atomic::AtomicU8};

pub(crate) struct SharedBytes(MmapRaw);

impl SharedBytes {
    /// Maps a file that is open for reading and writing, and whose length never changes.
    pub(crate) fn new(file: &File) -> io::Result<SharedBytes> {
        MmapRaw::map_raw(file).map(SharedBytes)
    }

    pub(crate) fn get(&self, index: usize) -> Option<&AtomicU8> {
        // SAFETY: the address is inside the mapping, which lives as long as `self`. This process
        // accesses it only atomically.
        (index < self.0.len())
            .then(|| unsafe { AtomicU8::from_ptr(self.0.as_mut_ptr().add(index)) })
    }
}
