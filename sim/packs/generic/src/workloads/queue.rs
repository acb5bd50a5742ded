//! The `queue` workload.

use crate::{
    checks::{
        calls::{Access, Call, Object, violation},
        known_values, queue_order, raw, unknown_writes,
    },
    definition::Definition,
    generator::{kind, samples},
    keys::{RotateAfter, sample_key},
    options::{Settle, template},
    padding::{Padded, ValueSize},
    response::show,
    spec::{Action, Guarantee, OpSpec, Returns, WorkloadSpec},
};
use squall_collections::Collect;
use squall_history::View;
use squall_judge::Verdict;
use squall_scenario::{
    language::{arguments, word_value},
    values::{Number, Seed},
    workloads::{Clients, Keys, Mix, Pacing},
};
use std::collections::BTreeSet;

const ENQUEUE: &OpSpec = &OpSpec::write("enqueue", "adds `{value}` to the queue `{key}`");
const DEQUEUE: &OpSpec = &OpSpec {
    fields: &["key"],
    action: Action::Take,
    returns: Returns::Value,
    ..OpSpec::write(
        "dequeue",
        "removes and returns a value of the queue `{key}`",
    )
};

const SPEC: &WorkloadSpec = &WorkloadSpec {
    name: "queue",
    objects: "queues",
    operations: &[ENQUEUE, DEQUEUE],
    inspection: DEQUEUE,
    key_prefix: "queue",
    guarantees: &[Guarantee::AtLeastOnce, Guarantee::Unordered],
};

pub(crate) const WORKLOAD: Definition = Definition {
    known_values: Some(known_values::check_values),
    durable: Some(durable),
    linearizable: Some(linearizable),
    is_complete: |writes, _, _| {
        writes
            .acknowledged()
            .all(|(value, _)| writes.taken.contains(value))
    },
    is_overdue: |writes| {
        let acknowledged = writes.acknowledged();
        let missing = acknowledged.filter(|(value, _)| !writes.taken.contains(*value));
        missing.count() > writes.unknown_takes
    },
    ..Definition::new::<Queue>(SPEC)
};

arguments! {
    /// Enqueues unique values and dequeues them. The queues are drained at the end.
    struct Queue => PlannedQueue, "the queue workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of queues
        keys: Keys = Number(1),
        /// number of successful operations after which a queue is replaced by a new one
        rotate_after: RotateAfter,
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[1, 1]),
        /// size to which values are padded with `x`, drawn log-uniformly
        value_size: ValueSize = ValueSize::ZERO,
        /// the guarantee to check; `at-least-once` allows any order, duplicates and delays
        delivery: Delivery = Delivery::default(),
        /// with `at-least-once`, the time that the final drain waits for missing values
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |queue, check| Settle::check(queue.delivery.0, check)
}

kind! {
    Queue => PlannedQueue, |queue|
    example: "queue: { clients: 3, delivery: at-least-once }",
    mix: [ENQUEUE, DEQUEUE],
    samples: samples(SPEC, &queue.mix, sample_key(queue.keys.0, queue.rotate_after)),
    rotate_after: queue.rotate_after,
    probe: template(SPEC, queue.delivery.0, queue.settle),
    generator: Padded(queue.mix.clone(), queue.value_size),
}

/// The guarantee of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Delivery(Guarantee);

word_value!(
    Delivery,
    "a delivery guarantee",
    [
        ("fifo", Delivery(Guarantee::Linearizable)),
        ("unordered", Delivery(Guarantee::Unordered)),
        ("at-least-once", Delivery(Guarantee::AtLeastOnce)),
    ]
);

/// The maximum number of lost writes in a witness.
const LOST_SHOWN: usize = 5;

/// Each dequeue with an unknown outcome may have removed one value.
fn durable(_: &View<'_>, queue: &Object<'_>, last: &Access<'_>) -> Verdict {
    let acknowledged = queue.acknowledged();
    let delivered = queue.reads().flat_map(|read| read.observed);
    let delivered: BTreeSet<&str> = delivered.map(String::as_str).collect_set();
    let missing = acknowledged
        .iter()
        .filter(|add| !delivered.contains(add.value));
    let missing: Vec<Call<'_>> = missing.map(|add| add.call).collect();
    let dequeues = queue.accesses.iter().filter(|access| access.op.observes());
    let unknown = dequeues.filter(|dequeue| dequeue.call.is_unknown()).count();
    if missing.len() <= unknown {
        return Verdict::Valid;
    }
    let key = show(queue.key);
    if !last.observed.is_empty() {
        return Verdict::Unknown(format!("the final dequeues did not empty {key}"));
    }
    let mut summary = format!(
        "{} was acknowledged but never delivered, and {key} is empty at the end",
        missing[0]
    );
    if missing.len() > 1 {
        summary += &format!("; {} values are missing in total", missing.len());
    }
    if unknown > 0 {
        summary += &format!(", of which dequeues with an unknown outcome explain {unknown}");
    }
    let shown = missing.into_iter().take(LOST_SHOWN);
    let calls: Vec<Call<'_>> = shown.chain([last.call]).collect();
    violation("lost-write", summary, &calls)
}

fn linearizable(view: &View<'_>, queue: &Object<'_>) -> Verdict {
    let mut history = raw::history_of(queue.calls());
    let (is_fifo, mut values) = (queue.guarantee != Guarantee::Unordered, BTreeSet::new());
    if queue.writes().all(|write| values.insert(write.value)) {
        let contradiction = queue_order::contradiction(&history.calls, is_fifo);
        return contradiction.map_or(Verdict::Valid, |it| it.into_verdict(queue));
    }
    // Only a script can repeat a value.
    if is_fifo {
        return raw::check_model(view, "queue", &history);
    }
    unknown_writes::resolve(queue, &mut history);
    raw::check_model(view, "unordered-queue", &history)
}
