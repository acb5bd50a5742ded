//! Records in the result of a run which of its scenario's requirements it has tested.

use serde::{Deserialize, Serialize};
use squall_history::{
    CheckStage, EffectChange, EffectResult, Entry, EntryKind, Notice, RunStats,
    calls::parse_trigger,
    claims::{CUTS, FAULTS, UNSEEN_RESTARTS_UNTESTED},
};
use squall_judge::NEVER;
use squall_report::{RunResult, RunStatus, UNNOTICED};
use squall_scenario::{
    Evidence, Heal, Plan, PlanIndex, PlannedStart, Requirement, SPARED, Scenario, Step,
};
use std::collections::{BTreeMap, BTreeSet};

const UNOBSERVED: &str = "no operation succeeded after it. Give the clients time after it, or add `liveness` to `checkers`";
const NO_TARGET: &str = "it had no effect. Check its target and its time";
const NO_FILE: &str = "it found no file to damage. Check its `files` and its time";
const SPARED_IN_RUN: &str = "it was skipped, because a command had stopped the faults, its target was \
    exempt, or it would destroy data on more nodes than may fail. `allow_data_loss: true` permits the last";
const NOT_REACHED: &str = "the faults ended before its turn. Lengthen `duration`, or fix the \
    earlier step that did not finish";
const WITHOUT_FAULTS: &str = "it had something to check only while no fault took effect";
const NO_TEST_ACROSS: &str = "no test passed across an unseen restart, so durability was not checked. \
    Make a test reconnect and read back its writes, or vary `after_responses`";

/// The outcomes of the faults and steps of one run, by their ids in its plan.
#[derive(Default, Serialize, Deserialize)]
pub struct FaultOutcomes {
    /// The faults whose effect was followed by an observation of the service.
    tested: BTreeSet<String>,
    /// The faults that took effect after the last success.
    unobserved: BTreeSet<String>,
    /// The faults and steps whose trigger has fired.
    triggered: BTreeSet<String>,
    /// The reason for each fault or step that was due, but has tested nothing.
    shortfalls: BTreeMap<String, String>,
    /// The steps that have missed the event which they require.
    violated: BTreeSet<String>,
    /// The step in or before which the faults have ended.
    unfinished: Option<String>,
}

impl FaultOutcomes {
    /// Reads the outcomes from the `history` of a run, whose statistics are `stats`.
    pub fn of(history: &[Entry], stats: &RunStats) -> FaultOutcomes {
        let mut outcomes = FaultOutcomes::default();
        let is_success = |entry: &Entry| matches!(entry.what, EntryKind::Ok { .. });
        // A run without clients is observed through its output, which lasts to the end.
        let last_success = history.iter().rposition(is_success).unwrap_or(usize::MAX);
        let mut unnoticed = &[][..];
        for (index, entry) in history.iter().enumerate() {
            match &entry.what {
                EntryKind::Node { saw, .. } => {
                    let id = parse_trigger(saw).map(|(id, _)| id.to_string());
                    outcomes.triggered.extend(id);
                }
                EntryKind::Notice(notice) => match &**notice {
                    Notice::Unnoticed { faults } => unnoticed = faults,
                    Notice::Step(check) if matches!(check.stage, CheckStage::Missed(_)) => {
                        outcomes.violated.insert(check.step.clone());
                    }
                    // Its failure is the effect that the step intends.
                    Notice::Step(check) if check.stage == CheckStage::RequestFailed => {
                        outcomes.tested.insert(check.step.clone());
                    }
                    Notice::Unfinished { step } => outcomes.unfinished = Some(step.clone()),
                    _ => {}
                },
                EntryKind::Effect(effect) if stats.faults.contains_key(&effect.fault) => {
                    let id = effect.fault.id.clone();
                    if index < last_success {
                        outcomes.tested.insert(id);
                    } else {
                        outcomes.unobserved.insert(id.clone());
                        outcomes.shortfalls.insert(id, UNOBSERVED.to_string());
                    }
                }
                EntryKind::Effect(effect) if stats.missed.contains(&effect.fault) => {
                    if let Some(reason) = why_ineffective(&effect.change, effect.result) {
                        let id = effect.fault.id.clone();
                        outcomes.shortfalls.insert(id, reason);
                    }
                }
                _ => {}
            }
        }
        for id in undamaged(history) {
            outcomes.tested.remove(id);
            outcomes.unobserved.remove(id);
            let reason = NO_FILE.to_string();
            outcomes.shortfalls.insert(id.to_string(), reason);
        }
        for id in unnoticed {
            outcomes.tested.remove(id);
            outcomes.unobserved.remove(id);
            outcomes
                .shortfalls
                .insert(id.clone(), UNNOTICED.to_string());
        }
        outcomes
    }

