//! Memory mappings of files on the node's disk.
//!
//! The kernel cannot map a simulated file, so the program maps a *mirror*: a memfd with the same
//! contents. Writes and truncations are applied to both. Stores through a shared mapping reach only
//! the mirror, and are found by comparing the two before a sync, a crash or a corruption, and every
//! few seconds. They then count as unsynced writes like any others, and set the modification time.

use crate::linux::{objects::DataFile, sys::pages::PAGE, tracee::Region};
use nix::{
    errno::Errno,
    sys::memfd::{MFdFlags, memfd_create},
    unistd::{Whence, lseek},
};
use squall_env::WallTime;
use squall_machine::{FileAttributes, SECTOR, Volume};
use std::{
    collections::{BTreeMap, btree_map::Entry},
    fs::File,
    io,
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
};

/// The time between two searches for stores, in nanoseconds. The disk's writeback counts their age
/// from when they are found.
const SCAN_INTERVAL: u64 = 5_000_000_000;

/// The most bytes of a mirror that are compared at once. They should fit in the CPU's cache.
const CHUNK: u64 = 128 << 10;

struct Mirror {
    source: DataFile,
    memfd: File,
    memfd_inode: u64,
    /// True if the program has, or has had, a shared and writable mapping.
    is_writable: bool,
    /// The program's wall time minus its host's, in nanoseconds.
    clock_offset: i64,
}

impl Mirror {
    fn new(source: &DataFile, wall: u64) -> io::Result<Mirror> {
        let memfd = File::from(memfd_create("squall-mirror", MFdFlags::MFD_CLOEXEC)?);
        let mirror = Mirror {
            source: source.clone(),
            memfd_inode: memfd.metadata()?.ino(),
            memfd,
            is_writable: false,
            clock_offset: wall as i64 - source.file.host_time()?.0,
        };
        mirror.load()?;
        Ok(mirror)
    }

    /// Copies the file to the mirror.
    fn load(&self) -> io::Result<()> {
        self.source.file.with_cache(|bytes, len| {
            self.memfd.set_len(len)?;
            self.memfd.write_all_at(bytes, 0)
        })?
    }

    /// Copies the sectors that the program has stored to from the mirror to the file.
    fn write_back(&self) -> io::Result<()> {
        self.write_back_range(DataFile::ALL, None)
    }

    /// Like [`Mirror::write_back`], for the pages that hold `bytes`. `wall` is the program's wall
    /// time, if it is running.
    fn write_back_range(&self, bytes: Range<u64>, wall: Option<u64>) -> io::Result<()> {
        if !self.is_writable {
            return Ok(());
        }
        let (start, end) = (
            bytes.start / PAGE * PAGE,
            bytes.end.div_ceil(PAGE).saturating_mul(PAGE),
        );
        // A store beyond the limit must be rejected before the rest takes any memory.
        self.copy_stores(start.max(DataFile::DATA_MAX)..end)?;
        if !self.copy_stores(start..end.min(DataFile::DATA_MAX))? {
            return Ok(());
        }
        let modified = WallTime(match wall {
            Some(wall) => wall as i64,
            None => self.source.file.host_time()?.0 + self.clock_offset,
        });
        let mode = self.source.status()?.mode;
        let attributes = FileAttributes { mode, modified };
        self.source.file.note_stores(attributes)
    }

    /// Returns whether there were any stores to `bytes`.
    fn copy_stores(&self, mut bytes: Range<u64>) -> io::Result<bool> {
        let (mut buffer, mut has_stores) = (Vec::new(), false);
        while !bytes.is_empty() {
            // A search for the next hole would visit every page up to it, even beyond the range.
            let start = match lseek(&self.memfd, bytes.start as i64, Whence::SeekData) {
                Err(Errno::ENXIO) => break,
                start => start? as u64,
            };
            buffer.resize(CHUNK.min(bytes.end.saturating_sub(start)) as usize, 0);
            let len = self.memfd.read_at(&mut buffer, start)?;
            has_stores |= self.copy_chunk(start, &buffer[..len])?;
            bytes.start = start + len as u64;
        }
        Ok(has_stores)
    }

    fn copy_chunk(&self, start: u64, mapped: &[u8]) -> io::Result<bool> {
        let changed: Vec<(usize, &[u8])> = self.source.file.with_cache(|cached, _| {
            if cached
                .get(start as usize..)
                .is_some_and(|rest| rest.starts_with(mapped))
            {
                return Vec::new();
            }
            let sectors = (start as usize..)
                .step_by(SECTOR)
                .zip(mapped.chunks(SECTOR));
            sectors
                .filter(|(offset, sector)| differs(cached, *offset, sector))
                .collect()
        })?;
        for &(offset, sector) in &changed {
            if offset as u64 >= DataFile::DATA_MAX {
                return Err(io::ErrorKind::FileTooLarge.into());
            }
            self.source.file.write_to_cache(offset as u64, sector)?;
        }
        Ok(!changed.is_empty())
    }

    /// Returns whether stores to the mirror must reach a disk.
    fn needs_scans(&self) -> bool {
        self.is_writable && self.source.volume == Volume::Disk
    }
}

/// Returns whether `sector` differs from the bytes at `offset` of `cached`, which zeros follow.
fn differs(cached: &[u8], offset: usize, sector: &[u8]) -> bool {
    let cached = cached.get(offset..).unwrap_or_default();
    let (stored, rest) = sector.split_at(sector.len().min(cached.len()));
    !cached.starts_with(stored) || ![0; SECTOR].starts_with(rest)
}

