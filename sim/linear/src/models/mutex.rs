//! The model `mutex`: a non-reentrant lock that only its holder may release.

use crate::{
    conversion::{Parsed, bad_input},
    model::{CallOf, Model},
    raw::{RawCall, RawOutcome, Value},
};
use std::collections::BTreeMap;

/// An operation on a lock, with the process that performs it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum MutexOp {
    /// Acquires the lock.
    Acquire(Value),
    /// Releases the lock.
    Release(Value),
}

/// A non-reentrant lock that starts free.
///
/// | Call | Legal if | New state |
/// | --- | --- | --- |
/// | `acquire` | free | held by the caller |
/// | `release` | held by the caller | free |
///
/// A failed acquire has no effect and does not imply that the lock was held.
pub struct Mutex;

impl Model for Mutex {
    /// The process that holds the lock.
    type State = Option<Value>;
    type Input = MutexOp;
    type Output = ();

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Option<Value> {
        None
    }

    fn step(
        &self,
        state: &Option<Value>,
        input: &MutexOp,
        _: Option<&()>,
    ) -> Option<Option<Value>> {
        match (input, state) {
            (MutexOp::Acquire(process), None) => Some(Some(process.clone())),
            (MutexOp::Release(process), Some(holder)) if process == holder => Some(None),
            _ => None,
        }
    }

    /// Returns whether both calls belong to the same process. Removing all calls of one process
    /// leaves the calls of the others legal.
    fn depends_on(
        &self,
        call: (&MutexOp, Option<&()>),
        dependency: (&MutexOp, Option<&()>),
    ) -> bool {
        let (MutexOp::Acquire(a) | MutexOp::Release(a), MutexOp::Acquire(b) | MutexOp::Release(b)) =
            (dependency.0, call.0);
        a == b
    }

    /// Groups each acquire with the next release by the same process, since removing both leaves
    /// the other calls legal. Returns `None` if a process has overlapping calls.
    fn groups(&self, calls: &[CallOf<Mutex>]) -> Option<Vec<usize>> {
        let mut order: Vec<usize> = (0..calls.len()).collect();
        order.sort_by_key(|i| calls[*i].invoked);
        let mut open_groups: BTreeMap<&Value, usize> = BTreeMap::new();
        let (mut groups, mut next) = (vec![0; calls.len()], 0);
        let mut busy: BTreeMap<&Value, usize> = BTreeMap::new();
        for i in order {
            let (MutexOp::Acquire(process) | MutexOp::Release(process)) = &calls[i].input;
            if busy
                .insert(process, calls[i].returned)
                .is_some_and(|until| until > calls[i].invoked)
            {
                return None;
            }
            let open = open_groups.remove(process);
            groups[i] = match (&calls[i].input, open) {
                (MutexOp::Release(_), Some(group)) => group,
                _ => {
                    next += 1;
                    next
                }
            };
            // A repeated acquire starts a new group, and an unmatched release forms its own.
            if matches!(calls[i].input, MutexOp::Acquire(_)) {
                open_groups.insert(process, groups[i]);
            }
        }
        Some(groups)
    }

    fn show_state(&self, state: &Option<Value>) -> String {
        state
            .as_ref()
            .map_or("free".into(), |process| format!("held by {process}"))
    }

    fn show_call(&self, input: &MutexOp, _: Option<&()>) -> String {
        match input {
            MutexOp::Acquire(process) => format!("acquire by {process}"),
            MutexOp::Release(process) => format!("release by {process}"),
        }
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<MutexOp, ()> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    Ok(Some(match &*call.kind {
        "acquire" | "lock" => (MutexOp::Acquire(call.process.clone()), Some(())),
        "release" | "unlock" => (MutexOp::Release(call.process.clone()), Some(())),
        _ => return bad_input(call, "acquire or release"),
    }))
}
