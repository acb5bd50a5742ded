//! The memory of which a fork does not make an independent copy.

use crate::linux::{
    end::End,
    sys::pages::{PAGE, SharedPages},
    tracee::{inject, memory::Region, process::descriptor_path},
};
use nix::{
    sys::memfd::{MFdFlags, memfd_create},
    unistd::Pid,
};
use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    fs::File,
    io,
    os::unix::fs::FileExt,
};
use syscalls::Sysno;

/// The size in bytes of the temporary memory for the results of injected calls.
pub(super) const SCRATCH_LEN: u64 = 1 << 16;

/// The advice that keeps memory from a child: its flag in `smaps`, its number, and its opposite.
const FORK_ADVICE: [(&str, i32, i32); 2] = [
    ("dc", libc::MADV_DONTFORK, libc::MADV_DOFORK),
    ("wf", libc::MADV_WIPEONFORK, libc::MADV_KEEPONFORK),
];

/// One entry of `/proc/PID/smaps`.
struct Area {
    region: Region,
    flags: String,
    has_swapped_pages: bool,
}

fn areas(pid: Pid) -> io::Result<Vec<Area>> {
    let (text, mut areas) = (
        std::fs::read(format!("/proc/{pid}/smaps"))?,
        Vec::<Area>::new(),
    );
    for line in String::from_utf8_lossy(&text).lines() {
        match (line.split_once(':'), areas.last_mut()) {
            (Some(("VmFlags", flags)), Some(area)) => area.flags = flags.to_string(),
            (Some(("Swap", size)), Some(area)) => area.has_swapped_pages = size.trim() != "0 kB",
            _ => areas.extend(Region::parse(line).map(|region| Area {
                region,
                flags: String::new(),
                has_swapped_pages: false,
            })),
        }
    }
    Ok(areas)
}

/// Opens a process's memory, for access regardless of its protection.
fn open_memory(pid: Pid) -> io::Result<File> {
    File::options()
        .read(true)
        .write(true)
        .open(format!("/proc/{pid}/mem"))
}

/// Returns the pages of a private mapping of a file that the process has changed, by address.
fn changed_pages(pid: Pid, region: &Region) -> io::Result<Vec<(u64, Vec<u8>)>> {
    const PRESENT_OR_SWAPPED: u64 = 0b11 << 62;
    const FILE_PAGE: u64 = 1 << 61;
    let mut entries = vec![0; ((region.end - region.start) / PAGE * 8) as usize];
    File::open(format!("/proc/{pid}/pagemap"))?
        .read_exact_at(&mut entries, region.start / PAGE * 8)?;
    let (memory, mut pages) = (open_memory(pid)?, Vec::new());
    for (address, entry) in (region.start..)
        .step_by(PAGE as usize)
        .zip(entries.as_chunks().0)
    {
        let entry = u64::from_le_bytes(*entry);
        if entry & PRESENT_OR_SWAPPED != 0 && entry & FILE_PAGE == 0 {
            let mut bytes = vec![0; PAGE as usize];
            memory.read_exact_at(&mut bytes, address)?;
            pages.push((address, bytes));
        }
    }
    Ok(pages)
}

/// The files that replace shared anonymous memory, which cannot be opened without privileges.
#[derive(Default)]
pub(crate) struct AnonymousFiles {
    /// The files by the inode number of the memory that they replace.
    files: BTreeMap<u64, File>,
    /// The inode number, offset and length of each part that has been copied.
    copied: BTreeSet<[u64; 3]>,
}

impl AnonymousFiles {
    pub(crate) fn into_files(self) -> impl Iterator<Item = File> {
        self.files.into_values()
    }

    /// Returns the file that replaces `region`, with that region's contents.
    fn copy(&mut self, pid: Pid, region: &Region, scratch: u64) -> io::Result<&File> {
        let file = match self.files.entry(region.inode) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                entry.insert(memfd_create("squall-shared", MFdFlags::MFD_CLOEXEC)?.into())
            }
        };
        let len = region.end - region.start;
        if self.copied.insert([region.inode, region.offset, len]) {
            file.set_len(file.metadata()?.len().max(region.offset + len))?;
            let (memory, mut bytes) = (open_memory(pid)?, [0; PAGE as usize]);
            for address in used_pages(pid, region, scratch)? {
                memory.read_exact_at(&mut bytes, address)?;
                if bytes != [0; PAGE as usize] {
                    file.write_all_at(&bytes, region.offset + address - region.start)?;
                }
            }
        }
        Ok(file)
    }
}

