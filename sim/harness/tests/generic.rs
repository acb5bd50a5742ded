//! Runs the generic suite with every kind of nodes and transport.

use crate::verdicts::simulate;
use serde_json::{Value as Json, json};
use squall_harness::{
    CallError, Harness, Node, Verdict,
    generic::{Request, Response},
    host::net::{TcpListener, TcpStream},
};
use squall_history::EntryKind;
use squall_run::Pack;
use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

const SET_AND_QUEUE: &str = "cluster: { nodes: 1 }
workloads: [set: { clients: 1, think: 40ms }, queue: { clients: 1, think: 40ms }]
faults: [{ at: 400ms, pause: { target: n1, for: 100ms } }]";

/// The state of a server like that of `programs/collections.c`.
#[derive(Default)]
struct Store {
    set: Vec<String>,
    queue: VecDeque<String>,
    balances: BTreeMap<i64, i64>,
    writes: u32,
    is_lossy: bool,
}

impl Store {
    fn transfer(&mut self, [from, to, amount]: [i64; 3]) -> bool {
        let source = self.balances.entry(from).or_insert(100);
        if *source < amount {
            return false;
        }
        *source -= amount;
        *self.balances.entry(to).or_insert(100) += amount - i64::from(self.is_lossy);
        true
    }

    fn apply(&mut self, op: &str, value: &str) -> Json {
        match op {
            "read" => return json!(self.set),
            "balances" => return json!(self.balances),
            "transfer" => return json!(self.transfer(serde_json::from_str(value).unwrap())),
            "dequeue" => return json!(self.queue.pop_front()),
            _ if self.is_lossy && self.writes % 5 == 4 => {}
            "add" => self.set.push(value.into()),
            _ => self.queue.push_back(value.into()),
        }
        self.writes += 1;
        Json::Null
    }
}

async fn serve(node: Node, store: Arc<Mutex<Store>>) -> io::Result<()> {
    let listener = TcpListener::bind(node.addr()).await?;
    loop {
        let (mut stream, mut line) = (BufReader::new(listener.accept().await?.0), String::new());
        stream.read_line(&mut line).await?;
        let words: Vec<&str> = line.split(['/', ' ']).collect();
        let body = json!({ "value": store.lock().unwrap().apply(words[2], words[3]) });
        stream.write_all(body.to_string().as_bytes()).await?;
    }
}

async fn call(node: SocketAddr, request: Request) -> Result<Response, CallError> {
    let (mut stream, mut text) = (TcpStream::connect(node).await?, String::new());
    let path = match request.names() {
        ("bank", "read") => "balances/".to_string(),
        ("bank", op) => {
            let numbers = ["from", "to", "amount"].map(|name| request.number(name));
            format!("{op}/{}", json!(numbers))
        }
        (_, op) => format!("{op}/{}", request.value),
    };
    let head = format!("POST /{path} HTTP/1.0\r\n\r\n");
    stream.write_all(head.as_bytes()).await?;
    stream.read_to_string(&mut text).await?;
    let body = text.lines().last().unwrap_or_default();
    let body: Json = serde_json::from_str(body).map_err(CallError::unknown)?;
    Response::from_json(&request, body.get("value")).map_err(CallError::unknown)
}

fn in_process(is_lossy: bool) -> Harness<Request, Response> {
    let store = move || Store {
        is_lossy,
        ..Store::default()
    };
    Harness::generic("x")
        .service(move |node| serve(node, Arc::new(store().into())))
        .client_fn(call)
}

fn verdicts(pack: &Arc<dyn Pack>, body: &str) -> BTreeMap<&'static str, Verdict> {
    let checked = squall_judge::check_history(&simulate(pack, body).unwrap(), &[], pack.checkers());
    checked.verdicts.into_iter().collect()
}

#[test]
#[cfg(all(feature = "binary", target_os = "linux", target_arch = "x86_64"))]
fn one_scenario_runs_through_every_transport() {
    use squall_binary::{BinaryPack, Overrides, SystemFile};
    const PROGRAM: &str = "protocol: json-lines
client: { binary: ./a.out, args: [client], workloads: [set, queue] }";
    const HTTP: &str = "protocol: http
http:
  set:
    add: 'POST /add/{value}'
    read: { method: POST, path: /read, value: { pointer: /value } }
  queue:
    enqueue: 'POST /enqueue/{value}'
    dequeue: { method: POST, path: /dequeue, value: { pointer: /value } }";

    let dir = tempfile::tempdir().unwrap();
    let mut cc = std::process::Command::new("cc");
    cc.arg(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/programs/collections.c"
    ));
    assert!(cc.current_dir(&dir).status().unwrap().success());
    for (mode, expected) in [("correct", "valid"), ("lossy", "invalid")] {
        let system = |client: &str| -> Arc<dyn Pack> {
            let head = "format: 1\nname: x\nbinary: ./a.out\nports: { client: 80 }";
            let text = format!("{head}\nargs: [{mode}]\n{client}");
            let file = SystemFile::parse(&dir.path().join("x.yaml"), &text).unwrap();
            Arc::new(BinaryPack::new(file, &Overrides::default()))
        };
        let server = squall_harness::Binary::new(dir.path().join("a.out"));
        let mixed = Harness::generic("x").binary(server.args([mode]).client_port(80));
        for (name, pack) in [
            ("templates", system(HTTP)),
            ("program", system(PROGRAM)),
            ("Rust client", mixed.client_fn(call).pack()),
            ("in process", in_process(mode == "lossy").pack()),
        ] {
            let all = verdicts(&pack, SET_AND_QUEUE);
            let found = ["liveness", "durable", "linearizable"].map(|it| all[it].as_str());
            assert_eq!(found, ["valid", expected, expected], "{name}: {all:#?}");
        }
    }
}

