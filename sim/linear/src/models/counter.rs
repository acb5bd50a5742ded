//! The model `counter`: an integer that starts at 0 or at a given value and never wraps around.

use crate::{
    call::NEVER,
    check::{CheckResult, Options, check_built_in},
    conversion::{Parsed, UnsupportedCall, bad_input, bad_output},
    model::{CallOf, Model, OpKind, Refutation},
    raw::{RawCall, RawHistory, RawOutcome, Value},
};

/// An operation on a counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CounterOp {
    /// Adds this amount, which may be negative.
    Add(i64),
    /// Reads the value.
    Read,
}

/// A 64-bit counter with this initial value. An addition that would overflow is illegal.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `add n` | none | increased by `n` |
/// | `inc`, `dec` | none | increased or decreased by 1 |
/// | `read` | the value | unchanged |
pub struct Counter(pub i64);

impl Model for Counter {
    type State = i64;
    type Input = CounterOp;
    /// The value that a read returned.
    type Output = Option<i64>;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> i64 {
        self.0
    }

    fn step(&self, state: &i64, input: &CounterOp, output: Option<&Option<i64>>) -> Option<i64> {
        Unbounded(self.0)
            .step(&i128::from(*state), input, output)?
            .try_into()
            .ok()
    }

    fn op_kind(&self, input: &CounterOp, _: Option<&Option<i64>>) -> OpKind {
        if *input == CounterOp::Read {
            OpKind::Observes
        } else {
            OpKind::Changes
        }
    }

    fn refute(&self, calls: &[CallOf<Self>]) -> Option<Refutation> {
        Unbounded(self.0).refute(calls)
    }

    fn show_state(&self, state: &i64) -> String {
        state.to_string()
    }

    fn show_call(&self, input: &CounterOp, output: Option<&Option<i64>>) -> String {
        Unbounded(self.0).show_call(input, output)
    }
}

/// The implementation of the model `counter`. Unlike in [`Counter`], the value may temporarily
/// exceed the 64-bit range.
struct Unbounded(i64);

impl Model for Unbounded {
    type State = i128;
    type Input = CounterOp;
    /// The value that a read returned.
    type Output = Option<i64>;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> i128 {
        self.0.into()
    }

    fn step(&self, state: &i128, input: &CounterOp, output: Option<&Option<i64>>) -> Option<i128> {
        match (input, output) {
            (CounterOp::Add(n), _) => Some(state + i128::from(*n)),
            (CounterOp::Read, Some(Some(seen))) => (i128::from(*seen) == *state).then_some(*state),
            (CounterOp::Read, _) => Some(*state),
        }
    }

    fn op_kind(&self, input: &CounterOp, _: Option<&Option<i64>>) -> OpKind {
        if *input == CounterOp::Read {
            OpKind::Observes
        } else {
            OpKind::Adds
        }
    }

