//! Reads a large file without copying it.

use memmap2::Mmap;
use std::{fs::File, io};

/// Maps an executable or a library that a program has loaded.
pub(crate) fn map_code_file(file: &File) -> io::Result<Mmap> {
    // SAFETY: programs cannot write to the host's files, and nothing else may change a file while
    // its code is in use.
    unsafe { Mmap::map(file) }
}
