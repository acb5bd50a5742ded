//! The `linearizable` checker: some total order of the operations explains every response, and
//! places each operation between its invocation and its response (Herlihy and Wing 1990).
//!
//! The algorithm depends on the history:
//!
//! * If it has only gets, puts and compare-and-swaps, each key is checked separately as a register,
//!   because linearizability is a local property. `unobserved` first merges most writes whose
//!   outcome is unknown. That search is skipped if the revisions already give a linearization.
//! * With deletes, ranges or transactions, the whole store is one object. If responses report
//!   revisions, these determine the order: `quick` replays the history in one pass, and `revision`
//!   runs an exact search if that is inconclusive.
//! * Without revisions, the generic search of [`squall_linear`] checks the whole store.
//!
//! The checker cannot detect errors in keys that no client reads. It ignores keys that belong to
//! leases and wait queues.
//!
//! # Terms
//!
//! * A successful write *claims* the revision that its response reports.
//! * A *gap* is a revision that no response claims.
//! * An *indeterminate write* is a write with an unknown outcome. It may *fill* a gap.
//! * An *external* revision is one that a lease, a wait queue or another shard consumed.
//! * An operation's *floor* is the highest revision that any client had observed before the
//!   operation was invoked.

mod differential;
mod kv;
mod log;
mod lookahead;
mod minimal;
mod missed_write;
mod quick;
mod reader;
mod revision;
mod store;
mod unobserved;

pub use differential::{DifferentialResult, differential};
pub use kv::check_kv;
pub use reader::{Columns, read_columns};
pub use store::{State as StoreState, Store};

use crate::checks::{
    Checker, Verdict, Witness, applies, check_each_shard, out_of_model::OutOfModel,
};
use crate::ops::{Answer, CompletedOp, Op, OpEnd, OpId, Output, View};
use minimal::{Effort, MinimalCore, minimize};
use revision::{CheckFailure, Contradiction};
use squall_collections::DynSort;
use squall_linear::{
    Call, CallId, CallOf, Counterexample, Decision, ErasedHistory, NotLinearizable, Opaque,
    Progress, RawCall, RawHistory, RawOutcome, Register, RegisterOp, RegisterResponse, Value,
    unlimited,
};
use std::collections::BTreeMap;

pub(crate) const CHECKER: Checker = Checker {
    name: "linearizable",
    client_side: true,
    prefix: true,
    about: "operations appear to take effect one at a time, each between its request and its \
        response",
    // A history with only lease and lock operations has nothing for this checker to verify.
    applies: &|view| {
        applies(view, |view| {
            let ops = view.ops();
            OutOfModel::of(ops).has_modelled_ops(ops)
        })
    },
    check: &|view| check_each_shard(view, check),
};

/// The maximum number of search states that one search may visit. Beyond that, the verdict is
/// `unknown`.
const VISITS_MAX: u64 = 20_000_000;

/// The approximate maximum memory that one search may use, in bytes.
const BYTES_MAX: usize = 2 << 30;

/// The number of search states for each operation that are spent on revisions before registers are
/// searched.
const BRIEF_VISITS_PER_OP: u64 = 16;

/// The most unknown outcomes on one key that are searched as they are, so that a witness can name
/// their values.
const UNMERGED_MAX: usize = 12;

fn check(view: &View<'_>) -> Verdict {
    let all = view.ops();
    let out_of_model = OutOfModel::in_view(view);
    let mut ops = out_of_model.modelled_ops(all);
    if !view.historical_reads().is_empty() {
        let ops = ops.to_mut();
        ops.extend(
            out_of_model
                .modelled_ops(view.historical_reads())
                .into_owned(),
        );
        ops.dyn_sort_by_key(|op| op.invoked_at);
    }
    let spans_keys = |op: &CompletedOp| {
        matches!(
            op.ask,
            Op::Delete { .. } | Op::Range { .. } | Op::Txn { .. }
        )
    };
    if !ops.iter().any(spans_keys) {
        if revisions_give_order(&ops, &out_of_model) {
            return Verdict::Valid;
        }
        check_keys(&ops)
    } else if has_revisions(&ops) {
        match revision::check_history(&ops, &out_of_model, &mut unlimited) {
            Ok(_) => Verdict::Valid,
            Err(CheckFailure::Unknown(why)) => Verdict::Unknown(why),
            Err(CheckFailure::Invalid(conflict)) => {
                Verdict::Invalid(minimized_witness(*conflict, &ops, &out_of_model))
            }
        }
    } else {
        check_store(&ops)
    }
}

