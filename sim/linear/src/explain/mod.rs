//! Explains a violation and minimizes it by delta debugging (Zeller and Hildebrandt, "Simplifying
//! and isolating failure-inducing input", 2002).
//!
//! Removing an arbitrary call can make a valid history invalid, for example by leaving a read
//! without its write. Such a counterexample would prove nothing. The minimizer therefore uses only
//! reductions that keep a valid history valid:
//!
//! * *Truncate*: remove the calls invoked after the violation, and make those that are open at the
//!   violation indeterminate.
//! * *Start later*: replace everything before some return with the states that are possible there,
//!   and make the calls that are open there indeterminate.
//! * *Restrict* the history to some parts of the state, such as members of a set
//!   ([`Model::restrict`]).
//! * *Drop* a call together with every call that depends on it ([`Model::depends_on`],
//!   [`Model::groups`]).
//! * *Relax* a call by making it indeterminate.
//!
//! It starts with the last few calls before the violation and doubles that window until it is
//! invalid. The result is 1-minimal: if any one call is dropped or relaxed, the rest is
//! linearizable or cannot be refuted within the budget.
//!
//! Without its reads, a history of appends has exponentially many states. The searches that ignore
//! later reads therefore get a budget that is linear in the history, and each candidate that cannot be
//! decided halves the budget of the following ones.

mod counterexample;
mod minimizer;
mod partial_linearization;

use crate::{
    call::{Call, CallId, NEVER},
    decision::{Decision, NotLinearizable, Progress, Watchdog, unlimited},
    frontier::{decide, find_first_violation_from},
    model::{CallOf, Model},
    raw::Value,
};
pub use counterexample::{Counterexample, Effort, describe_dead_ends};
pub(crate) use minimizer::suffix;
use minimizer::{Minimizer, Subset, unpruned_visits_max};
pub use partial_linearization::PartialLinearization;
use partial_linearization::surviving;
use squall_collections::DynSort;

/// The total number of configurations that minimization may visit with [`Effort::Bounded`].
const VISITS_MAX: u64 = 400_000;

fn visits_of(effort: Effort) -> u64 {
    match effort {
        Effort::Nothing => 0,
        Effort::Brief => VISITS_MAX / 10,
        Effort::Bounded => VISITS_MAX,
        Effort::Full => u64::MAX,
    }
}

/// The maximum number of calls in a counterexample that is shown from the initial state. For a
/// larger one, the minimizer tries to start from an intermediate state instead.
const SHORT_COUNTEREXAMPLE_MAX: usize = 16;

/// The maximum number of calls in a history that is minimized as a whole. For a longer history, the
/// minimizer first looks for a short suffix that is still invalid.
const MINIMIZE_WHOLE_MAX: usize = 1000;

/// Describes the violation that [`decide`] found, and minimizes it with the given effort.
///
/// `key` is only copied to the result. If the watchdog stops the minimization, the counterexample
/// is still correct but may not be minimal.
///
/// # Examples
/// ```
/// use squall_linear::{
///     Call, CallId, Decision, Effort, Register, RegisterOp, RegisterResponse, decide, explain,
///     unlimited,
/// };
///
/// let call = |id, input, output, invoked| {
///     Call { id: CallId(id), input, output: Some(output), invoked, returned: invoked + 1 }
/// };
/// let calls = [
///     call(1, RegisterOp::Read, RegisterResponse::Holds(0), 0),
///     call(2, RegisterOp::Write(1), RegisterResponse::Written, 2),
///     call(3, RegisterOp::Read, RegisterResponse::Holds(0), 4), // stale
/// ];
/// let model = Register(0);
/// let Decision::Stuck(violation) = decide(&model, &calls, false, &mut unlimited) else {
///     panic!("the last read is stale");
/// };
/// let found = explain(&model, None, &calls, &violation, Effort::Bounded, &mut unlimited);
/// assert_eq!(found.minimal, [CallId(2), CallId(3)]);
/// ```
pub fn explain<M: Model>(
    model: &M,
    key: Option<Value>,
    calls: &[CallOf<M>],
    stuck: &NotLinearizable<M::State>,
    effort: Effort,
    watchdog: Watchdog<'_>,
) -> Counterexample {
    explain_from(model, &[model.init()], key, calls, stuck, effort, watchdog)
}

