//! Tests the checkers' verdicts on small custom services. The cases cover stuck writes, resent
//! requests, replica states, final reads and shared memory.

use serde::{Deserialize, Serialize};
use squall_harness::{
    CallError, Harness, Node, Operation, Verdict,
    host::{
        fs,
        net::{TcpListener, TcpStream},
    },
};
use squall_history::{EntryKind, History};
use squall_run::{Pack, RunError, run};
use squall_scenario::plan;
use std::{
    collections::{BTreeMap, BinaryHeap},
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Get(u32),
    Put(u32, u32),
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        matches!(self, Op::Get(_))
    }

    fn object(&self) -> Option<String> {
        let (Op::Get(key) | Op::Put(key, _)) = self;
        Some(key.to_string())
    }

    fn final_read(&self) -> Option<Op> {
        let (Op::Get(key) | Op::Put(key, _)) = self;
        Some(Op::Get(*key))
    }
}

/// Sends one request on a new connection and returns the response. A put is encoded as its value,
/// and a get as 0.
async fn call(node: SocketAddr, op: Op) -> Result<u32, CallError> {
    let mut stream = TcpStream::connect(node).await?;
    stream
        .write_u32(if let Op::Put(_, value) = op { value } else { 0 })
        .await?;
    Ok(stream.read_u32().await?)
}

/// Serves requests one at a time. If `handle` returns `None`, the connection is closed without a response.
async fn serve(node: Node, mut handle: impl FnMut(u32) -> Option<u32> + Send) -> io::Result<()> {
    let listener = TcpListener::bind(node.addr()).await?;
    loop {
        let mut stream = listener.accept().await?.0;
        if let Some(response) = stream.read_u32().await.ok().and_then(&mut handle) {
            stream.write_u32(response).await.ok();
        }
    }
}

fn apply(stored: &mut u32, request: u32) -> Option<u32> {
    if request != 0 {
        *stored = request;
    }
    Some(*stored)
}

/// Returns a harness for a single register, to which the caller must add a service. Each generated
/// operation is a put with probability `1 / one_in`, and otherwise a get.
fn register(one_in: u64) -> Harness<Op, u32> {
    Harness::new("x")
        .client_fn(call)
        .workload("mixed", "gets and puts", move |rng| {
            match rng.below(one_in) {
                0 => Op::Put(0, 1 + rng.below(1_000_000) as u32),
                _ => Op::Get(0),
            }
        })
        .specification(0, |stored: &u32, op, response| match op {
            Op::Put(_, value) => Some(*value),
            Op::Get(_) => response
                .is_none_or(|value| value == stored)
                .then_some(*stored),
        })
}

pub(crate) fn simulate(pack: &Arc<dyn Pack>, body: &str) -> Result<History, RunError> {
    let text = format!("format: 1\nname: x\nduration: 1s\nliveness: {{ within: 2s }}\n{body}\n");
    simulate_text(pack, &text)
}

fn simulate_text(pack: &Arc<dyn Pack>, text: &str) -> Result<History, RunError> {
    let systems = squall_engine::Systems::new(vec![pack.clone()]);
    let loaded = squall_engine::scenario::parse("x", text, &systems);
    let scenario = loaded.unwrap_or_else(|e| panic!("{e}")).scenario;
    run(&plan(&scenario, 1), pack.clone()).map(|run| run.history)
}

/// Simulates the scenario text `body`. Returns the verdict of `checker` and the names of the events
/// that occurred.
fn check(harness: Harness<Op, u32>, checker: &str, body: &str) -> (Verdict, Vec<&'static str>) {
    let pack = harness.pack();
    let mut judged = squall_judge::check_history(
        &simulate(&pack, body).unwrap(),
        &[checker.to_string()],
        pack.checkers(),
    );
    (
        judged.verdicts.remove(0).1,
        judged
            .facts
            .events
            .keys()
            .map(|event| event.name())
            .collect(),
    )
}

#[test]
fn liveness_finds_stuck_writes_even_if_the_workload_offers_none_after_the_heal() {
    for workload in [
        "mixed: { clients: 1, think: 10ms }",
        "script: { ops: [ { at: 100ms, op: { put: [0, 7] } } ] }",
    ] {
        for (stuck, expect) in [(true, Some("no-writes")), (false, None)] {
            let harness = register(8).service(move |node| {
                serve(node, move |request| (request == 0 || !stuck).then_some(0))
            });
            let kind = match check(
                harness,
                "liveness",
                &format!("cluster: {{ nodes: 1 }}\nworkloads: [ {workload} ]"),
            )
            .0
            {
                Verdict::Invalid(witness) => Some(witness.kind),
                Verdict::Valid => None,
                Verdict::Unknown(why) => panic!("{why}"),
            };
            assert_eq!(kind, expect, "{workload}");
        }
    }
}

