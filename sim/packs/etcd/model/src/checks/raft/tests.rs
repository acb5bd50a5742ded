//! Tests of the `raft` checker on scripted observations.

use super::*;
use crate::checks::testing::with_listed_nodes;
use squall_history::{BootData, EffectiveMembership, Entry, LogPosition, SimTime};

/// Checks a script with one observation per step.
///
/// Examples are `n1 boot`, `n1 vote 3>n2` (a trailing `!` means that n2 won), `n1 lead 3`, `n1
/// append 5:2 6:2x` (`index:term`, where a letter changes the payload), `n1 cut 4`, `n1 commit
/// 5:2`, `n1 apply 5`, `n1 purge 5:2`, `n1 install 5:2`, `n1 sync 5` and `n1 member 3 1,2,3`.
/// Messages are `n1 asks 3 5:2`, `n1 grants 3>n2 5:2`, `n1 acks 5:2`, `n1 announces 3 5:2`, and `n1 reads
/// TERM INDEX APPLIED`, with `forwarded` at its end if it is. A step's time is its position.
fn check_script(script: &str) -> Verdict {
    let pair = |text: &str| {
        let (index, term) = text.split_once(':').unwrap();
        let digits = term.trim_end_matches(char::is_alphabetic);
        (
            index.parse().unwrap(),
            digits.parse().unwrap(),
            (term.len() - digits.len()) as u32,
        )
    };
    let mut history = Vec::new();
    for (t, line) in script.split("; ").enumerate() {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["heal"] => {
                history.push(Entry {
                    t: SimTime(t as u64),
                    what: EntryKind::Healed {
                        within: 1,
                        nodes: vec![],
                    },
                });
                continue;
            }
            // The run ends ten seconds later.
            ["end"] => {
                history.push(Entry {
                    t: SimTime(10_000_000_000),
                    what: EntryKind::End,
                });
                continue;
            }
            _ => {}
        }
        let node = NodeId(words[0][1..].parse().unwrap());
        let last = |text| LogPosition {
            index: pair(text).0,
            term: pair(text).1,
        };
        let message = match words[1..] {
            ["asks", term, end] => Some(ConsensusMessage::VoteRequest {
                term: term.parse().unwrap(),
                last: last(end),
            }),
            ["grants", vote, end] => {
                let (term, candidate) = vote.split_once(">n").unwrap();
                Some(ConsensusMessage::VoteGrant {
                    term: term.parse().unwrap(),
                    candidate: NodeId(candidate.parse().unwrap()),
                    last: Some(last(end)),
                })
            }
            ["acks", end] => Some(ConsensusMessage::Acknowledgement { last: last(end) }),
            ["announces", term, end] => Some(ConsensusMessage::Commit {
                term: term.parse().unwrap(),
                last: last(end),
            }),
            ["reads", term, index, applied, ref rest @ ..] => Some(ConsensusMessage::ReadIndex {
                term: term.parse().unwrap(),
                index: index.parse().unwrap(),
                applied: applied.parse().unwrap(),
                is_forwarded: rest == ["forwarded"],
            }),
            _ => None,
        };
        if let Some(message) = message {
            let what = Notice::Sent {
                node,
                group: 0,
                message,
            }
            .into();
            history.push(Entry {
                t: SimTime(t as u64),
                what,
            });
            continue;
        }
        let observation = match words[1..] {
            // The last observation of a node's startup.
            ["up"] => Observation::Forgot { before: 0 },
            ["damaged"] => Observation::Disk {
                disk: squall_history::DiskHealth::Damaged,
            },
            ["boot-empty"] => Observation::Booted {
                incarnation: 1,
                data: BootData::Empty,
            },
            ["boot"] => Observation::Booted {
                incarnation: 1,
                data: BootData::Kept,
            },
            ["vote", vote] => {
                let granted = vote.ends_with('!');
                let (term, candidate) = vote.trim_end_matches('!').split_once('>').unwrap();
                Observation::Vote {
                    term: term.parse().unwrap(),
                    voted_for: Some(NodeId(candidate[1..].parse().unwrap())),
                    granted,
                }
            }
            ["lead", term] => Observation::Role {
                term: term.parse().unwrap(),
                role: Role::Leader,
                leader: Some(node),
            },
            ["append", ..] => Observation::Append {
                entries: words[2..]
                    .iter()
                    .map(|w| pair(w))
                    .map(|(i, t, h)| LogEntryMeta(i, t, h))
                    .collect(),
            },
            ["cut", after] => Observation::Truncate {
                after: after.parse().ok(),
            },
            ["commit", at] => Observation::Commit {
                index: pair(at).0,
                term: pair(at).1,
            },
            ["apply", index] => Observation::Apply {
                first: index.parse().unwrap(),
                state: vec![0],
            },
            ["sync", index] => Observation::Synced {
                index: index.parse().unwrap(),
            },
            // `member 3 1,2,3+2,3,4` is a joint membership at index 3.
            ["member", index, sets] => {
                let set = |text: &str| text.split(',').map(|n| n.parse().unwrap()).collect();
                Observation::Membership {
                    index: index.parse().unwrap(),
                    voters: sets.split('+').map(set).collect(),
                    learners: [].into(),
                }
            }
            // `uses 3 1,2,3 5:2` is the membership of index 3, with a log that ends at 5:2.
            ["uses", index, voters, last] => {
                Observation::EffectiveMembership(Box::new(EffectiveMembership {
                    index: index.parse().ok(),
                    voters: vec![voters.split(',').map(|n| n.parse().unwrap()).collect()],
                    learners: vec![],
                    last_index: pair(last).0,
                    last_term: pair(last).1,
                }))
            }
            // The membership in the state machine.
            ["applied", index, voters] => Observation::Members {
                index: index.parse().unwrap(),
                voters: voters
                    .split(',')
                    .map(|n| NodeId(n.parse().unwrap()))
                    .collect(),
                learners: [].into(),
            },
            ["restored", at] => Observation::Restored {
                index: pair(at).0,
                term: pair(at).1,
                state: 0,
            },
            ["built", at] => Observation::SnapshotBuilt {
                index: pair(at).0,
                term: pair(at).1,
            },
            ["follow", term] => Observation::Role {
                term: term.parse().unwrap(),
                role: Role::Follower,
                leader: None,
            },
            ["stop"] => Observation::Stopped,
            ["purge", at] => Observation::Purge {
                upto: pair(at).0,
                term: pair(at).1,
            },
            ["install", at] => Observation::SnapshotInstalled {
                index: pair(at).0,
                term: pair(at).1,
                state: 0,
            },
            _ => panic!("{line}"),
        };
        history.push(Entry {
            t: SimTime(t as u64),
            what: EntryKind::Node {
                node,
                saw: observation,
            },
        });
    }
    with_listed_nodes(check(&View::new(&history)))
}

