//! Checks that a new leader has won its election: a majority of each voter set has voted for it,
//! and none of that majority had a more up-to-date log (section 5.4.1).

use super::{node::NodeState, violation::Violation};
use squall_collections::{Collect, Lookup};
use squall_history::NodeId;
use std::collections::BTreeSet;

/// The term and index of a log's last entry. A more up-to-date log has a greater value.
type LogEnd = Option<(u64, u64)>;

/// One candidate's election in one term.
#[derive(Default)]
struct Campaign {
    /// The end of the candidate's log and the voter sets of its latest membership, when it began.
    start: Option<(LogEnd, Vec<Vec<u64>>)>,
    /// The nodes that have saved a vote for the candidate, each with the end of its log. A node
    /// may do so before the candidate has saved its own vote. It may also do so although its log is
    /// ahead, because openraft saves a vote that it has only learned of.
    votes: Vec<(u64, LogEnd)>,
}

/// The elections that no candidate has won so far, by term and candidate.
#[derive(Default)]
pub(super) struct Elections(Lookup<(u64, NodeId), Campaign>);

impl Elections {
    /// Records that node `id` has saved a vote for `candidate`.
    pub(super) fn vote(&mut self, id: NodeId, node: &NodeState, term: u64, candidate: NodeId) {
        let last_entry = node.log.last_term_and_index();
        let campaign = self.0.entry((term, candidate)).or_default();
        // A node that reports its saved vote at startup has not reported its membership yet.
        if let Some(voters) = node.voters().filter(|_| candidate == id) {
            campaign
                .start
                .get_or_insert_with(|| (last_entry, voters.to_vec()));
        }
        campaign.votes.push((id.0.into(), last_entry));
    }

    /// Checks the election that made node `id` the leader of `term`, if its start was reported.
    pub(super) fn check_winner(&mut self, id: NodeId, term: u64) -> Result<(), Violation> {
        let Some(Campaign {
            start: Some((last_entry, voters)),
            votes,
        }) = self.0.remove(&(term, id))
        else {
            return Ok(());
        };
        let valid = votes.iter().filter(|(_, end)| *end <= last_entry);
        let supporters: BTreeSet<u64> = valid.map(|(voter, _)| *voter).collect_set();
        let all: BTreeSet<u64> = votes.iter().map(|(voter, _)| *voter).collect_set();
        let ahead = &all - &supporters;
        for set in &voters {
            let voters_among = |nodes: &BTreeSet<u64>| -> Vec<u64> {
                set.iter()
                    .copied()
                    .filter(|voter| nodes.contains(voter))
                    .collect()
            };
            let names =
                |voters: &[u64]| Vec::from_iter(voters.iter().map(|voter| format!("n{voter}")));
            let supporters = voters_among(&supporters);
            let ahead = voters_among(&ahead);
            if 2 * supporters.len() > set.len() {
                continue;
            }
            if 2 * (supporters.len() + ahead.len()) > set.len() {
                let text = format!(
                    "{id} became leader of term {term} only with the vote of {}, whose log was \
                     more up to date",
                    names(&ahead).join(" and ")
                );
                return Err(Violation::new("elected-with-stale-log", text).with_members(&ahead));
            }
            let text = format!(
                "{id} became leader of term {term} with the votes of [{}], which is not a \
                 majority of the {} voters in its log",
                names(&supporters).join(", "),
                set.len()
            );
            return Err(Violation::new("elected-without-quorum", text).with_members(&supporters));
        }
        Ok(())
    }
}
