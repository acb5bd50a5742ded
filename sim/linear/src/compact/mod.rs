//! A faster implementation of the [`frontier`](crate::frontier) search that stores sets of calls
//! and states as 64-bit masks. Most histories are within its limits.
//!
//! It supports at most 64 pending calls and 64 states in use at a time. It does not support calls
//! that have an unknown outcome and change the state, and it does not use later responses to prune
//! states. On a history that it cannot handle it gives up, and the general search takes over.
//!
//! It keeps and drops the same configurations as the general search, whose documentation gives the
//! reasons. It is not generic over the model: it gets each transition once through [`Transitions`],
//! and caches it.

mod config;
mod search;
mod transitions;

use self::{
    search::Search,
    transitions::{Halt, ModelTransitions, Transitions},
};
use crate::{
    bits::ones,
    call::NEVER,
    decision::{Decision, NotLinearizable, Watchdog},
    model::{Context, Model, OpKind},
};

/// Decides whether the history is linearizable from any of `states`. Returns `None` if the history
/// exceeds the limits of this search.
///
/// `all_constraints_invoked` is an index into `events`. Every call that is invoked at or after that
/// index is legal in every state.
pub(crate) fn decide<M: Model>(
    context: Context<'_, M>,
    states: &[M::State],
    (events, all_constraints_invoked): (&[(usize, bool, u32)], usize),
    order: bool,
    watchdog: Watchdog<'_>,
) -> Option<Decision<M::State>> {
    let calls = context.calls;
    let may_change = |input: &M::Input| context.model.op_kind(input, None) != OpKind::Observes;
    if calls
        .iter()
        .any(|call| call.returned == NEVER && may_change(&call.input))
    {
        return None;
    }
    let mut transitions = ModelTransitions::new(context);
    let mut search = Search::new(calls.len(), order);
    for state in states {
        search.add_initial_state(transitions.intern(state.clone()).ok()?);
    }
    for (at, (_, returns, call)) in events.iter().enumerate() {
        search.all_constraints_invoked = at >= all_constraints_invoked;
        if search.will_succeed && !order {
            return Some(Decision::Linearizable(vec![]));
        }
        let halt = if *returns {
            search.process_return(&mut transitions, *call, watchdog)
        } else if calls[*call as usize].returned == NEVER {
            // An indeterminate read constrains nothing.
            Ok(())
        } else {
            search.invoke(&mut transitions, *call)
        };
        let id = |call: u32| calls[call as usize].id;
        match halt.and_then(|()| search.tick(watchdog)) {
            Ok(()) => {}
            Err(Halt::Full) => return None,
            Err(Halt::Stopped) => {
                return Some(Decision::Unknown {
                    at: id(*call),
                    events: at,
                });
            }
            Err(Halt::NotLinearizable(states, open, taken)) => {
                let states = ones(0, states)
                    .map(|state| transitions.states[state as usize].clone())
                    .collect();
                let open = open.into_iter().map(id).collect();
                let taken = taken
                    .into_iter()
                    .map(|taken| taken.into_iter().map(id).collect())
                    .collect();
                return Some(Decision::Stuck(NotLinearizable {
                    call: id(*call),
                    states,
                    open,
                    taken,
                    ahead: None,
                }));
            }
        }
    }
    let overwrites = |call: u32| transitions.op_kind(call) == OpKind::Overwrites;
    let order = search
        .trace
        .order(search.frontier[0].trace, overwrites, |call| {
            calls[call as usize].returned != NEVER
        });
    Some(Decision::Linearizable(
        order
            .into_iter()
            .map(|call| calls[call as usize].id)
            .collect(),
    ))
}

#[cfg(test)]
mod tests {
    use crate::{
        Call, CallId, CallOf, Decision, IncrementalChecker, NEVER, Register, RegisterOp,
        RegisterResponse, decide, replay, unlimited,
    };

