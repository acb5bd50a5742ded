//! Examples of each anomaly. The comparison with brute-force oracles is in `tests/differential`.

use super::*;
use crate::{CallId, NEVER, RawCall, RawOutcome, Value};

/// Parses a script of events. `1 append x 1, r x` is an invocation by process 1. It completes with
/// `1 fail`, `1 info`, or `1 ok` and the results of its reads: `_` is nil, `.` the empty list, and
/// `1.2` the list of 1 and 2.
fn history(script: &str, lists: bool) -> RawHistory {
    let seen = |word: &str| match (word, lists) {
        ("_", _) => Value::Nil,
        (".", _) => Value::list(vec![]),
        (all, true) => Value::List(
            all.split('.')
                .map(|n| Value::Int(n.parse().unwrap()))
                .collect(),
        ),
        (one, false) => Value::Int(one.parse().unwrap()),
    };
    let mut calls: Vec<RawCall> = vec![];
    for (position, line) in script.split("; ").enumerate() {
        let (process, rest) = line.trim().split_once(' ').unwrap();
        let process = Value::Int(process.parse().unwrap());
        let open = calls
            .iter_mut()
            .rev()
            .find(|call| call.process == process && call.returned == NEVER && call.times.1 == 0);
        let words: Vec<&str> = rest.split(' ').collect();
        match (words[0], open) {
            ("ok", Some(call)) => {
                let mut results = words[1..].iter();
                let Value::List(steps) = &call.input else {
                    panic!()
                };
                let steps = steps.iter().map(|step| {
                    let Value::List(words) = step else { panic!() };
                    match &words[0] {
                        Value::Text(kind) if &**kind == "r" => Value::list(vec![
                            words[0].clone(),
                            words[1].clone(),
                            seen(results.next().unwrap()),
                        ]),
                        _ => step.clone(),
                    }
                });
                call.end = RawOutcome::Ok(Some(Value::List(steps.collect())));
                call.returned = position;
            }
            ("fail", Some(call)) => {
                (call.end, call.returned) = (RawOutcome::Failed(None), position)
            }
            ("info", Some(call)) => call.times.1 = position as u64,
            _ => {
                let step = |step: &str| {
                    let words: Vec<&str> = step.split(' ').collect();
                    let mut all = vec![Value::text(words[0]), Value::text(words[1])];
                    all.push(
                        words
                            .get(2)
                            .map_or(Value::Nil, |n| Value::Int(n.parse().unwrap())),
                    );
                    Value::list(all)
                };
                let input = Value::List(rest.split(", ").map(step).collect());
                let id = CallId(calls.len() as u64 + 1);
                let (kind, end, times) = ("txn".into(), RawOutcome::Unknown, (0, 0));
                calls.push(RawCall {
                    id,
                    process,
                    kind,
                    key: None,
                    input,
                    end,
                    invoked: position,
                    returned: NEVER,
                    times,
                });
            }
        }
    }
    RawHistory {
        calls,
        remarks: vec![],
    }
}

fn verdict_of(
    history: &RawHistory,
    lists: bool,
    level: Level,
    order: bool,
) -> Result<HistoryVerdict, UnsupportedCall> {
    let workload = if lists {
        Workload::ListAppend
    } else {
        Workload::RwRegister
    };
    check(
        history,
        workload,
        level,
        &mut Options {
            order,
            needs_observation: false,
            ..Options::default()
        },
    )
    .map(|judged| judged.verdict)
}

fn kinds(script: &str, lists: bool, isolation: Level) -> String {
    match verdict_of(&history(script, lists), lists, isolation, false).unwrap() {
        HistoryVerdict::Anomalies(all) => all
            .iter()
            .map(|found| found.kind)
            .collect::<Vec<_>>()
            .join(" "),
        HistoryVerdict::Linearizable(_) => "valid".to_string(),
        other => format!("{other:?}"),
    }
}

use Level::*;

/// Checks rows of `(script, isolation level, expected anomalies)`.
fn table(lists: bool, rows: &[(&str, Level, &str)]) {
    for (script, isolation, expect) in rows {
        assert_eq!(
            kinds(script, lists, *isolation),
            *expect,
            "{script} {isolation:?}"
        );
    }
}

