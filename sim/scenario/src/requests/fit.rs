//! Decides whether a scenario can have `requests` or `resend`.

use crate::{
    ScenarioFile,
    faults::build::{Kind, Preempt},
    model::Obstacle,
};

/// Returns the reason why `requests` or `resend` cannot apply to `scenario`, and the remedy.
pub(crate) fn why_unfit(scenario: &ScenarioFile) -> Option<Obstacle<'static>> {
    let addresses = (scenario.resend.iter())
        .flat_map(|resend| resend.steps().map(|step| step.to).chain([resend.to]));
    let last_node = addresses.flatten().map(|address| address.0.0).max();
    let is_foreign = |kind| scenario.requests.is_some() || kind != Preempt::NAME;
    let obstacle = |reason, help| Some(Obstacle { reason, help });
    if !scenario
        .possible_commands()
        .iter()
        .any(|command| command.phase.is_load())
    {
        return obstacle(
            "it needs tests that send requests",
            "add `commands` to the system file, and `workloads: [commands: {}]`",
        );
    }
    if scenario.workloads.len() > 1 {
        return obstacle(
            "only the tests' requests are sent",
            "remove the other workloads",
        );
    }
    if scenario.swarm.is_some()
        || scenario.crash_points.is_some()
        || scenario.cluster.nodes.0.len() > 1
        || scenario
            .faults
            .iter()
            .any(|scheduled| is_foreign(scheduled.fault.kind()))
    {
        return obstacle(
            "the runs that are compared must differ only in the order of their requests",
            "use one cluster size, and no `faults`, `swarm` or `crash_points`",
        );
    }
    if !scenario.checkers.is_empty()
        && !scenario
            .checkers
            .iter()
            .any(|checker| checker == "no-panic")
    {
        return obstacle(
            "the checker `no-panic` reports its results",
            "add that to `checkers`",
        );
    }
    if !scenario.never.is_empty()
        || scenario.available.is_some()
        || scenario.quorum_writes.is_some()
        || scenario.latency_bound.is_some()
    {
        return obstacle(
            "no workload runs, so nothing would check the scenario's limits",
            "remove `never`, `available`, `quorum_writes` and `latency_bound`",
        );
    }
    if last_node > Some(scenario.cluster.smallest()) {
        return obstacle(
            "a request goes to a node that the cluster does not have",
            "correct its `to`",
        );
    }
    None
}
