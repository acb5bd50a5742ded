//! A checker from a model: the operations of a history, judged by a sequential specification.

use crate::{Verdict, Witness};
use squall_history::{Ask, Body, CompletedOp, Op, OpEnd, OpId, Output, SimTime, View};
use squall_linear::{Call, CallId, CallOf, Case, Decision, Effort, Model, NEVER, Progress};
use std::cell::Cell;

/// How many configurations the search may try: seconds, or a few minutes where a step of the model is dear.
const VISITS_MAX: u64 = 5_000_000;

thread_local! {
    static IS_EXPLAINED: Cell<bool> = const { Cell::new(true) };
}

/// Judges by models without looking for the few operations that show a violation, which may take much longer than finding it: for
/// whoever wants to know only whether there is one.
pub fn unexplained<T>(judge: impl FnOnce() -> T) -> T {
    let before = IS_EXPLAINED.replace(false);
    let judged = judge();
    IS_EXPLAINED.set(before);
    judged
}

/// Whether the operations of a history are linearizable as this model wants it: in some order, in which each stands between its
/// invocation and its answer, every answer is right. An operation without an answer may have happened at any time since it was asked,
/// or never; one that failed did not happen.
///
/// Unknown, where an operation or an answer is of another type, and where the search takes too long.
pub fn by_model<M>(view: &View<'_>, model: &M) -> Verdict
where
    M: Model<State: 'static, Input: Ask + Clone, Output: Body + Clone>,
{
    by_model_of(
        &view.ops().iter().collect::<Vec<_>>(),
        model,
        |ask| ask.get::<M::Input>().cloned(),
        |output| output.get::<M::Output>().cloned(),
    )
}

/// The same of these operations of it, where the model's inputs and outputs are not those of the history, but made of them; `None`: it is of another service.
pub fn by_model_of<M>(
    ops: &[&CompletedOp],
    model: &M,
    input: impl Fn(&Op) -> Option<M::Input>,
    answer: impl Fn(&Output) -> Option<M::Output>,
) -> Verdict
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    // `None`: it is of another service.
    let call = |op: &CompletedOp| {
        let (output, returned) = match &op.end {
            OpEnd::Ok(_, output) => (Some(answer(output)?), op.ended_at),
            OpEnd::Open | OpEnd::Fail(_) => (None, NEVER),
        };
        Some(Call {
            id: CallId(op.id.0),
            input: input(&op.ask)?,
            output,
            invoked: op.invoked_at,
            returned,
        })
    };
    let may_have_happened = ops
        .iter()
        .copied()
        .filter(|op| !matches!(op.end, OpEnd::Fail(_)));
    let Some(calls) = may_have_happened
        .map(call)
        .collect::<Option<Vec<CallOf<M>>>>()
    else {
        return Verdict::Unknown("the history contains operations of another service".to_string());
    };
    judged(ops, &Case::new(model, calls), VISITS_MAX)
}

