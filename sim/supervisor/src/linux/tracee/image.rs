//! One mapped file of code, and the sites in it that a fault has selected.

use super::{
    code::{Labels, Operand, Origin, Site, SiteKind, SiteTable, interpreter_of, is_runtime_file},
    counters::Counters,
    memory::Region,
    process::Tracee,
    thread::INT3,
};
use crate::linux::sys::pages::PAGE;
use regex_lite::Regex;
use squall_collections::DynSort;
use squall_effect::StallPoint;
use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    sync::Arc,
};

/// The sites that get breakpoints.
pub(crate) enum Selection {
    Nothing,
    /// The sites of these kinds, in the functions that match.
    Kinds(Vec<StallPoint>, Option<Regex>),
    /// The sites at which code outside the test runner starts a goroutine.
    Spawns,
    /// All sites that are worth a hold.
    Places,
    /// The sites with these names.
    Named(Vec<String>),
}

/// A mapping of a file's code.
#[derive(Clone)]
pub(super) struct Image {
    pub(super) region: Region,
    pub(super) name: String,
    pub(super) is_executable: bool,
    /// True for a library that is installed on the system.
    is_installed: bool,
    pub(super) table: Arc<SiteTable>,
    /// An address in memory minus the same address in the table.
    pub(super) bias: u64,
    pub(super) counters: Option<Arc<Counters>>,
    /// The indexes of the selected sites, in ascending order.
    pub(super) selected: Vec<u32>,
}

impl Image {
    /// Returns `None` for a region that is left alone. `executable` is the path that the process sees.
    pub(super) fn open(
        tracee: &Tracee,
        region: Region,
        executable: &str,
        skips: fn(&str) -> bool,
    ) -> io::Result<Option<Image>> {
        let (own, path) = (tracee.executable_link(), tracee.memory.path_of(&region));
        let in_node = squall_image::path_in_node(&path);
        let (is_executable, text) = (path == fs::read_link(&own)?, in_node.to_string_lossy());
        let seen = if is_executable { executable } else { &text };
        let name = seen.rsplit('/').next().unwrap_or_default().to_string();
        let table = match is_executable {
            _ if skips(&name) => return Ok(None),
            true => SiteTable::of(&File::open(own)?)?,
            false if is_runtime_file(&name) || !path.is_file() => return Ok(None),
            false => SiteTable::of(&File::open(&path)?)?,
        };
        Ok(table.address_of(region.offset).map(|address| Image {
            bias: region.start.wrapping_sub(address),
            is_installed: !is_executable && text.contains("/usr/lib"),
            counters: None,
            selected: Vec::new(),
            region,
            name,
            is_executable,
            table,
        }))
    }

    pub(super) fn contains(&self, address: u64) -> bool {
        (self.region.start..self.region.end).contains(&address)
    }

    pub(super) fn labels(&self) -> &Labels {
        self.table.labels(&self.name)
    }

    pub(super) fn origin(&self, function: u32) -> Origin {
        match self.labels().all[function as usize].origin {
            Origin::Own if self.is_installed => Origin::Library,
            origin => origin,
        }
    }

    /// Returns a site with its address and its first byte in memory.
    pub(super) fn site(&self, index: u32) -> Site {
        let mut site = self.table.sites[index as usize];
        site.address = site.address.wrapping_add(self.bias);
        let replaced = self
            .counters
            .as_ref()
            .and_then(|it| it.first_byte(site.address));
        site.first_byte = replaced.unwrap_or(site.first_byte);
        site
    }

    /// Returns the index of the selected site at `address`.
    pub(super) fn index_at(&self, address: u64) -> Option<u32> {
        let key = |index: &u32| self.table.sites[*index as usize].address;
        let found = self
            .selected
            .binary_search_by_key(&address.wrapping_sub(self.bias), key);
        Some(self.selected[found.ok()?])
    }

    fn of_kinds(&self, kinds: &[StallPoint], pattern: Option<&Regex>) -> Vec<u32> {
        let (mut latest, is_interpreter) =
            ((u32::MAX, false), interpreter_of(&self.name).is_some());
        self.filtered(|site| {
            let SiteKind::Point(kind) = site.kind else {
                return false;
            };
            let is_plain = matches!(kind, StallPoint::Stores | StallPoint::Loads);
            // An interpreter's threads use all of its data, but one at a time.
            if kind == StallPoint::Loads && pattern.is_none() && is_interpreter {
                return false;
            }
            if !kinds.contains(&kind) || pattern.is_none() && !is_plain {
                return kinds.contains(&kind);
            }
            if latest.0 != site.function {
                let function = &self.table.functions[site.function as usize];
                let is_match = pattern.map(|it| it.is_match(&function.name_in(&self.name)));
                latest = (
                    site.function,
                    is_match.unwrap_or_else(|| !function.is_library()),
                );
            }
            latest.1
        })
    }

    /// A call of a library stands for all that happens in it, but only for this caller.
    fn is_place(&self, site: &Site) -> bool {
        match (site.kind, self.origin(site.function)) {
            (_, Origin::Runner) => false,
            (SiteKind::Call, origin) => {
                let is_internal = matches!(site.operand, Operand::Argument { callee: Some(it) } if self.origin(it) != Origin::Library);
                origin == Origin::Own && !is_internal
            }
            (SiteKind::Point(_) | SiteKind::Spawn | SiteKind::Switch, _) => true,
        }
    }

    fn filtered(&self, mut is_wanted: impl FnMut(&Site) -> bool) -> Vec<u32> {
        let wanted = (0..).zip(&self.table.sites).filter(|it| is_wanted(it.1));
        wanted.map(|it| it.0).collect()
    }

    /// Replaces the breakpoints of the previous selection.
    pub(super) fn select(&mut self, tracee: &Tracee, selection: &Selection) -> io::Result<()> {
        self.patch(tracee, &self.selected, false)?;
        let mut all = match selection {
            Selection::Nothing => Vec::new(),
            Selection::Kinds(kinds, pattern) => self.of_kinds(kinds, pattern.as_ref()),
            Selection::Spawns => {
                self.filtered(|it| it.kind == SiteKind::Spawn && self.is_place(it))
            }
            Selection::Places => self.filtered(|it| self.is_place(it)),
            Selection::Named(names) => {
                let found = names
                    .iter()
                    .filter_map(|it| Some(self.labels().find(it)? as u32));
                found.chain(self.table.switch).collect()
            }
        };
        let address = |index: u32| {
            self.table.sites[index as usize]
                .address
                .wrapping_add(self.bias)
        };
        all.dyn_sort();
        all.dedup_by_key(|it| address(*it));
        all.retain(|it| self.contains(address(*it)));
        self.selected = all;
        self.patch(tracee, &self.selected, true)
    }

    /// Sets or removes the breakpoints at these sites, unless the program has changed or unmapped them.
    pub(super) fn patch(&self, tracee: &Tracee, indexes: &[u32], is_set: bool) -> io::Result<()> {
        let sites = Vec::from_iter(indexes.iter().map(|it| self.site(*it)));
        let [first, last] = match sites[..] {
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
    pub(super) fn is_in(&self, region: &Region) -> bool {
        let origin = |it: &Region| (it.inode, it.start.wrapping_sub(it.offset));
        origin(region) == origin(&self.region)
            && region.start < self.region.end
            && self.region.start < region.end
    }
}
