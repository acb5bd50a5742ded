//! Tests of the revision engine, including comparisons with the generic search on random histories.

use super::super::differential::has_generic_order;
use super::{
    super::{
        differential::{differential, value},
        store::State,
    },
    *,
};
use crate::ops::{ClientId, Compare, KeyValue, SeededStream, TxnStep, stream};
use squall_linear::unlimited;

/// Calls `round` with each seed below `seeds`, on all cores.
fn on_all_cores<T: Send>(seeds: u64, round: impl Fn(u64) -> T + Copy + Send) -> Vec<T> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        let share = |core: usize| {
            scope.spawn(move || {
                (core as u64..seeds)
                    .step_by(cores)
                    .map(round)
                    .collect::<Vec<T>>()
            })
        };
        let workers: Vec<_> = (0..cores).map(share).collect();
        workers
            .into_iter()
            .flat_map(|worker| worker.join().unwrap())
            .collect()
    })
}

/// The slow CI stage `cluster` runs many more rounds, in the benchmark `checker`.
#[test]
fn engines_agree_on_random_histories() {
    let histories: u32 = 1_500;
    let round = |seed: u64| {
        differential(&mut stream(seed, "revisions"))
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"))
    };
    let (mut valid, mut invalid, mut gaps, mut quick, mut missed, mut refuted) = (0, 0, 0, 0, 0, 0);
    for round in on_all_cores(histories.into(), round) {
        valid += u32::from(round.legal);
        invalid += u32::from(!round.legal);
        gaps += u32::from(round.legal && round.gaps > 0);
        match (round.legal, round.quickly) {
            (true, true) => quick += 1,
            (true, false) => missed += 1,
            (false, true) => refuted += 1,
            (false, false) => {}
        }
    }
    assert!(
        missed * 200 < quick && refuted > histories * 3 / 100,
        "the single pass accepted {quick}, missed {missed} and refuted {refuted} histories"
    );
    assert!(
        valid > histories * 3 / 10 && invalid > histories / 10 && gaps > histories / 25,
        "too little coverage: {valid} valid, {invalid} invalid, {gaps} with gaps"
    );
}

fn check_history(ops: &[CompletedOp], out_of_model: &OutOfModel) -> Verdict {
    super::check_history(ops, out_of_model, &mut unlimited)
        .map_or_else(Verdict::from, |_| Verdict::Valid)
}

fn completed(
    id: u64,
    request: Op,
    output: Output,
    revision: u64,
    (from, to): (usize, usize),
) -> CompletedOp {
    let (client, invoked) = (ClientId(id as u32), SimTime(from as u64));
    let end = OpEnd::Ok(SimTime(to as u64), output);
    CompletedOp {
        id: OpId(id),
        client,
        ask: request,
        invoked,
        invoked_at: from,
        ended_at: to,
        end,
        position: Some(revision),
    }
}

#[test]
fn each_kind_of_violation_is_named() {
    let put = |k: &str, v: &str| Op::Put {
        key: k.into(),
        value: v.into(),
    };
    let get = |k: &str| Op::Get { key: k.into() };
    let got = |v: Option<&str>| Output::Got {
        value: v.map(str::to_string),
    };
    let past = |at| Op::Range {
        prefix: "a".into(),
        at: Some(at),
    };
    let ranged = |v: &str, r| Output::Ranged {
        kvs: vec![KeyValue {
            key: "a".into(),
            value: v.into(),
            revision: Some(r),
            made: None,
        }],
    };
    let first = || completed(1, put("a", "1"), Output::Done, 2, (0, 1));
    let second = || completed(2, put("a", "2"), Output::Done, 3, (2, 3));
    let cases: Vec<(&str, Vec<CompletedOp>)> = vec![
        (
            "valid",
            vec![
                first(),
                second(),
                completed(3, get("a"), got(Some("2")), 3, (4, 5)),
            ],
        ),
        (
            "valid",
            vec![
                first(),
                second(),
                completed(3, past(2), ranged("1", 2), 3, (4, 5)),
            ],
        ),
        (
            "wrong-historical-read",
            vec![
                first(),
                second(),
                completed(3, past(2), ranged("2", 3), 3, (4, 5)),
            ],
        ),
        (
            "wrong-historical-read",
            vec![
                first(),
                second(),
                completed(3, past(2), Output::Ranged { kvs: vec![] }, 3, (4, 5)),
            ],
        ),
        (
            "stale-read",
            vec![
                first(),
                second(),
                completed(3, get("a"), got(Some("1")), 2, (4, 5)),
            ],
        ),
        (
            "wrong-answer",
            vec![
                first(),
                second(),
                completed(3, get("a"), got(Some("1")), 3, (4, 5)),
            ],
        ),
        (
            "wrong-answer",
            vec![
                first(),
                second(),
                completed(3, get("a"), got(Some("1")), 3, (0, 5)),
            ],
        ),
        (
            "valid",
            vec![
                first(),
                second(),
                completed(3, get("a"), got(Some("1")), 2, (0, 5)),
            ],
        ),
        (
            "duplicate-revision",
            vec![
                first(),
                completed(2, put("b", "2"), Output::Done, 2, (0, 3)),
            ],
        ),
        (
            "write-in-the-past",
            vec![
                completed(1, put("a", "1"), Output::Done, 3, (0, 1)),
                completed(2, put("a", "2"), Output::Done, 2, (2, 3)),
            ],
        ),
        (
            "unexplained-revision",
            vec![
                first(),
                completed(2, put("a", "2"), Output::Done, 4, (2, 3)),
            ],
        ),
    ];
    for (i, (expect, ops)) in cases.into_iter().enumerate() {
        let found = check_history(&ops, &OutOfModel::default());
        let kind = if let Verdict::Invalid(witness) = &found {
            witness.kind
        } else {
            found.as_str()
        };
        assert_eq!(kind, expect, "case {i}: {found:?}");
    }
}

