//! What is told of a history without an order.

use super::surviving::{STATES_MAX, Surviving};
use crate::{
    call::{Call, CallId, NEVER},
    decision::Stuck,
    model::{CallOf, Model, Outright},
    raw::Value,
};
use std::collections::BTreeSet;

/// Why a history has no order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
    /// The key, where the history was decided key by key.
    pub key: Option<Value>,
    /// The call whose return left no order.
    pub call: CallId,
    /// The states that were possible just before, at the most ten; and how many there were.
    pub states: Vec<String>,
    /// How many there were.
    pub states_in_all: usize,
    /// The calls that were open then.
    pub open: Vec<CallId>,
    /// From each of these states, why none of the open calls leads on.
    pub why: Vec<String>,
    /// A part of the history that has no order either. For a stale read it includes the missed write, even if the proof does not need it.
    pub minimal: Vec<CallId>,
    /// Whether each call of that part was tried in vain to be spared. Else the effort, or the watchdog, ended that.
    pub one_minimal: bool,
    /// Calls that may have happened or not, with any answer: it makes no difference.
    pub relaxed: usize,
    /// What that part is about, where only some of the parts of the state are looked at.
    pub about: Vec<Value>,
    /// The parts of the state that were looked at, where its violation was found by some of them: `states` and `why` are of these.
    pub looked_at: Vec<Value>,
    /// The states that were possible where that part begins, if it does not begin with the history.
    pub from: Vec<String>,
    /// Of that part: the orders that explain every answer but the last one, one for each state that they leave.
    pub surviving: Vec<Surviving>,
}

/// How much is done to make a counterexample small.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    /// Nothing: where the search got stuck is all that is told.
    Nothing,
    /// A tenth of the next: for models of which nobody knows what a step costs.
    Brief,
    /// As much as helps in most cases; the same for the same history.
    Bounded,
    /// Whatever it takes, as long as the watchdog lets it.
    Full,
}

/// No more open calls are told of, for each state.
pub(super) const OPEN_MAX: usize = 12;

impl Counterexample {
    /// Where a search got stuck, without a small part of the history.
    pub fn of<M: Model>(
        model: &M,
        key: Option<Value>,
        calls: &[CallOf<M>],
        stuck: &Stuck<M::State>,
    ) -> Counterexample {
        Counterexample {
            key,
            call: stuck.call,
            states: stuck
                .states
                .iter()
                .take(STATES_MAX)
                .map(|s| model.show_state(s))
                .collect(),
            states_in_all: stuck.states.len(),
            open: stuck.open.clone(),
            why: why(model, calls, stuck),
            minimal: vec![],
            one_minimal: false,
            relaxed: 0,
            about: vec![],
            looked_at: vec![],
            from: vec![],
            surviving: vec![],
        }
    }
}

impl Counterexample {
    /// What was found without a search.
    pub(crate) fn outright<I, O>(
        key: Option<Value>,
        calls: &[Call<I, O>],
        found: &Outright,
    ) -> Counterexample {
        let place = calls
            .iter()
            .find(|call| call.id == found.call)
            .map_or(NEVER, |call| call.returned);
        let was_open = |call: &&Call<I, O>| {
            call.invoked < place && call.returned > place && call.id != found.call
        };
        let possible: Vec<String> = Some(found.possible.clone())
            .filter(|possible| !possible.is_empty())
            .into_iter()
            .collect();
        let states_in_all = possible.len();
        let others = calls
            .iter()
            .filter(|call| call.invoked < place && !found.calls.contains(&call.id))
            .count();
        Counterexample {
            key,
            call: found.call,
            states: possible,
            states_in_all,
            open: calls.iter().filter(was_open).map(|call| call.id).collect(),
            why: vec![found.why.clone()],
            minimal: found.calls.clone(),
            one_minimal: found.minimal,
            relaxed: others,
            about: vec![],
            looked_at: vec![],
            from: vec![],
            surviving: vec![],
        }
    }
}

