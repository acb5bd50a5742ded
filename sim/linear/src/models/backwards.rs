//! Refutes a multi-register history by searching it backwards in time.
//!
//! With many indeterminate writes, a forward search has to consider almost every state. The
//! backward search tracks instead which values the registers *must* hold for the later reads to be
//! legal. A read of 3 from `x` requires `x = 3`. A write of 3 to `x` satisfies and removes that
//! requirement, and a write of 4 contradicts it.
//!
//! An indeterminate write can only remove requirements, so it is applied wherever it fits, any
//! number of times. That adds no branching. It also allows more than the real history does, so only
//! a failure of this search is conclusive.

use crate::{
    call::{Call, CallId},
    decision::{Decision, Progress, Watchdog},
    frontier::decide,
    model::{Model, Refutation},
    raw::Value,
};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of calls that the backward search considers, counted back from the return at
/// which the forward search failed or gave up.
const CALLS_MAX: usize = 512;

type Registers = BTreeMap<Value, Value>;

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// Reads a register. Holds the key and the observed value, or `None` if that is unknown.
    Read(Value, Option<Value>),
    /// Writes a register. Holds the key and the value.
    Write(Value, Value),
}

/// The parts of the forward model that the backward search needs.
pub(super) trait Forward:
    Model<State = Registers, Input = Vec<Step>, Output = ()> + Clone + 'static
{
    /// Returns the initial value of a register.
    fn initial_value(&self, key: &Value) -> &Value;
}

type Transaction = Call<Vec<Step>, ()>;

/// An operation of the reversed history.
#[derive(Clone, PartialEq, Eq, Hash)]
enum ReversedOp {
    /// The steps of a transaction, last step first.
    Steps(Vec<Step>),
    /// The invocation of an indeterminate write. Once the backward search passes this point, that
    /// write can no longer be applied.
    Expires,
    /// The start of the history. The register values that later reads require must match the
    /// initial state here.
    Start,
}

/// The multi-register model, reversed in time.
struct Backwards<F> {
    /// The values written by each indeterminate call, in order of invocation.
    indeterminate: Vec<Registers>,
    forward: F,
}

/// The state of the backward search: the values that the registers must hold for the later reads to
/// be legal, and the number of indeterminate writes invoked before this point.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Requirements {
    values: Registers,
    invoked: usize,
}

impl<F: Forward> Model for Backwards<F> {
    type State = Requirements;
    type Input = ReversedOp;
    type Output = ();

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Requirements {
        Requirements {
            values: Registers::new(),
            invoked: self.indeterminate.len(),
        }
    }

    fn step(
        &self,
        state: &Requirements,
        input: &ReversedOp,
        _: Option<&()>,
    ) -> Option<Requirements> {
        let Requirements {
            mut values,
            mut invoked,
        } = state.clone();
        match input {
            ReversedOp::Expires => invoked -= 1,
            ReversedOp::Start => {
                return values
                    .iter()
                    .all(|(key, value)| self.forward.initial_value(key) == value)
                    .then(|| state.clone());
            }
            ReversedOp::Steps(steps) => {
                for step in steps {
                    let (value, needed) = match step {
                        Step::Read(_, None) => continue,
                        Step::Read(key, Some(seen)) => {
                            (seen, values.insert(key.clone(), seen.clone()))
                        }
                        Step::Write(key, value) => (value, values.remove(key)),
                    };
                    if needed.is_some_and(|needed| needed != *value) {
                        return None;
                    }
                }
            }
        }
        loop {
            let count = values.len();
            for written in &self.indeterminate[..invoked] {
                if written
                    .iter()
                    .all(|(key, value)| values.get(key).is_none_or(|needed| needed == value))
                {
                    written.keys().for_each(|key| _ = values.remove(key));
                }
            }
            if values.len() == count {
                return Some(Requirements { values, invoked });
            }
        }
    }

    fn show_state(&self, state: &Requirements) -> String {
        self.forward.show_state(&state.values)
    }

    fn show_call(&self, _: &ReversedOp, _: Option<&()>) -> String {
        unreachable!("the backward search formats only states, never calls")
    }
}

