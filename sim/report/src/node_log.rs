//! One node's own story.

use squall_history::{BootData, DiskHealth, Entry, EntryKind, Loss, NodeId, Observation, Party, Role};
use std::fmt::Write as _;

/// What one node was seen to do, and what was done to it, line by line, with virtual time.
pub fn node_log(history: &[Entry], node: NodeId) -> String {
    let mut out = String::new();
    for entry in history {
        let line = match &entry.what {
            EntryKind::Node { node: of, saw } if *of == node => tell(saw),
            EntryKind::Effect(effect) if effect.concerns(Party::Node(node)) => format!("[{}] {effect}", effect.fault.id),
            _ => continue,
        };
        writeln!(out, "{:>14}  {}", entry.t.to_string(), crate::plain::printable(&line).replace('\n', " ")).expect("a String takes it");
    }
    out
}

/// What a node was seen to do, as a sentence without its subject.
pub(crate) fn tell(saw: &Observation) -> String {
    match saw {
        Observation::Booted { incarnation, data: BootData::Empty } => format!("starts for the {incarnation}. time, on an empty disk"),
        Observation::Booted { incarnation, data: BootData::Kept } => format!("starts for the {incarnation}. time"),
        Observation::Stopped => "is gone".to_string(),
        Observation::Lost { files } => {
            let told = files.iter().map(|(file, loss)| match loss {
                Loss::Gone => format!("{file} is not there any more"),
                Loss::Back => format!("{file} is there again"),
                Loss::From(byte) => format!("{file} is as before from byte {byte} on"),
            });
            format!("loses what was not synced: {}", told.collect::<Vec<_>>().join(", "))
        }
        Observation::Refused { why } => format!("refuses to go on: {why}"),
        Observation::Panicked { message } => format!("panics: {message}"),
        Observation::Vote { term, voted_for, granted } => {
            let whom = voted_for.map_or("nobody".to_string(), |n| n.to_string());
            format!("{} {whom} in term {term}", if *granted { "follows" } else { "votes for" })
        }
        Observation::Role { term, role, .. } => format!("is {} of term {term}", role_word(*role)),
        Observation::Append { entries } => match (entries.first(), entries.last()) {
            (Some(first), Some(last)) => {
                let terms = if first.1 == last.1 { format!("term {}", first.1) } else { format!("terms {} to {}", first.1, last.1) };
                format!("appends {} ({terms})", span(first.0, last.0))
            }
            _ => "appends nothing".to_string(),
        },
        Observation::Shard { shard, epoch, here, .. } => {
            format!("has {} shard {shard} in epoch {epoch}", if *here { "taken in" } else { "let go of" })
        }
        Observation::Forgot { before } => format!("has forgotten what was before {before}"),
        Observation::Synced { index } => format!("has its log durable up to {index}"),
        Observation::Membership { index, voters, learners } => {
            let set = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
            let sets = voters.iter().map(|ids| set(ids)).collect::<Vec<_>>().join(" and ");
            let learning = if learners.is_empty() { String::new() } else { format!(", learning: {}", set(learners)) };
            format!("has a membership at {index}: {sets}{learning}")
        }
        Observation::Truncate { after } => {
            format!("truncates its log after {}", after.map_or("the beginning".to_string(), |i| i.to_string()))
        }
        Observation::Purge { upto, term } => format!("purges its log up to {upto} (term {term})"),
        Observation::Commit { index, term } => format!("commits {index} (term {term})"),
        Observation::Apply { first, state } => format!("applies {}", span(*first, first + (state.len() as u64).max(1) - 1)),
        Observation::SnapshotBuilt { index, term } => format!("has built a snapshot up to {index} (term {term})"),
        Observation::SnapshotInstalled { index, term, .. } => format!("has installed a snapshot up to {index} (term {term})"),
        Observation::Restored { index, term, .. } => format!("has restored a snapshot up to {index} (term {term})"),
        Observation::Failpoint { point } => format!("comes to {point}"),
        Observation::Disk { disk: DiskHealth::Damaged } => "has a damaged disk".to_string(),
        Observation::Disk { disk: DiskHealth::Failing } => "has a disk that says no".to_string(),
        Observation::Disk { disk: DiskHealth::Sound } => "has a disk that works again".to_string(),
        Observation::ClockBound { off_ppm, leapt: 0 } => format!("has a clock that is at most {off_ppm} ppm off"),
        Observation::ClockBound { leapt, .. } => format!("has a clock that leapt by {} ms", leapt / 1_000_000),
        Observation::Members { index, voters, learners } => {
            let names = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
            let learning = if learners.is_empty() { String::new() } else { format!(", learning: {}", names(learners)) };
            format!("knows the members of index {index}: {}{learning}", names(voters))
        }
        Observation::Reached { place } => format!("comes to {place}"),
        Observation::State { state } => format!("is {state}"),
        Observation::Group { group, saw } => format!("{}, in group {group}", tell(saw)),
        Observation::Final { applied, hash } => format!("holds {hash:016x} at index {applied}"),
    }
}

/// `5`, or `5 to 9`.
fn span(first: u64, last: u64) -> String {
    if first == last { first.to_string() } else { format!("{first} to {last}") }
}

pub(crate) fn role_word(role: Role) -> &'static str {
    match role {
        Role::Learner => "learner",
        Role::Follower => "follower",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::SimTime;

    #[test]
    fn what_a_power_loss_took_is_said_by_file() {
        let files = [("a".to_string(), Loss::Gone), ("b".into(), Loss::Back), ("c".into(), Loss::From(7))].into();
        let lost = Entry { t: SimTime(0), what: EntryKind::Node { node: NodeId(2), saw: Observation::Lost { files } } };
        let expect = "loses what was not synced: a is not there any more, b is there again, c is as before from byte 7 on\n";
        assert!(node_log(std::slice::from_ref(&lost), NodeId(2)).ends_with(expect));
        assert_eq!(node_log(&[lost], NodeId(1)), "");
    }
}
