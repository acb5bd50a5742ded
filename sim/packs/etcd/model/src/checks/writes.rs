//! Extracts the individual key writes of any operation, including lease and lock operations.

use crate::ops::{
    CompletedOp, LeaseOp, LeaseOutput, Op, OpEnd, Output, TxnStep, WaitQueueOp, WaitQueueOutput,
    work_key,
};

/// A key and its new value, which is `None` for a deletion.
pub(crate) type Write = (String, Option<String>);

/// Returns the writes that a successful operation made at the revision in its response. Deleting an
/// absent key is not a write. For an [`Op::Kv`], returns only the writes that its response reveals.
pub(crate) fn acknowledged(op: &CompletedOp) -> Vec<Write> {
    let Some(output) = op.output() else {
        return vec![];
    };
    match (&op.ask, output) {
        (
            Op::Txn {
                then, otherwise, ..
            },
            Output::Txn { succeeded, results },
        ) => {
            let steps = if *succeeded { then } else { otherwise };
            let wrote = |(step, result): (&TxnStep, &Output)| match result {
                Output::Deleted { count: 0 } => None,
                _ => Some((
                    step.key().to_string(),
                    step.written_value()?.map(str::to_string),
                )),
            };
            steps.iter().zip(results).filter_map(wrote).collect()
        }
        (Op::Lease(LeaseOp::Attach { key, value, .. }), Output::Lease(LeaseOutput::Attached)) => {
            vec![(key.clone(), Some(value.clone()))]
        }
        (
            Op::Line(WaitQueueOp::Work { name, value, .. }),
            Output::Line(WaitQueueOutput::Worked { yes: true }),
        ) => {
            vec![(work_key(name), Some(value.clone()))]
        }
        (
            Op::Line(WaitQueueOp::Proclaim {
                place: ticket,
                value,
                ..
            }),
            Output::Line(WaitQueueOutput::Proclaimed),
        ) => {
            vec![(ticket.key.clone(), Some(value.clone()))]
        }
        (Op::Kv(request), Output::Kv { response, .. }) => {
            let changes = response.known_changes(request).into_iter();
            changes
                .map(|(key, value)| (key.to_string(), value.map(str::to_string)))
                .collect()
        }
        (request, output) => request
            .changes(Some(output))
            .iter()
            .map(|c| (c.key.to_string(), c.value.map(str::to_string)))
            .collect(),
    }
}

/// Returns the keys and values that an operation may have written. A failed operation wrote none.
pub(crate) fn possible(op: &CompletedOp) -> Vec<(String, String)> {
    if matches!(op.end, OpEnd::Fail(_)) {
        return vec![];
    }
    match &op.ask {
        Op::Lease(LeaseOp::Attach { key, value, .. }) => vec![(key.clone(), value.clone())],
        Op::Line(WaitQueueOp::Work { name, value, .. }) => vec![(work_key(name), value.clone())],
        Op::Line(WaitQueueOp::Acquire {
            name, lease, value, ..
        }) => vec![(format!("{name}/{lease}"), value.clone())],
        Op::Line(WaitQueueOp::Proclaim {
            place: ticket,
            value,
            ..
        }) => vec![(ticket.key.clone(), value.clone())],
        Op::Kv(request) => {
            let puts = request.puts().filter(|put| !put.ignore_value);
            puts.map(|put| (put.key.clone(), put.value.clone()))
                .collect()
        }
        request => request
            .changes(op.output())
            .iter()
            .filter_map(|c| Some((c.key.to_string(), c.value?.to_string())))
            .collect(),
    }
}
