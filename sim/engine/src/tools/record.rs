//! Runs a plan's workloads against a real cluster, and checks the history that its clients observe.
//!
//! A violation on a cluster that is known to be correct reveals a false alarm in a checker.
//! Recordings use real time and cannot be replayed.

mod error;
pub(crate) mod failures;

pub use error::RecordError;
pub use failures::{first_error, is_known, known_failures};

use crate::{Error, Exit, Systems, interrupt};
use squall_env::{Env, LocalInstant, real::TokioEnv};
use squall_history::{Entry, EntryKind, History, SimTime, View};
use squall_judge::{Verdict, all_checkers, check_all};
use squall_run::{
    ClientOptions, Connect, Driver, HistorySink, NewClient, Pack, RealContext, StreamSink,
    record_time_limits,
};
use squall_scenario::{Number, Plan};
use std::{
    fmt,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The default timeout of an operation. It is longer than in a simulation, because a shared
/// machine may be slow.
const OP_TIMEOUT: Duration = Duration::from_secs(2);

/// The time that each client has, after the workloads stop, to get a successful response.
const LIVENESS_LIMIT: Duration = Duration::from_secs(10);

/// The time for which each final read is retried.
const FINAL_READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The history that clients recorded against a real cluster.
pub struct Recording {
    /// The history, in the same form as that of a simulated run.
    pub history: History,
    pack: Arc<dyn Pack>,
}

/// The checkers' verdicts on a [`Recording`]. It displays as one line per checker, with the
/// evidence for violations and the operation counts.
#[derive(Clone, Debug)]
pub struct RecordingReport {
    /// The name and verdict of each checker. It is empty if no operation succeeded.
    pub verdicts: Vec<(&'static str, Verdict)>,
    /// The number of operations.
    pub operations: usize,
    /// The number of operations that succeeded.
    pub succeeded: usize,
}

impl Recording {
    /// Checks the history with the client-side checkers, which need no observations from the nodes.
    pub fn check(&self) -> RecordingReport {
        let view = View::new(&self.history);
        let checkers = self.pack.checkers();
        let succeeded = view.ops().iter().filter(|op| op.output().is_some()).count();
        let mut verdicts = Vec::new();
        if succeeded > 0 {
            let client_side: Vec<String> = all_checkers(checkers)
                .filter(|checker| checker.client_side && (checker.applies)(&view))
                .map(|checker| checker.name.to_string())
                .collect();
            verdicts = check_all(&view, &client_side, checkers);
        }
        RecordingReport {
            verdicts,
            operations: view.ops().len(),
            succeeded,
        }
    }
}

impl RecordingReport {
    /// Returns the exit code for the worst verdict.
    pub fn exit(&self) -> Exit {
        let verdicts = || self.verdicts.iter().map(|(_, verdict)| verdict);
        if verdicts().any(|verdict| matches!(verdict, Verdict::Invalid(_))) {
            Exit::Violation
        } else if self.succeeded == 0 || verdicts().any(|v| matches!(v, Verdict::Unknown(_))) {
            Exit::Inconclusive
        } else {
            Exit::Ok
        }
    }
}

impl fmt::Display for RecordingReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, verdict) in &self.verdicts {
            writeln!(f, "{name:18} {}", verdict.as_str())?;
            match verdict {
                Verdict::Valid => {}
                Verdict::Unknown(reason) => writeln!(f, "  {reason}")?,
                Verdict::Invalid(witness) => {
                    writeln!(f, "  {}: {}", witness.kind, witness.summary)?;
                    for line in &witness.details {
                        writeln!(f, "  {line}")?;
                    }
                }
            }
        }
        let operations = self.operations;
        let succeeded = self.succeeded;
        write!(f, "{operations} operations, {succeeded} succeeded")
    }
}

