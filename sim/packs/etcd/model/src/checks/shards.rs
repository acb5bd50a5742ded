//! `shards`: while parts of the data move between groups of replicas, each is in one place, whole.
//!
//! * **one owner**: in one epoch a shard comes to one group only, and each move begins the next epoch.
//! * **whole**: what comes is what left, key by key (but for keys that hang on leases, which may end on the way).
//! * **somewhere**: some time after the faults every shard is served by somebody.
//! * **one at a time**: what asks for keys of several shards at once is refused, since nobody could answer it of one moment.
//!
//! It goes by what nodes tell. What clients were told of moved keys is for the other checkers.

use crate::{
    checks::{Checker, Verdict, Witness},
    ops,
};
use squall_collections::LookupSet;
use squall_history::{EntryKind, Observation, OpId, Ownership, SimTime, View};
use std::{collections::BTreeMap, time::Duration};

pub(crate) const CHECKER: Checker = Checker {
    name: "shards",
    client_side: false,
    prefix: true,
    about: "each shard is in one group at a time, loses nothing on its way, and is served by somebody in the end; nobody is answered over several",
    applies: &|view| moves(view).next().is_some() || over_several(view).is_some(),
    check: &check,
};

/// How long after the faults a shard may still be on its way.
const SETTLED: Duration = Duration::from_secs(10);

/// A shard that came to a group, or left it.
struct Told {
    at: SimTime,
    group: u64,
    shard: u64,
    epoch: u64,
    here: bool,
    holds: u32,
}

fn moves<'h>(view: &View<'h>) -> impl Iterator<Item = Told> + use<'h> {
    view.observations().filter_map(|(at, _, saw)| match saw {
        Observation::Group { group, saw } => match **saw {
            Observation::Shard {
                shard,
                epoch,
                here,
                holds,
            } => Some(Told {
                at,
                group: *group,
                shard,
                epoch,
                here,
                holds,
            }),
            _ => None,
        },
        _ => None,
    })
}

/// Which group had each shard that has moved, from then on.
pub(crate) fn owners(view: &View<'_>, end: SimTime) -> Vec<Ownership> {
    let mut all: Vec<(u64, Ownership)> = vec![];
    // Every replica tells of it; the first one counts.
    let mut told_of = LookupSet::default();
    for Told {
        at,
        group,
        shard,
        epoch,
        here,
        ..
    } in moves(view)
    {
        if !told_of.insert((shard, epoch, here)) {
            continue;
        }
        if here {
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
        } else if let Some((_, own)) = all
            .iter_mut()
            .rfind(|(other, own)| *other == shard && own.to == end)
        {
            own.to = at;
        }
    }
    all.into_iter().map(|(_, own)| own).collect()
}

/// The first operation over several shards that was answered, and when.
fn over_several(view: &View<'_>) -> Option<(SimTime, OpId)> {
    view.observations()
        .find(|(_, _, saw)| matches!(saw, Observation::Group { .. }))?;
    let answered = |view: &ops::View<'_>| {
        let mut asked = LookupSet::default();
        view.entries().find_map(|(_, entry)| match &entry.what {
            EntryKind::Invoke { op, ask, .. } => {
                asked.extend(ops::over_several(ask).then_some(*op));
                None
            }
            EntryKind::Ok { op, .. } => asked.contains(op).then_some((entry.t, *op)),
            _ => None,
        })
    };
    ops::View::of(view, answered)?
}

