//! Planning: resolves all random choices of a scenario. Each choice is drawn from a ChaCha random
//! stream that is derived from the seed and a text label.
//!
//! A fault's label is its id. A fault without an id is labelled by its kind, schedule and
//! canonically encoded arguments. A sequence number is added only to tell identical faults apart,
//! so deleting one fault does not change the others. Each argument has its own stream. A scenario
//! that is already a plan is left unchanged.

use crate::{
    aimed, chains, conditions,
    effect::RunSize,
    fault_free,
    faults::{self, FaultKind, PlannedAction},
    language::PlanRng,
    model::{
        Chain, FAULTS_MAX, Growth, Nodes, PlannedFault, PlannedStart, PlannedTrigger, Scenario,
        ScheduledFault, Swarm, SwarmShape, Vary, When, prune_zones,
    },
    swarm_fit,
    target::{PlannedTarget, Target},
    test_schedule,
    values::Span,
    vary,
    workloads::PlannedWorkload,
};
use squall_effect::{
    Party,
    budget::{Budget, Voters},
};
use squall_history::{SeededStream, stream};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// A scenario with all random choices resolved, ready to run. A plan dereferences to [`Scenario`],
/// and is printed in the scenario format.
#[derive(Clone, Debug)]
pub struct Plan {
    written: Scenario,
    nodes: u32,
    world_seed: u64,
    workloads: Vec<Box<dyn PlannedWorkload>>,
    faults: Vec<PlannedFault>,
}

impl std::ops::Deref for Plan {
    type Target = Scenario;

    fn deref(&self) -> &Scenario {
        &self.written
    }
}

impl Plan {
    /// Returns the initial number of nodes.
    pub fn nodes(&self) -> u32 {
        self.nodes
    }

    /// Returns the timing seed, which drives latencies and scheduling.
    pub fn world_seed(&self) -> u64 {
        self.world_seed
    }

    /// Returns the plan's faults.
    pub fn planned_faults(&self) -> &[PlannedFault] {
        &self.faults
    }

    /// Returns the plan's workloads.
    pub fn planned_workloads(&self) -> &[Box<dyn PlannedWorkload>] {
        &self.workloads
    }

    /// Returns a copy of the plan with another timing seed.
    pub fn with_world_seed(&self, world_seed: u64) -> Plan {
        Plan {
            written: Scenario {
                world_seed: Some(world_seed),
                ..self.written.clone()
            },
            world_seed,
            ..self.clone()
        }
    }

    /// Changes one parameter and nothing else.
    ///
    /// # Errors
    /// Fails as [`Scenario::set_param`] does.
    pub fn set_param(&mut self, name: &str, value: &str) -> Result<(), String> {
        self.written.set_param(name, value)
    }

    /// Gives the plan's setup phase, if it has one, another timing seed.
    pub fn with_setup_seed(mut self, seed: u64) -> Plan {
        self.written.setup_seed = self.has_setup_phase().then_some(seed);
        self
    }

    /// Returns the plan of the setup phase, if there is one. It has no faults and no clients, and
    /// the default network and disks.
    pub fn setup_plan(&self) -> Option<Plan> {
        let seed = self
            .has_setup_phase()
            .then(|| self.setup_seed.unwrap_or(0))?;
        let (mut plan, default) = (self.with_world_seed(seed), crate::Cluster::default());
        (plan.faults, plan.workloads) = (vec![], vec![]);
        let written = &mut plan.written;
        (written.faults, written.workloads) = (vec![], vec![]);
        (written.cluster.network, written.cluster.disk) = (default.network, default.disk);
        written.bandwidth = None;
        Some(plan)
    }

    /// Converts the plan into a scenario, which can be edited.
    pub fn into_scenario(self) -> Scenario {
        self.written
    }
}

/// The error returned when a scenario cannot be converted to a plan because it still has random
/// choices. The error lists the parts that depend on a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotAPlan(Vec<String>);

/// The maximum number of parts that the error message lists.
const LISTED_MAX: usize = 4;

impl std::fmt::Display for NotAPlan {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let more = self.0.len().saturating_sub(LISTED_MAX);
        let more = if more > 0 {
            format!(", and {more} more")
        } else {
            String::new()
        };
        write!(
            f,
            "not resolved yet: {}{more}",
            self.0[..self.0.len().min(LISTED_MAX)].join(", ")
        )
    }
}

