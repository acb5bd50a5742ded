//! Tests whether errors and hangs have returned to their level without faults.
//!
//! ```text
//! survey │ while there are errors: pause, repeat the failed requests │ at the deadline: measure
//! ```
//!
//! One client repeats the run's requests without retries, across nodes, operations and keys. This
//! follows the final reads and is not recorded, so its writes cannot hide a lost one. Only errors
//! that outlast the deadline enter the history. The engine then reruns the plan without faults, and
//! that run measures the same requests.

mod requests;
mod sampler;
mod start;

use crate::{
    clients::driver::Driver,
    context::RunContext,
    faults::interpreter::Interpreter,
    hosting::Hosting,
    pack::{ClientContext, Pack, StreamSink},
    recovery::timeouts,
};
use sampler::{Sampler, Suspect};
use squall_history::{
    EntryKind, Event, EventKind, SimTime,
    internal::{ErrorCount, ErrorLevel, ErrorSample, Notice},
};
use squall_judge::internal::{FINAL_READ_FAILED, RECOVERED_LATE};
use squall_machine::{SimEnv, SimNet};
use start::Start;
use std::{sync::Arc, time::Duration};
use tokio::sync::oneshot;

/// The event recorded if the test is omitted because of the state of the members.
const SKIPPED: Event = Event::custom(&EventKind {
    name: "error-level-skipped",
    subject: None,
    about: "the level of errors was not tested, because a member was down, unready or damaged",
});

/// The least and the most requests of a survey in a swarm, whose many runs share the search.
const SWARM_SURVEY: (usize, usize) = (24, 64);

/// The least and the most requests of a survey in another run.
const SURVEY: (usize, usize) = (64, 256);

/// The maximum number of failed requests that are followed up.
const SUSPECTS_MAX: usize = 12;

/// The number of successes in a row that end the test. An error rate of 10% passes once in 850.
const ROUND: usize = 64;

/// The number of errors after which a round has shown that it is not yet time to stop.
const ROUND_ERRORS: u32 = 6;

/// The number of rounds that a service gets even after the deadline, to replace stale connections.
const ROUNDS_MIN: u32 = 3;

/// The final measurement ends after this many requests, or this many errors.
const MEASUREMENT: ErrorCount = ErrorCount {
    requests: 400,
    errors: 48,
};

/// The number of errors that are significant for one request, if it never fails without faults.
const ERRORS_MIN: u32 = 16;

/// Errors count as usual if the level at the start explains them with this probability.
const USUAL: f64 = 0.05;

/// Runs the test if it applies. The recovery is late after `due`, and has failed at `deadline`.
pub(crate) async fn test_error_level(
    interpreter: &Interpreter,
    pack: &Arc<dyn Pack>,
    driver: &Driver<SimEnv>,
    times: [SimTime; 2],
) {
    let (context, membership) = (&interpreter.context, &interpreter.membership);
    let (machine, commands) = (&context.machine, interpreter.clients.commands.as_ref());
    // The level without faults does not apply to a cluster that still lacks a node or its data.
    let is_whole = membership.members().into_iter().all(|id| {
        machine.is_running(machine.node(id))
            && !membership.is_starting(id)
            && !interpreter.damage.was_damaged(id)
    });
    if !driver.has_recovered() {
        return;
    } else if !is_whole {
        if is_needed(context, &**pack) {
            let event = SKIPPED;
            context.record(EntryKind::Event { event, node: None });
        }
        return;
    }
    let control = context.plan.errors_to_measure();
    if let Some((commands, level)) = commands.zip(control)
        && commands.has_measured(level)
    {
        return commands.measure_control(level).await;
    }
    test_requests(interpreter, pack, driver, times).await;
    // A history holds one measurement.
    let is_level = |it: &EntryKind| matches!(Notice::of(it), Some(Notice::Errors(_)));
    if let Some(commands) = commands
        && !context.recorder.has_recorded(is_level)
    {
        commands.test_error_level(times).await;
    }
}

