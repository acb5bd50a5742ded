//! Checks that a new leader has won its election: a majority of each voter set has voted for it,
//! and none of that majority had a more up-to-date log (section 5.4.1).

use super::{Violation, node::NodeState};
use squall_collections::Lookup;
use squall_history::NodeId;
use std::collections::BTreeSet;

/// One candidate's election in one term.
struct Campaign {
    /// The term and index of the candidate's last log entry when it began.
    last_entry: Option<(u64, u64)>,
    /// The voter sets of the candidate's latest membership when it began.
    voters: Vec<Vec<u64>>,
    /// The nodes that have saved a vote for the candidate and were allowed to grant it.
    supporters: BTreeSet<u64>,
    /// The nodes that have saved a vote for the candidate although their log is ahead. This alone
    /// is no violation: openraft also saves a vote that it has only learned of.
    ahead: BTreeSet<u64>,
}

/// The elections that no candidate has won so far, by term and candidate.
#[derive(Default)]
pub(super) struct Elections(Lookup<(u64, NodeId), Campaign>);

impl Elections {
    /// Records that node `id` has saved a vote for `candidate`.
    pub(super) fn vote(&mut self, id: NodeId, node: &NodeState, term: u64, candidate: NodeId) {
        let last_entry = node.log.last_term_and_index();
        // A node that reports its saved vote at startup has not reported its membership yet.
        if let Some(voters) = node.voters().filter(|_| candidate == id) {
            self.0.entry((term, id)).or_insert_with(|| Campaign {
                last_entry,
                voters: voters.to_vec(),
                supporters: BTreeSet::new(),
                ahead: BTreeSet::new(),
            });
        }
        if let Some(campaign) = self.0.get_mut(&(term, candidate)) {
            if last_entry <= campaign.last_entry {
                campaign.supporters.insert(id.0.into());
            } else {
                campaign.ahead.insert(id.0.into());
            }
        }
    }

    /// Checks the election that made node `id` the leader of `term`, if its start was reported.
    pub(super) fn check_winner(&mut self, id: NodeId, term: u64) -> Result<(), Violation> {
        let Some(campaign) = self.0.remove(&(term, id)) else {
            return Ok(());
        };
        for set in &campaign.voters {
            let names = |nodes: &BTreeSet<u64>| -> Vec<String> {
                let voters = set.iter().filter(|voter| nodes.contains(voter));
                voters.map(|voter| format!("n{voter}")).collect()
            };
            let (supporters, ahead) = (names(&campaign.supporters), names(&campaign.ahead));
            if 2 * supporters.len() > set.len() {
                continue;
            }
            if 2 * (supporters.len() + ahead.len()) > set.len() {
                let text = format!(
                    "{id} became leader of term {term} only with the vote of {}, whose log was \
                     more up to date",
                    ahead.join(" and ")
                );
                return Err(("elected-with-stale-log", text));
            }
            let text = format!(
                "{id} became leader of term {term} with the votes of [{}], which is not a \
                 majority of the {} voters in its log",
                supporters.join(", "),
                set.len()
            );
            return Err(("elected-without-quorum", text));
        }
        Ok(())
    }
}
