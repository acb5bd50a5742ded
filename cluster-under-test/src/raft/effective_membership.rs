//! Reports the membership that Raft uses for elections and quorums to an [`Observer`].

use super::types::Types;
use crate::observe::{EffectiveMembership, Observer};
use openraft::{
    Raft,
    metrics::{RaftDataMetrics, RaftServerMetrics},
    storage::RaftStateMachine,
    type_config::alias::WatchReceiverOf,
};
use openraft_rt::WatchReceiver as _;
use squall_env::Env;

/// A reader of openraft's metrics that reports the effective membership whenever it has changed or
/// should have changed.
pub(crate) struct MembershipReporter<E: Env> {
    data: WatchReceiverOf<Types<E>, RaftDataMetrics<Types<E>>>,
    server: WatchReceiverOf<Types<E>, RaftServerMetrics<Types<E>>>,
    reported: Option<Trigger>,
}

/// The values whose change causes a new report.
#[derive(Clone, Copy, PartialEq)]
struct Trigger {
    /// The index and term of the effective membership's entry.
    effective: Option<(u64, u64)>,
    /// The term of the last log entry, which changes when a truncated suffix is replaced.
    last_term: u64,
    /// The index of the applied membership, once the metrics include that entry.
    applied: Option<u64>,
}

impl<E: Env> MembershipReporter<E> {
    pub(crate) fn new<M: RaftStateMachine<Types<E>>>(raft: &Raft<Types<E>, M>) -> Self {
        MembershipReporter {
            data: raft.data_metrics(),
            server: raft.server_metrics(),
            reported: None,
        }
    }

    /// Reports the effective membership, unless nothing that determines it has changed. `applied`
    /// is the index of the state machine's membership.
    pub(super) fn report(&mut self, observer: &dyn Observer, applied: Option<u64>) {
        let Some(last) = self.data.borrow_watched().last_log else {
            return;
        };
        let stored = self.server.borrow_watched().membership_config.clone();
        let trigger = Trigger {
            effective: stored.log_id().map(|id| (id.index, id.leader_id.term)),
            last_term: last.leader_id.term,
            applied: applied.filter(|index| *index <= last.index),
        };
        if self.reported.replace(trigger) == Some(trigger) {
            return;
        }
        let sets = stored.membership().get_joint_config().iter();
        observer.effective_membership(&EffectiveMembership {
            index: trigger.effective.map(|(index, _)| index),
            voters: sets.map(|set| set.iter().copied().collect()).collect(),
            learners: stored.membership().non_write_voter_ids().collect(),
            last_index: last.index,
            last_term: trigger.last_term,
        });
    }
}
