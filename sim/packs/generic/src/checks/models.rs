//! The `linearizable` and `isolation` checkers, which apply the models of `squall-linear`.

use super::{
    calls::{Object, any_request, calls, objects, worst},
    raw::{check_model, history_of},
    set_order, unknown_writes,
};
use crate::request::{Guarantee, Workload};
use squall_history::View;
use squall_judge::{Checker, Verdict, check_with_model};
use squall_linear::txn::{self, Level};

pub(super) const LINEARIZABLE: Checker = Checker {
    name: "linearizable",
    about: "registers, sets, counters and queues behave as if each operation took effect at one \
            instant between its request and its response",
    client_side: true,
    prefix: true,
    applies: &|view| any_request(view, |op| model(op.workload, op.guarantee).is_some()),
    check: &|view| {
        let objects = objects(&calls(view));
        worst(objects.iter().map(|object| check_object(view, object)))
    },
};

pub(super) const ISOLATION: Checker = Checker {
    name: "isolation",
    about: "the transactions of `list-append` show no anomaly that their isolation level forbids",
    client_side: true,
    prefix: true,
    applies: &|view| any_request(view, |op| op.workload == Workload::ListAppend),
    check: &check_isolation,
};

/// Returns the name of the model for an object, or `None` if it need not be linearizable.
fn model(workload: Workload, guarantee: Guarantee) -> Option<&'static str> {
    match (workload, guarantee) {
        (Workload::Lock | Workload::ListAppend, _) => None,
        (Workload::Queue, Guarantee::Unordered) => Some("unordered-queue"),
        (_, Guarantee::Linearizable) => Some(workload.name()),
        _ => None,
    }
}

fn check_object(view: &View<'_>, object: &Object<'_>) -> Verdict {
    let Some(model) = model(object.workload, object.guarantee) else {
        return Verdict::Valid;
    };
    let calls = object.accesses.iter().map(|access| access.call);
    let mut history = history_of(calls);
    if object.workload == Workload::Set && set_order::is_linearizable(&history.calls) {
        return Verdict::Valid;
    }
    unknown_writes::resolve(object, &mut history);
    check_model(view, model, &history)
}

fn check_isolation(view: &View<'_>) -> Verdict {
    let mut calls = calls(view);
    calls.retain(|call| call.request.workload == Workload::ListAppend);
    let weakest = calls.iter().map(|call| call.request.guarantee).min();
    let level = match weakest.unwrap_or_default() {
        Guarantee::ReadUncommitted => Level::ReadUncommitted,
        Guarantee::ReadCommitted => Level::ReadCommitted,
        Guarantee::RepeatableRead => Level::RepeatableRead,
        Guarantee::SnapshotIsolation => Level::SnapshotIsolation,
        Guarantee::StrongSessionSnapshotIsolation => Level::StrongSessionSnapshotIsolation,
        Guarantee::Serializable => Level::Serializable,
        Guarantee::StrongSessionSerializable => Level::StrongSessionSerializable,
        _ => Level::StrictSerializable,
    };
    check_with_model(view, &history_of(calls), |history, options| {
        txn::check(history, txn::Workload::ListAppend, level, options)
    })
}