impl std::error::Error for NotAPlan {}

impl TryFrom<Scenario> for Plan {
    type Error = NotAPlan;

    fn try_from(written: Scenario) -> Result<Plan, NotAPlan> {
        let mut unresolved = Vec::new();
        let nodes = if let [one] = written.cluster.nodes.0[..] {
            Some(one)
        } else {
            None
        };
        if nodes.is_none() {
            unresolved.push("`cluster.nodes`".to_string());
        }
        if written.world_seed.is_none() {
            unresolved.push("`world_seed`".to_string());
        }
        if written.swarm.is_some() {
            unresolved.push("`swarm`".to_string());
        }
        if written.calibration.is_some() {
            unresolved.push("`calibration`".to_string());
        }
        if written.crash_points.is_some() {
            unresolved.push("`crash_points`".to_string());
        }
        let mut faults = Vec::new();
        for (i, fault) in written.faults.iter().enumerate() {
            match (&fault.id, fault.start(), fault.fault.planned()) {
                (Some(id), Some(start), Some(planned)) => {
                    faults.push(PlannedFault {
                        id: id.clone(),
                        bind: fault.bind.clone(),
                        start,
                        fault: planned,
                    });
                }
                (None, ..) => unresolved.push(format!("the id of `faults[{i}]`")),
                (Some(id), None, _) => unresolved.push(format!("the start of the fault `{id}`")),
                (Some(id), Some(_), None) => {
                    unresolved.push(format!("the arguments of the fault `{id}`"))
                }
            }
        }
        let mut workloads = Vec::new();
        for workload in &written.workloads {
            match workload.planned() {
                Some(planned) => workloads.push(planned),
                None => unresolved.push(format!(
                    "the arguments of the workload `{}`",
                    workload.kind()
                )),
            }
        }
        match (nodes, written.world_seed) {
            (Some(nodes), Some(world_seed)) if unresolved.is_empty() => Ok(Plan {
                written,
                nodes,
                world_seed,
                workloads,
                faults,
            }),
            _ => Err(NotAPlan(unresolved)),
        }
    }
}

/// The number of consecutive seeds that share a setup phase, so that their runs can be clones.
const SEEDS_PER_SETUP: u64 = 64;

