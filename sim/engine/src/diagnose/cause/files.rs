//! Finds the lost file operations that cure a failure by surviving, and the disk model that it needs.
//!
//! The plan key `what_if` makes sites survive every power loss, while the other files make the same
//! random choices. QuickXplain finds a smallest set of sites that cures the failure, under up to
//! three failing timings. A cure must not merely change the symptom. `what_if` also selects the
//! ext4 model: the power loss is repeated on both models with other random choices, until ext4
//! fails once or the system's own model has failed often enough.

use super::{
    bench::{Bench, under},
    faults::{Reduction, control},
    jobs::Question,
    signature::without,
};
use crate::lab::{
    experiment::{Experiment, Timings},
    series::Halt,
};
use squall_collections::{Collect, DynSort};
use squall_history::{
    LostOperation, SimTime,
    calls::{CallFilter, CallPoint, Callers, Side, site_pattern},
};
use squall_report::{Cause, Ext4Test, FileSite, Trials};
use squall_scenario::{Plan, Span, Trigger, WhatIf, When};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The most lost operations that a cause lists for one site.
const LISTED_MAX: usize = 4;

/// The number of failing runs that the ext4 model must pass, and the most draws to find them.
const EXT4_FAILURES: u32 = 6;
const EXT4_DRAWS: u32 = 12;

/// Returns `plan`, in which the changes at `sites` survive every power loss too.
pub(crate) fn surviving<'s>(plan: &Plan, sites: impl IntoIterator<Item = &'s FileSite>) -> Plan {
    let mut what_if = plan.what_if().clone();
    for site in sites {
        match site {
            FileSite::Contents(pattern) => what_if.contents.push(pattern.clone()),
            FileSite::Name(pattern) => what_if.names.push(pattern.clone()),
        }
    }
    for patterns in [&mut what_if.contents, &mut what_if.names] {
        patterns.dyn_sort();
        patterns.dedup();
    }
    plan.clone().with_what_if(what_if)
}

/// States the ways in which the disks of `plan` are safer than those of its system, if there are any.
pub fn assumption(plan: &Plan) -> Option<String> {
    let WhatIf {
        contents,
        names,
        ext4,
    } = plan.what_if();
    let contents = contents
        .iter()
        .map(|path| format!("the contents of `{path}`"));
    let names = names.iter().map(|path| format!("the name of `{path}`"));
    let sites = Vec::from_iter(contents.chain(names)).join(" and ");
    let sites = (!sites.is_empty()).then(|| format!("no power loss undoes {sites}"));
    let parts = Vec::from_iter(
        sites
            .into_iter()
            .chain(ext4.then(|| "all disks follow the ext4 model".into())),
    );
    (!parts.is_empty()).then(|| {
        format!(
            "the plan assumes that {} (`what_if`)",
            parts.join(", and that ")
        )
    })
}

/// Retests the faults that a rare failure left in doubt, with a power loss that follows the guilty
/// operation. The cause is unchanged unless that succeeds.
pub(super) fn resolve_doubts(
    bench: &mut Bench<'_>,
    reduction: &mut Reduction,
    cause: &mut Cause,
) -> Result<(), Halt> {
    let Some(lost) = cause.lost.first().filter(|_| reduction.has_doubts()) else {
        return Ok(());
    };
    let mut fired = reduction.run.fired.iter();
    let aimed = fired.rfind(|fault| fault.at_ns <= lost.power_loss.0);
    let mut retested = reduction.clone();
    if retested.restart_from(
        bench,
        aimed.and_then(|fault| following(&reduction.plan, &fault.id, lost)),
    )? && retested.has_power_loss()
        && let Some(lost) = guilty_in(bench, &retested.plan, &cause.signature.files)?
    {
        *reduction = retested;
        cause.lost = lost;
    }
    Ok(())
}

/// Adds the guilty files and their lost operations to `cause`, if data must be lost.
pub(super) fn find_cure(
    bench: &mut Bench<'_>,
    reduction: &Reduction,
    cause: &mut Cause,
) -> Result<(), Halt> {
    if !reduction.has_power_loss() {
        return Ok(());
    }
    let plan = &reduction.plan;
    let run = bench.query(&reduction.plan, Question::Files)?;
    let sites = Vec::from_iter(run.lost.iter().map(|lost| lost.site.clone()).collect_set());
    if sites.is_empty() {
        return Ok(());
    }
    let mut plans = vec![plan.clone()];
    if sites.len() > 1 {
        // A harmless file can prevent one failure by shifting its timing, but hardly several.
        let others = control(bench, plan)?.failing.into_iter().take(2);
        plans.extend(others.map(|number| under(plan, number)));
    }
    // A survivor that only turns zeros into an empty file has cured nothing. Another symptom may
    // remain only if it does so whatever survives.
    for is_broad in [true, false] {
        bench.is_broad = is_broad;
        let cure = smallest_cure(bench, &plans, &sites);
        bench.is_broad = false;
        cause.signature.files = BTreeSet::from_iter(cure?);
        if !cause.signature.files.is_empty() {
            break;
        }
    }
    cause.lost = guilty_in(bench, plan, &cause.signature.files)?.unwrap_or_default();
    Ok(())
}

/// Returns the fewest `sites` that cure the first of `plans`, and each other one that all of them cure.
fn smallest_cure(
    bench: &mut Bench<'_>,
    plans: &[Plan],
    sites: &[FileSite],
) -> Result<Vec<FileSite>, Halt> {
    let mut curable = Vec::new();
    for plan in plans {
        if !bench.fails(surviving(plan, sites))? {
            curable.push(plan)
        } else if curable.is_empty() {
            return Ok(vec![]);
        }
    }
    smallest(&[], sites, &mut |sites| {
        for plan in &curable {
            if bench.fails(surviving(plan, sites))? {
                return Ok(false);
            }
        }
        Ok(true)
    })
}

