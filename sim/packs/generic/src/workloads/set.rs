//! The `set` workload.

use crate::{
    checks::{durable, known_values, raw, read_after_write, set_order, unknown_writes},
    definition::Definition,
    generator::{kind, samples},
    keys::{RotateAfter, sample_key},
    options::{Consistency, Settle, template},
    padding::{Padded, ValueSize},
    spec::{OpSpec, Returns, WorkloadSpec},
};
use squall_judge::Verdict;
use squall_scenario::{
    language::arguments,
    values::{Number, Seed},
    workloads::{Clients, Keys, Mix, Pacing},
};

const ADD: &OpSpec = &OpSpec::write("add", "adds `{value}` to the set `{key}`");
const READ: &OpSpec = &OpSpec::read(Returns::Set, "returns all members of the set `{key}`");

const SPEC: &WorkloadSpec = &WorkloadSpec {
    name: "set",
    objects: "sets",
    operations: &[ADD, READ],
    inspection: READ,
    key_prefix: "set",
    guarantees: Consistency::WEAKER,
};

pub(crate) const WORKLOAD: Definition = Definition {
    known_values: Some(known_values::check_values),
    durable: Some(durable::check_collection),
    linearizable: Some(|view, set| {
        let mut history = raw::history_of(set.calls());
        if set_order::is_linearizable(&history.calls)
            || (set_order::remove_repeated_members(&mut history.calls)
                && set_order::is_linearizable(&history.calls))
        {
            return Verdict::Valid;
        }
        if let Some(reduced) = set_order::without_irrelevant_adds(&history.calls)
            && let Verdict::Invalid(mut witness) =
                raw::check_model(view, "set", &raw::from_calls(reduced))
        {
            let note = "some values that do not matter are omitted";
            witness.details.push(note.to_string());
            return Verdict::Invalid(witness);
        }
        unknown_writes::resolve(set, &mut history);
        raw::check_model(view, "set", &history)
    }),
    missed_write: Some(read_after_write::of_set),
    ..Definition::new::<Set>(SPEC)
};

arguments! {
    /// Adds unique values to sets, and reads whole sets.
    struct Set => PlannedSet, "the set workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of sets
        keys: Keys = Number(1),
        /// number of successful operations after which a set is replaced by a new one
        rotate_after: RotateAfter,
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[4, 1]),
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
    check |set, check| Settle::check(set.consistency.0, check)
}

kind! {
    Set => PlannedSet, |set|
    example: "set: { clients: 3, consistency: eventual }",
    mix: [ADD, READ],
    samples: samples(SPEC, &set.mix, sample_key(set.keys.0, set.rotate_after)),
    rotate_after: set.rotate_after,
    probe: template(SPEC, set.consistency.0, set.settle),
    generator: Padded(set.mix.clone(), set.value_size),
}