    /// Generates a valid register history in which randomly scheduled clients invoke a call, apply
    /// it and return.
    fn history(seed: u64, clients: usize, values: u64) -> Vec<CallOf<Register<u64>>> {
        let mut rng = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
        let mut draw = |below: u64| {
            rng ^= rng << 13;
            rng ^= rng >> 7;
            rng ^= rng << 17;
            rng % below
        };
        let (mut pinned, mut calls, mut open) = (0, vec![], vec![None; clients]);
        for position in 0..2_000 {
            let client = draw(clients as u64) as usize;
            match open[client].take() {
                None => {
                    open[client] = Some(calls.len());
                    let input = match draw(10) {
                        0..5 => RegisterOp::Read,
                        5..8 => RegisterOp::Write(draw(values)),
                        _ => RegisterOp::Cas {
                            from: pinned,
                            to: draw(values),
                        },
                    };
                    calls.push(Call {
                        id: CallId(calls.len() as u64),
                        input,
                        output: None,
                        invoked: position,
                        returned: NEVER,
                    });
                }
                Some(at) if calls[at].output.is_none() => {
                    open[client] = Some(at);
                    let (output, next) = match calls[at].input {
                        RegisterOp::Read => (RegisterResponse::Holds(pinned), pinned),
                        RegisterOp::Write(value) => (RegisterResponse::Written, value),
                        RegisterOp::Cas { from, to } => (
                            RegisterResponse::Swapped(from == pinned),
                            if from == pinned { to } else { pinned },
                        ),
                    };
                    (calls[at].output, pinned) = (Some(output), next);
                }
                Some(at) => calls[at].returned = position,
            }
        }
        // Drop the calls that never took effect, and let the remaining open ones return.
        calls.retain(|call| call.output.is_some());
        let open = calls.iter_mut().filter(|call| call.returned == NEVER);
        open.enumerate()
            .for_each(|(n, call)| call.returned = 2_000 + n);
        calls
    }

    /// Returns the call at which the incremental checker fails. That checker always uses the
    /// general search.
    fn streamed(calls: &[CallOf<Register<u64>>]) -> Option<CallId> {
        let mut events: Vec<(usize, bool, usize)> = vec![];
        for (at, call) in calls.iter().enumerate() {
            events.extend([(call.invoked, false, at), (call.returned, true, at)]);
        }
        events.sort_unstable();
        let mut stream = IncrementalChecker::new(Register(0));
        let mut stuck = None;
        for (_, returns, at) in events {
            let call = &calls[at];
            if !returns {
                stream.invoke(call.id, call.input.clone());
            } else if let Err(found) = stream.returned(call.id, call.output.clone()) {
                stuck.get_or_insert(found.call);
            }
        }
        stuck
    }

    #[test]
    fn agrees_with_the_general_search_when_states_are_recycled() {
        let mut illegal = 0;
        for seed in 0..60 {
            let values = [3, 40, 100_000][seed as usize % 3];
            let mut calls = history(seed, 3 + seed as usize % 5, values);
            let Decision::Linearizable(order) = decide(&Register(0), &calls, true, &mut unlimited)
            else {
                panic!("{seed}: the history should be linearizable")
            };
            assert_eq!(
                (replay(&Register(0), &calls, &order), streamed(&calls)),
                (Ok(()), None),
                "{seed}"
            );
            // Corrupt one read, so that it probably returns a stale or unwritten value.
            let corrupted = calls
                .iter_mut()
                .filter(|call| call.invoked > 900)
                .find_map(|call| match &mut call.output {
                    Some(RegisterResponse::Holds(seen)) => Some(seen),
                    _ => None,
                });
            *corrupted.unwrap() += 1;
            let found = match decide(&Register(0), &calls, true, &mut unlimited) {
                Decision::Stuck(stuck) => Some(stuck.call),
                Decision::Linearizable(order) => {
                    assert_eq!(replay(&Register(0), &calls, &order), Ok(()), "{seed}");
                    None
                }
                Decision::Unknown { .. } => panic!("{seed}: the search has no limit"),
            };
            assert_eq!(found, streamed(&calls), "{seed}");
            illegal += u32::from(found.is_some());
        }
        assert!(illegal > 20, "{illegal}");
    }
}
