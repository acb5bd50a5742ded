//! Finds the partial linearizations that are still possible just before a violation.

use crate::{
    call::{CallId, NEVER},
    model::{CallOf, Model},
};
use rustc_hash::FxHashSet;
use squall_collections::DynSort;
use std::collections::VecDeque;

/// A partial linearization that explains every response before the violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartialLinearization {
    /// The calls in linearization order. It may include calls that have not returned yet.
    pub order: Vec<CallId>,
    /// The resulting state, formatted by the model.
    pub leaves: String,
}

/// The maximum number of states that a counterexample lists.
pub(super) const STATES_MAX: usize = 10;

/// The maximum number of calls in a history whose partial linearizations are listed. It equals the
/// number of bits in `Candidate::done`.
const CALLS_MAX: usize = 128;

#[derive(Clone)]
struct Candidate<S> {
    state: S,
    /// A bit for each call that has been linearized.
    done: u128,
    order: Vec<usize>,
}

/// Returns a shortest partial linearization for each state that is possible just before the
/// violation.
///
/// Returns an empty list if the history is linearizable or has too many calls, or if the search
/// would visit more than `visits_max` candidates.
pub(super) fn surviving<M: Model>(
    model: &M,
    initial_states: &[M::State],
    calls: &[CallOf<M>],
    visits_max: u64,
) -> Vec<PartialLinearization> {
    let mut returns: Vec<usize> = (0..calls.len())
        .filter(|i| calls[*i].returned != NEVER)
        .collect();
    returns.dyn_sort_by_key(|i| calls[*i].returned);
    let mut candidates: Vec<Candidate<M::State>> = initial_states
        .iter()
        .map(|state| Candidate {
            state: state.clone(),
            done: 0,
            order: vec![],
        })
        .collect();
    let mut visits = 0;
    if calls.len() > CALLS_MAX {
        return vec![];
    }
    for last in returns {
        let (mut next, mut known) = (Vec::new(), FxHashSet::default());
        let mut queue: VecDeque<Candidate<M::State>> = candidates.iter().cloned().collect();
        while let Some(candidate) = queue.pop_front() {
            if candidate.done >> last & 1 == 1 {
                next.push(candidate);
                continue;
            }
            visits += 1;
            if visits > visits_max {
                return vec![];
            }
            let open = (0..calls.len()).filter(|i| {
                candidate.done >> i & 1 == 0 && calls[*i].invoked < calls[last].returned
            });
            for i in open {
                let output = calls[i]
                    .output
                    .as_ref()
                    .filter(|_| calls[i].returned != NEVER);
                let Some(state) = model.step(&candidate.state, &calls[i].input, output) else {
                    continue;
                };
                let done = candidate.done | 1 << i;
                if known.insert((done, state.clone())) {
                    queue.push_back(Candidate {
                        state,
                        done,
                        order: [&candidate.order[..], &[i]].concat(),
                    });
                }
            }
        }
        if next.is_empty() {
            let mut left: Vec<Candidate<M::State>> = Vec::new();
            candidates.dyn_sort_by_key(|candidate| candidate.order.len());
            for candidate in candidates {
                if left.len() < STATES_MAX
                    && left.iter().all(|known| known.state != candidate.state)
                {
                    left.push(candidate);
                }
            }
            let observed = |candidate: Candidate<M::State>| PartialLinearization {
                order: candidate.order.iter().map(|i| calls[*i].id).collect(),
                leaves: model.show_state(&candidate.state),
            };
            return left.into_iter().map(observed).collect();
        }
        candidates = next;
    }
    vec![]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Effort, RegisterOp, RegisterResponse, Value, decide, explain, unlimited};

    #[test]
    fn returns_one_order_for_each_possible_state() {
        let register = crate::Register(Value::Nil);
        let call = |id, input, output, invoked, returned| crate::Call {
            id: CallId(id),
            input,
            output,
            invoked,
            returned,
        };
        let write = |id: u64, invoked, returned| {
            call(
                id,
                RegisterOp::Write(Value::Int(id as i64)),
                Some(RegisterResponse::Written),
                invoked,
                returned,
            )
        };
        // Two concurrent writes, followed by a read of the initial value.
        let read = call(
            9,
            RegisterOp::Read,
            Some(RegisterResponse::Holds(Value::Nil)),
            4,
            5,
        );
        let calls = vec![write(1, 0, 2), write(2, 1, 3), read];
        let crate::Decision::Stuck(stuck) = decide(&register, &calls, false, &mut unlimited) else {
            panic!("the read is stale")
        };
        let both = surviving(&register, &[Value::Nil], &calls, 1000);
        let observed: Vec<(Vec<u64>, &str)> = both
            .iter()
            .map(|left| {
                (
                    left.order.iter().map(|id| id.0).collect(),
                    left.leaves.as_str(),
                )
            })
            .collect();
        assert_eq!(observed, [(vec![2, 1], "1"), (vec![1, 2], "2")]);
        assert_eq!(
            surviving(&register, &[Value::Nil], &calls[..2], 1000),
            [],
            "the writes alone are linearizable"
        );
        assert_eq!(
            surviving(&register, &[Value::Nil], &calls, 1),
            [],
            "the budget is too small"
        );
        // One of the writes is enough for a counterexample.
        let core = explain(
            &register,
            None,
            &calls,
            &stuck,
            Effort::Bounded,
            &mut unlimited,
        );
        assert_eq!(
            core.surviving
                .iter()
                .map(|left| left.order.len())
                .collect::<Vec<_>>(),
            [1],
            "{core:#?}"
        );
    }
}
