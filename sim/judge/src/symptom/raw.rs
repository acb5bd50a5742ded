//! Finds symptoms in histories that were checked against a built-in model of `squall-linear`.

use super::{
    Symptom, SymptomKind, diagnose, explains,
    object::{FinalReads, Initial, Object, Operation, Outcome, Step},
};
use squall_collections::Collect;
use squall_history::Access;
use squall_linear::{CallId, HistoryVerdict, InitialState, RawCall, RawHistory, RawOutcome, Value};
use std::collections::BTreeSet;

/// The number of a counterexample's calls whose results are examined.
const SUSPECTS_MAX: usize = 8;

/// Returns the symptom of a violation that the built-in `model` found, if one can be proved.
/// `initial` must be the initial state of that check.
pub fn symptom_of_model(
    model: &str,
    history: &RawHistory,
    verdict: &HistoryVerdict,
    initial: &InitialState,
) -> Option<Symptom> {
    let (suspects, cited, anomaly) = match verdict {
        HistoryVerdict::Not(why) => (vec![why.call], &why.minimal, None),
        HistoryVerdict::Anomalies(all) => {
            let first = all.first()?;
            (first.calls.clone(), &first.calls, Some(first.kind))
        }
        HistoryVerdict::Linearizable(_) | HistoryVerdict::Unknown(_) => return None,
    };
    let fits = |kind| match model {
        "set-full" => matches!(kind, SymptomKind::LostWrite | SymptomKind::AppliedTwice),
        _ => anomaly.is_none_or(|anomaly| explains(anomaly, kind)),
    };
    let (reader, preferred) = (
        Reader { model },
        Vec::from_iter(cited.iter().map(|id| id.0)),
    );
    let describe = |id| history.call(CallId(id)).map_or(String::new(), describe);
    let suspects = suspects.iter().take(SUSPECTS_MAX);
    suspects
        .filter_map(|id| history.call(*id))
        .find_map(|suspect| {
            let keys = reader
                .accesses(suspect)
                .into_iter()
                .map(|it| it.0)
                .collect_set();
            keys.iter().find_map(|key| {
                let is_evident = keys.len() == 1 && suspect.key.is_none();
                let object = Object {
                    is_replicated: false,
                    steps: reader.steps(history, key),
                    initial: reader.initial(initial, key.as_ref()),
                    final_reads: match model {
                        "set-full" => FinalReads::Last,
                        _ => FinalReads::Repeated,
                    },
                    preferred: &preferred,
                    key: key
                        .as_ref()
                        .filter(|_| !is_evident)
                        .map(|it| format!("key {it}")),
                    describe: &describe,
                    show: Value::to_string,
                };
                let proof = diagnose(&object, suspect.id.0).filter(|it| fits(it.kind))?;
                Some(Symptom::proved(proof))
            })
        })
}

fn describe(call: &RawCall) -> String {
    match (&*call.kind, &call.input) {
        (kind @ ("txn" | "read"), _) | (kind, Value::Nil) => format!("call {} ({kind})", call.id),
        (kind, input) => format!("call {} ({kind} {input})", call.id),
    }
}

/// Interprets calls as their model does.
struct Reader<'m> {
    model: &'m str,
}

fn held(value: &Value) -> Option<Value> {
    Some(value).filter(|it| **it != Value::Nil).cloned()
}

fn items(value: &Value) -> &[Value] {
    match value {
        Value::List(all) => all,
        _ => &[],
    }
}

fn result(call: &RawCall) -> Option<&Value> {
    match &call.end {
        RawOutcome::Ok(result) => result.as_ref(),
        RawOutcome::Failed(_) | RawOutcome::Unknown => None,
    }
}

/// Returns whether `call` failed with a reason that is an observation.
fn is_refusal(call: &RawCall) -> bool {
    match (&*call.kind, &call.end) {
        ("cas", RawOutcome::Failed(Some(reason))) => *reason == Value::Bool(false),
        ("dequeue", RawOutcome::Failed(Some(Value::Text(reason)))) => &**reason == "empty",
        _ => false,
    }
}