/// Resolves a scenario's random choices with `seed`. A scenario that is already a plan yields that
/// plan for every seed.
pub fn plan(scenario: &Scenario, seed: u64) -> Plan {
    if scenario.crash_points.is_some() {
        return plan_crash(scenario, seed);
    }
    if let Ok(plan) = Plan::try_from(Scenario {
        bites: None,
        bitten: None,
        ..scenario.clone()
    }) {
        return plan;
    }
    let mut plan = scenario.clone();
    (plan.bites, plan.bitten) = (None, None);
    plan.seed = Some(seed.to_string());
    if plan.has_setup_phase() {
        plan.setup_seed.get_or_insert(seed / SEEDS_PER_SETUP);
    }
    let (turn, seed) = (seed, aimed::mix_seed(scenario, seed));
    let world_seed = plan
        .world_seed
        .unwrap_or_else(|| stream(seed, "world").bits() >> 1);
    plan.world_seed = Some(world_seed);
    let mut nodes = match scenario.cluster.nodes.0[..] {
        [one] => one,
        _ => *stream(seed, "cluster nodes").pick(&scenario.cluster.nodes.0),
    };
    if scenario.swarm.is_some() {
        vary::draw_settings(&mut plan, &mut nodes, seed);
        conditions::draw_wan(&mut plan, seed);
        conditions::draw_slow_disks(&mut plan, seed);
        test_schedule::draw_cpus(&mut plan, seed);
        plan.adapt_deadline(&scenario.cluster);
        plan.repeats_early_faults = !plan.allow_early_faults;
    }
    plan.cluster.nodes = Nodes(vec![nodes]);
    let chain = chains::main_chain(&plan, nodes, turn);
    let chained = chain.map_or(vec![], |chain| chains::draw(&mut plan, chain, nodes, seed));
    // Chains may have drawn the size of values.
    conditions::draw_slow_links(&mut plan, seed);
    let size = RunSize {
        nodes,
        clients: plan.clients(),
        sharded: crate::reachability::is_sharded(&plan),
    };
    let loads = plan.workloads.iter().enumerate();
    let workloads: Vec<Box<dyn PlannedWorkload>> = loads
        .map(|(i, load)| {
            load.plan(&PlanRng::new(
                seed,
                format!("workload {} {}", load.kind(), i + 1),
                size,
            ))
        })
        .collect();
    plan.workloads = workloads.iter().map(|load| load.written()).collect();
    let mut seen: BTreeMap<String, u32> = BTreeMap::new();
    let mut drawn = Vec::new();
    let growth = Growth::of(scenario);
    for fault in &scenario.faults {
        let text = fault.id.clone().unwrap_or_else(|| {
            format!(
                "{} {} {}",
                fault.fault.kind(),
                fault.when.to_text(),
                fault.fault.label()
            )
        });
        let twin = seen.entry(text.clone()).or_default();
        *twin += 1;
        let label = if *twin == 1 {
            text
        } else {
            format!("{text} twin {twin}")
        };
        // Random targets are drawn from the initial nodes, unless the fault needs more than there
        // may be.
        let needs_more = fault.fault.least_nodes() > scenario.cluster.smallest();
        let size = RunSize {
            nodes: nodes
                + if needs_more {
                    growth.added(fault.when.latest())
                } else {
                    0
                },
            ..size
        };
        schedule(&mut drawn, fault, &label, seed, size, plan.duration);
    }
    if let Some(swarm) = &plan.swarm {
        let chained = if chain.is_none_or(|chain| chain == Chain::Random) {
            draw_swarm(&mut drawn, swarm, &plan, seed, size);
            aimed::draw(&plan, seed, nodes, FAULTS_MAX.saturating_sub(drawn.len()))
        } else {
            chained
        };
        let chains_end = schedule_chains(&mut drawn, &chained, &plan, seed, size);
        draw_tail(&mut drawn, &mut plan, seed, size, chains_end);
    }
    let may_lack_causes = plan.swarm.take().is_some_and(|swarm| {
        let shape = &plan.swarm_shape;
        let varies = |setting| swarm.vary.0.contains(&setting);
        shape.aimed.is_some()
            || shape.chains.is_some()
            || shape.short_runs.is_some()
            || shape.fault_free.numerator > 0
            || varies(Vary::Workloads)
            || varies(Vary::Mix)
    });
    plan.swarm_shape = SwarmShape::default();
    plan.calibration = None;
    // Sort by start time, with event-triggered faults first.
    drawn.sort_by_key(|fault| {
        if let PlannedStart::At(at) = fault.start {
            at
        } else {
            Duration::ZERO
        }
    });
    let mut faults = assign_ids(drawn);
    enforce_damage_budget(&mut plan, nodes, &mut faults);
    plan.faults = faults.iter().map(ScheduledFault::from).collect();
    if may_lack_causes {
        remove_orphans(&mut plan, &mut faults);
    }
    prune_zones(&mut plan);
    Plan {
        written: plan,
        nodes,
        world_seed,
        workloads,
        faults,
    }
}

/// Returns the run that all seeds of `crash_points` share up to their crash.
pub(crate) fn shared_run(scenario: &Scenario) -> Scenario {
    let mut shared = scenario.clone();
    (shared.crash_points, shared.crash_list) = (None, None);
    plan(&shared, 0).into_scenario()
}

fn plan_crash(scenario: &Scenario, seed: u64) -> Plan {
    let mut run = shared_run(scenario);
    if let Some(list) = &scenario.crash_list {
        crate::crash::add_faults(&mut run, list, seed);
    }
    let mut planned = plan(&run, 0);
    planned.written.seed = Some(seed.to_string());
    planned
}

/// One planned occurrence of a fault, which may not have an id yet.
struct Occurrence {
    id: Option<String>,
    bind: Option<String>,
    start: PlannedStart,
    fault: Box<dyn PlannedAction>,
}

