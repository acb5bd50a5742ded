//! Finds the instructions of a file before which a thread can be stalled.

use super::{
    cache::FileCache,
    functions::CodeFile,
    instructions::{all_instructions, decoder},
    labels::Labels,
    loops::{Loop, loops},
    names::Purpose,
    operand::{Operand, Use, is_shared_access},
    origin::Dependencies,
    sites::checks_itself,
    symbols::{Function, Slot},
};
use iced_x86::{Instruction, Mnemonic, OpKind, Register};
use once_cell::race::OnceBox;
use squall_collections::DynSort;
use squall_effect::StallPoint;
use std::{collections::BTreeMap, fs::File, io, sync::Arc};

/// The mangled names of libtest's entry point, in Rust 1.100 and in the programs of older compilers.
const LIBTEST_MAINS: [&str; 2] = ["4test18test_main_env_args", "4test16test_main_static"];

/// The size in bytes up to which a function with an atomic exchange counts as a lock function.
const LOCK_FUNCTION_MAX: usize = 1024;

/// The size in bytes up to which the caller of a lock function counts as one too.
const WRAPPER_MAX: u64 = 96;

/// The most wrappers between a program and a lock function, as in an unoptimised `std::unique_lock`.
const WRAPPER_DEPTH: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SiteKind {
    Point(StallPoint),
    /// A call of any other function.
    Call,
    /// The start of a thread or a goroutine.
    Spawn,
    /// The function with which Go resumes a goroutine. No thread is held there.
    Switch,
}

#[derive(Clone, Copy)]
pub(crate) struct Site {
    pub(crate) address: u64,
    /// The index in [`SiteTable::functions`].
    pub(crate) function: u32,
    pub(crate) kind: SiteKind,
    pub(crate) first_byte: u8,
    pub(crate) operand: Operand,
}

/// The functions and sites of a file, in ascending order of the addresses that it was linked for.
#[derive(Default)]
pub(crate) struct SiteTable {
    pub(crate) functions: Vec<Function>,
    pub(crate) sites: Vec<Site>,
    /// The index of the site of the kind [`SiteKind::Switch`].
    pub(crate) switch: Option<u32>,
    pub(crate) loops: Vec<Loop>,
    /// True for Rust's test harness, whose main thread only waits for those of the tests.
    pub(crate) is_libtest: bool,
    pub(super) dependencies: Dependencies,
    labels: OnceBox<Labels>,
    /// For each segment of code, the offset at which it ends, and its address minus its offset.
    segments: Vec<(u64, u64)>,
}

impl SiteTable {
    pub(crate) fn of(file: &File) -> io::Result<Arc<SiteTable>> {
        static CACHE: FileCache<Arc<SiteTable>> = FileCache::new();
        CACHE.get(file, |bytes| {
            let file = CodeFile::parse(bytes).filter(|it| !checks_itself(it));
            Arc::new(
                file.map(|it| scan(&it, Dependencies::of(bytes)))
                    .unwrap_or_default(),
            )
        })
    }

    /// Returns the names of the sites. `file` is the name of the table's file.
    pub(crate) fn labels(&self, file: &str) -> &Labels {
        self.labels.get_or_init(|| {
            let owners = Vec::from_iter(self.sites.iter().map(|it| it.function));
            Box::new(Labels::new(
                &self.functions,
                &owners,
                &self.dependencies,
                file,
            ))
        })
    }

    /// Returns the address of the page of code at `offset` in the file.
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        let (_, shift) = self.segments.iter().find(|(end, _)| offset < *end)?;
        Some(offset.wrapping_add(*shift))
    }

    pub(crate) fn function_at(&self, address: u64) -> Option<&Function> {
        Some(&self.functions[self.function_index(address)? as usize])
    }

    pub(crate) fn function_index(&self, address: u64) -> Option<u32> {
        let index = self
            .functions
            .partition_point(|it| it.addresses.end <= address);
        let function = self.functions.get(index)?;
        function
            .addresses
            .contains(&address)
            .then_some(index as u32)
    }
}

struct Call {
    /// The address of the function, or that of its slot if it is imported.
    target: u64,
    before: Site,
    /// The instruction to which the call returns, unless it is a tail call.
    after: Option<Site>,
}