#[test]
fn a_bank_must_keep_its_total() {
    let body = "cluster: { nodes: 1 }
workloads: [bank: { clients: 2, think: 40ms, isolation: strict-serializable }]";
    for (is_lossy, expected) in [(false, "valid"), (true, "invalid")] {
        let all = verdicts(&in_process(is_lossy).pack(), body);
        let found = ["balances", "durable", "linearizable"].map(|it| all[it].as_str());
        assert_eq!(found, [expected; 3], "{all:#?}");
    }
}

#[test]
fn a_witness_says_which_members_of_a_set_it_shows() {
    // Only a long history is checked one member at a time.
    let body = "cluster: { nodes: 1 }\nworkloads: [set: { clients: 4, think: 5ms }]";
    let all = verdicts(&in_process(true).pack(), body);
    let Verdict::Invalid(witness) = &all["linearizable"] else {
        panic!("{all:#?}")
    };
    assert!(
        witness.details[0].starts_with("with everything but "),
        "{witness:?}"
    );
}

#[test]
fn final_reads_compare_every_replica() {
    let body = "cluster: { nodes: 2 }
workloads: [set: { clients: 2, think: 40ms, consistency: eventual, settle: 1s }]";
    let all = verdicts(&in_process(false).pack(), body);
    assert_eq!(all["convergence"].as_str(), "invalid", "{all:#?}");
}

#[test]
fn replication_through_shared_memory_is_not_valid() {
    let shared = Arc::<Mutex<Store>>::default();
    let harness = in_process(false).service(move |node| serve(node, shared.clone()));
    let all = verdicts(
        &harness.pack(),
        "cluster: { nodes: 2 }\nworkloads: [set: { clients: 2, think: 40ms }]",
    );
    assert!(
        matches!(&all["linearizable"], Verdict::Unknown(why) if why.contains("statics")),
        "{all:#?}"
    );
}

#[test]
fn a_response_of_the_wrong_variant_is_a_setup_error() {
    let done = |node, request| async move { call(node, request).await.map(|_| Response::Done) };
    let all = verdicts(&in_process(false).client_fn(done).pack(), SET_AND_QUEUE);
    assert!(
        matches!(&all["client-setup"], Verdict::Unknown(why) if why.contains("must be `Value`")),
        "{all:#?}"
    );
}

#[test]
fn a_custom_checker_receives_generic_requests() {
    let harness = in_process(false).check("last", "names the last operation", |ops| {
        Verdict::Unknown(ops[ops.len() - 1].ask.to_string())
    });
    let all = verdicts(&harness.pack(), SET_AND_QUEUE);
    assert_eq!(all["last"], Verdict::Unknown("dequeue queue1".into()));
}

#[test]
fn a_client_changes_node_periodically_and_honours_retries() {
    // Returns the number of changes of node during the first `ops` operations.
    let changes = |harness: Harness<Request, Response>, ops: u64| {
        let body = "clients: { retries: 2 }\nworkloads: [set: { clients: 1, think: 5ms }]";
        let history = simulate(&harness.pack(), body).unwrap();
        let entries = history.iter().map(|entry| &entry.what);
        let first =
            entries.take_while(|it| !matches!(it, EntryKind::Invoke { op, .. } if op.0 > ops));
        let mut nodes = Vec::from_iter(first.filter_map(|it| match it {
            EntryKind::Asks { node, .. } if *node != squall_history::NodeId::NONE => Some(node),
            _ => None,
        }));
        nodes.dedup();
        nodes.len() - 1
    };
    let accept =
        |_, request| async move { Ok(Response::from_json(&request, Some(&Json::Null)).unwrap()) };
    assert_eq!(changes(in_process(false).client_fn(accept), 70), 2);
    let reject = |_, _| async { Err(CallError::refused("busy")) };
    assert_eq!(changes(in_process(false).client_fn(reject), 1), 2);
}