/// Looks for a small set of calls, up to the return of `last`, that is not linearizable whether or
/// not the other calls took effect.
pub(super) fn refute_prefix(
    model: &impl Forward,
    calls: &[Transaction],
    last: CallId,
    watchdog: Watchdog<'_>,
) -> Option<Refutation> {
    let end = calls.iter().find(|call| call.id == last)?.returned;
    let mut before: Vec<&Transaction> = calls.iter().filter(|call| call.invoked < end).collect();
    before.sort_by_key(|call| call.invoked);
    let returned: Vec<&Transaction> = before
        .iter()
        .copied()
        .filter(|call| call.returned <= end)
        .collect();
    let mut kept = returned[returned.len().saturating_sub(CALLS_MAX)..].to_vec();
    let from_start = kept.len() == returned.len();
    let mut why = refute_subset(model, &before, &kept, from_start, watchdog)?;
    // Remove halves, then quarters, and finally single calls until nothing changes.
    let (mut chunk, mut minimal) = (kept.len().div_ceil(2), true);
    'shrink: loop {
        let (count, mut at) = (kept.len(), 0);
        while at < kept.len() {
            // Poll here, because each search may be too short to poll the watchdog itself.
            if !watchdog(Progress::default()) {
                minimal = false;
                break 'shrink;
            }
            let fewer = [&kept[..at], &kept[(at + chunk).min(kept.len())..]].concat();
            match refute_subset(model, &before, &fewer, from_start, watchdog) {
                Some(found) => (kept, why) = (fewer, found),
                None => at += chunk,
            }
        }
        match chunk {
            1 if kept.len() == count => break,
            1 => {}
            _ => chunk = chunk.div_ceil(2),
        }
    }
    let call = kept.iter().max_by_key(|call| call.returned)?.id;
    Some(Refutation {
        calls: kept.iter().map(|call| call.id).collect(),
        call,
        possible: String::new(),
        why,
        minimal,
    })
}

/// Returns an explanation if the `kept` calls are not linearizable when all other calls are treated
/// as indeterminate. If `from_start` is true, the required values must also match the initial
/// state.
fn refute_subset(
    model: &impl Forward,
    all: &[&Transaction],
    kept: &[&Transaction],
    from_start: bool,
    watchdog: Watchdog<'_>,
) -> Option<String> {
    let (from, end) = (
        kept.first()?.invoked,
        kept.iter().map(|call| call.returned).max()?,
    );
    let from = if from_start { 0 } else { from };
    let certain: BTreeSet<CallId> = kept.iter().map(|call| call.id).collect();
    let (mut indeterminate, mut known, mut expire): (
        Vec<Registers>,
        BTreeSet<Registers>,
        Vec<usize>,
    ) = Default::default();
    for call in all
        .iter()
        .filter(|call| call.invoked < end && call.returned > from && !certain.contains(&call.id))
    {
        let writes = call.input.iter().filter_map(|step| {
            if let Step::Write(key, value) = step {
                Some((key.clone(), value.clone()))
            } else {
                None
            }
        });
        let written: Registers = writes.collect();
        // Of several calls that write the same values, the earliest can stand in for all.
        if !written.is_empty() && known.insert(written.clone()) {
            indeterminate.push(written);
            expire.push(call.invoked);
        }
    }
    let reversed_call = |id, input, invoked: usize, returned: usize| Call {
        id,
        input,
        output: Some(()),
        invoked,
        returned,
    };
    let of = |call: &&Transaction| {
        let steps = call.input.iter().rev().cloned().collect();
        reversed_call(
            call.id,
            ReversedOp::Steps(steps),
            2 * (end - call.returned),
            2 * (end - call.invoked),
        )
    };
    let mut calls: Vec<Call<ReversedOp, ()>> = kept.iter().map(of).collect();
    calls.extend(expire.iter().map(|position| {
        reversed_call(
            CallId(u64::MAX),
            ReversedOp::Expires,
            2 * (end - position),
            2 * (end - position) + 1,
        )
    }));
    if from_start {
        calls.push(reversed_call(
            CallId(u64::MAX),
            ReversedOp::Start,
            2 * end + 2,
            2 * end + 3,
        ));
    }
    let Decision::Stuck(stuck) = decide(
        &Backwards {
            indeterminate,
            forward: model.clone(),
        },
        &calls,
        false,
        watchdog,
    ) else {
        return None;
    };
    let mut needs: Vec<String> = stuck
        .states
        .iter()
        .take(4)
        .map(|needs| model.show_state(&needs.values))
        .collect();
    needs.sort();
    let needs = needs.join(" or ");
    Some(match stuck.call {
        call if stuck.states.iter().any(|needs| needs.values.is_empty()) => {
            format!("the steps of call {call} contradict each other")
        }
        CallId(u64::MAX) => {
            format!(
                "later reads require the state {needs}, but the initial state is different, and no \
                 call can have written the required state"
            )
        }
        call => format!(
            "later reads require the state {needs} after call {call}, but neither that call nor a \
             later call can have written that state"
        ),
    })
}
