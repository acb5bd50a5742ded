//! The `membership` checker: member lists are consistent with earlier additions and removals.
//!
//! An added member is listed until a client requests its removal, and a removed member is never
//! listed again. A voter does not become a learner unless its removal has been requested. The
//! checker records the first response that shows a member to be added, a voter or removed, and
//! compares that response with every list that was requested later.
//!
//! The checker ignores members that are nodes of the run, because faults add and remove them. The
//! `raft` checker verifies that membership changes use joint consensus.

mod fields;

use crate::checks::{Checker, Verdict, Witness, applies, facts::Facts, verdict};
use crate::ops::{
    CompletedOp, MemberId, MemberOp, MemberOutput, Op, OpEnd, OpId, Output, SimTime, View,
    call::Call,
};
use squall_collections::{Collect, DynSort, Lookup};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const CHECKER: Checker = Checker {
    name: "membership",
    client_side: true,
    prefix: true,
    about: "member lists include an added member until it is removed, and never afterwards",
    applies: &|view| {
        applies(view, |view| {
            view.requests()
                .any(|op| matches!(op, Op::Member(_)) || op.call().is_some_and(Call::is_admin))
        })
    },
    check: &|view| verdict(view, check),
};

/// The history indices at which one member was added and removed. A member id is never reused.
#[derive(Default)]
struct MemberHistory {
    /// The history index and the operation of the first response that showed that the member
    /// exists.
    added: Option<(usize, OpId)>,
    /// The history index at which a client first requested a removal of the member that may have
    /// taken effect.
    removal_invoked: Option<usize>,
    /// The history index and the operation of the first response that showed that the member was
    /// removed.
    removed: Option<(usize, OpId)>,
}

fn check(view: &View<'_>) -> Verdict {
    let member_ops = fields::to_member_ops(view.ops());
    match check_lists(&member_ops) {
        Verdict::Valid => fields::check(view.ops(), &member_ops, &Facts::of(view))
            .map_or(Verdict::Valid, |witness| {
                Verdict::Invalid(Box::new(witness))
            }),
        violation => violation,
    }
}

fn check_lists(ops: &[CompletedOp]) -> Verdict {
    let mut records: BTreeMap<MemberId, MemberHistory> = BTreeMap::new();
    for op in ops {
        match (&op.ask, &op.end) {
            (
                Op::Member(MemberOp::AddLearner { .. }),
                OpEnd::Ok(_, Output::Member(MemberOutput::Added { member })),
            ) => {
                records.entry(*member).or_default().added = Some((op.ended_at, op.id));
            }
            (Op::Member(MemberOp::Remove { member }), end) => {
                let record = records.entry(*member).or_default();
                if matches!(end, OpEnd::Fail(_)) {
                    continue;
                }
                record.removal_invoked = Some(
                    record
                        .removal_invoked
                        .map_or(op.invoked_at, |at| at.min(op.invoked_at)),
                );
                if matches!(end, OpEnd::Ok(..)) {
                    let this = (op.ended_at, op.id);
                    record.removed = Some(record.removed.map_or(this, |first| first.min(this)));
                }
            }
            _ => {}
        }
    }
    // Lists are evidence too: a listed member was added, and one that is missing later was removed.
    // Ids that fit in 32 bits belong to the run's own nodes.
    let mut lists: Vec<(&CompletedOp, BTreeSet<MemberId>)> = ops
        .iter()
        .filter_map(|op| Some((op, listed(op)?)))
        .collect();
    lists.dyn_sort_by_key(|(op, _)| op.ended_at);
    let all_members: BTreeSet<MemberId> = lists
        .iter()
        .flat_map(|(_, members)| members.iter().copied())
        .collect_set();
    for member in all_members
        .into_iter()
        .filter(|member| member.0 > u64::from(u32::MAX))
    {
        let record = records.entry(member).or_default();
        for (op, members) in &lists {
            let this = (op.ended_at, op.id);
            if members.contains(&member) {
                record.added = Some(record.added.map_or(this, |first| first.min(this)))
            } else if record.added.is_some_and(|(end, _)| end < op.invoked_at) {
                record.removed = Some(record.removed.map_or(this, |first| first.min(this)));
            }
        }
    }
    // For each member, the first response that showed it as a voter.
    let mut voter_since: Lookup<MemberId, (usize, OpId)> = Lookup::default();
    for op in ops {
        let mut promoted = Vec::new();
        match (&op.ask, op.output()) {
            (Op::Member(MemberOp::Promote { member }), Some(_)) => promoted.push(*member),
            (_, Some(Output::Member(MemberOutput::Members { members }))) => {
                promoted.extend(members.iter().filter(|m| !m.learner).map(|m| m.member))
            }
            _ => {}
        }
        for member in promoted {
            let first = voter_since.entry(member).or_insert((op.ended_at, op.id));
            *first = (*first).min((op.ended_at, op.id));
        }
    }
    for op in ops {
        let OpEnd::Ok(at, Output::Member(MemberOutput::Members { members })) = &op.end else {
            continue;
        };
        // A voter may become a learner only while it is being removed.
        let is_not_leaving = |member: MemberId| {
            let invoked = records
                .get(&member)
                .and_then(|record| record.removal_invoked);
            member.0 > u64::from(u32::MAX) && invoked.is_none_or(|invoked| invoked > op.ended_at)
        };
        for seen in members
            .iter()
            .filter(|m| m.learner && is_not_leaving(m.member))
        {
            if let Some((_, by)) = voter_since
                .get(&seen.member)
                .filter(|(end, _)| *end < op.invoked_at)
            {
                let text = format!(
                    "{}'s {} listed member {} as a learner, but {by} had already shown it as a \
                     voter",
                    op.client, op.id, seen.member
                );
                let witness = Witness::new("demoted", *at, vec![*by, op.id], text);
                return Verdict::Invalid(Box::new(witness));
            }
        }
        for (member, record) in &records {
            let listed = members.iter().any(|m| m.member == *member);
            if let Some(witness) = check_listing(op, *at, *member, record, listed) {
                return Verdict::Invalid(Box::new(witness));
            }
        }
    }
    Verdict::Valid
}