#[test]
fn classifies_list_append_anomalies() {
    let rows = [
        (
            "1 append x 1; 1 ok; 2 r x; 2 ok 1",
            StrictSerializable,
            "valid",
        ),
        // A read misses an acknowledged append.
        (
            "1 append x 1; 1 ok; 2 r x; 2 ok .",
            StrictSerializable,
            "G-single-realtime",
        ),
        ("1 append x 1; 1 ok; 2 r x; 2 ok .", Serializable, "valid"),
        (
            "1 append x 4; 1 ok; 2 append x 5; 2 ok; 3 r x; 3 ok 4",
            StrictSerializable,
            "G-single-realtime",
        ),
        (
            "1 append x 1; 1 ok; 1 r x; 1 ok .",
            StrongSessionSerializable,
            "G-single-process",
        ),
        (
            "1 append x 1; 2 r x; 2 ok .; 1 ok",
            StrictSerializable,
            "valid",
        ),
        // Two transactions append to two keys in opposite orders.
        (
            "1 append x 1, append y 1; 2 append x 2, append y 2; 1 ok; 2 ok; 3 r x, r y; 3 ok 1.2 \
             2.1",
            ReadUncommitted,
            "G0",
        ),
        // Aborted reads, intermediate reads and circular information flow.
        ("1 append x 1; 1 fail; 2 r x; 2 ok 1", ReadCommitted, "G1a"),
        (
            "1 append x 1; 1 fail; 2 r x; 2 ok 1",
            ReadUncommitted,
            "valid",
        ),
        (
            "1 append x 1, append x 2; 2 r x; 2 ok 1; 1 ok",
            ReadCommitted,
            "G1b",
        ),
        (
            "1 append x 1, r y; 2 append y 2, r x; 1 ok 2; 2 ok 1",
            ReadCommitted,
            "G1c",
        ),
        // Read skew: a cycle with one anti-dependency.
        (
            "1 append x 1, append y 1; 2 r x, r y; 1 ok; 2 ok 1 .; 3 r y; 3 ok 1",
            SnapshotIsolation,
            "G-single",
        ),
        (
            "1 append x 1, append y 1; 2 r x, r y; 1 ok; 2 ok 1 .; 3 r y; 3 ok 1",
            ReadCommitted,
            "valid",
        ),
        // Write skew: each transaction misses the other's write.
        (
            "1 r x, append y 1; 2 r y, append x 1; 1 ok .; 2 ok .; 3 r x, r y; 3 ok 1 1",
            Serializable,
            "G2-item",
        ),
        (
            "1 r x, append y 1; 2 r y, append x 1; 1 ok .; 2 ok .; 3 r x, r y; 3 ok 1 1",
            SnapshotIsolation,
            "valid",
        ),
        // Long fork: two readers see two writes in two orders.
        (
            "1 append x 1; 2 append y 1; 3 r x, r y; 4 r x, r y; 1 ok; 2 ok; 3 ok 1 .; 4 ok . 1",
            SnapshotIsolation,
            "G-nonadjacent",
        ),
        // Lost update: two transactions read the same version, and both append to it.
        (
            "1 r x, append x 1; 2 r x, append x 2; 1 ok .; 2 ok .; 3 r x; 3 ok 1.2",
            SnapshotIsolation,
            "lost-update G-single",
        ),
        (
            "1 r x, append x 1; 2 r x, append x 2; 1 ok .; 2 ok .; 3 r x; 3 ok 1.2",
            ReadCommitted,
            "valid",
        ),
        ("1 r x; 2 r x; 1 ok 1; 2 ok .", ReadUncommitted, "unwritten"),
        (
            "1 append x 1; 1 ok; 2 r x; 2 ok 1.1",
            ReadUncommitted,
            "duplicate-elements",
        ),
        (
            "1 append x 1; 2 append x 2; 1 ok; 2 ok; 3 r x; 3 ok 1; 4 r x; 4 ok 2",
            ReadUncommitted,
            "incompatible-order",
        ),
        ("1 append x 1, r x; 1 ok .", SnapshotIsolation, "internal"),
        (
            "1 r x, append x 1, r x; 1 ok . 1",
            StrictSerializable,
            "valid",
        ),
        // An unknown append is committed once it has been read.
        (
            "1 append x 1; 1 info; 2 r x; 2 ok .",
            StrictSerializable,
            "valid",
        ),
        (
            "1 append x 1; 1 info; 2 r x; 2 ok 1; 3 r x; 3 ok .",
            StrictSerializable,
            "G-single-realtime",
        ),
        // Appends that are never read.
        (
            "1 append x 1; 1 ok; 2 r x, append x 2; 2 ok 1",
            StrictSerializable,
            "valid",
        ),
        (
            "1 append x 1; 1 ok; 2 append x 2; 3 append x 3; 2 ok; 3 ok; 4 r x; 4 ok 1",
            StrictSerializable,
            "G-single-realtime",
        ),
        // Reads that no execution produces.
        (
            "1 append x 4, append x 5, append x 6; 1 ok; 2 r x; 2 ok 5.4.6",
            ReadUncommitted,
            "reordered-appends",
        ),
        (
            "1 append x 4, append x 5, append x 6; 1 ok; 2 r x; 2 ok 4.6",
            Serializable,
            "reordered-appends",
        ),
        ("1 r x, append x 4; 1 ok 4", ReadCommitted, "future-read"),
        (
            "1 append x 4, r x; 1 ok 4.4",
            Serializable,
            "duplicate-elements",
        ),
        // Every read of a key is checked, not only the first.
        (
            "1 append x 1; 1 fail; 2 r x, r x; 2 ok . 1",
            ReadCommitted,
            "G1a",
        ),
        (
            "1 append x 1; 2 r x, r x; 1 ok; 2 ok . 1",
            ReadCommitted,
            "valid",
        ),
        (
            "1 append x 1; 2 r x, r x; 1 ok; 2 ok . 1",
            RepeatableRead,
            "internal",
        ),
        // A dirty read of an append that is rolled back says nothing about the order.
        (
            "1 append x 1; 2 r x; 2 ok 1; 1 fail; 1 append x 2; 1 ok; 2 r x; 2 ok 2",
            ReadUncommitted,
            "valid",
        ),
        // An unknown append may commit after the next transaction of its process, but not before
        // the previous one.
        (
            "1 append x 1; 1 info; 1 r x; 1 ok .; 2 r x; 2 ok 1",
            StrongSessionSerializable,
            "valid",
        ),
        (
            "1 r x; 1 ok 1; 1 append x 1; 1 info",
            StrongSessionSerializable,
            "G1c-process",
        ),
        (
            "1 append x 1; 1 ok; 1 append y 1; 1 info; 1 r x, r y; 1 ok . 1",
            StrongSessionSerializable,
            "G-single-process",
        ),
        (
            "1 append x 1; 1 ok; 1 r x; 1 ok .",
            StrongSessionSnapshotIsolation,
            "G-single-process",
        ),
        (
            "1 append x 1; 1 ok; 1 r x; 1 ok .",
            SnapshotIsolation,
            "valid",
        ),
        (
            "1 r x, append y 1; 2 r y, append x 1; 1 ok .; 2 ok .",
            StrongSessionSnapshotIsolation,
            "valid",
        ),
        (
            "1 r x, append y 1; 2 r y, append x 1; 1 ok .; 2 ok .",
            RepeatableRead,
            "G2-item",
        ),
        // Write skew needs concurrent transactions, and those cannot both append to z.
        (
            "1 r x, append y 1, append z 1; 2 r y, append x 1, append z 2; 1 ok .; 2 ok .",
            SnapshotIsolation,
            "G-single",
        ),
    ];
    table(true, &rows);
}

