//! Checks the nodes' messages against the state that they have reported.
//!
//! A commit index and a read index are checked when they are sent. Other messages may overtake the
//! observations that justify them, so they are only suspects until an election or a commit goes wrong.

use super::{
    node::NodeState,
    violation::{Step, Suspect, Violation},
};
use squall_collections::Lookup;
use squall_history::{ConsensusMessage, LogPosition, NodeId};

/// What the whole group had done when a message was sent.
#[derive(Clone, Copy)]
pub(super) struct Progress {
    /// The highest index that any node has reported as committed.
    pub(super) committed: Option<u64>,
    /// The highest term that has had a leader.
    pub(super) latest_leader_term: u64,
}

#[derive(Default)]
pub(super) struct Messages {
    /// The highest commit index that a leader has announced for an entry of its own term.
    announced: Option<u64>,
    /// For each term and candidate, the first false request for a vote, or grant to a stale log.
    false_votes: Lookup<(u64, NodeId), Suspect>,
    /// The acknowledgements of entries that their senders have not synced since, oldest first.
    unsynced: Vec<(LogPosition, Suspect)>,
}

impl Messages {
    /// Checks a message that node `id`, whose state is `node`, sends in `step`.
    pub(super) fn check(
        &mut self,
        id: NodeId,
        node: &NodeState,
        step: Step,
        message: ConsensusMessage,
        progress: Progress,
    ) -> Result<(), Violation> {
        let suspect = |fault| Suspect::new(id, step).because(fault);
        let own_end = node
            .log
            .last_term_and_index()
            .map(|(term, index)| LogPosition { term, index });
        let describe = |end: Option<LogPosition>| {
            end.map_or("is empty".to_string(), |end| format!("ends at {end}"))
        };
        match message {
            ConsensusMessage::VoteRequest { term, last } if Some(last) > own_end => {
                let fault = format!(
                    "{id} requested votes in term {term} for a log that ends at {last}, although its log {}",
                    describe(own_end)
                );
                self.false_votes.entry((term, id)).or_insert(suspect(fault));
            }
            // The response can be late, and the winner's entries may have arrived meanwhile.
            ConsensusMessage::VoteGrant {
                term,
                candidate,
                last,
            } if last < own_end && own_end.is_some_and(|end| end.term < term) => {
                let fault = format!(
                    "{id}, whose log {}, granted its vote in term {term} to a log that {}",
                    describe(own_end),
                    describe(last)
                );
                self.false_votes
                    .entry((term, candidate))
                    .or_insert(suspect(fault));
            }
            ConsensusMessage::Acknowledgement { last }
                if !node.has_durable(last.index, last.term) =>
            {
                let fault = format!("{id} acknowledged {last} before it had synced that entry");
                self.unsynced.push((last, suspect(fault)));
            }
            ConsensusMessage::Commit { term, last } if last.term == term => {
                self.announced = self.announced.max(Some(last.index));
            }
            ConsensusMessage::Commit { term, last }
                if Some(last.index) > progress.committed.max(self.announced) =>
            {
                let text = format!(
                    "{id}, the leader of term {term}, announced that index {} is committed, but the \
                     entry there is from term {}, not from the leader's term",
                    last.index, last.term
                );
                return Err(Violation::new("commit-of-another-term", text));
            }
            // A forwarded read may have begun before a later leader was elected.
            ConsensusMessage::ReadIndex {
                term,
                index,
                applied,
                is_forwarded,
            } if index < applied && !(is_forwarded && progress.latest_leader_term > term) => {
                let text = format!(
                    "{id}, as leader of term {term}, allowed a read at index {index}, although a node had \
                     applied index {applied} before the request arrived"
                );
                return Err(Violation::new("stale-read-index", text));
            }
            ConsensusMessage::VoteRequest { .. }
            | ConsensusMessage::VoteGrant { .. }
            | ConsensusMessage::Acknowledgement { .. }
            | ConsensusMessage::Commit { .. }
            | ConsensusMessage::ReadIndex { .. } => {}
        }
        Ok(())
    }

    /// Clears node `id` of the acknowledgements up to `index`, which it has now synced.
    pub(super) fn synced(&mut self, id: NodeId, index: u64) {
        self.unsynced
            .retain(|(last, suspect)| suspect.node != id || last.index > index);
    }

    /// Returns the first acknowledgement that has counted an unsynced copy of this entry.
    pub(super) fn false_acknowledgement(&self, index: u64, term: u64) -> Option<Suspect> {
        let mut all = self.unsynced.iter();
        let (_, suspect) = all.find(|(last, _)| last.term == term && last.index >= index)?;
        Some(suspect.clone())
    }

    /// Returns the message that has let `candidate` win `term` with a stale log, if there was one.
    pub(super) fn false_vote(&self, term: u64, candidate: NodeId) -> Option<Suspect> {
        self.false_votes.get(&(term, candidate)).cloned()
    }
}
