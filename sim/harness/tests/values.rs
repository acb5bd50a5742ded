//! What a harness makes of the values that it is given: its pack, judged by hand.

use serde::{Deserialize, Serialize};
use squall_harness::{Client, CompletedOp, Harness, Node, Operation, Unanswered, Verdict};
use squall_history::{
    ClientId, Entry, EntryKind, OpId, SimTime, Untyped, View, read_jsonl, write_jsonl,
};
use squall_run::{Pack, RealContext, StreamSink, run, service};
use squall_scenario::{Vocabulary, parse, plan};
use std::{net::SocketAddr, sync::Arc, time::Duration};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Look,
    Add(u32),
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        *self == Op::Look
    }
}

struct Nobody;

impl Client for Nobody {
    type Op = Op;
    type Answer = u32;

    async fn call(&mut self, _op: &Op) -> Result<u32, Unanswered> {
        Err(Unanswered::refused("nobody is there"))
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
        .client(|_: SocketAddr| Nobody)
        .workload("adds", "it adds, and looks", |draws| {
            if draws.below(3) == 0 {
                Op::Look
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
        .check("small", "it never counts beyond nine", never_more_than_nine)
        .pack()
}

/// The verdicts of its checkers over these operations, one after the other, each with its answer.
fn judged(asked: &[(&str, u32)]) -> Vec<(&'static str, &'static str)> {
    let pack = counter();
    let json = |text: &str| Untyped(serde_json::from_str(text).expect("JSON"));
    let mut history = Vec::new();
    for (i, (ask, answer)) in (1..).zip(asked) {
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
            output: json(&answer.to_string()).into(),
            position: None,
        }));
    }
    let mut text = Vec::new();
    write_jsonl(&history, &mut text).expect("memory takes it");
    let history = read_jsonl(&text[..], pack.dialect()).expect("the pack knows its own operations");
    let view = View::new(&history);
    pack.checkers()
        .iter()
        .map(|checker| (checker.name, (checker.check)(&view).word()))
        .collect()
}

#[test]
fn a_specification_and_a_check_judge_what_serde_reads() {
    let right = [(r#"{"add": 4}"#, 4), (r#""look""#, 4), (r#"{"add": 5}"#, 9)];
    assert_eq!(
        judged(&right),
        [("linearizable", "valid"), ("small", "valid")]
    );
    assert_eq!(
        judged(&[(r#"{"add": 4}"#, 4), (r#""look""#, 5)]),
        [("linearizable", "invalid"), ("small", "valid")]
    );
    assert_eq!(
        judged(&[(r#"{"add": 12}"#, 12)]),
        [("linearizable", "valid"), ("small", "invalid")]
    );
}

#[test]
fn a_checker_that_saw_nothing_of_its_own_does_not_apply() {
    let pack = counter();
    assert!(
        pack.checkers()
            .iter()
            .all(|checker| !(checker.applies)(&View::new(&[])))
    );
}

#[test]
fn what_is_asked_in_the_end_is_what_only_read_and_each_once() {
    let pack = counter();
    let mut looks = pack.leftovers();
    let ask = |text: &str| {
        let line = format!("{{\"squall_history\":6}}\n{}\n", invoked(text));
        let history = read_jsonl(line.as_bytes(), pack.dialect()).expect("an operation of its own");
        let EntryKind::Invoke { ask, .. } = history[0].what.clone() else {
            panic!("an invocation")
        };
        ask
    };
    for text in [r#""look""#, r#"{"add":1}"#, r#""look""#] {
        looks.asked(&ask(text));
    }
    assert_eq!(looks.reads(), [ask(r#""look""#)]);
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
fn only_a_connection_that_was_refused_is_certain() {
    use std::io::{Error, ErrorKind};
    for (kind, certain) in [
        (ErrorKind::ConnectionRefused, true),
        (ErrorKind::ConnectionReset, false),
        (ErrorKind::UnexpectedEof, false),
        (ErrorKind::TimedOut, false),
        (ErrorKind::NotFound, false),
    ] {
        assert_eq!(
            matches!(Unanswered::from(Error::from(kind)), Unanswered::Refused(_)),
            certain,
            "{kind}"
        );
    }
}

#[test]
fn replicas_that_have_come_equally_far_hold_the_same() {
    for (differs, expected) in [(false, "valid"), (true, "invalid")] {
        let pack = Harness::new("holders")
            .service(move |node: Node| async move {
                let held = if differs && node.id() == 2 {
                    "another"
                } else {
                    "the same"
                };
                node.holds(move || (7, held));
                std::future::pending::<Result<(), String>>().await
            })
            .client(|_: SocketAddr| Nobody)
            .workload("looks", "it looks", |_| Op::Look)
            .specification(0, |held: &u32, _, answer| {
                answer.is_none_or(|told| told == held).then_some(*held)
            })
            .pack();
        let text = "format: 1\nname: x\nsystem: holders\ncluster: { nodes: 3 }\nduration: 1s\nworkloads: [ looks: { clients: 1 } ]\n";
        let scenario = parse(
            "x",
            text,
            &Vocabulary {
                services: vec![Arc::new(service(&*pack))],
            },
        )
        .unwrap_or_else(|e| panic!("{e}"));
        let history = run(&plan(&scenario, 1), pack.clone())
            .expect("it runs")
            .history;
        let verdicts = squall_judge::check_all(
            &View::new(&history),
            &["replicas-equal".to_string()],
            pack.checkers(),
        );
        assert_eq!(
            verdicts
                .iter()
                .map(|(name, verdict)| (*name, verdict.word()))
                .collect::<Vec<_>>(),
            [("replicas-equal", expected)]
        );
    }
}

#[test]
#[should_panic(expected = "the code of a client panicked")]
fn a_client_that_panics_while_a_cluster_is_recorded_is_no_outcome() {
    let pack = Harness::<Op, u32>::new("panics")
        .service(|_| std::future::pending::<Result<(), String>>())
        .asks(|_, _| async { panic!("the client's own words") })
        .workload("looks", "it looks", |_| Op::Look)
        .pack();
    let line = invoked(r#""look""#);
    let history = read_jsonl(
        format!("{{\"squall_history\":6}}\n{line}\n").as_bytes(),
        pack.dialect(),
    )
    .expect("an operation");
    let EntryKind::Invoke { ask, .. } = &history[0].what else {
        panic!("an invocation")
    };
    let endpoints = vec!["127.0.0.1:1".parse().expect("an address")];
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
        .expect("a runtime");
    runtime.block_on(async { drop(pack.connect(context).expect("it is there").call(ask).await) });
}