/// Returns the kind of violation in `script`, or `valid`.
fn verdict(script: &str) -> String {
    match check_script(script) {
        Verdict::Invalid(witness) => witness.kind.to_string(),
        other => other.as_str().to_string(),
    }
}

#[test]
fn classifies_raft_histories() {
    for (script, expect) in [
        ("n1 lead 1; n2 lead 2; n1 lead 3", "valid"),
        ("n1 lead 1; n2 lead 1", "election-safety"),
        ("n1 vote 1>n1; n1 vote 2>n2; n1 boot; n1 vote 2>n2", "valid"),
        ("n1 vote 2>n2; n1 boot; n1 vote 1>n1", "monotonic-term"),
        ("n1 vote 2>n2; n1 boot; n1 up", "vote-lost"),
        ("n1 vote 2>n2; n1 boot; n1 vote 2>n2; n1 up", "valid"),
        ("n1 vote 2>n2; n1 damaged; n1 boot; n1 up", "valid"),
        ("n1 vote 2>n2; n1 boot; n1 vote 2>n3", "double-vote"),
        (
            "n3 vote 2>n3; n3 vote 2>n5!; n3 boot; n3 vote 2>n5!",
            "valid",
        ),
        ("n3 vote 2>n5!; n3 vote 2>n4!", "double-vote"),
        ("n3 vote 2>n5!; n3 vote 2>n4", "double-vote"),
        ("n1 append 0:1 1:1; n2 append 0:1 1:1", "valid"),
        ("n1 append 0:1 1:1; n2 append 0:1 1:1x", "log-matching"),
        (
            "n1 append 0:1 1:1 2:3; n2 append 0:1 1:2 2:3",
            "log-matching",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 cut 0; n1 append 1:2; n2 append 0:1 1:1 2:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 append 1:2; n2 append 0:1",
            "log-matching",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 lead 2",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1; n2 lead 2",
            "leader-completeness",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:2; n2 lead 3",
            "leader-completeness",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 install 1:1; n2 purge 1:1; n2 lead 2",
            "valid",
        ),
        ("n1 commit 1:1; n2 commit 1:2", "state-machine-safety"),
        (
            "n1 append 0:1 1:1; n1 commit 0:1; n1 commit 1:1; n2 append 0:1 1:2; n2 commit 0:1; \
             n2 commit 1:2",
            "state-machine-safety",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n1 cut 0",
            "committed-truncated",
        ),
        // An entry that the leader also has may be truncated only to install a snapshot.
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n2 boot; n2 vote 1>n1!; \
             n2 append 0:1 1:1; n2 cut 0; heal; end",
            "truncated-without-conflict",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n2 boot; n2 vote 1>n1!; \
             n2 append 0:1 1:1; n2 cut 0; heal",
            "valid",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n2 boot; n2 vote 1>n1!; \
             n2 append 0:1 1:1; n2 cut 0; n2 stop; heal; end",
            "valid",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n2 vote 1>n1!; n2 append 0:1 1:1; \
             n2 cut 0; n2 append 1:1",
            "truncated-without-conflict",
        ),
        (
            "n1 vote 2>n1!; n1 lead 2; n1 append 0:1 1:2; n2 vote 2>n1!; n2 append 0:1 1:1; \
             n2 cut 0; n2 append 1:2",
            "valid",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n2 vote 1>n1!; n2 append 0:1 1:1; \
             n2 cut 0; n2 install 5:1; n2 purge 5:1; n2 append 6:1",
            "valid",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n2 vote 2>n3!; n2 append 0:1 1:1; \
             n2 cut 0; n2 append 1:2",
            "valid",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n1 follow 1; n2 vote 1>n1!; \
             n2 append 0:1 1:1; n2 cut 0; n2 append 1:1",
            "valid",
        ),
        (
            "n1 vote 1>n1!; n1 lead 1; n1 append 0:1 1:1; n1 cut 0; n1 append 1:1",
            "truncated-without-conflict",
        ),
        ("n1 commit 5:1; n1 commit 4:1", "monotonic-commit"),
        ("n1 commit 5:1; n1 boot; n1 commit 4:1", "valid"),
        ("n1 commit 2:1; n1 apply 1; n1 apply 2", "valid"),
        ("n1 commit 2:1; n1 apply 1; n1 apply 1", "monotonic-applied"),
        ("n1 commit 2:1; n1 apply 3", "applied-uncommitted"),
        (
            "n1 install 7:2; n1 purge 7:2; n1 append 8:2; n1 commit 8:2; n1 apply 8",
            "valid",
        ),
        ("n1 install 7:2; n1 install 5:2", "monotonic-applied"),
        ("n1 install 7:2; n1 boot; n1 install 5:2", "valid"),
        ("n1 append 0:1 1:1; n1 append 3:1", "log-gap"),
        ("n1 append 0:1 1:1; n1 append 2:1 4:1", "log-gap"),
        ("n1 append 0:1 1:1; n1 purge 1:1; n1 append 2:1", "valid"),
        (
            "n1 append 0:1; n1 install 7:2; n1 purge 7:2; n1 append 8:2",
            "valid",
        ),
        ("n1 append 5:1", "valid"),
        // Quorums.
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:1; n2 sync 0; n1 commit 0:1",
            "valid",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:1; n1 commit 0:1",
            "no-quorum",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:2; n2 sync 0; n1 commit 0:1",
            "no-quorum",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 install 0:1; n1 commit 0:1",
            "valid",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:1; n2 sync 0; n2 boot; \
             n1 commit 0:1",
            "valid",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:1; n2 boot; n1 commit 0:1",
            "no-quorum",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:1; n2 sync 0; n2 boot; \
             n2 append 0:1; n2 sync 0; n2 cut -; \
             n2 append 0:2; n2 sync 0; n1 commit 0:1",
            "no-quorum",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2; n1 sync 0; n2 append 0:1; n2 sync 0; \
             n1 commit 0:1; n1 install 7:1; n1 purge 7:1; \
             n1 append 8:1; n1 member 8 4,5",
            "not-joint",
        ),
        (
            "n2 append 0:1 1:1; n2 member 0 1,2; n2 member 1 1,2+4,5; n2 sync 1; n1 append 0:1; \
             n1 member 0 1,2; n1 sync 0; \
             n1 append 1:1; n1 sync 1; n4 append 0:1 1:1; n4 sync 1; n5 append 0:1 1:1; \
             n5 sync 1; n2 commit 0:1; n2 commit 1:1; \
             n3 append 0:1; n3 member 0 1,2; n3 install 1:1; n3 purge 1:1; n3 append 2:1; \
             n3 member 2 4,5",
            "valid",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n2 append 0:1; n2 sync 0; n2 cut -; \
             n1 commit 0:1",
            "no-quorum",
        ),
        (
            "n1 append 0:1 1:1; n1 member 0 1,2,3; n1 member 1 1,2,3+4,5,6; n1 sync 1; \
             n2 append 0:1 1:1; n2 sync 1; n1 commit 1:1",
            "no-quorum",
        ),
        (
            "n1 append 0:1 1:1; n1 member 0 1,2,3; n1 member 1 1,2,3+1,2,4; n1 sync 1; \
             n2 append 0:1 1:1; n2 sync 1; n1 commit 1:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 member 0 1,2; n1 member 1 1,2+1,2,3; n1 member 2 1,2,3",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 member 0 1,2; n1 member 1 1,2,3",
            "not-joint",
        ),
        (
            "n1 append 0:1 1:1; n1 member 0 1,2; n1 member 1 1,2",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 member 0 1,2; n1 member 1 1,2+2,3; n1 cut 0; n1 append 1:2; \
             n1 member 1 1,2",
            "valid",
        ),
        // A leader advances the commit index only to an entry of its own term.
        (
            "n1 append 0:1 1:1; n2 append 0:1 1:1; n2 lead 2; n2 commit 1:1",
            "commit-of-another-term",
        ),
        (
            "n1 append 0:1 1:1; n2 append 0:1 1:1; n2 lead 2; n2 append 2:2; n2 commit 2:2; \
             n2 commit 2:2",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n2 append 0:1 1:1; n1 commit 1:1; n2 lead 2; n2 commit 1:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n2 append 0:1 1:1; n2 lead 2; n2 follow 3; n2 commit 1:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n2 append 0:1 1:1; n2 lead 2; n2 boot; n2 append 0:1 1:1; \
             n2 commit 1:1",
            "valid",
        ),
        // Synced entries must survive a restart.
        (
            "n1 append 0:1 1:1 2:1; n1 sync 1; n1 boot; n1 append 0:1 1:1; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 boot; n1 append 0:1 1:1; n1 sync 1",
            "durable-lost",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 boot; n1 append 0:1 1:1; n1 up",
            "durable-lost",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 boot; n1 up",
            "durable-lost",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 damaged; n1 boot; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 boot; n1 append 0:1 1:1 2:2; n1 up",
            "durable-lost",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 cut 1; n1 boot; n1 append 0:1 1:1; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 cut 1; n1 append 2:2; n1 boot; \
             n1 append 0:1 1:1 2:1; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 commit 2:1; n1 apply 2; n1 built 2:1; \
             n1 purge 1:1; n1 boot; n1 purge 1:1; n1 append 2:1; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 commit 1:1; n1 apply 1; n1 built 1:1; \
             n1 purge 1:1; n1 boot; n1 purge 1:1; n1 up",
            "durable-lost",
        ),
        (
            "n1 append 0:1 1:1 2:1; n1 sync 2; n1 boot; n1 purge 1:2; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 sync 1; n1 boot; n1 boot; n1 append 0:1; n1 up",
            "durable-lost",
        ),
        (
            "n1 append 0:1 1:1; n1 sync 1; n1 damaged; n1 boot-empty; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 sync 1; n1 damaged; n1 boot-empty; n1 boot; n1 up",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 sync 1; n1 damaged; n1 boot-empty; n1 append 0:2; n1 sync 0; \
             n1 boot; n1 up",
            "durable-lost",
        ),
        // Committed entries must not be truncated.
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 cut 0; n2 append 1:2",
            "committed-truncated",
        ),
        // The leader of term 4 may replace an entry that term 5 commits, but that of term 5 may not.
        (
            "n2 append 0:1 1:3 2:5; n2 commit 0:1; n2 commit 2:5; n1 append 0:1 1:3; \
             n1 vote 4>n4!; n1 cut 0; n1 append 1:2",
            "valid",
        ),
        (
            "n2 append 0:1 1:3 2:5; n2 commit 0:1; n2 commit 2:5; n1 append 0:1 1:3; \
             n1 vote 5>n2!; n1 cut 0; n1 append 1:2",
            "committed-truncated",
        ),
        (
            "n2 append 0:1 1:3 2:5; n2 commit 1:3; n2 commit 2:5; n1 append 0:1 1:3; \
             n1 vote 4>n4!; n1 cut 0; n1 append 1:2",
            "committed-truncated",
        ),
        // A synced entry that was truncated must be in the log or a snapshot after a restart.
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 sync 1; n2 cut 0; n2 boot; \
             n2 append 0:1; n2 append 1:1",
            "committed-lost",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 sync 1; n2 cut 0; n2 boot; \
             n2 append 0:1; n2 restored 0:1; n2 install 5:1",
            "committed-lost",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 sync 1; n2 cut 0; n2 boot; \
             n2 append 0:1 1:1; n2 install 5:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 sync 1; n2 cut 0; \
             n2 install 5:1; n2 boot; n2 append 6:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 sync 0; n2 cut 0; n2 boot; \
             n2 append 0:1; n2 append 1:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 sync 1; n2 cut 0; n2 boot; \
             n2 purge 1:1; n2 install 5:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 cut 0; n2 install 1:1; \
             n2 purge 1:1; n2 append 2:2",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:1; n2 cut 0; n2 boot; n2 append 0:1",
            "valid",
        ),
        (
            "n1 append 0:1; n1 member 0 1,2,3; n1 sync 0; n1 append 1:1; \
             n1 member 1 1,2,3+7,8,9; n1 boot; n1 append 0:1; n1 member 0 1,2,3; \
             n1 sync 0; n2 append 0:1 1:2; n2 sync 1; n1 append 1:2; n1 sync 1; n1 commit 1:2",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 member 0 1,2,3; n1 sync 1; n2 append 0:1 1:1; n2 sync 1; \
             n1 commit 1:1; n3 append 0:1; n3 commit 0:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n2 append 0:1 1:0; n2 cut 0",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n1 append 1:2",
            "committed-overwritten",
        ),
        // purged <= snapshot <= applied <= committed <= last
        ("n1 append 0:1 1:1; n1 commit 2:1", "committed-beyond-log"),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n1 apply 0; n1 built 0:1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n1 apply 0; n1 built 1:1",
            "snapshot-ahead",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n1 apply 0; n1 built 0:1; n1 purge 0:1; n1 apply 1",
            "valid",
        ),
        (
            "n1 append 0:1 1:1; n1 commit 1:1; n1 apply 0; n1 purge 0:1; n1 apply 1",
            "purged-ahead",
        ),
    ] {
        assert_eq!(verdict(script), expect, "{script}");
    }
}

