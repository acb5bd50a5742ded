//! The `register` workload.

mod requests;

use crate::{
    checks::{
        calls::{Access, Call, Object, violation},
        client::MANY,
        comparisons, known_values, raw, read_after_write, unknown_writes,
    },
    definition::{Definition, Writes},
    generator::{kind, samples},
    keys::{RotateAfter, sample_key},
    options::{Consistency, Settle, template},
    padding::ValueSize,
    response::{Response, show},
    spec::{Guarantee, OpSpec, Returns, WorkloadSpec},
};
use requests::RegisterGenerator;
use squall_history::View;
use squall_judge::{Verdict, check_with_model};
use squall_linear::{RawCall, RawOutcome, Value};
use squall_scenario::{
    language::{Check, arguments},
    values::{Number, Seed},
    workloads::{Clients, Keys, Mix, Pacing},
};

const READ: &OpSpec = &OpSpec::read(Returns::Value, "returns the value of `{key}`");
const WRITE: &OpSpec = &OpSpec::write("write", "sets `{key}` to `{value}`");
const CAS: &OpSpec = &OpSpec {
    fields: &["key", "expected", "value"],
    returns: Returns::Applied,
    optional: Some("its `mix` has `cas`, but `http.register` has no such request"),
    rejections: Some((MANY, "the key had another value")),
    ..OpSpec::write("cas", "sets `{key}` to `{value}` if it holds `{expected}`")
};
const DELETE: &OpSpec = &OpSpec {
    fields: &["key"],
    returns: Returns::Removal,
    optional: Some("its `mix` has `delete`, but `http.register` has no such request"),
    rejections: Some((MANY / 2, "the key did not exist")),
    ..OpSpec::write("delete", "removes `{key}`")
};

const SPEC: &WorkloadSpec = &WorkloadSpec {
    name: "register",
    objects: "registers",
    operations: &[READ, WRITE, CAS, DELETE],
    inspection: READ,
    key_prefix: "k",
    guarantees: Consistency::WEAKER,
};

pub(crate) const WORKLOAD: Definition = Definition {
    to_model,
    known_values: Some(known_values::check_values),
    durable: Some(durable),
    linearizable: Some(|view, register| {
        let mut history = raw::history_of(register.calls());
        unknown_writes::resolve(register, &mut history);
        check_with_model(view, &history, comparisons::decide)
    }),
    missed_write: Some(read_after_write::of_register),
    is_complete,
    ..Definition::new::<Register>(SPEC)
};

arguments! {
    /// Reads and writes of a few keys, optionally with compare-and-swaps and deletes.
    struct Register => PlannedRegister, "the register workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of keys; with `write_once`, the number of recent keys that most reads go to
        keys: Keys = Number(5),
        /// number of successful operations after which a key is replaced by a new one
        rotate_after: RotateAfter,
        /// whether every write goes to a new key, so that no later write can hide its loss. A `cas`
        /// or a `delete` in `mix` then counts as a `write`
        write_once: bool = false,
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[1, 1, 0, 0]),
        /// size to which values are padded with `x`, drawn log-uniformly
        value_size: ValueSize = ValueSize::ZERO,
        /// the guarantee to check; `read-after-write` leaves concurrent operations unordered, and
        /// `eventual` allows stale reads, but no lost writes
        consistency: Consistency = Consistency::default(),
        /// with `eventual`, the time that the nodes have to agree and to reflect every write
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check check
}

fn check(register: &Register, check: &mut Check<'_>) {
    Settle::check(register.consistency.0, check);
    let has_cas = register.mix.used(SPEC.operations).contains(&&CAS);
    if !register.consistency.0.orders_operations() && has_cas {
        let message = "`cas` can be checked only with `consistency: linearizable`";
        check.error("mix", message).help = Some("remove `cas` from `mix`".to_string());
    }
    if register.write_once && register.rotate_after.is_some() {
        let message = "`rotate_after` has no effect with `write_once`";
        check.error("rotate_after", message).help = Some("remove it".to_string());
    }
}

kind! {
    Register => PlannedRegister, |register|
    example: "register: { clients: 3, mix: { read: 2, write: 1, cas: 1 } }",
    mix: [READ, WRITE, CAS, DELETE],
    samples: samples(
        SPEC,
        &register.mix,
        sample_key(register.keys.0, register.rotate_after) + u64::from(register.write_once),
    ),
    rotate_after: register.rotate_after,
    probe: template(SPEC, register.consistency.0, register.settle),
    generator: RegisterGenerator::new(register.clone()),
}

fn to_model(call: Call<'_>, raw: &mut RawCall) {
    let request = call.request;
    if request.operation() == DELETE {
        raw.kind = "write".into();
    } else if request.operation() == CAS {
        raw.input = Value::list([Value::text(&request.expected), Value::text(&request.value)]);
        if let Some(Response::Applied(applied)) = call.response {
            raw.end = RawOutcome::Ok(Some(Value::Bool(*applied)));
        }
    }
}

fn is_complete(writes: &Writes, _: &Response, values: &[String]) -> bool {
    let latest = writes.acknowledged().max_by_key(|(_, invoked)| *invoked);
    latest.is_none_or(|(last, invoked)| match values.first() {
        None => last.is_empty(),
        Some(value) => {
            let write = writes.times.get(value);
            write.is_some_and(|(_, done)| done.is_none_or(|done| done > invoked))
        }
    })
}

/// The final value must come from a write that no acknowledged write has superseded.
///
/// Under eventual consistency, the service may order the writes of different nodes in any way. A write
/// then supersedes only those that its own node had acknowledged.
fn durable(_: &View<'_>, object: &Object<'_>, last: &Access<'_>) -> Verdict {
    let acknowledged = object.acknowledged();
    let value = last.observed.first();
    let sources = object.writes().filter(|write| {
        let matches = value.map_or(write.op == DELETE, |value| {
            write.op != DELETE && write.value == value
        });
        matches && write.call.may_have_applied()
    });
    let is_eventual = object.guarantee == Guarantee::Eventual;
    let superseding = |source: Call<'_>| {
        let newest_first = acknowledged.iter().rev().map(|write| write.call);
        let mut later = newest_first.take_while(|write| write.op.invoked_at > source.op.ended_at);
        later.find(|write| {
            !is_eventual || (write.served_by == source.served_by && !write.is_unattributed)
        })
    };
    let sources: Vec<Call<'_>> = sources.map(|write| write.call).collect();
    if sources.iter().any(|source| superseding(*source).is_none()) {
        return Verdict::Valid;
    }
    let source = sources.into_iter().max_by_key(|write| write.op.ended_at);
    let newest = acknowledged[acknowledged.len() - 1].call;
    let latest = source.and_then(superseding).unwrap_or(newest);
    let found = match (value, source) {
        (None, _) => "no value".to_string(),
        (Some(value), None) => show(value),
        (Some(value), Some(_)) => format!("the older value {}", show(value)),
    };
    let summary = format!(
        "{latest} was acknowledged at {}, but the final read returned {found}",
        latest.ended()
    );
    let calls: Vec<Call<'_>> = source.into_iter().chain([latest, last.call]).collect();
    violation("lost-write", summary, &calls)
}