/// Removes the faults that would destroy durable data on more nodes than may fail. Targets
/// that are only known at run time, such as `leader`, are checked against the same rule during the
/// run.
fn enforce_damage_budget(plan: &mut Scenario, nodes: u32, faults: &mut Vec<PlannedFault>) {
    if plan.allow_data_loss {
        return;
    }
    let (mut damaged, mut dropped) = (Voters::new(), Vec::new());
    faults.retain(|fault| {
        if !fault.fault.destroys() {
            return true;
        }
        let mut with_these = damaged.clone();
        let is_within_budget = fault
            .fault
            .named()
            .into_iter()
            .filter_map(|party| {
                if let Party::Node(id) = party {
                    Some(id)
                } else {
                    None
                }
            })
            .all(|node| {
                let (role, tolerance) = plan.tolerance_of(node, nodes);
                let (voters, damaged) = match &role {
                    Some(role) => (role.clone(), role & &with_these),
                    None => ((1..=u64::from(nodes)).collect(), with_these.clone()),
                };
                let budget = Budget {
                    configurations: [vec![voters]].into(),
                    damaged: &damaged,
                    leaving: &Voters::new(),
                };
                let may = budget.allows_damage(node.0.into(), tolerance);
                with_these.insert(node.0.into());
                may
            });
        match is_within_budget {
            true => damaged = with_these,
            false => dropped.push(format!(
                "{}: it would damage the data of too many nodes",
                fault.id
            )),
        }
        is_within_budget
    });
    plan.dropped.extend(dropped);
}

/// Removes the faults that wait for an event that this plan cannot cause, or that target a name
/// that no fault binds. `faults` and `plan.faults` hold the same faults.
fn remove_orphans(plan: &mut Scenario, faults: &mut Vec<PlannedFault>) {
    loop {
        let events = plan.possible_events();
        let is_bound = |target: &Target| match target {
            Target::Chosen(PlannedTarget::Bound(name)) => {
                faults.iter().any(|other| other.bind.as_ref() == Some(name))
            }
            _ => true,
        };
        let is_orphan = |fault: &ScheduledFault| {
            matches!(fault.when, When::On(trigger) if !events.contains(&trigger.event))
                && fault.when.call_filter().is_none()
                || !faults::targets(&*fault.fault).iter().all(is_bound)
        };
        let Some(orphan) = plan.faults.iter().position(is_orphan) else {
            return;
        };
        plan.faults.remove(orphan);
        faults.remove(orphan);
    }
}

impl When {
    fn to_text(self) -> String {
        match self {
            When::At(at) => format!("at {}", Span::fixed(at).to_text()),
            When::Between(span) => format!("between {}", span.to_text()),
            When::Every {
                gap,
                repeat,
                within,
            } => {
                let within = within.map_or(String::new(), |w| format!(" within {}", w.to_text()));
                format!("every {} repeat {repeat:?}{within}", gap.to_text())
            }
            When::On(t) => format!(
                "when {} {} {} {}",
                t.event.name(),
                t.count,
                t.after.to_text(),
                t.repeat
            ),
        }
    }
}

/// Clamps a start time drawn from `span` so that it is earlier than `end`. The span may include
/// `end`, but no fault may start at `end`.
fn before_end(span: Span, drawn: Duration, end: Duration) -> Duration {
    if drawn < end {
        drawn
    } else {
        span.min.max(end.saturating_sub(Duration::from_micros(1)))
    }
}

/// Appends the planned occurrences of one scheduled fault. Each occurrence has its own random
/// stream.
fn schedule(
    into: &mut Vec<Occurrence>,
    fault: &ScheduledFault,
    label: &str,
    seed: u64,
    size: RunSize,
    duration: Duration,
) {
    let arguments = PlanRng::new(seed, format!("fault {label}"), size);
    let mut rng = arguments.at("at").stream();
    let mut once = |start| {
        into.push(Occurrence {
            id: fault.id.clone(),
            bind: fault.bind.clone(),
            start,
            fault: fault.fault.plan(&arguments),
        });
    };
    match fault.when {
        When::At(at) => once(PlannedStart::At(at)),
        When::Between(span) => {
            let at = before_end(span, span.draw(&mut rng), duration);
            once(PlannedStart::At(at));
        }
        When::On(trigger) => {
            let after = trigger.after.draw(&mut rng);
            let after = before_end(trigger.after, after, duration);
            once(PlannedStart::On(PlannedTrigger {
                event: trigger.event,
                count: trigger.count,
                after,
                repeat: trigger.repeat,
                within: trigger.within,
            }));
        }
        When::Every {
            gap,
            repeat,
            within,
        } => {
            let (from, until) =
                within.map_or((Duration::ZERO, duration), |w| (w.min, w.max.min(duration)));
            let times = stream(seed, &format!("times of {label}"));
            let make = |ordinal: u32| {
                fault.fault.plan(&PlanRng::new(
                    seed,
                    format!("fault {label} #{ordinal}"),
                    size,
                ))
            };
            schedule_repeatedly(
                into,
                (fault.id.as_deref(), fault.bind.as_deref()),
                times,
                gap,
                repeat.unwrap_or(u32::MAX),
                (from, until),
                make,
            );
        }
    }
}