#[test]
fn classifies_register_anomalies() {
    let rows = [
        ("1 w x 1; 1 ok; 2 r x; 2 ok 1", StrictSerializable, "valid"),
        (
            "1 w x 1; 1 ok; 2 r x; 2 ok _",
            StrictSerializable,
            "G-single-realtime",
        ),
        ("1 w x 1; 1 ok; 2 r x; 2 ok 2", ReadUncommitted, "unwritten"),
        ("1 w x 1; 1 fail; 2 r x; 2 ok 1", ReadCommitted, "G1a"),
        ("1 w x 1, w x 2; 2 r x; 2 ok 1; 1 ok", ReadCommitted, "G1b"),
        (
            "1 w x 1, r y; 2 w y 2, r x; 1 ok 2; 2 ok 1",
            ReadCommitted,
            "G1c",
        ),
        (
            "1 w x 1, r x; 1 ok 2; 2 w x 2; 2 ok",
            SnapshotIsolation,
            "internal",
        ),
        (
            "1 r x, w x 1; 2 r x, w x 2; 1 ok _; 2 ok _",
            SnapshotIsolation,
            "lost-update",
        ),
        (
            "1 w x 1, w y 1; 2 r x, r y; 1 ok; 2 ok 1 _",
            SnapshotIsolation,
            "G-single",
        ),
        (
            "1 r x, w y 1; 2 r y, w x 1; 1 ok _; 2 ok _",
            Serializable,
            "G2-item",
        ),
        (
            "1 w x 1; 2 w y 1; 3 r x, r y; 4 r x, r y; 1 ok; 2 ok; 3 ok 1 _; 4 ok _ 1",
            SnapshotIsolation,
            "G-nonadjacent",
        ),
        (
            "1 w x 1; 1 ok; 2 w x 2; 2 ok; 3 r x; 3 ok 1",
            StrictSerializable,
            "G-single-realtime",
        ),
        (
            "1 w x 1; 1 ok; 2 w x 2; 2 ok; 3 r x; 3 ok 1",
            Serializable,
            "valid",
        ),
        // Sequential consistency allows stale reads, but not reads that go back in time within a
        // process.
        (
            "1 w x 1; 1 ok; 2 r x; 2 ok _; 2 r x; 2 ok 1",
            StrongSessionSerializable,
            "valid",
        ),
        (
            "1 w x 1; 1 ok; 2 r x; 2 ok 1; 2 r x; 2 ok _",
            StrongSessionSerializable,
            "G-single-process",
        ),
        (
            "1 w x 1; 1 ok; 2 r x; 2 ok 1; 2 r x; 2 ok _",
            Serializable,
            "valid",
        ),
        (
            "1 w x 1; 1 ok; 2 r x, w x 2; 2 ok 1; 3 r x, w x 3; 3 ok 2; 4 r x; 4 ok 3",
            StrictSerializable,
            "valid",
        ),
        (
            "1 w x 1; 1 info; 2 r x; 2 ok _; 3 r x; 3 ok 1; 4 r x; 4 ok _",
            StrictSerializable,
            "G-single-realtime",
        ),
        ("1 r x, w x 1; 1 ok 1", Serializable, "future-read"),
        (
            "1 w x 5; 1 ok; 1 w x 6; 1 ok; 1 r x; 1 ok 5",
            StrongSessionSerializable,
            "G-single-process",
        ),
        (
            "1 w x 5; 1 ok; 1 w x 6; 1 ok; 1 r x; 1 ok 5",
            StrongSessionSnapshotIsolation,
            "G-single-process",
        ),
        (
            "1 w x 5; 2 w x 6; 1 ok; 2 ok; 3 r x; 3 ok 6; 4 r x; 4 ok 5",
            StrictSerializable,
            "G-single-realtime",
        ),
        // A fractured read of two blind writes.
        (
            "1 w x 1, w y 1; 2 w x 2, w y 2; 3 r x, r y; 1 ok; 2 ok; 3 ok 1 2",
            Serializable,
            "G-single",
        ),
    ];
    table(false, &rows);
}

