//! Signal dispositions and pending signals.
//!
//! A signal stays pending here until a thread that does not block it is about to run. Only then is
//! the real signal sent, so the kernel builds the handler's frame at a repeatable point.

use super::thread::Thread;
use crate::{linux::end::End, program::Exit};

/// Returns the bit of `signal` in a signal set.
pub(crate) fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The disposition of a signal, from `sigaction`.
#[derive(Clone, Copy, Default)]
pub(crate) struct Action {
    pub(crate) handler: u64,
    pub(crate) flags: u64,
    /// The signals that are blocked while the handler runs.
    pub(crate) mask: u64,
}

impl Action {
    pub(crate) fn has_flag(self, flag: i32) -> bool {
        self.flags & u64::from(flag as u32) != 0
    }

    fn ignores(self, signal: i32) -> bool {
        const IGNORED_BY_DEFAULT: [i32; 4] =
            [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
        match self.handler as usize {
            libc::SIG_DFL => IGNORED_BY_DEFAULT.contains(&signal),
            handler => handler == libc::SIG_IGN,
        }
    }
}

pub(crate) struct Signals {
    /// The dispositions, indexed by signal number.
    actions: [Action; 65],
    /// The signals that were sent to the process while its first thread blocked them.
    pub(crate) pending: u64,
}

impl Signals {
    pub(super) fn new() -> Signals {
        Signals {
            actions: [Action::default(); 65],
            pending: 0,
        }
    }

    /// Sets the disposition of `signal`. Ignoring a signal discards it wherever it is pending.
    pub(crate) fn set_action(&mut self, threads: &mut [Thread], signal: i32, action: Action) {
        self.actions[signal as usize] = action;
        if action.ignores(signal) {
            self.pending &= !signal_bit(signal);
            for thread in threads {
                thread.pending_signals &= !signal_bit(signal);
            }
        }
    }

    /// Sends a signal to the process. As on Linux, the main thread gets it if it can.
    pub(crate) fn send(&mut self, threads: &mut [Thread], signal: i32) -> Result<(), End> {
        if threads[0].traced.signal_mask()? & signal_bit(signal) == 0 {
            threads[0].pending_signals |= signal_bit(signal);
            threads[0].wake_for_signal();
        } else {
            self.pending |= signal_bit(signal);
            threads.iter_mut().for_each(Thread::wake_for_signal);
        }
        Ok(())
    }

    /// Removes and returns the lowest signal in `set` that is pending for `thread`.
    pub(crate) fn take(&mut self, thread: &mut Thread, set: u64) -> Option<i32> {
        let mut candidates = [&mut thread.pending_signals, &mut self.pending].into_iter();
        let pending = candidates.find(|pending| **pending & set != 0)?;
        let signal = (*pending & set).trailing_zeros() as i32 + 1;
        *pending &= !signal_bit(signal);
        Some(signal)
    }

    /// Removes and returns the next signal whose handler `thread` must run. Discards ignored
    /// signals, and ends the program for one that it does not handle.
    pub(crate) fn take_handled(
        &mut self,
        thread: &mut Thread,
    ) -> Result<Option<(i32, Action)>, End> {
        if thread.pending_signals | self.pending == 0 {
            return Ok(None);
        }
        let mask = match thread.call.as_ref().and_then(|call| call.signal_mask) {
            Some(mask) => mask,
            None => thread.traced.signal_mask()?,
        };
        while let Some(signal) = self.take(thread, !(mask | thread.blocked_by_handlers)) {
            let action = self.actions[signal as usize];
            match (action.handler as usize, signal) {
                _ if action.ignores(signal) => {}
                (libc::SIG_DFL, libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU) => {
                    let reason = format!("the program stopped itself with signal {signal}");
                    return Err(End::Unsupported(reason));
                }
                (libc::SIG_DFL, _) => return Err(End::Exited(Exit::Signal(signal))),
                _ => {
                    if action.has_flag(libc::SA_RESETHAND) {
                        self.actions[signal as usize] = Action::default();
                    }
                    thread.blocked_by_handlers |= action.mask & !signal_bit(libc::SIGKILL);
                    if !action.has_flag(libc::SA_NODEFER) {
                        thread.blocked_by_handlers |= signal_bit(signal);
                    }
                    return Ok(Some((signal, action)));
                }
            }
        }
        Ok(None)
    }
}
