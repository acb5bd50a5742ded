//! Checks the steps of a scenario, and the events that end its faults, against its other parts.

use super::fit::first_late_step;
use crate::{
    Decoder, faults,
    model::{Obstacle, ScenarioFile, When, entry::why_endless},
    target::Target,
    yaml::{Diagnostic, SourceLocation, suggest},
};
use squall_history::{Event, FaultRef};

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
    let fault_of =
        |id: &str| (scenario.faults.iter()).find(|scheduled| scheduled.id.as_deref() == Some(id));
    // Two faults with one id are reported elsewhere.
    let faults_with = |id: &str| {
        scenario
            .faults
            .iter()
            .filter(|scheduled| scheduled.id.as_deref() == Some(id))
            .count()
    };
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
    for (index, (step, place)) in steps.iter().zip(places).enumerate() {
        awaited.extend(step.wait.map(|wait| (wait.event, place)));
        let own = fault_of(&step.id).filter(|scheduled| scheduled.when.is_step());
        let is_like = |id: &str| id == step.id || FaultRef::from_planned_id(id).name() == step.id;
        let mut others = scenario
            .faults
            .iter()
            .filter(|scheduled| !scheduled.when.is_step());
        if others.any(|scheduled| scheduled.id.as_deref().is_some_and(is_like))
            || (steps[..index].iter().any(|earlier| earlier.id == step.id)
                && faults_with(&step.id) < 2)
        {
            let text = format!("the id `{}` is not unique", step.id);
            report(place, text, "give this step another `id`");
        }
        let has_subject = |step: &&crate::model::Step| {
            step.wait.is_some_and(|wait| wait.event.subject().is_some())
        };
        let latest_wait = steps[..=index].iter().rfind(|step| step.wait.is_some());
        if own
            .is_some_and(|scheduled| faults::targets(&*scheduled.fault).contains(&Target::SUBJECT))
            && !latest_wait.is_some_and(has_subject)
        {
            let text = "`subject` needs a `when` whose event is about a node or a client".into();
            report(place, text, "add one to this step, or to an earlier one");
        }
        for id in &step.ends {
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
                            .flat_map(|scheduled| scheduled.id.as_deref()),
                    );
                    let help = format!("`end` takes the `id` of a fault: {}", suggest(id, &ids));
                    report(place, format!("no fault has the id `{id}`"), &help);
                }
            }
        }
    }
    for (fault, place) in scenario.faults.iter().zip(fault_places) {
        let ending = fault.id.as_ref().and_then(|id| scenario.ending_of(id));
        awaited.extend(ending.map(|event| (event, place)));
    }
    for (event, place) in awaited {
        if let Some(reason) = scenario.why_never(event) {
            let text = format!("`{}` can never happen here: {reason}", event.name());
            report(place, text, "wait for another event, or add its cause");
        }
    }
}