/// Returns whether the run has had faults that call for the test. Squall's own nodes report their
/// whole state, so they are tested only after a sign of trouble.
fn is_needed(context: &RunContext, pack: &dyn Pack) -> bool {
    let is_failed_read = |it: &EntryKind| matches!(it, EntryKind::Event { event, .. } if *event == FINAL_READ_FAILED);
    context.recorder.has_had_faults()
        && (Hosting::of(pack).needs_probes || context.recorder.has_recorded(is_failed_read))
}

/// Runs the test for the workloads other than commands.
async fn test_requests(
    interpreter: &Interpreter,
    pack: &Arc<dyn Pack>,
    driver: &Driver<SimEnv>,
    [due, deadline]: [SimTime; 2],
) {
    let (context, membership) = (&interpreter.context, &interpreter.membership);
    let (machine, plan) = (&context.machine, &context.plan);
    let control = plan.errors_to_measure().cloned();
    let (mut nodes, contacts) = (membership.members(), membership.contacts());
    nodes.retain(|id| contacts.contains_key(id) && !membership.state(*id).is_leaving);
    if !(is_needed(context, &**pack) || control.is_some())
        || nodes.is_empty()
        || plan.clients() as usize == plan.command_clients().len()
    {
        return;
    }
    let requests = requests::choose(context, driver);
    if requests.is_empty() {
        return;
    }
    let start = Start::of(context, driver);
    let (context, pack, driver) = (context.clone(), pack.clone(), driver.clone());
    let (first_client, (sender, ended)) = (driver.first_client(), oneshot::channel::<()>());
    let task = Box::pin(async move {
        let sink = StreamSink::new(drop);
        let client = ClientContext {
            members: nodes.iter().map(|id| (*id, contacts[id])).collect(),
            net: SimNet::current(),
            op_timeout: timeouts::healed_clients(&context.plan).timeout,
            retries: Some(0),
            ordinal: driver.first_client().0,
            sink: sink.clone(),
        };
        let mut client = pack.client_with_params(client, context.plan.params());
        context.standby.equip(client.program());
        let mut test = Test {
            sampler: Sampler::new(client, sink, driver.clone(), nodes, requests),
            operations: driver.invocations(),
            context,
            start,
        };
        match control {
            Some(level) => test.measure_control(level).await,
            None => test.run(due, deadline).await,
        }
        test.sampler.close();
        drop(sender);
    });
    (interpreter.context.standby).run(machine, first_client, task);
    _ = ended.await;
}

struct Test {
    context: Arc<RunContext>,
    sampler: Sampler,
    start: Start,
    /// The number of operations that the run has recorded.
    operations: u64,
}

impl Test {
    async fn run(&mut self, due: SimTime, deadline: SimTime) {
        let mut suspects = self.survey().await;
        if suspects.is_empty() {
            return;
        }
        let context = self.context.clone();
        // The pace of the workloads respects a rate limit, which the survey may have exceeded.
        let pace = context.plan.duration.as_millis() as u64 / self.operations.max(1);
        self.sampler.pause = Duration::from_millis(pace.clamp(1, 1_000));
        let mut is_late = false;
        for round in 0.. {
            if self.is_round_usual(&mut suspects).await {
                if is_late && context.now() < deadline {
                    let event = RECOVERED_LATE;
                    context.record(EntryKind::Event { event, node: None });
                }
                return;
            }
            is_late = round > 0 && context.now() > due;
            if round + 1 >= ROUNDS_MIN && context.now() >= deadline {
                break;
            }
            let pause = Duration::from_millis(250 << round.min(6));
            context
                .sleep(pause.min(deadline.since(context.now())))
                .await;
        }
        self.measure(&mut suspects).await;
        if suspects.iter().any(|it| it.sample.count.errors > 0) {
            context.note_stuck();
            self.record(false, suspects);
        }
    }

