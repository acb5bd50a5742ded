//! The machine's event queue. Events are ordered by time and sequence number, and can be cancelled.
//!
//! ```text
//! push(at, event) ──► [ (t1,s1) (t1,s2) (t5,s3) ... ] ──► pump task
//! ```
//!
//! The pump task sleeps on a single madsim timer, which it resets to the next event, so time jumps
//! from event to event. Events are handled in that task, never in a timer's waker.

use crate::ids::{ConnId, TimerId};
use squall_effect::PowerLoss;
use squall_history::SimTime;
use std::{cmp::Reverse, collections::BinaryHeap, task::Waker};

/// The position of an event in the queue. Keys are ordered by time, then by insertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key(u128);

impl Key {
    /// The number of bits of a key that hold the slot index. The time fills the upper half of a
    /// key, and the sequence number and the slot share the lower half, so that comparing keys needs
    /// no branch.
    const SLOT_BITS: u32 = 24;

    fn new(at: SimTime, sequence: u64, slot: usize) -> Key {
        assert!(
            slot >> Key::SLOT_BITS == 0 && sequence >> (64 - Key::SLOT_BITS) == 0,
            "the event queue overflowed: {sequence} events were scheduled, and {slot} are pending"
        );
        Key(u128::from(at.0) << 64 | u128::from(sequence << Key::SLOT_BITS | slot as u64))
    }

    fn at(self) -> SimTime {
        SimTime((self.0 >> 64) as u64)
    }

    fn sequence(self) -> u64 {
        self.0 as u64 >> Key::SLOT_BITS
    }

    /// Returns the index of the event's slot. The slot may have been reused, so compare the
    /// sequence number too.
    fn slot(self) -> usize {
        self.0 as usize % (1 << Key::SLOT_BITS)
    }

    /// Returns whether the event has neither fired nor been cancelled.
    fn is_pending(self, slots: &[Slot]) -> bool {
        matches!(slots[self.slot()], Some((sequence, _)) if sequence == self.sequence())
    }
}

/// An event in the machine's queue. In the variants for connections, `end` is 0 for the side that
/// connected and 1 for the side that accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerEvent {
    /// A timer on a node's own clock is due.
    Timer(TimerId),
    /// Segments sent by `end` reach the other end's host.
    Arrival { conn: ConnId, end: usize },
    /// The connection's side `end` retransmits the segments that were not delivered.
    Retransmit { conn: ConnId, end: usize },
    /// The connection's side `end` probes for an acknowledgement that was lost.
    AckProbe { conn: ConnId, end: usize },
    /// The keepalive timer of `end` is due.
    Keepalive { conn: ConnId, end: usize },
    /// The data that `end` holds back to fill a packet has waited long enough.
    Uncork { conn: ConnId, end: usize },
    /// A message that a fault has delayed is due.
    Forward { conn: ConnId },
    /// A listener stops waiting for the first data of a connection.
    Admit { conn: ConnId },
    /// A reset reaches `end`'s host.
    Reset { conn: ConnId, end: usize },
    /// A SYN reaches its target.
    Syn { conn: ConnId },
    /// The response to a SYN reaches the connecting host.
    SynResponse { conn: ConnId, accepted: bool },
    /// A SYN that got no response is resent.
    SynRetry { conn: ConnId },
    /// A UDP datagram, or the report of a closed port, reaches the end of its link.
    Datagram { id: u64 },
    /// A disk finished a sync.
    Synced { host: usize, ticket: u64 },
    /// A process dies, because it panicked, exited, received a signal or hit a fatal failpoint.
    Crash {
        host: usize,
        incarnation: u32,
        power_loss: Option<PowerLoss>,
    },
}

/// A pending event and its sequence number, or `None` if the slot is free.
type Slot = Option<(u64, TimerEvent)>;

/// The number of keys up to which removing the cancelled ones is not worth a pass over the heap.
const SMALL_HEAP: usize = 64;

#[derive(Default)]
pub(crate) struct Queue {
    /// The keys, earliest first. A cancelled event's key stays here until it reaches the front, or
    /// until such keys outnumber the others.
    order: BinaryHeap<Reverse<Key>>,
    slots: Vec<Slot>,
    free: Vec<usize>,
    next: u64,
    /// The time of the latest [`Queue::pop`].
    now: SimTime,
    /// The key of the latest event that fired.
    last_fired: Option<Key>,
    /// The time at which the task that handles events will next wake up, if its timer is set.
    armed: Option<SimTime>,
    pump: Option<Waker>,
}

impl Queue {
    #[inline(always)]
    pub(crate) fn push(&mut self, at: SimTime, event: TimerEvent) -> Key {
        assert!(
            at >= self.now,
            "{event:?} is scheduled for {at}, but the simulated time is already {}",
            self.now
        );
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        let key = Key::new(at, self.next, slot);
        self.next += 1;
        self.slots[slot] = Some((key.sequence(), event));
        self.order.push(Reverse(key));
        if self.armed.is_none_or(|armed| at < armed)
            && let Some(pump) = self.pump.take()
        {
            pump.wake();
        }
        key
    }

