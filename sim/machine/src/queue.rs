//! The one event queue: ordered by (time, sequence), cancellable, driven by one task.
//!
//! ```text
//!   push(at, due) ──► [ (t1,s1) (t1,s2) (t5,s3) ... ] ──► pump: one madsim Sleep, re-armed with reset()
//! ```
//!
//! Time jumps from event to event; nothing polls on a tick. The work is done in the pump's task,
//! never in a timer's waker.

use crate::ids::{ConnId, TimerId};
use squall_effect::PowerLoss;
use squall_history::SimTime;
use std::{cmp::Reverse, collections::BinaryHeap, task::Waker};

/// Where an event stands in the queue: by its moment, then in the order of their making.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key(u128);

impl Key {
    /// The moment is the upper half; the sequence and the slot share the lower one. So keys are compared without a branch.
    const SLOT_BITS: u32 = 24;

    fn new(at: SimTime, sequence: u64, slot: usize) -> Key {
        assert!(
            slot >> Key::SLOT_BITS == 0 && sequence >> (64 - Key::SLOT_BITS) == 0,
            "too many events: {sequence}, {slot} at once"
        );
        Key(u128::from(at.0) << 64 | u128::from(sequence << Key::SLOT_BITS | slot as u64))
    }

    fn at(self) -> SimTime {
        SimTime((self.0 >> 64) as u64)
    }

    fn sequence(self) -> u64 {
        self.0 as u64 >> Key::SLOT_BITS
    }

    /// Which slot has the event, as long as it is of this sequence.
    fn slot(self) -> usize {
        self.0 as usize % (1 << Key::SLOT_BITS)
    }
}

/// What is due. An end of a connection is 0 (it connected) or 1 (it accepted).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerEvent {
    /// A node-local timer.
    Timer(TimerId),
    /// Segments sent by `end` reach the other end's host.
    Arrival { conn: ConnId, end: usize },
    /// `end` retransmits what was not delivered.
    Retransmit { conn: ConnId, end: usize },
    /// `end` asks again for an acknowledgement that was lost.
    AckProbe { conn: ConnId, end: usize },
    /// The keepalive timer of `end` is due.
    Keepalive { conn: ConnId, end: usize },
    /// A reset reaches `end`'s host.
    Reset { conn: ConnId, end: usize },
    /// A SYN reaches its target.
    Syn { conn: ConnId },
    /// The answer to a SYN reaches the connecting host.
    SynAnswer { conn: ConnId, accepted: bool },
    /// A SYN that was not answered is sent again.
    SynRetry { conn: ConnId },
    /// A disk finished a sync.
    Synced { host: usize, ticket: u64 },
    /// A process panicked, ended, or came to where it is to die: it dies now.
    Crash {
        host: usize,
        incarnation: u32,
        power_loss: Option<PowerLoss>,
    },
}

#[derive(Default)]
pub(crate) struct Queue {
    /// The place of one that was taken back stays until its turn comes.
    order: BinaryHeap<Reverse<Key>>,
    slots: Vec<Option<(u64, TimerEvent)>>,
    free: Vec<usize>,
    next: u64,
    /// The time that the pump's timer is set to; `SimTime::MAX` when it is not.
    armed: Option<SimTime>,
    pump: Option<Waker>,
}

impl Queue {
    pub(crate) fn push(&mut self, at: SimTime, due: TimerEvent) -> Key {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        let key = Key::new(at, self.next, slot);
        self.next += 1;
        self.slots[slot] = Some((key.sequence(), due));
        self.order.push(Reverse(key));
        if self.armed.is_none_or(|armed| at < armed)
            && let Some(pump) = self.pump.take()
        {
            pump.wake();
        }
        key
    }

    /// Takes an event back. False when it has happened already.
    pub(crate) fn cancel(&mut self, key: Key) -> bool {
        self.take(key).is_some()
    }

    fn take(&mut self, key: Key) -> Option<TimerEvent> {
        let (_, due) =
            self.slots[key.slot()].take_if(|(sequence, _)| *sequence == key.sequence())?;
        self.free.push(key.slot());
        Some(due)
    }

    /// The next event that is due at `now`.
    pub(crate) fn pop(&mut self, now: SimTime) -> Option<TimerEvent> {
        let key = self.first().filter(|key| key.at() <= now)?;
        self.order.pop();
        self.take(key)
    }

    /// The place of the next event.
    fn first(&mut self) -> Option<Key> {
        loop {
            let Reverse(key) = *self.order.peek()?;
            if matches!(self.slots[key.slot()], Some((sequence, _)) if sequence == key.sequence()) {
                return Some(key);
            }
            self.order.pop();
        }
    }

    /// When the pump must run next, if its timer is not set to that or an earlier moment already.
    #[inline]
    pub(crate) fn rearm(&mut self, now: SimTime, pump: &Waker) -> Option<SimTime> {
        self.pump.get_or_insert_with(|| pump.clone());
        let next = self.first().map(|key| key.at());
        if self.armed.is_some_and(|armed| armed <= now) {
            self.armed = None;
        }
        match (next, self.armed) {
            (Some(next), armed) if armed.is_none_or(|armed| next < armed) => {
                self.armed = Some(next);
                Some(next)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_in_order_of_time_then_of_their_making() {
        let mut queue = Queue::default();
        let due = |host| TimerEvent::Crash {
            host,
            incarnation: 1,
            power_loss: None,
        };
        queue.push(SimTime(5), due(1));
        let gone = queue.push(SimTime(3), due(2));
        queue.push(SimTime(3), due(3));
        assert!(queue.cancel(gone) && !queue.cancel(gone));
        assert_eq!(queue.pop(SimTime(2)), None);
        assert_eq!(queue.pop(SimTime(9)), Some(due(3)));
        assert_eq!(queue.pop(SimTime(9)), Some(due(1)));
        assert_eq!(queue.pop(SimTime(9)), None);
    }

    #[test]
    fn whoever_was_taken_back_is_not_mistaken_for_the_next_in_its_slot() {
        let mut queue = Queue::default();
        let due = |host| TimerEvent::Crash {
            host,
            incarnation: 1,
            power_loss: None,
        };
        let gone = queue.push(SimTime(3), due(1));
        assert!(queue.cancel(gone));
        let next = queue.push(SimTime(7), due(2));
        assert_eq!(
            (gone.slot(), queue.cancel(gone), queue.pop(SimTime(5))),
            (next.slot(), false, None)
        );
        assert_eq!(queue.pop(SimTime(7)), Some(due(2)));
        assert!(!queue.cancel(next));
    }
}
