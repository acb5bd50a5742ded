//! The probes of `calibration: auto`. Their faults wait for a number of acknowledged writes, so they
//! suit a service of any speed, and each probe is sized from the earlier ones.

mod capacity;

use super::{
    assertions,
    draft::{self, CLIENTS, Draft, Schedule, after_writes},
    noted::Noted,
    observed::{LAG, LAST, Observed, Runner, Stop},
    sites,
};
use crate::{
    Calibration, PlannedTarget, Profile, Scenario, SiteCause, Span, Target,
    faults::{
        Fault,
        build::{self, CrashState, Direction, INSTANT},
    },
    format_duration,
    model::{DEFAULT_FAILOVER, RoleName},
    strategy::pace::is_suite,
    workloads::SharedArgument::Think,
};
use squall_collections::DynSort;
use squall_history::{NodeId, Op};
use std::time::Duration;

/// The number of writes before a probe's first fault.
const FIRST_WRITES: u64 = 40;

/// The number of commands before a probe's first fault. Each may be a whole test suite.
const FIRST_COMMANDS: u64 = 4;

/// The system calls that steady load may cost. It gets four times as many if no file rotates.
const LOAD_CALLS: u64 = 25_000;

/// The number of system calls that cost about as much as the start of a command.
const COMMAND_CALLS: u64 = 400;

/// The shortest wait for a failover. A start gets twice as long.
const WAIT: Duration = Duration::from_secs(60);

const SECOND: Duration = Duration::from_secs(1);
const AT_ONCE: Duration = Duration::ZERO;

/// Returns the scenario's calibration, and notes about the values that could not be measured.
pub(super) fn calibrate(scenario: &Scenario, run: &mut Runner<'_>) -> Noted<Calibration> {
    let assumed = rounded(scenario.failover());
    let mut probes = Probes {
        base: Draft::new(scenario),
        run,
        has_chains: scenario.swarm_shape.chains.is_some(),
        scenario,
        wait: WAIT.max(assumed * 2),
        values: Calibration {
            startup: assumed,
            restart: assumed,
            ..Calibration::default()
        },
        notes: Vec::new(),
    };
    if probes.start().is_some() {
        if !probes.is_suite_on_stack() {
            probes.load();
        }
        let has_peers = scenario.cluster.smallest() > 1 && !probes.lacks_peers();
        if has_peers {
            probes.failover();
            if !probes.values.sites.is_empty() {
                probes.catch_up();
            }
        }
        probes.capacity();
        if has_peers {
            probes.lose_follower();
        }
    } else {
        probes.note("no write was acknowledged, so all values are defaults");
        if probes.has_chains && scenario.profile.binary.is_some() {
            probes.find_assertions();
        }
    }
    Noted {
        value: probes.values,
        notes: probes.notes,
    }
}

/// A run that was meant to end with a fault.
struct Ended {
    run: Observed,
    /// False if the run had to do without the fault.
    has_fault: bool,
}

/// Rounds a time up to two significant digits, within the range that a calibration allows.
fn rounded(time: Duration) -> Duration {
    let micros = (time.as_micros() as u64).max(10);
    let unit = 10u64.pow(micros.ilog10() - 1);
    Duration::from_micros(micros.next_multiple_of(unit)).min(*Profile::FAILOVER_RANGE.end())
}

struct Probes<'p, 'r> {
    base: Draft,
    run: &'p mut Runner<'r>,
    has_chains: bool,
    scenario: &'p Scenario,
    wait: Duration,
    values: Calibration,
    notes: Vec<String>,
}

impl Probes<'_, '_> {
    fn note(&mut self, text: impl Into<String>) {
        let text = text.into();
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }

    fn has_commands(&self) -> bool {
        !self.base.0.command_clients().is_empty()
    }

    fn lacks_peers(&self) -> bool {
        self.values.is_stack_without_replicas() && !self.scenario.profile.capabilities.leaders
    }

    /// Such a search aims at the calls between services, and a few more executions would reach no
    /// further file site. The first probe is then enough.
    fn is_suite_on_stack(&self) -> bool {
        self.lacks_peers() && is_suite(&self.base.0, self.values.calls_per_operation)
    }

