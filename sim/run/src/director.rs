//! The run of a plan, from its boot to its end.
//!
//! ```text
//!   0 ───────── faults and load ───────── duration │ heal │ served again? │ final reads │ replicas settle │ end
//! ```

use crate::{
    capture::Capture,
    clients::Clients,
    damage::Damage,
    driver::Driver,
    faults::Faults,
    heal::{Healer, beside},
    interpreter::Interpreter,
    membership::{Membership, newcomers},
    otherwise::Otherwise,
    pack::{ClientContext, Connect, Newcomer, Pack},
    quorum::QuorumMonitor,
    recorder::{Asked, ContinueFn, Recorder},
    service_events::Left,
    settle::settle,
    stage::Stage,
    tempo::Tempo,
    timeouts,
    trace::Trace,
};
use squall_effect::Party;
use squall_history::{ClientId, EntryKind, History, Holdings, SimTime, digest_of};
use squall_machine::{
    DiskProfile, LinkProfile, Machine, MachineConfig, SimEnv, SimNet, Tap, cpu_clock,
};
use squall_scenario::{ClientOptions, Number, Plan, faults::Family, yaml::suggest};
use squall_wire::{Packets, Told};
use std::{future::Future as _, sync::Arc, task::Poll, time::Duration};
use tokio::sync::Notify;

/// What a run gave.
#[derive(Debug)]
pub struct Run {
    /// Everything that was seen.
    pub history: History,
    /// The history's digest: it identifies the run.
    pub digest: String,
    /// How much virtual time it took.
    pub sim: Duration,
    /// How much CPU time, of its thread.
    pub cpu: Duration,
    /// Whether the history had to be cut off.
    pub overflowed: bool,
    /// Whether whoever looked on had seen enough: then the history has no end.
    pub stopped: bool,
}

/// Why a plan cannot be run.
#[derive(Debug, PartialEq, Eq)]
pub enum RunError {
    /// It asks for a planted bug that there is not.
    NoSuchBug {
        /// Its name.
        name: String,
        /// Those that there are.
        known: Vec<&'static str>,
    },
    /// The world itself panicked: a bug of the harness.
    Harness(String),
}

impl std::fmt::Display for RunError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            RunError::NoSuchBug { name, known } if known.is_empty() => {
                write!(f, "there is no planted bug `{name}`: this system has none")
            }
            RunError::NoSuchBug { name, known } => write!(
                f,
                "there is no planted bug `{name}`: {}",
                suggest(name, known)
            ),
            RunError::Harness(why) => write!(f, "the harness itself failed: {why}"),
        }
    }
}

impl std::error::Error for RunError {}

/// Runs a plan on a fresh machine.
///
/// # Errors
/// When the plan asks for what the system does not have, or the harness itself failed.
pub fn run(plan: &Plan, pack: Arc<dyn Pack>) -> Result<Run, RunError> {
    run_while(plan, pack, None)
}

/// What a plan's machine is made of.
fn config(plan: &Plan, pack: &dyn Pack) -> Result<MachineConfig, RunError> {
    let known: Vec<&'static str> = pack.bugs().iter().map(|bug| bug.name).collect();
    if let Some(name) = plan
        .bugs
        .iter()
        .find(|name| !known.contains(&name.as_str()))
    {
        return Err(RunError::NoSuchBug {
            name: name.clone(),
            known,
        });
    }
    let (network, disk) = (&plan.cluster.network, &plan.cluster.disk);
    Ok(MachineConfig {
        world_seed: plan.world_seed(),
        nodes: plan.nodes() + newcomers(plan),
        clients: plan.clients(),
        link: LinkProfile {
            latency_min: network.latency.0.min,
            latency_max: network.latency.0.max,
            loss: network.loss,
            bandwidth: None,
        },
        disk: DiskProfile {
            sync_min: disk.sync.0.min,
            sync_max: disk.sync.0.max,
        },
        bugs: plan.bugs.iter().cloned().collect(),
        http2: plan
            .planned_faults()
            .iter()
            .any(|fault| fault.fault.family() == Family::Http2),
        drawn_anew: None,
    })
}

/// The same, and somebody may look on, and stop it. Whether somebody does changes nothing in the run up to there.
///
/// # Errors
/// As [`run`].
pub fn run_while(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    go_on: Option<ContinueFn>,
) -> Result<Run, RunError> {
    run_otherwise(plan, pack, Otherwise::default(), go_on)
}

/// The same, but for this.
///
/// # Errors
/// As [`run`].
pub fn run_otherwise(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    otherwise: Otherwise,
    go_on: Option<ContinueFn>,
) -> Result<Run, RunError> {
    let config = MachineConfig {
        drawn_anew: otherwise.drawn_anew,
        ..config(plan, &*pack)?
    };
    run_seen(
        config,
        plan,
        pack,
        otherwise,
        Onlooker {
            go_on,
            ..Default::default()
        },
    )
    .map(|(run, _)| run)
}

