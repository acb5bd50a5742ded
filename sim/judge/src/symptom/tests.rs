//! Tests symptoms on examples, on injected anomalies, and against a brute-force search.

use super::{Symptom, SymptomKind, SymptomKind::*, symptom_of_model};
use squall_history::{SeededStream, stream};
use squall_linear::{
    CallId, HistoryVerdict, InitialState, MODELS, NEVER, Options, RawCall, RawHistory, RawOutcome,
    Value, formats,
};
use std::collections::BTreeMap;

/// Returns `None` if the history is valid.
fn check(model: &str, history: &RawHistory) -> Option<Option<Symptom>> {
    let judge = MODELS.iter().find(|it| it.name == model).unwrap().judge;
    let verdict = judge(history, &mut Options::default()).unwrap().verdict;
    let initial = InitialState::Default;
    matches!(
        verdict,
        HistoryVerdict::Not(_) | HistoryVerdict::Anomalies(_)
    )
    .then(|| symptom_of_model(model, history, &verdict, &initial))
}

/// Checks consecutive calls, each given as `OUTCOME KIND VALUE`.
fn sentence(model: &str, calls: &str) -> String {
    let mut text = String::new();
    for (process, call) in calls.split("; ").enumerate() {
        let [outcome, kind, value] = call.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{call}")
        };
        let is_read = matches!(kind, "read" | "dequeue" | "pop");
        let input = if is_read { "nil" } else { value };
        for (event, value) in [("invoke", input), (outcome, value)] {
            text +=
                &format!("{{:process {process}, :type :{event}, :f :{kind}, :value {value}}}\n");
        }
    }
    let (_, history) = formats::read(&text, Default::default()).unwrap();
    let symptom = check(model, &history).expect("the history is invalid");
    symptom.map_or("-".into(), |it| format!("{} {:?}", it.summary, it.ops))
}

#[test]
fn states_each_symptom_with_its_operations() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/symptom/examples.txt");
    let cases = std::fs::read_to_string(path).unwrap();
    let mut actual = String::new();
    for case in cases.lines().filter(|line| !line.starts_with(' ')) {
        let (model, calls) = case.split_once(": ").unwrap();
        actual += &format!("{case}\n  {}\n", sentence(model, calls));
    }
    match std::env::var("INSTA_UPDATE").as_deref() {
        Ok("always") => std::fs::write(path, actual).unwrap(),
        _ => assert!(actual == cases, "the examples are now:\n{actual}"),
    }
}

#[test]
fn two_overlapping_swaps_of_one_value_lose_a_write() {
    let swap = |id: usize, to: i64| {
        let pair = Value::list([Value::Int(1), Value::Int(to)]);
        call(id, "cas", pair, RawOutcome::Ok(None), (id, id + 2))
    };
    let write = call(1, "write", Value::Int(1), RawOutcome::Ok(None), (0, 1));
    let (calls, remarks) = (vec![write, swap(2, 2), swap(3, 3)], vec![]);
    let symptom = check("register", &RawHistory { calls, remarks });
    let symptom = symptom.flatten().unwrap();
    assert_eq!((symptom.kind, symptom.ops), (LostWrite, vec![1, 2, 3]));
}

const SHAPES: [&str; 4] = ["register", "set", "counter", "unordered-queue"];

fn call(id: usize, kind: &str, input: Value, end: RawOutcome, span: (usize, usize)) -> RawCall {
    RawCall {
        id: CallId(id as u64),
        process: Value::Int(id as i64),
        kind: kind.into(),
        key: None,
        input,
        invoked: span.0,
        returned: if end == RawOutcome::Unknown {
            NEVER
        } else {
            span.1
        },
        end,
        times: (0, 0),
    }
}

/// The names of a model's write and read.
fn verbs(model: &str) -> (&'static str, &'static str) {
    match model {
        "register" => ("write", "read"),
        "unordered-queue" => ("enqueue", "dequeue"),
        _ => ("add", "read"),
    }
}

/// The values that have taken effect, in order.
type State = Vec<Value>;

/// Returns what a read of `state` returns. A dequeue takes the oldest value.
fn observe(model: &str, state: &mut State) -> Value {
    match model {
        "register" => state.last().cloned().unwrap_or(Value::Nil),
        "set" => Value::list(state.clone()),
        "counter" => Value::Int(state.len() as i64),
        _ if state.is_empty() => Value::Nil,
        _ => state.remove(0),
    }
}

/// Builds a history from an execution in which calls may overlap with their neighbours.
struct Builder<'r> {
    model: &'static str,
    rng: &'r mut SeededStream,
    state: State,
    calls: Vec<RawCall>,
    now: usize,
}