#[derive(Default)]
struct Scan<'a> {
    slots: BTreeMap<u64, Slot<'a>>,
    /// The purposes of call targets.
    purposes: BTreeMap<u64, Purpose>,
    calls: Vec<Call>,
    loops: Vec<Loop>,
    /// The targets of the branches that leave their functions.
    entries: Vec<u64>,
    sites: Vec<Site>,
}

fn scan(file: &CodeFile, dependencies: Dependencies) -> SiteTable {
    let functions = file.functions();
    let mut scan = Scan {
        slots: file.slots(),
        ..Scan::default()
    };
    scan.add_imports(file);
    for (index, function) in functions.iter().enumerate() {
        scan.purposes
            .extend(function.purpose().map(|it| (function.addresses.start, it)));
        if let Some(code) = file.code_of(function).filter(|_| !function.is_off_limits()) {
            scan.add_function(index as u32, function, code);
        } else if function.is_go_switch()
            && let Some([first_byte, ..]) = file.code_of(function)
        {
            scan.sites.push(Site {
                address: function.addresses.start,
                function: index as u32,
                kind: SiteKind::Switch,
                first_byte: *first_byte,
                operand: Operand::None,
            });
        }
    }
    scan.add_wrappers(&functions);
    let code = file
        .loaded()
        .filter(|(it, _)| it.p_flags & elf::abi::PF_X != 0);
    let segments = code.map(|(it, _)| {
        (
            it.p_offset + it.p_filesz,
            it.p_vaddr.wrapping_sub(it.p_offset),
        )
    });
    scan.add_calls(&functions);
    scan.remove_entered_loops();
    SiteTable {
        switch: scan
            .sites
            .iter()
            .position(|it| it.kind == SiteKind::Switch)
            .map(|it| it as u32),
        sites: scan.sites,
        loops: scan.loops,
        is_libtest: functions.iter().any(|function| {
            LIBTEST_MAINS
                .iter()
                .any(|name| function.symbol.contains(name))
        }),
        dependencies,
        labels: OnceBox::new(),
        segments: segments.collect(),
        functions,
    }
}

fn sets_frame_pointer(it: &Instruction) -> bool {
    it.op0_register() == Register::RBP && it.op1_register() == Register::RSP
}