#[test]
fn a_refused_connection_is_a_failure_only_if_the_call_sent_nothing() {
    for (sends_first, connects, expect) in [
        (false, true, "fail"),
        (true, true, "info"),
        (true, false, "fail"),
    ] {
        let client = move |node: SocketAddr, op: Op| async move {
            if sends_first {
                call(node, op.clone()).await?;
            }
            // The outcome must not depend on the text of either error.
            if !connects {
                return Err(CallError::refused("could not connect: no backend"));
            }
            // Nothing listens on this port of the simulated node.
            match call(SocketAddr::new(node.ip(), 1), op).await {
                Err(CallError::Refused(why)) => Err(CallError::Refused(format!("put: {why}"))),
                other => other,
            }
        };
        let pack = register(1)
            .service(|node| serve(node, Some))
            .client_fn(client)
            .pack();
        let body = "cluster: { nodes: 1 }\nclients: { retries: 0 }\n\
                    workloads: [ script: { ops: [ { at: 100ms, op: { put: [0, 7] } } ] } ]";
        let outcome = simulate(&pack, body)
            .unwrap()
            .iter()
            .find_map(|entry| match entry.what {
                EntryKind::Fail { .. } => Some("fail"),
                EntryKind::Info { .. } => Some("info"),
                _ => None,
            });
        assert_eq!(outcome, Some(expect));
    }
}

const TWO_IDLE_NODES: &str =
    "cluster: { nodes: 2 }\nworkloads: [ mixed: { clients: 1, think: 1s } ]";

fn holding<S: Serialize + 'static>(state: fn(u64) -> S) -> Harness<Op, u32> {
    register(2).service(move |node: Node| {
        let id = node.id();
        node.state_probe(move || (1, state(id)));
        serve(node, Some)
    })
}

fn replicas<S: Serialize + 'static>(state: fn(u64) -> S) -> &'static str {
    check(holding(state), "replicas-equal", TWO_IDLE_NODES)
        .0
        .as_str()
}

#[test]
#[allow(clippy::disallowed_types, reason = "users' states contain hash sets")]
fn replica_states_are_compared_by_value() {
    fn numbers(node: u64) -> impl Iterator<Item = u64> {
        (0..40).map(move |i| (i + node) % 40)
    }
    assert_eq!(
        replicas(|node| BTreeMap::from([(vec![1u8], node)])),
        "invalid"
    );
    assert_eq!(replicas(|node| BTreeMap::from([((node, 1), 1)])), "invalid");
    assert_eq!(
        replicas(|_| BTreeMap::from([(vec![1u8], u128::MAX)])),
        "valid"
    );
    assert_eq!(replicas(|node| u128::MAX - u128::from(node)), "invalid");
    assert_eq!(
        replicas(|node| (node == 1).then_some(None::<u8>)),
        "invalid"
    );
    assert_eq!(
        replicas(|node| vec![Mutex::new(
            numbers(node).collect::<std::collections::HashSet<_>>()
        )]),
        "valid"
    );
    assert_eq!(
        replicas(|node| std::collections::HashSet::from([0, node])),
        "invalid"
    );
    assert_eq!(
        replicas(|node| numbers(node).collect::<BinaryHeap<_>>()),
        "valid"
    );
    assert_eq!(
        replicas(|node| numbers(node).collect::<Vec<_>>()),
        "invalid"
    );
}

#[test]
fn a_state_that_fails_to_serialize_is_an_error() {
    let before_the_epoch = |_| std::time::UNIX_EPOCH - std::time::Duration::from_secs(1);
    let error = simulate(&holding(before_the_epoch).pack(), TWO_IDLE_NODES)
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("`Node::state_probe` cannot be serialized"),
        "{error}"
    );
}