/// The mirrors of a program's mapped files, by inode number. Operations on a file that is not
/// mapped do nothing.
#[derive(Default)]
pub(crate) struct Mappings {
    mirrors: BTreeMap<u64, Mirror>,
    /// The number of mappings that have been created since the last [`Mappings::update`].
    new_mappings: usize,
    /// True if a mirror may need periodic scans. The next is due at the monotonic time `next_scan`.
    needs_scans: bool,
    next_scan: Option<u64>,
}

impl Mappings {
    pub(crate) fn is_empty(&self) -> bool {
        self.mirrors.is_empty()
    }

    pub(crate) fn is_mapped(&self, inode: u64) -> bool {
        self.mirrors.contains_key(&inode)
    }

    /// Returns whether a file may have stores that have not been found yet.
    pub(crate) fn may_have_stores(&self, inode: u64) -> bool {
        self.mirrors.get(&inode).is_some_and(|it| it.is_writable)
    }

    /// Returns the real files behind all mirrors.
    pub(crate) fn mirror_files(&self) -> impl Iterator<Item = &File> {
        self.mirrors.values().map(|mirror| &mirror.memfd)
    }

    /// Returns the mirror of `file`, creating it if necessary. `wall` is the program's wall time.
    pub(crate) fn mirror(&mut self, file: &DataFile, wall: u64) -> io::Result<&File> {
        Ok(match self.mirrors.entry(file.inode) {
            Entry::Occupied(entry) => &entry.into_mut().memfd,
            Entry::Vacant(entry) => &entry.insert(Mirror::new(file, wall)?).memfd,
        })
    }

    /// Notes a new mapping of a mirror, and returns whether an [`update`](Mappings::update) is due.
    /// Its cost grows with the number of mirrors, so it becomes rarer.
    pub(crate) fn note_mapping(&mut self, inode: u64, can_store: bool) -> bool {
        if let Some(mirror) = self.mirrors.get_mut(&inode) {
            mirror.is_writable |= can_store;
            self.needs_scans |= mirror.needs_scans();
        }
        self.new_mappings += 1;
        self.new_mappings > self.mirrors.len() / 8
    }

    /// Notes which mirrors are writable among the program's `regions`, and drops the mirrors that
    /// are no longer mapped. `wall` is the program's wall time.
    pub(crate) fn update(&mut self, regions: &[Region], wall: u64) -> io::Result<()> {
        let mut can_store = BTreeMap::<u64, bool>::new();
        for region in regions
            .iter()
            .filter(|region| region.name.starts_with("/memfd:"))
        {
            *can_store.entry(region.inode).or_default() |=
                region.is_writable() && region.permissions.ends_with('s');
        }
        for (inode, mut mirror) in std::mem::take(&mut self.mirrors) {
            if let Some(can_store) = can_store.get(&mirror.memfd_inode) {
                mirror.is_writable |= can_store;
                self.mirrors.insert(inode, mirror);
            } else {
                mirror.write_back_range(DataFile::ALL, Some(wall))?;
            }
        }
        self.new_mappings = 0;
        self.needs_scans = self.mirrors.values().any(Mirror::needs_scans);
        Ok(())
    }

    /// Passes stores to the disk if that is due at the monotonic time `now`. Returns when it is next due.
    pub(crate) fn scan_if_due(&mut self, now: u64) -> io::Result<Option<u64>> {
        if self.next_scan.take_if(|due| *due <= now).is_some() {
            self.mirrors
                .values()
                .filter(|mirror| mirror.needs_scans())
                .try_for_each(Mirror::write_back)?;
        }
        if self.needs_scans {
            self.next_scan.get_or_insert(now + SCAN_INTERVAL);
        }
        Ok(self.next_scan)
    }

    /// Replaces `bytes`, which were read from the file at `offset`, with what its mappings show.
    pub(crate) fn after_read(&self, inode: u64, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        let mirror = self.mirrors.get(&inode).filter(|mirror| mirror.is_writable);
        mirror.map_or(Ok(()), |mirror| mirror.memfd.read_exact_at(bytes, offset))
    }

    pub(crate) fn after_write(&self, inode: u64, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mirror = self.mirrors.get(&inode);
        mirror.map_or(Ok(()), |mirror| mirror.memfd.write_all_at(bytes, offset))
    }

    pub(crate) fn after_resize(&self, inode: u64, len: u64) -> io::Result<()> {
        self.mirrors
            .get(&inode)
            .map_or(Ok(()), |mirror| mirror.memfd.set_len(len))
    }

    /// Passes the stores to the pages that hold `bytes` of one file to the disk, at the program's
    /// wall time `wall`.
    pub(crate) fn write_back(&self, inode: u64, bytes: Range<u64>, wall: u64) -> io::Result<()> {
        self.mirrors
            .get(&inode)
            .map_or(Ok(()), |mirror| mirror.write_back_range(bytes, Some(wall)))
    }

    pub(crate) fn write_back_all(&self) -> io::Result<()> {
        self.mirrors.values().try_for_each(Mirror::write_back)
    }

    /// Makes the mappings show changes to files that the program did not make.
    pub(crate) fn reload_all(&self) -> io::Result<()> {
        self.mirrors.values().try_for_each(Mirror::load)
    }

    /// Returns the file that `region` maps, if it is on the node's disk.
    pub(crate) fn file_of(&self, region: &Region) -> Option<&DataFile> {
        let is_mapped = |mirror: &&Mirror| mirror.memfd_inode == region.inode;
        let mirror = self
            .mirrors
            .values()
            .find(is_mapped)
            .filter(|_| region.name.starts_with("/memfd:"));
        mirror.map(|mirror| &mirror.source)
    }
}
