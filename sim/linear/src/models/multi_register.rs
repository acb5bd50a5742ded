//! The model `multi-register`: several registers that are read and written in atomic transactions.

pub use super::backwards::Step;
use super::backwards::{self, Forward};
use crate::{
    call::CallId,
    conversion::{InitialState, Parsed, bad_input, bad_output},
    decision::Watchdog,
    model::{CallOf, Model, OpKind, Refutation},
    raw::{RawCall, RawOutcome, Value},
};
use std::collections::{BTreeMap, BTreeSet};

/// Several registers that are read and written in atomic transactions. They start as nil by
/// default.
///
/// A call is a list of `[read k v]` and `[write k v]` steps that are applied in order, so a read
/// observes the earlier writes of its own transaction. A plain `read` or `write` is a transaction
/// of one step.
#[derive(Clone, Default)]
pub struct MultiRegister {
    /// The initial values of the registers.
    pub initial: InitialState,
    /// The registers that the history is restricted to, if any. A call that writes all of them
    /// overwrites the state.
    only: Option<BTreeSet<Value>>,
}

impl MultiRegister {
    /// Creates registers with these initial values.
    pub fn new(initial: InitialState) -> Self {
        MultiRegister {
            initial,
            only: None,
        }
    }

    fn value<'s>(&'s self, state: &'s BTreeMap<Value, Value>, key: &Value) -> &'s Value {
        state.get(key).unwrap_or_else(|| self.initial_value(key))
    }
}

impl Forward for MultiRegister {
    fn initial_value(&self, key: &Value) -> &Value {
        self.initial.value_of(Some(key)).unwrap_or(&Value::Nil)
    }
}

impl Model for MultiRegister {
    type State = BTreeMap<Value, Value>;
    /// The steps of a transaction, including the values that its reads observed.
    type Input = Vec<Step>;
    type Output = ();

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> BTreeMap<Value, Value> {
        BTreeMap::new()
    }

    fn step(
        &self,
        state: &BTreeMap<Value, Value>,
        input: &Vec<Step>,
        output: Option<&()>,
    ) -> Option<BTreeMap<Value, Value>> {
        let mut next = state.clone();
        for step in input {
            match step {
                Step::Read(key, Some(seen))
                    if output.is_some() && self.value(&next, key) != seen =>
                {
                    return None;
                }
                Step::Read(..) => {}
                Step::Write(key, value) => _ = next.insert(key.clone(), value.clone()),
            }
        }
        Some(next)
    }

    fn op_kind(&self, input: &Vec<Step>, output: Option<&()>) -> OpKind {
        // Without a response, the reads observed nothing and are ignored.
        let seen = |step: &Step| output.is_some() || matches!(step, Step::Write(..));
        let input: Vec<&Step> = input.iter().filter(|step| seen(step)).collect();
        let reads = |step: &&Step| matches!(step, Step::Read(..));
        let writes = |key: &Value| {
            input
                .iter()
                .any(|step| matches!(step, Step::Write(written, _) if written == key))
        };
        match (input.iter().all(reads), input.iter().any(reads)) {
            (true, _) => OpKind::Observes,
            (_, false) if self.only.as_ref().is_some_and(|all| all.iter().all(writes)) => {
                OpKind::Overwrites
            }
            (_, false) => OpKind::Adds,
            _ => OpKind::Changes,
        }
    }

    fn for_parts(&self, kept: &BTreeSet<Value>) -> Option<Self> {
        Some(MultiRegister {
            initial: self.initial.clone(),
            only: Some(kept.clone()),
        })
    }

    fn depends_on(
        &self,
        call: (&Vec<Step>, Option<&()>),
        dependency: (&Vec<Step>, Option<&()>),
    ) -> bool {
        let wrote = |key: &Value, seen: &Value| {
            dependency
                .0
                .iter()
                .any(|s| matches!(s, Step::Write(k, v) if k == key && v == seen))
        };
        call.0
            .iter()
            .any(|step| matches!(step, Step::Read(key, Some(seen)) if wrote(key, seen)))
    }

    fn parts(&self, input: &Vec<Step>, _: Option<&()>) -> Option<Vec<Value>> {
        Some(
            input
                .iter()
                .map(|(Step::Read(key, _) | Step::Write(key, _))| key.clone())
                .collect(),
        )
    }

    fn restrict(
        &self,
        input: &Vec<Step>,
        output: Option<&()>,
        kept: &BTreeSet<Value>,
    ) -> Option<(Vec<Step>, Option<()>)> {
        let retained = |step: &&Step| match step {
            Step::Read(key, _) => output.is_some() && kept.contains(key),
            Step::Write(key, _) => kept.contains(key),
        };
        let retained: Vec<Step> = input.iter().filter(retained).cloned().collect();
        (!retained.is_empty()).then(|| (retained, output.copied()))
    }

    fn refute_prefix(
        &self,
        calls: &[CallOf<Self>],
        last: CallId,
        watchdog: Watchdog<'_>,
    ) -> Option<Refutation> {
        backwards::refute_prefix(self, calls, last, watchdog)
    }

    fn show_state(&self, state: &BTreeMap<Value, Value>) -> String {
        if state.is_empty() {
            return "the initial state".into();
        }
        state
            .iter()
            .map(|(k, v)| format!("{k}={v}"))
            .collect::<Vec<_>>()
            .join(" ")
    }

