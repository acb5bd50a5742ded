//! Refutes a history by restricting it to a few parts of the state, such as one member of a set or
//! two values in a queue. If the restricted history is not linearizable, neither is the original,
//! and the restricted one is much cheaper to search.

use crate::{
    call::NEVER,
    decision::{Decision, NotLinearizable, Progress, Watchdog},
    frontier::{Strategy, decide_with},
    model::{CallOf, Model, Suspects},
    raw::Value,
};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;

/// The minimum number of calls for which the checker also searches for a violation in individual
/// parts of the state, such as one member of a set. A shorter history is searched only as a whole.
const FEW_CALLS: usize = 64;

/// The number of search states that may be visited when checking a history that is restricted to a
/// few parts of the model's state. For a long history, `VISITS_PER_CALL` raises this limit.
const VISITS_MAX: u64 = 1 << 15;

/// The number of search states that may be visited per call when checking a long history that is
/// restricted to a few parts of the model's state.
const VISITS_PER_CALL: u64 = 16;

/// The maximum number of calls to search, summed over all the smaller histories that are extracted
/// from one history.
const CALLS_MAX: usize = 8 << 20;

/// The maximum number of parts (such as set members) that a state may have for [`refute_by_pairs`]
/// to try every pair of them.
const PARTS_IN_PAIRS_MAX: usize = 12;

/// The maximum number of likely violations that a built-in model returns from [`Model::suspects`].
/// Each is a group of parts of the state, such as two values in a queue.
pub(crate) const SUSPECTS_MAX: usize = 16;

/// A violation that was found by restricting a history to a few parts of the state, together with
/// those parts and the calls that remained.
pub(crate) struct Refuted<M: Model> {
    pub(crate) parts: Vec<Value>,
    /// The result of [`Model::for_parts`]: a model that covers only `parts`, if the original model
    /// provides one.
    pub(crate) model: Option<M>,
    pub(crate) calls: Vec<CallOf<M>>,
    pub(crate) stuck: NotLinearizable<M::State>,
}

/// Looks for a violation in individual parts of the state with [`refute_by_parts`]. Returns `None`
/// without searching if the history has fewer than `FEW_CALLS` calls.
pub(crate) fn refute_long_history<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    watchdog: Watchdog<'_>,
) -> Option<Refuted<M>> {
    if calls.len() < FEW_CALLS {
        None
    } else {
        refute_by_parts(model, calls, watchdog)
    }
}

/// Looks for a violation by checking only a few parts of the state (such as set members) at a time:
/// first each group of parts that [`Model::suspects`] returns, then each single part. `None` does
/// not mean that the history is linearizable.
pub(crate) fn refute_by_parts<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    watchdog: Watchdog<'_>,
) -> Option<Refuted<M>> {
    refute_by_selection(model, calls, Selection::Each, watchdog)
}

/// Looks for a violation by checking two parts of the state (such as two values in a queue) at a
/// time. The search of each pair visits at most `visits` search states. `None` does not mean that
/// the history is linearizable.
pub(crate) fn refute_by_pairs<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    visits: u64,
    watchdog: Watchdog<'_>,
) -> Option<Refuted<M>> {
    refute_by_selection(model, calls, Selection::Pairs(visits), watchdog)
}

/// The strategy for choosing which parts of the state (such as set members) are checked together.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection {
    /// Checks each group of parts that [`Model::suspects`] returns, then each single part of the
    /// state.
    Each,
    /// Checks every pair of parts of the state. Holds the maximum number of search states to visit
    /// for each pair.
    Pairs(u64),
}

