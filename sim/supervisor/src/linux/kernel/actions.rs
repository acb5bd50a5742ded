//! Signal dispositions, and the choice of the signal that a thread handles next.

use super::{
    signals::{Pending, STOP_SIGNALS, Signal, signal_bit},
    thread::Thread,
};
use crate::{linux::end::End, program::Exit};
use std::collections::BTreeMap;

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

    pub(super) fn terminates(self, signal: i32) -> bool {
        self.handler as usize == libc::SIG_DFL
            && !self.ignores(signal)
            && !STOP_SIGNALS.contains(&signal)
    }

    pub(super) fn ignores(self, signal: i32) -> bool {
        const IGNORED_BY_DEFAULT: [i32; 4] =
            [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
        match self.handler as usize {
            libc::SIG_DFL => IGNORED_BY_DEFAULT.contains(&signal),
            handler => handler == libc::SIG_IGN,
        }
    }
}

/// The signal state that the threads of a process share.
pub(crate) struct Signals {
    /// The dispositions, indexed by signal number.
    pub(super) actions: [Action; 65],
    /// The signals that were sent to the process, and that its first thread could not take.
    pub(crate) pending: Pending,
    /// The id and the overrun count of each timer whose signal has been delivered.
    pub(crate) overruns: BTreeMap<i32, i32>,
    /// The set of signals that other processes or faults have ever sent.
    pub(crate) from_others: u64,
    /// The set of signals whose default action does not apply, because the process has the id 1.
    pub(super) harmless: u64,
}

impl Signals {
    pub(super) fn new() -> Signals {
        Signals {
            actions: [Action::default(); 65],
            pending: Pending::default(),
            overruns: BTreeMap::new(),
            from_others: 0,
            harmless: 0,
        }
    }

    /// Returns the state of a forked process.
    pub(super) fn inherit(&self) -> Signals {
        Signals {
            actions: self.actions,
            ..Signals::new()
        }
    }

    /// Returns the set of signals whose handler is `SIG_IGN`.
    pub(crate) fn ignored(&self) -> u64 {
        (1..=64)
            .filter(|number| self.actions[*number as usize].handler as usize == libc::SIG_IGN)
            .fold(0, |set, number| set | signal_bit(number))
    }

    /// Removes all handlers, as `execve` does. Ignored signals stay ignored.
    pub(crate) fn reset_handlers(&mut self) {
        for action in &mut self.actions {
            if std::mem::take(action).handler as usize == libc::SIG_IGN {
                action.handler = libc::SIG_IGN as u64;
            }
        }
    }

    fn is_fatal(&self, number: i32) -> bool {
        self.actions[number as usize].terminates(number) && self.harmless & signal_bit(number) == 0
    }

    /// Returns whether the signal has no effect unless it is blocked.
    pub(super) fn ignores(&self, number: i32) -> bool {
        let action = self.actions[number as usize];
        action.ignores(number) || (action.terminates(number) && !self.is_fatal(number))
    }

    /// Returns the lowest signal that would end the process if `thread` ran now.
    pub(super) fn fatal_signal(&self, thread: &Thread) -> Result<Option<i32>, End> {
        let pending = thread.pending_signals.set() | self.pending.set();
        if pending == 0 {
            return Ok(None);
        }
        let unblocked = pending & !thread.traced.signal_mask()?;
        Ok((1..=64).find(|number| unblocked & signal_bit(*number) != 0 && self.is_fatal(*number)))
    }

    /// Removes and returns the lowest signal in `set` that is pending for `thread`.
    pub(crate) fn take(&mut self, thread: &mut Thread, set: u64) -> Option<Signal> {
        let signal = thread
            .pending_signals
            .take(set)
            .or_else(|| self.pending.take(set))?;
        if signal.code == libc::SI_TIMER {
            self.overruns
                .insert(signal.fields.source, signal.fields.user_or_overrun);
        }
        Some(signal)
    }

    /// Removes and returns the next signal whose handler `thread` must run. Discards ignored
    /// signals, and ends the process for one that it does not handle.
    pub(crate) fn take_handled(
        &mut self,
        thread: &mut Thread,
    ) -> Result<Option<(Signal, Action)>, End> {
        if thread.pending_signals.set() | self.pending.set() == 0 {
            return Ok(None);
        }
        let mask = match thread.call.as_ref().and_then(|call| call.signal_mask) {
            Some(mask) => mask,
            None => thread.traced.signal_mask()?,
        };
        while let Some(signal) = self.take(thread, !(mask | thread.blocked_by_handlers)) {
            let (number, action) = (signal.number, self.actions[signal.number as usize]);
            match action.handler as usize {
                _ if self.is_fatal(number) => return Err(End::Exited(Exit::Signal(number))),
                // This includes stop signals: a process stops when one is sent, or not at all.
                libc::SIG_DFL | libc::SIG_IGN => {}
                _ => {
                    if action.has_flag(libc::SA_RESETHAND) {
                        self.actions[number as usize] = Action::default();
                    }
                    thread.blocked_by_handlers |= action.mask & !signal_bit(libc::SIGKILL);
                    if !action.has_flag(libc::SA_NODEFER) {
                        thread.blocked_by_handlers |= signal_bit(number);
                    }
                    return Ok(Some((signal, action)));
                }
            }
        }
        Ok(None)
    }
}
