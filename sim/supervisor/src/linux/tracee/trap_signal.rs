//! Undoes the effects of a breakpoint on a program's signals.
//!
//! If `SIGTRAP` is ignored or blocked when a thread hits a breakpoint, the kernel unblocks it and
//! restores its default action. It is really blocked only while a signal handler runs.

use super::{inject, thread::TracedThread};
use crate::linux::{end::End, sys::pages::SharedPages};
use syscalls::Sysno;

const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

const TRAP: u64 = bit(libc::SIGTRAP);

/// The kernel's `sigaction`: the handler, the flags, the restorer and the mask.
type Action = [u64; 4];

/// The handling of `SIGTRAP` that a process has requested.
#[derive(Clone, Copy, Default)]
pub(crate) struct TrapSignal {
    action: Action,
    /// The other signals that are blocked by every handler that blocks `SIGTRAP` and `SIGSEGV`.
    /// Only a handler can block the latter, so a thread that blocks all these is in such a handler.
    blocked_with: Option<u64>,
}

impl TrapSignal {
    /// Returns the state of a new program that ignores the set of signals `ignored`.
    pub(super) fn at_start(ignored: u64) -> TrapSignal {
        let handler = match ignored & TRAP {
            0 => libc::SIG_DFL,
            _ => libc::SIG_IGN,
        };
        TrapSignal {
            action: [handler as u64, 0, 0, 0],
            blocked_with: None,
        }
    }

    /// Notes that the process has set the action of `signal`.
    pub(crate) fn note_action(&mut self, signal: i32, action: Action) {
        let ([.., mask], both) = (action, TRAP | bit(libc::SIGSEGV));
        if signal == libc::SIGTRAP {
            self.action = action;
        }
        if mask & both == both {
            let others = mask & !(TRAP | bit(libc::SIGKILL) | bit(libc::SIGSTOP));
            self.blocked_with = Some(self.blocked_with.unwrap_or(others) & others);
        }
    }

    /// Restores the mask and the action for a thread that has just hit a breakpoint.
    pub(super) fn restore(self, thread: &TracedThread, pages: &SharedPages) -> Result<(), End> {
        let mut was_blocked = false;
        if let Some(others) = self.blocked_with {
            let mask = thread.real_signal_mask()?;
            was_blocked = mask & others == others;
            if was_blocked {
                thread.set_real_signal_mask(mask | TRAP)?;
            }
        }
        let handler = self.action[0] as usize;
        if handler == libc::SIG_IGN || was_blocked && handler != libc::SIG_DFL {
            let bytes = self.action.map(u64::to_le_bytes);
            let called = pages.lend(bytes.as_flattened(), |action| {
                let args = [libc::SIGTRAP as u64, action, 0, size_of::<u64>() as u64];
                inject::call(thread.tid, Sysno::rt_sigaction, &args)
            });
            called.map_err(End::failed("restore a signal's action"))??;
            thread.store_registers()?;
        }
        Ok(())
    }
}