/// Runs the plan's workloads for its duration against the nodes at `endpoints`.
///
/// The plan's faults are ignored. This starts its own tokio runtime, so it must not be called from
/// async code.
///
/// ```no_run
/// use squall_engine::{Error, Exit, Systems, record::record, scenario};
/// use std::net::SocketAddr;
///
/// fn check_cluster(endpoints: &[SocketAddr], systems: &Systems) -> Result<Exit, Error> {
///     let plan = scenario::load("register.yaml".as_ref(), &[], systems)?.plan(0);
///     let report = record(&plan, endpoints, systems)?.check();
///     println!("{report}");
///     Ok(report.exit())
/// }
/// ```
pub fn record(
    plan: &Plan,
    endpoints: &[SocketAddr],
    systems: &Systems,
) -> Result<Recording, Error> {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_all().build().map_err(RecordError::Runtime)?;
    let pack = systems.get(&plan.system)?;
    let history = interrupt::ignoring_sigpipe(|| {
        runtime.block_on(run_clients(plan, pack.clone(), endpoints))
    })?;
    Ok(Recording { history, pack })
}

/// A history sink whose timestamps are the real time since the recording started.
struct RealTimeSink {
    started: LocalInstant,
    history: Mutex<History>,
}

impl RealTimeSink {
    fn lock(&self) -> MutexGuard<'_, History> {
        self.history.lock().expect("this mutex is never poisoned")
    }
}

impl HistorySink for RealTimeSink {
    fn now(&self) -> SimTime {
        SimTime(TokioEnv::now().since(self.started).as_nanos() as u64)
    }

    fn write(&self, what: EntryKind) {
        // Reading the time under the lock keeps the timestamps in order.
        let mut history = self.lock();
        let t = self.now();
        history.push(Entry { t, what });
    }
}

async fn run_clients(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    endpoints: &[SocketAddr],
) -> Result<History, Error> {
    let mut options = plan.client_options.clone();
    if options.timeout == ClientOptions::default().timeout {
        options.timeout = OP_TIMEOUT;
    }
    let nodes = endpoints.len() as u32;
    if let Some(node) = options.sticky_node(1, nodes).filter(|node| node.0 > nodes) {
        let endpoints = nodes;
        return Err(RecordError::NoEndpoint { node, endpoints }.into());
    }
    let context = {
        let endpoints = endpoints.to_vec();
        let options = options.clone();
        move |ordinal, sink| RealContext {
            endpoints: match options.sticky_node(ordinal, nodes) {
                Some(node) => vec![endpoints[node.0 as usize - 1]],
                None => endpoints.clone(),
            },
            op_timeout: options.timeout,
            retries: options.retries.map(Number::to_u32),
            ordinal,
            sink,
        }
    };
    if !plan.command_clients().is_empty() {
        return Err(RecordError::Commands.into());
    }
    let suitable = pack.is_new(endpoints).await;
    suitable.map_err(RecordError::UnsuitableCluster)?;
    if pack.connect(context(1, StreamSink::new(|_| {}))).is_none() {
        let system = pack.name();
        return Err(RecordError::SimulatedOnly { system }.into());
    }

    let final_reads = pack.leftovers();
    let connect: Connect = Arc::new(move |client: NewClient| {
        pack.connect(context(client.ordinal, client.sink))
            .expect("`connect` must return a client, because an earlier call returned one")
    });
    let sink = Arc::new(RealTimeSink {
        started: TokioEnv::now(),
        history: Mutex::default(),
    });
    let driver: Driver<TokioEnv> = Driver::new(
        sink.clone(),
        Arc::default(),
        connect,
        [options.clone(), options],
        final_reads,
    );
    let mut tasks = Vec::new();
    driver.start(plan.planned_workloads(), |_, client| {
        tasks.push(TokioEnv::spawn(client))
    });
    let limits_plan = plan.clone();
    let limits_sink = sink.clone();
    // The runtime drops this task if the recording ends first.
    let _limits = TokioEnv::spawn(async move {
        let sleep_until = |at: SimTime| TokioEnv::sleep(at.since(limits_sink.now()));
        record_time_limits(&limits_plan, Duration::ZERO, &*limits_sink, sleep_until).await;
    });
    TokioEnv::sleep(plan.duration).await;
    driver.stop();
    for task in tasks {
        let failed = |error| Error::harness(format!("a client task failed: {error}"));
        task.await.map_err(failed)?;
    }
    sink.write(EntryKind::Healed {
        within: LIVENESS_LIMIT.as_nanos() as u64,
        nodes: vec![],
    });
    sink.write(EntryKind::FinalReads);
    driver.run_final_reads(FINAL_READ_TIMEOUT).await;
    sink.write(EntryKind::End);
    let history = std::mem::take(&mut *sink.lock());
    Ok(history)
}
