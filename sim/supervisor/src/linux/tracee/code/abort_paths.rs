//! Decides from the machine code of a function whether it only serves to end its process.
//!
//! The search follows direct jumps and calls. Whatever it cannot follow counts as a return, so it
//! errs towards an ordinary function.

use super::{
    functions::CodeFile,
    instructions::decoder,
    module::{Module, guarded},
    symbols::Slot,
};
use elf::abi;
use iced_x86::{Instruction, Mnemonic, OpKind, Register};
use std::collections::{BTreeMap, BTreeSet};

/// The functions of the C library that send a signal to their caller, and those that otherwise end it.
const ABORTS: [&str; 5] = ["__assert_fail", "abort", "kill", "pthread_kill", "raise"];
const EXITS: [&str; 4] = ["_Exit", "__stack_chk_fail", "_exit", "exit"];

/// The most nested calls that are followed, and the most instructions of one search.
const DEPTH_MAX: u32 = 4;
const INSTRUCTIONS_MAX: usize = 100_000;

/// The opcode of a direct call, which four bytes of distance follow.
const CALL: u8 = 0xe8;
const CALL_LEN: u64 = 5;

/// The lengths of a direct call, and of one through the offset table.
const CALL_LENGTHS: [u64; 2] = [CALL_LEN, 6];

/// The bytes of an entry of the procedure linkage table that include its jump.
const STUB_LEN: usize = 16;

/// The function that a call goes to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CallTarget<'a> {
    /// Its address in the same file.
    Local(u64),
    /// The name under which a library exports it.
    Imported(&'a str),
}

/// The way in which the paths from an instruction end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Ending {
    /// None returns, and none is known to abort.
    Stops,
    /// None returns, and one raises a signal.
    Aborts,
    /// One may return.
    Returns,
}

struct Search<'a> {
    module: &'a Module,
    file: CodeFile<'a>,
    slots: BTreeMap<u64, Slot<'a>>,
    /// The endings of the functions that have been searched.
    functions: BTreeMap<u64, Ending>,
    instructions: usize,
}

/// Returns whether `instruction` accesses a constant address near 0, which is a way to crash on purpose.
fn accesses_null(instruction: &Instruction) -> bool {
    instruction.op0_kind() == OpKind::Memory
        && instruction.mnemonic() == Mnemonic::Mov
        && instruction.memory_base() == Register::None
        && instruction.memory_index() == Register::None
        && instruction.segment_prefix() == Register::None
        && (instruction.memory_displacement64() as i64).unsigned_abs() < 4096
}

fn is_trap(instruction: &Instruction) -> bool {
    [Mnemonic::Ud2, Mnemonic::Hlt, Mnemonic::Int3].contains(&instruction.mnemonic())
}

impl<'a> Search<'a> {
    fn of(module: &'a Module) -> Option<Search<'a>> {
        let file = module.file.code()?;
        Some(Search {
            module,
            slots: file.slots(),
            file,
            functions: BTreeMap::new(),
            instructions: 0,
        })
    }

    fn decode(&self, address: u64) -> Option<Instruction> {
        let mut decoder = decoder(self.file.bytes_from(address)?);
        decoder.set_ip(address);
        Some(decoder.decode()).filter(|found| !found.is_invalid())
    }

    /// Returns the call that ends with `address`.
    fn call_before(&self, address: u64) -> Option<Instruction> {
        CALL_LENGTHS.into_iter().find_map(|len| {
            let call = self.decode((address + 1).checked_sub(len)?)?;
            (call.mnemonic() == Mnemonic::Call && call.len() as u64 == len).then_some(call)
        })
    }

    /// Returns the name of the function to which `branch` leads through the offset table.
    fn import(&self, branch: &Instruction) -> Option<&'a str> {
        let mut jump = *branch;
        if branch.op0_kind() == OpKind::NearBranch64 {
            let stub = self.file.bytes_from(branch.near_branch64())?;
            let mut decoder = decoder(&stub[..stub.len().min(STUB_LEN)]);
            decoder.set_ip(branch.near_branch64());
            let mut instructions = decoder.into_iter();
            jump = instructions.find(|first| first.mnemonic() != Mnemonic::Endbr64)?;
            (jump.mnemonic() == Mnemonic::Jmp).then_some(())?;
        }
        let address = jump.ip_rel_memory_address();
        match self.slots.get(&address)? {
            Slot::Imported(name) if jump.is_ip_rel_memory_operand() => Some(name),
            Slot::Imported(_) | Slot::Local(_) => None,
        }
    }

    /// Returns the ending of the function that `call` calls, or jumps to.
    fn callee(&mut self, call: &Instruction, depth: u32) -> Ending {
        let target = (call.op0_kind() == OpKind::NearBranch64).then(|| call.near_branch64());
        let import = self.import(call);
        if let Some(known) = target.and_then(|target| self.functions.get(&target)) {
            return *known;
        }
        // A static executable has the C library among its own functions.
        let name = import.or_else(|| self.module.symbol_at(target.filter(|_| depth <= 1)?));
        let ending = match (name, target) {
            (Some(name), _) if ABORTS.contains(&name) => Ending::Aborts,
            (Some(name), _) if EXITS.contains(&name) => Ending::Stops,
            (_, Some(target)) if import.is_none() && depth < DEPTH_MAX => {
                self.functions.insert(target, Ending::Returns);
                self.ending(target, depth + 1, None)
            }
            _ => return Ending::Returns,
        };
        self.functions.extend(target.map(|target| (target, ending)));
        ending
    }

