//! The `register` workload.

use super::{
    Draw, Generator, Load,
    options::{Consistency, Settle, template},
};
use crate::{
    request::{Guarantee, Request, Verb, Workload},
    response::Response,
};
use squall_history::Op;
use squall_scenario::{
    language::{Check, arguments},
    values::{ByteRange, Number, Seed},
    workloads::{
        Clients, Keys, Kind, Mix, MixOperations, OpSource, OpTiming, Pacing, PlannedKind, asks,
    },
};
use std::collections::BTreeMap;

type ValueSize = ByteRange<{ 64 << 10 }>;

arguments! {
    /// Reads and writes of a few keys, optionally with compare-and-swaps and deletes.
    pub(crate) struct Register => PlannedRegister, "the register workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of keys
        keys: Keys = Number(5),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[1, 1, 0, 0]),
        /// size to which values are padded with `x`, drawn log-uniformly
        value_size: ValueSize = ValueSize::ZERO,
        /// the guarantee to check; `eventual` allows stale reads, but no lost writes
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
    if register.consistency.0 == Guarantee::Eventual && register.verbs().contains(&Verb::Cas) {
        let message = "`cas` cannot be checked with `consistency: eventual`";
        check.error("mix", message).help = Some("remove `cas` from `mix`".to_string());
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Ops;

impl MixOperations for Ops {
    const OPS: &'static [&'static str] = &["read", "write", "cas", "delete"];
}

impl Register {
    fn verbs(&self) -> Vec<Verb> {
        self.mix.used(Workload::Register.verbs().iter().copied())
    }
}

impl Kind for Register {
    const NAME: &'static str = Workload::Register.name();
    const EXAMPLE: &'static str = "register: { clients: 3, mix: { read: 2, write: 1, cas: 1 } }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        let (verbs, key) = (
            self.verbs().into_iter(),
            Workload::Register.key(self.keys.0),
        );
        asks(verbs.map(|verb| Request::new(Workload::Register, verb, &key)))
    }
}

impl PlannedKind for PlannedRegister {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let template = template(Workload::Register, self.consistency.0, self.settle);
        let load = Load {
            seed: self.seed,
            pace: self.pace,
            clients: self.clients.0,
            probe: template.clone(),
        };
        let generator = RegisterGenerator {
            options: self.clone(),
            template,
            last_values: BTreeMap::new(),
        };
        load.source(client, name, generator)
    }
}

struct RegisterGenerator {
    options: PlannedRegister,
    template: Request,
    /// The last value that this client observed in each key, which a compare-and-swap expects.
    last_values: BTreeMap<String, String>,
}

impl Generator for RegisterGenerator {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        let key = draw.key(&self.template, self.options.keys.0);
        let verb = Workload::Register.verbs()[self.options.mix.choose(&mut draw.rng)];
        let mut request = self.template.sibling(verb, key);
        if matches!(verb, Verb::Write | Verb::Cas) {
            request.value = draw.value();
            let size = self.options.value_size.draw(&mut draw.rng) as usize;
            let padding = size.saturating_sub(request.value.len());
            request.value.push_str(&"x".repeat(padding));
        }
        if verb == Verb::Cas {
            // No operation writes 0, so clients need no way to compare with an absent value.
            let last = self.last_values.get(&request.key);
            request.expected = last.map_or("0", String::as_str).to_string();
        }
        (request, None)
    }

    fn completed(&mut self, request: &Request, response: Option<&Response>) {
        let value = match response {
            Some(Response::Value(Some(value))) => value,
            Some(Response::Done | Response::Applied(true)) => &request.value,
            _ => return,
        };
        if !value.is_empty() {
            self.last_values.insert(request.key.clone(), value.clone());
        }
    }
}
