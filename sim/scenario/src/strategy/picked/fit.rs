//! Draws the faults of a swarm so that they fit its cluster: its size, its roles, its failover
//! time, and whether it has a leader.

use crate::{
    faults::{self, Fault, FaultKind},
    language::{Part, PlanRng},
    model::Scenario,
    target::{ProcessPattern, ProcessTarget, RoleTarget, Target},
};
use squall_history::SeededStream;

/// The number of times that a fault's arguments are drawn before its kind counts as unfit.
pub(crate) const ATTEMPTS: u32 = 100;

/// Draws a fault of this kind. Returns `None` if the cluster is too small for all of them.
pub(super) fn draw(kind: &FaultKind, scenario: &Scenario, rng: &PlanRng) -> Option<Box<dyn Fault>> {
    let mut fault = draw_for_nodes(kind, scenario, rng)?;
    if !scenario.swarm_cuts_power() {
        fault = faults::build::without_power_loss(fault);
    }
    let processes = &scenario.swarm_shape.processes.0;
    if !processes.is_empty() {
        draw_process(&mut *fault, processes, &mut rng.at("processes").stream());
    }
    if kind.family.causes_outages() {
        fault.parts(&mut |key, part| {
            if let ("for" | "restart_after" | "down" | "gap", Part::Span(span)) = (key, part) {
                *span = scenario.stretch_span(*span);
            }
        });
    }
    Some(fault)
}

/// Limits half of the faults to one of `processes`. It draws nothing if there are none.
pub(crate) fn draw_process(
    fault: &mut dyn Fault,
    processes: &[ProcessPattern],
    rng: &mut SeededStream,
) {
    if !processes.is_empty() && rng.ratio(1, 2) {
        fault.limit_to(ProcessTarget::new(rng.pick(processes).clone()));
    }
}

fn draw_for_nodes(kind: &FaultKind, scenario: &Scenario, rng: &PlanRng) -> Option<Box<dyn Fault>> {
    let candidates = || {
        let mut stream = rng.stream();
        let drawn = (0..ATTEMPTS)
            .map(move |_| (kind.draw)(&mut stream, &scenario.service, &scenario.profile));
        drawn
            .filter(|fault| fault.least_nodes() <= rng.size.nodes)
            .filter(|fault| {
                !scenario.workloads.is_empty()
                    || !faults::targets(&**fault)
                        .iter()
                        .any(Target::includes_clients)
            })
    };
    let Some(binary) = &scenario.profile.binary else {
        return candidates().next();
    };
    let can_match = |fault: &dyn Fault| {
        scenario.profile.capabilities.leaders
            // The system file decides where an action runs.
            || (fault.kind() == "action" && scenario.can_infer_leader())
            || !faults::targets(fault).iter().any(Target::needs_leader)
    };
    let mut fault = candidates()
        .find(|fault| can_match(&**fault))
        .or_else(|| candidates().next())?;
    // A random set of nodes rarely coincides with a role, so aim half of those faults at one.
    let mut stream = rng.at("role").stream();
    if binary.roles.len() > 1 && stream.ratio(1, 2) {
        let role = stream.below(binary.roles.len() as u64) as usize;
        fault.parts(&mut |_, part| {
            if let Part::Target(target @ (Target::Minority | Target::Majority)) = part {
                *target = Target::Role(RoleTarget::all(&binary.roles, role));
            }
        });
    }
    Some(fault)
}