#[test]
fn malformed_histories_are_rejected() {
    let twice = "1 append x 1; 1 ok; 2 append x 1; 2 ok";
    let text = verdict_of(&history(twice, true), true, StrictSerializable, false)
        .unwrap_err()
        .to_string();
    assert_eq!(
        text,
        "`txn` by process 2: writes 1 to key x, as call 1 does; the values written to a key must \
         be unique"
    );
    let nil = RawHistory {
        calls: history("1 w x 1; 1 ok", false).calls,
        remarks: vec![],
    };
    assert!(
        verdict_of(&nil, true, StrictSerializable, false)
            .unwrap_err()
            .to_string()
            .contains("`[append k v]`")
    );
}

#[test]
fn a_cycle_is_explained_edge_by_edge() {
    let script = "1 append x 1, append y 1; 2 r x, r y; 1 ok; 2 ok 1 .; 3 r y; 3 ok 1";
    let HistoryVerdict::Anomalies(all) =
        verdict_of(&history(script, true), true, SnapshotIsolation, false).unwrap()
    else {
        panic!()
    };
    assert_eq!(
        all[0].steps,
        [
            "call 2 comes before call 1: it did not observe 1 in key y, which call 1 appended",
            "call 1 comes before call 2: it appended 1 to key x, which call 2 read",
        ]
    );
    assert_eq!(all[0].calls, [CallId(2), CallId(1)]);
}

