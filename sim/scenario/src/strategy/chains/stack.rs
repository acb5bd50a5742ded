//! The chains for a stack of services, which fail the calls between its roles.
//!
//! The calibration lists a stack's dependencies, so these chains have a finite number of [`StackCase`]s.
//! [`StackCases`] gives most seeds one case each, in a fixed order. Such a run ends without a restart,
//! which would cure a caller that is stuck.
//!
//! Most bugs of a stack are in its calls: a missing timeout, a connection that is never reopened, a
//! step that runs twice. The cases are:
//!
//! * `silent`: a pause that ends in a power loss, so that no connection is closed. Later rounds use
//!   a partition, or only the pause.
//! * `down`: a kill, whose length differs between rounds.
//! * `slow`: some requests arrive two operations late, during a burst on one key.
//! * `lost-reply`: a reset just before the first response to a caller, then before the second, and
//!   so on.
//! * `restarted`: a graceful restart, and then a crash.
//! * For `between-calls`: a kill of the caller just after its first request, then after the second
//!   and the third. Overlapping requests and handshakes can shift that count.
//!
//! Every dependency gets one kind of failure before any gets the next. A role with several nodes
//! first loses one of them, which is its leader if it has one, and then all. `dependency` gets half
//! of the seeds and `between-calls` a quarter, or a third and a sixth if the stack has replicas.

#[cfg(test)]
mod tests;

use super::{
    allowed::allows,
    policy::Shape,
    timeline::{Start, Timeline},
};
use crate::{
    Party, Span, Target,
    faults::build::{
        self, Delay, Direction, Kill, Kind, Links, Partition, Pause, ResetConnections, Stop,
    },
    model::{Chain, Chains, Dependency, RoleName, Scenario, ScenarioFile},
    strategy::Draft,
    strategy::{Strategy, pace::Pace, settings},
    workloads::{Commands, SharedArgument},
};
use squall_history::{
    NodeId,
    calls::{CallFilter, CallPoint, Callers, Period, Side},
};
use std::time::Duration;

/// The number of times that one run kills a caller.
const KILLS: u32 = 3;

/// The number of times that a slow dependency receives requests late.
const LATE_PERIODS: u32 = 16;

/// The time that a service gets to start and reconnect. Clients cannot see that of a worker, so it is
/// not measured.
const RECONNECT: Duration = Duration::from_secs(3);

/// The length of a silence, which exceeds the usual timeouts of a request.
const SILENCE: Duration = Duration::from_secs(4);

/// The lengths of long outages in consecutive rounds, in seconds. They exhaust a caller's retries.
const OUTAGES: [u32; 3] = [35, 12, 70];

/// A way in which a dependency fails.
#[derive(Clone, Copy, PartialEq)]
enum Failure {
    Silent,
    Down,
    Slow,
    LostReply,
    Restarted,
}

struct FailureKind {
    failure: Failure,
    /// The word for it in the name of a case.
    name: &'static str,
    /// The kinds of fault that can cause it.
    causes: &'static [&'static str],
}

/// The failures, in the order of their turns.
const FAILURES: [FailureKind; 5] = [
    FailureKind {
        failure: Failure::Silent,
        name: "silent",
        causes: &[Pause::NAME, Partition::NAME],
    },
    FailureKind {
        failure: Failure::Down,
        name: "down",
        causes: &[Kill::NAME],
    },
    FailureKind {
        failure: Failure::Slow,
        name: "slow",
        causes: &[Delay::NAME],
    },
    FailureKind {
        failure: Failure::LostReply,
        name: "lost-reply",
        causes: &[ResetConnections::NAME],
    },
    FailureKind {
        failure: Failure::Restarted,
        name: "restarted",
        causes: &[Kill::NAME],
    },
];

#[derive(Clone)]
enum Step {
    /// A role fails while its callers stay up.
    Fail(RoleName, Failure),
    /// A caller is killed after each of these requests in a series.
    Kill(Dependency, Vec<u32>),
}

/// One thing that a chain can do in a given stack.
#[derive(Clone)]
struct StackCase {
    /// A name that does not depend on the seed, such as `db silent`.
    name: String,
    step: Step,
}