    /// Sends a share of all requests, and returns those that failed.
    async fn survey(&mut self) -> Vec<Suspect> {
        let requests = self.sampler.request_count();
        let size = match self.context.plan.repeats_early_faults() {
            true => (self.operations as usize / 16).clamp(SWARM_SURVEY.0, SWARM_SURVEY.1),
            false => requests.clamp(SURVEY.0, SURVEY.1),
        };
        let (mut suspects, mut errors) = (Vec::<Suspect>::new(), 0);
        for request in (0..requests).cycle().take(size) {
            let Some(new) = self.sampler.explore(request, &self.start.shared).await else {
                continue;
            };
            if suspects.iter().all(|it| !it.is_like(&new)) {
                suspects.push(new);
            }
            errors += 1;
            if errors == SUSPECTS_MAX {
                break;
            }
        }
        suspects
    }

    /// Repeats the suspects, and returns whether they failed no more often than at the start.
    async fn is_round_usual(&mut self, suspects: &mut [Suspect]) -> bool {
        suspects.iter_mut().for_each(Suspect::clear);
        for index in (0..suspects.len()).cycle().take(ROUND) {
            self.sampler.repeat(&mut suspects[index]).await;
            if total(suspects.iter()).errors >= ROUND_ERRORS && !self.is_usual(suspects) {
                return false;
            }
        }
        self.is_usual(suspects)
    }

    fn is_usual(&self, suspects: &[Suspect]) -> bool {
        let mut failing = suspects.iter().filter(|it| it.sample.count.errors > 0);
        failing.all(|Suspect { sample, .. }| {
            let usual = self.start.counts.get(&sample.operation);
            let alike = |it: &&Suspect| it.sample.operation == sample.operation;
            let counts = [sample.count, total(suspects.iter().filter(alike))];
            usual.is_some_and(|usual| {
                usual.errors > 1 && counts.iter().all(|it| it.chance_given(*usual) > USUAL)
            })
        })
    }

    async fn measure(&mut self, suspects: &mut [Suspect]) {
        suspects.iter_mut().for_each(Suspect::clear);
        // A request that always fails must leave enough errors for each of the others.
        let enough = ERRORS_MIN.max(MEASUREMENT.errors / suspects.len() as u32);
        while total(suspects.iter()).requests < MEASUREMENT.requests {
            let open = suspects
                .iter_mut()
                .filter(|it| it.sample.count.errors < enough);
            let Some(next) = open.min_by_key(|it| it.sample.count.requests) else {
                return;
            };
            self.sampler.repeat(next).await;
        }
    }

    /// Measures the requests of `level`, which another run recorded, twice as often as that run did.
    async fn measure_control(&mut self, level: ErrorLevel) {
        // A quota must be used up at least as far as in that run.
        self.survey().await;
        self.sampler.pause = Duration::from_millis(level.pause_ms.into());
        let mut suspects = Vec::new();
        for sample in &level.samples {
            let Some(suspect) = self.sampler.counterpart(sample).await else {
                return;
            };
            suspects.push(suspect);
        }
        let wanted = |it: &ErrorSample| 2 * it.count.requests;
        for round in 0..level.samples.iter().map(wanted).fold(0, u32::max) {
            for (suspect, sample) in suspects.iter_mut().zip(&level.samples) {
                if round < wanted(sample) {
                    self.sampler.repeat(suspect).await;
                }
            }
        }
        self.record(true, suspects);
    }

    fn record(&self, is_control: bool, suspects: Vec<Suspect>) {
        let level = ErrorLevel {
            is_control,
            samples: suspects.into_iter().map(|it| it.sample).collect(),
            nodes: self.sampler.node_count() as u32,
            pause_ms: self.sampler.pause.as_millis() as u32,
            at_start: self.start.counts.clone(),
        };
        self.context.record(Notice::Errors(level).into_entry());
    }
}

fn total<'s>(suspects: impl Iterator<Item = &'s Suspect>) -> ErrorCount {
    suspects.map(|it| it.sample.count).sum()
}