impl Builder<'_> {
    /// Adds a call, and returns its id. One that `overlaps` stays within 9,000 of its effect.
    fn push(&mut self, kind: &str, input: Value, end: RawOutcome, overlaps: bool) -> u64 {
        let id = self.calls.len() + 1;
        let mut slack = || 100 * self.rng.below(if overlaps { 25 } else { 1 }) as usize + id;
        let (before, after) = (slack(), slack());
        self.now += if overlaps { 1_000 } else { 10_000 };
        let span = (self.now - before, self.now + after);
        self.now += if overlaps { 0 } else { 10_000 };
        self.calls.push(call(id, kind, input, end, span));
        id as u64
    }

    fn write(&mut self, end: RawOutcome, copies: usize, overlaps: bool) -> u64 {
        let value = match self.model {
            "counter" => Value::Int(1),
            _ => Value::Int(self.calls.len() as i64 + 1),
        };
        self.state.extend(vec![value.clone(); copies]);
        self.push(verbs(self.model).0, value, end, overlaps)
    }

    fn read(&mut self, overlaps: bool) -> u64 {
        let result = RawOutcome::Ok(Some(observe(self.model, &mut self.state)));
        self.push(verbs(self.model).1, Value::Nil, result, overlaps)
    }

    /// Adds valid calls with every kind of outcome, and then empties a queue.
    fn noise(&mut self) {
        for _ in 0..self.rng.below(12) {
            match self.rng.below(8) {
                0 => self.write(RawOutcome::Failed(None), 0, true),
                // Such increments could hide any small error in a count.
                1 | 2 if self.model != "counter" => {
                    let copies = self.rng.below(2) as usize;
                    self.write(RawOutcome::Unknown, copies, true)
                }
                1..=4 => self.write(RawOutcome::Ok(None), 1, true),
                _ => self.read(true),
            };
        }
        while self.model == "unordered-queue" && !self.state.is_empty() {
            self.read(true);
        }
        self.read(false);
    }

    /// Adds an anomaly, and returns the calls that its proof must cite.
    fn inject(&mut self, anomaly: SymptomKind) -> Vec<u64> {
        let ok = RawOutcome::Ok(None);
        match anomaly {
            LostWrite => {
                let (write, first) = (self.write(ok, 0, false), self.read(false));
                let last = self.read(false);
                let first = (self.model != "unordered-queue").then_some(first);
                [write, last].into_iter().chain(first).collect()
            }
            StaleRead | StaleOrLost => {
                let old = self.state.clone();
                let write = self.write(ok, 1, false);
                let new = std::mem::replace(&mut self.state, old);
                let mut cited = vec![write, self.read(false)];
                self.state = new;
                cited.extend((anomaly == StaleRead).then(|| self.read(false)));
                cited
            }
            FailedWrite => vec![
                self.write(RawOutcome::Failed(None), 1, false),
                self.read(false),
            ],
            AppliedTwice => {
                let mut cited = vec![self.write(ok, 2, false), self.read(false)];
                cited.extend((self.model == "unordered-queue").then(|| self.read(false)));
                cited
            }
            _ => {
                let copies = if self.model == "counter" { 100 } else { 1 };
                self.state.extend(vec![Value::Int(666); copies]);
                vec![self.read(false)]
            }
        }
    }
}

#[test]
fn names_an_anomaly_that_is_injected_into_a_valid_history() {
    let mut rng = stream(1, "symptoms");
    let anomalies = [
        LostWrite,
        StaleRead,
        StaleOrLost,
        FailedWrite,
        AppliedTwice,
        UnwrittenValue,
    ];
    for (model, anomaly) in SHAPES
        .iter()
        .flat_map(|it| anomalies.map(|kind| (*it, kind)))
    {
        // A repeated write to a register has no effect, and a count does not identify its writes.
        if matches!(
            (model, anomaly),
            ("register", AppliedTwice) | ("counter", FailedWrite)
        ) {
            continue;
        }
        for _ in 0..30 {
            let mut builder = Builder {
                model,
                rng: &mut rng,
                state: vec![],
                calls: vec![],
                now: 10_000,
            };
            builder.noise();
            let cited = builder.inject(anomaly);
            let (calls, remarks) = (builder.calls, vec![]);
            let mut history = RawHistory { calls, remarks };
            history.calls.sort_by_key(|call| call.invoked);
            // The model `set` ignores repeated members.
            let counts_members = (model, anomaly) == ("set", AppliedTwice);
            let symptom =
                check(if counts_members { "set-full" } else { model }, &history).flatten();
            let expected = match (model, anomaly) {
                ("unordered-queue", AppliedTwice) => DeliveredTwice,
                _ => anomaly,
            };
            let is_right = |it: &Symptom| {
                it.kind == expected
                    && it.ops.len() <= 5
                    && cited.iter().all(|id| it.ops.contains(id))
            };
            let context = format!("{model}, {anomaly:?}, {cited:?}: {symptom:?}");
            assert!(
                symptom.is_some_and(|it| is_right(&it)),
                "{context} in {history:?}"
            );
        }
    }
}

