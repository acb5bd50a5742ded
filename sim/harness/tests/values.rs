//! Tests the pack (a service with its workloads and checkers) that a `Harness` builds, without
//! going through the command line.

use serde::{Deserialize, Serialize};
use squall_harness::{CallError, Client, CompletedOp, Harness, Node, Operation, Verdict};
use squall_history::{
    ClientId, Entry, EntryKind, OpId, SimTime, Untyped, View, read_jsonl, write_jsonl,
};
use squall_run::{Pack, RealContext, StreamSink, run, service};
use squall_scenario::{Vocabulary, parse, plan};
use std::{net::SocketAddr, sync::Arc, time::Duration};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Read,
    Add(u32),
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        *self == Op::Read
    }
}

struct RefusingClient;

impl Client for RefusingClient {
    type Op = Op;
    type Answer = u32;

    async fn call(&mut self, _op: &Op) -> Result<u32, CallError> {
        Err(CallError::refused("no service"))
    }
}

fn never_more_than_nine(ops: &[CompletedOp<Op, u32>]) -> Verdict {
    match ops
        .iter()
        .find(|op| op.output().is_some_and(|sum| *sum > 9))
    {
        Some(op) => Verdict::invalid(
            "too-much",
            op.invoked,
            format!("{:?} returned {:?}", op.ask, op.output()),
        ),
        None => Verdict::Valid,
    }
}

fn counter() -> Arc<dyn Pack> {
    Harness::new("counter")
        .service(|_| std::future::pending::<Result<(), String>>())
        .client(|_: SocketAddr| RefusingClient)
        .workload("adds", "additions and reads", |rng| {
            if rng.below(3) == 0 {
                Op::Read
            } else {
                Op::Add(1)
            }
        })
        .specification(0, |sum, op, result| {
            let after = if let Op::Add(more) = op {
                sum + more
            } else {
                *sum
            };
            result
                .is_none_or(|result| *result == after)
                .then_some(after)
        })
        .check("small", "the sum never exceeds nine", never_more_than_nine)
        .pack()
}

/// Checks a sequential history of (operation, response) pairs with the counter service's checkers,
/// and returns their verdicts.
fn verdicts(calls: &[(&str, u32)]) -> Vec<(&'static str, &'static str)> {
    let pack = counter();
    let json = |text: &str| Untyped(serde_json::from_str(text).expect("JSON"));
    let mut history = Vec::new();
    for (i, (ask, response)) in (1..).zip(calls) {
        let line = |what: EntryKind| Entry {
            t: SimTime(i),
            what,
        };
        history.push(line(EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(i),
            ask: json(ask).into(),
        }));
        history.push(line(EntryKind::Ok {
            op: OpId(i),
            output: json(&response.to_string()).into(),
            position: None,
        }));
    }
    let mut text = Vec::new();
    write_jsonl(&history, &mut text).unwrap();
    let history = read_jsonl(&text[..], pack.dialect()).unwrap();
    let view = View::new(&history);
    pack.checkers()
        .iter()
        .map(|checker| (checker.name, (checker.check)(&view).as_str()))
        .collect()
}

