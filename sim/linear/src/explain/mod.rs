//! Why there is no order: where it ends, what was possible there, and a small part of the history that has none either.
//!
//! Taking a call out of a history that has an order can leave one that has none (the read of a value whose write is gone), and
//! that would prove nothing. So a history is made less in ways only that leave an order where there was one:
//!
//! * *cut*: what was invoked after the violation goes, and what was open then may as well never have returned;
//! * *begun later*: at any return, what came before is nothing but the states that it may have left, and calls that were open there
//!   and may have happened or not;
//! * *restricted* to some of the parts that the state is made of, members of a set or values in a queue ([`Model::restrict`]);
//! * a call is *dropped*, together with every call that its going may make illegal ([`Model::goes_with`], [`Model::groups`]);
//! * or *relaxed*: it may happen at any time after its invocation, with any answer, or not at all.
//!
//! It works from the violation backwards: the last few calls first, then twice as many. What is left is 1-minimal: with any one of
//! its calls dropped or relaxed, an order exists (or is not known not to, within the effort). Delta debugging: Zeller and
//! Hildebrandt 2002.

mod counterexample;
mod less;
mod surviving;

use crate::{
    call::{Call, CallId, NEVER},
    decision::{Decision, Progress, Stuck, Watchdog, unlimited},
    frontier::{decide, where_stuck_from},
    model::{CallOf, Model},
    raw::Value,
};
pub use counterexample::{Counterexample, Effort, why};
pub(crate) use less::rest;
use less::{Part, Search};
pub use surviving::Surviving;
use surviving::surviving;

/// How many configurations the search for a small counterexample may try in all.
const VISITS_MAX: u64 = 400_000;

fn visits_of(effort: Effort) -> u64 {
    match effort {
        Effort::Nothing => 0,
        Effort::Brief => VISITS_MAX / 10,
        Effort::Bounded => VISITS_MAX,
        Effort::Full => u64::MAX,
    }
}

/// Up to this number, calls are told rather than a state in the middle.
const FEW: usize = 16;

/// Of more calls than these a small part is looked for from the middle only.
const MANY: usize = 1000;

/// Explains where a search got stuck, by a small part of the history, too. It takes no longer
/// than the watchdog lets it: what it has by then is right, and not yet small.
pub fn explain<M: Model>(
    model: &M,
    key: Option<Value>,
    calls: &[CallOf<M>],
    stuck: &Stuck<M::State>,
    effort: Effort,
    watchdog: Watchdog<'_>,
) -> Counterexample {
    explain_from(model, &[model.init()], key, calls, stuck, effort, watchdog)
}

/// The same, where it began with any of these states.
pub(crate) fn explain_from<M: Model>(
    model: &M,
    beginnings: &[M::State],
    key: Option<Value>,
    calls: &[CallOf<M>],
    stuck: &Stuck<M::State>,
    effort: Effort,
    watchdog: Watchdog<'_>,
) -> Counterexample {
    let told = Counterexample::of(model, key.clone(), calls, stuck);
    if effort == Effort::Nothing {
        return told;
    }
    let small = part(model, beginnings, calls, stuck, effort, watchdog);
    // Without looking ahead the search ends where the answer is that cannot be: that is easier to understand.
    let plain = if stuck.ahead.is_none() {
        None
    } else {
        let mut may_go_on =
            |progress: Progress| progress.visits < visits_of(effort) && watchdog(progress);
        where_stuck_from(model, beginnings, calls, &mut may_go_on)
    };
    let told = plain.map_or(told, |plain| Counterexample::of(model, key, calls, &plain));
    let MinimalCore {
        calls: minimal,
        one_minimal,
        relaxed,
        about,
        from,
        surviving,
        with_missed_write,
    } = small;
    let (minimal, relaxed) = with_missed_write.unwrap_or((minimal, relaxed));
    Counterexample {
        minimal,
        one_minimal,
        relaxed,
        about,
        from,
        surviving,
        ..told
    }
}

/// The calls of a minimal part, in order of invocation; how many others may have happened or not; and whether the part is about the
/// whole state, from its beginning.
pub fn minimal<M: Model>(model: &M, calls: &[CallOf<M>]) -> (Vec<CallId>, usize, bool) {
    let Decision::Stuck(stuck) = decide(model, calls, false, &mut unlimited) else {
        return (vec![], 0, true);
    };
    let small = part(
        model,
        &[model.init()],
        calls,
        &stuck,
        Effort::Bounded,
        &mut unlimited,
    );
    (
        small.calls,
        small.relaxed,
        small.about.is_empty() && small.from.is_empty(),
    )
}

