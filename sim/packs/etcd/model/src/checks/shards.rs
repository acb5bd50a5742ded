//! The `shards` checker: a shard that moves between replica groups has one owner and keeps its
//! data.
//!
//! * In each epoch, a shard arrives at only one group. Every move starts a new epoch.
//! * A shard arrives with the data that it left with. Keys attached to leases are exempt, because
//!   they may expire in transit.
//! * Some time after the faults end, every shard has an owner.
//! * A request for keys of several shards is rejected, because no group can serve it atomically.
//!
//! The checker compares the arrivals and departures that nodes report, including a hash of the
//! shard's content. The other checkers verify what clients observe of the moved keys.

use crate::checks::slack::Slack;
use crate::{
    checks::{Checker, Verdict, Witness},
    ops,
};
use squall_collections::{Collect, LookupSet};
use squall_history::{EntryKind, Observation, OpId, Ownership, SimTime, View};
use std::{collections::BTreeMap, time::Duration};

pub(crate) const CHECKER: Checker = Checker {
    name: "shards",
    client_side: false,
    prefix: true,
    about: "each shard has one owner at a time; a moved shard eventually reaches its new owner \
            with its data intact; cross-shard requests are rejected",
    applies: &|view| moves(view).next().is_some() || first_cross_shard_success(view).is_some(),
    check: &check,
};

/// The longest time that a shard may stay in transit once the faults have ended.
const MAX_TRANSFER_TIME: Duration = Duration::from_secs(10);

/// A replica's report that a shard arrived at its group or left it.
struct Move {
    at: SimTime,
    group: u64,
    shard: u64,
    epoch: u64,
    arrived: bool,
    hash: u32,
}

fn moves<'h>(view: &View<'h>) -> impl Iterator<Item = Move> + use<'h> {
    view.observations()
        .filter_map(|(at, _, observation)| match observation {
            Observation::Group {
                group,
                saw: observation,
            } => match **observation {
                Observation::Shard {
                    shard,
                    epoch,
                    here: arrived,
                    holds: hash,
                } => Some(Move {
                    at,
                    group: *group,
                    shard,
                    epoch,
                    arrived,
                    hash,
                }),
                _ => None,
            },
            _ => None,
        })
}

/// Returns the intervals in which each group owned a shard, from the shard's first move onwards.
pub(crate) fn owners(view: &View<'_>, end: SimTime) -> Vec<Ownership> {
    let mut all: Vec<(u64, Ownership)> = vec![];
    // Every replica reports each move. Use the first report.
    let mut seen = LookupSet::default();
    for Move {
        at,
        group,
        shard,
        epoch,
        arrived,
        ..
    } in moves(view)
    {
        if !seen.insert((shard, epoch, arrived)) {
            continue;
        }
        if arrived {
            let owner = format!("group {group}, epoch {epoch}");
            all.push((
                shard,
                Ownership {
                    what: format!("shard {shard}"),
                    owner,
                    from: at,
                    to: end,
                },
            ));
        } else if let Some((_, ownership)) = all
            .iter_mut()
            .rfind(|(other, ownership)| *other == shard && ownership.to == end)
        {
            ownership.to = at;
        }
    }
    all.into_iter().map(|(_, ownership)| ownership).collect()
}

/// Returns the time and the id of the first cross-shard operation that succeeded.
fn first_cross_shard_success(view: &View<'_>) -> Option<(SimTime, OpId)> {
    view.observations()
        .find(|(_, _, observation)| matches!(observation, Observation::Group { .. }))?;
    let find = |view: &ops::View<'_>| {
        let mut cross_shard = LookupSet::default();
        view.entries().find_map(|(_, entry)| match &entry.what {
            EntryKind::Invoke {
                op, ask: request, ..
            } => {
                cross_shard.extend(ops::spans_shards(request).then_some(*op));
                None
            }
            EntryKind::Ok { op, .. } => cross_shard.contains(op).then_some((entry.t, *op)),
            _ => None,
        })
    };
    ops::View::with_typed(view, find)?
}