fn judged(ops: &[&CompletedOp], case: &Case<'_>, visits_max: u64) -> Verdict {
    let mut may_go_on = |progress: Progress| progress.visits < visits_max;
    let stuck = match case.decide(false, &mut may_go_on) {
        Decision::Linearizable(_) => return Verdict::Valid,
        Decision::Unknown { events, .. } => {
            return Verdict::Unknown(format!(
                "the search exceeded its budget after {events} events"
            ));
        }
        Decision::Stuck(stuck) => stuck,
    };
    let effort = if IS_EXPLAINED.get() {
        Effort::Brief
    } else {
        Effort::Nothing
    };
    let why = case.explain(&stuck, effort, &mut may_go_on);
    let culprit = ops.iter().copied().find(|op| op.id.0 == why.call.0);
    let at = culprit.map_or(SimTime(0), |op| {
        if let OpEnd::Ok(at, _) = &op.end {
            *at
        } else {
            op.invoked
        }
    });
    let said = culprit.map_or(String::new(), |op| {
        let answer = op
            .output()
            .map_or("nothing".to_string(), ToString::to_string);
        format!("{} by {} returned {answer}, but ", op.ask, op.client)
    });
    let summary = format!("{said}no order of the operations allows that");
    let ops = why.minimal.iter().map(|id| OpId(id.0)).collect();
    Verdict::Invalid(Box::new(Witness {
        kind: "no-order",
        summary,
        details: why.why,
        at,
        ops,
        surviving: why.surviving,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Untyped};

    /// A log that hands out where something stands.
    struct Log;

    impl Model for Log {
        type State = Vec<u64>;
        type Input = u64;
        type Output = usize;

        fn init(&self) -> Vec<u64> {
            vec![]
        }
        fn step(&self, log: &Vec<u64>, added: &u64, place: Option<&usize>) -> Option<Vec<u64>> {
            let longer = log.iter().copied().chain([*added]).collect();
            place
                .is_none_or(|place| *place == log.len())
                .then_some(longer)
        }
        fn show_state(&self, log: &Vec<u64>) -> String {
            format!("{log:?}")
        }
        fn show_call(&self, added: &u64, place: Option<&usize>) -> String {
            format!("add {added}: {place:?}")
        }
    }

    /// So many are added at once, to places from 0 on; and then one more, to a place that is taken.
    fn taken_twice(at_once: usize) -> Vec<CompletedOp> {
        let op = |i: usize, place: usize, (invoked_at, ended_at)| CompletedOp {
            id: OpId(i as u64),
            client: ClientId(i as u32),
            ask: Untyped(i.into()).into(),
            invoked: SimTime(invoked_at as u64),
            invoked_at,
            ended_at,
            end: OpEnd::Ok(SimTime(ended_at as u64), Untyped(place.into()).into()),
            position: None,
        };
        let first = (0..at_once).map(|i| op(i, i, (i, at_once + i)));
        first
            .chain([op(at_once, 0, (2 * at_once, 2 * at_once + 1))])
            .collect()
    }

    fn case(ops: &[CompletedOp]) -> Case<'static> {
        let number = |text: &str| text.parse().expect("a number");
        let call = |op: &CompletedOp| Call {
            id: CallId(op.id.0),
            input: number(&op.ask.to_string()),
            output: op.output().map(|place| number(&place.to_string()) as usize),
            invoked: op.invoked_at,
            returned: op.ended_at,
        };
        Case::new(&Log, ops.iter().map(call).collect())
    }

    #[test]
    fn what_shows_a_violation_is_looked_for_unless_nobody_wants_to_know() {
        let ops = taken_twice(3);
        let told = |verdict: Verdict| {
            let Verdict::Invalid(witness) = verdict else {
                panic!("{verdict:?}")
            };
            (witness.summary, witness.ops)
        };
        let judge = || {
            told(judged(
                &ops.iter().collect::<Vec<_>>(),
                &case(&ops),
                VISITS_MAX,
            ))
        };
        let (explained, unexplained) = (judge(), unexplained(judge));
        assert_eq!(explained.0, unexplained.0);
        assert_eq!(
            (explained.1, unexplained.1),
            (vec![OpId(2), OpId(3)], vec![])
        );
        assert!(
            !judge().1.is_empty(),
            "only that one was not to be explained"
        );
    }

    #[test]
    fn a_search_ends_where_it_was_told_to() {
        let mut ops = taken_twice(7);
        // Nobody knows whether any of them happened: there are 13,700 ways in which they may have.
        ops[..7]
            .iter_mut()
            .for_each(|op| (op.end, op.ended_at) = (OpEnd::Open, NEVER));
        ops[7].end = OpEnd::Ok(SimTime(15), Untyped(8.into()).into());
        let by =
            |visits_max| judged(&ops.iter().collect::<Vec<_>>(), &case(&ops), visits_max).word();
        assert_eq!((by(1), by(VISITS_MAX)), ("unknown", "invalid"));
    }
}
