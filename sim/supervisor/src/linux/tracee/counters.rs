//! Makes the loops of a program count their passes, so that a busy thread stops at a repeatable point.
//!
//! A jump replaces a few instructions of each loop, and leads to a *stub*. That subtracts the cost of
//! a pass from [`Word::Slice`], traps if the result is negative, and then executes those instructions.
//! It uses neither the flags nor the stack. Only one thread runs at a time, so all share its variables.

use super::{
    code::{JUMP_LEN, Loop, SiteTable},
    inspect::Inspector,
    memory::Region,
    process::Tracee,
    thread::{INT3, TracedThread},
};
use crate::linux::{
    end::End,
    sys::pages::{DATA_ADDRESS, PAGE, Word},
};
use std::{
    io,
    os::unix::fs::FileExt,
    sync::{Arc, atomic::Ordering::Relaxed},
};

/// The size of a stub, and the offsets of its cost, its trap and the moved instructions.
const STUB_SIZE: u64 = 96;
const COST: usize = 23;
const TRAP: u64 = 43;
const MOVED: u64 = 57;

/// The largest value of [`Word::Slice`]. A stub tests only the next higher byte.
pub(super) const SLICE_LIMIT: u64 = 0xff_ffff;

/// Returns the start of every stub.
fn counting_code() -> Vec<u8> {
    let [saved, slice] =
        [Word::SavedRegister, Word::Slice].map(|it| (DATA_ADDRESS + it.offset()).to_le_bytes());
    let (load_rax, store_rax): (&[u8], &[u8]) = (&[0x48, 0xa1], &[0x48, 0xa3]);
    // lea rax, [rax + COST]
    let subtract = &[0x48, 0x8d, 0x40, 0];
    // xchg rax, rcx; bswap ecx; movzx ecx, cl; jrcxz +1; int3; mov rcx, rax
    let test = &[
        0x48, 0x91, 0x0f, 0xc9, 0x0f, 0xb6, 0xc9, 0xe3, 1, INT3, 0x48, 0x89, 0xc1,
    ];
    [
        store_rax, &saved, load_rax, &slice, subtract, store_rax, &slice, test, load_rax, &saved,
    ]
    .concat()
}

fn opcode(it: &Loop) -> u8 {
    if it.is_call() { 0xe8 } else { 0xe9 }
}

/// The counters of one mapped file.
pub(crate) struct Counters {
    table: Arc<SiteTable>,
    /// An address in memory minus the same address in the table.
    bias: u64,
    /// The address of the first stub.
    stubs: u64,
    /// The index of each stub's loop, in ascending order.
    loops: Vec<u32>,
}

impl Counters {
    /// Adds counters to the code in `region`. If `is_anywhere`, a thread or goroutine may be stopped at
    /// any instruction. Returns `None` if there is no loop, or no free memory nearby.
    pub(super) fn install(
        (tracee, thread): (&Tracee, &mut TracedThread),
        (table, bias): (&Arc<SiteTable>, u64),
        region: &Region,
        is_anywhere: bool,
    ) -> Result<Option<Counters>, End> {
        let is_wanted = |it: &Loop| {
            (it.is_one_instruction || !is_anywhere)
                && region.start <= it.address.wrapping_add(bias)
                && it.end().wrapping_add(bias) <= region.end
        };
        let wanted = Vec::from_iter((0..).zip(&table.loops).filter(|it| is_wanted(it.1)));
        let len = wanted.len() as u64 * STUB_SIZE;
        let Some(stubs) = tracee.map_code_near(thread, region.start, len)? else {
            return Ok(None);
        };
        let mut counters = Counters {
            table: table.clone(),
            bias,
            stubs,
            loops: Vec::new(),
        };
        counters
            .write(thread, &wanted)
            .map_err(End::failed("add counters to loops"))?;
        Ok(Some(counters))
    }