    /// Returns the faults that the run with this `result` has tested. A violation is an observation too.
    fn tested_in(&self, result: &RunResult) -> BTreeSet<&str> {
        let is_invalid = result.verdict == RunStatus::Invalid;
        let all = self.tested.iter();
        let all = all.chain(self.unobserved.iter().filter(|_| is_invalid));
        all.map(String::as_str).collect()
    }
}

/// The faults and steps of one run, indexed by their ids.
struct Review<'r> {
    plan: &'r Plan,
    index: PlanIndex<'r>,
    outcomes: &'r FaultOutcomes,
    tested: BTreeSet<&'r str>,
    /// Each step, with its position in the plan.
    steps: BTreeMap<&'r str, (usize, &'r Step)>,
    /// The start of each fault, with the fault's position in the plan.
    starts: BTreeMap<&'r str, (usize, PlannedStart)>,
}

impl<'r> Review<'r> {
    fn new(plan: &'r Plan, outcomes: &'r FaultOutcomes, result: &RunResult) -> Review<'r> {
        let steps = plan.steps().into_iter().enumerate();
        let faults = plan.planned_faults().iter().enumerate();
        Review {
            plan,
            index: plan.index(),
            outcomes,
            tested: outcomes.tested_in(result),
            steps: steps.map(|(at, step)| (&*step.id, (at, step))).collect(),
            starts: faults
                .map(|(at, fault)| (&*fault.id, (at, fault.start)))
                .collect(),
        }
    }

    /// Returns whether the step `id`, which has no fault, was performed.
    fn has_performed(&self, id: &str) -> bool {
        let Some((position, step)) = self.steps.get(id) else {
            return false;
        };
        if step.wait.is_some() {
            return self.outcomes.triggered.contains(id);
        }
        let unfinished = self.outcomes.unfinished.as_deref();
        let unfinished = unfinished.and_then(|id| self.steps.get(id));
        unfinished.is_none_or(|(end, _)| position < end)
    }

    /// Returns the reason why none of these occurrences of a fault or a step has tested anything.
    fn reason(&self, ids: &[&str]) -> String {
        let outcomes = self.outcomes;
        let steps = ids.iter().filter_map(|id| self.steps.get(id));
        let step = steps.min_by_key(|(at, _)| at).map(|(_, step)| step);
        if let Some(reason) = ids.iter().find_map(|id| outcomes.shortfalls.get(*id)) {
            return match step {
                Some(step) if outcomes.unfinished.as_ref() == Some(&step.id) => {
                    format!("{reason}. Lengthen `duration`")
                }
                Some(step) if step.wait.is_some() && !outcomes.triggered.contains(&step.id) => {
                    format!("{reason}. Check its `when`, and the steps before it")
                }
                _ => reason.clone(),
            };
        }
        if ids.iter().any(|id| self.index.has_dropped(id)) {
            return SPARED.to_string();
        }
        let starts = ids.iter().filter_map(|id| self.starts.get(id));
        match starts.min_by_key(|(at, _)| at).map(|(_, start)| start) {
            _ if step.is_some() => NOT_REACHED.to_string(),
            Some(PlannedStart::On(trigger)) => {
                let times = match trigger.count {
                    1 => String::new(),
                    count => format!(" {count} times"),
                };
                format!(
                    "it never fired, because `{}` did not occur{times} before the faults ended. \
                     Check its `when`, or lengthen `duration`",
                    trigger.event.name()
                )
            }
            Some(PlannedStart::At(_)) | None => "it never fired. Check its time".to_string(),
        }
    }
}

