//! The workloads, which generate requests.

mod collections;
mod list_append;
mod lock;
mod options;
mod register;
mod script;

use crate::{request::Request, response::Response};
use squall_history::{OpResponse, SeededStream, stream};
use squall_scenario::workloads::{OpSource, OpTiming, Pacing, Source, WorkloadKind, source};

pub use script::is_placeholder;

pub(crate) static ALL: &[WorkloadKind] = &[
    WorkloadKind::of::<register::Register>(),
    WorkloadKind::of::<collections::Set>(),
    WorkloadKind::of::<collections::Counter>(),
    WorkloadKind::of::<collections::Queue>(),
    WorkloadKind::of::<lock::Lock>(),
    WorkloadKind::of::<list_append::ListAppend>(),
    WorkloadKind::script(&script::SYNTAX),
];

/// Returns a string of digits that is unique to a client and a serial number. Its last three digits
/// are the client's number, of which a run has at most 200.
pub(crate) fn unique_value(client: u64, serial: u64) -> String {
    (serial * 1000 + client).to_string()
}

/// The random stream and the unique values for one operation of a client.
struct Draw<'d> {
    rng: SeededStream,
    client: u64,
    values: &'d mut u64,
}

impl Draw<'_> {
    fn value(&mut self) -> String {
        *self.values += 1;
        unique_value(self.client, *self.values)
    }

    /// Returns one of the first `keys` keys of the workload of `template`.
    fn key(&mut self, template: &Request, keys: u64) -> String {
        template.workload.key(self.rng.in_range(1..=keys))
    }
}

/// The part of a client's source that depends on the workload.
trait Generator: Send + 'static {
    /// Returns the next request, and its timing if that does not follow the workload's pace.
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>);

    /// Observes the end of a request. `response` is `None` unless it succeeded.
    fn completed(&mut self, _request: &Request, _response: Option<&Response>) {}
}

/// The settings that all generated workloads have.
struct Load {
    seed: u64,
    pace: Pacing,
    clients: u64,
    /// The operation that tests whether a client is being served.
    probe: Request,
}

impl Load {
    /// Returns the source for client number `index` of the workload. `name` is the client's name in
    /// the run, such as `c7`.
    fn source(self, index: u32, name: &str, generator: impl Generator) -> Box<dyn OpSource> {
        let number = name.trim_start_matches('c').parse();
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
        self.generator.completed(op, Some(&answer.output));
    }

    fn unanswered(&mut self, op: &Request) {
        self.generator.completed(op, None);
    }
}
