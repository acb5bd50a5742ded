//! The description of a linearizability violation.

use super::partial_linearization::{PartialLinearization, STATES_MAX};
use crate::{
    call::{Call, CallId, NEVER},
    decision::NotLinearizable,
    model::{CallOf, Model, Refutation},
    raw::Value,
};
use squall_collections::Collect;
use std::collections::BTreeSet;

/// The evidence that a history is not linearizable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
    /// The key with the violation, if keys were checked separately.
    pub key: Option<Value>,
    /// The call whose return could not be linearized.
    pub call: CallId,
    /// Up to ten of the states that were possible just before `call` returned.
    pub states: Vec<String>,
    /// The total number of states that were possible just before `call` returned.
    pub states_in_all: usize,
    /// The other calls that were open when `call` returned.
    pub open: Vec<CallId>,
    /// For each of `states`, the reason why neither `call` nor another open call leads to a
    /// linearization.
    pub why: Vec<String>,
    /// A small subset of the calls that is itself not linearizable. If the violation is a stale
    /// read, the subset includes the write that the read missed, even if the subset is invalid
    /// without that write.
    pub minimal: Vec<CallId>,
    /// Whether `minimal` is 1-minimal, meaning that no single call can be removed. It is `false` if
    /// the effort limit or the watchdog ended the minimization.
    pub one_minimal: bool,
    /// The number of calls outside `minimal` that are treated as indeterminate: the violation holds
    /// whether or not they took effect.
    pub relaxed: usize,
    /// The parts of the state (such as members of a set) that the calls in `minimal` were
    /// restricted to. Empty if the calls cover the whole state.
    pub about: Vec<Value>,
    /// The parts of the state (such as members of a set) that the search was restricted to.
    /// `states` and `why` describe only these parts. Empty if the search covered the whole state.
    pub looked_at: Vec<Value>,
    /// The states that were possible just before the calls in `minimal`. Empty if those calls start
    /// from the model's initial state.
    pub from: Vec<String>,
    /// The partial linearizations of `minimal` that explain every response before the failing one.
    /// There is one for each state that they can lead to.
    pub surviving: Vec<PartialLinearization>,
}

/// The effort to spend on minimizing a counterexample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    /// No minimization. Only the point at which the search failed is reported.
    Nothing,
    /// Minimization may do a tenth of the work that [`Effort::Bounded`] allows. Use this for models
    /// whose steps may be expensive.
    Brief,
    /// Minimization stops after a fixed amount of search work, which is enough for most histories.
    /// The result is deterministic.
    Bounded,
    /// Minimization runs until it is complete or the watchdog stops it.
    Full,
}

/// The maximum number of open calls that a counterexample describes for each possible state.
pub(super) const OPEN_MAX: usize = 12;

impl Counterexample {
    /// Describes the point at which a search failed, without minimizing the history.
    pub fn new<M: Model>(
        model: &M,
        key: Option<Value>,
        calls: &[CallOf<M>],
        stuck: &NotLinearizable<M::State>,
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
            why: describe_dead_ends(model, calls, stuck),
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
    /// Describes a violation that a model found without a search.
    pub(crate) fn from_refutation<I, O>(
        key: Option<Value>,
        calls: &[Call<I, O>],
        found: &Refutation,
    ) -> Counterexample {
        let position = calls
            .iter()
            .find(|call| call.id == found.call)
            .map_or(NEVER, |call| call.returned);
        let was_open = |call: &&Call<I, O>| {
            call.invoked < position && call.returned > position && call.id != found.call
        };
        let possible: Vec<String> = Some(found.possible.clone())
            .filter(|possible| !possible.is_empty())
            .into_iter()
            .collect();
        let states_in_all = possible.len();
        let others = calls
            .iter()
            .filter(|call| call.invoked < position && !found.calls.contains(&call.id))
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

/// Explains why the search failed, with one sentence for each of up to ten states that were
/// possible at the violation. Each sentence describes the effect of the failing call, and of each
/// other pending call, in that state.
pub fn describe_dead_ends<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    stuck: &NotLinearizable<M::State>,
) -> Vec<String> {
    let wanted: BTreeSet<CallId> = stuck
        .open
        .iter()
        .chain([&stuck.call])
        .copied()
        .collect_set();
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
            let (after, caveat) = (
                model.step(state, &call.input, output),
                if call.returned == NEVER {
                    " (outcome unknown)"
                } else {
                    ""
                },
            );
            // Skip a call with the same input as the failing one, which is described already.
            let same = call.input == last.input && after.is_none();
            let text = match after {
                None => format!("`{}`{caveat} is impossible", show(call)),
                Some(after) if after == *state => {
                    format!("`{}`{caveat} changes nothing", show(call))
                }
                Some(after) => {
                    let next = if model
                        .step(&after, &last.input, last.output.as_ref())
                        .is_none()
                    {
                        "the failing call is still impossible"
                    } else {
                        "the failing call would be possible"
                    };
                    format!(
                        "after `{}`{}, in state {}, {next}",
                        show(call),
                        caveat,
                        model.show_state(&after)
                    )
                }
            };
            if !others.contains(&text) && !same {
                others.push(text);
            }
        }
        let others = if !others.is_empty() {
            others.join("; ")
        } else if stuck.open.iter().any(is_taken) {
            "all other pending calls have taken effect".to_string()
        } else {
            "no other call is pending".to_string()
        };
        let more = if more > 0 {
            format!("; up to {more} more pending calls are not shown")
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

    /// An account: the input `Some(n)` deposits `n`, and `None` reads the balance.
    struct Account;

    impl Model for Account {
        type State = u64;
        type Input = Option<u64>;
        type Output = u64;

        fn init(&self) -> u64 {
            0
        }
        fn step(
            &self,
            balance: &u64,
            deposit: &Option<u64>,
            observed: Option<&u64>,
        ) -> Option<u64> {
            match deposit {
                Some(deposit) => Some(balance + deposit),
                None => observed
                    .is_none_or(|observed| observed == balance)
                    .then_some(*balance),
            }
        }
        fn show_state(&self, balance: &u64) -> String {
            balance.to_string()
        }
        fn show_call(&self, deposit: &Option<u64>, observed: Option<&u64>) -> String {
            format!("{deposit:?} {observed:?}")
        }
    }

    #[test]
    fn does_not_apply_a_linearized_call_twice() {
        // A read returns 10 during a single deposit of 5.
        for ends in [(Some(0), 9), (None, NEVER)] {
            let deposit = Call {
                id: CallId(1),
                input: Some(5),
                output: ends.0,
                invoked: 0,
                returned: ends.1,
            };
            let observed = |id, balance, invoked| Call {
                id: CallId(id),
                input: None,
                output: Some(balance),
                invoked,
                returned: invoked + 1,
            };
            let Decision::Stuck(stuck) = decide(
                &Account,
                &[deposit.clone(), observed(2, 10, 1)],
                false,
                &mut unlimited,
            ) else {
                panic!("a balance of 10 is impossible")
            };
            let why =
                describe_dead_ends(&Account, &[deposit, observed(2, 10, 1)], &stuck).join("\n");
            assert!(
                why.contains("in state 0: ")
                    && why.contains("in state 5, the failing call is still impossible"),
                "{why}"
            );
            assert!(
                !why.contains("state 10"),
                "the deposit was applied twice: {why}"
            );
        }
    }
}
