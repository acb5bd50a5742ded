//! Tracks a follower's work on entries and snapshots, so that its leader can distinguish a slow disk from a
//! lost message (`loss.rs`).

use crate::pb::raft as pb;
use std::sync::{
    Arc, Mutex, MutexGuard, Weak,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

/// The calls that one Raft group is serving. Clones share the same state.
#[derive(Clone, Default)]
pub(super) struct Activity(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// For each call, the number of received requests that have no response yet.
    calls: Vec<Weak<AtomicUsize>>,
    /// The sender's vote and the last log id of the snapshot that was acknowledged last.
    snapshot: Option<(pb::VoteState, pb::LogId)>,
}

impl Activity {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("mutex poisoned")
    }

    /// Registers a call with this many `unanswered` requests, until the returned count is dropped.
    pub(super) fn begin_call(&self, unanswered: usize) -> Arc<AtomicUsize> {
        let (count, mut state) = (Arc::new(AtomicUsize::new(unanswered)), self.state());
        state.calls.retain(|it| it.strong_count() > 0);
        state.calls.push(Arc::downgrade(&count));
        count
    }

    /// Records that a snapshot is durable, and that its sender is about to get a response.
    pub(super) fn acknowledge_snapshot(&self, vote: pb::VoteState, last: pb::LogId) {
        self.state().snapshot = Some((vote, last));
    }

    /// Returns the reply to a status probe, for a member whose latest vote is in `term`.
    pub(super) fn report(&self, term: u64) -> pb::AppendReply {
        let state = self.state();
        let mut calls = state.calls.iter().filter_map(Weak::upgrade);
        let (vote, log_id) = state.snapshot.filter(|it| it.0.term == term).unzip();
        pb::AppendReply {
            awaited: calls.all(|unanswered| unanswered.load(Relaxed) == 0),
            vote,
            log_id,
            ..Default::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_busy_only_while_a_live_call_has_unanswered_requests() {
        let activity = Activity::default();
        let (_open, busy) = (activity.begin_call(0), activity.begin_call(1));
        assert!(!activity.report(1).awaited);
        drop(busy);
        assert!(activity.report(1).awaited);
    }

    #[test]
    fn repeats_an_acknowledgement_only_in_its_term() {
        let (activity, last) = (Activity::default(), pb::LogId { term: 2, index: 9 });
        let vote = pb::VoteState {
            term: 3,
            ..Default::default()
        };
        activity.acknowledge_snapshot(vote, last);
        assert_eq!(activity.report(3).log_id, Some(last));
        assert_eq!(activity.report(4).log_id, None);
    }
}