/// Returns whether every response reports a revision.
fn has_revisions(ops: &[CompletedOp]) -> bool {
    ops.iter()
        .all(|op| op.output().is_none() || op.position.is_some())
}

/// Returns whether a brief check finds a linearization in the order of the revisions. `false` proves
/// nothing about registers, whose values may be right although the revisions are wrong.
fn revisions_give_order(ops: &[CompletedOp], out_of_model: &OutOfModel) -> bool {
    let visits_max = BRIEF_VISITS_PER_OP * ops.len() as u64;
    let mut is_brief = |progress: Progress| progress.visits <= visits_max;
    has_revisions(ops) && revision::check_history(ops, out_of_model, &mut is_brief).is_ok()
}

/// Builds the witness for a contradiction, with an explanation and, if one is found, a minimal set
/// of operations that is not linearizable.
fn minimized_witness(
    conflict: Contradiction,
    ops: &[CompletedOp],
    out_of_model: &OutOfModel,
) -> Box<Witness> {
    let explanation = revision::explanation(ops, out_of_model, &conflict);
    let mut witness = Box::new(conflict.witness);
    witness.details.extend(explanation.why);
    let MinimalCore {
        calls: part,
        relaxed,
        surviving,
        ..
    } = minimize(ops, out_of_model, &witness.ops, Effort::LOW, &mut unlimited);
    if !part.is_empty() {
        let others = match relaxed {
            0 => String::new(),
            1 => ", whether or not the other write took effect".to_string(),
            n => format!(", whether or not the {n} other writes took effect"),
        };
        let list: Vec<String> = part.iter().map(OpId::to_string).collect();
        witness
            .details
            .push(format!("{} cannot be linearized{others}", list.join(", ")));
        witness.ops = part;
        witness.surviving = surviving.into_iter().collect();
        witness.ops.dedup();
    }
    missed_write::add(&mut witness, ops, conflict.culprit);
    witness
}

/// Converts operations to the history format of `squall_linear`'s models. A get becomes a register
/// read, a put becomes a write, and a compare-and-swap stays one.
pub fn raw_history(ops: &[CompletedOp]) -> RawHistory {
    let held = |value: &Option<String>| value.as_deref().map_or(Value::Nil, Value::text);
    let call = |op: &CompletedOp| {
        let (kind, key, input) = match &op.ask {
            Op::Get { key } => ("read", Some(key), Value::Nil),
            Op::Put { key, value } => ("write", Some(key), Value::text(value)),
            Op::Cas { key, expect, value } => (
                "cas",
                Some(key),
                Value::list(vec![held(expect), Value::text(value)]),
            ),
            Op::Delete { key } => ("delete", Some(key), Value::Nil),
            other => (other.verb(), None, Value::text(&other.to_string())),
        };
        let end = match &op.end {
            OpEnd::Open => RawOutcome::Unknown,
            OpEnd::Fail(_) => RawOutcome::Failed(None),
            OpEnd::Ok(_, Output::Got { value }) => RawOutcome::Ok(Some(held(value))),
            OpEnd::Ok(_, Output::Swapped { yes }) => RawOutcome::Ok(Some(Value::Bool(*yes))),
            OpEnd::Ok(_, Output::Done) => RawOutcome::Ok(None),
            OpEnd::Ok(_, output) => RawOutcome::Ok(Some(Value::text(&output.to_string()))),
        };
        let ended = match op.end {
            OpEnd::Ok(at, _) | OpEnd::Fail(at) => at.0,
            OpEnd::Open => u64::MAX,
        };
        RawCall {
            id: CallId(op.id.0),
            process: Value::Int(op.client.0.into()),
            kind: kind.into(),
            key: key.map(|key| Value::text(key)),
            input,
            end,
            invoked: op.invoked_at,
            returned: op.ended_at,
            times: (op.invoked.0, ended),
        }
    };
    RawHistory {
        calls: ops.iter().map(call).collect(),
        remarks: vec![],
    }
}