#[test]
fn accepts_repeated_value_but_rejects_write_applied_twice() {
    let open = |id: u64, at: usize| {
        let request = Op::Put {
            key: "a".into(),
            value: "x".into(),
        };
        let (client, invoked) = (ClientId(9), SimTime(at as u64));
        CompletedOp {
            id: OpId(id),
            client,
            ask: request,
            invoked,
            invoked_at: at,
            ended_at: usize::MAX,
            end: OpEnd::Open,
            position: None,
        }
    };
    let range = |id, written, revision, at| {
        let kvs = vec![KeyValue {
            key: "a".into(),
            value: "x".into(),
            revision: Some(written),
            made: None,
        }];
        completed(
            id,
            Op::Range {
                prefix: "a".into(),
                at: None,
            },
            Output::Ranged { kvs },
            revision,
            at,
        )
    };
    let again = completed(
        3,
        Op::Put {
            key: "a".into(),
            value: "x".into(),
        },
        Output::Done,
        3,
        (4, 5),
    );
    assert_eq!(
        check_history(
            &[open(1, 0), range(2, 2, 2, (2, 3)), again],
            &OutOfModel::default()
        ),
        Verdict::Valid
    );
    let other = completed(
        3,
        Op::Put {
            key: "b".into(),
            value: "y".into(),
        },
        Output::Done,
        3,
        (4, 5),
    );
    let twice = [
        open(1, 0),
        range(2, 2, 2, (2, 3)),
        other,
        range(4, 4, 4, (6, 7)),
    ];
    let verdict = check_history(&twice, &OutOfModel::default());
    assert!(matches!(verdict, Verdict::Invalid(w) if w.kind == "written-twice"));
}

#[test]
fn decides_many_unobserved_indeterminate_writes() {
    let mut ops: Vec<CompletedOp> = (1..=200)
        .map(|id| {
            let request = Op::Put {
                key: format!("k{}", id % 2),
                value: format!("v{id}"),
            };
            let (client, invoked) = (ClientId(1), SimTime(id));
            CompletedOp {
                id: OpId(id),
                client,
                ask: request,
                invoked,
                invoked_at: id as usize,
                ended_at: usize::MAX,
                end: OpEnd::Open,
                position: None,
            }
        })
        .collect();
    for (n, id) in (201..=240).enumerate() {
        // Every second revision is a gap.
        let span = (300 + 2 * n, 301 + 2 * n);
        ops.push(completed(
            id,
            Op::Put {
                key: "z".into(),
                value: format!("z{id}"),
            },
            Output::Done,
            3 + 2 * n as u64,
            span,
        ));
    }
    assert_eq!(check_history(&ops, &OutOfModel::default()), Verdict::Valid);
}

