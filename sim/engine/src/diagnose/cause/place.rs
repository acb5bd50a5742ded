//! Finds the place that identifies a bug, and tests whether another failure is at that place.
//!
//! A fault whose need is in doubt never contributes to a place in the program. A bug without such a
//! place is identified by the classes of its faults.

use super::{
    bench::{Bench, under},
    faults::{Reduction, id_of},
    files::surviving,
    jobs::{Observed, Question},
    own_restarts,
    signature::{
        RESTART, all_faults, class, class_of, has_same_faults, replaced, weakened, without,
    },
};
use crate::{lab::series::Halt, violation::Target};
use squall_collections::Collect;
use squall_history::{FileAccess, FileCallRecord, IncidentKind, SimTime, calls::site_pattern};
use squall_report::{Cause, FindingClass, Place, RunFinding, RunResult, Signature};
use squall_scenario::{
    Plan, ScheduledFault,
    faults::need::{DISK_ERROR, FAILED_READ, FAILED_SYNC, FAILED_WRITE, POWER_LOSS, STALL},
};
use std::collections::BTreeSet;

/// The classes of the faults that destroy durable data.
const DAMAGE: [&str; 4] = ["disk-bitflip", "disk-misdirect", "disk-truncate", "wipe"];
/// The number of timings under which a changed plan may fail.
const TIMINGS: u64 = 3;

/// Returns the calls that the faults of `class` can make fail.
fn accesses(class: &str) -> &'static [FileAccess] {
    match class {
        FAILED_READ => &[FileAccess::Read],
        FAILED_WRITE => &[FileAccess::Write],
        FAILED_SYNC => &[FileAccess::Sync],
        DISK_ERROR => &FileAccess::ALL,
        _ => &[],
    }
}

/// Returns whether the faults of `class` can give a bug `place`.
fn leads_to(class: &str, place: &Place) -> bool {
    match place {
        Place::Failed(access, _) => accesses(class).contains(access),
        Place::Lost(_) => class == POWER_LOSS,
        Place::Damage => DAMAGE.contains(&class),
        Place::Race(_) => class == STALL,
        Place::Needs(needed) => names_of(class).any(|name| name == *needed),
        Place::Test(_)
        | Place::Request(_)
        | Place::Sent(_)
        | Place::LocalRead
        | Place::Error
        | Place::Rule
        | Place::General
        | Place::Unknown => false,
    }
}

/// Returns the [classes of places](Place::class) that a fault of `class` serves.
fn names_of(class: &str) -> impl Iterator<Item = &str> {
    let own = if DAMAGE.contains(&class) {
        Place::DAMAGE
    } else {
        class
    };
    let failed = accesses(class)
        .iter()
        .filter_map(|access| Place::Failed(*access, None).class());
    [own].into_iter().chain(failed.map(|name| -> &str { name }))
}

/// Adds the classes of the faults of `plan` that `has_fired` selects by their ids to the violations of `result`.
pub(crate) fn note_fault_classes(
    result: &mut RunResult,
    plan: &Plan,
    has_fired: impl Fn(&str) -> bool,
) {
    if result.violations().next().is_none() {
        return;
    }
    let classes_of = |fault: &ScheduledFault| {
        let weaker = std::iter::successors(fault.fault.weaker(), |weaker| weaker.weaker());
        let needs = [fault.fault.need()]
            .into_iter()
            .chain(weaker.map(|weaker| weaker.need()));
        Vec::from_iter(needs.map(class).flat_map(names_of).map(String::from))
    };
    let fired = plan.faults.iter().filter(|fault| has_fired(id_of(fault)));
    let classes = fired.flat_map(classes_of).collect_set();
    // A checker can have a thousand later violations without a subject.
    let is_named = |finding: &&mut RunFinding| !finding.is_later || finding.subject.is_some();
    for finding in result.findings.iter_mut().filter(is_named) {
        let of_exam = finding
            .exam
            .map(|part| plan.ending_with(Some(part)).exam_faults());
        let all = classes
            .iter()
            .cloned()
            .chain(of_exam.iter().flatten().flat_map(classes_of));
        finding.fault_classes = (finding.class == FindingClass::Violation).then(|| all.collect());
    }
}

