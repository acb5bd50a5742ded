//! The part of the setup phase in which clients work: c1 writes, and then client programs start.
//!
//! The disks are synced before the warm-up and not after it, so a power loss exposes a missing sync
//! of a file that the first request creates. The writes are ordinary entries of the history, which
//! code that measures a run's own load skips with `after_warm_up`. Their values have the client
//! number 999, and rotated keys start at 101, so that the run does not overwrite them.

use crate::{
    clients::{client_program::StartedProgram, connect::connector, driver::Driver},
    context::RunContext,
    membership::Membership,
    pack::{Client, Connect, NewClient, Pack, StreamSink},
    service_events::NoOp,
    thresholds::WARM_UP_TIMEOUT,
};
use squall_env::{Env, timeout};
use squall_history::{ClientId, EntryKind, Op};
use squall_machine::{Process, SimEnv, SimNet};
use squall_scenario::{ClientOptions, WARMED_UP};
use std::{sync::Arc, time::Duration};
use tokio::sync::oneshot;

/// The time that a program gets to start. A slower one continues after time 0.
const START_TIME: Duration = Duration::from_millis(500);

/// Performs the plan's warm-up, if it has one.
pub(crate) async fn warm_up(
    context: &Arc<RunContext>,
    membership: &Membership,
    pack: &Arc<dyn Pack>,
) {
    let Some(planned) = context.plan.planned_warm_up() else {
        return;
    };
    let machine = &context.machine;
    machine.add_clients(planned.clients.max(planned.writes.min(1) as u32));
    let options = ClientOptions {
        timeout: WARM_UP_TIMEOUT,
        ..ClientOptions::default()
    };
    let options = [options.clone(), options];
    let connect = connector(context, membership, pack, options.clone());
    // Only an operation without effect may be left out of the history.
    let probe = planned.source.as_ref().map(|source| source.probe());
    let read = probe.filter(|op| !op.may_write() && op.max_duration().is_zero());
    if let Some(source) = planned.source.filter(|_| planned.writes > 0) {
        let (history, reads) = (context.clone(), Box::new(NoOp));
        let driver =
            Driver::<SimEnv>::new(history, Arc::default(), connect.clone(), options, reads);
        let (writes, (done, finished)) = (driver.write(source, planned.writes), oneshot::channel());
        let task = async move {
            writes.await;
            _ = done.send(());
        };
        context.standby.run(machine, ClientId(1), Box::pin(task));
        _ = finished.await;
        let event = WARMED_UP;
        context.record(EntryKind::Event { event, node: None });
    }
    let mut starting = Vec::new();
    for client in (1..=planned.clients).map(ClientId) {
        let (connect, read, standby) = (connect.clone(), read.clone(), context.standby.clone());
        let (done, started) = oneshot::channel::<()>();
        let task = async move {
            let programs = start_programs(client, &connect, read).await;
            drop(done);
            standby.serve(client, programs).await;
        };
        context.standby.run(machine, client, Box::pin(task));
        starting.push(started);
    }
    for started in starting {
        _ = started.await;
    }
}

/// Creates a client whose operations are not recorded, and lets its program start.
async fn start(client: ClientId, connect: &Connect) -> Box<dyn Client> {
    let mut new = connect(NewClient {
        ordinal: client.0,
        sink: StreamSink::new(|_| {}),
        is_healed: false,
        avoided: vec![],
    });
    if let Some(program) = new.program() {
        program.start();
        SimEnv::sleep(START_TIME).await;
    }
    new
}

/// Returns the program of `client` if it has one, and for c1 also a second one for the final reads.
async fn start_programs(
    client: ClientId,
    connect: &Connect,
    read: Option<Op>,
) -> Vec<StartedProgram> {
    let mut spare = None;
    if client == ClientId(1) {
        // The final reads need a program that has cached nothing, and that holds no message or port.
        let process = Process::running().expect("a client runs in a simulated process");
        process.take_contacts();
        let mut unused = start(client, connect).await;
        let sockets = SimNet::current().tcp_sockets(None);
        if process.responses().is_empty() && sockets.iter().all(|it| it.peer.is_some()) {
            spare = unused.program().and_then(|it| it.take());
        }
        unused.close();
    }
    let mut main = start(client, connect).await;
    // The first operation loads and compiles code, in the client and in the node.
    if let Some(read) = read {
        _ = timeout::<SimEnv, _>(WARM_UP_TIMEOUT * 3, main.call(&read)).await;
    }
    let program = main.program().and_then(|it| it.take());
    main.close();
    // If the program has exited, it may not tolerate a second copy on its host.
    program.map_or(vec![], |it| [it].into_iter().chain(spare).collect())
}

/// Ends the clients that have started early, but that the whole plan does not have.
pub(crate) fn end_unused_clients(context: &RunContext) {
    let started = context.plan.planned_warm_up().map_or(0, |it| it.clients);
    for client in context.plan.clients() + 1..=started {
        let machine = &context.machine;
        machine.end_process(machine.client_host(client), false);
    }
}