/// Returns the cases of `chain`. Every role has a turn before any has its second.
fn cases(scenario: &Scenario, chain: Chain) -> Vec<StackCase> {
    let dependencies = scenario.dependencies();
    let mut all = Vec::<StackCase>::new();
    let mut add = |words: &[&str], step| {
        let name = words.join(" ");
        if all.iter().all(|case| case.name != name) {
            all.push(StackCase { name, step });
        }
    };
    if chain == Chain::Dependency {
        for FailureKind {
            failure,
            name,
            causes,
        } in FAILURES
        {
            let is_allowed = causes.iter().any(|kind| allows(scenario, kind));
            for dependency in dependencies.iter().filter(|_| is_allowed) {
                add(
                    &[&dependency.callee.0, name],
                    Step::Fail(dependency.callee.clone(), failure),
                );
            }
        }
    } else if allows(scenario, Kill::NAME) {
        let longest = dependencies
            .iter()
            .map(|dependency| dependency.requests.to_u32())
            .max();
        for first in (1..=longest.unwrap_or(0)).step_by(KILLS as usize) {
            for dependency in dependencies {
                let requests =
                    Vec::from_iter((first..=dependency.requests.to_u32()).take(KILLS as usize));
                if let Some(last) = requests.last() {
                    let range = format!("{first}-{last}");
                    let words = [
                        &dependency.caller.0,
                        "killed at",
                        &dependency.callee.0,
                        &range,
                    ];
                    add(&words, Step::Kill(dependency.clone(), requests));
                }
            }
        }
    }
    all
}

/// Returns the reason why one of this module's chains does not apply, if any.
pub(super) fn why_unfit(scenario: &Scenario, chain: Chain) -> Option<&'static str> {
    if scenario.workloads.is_empty() || scenario.dependencies().is_empty() {
        Some("it needs a workload, and a `calibration` that has `dependencies`")
    } else {
        let reason = "the swarm allows none of its faults, such as `kill`";
        cases(scenario, chain).is_empty().then_some(reason)
    }
}

/// Returns whether the calibration may still find that the system is a stack.
pub(super) fn may_fit_later(scenario: &Scenario) -> bool {
    scenario.awaits_calibration() && scenario.roles(scenario.cluster.smallest()).len() > 1
}

/// The strategy that takes the cases of a stack in turn.
pub(in crate::strategy) struct StackCases;

impl Strategy for StackCases {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && !scenario.dependencies().is_empty()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        let StackTurn { slot, turn } = stack_turn(&stack_slots(&draft.plan), draft.turn);
        let Some(chain) = slot else {
            // The other seeds still take consecutive turns among all chains.
            draft.turn = turn;
            return;
        };
        let all = cases(&draft.plan, chain);
        let round = turn / all.len() as u64;
        let index = turn % all.len() as u64;
        let case = &all[index as usize];
        let pace = draw_load(draft, chain, case);
        let plan = &draft.plan;
        let rng = draft.stream("swarm stack");
        let mut timeline = Timeline::new(plan, pace, draft.nodes, rng);
        timeline.chain = chain.name();
        timeline.work();
        timeline.stack_case(case, round);
        let end = if plan.needs_whole_run() || plan.available.is_some() {
            plan.duration
        } else {
            timeline.now.min(plan.duration)
        };
        let drawn = timeline.finish(end);
        draft.pending = drawn.faults;
        draft.aims = drawn.aims;
        draft.plan.duration = end;
        draft.plan.swarm_shape.chains = None;
        draft.is_focused = true;
        draft.plan.about.clone_from(&case.name);
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        if draft.is_focused && draft.plan.swarm_shape.chains.is_none() {
            let faults = std::mem::take(&mut draft.pending);
            draft.add_sequences(&faults);
        }
    }
}

/// Returns the chains that get consecutive seeds. `None` means the ordinary rotation.
pub(in crate::strategy) fn stack_slots(scenario: &Scenario) -> Vec<Option<Chain>> {
    let fail = Some(Chain::Dependency);
    let kill = Some(Chain::BetweenCalls);
    let mut slots = if scenario.is_stack_without_peers() {
        vec![fail, kill, fail, None]
    } else {
        // The chains that test replication need their share.
        vec![fail, None, kill, None, fail, None]
    };
    let chosen = (scenario.swarm_shape.chains.as_ref()).map_or(vec![], Chains::list);
    let fits = |chain| chosen.contains(&chain) && why_unfit(scenario, chain).is_none();
    slots.retain(|slot| slot.is_none_or(fits));
    slots
}

/// The place of a seed among the slots of a stack.
pub(in crate::strategy) struct StackTurn {
    /// The chain whose case the seed takes, or `None` if the seed is left to all chains.
    pub(in crate::strategy) slot: Option<Chain>,
    /// The number of that slot's earlier turns.
    pub(in crate::strategy) turn: u64,
}