/// Returns the faults that have restarted a node to damage a file, but have found none.
fn undamaged(history: &[Entry]) -> BTreeSet<&str> {
    let (mut missed, mut hit) = (BTreeSet::new(), BTreeSet::new());
    for entry in history {
        if let EntryKind::Effect(effect) = &entry.what
            && matches!(effect.change, EffectChange::Damage { .. })
        {
            if effect.result == EffectResult::NoTarget {
                missed.insert(effect.fault.id.as_str());
            } else if effect.took_effect() {
                hit.insert(effect.fault.id.as_str());
            }
        }
    }
    &missed - &hit
}

/// Describes an effect of a fault that has changed nothing, unless it only undoes an earlier one.
fn why_ineffective(change: &EffectChange, result: EffectResult) -> Option<String> {
    Some(match (change, result) {
        (_, EffectResult::Started | EffectResult::Stopped | EffectResult::Applied) => return None,
        // An earlier effect has the reason.
        (_, EffectResult::Abandoned) => return None,
        (EffectChange::Said { text }, _) => text.clone(),
        (
            EffectChange::Admin {
                said: Some(text), ..
            },
            EffectResult::Refused,
        ) => {
            format!("its request ended with: {text}")
        }
        (_, EffectResult::TimedOut) => "its request timed out".to_string(),
        (_, EffectResult::Asked) => "its request got no response".to_string(),
        (_, EffectResult::Spared) => SPARED_IN_RUN.to_string(),
        (_, EffectResult::Armed | EffectResult::NotHit) => {
            "its failpoint was never reached. Add a load that reaches it".to_string()
        }
        (_, EffectResult::NoTarget | EffectResult::Refused) => NO_TARGET.to_string(),
    })
}

/// Returns the reason why a run with a verdict has not tested `requirement`, or `None` if it has.
/// Checks are not decided here, because they settle their own claims.
fn shortfall(requirement: &Requirement, review: &Review<'_>, result: &RunResult) -> Option<String> {
    let ids = review.index.occurrences_of(&requirement.name);
    let is_violated = ids.iter().any(|id| review.outcomes.violated.contains(*id));
    match &requirement.evidence {
        Evidence::Fault { .. } | Evidence::Step if is_violated => None,
        Evidence::Fault {
            is_unseen: true, ..
        } if result.events.contains_key(UNSEEN_RESTARTS_UNTESTED) => {
            Some(NO_TEST_ACROSS.to_string())
        }
        Evidence::Fault { .. } => {
            let is_tested = ids.iter().any(|id| review.tested.contains(id));
            (!is_tested).then(|| review.reason(ids))
        }
        Evidence::Step => {
            let is_tested = ids.iter().any(|id| review.has_performed(id));
            (!is_tested).then(|| review.reason(ids))
        }
        Evidence::Drawn => {
            let ids = review.plan.faults_that_use(&requirement.name);
            let is_tested = ids.iter().any(|id| review.tested.contains(id));
            (!is_tested).then(|| review.reason(&ids))
        }
        Evidence::Event(event) => (!result.events.contains_key(event.name())).then(|| {
            "it never occurred. Check its definition, or add a load or a fault that causes it"
                .into()
        }),
        Evidence::Command(command) => {
            let counts = result.kinds.get(&command.to_string());
            let has_passed = counts.is_some_and(|counts| counts.ok > 0);
            (!has_passed).then(|| "the command never exited with 0. Read its output".to_string())
        }
        Evidence::Param { .. }
        | Evidence::Nodes(_)
        | Evidence::Verdict(_)
        | Evidence::VerdictAfterFault(_) => None,
    }
}

/// Returns whether this is the requirement `never`, in whose place each assertion has a claim.
fn stands_for_assertions(requirement: &Requirement, scenario: &Scenario) -> bool {
    let is_check = matches!(requirement.evidence, Evidence::VerdictAfterFault(_));
    is_check && requirement.name == NEVER && scenario.has_expectations()
}

/// Requires the claim of each assertion that `plan` has. A step that no plan has is a gap itself.
fn require_assertions(result: &mut RunResult, plan: &Plan, lacks_fault: bool) {
    for name in plan.expectations() {
        if result.has_held(&name) && result.is_empty_run() {
            result.note_gap(&name, result.main_reason().to_string());
        } else if result.has_held(&name) && lacks_fault {
            result.note_gap(&name, WITHOUT_FAULTS.to_string());
        }
        result.require_claim(&name, "the run ended before it was decided");
    }
}

