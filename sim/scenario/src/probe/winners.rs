//! Finds the words that only the winners of elections print.
//!
//! They aim faults if the traffic confirms both winners of a probe. They decide verdicts only once the
//! user has put them in the system file.

use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::NodeId;
use std::{collections::BTreeSet, time::Duration};

/// The most lines in which a winner's phrase may occur. A leader prints others for as long as it leads.
const LINES_MAX: usize = 6;

/// Words that make one of several such phrases the likeliest.
const TITLES: [&str; 5] = ["leader", "primary", "master", "won", "elected"];

/// A line of a node's output.
pub(super) struct Line {
    pub(super) at: Duration,
    pub(super) node: NodeId,
    pub(super) text: String,
}

/// What the winners print.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Proposal {
    pub(super) phrase: String,
    /// The regular expression for `leadership.leader`.
    pub(super) pattern: String,
    /// True if it has one of the [`TITLES`].
    has_title: bool,
}

/// Returns the runs of two or more words in `line` that only single spaces separate.
fn phrases(line: &str) -> Vec<String> {
    let parts = line.split(|c: char| !c.is_ascii_alphanumeric() && c != ' ');
    let mut all = Vec::new();
    for words in parts.map(|part| Vec::from_iter(part.split(' '))) {
        let runs =
            words.split(|word| word.is_empty() || word.contains(|c: char| c.is_ascii_digit()));
        all.extend(runs.filter(|run| run.len() > 1).map(|run| run.join(" ")));
    }
    all
}

/// Returns the number that follows `phrase` in `line`.
fn number_after(phrase: &str, line: &str) -> Option<u64> {
    let (_, rest) = line.split_once(phrase)?;
    rest.strip_prefix(' ')?
        .split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// Returns the line of a winner. The leader `old` was lost at the start of `outage`, and the traffic
/// shows that `new` is its successor.
pub(super) fn propose(
    mut lines: Vec<Line>,
    outage: [Duration; 2],
    old: NodeId,
    new: NodeId,
) -> Option<Proposal> {
    lines.dyn_sort_by_key(|line| line.at);
    let [lost, served] = outage;
    let during = lines
        .iter()
        .filter(|line| lost < line.at && line.at <= served);
    let mut seen = BTreeSet::new();
    let candidates = during.flat_map(|line| phrases(&line.text));
    let proposals = candidates
        .filter(|phrase| seen.insert(phrase.clone()))
        .filter_map(|phrase| {
            let matching = lines.iter().filter(|line| line.text.contains(&phrase));
            let matching = Vec::from_iter(matching.take(LINES_MAX + 1));
            let (before, after) =
                matching.split_at(matching.partition_point(|line| line.at <= lost));
            let first = before.last()?;
            let second = after.first()?;
            let is_of_winners = matching.len() <= LINES_MAX
                && first.node == old
                && after.len() == 1
                && second.node == new;
            let terms = [first, second].map(|line| number_after(&phrase, &line.text));
            let has_term = phrase.ends_with("term") && terms[0].is_some() && terms[0] < terms[1];
            let group = if has_term { r" (?<term>\d+)" } else { "" };
            let lowercase = phrase.to_lowercase();
            let has_title = lowercase.split(' ').any(|word| TITLES.contains(&word));
            is_of_winners.then(|| Proposal {
                pattern: format!("{phrase}{group}"),
                phrase,
                has_title,
            })
        });
    // Without a title, the last is the safest, because a candidate that loses prints the earlier ones.
    let all = Vec::from_iter(proposals);
    let best = all
        .iter()
        .find(|proposal| proposal.has_title)
        .or(all.last());
    best.cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposed(lines: &[(u64, u32, &str)]) -> Option<String> {
        let line = |&(second, node, text): &(u64, u32, &str)| Line {
            at: Duration::from_secs(second),
            node: NodeId(node),
            text: text.into(),
        };
        let outage = [10, 20].map(Duration::from_secs);
        let lines = lines.iter().map(line).collect();
        propose(lines, outage, NodeId(1), NodeId(2)).map(|proposal| proposal.pattern)
    }

    #[test]
    fn only_what_each_winner_and_no_other_node_prints_is_proposed() {
        let election = |at, [winner, other]: [u32; 2], [candidate, won]: [&'static str; 2]| {
            [
                (at, winner, candidate),
                (at + 1, winner, won),
                (at + 2, winner, "sees a new leader"),
                (at + 2, other, "sees a new leader"),
            ]
        };
        let first = election(
            1,
            [1, 3],
            ["starts a campaign", "t=1 a1f became leader at term 2"],
        );
        let second = election(
            12,
            [2, 3],
            ["starts a campaign", "t=9 b7e became leader at term 3"],
        );
        let pattern = proposed(&[first, second].concat());
        assert_eq!(pattern.unwrap(), r"became leader at term (?<term>\d+)");

        let untitled = [(1, [1, 3]), (12, [2, 3])]
            .map(|(second, nodes)| election(second, nodes, ["asks for votes", "takes over"]));
        assert_eq!(proposed(&untitled.concat()).unwrap(), "takes over");
        let by_loser = election(12, [3, 2], ["starts a campaign", "became leader at term 3"]);
        assert_eq!(proposed(&[first, by_loser].concat()), None);
        assert_eq!(proposed(&second), None);
    }
}