#[test]
fn an_inferred_version_order_is_explained() {
    let script = "1 w x 5; 1 ok; 1 w x 6; 1 ok; 1 r x; 1 ok 5";
    let HistoryVerdict::Anomalies(all) = verdict_of(
        &history(script, false),
        false,
        StrongSessionSerializable,
        false,
    )
    .unwrap() else {
        panic!()
    };
    assert_eq!(
        all[0].steps,
        [
            "call 3 comes before call 2: it read 5 from key x before call 2 wrote 6",
            "call 2 comes before call 3: process 1 ran them in this order",
            "5 precedes 6 in key x: the opposite order leads to a cycle involving calls 1, 2",
        ]
    );
    assert_eq!(all[0].calls, [3, 2, 1].map(CallId));
}

#[test]
fn a_search_that_reaches_its_bound_is_unknown() {
    let history = history("1 w x 5; 2 w x 6; 1 ok; 2 ok; 3 r x; 3 ok 5", false);
    let txns = Txns::parse(&history, Workload::RwRegister).unwrap();
    let verdict = |budget, mut options| {
        check_within(&txns, StrictSerializable, budget, &mut options)
            .unwrap()
            .verdict
    };
    let exhausted = verdict(
        Budget {
            work: 0,
            choices: 0,
        },
        Options::default(),
    );
    assert!(matches!(exhausted, HistoryVerdict::Unknown(why) if why.contains("bound")));
    let stopped = Options::with_callbacks(|_| false, |_| false, |_| {});
    let stopped = verdict(schedule::budget(&txns), stopped);
    assert!(matches!(stopped, HistoryVerdict::Unknown(why) if why.contains("stopped")));
    let order = vec![(None, [2, 1, 3].map(CallId).to_vec())];
    assert_eq!(
        verdict(
            schedule::budget(&txns),
            Options {
                order: true,
                ..Options::default()
            }
        ),
        HistoryVerdict::Linearizable(order)
    );
}

#[test]
fn the_replay_rejects_wrong_executions() {
    use Event::{Commit, Start};
    let history = history("1 w x 5; 1 ok; 1 w x 6; 1 ok; 2 r x; 2 ok 5", false);
    let txns = Txns::parse(&history, Workload::RwRegister).unwrap();
    let serial = |order: &[u32]| {
        order
            .iter()
            .flat_map(|txn| [Start(*txn), Commit(*txn)])
            .collect::<Vec<_>>()
    };
    let replay = |events: &[Event], level: Level| replay::replay(&txns, events, level.rules());
    assert_eq!(
        replay(&serial(&[0, 2, 1]), StrongSessionSerializable),
        Ok(())
    );
    assert_eq!(
        replay(&serial(&[0, 2, 1]), StrictSerializable),
        Err(1),
        "real time"
    );
    assert_eq!(
        replay(&serial(&[1, 0, 2]), StrongSessionSerializable),
        Err(1),
        "process order"
    );
    assert_eq!(
        replay(&serial(&[0, 1, 2]), Serializable),
        Err(2),
        "a wrong read"
    );
    assert_eq!(
        replay(&serial(&[0, 2]), Serializable),
        Err(1),
        "a missing transaction"
    );
    let overlapping = [
        Start(0),
        Commit(0),
        Start(2),
        Start(1),
        Commit(1),
        Commit(2),
    ];
    assert_eq!(
        (
            replay(&overlapping, SnapshotIsolation),
            replay(&overlapping, Serializable)
        ),
        (Ok(()), Err(2))
    );
    assert_eq!(
        replay(
            &[
                Start(0),
                Start(1),
                Commit(1),
                Commit(0),
                Start(2),
                Commit(2)
            ],
            SnapshotIsolation
        ),
        Err(0),
        "a write conflict"
    );
}