    fn show_call(&self, input: &Vec<Step>, output: Option<&()>) -> String {
        let show = |step: &Step| match (step, output) {
            (Step::Read(key, Some(seen)), Some(())) => format!("read {key}: {seen}"),
            (Step::Read(key, _), _) => format!("read {key}"),
            (Step::Write(key, value), _) => format!("write {key} {value}"),
        };
        input.iter().map(show).collect::<Vec<_>>().join(", ")
    }
}

/// Parses the steps of a transaction. In a request, nil stands for a result that is not known yet.
fn steps(value: &Value, is_response: bool) -> Option<Vec<Step>> {
    let Value::List(all) = value else { return None };
    let step = |step: &Value| {
        let Value::List(words) = step else {
            return None;
        };
        let (Value::Text(kind), key, value) = (
            words.first()?,
            words.get(1)?.clone(),
            words.get(2).cloned().unwrap_or(Value::Nil),
        ) else {
            return None;
        };
        match &**kind {
            "r" | "read" if value == Value::Nil && !is_response => Some(Step::Read(key, None)),
            "r" | "read" => Some(Step::Read(key, Some(value))),
            "w" | "write" => Some(Step::Write(key, value)),
            _ => None,
        }
    };
    all.iter().map(step).collect()
}

pub(super) fn parse(call: &RawCall) -> Parsed<Vec<Step>, ()> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    let request = match (&*call.kind, &call.key) {
        ("read" | "get", Some(key)) => {
            let seen = if let RawOutcome::Ok(Some(value)) = &call.end {
                Some(value.clone())
            } else {
                None
            };
            return Ok(Some((vec![Step::Read(key.clone(), seen)], Some(()))));
        }
        ("write" | "put", Some(key)) => {
            return Ok(Some((
                vec![Step::Write(key.clone(), call.input.clone())],
                Some(()),
            )));
        }
        ("txn" | "read" | "write", _) => &call.input,
        _ => return bad_input(call, "txn, read or write"),
    };
    let seen = if let RawOutcome::Ok(Some(response)) = &call.end {
        steps(response, true)
    } else {
        steps(request, false)
    };
    match (seen, steps(request, false)) {
        (Some(steps), Some(_)) => Ok(Some((steps, Some(())))),
        (None, Some(_)) => bad_output(call, "a list of `[read k v]` and `[write k v]`"),
        _ => bad_input(call, "a list of `[read k v]` and `[write k v]`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Call, CallId,
        refute::{refute_by_pairs, refute_by_parts},
        unlimited,
    };

    #[test]
    fn finds_a_stale_read_among_many_concurrent_writes() {
        let write = |value: i64| {
            vec![
                Step::Write(Value::Int(0), Value::Int(value)),
                Step::Write(Value::Int(value), Value::Int(value)),
            ]
        };
        let read = |value| vec![Step::Read(Value::Int(0), Some(Value::Int(value)))];
        let history = |last: i64| {
            let mut all = vec![(write(1), 0, 1)];
            all.extend((2..26).map(|value| (write(value), 2, 3)));
            all.extend([(read(2), 4, 5), (read(last), 6, 7)]);
            let call = |(at, (input, invoked, returned)): (usize, (Vec<Step>, usize, usize))| {
                let position = 100 * invoked + at;
                Call {
                    id: CallId(at as u64),
                    input,
                    output: Some(()),
                    invoked: position,
                    returned: 100 * returned + at,
                }
            };
            all.into_iter().enumerate().map(call).collect::<Vec<_>>()
        };
        let model = MultiRegister::default();
        assert!(refute_by_parts(&model, &history(2), &mut unlimited).is_none());
        let found =
            refute_by_parts(&model, &history(1), &mut unlimited).expect("the read of 1 is stale");
        assert_eq!(found.parts, [Value::Int(0)]);
    }

    #[test]
    fn finds_a_violation_that_needs_two_registers() {
        let [x, y, z] = [0, 1, 2].map(Value::Int);
        let write = |key: &Value, value| Step::Write(key.clone(), Value::Int(value));
        let read = |key: &Value, value| Step::Read(key.clone(), Some(Value::Int(value)));
        // One transaction writes both x and y, while a reader reads y and then x.
        let history = |of_x| {
            [
                (vec![write(&x, 0), write(&y, 0), write(&z, 0)], 0, 1),
                (vec![write(&x, 1), write(&y, 1)], 2, 7),
                (vec![read(&y, 1)], 3, 4),
                (vec![read(&x, of_x)], 5, 6),
            ]
        };
        let model = MultiRegister::default();
        let calls = |of_x| {
            let call = |(at, (input, invoked, returned))| Call {
                id: CallId(at),
                input,
                output: Some(()),
                invoked,
                returned,
            };
            (0..).zip(history(of_x)).map(call).collect::<Vec<_>>()
        };
        assert!(
            refute_by_parts(&model, &calls(0), &mut unlimited).is_none(),
            "each register alone is linearizable"
        );
        assert_eq!(
            refute_by_pairs(&model, &calls(0), u64::MAX, &mut unlimited).map(|found| found.parts),
            Some(vec![x.clone(), y.clone()])
        );
        assert!(refute_by_pairs(&model, &calls(1), u64::MAX, &mut unlimited).is_none());
    }
}