fn check(view: &View<'_>) -> Verdict {
    if let Some((at, op)) = first_cross_shard_success(view) {
        let summary = format!("{op} spans several shards, but succeeded instead of being rejected");
        return Witness::new("cross-shard-accepted", at, vec![op], summary).into();
    }
    // The first report of each arrival and departure, by shard and epoch. Every replica reports it.
    let mut known: BTreeMap<(u64, u64, bool), Move> = BTreeMap::new();
    for event in moves(view) {
        let Move {
            at,
            group,
            shard,
            epoch,
            arrived,
            hash,
        } = event;
        let action = if arrived { "received" } else { "released" };
        if let Some(first) = known.get(&(shard, epoch, arrived)) {
            if first.group != group {
                let text = format!(
                    "groups {} and {group} both {action} shard {shard} in epoch {epoch}",
                    first.group
                );
                return Verdict::invalid("two-owners", at, text);
            }
            if first.hash != hash {
                let text = format!(
                    "replicas of group {group} {action} shard {shard} in epoch {epoch} with \
                     different contents"
                );
                return Verdict::invalid("disagreement", at, text);
            }
            continue;
        }
        if arrived
            && let Some(left) = known
                .get(&(shard, epoch, false))
                .filter(|left| left.hash != hash)
        {
            let text = format!(
                "shard {shard} arrived at group {group} in epoch {epoch} with different \
                 contents than it had when it left group {}",
                left.group
            );
            return Verdict::invalid("changed-in-transit", at, text);
        }
        known.insert((shard, epoch, arrived), event);
    }
    let healed = view
        .entries()
        .find(|(_, entry)| matches!(entry.what, EntryKind::Healed { .. }))
        .map(|(_, entry)| entry.t);
    let end = view
        .entries()
        .last()
        .filter(|_| view.is_complete())
        .map(|(_, entry)| entry.t);
    let last: BTreeMap<u64, &Move> = known
        .iter()
        .map(|((shard, ..), event)| (*shard, event))
        .collect_map();
    let limit = Slack::of(view.entries()).recovery(MAX_TRANSFER_TIME);
    if let Some((healed, end)) = healed.zip(end)
        && let Some(lost) = last
            .values()
            .find(|event| !event.arrived && event.at.max(healed) + limit <= end)
    {
        let text = format!(
            "shard {} left group {} in epoch {}, but never arrived at another group",
            lost.shard, lost.group, lost.epoch
        );
        return Verdict::invalid("lost-shard", end, text);
    }
    Verdict::Valid
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Entry, NodeId};

    #[test]
    fn cross_shard_request_must_be_rejected() {
        let request = |prefix: &str| ops::EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(1),
            ask: ops::Op::Range {
                prefix: prefix.into(),
                at: None,
            },
        };
        let group = Observation::Group {
            group: 1,
            saw: Box::new(Observation::Forgot { before: 1 }),
        };
        let verdict_of = |prefix, what: ops::EntryKind, groups: bool| {
            let observation = ops::EntryKind::Node {
                node: NodeId(1),
                saw: group.clone(),
            };
            let all = [request(prefix), what]
                .into_iter()
                .chain(groups.then_some(observation));
            let history: Vec<Entry> = all
                .map(|what| {
                    ops::Entry {
                        t: SimTime(1),
                        what,
                    }
                    .untyped()
                })
                .collect();
            match check(&View::new(&history)) {
                Verdict::Invalid(witness) => witness.kind,
                other => other.as_str(),
            }
        };
        let response = || ops::EntryKind::Ok {
            op: OpId(1),
            output: ops::Output::Ranged { kvs: vec![] },
            position: None,
        };
        let rejection = ops::EntryKind::Fail {
            op: OpId(1),
            code: "".into(),
            why: String::new(),
        };
        assert_eq!(verdict_of("a", response(), true), "cross-shard-accepted");
        assert_eq!(verdict_of("a/", response(), true), "valid");
        assert_eq!(verdict_of("a", response(), false), "valid");
        assert_eq!(verdict_of("a", rejection, true), "valid");
    }

    /// Runs the checker on a scripted history whose steps are six seconds apart. A step `GROUP
    /// SHARD EPOCH here|away HASH` reports that a shard with that content hash arrived at the group
    /// (`here`) or left it (`away`).
    fn verdict(script: &str) -> &'static str {
        let parse = |line: &str| {
            let words: Vec<&str> = line.split(' ').collect();
            let n = |i: usize| words[i].parse::<u64>().unwrap();
            match words[0] {
                "healed" => EntryKind::Healed {
                    within: 0,
                    nodes: vec![],
                },
                "end" => EntryKind::End,
                _ => {
                    let observation = Observation::Shard {
                        shard: n(1),
                        epoch: n(2),
                        here: words[3] == "here",
                        holds: n(4) as u32,
                    };
                    EntryKind::Node {
                        node: NodeId(1),
                        saw: Observation::Group {
                            group: n(0),
                            saw: Box::new(observation),
                        },
                    }
                }
            }
        };
        let line = |(t, line): (u64, &str)| Entry {
            t: SimTime(t * 6_000_000_000),
            what: parse(line),
        };
        let history: Vec<Entry> = (0..).zip(script.split("; ")).map(line).collect();
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    #[test]
    fn classifies_shard_moves() {
        for (script, expect) in [
            (
                "1 7 2 away 5; 2 7 2 here 5; 2 7 3 away 6; 1 7 3 here 6; 1 7 2 away 5; healed; end",
                "valid",
            ),
            ("1 7 2 away 5; 2 7 2 here 5; 3 7 2 here 5", "two-owners"),
            ("1 7 2 away 5; 1 7 2 away 6", "disagreement"),
            ("1 7 2 away 5; 2 7 2 here 6", "changed-in-transit"),
            ("healed; 1 7 2 away 5; end", "valid"),
            ("healed; 1 7 2 away 5; 1 8 2 away 5; end", "lost-shard"),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }
}