/// Returns whether a search is still within its limits.
fn in_bounds(progress: Progress) -> bool {
    progress.visits <= VISITS_MAX && progress.bytes <= BYTES_MAX
}

/// Checks the whole store as one object, for multi-key operations without revisions.
fn check_store(ops: &[CompletedOp]) -> Verdict {
    let case = ErasedHistory::new(&Store, store_calls(ops));
    match case.decide(false, &mut in_bounds) {
        Decision::Linearizable(_) => Verdict::Valid,
        Decision::Unknown { at, .. } => Verdict::Unknown(format!(
            "the search for a linearization reached its memory limit or its limit of {VISITS_MAX} \
             states at the response of op{at}"
        )),
        Decision::Stuck(stuck) => {
            Verdict::Invalid(Box::new(witness("", ops, &counterexample(&case, &stuck))))
        }
    }
}

/// Checks each key separately. Every operation must access a single key.
fn check_keys(ops: &[CompletedOp]) -> Verdict {
    let mut keys: BTreeMap<&str, Vec<&CompletedOp>> = BTreeMap::new();
    for op in ops {
        let key = op.ask.key().expect("expected an operation on a single key");
        keys.entry(key).or_default().push(op);
    }
    let mut unknown = None;
    let register = Register(Value::Nil);
    for (key, of_key) in keys {
        let calls = calls(of_key, |op| {
            (
                register_request(&op.ask),
                op.output().map(|output| register_response(&op.ask, output)),
            )
        });
        let (case, decision) = decide_register(&register, calls, &mut in_bounds);
        match decision {
            Decision::Linearizable(_) => {}
            Decision::Unknown { .. } => {
                unknown = Some(format!(
                    "the search for a linearization of key {key} reached its memory limit or its \
                     limit of {VISITS_MAX} states"
                ))
            }
            Decision::Stuck(stuck) => {
                return Verdict::Invalid(Box::new(witness(
                    key,
                    ops,
                    &counterexample(&case, &stuck),
                )));
            }
        }
    }
    unknown.map_or(Verdict::Valid, Verdict::Unknown)
}

/// Decides whether the `calls` on one key are linearizable. Also returns the history that was searched.
fn decide_register<'m>(
    register: &'m Register<Value>,
    calls: Vec<unobserved::RegisterCall>,
    watchdog: &mut dyn FnMut(Progress) -> bool,
) -> (ErasedHistory<'m>, Decision<Opaque>) {
    let mut search = |calls| {
        let case = ErasedHistory::new(register, calls);
        let decision = case.decide(false, watchdog);
        (case, decision)
    };
    let unknown = calls.iter().filter(|call| call.output.is_none()).count();
    if unknown <= UNMERGED_MAX {
        return search(calls);
    }
    let merged = unobserved::merged(&calls);
    match search(unobserved::without_swaps(&merged)) {
        found @ (_, Decision::Linearizable(_)) => found,
        _ => search(merged),
    }
}

fn value(held: Option<&str>) -> Value {
    held.map_or(Value::Nil, Value::text)
}

