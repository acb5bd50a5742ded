//! The main search: just-in-time linearization (Lowe, "Testing for linearizability", 2017), a
//! refinement of Wing and Gong's algorithm ("Testing and verifying concurrent objects", 1993).
//!
//! The search processes invocations and returns in order, and maintains the *frontier*: the set of
//! all configurations that are still possible. A *configuration* is a model state together with the
//! open calls that have been linearized to reach it. When a call returns, each configuration is
//! extended with open calls, in every order, until it includes that call. If no configuration is
//! left, the history is not linearizable.
//!
//! Calls are linearized only when a return forces it, so the size of the frontier depends on the
//! concurrency and not on the length of the history. These rules keep it small:
//!
//! * A read-only call is linearized as soon as it is legal, which never rules anything out.
//! * When a call overwrites the state, any other open overwrite may have taken effect just before
//!   it, unobserved. Such a call becomes *free*: it counts as linearized or not, whichever is
//!   needed later.
//! * Equivalent open overwrites are linearized in order of their returns, indeterminate ones last.
//!   Any other order stays valid if they are swapped.
//! * Indeterminate calls (those with an unknown outcome) with equal inputs form a *class*, and only
//!   their count is tracked. A configuration that has used fewer of them dominates an otherwise
//!   equal one.
//! * A state from which a later response is unreachable is pruned ([`Model::is_unreachable`]).
//!
//! Most histories fit in machine words and go to a faster implementation of the same algorithm, in
//! the `compact` module.
//!
//! The search is exact and has no hidden limits, so it takes exponential time if there are many
//! indeterminate calls. [`crate::check_history`] therefore also runs two approximations, each of
//! which can prove one verdict. A *beam search* (the `beam` module) finds linearizations. A
//! *relaxed search* lets indeterminate calls take effect any number of times, so it need not count
//! them; if it finds no linearization, there is none.

mod config;
mod engine;
mod extension;
mod lookahead;
mod returns;

pub use crate::decision::{Decision, NotLinearizable, Progress, Watchdog, unlimited};
use crate::{
    beam::beam_search,
    call::{CallId, NEVER},
    compact,
    model::{CallOf, Context, Model},
};
use engine::is_always_legal;
pub(crate) use engine::{Engine, Halt, Strategy};
use lookahead::Lookahead;

/// Decides whether `calls` are linearizable under `model`. With `order`, the decision includes a
/// linearization.
///
/// If the model prunes states ([`Model::is_unreachable`]), the search may fail before it reaches
/// the call with the impossible response. [`find_first_violation`] finds that call.
///
/// # Examples
/// ```
/// use squall_linear::{
///     Call, CallId, Decision, Register, RegisterOp, RegisterResponse, decide, unlimited,
/// };
///
/// let call = |id, input, output, invoked, returned| {
///     Call { id: CallId(id), input, output: Some(output), invoked, returned }
/// };
/// // The read is invoked first, but it overlaps the write and observes it.
/// let calls = [
///     call(1, RegisterOp::Read, RegisterResponse::Holds(7), 0, 3),
///     call(2, RegisterOp::Write(7), RegisterResponse::Written, 1, 2),
/// ];
/// let decision = decide(&Register(0), &calls, true, &mut unlimited);
/// assert_eq!(decision, Decision::Linearizable(vec![CallId(2), CallId(1)]));
/// ```
pub fn decide<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    order: bool,
    watchdog: Watchdog<'_>,
) -> Decision<M::State> {
    decide_with(model, calls, order, Strategy::Exact, watchdog)
}

/// Decides whether `calls` are linearizable under `model`, using `strategy`. An approximate
/// strategy can prove only one of the two verdicts, and returns [`Decision::Unknown`] in place of
/// the other.
pub(crate) fn decide_with<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    order: bool,
    strategy: Strategy,
    watchdog: Watchdog<'_>,
) -> Decision<M::State> {
    if let Strategy::Beam(width) = strategy {
        return beam_search(model, calls, width, watchdog);
    }
    search(
        model,
        &[model.init()],
        calls,
        (order, true, strategy),
        None,
        watchdog,
    )
}

/// Decides whether `calls` are linearizable under `model`, starting from at least one of `states`.
/// Unlike [`decide`], it never returns a linearization.
pub fn decide_from<M: Model>(
    model: &M,
    states: &[M::State],
    calls: &[CallOf<M>],
    watchdog: Watchdog<'_>,
) -> Decision<M::State> {
    let exact = search(
        model,
        states,
        calls,
        (false, true, Strategy::Exact),
        None,
        watchdog,
    );
    if !matches!(exact, Decision::Unknown { .. }) || calls.iter().all(|call| call.returned != NEVER)
    {
        return exact;
    }
    match search(
        model,
        states,
        calls,
        (false, true, Strategy::Relaxed),
        None,
        watchdog,
    ) {
        Decision::Stuck(stuck) => Decision::Stuck(stuck),
        Decision::Linearizable(_) | Decision::Unknown { .. } => exact,
    }
}

