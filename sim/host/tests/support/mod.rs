//! Helpers that run tokio nodes directly on a simulated machine.

#![allow(dead_code, reason = "each test file uses only some helpers")]

use squall_history::{NodeId, Observation};
use squall_machine::{HostId, Machine, MachineConfig, ObservationLog};
use std::{future::Future, sync::Arc, time::Duration};

/// Runs `body` on a new machine with three nodes, none of which is booted.
pub fn on_machine<T: Send + 'static, F: Future<Output = T> + 'static>(
    seed: u64,
    body: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
) -> T {
    Machine::run(MachineConfig::minimal(seed), body)
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Returns the host of node `i`.
pub fn node_host(machine: &Machine, i: u32) -> HostId {
    machine.node(NodeId(i))
}

pub async fn sleep(machine: &Machine, ms: u64) {
    machine
        .sleep_until(machine.now() + Duration::from_millis(ms))
        .await;
}

/// Boots node `i`, which runs `main` and then idles.
pub fn boot<F: Future<Output: Send> + Send + 'static>(
    machine: &Arc<Machine>,
    i: u32,
    main: impl FnOnce() -> F + Send + 'static,
) {
    machine.boot(node_host(machine, i), |_| async move {
        squall_host::run(async move { main().await }).await?;
        std::future::pending().await
    });
}

/// Boots node `i` and returns the result of `main`.
pub async fn result_of<T: Send + 'static, F>(
    machine: &Arc<Machine>,
    i: u32,
    main: impl FnOnce() -> F + Send + 'static,
) -> T
where
    F: Future<Output = T> + Send + 'static,
{
    let (tx, rx) = tokio::sync::oneshot::channel();
    boot(
        machine,
        i,
        move || async move { drop(tx.send(main().await)) },
    );
    rx.await.expect("the node should finish `main`")
}

/// Runs `main` on a node of a new machine, and returns its result.
pub fn on_node<T: Send + 'static, F>(main: impl FnOnce() -> F + Send + 'static) -> T
where
    F: Future<Output = T> + Send + 'static,
{
    on_machine(
        7,
        |machine| async move { result_of(&machine, 1, main).await },
    )
}

/// Runs `main` on a node, expects the run to abort as unsupported, and returns the error message.
pub fn abort_message_of<F: Future<Output: Send> + Send + 'static>(
    main: impl FnOnce() -> F + Send + 'static,
) -> String {
    let ran = Machine::run(MachineConfig::minimal(7), |machine| async move {
        boot(&machine, 2, main);
        sleep(&machine, 1_000).await;
    });
    let abort = squall_machine::take_abort().expect("the run is aborted");
    assert!(
        ran.is_err()
            && abort.kind == squall_machine::AbortKind::Unsupported
            && abort.message.starts_with("n2 at "),
        "{abort}"
    );
    abort.message
}

/// Runs `main` on a node, expects the node to panic, and returns the panic message.
pub fn panic_message_of<F: Future<Output: Send> + Send + 'static>(
    main: impl FnOnce() -> F + Send + 'static,
) -> String {
    let seen = Arc::new(ObservationLog::default());
    let body = |machine: Arc<Machine>| async move {
        boot(&machine, 1, main);
        sleep(&machine, 1_000).await;
        machine.is_running(node_host(&machine, 1))
    };
    let (is_running, _) = Machine::run_watched(MachineConfig::minimal(7), seen.clone(), body)
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    assert!(!is_running, "the node is still running");
    let panics = seen.all().into_iter().filter_map(|(_, _, observation)| {
        if let Observation::Panicked { message } = observation {
            Some(message)
        } else {
            None
        }
    });
    let panics: Vec<String> = panics.collect();
    assert_eq!(panics.len(), 1, "{panics:?}");
    panics[0].clone()
}
