//! Tests that a restart does not hide a service that has stopped making progress.

use crate::verdicts::simulate;
use serde::{Deserialize, Serialize};
use squall_harness::{
    CallError, Harness, Node, Operation, Verdict,
    host::{
        fs,
        net::{TcpListener, TcpStream},
    },
};
use squall_history::{EffectChange, Entry, EntryKind, History, SimTime};
use std::{io, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    time::Instant,
};

const FOREVER: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Get,
    Put,
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        *self == Op::Get
    }
}

async fn call(node: SocketAddr, op: Op) -> Result<u8, CallError> {
    let mut stream = TcpStream::connect(node).await?;
    stream.write_u8(u8::from(op == Op::Put)).await?;
    Ok(stream.read_u8().await?)
}

/// Serves all reads, but drops all writes for the time `outage` after a disk error.
async fn serve(node: Node, outage: Duration) -> io::Result<()> {
    let (listener, mut until) = (TcpListener::bind(node.addr()).await?, Instant::now());
    loop {
        let mut stream = listener.accept().await?.0;
        let is_write = stream.read_u8().await.is_ok_and(|it| it == 1);
        let now = Instant::now();
        if is_write && now >= until && fs::write("log", "x").is_err() {
            until = now + outage;
        }
        if !is_write || now >= until {
            stream.write_u8(0).await.ok();
        }
    }
}

fn service(outage: Duration) -> Harness<Op, u8> {
    Harness::new("x")
        .client_fn(call)
        .workload("mixed", "gets and puts", |rng| match rng.below(4) {
            0 => Op::Get,
            _ => Op::Put,
        })
        .specification((), |_: &(), _, _| Some(()))
        .service(move |node| serve(node, outage))
}

/// Injects a disk error followed by the fault `then`, and returns the verdict of `liveness`.
fn run(harness: Harness<Op, u8>, then: &str) -> (Verdict, History) {
    let body = format!(
        "cluster: {{ nodes: 1 }}
workloads: [mixed: {{ clients: 1, think: 20ms }}]
faults: [{DISK_ERROR}, {then}]"
    );
    let pack = harness.pack();
    let history = simulate(&pack, &body).unwrap();
    let mut checked = squall_judge::check_history(&history, &["liveness".into()], pack.checkers());
    (checked.verdicts.remove(0).1, history)
}

const DISK_ERROR: &str =
    "{ at: 200ms, disk: { io-error: { target: n1, operations: [write], for: 100ms } } }";
const RESTART: &str = "{ at: 600ms, restart: { target: n1 } }";

/// Returns the time at which a fault of the plan killed the node.
fn killed_at(history: &History) -> Option<SimTime> {
    history.iter().find_map(|entry| match &entry.what {
        EntryKind::Effect(it) if it.change == EffectChange::Kill && it.fault.kind == "restart" => {
            Some(entry.t)
        }
        _ => None,
    })
}

#[test]
fn a_later_restart_does_not_hide_stuck_writes() {
    let at_reply = "{ when: { event: before-reply }, within: 600ms..1s, restart: { target: n1 } }";
    for then in [RESTART, at_reply] {
        let (verdict, history) = run(service(FOREVER), then);
        assert!(
            matches!(&verdict, Verdict::Invalid(it) if it.kind == "no-writes"),
            "{verdict:?}"
        );
        assert_eq!(killed_at(&history), None);
    }
}

#[test]
fn only_a_slow_service_delays_the_next_fault() {
    let delay = |millis| {
        let (verdict, history) = run(service(Duration::from_millis(millis)), RESTART);
        assert_eq!(verdict, Verdict::Valid);
        killed_at(&history).unwrap().since(SimTime(600_000_000))
    };
    assert!(delay(1) < Duration::from_millis(1));
    assert!(delay(700) > Duration::from_millis(100));
}

#[test]
fn a_run_that_recovers_only_after_its_faults_were_abandoned_is_unknown() {
    let (verdict, history) = run(service(Duration::from_secs(3)), RESTART);
    assert!(matches!(verdict, Verdict::Unknown(_)), "{verdict:?}");
    assert_eq!(killed_at(&history), None);
}

#[test]
fn a_declared_need_for_a_restart_is_met_between_faults_and_at_the_heal() {
    let reset = "{ at: 600ms, reset-connections: { target: n1, links: clients } }";
    for then in [RESTART, reset, ""] {
        let harness = service(FOREVER).recovers_from_disk_errors(false);
        let (verdict, history) = run(harness, then);
        assert_eq!(verdict, Verdict::Valid, "{then}");
        let has_failed = |it: &Entry| matches!(it.what, EntryKind::Info { .. });
        assert!(history.iter().any(has_failed), "{then}");
    }
}