fn is_on_disk(class: &str) -> bool {
    [POWER_LOSS, Place::DAMAGE].contains(&class)
        || DAMAGE.contains(&class)
        || !accesses(class).is_empty()
}

/// Returns the place of a failure that has none in the program.
fn by_faults(reduction: &Reduction, failed_calls: &[FileCallRecord]) -> BTreeSet<Place> {
    let named = |class: &str| {
        let call = failed_calls
            .iter()
            .find(|call| accesses(class).contains(&call.access()));
        let name = call
            .and_then(|call| place_of(call).class())
            .or(names_of(class).next())?;
        Place::CLASSES
            .into_iter()
            .find(|known| *known == name)
            .map(Place::Needs)
    };
    // Restarts come with most faults on disks, and no pause can replace that of a single node.
    let on_disk = reduction
        .classes()
        .filter(|class| is_on_disk(class))
        .collect_set();
    let is_alone = |class: &&str| *class == RESTART && reduction.plan.nodes() == 1;
    let others = reduction
        .certain_classes()
        .chain(reduction.classes().filter(is_alone));
    let others = others.filter(|class| *class != RESTART || on_disk.is_empty());
    let mut place = on_disk
        .iter()
        .copied()
        .chain(others)
        .filter_map(named)
        .collect_set();
    if place.is_empty() {
        place.insert(Place::General);
    }
    place
}

/// Returns the place that the violation itself names.
fn own_place(target: &Target) -> Option<Place> {
    let has_only_name =
        [IncidentKind::FailedCommand, IncidentKind::FailedCheck].map(IncidentKind::name);
    if let Some(endpoint) = &target.endpoint {
        return Some(Place::Request(endpoint.clone()));
    }
    if has_only_name.contains(&&*target.violation.kind) {
        target.test.clone().map(Place::Test)
    } else if Place::is_corruption(&target.violation.checker)
        || target.violation.checker == squall_judge::NEVER
    {
        // Neither the state that differs nor the step of an assertion names any code.
        None
    } else {
        target.cause.as_ref().map(|_| Place::Error)
    }
}

/// Returns the place of a failure whose plan has been reduced so far, if no further experiment can
/// change it.
pub(super) fn evident(target: &Target, reduction: &Reduction) -> Option<Place> {
    if Place::is_rule(&target.violation.checker, target.family()) {
        Some(Place::Rule)
    } else {
        own_place(target).filter(|_| !reduction.classes().any(is_on_disk))
    }
}

/// Returns the calls of `plan` that failed before the time `until`. A short transfer comes first,
/// because it leaves the most behind, and then the earliest.
fn failed_calls(
    bench: &mut Bench<'_>,
    plan: &Plan,
    until: Option<SimTime>,
) -> Result<Vec<FileCallRecord>, Halt> {
    if plan.system_file().is_none() {
        return Ok(vec![]);
    }
    let all = bench
        .query(plan, Question::Files)?
        .failed_calls
        .clone()
        .into_iter();
    let (short, failed): (Vec<_>, Vec<_>) = all
        .filter(|call| Some(call.at) <= until)
        .partition(|call| call.transferred.is_some());
    Ok([short, failed].concat())
}

fn place_of(call: &FileCallRecord) -> Place {
    Place::Failed(call.access(), Some(site_pattern(&call.path)))
}

/// Returns whether a node of a cluster has answered the stale read of `run` on its own.
fn is_local_read(bench: &mut Bench<'_>, plan: &Plan, run: &Observed) -> Result<bool, Halt> {
    match run.stale_read.clone().filter(|_| plan.nodes() > 1) {
        Some(read) => Ok(bench.query(plan, Question::IsLocal(read))?.is_local),
        None => Ok(false),
    }
}

/// Lists the calls that the needed disk errors made fail in `cause`, one for each class.
pub(super) fn note_failed_calls(
    bench: &mut Bench<'_>,
    reduction: &Reduction,
    cause: &mut Cause,
) -> Result<(), Halt> {
    let classes = reduction
        .classes()
        .filter(|class| !accesses(class).is_empty())
        .collect_set();
    let calls = if classes.is_empty() {
        vec![]
    } else {
        failed_calls(bench, &reduction.plan, reduction.run.violated_at)?
    };
    let first = |class: &&str| {
        calls
            .iter()
            .find(|call| accesses(class).contains(&call.access()))
    };
    cause.failed_calls = classes.iter().filter_map(first).cloned().collect();
    cause.failed_calls.dedup();
    Ok(())
}

