//! The model `set`.

use crate::{
    call::NEVER,
    conversion::{Parsed, bad_input, bad_output},
    model::{CallOf, Model, OpKind, Suspects},
    persistent::Members,
    raw::{RawCall, RawOutcome, Value},
    refute::SUSPECTS_MAX,
};
use rustc_hash::FxHashMap;
use std::{collections::BTreeSet, sync::Arc};

/// An operation on a set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetOp {
    /// Adds a member.
    Add(Value),
    /// Removes a member.
    Remove(Value),
    /// Tests whether a value is a member.
    Contains(Value),
    /// Reads all members.
    Read,
}

/// The response of a set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetResponse {
    /// An add or a remove succeeded.
    Done,
    /// The result of a membership test.
    Has(bool),
    /// All members, sorted and without duplicates.
    Members(Arc<[Value]>),
}

/// A set that starts empty.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `add v` | none | with `v` |
/// | `remove v` | none | without `v` |
/// | `contains v` | whether `v` is a member | unchanged |
/// | `read` | all members, in any order | unchanged |
pub struct Set;

impl Model for Set {
    type State = Members;
    type Input = SetOp;
    type Output = SetResponse;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Members {
        Members::default()
    }

    fn step(
        &self,
        state: &Members,
        input: &SetOp,
        output: Option<&SetResponse>,
    ) -> Option<Members> {
        match (input, output) {
            (SetOp::Add(value), Some(SetResponse::Done) | None) => Some(state.with(value)),
            (SetOp::Remove(value), Some(SetResponse::Done) | None) => Some(state.without(value)),
            (SetOp::Contains(value), Some(SetResponse::Has(yes))) => {
                (state.has(value) == *yes).then(|| state.clone())
            }
            (SetOp::Read, Some(SetResponse::Members(members))) => (members.len() == state.len()
                && members.iter().all(|member| state.has(member)))
            .then(|| state.clone()),
            (SetOp::Contains(_) | SetOp::Read, None) => Some(state.clone()),
            _ => None,
        }
    }

    fn op_kind(&self, input: &SetOp, output: Option<&SetResponse>) -> OpKind {
        match (input, output) {
            (SetOp::Contains(_) | SetOp::Read, _) => OpKind::Observes,
            (_, Some(SetResponse::Done) | None) => OpKind::Adds,
            _ => OpKind::Changes,
        }
    }

    fn depends_on(
        &self,
        call: (&SetOp, Option<&SetResponse>),
        dependency: (&SetOp, Option<&SetResponse>),
    ) -> bool {
        let (SetOp::Add(value) | SetOp::Remove(value)) = dependency.0 else {
            return false;
        };
        match call {
            // The calls that change or test the same member.
            (SetOp::Add(v) | SetOp::Remove(v) | SetOp::Contains(v), _) => v == value,
            (SetOp::Read, _) => true,
        }
    }

    fn parts(&self, input: &SetOp, output: Option<&SetResponse>) -> Option<Vec<Value>> {
        Some(match (input, output) {
            (SetOp::Add(value) | SetOp::Remove(value) | SetOp::Contains(value), _) => {
                vec![value.clone()]
            }
            (SetOp::Read, Some(SetResponse::Members(members))) => members.to_vec(),
            (SetOp::Read, _) => vec![],
        })
    }

    fn restrict(
        &self,
        input: &SetOp,
        output: Option<&SetResponse>,
        kept: &BTreeSet<Value>,
    ) -> Option<(SetOp, Option<SetResponse>)> {
        match (input, output) {
            (SetOp::Add(value) | SetOp::Remove(value) | SetOp::Contains(value), _) => kept
                .contains(value)
                .then(|| (input.clone(), output.cloned())),
            (SetOp::Read, Some(SetResponse::Members(members))) => Some((
                SetOp::Read,
                Some(SetResponse::Members(
                    kept.iter()
                        .filter(|member| members.binary_search(member).is_ok())
                        .cloned()
                        .collect(),
                )),
            )),
            (SetOp::Read, _) => None,
        }
    }