/// Appends up to `repeat` occurrences of a fault between `from` and `until`. `make` plans one
/// occurrence, given its sequence number.
fn schedule_repeatedly(
    into: &mut Vec<Occurrence>,
    (id, bind): (Option<&str>, Option<&str>),
    mut times: SeededStream,
    gap: Span,
    repeat: u32,
    (from, until): (Duration, Duration),
    make: impl Fn(u32) -> Box<dyn PlannedAction>,
) {
    let mut at = from + gap.draw(&mut times);
    for ordinal in 1..=repeat {
        if at >= until || into.len() >= FAULTS_MAX {
            break;
        }
        let fault = make(ordinal);
        // Delay the next occurrence if it would overlap this one.
        let next = at
            + gap
                .draw(&mut times)
                .max(fault.max_duration() + Duration::from_millis(1));
        into.push(Occurrence {
            id: id.map(|id| format!("{id}-{ordinal}")),
            bind: bind.map(str::to_string),
            start: PlannedStart::At(at),
            fault,
        });
        at = next;
    }
}

/// Appends the random faults of a swarm, as in swarm testing (Groce et al. 2012). Each seed uses
/// only a few fault kinds, so that other faults cannot hide the bugs that these kinds trigger. Each
/// chosen kind gets its own rate.
fn draw_swarm(
    into: &mut Vec<Occurrence>,
    swarm: &Swarm,
    scenario: &Scenario,
    seed: u64,
    size: RunSize,
) {
    let duration = scenario.duration;
    let pick = |label: &str, mut kinds: Vec<&'static FaultKind>, (least, most): (u32, u32)| {
        let mut rng = stream(seed, label);
        kinds.retain(|kind| scenario.why_not_drawn(kind).is_none());
        if size.nodes == 1 || size.clients == 0 {
            let probe = PlanRng::new(0, String::new(), size);
            kinds.retain(|kind| swarm_fit::draw(kind, scenario, &probe).is_some());
        }
        rng.shuffle(&mut kinds);
        kinds.truncate(rng.in_range(u64::from(least)..=u64::from(most)) as usize);
        kinds
    };
    let mut kinds = pick("swarm", swarm.candidates(), (swarm.pick.0, swarm.pick.1));
    kinds.extend(pick("swarm also", swarm.additions(), (0, 2)));
    if let Some(index) = kinds
        .iter()
        .position(|kind| kind.requires(faults::Requirement::MachineCode))
        && let Some(fault) = test_schedule::draw_preemption(scenario, seed)
    {
        kinds.remove(index);
        into.push(Occurrence {
            id: None,
            bind: None,
            start: PlannedStart::At(Duration::ZERO),
            fault: fault.plan(&PlanRng::new(seed, "test preempt".to_string(), size)),
        });
    }
    let first = into.len();
    for kind in kinds {
        let mut times = stream(seed, &format!("swarm times of {}", kind.name));
        // Mean gaps of 0.3 s to 9.6 s: each doubling is as likely as the next.
        let mean = Duration::from_millis(300 << times.below(6));
        let mean = scenario.stretch(mean, duration / 4);
        let gap = Span {
            min: mean / 3,
            max: mean * 5 / 3,
        };
        let repeat = if kind.aim.is_costly && scenario.swarm_shape.aimed.is_some() {
            2
        } else {
            u32::MAX
        };
        let make = |ordinal: u32| {
            let arguments = PlanRng::new(seed, format!("swarm {} #{ordinal}", kind.name), size);
            swarm_fit::draw(kind, scenario, &arguments)
                .unwrap_or_else(|| {
                    panic!(
                        "no random `{}` fault fits a cluster of {} nodes",
                        kind.name, size.nodes
                    )
                })
                .plan(&arguments)
        };
        schedule_repeatedly(
            into,
            (None, None),
            times,
            gap,
            repeat,
            (Duration::ZERO, duration),
            make,
        );
    }
    let drawn = into.split_off(first);
    let periods: Vec<Option<Span>> = drawn
        .iter()
        .map(|it| fault_free::disrupted_period(it.start, &*it.fault, duration))
        .collect();
    let keep = fault_free::select(&periods, scenario.swarm_shape.fault_free, duration, seed);
    into.extend(
        drawn
            .into_iter()
            .zip(keep)
            .filter_map(|(it, keep)| keep.then_some(it)),
    );
}