#[test]
fn the_specification_and_custom_checks_apply_to_a_stored_history() {
    let right = [(r#"{"add": 4}"#, 4), (r#""read""#, 4), (r#"{"add": 5}"#, 9)];
    assert_eq!(
        verdicts(&right),
        [("linearizable", "valid"), ("small", "valid")]
    );
    assert_eq!(
        verdicts(&[(r#"{"add": 4}"#, 4), (r#""read""#, 5)]),
        [("linearizable", "invalid"), ("small", "valid")]
    );
    assert_eq!(
        verdicts(&[(r#"{"add": 12}"#, 12)]),
        [("linearizable", "valid"), ("small", "invalid")]
    );
}

#[test]
fn checkers_do_not_apply_without_operations() {
    let pack = counter();
    assert!(
        pack.checkers()
            .iter()
            .all(|checker| !(checker.applies)(&View::new(&[])))
    );
}

#[test]
fn each_distinct_read_is_repeated_once_at_the_end() {
    let pack = counter();
    let mut final_reads = pack.leftovers();
    let ask = |text: &str| {
        let line = format!("{{\"squall_history\":6}}\n{}\n", invoked(text));
        let history = read_jsonl(line.as_bytes(), pack.dialect()).unwrap();
        let EntryKind::Invoke { ask, .. } = history[0].what.clone() else {
            panic!("an invocation")
        };
        ask
    };
    for text in [r#""read""#, r#"{"add":1}"#, r#""read""#] {
        final_reads.asked(&ask(text));
    }
    assert_eq!(final_reads.reads(), [ask(r#""read""#)]);
    assert_eq!(
        (ask(r#"{"add":1}"#).verb(), ask(r#"{"add":1}"#).to_string()),
        ("add", "add 1".to_string())
    );
}

fn invoked(ask: &str) -> String {
    let ask: squall_history::Op = Untyped(serde_json::from_str(ask).expect("JSON")).into();
    squall_history::to_line(&Entry {
        t: SimTime(1),
        what: EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(1),
            ask,
        },
    })
}

#[test]
fn only_a_refused_connection_is_a_definite_failure() {
    use std::io::{Error, ErrorKind};
    for (kind, certain) in [
        (ErrorKind::ConnectionRefused, true),
        (ErrorKind::ConnectionReset, false),
        (ErrorKind::UnexpectedEof, false),
        (ErrorKind::TimedOut, false),
        (ErrorKind::NotFound, false),
    ] {
        assert_eq!(
            matches!(CallError::from(Error::from(kind)), CallError::Refused(_)),
            certain,
            "{kind}"
        );
    }
}

#[test]
fn replicas_at_the_same_index_must_have_the_same_state() {
    for (differs, expected) in [(false, "valid"), (true, "invalid")] {
        let pack = Harness::new("holders")
            .service(move |node: Node| async move {
                let held = if differs && node.id() == 2 {
                    "another"
                } else {
                    "the same"
                };
                node.state_probe(move || (7, held));
                std::future::pending::<Result<(), String>>().await
            })
            .client(|_: SocketAddr| RefusingClient)
            .workload("reads", "reads only", |_| Op::Read)
            .specification(0, |held: &u32, _, response| {
                response.is_none_or(|value| value == held).then_some(*held)
            })
            .pack();
        let text = "format: 1\nname: x\nsystem: holders\ncluster: { nodes: 3 }\nduration: 1s\nworkloads: [ reads: { clients: 1 } ]\n";
        let scenario = parse(
            "x",
            text,
            &Vocabulary {
                services: vec![Arc::new(service(&*pack))],
            },
        )
        .unwrap_or_else(|e| panic!("{e}"));
        let history = run(&plan(&scenario, 1), pack.clone()).unwrap().history;
        let verdicts = squall_judge::check_all(
            &View::new(&history),
            &["replicas-equal".to_string()],
            pack.checkers(),
        );
        assert_eq!(
            verdicts
                .iter()
                .map(|(name, verdict)| (*name, verdict.as_str()))
                .collect::<Vec<_>>(),
            [("replicas-equal", expected)]
        );
    }
}

#[test]
#[should_panic(expected = "the client's code panicked")]
fn a_client_panic_aborts_a_recording() {
    let pack = Harness::<Op, u32>::new("panics")
        .service(|_| std::future::pending::<Result<(), String>>())
        .client_fn(|_, _| async { panic!("a bug in the client") })
        .workload("reads", "reads only", |_| Op::Read)
        .pack();
    let line = invoked(r#""read""#);
    let history = read_jsonl(
        format!("{{\"squall_history\":6}}\n{line}\n").as_bytes(),
        pack.dialect(),
    )
    .unwrap();
    let EntryKind::Invoke { ask, .. } = &history[0].what else {
        panic!("an invocation")
    };
    let endpoints = vec!["127.0.0.1:1".parse().unwrap()];
    let context = RealContext {
        endpoints,
        op_timeout: Duration::from_secs(1),
        retries: None,
        ordinal: 1,
        sink: StreamSink::new(|_| {}),
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async { drop(pack.connect(context).unwrap().call(ask).await) });
}
