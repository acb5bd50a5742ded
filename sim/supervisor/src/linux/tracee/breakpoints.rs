//! Sets and removes breakpoints in the files that a process has mapped.
//!
//! Nothing records which breakpoints are set, and each change is idempotent. A copy of
//! [`Breakpoints`] is therefore valid for a fork.

use super::{
    code::{Function, Site, SiteTable, is_runtime_file, is_virtual_machine_file},
    memory::Region,
    process::Tracee,
    thread::{INT3, TracedThread},
};
use crate::linux::{end::End, sys::pages::PAGE};
use nix::sys::ptrace;
use regex_lite::Regex;
use squall_effect::StallPoint;
use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    sync::Arc,
};

/// The sites that get breakpoints.
pub(crate) struct Selection {
    pub(crate) kinds: Vec<StallPoint>,
    pub(crate) functions: Option<Regex>,
    /// Whether `atomics` includes the places after atomic instructions.
    pub(crate) after_atomics: bool,
}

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

/// A mapping of a file's code.
struct Image {
    region: Region,
    name: String,
    is_executable: bool,
    table: Arc<SiteTable>,
    /// An address in memory minus the same address in the table.
    bias: u64,
    /// The selected sites, with their addresses in memory.
    sites: Vec<Site>,
}

impl Image {
    /// Returns `None` for a region that is left alone. `executable` is the path that the process sees.
    fn open(tracee: &Tracee, region: Region, executable: &str) -> io::Result<Option<Image>> {
        let (own, path) = (tracee.executable_link(), tracee.memory.path_of(&region));
        let (is_executable, text) = (path == fs::read_link(&own)?, path.to_string_lossy());
        let seen = if is_executable { executable } else { &text };
        let name = seen.rsplit('/').next().unwrap_or_default().to_string();
        let table = match is_executable {
            true => SiteTable::of(&File::open(own)?)?,
            false if is_runtime_file(&name) || !path.is_file() => return Ok(None),
            false => SiteTable::of(&File::open(&path)?)?,
        };
        Ok(table.address_of(region.offset).map(|address| Image {
            bias: region.start.wrapping_sub(address),
            sites: Vec::new(),
            region,
            name,
            is_executable,
            table,
        }))
    }

    fn contains(&self, address: u64) -> bool {
        (self.region.start..self.region.end).contains(&address)
    }

    fn name_of(&self, function: &Function) -> String {
        function
            .name()
            .unwrap_or_else(|| format!("{}+{:#x}", self.name, function.addresses.start))
    }

    fn select(&mut self, selection: &Selection) {
        for sites in self.table.sites.chunk_by(|a, b| a.function == b.function) {
            let function = &self.table.functions[sites[0].function as usize];
            let (mut is_match, mut is_library) = (None, None);
            let mut is_wanted = |kind| match &selection.functions {
                _ if !selection.kinds.contains(&kind) => false,
                Some(pattern) => {
                    *is_match.get_or_insert_with(|| pattern.is_match(&self.name_of(function)))
                }
                None => {
                    kind != StallPoint::Stores
                        || !*is_library.get_or_insert_with(|| function.is_library())
                }
            };
            let offered = sites
                .iter()
                .filter(|it| selection.after_atomics || !it.follows_atomic);
            let wanted = Vec::from_iter(offered.filter(|it| it.kind.is_none_or(&mut is_wanted)));
            for site in wanted {
                let address = site.address.wrapping_add(self.bias);
                if self.contains(address) {
                    self.sites.push(Site { address, ..*site });
                }
            }
        }
        self.sites.dedup_by_key(|site| site.address);
    }

    /// Sets or removes the breakpoints at `sites`, unless the program has changed or unmapped them.
    fn patch(&self, tracee: &Tracee, sites: &[Site], is_set: bool) -> io::Result<()> {
        let [first, last] = match sites {
            [] => return Ok(()),
            _ => [sites[0].address, sites[sites.len() - 1].address],
        };
        // The program may have unloaded a library.
        let regions = (!self.is_executable)
            .then(|| tracee.memory.regions_in(first..last + 1))
            .transpose()?;
        let is_mapped = |address| {
            regions.as_ref().is_none_or(|all| {
                all.iter()
                    .any(|it| self.is_in(it) && (it.start..it.end).contains(&address))
            })
        };
        let memory = File::options()
            .read(true)
            .write(true)
            .open(format!("/proc/{}/mem", tracee.pid))?;
        for page in sites
            .chunk_by(|a, b| a.address / PAGE == b.address / PAGE)
            .filter(|it| is_mapped(it[0].address))
        {
            let start = page[0].address;
            let mut code = vec![0; (page[page.len() - 1].address - start) as usize + 1];
            memory.read_exact_at(&mut code, start)?;
            for site in page {
                let byte = &mut code[(site.address - start) as usize];
                if [site.first_byte, INT3].contains(byte) {
                    *byte = if is_set { INT3 } else { site.first_byte };
                }
            }
            memory.write_all_at(&code, start)?;
        }
        Ok(())
    }

