//! A counter that starts at 0 or at a given value. Sums are exact: they never wrap around.
//!
//! | call | legal answers | after |
//! | --- | --- | --- |
//! | `add n` (`inc`, `dec`: 1) | - | n more |
//! | `read` | what it is | the same |

use crate::{
    call::NEVER,
    judge::{Judged, Options, judge},
    model::{CallOf, Model, Nature, Outright},
    raw::{RawCall, RawEnd, RawHistory, Value},
    reading::{Parsed, Reads, Unreadable, bad_answer, bad_input},
};

/// What is asked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Ask {
    /// Be so much more.
    Add(i64),
    /// How much are you?
    Read,
}

/// A 64-bit counter with this initial value. An addition that would overflow is illegal.
pub struct Counter(pub i64);

impl Model for Counter {
    type State = i64;
    type Input = Ask;
    /// The value that a read returned.
    type Output = Option<i64>;

    fn may_lose_hope(&self) -> bool {
        false
    }

    fn init(&self) -> i64 {
        self.0
    }

    fn step(&self, state: &i64, input: &Ask, output: Option<&Option<i64>>) -> Option<i64> {
        Unbounded(self.0)
            .step(&i128::from(*state), input, output)?
            .try_into()
            .ok()
    }

    fn nature(&self, input: &Ask, _: Option<&Option<i64>>) -> Nature {
        if *input == Ask::Read {
            Nature::Observes
        } else {
            Nature::Changes
        }
    }

    fn outright(&self, calls: &[CallOf<Self>]) -> Option<Outright> {
        Unbounded(self.0).outright(calls)
    }

    fn show_state(&self, state: &i64) -> String {
        state.to_string()
    }

    fn show_call(&self, input: &Ask, output: Option<&Option<i64>>) -> String {
        Unbounded(self.0).show_call(input, output)
    }
}

/// The model `counter`: its sum may leave the 64-bit range and return to it.
struct Unbounded(i64);

impl Model for Unbounded {
    type State = i128;
    type Input = Ask;
    /// What a read showed.
    type Output = Option<i64>;

    fn may_lose_hope(&self) -> bool {
        false
    }

    fn init(&self) -> i128 {
        self.0.into()
    }

    fn step(&self, state: &i128, input: &Ask, output: Option<&Option<i64>>) -> Option<i128> {
        match (input, output) {
            (Ask::Add(n), _) => Some(state + i128::from(*n)),
            (Ask::Read, Some(Some(seen))) => (i128::from(*seen) == *state).then_some(*state),
            (Ask::Read, _) => Some(*state),
        }
    }

    fn nature(&self, input: &Ask, _: Option<&Option<i64>>) -> Nature {
        if *input == Ask::Read {
            Nature::Observes
        } else {
            Nature::Adds
        }
    }

    /// At each read, it is at the least what must have been added by then, and at the most what may have been.
    fn outright(&self, calls: &[CallOf<Self>]) -> Option<Outright> {
        let added = |call: &CallOf<Self>| if let Ask::Add(n) = call.input { n } else { 0 };
        // Places at which the bounds move: what more may be there from an invocation on, what less from a return on.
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
        let until = |place: usize| bounds[moves.partition_point(|(at, ..)| *at < place)];
        for read in calls
            .iter()
            .filter(|call| call.input == Ask::Read && call.returned != NEVER)
        {
            let Some(Some(seen)) = read.output else {
                continue;
            };
            // What was open when it was asked may happen before or after; so may what was asked while it was open.
            let (mut least, mut most) = until(read.invoked);
            let (from, to) = (
                moves.partition_point(|(at, ..)| *at < read.invoked),
                moves.partition_point(|(at, ..)| *at < read.returned),
            );
            for (_, less, more) in &moves[from..to] {
                (least, most) = (least + (*less).min(0), most + (*more).max(0));
            }
            if i128::from(seen) < least || i128::from(seen) > most {
                // It can be as far from there as all go that may; those that go back for certain are needed until that is too little.
                let above = i128::from(seen) > most;
                let back = |n: i64| if above { n < 0 } else { n > 0 };
                let may = |call: &&CallOf<Self>| {
                    call.invoked < read.returned && added(call) != 0 && !back(added(call))
                };
                let mut far = i128::from(self.0)
                    + calls
                        .iter()
                        .filter(may)
                        .map(|call| i128::from(added(call)))
                        .sum::<i128>();
                let mut certain: Vec<&CallOf<Self>> = calls
                    .iter()
                    .filter(|call| call.returned < read.invoked && back(added(call)))
                    .collect();
                certain.sort_by_key(|call| {
                    (std::cmp::Reverse(added(call).unsigned_abs()), call.invoked)
                });
                let mut needed: Vec<&CallOf<Self>> = vec![read];
                for call in certain {
                    if if above {
                        far < i128::from(seen)
                    } else {
                        far > i128::from(seen)
                    } {
                        break;
                    }
                    far += i128::from(added(call));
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
                return Some(Outright {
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

    fn show_call(&self, input: &Ask, output: Option<&Option<i64>>) -> String {
        match (input, output) {
            (Ask::Add(n), _) => format!("add {n}"),
            (Ask::Read, Some(Some(seen))) => format!("read: {seen}"),
            (Ask::Read, _) => "read".into(),
        }
    }
}

pub(super) fn judge_all(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, Unreadable> {
    let initial = options.initial.clone();
    for call in &history.calls {
        if let Some(value) = initial
            .of(call.key.as_ref())
            .filter(|value| !matches!(value, Value::Int(_)))
        {
            let what = format!("the initial value of a counter must be an integer, not {value}");
            return Err(Unreadable {
                kind: call.kind.to_string(),
                process: call.process.clone(),
                what,
            });
        }
    }
    let start = |key: Option<&Value>| {
        if let Some(Value::Int(n)) = initial.of(key) {
            *n
        } else {
            0
        }
    };
    judge(
        |key, _| vec![Unbounded(start(key))],
        parse,
        true,
        history,
        options,
    )
}

fn parse(call: &RawCall, reads: Reads) -> Parsed<Ask, Option<i64>> {
    if matches!(call.end, RawEnd::Failed(_)) {
        return Ok(None);
    }
    Ok(Some(match (&*call.kind, &call.input) {
        ("add" | "inc" | "increment", Value::Int(n)) => (Ask::Add(*n), Some(None)),
        ("inc" | "increment", Value::Nil) => (Ask::Add(1), Some(None)),
        ("dec" | "decrement", Value::Nil) => (Ask::Add(-1), Some(None)),
        ("dec" | "decrement", Value::Int(n)) => match n.checked_neg() {
            Some(n) => (Ask::Add(n), Some(None)),
            None => return bad_input(call, "a decrement whose negation fits in 64 bits"),
        },
        ("read" | "get", _) => match &call.end {
            RawEnd::Ok(Some(Value::Int(n))) => (Ask::Read, Some(Some(*n))),
            RawEnd::Ok(Some(Value::Nil)) if reads == Reads::NilIsSeen => {
                return bad_answer(call, "a number");
            }
            RawEnd::Ok(Some(Value::Nil) | None) | RawEnd::Unknown | RawEnd::Failed(_) => {
                (Ask::Read, Some(None))
            }
            RawEnd::Ok(Some(_)) => return bad_answer(call, "a number"),
        },
        ("add", _) => return bad_input(call, "a number to add"),
        _ => return bad_input(call, "add or read"),
    }))
}
