//! Takes the exam on a branch of a passing run, before a later event can hide the damage of a fault.
//!
//! A rotation or a snapshot soon replaces a damaged file, and a restart cures a stuck node. A branch is
//! an ordinary plan whose faults end just before that, so it can be saved in place of the run.
//!
//! A run has at most one branch, which is shorter than itself. Only one in [`SHARE`] seeds has one,
//! so branches take about a sixth of a sweep's work.

use super::single::{CheckedRun, run_changed};
use crate::{Error, Systems, lab::change::Change};
use serde::{Deserialize, Serialize};
use squall_history::{
    DiskHealth, EffectChange, Entry, EntryKind, ExamPart, NodeId, Observation, Party, SimTime,
    exam_part_at, format_duration, stream,
};
use squall_judge::{Verdict, VerdictKind};
use squall_run::awaited_steps;
use squall_scenario::{Plan, When, shrink::cut_off};
use std::{
    collections::{BTreeMap, BTreeSet},
    iter::repeat_n,
    time::Duration,
};

/// One in this many seeds has a branch, starting with seed 0. So does a plan without a seed.
const SHARE: u64 = 3;

/// The time for which a node may handle a disk error before its disk is examined.
const AFTER_DISK_ERROR: Duration = Duration::from_millis(200);

/// The time by which the faults end before the one that may cure a node.
const BEFORE_CURE: Duration = Duration::from_millis(1);

/// The point at which a branch leaves its run, and takes the exam.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlyEnd {
    at: Duration,
    /// True if it examines the disks after an error, and false if the memory before a restart.
    is_on_disk: bool,
    /// True if it then restarts the nodes too, because its run has failed there.
    keeps_restarts: bool,
}

impl EarlyEnd {
    /// Returns the plan of the branch, unless the faults of `plan` cannot end there.
    pub fn branch_of(self, plan: &Plan) -> Option<Plan> {
        let is_wanted = |part: ExamPart| part.restarts() == self.is_on_disk || self.keeps_restarts;
        let mut branch = cut_off(plan, self.at)?
            .with_exam(plan.exam())
            .retaining_exam(is_wanted);
        if self.is_on_disk {
            branch = branch.without_error_level();
        }
        let has_faults = !branch.faults.is_empty() || !branch.steps().is_empty();
        (self.at < plan.duration && has_faults && !branch.exam().is_empty()).then_some(branch)
    }
}

impl std::fmt::Display for EarlyEnd {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let hidden = if self.is_on_disk {
            "later writes replace what a disk error has damaged"
        } else {
            "a later restart cures the node"
        };
        let at = format_duration(self.at);
        write!(
            f,
            "the whole plan misses this, because {hidden}. This run ends its faults at {at}"
        )
    }
}

/// Returns the points at which a branch may find what the run has missed. A restart is listed
/// once for each other fault that has ended since its node started, and a disk error once for each node.
fn early_ends(plan: &Plan, history: &[Entry]) -> Vec<EarlyEnd> {
    let mut all = Vec::new();
    let mut exposures = BTreeMap::<NodeId, usize>::new();
    let mut failing = BTreeSet::new();
    let since_start = |t: SimTime| Duration::from_millis(t.since(SimTime(0)).as_millis() as u64);
    for Entry { t, what } in history {
        match what {
            EntryKind::Healed { .. } => break,
            EntryKind::Node {
                node,
                saw: Observation::Disk { disk },
            } => match disk {
                DiskHealth::Failing => _ = failing.insert(*node),
                DiskHealth::Sound if failing.remove(node) => {
                    let end = EarlyEnd {
                        at: since_start(*t) + AFTER_DISK_ERROR,
                        is_on_disk: true,
                        keeps_restarts: false,
                    };
                    all.extend(repeat_n(end, plan.nodes() as usize));
                }
                DiskHealth::Sound | DiskHealth::Damaged => {}
            },
            EntryKind::Effect(effect) if effect.fault.is_heal() => {}
            EntryKind::Effect(effect) if effect.is_start() => {
                let is_stop = matches!(
                    effect.change,
                    EffectChange::Kill
                        | EffectChange::PowerLoss { .. }
                        | EffectChange::Stop { .. }
                        | EffectChange::Wipe
                );
                if is_stop
                    && let [Party::Node(id)] = effect.on[..]
                    && let Some(count) = exposures.remove(&id)
                {
                    // A suspension may have delayed the fault.
                    let mut faults = plan.faults.iter();
                    let own = faults.find(|fault| fault.id.as_ref() == Some(&effect.fault.id));
                    let at = match own.map(|fault| &fault.when) {
                        Some(When::At(at)) => *at,
                        _ => since_start(*t),
                    };
                    let end = EarlyEnd {
                        at: at.saturating_sub(BEFORE_CURE),
                        is_on_disk: false,
                        keeps_restarts: false,
                    };
                    all.extend(repeat_n(end, count));
                }
            }
            EntryKind::Effect(effect) if effect.is_end() => match effect.change {
                EffectChange::Load { .. } => {}
                _ => {
                    (1..=plan.nodes()).for_each(|id| *exposures.entry(NodeId(id)).or_default() += 1)
                }
            },
            _ => {}
        }
    }
    all
}

