//! Planning: resolves all random choices of a scenario. Each choice is drawn from a ChaCha random
//! stream that is derived from the seed and a text label.
//!
//! A fault's label is its id. A fault without an id is labelled by its kind, schedule and
//! canonically encoded arguments. A sequence number is added only to tell identical faults apart,
//! so deleting one fault does not change the others. Each argument has its own stream. A scenario
//! that is already a plan is left unchanged.

mod draft;
pub(crate) mod outline;

pub(crate) use draft::{Draft, Occurrence};

use crate::{
    faults,
    model::{PlannedFault, PlannedStart, Scenario, ScheduledFault, SwarmShape, prune_zones},
    strategy::{REGISTRY, Strategy},
    target::{PlannedTarget, Target},
    workloads::PlannedWorkload,
};
use squall_collections::{Collect, DynSort};
use squall_effect::{
    Party,
    budget::{Budget, Voters},
};
use squall_history::{LossRun, SimTime};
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
    /// Set only in the further runs that conclude a trial. It is never written.
    loss_run: Option<LossRun>,
    /// Set only in the reruns that omit the later faults. It is never written either.
    cut_off: Option<SimTime>,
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

    /// Returns the plan in which a late recovery is not waited for.
    pub fn without_overtime(mut self) -> Plan {
        self.written.overtime = Duration::ZERO;
        self
    }

    /// Returns the changes that an experiment has made to the plan's power losses.
    pub fn what_if(&self) -> &crate::model::WhatIf {
        &self.written.what_if
    }

    /// Returns the plan with these changes to its power losses.
    pub fn with_what_if(mut self, what_if: crate::model::WhatIf) -> Plan {
        self.written.what_if = what_if;
        self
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

    /// Returns the plan of the setup phase, if there is one. It has no faults. Unless the tests run
    /// in it, it also has no workloads, and the default network and disks.
    pub fn setup_plan(&self) -> Option<Plan> {
        let seed = self
            .has_setup_phase()
            .then(|| self.setup_seed.unwrap_or(0))?;
        let mut plan = self.with_world_seed(seed);
        let default = crate::Cluster::default();
        let written = &mut plan.written;
        plan.faults = vec![];
        written.faults = vec![];
        written.steps = vec![];
        if self
            .resend()
            .is_none_or(|resend| resend.takeover().is_none())
        {
            plan.workloads = vec![];
            written.workloads = vec![];
            written.cluster.network = default.network;
            written.cluster.disk = default.disk;
        }
        written.bandwidth = None;
        written.quorum_writes = None;
        written.what_if = Default::default();
        Some(plan)
    }

    /// Returns the plan of a further run that concludes a trial. Its period of faults lasts `duration`.
    pub fn for_loss_run(&self, run: LossRun, duration: Duration) -> Plan {
        let mut plan = self.clone();
        if let LossRun::Control(_) = run {
            plan.faults = vec![];
            plan.written.faults = vec![];
            plan.written.steps = vec![];
        }
        plan.loss_run = Some(run);
        plan.written.duration = duration;
        plan
    }

    /// Returns the plan of a rerun whose faults end at this time of its history, at the latest.
    pub fn cut_off_at(&self, time: Option<SimTime>) -> Plan {
        let mut plan = self.clone();
        plan.cut_off = time;
        plan
    }

    /// Returns the argument of [`Plan::cut_off_at`].
    pub fn cut_off(&self) -> Option<SimTime> {
        self.cut_off
    }

    /// Returns the argument of [`Plan::for_loss_run`], if that created this plan.
    pub fn loss_run(&self) -> Option<&LossRun> {
        self.loss_run.as_ref()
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
        if written.requests.is_some() {
            unresolved.push("`requests`".to_string());
        }
        if !written.has_planned_steps() {
            unresolved.push("`steps`".to_string());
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
                loss_run: None,
                cut_off: None,
            }),
            _ => Err(NotAPlan(unresolved)),
        }
    }
}

/// Resolves a scenario's random choices with `seed`. A scenario that is already a plan yields that
/// plan for every seed.
pub fn plan(scenario: &Scenario, seed: u64) -> Plan {
    plan_with(REGISTRY, scenario, seed)
}

pub(crate) fn plan_with(registry: &[&dyn Strategy], scenario: &Scenario, seed: u64) -> Plan {
    let strategies = || {
        registry
            .iter()
            .filter(|strategy| strategy.applies(scenario))
    };
    let share = |shared: &Scenario| plan_with(registry, shared, 0).into_scenario();
    if let Some(run) = strategies().find_map(|strategy| strategy.branch(scenario, seed, &share)) {
        let mut plan = plan_with(registry, &run, 0);
        plan.written.seed = Some(seed.to_string());
        return plan;
    }
    if let Ok(plan) = Plan::try_from(Scenario {
        bites: None,
        bitten: None,
        ..scenario.clone()
    }) {
        return plan;
    }
    let mixed = strategies().fold(seed, |seed, strategy| strategy.mix_seed(scenario, seed));
    let mut draft = Draft::new(scenario, seed, mixed);
    strategies().for_each(|strategy| strategy.draw_settings(&mut draft));
    let workloads = draft.resolve_written();
    strategies().for_each(|strategy| strategy.draw_faults(&mut draft));
    finish(draft, workloads)
}

