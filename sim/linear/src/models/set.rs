//! A set, empty at first.
//!
//! | call | legal answers | after |
//! | --- | --- | --- |
//! | `add v` | - | with v |
//! | `remove v` | - | without v |
//! | `contains v` | whether v is in it | the same |
//! | `read` | every member, in any order | the same |

use crate::{
    call::NEVER,
    model::{CallOf, Model, Nature, Suspects},
    persistent::Members,
    raw::{RawCall, RawEnd, Value},
    reading::{Parsed, Reads, bad_answer, bad_input},
    refute::SUSPECTS_MAX,
};
use rustc_hash::FxHashMap;
use std::{collections::BTreeSet, sync::Arc};

/// What is asked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Ask {
    /// Have this.
    Add(Value),
    /// Do not have this.
    Remove(Value),
    /// Do you have this?
    Contains(Value),
    /// What do you have?
    Read,
}

/// What is answered.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// Done.
    Done,
    /// It has it, or not.
    Has(bool),
    /// All that it has, in order, each once.
    Members(Arc<[Value]>),
}

/// The model.
pub struct Set;

impl Model for Set {
    type State = Members;
    type Input = Ask;
    type Output = Answer;

    fn may_lose_hope(&self) -> bool {
        false
    }

    fn init(&self) -> Members {
        Members::default()
    }

    fn step(&self, state: &Members, input: &Ask, output: Option<&Answer>) -> Option<Members> {
        match (input, output) {
            (Ask::Add(value), Some(Answer::Done) | None) => Some(state.with(value)),
            (Ask::Remove(value), Some(Answer::Done) | None) => Some(state.without(value)),
            (Ask::Contains(value), Some(Answer::Has(yes))) => {
                (state.has(value) == *yes).then(|| state.clone())
            }
            (Ask::Read, Some(Answer::Members(members))) => (members.len() == state.len()
                && members.iter().all(|member| state.has(member)))
            .then(|| state.clone()),
            (Ask::Contains(_) | Ask::Read, None) => Some(state.clone()),
            _ => None,
        }
    }

    fn nature(&self, input: &Ask, output: Option<&Answer>) -> Nature {
        match (input, output) {
            (Ask::Contains(_) | Ask::Read, _) => Nature::Observes,
            (_, Some(Answer::Done) | None) => Nature::Adds,
            _ => Nature::Changes,
        }
    }

    fn goes_with(&self, gone: (&Ask, Option<&Answer>), other: (&Ask, Option<&Answer>)) -> bool {
        let (Ask::Add(value) | Ask::Remove(value)) = gone.0 else {
            return false;
        };
        match other {
            // Whoever changed or looked at that member.
            (Ask::Add(v) | Ask::Remove(v) | Ask::Contains(v), _) => v == value,
            (Ask::Read, _) => true,
        }
    }

    fn parts(&self, input: &Ask, output: Option<&Answer>) -> Option<Vec<Value>> {
        Some(match (input, output) {
            (Ask::Add(value) | Ask::Remove(value) | Ask::Contains(value), _) => vec![value.clone()],
            (Ask::Read, Some(Answer::Members(members))) => members.to_vec(),
            (Ask::Read, _) => vec![],
        })
    }

    fn restrict(
        &self,
        input: &Ask,
        output: Option<&Answer>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Ask, Option<Answer>)> {
        match (input, output) {
            (Ask::Add(value) | Ask::Remove(value) | Ask::Contains(value), _) => kept
                .contains(value)
                .then(|| (input.clone(), output.cloned())),
            (Ask::Read, Some(Answer::Members(members))) => Some((
                Ask::Read,
                Some(Answer::Members(
                    kept.iter()
                        .filter(|member| members.binary_search(member).is_ok())
                        .cloned()
                        .collect(),
                )),
            )),
            (Ask::Read, _) => None,
        }
    }

