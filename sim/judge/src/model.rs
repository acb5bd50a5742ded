//! Checks a history for linearizability against a sequential model.

use crate::{Verdict, Witness, thresholds::SEARCH_VISITS_MAX};
use squall_history::{CompletedOp, Op, OpEnd, OpId, OpRequest, Output, Payload, SimTime, View};
use squall_linear::{
    Call, CallId, CallOf, Counterexample, Decision, Effort, ErasedHistory, Model, NEVER, Progress,
};
use std::cell::Cell;

thread_local! {
    static MINIMIZE: Cell<bool> = const { Cell::new(true) };
}

/// Runs a closure with counterexample minimization disabled on this thread.
///
/// Minimizing can take much longer than finding the violation, so use this if only the verdict
/// matters.
pub fn without_minimization<T>(run_check: impl FnOnce() -> T) -> T {
    let before = MINIMIZE.replace(false);
    let result = run_check();
    MINIMIZE.set(before);
    result
}

/// Checks whether the operations of a history are linearizable with respect to `model`.
///
/// They are linearizable if they can be ordered so that each takes effect between its invocation
/// and its response, and the model accepts every response. An operation with an unknown outcome may
/// take effect at any time after its invocation, or never. Failed operations are ignored.
///
/// The verdict is `unknown` if a request or response does not have the model's type, or if the
/// search exceeds its budget.
pub fn check_linearizable<M>(view: &View<'_>, model: &M) -> Verdict
where
    M: Model<State: 'static, Input: OpRequest + Clone, Output: Payload + Clone>,
{
    check_linearizable_with(
        &view.ops().iter().collect::<Vec<_>>(),
        model,
        |request| request.get::<M::Input>().cloned(),
        |output| output.get::<M::Output>().cloned(),
    )
}

/// Checks whether `ops` are linearizable with respect to `model`, as [`check_linearizable`] does
/// for a whole history. The given functions convert requests and responses to the model's types.
///
/// A conversion returns `None` for a value of another service, which makes the verdict `unknown`.
pub fn check_linearizable_with<M>(
    ops: &[&CompletedOp],
    model: &M,
    input: impl Fn(&Op) -> Option<M::Input>,
    convert_output: impl Fn(&Output) -> Option<M::Output>,
) -> Verdict
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    // Returns `None` if the operation belongs to another service.
    let call = |op: &CompletedOp| {
        let (output, returned) = match &op.end {
            OpEnd::Ok(_, output) => (Some(convert_output(output)?), op.ended_at),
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
    search(ops, &ErasedHistory::new(model, calls), SEARCH_VISITS_MAX)
}

fn search(ops: &[&CompletedOp], case: &ErasedHistory<'_>, visits_max: u64) -> Verdict {
    let mut within_budget = |progress: Progress| progress.visits < visits_max;
    let stuck = match case.decide(false, &mut within_budget) {
        Decision::Linearizable(_) => return Verdict::Valid,
        Decision::Unknown { events, .. } => {
            return Verdict::Unknown(format!(
                "linearizability is undecided: the search exceeded its budget after {events} events"
            ));
        }
        Decision::Stuck(stuck) => stuck,
    };
    let why = case.explain(&stuck, effort(), &mut within_budget);
    no_order(ops.iter().copied(), why)
}

/// Returns the effort to spend on minimizing a counterexample on this thread.
pub(crate) fn effort() -> Effort {
    if MINIMIZE.get() {
        Effort::Brief
    } else {
        Effort::Nothing
    }
}

/// Returns the violation that a counterexample among `ops` demonstrates.
pub(crate) fn no_order<'o>(
    mut ops: impl Iterator<Item = &'o CompletedOp>,
    why: Counterexample,
) -> Verdict {
    let culprit = ops.find(|op| op.id.0 == why.call.0);
    let at = culprit.map_or(SimTime(0), |op| {
        if let OpEnd::Ok(at, _) = &op.end {
            *at
        } else {
            op.invoked
        }
    });
    let prefix = culprit.map_or(String::new(), |op| {
        let response = op
            .output()
            .map_or("nothing".to_string(), ToString::to_string);
        format!("{} by {} returned {response}, but ", op.ask, op.client)
    });
    let summary = format!("{prefix}no order of the operations allows that");
    let ops = why.minimal.iter().map(|id| OpId(id.0)).collect();
    let mut details = why.why;
    if !why.looked_at.is_empty() {
        let parts = Vec::from_iter(why.looked_at.iter().map(ToString::to_string)).join(" and ");
        details.insert(
            0,
            format!("with everything but {parts} left out of states and results:"),
        );
    }
    Verdict::Invalid(Box::new(Witness {
        kind: "no-order",
        summary,
        details,
        at,
        ops,
        hosts: Default::default(),
        surviving: why.surviving,
        blame: None,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Untyped};

    /// A log whose append operation returns the index of the new element.
    struct Log;

    impl Model for Log {
        type State = Vec<u64>;
        type Input = u64;
        type Output = usize;

        fn init(&self) -> Vec<u64> {
            vec![]
        }
        fn step(&self, log: &Vec<u64>, added: &u64, index: Option<&usize>) -> Option<Vec<u64>> {
            let longer = log.iter().copied().chain([*added]).collect();
            index
                .is_none_or(|index| *index == log.len())
                .then_some(longer)
        }
        fn show_state(&self, log: &Vec<u64>) -> String {
            format!("{log:?}")
        }
        fn show_call(&self, added: &u64, index: Option<&usize>) -> String {
            format!("add {added}: {index:?}")
        }
    }

    /// Returns `at_once` concurrent appends that return the indexes 0, 1, 2 and so on, followed by
    /// one append that wrongly returns index 0 again.
    fn duplicate_index_ops(at_once: usize) -> Vec<CompletedOp> {
        let op = |i: usize, index: usize, (invoked_at, ended_at)| CompletedOp {
            id: OpId(i as u64),
            client: ClientId(i as u32),
            ask: Untyped(i.into()).into(),
            invoked: SimTime(invoked_at as u64),
            invoked_at,
            ended_at,
            end: OpEnd::Ok(SimTime(ended_at as u64), Untyped(index.into()).into()),
            position: None,
        };
        let first = (0..at_once).map(|i| op(i, i, (i, at_once + i)));
        first
            .chain([op(at_once, 0, (2 * at_once, 2 * at_once + 1))])
            .collect()
    }

    fn case(ops: &[CompletedOp]) -> ErasedHistory<'static> {
        let number = |text: &str| text.parse().expect("test values are numbers");
        let call = |op: &CompletedOp| Call {
            id: CallId(op.id.0),
            input: number(&op.ask.to_string()),
            output: op.output().map(|index| number(&index.to_string()) as usize),
            invoked: op.invoked_at,
            returned: op.ended_at,
        };
        ErasedHistory::new(&Log, ops.iter().map(call).collect())
    }

    #[test]
    fn minimizes_counterexample_unless_disabled() {
        let ops = duplicate_index_ops(3);
        let summary_and_ops = |verdict: Verdict| {
            let Verdict::Invalid(witness) = verdict else {
                panic!("{verdict:?}")
            };
            (witness.summary, witness.ops)
        };
        let run_check = || {
            summary_and_ops(search(
                &ops.iter().collect::<Vec<_>>(),
                &case(&ops),
                SEARCH_VISITS_MAX,
            ))
        };
        let (explained, unexplained) = (run_check(), without_minimization(run_check));
        assert_eq!(explained.0, unexplained.0);
        assert_eq!(
            (explained.1, unexplained.1),
            (vec![OpId(2), OpId(3)], vec![])
        );
        assert!(
            !run_check().1.is_empty(),
            "minimization is enabled again afterwards"
        );
    }

    #[test]
    fn search_stops_at_its_budget() {
        let mut ops = duplicate_index_ops(7);
        // With seven unknown outcomes, there are 13,700 possible sequences of appends.
        ops[..7]
            .iter_mut()
            .for_each(|op| (op.end, op.ended_at) = (OpEnd::Open, NEVER));
        ops[7].end = OpEnd::Ok(SimTime(15), Untyped(8.into()).into());
        let by =
            |visits_max| search(&ops.iter().collect::<Vec<_>>(), &case(&ops), visits_max).as_str();
        assert_eq!((by(1), by(SEARCH_VISITS_MAX)), ("unknown", "invalid"));
    }
}