/// Returns the slot and the turn of a seed.
pub(in crate::strategy) fn stack_turn(slots: &[Option<Chain>], seed: u64) -> StackTurn {
    let round = seed / slots.len() as u64;
    let index = (seed % slots.len() as u64) as usize;
    let count = |part: &[Option<Chain>]| part.iter().filter(|slot| **slot == slots[index]).count();
    let earlier = round * count(slots) as u64 + count(&slots[..index]) as u64;
    StackTurn {
        slot: slots[index],
        turn: earlier,
    }
}

/// Draws the open settings. All workloads run, because each may take another path through the stack.
fn draw_load(draft: &mut Draft<'_>, chain: Chain, case: &StackCase) -> Pace {
    let mut rng = draft.stream("swarm stack settings");
    let plan = &mut draft.plan;
    // A request makes many round trips, so the measured latency holds only on the measured hardware.
    for path in ["workloads", "cluster.network.latency", "cluster.disk.sync"] {
        plan.stated.keep(path);
    }
    let kinds = plan.workloads.len() as u32;
    // Late requests matter only if others contend for the same key.
    let is_contended = matches!(case.step, Step::Fail(_, Failure::Slow));
    let clients = if is_contended {
        (12 / kinds).clamp(2, 4)
    } else {
        4_u32.div_ceil(kinds).max(2)
    };
    // Between bursts, a request seldom overlaps another, so a trigger can count its calls.
    let pause = Pace::of(plan, draft.nodes).operation * clients * kinds;
    let think = Span::millis(0, (pause.as_millis() as u64).max(1) * 2);
    let mut arguments = vec![
        SharedArgument::Clients(clients),
        SharedArgument::Think(think),
    ];
    if is_contended {
        arguments.push(SharedArgument::Keys(1));
        plan.stated.keep("workloads.*.mix");
    }
    if !plan.faults.is_empty() || plan.swarm.iter().any(|swarm| !swarm.vary.0.is_empty()) {
        arguments.clear();
    }
    let ScenarioFile { spec, stated, .. } = &mut plan.file;
    for argument in arguments {
        let key = argument.entry().0;
        for workload in &mut spec.workloads {
            let path = |key| ["workloads", workload.kind(), key].join(".");
            let own = path(key);
            let rate = path("rate");
            if Commands::of(&**workload).is_none()
                && !stated.has(&own)
                && !stated.has(&rate)
                && let Some(changed) = argument.apply(&**workload, &spec.service, &spec.profile)
            {
                *workload = changed;
                stated.keep(&own);
            }
        }
    }
    settings::draw_open(draft, &Shape::bare(chain), None, &mut rng)
}

fn target_of(nodes: &[NodeId]) -> Target {
    Target::from_parties(nodes.iter().copied().map(Party::Node).collect())
}