    /// Members by which there is no order. Where nothing is ever removed that can be told of all of them at once: a member comes once, after
    /// it was first added, and before it is in for certain, which is when that add returned, or a read that shows it.
    fn suspects(&self, calls: &[CallOf<Self>]) -> Suspects {
        if calls
            .iter()
            .any(|call| matches!(call.input, Ask::Remove(_)))
        {
            return Suspects {
                parts: vec![],
                others: true,
            };
        }
        // Of each member: when it was first added, and from when on it is in for certain.
        let mut known: FxHashMap<&Value, (usize, usize)> = FxHashMap::default();
        for call in calls {
            let mut is_in = |member, added: usize| {
                let (first, certain) = known.entry(member).or_insert((NEVER, NEVER));
                (*first, *certain) = ((*first).min(added), (*certain).min(call.returned));
            };
            match (&call.input, &call.output) {
                (Ask::Add(member), _) => is_in(member, call.invoked),
                (Ask::Contains(member), Some(Answer::Has(true))) => is_in(member, NEVER),
                (Ask::Read, Some(Answer::Members(members))) => {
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
                (Ask::Contains(member), Some(Answer::Has(true))) => Some(member).filter(too_early),
                (Ask::Contains(member), Some(Answer::Has(false))) => known
                    .get(member)
                    .filter(|times| is_certain(times))
                    .map(|_| member),
                (Ask::Read, Some(Answer::Members(members))) => {
                    let shown = members
                        .iter()
                        .filter(|member| known.get(*member).is_some_and(is_certain))
                        .count();
                    let missing = || {
                        known.iter().filter(|(member, times)| {
                            is_certain(times) && members.binary_search(member).is_err()
                        })
                    };
                    // The one that was added first, wherever the map has it.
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
        shown(state.sorted())
    }

    fn show_call(&self, input: &Ask, output: Option<&Answer>) -> String {
        let answer = match output {
            Some(Answer::Has(yes)) => format!(": {yes}"),
            Some(Answer::Members(members)) => format!(": {}", shown(members.iter())),
            Some(Answer::Done) | None => String::new(),
        };
        match input {
            Ask::Add(value) => format!("add {value}"),
            Ask::Remove(value) => format!("remove {value}"),
            Ask::Contains(value) => format!("contains {value}{answer}"),
            Ask::Read => format!("read{answer}"),
        }
    }
}

/// Members in order, each once.
fn sorted(members: &Arc<[Value]>) -> Arc<[Value]> {
    if members.is_sorted_by(|a, b| a < b) {
        return members.clone();
    }
    let mut all = members.to_vec();
    all.sort();
    all.dedup();
    all.into()
}

/// Members, the first few of many.
fn shown<'v>(members: impl IntoIterator<Item = &'v Value>) -> String {
    let all: Vec<String> = members.into_iter().map(Value::to_string).collect();
    match all.len().checked_sub(SHOWN_MAX) {
        None | Some(0) => format!("{{{}}}", all.join(" ")),
        Some(more) => format!("{{{} … and {more} more}}", all[..SHOWN_MAX].join(" ")),
    }
}

/// No more members are told.
const SHOWN_MAX: usize = 100;

pub(super) fn parse(call: &RawCall, _: Reads) -> Parsed<Ask, Answer> {
    if matches!(call.end, RawEnd::Failed(_)) {
        return Ok(None);
    }
    let answer = if let RawEnd::Ok(Some(value)) = &call.end {
        Some(value)
    } else {
        None
    };
    let value = call.input.clone();
    Ok(Some(match (&*call.kind, answer) {
        ("add", _) => (Ask::Add(value), Some(Answer::Done)),
        ("remove", _) => (Ask::Remove(value), Some(Answer::Done)),
        ("contains", Some(Value::Bool(yes))) => (Ask::Contains(value), Some(Answer::Has(*yes))),
        ("contains", None) => (Ask::Contains(value), None),
        ("contains", _) => return bad_answer(call, "true or false"),
        ("read", Some(Value::List(members))) => (Ask::Read, Some(Answer::Members(sorted(members)))),
        ("read", Some(Value::Nil) | None) => (Ask::Read, None),
        ("read", _) => return bad_answer(call, "a list"),
        _ => return bad_input(call, "add, remove, contains or read"),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call::{Call, CallId};

    /// A call, and from when to when it lasted.
    type Lasting = (Ask, Option<Answer>, usize, usize);

    fn suspects(calls: &[Lasting]) -> (Vec<Vec<Value>>, bool) {
        let call = |(id, (input, output, invoked, returned)): (u64, &Lasting)| Call {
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
    fn members_that_are_lost_or_seen_too_early_are_found_at_a_glance() {
        let add = |n, from, to| (Ask::Add(Value::Int(n)), Some(Answer::Done), from, to);
        let read = |all: &[i64], from, to| {
            (
                Ask::Read,
                Some(Answer::Members(
                    all.iter().map(|n| Value::Int(*n)).collect(),
                )),
                from,
                to,
            )
        };
        let has = |n, yes, from, to| {
            (
                Ask::Contains(Value::Int(n)),
                Some(Answer::Has(yes)),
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
            "it may have come late"
        );
        assert_eq!(
            suspects(&[add(1, 0, NEVER), read(&[1], 1, 2), read(&[], 3, 4)]),
            one(1),
            "it was seen"
        );
        assert_eq!(
            suspects(&[add(1, 0, NEVER), read(&[], 1, 2), read(&[1], 3, 4)]),
            none
        );
        assert_eq!(
            suspects(&[read(&[1], 0, 1), add(1, 2, 3)]),
            one(1),
            "before it was added"
        );
        assert_eq!(suspects(&[read(&[7], 0, 1)]), one(7), "nobody added it");
        assert_eq!(suspects(&[add(1, 0, 1), has(1, false, 2, 3)]), one(1));
        assert_eq!(suspects(&[has(1, true, 0, 1), add(1, 2, 3)]), one(1));
        let removed = (Ask::Remove(Value::Int(1)), Some(Answer::Done), 2, 3);
        assert_eq!(
            suspects(&[add(1, 0, 1), removed, read(&[], 4, 5)]),
            (vec![], true),
            "nothing is said of these"
        );
    }
}
