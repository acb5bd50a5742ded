//! The `hello` workload: calls to the example greeting service.

use super::random::op_stream;
use crate::ops::{Answer, Op, Output};
use squall_scenario::{
    language::arguments,
    values::{Number, Seed},
    workloads::{Clients, Kind, OpSource, OpTiming, Pacing, PlannedKind, asks, source},
};

arguments! {
    /// Calls MyService, which must respond with "Hello " and the given name on every node.
    pub(crate) struct Hello => PlannedHello, "the hello workload" {
        /// number of clients
        clients: Clients = Number(1),
        /// request rate or think time
        @flat pace: Pacing,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

impl Kind for Hello {
    const NAME: &'static str = "hello";
    const EXAMPLE: &'static str = "hello: { clients: 2, rate: 50/s }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        asks([Op::Hello {
            name: "c1".to_string(),
        }])
    }
}

impl PlannedKind for PlannedHello {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        source(Source {
            workload: self.clone(),
            name: name.to_string(),
            client,
            ordinal: 0,
        })
    }
}

struct Source {
    workload: PlannedHello,
    name: String,
    client: u32,
    ordinal: u64,
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        Some((
            self.workload.pace.pace(&mut rng, self.workload.clients.0),
            Op::Hello {
                name: format!("{}-{}", self.name, self.ordinal),
            },
        ))
    }

    fn probe(&self) -> Op {
        Op::Hello {
            name: self.name.clone(),
        }
    }

    fn answered(&mut self, _op: &Op, _answer: &Answer) {}
}