/// Converts a single-key operation to a register request.
fn register_request(op: &Op) -> RegisterOp<Value> {
    match op {
        Op::Get { .. } => RegisterOp::Read,
        Op::Put { value, .. } => RegisterOp::Write(Value::text(value)),
        Op::Cas {
            expect, value: to, ..
        } => RegisterOp::Cas {
            from: value(expect.as_deref()),
            to: Value::text(to),
        },
        Op::Delete { .. } | Op::Range { .. } | Op::Txn { .. } => {
            panic!("`{op}` is not a register operation")
        }
        Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } | Op::Kv(_) => {
            panic!("`{op}` is not a register operation")
        }
        Op::Once { .. }
        | Op::Watch { .. }
        | Op::Lease(_)
        | Op::Line(_)
        | Op::Member(_)
        | Op::Call(_)
        | Op::Hello { .. } => {
            panic!("`{op}` is not a register operation")
        }
    }
}

/// Converts `output` to a register response. An output that no register can return becomes a
/// response of the wrong type, which the search rejects.
fn register_response(request: &Op, output: &Output) -> RegisterResponse<Value> {
    match output {
        Output::Got { value: held } => RegisterResponse::Holds(value(held.as_deref())),
        Output::Done => RegisterResponse::Written,
        Output::Swapped { yes } => RegisterResponse::Swapped(*yes),
        Output::Deleted { .. }
        | Output::Ranged { .. }
        | Output::Txn { .. }
        | Output::Watched { .. } => mismatched_response(request),
        Output::Removed { .. } | Output::ReadAll { .. } | Output::Compacted | Output::Kv { .. } => {
            mismatched_response(request)
        }
        Output::Once { .. }
        | Output::Lease(_)
        | Output::Line(_)
        | Output::Member(_)
        | Output::Reply(_)
        | Output::Greeted { .. } => mismatched_response(request),
    }
}

/// Returns a register response that is never valid for `request`.
fn mismatched_response(request: &Op) -> RegisterResponse<Value> {
    if matches!(request, Op::Get { .. }) {
        RegisterResponse::Written
    } else {
        RegisterResponse::Holds(Value::Nil)
    }
}

/// Converts the operations that may have taken effect to calls for the generic search.
fn calls<'o, I, O>(
    ops: impl IntoIterator<Item = &'o CompletedOp>,
    convert: impl Fn(&CompletedOp) -> (I, Option<O>),
) -> Vec<Call<I, O>> {
    let may_matter = |op: &&CompletedOp| match op.end {
        OpEnd::Ok(..) => true,
        OpEnd::Fail(_) => false,
        // A read without a response constrains nothing.
        OpEnd::Open => op.ask.may_write(),
    };
    let call = |op: &CompletedOp| {
        let (input, output) = convert(op);
        Call {
            id: CallId(op.id.0),
            input,
            output,
            invoked: op.invoked_at,
            returned: op.ended_at,
        }
    };
    ops.into_iter().filter(may_matter).map(call).collect()
}

/// Converts the operations that may have taken effect to calls on [`Store`], the model of the whole
/// store.
fn store_calls(ops: &[CompletedOp]) -> Vec<CallOf<Store>> {
    calls(ops, |op| {
        (
            op.ask.clone(),
            op.output().map(|output| Answer {
                output: output.clone(),
                position: op.position,
            }),
        )
    })
}

fn counterexample(case: &ErasedHistory<'_>, stuck: &NotLinearizable<Opaque>) -> Counterexample {
    case.explain(stuck, squall_linear::Effort::Bounded, &mut unlimited)
}

