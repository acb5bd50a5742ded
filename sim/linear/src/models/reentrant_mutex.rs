//! The model `reentrant-mutex`.

use super::mutex::{self, MutexOp};
use crate::{
    conversion::Parsed,
    model::Model,
    raw::{RawCall, Value},
};

/// A lock that its holder may acquire again. It starts free.
///
/// | Call | Legal if | New state |
/// | --- | --- | --- |
/// | `acquire` | free, or held by the caller | held once more by the caller |
/// | `release` | held by the caller | held once less; free at zero |
///
/// A failed acquire has no effect and does not imply that the lock was held.
pub struct ReentrantMutex;

impl Model for ReentrantMutex {
    /// The holder, and the number of times that it holds the lock.
    type State = Option<(Value, u64)>;
    type Input = MutexOp;
    type Output = ();

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Self::State {
        None
    }

    fn step(&self, state: &Self::State, input: &MutexOp, _: Option<&()>) -> Option<Self::State> {
        match (input, state) {
            (MutexOp::Acquire(process), None) => Some(Some((process.clone(), 1))),
            (MutexOp::Acquire(process), Some((holder, times))) if process == holder => {
                Some(Some((process.clone(), times + 1)))
            }
            (MutexOp::Release(process), Some((holder, 1))) if process == holder => Some(None),
            (MutexOp::Release(process), Some((holder, times))) if process == holder => {
                Some(Some((process.clone(), times - 1)))
            }
            _ => None,
        }
    }

    /// Returns whether both calls belong to the same process. A call depends only on the calls of
    /// its own process, because removing all calls of another process leaves the remaining calls
    /// legal.
    fn depends_on(
        &self,
        call: (&MutexOp, Option<&()>),
        dependency: (&MutexOp, Option<&()>),
    ) -> bool {
        let (MutexOp::Acquire(a) | MutexOp::Release(a), MutexOp::Acquire(b) | MutexOp::Release(b)) =
            (dependency.0, call.0);
        a == b
    }

    fn show_state(&self, state: &Self::State) -> String {
        match state {
            None => "free".into(),
            Some((process, 1)) => format!("held by {process}"),
            Some((process, times)) => format!("held by {process}, {times} times"),
        }
    }

    fn show_call(&self, input: &MutexOp, output: Option<&()>) -> String {
        super::Mutex.show_call(input, output)
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<MutexOp, ()> {
    mutex::parse(call)
}
