//! Delivers, holds or discards the units that have crossed the network.
//!
//! HTTP/2 stays valid: calls open in order, discarded data is returned to the sender's window, and
//! header blocks lose their compression once one of them is out of order.

use super::unit::{Role, Treatment, Unit};
use crate::{
    ConnectionEnd::{self, Client, Server},
    framing::http2::{HEADER_LEN, RST_STREAM, WINDOW_UPDATE, encode},
};
use squall_history::SimTime;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem::take,
    ops::Range,
};

/// The error with which the proxy resets a call. It leaves the call's outcome unknown.
const INTERNAL_ERROR: u32 = 2;

/// Bytes that did not reach their receiver when they arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diversion {
    /// The sender.
    pub by: ConnectionEnd,
    /// The offsets in the sender's stream.
    pub bytes: Range<u64>,
    /// False when they are first withheld, and true when they are released.
    pub is_delivered: bool,
}

/// The output of a proxy at one moment.
#[derive(Default)]
pub struct Forwarded {
    /// The bytes from the client and from the server.
    pub bytes: [Vec<u8>; 2],
    /// The bytes that were withheld or released.
    pub diversions: Vec<Diversion>,
    /// The time at which the next delayed message is due.
    pub due: Option<SimTime>,
    /// True if the connection must be reset, because it has lost a message.
    pub is_broken: bool,
    /// True if the connection must be reset for the client alone.
    pub resets_client: bool,
}

/// A unit that has arrived.
struct Waiting {
    unit: Unit,
    bytes: Vec<u8>,
    offset: u64,
    since: SimTime,
    is_diverted: bool,
}

/// The units at the start of a queue that have been kept, and the reasons.
#[derive(Default)]
struct Kept {
    len: usize,
    /// The calls of those units.
    calls: BTreeSet<u32>,
    has_opening: bool,
    /// The faults that hold or delay the first unit of a call.
    faults: BTreeSet<usize>,
    /// The end of the shortest delay.
    due: Option<SimTime>,
    /// The number of calls that had been reset before.
    resets: usize,
}

#[derive(Default)]
struct Direction {
    expected: VecDeque<Unit>,
    /// The bytes of the expected units that have arrived, and their offset in the stream.
    arrived: VecDeque<u8>,
    offset: u64,
    waiting: Vec<Waiting>,
    kept: Kept,
    /// The length of the waiting units that have no framing.
    backlog: usize,
    /// The calls that have lost a message, each with the fault.
    lost: BTreeMap<u32, usize>,
    /// The proxy's own frames, which wait for the end of a frame.
    injected: Vec<u8>,
    /// True if the receiver has the start of the first expected unit.
    is_in_frame: bool,
    is_rewriting: bool,
}

