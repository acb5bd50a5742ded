//! The `set`, `counter` and `queue` workloads, each of which has one operation that adds and one
//! that reads or removes.

use super::{
    Draw, Generator, Load,
    options::{Consistency, Delivery, Settle, template},
};
use crate::request::{Request, Workload};
use squall_history::Op;
use squall_scenario::{
    language::arguments,
    values::{Number, Seed},
    workloads::{
        Clients, Keys, Kind, Mix, MixOperations, OpSource, OpTiming, Pacing, PlannedKind, asks,
    },
};

arguments! {
    /// Adds unique values to sets, and reads whole sets.
    pub(crate) struct Set => PlannedSet, "the set workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of sets
        keys: Keys = Number(1),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<SetOps> = Mix::of(&[4, 1]),
        /// the guarantee to check; `eventual` allows stale reads, but no lost writes
        consistency: Consistency = Consistency::default(),
        /// with `eventual`, the time that the nodes have to agree and to reflect every write
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |set, check| Settle::check(set.consistency.0, check)
}

arguments! {
    /// Increments counters by 1, and reads them.
    pub(crate) struct Counter => PlannedCounter, "the counter workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of counters
        keys: Keys = Number(1),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<CounterOps> = Mix::of(&[1, 1]),
        /// the guarantee to check; `eventual` allows stale reads, but no lost writes
        consistency: Consistency = Consistency::default(),
        /// with `eventual`, the time that the nodes have to agree and to reflect every write
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |counter, check| Settle::check(counter.consistency.0, check)
}

arguments! {
    /// Enqueues unique values and dequeues them. The queues are drained at the end.
    pub(crate) struct Queue => PlannedQueue, "the queue workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of queues
        keys: Keys = Number(1),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<QueueOps> = Mix::of(&[1, 1]),
        /// the guarantee to check; `at-least-once` allows any order, duplicates and delays
        delivery: Delivery = Delivery::default(),
        /// with `at-least-once`, the time that the final drain waits for missing values
        settle: Settle = Settle::DEFAULT,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check |queue, check| Settle::check(queue.delivery.0, check)
}

macro_rules! kinds {
    ($($name:ident, $planned:ident, $ops:ident = $verbs:expr, $guarantee:ident, $example:literal;)*) => {$(
        #[derive(Clone, Debug, PartialEq)]
        pub(crate) struct $ops;

        impl MixOperations for $ops {
            const OPS: &'static [&'static str] = &$verbs;
        }

        impl Kind for $name {
            const NAME: &'static str = Workload::$name.name();
            const EXAMPLE: &'static str = $example;

            fn clients(&self) -> u32 {
                self.clients.to_u32()
            }

            fn asks(&self) -> Vec<Op> {
                let workload = Workload::$name;
                let verbs = self.mix.used(workload.verbs()).into_iter();
                asks(verbs.map(|verb| Request::new(workload, *verb, workload.key(self.keys.0))))
            }
        }

        impl PlannedKind for $planned {
            fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
                let template = template(Workload::$name, self.$guarantee.0, self.settle);
                let load = Load {
                    seed: self.seed,
                    pace: self.pace,
                    clients: self.clients.0,
                    probe: template.inspection(&template.key),
                };
                let generator = MixGenerator { template, keys: self.keys.0, mix: self.mix.clone() };
                load.source(client, name, generator)
            }
        }
    )*};
}

kinds! {
    Set, PlannedSet, SetOps = ["add", "read"], consistency,
        "set: { clients: 3, consistency: eventual }";
    Counter, PlannedCounter, CounterOps = ["increment", "read"], consistency,
        "counter: { clients: 3, think: 50ms }";
    Queue, PlannedQueue, QueueOps = ["enqueue", "dequeue"], delivery,
        "queue: { clients: 3, delivery: at-least-once }";
}

struct MixGenerator<O> {
    template: Request,
    keys: u64,
    mix: Mix<O>,
}

impl<O: MixOperations> Generator for MixGenerator<O> {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        let key = draw.key(&self.template, self.keys);
        let verb = self.template.workload.verbs()[self.mix.choose(&mut draw.rng)];
        let mut request = self.template.sibling(verb, key);
        if verb.fields().contains(&"value") {
            request.value = draw.value();
        }
        (request, None)
    }
}
