//! Lists every goal of a sweep, and decides the consequence of missing each one.

mod claims;

use super::GoalKind;
use crate::{
    RunStatus, SelectedScenario, Sweep,
    plain::{count, flat},
    result::RunResult,
    tally::ScenarioTally,
    thresholds::{
        EMPTY_RUNS_PER_TESTED, RUNS_PER_MISSED_FAULT, SEEDS_FOR_SOMETIMES,
        SWARM_RUNS_FOR_SOMETIMES, SWARM_RUNS_PER_KIND, UNSUCCESSFUL_OPS_MIN,
    },
};
use squall_collections::DynSort;
use squall_history::FaultRef;
use squall_history::assertions::Facts;
use squall_judge::{FAULTS_UNNOTICED, NEVER_RESPONDED};

/// The status of one goal after the runs of a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// The goal was reached, or it is optional.
    Fine,
    /// Reports have a warning.
    Warning,
    /// Reports list a gap, which does not fail the sweep.
    Advisory,
    /// There are too few runs to require the goal.
    Pending,
    /// Chance can explain that a swarm missed the goal.
    ByChance,
    /// The gap fails a sweep with `--strict`.
    Gap,
    /// No run tested what the scenario requires, which fails any sweep.
    Untested,
    /// The scenario accepts the gap.
    Accepted,
}

/// The reason why a goal about a message was missed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortfall {
    Failed,
    NeverSent,
    NeverTrue,
    NeverReached,
}

impl Shortfall {
    pub(crate) fn of(facts: Facts) -> Option<Shortfall> {
        match facts {
            Facts::AWAITED => Some(Shortfall::NeverSent),
            _ if facts.has(Facts::FAILED) => Some(Shortfall::Failed),
            _ if facts.has(Facts::REACHED) || !facts.has(Facts::REQUIRED) => None,
            _ if facts.has(Facts::EVALUATED) => Some(Shortfall::NeverTrue),
            _ => Some(Shortfall::NeverReached),
        }
    }
}

/// One goal of a sweep.
pub(crate) struct Assessment<'s> {
    /// The scenario, which is empty for an assertion: one message is one goal in all scenarios.
    pub(crate) scenario: &'s str,
    pub(crate) goal: GoalKind,
    pub(crate) name: &'s str,
    /// The number of times that all runs reached the goal.
    pub(crate) count: u64,
    pub(crate) standing: Standing,
    /// The description of a miss, unless reports describe it together with others.
    pub(crate) message: String,
}

impl Assessment<'_> {
    /// Returns whether a sweep with `--strict` fails because of this goal.
    pub(crate) fn fails_strict(&self) -> bool {
        matches!(self.standing, Standing::Gap | Standing::Untested)
    }

    /// Returns whether this is the operation that runs a command. The command is a goal of its own.
    pub(crate) fn is_command_operation(&self) -> bool {
        self.goal == GoalKind::Operation && self.name.starts_with("run ")
    }

    fn missed(&mut self, standing: Standing, message: String) {
        (self.standing, self.message) = (standing, message);
    }
}

/// Assesses the goals of one scenario.
struct Assessor<'s, 'l> {
    sweep: &'s Sweep,
    selected: &'s SelectedScenario,
    tally: &'s ScenarioTally,
    runs: usize,
    list: &'l mut Vec<Assessment<'s>>,
}

fn push<'s, 'l>(
    list: &'l mut Vec<Assessment<'s>>,
    (scenario, goal, name): (&'s str, GoalKind, &'s str),
    count: u64,
) -> &'l mut Assessment<'s> {
    list.push_mut(Assessment {
        scenario,
        goal,
        name,
        count,
        standing: Standing::Fine,
        message: String::new(),
    })
}