/// A follower keeps stale entries at the end of its log until the leader overwrites them. Keeping
/// such entries is valid, but they must not count towards a quorum. The test pairs each valid
/// history with a similar invalid one.
#[test]
fn stale_log_tail_is_valid_but_does_not_count_towards_quorum() {
    // n3 was the leader of term 1, and has two synced entries that no other node has. n1 is the
    // leader of term 2, and has matched n3's log only up to index 1.
    let before = "n1 append 0:1 1:1; n1 member 0 1,2,3; n1 sync 1; n2 append 0:1 1:1; \
        n2 member 0 1,2,3; n2 sync 1; \
        n3 append 0:1 1:1 2:1 3:1; n3 member 0 1,2,3; n3 sync 3; n3 vote 1>n3!; n3 lead 1; \
        n3 commit 1:1; \
        n1 vote 2>n1!; n1 lead 2; n1 append 2:2; n1 sync 2; n3 vote 2>n1!; n3 follow 2";
    for (script, expect) in [
        // n1 and n2 form a quorum, while n3 has a different entry at index 2.
        ("n2 append 2:2; n2 sync 2; n1 commit 2:2", "valid"),
        // The leader wrongly counted n3's stale entry towards the quorum.
        ("n2 append 2:2; n1 commit 2:2", "no-quorum"),
        // n3 learns that index 2 is committed, but may apply only entries that match the leader's
        // log.
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 apply 1",
            "valid",
        ),
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 commit 2:1",
            "state-machine-safety",
        ),
        // n3 restarts with the stale entries.
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 boot; n3 vote 2>n1!; \
             n3 append 0:1 1:1 2:1 3:1; n3 sync 3; n3 commit 1:1",
            "valid",
        ),
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 boot; n3 vote 2>n1!; \
             n3 append 0:1 1:1 2:1 3:1; n3 sync 3; n3 commit 3:1",
            "no-quorum",
        ),
        // n3 must truncate all stale entries before it appends. Otherwise index 3 gets a different
        // predecessor.
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 cut 1; n3 append 2:2; n3 commit 2:2",
            "valid",
        ),
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 append 2:2; n3 commit 2:2",
            "log-matching",
        ),
        // n3 may campaign with its stale entries, but must not win, because index 2 is committed.
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 vote 3>n3",
            "valid",
        ),
        (
            "n2 append 2:2; n2 sync 2; n1 commit 2:2; n3 vote 3>n3!; n3 lead 3",
            "leader-completeness",
        ),
    ] {
        assert_eq!(verdict(&format!("{before}; {script}")), expect, "{script}");
    }
}