#[test]
fn every_object_gets_a_final_read() {
    let pack = register(1).service(|node| serve(node, Some)).pack();
    let invoke = |key: u64| {
        let ask = squall_history::Untyped(serde_json::json!({ "put": [key, 1] })).into();
        let what = EntryKind::Invoke {
            client: squall_history::ClientId(1),
            op: squall_history::OpId(key),
            ask,
        };
        squall_history::to_line(&squall_history::Entry {
            t: squall_history::SimTime(1),
            what,
        })
    };
    let text = format!(
        "{{\"squall_history\":6}}\n{}\n",
        (1..=500).map(invoke).collect::<Vec<_>>().join("\n")
    );
    let history = squall_history::read_jsonl(text.as_bytes(), pack.dialect()).unwrap();
    let mut leftovers = pack.leftovers();
    squall_history::View::new(&history)
        .requests()
        .for_each(|op| leftovers.asked(op));
    assert_eq!(leftovers.reads().len(), 500);
}

const POWER_LOSSES: &str = "cluster: { nodes: 1 }\nworkloads: [ mixed: { clients: 1, think: 20ms } ]\n\
                            faults: [ { every: 150ms, kill: { target: n1, power_loss: true, restart_after: 20ms } } ]";

const SEPARATE_NODES: &str = "cluster: { nodes: 2 }\nclients: { sticky: each }\nworkloads: [ mixed: { clients: 2, think: 20ms } ]";

#[test]
fn a_verdict_that_rests_on_shared_memory_is_unknown() {
    for (body, event) in [
        (POWER_LOSSES, "restart-without-disk-read"),
        (SEPARATE_NODES, "no-peer-messages"),
    ] {
        // It outlives the nodes, as a static does.
        let shared = Arc::new(Mutex::new(0));
        let harness = register(4).service(move |node| {
            let shared = shared.clone();
            serve(node, move |request| {
                apply(&mut shared.lock().unwrap(), request)
            })
        });
        let (verdict, events) = check(harness, "linearizable", body);
        assert!(
            matches!(&verdict, Verdict::Unknown(why) if why.contains("statics")),
            "{verdict:?}"
        );
        assert!(events.contains(&event), "{events:?}");
    }
}

#[test]
fn a_stateless_service_passes_with_a_warning() {
    for (body, event) in [
        (POWER_LOSSES, "restart-without-disk-read"),
        (SEPARATE_NODES, "no-peer-messages"),
    ] {
        let echo = Harness::new("x")
            .service(|node| serve(node, Some))
            .client_fn(call)
            .workload("mixed", "echoes", |rng| Op::Put(0, rng.below(100) as u32))
            .specification((), |_, op, response| {
                let sent = if let Op::Put(_, value) = op {
                    *value
                } else {
                    0
                };
                response.is_none_or(|value| *value == sent).then_some(())
            });
        let (verdict, events) = check(echo, "linearizable", body);
        assert_eq!(verdict, Verdict::Valid);
        assert!(events.contains(&event), "{events:?}");
    }
}

#[test]
fn a_service_that_recovers_from_its_disk_passes_without_a_warning() {
    use std::io::Write as _;
    let durable = |node| async move {
        let mut file = fs::OpenOptions::new()
            .append(true)
            .create(true)
            .open("log")?;
        fs::File::open(".")?.sync_all()?;
        let mut stored = fs::read("log")?
            .as_chunks::<4>()
            .0
            .last()
            .map_or(0, |bytes| u32::from_le_bytes(*bytes));
        let handle = move |request| {
            let value = apply(&mut stored, request)?;
            file.write_all(&value.to_le_bytes())
                .and_then(|()| file.sync_data())
                .ok()
                .map(|()| value)
        };
        serve(node, handle).await
    };
    let (verdict, events) = check(
        register(4).service(durable),
        "linearizable",
        &POWER_LOSSES.replace("power_loss: true, ", ""),
    );
    assert_eq!(verdict, Verdict::Valid);
    assert!(
        events.contains(&"node-restarted") && !events.contains(&"restart-without-disk-read"),
        "{events:?}"
    );
}

