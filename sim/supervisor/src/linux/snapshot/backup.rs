//! Saves and restores the files behind shared memory, which all clones use in turn.

use crate::linux::sys::pages::PAGE;
use nix::{
    errno::Errno,
    fcntl::{FallocateFlags, fallocate},
    sys::memfd::{MFdFlags, memfd_create},
    unistd::{Whence, lseek},
};
use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    ops::Range,
};

/// Returns the ranges of a file that are not holes.
fn data_ranges(file: &File) -> io::Result<Vec<Range<u64>>> {
    let (mut ranges, mut end) = (Vec::new(), 0);
    loop {
        let start = match lseek(file, end, Whence::SeekData) {
            Err(Errno::ENXIO) => return Ok(ranges),
            start => start?,
        };
        end = lseek(file, start, Whence::SeekHole)?;
        ranges.push(start as u64..end as u64);
    }
}

fn punch_hole(file: &File, range: Range<u64>) -> Result<(), Errno> {
    let mode = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    match range.end - range.start {
        0 => Ok(()),
        len => fallocate(file, mode, range.start as i64, len as i64),
    }
}

/// Gives `to` the length, data and holes of `from`.
fn copy(from: &File, to: &File) -> io::Result<()> {
    loop {
        match try_copy(from, to) {
            // The thread's tick timer can interrupt a copy within the kernel.
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

fn try_copy(mut from: &File, mut to: &File) -> io::Result<()> {
    let (len, mut done) = (from.metadata()?.len(), 0);
    to.set_len(len)?;
    for range in data_ranges(from)? {
        punch_hole(to, done..range.start)?;
        from.seek(SeekFrom::Start(range.start))?;
        to.seek(SeekFrom::Start(range.start))?;
        io::copy(&mut from.take(range.end - range.start), &mut to)?;
        done = range.end;
    }
    // A mapping can also store to the rest of the last page.
    Ok(punch_hole(to, done..len.next_multiple_of(PAGE))?)
}

pub(super) struct Backup {
    file: File,
    saved: File,
}

impl Backup {
    pub(super) fn new(file: File) -> io::Result<Backup> {
        let saved = File::from(memfd_create("squall-backup", MFdFlags::MFD_CLOEXEC)?);
        copy(&file, &saved)?;
        Ok(Backup { file, saved })
    }

    pub(super) fn restore(&self) -> io::Result<()> {
        copy(&self.saved, &self.file)
    }
}