fn check(view: &View<'_>) -> Verdict {
    let wrong = |kind, at, summary| {
        Verdict::Invalid(Box::new(Witness {
            kind,
            summary,
            details: vec![],
            at,
            ops: vec![],
            surviving: vec![],
        }))
    };
    if let Some((at, op)) = over_several(view) {
        let summary =
            format!("operation {op} asked for keys of several shards at once, and was answered");
        return Verdict::Invalid(Box::new(Witness {
            kind: "not-refused",
            summary,
            details: vec![],
            at,
            ops: vec![op],
            surviving: vec![],
        }));
    }
    // Who let go of a shard and who took it in, by shard and epoch; every replica tells of it.
    let mut known: BTreeMap<(u64, u64, bool), Told> = BTreeMap::new();
    for told in moves(view) {
        let Told {
            at,
            group,
            shard,
            epoch,
            here,
            holds,
        } = told;
        let did = if here { "took in" } else { "let go of" };
        if let Some(first) = known.get(&(shard, epoch, here)) {
            if first.group != group {
                let text = format!(
                    "group {} {did} shard {shard} in epoch {epoch}, and so did group {group}",
                    first.group
                );
                return wrong("two-owners", at, text);
            }
            if first.holds != holds {
                let text = format!(
                    "replicas of group {group} {did} shard {shard} in epoch {epoch}, and do not agree on what it holds"
                );
                return wrong("disagreement", at, text);
            }
            continue;
        }
        if here
            && let Some(left) = known
                .get(&(shard, epoch, false))
                .filter(|left| left.holds != holds)
        {
            let text = format!(
                "shard {shard} came to group {group} in epoch {epoch}, and is not what group {} let go of",
                left.group
            );
            return wrong("not-whole", at, text);
        }
        known.insert((shard, epoch, here), told);
    }
    let healed = view
        .entries()
        .find(|(_, entry)| matches!(entry.what, EntryKind::Healed { .. }))
        .map(|(_, entry)| entry.t);
    let end = view
        .entries()
        .last()
        .filter(|_| view.ended())
        .map(|(_, entry)| entry.t);
    let last: BTreeMap<u64, &Told> = known
        .iter()
        .map(|((shard, ..), told)| (*shard, told))
        .collect();
    if let Some((healed, end)) = healed.zip(end)
        && let Some(lost) = last
            .values()
            .find(|told| !told.here && told.at.max(healed) + SETTLED <= end)
    {
        let text = format!(
            "shard {} left group {} in epoch {}, and came nowhere",
            lost.shard, lost.group, lost.epoch
        );
        return wrong("nowhere", end, text);
    }
    Verdict::Valid
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Entry, NodeId};

    #[test]
    fn who_asks_of_several_shards_is_refused() {
        let ask = |prefix: &str| ops::EntryKind::Invoke {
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
        let judged = |prefix, what: ops::EntryKind, groups: bool| {
            let told = ops::EntryKind::Node {
                node: NodeId(1),
                saw: group.clone(),
            };
            let all = [ask(prefix), what]
                .into_iter()
                .chain(groups.then_some(told));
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
                other => other.word(),
            }
        };
        let answer = || ops::EntryKind::Ok {
            op: OpId(1),
            output: ops::Output::Ranged { kvs: vec![] },
            position: None,
        };
        let refusal = ops::EntryKind::Fail {
            op: OpId(1),
            code: "".into(),
            why: String::new(),
        };
        assert_eq!(judged("a", answer(), true), "not-refused");
        assert_eq!(judged("a/", answer(), true), "valid");
        assert_eq!(judged("a", answer(), false), "valid");
        assert_eq!(judged("a", refusal, true), "valid");
    }

    /// Lines: `group shard epoch here|away holds`, a second apart.
    fn verdict(script: &str) -> &'static str {
        let told = |line: &str| {
            let words: Vec<&str> = line.split(' ').collect();
            let n = |i: usize| words[i].parse::<u64>().unwrap();
            match words[0] {
                "healed" => EntryKind::Healed {
                    within: 0,
                    nodes: vec![],
                },
                "end" => EntryKind::End,
                _ => {
                    let saw = Observation::Shard {
                        shard: n(1),
                        epoch: n(2),
                        here: words[3] == "here",
                        holds: n(4) as u32,
                    };
                    EntryKind::Node {
                        node: NodeId(1),
                        saw: Observation::Group {
                            group: n(0),
                            saw: Box::new(saw),
                        },
                    }
                }
            }
        };
        let line = |(t, line): (u64, &str)| Entry {
            t: SimTime(t * 6_000_000_000),
            what: told(line),
        };
        let history: Vec<Entry> = (0..).zip(script.split("; ")).map(line).collect();
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.word(),
        }
    }

    #[test]
    fn legal_and_illegal_moves() {
        for (script, expect) in [
            (
                "1 7 2 away 5; 2 7 2 here 5; 2 7 3 away 6; 1 7 3 here 6; 1 7 2 away 5; healed; end",
                "valid",
            ),
            ("1 7 2 away 5; 2 7 2 here 5; 3 7 2 here 5", "two-owners"),
            ("1 7 2 away 5; 1 7 2 away 6", "disagreement"),
            ("1 7 2 away 5; 2 7 2 here 6", "not-whole"),
            ("healed; 1 7 2 away 5; end", "valid"),
            ("healed; 1 7 2 away 5; 1 8 2 away 5; end", "nowhere"),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }
}