/// From each state that was possible, what each open call would have done.
pub fn why<M: Model>(model: &M, calls: &[CallOf<M>], stuck: &Stuck<M::State>) -> Vec<String> {
    let wanted: BTreeSet<CallId> = stuck.open.iter().chain([&stuck.call]).copied().collect();
    let found: std::collections::BTreeMap<CallId, &CallOf<M>> = calls
        .iter()
        .filter(|c| wanted.contains(&c.id))
        .map(|c| (c.id, c))
        .collect();
    let show = |call: &CallOf<M>| model.show_call(&call.input, call.output.as_ref());
    let last = found[&stuck.call];
    let mut why = Vec::new();
    for (at, state) in stuck.states.iter().take(STATES_MAX).enumerate() {
        let is_taken = |id: &CallId| stuck.taken.get(at).is_some_and(|taken| taken.contains(id));
        let (mut others, mut more): (Vec<String>, usize) = (Vec::new(), 0);
        for call in stuck
            .open
            .iter()
            .filter(|id| **id != stuck.call && !is_taken(id))
            .map(|id| found[id])
        {
            if others.len() == OPEN_MAX {
                more += 1;
                continue;
            }
            let output = if call.returned == NEVER {
                None
            } else {
                call.output.as_ref()
            };
            let (after, doubt) = (
                model.step(state, &call.input, output),
                if call.returned == NEVER {
                    " (outcome unknown)"
                } else {
                    ""
                },
            );
            // One that asks the very same is told of already.
            let same = call.input == last.input && after.is_none();
            let text = match after {
                None => format!("`{}`{doubt} is impossible", show(call)),
                Some(after) if after == *state => {
                    format!("`{}`{doubt} changes nothing", show(call))
                }
                Some(after) => {
                    let next = if model
                        .step(&after, &last.input, last.output.as_ref())
                        .is_none()
                    {
                        "it is still impossible"
                    } else {
                        "it would be possible"
                    };
                    format!(
                        "after `{}`{}, in state {}, {next}",
                        show(call),
                        doubt,
                        model.show_state(&after)
                    )
                }
            };
            if !others.contains(&text) && !same {
                others.push(text);
            }
        }
        let others = match others.is_empty() {
            false => others.join("; "),
            true if stuck.open.iter().any(is_taken) => {
                "all other pending calls have taken effect".to_string()
            }
            true => "no other call is pending".to_string(),
        };
        let more = if more > 0 {
            format!("; and up to {more} more")
        } else {
            String::new()
        };
        let direct = if model
            .step(state, &last.input, last.output.as_ref())
            .is_some()
        {
            "is possible, but leads to no valid order"
        } else {
            "is impossible"
        };
        why.push(format!(
            "in state {}: `{}` {direct}; {others}{more}",
            model.show_state(state),
            show(last)
        ));
    }
    why
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Decision, decide, unlimited};

    /// An account: `Some` is paid in, `None` asks for the balance.
    struct Account;

    impl Model for Account {
        type State = u64;
        type Input = Option<u64>;
        type Output = u64;

        fn init(&self) -> u64 {
            0
        }
        fn step(&self, balance: &u64, paid: &Option<u64>, told: Option<&u64>) -> Option<u64> {
            match paid {
                Some(paid) => Some(balance + paid),
                None => told.is_none_or(|told| told == balance).then_some(*balance),
            }
        }
        fn show_state(&self, balance: &u64) -> String {
            balance.to_string()
        }
        fn show_call(&self, paid: &Option<u64>, told: Option<&u64>) -> String {
            format!("{paid:?} {told:?}")
        }
    }

    #[test]
    fn what_has_happened_does_not_happen_again() {
        // While 5 are paid in, somebody is told of 10.
        for ends in [(Some(0), 9), (None, NEVER)] {
            let paid = Call {
                id: CallId(1),
                input: Some(5),
                output: ends.0,
                invoked: 0,
                returned: ends.1,
            };
            let told = |id, balance, invoked| Call {
                id: CallId(id),
                input: None,
                output: Some(balance),
                invoked,
                returned: invoked + 1,
            };
            let Decision::Stuck(stuck) = decide(
                &Account,
                &[paid.clone(), told(2, 10, 1)],
                false,
                &mut unlimited,
            ) else {
                panic!("10")
            };
            let why = why(&Account, &[paid, told(2, 10, 1)], &stuck).join("\n");
            assert!(
                why.contains("in state 0: ") && why.contains("in state 5, it is still impossible"),
                "{why}"
            );
            assert!(!why.contains("state 10"), "it was paid in once: {why}");
        }
    }
}