    /// Finds set members that a read misses after they were added, or observes before they were
    /// added. This applies only if the history has no removes.
    ///
    /// In such a history, each member enters the set exactly once: after its first add is invoked,
    /// and before any call that adds or observes it returns.
    fn suspects(&self, calls: &[CallOf<Self>]) -> Suspects {
        if calls
            .iter()
            .any(|call| matches!(call.input, SetOp::Remove(_)))
        {
            return Suspects {
                parts: vec![],
                others: true,
            };
        }
        // For each member: the invocation of its first add, and the position from which it must be
        // present.
        let mut known: FxHashMap<&Value, (usize, usize)> = FxHashMap::default();
        for call in calls {
            let mut is_in = |member, added: usize| {
                let (first, certain) = known.entry(member).or_insert((NEVER, NEVER));
                (*first, *certain) = ((*first).min(added), (*certain).min(call.returned));
            };
            match (&call.input, &call.output) {
                (SetOp::Add(member), _) => is_in(member, call.invoked),
                (SetOp::Contains(member), Some(SetResponse::Has(true))) => is_in(member, NEVER),
                (SetOp::Read, Some(SetResponse::Members(members))) => {
                    members.iter().for_each(|member| is_in(member, NEVER))
                }
                _ => {}
            }
        }
        let mut times: Vec<usize> = known.values().map(|(_, certain)| *certain).collect();
        times.sort();
        let mut found: Vec<(usize, &Value)> = vec![];
        for call in calls.iter().filter(|call| call.returned != NEVER) {
            let is_certain = |(_, certain): &(usize, usize)| *certain < call.invoked;
            let too_early = |member: &&Value| {
                known
                    .get(*member)
                    .is_some_and(|(first, _)| *first > call.returned)
            };
            let wrong = match (&call.input, &call.output) {
                (SetOp::Contains(member), Some(SetResponse::Has(true))) => {
                    Some(member).filter(too_early)
                }
                (SetOp::Contains(member), Some(SetResponse::Has(false))) => known
                    .get(member)
                    .filter(|times| is_certain(times))
                    .map(|_| member),
                (SetOp::Read, Some(SetResponse::Members(members))) => {
                    let shown = members
                        .iter()
                        .filter(|member| known.get(*member).is_some_and(is_certain))
                        .count();
                    let missing = || {
                        known.iter().filter(|(member, times)| {
                            is_certain(times) && members.binary_search(member).is_err()
                        })
                    };
                    // Choose the missing member that was added first, so that hash order does not
                    // matter.
                    let lost = (shown < times.partition_point(|certain| *certain < call.invoked))
                        .then(|| {
                            missing()
                                .min_by_key(|(member, (first, _))| (*first, **member))
                                .map(|(member, _)| *member)
                        });
                    lost.flatten().or_else(|| members.iter().find(too_early))
                }
                _ => None,
            };
            found.extend(wrong.map(|member| (call.returned, member)));
            if found.len() == SUSPECTS_MAX {
                break;
            }
        }
        found.sort();
        Suspects {
            parts: found
                .into_iter()
                .map(|(_, member)| vec![member.clone()])
                .collect(),
            others: false,
        }
    }

    fn show_state(&self, state: &Members) -> String {
        format_members(state.sorted())
    }

    fn show_call(&self, input: &SetOp, output: Option<&SetResponse>) -> String {
        let response = match output {
            Some(SetResponse::Has(yes)) => format!(": {yes}"),
            Some(SetResponse::Members(members)) => format!(": {}", format_members(members.iter())),
            Some(SetResponse::Done) | None => String::new(),
        };
        match input {
            SetOp::Add(value) => format!("add {value}"),
            SetOp::Remove(value) => format!("remove {value}"),
            SetOp::Contains(value) => format!("contains {value}{response}"),
            SetOp::Read => format!("read{response}"),
        }
    }
}

/// Returns the members sorted and without duplicates.
fn sorted(members: &Arc<[Value]>) -> Arc<[Value]> {
    if members.is_sorted_by(|a, b| a < b) {
        return members.clone();
    }
    let mut all = members.to_vec();
    all.sort();
    all.dedup();
    all.into()
}

/// Formats a set, listing at most `SHOWN_MAX` members.
fn format_members<'v>(members: impl IntoIterator<Item = &'v Value>) -> String {
    let all: Vec<String> = members.into_iter().map(Value::to_string).collect();
    match all.len().checked_sub(SHOWN_MAX) {
        None | Some(0) => format!("{{{}}}", all.join(" ")),
        Some(more) => format!("{{{} … and {more} more}}", all[..SHOWN_MAX].join(" ")),
    }
}