fn witness(key: &str, ops: &[CompletedOp], why: &Counterexample) -> Witness {
    let culprit = ops
        .iter()
        .find(|op| op.id.0 == why.call.0)
        .expect("the counterexample's call must be an operation in the history");
    let on = if key.is_empty() {
        String::new()
    } else {
        format!(" on {key}")
    };
    let mut details = vec![format!(
        "possible values before the invalid response: {}",
        why.states.join(", ")
    )];
    if why.states_in_all > why.states.len() {
        details.push(format!(
            "... and {} more",
            why.states_in_all - why.states.len()
        ));
    }
    details.extend(why.why.iter().cloned());
    if !why.from.is_empty() {
        details.push(format!(
            "the state before the operations shown is {}",
            why.from.join(" or ")
        ));
    }
    match why.relaxed {
        0 => {}
        1 => details
            .push("the violation holds whether or not the other operation took effect".to_string()),
        n => details.push(format!(
            "the violation holds whether or not the {n} other operations took effect"
        )),
    }
    let response = if let OpEnd::Ok(_, output) = &culprit.end {
        output.to_string()
    } else {
        String::new()
    };
    let at = if let OpEnd::Ok(at, _) = culprit.end {
        at
    } else {
        culprit.invoked
    };
    Witness {
        kind: "no-order",
        summary: format!(
            "{} by {} returned `{response}`, which no order of the operations{on} allows",
            culprit.ask, culprit.client
        ),
        details,
        at,
        ops: why.minimal.iter().map(|id| OpId(id.0)).collect(),
        hosts: Default::default(),
        surviving: why.surviving.clone(),
        blame: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::generate::{HistorySpec, generate};
    use crate::ops::{ClientId, Entry, EntryKind, KeyValue, Read, SimTime};
    use squall_linear::take_search_work;

    /// Returns a valid history of gets, puts and compare-and-swaps, with revisions.
    fn register_history(seed: u64, clients: u64, keys: u64, ops: u64) -> Vec<Entry> {
        let spec = HistorySpec {
            ops,
            clients,
            keys,
            unknown_per_mille: 30,
            ranges_per_mille: 0,
            seed,
        };
        generate(spec).without_deletes().collect()
    }

    #[test]
    fn revisions_do_not_change_the_verdict_on_registers() {
        let mut counts = BTreeMap::new();
        for seed in 0..1_000 {
            let mut history = register_history(seed, 1 + seed % 4, 1 + seed % 2, 16);
            let mut rng = crate::ops::stream(seed, "damage");
            let damaged = rng.below(history.len() as u64) as usize;
            if let EntryKind::Ok {
                output, position, ..
            } = &mut history[damaged].what
            {
                let value = Some(format!("v{}", rng.below(16)));
                match (rng.below(5), &mut *output) {
                    (0, _) => *position = Some(rng.below(10)),
                    (1, Output::Done) => *output = Output::Got { value },
                    (1, _) => *output = Output::Done,
                    (_, Output::Got { value: held }) => *held = value.filter(|_| seed % 3 > 0),
                    (_, Output::Swapped { yes }) => *yes = !*yes,
                    _ => {}
                }
            }
            let view = View::new(&history);
            let searched = check_keys(view.ops());
            assert_eq!(check(&view), searched, "seed {seed}");
            let is_skipped = revisions_give_order(view.ops(), &OutOfModel::default());
            *counts.entry((searched.as_str(), is_skipped)).or_insert(0) += 1;
        }
        for case in [("valid", true), ("valid", false), ("invalid", false)] {
            assert!(counts[&case] >= 20, "{counts:?}");
        }
    }

    #[test]
    fn many_clients_on_one_key_need_no_search() {
        let history = register_history(1, 200, 1, 2_000);
        take_search_work();
        assert_eq!(check(&View::new(&history)), Verdict::Valid);
        assert_eq!(take_search_work(), 0);
    }

    #[test]
    fn a_search_of_registers_counts_as_work() {
        let history = register_history(1, 20, 1, 200);
        let work = || {
            assert_eq!(check_keys(View::new(&history).ops()), Verdict::Valid);
            take_search_work()
        };
        take_search_work();
        let first = work();
        assert!(first > 0 && work() == first, "{first}");
    }

    #[test]
    fn failed_operations_are_left_out() {
        let request = |op| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: Op::Put {
                key: "k".into(),
                value: format!("v{op}"),
            },
        };
        let lines = [
            request(1),
            EntryKind::Fail {
                op: OpId(1),
                code: "".into(),
                why: String::new(),
            },
            request(2),
            EntryKind::Info {
                op: OpId(2),
                why: String::new(),
            },
        ];
        let history: Vec<Entry> = lines
            .into_iter()
            .map(|what| Entry {
                t: SimTime(0),
                what,
            })
            .collect();
        let calls = calls(View::new(&history).ops(), |op| {
            (
                register_request(&op.ask),
                op.output().map(|output| register_response(&op.ask, output)),
            )
        });
        assert_eq!(calls.iter().map(|c| c.id.0).collect::<Vec<_>>(), [2]);
    }

    #[test]
    fn explains_stale_read_and_accepts_concurrent_writes() {
        let invoke = |op, request| EntryKind::Invoke {
            client: ClientId(op as u32),
            op: OpId(op),
            ask: request,
        };
        let put = |v: &str| Op::Put {
            key: "k".into(),
            value: v.into(),
        };
        let ok = |op, output| EntryKind::Ok {
            op: OpId(op),
            output,
            position: None,
        };
        let get = || Op::Get { key: "k".into() };
        let got = |v: &str| Output::Got {
            value: Some(v.into()),
        };
        let verdict_of = |lines: Vec<EntryKind>| {
            let history: Vec<Entry> = lines
                .into_iter()
                .enumerate()
                .map(|(i, what)| Entry {
                    t: SimTime(i as u64),
                    what,
                })
                .collect();
            check(&View::new(&history))
        };
        let stale = vec![
            invoke(1, put("a")),
            ok(1, Output::Done),
            invoke(2, put("b")),
            ok(2, Output::Done),
            invoke(3, put("c")),
            ok(3, Output::Done),
            invoke(4, get()),
            ok(4, got("a")),
        ];
        let Verdict::Invalid(witness) = verdict_of(stale) else {
            panic!()
        };
        assert_eq!(witness.ops, [OpId(1), OpId(3), OpId(4)], "{witness:#?}");
        // Sixty concurrent writes, of which only one is read.
        let mut many: Vec<EntryKind> = (1..=60)
            .map(|op| invoke(op, put(&format!("v{op}"))))
            .collect();
        many.extend((1..=60).map(|op| ok(op, Output::Done)));
        many.extend([invoke(61, get()), ok(61, got("v17"))]);
        assert_eq!(verdict_of(many), Verdict::Valid);
        // A response of the wrong type is invalid.
        for (request, output) in [
            (get(), Output::Ranged { kvs: vec![] }),
            (get(), Output::Done),
            (put("a"), Output::Deleted { count: 1 }),
            (put("a"), got("a")),
            (
                Op::Cas {
                    key: "k".into(),
                    expect: None,
                    value: "a".into(),
                },
                Output::Done,
            ),
            (
                Op::Cas {
                    key: "k".into(),
                    expect: None,
                    value: "a".into(),
                },
                Output::Greeted {
                    message: "hello".into(),
                },
            ),
        ] {
            let verdict = verdict_of(vec![invoke(1, request.clone()), ok(1, output.clone())]);
            assert!(
                matches!(verdict, Verdict::Invalid(_)),
                "{request}: {output}: {verdict:?}"
            );
        }
    }

    #[test]
    fn checks_range_deletes_and_reads_of_any_revision() {
        let invoke = |op, request| EntryKind::Invoke {
            client: ClientId(op as u32),
            op: OpId(op),
            ask: request,
        };
        let put = |key: &str, v: &str| Op::Put {
            key: key.into(),
            value: v.into(),
        };
        let ok = |op, output, revision| EntryKind::Ok {
            op: OpId(op),
            output,
            position: Some(revision),
        };
        let kv = |key: &str, v: &str| KeyValue {
            key: key.into(),
            value: v.into(),
            revision: None,
            made: None,
        };
        let verdict_of = |last: Vec<EntryKind>| {
            // Write k1 at revision 2, k2 at revision 3, and k1 again at revision 4.
            let mut lines = vec![];
            for (op, key, v) in [(1, "k1", "a"), (2, "k2", "b"), (3, "k1", "c")] {
                lines.extend([invoke(op, put(key, v)), ok(op, Output::Done, op + 1)]);
            }
            lines.extend(last);
            let history: Vec<Entry> = lines
                .into_iter()
                .enumerate()
                .map(|(i, what)| Entry {
                    t: SimTime(i as u64),
                    what,
                })
                .collect();
            let verdict = check(&View::new(&history));
            if let Verdict::Invalid(witness) = &verdict {
                witness.kind.to_string()
            } else {
                verdict.as_str().to_string()
            }
        };
        let remove = || {
            invoke(
                4,
                Op::DeleteRange {
                    from: "k1".into(),
                    to: "k2".into(),
                },
            )
        };
        let removed = |kvs: Vec<KeyValue>, revision| {
            ok(
                4,
                Output::Removed {
                    count: kvs.len() as u64,
                    kvs,
                },
                revision,
            )
        };
        let get = |at| {
            [
                invoke(5, Op::Get { key: "k2".into() }),
                ok(5, Output::Got { value: None }, at),
            ]
        };
        let reads = |serializable, at| {
            invoke(
                4,
                Op::Reads {
                    reads: vec![Read {
                        prefix: "k".into(),
                        at,
                    }],
                    put: None,
                    serializable,
                },
            )
        };
        let seen = |kvs, revision| ok(4, Output::ReadAll { ranges: vec![kvs] }, revision);
        assert_eq!(
            verdict_of(vec![remove(), removed(vec![kv("k1", "c")], 5)]),
            "valid"
        );
        // A range delete must return the latest values, and must not delete its end key.
        assert_eq!(
            verdict_of(vec![remove(), removed(vec![kv("k1", "a")], 5)]),
            "wrong-answer"
        );
        assert_eq!(
            verdict_of(vec![
                remove(),
                removed(vec![kv("k1", "c")], 5),
                get(5)[0].clone(),
                get(5)[1].clone()
            ]),
            "wrong-answer"
        );
        assert_eq!(
            verdict_of(vec![remove(), removed(vec![], 4)]),
            "wrong-answer"
        );
        // A serializable read may be stale, but must match the revision that it reports.
        assert_eq!(
            verdict_of(vec![reads(true, None), seen(vec![kv("k1", "a")], 2)]),
            "valid"
        );
        assert_eq!(
            verdict_of(vec![
                reads(true, None),
                seen(vec![kv("k1", "a"), kv("k2", "b")], 3)
            ]),
            "valid"
        );
        assert_eq!(
            verdict_of(vec![reads(true, None), seen(vec![kv("k1", "a")], 3)]),
            "wrong-historical-read"
        );
        assert_eq!(
            verdict_of(vec![reads(false, None), seen(vec![kv("k1", "a")], 2)]),
            "stale-read"
        );
        assert_eq!(
            verdict_of(vec![
                reads(false, None),
                seen(vec![kv("k1", "c"), kv("k2", "b")], 4)
            ]),
            "valid"
        );
        // Malformed responses: a key outside the range, and a missing range.
        assert_eq!(
            verdict_of(vec![reads(false, None), seen(vec![kv("x", "v")], 4)]),
            "wrong-answer"
        );
        assert_eq!(
            verdict_of(vec![
                reads(false, None),
                ok(4, Output::ReadAll { ranges: vec![] }, 4)
            ]),
            "wrong-answer"
        );
        // Historical reads within a transaction.
        assert_eq!(
            verdict_of(vec![reads(false, Some(2)), seen(vec![kv("k1", "a")], 4)]),
            "valid"
        );
        assert_eq!(
            verdict_of(vec![
                reads(false, Some(2)),
                seen(vec![kv("k1", "c"), kv("k2", "b")], 4)
            ]),
            "wrong-historical-read"
        );
    }
}
