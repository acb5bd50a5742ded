//! Services that misbehave, to test how the simulator copes with code that runs in its own process.
//! The environment variable `HAZARD` selects what node n2 does 100 ms after it boots.

#![allow(clippy::disallowed_methods, reason = "an ordinary tokio service")]

use serde::{Deserialize, Serialize};
use squall_harness::{CallError, Harness, Node, Operation, Rng};
use std::{
    hint::black_box,
    process::ExitCode,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Op {
    Ping,
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        true
    }
}

/// A value whose `Display` implementation recurses forever. Printing it to standard error overflows
/// the stack while that stream is locked.
struct Recursive;

impl std::fmt::Display for Recursive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        black_box(&Recursive as &dyn std::fmt::Display).fmt(f)?;
        f.write_str(".")
    }
}

async fn serve(node: Node, hazard: String, real_pid: u32) -> Result<(), String> {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    tokio::time::sleep(Duration::from_millis(100)).await;
    match if node.id() == 2 { hazard.as_str() } else { "" } {
        "exit" => std::process::exit(0),
        "return" => return Ok(()),
        "thread" => drop(std::thread::spawn(|| ())),
        "overflow" => eprintln!("{Recursive}"),
        "deadlock" => {
            let lock = Mutex::new(());
            drop((lock.lock(), lock.lock()));
        }
        "static" if RUNS.fetch_add(1, Ordering::Relaxed) > 0 => {
            return Err("an earlier run has leaked into this one".to_string());
        }
        "first-run-fails" if RUNS.fetch_add(1, Ordering::Relaxed) == 0 => {
            return Err("this is the first boot".to_string());
        }
        // What hashbrown and ahash seed their hashers from.
        "addresses" => node.report_state(&(stack_address(), (&raw const RUNS).addr())),
        "pid" => node.report_state(&real_pid),
        _ => {}
    }
    std::future::pending().await
}

fn stack_address() -> usize {
    let local = 0_u8;
    black_box(&raw const local).addr()
}

fn main() -> ExitCode {
    let (hazard, real_pid) = (
        std::env::var("HAZARD").unwrap_or_default(),
        std::process::id(),
    );
    Harness::new("hazards")
        .service(move |node| serve(node, hazard.clone(), real_pid))
        .client_fn(|_, _| async { Ok::<bool, CallError>(true) })
        .workload("pings", "operations that need no node", |_: &mut Rng| {
            Op::Ping
        })
        .specification((), |(), _, _| Some(()))
        .main()
}