#[test]
fn membership_must_match_the_log() {
    // n1 has a joint membership at index 2 that n2, the leader of term 2, does not have.
    let before = "n1 append 0:0 1:1 2:1; n1 member 0 1,2,3; n1 member 2 1,2,3+1,2; \
        n2 append 0:0 1:1 2:2 3:2 4:2; n2 member 0 1,2,3; n2 member 4 1,2,3+2,3";
    let replaced = "n1 cut 1; n1 append 2:2 3:2";
    for (script, expect) in [
        ("n2 uses 0 1,2,3 3:2".to_string(), "valid"),
        // The node ignores a membership that it has appended.
        ("n2 uses 0 1,2,3 4:2".into(), "wrong-membership"),
        ("n2 uses - 1,2,3 3:2".into(), "wrong-membership"),
        ("n2 uses 0 1,2 3:2".into(), "wrong-membership"),
        // The report may be older or newer than the node's other observations.
        ("n1 uses 0 1,2,3 1:1; n1 uses 0 1,2,3 3:2".into(), "valid"),
        ("n1 uses 9 1,2 9:2".into(), "valid"),
        // A truncation must undo the membership.
        (format!("{replaced}; n1 uses 0 1,2,3 3:2"), "valid"),
        (
            format!("{replaced}; n1 uses 2 1,2,3 3:2"),
            "wrong-membership",
        ),
        // A restart must find the membership in the log.
        (
            "n1 boot; n1 append 0:0 1:1; n1 uses 0 1,2,3 1:1".into(),
            "valid",
        ),
        (
            "n1 boot; n1 append 0:0 1:1 2:1; n1 uses 0 1,2,3 2:1".into(),
            "wrong-membership",
        ),
        // A snapshot must bring the membership of its last entry.
        ("n3 install 3:2; n3 applied 0 1,2,3".into(), "valid"),
        ("n3 install 4:2; n3 applied 4 1,2,3".into(), "valid"),
        (
            "n3 install 4:2; n3 applied 0 1,2,3".into(),
            "wrong-applied-membership",
        ),
        (
            "n3 install 3:2; n3 applied 4 1,2,3".into(),
            "wrong-applied-membership",
        ),
        (
            "n3 restored 4:2; n3 applied 0 1,2,3".into(),
            "wrong-applied-membership",
        ),
        (
            "n3 install 4:2; n3 uses 0 1,2,3 4:2".into(),
            "wrong-membership",
        ),
        ("n2 applied 0 1,2,3; n2 applied 4 1,2,3".into(), "valid"),
        ("n2 applied 4 2,3".into(), "wrong-applied-membership"),
        ("n2 applied 3 1,2,3".into(), "wrong-applied-membership"),
    ] {
        assert_eq!(verdict(&format!("{before}; {script}")), expect, "{script}");
    }
}

