//! The log of one node, derived from its observations and the faults that hit it.

use crate::plain::{log_line, printable};
use squall_collections::DynSort;
use squall_history::{
    BootData, DiskHealth, Entry, EntryKind, FileLoss, NodeId, Notice, Observation, Party, Role,
    SimTime, calls::parse_trigger,
};
use squall_wire::TraceEvent;

/// The place that a node reaches when a failed sync aborts the journal of its file system.
pub(crate) const JOURNAL_ABORTED: &str = "journal-aborted";

/// The description of [`JOURNAL_ABORTED`].
const ABORT_TEXT: &str =
    "has an aborted journal: its disk is read-only, and its next start acts as a power loss";

/// Describes the latest abort of a journal up to the time `end`, if there was one.
pub(crate) fn describe_latest_abort(history: &[Entry], end: SimTime) -> Option<String> {
    history.iter().rev().find_map(|entry| match &entry.what {
        EntryKind::Node {
            node,
            saw: Observation::Reached { place },
        } if place == JOURNAL_ABORTED && entry.t <= end => {
            Some(format!("At {}, {node} {ABORT_TEXT}.", entry.t))
        }
        _ => None,
    })
}

/// Returns a node's log: its observations, the fault effects that hit it and its lines from
/// `output`, one per line, each with its virtual time.
pub(crate) fn node_log(history: &[Entry], output: &[TraceEvent], node: NodeId) -> String {
    host_log(history, output, Party::Node(node))
}

/// Returns the host in whose log a notice belongs, or `None` if it is not worth a line.
pub(crate) fn host_of(notice: &Notice) -> Option<Party> {
    match notice {
        Notice::Exit { details, .. } if details.notes.is_empty() => None,
        notice => notice.host(),
    }
}

/// Like [`node_log`], for a node or a client.
pub(crate) fn host_log(history: &[Entry], output: &[TraceEvent], host: Party) -> String {
    // At equal times, output comes first, because observations are derived from it.
    let mut lines: Vec<_> = output
        .iter()
        .filter(|line| line.from == host)
        .map(|line| (line.at, log_line(&format!("{}| {}", line.about, line.text))))
        .collect();
    for entry in history {
        let line = match &entry.what {
            EntryKind::Node {
                node: of,
                saw: observation,
            } if Party::Node(*of) == host => describe(observation),
            EntryKind::Notice(notice) if host_of(notice) == Some(host) => notice.to_string(),
            EntryKind::Effect(effect) if effect.concerns(host) => {
                format!("[{}] {effect}", effect.fault.id)
            }
            _ => continue,
        };
        lines.push((entry.t, printable(&line).replace('\n', " ")));
    }
    lines.dyn_sort_by_key(|(at, _)| *at);
    lines
        .iter()
        .map(|(at, line)| format!("{:>14}  {line}\n", at.to_string()))
        .collect()
}

