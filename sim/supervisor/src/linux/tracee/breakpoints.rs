//! Sets and removes breakpoints in the files that a process has mapped.
//!
//! Nothing records which breakpoints are set, and each change is idempotent. A copy of
//! [`Breakpoints`] is therefore valid for a fork.

use super::{
    code::{Function, Operand, Origin, Site, SiteKind, Use, is_virtual_machine_file},
    counters::Counters,
    image::{Image, Selection},
    process::Tracee,
    thread::{INT3, TracedThread},
};
use crate::linux::{end::End, sys::pages::PAGE};
use nix::sys::ptrace;
use squall_collections::DynSort;
use squall_effect::StallPoint;
use std::{
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

/// A position in a program's code.
#[derive(Clone)]
pub(crate) struct Location {
    pub(crate) function: String,
    /// The file and the address in it, as `addr2line` takes them.
    pub(crate) position: String,
    pub(crate) is_library: bool,
    pub(crate) is_go: bool,
}

impl Location {
    /// Returns the location of generated code, or of code in the C runtime.
    pub(crate) fn unknown() -> Location {
        Location {
            function: "an unknown function".to_string(),
            position: "no file".to_string(),
            is_library: true,
            is_go: false,
        }
    }
}

/// The sites of one process that may have a breakpoint, and the counters of its loops.
#[derive(Clone, Default)]
pub(crate) struct Breakpoints {
    images: Vec<Arc<Image>>,
    /// True if the process has loaded a virtual machine, whose generated code has no such sites.
    pub(crate) has_generated_code: bool,
    /// True once a thread has been parked, which can happen at any instruction.
    pub(crate) was_parked: bool,
}

impl Breakpoints {
    /// Opens the files that are new, apart from those whose names `skips` accepts.
    fn open_new_files(
        &mut self,
        tracee: &Tracee,
        executable: &str,
        skips: fn(&str) -> bool,
    ) -> Result<Vec<Image>, End> {
        let mut regions = tracee
            .memory
            .regions()
            .map_err(End::failed("list mappings"))?;
        self.images
            .retain(|image| image.is_executable || regions.iter().any(|it| image.is_in(it)));
        regions.retain(|it| it.inode != 0 && it.permissions == "r-xp");
        let mut found = Vec::new();
        for region in regions {
            let path = tracee.memory.path_of(&region);
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            self.has_generated_code |= is_virtual_machine_file(&name);
            if !self.images.iter().any(|image| image.is_in(&region)) {
                let image = Image::open(tracee, region, executable, skips);
                found.extend(image.map_err(End::failed("read a program's code"))?);
            }
        }
        Ok(found)
    }

    /// Only fills the cache of disassembled files.
    pub(crate) fn prepare(
        tracee: &Tracee,
        executable: &str,
        skips: fn(&str) -> bool,
    ) -> Result<(), End> {
        Breakpoints::default()
            .open_new_files(tracee, executable, skips)
            .map(drop)
    }

    /// Adds counters and breakpoints to the files that have been mapped since the last call.
    pub(crate) fn add_new_files(
        &mut self,
        (tracee, thread): (&Tracee, &mut TracedThread),
        (executable, skips): (&str, fn(&str) -> bool),
        selection: &Selection,
    ) -> Result<(), End> {
        for mut image in self.open_new_files(tracee, executable, skips)? {
            let code = (&image.table, image.bias);
            let counters =
                Counters::install((tracee, thread), code, &image.region, self.was_parked)?;
            image.counters = counters.map(Arc::new);
            image
                .select(tracee, selection)
                .map_err(End::failed("set breakpoints"))?;
            self.images.push(Arc::new(image));
        }
        Ok(())
    }

    /// Replaces all breakpoints.
    pub(crate) fn select(
        &mut self,
        tracee: &Tracee,
        thread: &TracedThread,
        selection: &Selection,
    ) -> Result<(), End> {
        for image in &mut self.images {
            Arc::make_mut(image)
                .select(tracee, selection)
                .map_err(End::failed("set breakpoints"))?;
        }
        tracee
            .line_probes()
            .restore(thread, &tracee.memory, &|at| self.owns(at))
    }

    /// Sets the breakpoints of selected sites again, if their files are still mapped.
    pub(crate) fn arm(&self, tracee: &Tracee, addresses: &[u64]) -> Result<(), End> {
        for image in &self.images {
            let mut indexes = Vec::from_iter(addresses.iter().filter_map(|it| image.index_at(*it)));
            indexes.dyn_sort();
            image
                .patch(tracee, &indexes, true)
                .map_err(End::failed("set breakpoints"))?;
        }
        Ok(())
    }

    pub(crate) fn counters(&self) -> impl Iterator<Item = &Counters> {
        self.images.iter().filter_map(|it| it.counters.as_deref())
    }

    /// Returns whether the byte at `address` is that of a site, or part of a jump to a counter.
    pub(crate) fn owns(&self, address: u64) -> bool {
        self.site_at(address).is_some()
            || self
                .counters()
                .any(|it| it.replaced_byte(address).is_some())
    }

    /// Changes `code`, which was read at `start`, to what it would be without counters and breakpoints.
    pub(crate) fn hide(&self, start: u64, code: &mut [u8]) {
        for (byte, address) in code.iter_mut().zip(start..) {
            let site = self.site_at(address).filter(|_| *byte == INT3);
            let replaced = self.counters().find_map(|it| it.replaced_byte(address));
            *byte = replaced.or(site.map(|it| it.first_byte)).unwrap_or(*byte);
        }
    }

    /// Returns the address at which the instruction at `address` really runs.
    pub(crate) fn moved(&self, address: u64) -> u64 {
        self.counters()
            .find_map(|it| it.moved(address))
            .unwrap_or(address)
    }

    /// The inverse of [`Breakpoints::moved`]. A counter is part of the first instruction that it moves.
    pub(crate) fn origin(&self, address: u64) -> u64 {
        self.counters()
            .find_map(|it| it.origin(address))
            .unwrap_or(address)
    }

    pub(crate) fn is_libtest(&self) -> bool {
        self.images.iter().any(|it| it.table.is_libtest)
    }

    /// Returns the site at which Go switches between goroutines, if this is a Go program.
    pub(crate) fn go_switch(&self) -> Option<u64> {
        self.images
            .iter()
            .find_map(|it| Some(it.site(it.table.switch?).address))
    }

    /// Returns the name of the site at `address`, and whether it is in a library.
    pub(crate) fn place_at(&self, address: u64) -> Option<(String, bool)> {
        let image = self.image_at(address)?;
        let index = image.index_at(address)?;
        let function = image.table.sites[index as usize].function;
        let name = image.labels().name(function, index as usize);
        Some((name, image.origin(function) != Origin::Own))
    }

    fn image_at(&self, address: u64) -> Option<&Arc<Image>> {
        self.images.iter().find(|image| image.contains(address))
    }

    pub(crate) fn site_at(&self, address: u64) -> Option<Site> {
        let image = self.image_at(address)?;
        Some(image.site(image.index_at(address)?))
    }

    pub(crate) fn function_at(&self, address: u64) -> Option<&Function> {
        let image = self.image_at(address)?;
        image.table.function_at(address.wrapping_sub(image.bias))
    }

    pub(crate) fn locate(&self, address: u64) -> Option<Location> {
        let (image, function) = (self.image_at(address)?, self.function_at(address)?);
        Some(Location {
            function: function.name_in(&image.name),
            position: format!("{}+{:#x}", image.name, address.wrapping_sub(image.bias)),
            is_library: !image.is_executable || function.is_library(),
            is_go: function.is_go,
        })
    }

    /// Returns the likely callers of a thread, innermost first.
    pub(crate) fn callers(&self, tracee: &Tracee, stack: u64) -> Vec<Location> {
        const CALLERS_MAX: usize = 8;
        let all = self.calls(tracee, stack).filter_map(|it| self.locate(it));
        all.take(CALLERS_MAX).collect()
    }

    /// Returns whether a thread that runs a library does so for the test runner.
    pub(crate) fn is_called_by_runner(&self, tracee: &Tracee, stack: u64) -> bool {
        let origin = |address: u64| {
            let image = self.image_at(address)?;
            let index = image
                .table
                .function_index(address.wrapping_sub(image.bias))?;
            Some(image.origin(index))
        };
        let mut origins = self.calls(tracee, stack).filter_map(origin);
        origins.find(|it| *it != Origin::Library) == Some(Origin::Runner)
    }

    /// Returns an address in each call that is probably in progress, innermost first. They come from
    /// the words near the top of the stack that point just past a `call`.
    fn calls(&self, tracee: &Tracee, stack: u64) -> impl Iterator<Item = u64> {
        let read = |len: u64| tracee.memory.read(stack, len as usize);
        let bytes = read(PAGE)
            .or_else(|_| read(PAGE - stack % PAGE))
            .unwrap_or_default();
        let follows_call = move |address: &u64| {
            let mut code = tracee.memory.read(address - 6, 6).unwrap_or_default();
            let is_site = |at| self.owns(at);
            tracee.line_probes().hide(address - 6, &mut code, &is_site);
            matches!(
                code[..],
                [_, 0xe8 | INT3, ..]
                    | [0xff | INT3, 0x15, ..]
                    | [.., 0xff, 0xd0..=0xd7]
                    | [.., 0xff, 0x50..=0x57, _]
            )
        };
        let words = bytes.as_chunks().0.iter().map(|it| u64::from_le_bytes(*it));
        let in_code = Vec::from_iter(words.filter(|it| self.image_at(*it).is_some()));
        in_code.into_iter().filter(follows_call).map(|it| it - 1)
    }
}

impl TracedThread {
    /// Makes a thread that has hit a breakpoint continue at `address`.
    pub(crate) fn continue_at(&mut self, address: u64) -> Result<(), End> {
        self.regs.rip = address;
        self.store_registers()
    }

    /// Removes the breakpoint that the thread has hit.
    pub(crate) fn disarm(&self, site: &Site) -> Result<(), End> {
        let written = self.write_code(site.address, site.first_byte);
        written.map_err(End::failed("remove a breakpoint"))
    }

    /// Returns the address of the goroutine of a thread that is stopped in Go code.
    pub(crate) fn goroutine(&self) -> u64 {
        self.regs.r14
    }

    /// Returns the data that the thread is about to use at `site`, which is in `function`.
    pub(crate) fn access(&mut self, site: &Site, function: &Function) -> Option<(u64, Use)> {
        let Operand::Argument { .. } = site.operand else {
            return site.operand.memory(site.address, |it| *self.register(it));
        };
        let regs = &self.regs;
        // Rust and C++ pass the address for a large result first.
        let has_result = function.is_mangled() && regs.rdi.wrapping_sub(regs.rsp) < PAGE;
        let native = if has_result { regs.rsi } else { regs.rdi };
        let address = if function.is_go { regs.rax } else { native };
        let how = match site.kind {
            SiteKind::Point(StallPoint::Locks) => Use::Atomic,
            SiteKind::Point(_) => Use::Store,
            SiteKind::Call | SiteKind::Spawn | SiteKind::Switch => Use::Load,
        };
        (address >= PAGE).then_some((address, how))
    }

    /// Returns a hash of the registers and of the top of the stack, which are the same in each pass
    /// of a loop that only waits.
    pub(crate) fn state_hash(&mut self, tracee: &Tracee) -> u64 {
        const RED_ZONE: u64 = 128;
        let mut hasher = DefaultHasher::new();
        (0..16).for_each(|it| self.register(it).hash(&mut hasher));
        let stack = tracee
            .memory
            .read(self.regs.rsp.wrapping_sub(RED_ZONE), 512);
        (self.regs.rip, stack.ok()).hash(&mut hasher);
        hasher.finish()
    }

    pub(crate) fn stack_pointer(&self) -> Result<u64, End> {
        let value = ptrace::read_user(self.tid, (8 * libc::RSP as usize) as ptrace::AddressType);
        Ok(value.map_err(End::failed("read registers"))? as u64)
    }
}
