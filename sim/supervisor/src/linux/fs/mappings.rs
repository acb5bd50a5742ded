//! Memory mappings of files on the node's disk.
//!
//! The kernel cannot map a simulated file, so the program maps a *mirror*: a memfd with the same
//! contents. Writes and truncations are applied to both. Stores through a shared mapping reach only
//! the mirror, and are found by comparing the two before a sync, a crash or a corruption. They then
//! count as unsynced writes like any others.

use crate::linux::{objects::DataFile, tracee::Region};
use nix::{
    errno::Errno,
    sys::memfd::{MFdFlags, memfd_create},
    unistd::{Whence, lseek},
};
use squall_machine::SECTOR;
use std::{
    collections::{BTreeMap, btree_map::Entry},
    fs::File,
    io,
    os::unix::fs::{FileExt, MetadataExt},
};

struct Mirror {
    source: DataFile,
    memfd: File,
    /// True if the program has, or has had, a shared and writable mapping.
    is_writable: bool,
}

impl Mirror {
    fn new(source: &DataFile) -> io::Result<Mirror> {
        let mirror = Mirror {
            source: source.clone(),
            memfd: memfd_create("squall-mirror", MFdFlags::MFD_CLOEXEC)?.into(),
            is_writable: false,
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
        if !self.is_writable {
            return Ok(());
        }
        let mut end = 0;
        loop {
            let start = match lseek(&self.memfd, end, Whence::SeekData) {
                Err(Errno::ENXIO) => break,
                start => start?,
            };
            end = lseek(&self.memfd, start, Whence::SeekHole)?;
            let mut mapped = vec![0; (end - start) as usize];
            self.memfd.read_exact_at(&mut mapped, start as u64)?;
            let changed: Vec<(usize, &[u8])> = self.source.file.with_cache(|cached, _| {
                let sectors = (start as usize..)
                    .step_by(SECTOR)
                    .zip(mapped.chunks(SECTOR));
                sectors
                    .filter(|(offset, sector)| differs(cached, *offset, sector))
                    .collect()
            })?;
            for (offset, sector) in changed {
                if offset as u64 >= DataFile::DATA_MAX {
                    return Err(io::ErrorKind::FileTooLarge.into());
                }
                self.source.file.write_to_cache(offset as u64, sector)?;
            }
        }
        Ok(())
    }
}

/// Returns whether `sector` differs from the bytes at `offset` of `cached`, which zeros follow.
fn differs(cached: &[u8], offset: usize, sector: &[u8]) -> bool {
    let cached = cached.get(offset..).unwrap_or_default();
    let (stored, rest) = sector.split_at(sector.len().min(cached.len()));
    !cached.starts_with(stored) || rest.iter().any(|byte| *byte != 0)
}

/// The mirrors of a program's mapped files, by inode number. Operations on a file that is not
/// mapped do nothing.
#[derive(Default)]
pub(crate) struct Mappings(BTreeMap<u64, Mirror>);

impl Mappings {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the mirror of `file`, creating it if necessary.
    pub(crate) fn mirror(&mut self, file: &DataFile) -> io::Result<&File> {
        Ok(match self.0.entry(file.inode) {
            Entry::Occupied(entry) => &entry.into_mut().memfd,
            Entry::Vacant(entry) => &entry.insert(Mirror::new(file)?).memfd,
        })
    }

    /// Notes which mirrors are writable among the program's `regions`, and drops the mirrors that
    /// are no longer mapped.
    pub(crate) fn update(&mut self, regions: &[Region]) -> io::Result<()> {
        for (inode, mut mirror) in std::mem::take(&mut self.0) {
            let memfd = mirror.memfd.metadata()?.ino();
            let is_mirror =
                |region: &&Region| region.inode == memfd && region.name.starts_with("/memfd:");
            let own: Vec<&Region> = regions.iter().filter(is_mirror).collect();
            mirror.is_writable |= own
                .iter()
                .any(|region| region.is_writable() && region.permissions.ends_with('s'));
            if own.is_empty() {
                mirror.write_back()?;
            } else {
                self.0.insert(inode, mirror);
            }
        }
        Ok(())
    }

    /// Replaces `bytes`, which were read from the file at `offset`, with what its mappings show.
    pub(crate) fn after_read(&self, inode: u64, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        let mirror = self.0.get(&inode).filter(|mirror| mirror.is_writable);
        mirror.map_or(Ok(()), |mirror| mirror.memfd.read_exact_at(bytes, offset))
    }

    pub(crate) fn after_write(&self, inode: u64, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mirror = self.0.get(&inode);
        mirror.map_or(Ok(()), |mirror| mirror.memfd.write_all_at(bytes, offset))
    }

    pub(crate) fn after_resize(&self, inode: u64, len: u64) -> io::Result<()> {
        self.0
            .get(&inode)
            .map_or(Ok(()), |mirror| mirror.memfd.set_len(len))
    }

    /// Passes the stores to one file's mappings to the disk.
    pub(crate) fn write_back(&self, inode: u64) -> io::Result<()> {
        self.0.get(&inode).map_or(Ok(()), Mirror::write_back)
    }

    pub(crate) fn write_back_all(&self) -> io::Result<()> {
        self.0.values().try_for_each(Mirror::write_back)
    }

    /// Makes the mappings show changes to files that the program did not make.
    pub(crate) fn reload_all(&self) -> io::Result<()> {
        self.0.values().try_for_each(Mirror::load)
    }

    /// Returns the file that `region` maps, if it is on the node's disk.
    pub(crate) fn file_of(&self, region: &Region) -> Option<&DataFile> {
        let is_mapped = |mirror: &&Mirror| {
            mirror
                .memfd
                .metadata()
                .is_ok_and(|own| own.ino() == region.inode)
        };
        let mirror = self
            .0
            .values()
            .find(is_mapped)
            .filter(|_| region.name.starts_with("/memfd:"));
        mirror.map(|mirror| &mirror.source)
    }
}