/// Describes an observation as a phrase that follows the node's name.
pub(crate) fn describe(observation: &Observation) -> String {
    let learners = |names: String| {
        if names.is_empty() {
            names
        } else {
            format!(", learners {names}")
        }
    };
    match observation {
        Observation::Booted { incarnation, data } => {
            let boot = if *incarnation == 1 {
                "first boot".to_string()
            } else {
                format!("restarts (boot {incarnation})")
            };
            if *data == BootData::Empty {
                format!("{boot}, empty disk")
            } else {
                boot
            }
        }
        Observation::Stopped => "is down".to_string(),
        Observation::Lost { files } => {
            let losses = files.iter().map(|(file, loss)| match loss {
                FileLoss::Gone => format!("{file} is missing or is an older file"),
                FileLoss::Back => format!("deleted {file} is back"),
                FileLoss::From(byte) => format!("{file} from byte {byte}"),
            });
            format!(
                "loses unsynced data: {}",
                losses.collect::<Vec<_>>().join(", ")
            )
        }
        Observation::Refused { why } => format!("exits with an error: {why}"),
        Observation::Panicked { message } => format!("panics: {message}"),
        Observation::Vote {
            term,
            voted_for: None,
            ..
        } => format!("enters term {term} without voting"),
        Observation::Vote {
            term,
            voted_for: Some(node),
            granted,
        } => {
            format!(
                "{} {node} in term {term}",
                if *granted { "follows" } else { "votes for" }
            )
        }
        // A service without terms reports 0.
        Observation::Role {
            term: 0,
            role: squall_history::Role::Leader,
            ..
        } => "is leader".to_string(),
        Observation::Role { term, role, .. } => format!("is {} of term {term}", role_name(*role)),
        Observation::Append { entries } => match (entries.first(), entries.last()) {
            (Some(first), Some(last)) => {
                let terms = if first.1 == last.1 {
                    format!("term {}", first.1)
                } else {
                    format!("terms {} to {}", first.1, last.1)
                };
                format!("appends index {} ({terms})", span(first.0, last.0))
            }
            _ => "appends nothing".to_string(),
        },
        Observation::Shard {
            shard, epoch, here, ..
        } => {
            format!(
                "{} shard {shard} in epoch {epoch}",
                if *here { "takes over" } else { "hands off" }
            )
        }
        Observation::Forgot { before } => {
            format!("has compacted its store before position {before}")
        }
        Observation::Synced { index } => format!("syncs its log up to index {index}"),
        Observation::Membership {
            index,
            voters,
            learners: others,
        } => {
            let set = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
            let sets = voters
                .iter()
                .map(|ids| set(ids))
                .collect::<Vec<_>>()
                .join(" and ");
            format!(
                "has a membership entry at index {index}: voters {sets}{}",
                learners(set(others))
            )
        }
        Observation::Truncate { after: Some(index) } => {
            format!("truncates its log after index {index}")
        }
        Observation::Truncate { after: None } => "truncates its whole log".to_string(),
        Observation::Purge { upto, term } => {
            format!("purges its log up to index {upto} (term {term})")
        }
        Observation::Commit { index, term } => format!("commits index {index} (term {term})"),
        Observation::Apply { first, state } => format!(
            "applies index {}",
            span(*first, first + (state.len() as u64).max(1) - 1)
        ),
        Observation::SnapshotBuilt { index, term } => {
            format!("builds a snapshot up to index {index} (term {term})")
        }
        Observation::SnapshotInstalled { index, term, .. } => {
            format!("installs a snapshot up to index {index} (term {term})")
        }
        Observation::Restored { index, term, .. } => {
            format!("restores a snapshot up to index {index} (term {term})")
        }
        Observation::Failpoint { point } => format!("hits the failpoint {point}"),
        Observation::Disk {
            disk: DiskHealth::Damaged,
        } => "has a damaged disk".to_string(),
        Observation::Disk {
            disk: DiskHealth::Failing,
        } => "has a disk that returns errors".to_string(),
        Observation::Disk {
            disk: DiskHealth::Sound,
        } => "has a disk that works again".to_string(),
        Observation::ClockBound { off_ppm, leapt: 0 } => {
            format!("has a clock drift of at most {off_ppm} ppm")
        }
        Observation::ClockBound { leapt, .. } => {
            format!("has a clock that jumped by {} ms", leapt / 1_000_000)
        }
        Observation::Members {
            index,
            voters,
            learners: others,
        } => {
            let names = |nodes: &[NodeId]| {
                nodes
                    .iter()
                    .map(NodeId::to_string)
                    .collect::<Vec<_>>()
                    .join(" ")
            };
            format!(
                "applies the membership at index {index}: voters {}{}",
                names(voters),
                learners(names(others))
            )
        }
        Observation::EffectiveMembership(used) => match used.index {
            Some(index) => format!("uses the membership at index {index}"),
            None => "uses no membership".to_string(),
        },
        Observation::Reached { place } if place == JOURNAL_ABORTED => ABORT_TEXT.to_string(),
        Observation::Reached { place } => match parse_trigger(observation) {
            Some((fault, call)) => format!("triggers {fault} {call}"),
            None => format!("reaches {place}"),
        },
        Observation::State { state } => format!("reports the state {state}"),
        Observation::Group { group, saw: inner } => {
            format!("{}, in group {group}", describe(inner))
        }
        Observation::Final { applied, hash } => {
            format!("has the state hash {hash:016x} at index {applied}")
        }
    }
}

/// Formats an index range as `5` or `5 to 9`.
pub(crate) fn span(first: u64, last: u64) -> String {
    if first == last {
        first.to_string()
    } else {
        format!("{first} to {last}")
    }
}

pub(crate) fn role_name(role: Role) -> &'static str {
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
    fn lists_power_loss_damage_by_file() {
        let files = [
            ("a".to_string(), FileLoss::Gone),
            ("b".into(), FileLoss::Back),
            ("c".into(), FileLoss::From(7)),
        ]
        .into();
        let lost = Entry {
            t: SimTime(0),
            what: EntryKind::Node {
                node: NodeId(2),
                saw: Observation::Lost { files },
            },
        };
        let expect = "loses unsynced data: a is missing or is an older file, deleted b is back, c from byte 7\n";
        assert!(node_log(std::slice::from_ref(&lost), &[], NodeId(2)).ends_with(expect));
        assert_eq!(node_log(&[lost], &[], NodeId(1)), "");
    }
}
