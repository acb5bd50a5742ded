//! The model `fenced-mutex`: a lock that gives each new holder a higher fencing token.

use super::mutex::{self, MutexOp};
use crate::{
    conversion::{Parsed, bad_output},
    model::Model,
    raw::{RawCall, RawOutcome, Value},
};

/// A non-reentrant lock that gives each holder a fencing token. It starts free.
///
/// | Call | Legal if | Response | New state |
/// | --- | --- | --- | --- |
/// | `acquire` | free | a token above all earlier ones | held by the caller |
/// | `release` | held by the caller | none | free |
///
/// An acquire that returns no token is checked like that of a plain mutex.
pub struct FencedMutex;

impl Model for FencedMutex {
    /// The holder, and the highest token observed so far.
    type State = (Option<Value>, Option<i64>);
    type Input = MutexOp;
    /// The token that an acquire returned, if any.
    type Output = Option<i64>;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Self::State {
        (None, None)
    }

    fn step(
        &self,
        (holder, highest): &Self::State,
        input: &MutexOp,
        output: Option<&Option<i64>>,
    ) -> Option<Self::State> {
        match (input, holder) {
            (MutexOp::Acquire(process), None) => match output.copied().flatten() {
                Some(token) if highest.is_some_and(|highest| highest >= token) => None,
                token => Some((Some(process.clone()), token.or(*highest))),
            },
            (MutexOp::Release(process), Some(holder)) if process == holder => {
                Some((None, *highest))
            }
            _ => None,
        }
    }

    fn depends_on(
        &self,
        call: (&MutexOp, Option<&Option<i64>>),
        dependency: (&MutexOp, Option<&Option<i64>>),
    ) -> bool {
        let (MutexOp::Acquire(a) | MutexOp::Release(a), MutexOp::Acquire(b) | MutexOp::Release(b)) =
            (dependency.0, call.0);
        a == b
    }

    fn show_state(&self, (holder, highest): &Self::State) -> String {
        let token = highest.map_or(String::new(), |highest| {
            format!(", highest token {highest}")
        });
        format!("{}{token}", super::Mutex.show_state(holder))
    }

    fn show_call(&self, input: &MutexOp, output: Option<&Option<i64>>) -> String {
        let token = output
            .copied()
            .flatten()
            .map_or(String::new(), |token| format!(": {token}"));
        format!("{}{token}", super::Mutex.show_call(input, None))
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<MutexOp, Option<i64>> {
    let Some((input, _)) = mutex::parse(call)? else {
        return Ok(None);
    };
    let token = match (&input, &call.end) {
        (MutexOp::Acquire(_), RawOutcome::Ok(Some(Value::Int(token)))) => Some(*token),
        (MutexOp::Acquire(_), RawOutcome::Ok(Some(other))) if *other != Value::Nil => {
            return bad_output(call, "an integer fencing token");
        }
        _ => None,
    };
    Ok(Some((input, Some(token))))
}