#[test]
fn leader_needs_the_votes_of_a_quorum_whose_logs_are_not_ahead() {
    let before = "n1 append 0:0 1:1; n1 member 0 1,2,3; n2 append 0:0; n3 append 0:0 1:1 2:1; \
        n4 append 0:0";
    for (script, expect) in [
        ("n1 vote 2>n1; n2 vote 2>n1", "valid"),
        // The candidate's disk is slower than the voter's.
        ("n2 vote 2>n1; n1 vote 2>n1", "valid"),
        ("n1 vote 2>n1; n3 vote 2>n1; n2 vote 2>n1", "valid"),
        ("n1 vote 2>n1; n3 vote 2>n1", "elected-with-stale-log"),
        ("n1 vote 2>n1", "elected-without-quorum"),
        (
            "n1 vote 1>n1; n2 vote 1>n1; n1 vote 2>n1",
            "elected-without-quorum",
        ),
        // n4 is not a voter.
        ("n1 vote 2>n1; n4 vote 2>n1", "elected-without-quorum"),
        (
            "n1 member 1 1,2,3+1,4; n1 vote 2>n1; n2 vote 2>n1",
            "elected-without-quorum",
        ),
        (
            "n1 member 1 1,2,3+1,4; n1 vote 2>n1; n2 vote 2>n1; n4 vote 2>n1",
            "valid",
        ),
    ] {
        let script = format!("{before}; {script}; n1 lead 2");
        assert_eq!(verdict(&script), expect, "{script}");
    }
}

