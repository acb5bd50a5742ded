//! Helpers for running code on simulated hosts, without a cluster or a plan.

#![allow(dead_code, reason = "each test file uses only some helpers")]

use squall_history::NodeId;
use squall_machine::{HostId, Machine, MachineConfig};
use std::{future::Future, sync::Arc, time::Duration};

/// Runs `body` on a machine with three nodes, none of which has a process yet.
pub fn on_machine<T: Send + 'static, F: Future<Output = T> + 'static>(
    seed: u64,
    body: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
) -> T {
    Machine::run(MachineConfig::minimal(seed), body)
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Returns the host of node `i`, so `n(machine, 1)` is n1.
pub fn n(machine: &Machine, i: u32) -> HostId {
    machine.node(NodeId(i))
}

/// Boots a process on node `i` that runs `main`, and returns its result. The process stays alive
/// afterwards.
pub async fn run_on<T: Send + 'static, F>(
    machine: &Arc<Machine>,
    i: u32,
    main: impl FnOnce() -> F,
) -> T
where
    F: Future<Output = T> + Send + 'static,
{
    let (tx, rx) = tokio::sync::oneshot::channel();
    machine.boot(n(machine, i), |_| {
        let main = main();
        async move {
            let _ = tx.send(main.await);
            std::future::pending().await
        }
    });
    rx.await
        .expect("the process died before returning a result")
}

pub async fn sleep(machine: &Machine, ms: u64) {
    machine
        .sleep_until(machine.now() + Duration::from_millis(ms))
        .await;
}