    /// Returns whether `region` maps a part of this image. `mprotect` can split one.
    fn is_in(&self, region: &Region) -> bool {
        let origin = |it: &Region| (it.inode, it.start.wrapping_sub(it.offset));
        origin(region) == origin(&self.region)
            && region.start < self.region.end
            && self.region.start < region.end
    }
}

/// The sites of one process that may have a breakpoint.
#[derive(Clone, Default)]
pub(crate) struct Breakpoints {
    images: Vec<Arc<Image>>,
    /// True if the process has loaded a virtual machine, whose generated code has no such sites.
    pub(crate) has_generated_code: bool,
}

impl Breakpoints {
    /// Sets all breakpoints in the files that have been mapped since the last call.
    pub(crate) fn add_new_files(
        &mut self,
        tracee: &Tracee,
        executable: &str,
        selection: &Selection,
    ) -> Result<(), End> {
        let regions = tracee
            .memory
            .regions()
            .map_err(End::failed("list mappings"))?;
        self.images
            .retain(|image| image.is_executable || regions.iter().any(|it| image.is_in(it)));
        for region in regions
            .into_iter()
            .filter(|it| it.inode != 0 && it.permissions == "r-xp")
        {
            let path = tracee.memory.path_of(&region);
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            self.has_generated_code |= is_virtual_machine_file(&name);
            if !self.images.iter().any(|image| image.is_in(&region))
                && let Some(mut image) = Image::open(tracee, region, executable)
                    .map_err(End::failed("read a program's code"))?
            {
                image.select(selection);
                image
                    .patch(tracee, &image.sites, true)
                    .map_err(End::failed("set breakpoints"))?;
                self.images.push(Arc::new(image));
            }
        }
        Ok(())
    }

    pub(crate) fn remove_all(&self, tracee: &Tracee) -> Result<(), End> {
        let removed = self
            .images
            .iter()
            .try_for_each(|it| it.patch(tracee, &it.sites, false));
        removed.map_err(End::failed("remove breakpoints"))
    }

    /// Sets or removes one breakpoint, if its file is still mapped.
    pub(crate) fn set(&self, tracee: &Tracee, address: u64, is_set: bool) -> Result<(), End> {
        let found = self.image_at(address).zip(self.site_at(address));
        let patched = found.map_or(Ok(()), |(image, site)| image.patch(tracee, &[site], is_set));
        patched.map_err(End::failed("change a breakpoint"))
    }

    fn image_at(&self, address: u64) -> Option<&Arc<Image>> {
        self.images.iter().find(|image| image.contains(address))
    }

    pub(crate) fn site_at(&self, address: u64) -> Option<Site> {
        let sites = &self.image_at(address)?.sites;
        Some(sites[sites.binary_search_by_key(&address, |it| it.address).ok()?])
    }

    pub(crate) fn function_at(&self, address: u64) -> Option<&Function> {
        let image = self.image_at(address)?;
        image.table.function_at(address.wrapping_sub(image.bias))
    }

    pub(crate) fn locate(&self, address: u64) -> Option<Location> {
        let (image, function) = (self.image_at(address)?, self.function_at(address)?);
        Some(Location {
            function: image.name_of(function),
            position: format!("{}+{:#x}", image.name, address.wrapping_sub(image.bias)),
            is_library: !image.is_executable || function.is_library(),
            is_go: function.is_go,
        })
    }

    /// Returns the likely callers of a thread, innermost first: the words near the top of its stack
    /// that point just past a `call`.
    pub(crate) fn callers(&self, tracee: &Tracee, stack: u64) -> Vec<Location> {
        const CALLERS_MAX: usize = 8;
        let read = |len: u64| tracee.memory.read(stack, len as usize);
        let bytes = read(PAGE)
            .or_else(|_| read(PAGE - stack % PAGE))
            .unwrap_or_default();
        let follows_call = |address: &u64| {
            let mut code = tracee.memory.read(address - 6, 6).unwrap_or_default();
            let is_site = |at| self.site_at(at).is_some();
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
        let returns = words
            .filter(|it| self.image_at(*it).is_some())
            .filter(follows_call);
        returns
            .filter_map(|it| self.locate(it - 1))
            .take(CALLERS_MAX)
            .collect()
    }
}

impl TracedThread {
    /// Makes a thread that has hit a breakpoint continue at `address`.
    pub(crate) fn continue_at(&mut self, address: u64) -> Result<(), End> {
        self.regs.rip = address;
        self.store_registers()
    }

    pub(crate) fn stack_pointer(&self) -> Result<u64, End> {
        let value = ptrace::read_user(self.tid, (8 * libc::RSP as usize) as ptrace::AddressType);
        Ok(value.map_err(End::failed("read registers"))? as u64)
    }
}