impl Sweep {
    /// Returns all goals: first those about each scenario as a whole, and then the others by kind.
    pub(crate) fn goals(&self) -> Vec<Assessment<'_>> {
        let mut list = Vec::new();
        for selected in &self.selected {
            let tally = self.tally(&selected.scenario);
            let mut assessor = Assessor {
                sweep: self,
                selected,
                tally,
                runs: tally.len(),
                list: &mut list,
            };
            assessor.evidence();
            assessor.events();
            // A canary stops at its first violation, so it need not reach anything.
            if selected.canary.is_none() {
                assessor.health();
                assessor.crash_points();
                assessor.named_goals();
                assessor.selectors();
                list.extend(self.assess_claims(selected));
            }
        }
        for (scenario, fault) in self.ineffective_faults() {
            let mut unmatched = self.tally(scenario).unmatched.iter();
            let reason = match unmatched.find(|it| is_id_of(it.0, fault)) {
                Some((_, it)) => format!("in one run, {}", flat(&it.example.1)),
                None => "either it had no running target, or its trigger never occurred".into(),
            };
            let message = format!("the fault `{fault}` never had an effect: {reason}");
            push(&mut list, (scenario, GoalKind::FaultEffect, fault), 0)
                .missed(Standing::Advisory, message);
        }
        for (message, property) in &self.assertions.properties {
            let count = property.0.has(Facts::REACHED).into();
            push(&mut list, ("", GoalKind::Assertion, message), count).standing =
                match Shortfall::of(property.0) {
                    None | Some(Shortfall::Failed) => Standing::Fine,
                    Some(_) if self.is_whole(self.runs()) => Standing::Gap,
                    Some(_) => Standing::Pending,
                };
        }
        for it in list.iter_mut().filter(|it| it.standing != Standing::Fine) {
            if self.tally(it.scenario).account.accepted.contains(it.name) {
                it.standing = Standing::Accepted;
            }
        }
        list.dyn_sort_by_key(|it| it.goal.max(GoalKind::NoticedFault));
        list
    }

    /// Returns whether `runs` are enough to require a goal that any shard may reach.
    pub(crate) fn is_whole(&self, runs: usize) -> bool {
        runs >= SEEDS_FOR_SOMETIMES && !self.context.is_shard
    }

    /// Returns the scenario and the name of each goal of this kind that has one of `standings`.
    fn missed(&self, goal: GoalKind, standings: &[Standing]) -> Vec<(&str, &str)> {
        let all = self.goals().into_iter();
        all.filter(|it| it.goal == goal && standings.contains(&it.standing))
            .map(|it| (it.scenario, it.name))
            .collect()
    }

    /// Returns whether the sweep has no coverage gap. A gap is a `sometimes` event that never
    /// occurred, a fault that never fired, a kind of operation that never succeeded, a checker
    /// that never reached a verdict, an assertion that was never reached or never true, or a
    /// scenario that tested almost nothing. Gaps in a swarm do not count while chance can explain
    /// them.
    pub fn has_full_coverage(&self) -> bool {
        self.goals().iter().all(|it| it.standing != Standing::Gap)
    }

    /// Returns the events that a scenario lists under `sometimes` but that never occurred, as
    /// (scenario, event). Only scenarios with at least 20 valid, invalid or empty runs are included.
    pub fn missing_events(&self) -> Vec<(&str, &str)> {
        self.missed(GoalKind::Event, &[Standing::Gap, Standing::ByChance])
    }

    /// Returns the faults that never fired in a scenario with at least 20 runs, as (scenario,
    /// fault). Canary scenarios are excluded.
    pub fn unfired_faults(&self) -> Vec<(&str, &str)> {
        self.missed(GoalKind::Fault, &[Standing::Gap, Standing::ByChance])
    }

    /// Returns the kinds of operation that were invoked often but never succeeded, and so were not
    /// tested, as (scenario, kind, number of operations).
    pub fn verbs_without_success(&self) -> Vec<(&str, &str, u64)> {
        let with_count = |(scenario, verb)| {
            let ops = self.tally(scenario).kinds[verb as &str];
            (scenario, verb, ops.fail + ops.info)
        };
        let missed = self.missed(GoalKind::Operation, &[Standing::Gap]);
        missed.into_iter().map(with_count).collect()
    }

    /// Returns the checkers that a scenario names but that never reached `valid` or `invalid`, as
    /// (scenario, checker, number of runs).
    pub fn checkers_without_verdict(&self) -> Vec<(&str, &str, usize)> {
        let missed = self.missed(
            GoalKind::Checker,
            &[Standing::Untested, Standing::Gap, Standing::Advisory],
        );
        let with_runs = |(scenario, checker)| (scenario, checker, self.runs_of(scenario));
        missed.into_iter().map(with_runs).collect()
    }
}