/// Returns the operations that `plan` loses at `sites`, or `None` if it fails even with them.
pub(super) fn guilty_in(
    bench: &mut Bench<'_>,
    plan: &Plan,
    sites: &BTreeSet<FileSite>,
) -> Result<Option<Vec<LostOperation>>, Halt> {
    if sites.is_empty() {
        return Ok(Some(vec![]));
    }
    if bench.fails(surviving(plan, sites))? {
        return Ok(None);
    }
    let run = bench.query(plan, Question::Files)?;
    let guilty = run.lost.iter().filter(|lost| sites.contains(&lost.site));
    let mut lost = Vec::from_iter(guilty);
    lost.dyn_sort_by_key(|lost| (Reverse(lost.operation.power_loss), lost.operation.at));
    // Each site must be listed, however many operations the others have.
    let mut counts = BTreeMap::new();
    lost.retain(|lost| {
        *counts
            .entry(lost.site.clone())
            .and_modify(|count| *count += 1)
            .or_insert(1)
            <= LISTED_MAX
    });
    Ok(Some(
        lost.into_iter()
            .map(|lost| lost.operation.clone())
            .collect(),
    ))
}

/// Returns a minimal part of `candidates` that `cures` together with `given`, preferring early
/// ones. All of them must cure, and `given` alone must not. This is Junker's QuickXplain.
fn smallest<T: Clone>(
    given: &[T],
    candidates: &[T],
    cures: &mut impl FnMut(&[T]) -> Result<bool, Halt>,
) -> Result<Vec<T>, Halt> {
    if candidates.len() <= 1 {
        return Ok(candidates.to_vec());
    }
    let (first, second) = candidates.split_at(candidates.len() / 2);
    let with_first = [given, first].concat();
    if cures(&with_first)? {
        return smallest(given, first, cures);
    }
    let late = smallest(&with_first, second, cures)?;
    let with_late = [given, &late].concat();
    if cures(&with_late)? {
        return Ok(late);
    }
    Ok([smallest(&with_late, first, cures)?, late].concat())
}

/// Returns `plan`, in which the power loss `id` follows the operation that it must lose, instead of
/// having a fixed time. It then fails under far more timings.
fn following(plan: &Plan, id: &str, lost: &LostOperation) -> Option<Plan> {
    let mut filter = CallFilter::new(CallPoint::Change(Side::After));
    filter.path = Some(site_pattern(lost.path.trim_end_matches('/')));
    filter.on = (plan.nodes() > 1).then_some(Callers::Node(lost.node));
    let micros = |time: Duration| Duration::from_micros(time.as_micros() as u64);
    let mut scenario = plan.clone().into_written();
    // Another timing may reach the operation later.
    scenario.duration = micros(plan.duration * 3 / 2);
    let within = Span {
        min: micros(lost.at.since(SimTime(0))),
        max: scenario.duration,
    };
    let fault = scenario
        .faults
        .iter_mut()
        .find(|fault| fault.id.as_deref() == Some(id));
    fault
        .filter(|fault| matches!(fault.when, When::At(_)))?
        .when = When::On(Trigger {
        event: filter.into_event(),
        count: 1,
        after: Span::fixed(micros(lost.power_loss.since(lost.at))),
        repeat: 1,
        within: Some(within),
    });
    without(&Plan::try_from(scenario).ok()?, |_| false)
}

/// Repeats the power losses that undid `lost`, with other random choices, on both models.
pub(super) fn test_ext4(
    bench: &mut Bench<'_>,
    plan: &Plan,
    lost: &[LostOperation],
) -> Result<Option<Ext4Test>, Halt> {
    let Some(from) = lost.iter().map(|change| change.power_loss).min() else {
        return Ok(None);
    };
    let ext4 = WhatIf {
        ext4: true,
        ..plan.what_if().clone()
    };
    let [own, ext4] = [plan.clone(), plan.clone().with_what_if(ext4)].map(Experiment::from);
    let timings = Timings::After(SimTime(from.0.saturating_sub(1)));
    let mut test = Ext4Test {
        ext4: Default::default(),
        own: Default::default(),
    };
    // Consecutive runs on one model can share their start.
    while test.ext4.failed == 0 && test.own.failed < EXT4_FAILURES && test.own.runs < EXT4_DRAWS {
        let mut draw = |trials: &mut Trials, experiment: &Experiment| {
            trials.failed += u32::from(bench.fails(experiment.under(timings, trials.runs.into()))?);
            trials.runs += 1;
            Ok(())
        };
        let end = EXT4_DRAWS.min(test.own.runs + EXT4_FAILURES - test.own.failed);
        while test.ext4.failed == 0 && test.ext4.runs < end {
            draw(&mut test.ext4, &ext4)?;
        }
        while test.own.runs < test.ext4.runs {
            draw(&mut test.own, &own)?;
        }
    }
    Ok(Some(test))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_exactly_the_needed_elements_of_every_subset() {
        let all = Vec::from_iter(0..7);
        for mask in 1..1u32 << all.len() {
            let needed = Vec::from_iter(all.iter().copied().filter(|site| mask >> site & 1 == 1));
            let mut cures = |set: &[u32]| Ok(needed.iter().all(|site| set.contains(site)));
            assert_eq!(smallest(&[], &all, &mut cures).ok(), Some(needed.clone()));
        }
    }
}