/// Finds the first return that cannot be linearized, by searching without pruning.
///
/// Returns `None` if the history is linearizable or the watchdog stops the search.
pub fn find_first_violation<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    watchdog: Watchdog<'_>,
) -> Option<NotLinearizable<M::State>> {
    find_first_violation_from(model, &[model.init()], calls, watchdog)
}

pub(crate) fn find_first_violation_from<M: Model>(
    model: &M,
    states: &[M::State],
    calls: &[CallOf<M>],
    watchdog: Watchdog<'_>,
) -> Option<NotLinearizable<M::State>> {
    let decision = search(
        model,
        states,
        calls,
        (false, false, Strategy::Exact),
        None,
        watchdog,
    );
    if let Decision::Stuck(stuck) = decision {
        Some(stuck)
    } else {
        None
    }
}

/// Searches the history and calls `on_return` with the position of each return and the states that
/// are possible there.
///
/// Those states summarize the history up to that position, provided that the calls still open are
/// treated as indeterminate. Returns with a very large frontier are skipped. With `lookahead`, the
/// states that the open reads or the next one rule out are omitted.
pub(crate) fn visit_returns<M: Model>(
    model: &M,
    states: &[M::State],
    calls: &[CallOf<M>],
    lookahead: bool,
    on_return: &mut dyn FnMut(usize, Vec<M::State>),
    watchdog: Watchdog<'_>,
) {
    search(
        model,
        states,
        calls,
        (false, lookahead, Strategy::Exact),
        Some(on_return),
        watchdog,
    );
}

/// The maximum frontier size, in configurations, at which `on_return` is called. The callback is
/// skipped for larger frontiers.
const REPORTED_FRONTIER_MAX: usize = 1 << 10;

/// Runs the search. If `order` is true, the result includes a linearization. If `lookahead` is
/// true, the search discards states that cannot lead to the response of a later read.
fn search<M: Model>(
    model: &M,
    states: &[M::State],
    calls: &[CallOf<M>],
    (order, lookahead, strategy): (bool, bool, Strategy),
    mut on_return: Option<&mut dyn FnMut(usize, Vec<M::State>)>,
    watchdog: Watchdog<'_>,
) -> Decision<M::State> {
    let mut events: Vec<(usize, bool, u32)> = Vec::with_capacity(calls.len() * 2);
    for (i, call) in calls.iter().enumerate() {
        events.push((call.invoked, false, i as u32));
        if call.returned != NEVER {
            events.push((call.returned, true, i as u32));
        }
    }
    if !events.is_sorted() {
        events.sort_unstable();
    }
    let context = Context { model, calls };
    let lookahead = lookahead && model.can_prune();
    // Find the event after which only calls that are legal in every state are invoked.
    let always_legal = |i: u32| {
        let call = &calls[i as usize];
        call.returned == NEVER || is_always_legal(model.op_kind(&call.input, call.output.as_ref()))
    };
    let all_constraints_invoked = events
        .iter()
        .rposition(|&(_, returns, i)| !returns && !always_legal(i))
        .map_or(0, |last| last + 1);
    if strategy == Strategy::Exact
        && !lookahead
        && on_return.is_none()
        && let Some(found) = compact::decide(
            context,
            states,
            (&events, all_constraints_invoked),
            order,
            &mut *watchdog,
        )
    {
        return found;
    }
    let mut engine = Engine::new(states, order);
    engine.resize(calls.len());
    engine.strategy = strategy;
    engine.lookahead = lookahead.then(|| Lookahead::new(context, &events));
    for (at, &(_, returns, call)) in events.iter().enumerate() {
        engine.all_constraints_invoked = at >= all_constraints_invoked;
        let halt = if !returns {
            engine.invoke(context, call, watchdog)
        } else if engine.will_succeed {
            engine.process_return_unchecked(context, call);
            Ok(())
        } else {
            engine.process_return(context, call, watchdog)
        };
        match halt {
            Ok(()) if returns => {
                if let Some(on_return) = &mut on_return
                    && engine.frontier.len() <= REPORTED_FRONTIER_MAX
                    && !engine.will_succeed
                {
                    let mut states: Vec<u32> =
                        engine.frontier.iter().map(|config| config.state).collect();
                    states.sort_unstable();
                    states.dedup();
                    on_return(
                        events[at].0,
                        states
                            .into_iter()
                            .map(|state| engine.states[state].clone())
                            .collect(),
                    );
                }
            }
            Ok(()) => {}
            Err(Halt::Stopped) => {
                return Decision::Unknown {
                    at: calls[call as usize].id,
                    events: at,
                };
            }
            Err(Halt::NotLinearizable(stuck)) => return Decision::Stuck(stuck),
        }
    }
    if strategy == Strategy::Relaxed {
        let last = calls.last().map_or(CallId(0), |call| call.id);
        return Decision::Unknown {
            at: last,
            events: events.len(),
        };
    }
    Decision::Linearizable(engine.order(context))
}
