//! The workloads: `tickets` generates random operations, and `script` lists them explicitly.

use crate::TicketOp;
use serde_json::json;
use squall_history::Op;
use squall_scenario::{
    language::arguments,
    values::{Number, Seed},
    workloads::{
        Clients, Kind, OpSource, Pacing, PlannedKind, ScriptSyntax, WorkloadKind, asks,
        random_source,
    },
};

/// The workloads that scenarios can use with this system.
pub(crate) const WORKLOADS: &[WorkloadKind] = &[
    WorkloadKind::of::<Tickets>(),
    WorkloadKind::script(&SCRIPT_SYNTAX),
];

/// Every operation, with its name in scripts.
const OPS: &[(&str, TicketOp)] = &[("take", TicketOp::Take), ("last", TicketOp::Last)];

/// The YAML syntax of an operation in a `script` workload.
static SCRIPT_SYNTAX: ScriptSyntax = ScriptSyntax {
    example: "script: { ops: [ { at: 1s, op: take }, { client: 2, at: 1200ms, op: last } ] }",
    about: "op: take or last; formerly `ask`",
    keys: &["op", "ask"],
    read: |decoder, _, node| decoder.word(node, "take or last", OPS).map(Op::new),
    write: |op| {
        op.get::<TicketOp>()
            .map(|op| ("op", squall_history::OpRequest::verb(op).into()))
    },
    schemas: |_| {
        let names: Vec<_> = OPS.iter().map(|(name, _)| name).collect();
        let op = ("op".into(), json!({ "enum": names }));
        let ask = ("ask".into(), json!({ "enum": names, "deprecated": true }));
        [op, ask].into_iter().collect()
    },
    probe: &|_| Op::new(TicketOp::Last),
    renamed: |op, _| op.clone(),
};

// This macro defines `Tickets` for scenarios and `PlannedTickets` for plans, in which all random
// choices are resolved. The doc comments become the text of the reference manual and the schema.
arguments! {
    /// Clients take tickets and read the most recently issued one.
    pub(crate) struct Tickets => PlannedTickets, "the tickets workload" {
        /// number of clients
        clients: Clients = Number(4),
        /// average number of operations out of ten that take a ticket; the others are reads
        takes_per_ten formerly "takes": Number<1, 10> = Number(5),
        /// rate at which clients invoke operations
        @flat pace: Pacing,
        /// seed that generates the operations; always set in a plan
        seed: Seed,
    }
}

impl Kind for Tickets {
    const NAME: &'static str = "tickets";
    const EXAMPLE: &'static str = "tickets: { clients: 4, think: 20ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        asks(OPS.iter().map(|(_, op)| *op))
    }
}

impl PlannedKind for PlannedTickets {
    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        let (takes_per_ten, pace, clients) = (self.takes_per_ten.0, self.pace, self.clients.0);
        random_source(self.seed, client, TicketOp::Last, move |rng| {
            let op = if rng.in_range(1..=10) <= takes_per_ten {
                TicketOp::Take
            } else {
                TicketOp::Last
            };
            (pace.pace(rng, clients), op)
        })
    }
}
