//! Delays the first start of a node, and its start in an exam, until the roles in its `depends_on` are far enough.

use crate::file::{Condition, NodeKind, Topology};
use squall_env::Env;
use squall_run::{Lifecycle, SimEnv};
use std::time::Duration;

/// The interval at which a waiting node tests its conditions.
const POLL: Duration = Duration::from_millis(20);

/// The longest wait when all nodes start together. A formed cluster may need this node to become healthy.
const JOINT_WAIT_MAX: Duration = Duration::from_secs(30);

/// Waits for the dependencies of `kind`. A condition stays met, so a restart does not wait, unless
/// all nodes start together.
pub(crate) async fn await_dependencies(kind: &NodeKind, topology: &Topology, own: &Lifecycle) {
    for (role, awaited) in &kind.depends_on {
        let nodes = topology
            .members()
            .filter(|it| it.role.as_ref() == Some(role));
        let nodes = Vec::from_iter(nodes.map(|it| own.of_node(it.id)));
        let (is_met, goal): (fn(&Lifecycle) -> bool, _) = match awaited.0 {
            Condition::Started if own.starts_with_all() => (Lifecycle::has_launched_again, "start"),
            Condition::Healthy if own.starts_with_all() => {
                (Lifecycle::is_ready_again, "become healthy")
            }
            Condition::Started => (Lifecycle::has_launched, "start"),
            Condition::Healthy => (Lifecycle::was_ever_ready, "become healthy"),
            Condition::Completed => (Lifecycle::has_completed, "complete"),
        };
        let name = kind.role.as_deref().unwrap_or_default();
        let message = format!("the role `{name}` is waiting for `{role}` to {goal}");
        own.set_starting(move || message.clone());
        let mut waited = Duration::ZERO;
        while !nodes.iter().all(is_met) && !(own.starts_with_all() && waited >= JOINT_WAIT_MAX) {
            SimEnv::sleep(POLL).await;
            waited += POLL;
        }
    }
}

/// Returns a role that cannot start until the nodes of `kind` are healthy.
pub(crate) fn dependent_role(kinds: &[NodeKind], kind: &NodeKind) -> Option<String> {
    let waits = |other: &&NodeKind| {
        let mut all = other.depends_on.iter();
        all.any(|(role, it)| kind.role.as_ref() == Some(role) && it.0 == Condition::Healthy)
    };
    kinds.iter().find(waits)?.role.clone()
}

/// Returns the time in which all roles start, if each needs `own[index]` after its dependencies.
pub(crate) fn total_time(kinds: &[NodeKind], own: &[Duration]) -> Duration {
    let mut ends = own.to_vec();
    let index_of = |role| kinds.iter().position(|it| it.role.as_ref() == Some(role));
    // No chain has more links than there are roles.
    for _ in kinds {
        for (index, kind) in kinds.iter().enumerate() {
            let earlier = kind.depends_on.iter().filter_map(|it| index_of(&it.0));
            ends[index] = own[index] + earlier.map(|it| ends[it]).max().unwrap_or_default();
        }
    }
    ends.into_iter().max().unwrap_or_default()
}