/// Returns six calls with random times, outcomes and results, and few distinct values.
fn random_history(model: &str, rng: &mut SeededStream) -> RawHistory {
    let ((write, read), mut history) = (verbs(model), RawHistory::default());
    let value = |rng: &mut SeededStream| match rng.below(4) {
        0 => Value::Nil,
        n => Value::Int(n as i64),
    };
    for id in 1..=6 {
        let invoked = 100 * (id + rng.below(2) as usize) + id;
        let span = (invoked, invoked + 50 + 100 * (rng.below(5) as usize / 3));
        let end = match rng.below(8) {
            0 => RawOutcome::Failed(None),
            1 | 2 => RawOutcome::Unknown,
            _ => RawOutcome::Ok(None),
        };
        let returning = |result| match end {
            RawOutcome::Ok(_) => RawOutcome::Ok(Some(result)),
            _ => end.clone(),
        };
        let (kind, input, end) = match (model, rng.below(7) as usize + 3 < id * 2) {
            ("register", _) if rng.ratio(1, 4) => {
                let pair = Value::list([value(rng), value(rng)]);
                ("cas", pair, returning(Value::Bool(rng.ratio(2, 3))))
            }
            ("set", _) if rng.ratio(1, 8) => ("remove", Value::Int(1), end),
            ("counter", false) => (write, Value::Int(1), end),
            (_, false) => (write, Value::Int(1 + rng.below(3) as i64), end),
            ("set", true) => {
                let members = (1..=3).filter(|_| rng.ratio(1, 3)).map(Value::Int);
                (read, Value::Nil, returning(Value::List(members.collect())))
            }
            ("counter", true) => (read, Value::Nil, returning(Value::Int(rng.below(4) as i64))),
            (_, true) => (read, Value::Nil, returning(value(rng))),
        };
        history.calls.push(call(id, kind, input, end, span));
    }
    history.calls.sort_by_key(|call| call.invoked);
    history
}

/// Returns the states in which `call` can leave `state`.
fn successors(model: &str, state: &State, call: &RawCall) -> Vec<State> {
    let result = match &call.end {
        RawOutcome::Ok(result) => result.as_ref(),
        _ => None,
    };
    let with = |value: &Value| vec![[&state[..], std::slice::from_ref(value)].concat()];
    let without = |value: &Value| Vec::from_iter(state.iter().filter(|it| *it != value).cloned());
    let unchanged = |is_legal: bool| Vec::from_iter(is_legal.then(|| state.clone()));
    match (&*call.kind, &call.input, result) {
        ("cas", Value::List(pair), _) => {
            let is_equal = observe(model, &mut state.clone()) == pair[0];
            match result == Some(&Value::Bool(false)) {
                false if is_equal => with(&pair[1]),
                is_rejected => unchanged(is_rejected && !is_equal),
            }
        }
        ("remove", value, _) => vec![without(value)],
        ("read", _, None) => unchanged(true),
        ("read", _, Some(Value::List(members))) => unchanged(
            members.iter().all(|it| state.contains(it))
                && state.iter().all(|it| members.contains(it)),
        ),
        ("read", _, Some(found)) => unchanged(observe(model, &mut state.clone()) == *found),
        ("dequeue", _, Some(Value::Nil)) => unchanged(state.is_empty()),
        ("dequeue", ..) => {
            let taken = (0..state.len()).filter(|at| result.is_none_or(|it| *it == state[*at]));
            taken
                .map(|at| [&state[..at], &state[at + 1..]].concat())
                .collect()
        }
        (_, value, _) => with(value),
    }
}

/// Tries every order of the calls that did not fail.
fn has_order(model: &str, state: &State, calls: &[RawCall]) -> bool {
    let required = calls
        .iter()
        .filter(|it| matches!(it.end, RawOutcome::Ok(_)));
    let Some(deadline) = required.map(|it| it.returned).min() else {
        return true;
    };
    calls.iter().enumerate().any(|(at, call)| {
        let rest = [&calls[..at], &calls[at + 1..]].concat();
        let is_ready = call.invoked < deadline && !matches!(call.end, RawOutcome::Failed(_));
        is_ready && (successors(model, state, call).iter()).any(|it| has_order(model, it, &rest))
    })
}

