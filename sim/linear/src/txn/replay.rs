//! Replays an execution against the history. It uses none of the inferred dependencies, so a valid
//! verdict does not rest on them.

use super::{
    level::{Precedence, Rules, Strength},
    parse::{Txns, Workload, elements},
    schedule::Event,
};
use crate::raw::Value;
use squall_collections::Lookup;

/// The committed state of a key.
#[derive(Clone, Default)]
struct Stored<'h> {
    /// The elements of a list, or the one value of a register.
    values: Vec<&'h Value>,
    /// The number of the event, counted from 1, at which the last writer of the key committed.
    written: u32,
}

/// Checks that the execution satisfies `rules` and produces every recorded read. Returns the first
/// transaction for which it does not.
pub(super) fn replay(txns: &Txns<'_>, events: &[Event], rules: Rules) -> Result<(), u32> {
    let mut store = vec![Stored::default(); txns.keys.len()];
    // The start and commit time of each transaction. Times count events from 1.
    let mut times = vec![(0, 0); txns.len() as usize];
    for (now, event) in (1..).zip(events) {
        match *event {
            Event::Start(txn) => {
                if txns.is_aborted(txn)
                    || times[txn as usize].0 != 0
                    || !reads_match(txns, txn, &store)
                {
                    return Err(txn);
                }
                times[txn as usize].0 = now;
            }
            Event::Commit(txn) => {
                let (started, committed) = times[txn as usize];
                let writes = || txns.steps_of(txn).iter().filter(|step| step.writes);
                let conflicts = writes().any(|step| store[step.key as usize].written > started);
                if started == 0
                    || committed != 0
                    || conflicts
                    || (rules.strength == Strength::Serial && started != now - 1)
                {
                    return Err(txn);
                }
                times[txn as usize].1 = now;
                for step in writes() {
                    let stored = &mut store[step.key as usize];
                    if txns.workload == Workload::RwRegister {
                        stored.values.clear();
                    }
                    stored.values.push(step.value);
                    stored.written = now;
                }
            }
        }
    }
    let missing = (0..txns.len()).find(|txn| txns.is_ok(*txn) && times[*txn as usize].1 == 0);
    let misplaced = || match rules.precedence {
        Precedence::None => None,
        Precedence::Process => against_process_order(txns, &times),
        Precedence::Realtime => against_real_time(txns, events),
    };
    missing.or_else(misplaced).map_or(Ok(()), Err)
}

fn reads_match<'h>(txns: &Txns<'h>, txn: u32, store: &[Stored<'h>]) -> bool {
    let mut own: Lookup<u32, Vec<&Value>> = Lookup::default();
    txns.steps_of(txn).iter().all(|step| {
        if step.writes {
            own.entry(step.key).or_default().push(step.value);
            return true;
        }
        let mut visible = store[step.key as usize]
            .values
            .iter()
            .chain(own.get(&step.key).into_iter().flatten())
            .copied();
        match txns.workload {
            Workload::ListAppend => elements(step.value).is_some_and(|list| visible.eq(list)),
            Workload::RwRegister => visible.next_back().unwrap_or(&Value::Nil) == step.value,
        }
    })
}

/// Finds a transaction that violates process order: it starts in the execution before an earlier,
/// acknowledged transaction of the same process commits.
fn against_process_order(txns: &Txns<'_>, times: &[(u32, u32)]) -> Option<u32> {
    let mut latest = Lookup::default();
    (0..txns.len()).find(|txn| {
        let (started, committed) = times[*txn as usize];
        let latest = latest.entry(&txns.call(*txn).process).or_insert(0);
        let too_early = started != 0 && started < *latest;
        if txns.is_ok(*txn) {
            *latest = committed;
        }
        too_early
    })
}

/// Finds a transaction that violates real-time order: it completed before another one was invoked,
/// but in the execution it commits after that one starts.
fn against_real_time(txns: &Txns<'_>, events: &[Event]) -> Option<u32> {
    let mut invoked = 0;
    events.iter().find_map(|event| match *event {
        Event::Start(txn) => {
            invoked = txns.call(txn).invoked.max(invoked);
            None
        }
        Event::Commit(txn) => (txns.is_ok(txn) && txns.call(txn).returned < invoked).then_some(txn),
    })
}