#[test]
#[allow(
    clippy::disallowed_methods,
    reason = "a hosted service uses tokio's timers"
)]
fn leadership_must_settle_unless_it_may_change_without_faults() {
    for (terms, loss, stable_leader, expect) in [
        (u64::MAX, "0%", true, "unstable-leader"),
        (20, "0%", true, "valid"),
        (u64::MAX, "0%", false, "valid"),
        (u64::MAX, "1%", true, "valid"),
    ] {
        let harness = register(2).service(move |node: Node| async move {
            let elect = async {
                for term in 1..terms {
                    node.report_leader(term);
                    tokio::time::sleep(std::time::Duration::from_millis(300)).await;
                }
            };
            tokio::join!(serve(node.clone(), Some), elect).0
        });
        let text = format!(
            "format: 1\nname: x\nduration: 1s\nliveness: {{ stable_leader: {stable_leader} }}\n\
             cluster: {{ nodes: 1, network: {{ loss: {loss} }} }}\n\
             workloads: [ mixed: {{ clients: 1, think: 300ms }} ]"
        );
        let history = simulate_text(&harness.pack(), &text).unwrap();
        let checked = squall_judge::check_history(&history, &["liveness".to_string()], &[]);
        let found = match &checked.verdicts[0].1 {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        };
        assert_eq!(found, expect, "{terms} terms in {text}");
    }
}

#[test]
fn a_harness_states_its_profile() {
    use squall_harness::{Framing, Tolerance};
    let failover = std::time::Duration::from_secs(20);
    let harness = holding(|_| 0).failover(failover).framing(Framing::Http2);
    let harness = harness
        .tolerates(Tolerance::AllButOne)
        .unsupported_fault("pause");
    let systems = squall_engine::Systems::new(vec![harness.pack()]);
    let parse = |keys: &str| {
        let text = format!("format: 1\nname: x\nduration: 2s\n{TWO_IDLE_NODES}\n{keys}");
        squall_engine::scenario::parse("x", &text, &systems).map_err(|error| error.to_string())
    };
    let scenario = parse("").unwrap().scenario;
    assert!(scenario.liveness.within > failover);
    assert_eq!(scenario.profile().framing, Framing::Http2);
    assert_eq!(scenario.profile().tolerance, Tolerance::AllButOne);
    let error = parse("faults: [{ at: 1s, pause: { target: n1, for: 1s } }]").err();
    assert!(error.unwrap().contains("`unsupported_fault`"));
}

#[test]
fn a_node_that_neither_listens_nor_sends_is_not_ready() {
    for (working_boots, expect) in [
        (0, "n2 never became ready"),
        (1, "not-rejoined"),
        (2, "Valid"),
    ] {
        let boots = Arc::new(Mutex::new(0..));
        let harness = register(2).service(move |node: Node| {
            let hangs = node.id() == 2 && boots.lock().unwrap().next() >= Some(working_boots);
            async move {
                if hangs {
                    std::future::pending().await
                } else {
                    serve(node, Some).await
                }
            }
        });
        let body = "cluster: { nodes: 2 }\nworkloads: [mixed: { clients: 2, think: 100ms }]\n\
                    faults: [{ at: 500ms, restart: { target: n2 } }]";
        let verdict = format!("{:?}", check(harness, "liveness", body).0);
        assert!(verdict.contains(expect), "{verdict}");
    }
}

#[test]
fn a_node_that_listens_must_respond_unless_it_is_a_witness() {
    for (is_witness, expect) in [(false, "n3 never became ready"), (true, "Valid")] {
        let harness = register(2).service(move |node: Node| async move {
            let serves = node.id() < 3;
            if serves || is_witness {
                return serve(node, move |value| serves.then_some(value)).await;
            }
            let _listener = TcpListener::bind(node.addr()).await?;
            std::future::pending().await
        });
        let body = "cluster: { nodes: 3 }\nworkloads: [mixed: { clients: 2, think: 100ms }]";
        let verdict = format!("{:?}", check(harness, "liveness", body).0);
        assert!(verdict.contains(expect), "{verdict}");
    }
}

#[test]
fn a_checker_with_nothing_to_compare_does_not_make_a_run_valid() {
    for (responds, expect) in [
        (true, "only n1 reported"),
        (false, "no operation succeeded"),
    ] {
        let harness = register(2).service(move |node: Node| {
            if node.id() == 1 {
                node.state_probe(|| (0, 0));
            }
            serve(node, move |value| responds.then_some(value))
        });
        let body = "workloads: [mixed: { clients: 1, think: 300ms }]";
        let history = simulate(&harness.pack(), body).unwrap();
        let results = squall_judge::check_history(&history, &["replicas-equal".into()], &[]);
        let verdicts = format!("{:?}", results.verdicts);
        assert!(verdicts.contains(expect), "{verdicts}");
    }
}