impl<'s> Assessor<'s, '_> {
    fn add(&mut self, goal: GoalKind, name: &'s str, count: u64) -> &mut Assessment<'s> {
        push(self.list, (&self.selected.scenario, goal, name), count)
    }

    /// Returns the kinds of fault that only the scenario's swarm injects, if it has one.
    fn swarm(&self) -> Option<&'s Vec<String>> {
        self.sweep.context.swarms.get(&self.selected.scenario)
    }

    /// Returns whether the runs so far represent the whole scenario.
    fn has_enough_runs(&self) -> bool {
        let is_sample = self.sweep.context.is_shard
            || self.swarm().is_some()
            || (self.runs as u64) < self.selected.seeds;
        self.runs >= SEEDS_FOR_SOMETIMES || !is_sample
    }

    /// Returns whether chance can explain that `fault` never fired.
    fn may_miss(&self, fault: &String) -> bool {
        let is_rare = |kinds: &Vec<String>| self.runs < SWARM_RUNS_PER_KIND * kinds.len();
        self.swarm()
            .is_some_and(|kinds| kinds.contains(fault) && is_rare(kinds))
    }

    /// Assesses whether the runs tested anything. A single run may be empty by chance.
    fn evidence(&mut self) {
        let (sweep, tally, runs) = (self.sweep, self.tally, self.runs);
        let (empty, has_enough) = (tally.empty_runs(), self.has_enough_runs());
        let evidence = self.add(GoalKind::Evidence, "", (runs - empty) as u64);
        let Some(example) = &tally.empty_example else {
            return;
        };
        let tested = if tally.has_faults() {
            tally.runs_with_tested_faults
        } else {
            runs - empty
        };
        let standing = if empty == runs && (has_enough || sweep.enforces_claims()) {
            Standing::Untested
        } else if runs >= SEEDS_FOR_SOMETIMES && empty >= tested.max(1) * EMPTY_RUNS_PER_TESTED {
            Standing::Gap
        } else if example.result.doubt().is_some() {
            // The doubt has a line of its own.
            Standing::Fine
        } else {
            Standing::Warning
        };
        let reason = with_seed(&example.result, example.result.main_reason());
        let runs = count(runs as u64, "run");
        evidence.missed(
            standing,
            format!("{empty} of {runs} tested nothing. {reason}"),
        );
    }

    /// Assesses whether writes succeeded, nodes responded and faults mattered.
    fn health(&mut self) {
        let (tally, runs, has_enough) = (self.tally, self.runs, self.has_enough_runs());
        let (affected, all) = (tally.runs_with_failing_writes, count(runs as u64, "run"));
        let writes = self.add(GoalKind::Writes, "", runs.saturating_sub(affected) as u64);
        if let Some(example) = &tally.writes_example
            && let Some(missed) = example.result.missed_goal(GoalKind::Writes)
            && has_enough
            && affected * 2 > tally.count(RunStatus::Valid)
        {
            let reason = with_seed(&example.result, &missed.detail);
            let message = format!("writes kept failing in {affected} of {all}. {reason}");
            writes.missed(Standing::Gap, message);
        }
        let mute = tally
            .events
            .get(NEVER_RESPONDED.name())
            .map_or(0, |it| it.runs);
        let responses = self.add(GoalKind::Responses, "", (runs as u64).saturating_sub(mute));
        if mute > 0 && mute == runs as u64 && has_enough {
            let message = format!(
                "in {all}, a node accepted connections but never responded. If it is a standby, add a \
                 fault that causes a failover, or give its role `clients: false`"
            );
            responses.missed(Standing::Gap, message);
        }
        let unnoticed = tally.events.get(FAULTS_UNNOTICED.name());
        let noticed = (runs as u64).saturating_sub(unnoticed.map_or(0, |it| it.runs));
        self.add(GoalKind::NoticedFault, "", noticed);
    }

    fn crash_points(&mut self) {
        let sweep = self.sweep;
        let Some((covered, total)) = sweep.covered_crash_points(&self.selected.scenario) else {
            return;
        };
        let points = self.add(GoalKind::CrashPoints, "", covered as u64);
        if total == 0 {
            let message = "no crash point was found, because the probe changed no file";
            points.missed(Standing::Untested, message.into());
        } else if covered < total && !sweep.context.is_shard {
            points.missed(Standing::Gap, "not every crash point was covered".into());
        }
    }

    fn events(&mut self) {
        let tally = self.tally;
        let decided = tally.count(RunStatus::Valid) + tally.count(RunStatus::Invalid);
        let standing = match decided + tally.empty_runs() {
            0 => Standing::Fine,
            1..SEEDS_FOR_SOMETIMES => Standing::Pending,
            _ if self.swarm().is_some() && self.runs < SWARM_RUNS_FOR_SOMETIMES => {
                Standing::ByChance
            }
            _ => Standing::Gap,
        };
        for event in &self.selected.sometimes {
            let assessment = self.add(GoalKind::Event, event, tally.occurrences(event));
            if assessment.count == 0 {
                let mut message =
                    format!("`{event}` is listed under `sometimes` but never happened");
                // The fault that most often waited in vain is the likely reason.
                if let Some((id, it)) = tally.unmatched.iter().min_by_key(|it| !it.1.runs) {
                    let (runs, reason) = (count(it.runs as u64, "run"), flat(&it.example.1));
                    message += &format!(". `{id}` had no effect in {runs}. In one, {reason}");
                }
                assessment.missed(standing, message);
            }
        }
    }

    /// Assesses the scripted faults and the steps that waited in vain for a message or an event.
    fn selectors(&mut self) {
        let (tally, runs) = (self.tally, self.runs);
        if self.swarm().is_some() {
            return;
        }
        // One line is enough, because the first step that waits in vain often causes the others.
        let partial = tally.unmatched.iter().filter(|it| it.1.runs < runs);
        if let Some((id, it)) = partial.min_by_key(|it| !it.1.runs)
            && it.runs * RUNS_PER_MISSED_FAULT >= runs
        {
            let (missed, reason) = (it.runs, flat(&it.example.1));
            let message =
                format!("`{id}` had no effect in {missed} of {runs} runs. In one, {reason}");
            self.add(GoalKind::FaultEffect, id, (runs - missed) as u64)
                .missed(Standing::Warning, message);
        }
        for name in &tally.missed {
            let mut own = tally.unmatched.iter().filter(|it| is_id_of(it.0, name));
            let Some((id, unmatched)) = own.find(|it| it.1.runs == runs) else {
                continue;
            };
            if tally.effects(name) > 0 {
                // Faults without an `id` share the name of their kind. It may also be one repetition.
                let reason = flat(&unmatched.example.1);
                let message = format!("the fault `{id}` never had an effect: in one run, {reason}");
                self.add(GoalKind::FaultEffect, id, 0)
                    .missed(Standing::Advisory, message);
            } else if runs >= SEEDS_FOR_SOMETIMES {
                let message = format!("the fault `{name}` never fired");
                self.add(GoalKind::Fault, name, 0)
                    .missed(Standing::Gap, message);
            }
        }
    }

    /// Assesses each fault, kind of operation and checker, and the goals that the runs list.
    fn named_goals(&mut self) {
        let (tally, runs, is_whole) = (self.tally, self.runs, self.sweep.is_whole(self.runs));
        let has_enough = runs >= SEEDS_FOR_SOMETIMES;
        let faults = self.selected.faults.iter();
        for fault in faults.filter(|it| tally.effects(it) > 0 || !tally.missed.contains(*it)) {
            let standing = if self.may_miss(fault) {
                Standing::ByChance
            } else {
                Standing::Gap
            };
            // A regression reports a required fault itself, and may ignore the others.
            let is_scripted = self.swarm().is_none() && !self.selected.file.1;
            let assessment = self.add(GoalKind::Fault, fault, tally.effects(fault));
            if assessment.count == 0 && has_enough {
                assessment.missed(standing, format!("the fault `{fault}` never fired"));
            } else if assessment.count == 0 && is_scripted && tally.count(RunStatus::Valid) > 0 {
                let message = format!("the fault `{fault}` never fired: check its `when`");
                assessment.missed(Standing::Warning, message);
            }
        }
        for ((goal, name), count) in &tally.reach.goals {
            let assessment = self.add(*goal, name, *count);
            if *count == 0 && *goal == GoalKind::Command && is_whole {
                let message = format!("the command `{name}` never exited with 0");
                assessment.missed(Standing::Gap, message);
            }
        }
        for (verb, ops) in &tally.kinds {
            let attempts = ops.fail + ops.info;
            let assessment = self.add(GoalKind::Operation, verb, ops.ok);
            if ops.ok == 0 && attempts >= UNSUCCESSFUL_OPS_MIN {
                let message = format!("none of {attempts} `{verb}` operations succeeded");
                assessment.missed(Standing::Gap, message);
            }
        }
    }
}

/// Returns whether `id` is the id that a plan gives to a fault with this name.
fn is_id_of(id: &str, name: &str) -> bool {
    id == name || FaultRef::from_planned_id(id).name() == name
}

fn with_seed(example: &RunResult, reason: &str) -> String {
    match example.seed.as_str() {
        "" => format!("In the plan, {}", flat(reason)),
        seed => format!("In seed {seed}, {}", flat(reason)),
    }
}