/// Generates a history in which the leader repeatedly cannot commit for a while. Requests during a
/// stall time out, but most of them take effect, in order, before the next response.
fn stall(rng: &mut SeededStream) -> Vec<CompletedOp> {
    let (mut state, mut ops, mut line): (State, Vec<CompletedOp>, usize) = Default::default();
    let mut values: Vec<String> = Vec::new();
    let key = |rng: &mut SeededStream| format!("k{}", rng.in_range(1..=6));
    for round in 0..3 {
        for n in 0..60 {
            let id = ops.len();
            let stalled = n >= 20;
            let request = match rng.below(6) {
                0 if !stalled => Op::Get { key: key(rng) },
                1 if !stalled => Op::Range {
                    prefix: "k".into(),
                    at: None,
                },
                0 | 1 => Op::Delete { key: key(rng) },
                2 | 3 => Op::Put {
                    key: key(rng),
                    value: value(id, 0),
                },
                _ => {
                    let some: Option<String> =
                        rng.ratio(2, 3).then(|| values.last().cloned()).flatten();
                    Op::Txn {
                        compare: vec![Compare {
                            key: key(rng),
                            equals: some,
                        }],
                        then: vec![
                            TxnStep::Put {
                                key: key(rng),
                                value: value(id, 1),
                            },
                            TxnStep::Delete { key: key(rng) },
                        ],
                        otherwise: if rng.ratio(1, 2) {
                            vec![TxnStep::Put {
                                key: key(rng),
                                value: value(id, 2),
                            }]
                        } else {
                            vec![]
                        },
                    }
                }
            };
            values.extend(
                request
                    .changes(None)
                    .into_iter()
                    .filter_map(|c| c.value.map(str::to_string)),
            );
            let mut op = completed(id as u64 + 1, request, Output::Done, 1, (line, line + 1));
            (op.end, op.position, op.ended_at) = (OpEnd::Open, None, usize::MAX);
            line += 2;
            if !stalled || rng.ratio(4, 5) {
                let output = state.apply(&op.ask);
                // The last request of the stall gets a response.
                if !stalled || n == 59 {
                    (op.end, op.position, op.ended_at) = (
                        OpEnd::Ok(SimTime(line as u64), output),
                        Some(state.revision),
                        line - 1,
                    );
                }
            }
            ops.push(op);
        }
        assert!(
            state.revision > 30 * round,
            "the history must have many writes"
        );
    }
    ops
}