/// Returns the addresses of the pages of shared memory that may hold data. Reading any other page
/// would allocate it.
fn used_pages(pid: Pid, region: &Region, scratch: u64) -> io::Result<Vec<u64>> {
    let (memory, mut used) = (open_memory(pid)?, Vec::new());
    for start in (region.start..region.end).step_by((SCRATCH_LEN * PAGE) as usize) {
        let count = SCRATCH_LEN.min((region.end - start) / PAGE);
        inject::call(pid, Sysno::mincore, &[start, count * PAGE, scratch])?;
        let mut states = vec![0; count as usize];
        memory.read_exact_at(&mut states, scratch)?;
        if states != vec![0; count as usize] {
            let resident = (0..count).filter(|page| states[*page as usize] & 1 == 1);
            used.extend(resident.map(|page| start + page * PAGE));
        }
    }
    // `mincore` does not distinguish a swapped page from an unused one.
    let is_swapped = |area: &Area| area.region.inode == region.inode && area.has_swapped_pages;
    Ok(if areas(pid)?.iter().any(is_swapped) {
        (region.start..region.end).step_by(PAGE as usize).collect()
    } else {
        used
    })
}

/// Replaces `region` with a shared mapping of the process's descriptor `fd`.
fn map_over(pid: Pid, region: &Region, fd: u64) -> Result<u64, End> {
    let (len, flags) = (
        region.end - region.start,
        libc::MAP_SHARED | libc::MAP_FIXED,
    );
    let args = [
        region.start,
        len,
        region.protection(),
        flags as u64,
        fd,
        region.offset,
    ];
    inject::call(pid, Sysno::mmap, &args)
}

#[derive(Default)]
pub(super) struct SavedMemory {
    /// The address and length of each region with [`FORK_ADVICE`], that advice, and its opposite.
    advice: Vec<[u64; 4]>,
    shared_anonymous: Vec<Region>,
    /// The inode numbers of the other shared mappings.
    pub(super) shared_files: BTreeSet<u64>,
    /// The changed pages of private mappings of simulated files, by address. The process loses them
    /// when a clone truncates the file.
    private_pages: Vec<(u64, Vec<u8>)>,
}

impl SavedMemory {
    /// Inspects the process's memory without changing it.
    pub(super) fn new(pid: Pid) -> io::Result<SavedMemory> {
        let mut saved = SavedMemory::default();
        for Area { region, flags, .. } in areas(pid)? {
            for (flag, advice, opposite) in FORK_ADVICE {
                if flags.split(' ').any(|set| set == flag) {
                    let len = region.end - region.start;
                    saved
                        .advice
                        .push([region.start, len, advice as u64, opposite as u64]);
                }
            }
            let is_shared = region.permissions.ends_with('s');
            if is_shared && region.name == "/dev/zero" {
                saved.shared_anonymous.push(region);
            } else if is_shared {
                saved.shared_files.insert(region.inode);
            } else if region.name.starts_with("/memfd:") {
                saved.private_pages.extend(changed_pages(pid, &region)?);
            }
        }
        Ok(saved)
    }

    /// Makes a fork inherit all memory, and moves the shared anonymous memory to `files`.
    pub(super) fn prepare(
        &self,
        pid: Pid,
        pages: &SharedPages,
        files: &mut AnonymousFiles,
        scratch: u64,
    ) -> io::Result<()> {
        for &[start, len, _, opposite] in &self.advice {
            inject::call(pid, Sysno::madvise, &[start, len, opposite])?;
        }
        // The kernel merges neighbouring parts again only if they map the same open file.
        for parts in self.shared_anonymous.chunk_by(|a, b| a.inode == b.inode) {
            let mut path = String::new();
            for region in parts {
                path = descriptor_path(files.copy(pid, region, scratch)?);
            }
            let open = |path| inject::call(pid, Sysno::open, &[path, libc::O_RDWR as u64]);
            let fd = pages.lend(path.as_bytes(), open)??;
            for region in parts {
                map_over(pid, region, fd)?;
            }
            inject::call(pid, Sysno::close, &[fd])?;
        }
        Ok(())
    }

    /// Completes the memory of the fork `pid`.
    pub(super) fn restore(&self, pid: Pid) -> io::Result<()> {
        for &[start, len, advice, _] in &self.advice {
            inject::call(pid, Sysno::madvise, &[start, len, advice])?;
        }
        if !self.private_pages.is_empty() {
            let memory = open_memory(pid)?;
            for (address, bytes) in &self.private_pages {
                memory.write_all_at(bytes, *address)?;
            }
        }
        Ok(())
    }
}