    /// Follows the paths from `start`. The call that includes the address in `assumed` has that ending.
    fn ending(&mut self, start: u64, depth: u32, assumed: Option<(u64, Ending)>) -> Ending {
        let Some((first, code)) = self.file.function_at(start) else {
            return Ending::Returns;
        };
        let function = first..first + code.len() as u64;
        let (mut pending, mut seen) = (vec![start], BTreeSet::new());
        let mut ending = Ending::Stops;
        while let Some(address) = pending.pop().filter(|_| ending != Ending::Returns) {
            // Compilers put nothing after a last call that cannot return.
            if address == function.end || !seen.insert(address) {
                continue;
            }
            self.instructions += 1;
            let instruction = self.decode(address);
            let Some(instruction) = instruction.filter(|_| self.instructions < INSTRUCTIONS_MAX)
            else {
                return Ending::Returns;
            };
            let next = instruction.next_ip();
            let is_direct = instruction.op0_kind() == OpKind::NearBranch64;
            let assumed = assumed.filter(|(site, _)| (address..next).contains(site));
            let end = match (instruction.mnemonic(), assumed) {
                (_, Some((_, ending))) => Some(ending),
                (Mnemonic::Ret, _) => Some(Ending::Returns),
                _ if is_trap(&instruction) => Some(Ending::Stops),
                _ if accesses_null(&instruction) => Some(Ending::Aborts),
                (Mnemonic::Call, _) => {
                    Some(self.callee(&instruction, depth)).filter(|&end| end != Ending::Returns)
                }
                (mnemonic, _) if is_direct || mnemonic == Mnemonic::Jmp => {
                    if is_direct && function.contains(&instruction.near_branch64()) {
                        pending.push(instruction.near_branch64());
                    } else {
                        ending = ending.max(self.callee(&instruction, depth));
                    }
                    (mnemonic == Mnemonic::Jmp).then_some(Ending::Stops)
                }
                _ => None,
            };
            match end {
                Some(end) => ending = ending.max(end),
                None => pending.push(next),
            }
        }
        ending
    }
}

impl Module {
    /// Returns whether no call of the function that contains `address` can return. The call at
    /// `fatal_call` is known not to.
    pub(crate) fn never_returns(&self, address: u64, fatal_call: Option<u64>) -> bool {
        let ending = guarded(|| {
            let mut search = Search::of(self)?;
            let (start, _) = search.file.function_at(address)?;
            Some(search.ending(start, 0, fatal_call.map(|site| (site, Ending::Aborts))))
        });
        ending.is_some_and(|ending| ending != Ending::Returns)
    }

    /// Returns whether the process would abort even if the call that ends with `address` returned. A
    /// loop that gets back to the call does not count.
    pub(crate) fn aborts_after(&self, address: u64) -> bool {
        let ending = guarded(|| {
            let mut search = Search::of(self)?;
            let (start, code) = search.file.function_at(address)?;
            let is_last = address + 1 == start + code.len() as u64;
            (!is_last).then(|| search.ending(address + 1, 0, Some((address, Ending::Returns))))
        });
        ending == Some(Ending::Aborts)
    }

    /// Returns whether this file calls the function that contains `address` from at least `count` places.
    pub(crate) fn has_callers(&self, address: u64, count: usize) -> bool {
        let last = guarded(|| {
            let file = self.file.code()?;
            let (start, _) = file.function_at(address)?;
            let segments = file.loaded();
            let segments = segments.filter(|(segment, _)| segment.p_flags & abi::PF_X != 0);
            let mut calls = segments.flat_map(|(segment, code)| {
                memchr::memchr_iter(CALL, code).filter(move |at| {
                    let next = segment.p_vaddr + *at as u64 + CALL_LEN;
                    let distance = start.wrapping_sub(next) as u32;
                    code[at + 1..].starts_with(&distance.to_le_bytes())
                })
            });
            calls.nth(count.saturating_sub(1))
        });
        last.is_some()
    }

    /// Returns the target of the call that ends with `address`, unless that goes through a pointer.
    pub(crate) fn call_target(&self, address: u64) -> Option<CallTarget<'_>> {
        guarded(|| {
            let search = Search::of(self)?;
            let call = search.call_before(address)?;
            let is_direct = call.op0_kind() == OpKind::NearBranch64;
            let local = is_direct.then(|| CallTarget::Local(call.near_branch64()));
            search.import(&call).map(CallTarget::Imported).or(local)
        })
    }

    /// Returns whether the code at `address` is meant to end the process. If `is_calling`, that is the last
    /// byte of a call, and otherwise the instruction that has crashed.
    pub(crate) fn ends_on_purpose(&self, address: u64, is_calling: bool) -> bool {
        let ends = guarded(|| {
            let mut search = Search::of(self)?;
            if !is_calling {
                let instruction = search.decode(address)?;
                return Some(is_trap(&instruction) || accesses_null(&instruction));
            }
            let (start, code) = search.file.function_at(address)?;
            let call = search.call_before(address)?;
            let is_last = address + 1 == start + code.len() as u64;
            Some(is_last || search.callee(&call, 0) != Ending::Returns)
        });
        ends == Some(true)
    }
}
