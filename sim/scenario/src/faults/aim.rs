//! The part that a kind of fault plays in the sequences of an aimed swarm.

use crate::target::Target;
use squall_history::Event::{self, *};

/// A fault kind's use in aimed swarms. Likelier or more interesting events are listed repeatedly.
#[derive(Clone, Copy)]
pub(crate) struct Aim {
    /// The kind's relative frequency at the start, in the middle and at the end of a sequence. A sequence
    /// tends to start with an outage, and to end with a crash, which reveals what was not saved.
    pub(crate) weights: [u64; 3],
    /// The events that are likely to follow the fault.
    causes: &'static [Event],
    /// The further events that are likely if its target is the leader.
    on_leader: &'static [Event],
    /// Whether the target must be some of the nodes, rather than all of them or a client.
    pub(crate) needs_subset: bool,
    /// Whether each occurrence makes the run more expensive.
    pub(crate) is_costly: bool,
}

impl Aim {
    /// A fault that causes no particular event.
    pub(super) const PLAIN: Aim = Aim::causing(&[]);
    /// A fault that ends a process, which then restarts.
    pub(super) const CRASH: Aim = Aim::deposing(&[NodeRestarted, NodeRestarted, SnapshotInstalled]);
    /// A fault after which a node restarts with data missing.
    pub(super) const DATA_LOSS: Aim = Aim::causing(&[NodeRestarted, SnapshotInstalled]);
    /// A fault that cuts a running node off from its peers.
    pub(super) const ISOLATION: Aim = Aim {
        on_leader: &[
            ElectionStarted,
            LeaderChanged,
            LeaderChanged,
            LogTruncated,
            LogTruncated,
        ],
        ..Aim::causing(&[SnapshotInstalled])
    };

    pub(super) const fn causing(causes: &'static [Event]) -> Aim {
        Aim {
            weights: [1, 1, 1],
            causes,
            on_leader: &[],
            needs_subset: false,
            is_costly: false,
        }
    }

    /// Like [`causing`](Self::causing), for a fault that also makes a leader lose office.
    pub(super) const fn deposing(causes: &'static [Event]) -> Aim {
        Aim {
            on_leader: &[ElectionStarted, LeaderChanged, LeaderChanged],
            ..Aim::causing(causes)
        }
    }

    pub(super) const fn weights(self, weights: [u64; 3]) -> Aim {
        Aim { weights, ..self }
    }

    pub(super) const fn on_subset(mut self) -> Aim {
        self.needs_subset = true;
        self
    }

    pub(super) const fn costly(mut self) -> Aim {
        self.is_costly = true;
        self
    }

    /// Returns the events that are likely to follow the fault on `target`.
    pub(crate) fn events(&self, target: Option<&Target>) -> Vec<Event> {
        match target {
            Some(Target::OneFollower) | None => self.causes.to_vec(),
            // The subject of an event is often the leader or a candidate.
            Some(_) => [self.on_leader, self.causes].concat(),
        }
    }
}
