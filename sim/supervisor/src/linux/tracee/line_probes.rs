//! Sets breakpoints on the lines that no run of a sweep has reached, and removes them once one has.
//!
//! A hit does not end the thread's turn, so the simulation never learns of it. Where the `preempt`
//! fault has a site at the same instruction, the breakpoint belongs to that fault, and its hit
//! counts for both. The argument `is_stall_site` identifies those addresses.
//!
//! A line traps about once in a sweep, so the cost falls as lines are reached.

use super::{
    line_table::{LineTable, Probe, first_byte_of, lines_dir, offset_of},
    memory::Memory,
    thread::{INT3, TracedThread},
};
use crate::linux::{end::End, sys::pages::PAGE};
use squall_machine::Process;
use std::{fs::File, io, ops::Range, os::unix::fs::FileExt, sync::Arc};

type IsStallSite<'a> = &'a dyn Fn(u64) -> bool;

/// A mapping of code that has probes.
#[derive(Clone)]
struct Mapping {
    table: Arc<LineTable>,
    addresses: Range<u64>,
    /// An address minus its position in the file.
    shift: u64,
}

impl Mapping {
    fn address_of(&self, probe: &Probe) -> u64 {
        offset_of(probe).wrapping_add(self.shift)
    }

    fn probes_in(&self, addresses: Range<u64>) -> &[Probe] {
        let offset = |address: u64| {
            let address = address.clamp(self.addresses.start, self.addresses.end);
            address.wrapping_sub(self.shift)
        };
        self.table
            .probes_in(offset(addresses.start)..offset(addresses.end))
    }

    /// Leaves breakpoints at exactly those of a page's probes whose lines are unreached.
    fn update(&self, memory: &File, page: &[Probe], is_stall_site: IsStallSite) -> io::Result<()> {
        let start = self.address_of(&page[0]);
        let mut code = vec![0; (self.address_of(&page[page.len() - 1]) - start) as usize + 1];
        memory.read_exact_at(&mut code, start)?;
        for same in page.chunk_by(|a, b| offset_of(a) == offset_of(b)) {
            let (address, original) = (self.address_of(&same[0]), first_byte_of(&same[0]));
            let is_wanted = same.iter().any(|it| self.table.is_unreached(it));
            let (from, to) = if is_wanted {
                (original, INT3)
            } else {
                (INT3, original)
            };
            let byte = &mut code[(address - start) as usize];
            if *byte == from && !is_stall_site(address) {
                *byte = to;
            }
        }
        memory.write_all_at(&code, start)
    }

    /// Sets the breakpoints. A page that needs none stays shared with other processes.
    fn arm(&self, thread: &TracedThread, is_stall_site: IsStallSite) -> Result<(), End> {
        let memory = open_memory(thread)?;
        self.probes_in(self.addresses.clone())
            .chunk_by(|a, b| offset_of(a) / PAGE == offset_of(b) / PAGE)
            .filter(|page| page.iter().any(|it| self.table.is_unreached(it)))
            .try_for_each(|page| self.update(&memory, page, is_stall_site))
            .map_err(End::failed("set breakpoints"))
    }
}

fn open_memory(thread: &TracedThread) -> Result<File, End> {
    let path = format!("/proc/{}/mem", thread.tid);
    let opened = File::options().read(true).write(true).open(path);
    opened.map_err(End::failed("open a program's memory"))
}

/// The probes of one address space. A copy is valid for a fork.
#[derive(Clone, Default)]
pub(crate) struct LineProbes(Vec<Mapping>);

impl LineProbes {
    /// Sets the breakpoints at `addresses`, which map `file` privately from `offset` on.
    /// `is_program` is false for a library.
    pub(crate) fn add(
        &mut self,
        thread: &TracedThread,
        (file, is_program): (&File, bool),
        offset: u64,
        addresses: Range<u64>,
        is_stall_site: IsStallSite,
    ) -> Result<(), End> {
        let (Some(dir), Some(process)) = (lines_dir(), Process::running()) else {
            return Ok(());
        };
        self.0.retain(|it| {
            it.addresses.end <= addresses.start || addresses.end <= it.addresses.start
        });
        let table = process.unwatched(|| LineTable::open(&dir, file, is_program));
        if let Some(table) = table.map_err(End::failed("write the files of --lines"))? {
            let mapping = Mapping {
                table: Arc::new(table),
                shift: addresses.start.wrapping_sub(offset),
                addresses,
            };
            mapping.arm(thread, is_stall_site)?;
            self.0.push(mapping);
        }
        Ok(())
    }

    /// Sets the breakpoints again, after a fault has removed some of its own.
    pub(crate) fn restore(
        &self,
        thread: &TracedThread,
        memory: &Memory,
        is_stall_site: IsStallSite,
    ) -> Result<(), End> {
        for mapping in &self.0 {
            // The program may have unloaded a library.
            let start = mapping.addresses.start;
            let regions = memory.regions_in(start..start + 1);
            let region = regions.map_err(End::failed("list mappings"))?.pop();
            let region = region.filter(|it| it.permissions == "r-xp");
            if region.is_some_and(|it| it.start.wrapping_sub(it.offset) == mapping.shift) {
                mapping.arm(thread, is_stall_site)?;
            }
        }
        Ok(())
    }

    /// Changes `code`, which was read at `start`, to what it would be without probes.
    pub(super) fn hide(&self, start: u64, code: &mut [u8], is_stall_site: IsStallSite) {
        for mapping in &self.0 {
            for probe in mapping.probes_in(start..start + code.len() as u64) {
                let address = mapping.address_of(probe);
                let byte = &mut code[(address - start) as usize];
                if *byte == INT3 && !is_stall_site(address) {
                    *byte = first_byte_of(probe);
                }
            }
        }
    }

    /// Records that `thread` has hit the breakpoint at `address`. Returns false if no probe is there.
    ///
    /// This also removes the page's breakpoints that other runs have made unnecessary. Otherwise,
    /// each clone would hit all those that its original still has.
    pub(super) fn pass(
        &self,
        thread: &TracedThread,
        address: u64,
        is_stall_site: IsStallSite,
    ) -> Result<bool, End> {
        let Some(mapping) = self.0.iter().find(|it| it.addresses.contains(&address)) else {
            return Ok(false);
        };
        let hit = mapping.probes_in(address..address + 1);
        hit.iter().for_each(|it| mapping.table.mark_reached(it));
        if !hit.is_empty() && !is_stall_site(address) {
            let page = address / PAGE * PAGE;
            let probes = mapping.probes_in(page..page + PAGE);
            let updated = mapping.update(&open_memory(thread)?, probes, is_stall_site);
            updated.map_err(End::failed("remove breakpoints"))?;
        }
        Ok(!hit.is_empty())
    }
}