/// A run that somebody looks on at between its phases only: at the heal, and before the final reads. It is the same run up to there.
///
/// # Errors
/// As [`run`].
pub fn run_by_phases(plan: &Plan, pack: Arc<dyn Pack>, go_on: ContinueFn) -> Result<Run, RunError> {
    let onlooker = Onlooker {
        go_on: Some(go_on),
        asked: Asked::BetweenPhases,
        ..Default::default()
    };
    run_seen(
        config(plan, &*pack)?,
        plan,
        pack,
        Otherwise::default(),
        onlooker,
    )
    .map(|(run, _)| run)
}

/// The same run, and what was said over its network and logged by its hosts between two moments.
///
/// # Errors
/// As [`run`].
pub fn run_traced(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    from: SimTime,
    to: SimTime,
) -> Result<(Run, Vec<Told>), RunError> {
    traced(plan, pack, (from, to), None)
}

/// Like [`run_traced`], with the same errors, but stops the run at `to`.
pub fn run_traced_until(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    from: SimTime,
    to: SimTime,
) -> Result<(Run, Vec<Told>), RunError> {
    traced(plan, pack, (from, to), Some(to))
}

fn traced(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    (from, to): (SimTime, SimTime),
    until: Option<SimTime>,
) -> Result<(Run, Vec<Told>), RunError> {
    let config = config(plan, &*pack)?;
    let (trace, schema) = (Arc::new(Trace::new(from, to, config.nodes)), pack.schema());
    let (run, _) = run_seen(
        config,
        plan,
        pack,
        Otherwise::default(),
        Onlooker {
            tap: Some(trace.clone()),
            until,
            ..Default::default()
        },
    )?;
    Ok((run, trace.take(schema.as_ref())))
}

/// The same run, and a capture of all that went over its network.
///
/// # Errors
/// As [`run`].
pub fn run_captured(plan: &Plan, pack: Arc<dyn Pack>) -> Result<(Run, Packets), RunError> {
    let config = config(plan, &*pack)?;
    let capture = Arc::new(Capture::new(config.nodes));
    let (run, _) = run_seen(
        config,
        plan,
        pack,
        Otherwise::default(),
        Onlooker {
            tap: Some(capture.clone()),
            ..Default::default()
        },
    )?;
    Ok((run, capture.take()))
}

/// What the nodes of a run hold at a moment, and the messages that are on their way.
pub type Inside = (Holdings, Vec<Told>);

/// The same run up to a moment, what the nodes held then, and what was on its way between hosts. `None`: the run was over by then.
///
/// # Errors
/// As [`run`].
pub fn run_to(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    at: SimTime,
) -> Result<(Run, Option<Inside>), RunError> {
    let config = config(plan, &*pack)?;
    let trace = Arc::new(Trace::new(SimTime(0), at, config.nodes));
    let schema = pack.schema();
    let onlooker = Onlooker {
        tap: Some(trace.clone()),
        until: Some(at),
        ..Default::default()
    };
    let (run, holdings) = run_seen(config, plan, pack, Otherwise::default(), onlooker)?;
    Ok((
        run,
        holdings.map(|holdings| (holdings, trace.on_the_wire(schema.as_ref()))),
    ))
}

/// Who looks on at a run. It is the same run, as far as it goes.
#[derive(Default)]
struct Onlooker {
    go_on: Option<ContinueFn>,
    asked: Asked,
    tap: Option<Arc<dyn Tap>>,
    /// It ends then, and the nodes are asked what they hold.
    until: Option<SimTime>,
}

