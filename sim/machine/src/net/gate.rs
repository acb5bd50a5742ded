//! The disruptions of one client host's traffic, and the count of its responses. They are
//! independent of the links' faults, so healing those does not affect them.

use crate::ids::HostId;
use squall_history::SimTime;
use std::{collections::BTreeMap, time::Duration};

/// A disruption of one host's traffic.
#[derive(Clone, Copy, Debug)]
pub struct CutOff {
    /// The host.
    pub host: HostId,
    /// The only other host that is affected, if not all are.
    pub peer: Option<HostId>,
    /// The effect on the traffic.
    pub kind: CutOffKind,
    /// If true, the disruption begins only when a peer sends data to the host.
    pub awaits_data: bool,
    /// The host's port to which that data must be sent.
    pub port: Option<u16>,
}

/// The effect of a [`CutOff`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutOffKind {
    /// Connections are reset at the start, and new ones are refused. Datagrams are dropped.
    Refuse,
    /// Packets are dropped. Connections with undelivered data are reset at the end.
    Silence,
    /// The segments for the host take this much longer.
    Delay(Duration),
}

impl CutOff {
    /// Returns whether this covers the traffic from `from` to the host `to`.
    pub(super) fn covers_input(&self, from: usize, to: usize) -> bool {
        from != to && self.host.0 == to && self.peer.is_none_or(|it| it.0 == from)
    }

    pub(super) fn covers(&self, a: usize, b: usize) -> bool {
        self.covers_input(a, b) || self.covers_input(b, a)
    }
}

/// A wait for a number of responses to a host's requests.
pub(crate) struct Countdown {
    pub(crate) host: usize,
    pub(crate) target: u64,
    pub(crate) received: u64,
    pub(crate) is_due: bool,
    pub(crate) on_due: Box<dyn FnOnce() + Send>,
}

#[derive(Default)]
pub(crate) struct Gate {
    /// The disruptions, by the numbers that their caller gave them.
    pub(crate) cut_offs: BTreeMap<usize, CutOff>,
    pub(crate) countdown: Option<Countdown>,
}

impl Gate {
    fn active(&self) -> impl Iterator<Item = &CutOff> {
        self.cut_offs.values().filter(|it| !it.awaits_data)
    }

    /// Returns whether a disruption of this kind is active between two hosts.
    #[inline]
    pub(super) fn has(&self, kind: CutOffKind, a: usize, b: usize) -> bool {
        !self.cut_offs.is_empty() && self.active().any(|it| it.kind == kind && it.covers(a, b))
    }

    /// Returns the time at which a segment arrives that would otherwise arrive at `time`.
    #[inline]
    pub(super) fn delay(&self, time: SimTime, from: usize, to: usize) -> SimTime {
        if self.cut_offs.is_empty() {
            return time;
        }
        self.active().fold(time, |time, it| match it.kind {
            CutOffKind::Delay(by) if it.covers_input(from, to) => time + by,
            _ => time,
        })
    }
}