#[test]
fn membership_changes_must_not_overlap() {
    let before = "n1 append 0:0; n1 member 0 1,2; n1 sync 0; n2 append 0:0; n2 sync 0; n1 lead 1; \
        n1 append 1:1; n1 member 1 1,2+1; n1 sync 1";
    for (script, expect) in [
        ("n2 append 1:1; n2 sync 1", "valid"),
        ("n2 append 1:1", "overlapping-membership-changes"),
    ] {
        let script = format!("{before}; {script}; n1 append 2:1; n1 member 2 1");
        assert_eq!(verdict(&script), expect, "{script}");
    }
}

#[test]
fn snapshot_must_match_the_log() {
    for (script, expect) in [
        (
            "n1 boot; n1 purge 5:1; n1 up; n1 restored 5:1; n1 stop",
            "valid",
        ),
        (
            "n1 boot; n1 purge 5:1; n1 up; n1 restored 3:1; n1 stop",
            "purged-ahead",
        ),
        ("n1 boot; n1 purge 5:1; n1 up; n1 stop", "purged-ahead"),
        ("n1 damaged; n1 boot; n1 purge 5:1; n1 up; n1 stop", "valid"),
        (
            "n1 append 0:1; n1 commit 0:1; n1 apply 0; n1 built 0:2",
            "state-machine-safety",
        ),
    ] {
        assert_eq!(verdict(script), expect, "{script}");
    }
}