/// Adds a claim for each requirement of `scenario`, and the gaps that it accepts, to the `result` of a
/// run of `plan`.
pub fn note_claims(
    result: &mut RunResult,
    scenario: &Scenario,
    plan: &Plan,
    outcomes: &FaultOutcomes,
) {
    let requirements = scenario.requirements();
    let mut accepted = scenario.accepted_gaps();
    if scenario.allows_untested(NEVER) {
        accepted.extend(plan.expectations());
    }
    let accepted_names = BTreeSet::from_iter(&accepted);
    let review = Review::new(plan, outcomes, result);
    let requires_fault = requirements.iter().any(|requirement| {
        let is_fault =
            matches!(requirement.evidence, Evidence::Fault { .. }) || requirement.name == FAULTS;
        is_fault && !accepted_names.contains(&requirement.name)
    });
    let lacks_fault = requires_fault && review.tested.is_empty();
    // A check goes first, so that nothing else with its name can hold its claim.
    let (checks, others): (Vec<_>, Vec<_>) = requirements.iter().partition(|requirement| {
        matches!(
            requirement.evidence,
            Evidence::Verdict(_) | Evidence::VerdictAfterFault(_)
        )
    });
    for requirement in checks.into_iter().chain(others) {
        let name = &requirement.name;
        if stands_for_assertions(requirement, scenario) {
            require_assertions(result, plan, lacks_fault);
            continue;
        }
        let mut reason = String::new();
        match &requirement.evidence {
            // Another run has a better reason, or none has drawn it.
            _ if !review.index.has_drawn(requirement) => result.note_gap(name, String::new()),
            Evidence::VerdictAfterFault(_) if lacks_fault && result.has_held(name) => {
                result.note_gap(name, WITHOUT_FAULTS.to_string());
            }
            Evidence::Verdict(usual) | Evidence::VerdictAfterFault(usual) => {
                reason.clone_from(usual)
            }
            _ if !result.is_decided() => {}
            Evidence::Param { .. } | Evidence::Nodes(_) if lacks_fault => {
                let reason = "no fault took effect in the runs that drew it. Run more seeds";
                result.note_gap(name, reason.to_string());
            }
            _ => match shortfall(requirement, &review, result) {
                Some(reason) => result.note_gap(name, reason),
                None => result.hold_claim(name),
            },
        }
        result.require_claim(name, &reason);
    }
    if scenario.has_obligations() {
        let omissions = scenario.omissions().into_iter();
        omissions.for_each(|omission| result.omit(omission));
        result.require_omissions(scenario.liveness.heal == Heal::Quorum);
    }
    result.accept_gaps(accepted);
}

/// Describes the first requirement that the only run of `scenario` should have tested, but has not.
/// `result` must have its [claims](note_claims).
///
/// One run cannot have every event, value and choice. A swarm's run is only a sample.
pub fn first_gap(result: &RunResult, scenario: &Scenario, plan: &Plan) -> Option<String> {
    if scenario.swarm.is_some() {
        return None;
    }
    let index = plan.index();
    let steps = BTreeSet::from_iter(scenario.steps().into_iter().map(|step| &step.id));
    let is_due = |requirement: &Requirement| match requirement.evidence {
        Evidence::Verdict(_) => requirement.name != CUTS,
        Evidence::VerdictAfterFault(_) => !stands_for_assertions(requirement, scenario),
        Evidence::Fault { .. } | Evidence::Step => {
            let is_choice = steps.contains(&requirement.name);
            !is_choice || index.has_drawn(requirement)
        }
        Evidence::Drawn
        | Evidence::Event(_)
        | Evidence::Command(_)
        | Evidence::Param { .. }
        | Evidence::Nodes(_) => false,
    };
    let (due, others): (Vec<_>, Vec<_>) = scenario.requirements().into_iter().partition(is_due);
    let due = due.iter().map(|requirement| requirement.name.as_str());
    // The run itself may require further claims, such as that of an undecided pair.
    let further = result.required_claims();
    let others = BTreeSet::from_iter(others.iter().map(|other| other.name.as_str()));
    let further = further.filter(|name| !others.contains(name));
    let accepted = BTreeSet::from_iter(scenario.accepted_gaps());
    due.chain(further)
        .filter(|name| !accepted.contains(*name))
        .find_map(|name| result.describe_gap(name))
}
