//! Decides without a search whether the history of a set is linearizable.
//!
//! A set only grows, so its reads must form a chain of subsets. That fixes the order up to
//! operations that commute: the adds that the smallest read contains, the reads of that size, the
//! further adds that the next read contains, and so on. The history is linearizable exactly if real
//! time agrees with these stages. A search would try every subset of the concurrent adds.

use squall_collections::Collect;
use squall_linear::{RawCall, RawOutcome, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Returns true if `calls` are linearizable. Returns false if they are not, or if a value is added
/// more than once.
pub(crate) fn is_linearizable(calls: &[RawCall]) -> bool {
    stages(calls).is_some_and(|stages| {
        let mut last_invoked = 0;
        stages.iter().all(|stage| {
            let is_in_order = stage.iter().all(|call| call.returned >= last_invoked);
            let invoked = stage.iter().map(|call| call.invoked);
            last_invoked = invoked.fold(last_invoked, usize::max);
            is_in_order
        })
    })
}

/// Removes the members that a read has repeated, and returns whether there were any. The model ignores
/// them, and `known-values` reports them.
pub(crate) fn remove_repeated_members(calls: &mut [RawCall]) -> bool {
    let mut has_removed = false;
    for call in calls {
        if let RawOutcome::Ok(Some(Value::List(members))) = &mut call.end {
            let mut seen = BTreeSet::new();
            let distinct = Vec::from_iter(members.iter().filter(|it| seen.insert(*it)).cloned());
            has_removed |= distinct.len() < members.len();
            *members = distinct.into_iter().collect();
        }
    }
    has_removed
}

/// Removes the adds with unknown outcomes that a violation does not need, and their values from all
/// reads. That cannot create a violation. Returns `None` if a search can afford these adds.
/// In a long history, this applies to all adds.
pub(crate) fn without_irrelevant_adds(calls: &[RawCall]) -> Option<Vec<RawCall>> {
    const AFFORDABLE: usize = 10;
    const LONG: usize = 500;
    let is_candidate = |call: &&RawCall| {
        &*call.kind == "add" && (call.end == RawOutcome::Unknown || calls.len() > LONG)
    };
    let values = Vec::from_iter(calls.iter().filter(is_candidate).map(|call| &call.input));
    let mut reduced = (values.len() > AFFORDABLE).then(|| calls.to_vec())?;
    let mut groups = vec![&values[..]];
    while let Some(group) = groups.pop() {
        let (removed, mut candidate) = (group.iter().copied().collect_set(), reduced.clone());
        candidate.retain(|call| !removed.contains(&call.input));
        for call in &mut candidate {
            if let RawOutcome::Ok(Some(Value::List(members))) = &mut call.end {
                *members = members
                    .iter()
                    .filter(|it| !removed.contains(it))
                    .cloned()
                    .collect();
            }
        }
        if !is_linearizable(&candidate) {
            reduced = candidate;
        } else if group.len() > 1 {
            groups.extend(group.chunks(group.len().div_ceil(2)));
        }
    }
    Some(reduced)
}

/// Returns the only possible stages, or `None` if the reads allow no order at all.
fn stages(calls: &[RawCall]) -> Option<Vec<Vec<&RawCall>>> {
    let (mut adds, mut reads_by_size) = (BTreeMap::new(), BTreeMap::<usize, Vec<_>>::new());
    for call in calls {
        match (&*call.kind, &call.end) {
            (_, RawOutcome::Failed(_)) | ("read", RawOutcome::Unknown) => {}
            ("read", RawOutcome::Ok(Some(Value::List(members)))) => {
                let reads = reads_by_size.entry(members.len()).or_default();
                reads.push((call, members));
            }
            ("add", _) if adds.insert(&call.input, call).is_none() => {}
            _ => return None,
        }
    }
    let (mut stages, mut state) = (Vec::new(), BTreeSet::new());
    for reads in reads_by_size.into_values() {
        let members = reads[0].1;
        let new = members.iter().filter(|member| state.insert(*member));
        stages.push(
            new.map(|member| adds.remove(member))
                .collect::<Option<_>>()?,
        );
        let is_state = |other: &[Value]| other == &members[..] || state == other.iter().collect();
        if state.len() != members.len() || !reads.iter().all(|(_, other)| is_state(other)) {
            return None;
        }
        stages.push(reads.into_iter().map(|(read, _)| read).collect());
    }
    // An add with an unknown outcome never returns, so it fits into this stage too.
    stages.push(adds.into_values().collect());
    Some(stages)
}

#[cfg(test)]
mod tests {
    use super::{super::raw::from_calls, *};
    use squall_history::{SeededStream, stream};
    use squall_linear::{CallId, HistoryVerdict, MODELS, Options};

    /// Returns three adds and three reads with random times and results.
    fn random_calls(rng: &mut SeededStream) -> Vec<RawCall> {
        let mut calls: Vec<RawCall> = (0..6)
            .map(|id| {
                let invoked = rng.below(6) as usize * 12 + id as usize;
                let returned = invoked + 6 + rng.below(8) as usize * 12;
                let members = [0, 1, 2, 2].into_iter().filter(|_| rng.ratio(2, 3));
                let members = members.map(Value::Int).collect();
                let (kind, input, end) = match (id, rng.below(8)) {
                    (3.., _) => (
                        "read",
                        Value::Nil,
                        RawOutcome::Ok(Some(Value::List(members))),
                    ),
                    (_, 0) => ("add", Value::Int(id), RawOutcome::Failed(None)),
                    (_, 1..=3) => ("add", Value::Int(id), RawOutcome::Unknown),
                    _ => ("add", Value::Int(id), RawOutcome::Ok(None)),
                };
                RawCall {
                    id: CallId(id as u64),
                    process: Value::Int(id),
                    kind: kind.into(),
                    key: None,
                    input,
                    invoked,
                    returned: if end == RawOutcome::Unknown {
                        usize::MAX
                    } else {
                        returned
                    },
                    end,
                    times: (invoked as u64, returned as u64),
                }
            })
            .collect();
        calls.sort_by_key(|call| call.invoked);
        calls
    }

    #[test]
    fn keeps_only_the_unknown_add_that_a_read_lost() {
        let call = |id: usize, kind: &str, input, end: RawOutcome| RawCall {
            id: CallId(id as u64),
            process: Value::Int(id as i64),
            kind: kind.into(),
            key: None,
            input,
            invoked: 2 * id,
            returned: if end == RawOutcome::Unknown {
                usize::MAX
            } else {
                2 * id + 1
            },
            end,
            times: (0, 0),
        };
        let read = |id, lost| {
            let members = (0..48).filter(|it| *it != lost).map(Value::Int).collect();
            call(
                id,
                "read",
                Value::Nil,
                RawOutcome::Ok(Some(Value::List(members))),
            )
        };
        let adds = (0..48).map(|id| call(id, "add", Value::Int(id as i64), RawOutcome::Unknown));
        let calls = Vec::from_iter(adds.chain([read(48, -1), read(49, 7)]));
        let reduced = without_irrelevant_adds(&calls).unwrap();
        assert_eq!(
            Vec::from_iter(reduced.iter().map(|it| it.id.0)),
            [7, 48, 49]
        );
    }

    #[test]
    fn agrees_with_the_search() {
        let model = MODELS.iter().find(|model| model.name == "set").unwrap();
        let (mut rng, mut valid) = (stream(1, "histories"), 0);
        for _ in 0..3_000 {
            let mut history = from_calls(random_calls(&mut rng));
            let mut options = Options {
                needs_observation: false,
                ..Options::default()
            };
            let result = (model.judge)(&history, &mut options).unwrap();
            let expected = matches!(result.verdict, HistoryVerdict::Linearizable(_));
            remove_repeated_members(&mut history.calls);
            assert_eq!(
                is_linearizable(&history.calls),
                expected,
                "{:#?}",
                history.calls
            );
            valid += usize::from(expected);
        }
        assert!((300..2_700).contains(&valid), "{valid}");
    }
}