fn listed(op: &CompletedOp) -> Option<BTreeSet<MemberId>> {
    match op.output()? {
        Output::Member(MemberOutput::Members { members }) => {
            Some(members.iter().map(|m| m.member).collect())
        }
        _ => None,
    }
}

fn check_listing(
    list: &CompletedOp,
    at: SimTime,
    member: MemberId,
    record: &MemberHistory,
    listed: bool,
) -> Option<Witness> {
    let (kind, by, finding, evidence) = match (listed, record) {
        (
            true,
            MemberHistory {
                removed: Some((end, by)),
                ..
            },
        ) if *end < list.invoked_at => (
            "removed-member-listed",
            *by,
            "listed",
            "had already shown that it was removed",
        ),
        (
            false,
            MemberHistory {
                added: Some((end, by)),
                removal_invoked,
                ..
            },
        ) if *end < list.invoked_at
            && removal_invoked.is_none_or(|invoked| invoked > list.ended_at) =>
        {
            (
                "lost",
                *by,
                "did not list",
                "had shown that the member exists. No client had removed the member",
            )
        }
        _ => return None,
    };
    let summary = format!(
        "{}'s {} {finding} member {member}, although {by} {evidence}",
        list.client, list.id
    );
    Some(Witness::new(kind, at, vec![by, list.id], summary))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, EntryKind, MemberInfo};

    /// Runs the checker on a scripted history, and returns the violation kind or the verdict.
    ///
    /// `add 1 7` is a complete operation that adds member 7. `remove 2 7` and `list 3` are
    /// requests, and `ok 2` and `listed 3 7` are their responses. The first number is the operation
    /// id and the others are members. A `+` after a member marks a voter.
    fn verdict(script: &str) -> &'static str {
        let mut history = Vec::new();
        for line in script.split("; ") {
            let words: Vec<&str> = line.split(' ').collect();
            let op = OpId(words[1].parse().unwrap());
            let member = |word: &str| MemberId((1 << 40) + word.parse::<u64>().unwrap());
            let invoke = |request| EntryKind::Invoke {
                client: ClientId(1),
                op,
                ask: Op::Member(request),
            };
            let done = |output| EntryKind::Ok {
                op,
                output: Output::Member(output),
                position: None,
            };
            let kinds = match words[..] {
                ["add", _, m] => {
                    vec![
                        invoke(MemberOp::AddLearner { url: "u".into() }),
                        done(MemberOutput::Added { member: member(m) }),
                    ]
                }
                ["remove", _, m] => vec![invoke(MemberOp::Remove { member: member(m) })],
                ["ok", _] => vec![done(MemberOutput::Removed)],
                ["no", _] => vec![EntryKind::Fail {
                    op,
                    code: "".into(),
                    why: String::new(),
                }],
                ["promote", _, m] => vec![
                    invoke(MemberOp::Promote { member: member(m) }),
                    done(MemberOutput::Promoted),
                ],
                ["list", _] => vec![invoke(MemberOp::List)],
                ["listed", _, ref all @ ..] => {
                    let members = all
                        .iter()
                        .map(|m| MemberInfo {
                            member: member(m.trim_end_matches('+')),
                            learner: !m.ends_with('+'),
                        })
                        .collect();
                    vec![done(MemberOutput::Members { members })]
                }
                _ => panic!("{line}"),
            };
            history.extend(kinds.into_iter().map(|what| Entry {
                t: SimTime(1),
                what,
            }));
        }
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    #[test]
    fn classifies_member_lists() {
        for (script, expect) in [
            (
                "add 1 7; list 2; listed 2 7; remove 3 7; ok 3; list 4; listed 4",
                "valid",
            ),
            ("add 1 7; list 2; listed 2", "lost"),
            ("add 1 7; remove 3 7; list 2; listed 2", "valid"),
            ("add 1 7; remove 3 7; list 2; listed 2 7", "valid"),
            (
                "add 1 7; remove 3 7; ok 3; list 2; listed 2 7",
                "removed-member-listed",
            ),
            ("add 1 7; remove 3 7; list 2; ok 3; listed 2 7", "valid"),
            ("list 2; add 1 7; listed 2", "valid"),
            ("list 2; listed 2 7 8", "valid"),
            ("list 2; listed 2 7; list 3; listed 3", "lost"),
            ("list 2; list 3; listed 2 7; listed 3", "valid"),
            ("list 2; listed 2 7; remove 4 7; list 3; listed 3", "valid"),
            (
                "list 2; listed 2 7; remove 4 7; no 4; list 3; listed 3",
                "lost",
            ),
            (
                "list 2; listed 2 7; remove 4 7; list 3; listed 3; list 5; listed 5 7",
                "removed-member-listed",
            ),
            ("add 1 7; promote 2 7; list 3; listed 3 7+", "valid"),
            ("add 1 7; promote 2 7; list 3; listed 3 7", "demoted"),
            ("list 2; listed 2 7+; list 3; listed 3 7", "demoted"),
            ("list 2; list 3; listed 3 7+; listed 2 7", "valid"),
            (
                "list 2; listed 2 7+; remove 4 7; list 3; listed 3 7",
                "valid",
            ),
            (
                "list 2; listed 2 7+; remove 4 7; no 4; list 3; listed 3 7",
                "demoted",
            ),
            ("list 2; listed 2 7; list 3; listed 3 7+", "valid"),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }
}
