//! Finds the goroutines of a Go program, without symbols or debug information.
//!
//! This uses only the first fields of the runtime's `g`, whose layout is fixed by assembly code.

use super::unwind::{Backtrace, Code, Loaded, Unwinder};
use crate::linux::tracee::code::Registers;

// The offsets of `m`, `sched.sp`, `sched.pc` and `sched.g`.
pub(super) const THREAD: u64 = 48;
pub(super) const SAVED_SP: u64 = 56;
const SAVED_IP: u64 = 64;
pub(super) const ITSELF: u64 = 72;

/// The most goroutines of one process that are read.
const GOROUTINES_MAX: u64 = 10_000;

impl Unwinder<'_> {
    /// Returns the stacks of the goroutines that no thread runs. Unwind the threads first.
    pub(crate) fn goroutines(&self) -> Vec<Backtrace> {
        self.all_goroutines()
            .filter_map(|it| self.parked(it))
            .collect()
    }

    /// Returns the address of each goroutine.
    pub(super) fn all_goroutines(&self) -> impl Iterator<Item = u64> {
        let (list, len) = self
            .modules()
            .find_map(|it| self.find_list(it))
            .unwrap_or_default();
        (0..len.min(GOROUTINES_MAX)).filter_map(move |index| self.goroutine_at(list, index))
    }

    fn goroutine_at(&self, list: u64, index: u64) -> Option<u64> {
        let address = self.word(list.checked_add(8 * index)?)?;
        (self.word(address.checked_add(ITSELF)?)? == address).then_some(address)
    }

    /// Returns the address and the length of `runtime.allgs`, which `runtime.allgadd` appends to.
    fn find_list(&self, file: &Loaded) -> Option<(u64, u64)> {
        let (start, code) = file.module.go_code("runtime.allgadd")?;
        (7..)
            .zip(code.windows(7))
            .find_map(|(end, instruction): (i64, _)| {
                // `mov REGISTER, [rip + DISTANCE]`
                let [0x48 | 0x4c, 0x8b, operands, a, b, c, d] = *instruction else {
                    return None;
                };
                let distance =
                    (operands & 0xc7 == 5).then_some(i32::from_le_bytes([a, b, c, d]))?;
                let slice = start
                    .wrapping_add(file.bias)
                    .wrapping_add_signed(end + i64::from(distance));
                let (list, len, capacity) = (
                    self.word(slice)?,
                    self.word(slice + 8)?,
                    self.word(slice + 16)?,
                );
                self.goroutine_at(list, 0)?;
                (1..=capacity).contains(&len).then_some((list, len))
            })
    }

    pub(super) fn parked(&self, goroutine: u64) -> Option<Backtrace> {
        self.word(goroutine + THREAD).filter(|it| *it == 0)?;
        let mut registers = Registers::default();
        registers.0[Registers::SP] = self.word(goroutine + SAVED_SP).filter(|it| *it != 0)?;
        registers.0[Registers::IP] = self.word(goroutine + SAVED_IP)?;
        let trace = self.unwind(registers, false, &[]);
        let innermost = trace.frames.first().and_then(Code::go_function)?;
        (!innermost.starts_with("runtime.goexit")).then_some(trace)
    }
}