    fn nodes_of<'n>(&self, roles: impl Iterator<Item = &'n RoleName>) -> Vec<NodeId> {
        let size = self.scenario.cluster.smallest();
        roles
            .flat_map(|role| self.scenario.nodes_of(role, size))
            .collect()
    }

    /// Returns the nodes at the bottom of a stack without peers. These are usually databases, whose
    /// many sites of recovery and shutdown would take the faults away from their callers.
    fn stores(&self) -> Vec<NodeId> {
        let all = &self.values.dependencies;
        let is_store = |role: &&RoleName| all.iter().all(|dependency| dependency.caller != **role);
        let callees = all.iter().map(|dependency| &dependency.callee);
        self.nodes_of(callees.filter(is_store).filter(|_| self.lacks_peers()))
    }

    fn first_writes(&self) -> u64 {
        if self.has_commands() {
            FIRST_COMMANDS
        } else {
            FIRST_WRITES
        }
    }

    fn stop(&self, delay: Duration) -> Stop {
        let silence = Some(self.wait + self.values.startup + delay);
        Stop {
            is_shifted: false,
            silence,
            delay,
            is_checked: false,
        }
    }

    fn run(&mut self, name: &str, draft: &Draft, stop: &Stop) -> Option<Observed> {
        let result = (self.run)(&draft.plan(), stop);
        if let Ok(run) = &result {
            assertions::add(&mut self.values.assertions, &run.reached);
        }
        result
            .map_err(|reason| self.note(format!("the {name} probe was aborted: {reason}")))
            .ok()
    }

    /// Runs `draft` with a last fault. If that is unsupported or aborts the run, runs it without.
    fn run_ending_with(
        &mut self,
        name: &str,
        mut draft: Draft,
        schedule: Schedule,
        fault: Box<dyn Fault>,
        stop: &Stop,
    ) -> Option<Ended> {
        let mut with_fault = draft.clone();
        if with_fault.add(schedule, fault).is_some()
            && let Some(run) = self.run(name, &with_fault, stop)
        {
            return Some(Ended {
                run,
                has_fault: true,
            });
        }
        draft.idle(schedule, Duration::from_millis(1));
        Some(Ended {
            run: self.run(name, &draft, stop)?,
            has_fault: false,
        })
    }

    /// Returns a run whose clients work without pause once the service has started.
    fn busy(&self) -> Draft {
        let mut draft = self.base.with(Think(Span::millis(0, 2)));
        draft.idle(draft::at(AT_ONCE), self.values.startup);
        draft
    }

    fn idle_calls(&self, time: Duration) -> u64 {
        self.values.idle_calls_per_second * time.as_millis() as u64 / 1_000
    }

    /// Measures the startup, light load, an idle period and a power loss of all nodes. Clients are
    /// idle at the power loss, so that their timeouts do not count towards the restart.
    fn start(&mut self) -> Option<()> {
        self.base
            .0
            .workloads
            .iter()
            .flat_map(|workload| workload.asks())
            .find(Op::may_write)?;
        let mut draft = self.base.with(Think(Span::millis(10, 50)));
        let pause = SECOND * 3 / 2;
        draft.idle(
            after_writes("idle", self.first_writes(), AT_ONCE),
            pause + Duration::from_millis(2),
        );
        let schedule = after_writes(LAST, self.first_writes(), pause);
        let state = if self.scenario.swarm_cuts_power() {
            CrashState::Random
        } else {
            CrashState::Killed
        };
        let fault = build::crash(state, &Target::All, Some(INSTANT));
        let stop = Stop {
            silence: Some(self.wait * 2),
            ..Stop::default()
        };
        let Ended { run, has_fault } =
            self.run_ending_with("startup", draft, schedule, fault, &stop)?;

        let first = run.acknowledged(1)?;
        let writes = run.writes.iter().take(self.first_writes() as usize);
        let mut latencies: Vec<Duration> = writes.map(|write| write.end - write.start).collect();
        latencies.dyn_sort();
        self.values.startup = rounded(first);
        self.values.latency = rounded(latencies[latencies.len() / 2]);
        if let Some(at) = run.effect_time("idle") {
            self.values.idle_calls_per_second =
                run.calls_between(at + SECOND / 4, at + SECOND * 5 / 4);
        }
        self.measure_operations(&run, run.acknowledged(latencies.len())?);
        let restart = run
            .effect_time(LAST)
            .zip(run.outage())
            .filter(|_| has_fault);
        let (at, outage) = restart.unwrap_or((Duration::ZERO, first));
        if restart.is_none() {
            self.note("no write after a restart was observed, so `restart` is the startup time");
        }
        self.values.restart = rounded(outage);
        let nodes = u64::from(self.base.0.cluster.smallest());
        self.values.calls_per_restart = run.calls_between(at, at + outage.max(SECOND / 10)) / nodes;
        run.stack.store(&mut self.values);
        if self.is_suite_on_stack() {
            sites::add_load(
                &mut self.values.sites,
                &run,
                run.acknowledged(latencies.len())?,
                0,
            );
        }
        let stores = self.stores();
        sites::add(
            &mut self.values.sites,
            &run,
            SiteCause::Recovery,
            |change| change.in_recovery && !stores.contains(&change.node),
        );
        Some(())
    }

    /// Runs and restarts a service that has no writes to wait for.
    fn find_assertions(&mut self) {
        let mut draft = self.base.clone();
        let half = self.values.startup + SECOND * 5;
        draft.0.duration = half * 2;
        draft.add(draft::at(half), build::kill(&Target::All, INSTANT));
        self.run("assertion", &draft, &self.stop(half));
    }

    /// Measures the cost of the operations up to `end`. The first half may include the startup.
    fn measure_operations(&mut self, run: &Observed, end: Duration) {
        let count = run.successes.partition_point(|at| *at <= end);
        let Some(&start) = run.successes[..count].get(count / 2) else {
            return;
        };
        let calls = run.calls_between(start, end);
        // Load replaces some idle work, such as heartbeats.
        let own = calls
            .saturating_sub(self.idle_calls(end - start))
            .max(calls / 4);
        self.values.calls_per_operation = own.div_ceil(count.div_ceil(2) as u64);
        let share = self.base.0.command_clients().len() as u64 * COMMAND_CALLS;
        self.values.calls_per_operation += share / u64::from(self.base.0.clients().max(1));
    }

    /// Returns the number of writes that cost about [`LOAD_CALLS`].
    fn affordable_writes(&self) -> u64 {
        let cost = self.values.calls_per_operation + self.idle_calls(self.values.latency / CLIENTS);
        LOAD_CALLS
            .checked_div(cost)
            .unwrap_or(0)
            .clamp(self.first_writes() * 3 / 2, 800)
    }

    /// Finds the sites of steady load, of a graceful stop, and of the recovery that follows.
    fn load(&mut self) -> Option<()> {
        let known = self.values.sites.clone();
        let grace = SECOND * 2;
        let stores = self.stores();
        for factor in [1, 4] {
            let mut draft = self.busy();
            let writes = self.affordable_writes() * factor;
            draft.idle(
                after_writes("idle", writes, AT_ONCE),
                grace + self.values.restart,
            );
            let schedule = after_writes(LAST, writes, AT_ONCE);
            let fault = build::stop(&Target::All, grace);
            let stop = self.stop(grace);
            let Ended { run, has_fault } =
                self.run_ending_with("load", draft, schedule, fault, &stop)?;
            let reached = run.acknowledged(writes as usize);
            let end = reached.or(run.acknowledged(run.writes.len()))?;
            self.measure_operations(&run, end);
            let found = &mut self.values.sites;
            found.clone_from(&known);
            sites::add_load(found, &run, reached.unwrap_or(run.end), 0);
            let is_complete = found.len() == known.len() || sites::has_compacted(found);
            sites::add(found, &run, SiteCause::Shutdown, |change| {
                let is_stopping = has_fault && (end..end + grace).contains(&change.at);
                (change.in_recovery || is_stopping) && !stores.contains(&change.node)
            });
            if reached.is_none() {
                let done = run.writes.len();
                self.note(format!(
                    "the load probe ended after {done} of {writes} writes"
                ));
            }
            if is_complete || self.has_commands() || self.lacks_peers() || reached.is_none() {
                break;
            }
        }
        Some(())
    }

    /// Runs light load, during which `target` goes silent.
    fn lose(&mut self, target: &Target) -> Option<Observed> {
        let mut draft = self.base.with(Think(Span::millis(20, 100)));
        draft.idle(draft::at(AT_ONCE), self.values.startup);
        // A long timeout would keep clients waiting for the lost node after the failover.
        let timeout = &mut draft.0.client_options.timeout;
        let short = (self.values.latency * 10).max(SECOND / 5);
        *timeout = short.min(*timeout);
        let schedule = after_writes(LAST, self.first_writes(), AT_ONCE);
        let long = SECOND * 30 * 60;
        let mut faults = [
            build::crash(CrashState::Random, target, None),
            build::pause(target, long),
            build::isolate(target, Direction::Both, long),
        ]
        .into_iter();
        if !faults.any(|fault| draft.add(schedule, fault).is_some()) {
            self.note("`failover` is unknown, because no supported fault silences a node");
            return None;
        }
        self.run("failover", &draft, &self.stop(AT_ONCE))
    }

    /// Returns the replicas of a stack, or else all nodes.
    fn peers(&self) -> Vec<NodeId> {
        if self.values.replicas.is_empty() {
            (1..=self.base.0.cluster.smallest()).map(NodeId).collect()
        } else {
            self.nodes_of(self.values.replicas.iter())
        }
    }

    /// Measures the loss of the leader or, if there is none, of each of the first three peers.
    fn failover(&mut self) -> Option<()> {
        if self.base.0.can_target_leader() {
            let run = self.lose(&Target::LEADER)?;
            self.values.leader = run.leader(&self.base.0);
            if self.values.leader.is_some() {
                if let Some(winner) = &run.winner {
                    self.values.leader_line = Some(winner.phrase.clone());
                    self.note(format!(
                        "faults are aimed at the node that prints `{}`. To let checkers rely on \
                         that too, add `leadership: {{ leader: '{}' }}` to the system file",
                        winner.phrase, winner.pattern
                    ));
                }
                return self.add_failover(&run);
            }
        }
        self.peers().into_iter().take(3).try_for_each(|node| {
            let run = self.lose(&Target::node(node.0))?;
            self.add_failover(&run)
        })
    }

    fn add_failover(&mut self, run: &Observed) -> Option<()> {
        let Some((at, outage)) = run.effect_time(LAST).zip(run.outage()) else {
            self.note(format!(
                "no write succeeded within {} of the loss of a node. If a failover takes longer, \
                 state `failover` in the system file",
                format_duration(self.wait)
            ));
            self.values.failover = None;
            return None;
        };
        self.values.failover = self.values.failover.max(Some(rounded(outage)));
        // A graceful stop may have handed over the leadership.
        self.values.sites.retain(|site| {
            let mut changes = run.changes.iter().filter(|change| change.at > at);
            site.cause != SiteCause::Shutdown
                || !changes
                    .any(|later| later.site.call == site.call && later.site.path == site.path)
        });
        sites::add(&mut self.values.sites, run, SiteCause::Failover, |change| {
            change.at > at
        });
        Some(())
    }

    /// Returns a peer that is not the leader.
    fn follower(&self) -> Option<Target> {
        let leader = self.values.leader;
        if leader.is_some() && self.values.replicas.is_empty() {
            return Some(Target::Chosen(PlannedTarget::Follower(1)));
        }
        let peer = self
            .peers()
            .into_iter()
            .rfind(|peer| Some(*peer) != leader)?;
        Some(Target::node(peer.0))
    }

    /// Measures the silent loss of a follower, since a leader may wait long before it continues without
    /// one. That is the failover if it is the longest outage, and longer than deadlines assume.
    fn lose_follower(&mut self) -> Option<()> {
        let is_measured = self.values.leader.is_none() && self.values.failover.is_some();
        let target = self.follower().filter(|_| !is_measured)?;
        let outage = rounded(self.lose(&target)?.outage()?);
        if outage > self.values.longest_outage().max(DEFAULT_FAILOVER) {
            self.values.failover = Some(outage);
        }
        Some(())
    }

    /// Finds the sites of a follower that returns after the others have rotated their files.
    fn catch_up(&mut self) -> Option<()> {
        let target = self.follower()?;
        let writes =
            self.first_writes() * 2 + sites::cycle(&self.values.sites).unwrap_or(0) * 5 / 4;
        let mut draft = self.busy();
        let pause = self.values.restart + SECOND;
        let leaves = after_writes(LAG, self.first_writes(), AT_ONCE);
        let name = "lagging";
        let kill = draft.add(leaves, build::crash(CrashState::Killed, &target, None))?;
        kill.bind = Some(name.to_string());
        let lagging = Target::bound(name);
        draft.add(
            after_writes(LAST, writes, AT_ONCE),
            build::restart(&lagging),
        )?;
        draft.idle(after_writes("idle", writes, AT_ONCE), pause);
        let silence = Some(self.values.startup + (self.values.longest_outage() + pause) * 2);
        let run = self.run(
            "catch-up",
            &draft,
            &Stop {
                silence,
                ..self.stop(pause)
            },
        )?;
        let node = run.effect(LAG)?.node;
        let at = run.effect_time(LAST)?;
        sites::add(&mut self.values.sites, &run, SiteCause::CatchUp, |change| {
            Some(change.node) == node && change.at >= at
        });
        Some(())
    }
}
