//! The `list-append` workload.

use crate::{
    checks::{
        anomalies,
        calls::{Call, any_request, calls},
        durable,
        raw::{history_of, list},
    },
    definition::Definition,
    generator::{Draw, Generator, kind, samples},
    keys::{RotateAfter, sample_key},
    options::{Settle, template},
    request::Request,
    spec::{Guarantee, OpSpec, Returns, WorkloadSpec},
};
use squall_history::View;
use squall_judge::{Checker, Verdict, check_with_model};
use squall_linear::{
    HistoryVerdict, RawCall, RawOutcome, Value as Raw,
    txn::{self, Level},
};
use squall_scenario::{
    Decoder,
    language::{Value, arguments, as_written, syntax_of, word_value},
    values::{Number, Seed},
    workloads::{Clients, Keys, Mix, OpTiming, Pacing},
    yaml::Node,
};

const APPEND: &OpSpec = &OpSpec::write("append", "appends `{value}` to the list `{key}`");
const READ: &OpSpec = &OpSpec::read(Returns::List, "returns the list `{key}`");
const TXN: &OpSpec = &OpSpec {
    fields: &["steps"],
    returns: Returns::Steps,
    optional: Some("transactions need a client program, so `max_steps` must be 1"),
    ..OpSpec::write("txn", "performs `{steps}` as one transaction")
};

const SPEC: &WorkloadSpec = &WorkloadSpec {
    name: "list-append",
    objects: "lists",
    operations: &[APPEND, READ, TXN],
    inspection: READ,
    key_prefix: "list",
    guarantees: &[
        Guarantee::ReadUncommitted,
        Guarantee::ReadCommitted,
        Guarantee::RepeatableRead,
        Guarantee::SnapshotIsolation,
        Guarantee::StrongSessionSnapshotIsolation,
        Guarantee::Serializable,
        Guarantee::StrongSessionSerializable,
    ],
};

pub(crate) const WORKLOAD: Definition = Definition {
    to_model,
    durable: Some(durable::check_collection),
    checker: Some((ISOLATION, |_| {
        Some("Transactions must show no anomaly that their isolation level forbids.")
    })),
    ..Definition::new::<ListAppend>(SPEC)
};

arguments! {
    /// Appends unique values to lists and reads whole lists, singly or in transactions.
    struct ListAppend => PlannedListAppend, "the list-append workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of lists
        keys: Keys = Number(5),
        /// number of successful operations after which a list is replaced by a new one
        rotate_after: RotateAfter,
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each kind of step
        mix: Mix<Ops> = Mix::of(&[1, 1]),
        /// the most steps in one transaction. With 1, the service needs no transactions. A client
        /// program that lists `txn` raises the default to 4
        max_steps: MaxSteps = MaxSteps(Number(1)),
        /// the isolation level to check
        isolation: Isolation = Isolation::default(),
        /// below `strict-serializable`, the time for which a final read that misses a write is
        /// repeated
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |lists, check| Settle::check(lists.isolation.0, check)
}

/// The most steps in a transaction. It is never shrunk, because a client that implements `txn` need
/// not implement single reads and appends.
#[derive(Clone, Copy, Debug, PartialEq)]
struct MaxSteps(Number<1, 16>);

impl Value for MaxSteps {
    as_written!();
    syntax_of!(Number<1, 16>);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Number::read(decoder, node).map(MaxSteps)
    }
}

impl MaxSteps {
    /// Returns `request` in the form that the client implements: as it is, or as a transaction.
    fn wrap(self, request: Request) -> Request {
        match self.0.0 {
            1 => request,
            _ => request.sibling(TXN, "").with_steps([request]),
        }
    }
}

/// The guarantee of transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Isolation(Guarantee);

word_value!(
    Isolation,
    "an isolation level",
    [
        ("read-uncommitted", Guarantee::ReadUncommitted),
        ("read-committed", Guarantee::ReadCommitted),
        ("repeatable-read", Guarantee::RepeatableRead),
        ("snapshot-isolation", Guarantee::SnapshotIsolation),
        (
            "strong-session-snapshot-isolation",
            Guarantee::StrongSessionSnapshotIsolation
        ),
        ("serializable", Guarantee::Serializable),
        (
            "strong-session-serializable",
            Guarantee::StrongSessionSerializable
        ),
        ("strict-serializable", Guarantee::Linearizable),
    ]
    .map(|(name, guarantee)| (name, Isolation(guarantee)))
);

kind! {
    ListAppend => PlannedListAppend, |lists|
    example: "list-append: { max_steps: 4, isolation: snapshot-isolation }",
    mix: [APPEND, READ],
    samples: samples(SPEC, &lists.mix, sample_key(lists.keys.0, lists.rotate_after))
        .into_iter()
        .map(|it| lists.max_steps.wrap(it)),
    rotate_after: lists.rotate_after,
    probe: lists.max_steps.wrap(template(SPEC, lists.isolation.0, lists.settle)),
    generator: lists.clone(),
}

impl Generator for PlannedListAppend {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        if self.max_steps.0.0 == 1 {
            return self.mix.generate(draw);
        }
        let count = draw.rng.in_range(1..=self.max_steps.0.0);
        let steps: Vec<Request> = (0..count).map(|_| draw.request(&self.mix)).collect();
        (steps[0].sibling(TXN, "").with_steps(steps), None)
    }
}

fn to_model(call: Call<'_>, raw: &mut RawCall) {
    let steps = |has_results: bool| {
        let steps = call.accesses().map(|step| {
            let (verb, value) = if !step.op.observes() {
                ("append", Raw::text(step.value))
            } else if has_results {
                ("r", list(step.observed))
            } else {
                ("r", Raw::Nil)
            };
            Raw::list([Raw::text(verb), Raw::text(step.key), value])
        });
        Raw::List(steps.collect())
    };
    if call.request.operation() == TXN {
        raw.input = steps(false);
        if call.response.is_some() {
            raw.end = RawOutcome::Ok(Some(steps(true)));
        }
    }
}

const ISOLATION: Checker = Checker {
    name: "isolation",
    about: "the transactions of `list-append` show no anomaly that their isolation level forbids",
    client_side: true,
    prefix: true,
    applies: &|view| any_request(view, |op| op.workload == SPEC.name),
    check: &check_isolation,
};

fn check_isolation(view: &View<'_>) -> Verdict {
    let mut calls = calls(view);
    calls.retain(|call| call.request.workload == SPEC.name);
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
    let (history, mut found) = (history_of(calls.iter().copied()), Vec::new());
    let mut verdict = check_with_model(view, &history, |history, options| {
        let result = txn::check(history, txn::Workload::ListAppend, level, options)?;
        if let HistoryVerdict::Anomalies(all) = &result.verdict {
            found.clone_from(all);
        }
        Ok(result)
    });
    if let Verdict::Invalid(witness) = &mut verdict
        && !found.is_empty()
    {
        anomalies::describe(witness, &found, &calls);
    }
    verdict
}
