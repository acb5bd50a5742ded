//! Writes the steps that start the nodes for the first time, and run the setup.

use super::{programs::Programs, python::literal};
use crate::file::Condition;
use squall_history::NodeId;
use squall_scenario::{CommandPhase, Placement, Plan, Precondition};

/// Returns a call of the runtime whose last arguments are nodes.
fn call(start: &str, nodes: &[NodeId]) -> String {
    let names = Vec::from_iter(nodes.iter().map(|it| format!("\"{it}\"")));
    format!("run.{start}{})", names.join(", "))
}

/// Describes those steps for the report.
pub(super) fn story(programs: &Programs<'_>) -> Vec<String> {
    let steps = programs.document().commands().map(|it| it.0);
    let steps = steps.filter(|it| matches!(it.phase, CommandPhase::Setup(_)));
    let steps = steps.map(|it| format!("run the {it}"));
    ["start the nodes".to_string()]
        .into_iter()
        .chain(steps)
        .collect()
}

pub(super) fn lines(programs: &Programs<'_>, plan: &Plan) -> Result<Vec<String>, String> {
    let (nodes, mut lines) = (&programs.topology.nodes, Vec::new());
    let all = Vec::from_iter(nodes.iter().map(|it| it.id));
    let awaited_by = |node: NodeId, is_wanted: fn(Condition) -> bool| {
        let roles = programs
            .kind(node)
            .depends_on
            .iter()
            .filter(move |it| is_wanted(it.1.0));
        roles.flat_map(|(role, _)| {
            nodes
                .iter()
                .filter(|it| it.role.as_ref() == Some(role))
                .map(|it| it.id)
        })
    };
    let mut waiting = all.clone();
    // A system file has no cycle of dependencies.
    while !waiting.is_empty() {
        let is_free = |node: &NodeId| awaited_by(*node, |_| true).all(|it| !waiting.contains(&it));
        let (next, rest): (Vec<NodeId>, _) = waiting.iter().copied().partition(is_free);
        let is_awaited = |node: &NodeId| {
            let mut awaited = next
                .iter()
                .flat_map(|it| awaited_by(*it, |it| it != Condition::Started));
            awaited.any(|it| it == *node)
        };
        let awaited = Vec::from_iter(all.iter().copied().filter(is_awaited));
        lines.extend((!awaited.is_empty()).then(|| call("wait_until_ready(", &awaited)));
        lines.push(call("start(", &next));
        waiting = rest;
    }
    for (step, _) in programs.document().commands() {
        let CommandPhase::Setup(after) = step.phase else {
            continue;
        };
        if !plan.has_setup_phase() || step.on == Placement::Leader {
            return Err(format!(
                "a script cannot run {step} during faults or on the leader"
            ));
        }
        let own = programs.nodes_of(&step);
        lines.extend(match after {
            Precondition::Started => None,
            Precondition::Ready => Some(call("wait_until_ready(", &own)),
            _ => Some(call("wait_until_ready(", &all)),
        });
        lines.push(call(
            &format!("execute({}, ", literal(&step.to_string().into())),
            &own,
        ));
    }
    // The history of the built-in cluster does not show when its nodes are ready.
    lines.extend(
        (plan.has_setup_phase() || plan.system_file().is_none())
            .then(|| call("wait_until_ready(", &all)),
    );
    Ok(lines)
}
