//! Finds the instructions of a file before which a thread can be stalled.

use super::{
    cache::FileCache,
    functions::CodeFile,
    instructions::{decoder, instructions},
    names::Purpose,
    sites::checks_itself,
    symbols::{Function, Slot},
};
use iced_x86::{Instruction, Mnemonic, OpKind, Register};
use squall_effect::StallPoint;
use std::{collections::BTreeMap, fs::File, io, sync::Arc};

/// The size in bytes up to which a function with an atomic exchange counts as a lock function.
const LOCK_FUNCTION_MAX: usize = 1024;

/// The size in bytes up to which the caller of a lock function counts as one too.
const WRAPPER_MAX: u64 = 96;

/// The most wrappers between a program and a lock function, as in an unoptimised `std::unique_lock`.
const WRAPPER_DEPTH: usize = 4;

#[derive(Clone, Copy)]
pub(crate) struct Site {
    pub(crate) address: u64,
    /// The index in [`SiteTable::functions`].
    pub(crate) function: u32,
    /// The kind of place, or `None` for the `pause` of a spin loop.
    pub(crate) kind: Option<StallPoint>,
    pub(crate) first_byte: u8,
    /// True after an atomic instruction. An atomic load, which looks like any other, may follow.
    pub(crate) follows_atomic: bool,
}

/// The functions and sites of a file, in ascending order of the addresses that it was linked for.
#[derive(Default)]
pub(crate) struct SiteTable {
    pub(crate) functions: Vec<Function>,
    pub(crate) sites: Vec<Site>,
    /// For each segment of code, the offset at which it ends, and its address minus its offset.
    segments: Vec<(u64, u64)>,
}

impl SiteTable {
    pub(crate) fn of(file: &File) -> io::Result<Arc<SiteTable>> {
        static CACHE: FileCache<Arc<SiteTable>> = FileCache::new();
        CACHE.get(file, |bytes| {
            let file = CodeFile::parse(bytes).filter(|it| !checks_itself(it));
            Arc::new(file.as_ref().map(scan).unwrap_or_default())
        })
    }

    /// Returns the address of the page of code at `offset` in the file.
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        let (_, shift) = self.segments.iter().find(|(end, _)| offset < *end)?;
        Some(offset.wrapping_add(*shift))
    }

    pub(crate) fn function_at(&self, address: u64) -> Option<&Function> {
        let index = self
            .functions
            .partition_point(|it| it.addresses.end <= address);
        self.functions
            .get(index)
            .filter(|it| it.addresses.contains(&address))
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
    sites: Vec<Site>,
}

fn scan(file: &CodeFile) -> SiteTable {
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
    SiteTable {
        sites: scan.finish(),
        segments: segments.collect(),
        functions,
    }
}

/// Returns the kind of an instruction whose first operand is in memory.
fn access_kind(instruction: &Instruction, has_frame_pointer: bool) -> Option<StallPoint> {
    use Mnemonic::*;
    let base = instruction.memory_base();
    let is_private = base == Register::RSP
        || base == Register::RBP && has_frame_pointer
        || instruction.segment_prefix() == Register::FS;
    match instruction.mnemonic() {
        _ if is_private => None,
        mnemonic if mnemonic == Xchg || instruction.has_lock_prefix() => Some(StallPoint::Atomics),
        Mov | Add | Sub | Inc | Dec | And | Or | Xor | Movups | Movaps | Movdqu | Movdqa | Movq
        | Movd | Movsd | Movss | Vmovups | Vmovaps | Vmovdqu | Vmovdqa | Vmovq | Vmovsd => {
            Some(StallPoint::Stores)
        }
        _ => None,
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
        let (start, all) = (function.addresses.start, instructions(code));
        if all.iter().any(Instruction::is_invalid) {
            return;
        }
        let has_frame_pointer = all.iter().take(8).any(sets_frame_pointer);
        let site = |offset: u64, kind| {
            let first_byte = *code.get(offset as usize).filter(|it| **it != 0xcc)?;
            Some(Site {
                address: start + offset,
                function: index,
                kind,
                first_byte,
                follows_atomic: false,
            })
        };
        for it in &all {
            match it.mnemonic() {
                Mnemonic::Pause if it.len() == 2 => self.sites.extend(site(it.ip(), None)),
                mnemonic @ (Mnemonic::Call | Mnemonic::Jmp) => {
                    if let Some((target, before)) =
                        self.target(it, function).zip(site(it.ip(), None))
                    {
                        let after = site(it.next_ip(), None).filter(|_| mnemonic == Mnemonic::Call);
                        self.calls.push(Call {
                            target,
                            before,
                            after,
                        });
                    }
                }
                mnemonic if it.op0_kind() == OpKind::Memory => {
                    let kind = access_kind(it, has_frame_pointer);
                    self.sites.extend(kind.and_then(|_| site(it.ip(), kind)));
                    if kind == Some(StallPoint::Atomics) {
                        let next = site(it.next_ip(), kind);
                        self.sites.extend(next.map(|next| Site {
                            follows_atomic: true,
                            ..next
                        }));
                    }
                    if kind.is_some()
                        && matches!(mnemonic, Mnemonic::Xchg | Mnemonic::Cmpxchg)
                        && code.len() <= LOCK_FUNCTION_MAX
                    {
                        self.purposes.entry(start).or_insert(Purpose::Synchronizes);
                    }
                }
                _ => {}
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
                && purpose != Purpose::Stores
            {
                self.purposes.entry(caller(call).start).or_insert(purpose);
            }
        }
    }

    fn finish(mut self) -> Vec<Site> {
        for Call {
            target,
            before,
            after,
        } in self.calls
        {
            let (kind, sites) = match self.purposes.get(&target) {
                None => continue,
                Some(Purpose::Synchronizes) => (StallPoint::Locks, [Some(before), None]),
                // Other threads can interfere only once the lock is free.
                Some(Purpose::Unlocks) => (StallPoint::Locks, [None, after]),
                Some(Purpose::Stores) => (StallPoint::Stores, [Some(before), after]),
            };
            let kind = Some(kind);
            self.sites.extend(
                sites
                    .into_iter()
                    .flatten()
                    .map(|site| Site { kind, ..site }),
            );
        }
        self.sites.sort_by_key(|site| site.address);
        self.sites
    }
}
