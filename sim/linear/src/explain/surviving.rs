//! The orders that are left just before the answer that none of them goes on with.

use crate::{
    call::{CallId, NEVER},
    model::{CallOf, Model},
};
use rustc_hash::FxHashSet;
use std::collections::VecDeque;

/// An order that explains every answer but the last one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Surviving {
    /// The calls that must have happened by then, and those that may as well have.
    pub order: Vec<CallId>,
    /// The state that it leaves.
    pub leaves: String,
}

/// No more states are told of.
pub(super) const STATES_MAX: usize = 10;

/// No more calls are ordered.
const CALLS_MAX: usize = 128;

#[derive(Clone)]
struct Way<S> {
    state: S,
    /// A bit for each call that has happened.
    done: u128,
    order: Vec<usize>,
}

/// One order for each state that may be left when the search gets stuck, the shortest ones, within so many visits. None, where calls have an
/// order after all, or where there are too many ways.
pub(super) fn surviving<M: Model>(
    model: &M,
    beginnings: &[M::State],
    calls: &[CallOf<M>],
    visits_max: u64,
) -> Vec<Surviving> {
    let mut returns: Vec<usize> = (0..calls.len())
        .filter(|i| calls[*i].returned != NEVER)
        .collect();
    returns.sort_by_key(|i| calls[*i].returned);
    let mut ways: Vec<Way<M::State>> = beginnings
        .iter()
        .map(|state| Way {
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
        let mut queue: VecDeque<Way<M::State>> = ways.iter().cloned().collect();
        while let Some(way) = queue.pop_front() {
            if way.done >> last & 1 == 1 {
                next.push(way);
                continue;
            }
            visits += 1;
            if visits > visits_max {
                return vec![];
            }
            let open = (0..calls.len())
                .filter(|i| way.done >> i & 1 == 0 && calls[*i].invoked < calls[last].returned);
            for i in open {
                let output = calls[i]
                    .output
                    .as_ref()
                    .filter(|_| calls[i].returned != NEVER);
                let Some(state) = model.step(&way.state, &calls[i].input, output) else {
                    continue;
                };
                let done = way.done | 1 << i;
                if known.insert((done, state.clone())) {
                    queue.push_back(Way {
                        state,
                        done,
                        order: [&way.order[..], &[i]].concat(),
                    });
                }
            }
        }
        if next.is_empty() {
            let mut left: Vec<Way<M::State>> = Vec::new();
            ways.sort_by_key(|way| way.order.len());
            for way in ways {
                if left.len() < STATES_MAX && left.iter().all(|known| known.state != way.state) {
                    left.push(way);
                }
            }
            let told = |way: Way<M::State>| Surviving {
                order: way.order.iter().map(|i| calls[*i].id).collect(),
                leaves: model.show_state(&way.state),
            };
            return left.into_iter().map(told).collect();
        }
        ways = next;
    }
    vec![]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Effort, RegisterAnswer as Answer, RegisterAsk as Ask, Value, decide, explain, unlimited,
    };

    #[test]
    fn there_is_an_order_for_each_state_that_may_be_left() {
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
                Ask::Write(Value::Int(id as i64)),
                Some(Answer::Written),
                invoked,
                returned,
            )
        };
        // Two writes at once, and then somebody reads what was there before both.
        let read = call(9, Ask::Read, Some(Answer::Holds(Value::Nil)), 4, 5);
        let calls = vec![write(1, 0, 2), write(2, 1, 3), read];
        let crate::Decision::Stuck(stuck) = decide(&register, &calls, false, &mut unlimited) else {
            panic!("it has no order")
        };
        let both = surviving(&register, &[Value::Nil], &calls, 1000);
        let told: Vec<(Vec<u64>, &str)> = both
            .iter()
            .map(|left| {
                (
                    left.order.iter().map(|id| id.0).collect(),
                    left.leaves.as_str(),
                )
            })
            .collect();
        assert_eq!(told, [(vec![2, 1], "1"), (vec![1, 2], "2")]);
        assert_eq!(
            surviving(&register, &[Value::Nil], &calls[..2], 1000),
            [],
            "these have an order"
        );
        assert_eq!(
            surviving(&register, &[Value::Nil], &calls, 1),
            [],
            "there are too many ways"
        );
        // One write is enough, with the other one it makes no difference.
        let small = explain(
            &register,
            None,
            &calls,
            &stuck,
            Effort::Bounded,
            &mut unlimited,
        );
        assert_eq!(
            small
                .surviving
                .iter()
                .map(|left| left.order.len())
                .collect::<Vec<_>>(),
            [1],
            "{small:#?}"
        );
    }
}
