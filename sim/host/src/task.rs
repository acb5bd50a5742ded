//! `tokio::task`, with blocking functions that work in a node.

use crate::{clock, context::is_inside_node, jobs, turn};
use std::time::Duration;
pub use tokio::task::*;

/// Runs `work` on a thread where it may block, like `tokio::task::spawn_blocking`.
///
/// In a node, that thread runs only while the node's tasks and other blocking jobs are waiting.
/// When the thread blocks, it waits in simulated time.
pub fn spawn_blocking<F, R>(work: F) -> JoinHandle<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    if !is_inside_node() {
        return tokio::task::spawn_blocking(work);
    }
    let (sender, receiver) = tokio::sync::oneshot::channel();
    jobs::submit(Box::new(move || {
        let result = work();
        if !turn::elapsed().is_zero() {
            clock::sleep(Duration::ZERO);
        }
        drop(sender.send(result));
    }));
    #[allow(clippy::disallowed_methods, reason = "spawns on the node's runtime")]
    tokio::spawn(async move {
        match receiver.await {
            Ok(result) => result,
            // The job has panicked, which ends the node.
            Err(_) => std::future::pending().await,
        }
    })
}

/// Runs `work` on the node's runtime thread. All tasks of the node are blocked meanwhile, so `work`
/// must not wait for any of them.
pub fn block_in_place<F, R>(work: F) -> R
where
    F: FnOnce() -> R,
{
    work()
}