impl Reader<'_> {
    fn initial(&self, initial: &InitialState, key: Option<&Value>) -> Initial<Value> {
        match (initial.value_of(key), initial) {
            (Some(Value::Int(count)), _) if self.model == "counter" => Initial::Count(*count),
            (Some(value), _) => held(value).map_or(Initial::Empty, Initial::Value),
            (None, InitialState::Unknown) => Initial::Unknown,
            (None, _) => Initial::Empty,
        }
    }

    fn steps(&self, history: &RawHistory, key: &Option<Value>) -> Vec<Step<Value>> {
        let mut steps = Vec::new();
        for call in &history.calls {
            let op = Operation {
                id: call.id.0,
                invoked: call.invoked,
                returned: call.returned,
                outcome: match call.end {
                    RawOutcome::Ok(_) => Outcome::Ok,
                    RawOutcome::Failed(_) if is_refusal(call) => Outcome::Ok,
                    RawOutcome::Failed(_) => Outcome::Failed,
                    RawOutcome::Unknown => Outcome::Unknown,
                },
            };
            let own = self.accesses(call).into_iter().filter(|it| it.0 == *key);
            steps.extend(Step::all(op, own.map(|it| it.1).collect()));
        }
        if self.model == "append-kv" {
            split_strings(&mut steps);
        }
        steps
    }

    /// Returns each access of `call` with its key.
    fn accesses(&self, call: &RawCall) -> Vec<(Option<Value>, Access<Value>)> {
        let (input, result) = (call.input.clone(), result(call));
        let accesses = match (self.model, &*call.kind) {
            ("register" | "cas-register", _) => self.register(call),
            ("multi-register", "read" | "get" | "write" | "put") if call.key.is_some() => {
                self.register(call)
            }
            ("multi-register" | "rw-register" | "list-append", _) => return self.transaction(call),
            ("append-kv", "append") => vec![Access::Add(input)],
            ("append-kv", "put" | "write") => vec![Access::Write(Some(input))],
            ("append-kv", _) => Vec::from_iter(result.map(|it| Access::Read(Some(it.clone())))),
            ("set" | "set-full", "add") => vec![Access::Add(input)],
            ("set", "remove") => vec![Access::Remove(input)],
            ("set", "contains") => {
                let found = result.map(|it| Access::Contains(input, *it == Value::Bool(true)));
                Vec::from_iter(found)
            }
            ("set" | "set-full", _) => {
                Vec::from_iter(result.map(|members| Access::Members(items(members).to_vec())))
            }
            ("counter", _) => Vec::from_iter(counter(call)),
            ("queue" | "unordered-queue" | "priority-queue" | "stack", _) => queue(call),
            ("mutex" | "reentrant-mutex" | "fenced-mutex" | "mutex-without-owners", kind) => {
                let has_owners = self.model != "mutex-without-owners";
                let owner = has_owners.then(|| call.process.clone());
                vec![match kind {
                    "acquire" | "lock" => Access::Acquire(owner),
                    "release" | "unlock" => Access::Release(owner),
                    _ => Access::Opaque,
                }]
            }
            _ => vec![],
        };
        let keyed = |access| (call.key.clone(), access);
        accesses.into_iter().map(keyed).collect()
    }

    fn register(&self, call: &RawCall) -> Vec<Access<Value>> {
        let is_rejected = is_refusal(call) || result(call) == Some(&Value::Bool(false));
        match (&*call.kind, items(&call.input), &call.end) {
            ("read" | "get", ..) => {
                Vec::from_iter(result(call).map(|found| Access::Read(held(found))))
            }
            ("cas", [from, to], _) if is_rejected => {
                vec![Access::Differs(held(from)), Access::Rejected(held(to))]
            }
            ("cas", [from, to], RawOutcome::Ok(_)) => {
                vec![Access::Read(held(from)), Access::Write(held(to))]
            }
            ("cas", [_, to], _) => vec![Access::Write(held(to))],
            _ => vec![Access::Write(held(&call.input))],
        }
    }

    fn transaction(&self, call: &RawCall) -> Vec<(Option<Value>, Access<Value>)> {
        let step = |step: &Value| {
            let [Value::Text(name), key, rest @ ..] = items(step) else {
                return None;
            };
            let value = rest.first().unwrap_or(&Value::Nil);
            let access = match &**name {
                "append" => Access::Add(value.clone()),
                "w" | "write" => Access::Write(held(value)),
                _ if result(call).is_none() => return None,
                _ if self.model == "list-append" => Access::Members(items(value).to_vec()),
                _ => Access::Read(held(value)),
            };
            Some((Some(key.clone()), access))
        };
        let steps = items(result(call).unwrap_or(&call.input));
        steps.iter().filter_map(step).collect()
    }
}

