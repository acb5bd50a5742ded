//! Traps the start of each Rust panic's unwinding, whatever the panic hook does.
//!
//! Rust's runtime marks an exception as its own by storing a fixed 64-bit class in it. The `movabs`
//! that loads the class can therefore be found without symbols. `hlt` replaces its prefix, and the
//! next byte names the register, so forks and clones need no record of the replacement.

use super::{cache::FileCache, functions::CodeFile, instructions::decoder};
use crate::linux::{
    end::End,
    sys::pages::PAGE,
    tracee::{
        memory::Memory,
        thread::{HLT, TracedThread},
    },
};
use elf::abi;
use iced_x86::{Code, Mnemonic, OpKind};
use memchr::memmem;
use std::fs::File;

/// The class of an exception, and that of older releases.
const CLASSES: [&[u8; 8]; 2] = [b"MOZ\0RUST", b"TSUR\0ZOM"];

/// The length of `movabs` in bytes. Its operand follows a prefix and an opcode.
const LEN: usize = 10;

/// The number of instructions after the `movabs` within which its register is used.
const USE_WITHIN: usize = 16;

/// Returns the number of the register that the first instruction of `code` loads, if that register
/// is then stored. The code that catches a panic compares it instead.
fn stored_register(code: &[u8]) -> Option<u8> {
    let mut instructions = decoder(code).into_iter();
    let load = instructions.next().filter(|it| it.len() == LEN)?;
    let register = (load.code() == Code::Mov_r64_imm64).then(|| load.op0_register())?;
    let mut next = instructions.take(USE_WITHIN);
    let used = next.find(|it| [it.op0_register(), it.op1_register()].contains(&register))?;
    (used.mnemonic() == Mnemonic::Mov && used.op0_kind() == OpKind::Memory)
        .then(|| ((code[0] & 1) << 3) | (code[1] & 7))
}

/// Returns the position of each instruction to replace in a file, and the number of its register.
fn find(bytes: &[u8]) -> Vec<(u64, u8)> {
    let Some(file) = CodeFile::parse(bytes) else {
        return Vec::new();
    };
    let mut sites = Vec::new();
    for (segment, code) in file.loaded().filter(|(it, _)| it.p_flags & abi::PF_X != 0) {
        let operands = CLASSES.iter().flat_map(|it| memmem::find_iter(code, *it));
        sites.extend(operands.filter_map(|at| {
            let start = at.checked_sub(2)?;
            let register = stored_register(&code[start..])?;
            Some((segment.p_offset + start as u64, register))
        }));
    }
    sites
}

impl TracedThread {
    /// Sets the traps in the `len` bytes at `start`, which map `file` privately from `offset` on.
    pub(crate) fn trap_panics(
        &self,
        file: &File,
        offset: u64,
        start: u64,
        len: u64,
    ) -> Result<(), End> {
        static CACHE: FileCache<Vec<(u64, u8)>> = FileCache::new();
        let sites = CACHE.get(file, find);
        for (site, register) in sites.map_err(End::failed("read a program's code"))? {
            if let Some(distance) = site.checked_sub(offset)
                && distance + LEN as u64 <= len.next_multiple_of(PAGE)
            {
                self.write_code(start + distance, HLT)
                    .and_then(|()| self.write_code(start + distance + 1, register))
                    .map_err(End::failed("patch a program's code"))?;
            }
        }
        Ok(())
    }

    /// Executes the instruction that a trap has replaced. Returns false if there is none.
    pub(crate) fn pass_panic_trap(&mut self, memory: &Memory) -> Result<bool, End> {
        let code = memory.read(self.regs.rip, LEN).unwrap_or_default();
        let [HLT, register @ 0..16, operand @ ..] = code.as_slice() else {
            return Ok(false);
        };
        let Some(class) = CLASSES.into_iter().find(|it| it[..] == *operand) else {
            return Ok(false);
        };
        *self.register(usize::from(*register)) = u64::from_le_bytes(*class);
        self.regs.rip += LEN as u64;
        self.store_registers().map(|()| true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_class_that_is_stored_starts_a_panic() {
        let of =
            |load: [u8; 2], rest: &[u8]| stored_register(&[&load, &CLASSES[0][..], rest].concat());
        // `mov [rax], rcx`, then `nop` and `mov [rax], r9`, and then `cmp [rdi], rax`.
        assert_eq!(of([0x48, 0xb9], &[0x48, 0x89, 0x08]), Some(1));
        assert_eq!(of([0x49, 0xb9], &[0x90, 0x4c, 0x89, 0x08]), Some(9));
        assert_eq!(of([0x48, 0xb8], &[0x48, 0x39, 0x07]), None);
        assert_eq!(of([0x90, 0x90], &[0x48, 0x89, 0x08]), None);
    }
}
