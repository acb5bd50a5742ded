//! The end of a run that has no clients.

use crate::{
    clients::command_clients::CommandClients,
    faults::{interpreter::Interpreter, obstructions::note_unnoticed_faults},
    phases::{commands, test_program},
    recovery::{settle::settle, timeouts},
    thresholds::OWN_LOAD_TIME,
};
use squall_history::{EntryKind, SimTime};
use std::time::Duration;

/// The interval at which a wait tests its condition.
const POLL: Duration = Duration::from_millis(10);

/// Waits for the nodes to recover by `deadline`, and runs the final commands and the checks.
pub(crate) async fn finish(
    interpreter: &Interpreter,
    clients: Option<&CommandClients>,
    deadline: impl Fn() -> SimTime + Sync,
) {
    let Interpreter {
        context,
        membership,
        ..
    } = interpreter;
    // Every history has this phase, even if there is nothing to read.
    context.record(EntryKind::FinalReads);
    if context.plan.runs_test() {
        return test_program::finish(context, membership).await;
    }
    commands::await_commands(context, membership).await;
    let is_starting = || {
        membership
            .members()
            .into_iter()
            .any(|id| membership.is_starting(id))
    };
    // A node that the heal has booted has yet to declare that it is starting.
    context.sleep(POLL).await;
    while is_starting() && context.now() < deadline() {
        context.sleep(POLL).await;
    }
    context
        .sleep(context.plan.profile().failover.unwrap_or_default() + OWN_LOAD_TIME)
        .await;
    let settled = context.now() + timeouts::settling(&context.plan);
    settle(context, membership, deadline().max(settled), &|| false).await;
    membership.require_readiness().await;
    note_unnoticed_faults(context, &interpreter.obstructions);
    if let Some(clients) = clients {
        clients.finish(&deadline).await;
    }
    commands::run_checks(context, membership, !is_starting()).await;
}