/// Describes a violation and minimizes it, for a history that may start in any of `initial_states`.
/// See [`explain`] for the other parameters.
pub(crate) fn explain_from<M: Model>(
    model: &M,
    initial_states: &[M::State],
    key: Option<Value>,
    calls: &[CallOf<M>],
    stuck: &NotLinearizable<M::State>,
    effort: Effort,
    watchdog: Watchdog<'_>,
) -> Counterexample {
    let observed = Counterexample::new(model, key.clone(), calls, stuck);
    if effort == Effort::Nothing {
        return observed;
    }
    let core = minimal_core(model, initial_states, calls, stuck, effort, watchdog);
    // A search without pruning fails at the impossible response itself, which is easier to
    // understand.
    let plain = if stuck.ahead.is_none() {
        None
    } else {
        let visits_max = unpruned_visits_max(visits_of(effort), calls.len());
        let mut within_budget =
            |progress: Progress| progress.visits < visits_max && watchdog(progress);
        find_first_violation_from(model, initial_states, calls, &mut within_budget)
    };
    let observed = plain.map_or(observed, |plain| {
        Counterexample::new(model, key, calls, &plain)
    });
    let MinimalCore {
        calls: minimal,
        one_minimal,
        relaxed,
        about,
        from,
        surviving,
        with_missed_write,
    } = core;
    let (minimal, relaxed) = with_missed_write.unwrap_or((minimal, relaxed));
    Counterexample {
        minimal,
        one_minimal,
        relaxed,
        about,
        from,
        surviving,
        ..observed
    }
}

/// Checks a history for linearizability and minimizes its counterexample with [`Effort::Bounded`].
///
/// Returns the calls of the counterexample in order of invocation, the number of other calls that
/// were made indeterminate, and whether the counterexample covers the whole state from the start of
/// the history. The list is empty if the history is linearizable.
pub fn minimal_counterexample<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
) -> (Vec<CallId>, usize, bool) {
    let Decision::Stuck(stuck) = decide(model, calls, false, &mut unlimited) else {
        return (vec![], 0, true);
    };
    let core = minimal_core(
        model,
        &[model.init()],
        calls,
        &stuck,
        Effort::Bounded,
        &mut unlimited,
    );
    (
        core.calls,
        core.relaxed,
        core.about.is_empty() && core.from.is_empty(),
    )
}

/// A minimized counterexample. See [`Counterexample`] for the meaning of the fields.
#[derive(Default)]
struct MinimalCore {
    calls: Vec<CallId>,
    one_minimal: bool,
    relaxed: usize,
    about: Vec<Value>,
    from: Vec<String>,
    surviving: Vec<PartialLinearization>,
    /// The counterexample extended with the write that a stale read missed, as replacements for the
    /// fields `(calls, relaxed)`. `None` if there is no such write to add.
    with_missed_write: Option<(Vec<CallId>, usize)>,
}

fn minimal_core<M: Model>(
    model: &M,
    initial_states: &[M::State],
    calls: &[CallOf<M>],
    stuck: &NotLinearizable<M::State>,
    effort: Effort,
    watchdog: Watchdog<'_>,
) -> MinimalCore {
    let find = |id: CallId| calls.iter().find(|c| c.id == id);
    let ends = [Some(stuck.call), stuck.ahead]
        .into_iter()
        .flatten()
        .filter_map(find);
    let Some(last) = ends.max_by_key(|c| c.returned) else {
        return MinimalCore::default();
    };
    let (end, last) = (last.returned, last.id);
    let pruned_at = stuck.ahead.and(find(stuck.call)).map(|call| call.returned);
    let visits = visits_of(effort);
    let mut search = Minimizer {
        model,
        states: initial_states.to_vec(),
        calls: vec![],
        groups: None,
        visits,
        visits_left: visits,
        cut_off: 0,
        watchdog,
    };
    // Truncate: later calls are irrelevant, and calls that are open at the violation become
    // indeterminate.
    let cut = |call: &CallOf<M>| {
        let output = if call.returned > end {
            None
        } else {
            call.output.clone()
        };
        Call {
            returned: if call.returned > end {
                NEVER
            } else {
                call.returned
            },
            output,
            ..call.clone()
        }
    };
    search.calls = calls.iter().filter(|c| c.invoked < end).map(cut).collect();
    search.calls.dyn_sort_by_key(|c| c.invoked);
    let about = search.restrict_to_few_parts(last);
    // A few calls are easier to understand than an intermediate state. Use a suffix only if the
    // counterexample would otherwise be long, or if the history is too long to minimize whole.
    let (mut from, mut subset) = (vec![], None);
    if search.calls.len() <= MINIMIZE_WHOLE_MAX {
        search.visits_left = visits / 2;
        let plain = search.minimize(last);
        if plain.kept.len() <= SHORT_COUNTEREXAMPLE_MAX {
            subset = Some(plain);
        } else {
            let whole = search.calls.clone();
            search.visits_left += visits - visits / 2;
            from = search.start_later(last, pruned_at);
            if from.is_empty() {
                (search.calls, subset) = (whole, Some(plain));
            }
        }
    } else {
        from = search.start_later(last, pruned_at);
    }
    let subset = subset.unwrap_or_else(|| search.minimize(last));
    let surviving = surviving(
        model,
        &search.states,
        &search.calls_of(&subset),
        visits / 10,
    );
    let one_minimal = search.is_complete();
    let with_missed_write = search
        .missed_write(&subset, last, !from.is_empty())
        .map(|write| {
            let mut shown = [&subset.kept[..], &[write]].concat();
            shown.dyn_sort();
            (
                shown.iter().map(|i| search.calls[*i].id).collect(),
                subset.relaxed.iter().filter(|i| **i != write).count(),
            )
        });
    MinimalCore {
        with_missed_write,
        surviving,
        calls: subset.kept.iter().map(|i| search.calls[*i].id).collect(),
        one_minimal,
        relaxed: subset.relaxed.len(),
        about,
        from: from.iter().map(|state| model.show_state(state)).collect(),
    }
}