/// A part of a history that has no order either.
#[derive(Default)]
struct MinimalCore {
    calls: Vec<CallId>,
    one_minimal: bool,
    relaxed: usize,
    about: Vec<Value>,
    from: Vec<String>,
    surviving: Vec<Surviving>,
    /// `calls` and `relaxed` with the write that a stale read missed, if `calls` lacks it.
    with_missed_write: Option<(Vec<CallId>, usize)>,
}

fn part<M: Model>(
    model: &M,
    beginnings: &[M::State],
    calls: &[CallOf<M>],
    stuck: &Stuck<M::State>,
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
    let visits = visits_of(effort);
    let mut search = Search {
        model,
        states: beginnings.to_vec(),
        calls: vec![],
        groups: None,
        visits,
        visits_left: visits,
        watchdog,
    };
    // What came later does not matter; what was open then may as well never have returned.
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
    search.calls.sort_by_key(|c| c.invoked);
    let about = search.restricted(last);
    // A few calls tell more than a state that they leave: that is where many would have to be told, and at once where there are so many
    // that looking for few would take all the effort.
    let (mut from, mut part) = (vec![], None);
    if search.calls.len() <= MANY {
        search.visits_left = visits / 2;
        let plain = search.small(last);
        if plain.kept.len() <= FEW {
            part = Some(plain);
        } else {
            let whole = search.calls.clone();
            search.visits_left += visits - visits / 2;
            from = search.begun_later(last);
            if from.is_empty() {
                (search.calls, part) = (whole, Some(plain));
            }
        }
    } else {
        from = search.begun_later(last);
    }
    let part = part.unwrap_or_else(|| search.small(last));
    let surviving = surviving(model, &search.states, &search.calls_of(&part), visits / 10);
    let one_minimal = search.visits_left > 0;
    let with_missed_write = search
        .missed_write(&part, last, !from.is_empty())
        .map(|write| {
            let mut shown = [&part.kept[..], &[write]].concat();
            shown.sort();
            (
                shown.iter().map(|i| search.calls[*i].id).collect(),
                part.relaxed.iter().filter(|i| **i != write).count(),
            )
        });
    MinimalCore {
        with_missed_write,
        surviving,
        calls: part.kept.iter().map(|i| search.calls[*i].id).collect(),
        one_minimal,
        relaxed: part.relaxed.len(),
        about,
        from: from.iter().map(|state| model.show_state(state)).collect(),
    }
}

/// Whether a history that has an order still has one when calls that are `relaxed` may have happened or not, and one is dropped: for tests
/// of the ways in which a history is made less.
pub(crate) fn keeps_an_order<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    relaxed: impl Fn(usize) -> bool,
    dropped: usize,
) -> bool {
    let (states, watchdog, visits) = (vec![model.init()], &mut unlimited, u64::MAX);
    let mut search = Search {
        model,
        states,
        calls: calls.to_vec(),
        groups: None,
        visits,
        visits_left: visits,
        watchdog,
    };
    search.calls.sort_by_key(|call| call.invoked);
    search.groups = model.groups(&search.calls);
    let mut part = Part::of(&search.calls, (0..calls.len()).collect());
    let (more, kept) = part
        .kept
        .iter()
        .partition(|i| relaxed(**i) && !search.observes(**i));
    part.relaxed.extend::<Vec<usize>>(more);
    part.kept = kept;
    let left = search.dropped(&part, &[dropped]);
    !search.has_no_order(&left)
}

/// Whether a part of a history has no order, without any bound: for tests of counterexamples.
pub fn has_no_order<M: Model>(model: &M, calls: &[CallOf<M>]) -> bool {
    matches!(
        decide(model, calls, false, &mut unlimited),
        Decision::Stuck(_)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Register, RegisterAnswer as Answer, RegisterAsk as Ask};

    type Step = (Ask<u64>, Answer<u64>);

    fn write(value: u64) -> Step {
        (Ask::Write(value), Answer::Written)
    }

    fn read(value: u64) -> Step {
        (Ask::Read, Answer::Holds(value))
    }

    /// Returns the calls, one after the other, numbered from 0.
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
            (Ask::Cas { from: 1, to: 2 }, Answer::Swapped(true)),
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
