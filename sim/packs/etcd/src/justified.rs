//! Selects the messages of a node that are worth an entry in the history.
//!
//! Nearly every message only repeats what the node has reported, such as a commit index or a sync.
//! Those cannot break a rule that the report has not broken. The `raft` checker decides on the others.

use squall_cluster::{EntryId, SentMessage};
use squall_history::{ConsensusMessage, LogPosition, NodeId, Observation};

/// What one process has reported about one Raft group.
#[derive(Default)]
pub(crate) struct Justified {
    /// The highest index that it has committed or announced.
    committed: Option<u64>,
    /// The highest index that it has synced, has in a snapshot or has acknowledged.
    stored: Option<u64>,
    log_end: Option<LogPosition>,
    /// True if a truncation has made `log_end` out of date.
    is_truncated: bool,
}

fn position(EntryId { term, index }: EntryId) -> LogPosition {
    LogPosition { term, index }
}

/// Raises `highest` to `index`. Returns whether it was lower.
fn raise(highest: &mut Option<u64>, index: u64) -> bool {
    let is_higher = Some(index) > *highest;
    *highest = (*highest).max(Some(index));
    is_higher
}

impl Justified {
    /// Takes note of an observation of the process.
    pub(crate) fn observe(&mut self, observation: &Observation) {
        match *observation {
            Observation::Commit { index, .. } => _ = raise(&mut self.committed, index),
            Observation::Synced { index } => _ = raise(&mut self.stored, index),
            Observation::Append { ref entries } => {
                if let Some(last) = entries.last() {
                    self.log_end = Some(LogPosition {
                        term: last.1,
                        index: last.0,
                    });
                    self.is_truncated = false;
                }
            }
            Observation::Truncate { after } => {
                self.stored = self.stored.min(after);
                self.is_truncated = true;
            }
            Observation::Purge { upto: index, term }
            | Observation::SnapshotInstalled { index, term, .. }
            | Observation::Restored { index, term, .. } => {
                raise(&mut self.committed, index);
                raise(&mut self.stored, index);
                self.log_end = self.log_end.max(Some(LogPosition { term, index }));
            }
            _ => {}
        }
    }

    /// Returns `message` as the history records it, unless the reports so far justify it.
    pub(crate) fn unjustified(&mut self, message: SentMessage) -> Option<ConsensusMessage> {
        match message {
            SentMessage::VoteRequest { term, last } => {
                let last = position(last);
                (self.is_truncated || Some(last) > self.log_end)
                    .then_some(ConsensusMessage::VoteRequest { term, last })
            }
            SentMessage::VoteGrant {
                term,
                candidate,
                last,
            } => {
                let (candidate, last) = (NodeId(candidate as u32), last.map(position));
                (last < self.log_end).then_some(ConsensusMessage::VoteGrant {
                    term,
                    candidate,
                    last,
                })
            }
            SentMessage::Acknowledgement(last) => {
                raise(&mut self.stored, last.index).then_some(ConsensusMessage::Acknowledgement {
                    last: position(last),
                })
            }
            SentMessage::Commit { term, last } => {
                raise(&mut self.committed, last.index).then_some(ConsensusMessage::Commit {
                    term,
                    last: position(last),
                })
            }
            SentMessage::ReadIndex {
                term,
                index,
                began: applied,
                is_forwarded,
            } => (index < applied).then_some(ConsensusMessage::ReadIndex {
                term,
                index,
                applied,
                is_forwarded,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::LogEntryMeta;

    #[test]
    fn only_a_message_that_goes_beyond_the_reports_is_recorded() {
        let at = |index| EntryId { term: 1, index };
        let request = |index| SentMessage::VoteRequest {
            term: 2,
            last: at(index),
        };
        let grant = |index| SentMessage::VoteGrant {
            term: 2,
            candidate: 2,
            last: Some(at(index)),
        };
        let acknowledge = |index| SentMessage::Acknowledgement(at(index));
        let commit = |index| SentMessage::Commit {
            term: 2,
            last: at(index),
        };
        let read = |index| SentMessage::ReadIndex {
            term: 2,
            index,
            began: 3,
            is_forwarded: false,
        };
        let mut justified = Justified::default();
        let entries = vec![LogEntryMeta(5, 1, 0)];
        justified.observe(&Observation::Append { entries });
        justified.observe(&Observation::Synced { index: 4 });
        justified.observe(&Observation::Commit { index: 3, term: 1 });
        for (usual, unusual) in [
            (request(5), request(6)),
            (grant(5), grant(4)),
            (acknowledge(4), acknowledge(5)),
            (commit(3), commit(4)),
            (read(3), read(2)),
        ] {
            assert_eq!(justified.unjustified(usual), None);
            assert!(justified.unjustified(unusual).is_some(), "{unusual:?}");
        }
        assert_eq!(justified.unjustified(commit(4)), None, "a repetition");
        justified.observe(&Observation::Truncate { after: Some(3) });
        for message in [request(5), acknowledge(4)] {
            assert!(justified.unjustified(message).is_some(), "{message:?}");
        }
    }
}