/// Returns the one branch that `plan` gets, if its run with this `history` has any. It examines the
/// disks only if the run `is_valid`.
fn choose(plan: &Plan, history: &[Entry], is_valid: bool) -> Option<(EarlyEnd, Plan)> {
    let seed = plan.seed.as_ref().and_then(|seed| seed.parse::<u64>().ok());
    // A service may wait for an operator, and a limit may hold only for the whole of its scenario.
    let needs_whole =
        !awaited_steps(plan).is_empty() || plan.available.is_some() || plan.has_expectations();
    if seed.is_some_and(|seed| seed % SHARE != 0) || (needs_whole && !plan.repeats_early_faults()) {
        return None;
    }
    let mut all = early_ends(plan, history);
    all.retain(|end| is_valid || !end.is_on_disk);
    (all.iter_mut()).for_each(|end| end.keeps_restarts = !is_valid);
    stream(plan.world_seed(), "early exam").shuffle(&mut all);
    let mut tried = BTreeSet::new();
    all.retain(|end| tried.insert((end.at, end.is_on_disk)));
    all.into_iter()
        .find_map(|end| Some((end, end.branch_of(plan)?)))
}

/// A branch that has a violation.
pub struct FailedBranch {
    /// The point at which it leaves its run.
    pub end: EarlyEnd,
    /// Its plan.
    pub plan: Plan,
    pub(crate) checked: CheckedRun,
}

/// Runs a branch of `plan`, if its run `checked` is one of binaries, and returns it if it fails.
///
/// The run must be valid until the exam restarts its nodes. A bug that every such restart exposes then
/// hides none in memory. The branch must have the run's violations too, so that none of them is lost.
pub fn examine_early(
    plan: &Plan,
    checked: &CheckedRun,
    systems: &Systems,
) -> Result<Option<FailedBranch>, Error> {
    let (verdict, own) = (checked.report.verdict(), violations(checked));
    let examines_memory = plan.exam().iter().any(|part| !part.restarts());
    let may_hide = own.iter().all(|it| it.is_after_restart && examines_memory);
    if !checked.pack.runs_binaries() || verdict == VerdictKind::Unknown || !may_hide {
        return Ok(None);
    }
    let Some((end, plan)) = choose(plan, &checked.run.history, own.is_empty()) else {
        return Ok(None);
    };
    let checked = run_changed(&plan, &Change::default(), systems)?;
    let found = violations(&checked);
    let is_new = |it: &Violation| own.is_empty() || !it.is_after_restart;
    let has_more = own.iter().all(|it| found.contains(it)) && found.iter().any(is_new);
    Ok(has_more.then_some(FailedBranch { end, plan, checked }))
}

#[derive(PartialEq)]
struct Violation {
    checker: String,
    kind: String,
    /// True if it has shown only after the exam restarted the nodes.
    is_after_restart: bool,
}

fn violations(checked: &CheckedRun) -> Vec<Violation> {
    let all = checked.report.verdicts.iter();
    Vec::from_iter(all.filter_map(|(checker, verdict)| {
        let Verdict::Invalid(witness) = verdict else {
            return None;
        };
        let part = exam_part_at(&checked.run.history, witness.at);
        Some(Violation {
            checker: checker.to_string(),
            kind: witness.kind.to_string(),
            is_after_restart: part.is_some_and(ExamPart::restarts),
        })
    }))
}
