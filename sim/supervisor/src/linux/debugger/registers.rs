//! A thread's registers, in the layout that gdb assumes for Linux on x86-64.

use crate::linux::tracee::{Breakpoints, Inspector};
use gdbstub::arch;
use std::io;

/// The size of all registers, and the position of `rip`, in bytes.
const SIZE: usize = 560;
const RIP: usize = 128;

pub(super) enum LinuxX86_64 {}

impl arch::Arch for LinuxX86_64 {
    type Usize = u64;
    type Registers = Registers;
    type BreakpointKind = usize;
    type RegId = ();

    fn target_description_xml() -> Option<&'static str> {
        Some("<target><architecture>i386:x86-64</architecture><osabi>GNU/Linux</osabi></target>")
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Registers(Vec<u8>);

impl Default for Registers {
    fn default() -> Registers {
        Registers(vec![0; SIZE])
    }
}

impl Registers {
    pub(super) fn read(thread: Inspector, code: &Breakpoints) -> io::Result<Registers> {
        let (r, saved) = (thread.registers()?, thread.vector_registers()?);
        let general = [
            r.rax,
            r.rbx,
            r.rcx,
            r.rdx,
            r.rsi,
            r.rdi,
            r.rbp,
            r.rsp,
            r.r8,
            r.r9,
            r.r10,
            r.r11,
            r.r12,
            r.r13,
            r.r14,
            r.r15,
            code.origin(r.rip),
        ];
        let narrow = [r.eflags, r.cs, r.ss, r.ds, r.es, r.fs, r.gs].map(|it| it as u32);
        let (x87, sse, mxcsr) = (&saved[32..160], &saved[160..416], &saved[24..28]);
        let mut bytes = general.map(u64::to_le_bytes).concat();
        bytes.extend(narrow.map(u32::to_le_bytes).concat());
        bytes.extend(x87.chunks(16).flat_map(|register| &register[..10]));
        bytes.extend(x87_control(&saved).map(u32::to_le_bytes).concat());
        bytes.extend([sse, mxcsr].concat());
        bytes.extend(
            [r.orig_rax, r.fs_base, r.gs_base]
                .map(u64::to_le_bytes)
                .concat(),
        );
        Ok(Registers(bytes))
    }
}

/// Returns `fctrl`, `fstat`, `ftag`, `fiseg`, `fioff`, `foseg`, `fooff` and `fop`.
fn x87_control(saved: &[u8]) -> [u32; 8] {
    let short = |at: usize| u32::from(u16::from_le_bytes([saved[at], saved[at + 1]]));
    let long = |at: usize| short(at) | short(at + 2) << 16;
    let empty = (0..8).filter(|register| saved[4] >> register & 1 == 0);
    let tags = empty.map(|register| 0b11u32 << (2 * register)).sum();
    [
        short(0),
        short(2),
        tags,
        long(12),
        long(8),
        long(20),
        long(16),
        short(6),
    ]
}

impl arch::Registers for Registers {
    type ProgramCounter = u64;

    fn pc(&self) -> u64 {
        u64::from_le_bytes(self.0[RIP..].as_chunks().0[0])
    }

    fn gdb_serialize(&self, write_byte: impl FnMut(Option<u8>)) {
        self.0.iter().copied().map(Some).for_each(write_byte);
    }

    fn gdb_deserialize(&mut self, bytes: &[u8]) -> Result<(), ()> {
        self.0 = bytes.get(..SIZE).ok_or(())?.to_vec();
        Ok(())
    }
}