fn counter(call: &RawCall) -> Option<Access<Value>> {
    match (&*call.kind, &call.input, result(call)) {
        ("read" | "get", _, Some(Value::Int(count))) => Some(Access::Count(*count)),
        ("read" | "get", _, Some(Value::Nil)) => Some(Access::Count(0)),
        ("read" | "get", ..) => None,
        ("dec" | "decrement", ..) => Some(Access::Opaque),
        (_, Value::Int(by), _) => Some(Access::Increment(*by)),
        _ => Some(Access::Increment(1)),
    }
}

fn queue(call: &RawCall) -> Vec<Access<Value>> {
    match (&*call.kind, &call.end) {
        ("enqueue" | "push", _) if call.input != Value::Nil => {
            vec![Access::Enqueue(call.input.clone())]
        }
        ("drain", RawOutcome::Ok(Some(taken))) => {
            let taken = items(taken).iter();
            taken.map(|it| Access::Dequeue(held(it))).collect()
        }
        ("drain", RawOutcome::Failed(_)) => vec![],
        ("enqueue" | "push" | "drain", _) | (_, RawOutcome::Ok(None)) => vec![Access::Opaque],
        _ => vec![Access::Dequeue(result(call).and_then(held))],
    }
}

/// Turns the strings of `append-kv` into lists or registers. A string has only one division into
/// the appended values if none of them starts with another.
fn split_strings(steps: &mut [Step<Value>]) {
    let text = |value: &Value| match value {
        Value::Text(text) => text.to_string(),
        Value::Nil => String::new(),
        other => other.to_string(),
    };
    let parts = steps.iter().filter_map(|step| match &step.access {
        Access::Add(value) => Some(text(value)),
        _ => None,
    });
    let parts = BTreeSet::from_iter(parts);
    let mut neighbours = parts.iter().zip(parts.iter().skip(1));
    let is_ambiguous = parts.contains("") || neighbours.any(|(it, next)| next.starts_with(it));
    let split = |mut rest: &str| {
        let mut members = Vec::new();
        while !rest.is_empty() {
            let bounds = (std::ops::Bound::Unbounded, std::ops::Bound::Included(rest));
            let nearest = parts.range::<str, _>(bounds).next_back();
            let part = nearest.filter(|it| rest.starts_with(*it));
            let (member, tail) = rest.split_at(part.map_or(rest.len(), String::len));
            members.push(Value::text(member));
            rest = tail;
        }
        members
    };
    let whole = |value: &Value| {
        Some(text(value))
            .filter(|it| !it.is_empty())
            .map(|it| Value::text(&it))
    };
    for step in steps {
        step.access = match &step.access {
            Access::Write(Some(value)) if parts.is_empty() => Access::Write(whole(value)),
            Access::Read(Some(value)) if parts.is_empty() => Access::Read(whole(value)),
            Access::Add(value) if !is_ambiguous => Access::Add(Value::text(&text(value))),
            Access::Read(Some(value)) if !is_ambiguous => Access::Members(split(&text(value))),
            _ => Access::Opaque,
        };
    }
}
