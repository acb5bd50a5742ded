//! Memory-maps the contents of a real file without relying on the file staying unchanged.
//!
//! Mapping a named file is unsound: any later write changes memory behind a `&[u8]`, and a
//! truncation raises SIGBUS. So this maps an unnamed copy that nothing else can open. File systems
//! with reflinks share the copy's blocks with the original.

#![allow(unsafe_code, reason = "memory mapping")]

use crate::disk::Mapped;
use bytes::Bytes;
use memmap2::{Mmap, UncheckedAdvice};
use std::{fs::File, io, path::Path, sync::Arc};

struct Shared(Arc<Mmap>);

impl AsRef<[u8]> for Shared {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// Copies `file` to an unnamed file in `dir`.
#[cfg(target_os = "linux")]
fn unnamed_copy(file: &File, dir: &Path) -> io::Result<File> {
    use rustix::fs::{Mode, OFlags, copy_file_range};
    let copy = File::from(rustix::fs::open(
        dir,
        OFlags::TMPFILE | OFlags::EXCL | OFlags::RDWR | OFlags::CLOEXEC,
        Mode::RUSR,
    )?);
    let mut offset = 0;
    while copy_file_range(file, Some(&mut offset), &copy, None, 1 << 30)? > 0 {}
    Ok(copy)
}

/// Fails, because only Linux can create a file that never has a name.
#[cfg(not(target_os = "linux"))]
fn unnamed_copy(_file: &File, _dir: &Path) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Copies `file` to an unnamed file in `dir`, and maps the copy.
pub(crate) fn map_copy(file: &File, dir: &Path) -> io::Result<Mapped> {
    let copy = unnamed_copy(file, dir)?;
    // SAFETY: the copy has no name, `O_EXCL` prevents linking it, and its only descriptor is closed
    // when this function returns. Nothing can write to it or truncate it.
    let map = Arc::new(unsafe { Mmap::map(&copy) }?);
    let bytes = Bytes::from_owner(Shared(map.clone()));
    // SAFETY: this is a shared mapping of an immutable file, so dropped pages are read back
    // unchanged. A failure only costs memory.
    let give_back = move || drop(unsafe { map.unchecked_advise(UncheckedAdvice::DontNeed) });
    Ok(Mapped {
        bytes,
        release_pages: Arc::new(give_back),
    })
}