    fn write(&mut self, thread: &TracedThread, loops: &[(u32, &Loop)]) -> io::Result<()> {
        let (memory, counting) = (Inspector::of(thread).open_memory()?, counting_code());
        let mut stubs = Vec::with_capacity(loops.len() * STUB_SIZE as usize);
        for run in loops.chunk_by(|a, b| b.1.address / PAGE <= a.1.address / PAGE + 1) {
            let start = run[0].1.address;
            let mut code = vec![0; (run[run.len() - 1].1.end() - start) as usize];
            memory.read_exact_at(&mut code, start.wrapping_add(self.bias))?;
            for (index, it) in run {
                let found = &mut code[(it.address - start) as usize..][..it.code.len()];
                // The program may have changed its code, and `--lines` may have set breakpoints.
                let is_intact = found
                    .iter()
                    .zip(&it.code)
                    .all(|(a, b)| a == b || *a == INT3);
                let offset = stubs.len();
                let stub = (self.stubs + offset as u64).wrapping_sub(self.bias);
                stubs.extend(&counting);
                stubs[offset + COST] = it.nanos.wrapping_neg();
                if let Ok(distance) = i32::try_from(stub.wrapping_sub(it.address + JUMP_LEN) as i64)
                    && is_intact
                    && it.relocate(stub.wrapping_add(MOVED), &mut stubs).is_some()
                {
                    found[0] = opcode(it);
                    found[1..JUMP_LEN as usize].copy_from_slice(&distance.to_le_bytes());
                    self.loops.push(*index);
                }
                stubs.resize(self.loops.len() * STUB_SIZE as usize, INT3);
            }
            memory.write_all_at(&code, start.wrapping_add(self.bias))?;
        }
        memory.write_all_at(&stubs, self.stubs)
    }

    /// Returns the number of the stub and the loop whose instructions include `address`, and the
    /// offset in those.
    fn covering(&self, address: u64) -> Option<(u64, &Loop, u64)> {
        let (all, address) = (&self.table.loops, address.wrapping_sub(self.bias));
        let stub = self
            .loops
            .partition_point(|it| all[*it as usize].end() <= address);
        let it = &all[*self.loops.get(stub)? as usize];
        Some((stub as u64, it, address.checked_sub(it.address)?))
    }

    /// Returns the loop whose stub contains `address`, and the offset in that stub.
    fn stub_at(&self, address: u64) -> Option<(&Loop, u64)> {
        let offset = address.checked_sub(self.stubs)?;
        let index = *self.loops.get((offset / STUB_SIZE) as usize)?;
        Some((&self.table.loops[index as usize], offset % STUB_SIZE))
    }

    /// Returns the first byte of the jump that has replaced the instruction at `address`, if any.
    pub(super) fn first_byte(&self, address: u64) -> Option<u8> {
        self.covering(address).map(|it| opcode(it.1))
    }

    /// Returns the byte of the file at `address`, if a jump has replaced it.
    pub(crate) fn replaced_byte(&self, address: u64) -> Option<u8> {
        self.covering(address)
            .map(|(_, it, offset)| it.code[offset as usize])
    }

    /// Returns the address at which the instruction at `address` now runs, if a jump skips it.
    pub(crate) fn moved(&self, address: u64) -> Option<u64> {
        let (stub, _, offset) = self.covering(address).filter(|it| it.2 > 0)?;
        Some(self.stubs + stub * STUB_SIZE + MOVED + offset)
    }

    /// Returns the address in the program that corresponds to one in a stub.
    pub(crate) fn origin(&self, address: u64) -> Option<u64> {
        let (it, offset) = self.stub_at(address)?;
        Some(
            (it.address + offset.saturating_sub(MOVED))
                .min(it.end())
                .wrapping_add(self.bias),
        )
    }

    /// Returns a thread that has trapped or faulted in a stub to its loop, as if it had not entered
    /// the stub. Returns the cost of a pass if its slice has ended.
    pub(super) fn leave_stub(
        &self,
        tracee: &Tracee,
        thread: &mut TracedThread,
    ) -> Result<Option<u8>, End> {
        let regs = &mut thread.regs;
        let found = self.stub_at(regs.rip);
        let Some((it, offset)) = found.filter(|it| [TRAP + 1, MOVED].contains(&it.1)) else {
            return Ok(None);
        };
        if offset != MOVED {
            (regs.rcx, regs.rax) = (
                regs.rax,
                tracee.pages.word(Word::SavedRegister).load(Relaxed),
            );
        }
        regs.rsp += if it.is_call() { 8 } else { 0 };
        thread.continue_at(it.address.wrapping_add(self.bias))?;
        Ok((offset != MOVED).then_some(it.nanos))
    }
}