/// Applies the minimizer's reductions to a linearizable history, and returns whether it is still
/// linearizable. The calls that `relaxed` selects are made indeterminate, and the call `dropped` is
/// removed with the calls that depend on it. The fuzzer uses this to test the reductions.
pub(crate) fn stays_linearizable<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    relaxed: impl Fn(usize) -> bool,
    dropped: usize,
) -> bool {
    let (states, watchdog, visits) = (vec![model.init()], &mut unlimited, u64::MAX);
    let mut search = Minimizer {
        model,
        states,
        calls: calls.to_vec(),
        groups: None,
        visits,
        visits_left: visits,
        cut_off: 0,
        watchdog,
    };
    search.calls.dyn_sort_by_key(|call| call.invoked);
    search.groups = model.groups(&search.calls);
    let mut subset = Subset::new(&search.calls, (0..calls.len()).collect());
    let (more, kept) = subset
        .kept
        .iter()
        .partition(|i| relaxed(**i) && !search.observes(**i));
    subset.relaxed.extend::<Vec<usize>>(more);
    subset.kept = kept;
    let left = search.without(&subset, &[dropped]);
    !search.has_no_order(&left)
}

/// Returns whether the history is not linearizable, searching without any limit. This is meant for
/// verifying counterexamples in tests.
pub fn has_no_order<M: Model>(model: &M, calls: &[CallOf<M>]) -> bool {
    matches!(
        decide(model, calls, false, &mut unlimited),
        Decision::Stuck(_)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Register, RegisterOp, RegisterResponse};

    type Step = (RegisterOp<u64>, RegisterResponse<u64>);

    fn write(value: u64) -> Step {
        (RegisterOp::Write(value), RegisterResponse::Written)
    }

    fn read(value: u64) -> Step {
        (RegisterOp::Read, RegisterResponse::Holds(value))
    }

    /// Returns a history without concurrency, with calls numbered from 0.
    fn sequential(steps: impl IntoIterator<Item = Step>) -> Vec<CallOf<Register<u64>>> {
        let call = |(i, (input, output)): (usize, Step)| Call {
            id: CallId(i as u64),
            input,
            output: Some(output),
            invoked: 2 * i,
            returned: 2 * i + 1,
        };
        steps.into_iter().enumerate().map(call).collect()
    }

    fn shown(calls: &[CallOf<Register<u64>>]) -> Vec<u64> {
        let Decision::Stuck(stuck) = decide(&Register(0), calls, false, &mut unlimited) else {
            panic!("the history is linearizable")
        };
        explain(
            &Register(0),
            None,
            calls,
            &stuck,
            Effort::Bounded,
            &mut unlimited,
        )
        .minimal
        .iter()
        .map(|id| id.0)
        .collect()
    }

    #[test]
    fn a_stale_read_in_a_long_history_shows_the_write_that_it_missed() {
        for stale in [1_099, 3] {
            let calls = sequential((1..=1_100).map(write).chain([read(1_100), read(stale)]));
            let shown = shown(&calls);
            assert!(
                shown.contains(&1_099) && shown.contains(&1_101),
                "read of {stale}: {shown:?}"
            );
        }
    }

    #[test]
    fn a_stale_read_of_a_swapped_value_shows_the_write_that_it_missed() {
        // The write that the swap depends on is outside the first window, and the swap is inside.
        let before = [write(1)].into_iter().chain((0..20).map(|_| read(1)));
        let calls = sequential(before.chain([
            (
                RegisterOp::Cas { from: 1, to: 2 },
                RegisterResponse::Swapped(true),
            ),
            write(3),
            read(2),
        ]));
        assert!(shown(&calls).ends_with(&[22, 23]), "{:?}", shown(&calls));
    }

    #[test]
    fn a_write_that_only_an_earlier_read_proves_is_shown() {
        let mut calls = sequential([write(1), read(1), read(0)]);
        (calls[0].output, calls[0].returned) = (None, NEVER);
        assert_eq!(shown(&calls), [0, 1, 2]);
    }
}
