//! Decides whether a scenario can have `requests` or `resend`.

use crate::{
    Scenario,
    faults::build::{Kind, Preempt},
};

/// Returns the reason why `requests` or `resend` cannot apply to `scenario`, and the remedy.
pub(crate) fn why_unfit(scenario: &Scenario) -> Option<(&'static str, &'static str)> {
    let addresses = (scenario.resend.iter())
        .flat_map(|resend| resend.steps().map(|step| step.to).chain([resend.to]));
    let last_node = addresses.flatten().map(|address| address.0.0).max();
    let is_foreign = |kind| scenario.requests.is_some() || kind != Preempt::NAME;
    Some(
        if !scenario
            .possible_commands()
            .iter()
            .any(|command| command.phase.is_load())
        {
            (
                "it needs tests that send requests",
                "add `commands` to the system file, and `workloads: [commands: {}]`",
            )
        } else if scenario.workloads.len() > 1 {
            (
                "only the tests' requests are sent",
                "remove the other workloads",
            )
        } else if scenario.swarm.is_some()
            || scenario.crash_points.is_some()
            || scenario.cluster.nodes.0.len() > 1
            || scenario
                .faults
                .iter()
                .any(|scheduled| is_foreign(scheduled.fault.kind()))
        {
            (
                "the runs that are compared must differ only in the order of their requests",
                "use one cluster size, and no `faults`, `swarm` or `crash_points`",
            )
        } else if !scenario.checkers.is_empty()
            && !scenario
                .checkers
                .iter()
                .any(|checker| checker == "no-panic")
        {
            (
                "the checker `no-panic` reports its results",
                "add that to `checkers`",
            )
        } else if !scenario.never.is_empty()
            || scenario.available.is_some()
            || scenario.quorum_writes.is_some()
            || scenario.prompt.is_some()
        {
            (
                "no workload runs, so nothing would check the scenario's limits",
                "remove `never`, `available`, `quorum_writes` and `latency_bound`",
            )
        } else if last_node > Some(scenario.cluster.smallest()) {
            (
                "a request goes to a node that the cluster does not have",
                "correct its `to`",
            )
        } else {
            return None;
        },
    )
}