impl Timeline<'_> {
    /// Draws any case of the chain, for a run that mixes it with others.
    pub(super) fn any_stack_case(&mut self, chain: Chain) {
        let case = self.pick(&cases(self.plan, chain));
        let round = self.rng.below(6);
        self.stack_case(&case, round);
    }

    /// Plans a case that has had `round` earlier turns.
    fn stack_case(&mut self, case: &StackCase, round: u64) {
        self.aim(&[&case.name]);
        match &case.step {
            Step::Fail(role, Failure::LostReply) => self.lose_replies(role),
            Step::Fail(role, failure) => {
                for target in self.parts_of(role) {
                    self.fail(&target, *failure, round);
                }
            }
            Step::Kill(dependency, requests) => {
                for request in requests {
                    self.kill_caller(dependency, *request);
                }
            }
        }
    }

    /// Returns the targets for the node of a role that matters most, and then for all of its nodes.
    fn parts_of(&mut self, role: &RoleName) -> Vec<Target> {
        let nodes = self.plan.nodes_of(role, self.nodes);
        let one = match nodes.len() {
            0 => return vec![],
            1 => None,
            _ if self.has_leader(role) => Some(Target::LEADER),
            _ => Some(target_of(&[self.pick(&nodes)])),
        };
        one.into_iter().chain([target_of(&nodes)]).collect()
    }

    fn has_leader(&self, role: &RoleName) -> bool {
        let leader = self
            .plan
            .calibration()
            .and_then(|calibration| calibration.leader);
        leader.is_some_and(|leader| self.plan.nodes_of(role, self.nodes).contains(&leader))
    }

    fn fail(&mut self, target: &Target, failure: Failure, round: u64) {
        self.fill();
        match failure {
            Failure::Silent => self.silence(target, round),
            Failure::Down => {
                let unit = Duration::from_secs(1).max(self.pace.failover / 4);
                let length = unit * OUTAGES[round as usize % OUTAGES.len()];
                let busy = (length / 4).min(self.load_rounds());
                self.add_now(build::kill(target, length));
                self.wait(busy);
                self.rest(length - busy * 2);
                self.wait(busy);
            }
            Failure::Slow => {
                // Only some requests are late, so that whole operations of others overtake them.
                let period = self.pace.operation * 2;

                let length = (period * LATE_PERIODS).min(self.time_for(200));
                let starts = (0..LATE_PERIODS).map(|index| period * index);
                for start in starts.filter(|start| *start < length) {
                    let late = build::delay(
                        target,
                        Direction::To,
                        Links::Peers,
                        Span::fixed(period),
                        period / 4,
                    );
                    self.add(self.here().after(start), late);
                }
                return self.rush(length);
            }
            Failure::Restarted => {
                if self.allows(Stop::NAME) {
                    self.add_now(build::stop(target, RECONNECT));
                    self.wait(RECONNECT);
                    self.reconnect();
                    self.fill();
                }
                let down = self.moment();
                let mut caches = self.plan.caches(self.nodes).into_iter();
                if caches.any(|cache| target.named().contains(&Party::Node(cache))) {
                    self.cut_power(self.here(), target, down)
                } else {
                    self.crash(self.here(), target, down)
                }
                self.wait(down);
            }
            Failure::LostReply => unreachable!("a lost reply has no target"),
        }
        self.reconnect();
    }

    /// Makes the targets stop responding, without closing a connection.
    fn silence(&mut self, target: &Target, round: u64) {
        let length = SILENCE.max(self.pace.failover * 2);
        if !self.allows(Pause::NAME) || (round % 3 == 1 && self.allows(Partition::NAME)) {
            self.isolate(self.here(), target, length);
        } else {
            self.add_now(build::pause(target, length));
            if round % 3 < 2 {
                // The host has acknowledged the requests, so TCP never learns that it has lost them.
                let paused = self.name_targets();
                let down = self.moment();
                self.cut_power(self.here().after(length * 15 / 16), &paused, down);
            }
        }
        self.wait(length);
    }

    /// Loses the response to each request of each caller's series in turn.
    fn lose_replies(&mut self, role: &RoleName) {
        let all = self.plan.dependencies().iter();
        for dependency in all.filter(|dependency| dependency.callee == *role) {
            for request in 1..=dependency.requests.to_u32() {
                if let Some(start) =
                    self.await_send(Side::Before, [role, &dependency.caller], request)
                {
                    let target = Target::SUBJECT;
                    let links = Links::Peers;
                    self.add(start, Box::new(ResetConnections { target, links }));
                }
            }
        }
        self.reconnect();
    }

    /// Kills a caller after it has sent a request, which therefore is the last one to take effect.
    fn kill_caller(&mut self, dependency: &Dependency, request: u32) {
        if let Some(start) = self.await_send(
            Side::After,
            [&dependency.caller, &dependency.callee],
            request,
        ) {
            let down = self.moment();
            self.add(start, build::kill(&Target::SUBJECT, down));
            self.cost += self.pace.restart_cost;
            self.reconnect();
        }
    }

    /// Lets a node of one role send to another role, and returns the trigger for its `count`-th send.
    fn await_send(&mut self, side: Side, roles: [&RoleName; 2], count: u32) -> Option<Start> {
        let [senders, receivers] = roles.map(|role| self.plan.nodes_of(role, self.nodes));
        if senders.is_empty() || receivers.is_empty() {
            return None;
        }
        let mut sends = CallFilter::new(CallPoint::Send(side));
        sends.on = Some(if senders.len() > 1 && self.has_leader(roles[0]) {
            Callers::Leader
        } else {
            Callers::Node(self.pick(&senders))
        });
        sends.to = receivers;
        sends.during = Some(Period::Service);
        // The count must start between two series.
        self.rest(self.pace.operation * 4);
        let length = self.load_rounds();
        let start = self.on(sends.into_event(), length).nth(count);
        self.wait(length);
        Some(start)
    }

    /// Returns the time in which each client makes a few requests.
    fn load_rounds(&self) -> Duration {
        let round = self.pace.think + self.pace.operation;
        if self.pace.is_suite { round } else { round * 3 }
    }

    /// Waits until restarted services have started, and their callers have used them again.
    fn reconnect(&mut self) {
        self.recover();
        self.rest(RECONNECT);
        self.work();
    }
}