/// Appends the faults of chains, and returns the latest time at which one of them can end.
fn schedule_chains(
    into: &mut Vec<Occurrence>,
    faults: &[ScheduledFault],
    plan: &Scenario,
    seed: u64,
    size: RunSize,
) -> Duration {
    let mut end = Duration::ZERO;
    let limit = FAULTS_MAX.saturating_sub(into.len());
    for (i, fault) in faults.iter().take(limit).enumerate() {
        let label = format!("swarm aimed #{i}");
        schedule(into, fault, &label, seed, size, plan.duration);
        let length = into
            .last()
            .map_or(Duration::ZERO, |it| it.fault.max_duration());
        let start = fault.when.latest().unwrap_or(plan.duration);
        end = end.max(start.min(plan.duration) + length);
    }
    end
}

/// Appends the faults for the end of the run, if `swarm.conditions` gives this seed a final idle
/// period or a final long-lasting fault.
fn draw_tail(
    into: &mut Vec<Occurrence>,
    plan: &mut Scenario,
    seed: u64,
    size: RunSize,
    chains_end: Duration,
) {
    let ends = into.iter().filter_map(|it| {
        if let PlannedStart::At(at) = it.start {
            Some(at + it.fault.max_duration())
        } else {
            None
        }
    });
    let tail = conditions::draw_tail(plan, seed, size.nodes, ends.fold(chains_end, Duration::max));
    for (at, fault) in tail.into_iter().take(FAULTS_MAX.saturating_sub(into.len())) {
        let fault = fault.plan(&PlanRng::new(
            seed,
            format!("swarm tail {}", fault.kind()),
            size,
        ));
        into.push(Occurrence {
            id: None,
            bind: None,
            start: PlannedStart::At(at),
            fault,
        });
    }
}

/// Makes the faults' ids unique. A fault without an id gets one made of its kind and a sequence
/// number.
fn assign_ids(drawn: Vec<Occurrence>) -> Vec<PlannedFault> {
    let taken: BTreeSet<String> = drawn.iter().filter_map(|f| f.id.clone()).collect();
    let mut counts: BTreeMap<&'static str, u32> = BTreeMap::new();
    // Ids can collide: the first occurrence of `a` is `a-1`, which another fault may have as its
    // explicit id.
    let mut used = BTreeSet::new();
    let own: Vec<Option<String>> = drawn
        .iter()
        .map(|fault| {
            let mut id = fault.id.clone()?;
            while !used.insert(id.clone()) {
                id.push_str("-again");
            }
            Some(id)
        })
        .collect();
    let mut fresh = |kind: &'static str| {
        let count = counts.entry(kind).or_default();
        loop {
            *count += 1;
            let id = format!("{kind}-{count}");
            if !taken.contains(&id) {
                return id;
            }
        }
    };
    let name = |(
        Occurrence {
            bind, start, fault, ..
        },
        id,
    ): (Occurrence, Option<String>)| {
        let id = id.unwrap_or_else(|| fresh(fault.kind()));
        PlannedFault {
            id,
            bind,
            start,
            fault,
        }
    };
    drawn.into_iter().zip(own).map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::parse;

    const SCENARIO: &str = "
format: 1
name: mix
cluster: { nodes: [3, 5] }
workloads: [ notes: { clients: 2 } ]
duration: 20s
faults:
  - every: 2s..4s
    partition: { isolate: one, for: 1s..2s }
  - id: crash
    every: 3s..5s
    kill: { target: minority, restart_after: 1s }
  - between: 7s..9s
    as: slept
    pause: { target: leader, for: 1s }
  - at: 8s
    kill: { target: { as: slept } }
