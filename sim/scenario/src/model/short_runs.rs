//! Checks that everything that a scenario schedules also fits into its short runs.

use super::{fault_checks::RunBounds, scenario_file::ScenarioFile};
use crate::{
    Decoder,
    values::format_duration,
    yaml::{Diagnostic, SourceLocation},
};

/// Reports the parts of a scenario that `swarm.short_runs` would cut off. `swarm` locates the
/// `swarm` section, and `places` locates each fault.
pub(super) fn check(
    d: &mut Decoder,
    scenario: &ScenarioFile,
    swarm: Option<SourceLocation>,
    places: &[SourceLocation],
) {
    let Some(short) = &scenario.swarm_shape.short_runs else {
        return;
    };
    let Some(swarm) = swarm else {
        return;
    };
    let end = short.duration.0.min;
    let longest = short.duration.0.max;
    if longest > scenario.duration {
        let text = format!(
            "a short run lasts up to {}, which is longer than the scenario's {}",
            format_duration(longest),
            format_duration(scenario.duration)
        );
        let error = Diagnostic::new(swarm, text).help("lower `short_runs.duration`");
        return d.mistakes.push(error);
    }
    let bounds = RunBounds {
        clients: Some(scenario.clients()),
        end: None,
    };
    let short_bounds = RunBounds {
        end: Some(end),
        ..bounds
    };
    let late_faults = scenario.faults.iter().zip(places).filter(|(fault, _)| {
        fault.bounds_error(bounds).is_none()
            && (fault.bounds_error(short_bounds).is_some() || fault.bad_within(Some(end)))
    });
    let mut scripts = scenario
        .workloads
        .iter()
        .filter_map(|workload| workload.last_at());
    let late_script = scripts
        .any(|last| last >= end)
        .then_some((swarm, "a script"));
    let late_never = scenario.never.iter().any(|never| never.last_time() > end);
    let late_never = late_never.then_some((swarm, "a period of `never`"));
    for (place, what) in late_faults
        .map(|(_, place)| (*place, "this fault"))
        .chain(late_script)
        .chain(late_never)
    {
        let text = format!(
            "{what} does not fit into a short run, which may end at {}",
            format_duration(end)
        );
        let help = "schedule it earlier, raise `short_runs.duration`, or remove `short_runs`";
        d.mistakes.push(Diagnostic::new(place, text).help(help));
    }
}
