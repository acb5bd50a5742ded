//! Checks the steps of a scenario, and the events that end its faults, against its other parts.

use super::fit::first_late_step;
use crate::{
    Decoder, faults,
    model::{Obstacle, ScenarioFile, ScheduledFault, When, entry::why_endless},
    target::Target,
    yaml::{Diagnostic, SourceLocation, suggest},
};
use squall_history::{Event, FaultRef};
use std::collections::{BTreeMap, BTreeSet};

/// `places` has the place of each step, and `fault_places` that of each fault.
pub(in crate::model) fn check(
    d: &mut Decoder,
    scenario: &ScenarioFile,
    places: &[SourceLocation],
    fault_places: &[SourceLocation],
) {
    // A plan must load whatever has been removed from it.
    if scenario.world_seed.is_some() {
        return;
    }
    d.mistakes.extend(first_late_step(scenario, places));
    let mut report = |place: &SourceLocation, text: String, help: &str| {
        d.mistakes.push(Diagnostic::new(*place, text).help(help));
    };
    let steps = scenario.steps();
    let mut faults_by_id: BTreeMap<&str, Vec<&ScheduledFault>> = BTreeMap::new();
    // The ids of the faults outside of steps, with and without the number of an occurrence.
    let mut other_ids = BTreeSet::new();
    for scheduled in &scenario.faults {
        let Some(id) = &scheduled.id else { continue };
        faults_by_id.entry(id).or_default().push(scheduled);
        if !scheduled.when.is_step() {
            other_ids.extend([id.clone(), FaultRef::from_planned_id(id).name().to_string()]);
        }
    }
    let fault_of = |id: &str| faults_by_id.get(id).map(|faults| faults[0]);
    let has_time = |when: When| match when {
        When::On(trigger) => trigger.within.is_some() || trigger.after.min >= scenario.duration,
        When::At(_) | When::Between(_) | When::Every { .. } => true,
    };
    let has_times = (scenario.faults.iter())
        .any(|scheduled| !scheduled.when.is_step() && has_time(scheduled.when))
        || scenario
            .never
            .iter()
            .any(|never| !never.last_time().is_zero())
        || scenario
            .workloads
            .iter()
            .any(|workload| workload.last_at().is_some());
    if let Some(place) = places
        .first()
        .filter(|_| has_times && scenario.ends_with_steps())
    {
        let text =
            "the run may end with its steps before the times in `faults`, `never` or a script";
        report(place, text.to_string(), "add `duration`");
    }
    if let Some(place) = places.first()
        && scenario
            .awaited_events()
            .any(|event| event == Event::StepsCompleted)
    {
        let text = "only `sometimes` and `never` can name `steps-completed`".to_string();
        report(place, text, "to act after the steps, add another step");
    }
    let mut awaited = Vec::new();
    let mut required = Vec::new();
    let forbidding = steps.iter().filter(|step| !step.never.is_empty());
    let forbidding = BTreeSet::from_iter(forbidding.map(|step| &*step.id));
    let mut earlier_ids = BTreeSet::new();
    let mut has_subject = false;
    for (step, place) in steps.iter().zip(places) {
        let waits = if step.is_required {
            &mut required
        } else {
            &mut awaited
        };
        waits.extend(step.wait.map(|wait| (wait.event, place)));
        let own = fault_of(&step.id).filter(|scheduled| scheduled.when.is_step());
        let is_repeated = !earlier_ids.insert(&step.id);
        // Two faults with one id are reported elsewhere.
        let is_reported = faults_by_id.get(&*step.id).is_some_and(|all| all.len() > 1);
        if other_ids.contains(&step.id) || (is_repeated && !is_reported) {
            let text = format!("the id `{}` is not unique", step.id);
            report(place, text, "give this step another `id`");
        }
        if let Some(wait) = step.wait {
            has_subject = wait.event.subject().is_some();
        }
        if own
            .is_some_and(|scheduled| faults::targets(&*scheduled.fault).contains(&Target::SUBJECT))
            && !has_subject
        {
            let text = "`subject` needs a `when` whose event is about a node or a client".into();
            report(place, text, "add one to this step, or to an earlier one");
        }
        for id in step
            .ends
            .iter()
            .filter(|id| !forbidding.contains(id.as_str()))
        {
            match fault_of(id).map(|scheduled| why_endless(&*scheduled.fault)) {
                Some(None) => {}
                Some(Some(Obstacle { reason, help })) => {
                    report(place, format!("the fault `{id}` {reason}"), help)
                }
                None => {
                    let ids = Vec::from_iter(
                        scenario
                            .faults
                            .iter()
                            .flat_map(|scheduled| scheduled.id.as_deref())
                            .chain(forbidding.iter().copied()),
                    );
                    let help = format!(
                        "`end` takes the `id` of a fault, or of a step with `never`: {}",
                        suggest(id, &ids)
                    );
                    report(place, format!("no fault has the id `{id}`"), &help);
                }
            }
        }
    }
    for (fault, place) in scenario.faults.iter().zip(fault_places) {
        let ending = fault.id.as_ref().and_then(|id| scenario.ending_of(id));
        awaited.extend(ending.map(|event| (event, place)));
    }
    let why_never = scenario.why_never();
    let why_uncheckable = scenario.why_uncheckable();
    let awaited = awaited
        .into_iter()
        .map(|(event, place)| (event, place, why_never(event)));
    let required = required
        .into_iter()
        .map(|(event, place)| (event, place, why_uncheckable(event)));
    for (event, place, reason) in awaited.chain(required) {
        if let Some(reason) = reason {
            let text = format!("`{}` can never happen here: {reason}", event.name());
            report(place, text, "wait for another event, or add its cause");
        }
    }
}
