//! The setup phase, which precedes time 0 and is the same for many plans.

use crate::{
    clients::command_clients::CommandClients,
    context::{RunContext, changes_members},
    deployment::needs_dns,
    faults::message_faults::needs_messages,
    membership::{Membership, node_hosts},
    pack::Pack,
    phases::{commands::run_setup, test_program::await_collection, warm_up::warm_up},
    recovery::heal::with_background,
};
use squall_history::NodeId;
use squall_scenario::{Plan, requests::Awaited};
use std::{sync::Arc, time::Duration};

/// The interval at which the end of the phase is tried again, and the limit on those attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(1);
const ATTEMPTS_MAX: u32 = 5_000;

/// Returns a text that is equal for two plans of one pack only if their setup phases are identical.
/// Returns `None` if the plan has no such phase.
pub fn setup_key(plan: &Plan) -> Option<String> {
    let setup = plan.setup_plan()?;
    let members = (
        node_hosts(plan),
        changes_members(plan),
        needs_messages(plan),
        needs_dns(plan),
        plan.resend().is_some(),
    );
    let settings = (&setup.cluster, setup.cpus(), setup.params(), &setup.bugs);
    let start = (&setup.system, setup.world_seed(), members, settings);
    // The request at which a plan takes over from the tests is left out, because a template can advance.
    let tests = takeover(plan).map(|_| (setup.client_hosts(), setup.chosen_commands()));
    Some(format!("{start:?} {tests:?} {}", setup.warm_up_key()))
}

/// Returns the request up to which the tests run in the setup phase of `plan`, if they do.
pub(crate) fn takeover(plan: &Plan) -> Option<&Awaited> {
    plan.resend()?.takeover().filter(|_| plan.has_setup_phase())
}

/// Boots the nodes, runs the setup commands, syncs the disks and runs the warm-up. The data of the
/// warm-up is only as durable as the service has made it. Returns the commands if the plan has a
/// [`takeover`].
pub(crate) async fn set_up(
    context: &Arc<RunContext>,
    membership: &Membership,
    pack: &Arc<dyn Pack>,
) -> Option<CommandClients> {
    let mut commands = None;
    let (machine, nodes) = (&context.machine, membership.founders());
    machine.begin_setup();
    nodes.iter().for_each(|id| membership.boot(*id));
    let phase = async {
        if context.plan.runs_test() {
            await_collection(context, membership).await
        } else {
            run_setup(context, membership).await
        }
        settle(context, &**pack, nodes.to_vec()).await;
        if context.plan.planned_warm_up().is_some() {
            warm_up(context, membership, pack).await;
            settle(context, &**pack, Vec::new()).await;
        }
        if takeover(&context.plan).is_some() {
            machine.add_clients(context.plan.client_hosts());
            commands = CommandClients::boot(context, &**pack);
        }
        if let Some(commands) = &commands {
            commands.prepare().await;
        }
    };
    with_background(phase, membership.restart_on_request()).await;
    commands
}

/// Syncs the disks of the `unsynced` nodes, and waits until the nodes can be cloned.
async fn settle(context: &RunContext, pack: &dyn Pack, mut unsynced: Vec<NodeId>) {
    let machine = &context.machine;
    for _ in 0..ATTEMPTS_MAX {
        let may_end = pack.cloning().flush_setup();
        unsynced.retain(|id| !machine.sync_disk(machine.node(*id)));
        if may_end && unsynced.is_empty() {
            break;
        }
        context.sleep(RETRY_INTERVAL).await;
    }
}