    /// Finds a read whose result is out of bounds. The bounds follow from the additions that must
    /// have taken effect before the read, and those that may have.
    fn refute(&self, calls: &[CallOf<Self>]) -> Option<Refutation> {
        let added = |call: &CallOf<Self>| {
            if let CounterOp::Add(n) = call.input {
                n
            } else {
                0
            }
        };
        // The changes to the bounds, as `(position, lower, upper)`. An invocation widens the range,
        // and a return narrows it.
        let mut moves: Vec<(usize, i128, i128)> = vec![];
        for call in calls.iter().filter(|call| added(call) != 0) {
            let n = i128::from(added(call));
            moves.push((call.invoked, n.min(0), n.max(0)));
            if call.returned != NEVER {
                moves.push((call.returned, n.max(0), n.min(0)));
            }
        }
        moves.sort();
        let mut bounds: Vec<(i128, i128)> = vec![(self.0.into(), self.0.into())];
        for (_, least, most) in &moves {
            let last = bounds[bounds.len() - 1];
            bounds.push((last.0 + least, last.1 + most));
        }
        let until = |position: usize| bounds[moves.partition_point(|(at, ..)| *at < position)];
        for read in calls
            .iter()
            .filter(|call| call.input == CounterOp::Read && call.returned != NEVER)
        {
            let Some(Some(seen)) = read.output else {
                continue;
            };
            // Additions that overlap the read may take effect before or after it.
            let (mut least, mut most) = until(read.invoked);
            let (from, to) = (
                moves.partition_point(|(at, ..)| *at < read.invoked),
                moves.partition_point(|(at, ..)| *at < read.returned),
            );
            for (_, less, more) in &moves[from..to] {
                (least, most) = (least + (*less).min(0), most + (*more).max(0));
            }
            if i128::from(seen) < least || i128::from(seen) > most {
                // Build a minimal counterexample. Start from the most extreme value in the read's
                // direction, then include completed additions of the opposite sign, largest first,
                // until the read's value is out of reach.
                let above = i128::from(seen) > most;
                let is_opposite = |n: i64| if above { n < 0 } else { n > 0 };
                let may_contribute = |call: &&CallOf<Self>| {
                    call.invoked < read.returned && added(call) != 0 && !is_opposite(added(call))
                };
                let mut extreme = i128::from(self.0)
                    + calls
                        .iter()
                        .filter(may_contribute)
                        .map(|call| i128::from(added(call)))
                        .sum::<i128>();
                let mut certain: Vec<&CallOf<Self>> = calls
                    .iter()
                    .filter(|call| call.returned < read.invoked && is_opposite(added(call)))
                    .collect();
                certain.sort_by_key(|call| {
                    (std::cmp::Reverse(added(call).unsigned_abs()), call.invoked)
                });
                let mut needed: Vec<&CallOf<Self>> = vec![read];
                for call in certain {
                    if if above {
                        extreme < i128::from(seen)
                    } else {
                        extreme > i128::from(seen)
                    } {
                        break;
                    }
                    extreme += i128::from(added(call));
                    needed.push(call);
                }
                needed.sort_by_key(|call| call.invoked);
                let possible = if least == most {
                    least.to_string()
                } else {
                    format!("{least} to {most}")
                };
                let (limit, bound) = if above {
                    ("at most", most)
                } else {
                    ("at least", least)
                };
                let why = format!("`read: {seen}` is impossible: the counter was {limit} {bound}");
                return Some(Refutation {
                    calls: needed.iter().map(|call| call.id).collect(),
                    call: read.id,
                    possible,
                    why,
                    minimal: true,
                });
            }
        }
        None
    }

    fn show_state(&self, state: &i128) -> String {
        state.to_string()
    }

    fn show_call(&self, input: &CounterOp, output: Option<&Option<i64>>) -> String {
        match (input, output) {
            (CounterOp::Add(n), _) => format!("add {n}"),
            (CounterOp::Read, Some(Some(seen))) => format!("read: {seen}"),
            (CounterOp::Read, _) => "read".into(),
        }
    }
}

pub(super) fn check_raw(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let initial = options.initial.clone();
    for call in &history.calls {
        if let Some(value) = initial
            .value_of(call.key.as_ref())
            .filter(|value| !matches!(value, Value::Int(_)))
        {
            let what = format!("the initial value of a counter must be an integer, not {value}");
            return Err(UnsupportedCall {
                kind: call.kind.to_string(),
                process: call.process.clone(),
                what,
            });
        }
    }
    let start = |key: Option<&Value>| {
        if let Some(Value::Int(n)) = initial.value_of(key) {
            *n
        } else {
            0
        }
    };
    check_built_in(
        |key, _| vec![Unbounded(start(key))],
        parse,
        true,
        history,
        options,
    )
}

fn parse(call: &RawCall) -> Parsed<CounterOp, Option<i64>> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    Ok(Some(match (&*call.kind, &call.input) {
        ("add" | "inc" | "increment", Value::Int(n)) => (CounterOp::Add(*n), Some(None)),
        ("inc" | "increment", Value::Nil) => (CounterOp::Add(1), Some(None)),
        ("dec" | "decrement", Value::Nil) => (CounterOp::Add(-1), Some(None)),
        ("dec" | "decrement", Value::Int(n)) => match n.checked_neg() {
            Some(n) => (CounterOp::Add(n), Some(None)),
            None => return bad_input(call, "a decrement amount greater than -2^63"),
        },
        ("read" | "get", _) => match &call.end {
            RawOutcome::Ok(Some(Value::Int(n))) => (CounterOp::Read, Some(Some(*n))),
            // A counter that does not exist has counted nothing.
            RawOutcome::Ok(Some(Value::Nil)) => (CounterOp::Read, Some(Some(0))),
            RawOutcome::Ok(None) | RawOutcome::Unknown | RawOutcome::Failed(_) => {
                (CounterOp::Read, Some(None))
            }
            RawOutcome::Ok(Some(_)) => return bad_output(call, "a number"),
        },
        ("add", _) => return bad_input(call, "a number to add"),
        _ => return bad_input(call, "add or read"),
    }))
}
