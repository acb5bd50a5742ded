//! Suspends a thread that waits for another one in a loop without system calls.
//!
//! The thread is interrupted at an arbitrary instruction, which must not influence the run. It is
//! single-stepped until its registers repeat. If one more pass of the loop then leaves all
//! registers and all memory unchanged, the thread is in a cycle that it can never leave by itself.
//! It is parked at the cycle's smallest state, which is the same wherever it was interrupted. In
//! every other case it continues, and stepping has had no effect.
//!
//! In a region that is too large to list, only the pages that the loop addresses are compared.
//!
//! Whether a loop is recognized does not depend on the place of the interruption either.

use super::{
    code::Operand,
    inspect::{Inspector, Step},
    process::Tracee,
    thread::{TracedThread, next_event},
    tracer::record_check,
};
use crate::linux::{
    end::End,
    sys::{
        pages::PAGE,
        trace::{self, Event, Resume},
    },
};
use iced_x86::{Decoder, DecoderOptions};
use std::{
    collections::BTreeSet,
    fs::File,
    hash::{DefaultHasher, Hash, Hasher},
    io,
    os::unix::fs::FileExt,
};

/// The longest loop that is recognized, in instructions.
pub(super) const LOOP_MAX: usize = 2_000;

/// The size above which listing a region's pages takes too long. A sanitizer reserves terabytes.
const LISTED_BYTES_MAX: u64 = 64 << 30;

const TRAP_FLAG: u64 = 0x100;

/// The flag that the CPU sets in the saved state of an interrupted instruction.
pub(super) const RESUME_FLAG: u64 = 0x1_0000;

/// The signal of a single step, as a set.
const STEP_SIGNAL: u64 = 1 << (libc::SIGTRAP - 1);

/// The result of checking a thread for spinning.
pub(super) enum Probe {
    /// The thread spins, and is stopped at a repeatable point.
    Parked,
    /// The thread may be making progress.
    Working,
    /// The thread has stopped for another reason.
    Stopped(Event),
}

/// The reason why the check ended early.
enum Interruption {
    Result(Probe),
    Failed(End),
}

impl From<End> for Interruption {
    fn from(end: End) -> Interruption {
        Interruption::Failed(end)
    }
}

type Registers = [u64; 20];

/// Returns the shortest period of `states`, if they cover it at least twice.
fn period(states: &[Registers]) -> Option<usize> {
    (1..=states.len() / 2).find(|shift| states.starts_with(&states[*shift..]))
}

/// Returns a hash of the thread's vector registers and of the writable pages that are in use. Of a
/// region above [`LISTED_BYTES_MAX`], it includes only the `near` pages.
fn hash_state(tracee: &Tracee, thread: &TracedThread, near: &BTreeSet<u64>) -> io::Result<u64> {
    const PRESENT_OR_SWAPPED: u64 = 0b11 << 62;
    const BATCH: u64 = 4096;
    let mut hasher = DefaultHasher::new();
    trace::vector_registers(thread.tid)?.hash(&mut hasher);
    let memory = Inspector::of(thread).open_memory()?;
    let mut bytes = [0; PAGE as usize];
    let page_map = File::open(format!("/proc/{}/pagemap", tracee.pid))?;
    let mut add = |first: u64, count: u64| -> io::Result<()> {
        let mut entries = vec![0; 8 * count as usize];
        page_map.read_exact_at(&mut entries, 8 * first)?;
        for (page, entry) in (first..).zip(entries.as_chunks().0) {
            // A guard page counts as swapped, but nothing can access it.
            if u64::from_le_bytes(*entry) & PRESENT_OR_SWAPPED != 0
                && memory.read_exact_at(&mut bytes, page * PAGE).is_ok()
            {
                (page, &bytes).hash(&mut hasher);
            }
        }
        Ok(())
    };
    let regions = tracee.memory.regions()?;
    for region in regions.iter().filter(|region| region.is_writable()) {
        let pages = region.start / PAGE..region.end / PAGE;
        if region.end - region.start > LISTED_BYTES_MAX {
            near.range(pages).try_for_each(|page| add(*page, 1))?;
        } else {
            let mut batches = pages.clone().step_by(BATCH as usize);
            batches.try_for_each(|first| add(first, BATCH.min(pages.end - first)))?;
        }
    }
    Ok(hasher.finish())
}

struct Stepper<'a> {
    tracee: &'a Tracee,
    thread: &'a mut TracedThread,
    steps: usize,
}

