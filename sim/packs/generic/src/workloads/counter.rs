//! The `counter` workload.

use crate::{
    checks::{
        calls::{Access, Object, violation},
        counter_order,
        raw::history_of,
        read_after_write,
    },
    definition::Definition,
    generator::{kind, samples},
    keys::{RotateAfter, sample_key},
    options::{Consistency, Settle, template},
    response::{Response, show},
    spec::{OpSpec, Returns, WorkloadSpec},
};
use squall_history::View;
use squall_judge::Verdict;
use squall_linear::Value;
use squall_scenario::{
    language::arguments,
    values::{Number, Seed},
    workloads::{Clients, Keys, Mix, Pacing},
};

const INCREMENT: &OpSpec = &OpSpec {
    fields: &["key"],
    ..OpSpec::write("increment", "adds 1 to the counter `{key}`")
};
const READ: &OpSpec = &OpSpec::read(Returns::Count, "returns the counter `{key}`");

const SPEC: &WorkloadSpec = &WorkloadSpec {
    name: "counter",
    objects: "counters",
    operations: &[INCREMENT, READ],
    inspection: READ,
    key_prefix: "counter",
    guarantees: Consistency::WEAKER,
};

pub(crate) const WORKLOAD: Definition = Definition {
    to_model: |call, raw| {
        if call.request.operation() == INCREMENT {
            (raw.kind, raw.input) = ("add".into(), Value::Int(1));
        }
    },
    known_values: Some(|counter, _| known_values(counter)),
    durable: Some(durable),
    linearizable: Some(|_, counter| {
        let calls = history_of(counter.calls()).calls;
        counter_order::contradiction(&calls).map_or(Verdict::Valid, |it| it.into_verdict(counter))
    }),
    missed_write: Some(read_after_write::of_counter),
    is_complete: |writes, response, _| {
        let least = writes.acknowledgements as i64;
        matches!(response, Response::Count(count) if *count >= least)
    },
    ..Definition::new::<Counter>(SPEC)
};

arguments! {
    /// Increments counters by 1, and reads them.
    struct Counter => PlannedCounter, "the counter workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of counters
        keys: Keys = Number(1),
        /// number of successful operations after which a counter is replaced by a new one
        rotate_after: RotateAfter,
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[1, 1]),
        /// the guarantee to check; `read-after-write` leaves concurrent operations unordered, and
        /// `eventual` allows stale reads, but no lost writes
        consistency: Consistency = Consistency::default(),
        /// with `eventual`, the time that the nodes have to agree and to reflect every write
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |counter, check| Settle::check(counter.consistency.0, check)
}

kind! {
    Counter => PlannedCounter, |counter|
    example: "counter: { clients: 3, think: 50ms }",
    mix: [INCREMENT, READ],
    samples: samples(SPEC, &counter.mix, sample_key(counter.keys.0, counter.rotate_after)),
    rotate_after: counter.rotate_after,
    probe: template(SPEC, counter.consistency.0, counter.settle),
    generator: counter.mix.clone(),
}

fn known_values(counter: &Object<'_>) -> Verdict {
    let applied = counter.writes().filter(|add| add.call.may_have_applied());
    let invocations: Vec<usize> = applied.map(|add| add.call.op.invoked_at).collect();
    for read in counter.reads().map(|read| read.call) {
        let most = invocations.partition_point(|invoked| *invoked < read.op.ended_at) as i64;
        if let Some(Response::Count(count)) = read.response
            && !(0..=most).contains(count)
        {
            let kind = if *count < 0 {
                "unknown-value"
            } else {
                "duplicate"
            };
            let summary = format!(
                "{read} returned {count}, but at most {most} increments can have taken effect"
            );
            return violation(kind, summary, &[read]);
        }
    }
    Verdict::Valid
}

fn durable(_: &View<'_>, counter: &Object<'_>, last: &Access<'_>) -> Verdict {
    let (least, last) = (counter.acknowledged().len() as i64, last.call);
    match last.response {
        Some(Response::Count(count)) if *count < least => {
            let summary = format!(
                "{least} increments of {} were acknowledged, but the final read returned {count}",
                show(&last.request.key)
            );
            violation("lost-write", summary, &[last])
        }
        _ => Verdict::Valid,
    }
}