/// The maximum number of members that a message lists.
const SHOWN_MAX: usize = 100;

pub(super) fn parse(call: &RawCall) -> Parsed<SetOp, SetResponse> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    let response = if let RawOutcome::Ok(Some(value)) = &call.end {
        Some(value)
    } else {
        None
    };
    let value = call.input.clone();
    Ok(Some(match (&*call.kind, response) {
        ("add", _) => (SetOp::Add(value), Some(SetResponse::Done)),
        ("remove", _) => (SetOp::Remove(value), Some(SetResponse::Done)),
        ("contains", Some(Value::Bool(yes))) => {
            (SetOp::Contains(value), Some(SetResponse::Has(*yes)))
        }
        ("contains", None) if call.end == RawOutcome::Unknown => (SetOp::Contains(value), None),
        ("contains", _) => return bad_output(call, "true or false"),
        ("read", Some(Value::List(members))) => {
            (SetOp::Read, Some(SetResponse::Members(sorted(members))))
        }
        ("read", Some(Value::Nil)) => (SetOp::Read, Some(SetResponse::Members(Arc::from([])))),
        ("read", None) => (SetOp::Read, None),
        ("read", _) => return bad_output(call, "a list"),
        _ => return bad_input(call, "add, remove, contains or read"),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call::{Call, CallId};

    /// A call's input, output, invocation position and return position.
    type TimedCall = (SetOp, Option<SetResponse>, usize, usize);

    fn suspects(calls: &[TimedCall]) -> (Vec<Vec<Value>>, bool) {
        let call = |(id, (input, output, invoked, returned)): (u64, &TimedCall)| Call {
            id: CallId(id),
            input: input.clone(),
            output: output.clone(),
            invoked: *invoked,
            returned: *returned,
        };
        let calls: Vec<_> = (1..).zip(calls).map(call).collect();
        let Suspects { parts, others } = Set.suspects(&calls);
        (parts, others)
    }

    #[test]
    fn suspects_members_that_are_lost_or_read_too_early() {
        let add = |n, from, to| (SetOp::Add(Value::Int(n)), Some(SetResponse::Done), from, to);
        let read = |all: &[i64], from, to| {
            (
                SetOp::Read,
                Some(SetResponse::Members(
                    all.iter().map(|n| Value::Int(*n)).collect(),
                )),
                from,
                to,
            )
        };
        let has = |n, yes, from, to| {
            (
                SetOp::Contains(Value::Int(n)),
                Some(SetResponse::Has(yes)),
                from,
                to,
            )
        };
        let one = |n| (vec![vec![Value::Int(n)]], false);
        let none = (vec![], false);
        assert_eq!(
            suspects(&[add(1, 0, 1), add(2, 2, 3), read(&[2], 4, 5)]),
            one(1)
        );
        assert_eq!(
            suspects(&[
                add(1, 0, 1),
                add(2, 2, 5),
                read(&[1], 4, 6),
                read(&[1, 2], 3, 7)
            ]),
            none,
            "the add may take effect after the read"
        );
        assert_eq!(
            suspects(&[add(1, 0, NEVER), read(&[1], 1, 2), read(&[], 3, 4)]),
            one(1),
            "the member was read and then lost"
        );
        assert_eq!(
            suspects(&[add(1, 0, NEVER), read(&[], 1, 2), read(&[1], 3, 4)]),
            none
        );
        assert_eq!(
            suspects(&[read(&[1], 0, 1), add(1, 2, 3)]),
            one(1),
            "the member was read before it was added"
        );
        assert_eq!(
            suspects(&[read(&[7], 0, 1)]),
            one(7),
            "the member was never added"
        );
        assert_eq!(suspects(&[add(1, 0, 1), has(1, false, 2, 3)]), one(1));
        assert_eq!(suspects(&[has(1, true, 0, 1), add(1, 2, 3)]), one(1));
        let removed = (SetOp::Remove(Value::Int(1)), Some(SetResponse::Done), 2, 3);
        assert_eq!(
            suspects(&[add(1, 0, 1), removed, read(&[], 4, 5)]),
            (vec![], true),
            "a history with removes is not analysed"
        );
    }
}
