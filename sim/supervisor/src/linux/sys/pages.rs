//! The two pages of memory that the supervisor shares with a program: the vDSO, and then its data.

use memmap2::MmapRaw;
use nix::sys::memfd::{MFdFlags, memfd_create};
use std::{fs::File, io, os::unix::fs::FileExt, sync::atomic::AtomicU64};

/// The size of a page in bytes.
pub(crate) const PAGE: u64 = 4096;

/// The address of the vDSO in every program. ThreadSanitizer allows no mapping just below it.
pub(crate) const CODE_ADDRESS: u64 = 0x7e80_0000_0000;

/// The address of the data page in every program.
pub(crate) const DATA_ADDRESS: u64 = CODE_ADDRESS + PAGE;

/// A 64-bit value at the start of the data page.
#[derive(Clone, Copy)]
pub(crate) enum Word {
    /// The monotonic time in nanoseconds.
    Time,
    /// The wall time minus the monotonic time.
    WallOffset,
    /// The number of clock readings left before the vDSO makes a real system call.
    Budget,
    /// The error number of a child that could not start its program.
    StartError,
    /// The virtual time that one reading of the clock takes, in nanoseconds.
    ReadingNanos,
    /// The number of the fault that stalls threads at coverage callbacks, or 0.
    CoverageFault,
    /// The nanoseconds for which the running thread may still compute in loops that have counters.
    Slice,
    /// The register that such a counter borrows.
    SavedRegister,
}

impl Word {
    /// Returns the word's offset in the data page.
    pub(crate) const fn offset(self) -> u64 {
        self as u64 * 8
    }
}

/// The offset in the data page of the space for arguments of injected system calls.
const SCRATCH: u64 = 64;

pub(crate) struct SharedPages {
    file: File,
    map: MmapRaw,
}

impl SharedPages {
    /// Creates the pages. `code` is the content of the first one.
    pub(crate) fn new(code: &[u8]) -> io::Result<SharedPages> {
        let file = File::from(memfd_create("squall-vdso", MFdFlags::MFD_CLOEXEC)?);
        file.set_len(2 * PAGE)?;
        file.write_all_at(code, 0)?;
        let map = MmapRaw::map_raw(&file)?;
        Ok(SharedPages { file, map })
    }

    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    pub(crate) fn word(&self, word: Word) -> &AtomicU64 {
        // SAFETY: the address is aligned and inside the mapping, which lives as long as `self`.
        // This process accesses it only atomically.
        unsafe {
            let address = self.map.as_mut_ptr().add((PAGE + word.offset()) as usize);
            AtomicU64::from_ptr(address.cast())
        }
    }

    /// Copies `bytes` to the data page, and calls `call` with the address at which the program sees
    /// them. They are erased afterwards, because they may differ between runs.
    pub(crate) fn lend<T>(&self, bytes: &[u8], call: impl FnOnce(u64) -> T) -> io::Result<T> {
        assert!(
            bytes.len() as u64 <= PAGE - SCRATCH,
            "an argument of {} bytes does not fit in the shared page",
            bytes.len()
        );
        self.file.write_all_at(bytes, PAGE + SCRATCH)?;
        let result = call(DATA_ADDRESS + SCRATCH);
        self.file
            .write_all_at(&vec![0; bytes.len()], PAGE + SCRATCH)?;
        Ok(result)
    }
}
