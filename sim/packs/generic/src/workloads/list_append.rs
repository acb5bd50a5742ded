//! The `list-append` workload.

use super::{
    Draw, Generator, Load,
    options::{Isolation, Settle, template},
};
use crate::request::{Request, Step, Verb, Workload};
use squall_history::Op;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written, serde_yaml::Value as Yaml},
    values::{Number, Seed},
    workloads::{
        Clients, Keys, Kind, Mix, MixOperations, OpSource, OpTiming, Pacing, PlannedKind, asks,
    },
    yaml::Node,
};

arguments! {
    /// Appends unique values to lists and reads whole lists, singly or in transactions.
    pub(crate) struct ListAppend => PlannedListAppend, "the list-append workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of lists
        keys: Keys = Number(5),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each kind of step
        mix: Mix<Ops> = Mix::of(&[1, 1]),
        /// the most steps in one transaction. With 1, the service needs no transactions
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
pub(crate) struct MaxSteps(Number<1, 16>);

impl Value for MaxSteps {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Number::read(decoder, node).map(MaxSteps)
    }

    fn write(&self) -> Yaml {
        self.0.write()
    }

    fn form() -> String {
        Number::<1, 16>::form()
    }

    fn schema(vocabulary: &Vocabulary) -> serde_json::Value {
        Number::<1, 16>::schema(vocabulary)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Ops;

impl MixOperations for Ops {
    const OPS: &'static [&'static str] = &["append", "read"];
}

const STEP_VERBS: [Verb; 2] = [Verb::Append, Verb::Read];

impl Kind for ListAppend {
    const NAME: &'static str = Workload::ListAppend.name();
    const EXAMPLE: &'static str = "list-append: { max_steps: 4, isolation: snapshot-isolation }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        let key = Workload::ListAppend.key(self.keys.0);
        let read = Request::new(Workload::ListAppend, Verb::Read, key);
        let verbs = self.mix.used(STEP_VERBS).into_iter();
        asks(verbs.map(|verb| match self.max_steps.0.0 {
            1 => read.sibling(verb, &read.key),
            _ => read.transaction(verb, &read.key, String::new()),
        }))
    }
}

impl PlannedKind for PlannedListAppend {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let template = template(Workload::ListAppend, self.isolation.0, self.settle);
        let load = Load {
            seed: self.seed,
            pace: self.pace,
            clients: self.clients.0,
            probe: match self.max_steps.0.0 {
                1 => template.clone(),
                _ => template.transaction(Verb::Read, &template.key, String::new()),
            },
        };
        let options = self.clone();
        load.source(client, name, ListGenerator { options, template })
    }
}

struct ListGenerator {
    options: PlannedListAppend,
    template: Request,
}

impl ListGenerator {
    fn step(&self, draw: &mut Draw<'_>) -> Step {
        let key = draw.key(&self.template, self.options.keys.0);
        let op = STEP_VERBS[self.options.mix.choose(&mut draw.rng)];
        let value = match op {
            Verb::Append => draw.value(),
            _ => String::new(),
        };
        Step { op, key, value }
    }
}

impl Generator for ListGenerator {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        let request = match self.options.max_steps.0.0 {
            1 => {
                let Step { op, key, value } = self.step(draw);
                Request {
                    value,
                    ..self.template.sibling(op, key)
                }
            }
            most => {
                let count = draw.rng.in_range(1..=most);
                Request {
                    steps: (0..count).map(|_| self.step(draw)).collect(),
                    ..self.template.sibling(Verb::Txn, "")
                }
            }
        };
        (request, None)
    }
}
