//! Signal dispositions and pending signals.
//!
//! A signal stays pending here until a thread that does not block it is about to run. Only then is
//! the real signal sent, so the kernel builds the handler's frame at a repeatable point.

use super::thread::Thread;
use crate::{
    linux::{
        end::End,
        sys::trace::SignalInfo,
        tracee::{FIRST_REALTIME_SIGNAL, USER_ID},
    },
    program::Exit,
};
use std::collections::BTreeMap;

/// The most signals that can be queued for a process or a thread.
const QUEUE_MAX: usize = 4_096;

/// The signals that stop a process by default.
pub(super) const STOP_SIGNALS: [i32; 4] =
    [libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU];

/// Returns the bit of `signal` in a signal set.
pub(crate) fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// A signal and its origin.
#[derive(Clone, Copy)]
pub(crate) struct Signal {
    pub(crate) number: i32,
    /// The `si_code`, which determines the meaning of `fields`.
    pub(crate) code: i32,
    /// The start of the union in `siginfo_t`.
    pub(crate) fields: [i32; 8],
}

impl Signal {
    pub(crate) fn new(number: i32, code: i32) -> Signal {
        Signal {
            number,
            code,
            fields: [0; 8],
        }
    }

    pub(crate) fn from_process(number: i32, code: i32, pid: u32) -> Signal {
        let mut signal = Signal::new(number, code);
        (signal.fields[0], signal.fields[1]) = (pid as i32, USER_ID as i32);
        signal
    }

    pub(crate) fn info(self) -> SignalInfo {
        let mut info = [0; 32];
        (info[0], info[2]) = (self.number, self.code);
        info[4..12].copy_from_slice(&self.fields);
        info
    }

    /// Returns the bytes of the `siginfo_t`.
    pub(crate) fn to_bytes(self) -> Vec<u8> {
        self.info().map(i32::to_le_bytes).as_flattened().to_vec()
    }
}

/// Signals that have been sent and not yet delivered, oldest first.
#[derive(Default)]
pub(crate) struct Pending(Vec<Signal>);

impl Pending {
    /// Returns the signals as a set.
    pub(crate) fn set(&self) -> u64 {
        self.0
            .iter()
            .fold(0, |set, signal| set | signal_bit(signal.number))
    }

    /// Adds a signal, unless it merges with one that is pending. Returns false if the queue is full.
    pub(super) fn add(&mut self, signal: Signal) -> bool {
        let is_same_timer = |other: &&mut Signal| {
            (other.code, other.fields[0]) == (libc::SI_TIMER, signal.fields[0])
        };
        if signal.code == libc::SI_TIMER
            && let Some(other) = self.0.iter_mut().find(is_same_timer)
        {
            // The second field counts the expirations that had no signal of their own.
            other.fields[1] = other.fields[1]
                .saturating_add(signal.fields[1])
                .saturating_add(1);
        } else if signal.number >= FIRST_REALTIME_SIGNAL && self.0.len() >= QUEUE_MAX {
            return false;
        } else if signal.number >= FIRST_REALTIME_SIGNAL
            || self.set() & signal_bit(signal.number) == 0
        {
            self.0.push(signal);
        }
        true
    }

    /// Removes and returns the oldest instance of the lowest signal in `set`.
    fn take(&mut self, set: u64) -> Option<Signal> {
        let lowest = (self.set() & set).trailing_zeros() as i32 + 1;
        let index = self.0.iter().position(|signal| signal.number == lowest)?;
        Some(self.0.remove(index))
    }

    pub(super) fn discard(&mut self, number: i32) {
        self.0.retain(|signal| signal.number != number);
    }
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
    /// The signals that were sent to the process while its first thread blocked them.
    pub(crate) pending: Pending,
    /// The id and the overrun count of each timer whose signal has been delivered.
    pub(crate) overruns: BTreeMap<i32, i32>,
}

impl Signals {
    pub(super) fn new() -> Signals {
        Signals {
            actions: [Action::default(); 65],
            pending: Pending::default(),
            overruns: BTreeMap::new(),
        }
    }

    /// Returns the state of a forked process.
    pub(super) fn inherit(&self) -> Signals {
        Signals {
            actions: self.actions,
            ..Signals::new()
        }
    }

    /// Removes all handlers, as `execve` does. Returns the set of signals that stay ignored.
    pub(crate) fn reset_handlers(&mut self) -> u64 {
        let mut ignored = 0;
        for (number, action) in (0..).zip(&mut self.actions) {
            if std::mem::take(action).handler as usize == libc::SIG_IGN {
                action.handler = libc::SIG_IGN as u64;
                ignored |= signal_bit(number);
            }
        }
        ignored
    }

    /// Removes and returns the lowest signal in `set` that is pending for `thread`.
    pub(crate) fn take(&mut self, thread: &mut Thread, set: u64) -> Option<Signal> {
        let signal = thread
            .pending_signals
            .take(set)
            .or_else(|| self.pending.take(set))?;
        if signal.code == libc::SI_TIMER {
            self.overruns.insert(signal.fields[0], signal.fields[1]);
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
                _ if action.terminates(number) => return Err(End::Exited(Exit::Signal(number))),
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
