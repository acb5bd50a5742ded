//! Tests whether errors and hangs have returned to their level without faults.
//!
//! ```text
//! survey │ while there are errors: pause, repeat the failed requests │ at the deadline: measure
//! ```
//!
//! One client repeats the run's requests without retries, across nodes, operations and keys. This
//! follows the final reads, so its writes cannot hide a lost one. The history gets only the errors
//! that outlast the deadline, and the writes that an exam will read. The engine then reruns the plan without faults, and
//! that run measures the same requests.
//!
//! The survey uses new values, and starts with the keys that had errors. If none of its requests
//! fails, the test ends. Failed requests are repeated in rounds, until enough succeed in a row, or
//! they fail no more often than before the first fault, or the deadline and the minimum of rounds
//! have passed. They are then measured afresh. The rerun sends twice as many requests, and the
//! checker compares the two with Fisher's exact test. The numbers are in `thresholds`.

mod requests;
pub(crate) mod rounds;
mod sampler;
mod start;

use crate::{
    clients::driver::Driver,
    context::RunContext,
    faults::interpreter::Interpreter,
    hosting::Hosting,
    pack::{ClientContext, Pack, StreamSink},
    recovery::timeouts,
    thresholds::{
        ERROR_ROUND_ERRORS, ERROR_ROUND_REQUESTS, MEASURED_ERRORS, MEASURED_REQUESTS,
        SIGNIFICANT_ERRORS, SURVEY_ERRORS_MAX, SURVEY_REQUESTS, SWARM_SURVEY_REQUESTS,
        USUAL_ERRORS_CHANCE,
    },
};
use rounds::Source;
use sampler::{Sampler, Suspect};
use squall_history::{
    EntryKind, ErrorCount, ErrorLevel, ErrorSample, Event, EventKind, Notice, SimTime,
};
use squall_judge::FINAL_READ_FAILED;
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
    if !driver.has_recovered() || !context.plan.error_level {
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
    let is_level = |it: &EntryKind| matches!(it.notice(), Some(Notice::Errors(_)));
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
    times: [SimTime; 2],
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
            params: context.plan.params().clone(),
            members: nodes.iter().map(|id| (*id, contacts[id])).collect(),
            net: SimNet::current(),
            op_timeout: timeouts::healed_clients(&context.plan).timeout,
            retries: Some(0),
            ordinal: driver.first_client().0,
            sink: sink.clone(),
        };
        let mut client = pack.client(client);
        context.standby.equip(client.program());
        let mut test = Test {
            sampler: Sampler::new(client, sink, driver.clone(), nodes, requests),
            operations: driver.invocations(),
            context,
            start,
            suspects: Vec::new(),
        };
        match control {
            Some(level) => test.measure_control(level).await,
            None => test.run(times).await,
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
    /// The requests that the rounds repeat.
    suspects: Vec<Suspect>,
}

impl Test {
    async fn run(&mut self, times: [SimTime; 2]) {
        self.suspects = self.survey().await;
        if self.suspects.is_empty() {
            return;
        }
        let context = self.context.clone();
        // The survey may have exceeded a rate limit.
        self.sampler.pause = rounds::pace(&context, self.operations);
        rounds::run(&context, self, times).await;
    }

    /// Sends a share of all requests, and returns those that failed.
    async fn survey(&mut self) -> Vec<Suspect> {
        let requests = self.sampler.request_count();
        let size = if self.context.plan.repeats_early_faults() {
            (self.operations as usize / 16).clamp(SWARM_SURVEY_REQUESTS.0, SWARM_SURVEY_REQUESTS.1)
        } else {
            requests.clamp(SURVEY_REQUESTS.0, SURVEY_REQUESTS.1)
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
            if errors == SURVEY_ERRORS_MAX {
                break;
            }
        }
        suspects
    }

    /// Returns whether the suspects have failed no more often than at the start.
    fn is_usual(&self) -> bool {
        let suspects = &self.suspects;
        let mut failing = suspects.iter().filter(|it| it.sample.count.errors > 0);
        failing.all(|Suspect { sample, .. }| {
            let usual = self.start.counts.get(&sample.operation);
            let alike = |it: &&Suspect| it.sample.operation == sample.operation;
            let counts = [sample.count, total(suspects.iter().filter(alike))];
            usual.is_some_and(|usual| {
                usual.errors > 1
                    && counts
                        .iter()
                        .all(|it| it.chance_given(*usual) > USUAL_ERRORS_CHANCE)
            })
        })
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
        rounds::record(&self.context, self.level(true, suspects));
    }

    fn level(&self, is_control: bool, suspects: Vec<Suspect>) -> ErrorLevel {
        ErrorLevel {
            is_control,
            samples: suspects.into_iter().map(|it| it.sample).collect(),
            nodes: self.sampler.node_count() as u32,
            pause_ms: self.sampler.pause.as_millis() as u32,
            at_start: self.start.counts.clone(),
        }
    }
}

impl Source for Test {
    async fn is_round_usual(&mut self, _is_first: bool) -> bool {
        self.suspects.iter_mut().for_each(Suspect::clear);
        for index in (0..self.suspects.len())
            .cycle()
            .take(ERROR_ROUND_REQUESTS as usize)
        {
            self.sampler.repeat(&mut self.suspects[index]).await;
            if total(self.suspects.iter()).errors >= ERROR_ROUND_ERRORS && !self.is_usual() {
                return false;
            }
        }
        self.is_usual()
    }

    async fn measure(&mut self) -> ErrorLevel {
        let mut suspects = std::mem::take(&mut self.suspects);
        suspects.iter_mut().for_each(Suspect::clear);
        // A request that always fails must leave enough errors for each of the others.
        let enough = SIGNIFICANT_ERRORS.max(MEASURED_ERRORS / suspects.len() as u32);
        while total(suspects.iter()).requests < MEASURED_REQUESTS {
            let open = suspects
                .iter_mut()
                .filter(|it| it.sample.count.errors < enough);
            let Some(next) = open.min_by_key(|it| it.sample.count.requests) else {
                break;
            };
            self.sampler.repeat(next).await;
        }
        self.level(false, suspects)
    }
}

fn total<'s>(suspects: impl Iterator<Item = &'s Suspect>) -> ErrorCount {
    suspects.map(|it| it.sample.count).sum()
}