fn run_seen(
    config: MachineConfig,
    plan: &Plan,
    pack: Arc<dyn Pack>,
    otherwise: Otherwise,
    Onlooker {
        go_on,
        asked,
        tap,
        until,
    }: Onlooker,
) -> Result<(Run, Option<Holdings>), RunError> {
    let recorder = Arc::new(Recorder::new(
        config.nodes,
        pack.service_events(),
        tap,
        pack.tracks_io(),
    ));
    let (plan, books) = (plan.clone(), recorder.clone());
    let ran = Machine::run_watched(config, recorder.clone(), move |machine| async move {
        let stage = Stage {
            machine: machine.clone(),
            recorder: books.clone(),
            plan,
            spared: otherwise.spared,
        };
        let director = Director::new(Arc::new(stage), pack);
        go_on
            .into_iter()
            .for_each(|go_on| books.monitor(go_on, asked));
        let mut whole =
            std::pin::pin!(books.unless_stopped(director.direct(otherwise.clients_leave)));
        let mut ends = std::pin::pin!(machine.sleep_until(until.unwrap_or(SimTime::MAX)));
        let is_cut = std::future::poll_fn(|cx| match whole.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(false),
            Poll::Pending if until.is_some() => ends.as_mut().poll(cx).map(|()| true),
            Poll::Pending => Poll::Pending,
        });
        let holdings = is_cut
            .await
            .then(|| director.interpreter.membership.holdings());
        (books.take(), holdings, machine.now())
    });
    let ((recorded, holdings, sim), cpu) = ran.map_err(|panic| {
        let text = panic
            .downcast_ref::<String>()
            .cloned()
            .or_else(|| panic.downcast_ref::<&str>().map(|s| s.to_string()));
        RunError::Harness(text.unwrap_or_else(|| "a panic without a message".to_string()))
    })?;
    if let Some(why) = recorded.harness_failure {
        return Err(RunError::Harness(why));
    }
    let digesting = cpu_clock();
    let run = Run {
        digest: digest_of(&recorded.history),
        history: recorded.history,
        sim: Duration::from_nanos(sim.0),
        cpu: cpu + digesting.elapsed(),
        overflowed: recorded.overflowed,
        stopped: recorded.stopped || holdings.is_some(),
    };
    Ok((run, holdings))
}

struct Director {
    stage: Arc<Stage>,
    pack: Arc<dyn Pack>,
    interpreter: Interpreter,
}

impl Director {
    fn new(stage: Arc<Stage>, pack: Arc<dyn Pack>) -> Director {
        let membership = Arc::new(Membership::new(stage.clone(), pack.clone()));
        let damage = Arc::new(Damage::new(stage.clone(), membership.clone()));
        let clients = Clients::new(stage.clone());
        let interpreter = Interpreter {
            stage: stage.clone(),
            membership,
            damage,
            clients,
            tempo: Arc::new(Tempo::default()),
            quorum: QuorumMonitor::default(),
        };
        Director {
            stage,
            pack,
            interpreter,
        }
    }

    async fn direct(&self, clients_leave: Option<SimTime>) {
        if let Some(available) = &self.stage.plan.available {
            self.stage.record(EntryKind::Available {
                max_gap: available.max_gap.as_nanos() as u64,
                until: available.until,
            });
        }
        self.apply_zones();
        let membership = &self.interpreter.membership;
        membership
            .founders()
            .into_iter()
            .for_each(|id| membership.boot(id));
        let driver = self.start_clients();
        let healer = Healer::new(&self.interpreter);
        let play = async {
            let Interpreter {
                stage,
                damage,
                quorum,
                ..
            } = &self.interpreter;
            beside(
                Faults::new(&self.interpreter).run(),
                quorum.record_periods(stage, membership, damage),
            )
            .await;
            let healed = healer.heal().await;
            healer
                .starting_again(self.after_the_heal(&healer, driver, healed))
                .await;
        };
        match clients_leave {
            None => play.await,
            Some(at) => beside(play, self.clients_leave(at)).await,
        }
        self.stage
            .recorder
            .io
            .iter()
            .flat_map(|io| io.findings())
            .for_each(|event| self.stage.record(event));
        self.stage.record(EntryKind::End);
    }

    async fn clients_leave(&self, at: SimTime) {
        self.stage.machine.sleep_until(at).await;
        self.interpreter.clients.leave();
    }

    /// Links between zones are longer than those within one.
    fn apply_zones(&self) {
        let Some(zones) = &self.stage.plan.cluster.network.zones else {
            return;
        };
        let machine = &self.stage.machine;
        let zone = |party: &Party| zones.groups.iter().position(|group| group.contains(party));
        let nodes = self
            .interpreter
            .membership
            .hosts()
            .keys()
            .map(|id| Party::Node(*id));
        let all: Vec<Party> = nodes
            .chain((1..=self.stage.plan.clients()).map(|id| Party::Client(ClientId(id))))
            .collect();
        let near = machine.config().link.clone();
        let latency_min = near.latency_min + zones.between.0.min;
        let far = LinkProfile {
            latency_min,
            latency_max: near.latency_max + zones.between.0.max,
            ..near
        };
        for (from, to) in all
            .iter()
            .flat_map(|from| all.iter().map(move |to| (from, to)))
        {
            if zone(from) != zone(to) {
                machine.set_link(self.stage.host(*from), self.stage.host(*to), far.clone());
            }
        }
    }

    /// What clients are like, and once the faults are over.
    fn client_options(&self) -> [ClientOptions; 2] {
        let plan = &self.stage.plan;
        [plan.client_options.clone(), timeouts::healed_clients(plan)]
    }