#[test]
fn decides_requests_sent_during_a_stall() {
    decide_stalls(5);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_decides_requests_sent_during_a_stall() {
    decide_stalls(200);
}

fn decide_stalls(seeds: u64) {
    on_all_cores(seeds, |seed| {
        let ops = stall(&mut stream(seed, "stalls"));
        assert_eq!(
            check_history(&ops, &OutOfModel::default()),
            Verdict::Valid,
            "seed {seed}"
        );
    });
}

/// Returns an operation that is invoked at history index `at` and never gets a response.
fn indeterminate(id: u64, request: Op, at: usize) -> CompletedOp {
    CompletedOp {
        end: OpEnd::Open,
        ended_at: usize::MAX,
        position: None,
        ..completed(id, request, Output::Done, 1, (at, at))
    }
}

#[test]
fn explanation_shows_store_and_pending_calls() {
    let put = |k: &str, v: &str| Op::Put {
        key: k.into(),
        value: v.into(),
    };
    let get = |k: &str| Op::Get { key: k.into() };
    let got = |v: &str| Output::Got {
        value: Some(v.into()),
    };
    let first = || completed(1, put("a", "1"), Output::Done, 2, (0, 1));
    let cases: Vec<(Vec<CompletedOp>, OpId, &str, &[&str])> = vec![
        (
            // A value that was never written, with pending calls that do not explain it.
            vec![
                first(),
                completed(2, put("b", "x"), Output::Done, 3, (2, 9)),
                indeterminate(3, put("a", "3"), 3),
                completed(4, put("a", "4"), Output::Done, 4, (4, 9)),
                completed(5, get("a"), got("9"), 3, (5, 8)),
            ],
            OpId(5),
            "revision 3: a = 1 (written at revision 2)",
            &[
                "`get a: 9 at revision 3` cannot happen",
                "op3 `put a = 3`? cannot have created revision 4, because op4 did",
                "op4 `put a = 4` returned revision 4",
                "one other pending operation does not change a",
            ],
        ),
        (
            // No write can fill revision 3.
            vec![
                first(),
                indeterminate(2, put("a", "2"), 6),
                completed(3, put("b", "x"), Output::Done, 4, (2, 3)),
                indeterminate(4, Op::Delete { key: "c".into() }, 2),
            ],
            OpId(3),
            "revision 2: no b",
            &[
                "was observed, but no write leads to it",
                "op4 `delete c`? changes nothing",
            ],
        ),
        (
            // The only candidate for revision 3 would have been visible to the read.
            vec![
                first(),
                indeterminate(2, put("a", "2"), 2),
                completed(3, get("a"), got("1"), 3, (3, 4)),
            ],
            OpId(3),
            "revision 2: a = 1 (written at revision 2)",
            &["op2 `put a = 2`? is ruled out, because later reads would have seen it"],
        ),
        (
            // The only candidate for revision 3 writes another value, so the last valid store is at
            // revision 2.
            vec![
                first(),
                indeterminate(2, put("a", "2"), 2),
                completed(3, get("a"), got("9"), 3, (3, 4)),
            ],
            OpId(3),
            "revision 2: a = 1 (written at revision 2)",
            &[
                "after op2 `put a = 2`?, op3 get a by c3 returned `9` at revision 3, but the \
                 correct result at revision 3 is `2`",
            ],
        ),
        (
            // Two responses contradict each other.
            vec![
                first(),
                completed(2, put("a", "2"), Output::Done, 3, (2, 3)),
                completed(3, get("a"), got("1"), 2, (4, 5)),
            ],
            OpId(3),
            "revision 3 or later",
            &[],
        ),
    ];
    for (n, (ops, culprit, state, whys)) in cases.into_iter().enumerate() {
        let none = OutOfModel::default();
        let Err(CheckFailure::Invalid(conflict)) =
            super::check_history(&ops, &none, &mut unlimited)
        else {
            panic!("case {n}")
        };
        let explanation = explanation(&ops, &none, &conflict);
        assert_eq!(
            (
                ops[conflict.culprit].id,
                &explanation.states,
                explanation.states_in_all
            ),
            (culprit, &vec![state.to_string()], 1),
            "case {n}: {conflict:#?}"
        );
        let why = explanation.why.join("\n");
        whys.iter()
            .for_each(|w| assert!(why.contains(w), "case {n}: {w}: {why}"));
    }
}

#[test]
fn explanation_pairs_each_store_with_its_own_failure() {
    let put = |v: &str| Op::Put {
        key: "a".into(),
        value: v.into(),
    };
    let get = || Op::Get { key: "a".into() };
    let got = |v: &str| Output::Got {
        value: Some(v.into()),
    };
    // If x was written, the read of y is wrong, and vice versa.
    let ops = [
        completed(1, put("1"), Output::Done, 2, (0, 1)),
        indeterminate(2, put("x"), 2),
        indeterminate(3, put("y"), 3),
        completed(
            4,
            Op::Put {
                key: "b".into(),
                value: "z".into(),
            },
            Output::Done,
            4,
            (4, 7),
        ),
        completed(5, get(), got("x"), 4, (5, 8)),
        completed(6, get(), got("y"), 4, (6, 9)),
    ];
    let none = OutOfModel::default();
    let Err(CheckFailure::Invalid(conflict)) = super::check_history(&ops, &none, &mut unlimited)
    else {
        panic!()
    };
    let explanation = explanation(&ops, &none, &conflict);
    let observation = ops[conflict.culprit].output().unwrap().to_string();
    let held = if observation == "x" { "y" } else { "x" };
    assert_eq!(
        (&explanation.states, explanation.states_in_all),
        (
            &vec![format!("revision 4: a = {held} (written at revision 3)")],
            2
        ),
        "{conflict:#?}"
    );
}

/// Generates a history that writes every key, then has a long period without responses, and finally
/// reads every key.
///
/// During that period, clients send writes that are conditional on the initial values, so most
/// conditions no longer hold when they are evaluated. Some writes are lost, and the others apply in
/// order of invocation.
fn stale_conditional_writes(
    rng: &mut SeededStream,
    keys: u64,
    writes: usize,
) -> (Vec<CompletedOp>, OutOfModel) {
    let (mut state, mut ops, mut line): (State, Vec<CompletedOp>, usize) = Default::default();
    let name = |n: u64| format!("k{n}");
    let end = |op: &mut CompletedOp, output, state: &State, line: usize| {
        (op.end, op.position, op.ended_at) = (
            OpEnd::Ok(SimTime(line as u64), output),
            Some(state.revision),
            line,
        );
    };
    for n in 0..keys {
        let mut op = indeterminate(
            n + 1,
            Op::Put {
                key: name(n),
                value: value(n as usize, 0),
            },
            line,
        );
        let output = state.apply(&op.ask);
        end(&mut op, output, &state, line + 1);
        line += 2;
        ops.push(op);
    }
    let known = state.clone();
    let mut out_of_model = OutOfModel::default();
    for _ in 0..writes {
        let id = ops.len();
        let key = |rng: &mut SeededStream| name(rng.below(keys));
        let compare = |rng: &mut SeededStream| {
            let key = key(rng);
            Compare {
                equals: known.get(&key).map(str::to_string),
                key,
            }
        };
        let request = match rng.below(10) {
            0 => Op::Delete { key: key(rng) },
            1..=3 => Op::Put {
                key: key(rng),
                value: value(id, 0),
            },
            4 | 5 => {
                let Compare { key, equals } = compare(rng);
                Op::Cas {
                    key,
                    expect: equals,
                    value: value(id, 0),
                }
            }
            _ => {
                let compare: Vec<Compare> = (0..=rng.below(2)).map(|_| compare(rng)).collect();
                let mut then = vec![TxnStep::Put {
                    key: compare[0].key.clone(),
                    value: value(id, 1),
                }];
                match rng.below(3) {
                    0 => {
                        then[0] = TxnStep::Delete {
                            key: compare[0].key.clone(),
                        }
                    }
                    1 => {}
                    _ => then.push(TxnStep::Put {
                        key: key(rng),
                        value: value(id, 2),
                    }),
                }
                then.push(TxnStep::Put {
                    key: key(rng),
                    value: value(id, 3),
                });
                let otherwise = if rng.ratio(1, 2) {
                    vec![TxnStep::Put {
                        key: key(rng),
                        value: value(id, 9),
                    }]
                } else {
                    vec![]
                };
                Op::Txn {
                    compare,
                    then,
                    otherwise,
                }
            }
        };
        let op = indeterminate(id as u64 + 1, request, line);
        line += 1;
        if rng.ratio(2, 3) {
            state.apply(&op.ask);
            if rng.ratio(1, 5) {
                state.revision += 1;
                out_of_model.max_unclaimed += 1;
            }
        }
        ops.push(op);
    }
    for n in 0..keys {
        let mut op = indeterminate(ops.len() as u64 + 1, Op::Get { key: name(n) }, line);
        let output = state.apply(&op.ask);
        end(&mut op, output, &state, line + 1);
        line += 2;
        ops.push(op);
    }
    (ops, out_of_model)
}

#[test]
fn decides_writes_with_stale_conditions() {
    decide_conditional_writes(4, 25);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_decides_writes_with_stale_conditions() {
    decide_conditional_writes(20, 60);
}

fn decide_conditional_writes(seeds: u64, writes: usize) {
    on_all_cores(seeds, |seed| {
        let (ops, out_of_model) = stale_conditional_writes(&mut stream(seed, "blind"), 12, writes);
        assert_eq!(
            check_history(&ops, &out_of_model),
            Verdict::Valid,
            "seed {seed}"
        );
    });
}

/// On small histories with corrupted reads, the pruned search must agree with the generic search,
/// which does not prune.
#[test]
fn pruning_agrees_with_generic_search() {
    compare_on_corrupted_reads(150);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_pruning_agrees_with_generic_search() {
    compare_on_corrupted_reads(6_000);
}

fn compare_on_corrupted_reads(seeds: u64) {
    let verdicts = on_all_cores(seeds, |seed| {
        let mut rng = stream(seed, "blind and spoilt");
        let writes = rng.in_range(3..=8) as usize;
        let (mut ops, out_of_model) = stale_conditional_writes(&mut rng, 3, writes);
        // The generic search does not support external revisions.
        if out_of_model.max_unclaimed > 0 {
            return None;
        }
        let written: Vec<Option<String>> = ops
            .iter()
            .flat_map(|op| op.ask.changes(None))
            .map(|change| change.value.map(str::to_string))
            .collect();
        let reads = ops.len() - 3;
        for op in &mut ops[reads..] {
            if rng.ratio(1, 3)
                && let OpEnd::Ok(_, Output::Got { value }) = &mut op.end
            {
                *value = rng.pick(&written).clone();
            }
        }
        let has_order = has_generic_order(&ops);
        assert_eq!(
            check_history(&ops, &out_of_model) == Verdict::Valid,
            has_order,
            "seed {seed}: {ops:#?}"
        );
        Some(has_order)
    });
    let [legal, illegal] = [true, false].map(|has_order| {
        verdicts
            .iter()
            .filter(|verdict| **verdict == Some(has_order))
            .count() as u64
    });
    assert!(
        legal > seeds / 6 && illegal > seeds / 6,
        "too little coverage: {legal} valid, {illegal} invalid"
    );
}