/// Sets the place of `cause`, whose needed classes and guilty files are known.
pub(super) fn find(
    bench: &mut Bench<'_>,
    reduction: &mut Reduction,
    cause: &mut Cause,
) -> Result<(), Halt> {
    note_failed_calls(bench, reduction, cause)?;
    let certain = reduction.certain_classes().collect_set();
    let mut place = BTreeSet::new();
    // With replicas, data that survives also shifts the timing of the others, and so can cure by chance.
    let is_replicated =
        reduction.plan.nodes() > 1 && reduction.plan.roles(reduction.plan.nodes()).len() <= 1;
    if certain.contains(POWER_LOSS) || !is_replicated {
        place.extend(cause.signature.files.iter().cloned().map(Place::Lost));
    }
    for class in &certain {
        let mut calls = cause
            .failed_calls
            .iter()
            .filter(|call| accesses(class).contains(&call.access()));
        place.extend(match accesses(class) {
            [] => DAMAGE.contains(class).then_some(Place::Damage),
            [only] if reduction.plan.system_file().is_none() => Some(Place::Failed(*only, None)),
            _ => calls.next().map(place_of),
        });
    }
    if place.is_empty() {
        place.extend(own_place(bench.target));
    }
    if place.is_empty() && certain.contains(STALL) {
        reduction.find_function(bench)?;
        // A function without a symbol is named by its address.
        place.extend(
            reduction
                .function
                .clone()
                .filter(|function| !function.contains("+0x"))
                .map(Place::Race),
        );
    }
    if place.is_empty() {
        place = if is_local_read(bench, &reduction.plan, &reduction.run)? {
            [Place::LocalRead].into()
        } else {
            by_faults(reduction, &cause.failed_calls)
        };
    }
    cause.signature.place = evident(bench.target, reduction).map_or(place, |part| [part].into());
    Ok(())
}

/// Returns the signature of a repeat at `place`.
pub(super) fn implied(place: &BTreeSet<Place>) -> Signature {
    let mut signature = Signature::at(place.clone());
    let classes = place.iter().filter_map(Place::class);
    signature.needs = classes
        .filter(|class| *class != Place::DAMAGE)
        .map(String::from)
        .collect();
    signature.files = signature.lost_sites();
    signature
}

/// Returns `plan` with each fault that could give a failure another place weakened or else removed.
/// Returns `None` if the plan cannot lead to `place`.
pub(super) fn restricted(plan: &Plan, place: &BTreeSet<Place>) -> Option<Plan> {
    let has_fault =
        |place: &Place| (all_faults(plan).iter()).any(|fault| leads_to(class_of(fault), place));
    let needs_fault = |part: &&Place| part.is_testable() && !matches!(part, Place::Test(_));
    if !place.iter().filter(needs_fault).all(has_fault) {
        return None;
    }
    let is_by_faults = place.iter().any(Place::is_by_faults);
    let is_vague =
        is_by_faults || place.contains(&Place::Unknown) || place.contains(&Place::LocalRead);
    let is_foreign = |fault: &ScheduledFault| {
        let class = class_of(fault);
        (is_on_disk(class)
            || (is_vague && class == STALL)
            || (is_by_faults && Place::CLASSES.contains(&class)))
            && !place.iter().any(|part| leads_to(class, part))
    };
    let mut plan = plan.clone();
    while let Some(weaker) = replaced(&plan, |fault| {
        fault.fault.weaker().filter(|_| is_foreign(fault))
    }) {
        plan = weaker;
    }
    without(&plan, is_foreign)
}

/// Returns `plan` under the first of a few timings with which it fails.
fn failing(bench: &mut Bench<'_>, plan: &Plan) -> Result<Option<Plan>, Halt> {
    for plan in (0..TIMINGS).map(|number| under(plan, number)) {
        if bench.fails(plan.clone())? {
            return Ok(Some(plan));
        }
    }
    Ok(None)
}

