//! The instructions that cannot be single-stepped without the program noticing. The check for
//! spinning and the debugger both follow this rule.

use super::Inspector;
use crate::linux::{abi::Ptr, sys::pages::PAGE, tracee::memory::Memory};
use iced_x86::{Decoder, DecoderOptions, Mnemonic, Register};
use libc::user_regs_struct;

/// The length of the longest instruction in bytes.
const INSTRUCTION_MAX: u64 = 15;

/// The position of the interrupted instruction's address in a signal frame.
const SAVED_RIP: usize =
    std::mem::offset_of!(libc::ucontext_t, uc_mcontext) + 8 * libc::REG_RIP as usize;

/// The effect of single-stepping a thread's next instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The thread executes that instruction, or faults as it would without the step.
    Invisible,
    /// The instruction raises a signal of its own, or cannot be read.
    Traps,
    /// The program could see the trap flag. Without the step, it continues at this address.
    Visible(u64),
}

impl Step {
    pub(crate) fn at(registers: &user_regs_struct, memory: &Memory) -> Step {
        // The next page may not be mapped.
        let read = |len: u64| memory.read(registers.rip, len as usize);
        let code = read(INSTRUCTION_MAX).or_else(|_| read(PAGE - registers.rip % PAGE));
        let on_stack = |offset| {
            memory
                .get(Ptr::new(registers.rsp.wrapping_add(offset)))
                .ok()
        };
        Step::of(
            &code.unwrap_or_default(),
            registers.rip,
            registers.rax,
            on_stack,
        )
    }

    /// `on_stack` reads the word at an offset from the stack pointer.
    fn of(code: &[u8], rip: u64, rax: u64, on_stack: impl Fn(u64) -> Option<u64>) -> Step {
        use Mnemonic::*;
        let instruction = Decoder::with_ip(64, code, rip, DecoderOptions::NONE).decode();
        let next = Step::Visible(instruction.next_ip());
        let jump = |target: Option<u64>| target.map_or(Step::Traps, Step::Visible);
        match instruction.mnemonic() {
            // These copy the flag to a register or to the stack, or make the kernel forget that
            // the flag is not the program's own.
            Syscall if rax == libc::SYS_rt_sigreturn as u64 => jump(on_stack(SAVED_RIP as u64)),
            Syscall | Pushf | Pushfq | Popf | Popfq => next,
            Iretq => jump(on_stack(0)),
            Iretd => jump(on_stack(0).map(|word| word & 0xffff_ffff)),
            // The step would include the following instruction. The CPU delays the trap after a
            // move to `ss`, and the kernel may emulate the others.
            Mov if instruction.op0_register() == Register::SS => next,
            Sgdt | Sidt | Sldt | Smsw | Str => next,
            INVALID | Int | Int1 | Int3 | Iret | Sysenter => Step::Traps,
            _ => Step::Invisible,
        }
    }
}

impl Inspector {
    /// Returns the address at which a breakpoint must take the place of a single step, if any.
    pub(crate) fn end_of_unsteppable(self) -> Option<u64> {
        match Step::at(&self.registers().ok()?, &self.memory()) {
            Step::Visible(end) => Some(end),
            Step::Invisible | Step::Traps => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_are_recognized_behind_prefixes() {
        let step = |code: &[u8], rax| Step::of(code, 100, rax, |offset| Some(1_000 + offset));
        for (code, expected) in [
            (&[0x9c][..], Step::Visible(101)),
            (&[0x66, 0x9c], Step::Visible(102)),
            (&[0x2e, 0x48, 0x9d], Step::Visible(103)),
            (&[0x48, 0x0f, 0x05], Step::Visible(103)),
            (&[0x48, 0xcf], Step::Visible(1_000)),
            (&[0x8e, 0xd0], Step::Visible(102)),
            (&[0x0f, 0x01, 0xe0], Step::Visible(103)),
            (&[0xcc], Step::Traps),
            (&[0xcd, 0x03], Step::Traps),
            (&[0xf1], Step::Traps),
            (&[], Step::Traps),
            (&[0x8e, 0xd8], Step::Invisible),
            (&[0xb0, 0x9c], Step::Invisible),
            (&[0xf3, 0xa4], Step::Invisible),
        ] {
            assert_eq!(step(code, 0), expected, "{code:x?}");
        }
        let returning = step(&[0x0f, 0x05], libc::SYS_rt_sigreturn as u64);
        assert_eq!(returning, Step::Visible(1_168));
    }
}
