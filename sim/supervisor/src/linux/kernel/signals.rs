//! Signals and their queues.
//!
//! A signal stays pending here until a thread that does not block it is about to run. Only then is
//! the real signal sent, so the kernel builds the handler's frame at a repeatable point.

use crate::linux::{
    abi::{Packed, pack},
    credentials::Sender,
    sys::trace::{SignalFields, SignalInfo},
    tracee::FIRST_REALTIME_SIGNAL,
};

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
    pub(crate) fields: SignalFields,
    /// True if the signal was sent to a whole process, so that any of its threads may handle it.
    pub(crate) is_for_process: bool,
}

impl Signal {
    pub(crate) fn new(number: i32, code: i32) -> Signal {
        Signal {
            number,
            code,
            fields: SignalFields::default(),
            is_for_process: false,
        }
    }

    pub(crate) fn from_process(number: i32, code: i32, sender: Sender) -> Signal {
        let mut signal = Signal::new(number, code);
        (signal.fields.source, signal.fields.user_or_overrun) =
            (sender.pid as i32, sender.user as i32);
        signal
    }

    pub(crate) fn info(self) -> SignalInfo {
        SignalInfo {
            number: self.number,
            code: self.code,
            fields: self.fields,
            ..SignalInfo::default()
        }
    }

    /// Returns the bytes of the `siginfo_t`.
    pub(crate) fn packed(self) -> Packed<SignalInfo> {
        pack!(SignalInfo {
            number: self.number,
            code: self.code,
            fields: pack!(SignalFields {
                source: self.fields.source,
                user_or_overrun: self.fields.user_or_overrun,
                value: self.fields.value,
                times: self.fields.times
            })
        })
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
            (other.code, other.fields.source) == (libc::SI_TIMER, signal.fields.source)
        };
        if signal.code == libc::SI_TIMER
            && let Some(other) = self.0.iter_mut().find(is_same_timer)
        {
            let overrun = &mut other.fields.user_or_overrun;
            *overrun = overrun.saturating_add(signal.fields.user_or_overrun.saturating_add(1));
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
    pub(super) fn take(&mut self, set: u64) -> Option<Signal> {
        let lowest = (self.set() & set).trailing_zeros() as i32 + 1;
        let index = self.0.iter().position(|signal| signal.number == lowest)?;
        Some(self.0.remove(index))
    }

    /// Moves the signals in `set` that were sent to the whole process to `shared`. Returns whether
    /// there were any.
    pub(super) fn hand_over(&mut self, set: u64, shared: &mut Pending) -> bool {
        let (moved, kept): (Vec<Signal>, _) = (self.0.iter())
            .partition(|signal| signal.is_for_process && set & signal_bit(signal.number) != 0);
        self.0 = kept;
        for signal in &moved {
            shared.add(*signal);
        }
        !moved.is_empty()
    }

    pub(super) fn discard(&mut self, number: i32) {
        self.0.retain(|signal| signal.number != number);
    }
}
