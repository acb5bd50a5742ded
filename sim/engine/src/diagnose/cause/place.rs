//! Finds the place that identifies a bug, and tests whether another failure is at that place.
//!
//! A fault whose need is in doubt never contributes to a place.

use super::{
    bench::{Bench, under},
    faults::Reduction,
    files::surviving,
    jobs::{Observed, Question},
    signature::{class_of, replaced, without},
};
use crate::{lab::series::Halt, violation::Target};
use squall_collections::internal::Collect;
use squall_history::{
    IncidentKind, SimTime,
    calls::site_pattern,
    internal::{FileAccess, FileCallRecord},
};
use squall_report::internal::{Cause, Place, Signature};
use squall_scenario::{
    Plan, ScheduledFault,
    internal::need::{DISK_ERROR, FAILED_READ, FAILED_SYNC, FAILED_WRITE, POWER_LOSS, STALL},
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
        Place::Test(_)
        | Place::Request(_)
        | Place::LocalRead
        | Place::Error
        | Place::Rule
        | Place::Unknown => false,
    }
}

fn is_on_disk(class: &str) -> bool {
    class == POWER_LOSS || DAMAGE.contains(&class) || !accesses(class).is_empty()
}

/// Returns the place that the violation itself names.
fn own_place(target: &Target) -> Option<Place> {
    let has_only_name =
        [IncidentKind::FailedCommand, IncidentKind::FailedCheck].map(IncidentKind::name);
    if let Some(endpoint) = &target.endpoint {
        return Some(Place::Request(endpoint.clone()));
    }
    match has_only_name.contains(&&*target.violation.kind) {
        true => target.test.clone().map(Place::Test),
        false => target.cause.as_ref().map(|_| Place::Error),
    }
}

/// Returns the place of a failure whose plan has been reduced so far, if no further experiment can
/// change it.
pub(super) fn evident(target: &Target, reduction: &Reduction) -> Option<Place> {
    match Place::is_rule(&target.violation.checker, target.family()) {
        true => Some(Place::Rule),
        false => own_place(target).filter(|_| !reduction.classes().any(is_on_disk)),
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
        .filter(|it| Some(it.at) <= until)
        .partition(|it| it.transferred.is_some());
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
        .filter(|it| !accesses(it).is_empty())
        .collect_set();
    let calls = match classes.is_empty() {
        true => vec![],
        false => failed_calls(bench, &reduction.plan, reduction.run.violated_at)?,
    };
    let first = |class: &&str| {
        calls
            .iter()
            .find(|it| accesses(class).contains(&it.access()))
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
    let (certain, mut place) = (reduction.certain_classes().collect_set(), BTreeSet::new());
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
            .filter(|it| accesses(class).contains(&it.access()));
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
                .filter(|it| !it.contains("+0x"))
                .map(Place::Race),
        );
    }
    if place.is_empty() {
        let is_local = is_local_read(bench, &reduction.plan, &reduction.run)?;
        place.insert(if is_local {
            Place::LocalRead
        } else {
            Place::Unknown
        });
    }
    cause.signature.place = evident(bench.target, reduction).map_or(place, |it| [it].into());
    Ok(())
}

/// Returns the signature of a repeat at `place`.
pub(super) fn implied(place: &BTreeSet<Place>) -> Signature {
    let mut signature = Signature::at(place.clone());
    let classes = [FAILED_READ, FAILED_WRITE, FAILED_SYNC, POWER_LOSS, STALL].into_iter();
    signature.needs = classes
        .filter(|class| place.iter().any(|it| leads_to(class, it)))
        .map(String::from)
        .collect();
    signature.files = signature.lost_sites();
    signature
}

/// Returns `plan` with each fault that could give a failure another place weakened or else removed.
/// Returns `None` if the plan cannot lead to `place`.
pub(super) fn restricted(plan: &Plan, place: &BTreeSet<Place>) -> Option<Plan> {
    let has_fault = |place: &Place| plan.faults.iter().any(|it| leads_to(class_of(it), place));
    let needs_fault = |it: &&Place| it.is_testable() && !matches!(it, Place::Test(_));
    place
        .iter()
        .filter(needs_fault)
        .all(has_fault)
        .then_some(())?;
    let is_vague = place.contains(&Place::Unknown) || place.contains(&Place::LocalRead);
    let is_foreign = |fault: &ScheduledFault| {
        let class = class_of(fault);
        (is_on_disk(class) || (is_vague && class == STALL))
            && !place.iter().any(|it| leads_to(class, it))
    };
    let mut plan = plan.clone();
    while let Some(weaker) = replaced(&plan, |it| it.fault.weaker().filter(|_| is_foreign(it))) {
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

/// Returns whether the failure of `plan` has this part of a place.
pub(super) fn has_part(bench: &mut Bench<'_>, plan: &Plan, part: &Place) -> Result<bool, Halt> {
    let is_needed = |bench: &mut Bench<'_>| match without(plan, |it| leads_to(class_of(it), part)) {
        Some(rest) if rest.faults != plan.faults => Ok(!bench.fails(rest)?),
        _ => Ok(false),
    };
    Ok(match part {
        Place::Failed(access, Some(_)) if is_needed(bench)? => {
            let until = bench.observe(plan.clone())?.violated_at;
            let calls = failed_calls(bench, plan, until)?;
            let first = calls.iter().find(|it| it.access() == *access);
            first.is_some_and(|it| place_of(it) == *part)
        }
        // The callers test all lost sites together.
        Place::Failed(_, Some(_)) | Place::Lost(_) => false,
        Place::Failed(_, None) | Place::Damage => is_needed(bench)?,
        Place::Race(function) => match replaced(plan, |it| it.fault.in_function(function)) {
            Some(limited) => is_needed(bench)? && failing(bench, &limited)?.is_some(),
            None => false,
        },
        Place::Test(_) | Place::Request(_) | Place::Error => {
            own_place(bench.target).as_ref() == Some(part)
        }
        Place::LocalRead | Place::Unknown if own_place(bench.target).is_some() => false,
        Place::LocalRead | Place::Unknown
            if !Place::may_be_local(&bench.target.violation.checker, bench.target.family())
                || plan.nodes() == 1 =>
        {
            *part == Place::Unknown
        }
        Place::LocalRead | Place::Unknown => {
            let run = bench.observe(plan.clone())?;
            is_local_read(bench, plan, &run)? == (*part == Place::LocalRead)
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
    let narrow = match restricted(plan, place) {
        Some(narrow) if narrow.faults == plan.faults => Some(narrow),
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
    for part in place.iter().filter(|it| !matches!(it, Place::Lost(_))) {
        if !has_part(bench, &narrow, part)? {
            return Ok(false);
        }
    }
    Ok(true)
}
