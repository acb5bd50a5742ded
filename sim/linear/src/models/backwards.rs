//! Registers read from the end of a history: what must they hold, so that what was seen later can have been?
//!
//! ```text
//!   forwards    what may the registers hold?   with many writes of unknown outcome: anything
//!   backwards   what must they hold?           read 3 of x: x = 3; before the write of 3 to x: anything; before one of 4: impossible
//! ```
//!
//! A write of unknown outcome takes away what it left, and asks for nothing: wherever it can, it is taken to have happened, as often as
//! that helps. So it adds nothing to what has to be tried, and what has no order even so has none.

use super::multi_register::{MultiRegister, Step};
use crate::{
    call::{Call, CallId},
    decision::{Decision, Progress, Watchdog},
    frontier::decide,
    model::{CallOf, Model, Outright},
    raw::Value,
};
use std::collections::{BTreeMap, BTreeSet};

/// So many of the calls before a return are looked at.
const CALLS_MAX: usize = 512;

type Held = BTreeMap<Value, Value>;

/// A call, seen from the end.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Ask {
    /// What it did, the last step first.
    Steps(Vec<Step>),
    /// A write of unknown outcome was not invoked before.
    Expires,
    /// The beginning of the history.
    Begins,
}

/// The specification, from the end.
struct Backwards {
    /// What each write of unknown outcome left, in order of invocation.
    lost: Vec<Held>,
    of: MultiRegister,
}

/// What must be held, and how many of the writes of unknown outcome were invoked by then.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Needs {
    held: Held,
    invoked: usize,
}

impl Model for Backwards {
    type State = Needs;
    type Input = Ask;
    type Output = ();

    fn may_lose_hope(&self) -> bool {
        false
    }

    fn init(&self) -> Needs {
        Needs {
            held: Held::new(),
            invoked: self.lost.len(),
        }
    }

    fn step(&self, state: &Needs, input: &Ask, _: Option<&()>) -> Option<Needs> {
        let Needs {
            mut held,
            mut invoked,
        } = state.clone();
        match input {
            Ask::Expires => invoked -= 1,
            Ask::Begins => {
                return held
                    .iter()
                    .all(|(key, value)| self.of.at_first(key) == value)
                    .then(|| state.clone());
            }
            Ask::Steps(steps) => {
                for step in steps {
                    let (value, needed) = match step {
                        Step::Read(_, None) => continue,
                        Step::Read(key, Some(seen)) => {
                            (seen, held.insert(key.clone(), seen.clone()))
                        }
                        Step::Write(key, value) => (value, held.remove(key)),
                    };
                    if needed.is_some_and(|needed| needed != *value) {
                        return None;
                    }
                }
            }
        }
        loop {
            let many = held.len();
            for left in &self.lost[..invoked] {
                if left
                    .iter()
                    .all(|(key, value)| held.get(key).is_none_or(|needed| needed == value))
                {
                    left.keys().for_each(|key| _ = held.remove(key));
                }
            }
            if held.len() == many {
                return Some(Needs { held, invoked });
            }
        }
    }

    fn show_state(&self, state: &Needs) -> String {
        self.of.show_state(&state.held)
    }

    fn show_call(&self, _: &Ask, _: Option<&()>) -> String {
        unreachable!("only what must be held is told")
    }
}

/// The calls up to this return that have no order, whatever became of all others, if the last of them have none.
pub(super) fn without_order(
    model: &MultiRegister,
    calls: &[CallOf<MultiRegister>],
    last: CallId,
    watchdog: Watchdog<'_>,
) -> Option<Outright> {
    let end = calls.iter().find(|call| call.id == last)?.returned;
    let mut before: Vec<&CallOf<MultiRegister>> =
        calls.iter().filter(|call| call.invoked < end).collect();
    before.sort_by_key(|call| call.invoked);
    let returned: Vec<&CallOf<MultiRegister>> = before
        .iter()
        .copied()
        .filter(|call| call.returned <= end)
        .collect();
    let mut kept = returned[returned.len().saturating_sub(CALLS_MAX)..].to_vec();
    let begins = kept.len() == returned.len();
    let mut why = stuck(model, &before, &kept, begins, watchdog)?;
    // Half of them go, a quarter of them, and so on, until none can.
    let (mut some, mut minimal) = (kept.len().div_ceil(2), true);
    'less: loop {
        let (many, mut at) = (kept.len(), 0);
        while at < kept.len() {
            // Each of these searches may be too short to ask.
            if !watchdog(Progress::default()) {
                minimal = false;
                break 'less;
            }
            let fewer = [&kept[..at], &kept[(at + some).min(kept.len())..]].concat();
            match stuck(model, &before, &fewer, begins, watchdog) {
                Some(found) => (kept, why) = (fewer, found),
                None => at += some,
            }
        }
        match some {
            1 if kept.len() == many => break,
            1 => {}
            _ => some = some.div_ceil(2),
        }
    }
    let call = kept.iter().max_by_key(|call| call.returned)?.id;
    Some(Outright {
        calls: kept.iter().map(|call| call.id).collect(),
        call,
        possible: String::new(),
        why,
        minimal,
    })
}

/// Whether these calls have no order, whatever became of the others: and why, for people. `begins`: the history begins with the first.
fn stuck(
    model: &MultiRegister,
    all: &[&CallOf<MultiRegister>],
    kept: &[&CallOf<MultiRegister>],
    begins: bool,
    watchdog: Watchdog<'_>,
) -> Option<String> {
    let (from, end) = (
        kept.first()?.invoked,
        kept.iter().map(|call| call.returned).max()?,
    );
    let from = if begins { 0 } else { from };
    let certain: BTreeSet<CallId> = kept.iter().map(|call| call.id).collect();
    let (mut lost, mut known, mut expire): (Vec<Held>, BTreeSet<Held>, Vec<usize>) =
        Default::default();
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
        let left: Held = writes.collect();
        // Of several that leave the same, the one that was invoked first can do all that the others can.
        if !left.is_empty() && known.insert(left.clone()) {
            lost.push(left);
            expire.push(call.invoked);
        }
    }
    let turned = |id, input, invoked: usize, returned: usize| Call {
        id,
        input,
        output: Some(()),
        invoked,
        returned,
    };
    let of = |call: &&CallOf<MultiRegister>| {
        let steps = call.input.iter().rev().cloned().collect();
        turned(
            call.id,
            Ask::Steps(steps),
            2 * (end - call.returned),
            2 * (end - call.invoked),
        )
    };
    let mut calls: Vec<Call<Ask, ()>> = kept.iter().map(of).collect();
    calls.extend(expire.iter().map(|place| {
        turned(
            CallId(u64::MAX),
            Ask::Expires,
            2 * (end - place),
            2 * (end - place) + 1,
        )
    }));
    if begins {
        calls.push(turned(
            CallId(u64::MAX),
            Ask::Begins,
            2 * end + 2,
            2 * end + 3,
        ));
    }
    let Decision::Stuck(stuck) = decide(
        &Backwards {
            lost,
            of: model.clone(),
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
        .map(|needs| model.show_state(&needs.held))
        .collect();
    needs.sort();
    let needs = needs.join(" or ");
    Some(match stuck.call {
        call if stuck.states.iter().any(|needs| needs.held.is_empty()) => {
            format!("the steps of call {call} contradict each other")
        }
        CallId(u64::MAX) => {
            format!(
                "later reads need {needs}, which is not the initial state, and no call can have written it"
            )
        }
        call => format!(
            "later reads need {needs} after call {call}, but neither that call nor a later one can have written it"
        ),
    })
}
