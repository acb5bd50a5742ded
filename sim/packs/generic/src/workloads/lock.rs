//! The `lock` workload.

use super::{Draw, Generator, Load};
use crate::{
    request::{Request, Verb, Workload},
    response::Response,
};
use squall_history::Op;
use squall_scenario::{
    SampledSpan, Span,
    language::arguments,
    values::{Number, Seed},
    workloads::{Clients, Keys, Kind, OpSource, OpTiming, Pacing, PlannedKind, asks},
};

arguments! {
    /// Clients try to acquire locks, hold them for a while and release them.
    pub(crate) struct Lock => PlannedLock, "the lock workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of locks
        keys: Keys = Number(1),
        /// request rate or think time
        @flat pace: Pacing,
        /// the time between acquiring a lock and releasing it
        hold: SampledSpan = SampledSpan(Span::millis(20, 20)),
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

fn first_acquire() -> Request {
    Request::new(Workload::Lock, Verb::Acquire, Workload::Lock.key(1))
}

impl Kind for Lock {
    const NAME: &'static str = Workload::Lock.name();
    const EXAMPLE: &'static str = "lock: { clients: 3, hold: 100ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        let acquire = first_acquire();
        asks([
            acquire.inspection(&Workload::Lock.key(self.keys.0)),
            acquire,
        ])
    }
}

impl PlannedKind for PlannedLock {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let template = first_acquire();
        let load = Load {
            seed: self.seed,
            pace: self.pace,
            clients: self.clients.0,
            probe: template.inspection(&template.key),
        };
        let generator = LockGenerator {
            options: self.clone(),
            template,
            release: None,
            is_holding: false,
        };
        load.source(client, name, generator)
    }
}

struct LockGenerator {
    options: PlannedLock,
    template: Request,
    /// The release to repeat until it succeeds, because the client may hold the lock.
    release: Option<Request>,
    /// True if the client's last operation acquired the lock.
    is_holding: bool,
}

impl Generator for LockGenerator {
    fn generate(&mut self, draw: &mut Draw<'_>) -> (Request, Option<OpTiming>) {
        if let Some(release) = &self.release {
            let hold = || OpTiming::AfterLast(self.options.hold.0.draw(&mut draw.rng));
            return (release.clone(), self.is_holding.then(hold));
        }
        let key = draw.key(&self.template, self.options.keys.0);
        let acquire = Request {
            owner: draw.value(),
            ..self.template.sibling(Verb::Acquire, key)
        };
        (acquire, None)
    }

    fn completed(&mut self, request: &Request, response: Option<&Response>) {
        self.is_holding = response.is_some_and(Response::is_granted);
        if request.op == Verb::Acquire && (self.is_holding || response.is_none()) {
            self.release = Some(Request {
                op: Verb::Release,
                ..request.clone()
            });
        } else if response.is_some() {
            self.release.take_if(|release| release == request);
        }
    }
}