    /// Cancels an event. Returns false if it has already fired or been cancelled.
    pub(crate) fn cancel(&mut self, key: Key) -> bool {
        let was_pending = self.take(key).is_some();
        // Most timers are timeouts, which are cancelled seconds before they would reach the front.
        let pending = self.slots.len() - self.free.len();
        if self.order.len() > SMALL_HEAP.max(2 * pending) {
            self.order
                .retain(|Reverse(key)| key.is_pending(&self.slots));
        }
        was_pending
    }

    #[inline(always)]
    fn take(&mut self, key: Key) -> Option<TimerEvent> {
        let (_, event) =
            self.slots[key.slot()].take_if(|(sequence, _)| *sequence == key.sequence())?;
        self.free.push(key.slot());
        Some(event)
    }

    /// Removes and returns the earliest event that is due at `now`.
    #[inline(always)]
    pub(crate) fn pop(&mut self, now: SimTime) -> Option<TimerEvent> {
        assert!(
            now >= self.now,
            "simulated time went back from {} to {now}",
            self.now
        );
        self.now = now;
        let key = self.first().filter(|key| key.at() <= now)?;
        let previous = self.last_fired.replace(key);
        assert!(
            previous < Some(key),
            "events fired out of order: event {} was due at {}, but fired after one due at {:?}",
            key.sequence(),
            key.at(),
            previous.map(Key::at)
        );
        self.order.pop();
        self.take(key)
    }

    /// Asserts that every slot is either free or holds an event that is still in the heap.
    pub(crate) fn audit(&self) {
        let is_pending = |Reverse(key): &&Reverse<Key>| key.is_pending(&self.slots);
        let pending = self.order.iter().filter(is_pending).count();
        let (free, slots) = (self.free.len(), self.slots.len());
        assert!(
            pending + free == slots,
            "the event queue has {slots} slots, but {pending} pending events and {free} free slots"
        );
    }

    /// Returns the key of the earliest event, discarding the keys of cancelled ones.
    #[inline(always)]
    fn first(&mut self) -> Option<Key> {
        loop {
            let Reverse(key) = *self.order.peek()?;
            if key.is_pending(&self.slots) {
                return Some(key);
            }
            self.order.pop();
        }
    }

    /// Returns the new wake-up time for the task that handles events, or `None` if that task's
    /// timer need not change.
    #[inline]
    pub(crate) fn rearm(&mut self, now: SimTime, pump: &Waker) -> Option<SimTime> {
        self.pump.get_or_insert_with(|| pump.clone());
        let next = self.next_time();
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

    /// Returns the time of the earliest event.
    pub(crate) fn next_time(&mut self) -> Option<SimTime> {
        self.first().map(Key::at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pops_events_by_time_then_insertion_order() {
        let mut queue = Queue::default();
        let event = |host| TimerEvent::Crash {
            host,
            incarnation: 1,
            power_loss: None,
        };
        queue.push(SimTime(5), event(1));
        let cancelled = queue.push(SimTime(3), event(2));
        queue.push(SimTime(3), event(3));
        assert!(queue.cancel(cancelled) && !queue.cancel(cancelled));
        assert_eq!(queue.pop(SimTime(2)), None);
        assert_eq!(queue.pop(SimTime(9)), Some(event(3)));
        assert_eq!(queue.pop(SimTime(9)), Some(event(1)));
        assert_eq!(queue.pop(SimTime(9)), None);
    }

    #[test]
    fn discards_cancelled_keys_and_keeps_the_order_of_the_others() {
        let mut queue = Queue::default();
        let mut kept = Vec::new();
        for id in 0..5000u64 {
            let at = SimTime(id * 7919 % 101);
            let key = queue.push(at, TimerEvent::Datagram { id });
            if id.is_multiple_of(50) {
                kept.push((at, id));
            } else {
                assert!(queue.cancel(key));
                assert!(queue.order.len() <= SMALL_HEAP.max(2 * kept.len()));
            }
        }
        queue.audit();
        kept.sort();
        for (at, id) in kept {
            assert_eq!(queue.pop(at), Some(TimerEvent::Datagram { id }));
        }
        assert_eq!(queue.next_time(), None);
    }

    #[test]
    fn cancelled_key_does_not_match_reused_slot() {
        let mut queue = Queue::default();
        let event = |host| TimerEvent::Crash {
            host,
            incarnation: 1,
            power_loss: None,
        };
        let cancelled = queue.push(SimTime(3), event(1));
        assert!(queue.cancel(cancelled));
        let next = queue.push(SimTime(7), event(2));
        assert_eq!(
            (
                cancelled.slot(),
                queue.cancel(cancelled),
                queue.pop(SimTime(5))
            ),
            (next.slot(), false, None)
        );
        assert_eq!(queue.pop(SimTime(7)), Some(event(2)));
        assert!(!queue.cancel(next));
    }
}