/// Returns the calls with only the results that `symptom` cites. The others still take effect.
fn cited_only(history: &RawHistory, symptom: &Symptom) -> Vec<RawCall> {
    let weaken = |call: &RawCall| match (&*call.kind, &call.end) {
        _ if symptom.ops.contains(&call.id.0) => Some(call.clone()),
        ("read", _) | ("cas", RawOutcome::Ok(Some(Value::Bool(false)))) => None,
        ("cas", _) => {
            let Value::List(pair) = &call.input else {
                unreachable!()
            };
            let (kind, input) = ("write".into(), pair[1].clone());
            Some(RawCall {
                kind,
                input,
                ..call.clone()
            })
        }
        _ => Some(call.clone()),
    };
    history.calls.iter().filter_map(weaken).collect()
}

/// Checks the part of a symptom that distinguishes it from the others.
fn is_as_named(model: &str, calls: &[RawCall], symptom: &Symptom) -> bool {
    let has = |value: &Value, wanted: &Value| match value {
        Value::List(all) => all.contains(wanted),
        other => other == wanted,
    };
    let cited = Vec::from_iter(calls.iter().filter(|it| symptom.ops.contains(&it.id.0)));
    let results = Vec::from_iter(
        cited
            .iter()
            .filter_map(|call| match (&call.input, &call.end) {
                (Value::List(pair), RawOutcome::Ok(Some(Value::Bool(true)))) => {
                    Some((*call, &pair[0]))
                }
                (_, RawOutcome::Ok(Some(result))) => Some((*call, result)),
                _ => None,
            }),
    );
    let written = |call: &RawCall| match (&*call.kind, &call.input) {
        ("read" | "dequeue" | "remove", _) => None,
        (_, Value::List(pair)) => Some(pair[1].clone()),
        (_, value) => Some(value.clone()),
    };
    let has_failed = |call: &RawCall| {
        matches!(
            call.end,
            RawOutcome::Failed(_) | RawOutcome::Ok(Some(Value::Bool(false)))
        )
    };
    // Returns whether a cited result has a value whose earlier writes satisfy `holds`.
    let some_value = |holds: &dyn Fn(&[&RawCall]) -> bool| {
        let values = (1..=3).map(Value::Int);
        values.into_iter().any(|value| {
            results
                .iter()
                .filter(|it| has(it.1, &value))
                .any(|(read, _)| {
                    let earlier = calls
                        .iter()
                        .filter(|it| it.invoked < read.returned && it.id != read.id);
                    holds(&Vec::from_iter(
                        earlier.filter(|it| written(it).as_ref() == Some(&value)),
                    ))
                })
        })
    };
    let is_read =
        |it: &&RawCall| &*it.kind == verbs(model).1 && matches!(it.end, RawOutcome::Ok(_));
    match symptom.kind {
        UnwrittenValue if model != "counter" => some_value(&|writes| writes.is_empty()),
        FailedWrite => some_value(&|all| !all.is_empty() && all.iter().all(|it| has_failed(it))),
        // The last read is among the proof, unless a compare-and-swap has overwritten the write.
        LostWrite | UndoneWrite => {
            let last = calls.iter().rfind(is_read);
            last.is_some_and(|it| symptom.ops.contains(&it.id.0))
                || cited.iter().any(|it| &*it.kind == "cas")
        }
        // A second result must show that the write survived.
        StaleRead => results.len() >= 2,
        _ => true,
    }
}

#[test]
fn the_cited_operations_prove_the_symptom_of_a_random_history() {
    let count = std::env::var("SQUALL_HISTORIES").map_or(300, |it| it.parse().unwrap());
    let mut rng = stream(2, "symptoms");
    for model in SHAPES {
        let mut counts = BTreeMap::<_, usize>::new();
        for _ in 0..count {
            let history = random_history(model, &mut rng);
            let found = check(model, &history);
            assert_eq!(
                found.is_none(),
                has_order(model, &vec![], &history.calls),
                "{history:?}"
            );
            let Some(found) = found else { continue };
            *counts.entry(found.as_ref().map(|it| it.kind)).or_default() += 1;
            let Some(symptom) = found else { continue };
            let context = || format!("{model}: {symptom:?} in {:?}", history.calls);
            assert!(
                !has_order(model, &vec![], &cited_only(&history, &symptom)),
                "{}",
                context()
            );
            assert!(
                is_as_named(model, &history.calls, &symptom),
                "{}",
                context()
            );
        }
        let (unnamed, all) = (
            counts.get(&None).unwrap_or(&0),
            counts.values().sum::<usize>(),
        );
        println!("{model}: {counts:?}");
        assert!(
            counts.len() >= 4 && unnamed * 4 < all,
            "{model}: {counts:?}"
        );
    }
}