/// Returns whether the failure of `plan` names no place itself, and is a local read just if `is_local`.
fn has_vague_place(bench: &mut Bench<'_>, plan: &Plan, is_local: bool) -> Result<bool, Halt> {
    let target = bench.target;
    if own_place(target).is_some() {
        return Ok(false);
    } else if !Place::may_be_local(&target.violation.checker, target.family()) || plan.nodes() == 1
    {
        return Ok(!is_local);
    }
    let run = bench.observe(plan.clone())?;
    Ok(is_local_read(bench, plan, &run)? == is_local)
}

/// Returns whether the failure of `plan` has this part of a place.
pub(super) fn has_part(bench: &mut Bench<'_>, plan: &Plan, part: &Place) -> Result<bool, Halt> {
    let is_own = |fault: &ScheduledFault| leads_to(class_of(fault), part);
    let is_needed = |bench: &mut Bench<'_>| {
        let rest = without(plan, is_own).filter(|rest| !has_same_faults(rest, plan));
        if rest.map_or(Ok(true), |rest| bench.fails(rest))? {
            return Ok(false);
        } else if !matches!(part, Place::Failed(..)) {
            return Ok(true);
        }
        let run = bench.observe(plan.clone())?;
        let restarted = own_restarts::in_place_of(plan, &run.own_restarts, is_own);
        restarted.map_or(Ok(true), |restarted| Ok(!bench.fails(restarted)?))
    };
    Ok(match part {
        Place::Failed(access, Some(_)) if is_needed(bench)? => {
            let until = bench.observe(plan.clone())?.violated_at;
            let calls = failed_calls(bench, plan, until)?;
            let first = calls.iter().find(|call| call.access() == *access);
            first.is_some_and(|call| place_of(call) == *part)
        }
        // The callers test all lost sites together.
        Place::Failed(_, Some(_)) | Place::Lost(_) => false,
        Place::Failed(_, None) | Place::Damage => is_needed(bench)?,
        Place::Race(function) => match replaced(plan, |fault| fault.fault.in_function(function)) {
            Some(limited) => is_needed(bench)? && failing(bench, &limited)?.is_some(),
            None => false,
        },
        Place::Test(_) | Place::Request(_) | Place::Error => {
            own_place(bench.target).as_ref() == Some(part)
        }
        // The comparison of a pair or a cut names its requests, without any experiment.
        Place::Sent(_) => false,
        Place::LocalRead => has_vague_place(bench, plan, true)?,
        Place::General | Place::Unknown => has_vague_place(bench, plan, false)?,
        Place::Needs(class) => {
            let weaker = weakened(plan, class).filter(|_| *class == RESTART);
            match weaker.or_else(|| without(plan, |fault| leads_to(class_of(fault), part))) {
                Some(rest) if !has_same_faults(&rest, plan) => {
                    has_vague_place(bench, plan, false)? && failing(bench, &rest)?.is_none()
                }
                _ => false,
            }
        }
        Place::Rule => Place::is_rule(&bench.target.violation.checker, bench.target.family()),
    })
}

/// Returns whether the failure of `plan` is at `place`, with far fewer runs than finding that takes.
pub(super) fn has_place(
    bench: &mut Bench<'_>,
    plan: &Plan,
    place: &BTreeSet<Place>,
) -> Result<bool, Halt> {
    if place.contains(&Place::Rule) {
        return has_part(bench, plan, &Place::Rule);
    }
    // Only an investigation shows whether such a fault leads to a place in the program.
    if place
        .iter()
        .any(|part| matches!(part, Place::Needs(class) if is_on_disk(class)))
    {
        return Ok(false);
    }
    let narrow = match restricted(plan, place) {
        Some(narrow) if has_same_faults(&narrow, plan) => Some(narrow),
        Some(narrow) => failing(bench, &narrow)?,
        None => None,
    };
    let Some(narrow) = narrow else {
        return Ok(false);
    };
    // The lost sites cure the failure together, and must also cure the whole plan.
    let sites = implied(place).files;
    if !sites.is_empty() && bench.fails(surviving(plan, &sites))? {
        return Ok(false);
    }
    for part in place.iter().filter(|part| !matches!(part, Place::Lost(_))) {
        if !has_part(bench, &narrow, part)? {
            return Ok(false);
        }
    }
    Ok(true)
}
