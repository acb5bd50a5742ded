//! Brute-force definitions of the isolation levels. They try every commit order and build no
//! dependency graph.

use super::database::{History, Outcome, Step, Txn};

/// Returns whether some commit order satisfies the isolation level. Each transaction with an
/// unknown outcome may be included in the order or left out.
pub fn is_valid(history: &History, level: &str) -> bool {
    let txns: Vec<&Txn> = history
        .txns
        .iter()
        .filter(|txn| txn.outcome != Outcome::Fail)
        .collect();
    extend(history, level, &mut vec![], &txns)
}

/// Returns whether this commit order satisfies the level.
pub fn allows(history: &History, level: &str, order: &[&Txn]) -> bool {
    let left = |placed: usize| {
        history
            .txns
            .iter()
            .filter(|txn| !order[..placed].contains(txn))
            .collect::<Vec<_>>()
    };
    left(order.len())
        .iter()
        .all(|txn| txn.outcome != Outcome::Ok)
        && (0..order.len()).all(|at| {
            order[at].outcome != Outcome::Fail
                && may_commit(history, level, &order[..at], order[at], &left(at))
        })
        && is_complete(history, level, order)
}

fn extend<'h>(history: &History, level: &str, order: &mut Vec<&'h Txn>, left: &[&'h Txn]) -> bool {
    if left.iter().all(|txn| txn.outcome == Outcome::Info) && is_complete(history, level, order) {
        return true;
    }
    (0..left.len()).any(|at| {
        if !may_commit(history, level, order, left[at], left) {
            return false;
        }
        order.push(left[at]);
        let found = extend(
            history,
            level,
            order,
            &[&left[..at], &left[at + 1..]].concat(),
        );
        order.pop();
        found
    })
}

/// Returns whether `txn` may commit next under snapshot isolation or a stronger level, where it
/// must read from a prefix of the commit order.
fn may_commit(history: &History, level: &str, order: &[&Txn], txn: &Txn, left: &[&Txn]) -> bool {
    if level.starts_with("read-") {
        return true;
    }
    let must_see = |other: &&Txn| {
        let ordered = level == "strict-serializable"
            || (level.starts_with("strong-session") && other.process == txn.process);
        ordered && other.outcome == Outcome::Ok && other.completed < txn.invoked
    };
    let conflicts = |other: &&Txn| {
        txn.steps
            .iter()
            .any(|step| matches!(step, Step::Write(key, _) if other.writes(*key).next().is_some()))
    };
    let oldest = if level.ends_with("snapshot-isolation") {
        0
    } else {
        order.len()
    };
    !left.iter().any(must_see)
        && (oldest..=order.len()).any(|snapshot| {
            let (visible, concurrent) = order.split_at(snapshot);
            !concurrent
                .iter()
                .any(|other| must_see(other) || conflicts(other))
                && reads(txn).all(|(key, result, own)| {
                    let state: Vec<usize> = visible
                        .iter()
                        .flat_map(|other| other.writes(key))
                        .chain(own)
                        .collect();
                    if history.lists {
                        *result == state
                    } else {
                        result.last() == state.last()
                    }
                })
        })
}

/// Returns the reads of an acknowledged transaction: the key, the result, and the transaction's
/// earlier writes to that key.
fn reads(txn: &Txn) -> impl Iterator<Item = (usize, &Vec<usize>, Vec<usize>)> {
    txn.steps
        .iter()
        .enumerate()
        .filter(|_| txn.outcome == Outcome::Ok)
        .filter_map(|(at, step)| {
            let Step::Read(key, result) = step else {
                return None;
            };
            let earlier = txn.steps[..at]
                .iter()
                .filter(|step| matches!(step, Step::Write(of, _) if of == key))
                .count();
            Some((*key, result, txn.writes(*key).take(earlier).collect()))
        })
}

/// Returns whether a complete commit order satisfies read uncommitted or read committed, under
/// which a read may return any version that the order produces.
fn is_complete(history: &History, level: &str, order: &[&Txn]) -> bool {
    let legal = |at: usize, key: usize, result: &[usize], own: &[usize]| {
        let writer = |value: &usize| {
            history
                .txns
                .iter()
                .find(|txn| txn.writes(key).any(|written| written == *value))
        };
        if !result.iter().all(|value| {
            writer(value).is_some_and(|writer| writer != order[at] || own.contains(value))
        }) {
            return false;
        }
        let versions: Vec<usize> = order.iter().flat_map(|txn| txn.writes(key)).collect();
        let is_final_of = |txns: &[&Txn], value: &usize| {
            txns.iter()
                .any(|txn| txn.writes(key).last() == Some(*value))
        };
        if level == "read-committed" {
            let visible = result
                .last()
                .is_none_or(|last| own.contains(last) || is_final_of(&order[..at], last));
            return visible && (!history.lists || versions.starts_with(result));
        }
        if !history.lists {
            // Overwriting a value that was read orders the two writes.
            return order[at].writes(key).count() == own.len()
                || !result
                    .iter()
                    .any(|value| is_final_of(&order[at + 1..], value));
        }
        let in_program_order = |txn: &Txn| {
            let written: Vec<usize> = txn.writes(key).collect();
            written.starts_with(
                &result
                    .iter()
                    .copied()
                    .filter(|value| written.contains(value))
                    .collect::<Vec<_>>(),
            )
        };
        let committed: Vec<usize> = result
            .iter()
            .copied()
            .filter(|value| versions.contains(value))
            .collect();
        history.txns.iter().all(in_program_order) && versions.starts_with(&committed)
    };
    !level.starts_with("read-")
        || (0..order.len())
            .all(|at| reads(order[at]).all(|(key, result, own)| legal(at, key, result, &own)))
}
