//! Lets the tests prepare the data of a plan's requests, and then takes their place.
//!
//! The tests are killed at the awaited request, unless they run the server. In that case they keep
//! waiting for its response, and the run has no verdict if they give up. They show that by closing
//! the connection, sending another request or exiting. Only [`hold_idly`] detects any other timeout.

use super::{control::Idle, gate::Stage, tap::CallTap};
use crate::{clients::command_clients::CommandClients, context::RunContext};
use squall_scenario::requests::{Awaited, Recorded, Resend, header_leaves, leaves, sent_leaves};
use std::{cmp::Ordering, collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};

/// The time within which the tests write the rest of a request.
const WRITING: Duration = Duration::from_millis(5);

/// The server that the tests have started.
pub(super) struct OwnServer {
    pub(super) address: SocketAddr,
    /// The header `host`, as the tests send it.
    pub(super) host: Option<(String, String)>,
}

/// Starts the tests unless they are running, and waits until they send `awaited` or end.
pub(crate) async fn run_tests_until(
    context: &RunContext,
    commands: &CommandClients,
    awaited: &Awaited,
) {
    let tap = context.tap();
    if tap.with_gate(|it| it.stage == Stage::Off) {
        tap.follow_tests(&context.machine, context.command_host());
        tap.with_gate(|it| it.stage = Stage::Running);
        let tap = Arc::clone(tap);
        commands.start_each(move |has_failed| tap.end_tests(has_failed));
    }
    while tap.with_gate(|it| it.progress(awaited)) == Ordering::Less {
        match tap.with_gate(|it| it.release()) {
            Some(fault) => context.machine.end_message_fault(fault),
            None => tap.has_tests_moved.notified().await,
        }
    }
}

/// Sets the variables that the tests' requests supply.
fn bind(awaited: &Awaited, request: &Recorded, variables: &mut BTreeMap<String, Option<String>>) {
    let values = [
        sent_leaves(&request.line, &request.headers, &request.body),
        leaves(&request.response),
        header_leaves(&request.response_headers),
    ];
    for keep in &awaited.keep.0 {
        let found = values.iter().flatten().find(|it| it.path == keep.1);
        variables.insert(keep.0.clone(), found.map(|it| it.value.clone()));
    }
}

/// Takes over from the tests if `resend` needs them, and returns their server if it needs that too.
pub(super) async fn take_over(
    context: &RunContext,
    commands: &CommandClients,
    resend: &Resend,
    variables: &mut BTreeMap<String, Option<String>>,
) -> Result<Option<OwnServer>, String> {
    let (Some(last), tap) = (resend.takeover(), context.tap()) else {
        return Ok(None);
    };
    run_tests_until(context, commands, last).await;
    let missing = |it: &Awaited| {
        let request = it.describe();
        format!("the tests did not send {request}. If they have changed, find the plan again")
    };
    let turn = tap
        .with_gate(|it| it.find(last))
        .ok_or_else(|| missing(last))?;
    tap.with_gate(|gate| {
        if gate.stage == Stage::Running {
            gate.stage = Stage::Waiting;
        }
    });
    context.sleep(WRITING).await;
    let (mut requests, mut host) = (tap.take_requests(), None);
    for awaited in &resend.tests.0 {
        let turn = tap.with_gate(|it| it.find(awaited));
        let request = turn.and_then(|it| requests.recorded(it, &tap.secrets));
        let request = request.ok_or_else(|| missing(awaited))?;
        bind(awaited, &request, variables);
        host = request.headers.into_iter().find(|it| it.0 == "host");
    }
    if resend.has_own_server() {
        let address = tap.with_gate(|it| it.server_of(turn));
        return Ok(Some(OwnServer { address, host }));
    }
    tap.with_gate(|it| it.stage = Stage::Off);
    // A server that handles one connection at a time would wait for the rest of the held request.
    let machine = &context.machine;
    (context.command_host()).inspect(|host| _ = machine.close_connections(*host, |_| true));
    commands.kill_started();
    Ok(None)
}

/// Completes when the tests that run the server have stopped waiting for their response.
pub(super) async fn abandoned(tap: &CallTap) {
    while tap.with_gate(|it| it.stage != Stage::Ended) {
        tap.has_tests_moved.notified().await;
    }
}

/// Holds the tests' request without sending any other, and then lets the tests finish. Returns the
/// length of the hold if they fail.
pub(super) async fn hold_idly(context: &RunContext, idle: Idle) -> Option<Duration> {
    let tap = context.tap();
    let hold = idle.until.since(context.now()).min(idle.at_most);
    tap.with_gate(|gate| {
        if gate.stage == Stage::Waiting {
            gate.stage = Stage::Off;
        }
    });
    context.sleep(hold).await;
    while let Some(fault) = tap.with_gate(|gate| gate.release()) {
        context.machine.end_message_fault(fault);
    }
    // The run must still be able to record the result.
    let time_left = context.faults_end().since(context.now());
    tokio::select! {
        biased;
        () = abandoned(tap) => {}
        () = context.sleep(time_left.saturating_sub(WRITING)) => {}
    }
    tap.with_gate(|gate| gate.has_failed).then_some(hold)
}