impl Direction {
    /// Queues the units that have arrived. Without `is_disturbed`, a part of a frame is enough.
    fn admit(&mut self, now: SimTime, is_disturbed: bool, out: &mut Vec<u8>) {
        while let Some(first) = self
            .expected
            .front_mut()
            .filter(|_| !self.arrived.is_empty())
        {
            let len = first.len.min(self.arrived.len());
            let passes = self.is_in_frame || !is_disturbed;
            if len < first.len && !passes && first.role != Role::Bytes {
                break;
            }
            let unit = Unit {
                len,
                fate: first.fate.take(),
                rewritten: first.rewritten.take(),
                ..*first
            };
            first.len -= len;
            self.is_in_frame = first.len > 0 && first.role != Role::Bytes;
            self.expected.pop_front_if(|it| it.len == 0);
            self.backlog += len * usize::from(!passes && unit.role == Role::Bytes);
            let (bytes, offset) = (&self.arrived.make_contiguous()[..len], self.offset);
            if passes {
                out.extend_from_slice(bytes)
            } else {
                self.waiting.push(Waiting {
                    unit,
                    bytes: bytes.to_vec(),
                    offset,
                    since: now,
                    is_diverted: false,
                })
            }
            self.arrived.drain(..len);
            self.offset += len as u64;
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Decision {
    Deliver,
    Keep,
    Discard,
}

#[derive(Default)]
pub(super) struct Queues {
    directions: [Direction; 2],
    /// True once a message has a fate.
    pub(super) is_disturbed: bool,
    /// The calls that the server does not know, because their first frame was withheld.
    unopened: BTreeSet<u32>,
    /// The disturbed calls that have been reset. Their remaining frames are discarded.
    reset: BTreeSet<u32>,
}

impl Queues {
    pub(super) fn expect(&mut self, by: ConnectionEnd, unit: Unit) {
        self.is_disturbed |= unit.fate.is_some();
        self.directions[by as usize].expected.push_back(unit);
    }

    pub(super) fn arrived(&mut self, by: ConnectionEnd, bytes: &[u8]) {
        self.directions[by as usize].arrived.extend(bytes);
    }

    pub(super) fn is_withholding(&self, by: ConnectionEnd) -> bool {
        let direction = &self.directions[by as usize];
        !direction.waiting.is_empty() || direction.lost.contains_key(&0)
    }

    pub(super) fn backlog(&self, by: ConnectionEnd) -> usize {
        self.directions[by as usize].backlog
    }

    pub(super) fn forward(&mut self, now: SimTime, has_ended: &dyn Fn(usize) -> bool) -> Forwarded {
        let (mut out, resets) = (Forwarded::default(), self.reset.len());
        for by in [Client, Server] {
            self.directions[by as usize].admit(now, self.is_disturbed, &mut out.bytes[by as usize]);
            self.drain(by, now, has_ended, &mut out);
            let lost = &mut self.directions[by as usize].lost;
            for (call, _) in Vec::from_iter(lost.extract_if(.., |_, fault| has_ended(*fault))) {
                match call {
                    0 => out.is_broken = true,
                    call => self.reset_call(call),
                }
            }
        }
        if self.reset.len() > resets {
            self.drain(Client, now, has_ended, &mut out);
            self.drain(Server, now, has_ended, &mut out);
        }
        for (direction, bytes) in self.directions.iter_mut().zip(&mut out.bytes) {
            // Nothing may precede the sender's settings.
            if direction.offset > 0 && !direction.is_in_frame {
                bytes.append(&mut direction.injected);
            }
        }
        out
    }

    fn reset_call(&mut self, call: u32) {
        let frame = encode(RST_STREAM, 0, call, &INTERNAL_ERROR.to_be_bytes());
        if self.reset.insert(call) {
            self.directions[Server as usize].injected.extend(&frame);
            if !self.unopened.contains(&call) {
                self.directions[Client as usize].injected.extend(&frame);
            }
        }
    }

    /// Decides on each waiting unit, in order. Those that were kept are passed over while the reasons last.
    fn drain(
        &mut self,
        by: ConnectionEnd,
        now: SimTime,
        has_ended: &dyn Fn(usize) -> bool,
        out: &mut Forwarded,
    ) {
        let mut kept = take(&mut self.directions[by as usize].kept);
        if kept.resets != self.reset.len()
            || kept.due.is_some_and(|due| due <= now)
            || kept.faults.iter().any(|it| has_ended(*it))
        {
            kept = Kept {
                resets: self.reset.len(),
                ..Kept::default()
            };
        }
        for mut it in self.directions[by as usize].waiting.split_off(kept.len) {
            let Unit {
                call, role, fate, ..
            } = it.unit;
            let lost = &mut self.directions[by as usize].lost;
            let is_open = !self.unopened.contains(&call);
            let decision = match (role, fate.map(|it| (it.treatment, it.fault))) {
                (Role::Control, _) => Decision::Deliver,
                _ if self.reset.contains(&call) => Decision::Discard,
                (Role::Upkeep, _) if is_open => Decision::Deliver,
                // The client may now open another stream, so the server must close this one.
                (Role::Reset, _) if is_open && by == Client => Decision::Deliver,
                _ if kept.calls.contains(&call) => Decision::Keep,
                (Role::Opening, _) if kept.has_opening => Decision::Keep,
                // This includes a server's reset, whose `NO_ERROR` would report success.
                _ if lost.contains_key(&call) => Decision::Discard,
                (Role::Reset, _) if is_open => Decision::Deliver,
                (_, Some((Treatment::Drop, fault))) => {
                    lost.insert(call, fault);
                    Decision::Discard
                }
                (_, Some((Treatment::Hold, fault))) if !has_ended(fault) => {
                    kept.faults.insert(fault);
                    Decision::Keep
                }
                (_, Some((Treatment::Delay(by), fault)))
                    if now < it.since + by && !has_ended(fault) =>
                {
                    kept.faults.insert(fault);
                    kept.due = kept.due.into_iter().chain([it.since + by]).min();
                    Decision::Keep
                }
                _ => Decision::Deliver,
            };
            let is_delivered = decision == Decision::Deliver;
            if std::mem::replace(&mut it.is_diverted, true) == is_delivered {
                let bytes = it.offset..it.offset + it.unit.len as u64;
                out.diversions.push(Diversion {
                    by,
                    bytes,
                    is_delivered,
                });
            }
            self.track(by, &it.unit, decision);
            if decision == Decision::Keep {
                kept.calls.insert(call);
                kept.has_opening |= role == Role::Opening;
                kept.len += 1;
            } else if role == Role::Bytes {
                self.directions[by as usize].backlog -= it.unit.len;
            }
            self.apply(by, it, decision, &mut out.bytes[by as usize]);
        }
        out.due = out.due.into_iter().chain(kept.due).min();
        self.directions[by as usize].kept = kept;
    }

    /// Updates the state of the unit's call, and of the compression of headers.
    fn track(&mut self, by: ConnectionEnd, unit: &Unit, decision: Decision) {
        let (call, is_delivered) = (unit.call, decision == Decision::Deliver);
        let affects = |it: &Direction| {
            it.lost.contains_key(&call) || it.waiting.iter().any(|it| it.unit.call == call)
        };
        match unit.role {
            Role::Opening if is_delivered => _ = self.unopened.remove(&call),
            Role::Opening => _ = self.unopened.insert(call),
            // The client still needs the proxy's own reset.
            Role::Reset if by == Server && decision == Decision::Discard => {}
            Role::Reset if decision != Decision::Keep && self.directions.iter().any(affects) => {
                _ = self.reset.insert(call)
            }
            _ => {}
        }
        self.directions[by as usize].is_rewriting |=
            !is_delivered && matches!(unit.role, Role::Opening | Role::Headers);
    }

    fn apply(&mut self, by: ConnectionEnd, it: Waiting, decision: Decision, out: &mut Vec<u8>) {
        let (direction, is_data) = (
            &mut self.directions[by as usize],
            it.unit.role == Role::Data,
        );
        let rewritten = it
            .unit
            .rewritten
            .as_ref()
            .filter(|_| is_data || direction.is_rewriting);
        let bytes = rewritten.unwrap_or(&it.bytes);
        match decision {
            Decision::Deliver => out.extend(bytes),
            Decision::Keep => direction.waiting.push(it),
            Decision::Discard if is_data && bytes.len() > HEADER_LEN => {
                let refund = ((bytes.len() - HEADER_LEN) as u32).to_be_bytes();
                self.directions[by.other() as usize].injected.extend(encode(
                    WINDOW_UPDATE,
                    0,
                    0,
                    &refund,
                ));
            }
            Decision::Discard => {}
        }
    }
}