    /// How a client is made, on the host that it runs on.
    fn connect(&self) -> Connect {
        let (pack, everybody) = (
            self.pack.clone(),
            self.interpreter.membership.hosts().clone(),
        );
        let ([options, healed], nodes) = (self.client_options(), self.stage.plan.nodes());
        Arc::new(
            move |Newcomer {
                      ordinal,
                      sink,
                      is_healed,
                  }| {
                let options = if is_healed { &healed } else { &options };
                let mut members = everybody.clone();
                if let Some(node) = options.only(ordinal, nodes) {
                    members.retain(|id, _| *id == node);
                }
                let retries = options.retries.map(Number::small);
                pack.client(ClientContext {
                    members,
                    net: SimNet::current(),
                    op_timeout: options.timeout,
                    retries,
                    ordinal,
                    sink,
                })
            },
        )
    }

    /// Every client, on a host of its own.
    fn start_clients(&self) -> Driver<SimEnv> {
        let options = self.client_options();
        let driver = Driver::new(
            self.stage.clone(),
            self.interpreter.tempo.clone(),
            self.connect(),
            options,
            self.pack.leftovers(),
        );
        if self.stage.plan.available.is_some() {
            driver.probe_after_waits();
        }
        self.interpreter.clients.begin(driver.clone());
        driver
    }

    async fn after_the_heal(&self, healer: &Healer<'_>, driver: Driver<SimEnv>, healed: SimTime) {
        let stage = &self.stage;
        let mut deadline = healed + stage.plan.liveness.within;
        driver.hurry(healed);
        loop {
            self.wait(&driver, deadline, || driver.has_recovered())
                .await;
            // Whoever had to be started again has as long from then on.
            let later = healer.grace(healed);
            if driver.has_recovered() || later <= deadline {
                break;
            }
            deadline = later;
        }
        if let Some(prompt) = stage
            .plan
            .prompt
            .as_ref()
            .filter(|_| driver.has_recovered())
        {
            stage.record(EntryKind::Calm {
                within: prompt.within.as_nanos() as u64,
            });
            stage.sleep(prompt.lasts).await;
        }
        driver.stop();
        self.wait(
            &driver,
            stage.now() + Duration::from_secs(60).max(driver.patience() * 2),
            || driver.has_ended(),
        )
        .await;
        stage.record(EntryKind::FinalReads);
        // A client that was served late still gets its time to find the nodes that are left.
        let until = deadline.max(stage.now() + driver.read_grace());
        self.final_reads(&driver, driver.leftovers(), until).await;
        // To wait for what is to be gone may have taken longer than that.
        settle(
            stage,
            &self.interpreter.membership,
            healer
                .grace(healed)
                .max(stage.now() + timeouts::settling(&stage.plan)),
        )
        .await;
    }

    /// Waits until this is so of the clients, or the deadline.
    async fn wait(
        &self,
        driver: &Driver<SimEnv>,
        deadline: SimTime,
        mut done: impl FnMut() -> bool,
    ) {
        let mut late = std::pin::pin!(self.stage.machine.sleep_until(deadline));
        while !done() {
            let mut changed = std::pin::pin!(driver.changed());
            let waited = std::future::poll_fn(|cx| match changed.as_mut().poll(cx) {
                std::task::Poll::Ready(()) => std::task::Poll::Ready(true),
                std::task::Poll::Pending => late.as_mut().poll(cx).map(|()| false),
            });
            if !waited.await {
                return;
            }
        }
    }

    /// Reads everything once more, through client c1.
    async fn final_reads(&self, driver: &Driver<SimEnv>, left: Left, deadline: SimTime) {
        let machine = &self.stage.machine;
        let host = machine.client_host(1);
        machine.end_process(host, false);
        let everybody = self.interpreter.membership.hosts().len() as u32;
        let (lives, count) = (left.lives, left.count());
        let finished = Arc::new(Notify::new());
        let (reads, tell) = (
            driver.final_reads(left, deadline, everybody),
            finished.clone(),
        );
        machine.boot(host, |_| async move {
            reads.await;
            tell.notify_one();
            Ok(())
        });
        // Bounded, should the client die: its panic is seen by the one who asked for the run.
        let late = machine.sleep_until(
            deadline.max(machine.now())
                + lives
                + (driver.patience() + driver.read_grace()) * (count + everybody + 1),
        );
        let (mut late, mut done) = (std::pin::pin!(late), std::pin::pin!(finished.notified()));
        std::future::poll_fn(|cx| match done.as_mut().poll(cx) {
            std::task::Poll::Ready(()) => std::task::Poll::Ready(()),
            std::task::Poll::Pending => late.as_mut().poll(cx),
        })
        .await;
    }
}
