//! Traps `rdrand` and `rdseed` on computers where `cpuid` cannot hide them.
//!
//! `hlt` replaces the first byte of the opcode, and faults as `rdtsc` does. The other bytes still
//! describe the operand, so forks and clones need no record of the replacements.

use super::{
    instructions::decoder,
    sites::{OPCODE, is_random, random_sites},
};
use crate::linux::{
    end::End,
    sys::{faulting::can_intercept_cpuid, pages::PAGE},
    tracee::{
        memory::Memory,
        thread::{HLT, TracedThread},
    },
};
use iced_x86::{Code, Register};
use once_cell::race::OnceBool;
use std::fs::File;

/// The length of the longest instruction in bytes.
const INSTRUCTION_MAX: usize = 15;

fn needs_traps() -> bool {
    static NEEDS_TRAPS: OnceBool = OnceBool::new();
    NEEDS_TRAPS.get_or_init(|| !can_intercept_cpuid())
}

/// A trapped `rdrand` or `rdseed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RandomInstruction {
    len: usize,
    /// The number of the destination in machine code.
    register: usize,
    /// The bits of the destination that become random, and those that keep their value.
    masks: (u64, u64),
}

impl RandomInstruction {
    /// Returns the instruction that a trap at `address` has replaced, if there is one.
    pub(crate) fn at(memory: &Memory, address: u64) -> Option<RandomInstruction> {
        // The memory after the instruction may not be mapped.
        let mut prefixes = (3..=INSTRUCTION_MAX).map_while(|len| memory.read(address, len).ok());
        let mut code = prefixes.find(|code| matches!(code[..], [.., HLT, _, _]))?;
        let len = code.len();
        code[len - 3] = OPCODE[0];
        let original = decoder(&code).decode();
        let (first, masks) = match original.code() {
            _ if !is_random(&original) => return None,
            Code::Rdrand_r16 | Code::Rdseed_r16 => (Register::AX, (0xffff, !0xffff)),
            Code::Rdrand_r32 | Code::Rdseed_r32 => (Register::EAX, (0xffff_ffff, 0)),
            _ => (Register::RAX, (u64::MAX, 0)),
        };
        let register = original.op0_register() as usize - first as usize;
        Some(RandomInstruction {
            len,
            register,
            masks,
        })
    }
}

impl TracedThread {
    /// Sets the traps in the `len` bytes at `start`, which map `file` privately from `offset` on.
    pub(crate) fn trap_random(
        &self,
        file: &File,
        offset: u64,
        start: u64,
        len: u64,
    ) -> Result<(), End> {
        if !needs_traps() {
            return Ok(());
        }
        let sites = random_sites(file).map_err(End::failed("read a program's code"))?;
        sites
            .iter()
            .filter_map(|site| site.checked_sub(offset))
            .filter(|distance| *distance < len.next_multiple_of(PAGE))
            .try_for_each(|distance| self.write_code(start + distance, HLT))
            .map_err(End::failed("patch a program's code"))
    }

    /// Completes `instruction` successfully, with as many of `bits` as its destination holds.
    pub(crate) fn finish_random(
        &mut self,
        instruction: RandomInstruction,
        bits: u64,
    ) -> Result<(), End> {
        const ARITHMETIC_FLAGS: u64 = 0x8d5;
        const CARRY_FLAG: u64 = 1;
        let (random, kept) = instruction.masks;
        let destination = self.register(instruction.register);
        *destination = *destination & kept | bits & random;
        let r = &mut self.regs;
        r.eflags = r.eflags & !ARITHMETIC_FLAGS | CARRY_FLAG;
        r.rip += instruction.len as u64;
        self.store_registers()
    }
}