";

    fn read(text: &str) -> Result<Plan, NotAPlan> {
        Plan::try_from(parse("plan", text).unwrap_or_else(|e| panic!("{}", e.all[0].message)))
    }

    fn printed(scenario: &Scenario) -> String {
        scenario.to_yaml_text()
    }

    #[test]
    fn planning_is_idempotent() {
        let scenario = parse("mix", SCENARIO).unwrap();
        assert!(Plan::try_from(scenario.clone()).is_err());
        for seed in 0..20 {
            let planned = plan(&scenario, seed);
            let text = printed(&planned);
            let back = read(&text).unwrap_or_else(|e| panic!("{e}\n{text}"));
            let faults = |plan: &Plan| format!("{:?}", plan.planned_faults());
            assert_eq!(
                (back.nodes(), back.world_seed(), faults(&back)),
                (planned.nodes(), planned.world_seed(), faults(&planned))
            );
            assert_eq!(printed(&back), text);
            assert_eq!(
                printed(&plan(&back, 999)),
                text,
                "planning a plan is the identity"
            );
        }
        assert_ne!(printed(&plan(&scenario, 1)), printed(&plan(&scenario, 2)));
    }

    #[test]
    fn removing_a_fault_leaves_the_others_unchanged() {
        let whole = plan(&parse("mix", SCENARIO).unwrap(), 5);
        let mut reduced = parse("mix", SCENARIO).unwrap();
        reduced.faults.remove(0);
        let reduced = plan(&reduced, 5);
        let others = |p: &Plan| -> Vec<String> {
            let kept = p
                .planned_faults()
                .iter()
                .filter(|f| f.fault.kind() != "partition");
            kept.map(|f| format!("{} {:?} {:?}", f.id, f.start, f.fault))
                .collect()
        };
        assert_eq!(others(&whole), others(&reduced));
        assert_eq!(reduced.world_seed, whole.world_seed);
    }

    #[test]
    fn scenario_with_a_random_choice_is_not_a_plan() {
        let text = printed(&plan(&parse("mix", SCENARIO).unwrap(), 5));
        assert!(read(&text).is_ok());
        let seed = &text[text.find(", seed: ").unwrap()..];
        let seed = &seed[..seed.find(" }").unwrap()];
        let isolated = &text[text.find("isolate: n").unwrap()..][.."isolate: n1".len()];
        for (from, to, expect) in [
            (
                isolated,
                "isolate: one",
                "not resolved yet: the arguments of the fault `partition-1`",
            ),
            (
                ", for: ",
                ", for: 0s..",
                "not resolved yet: the arguments of the fault `partition-1`",
            ),
            (
                seed,
                "",
                "not resolved yet: the arguments of the workload `notes`",
            ),
            ("world_seed: ", "#", "not resolved yet: `world_seed`"),
            (
                "id: partition-1\n    at: ",
                "id: partition-1\n    between: 0s..",
                "not resolved yet: the start of the fault `partition-1`",
            ),
            (
                "id: partition-1\n    at",
                "at",
                "not resolved yet: the id of `faults[0]`",
            ),
        ] {
            let edited = text.replacen(from, to, 1);
            assert_ne!(edited, text, "{from} is missing from:\n{text}");
            assert_eq!(read(&edited).unwrap_err().to_string(), expect);
        }
    }

    #[test]
    fn a_fault_never_overlaps_itself() {
        let scenario = parse("x", &SCENARIO.replace("every: 2s..4s", "every: 100ms")).unwrap();
        let planned = plan(&scenario, 3);
        let faults = planned.planned_faults();
        let partitions: Vec<_> = faults
            .iter()
            .filter(|f| f.fault.kind() == "partition")
            .collect();
        assert!(partitions.len() > 5);
        let at = |f: &PlannedFault| {
            if let PlannedStart::At(at) = f.start {
                at
            } else {
                panic!("{f:?}")
            }
        };
        assert!(
            partitions
                .windows(2)
                .all(|w| at(w[0]) + w[0].fault.max_duration() < at(w[1]))
        );
    }

    /// A plan can be much larger than its scenario, and must still fit the parser's limits.
    #[test]
    fn the_longest_plan_can_be_read_back() {
        read_back_a_long_plan(50);
    }

    #[test]
    #[ignore = "exhaustive; CI runs it"]
    fn full_the_longest_plan_can_be_read_back() {
        read_back_a_long_plan(999);
    }

    fn read_back_a_long_plan(seconds: usize) {
        let head =
            SCENARIO[..SCENARIO.find("duration:").unwrap()].replace("nodes: [3, 5]", "nodes: 9");
        let text = head
            + &format!("duration: {seconds}s")
            + "\nfaults:\n  - every: 100ms\n    partition: { shape: majorities-ring, for: 99ms }\n";
        let planned = plan(&parse("x", &text).unwrap_or_else(|e| panic!("{e}")), 1);
        assert!(planned.faults.len() > 9 * seconds + 9);
        let text = planned.to_yaml_text();
        assert!(read(&text).is_ok());
        let too_many = SCENARIO.replace("every: 2s..4s", "every: 1ms");
        let error = parse("x", &too_many).unwrap_err().to_string();
        assert!(
            error.contains("can fire 20000 times, but a plan can have at most 10000"),
            "{error}"
        );
    }

    #[test]
    fn a_swarm_uses_every_kind_over_many_seeds_and_few_in_each() {
        let text = SCENARIO[..SCENARIO.find("faults:").unwrap()]
            .replace("nodes:", "shards: 2, nodes:")
            + "swarm: { pick: 1..3, also: [http2] }\n";
        let scenario = parse("swarm", &text).unwrap();
        let reduced = parse("less", &text.replace(", also: [http2]", "")).unwrap();
        let mut all = BTreeSet::new();
        for seed in 0..200 {
            let planned = plan(&scenario, seed);
            let text = printed(&planned);
            let back = read(&text).unwrap_or_else(|e| panic!("{e}\n{text}"));
            assert!(printed(&back) == text, "{text}");
            let kinds: BTreeSet<&str> = planned.faults.iter().map(|f| f.fault.kind()).collect();
            assert!(kinds.len() <= 3 + 2, "{kinds:?}");
            all.extend(kinds);
            // The extra family does not change the other faults.
            let rest: Vec<&PlannedFault> = planned
                .faults
                .iter()
                .filter(|f| f.fault.family() != crate::faults::Family::Http2)
                .collect();
            let alone = plan(&reduced, seed).faults;
            assert_eq!(
                format!("{rest:?}"),
                format!("{:?}", alone.iter().collect::<Vec<_>>())
            );
        }
        assert!(all.insert("action"), "only a system file has actions");
        assert!(all.insert("preempt"), "a swarm must name it");
        assert_eq!(all.len(), crate::faults::REGISTRY.len(), "{all:?}");
    }

    #[test]
    fn a_range_that_ends_with_the_faults_is_due_before_their_end() {
        for (due, expect) in [
            ("between: 9999999us..10s", "at: 9999.999ms"),
            (
                "when: { event: leader-changed, after: 9999999us..10s }",
                "after: 9999.999ms",
            ),
        ] {
            let head = &SCENARIO[..SCENARIO.find("faults:").unwrap()];
            let text = format!("{head}faults:\n  - {due}\n    kill: {{ target: one }}\n")
                .replace("duration: 20s", "duration: 10s");
            for seed in 0..5 {
                let printed = printed(&plan(
                    &parse("x", &text).unwrap_or_else(|e| panic!("{e}")),
                    seed,
                ));
                assert!(
                    printed.contains(expect) && read(&printed).is_ok(),
                    "{printed}"
                );
            }
        }
    }

    #[test]
    fn repeat_bounds_every_and_a_trigger_keeps_it() {
        let text = SCENARIO
            .replace("every: 2s..4s", "every: 1s\n    repeat: 2")
            .replace(
                "between: 7s..9s\n",
                "when: { event: leader-changed, count: 2, after: 1s..2s }\n    repeat: 3\n",
            );
        let planned = plan(&parse("x", &text).unwrap_or_else(|e| panic!("{e}")), 1);
        assert_eq!(
            planned
                .faults
                .iter()
                .filter(|f| f.fault.kind() == "partition")
                .count(),
            2
        );
        let printed = printed(&planned);
        assert!(
            printed.contains("when: { event: leader-changed, count: 2, after: 1"),
            "{printed}"
        );
        assert!(printed.contains("repeat: 3"), "{printed}");
        assert!(read(&printed).is_ok());
    }
}