#[test]
fn messages_must_not_run_ahead_of_the_protocol() {
    let before = "n1 append 0:1 1:1 2:1; n1 commit 0:1; n2 append 0:1 1:1 2:1; n2 lead 2";
    for (script, expect) in [
        ("n2 announces 2 1:1", "commit-of-another-term"),
        ("n2 announces 2 0:1", "valid"),
        ("n2 append 3:2; n2 announces 2 3:2", "valid"),
        // The earlier leader has decided on that commit, and has only told its followers.
        ("n1 announces 1 2:1; n2 announces 2 1:1", "valid"),
        ("n2 reads 2 1 1", "valid"),
        ("n2 reads 2 0 1", "stale-read-index"),
        ("n2 reads 2 0 1 forwarded", "stale-read-index"),
        ("n1 reads 1 0 1", "stale-read-index"),
        ("n1 reads 1 0 1 forwarded", "valid"),
        // These can overtake the reports that justify them.
        ("n1 asks 3 3:2; n1 acks 2:1; n1 grants 3>n3 0:1", "valid"),
    ] {
        assert_eq!(verdict(&format!("{before}; {script}")), expect, "{script}");
    }
}

#[test]
fn the_guilty_step_is_blamed_and_its_damage_is_kept() {
    let before = "n1 append 0:1 1:1; n1 member 0 1,2,3; n1 sync 1; n2 append 0:1; n2 member 0 1,2,3; \
        n2 sync 0; n1 vote 1>n1!; n1 lead 1; n2 vote 1>n1!";
    // The guilty step has a `*`.
    for (script, kinds) in [
        (
            "n2 append 1:1; n2 sync 1; n1 lead 3; *n1 announces 3 1:1; n2 commit 1:1; n3 append 0:1 1:2; n3 lead 4",
            &["commit-of-another-term", "leader-completeness"][..],
        ),
        (
            "*n2 boot; n2 append 0:1; n2 sync 0; n2 vote 1>n3",
            &["vote-lost", "double-vote"],
        ),
        ("n2 append 1:1; *n2 acks 1:1; n1 commit 1:1", &["no-quorum"]),
        (
            "n2 append 1:1; n2 acks 1:1; n2 sync 1; n1 append 2:1; *n1 commit 2:1",
            &["no-quorum"],
        ),
        (
            "n2 vote 2>n2; *n2 asks 2 9:1; n1 vote 2>n2; n2 lead 2",
            &["elected-with-stale-log"],
        ),
        (
            "n2 vote 2>n2; n2 asks 2 0:1; n1 vote 2>n2; *n1 grants 2>n2 0:1; n2 lead 2",
            &["elected-with-stale-log"],
        ),
        (
            "n2 vote 2>n2; n1 vote 2>n2; *n2 lead 2",
            &["elected-with-stale-log"],
        ),
        (
            "n2 append 1:1; *n2 cut 0; n2 append 1:1",
            &["truncated-without-conflict"],
        ),
        (
            "*n1 boot; n1 vote 1>n1!; n1 append 0:1; n1 up",
            &["durable-lost"],
        ),
        ("*n1 boot; n1 append 0:1; n1 up", &["durable-lost"]),
        ("n1 vote 2>n2; *n1 boot; n1 vote 1>n1!", &["monotonic-term"]),
        (
            "n1 append 2:1 3:1; n1 boot; n1 vote 1>n1!; n1 append 0:1 1:1 2:1; *n1 lead 1; \
             n1 append 3:1x",
            &["log-matching"],
        ),
        (
            "*n2 install 1:1; n2 applied 1 1,2",
            &["wrong-applied-membership"],
        ),
    ] {
        let script = format!("{before}; {script}");
        let Verdict::Invalid(witness) = check_script(&script.replace('*', "")) else {
            panic!("{script}");
        };
        let found = [Some(&*witness), witness.damage()].into_iter().flatten();
        assert_eq!(
            Vec::from_iter(found.map(|found| found.kind)),
            kinds,
            "{script}"
        );
        let blame = witness.blame.unwrap();
        let step = script.split("; ").nth(blame.step.t.0 as usize).unwrap();
        assert!(
            step.starts_with(&format!("*{} ", blame.node)),
            "{step} in {script}"
        );
    }
}