impl Stepper<'_> {
    fn registers(&self) -> Registers {
        let r = &self.thread.regs;
        let flags = r.eflags & !RESUME_FLAG;
        [
            r.rip, r.rsp, r.rbp, r.rax, r.rbx, r.rcx, r.rdx, r.rsi, r.rdi, r.r8, r.r9, r.r10,
            r.r11, r.r12, r.r13, r.r14, r.r15, flags, r.fs_base, r.gs_base,
        ]
    }

    fn state(&self, near: &BTreeSet<u64>) -> Result<(Registers, u64), End> {
        let hash = hash_state(self.tracee, self.thread, near);
        let hash = hash.map_err(End::failed("inspect a loop"))?;
        Ok((self.registers(), hash))
    }

    /// Returns whether a `SIGTRAP` comes only from the step, and not from a debugger's watchpoint
    /// or another process.
    fn is_own_trap(&self) -> bool {
        let thread = Inspector::of(self.thread);
        matches!(thread.signal_code(), Ok(libc::TRAP_TRACE))
            && thread.triggered_watchpoint().is_none()
    }

    /// Executes one instruction, and returns the registers after it.
    fn step(&mut self) -> Result<Registers, Interruption> {
        if Step::at(&self.thread.regs, &self.tracee.memory) != Step::Invisible {
            return Err(Interruption::Result(Probe::Working));
        }
        loop {
            self.thread.resume(Resume::Step, 0)?;
            match next_event(self.thread.tid)? {
                Event::Signal(libc::SIGTRAP) if self.is_own_trap() => break,
                // The step's trap may already be pending, and must not reach the program.
                Event::Interrupted => {}
                other => return Err(Interruption::Result(Probe::Stopped(other))),
            }
        }
        self.steps += 1;
        self.thread.load_registers()?;
        Ok(self.registers())
    }

    fn steps(&mut self, count: usize) -> Result<Vec<Registers>, Interruption> {
        (0..count).map(|_| self.step()).collect()
    }

    /// Executes `count` instructions, and returns the pages that they may have accessed.
    fn pages_of_steps(&mut self, count: usize) -> Result<BTreeSet<u64>, Interruption> {
        let mut pages = BTreeSet::new();
        for _ in 0..count {
            let r = &self.thread.regs;
            let general = [
                r.rax, r.rcx, r.rdx, r.rbx, r.rsp, r.rbp, r.rsi, r.rdi, r.r8, r.r9, r.r10, r.r11,
                r.r12, r.r13, r.r14, r.r15,
            ];
            // The next page may not be mapped.
            let read = |len: u64| self.tracee.memory.read(r.rip, len as usize);
            let code = read(16).or_else(|_| read(PAGE - r.rip % PAGE));
            let code = code.unwrap_or_default();
            let instruction = Decoder::with_ip(64, &code, r.rip, DecoderOptions::NONE).decode();
            let operand = Operand::of(&instruction).memory(r.rip, |number| general[number]);
            // Some instructions, such as `push` and `stos`, take their address from a register.
            for address in general.into_iter().chain(operand.map(|it| it.0)) {
                pages.extend((address / PAGE).saturating_sub(1)..=address / PAGE + 1);
            }
            self.step()?;
        }
        Ok(pages)
    }

    /// Parks the thread if its next `len` instructions change nothing.
    fn park_in_cycle(&mut self, len: usize) -> Result<bool, Interruption> {
        let near = self.pages_of_steps(len)?;
        let before = self.state(&near)?;
        let mut cycle = self.steps(len)?;
        // The registers must identify the smallest state.
        if period(&cycle.repeat(2)) != Some(len) || self.state(&near)? != before {
            return Ok(false);
        }
        cycle.rotate_right(1);
        let rotation = |start: usize| cycle[start..].iter().chain(&cycle[..start]);
        let smallest = (0..len).min_by(|a, b| rotation(*a).cmp(rotation(*b)));
        self.steps(smallest.unwrap_or(0))?;
        Ok(true)
    }

    /// Returns whether the thread has been parked in a loop of at most `loop_max` instructions.
    fn park(&mut self, loop_max: usize) -> Result<bool, Interruption> {
        let (first, mut len) = (self.step()?, 1);
        while self.step()? != first {
            len += 1;
            if len > loop_max {
                return Ok(false);
            }
        }
        if self.park_in_cycle(len)? {
            return Ok(true);
        }
        // At some places of a loop, such as a function that it calls twice, the registers repeat
        // before the pass is complete.
        match period(&self.steps(2 * loop_max)?) {
            Some(longer) if longer > len => self.park_in_cycle(longer),
            _ => Ok(false),
        }
    }

    /// Like [`Stepper::park`], but keeps the signal of the steps apart from the program's own.
    fn probe(&mut self, loop_max: usize) -> Result<Probe, End> {
        self.thread.load_registers()?;
        // The kernel would merge that signal with a pending one, and would reset its action if it
        // is ignored or blocked.
        let [pending, ignored, blocked] =
            self.thread.signal_sets(["SigPnd", "SigIgn", "SigBlk"])?;
        if (pending | ignored) & STEP_SIGNAL != 0 || self.thread.regs.eflags & TRAP_FLAG != 0 {
            return Ok(Probe::Working);
        }
        let is_blocked = blocked & STEP_SIGNAL != 0;
        if is_blocked {
            self.thread.set_real_signal_mask(blocked & !STEP_SIGNAL)?;
        }
        let probe = match self.park(loop_max) {
            Ok(true) => Probe::Parked,
            Ok(false) => Probe::Working,
            Err(Interruption::Result(probe)) => probe,
            Err(Interruption::Failed(end)) => return Err(end),
        };
        if is_blocked {
            // A fault may have unblocked its own signal since.
            let mask = self.thread.real_signal_mask()?;
            self.thread.set_real_signal_mask(mask | STEP_SIGNAL)?;
        }
        Ok(probe)
    }
}

/// Checks whether an interrupted thread spins in a loop of at most `loop_max` instructions, and
/// parks it if so.
pub(super) fn probe(
    tracee: &Tracee,
    thread: &mut TracedThread,
    loop_max: usize,
) -> Result<Probe, End> {
    let mut stepper = Stepper {
        tracee,
        thread,
        steps: 0,
    };
    let probe = stepper.probe(loop_max)?;
    let result = match probe {
        Probe::Parked => "parked",
        Probe::Working => "working",
        Probe::Stopped(_) => "stopped",
    };
    record_check(result, stepper.steps)?;
    Ok(probe)
}