/// Orders and names the faults, and removes those that must not or cannot fire.
fn finish(draft: Draft<'_>, workloads: Vec<Box<dyn PlannedWorkload>>) -> Plan {
    let mut plan = draft.plan;
    let mut drawn = draft.faults;
    let nodes = draft.nodes;
    plan.swarm = None;
    plan.swarm_shape = SwarmShape::default();
    plan.calibration = None;
    plan.places = None;
    // Sort by start time, with event-triggered faults first.
    drawn.dyn_sort_by_key(|fault| match fault.start {
        PlannedStart::At(at) => at,
        PlannedStart::On(_) => Duration::ZERO,
    });
    let endings = Vec::from_iter(drawn.iter().map(|occurrence| occurrence.until));
    let mut faults = assign_ids(drawn);
    let endings = faults.iter().zip(endings);
    plan.endings =
        (endings.filter_map(|(planned, until)| Some((planned.id.clone(), until?)))).collect();
    enforce_damage_budget(&mut plan, nodes, &mut faults);
    plan.faults = faults.iter().map(ScheduledFault::from).collect();
    if draft.may_lack_causes {
        remove_orphans(&mut plan, &mut faults);
        plan.tidy_steps();
    }
    prune_zones(&mut plan);
    Plan {
        world_seed: plan.world_seed.expect("a draft has a timing seed"),
        written: plan,
        nodes,
        workloads,
        faults,
        loss_run: None,
        cut_off: None,
    }
}

/// Removes the faults that would destroy durable data on more nodes than may fail. Targets
/// that are only known at run time, such as `leader`, are checked against the same rule during the
/// run.
fn enforce_damage_budget(plan: &mut Scenario, nodes: u32, faults: &mut Vec<PlannedFault>) {
    if plan.allow_data_loss {
        return;
    }
    let mut damaged = Voters::new();
    let mut dropped = Vec::new();
    faults.retain(|fault| {
        if !fault.fault.info().destroys {
            return true;
        }
        let mut with_these = damaged.clone();
        let is_within_budget = fault
            .fault
            .named()
            .into_iter()
            .filter_map(|party| match party {
                Party::Node(id) => Some(id),
                Party::Client(_) => None,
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
        if is_within_budget {
            damaged = with_these
        } else {
            dropped.push(format!(
                "{}: it would damage the data of too many nodes",
                fault.id
            ))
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
            Target::Chosen(PlannedTarget::Bound(name)) => plan.binds(name),
            _ => true,
        };
        let is_orphan = |fault: &ScheduledFault| {
            fault.when.waits_in_vain(&events)
                || !faults::targets(&*fault.fault).iter().all(is_bound)
        };
        let Some(orphan) = plan.faults.iter().position(is_orphan) else {
            return;
        };
        plan.faults.remove(orphan);
        faults.remove(orphan);
    }
}

/// Makes the faults' ids unique. A fault without an id gets one made of its kind and a sequence
/// number.
fn assign_ids(drawn: Vec<Occurrence>) -> Vec<PlannedFault> {
    let taken: BTreeSet<String> = drawn.iter().filter_map(|f| f.id.clone()).collect_set();
    let mut counts = BTreeMap::<&str, u32>::new();
    let mut used = BTreeSet::new();
    let name = |occurrence: Occurrence| {
        let bind = occurrence.bind;
        let start = occurrence.start;
        let fault = occurrence.fault;
        let id = match occurrence.id {
            // Ids can collide: the first occurrence of `a` is `a-1`, which another fault may have
            // as its explicit id.
            Some(mut id) => {
                while !used.insert(id.clone()) {
                    id.push_str("-again");
                }
                id
            }
            None => loop {
                let count = counts.entry(fault.kind()).or_default();
                *count += 1;
                let id = format!("{}-{count}", fault.kind());
                if !taken.contains(&id) {
                    break id;
                }
            },
        };
        PlannedFault {
            id,
            bind,
            start,
            fault,
        }
    };
    drawn.into_iter().map(name).collect()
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
    #[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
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
                .filter(|f| f.fault.info().family != crate::faults::Family::Http2)
                .collect();
            let alone = plan(&reduced, seed).faults;
            assert_eq!(
                format!("{rest:?}"),
                format!("{:?}", alone.iter().collect::<Vec<_>>())
            );
        }
        assert!(all.insert("action"), "only a system file has actions");
        for kind in [
            "preempt",
            "promote",
            "send",
            "message-drop",
            "message-delay",
            "message-hold",
            "message-duplicate",
        ] {
            assert!(all.insert(kind), "a swarm must name {kind}");
        }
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
