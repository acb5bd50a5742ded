//! Turns a workload's arguments into the requests of each client.

use crate::{keys::ActiveKeys, request::Request, response::Response, spec::WorkloadSpec};
use squall_history::{OpResponse, SeededStream, stream};
use squall_scenario::{
    WARM_UP_CLIENT,
    workloads::{Mix, MixOperations, OpSource, OpTiming, Pacing, Source, source},
};

/// Implements `Kind` for arguments with `clients`, `keys`, `pace` and `seed`, next to their `SPEC`.
/// With `mix`, it also defines `Ops` for a `Mix` of these operations.
///
/// The expressions can use the arguments under the name between the bars. `samples` has a
/// request of each kind for the last key, and `probe` is [`Load::probe`].
macro_rules! kind {
    (
        $written:ident => $planned:ident, |$it:ident|
        example: $example:literal,
        $(mix: [$($op:ident),*],)?
        samples: $samples:expr,
        rotate_after: $rotate_after:expr,
        probe: $probe:expr,
        generator: $generator:expr,
    ) => {
        $(
            #[derive(Clone, Debug, PartialEq)]
            struct Ops;

            impl squall_scenario::workloads::MixOperations for Ops {
                const OPS: &'static [&'static str] = &[$($op.name),*];
            }
        )?

        impl squall_scenario::workloads::Kind for $written {
            const NAME: &'static str = SPEC.name;
            const EXAMPLE: &'static str = $example;

            fn clients(&self) -> u32 {
                self.clients.to_u32()
            }

            fn asks(&self) -> Vec<squall_history::Op> {
                let $it = self;
                squall_scenario::workloads::asks($samples)
            }
        }

        impl $planned {
            fn load(&self) -> $crate::generator::Load {
                let $it = self;
                $crate::generator::Load {
                    seed: self.seed,
                    pace: self.pace,
                    clients: self.clients.0,
                    keys: $crate::keys::ActiveKeys::new($it.keys.0, $rotate_after),
                    probe: $probe,
                }
            }
        }

        impl squall_scenario::workloads::PlannedKind for $planned {
            fn source(&self, n: u32, name: &str) -> Box<dyn squall_scenario::workloads::OpSource> {
                let $it = self;
                self.load().source(n, name, $generator)
            }

            fn sources(
                &self,
                names: &[String],
            ) -> Vec<Box<dyn squall_scenario::workloads::OpSource>> {
                let ($it, load) = (self, self.load());
                let (clients, generator) = ((1..).zip(names), $generator);
                clients.map(|(n, name)| load.clone().source(n, name, generator.clone())).collect()
            }
        }
    };
}

pub(crate) use kind;

/// Returns a request for each operation that has a weight in `mix`.
pub(crate) fn samples(
    spec: &WorkloadSpec,
    mix: &Mix<impl MixOperations>,
    key: u64,
) -> Vec<Request> {
    let ops = spec.operations.iter();
    mix.used(ops.map(|op| Request::of(spec, op, spec.key(key))))
}

/// Returns a string of digits that is unique to a client and a serial number. Its last three digits
/// are the client's number, of which a run has at most 200.
pub(crate) fn unique_value(client: u64, serial: u64) -> String {
    (serial * 1000 + client).to_string()
}

/// The random stream and the unique values for one operation of a client.
pub(crate) struct Draw<'d> {
    pub(crate) rng: SeededStream,
    load: &'d Load,
    client: u64,
    values: &'d mut u64,
}

impl Draw<'_> {
    pub(crate) fn value(&mut self) -> String {
        *self.values += 1;
        unique_value(self.client, *self.values)
    }

    pub(crate) fn key(&mut self) -> String {
        let workload = self.load.probe.spec();
        let slot = self.rng.in_range(1..=self.load.keys.slots);
        workload.key(self.load.keys.current(slot))
    }

    /// Draws a key and an operation, and gives it a unique value if it needs one.
    pub(crate) fn request(&mut self, mix: &Mix<impl MixOperations>) -> Request {
        let (key, probe) = (self.key(), &self.load.probe);
        let op = probe.spec().operations[mix.choose(&mut self.rng)];
        let mut request = probe.sibling(op, key);
        if op.fields.contains(&"value") {
            request.value = self.value();
        }
        request
    }
}

/// The part of a client's source that depends on the workload. Each client gets a clone.
pub(crate) trait Generator: Clone + Send + 'static {
    /// Returns the next request, and its timing if that does not follow the workload's pace.
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>);

    /// Observes the end of a request. `response` is `None` unless it succeeded.
    fn completed(&mut self, _request: &Request, _response: Option<&Response>) {}
}

impl<O: MixOperations> Generator for Mix<O> {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        (draw.request(self), None)
    }
}

/// The settings that all generated workloads have.
#[derive(Clone)]
pub(crate) struct Load {
    pub(crate) seed: u64,
    pub(crate) pace: Pacing,
    pub(crate) clients: u64,
    pub(crate) keys: ActiveKeys,
    /// The operation that tests whether a client is being served. Drawn requests get its guarantee.
    pub(crate) probe: Request,
}

impl Load {
    /// Returns the source for client number `index` of the workload. `name` is the client's name in
    /// the run, such as `c7`.
    pub(crate) fn source(
        mut self,
        index: u32,
        name: &str,
        generator: impl Generator,
    ) -> Box<dyn OpSource> {
        let number = name.trim_start_matches('c').parse::<u64>();
        // The run must not overwrite the data of a warm-up, whose loss the final reads can show.
        if number == Ok(WARM_UP_CLIENT) {
            self.keys.set_apart();
        }
        source(RandomSource {
            load: self,
            generator,
            index,
            client: number.unwrap_or(index.into()),
            ops: 0,
            values: 0,
        })
    }
}

struct RandomSource<G> {
    load: Load,
    generator: G,
    index: u32,
    client: u64,
    ops: u64,
    values: u64,
}

impl<G: Generator> Source for RandomSource<G> {
    type Ask = Request;
    type Answer = Response;

    fn next(&mut self) -> Option<(OpTiming, Request)> {
        self.ops += 1;
        let mut draw = Draw {
            rng: stream(self.load.seed, &format!("{} op {}", self.index, self.ops)),
            load: &self.load,
            client: self.client,
            values: &mut self.values,
        };
        let (request, timing) = self.generator.generate(&mut draw);
        let paced = || self.load.pace.pace(&mut draw.rng, self.load.clients);
        Some((timing.unwrap_or_else(paced), request))
    }

    fn probe(&self) -> Request {
        self.load.probe.clone()
    }

    fn answered(&mut self, op: &Request, answer: &OpResponse<Response>) {
        self.load.keys.count(op);
        self.generator.completed(op, Some(&answer.output));
    }

    fn unanswered(&mut self, op: &Request) {
        self.generator.completed(op, None);
    }
}