fn refute_by_selection<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    selection: Selection,
    watchdog: Watchdog<'_>,
) -> Option<Refuted<M>> {
    let suspects = if selection == Selection::Each {
        model.suspects(calls)
    } else {
        Suspects {
            parts: vec![],
            others: true,
        }
    };
    if suspects
        == (Suspects {
            parts: vec![],
            others: false,
        })
    {
        return None;
    }
    let seen = |at: usize| {
        if calls[at].returned == NEVER {
            None
        } else {
            calls[at].output.as_ref()
        }
    };
    let no_parts = BTreeSet::new();
    // `always` lists the calls that constrain every part, such as a read of a whole set. `about`
    // lists the other calls by part.
    let mut always: Vec<usize> = vec![];
    let mut about: FxHashMap<Value, Vec<usize>> = FxHashMap::default();
    let mut parts: Vec<Value> = vec![];
    for (at, call) in calls.iter().enumerate() {
        let named = model.parts(&call.input, seen(at))?;
        if model.restrict(&call.input, seen(at), &no_parts).is_some() {
            always.push(at);
            continue;
        }
        for part in named {
            let of = about.entry(part.clone()).or_default();
            if of.is_empty() {
                parts.push(part);
            }
            of.push(at);
        }
    }
    // Parts that only the calls in `always` mention, such as a member that was read but never
    // added, are tried first.
    let mut only_observed: BTreeSet<Value> = BTreeSet::new();
    for at in &always {
        only_observed.extend(
            model
                .parts(&calls[*at].input, seen(*at))?
                .into_iter()
                .filter(|part| !about.contains_key(part)),
        );
    }
    let parts: Vec<Value> = only_observed.into_iter().chain(parts).collect();
    let groups: Vec<Vec<Value>> = match selection {
        Selection::Each => {
            let others = if suspects.others { parts } else { vec![] };
            suspects
                .parts
                .into_iter()
                .chain(others.into_iter().map(|part| vec![part]))
                .collect()
        }
        // With two parts, the only pair is the whole state. With many, there are too many pairs.
        Selection::Pairs(_) if !(3..=PARTS_IN_PAIRS_MAX).contains(&parts.len()) => return None,
        Selection::Pairs(_) => parts
            .iter()
            .enumerate()
            .flat_map(|(i, a)| parts[i + 1..].iter().map(|b| vec![a.clone(), b.clone()]))
            .collect(),
    };
    let (mut total_calls, mut stopped) = (0, false);
    for kept in groups {
        let mut indexes: Vec<usize> = kept
            .iter()
            .filter_map(|part| about.get(part))
            .flatten()
            .chain(&always)
            .copied()
            .collect();
        indexes.sort();
        indexes.dedup();
        total_calls += indexes.len();
        // Poll here, because each search may be too short to poll the watchdog itself.
        stopped |= !watchdog(Progress::default());
        if total_calls > CALLS_MAX || stopped {
            return None;
        }
        let set: BTreeSet<Value> = kept.iter().cloned().collect();
        let restricted = indexes.into_iter().filter_map(|at| {
            let call = &calls[at];
            let (input, output) = model.restrict(&call.input, seen(at), &set)?;
            // A call without a response may have affected another part instead, so it becomes
            // indeterminate.
            let returned = if output.is_none() {
                NEVER
            } else {
                call.returned
            };
            Some(CallOf::<M> {
                id: call.id,
                input,
                output,
                invoked: call.invoked,
                returned,
            })
        });
        let restricted: Vec<CallOf<M>> = restricted.collect();
        let visits = if let Selection::Pairs(visits) = selection {
            visits
        } else {
            VISITS_MAX.max(VISITS_PER_CALL * restricted.len() as u64)
        };
        let mut within_budget = |progress: Progress| {
            stopped |= !watchdog(progress);
            !stopped && progress.visits < visits
        };
        let has_indeterminate = restricted.iter().any(|call| call.returned == NEVER);
        let restricted_model = model.for_parts(&set);
        let specific = restricted_model.as_ref().unwrap_or(model);
        let strategies: &[Strategy] = if has_indeterminate && selection == Selection::Each {
            &[Strategy::Exact, Strategy::Relaxed]
        } else {
            &[Strategy::Exact]
        };
        for strategy in strategies {
            match decide_with(specific, &restricted, false, *strategy, &mut within_budget) {
                Decision::Stuck(stuck) => {
                    return Some(Refuted {
                        parts: kept,
                        model: restricted_model,
                        calls: restricted,
                        stuck,
                    });
                }
                Decision::Linearizable(_) => break,
                Decision::Unknown { .. } => {}
            }
        }
    }
    None
}

/// The time that a value spends in a queue or a stack: the invocation and return positions of its
/// insertion and of its removal.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lifetime<'v> {
    pub(crate) value: &'v Value,
    pub(crate) inserted: (usize, usize),
    pub(crate) removed: (usize, usize),
}

/// Returns the lifetimes of the values that are inserted once and removed at most once, sorted by
/// insertion. `inserted` and `removed` extract a call's value.
///
/// If some removal has an unknown result, the values that no removal returned are omitted.
pub(crate) fn lifetimes<'c, M: Model>(
    calls: &'c [CallOf<M>],
    inserted: impl Fn(&'c CallOf<M>) -> Option<&'c Value>,
    removed: impl Fn(&'c CallOf<M>) -> Option<&'c Value>,
) -> Vec<Lifetime<'c>> {
    let mut all: FxHashMap<&Value, (Option<Lifetime<'_>>, u8)> = FxHashMap::default();
    for call in calls {
        if let Some(value) = inserted(call) {
            let (lifetime, times) = all.entry(value).or_default();
            *times = times.saturating_add(1);
            *lifetime = Some(Lifetime {
                value,
                inserted: (call.invoked, call.returned),
                removed: lifetime.map_or((NEVER, NEVER), |lifetime| lifetime.removed),
            });
        }
        if let Some(value) = removed(call) {
            let (lifetime, times) = all.entry(value).or_default();
            *times = times.saturating_add(16);
            let inserted = lifetime.map_or((NEVER, NEVER), |lifetime| lifetime.inserted);
            *lifetime = Some(Lifetime {
                value,
                inserted,
                removed: (call.invoked, call.returned),
            });
        }
    }
    let has_unknown_removal = calls
        .iter()
        .any(|call| (call.returned == NEVER || call.output.is_none()) && inserted(call).is_none());
    let once = |(lifetime, times): (Option<Lifetime<'c>>, u8)| {
        lifetime.filter(|_| times == 17 || (times == 1 && !has_unknown_removal))
    };
    let mut sorted: Vec<Lifetime<'c>> = all.into_values().filter_map(once).collect();
    sorted.sort_by_key(|lifetime| lifetime.inserted);
    sorted
}
