//! The user's breakpoints and watchpoints.
//!
//! They are in a process only while one of its threads runs. Forks, system calls and the `preempt`
//! fault therefore never see them, and they apply to every later process of the executable.

use crate::linux::tracee::{Breakpoints, Inspector, Watchpoint};
use std::{collections::BTreeMap, fs::File, io, os::unix::fs::FileExt};

const INT3: u8 = 0xcc;

const DEBUG_REGISTERS: usize = 4;
const USER_MEMORY_END: u64 = 0x7fff_ffff_f000;

pub(super) struct Breakpoint {
    /// The first bytes at its address. Another process may have something else there.
    pub(super) code: Vec<u8>,
    /// True if it is in the dynamic loader, where gdb keeps track of shared libraries.
    pub(super) is_in_loader: bool,
    pub(super) is_enabled: bool,
}

#[derive(Default)]
pub(super) struct Points {
    /// Removed ones are kept, because gdb may add them again while their library is not loaded.
    pub(super) breakpoints: BTreeMap<u64, Breakpoint>,
    pub(super) watchpoints: Vec<Watchpoint>,
    /// The breakpoint that has just been reported, until gdb removes it to get past it.
    pub(super) reported: Option<u64>,
}

/// Divides a range among debug registers.
fn split(mut address: u64, len: u64, includes_reads: bool) -> impl Iterator<Item = Watchpoint> {
    let end = address.saturating_add(len);
    let next = move || {
        let fits = |len: &u64| address.is_multiple_of(*len) && *len <= end - address;
        let watchpoint = Watchpoint {
            address,
            len: [8, 4, 2, 1].into_iter().find(fits)?,
            includes_reads,
        };
        address += watchpoint.len;
        Some(watchpoint)
    };
    std::iter::from_fn(next).take(DEBUG_REGISTERS + 1)
}

impl Points {
    /// Returns false if there has never been a breakpoint at `address`.
    pub(super) fn enable(&mut self, address: u64, is_enabled: bool) -> bool {
        self.reported.take_if(|it| *it == address);
        self.breakpoints
            .get_mut(&address)
            .map(|it| it.is_enabled = is_enabled)
            .is_some()
    }

    /// Returns false if the CPU cannot monitor this range as well.
    pub(super) fn add_watchpoint(&mut self, address: u64, len: u64, includes_reads: bool) -> bool {
        let parts = Vec::from_iter(split(address, len, includes_reads));
        let fits = self.watchpoints.len() + parts.len() <= DEBUG_REGISTERS
            && address.saturating_add(len) <= USER_MEMORY_END;
        if fits {
            self.watchpoints.extend(parts);
        }
        fits
    }

    pub(super) fn remove_watchpoint(&mut self, address: u64, len: u64, includes_reads: bool) {
        for part in split(address, len, includes_reads) {
            if let Some(index) = self.watchpoints.iter().position(|it| *it == part) {
                self.watchpoints.remove(index);
            }
        }
    }

    /// Inserts the points for a thread that is about to run.
    pub(super) fn insert(
        &self,
        thread: Inspector,
        patches: Breakpoints,
        only_in_loader: bool,
    ) -> io::Result<Inserted> {
        let mut inserted = Inserted {
            thread,
            patches,
            memory: thread.open_memory()?,
            replaced: BTreeMap::new(),
            has_watchpoints: !only_in_loader && !self.watchpoints.is_empty(),
        };
        for (address, it) in &self.breakpoints {
            if it.is_enabled && (it.is_in_loader || !only_in_loader) {
                inserted.add(*address, &it.code);
            }
        }
        if inserted.has_watchpoints {
            thread.set_watchpoints(&self.watchpoints)?;
        }
        Ok(inserted)
    }
}

/// The points that are in a process. Dropping this removes them.
pub(super) struct Inserted {
    thread: Inspector,
    pub(super) patches: Breakpoints,
    memory: File,
    replaced: BTreeMap<u64, u8>,
    has_watchpoints: bool,
}

impl Inserted {
    /// Inserts a breakpoint if the code at `address` starts with `expected`. A breakpoint of the
    /// `preempt` fault goes first: the thread returns to the address once that has been removed.
    pub(super) fn add(&mut self, address: u64, expected: &[u8]) {
        let mut code = vec![0; expected.len().max(1)];
        let is_mapped = self.memory.read_exact_at(&mut code, address).is_ok();
        self.patches.hide(address, &mut code);
        let (address, mut first) = (self.patches.moved(address), [INT3]);
        if is_mapped
            && self.memory.read_exact_at(&mut first, address).is_ok()
            && first != [INT3]
            && code
                .iter()
                .zip(expected)
                .all(|(found, byte)| [*byte, INT3].contains(found))
            && self.memory.write_all_at(&[INT3], address).is_ok()
        {
            self.replaced.insert(address, first[0]);
        }
    }

    pub(super) fn contains(&self, address: u64) -> bool {
        self.replaced.contains_key(&address)
    }
}

impl Drop for Inserted {
    fn drop(&mut self) {
        for (address, byte) in &self.replaced {
            // The program may have unmapped or rewritten the code.
            let mut found = [0];
            if self.memory.read_exact_at(&mut found, *address).is_ok() && found == [INT3] {
                _ = self.memory.write_all_at(&[*byte], *address);
            }
        }
        if self.has_watchpoints {
            _ = self.thread.set_watchpoints(&[]);
        }
    }
}