impl Scan<'_> {
    /// Adds the purposes of imported functions, and of the stubs that jump to them.
    fn add_imports(&mut self, file: &CodeFile) {
        for (address, slot) in &self.slots {
            if let Slot::Imported(symbol) = slot {
                self.purposes
                    .extend(Purpose::of_symbol(symbol).map(|it| (*address, it)));
            }
        }
        let tables = [(".plt", 16), (".plt.sec", 16), (".plt.got", 8)];
        for (name, alignment) in tables {
            let (start, code) = file.section(name).unwrap_or_default();
            for jump in decoder(code)
                .into_iter()
                .filter(|it| it.memory_base() == Register::RIP)
            {
                let purpose = self
                    .purposes
                    .get(&start.wrapping_add(jump.memory_displacement64()))
                    .copied();
                self.purposes
                    .extend(purpose.map(|it| (start + jump.ip() / alignment * alignment, it)));
            }
        }
    }

    fn add_function(&mut self, index: u32, function: &Function, code: &[u8]) {
        let (start, all) = (function.addresses.start, all_instructions(code));
        if all.iter().any(Instruction::is_invalid) {
            return;
        }
        let has_frame_pointer = all.iter().take(8).any(sets_frame_pointer);
        self.loops.extend(loops(
            (start, code),
            &all,
            has_frame_pointer,
            function.is_go,
        ));
        let site = |offset: u64, kind, operand| {
            let first_byte = *code.get(offset as usize).filter(|it| **it != 0xcc)?;
            Some(Site {
                address: start + offset,
                function: index,
                kind,
                first_byte,
                operand,
            })
        };
        for it in &all {
            let (mnemonic, target) = (it.mnemonic(), self.target(it, function));
            self.entries
                .extend(target.filter(|_| mnemonic != Mnemonic::Call));
            // Go keeps the current goroutine, with the limit of its stack, in this register.
            let is_stack_check = function.is_go && it.memory_base() == Register::R14;
            if let Some(target) =
                target.filter(|_| matches!(mnemonic, Mnemonic::Call | Mnemonic::Jmp))
            {
                let [before, after] =
                    [it.ip(), it.next_ip()].map(|at| site(at, SiteKind::Call, Operand::None));
                let after = after.filter(|_| mnemonic == Mnemonic::Call);
                self.calls.extend(before.map(|before| Call {
                    target,
                    before,
                    after,
                }));
            } else if is_shared_access(it, has_frame_pointer) && !is_stack_check {
                let kind = match Use::of(it) {
                    Use::Load => StallPoint::Loads,
                    Use::Store | Use::Update(_) => StallPoint::Stores,
                    Use::Atomic => StallPoint::Atomics,
                };
                self.sites
                    .extend(site(it.ip(), SiteKind::Point(kind), Operand::of(it)));
                if matches!(mnemonic, Mnemonic::Xchg | Mnemonic::Cmpxchg)
                    && code.len() <= LOCK_FUNCTION_MAX
                {
                    self.purposes.entry(start).or_insert(Purpose::Synchronizes);
                }
            }
        }
    }

    /// Returns the target of a call, or of a jump that leaves `function`.
    fn target(&self, branch: &Instruction, function: &Function) -> Option<u64> {
        let start = function.addresses.start;
        if branch.op0_kind() == OpKind::NearBranch64 {
            return Some(start.wrapping_add(branch.near_branch64()))
                .filter(|it| !function.addresses.contains(it));
        }
        if branch.mnemonic() != Mnemonic::Call || branch.memory_base() != Register::RIP {
            return None;
        }
        let slot = start.wrapping_add(branch.memory_displacement64());
        Some(match self.slots.get(&slot)? {
            Slot::Local(address) => *address,
            Slot::Imported(_) => slot,
        })
    }

    fn add_wrappers(&mut self, functions: &[Function]) {
        let caller = |call: &Call| &functions[call.before.function as usize].addresses;
        let short = Vec::from_iter(
            self.calls
                .iter()
                .filter(|it| caller(it).end - caller(it).start <= WRAPPER_MAX),
        );
        for call in std::iter::repeat_n(&short, WRAPPER_DEPTH).flatten() {
            if let Some(&purpose) = self.purposes.get(&call.target)
                && matches!(purpose, Purpose::Synchronizes | Purpose::Unlocks)
            {
                self.purposes.entry(caller(call).start).or_insert(purpose);
            }
        }
    }

    fn add_calls(&mut self, functions: &[Function]) {
        for Call {
            target,
            before,
            after,
        } in std::mem::take(&mut self.calls)
        {
            let callee = functions
                .binary_search_by_key(&target, |it| it.addresses.start)
                .ok();
            // The stubs of imported functions have unwind information, but no name.
            let callee = callee.filter(|it| !functions[*it].symbol.is_empty());
            let operand = Operand::Argument {
                callee: callee.map(|it| it as u32),
            };
            let is_go = functions[before.function as usize].is_go;
            let before = Some(Site { operand, ..before });
            let (kind, sites) = match self.purposes.get(&target) {
                None if is_go && callee.is_none_or(|it| functions[it].is_go_runtime()) => continue,
                None => (SiteKind::Call, [before, None]),
                Some(Purpose::Synchronizes) => (SiteKind::Point(StallPoint::Locks), [before, None]),
                // Other threads can interfere only once the lock is free.
                Some(Purpose::Unlocks) => (SiteKind::Point(StallPoint::Locks), [None, after]),
                Some(Purpose::Stores) => (SiteKind::Point(StallPoint::Stores), [before, after]),
                // The new goroutine can run before the call returns.
                Some(Purpose::Spawns) => (SiteKind::Spawn, [before.filter(|_| is_go), after]),
            };
            self.sites.extend(
                sites
                    .into_iter()
                    .flatten()
                    .map(|site| Site { kind, ..site }),
            );
        }
        // Of two sites at one address, a selection keeps the first.
        self.sites.dyn_sort_by_key(|it| {
            (
                it.address,
                it.kind != SiteKind::Spawn,
                matches!(it.operand, Operand::None),
            )
        });
    }

    /// Removes the loops in whose group of instructions a thread can arrive from elsewhere, or stop.
    fn remove_entered_loops(&mut self) {
        self.entries.dyn_sort();
        let (entries, sites) = (&self.entries, &self.sites);
        self.loops.retain(|it| {
            let entry = entries.get(entries.partition_point(|at| *at <= it.address));
            let site = sites.get(sites.partition_point(|site| site.address <= it.address));
            entry
                .into_iter()
                .chain(site.map(|site| &site.address))
                .all(|at| *at >= it.end())
        });
    }
}
