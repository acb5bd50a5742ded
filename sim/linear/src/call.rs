//! The calls that make up a history.

use std::fmt;

/// The identifier of a call, unique within its history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId(pub u64);

impl fmt::Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// One operation on an object, from its invocation to its return.
///
/// `invoked` and `returned` are *positions*: indexes in the real-time order of all invocations and
/// returns of the history.
#[derive(Clone, Debug)]
pub struct Call<I, O> {
    /// The call's identifier.
    pub id: CallId,
    /// The operation and its arguments.
    pub input: I,
    /// The response, or `None` if it was not observed. Any response is then considered legal.
    pub output: Option<O>,
    /// The position of the invocation.
    pub invoked: usize,
    /// The position of the return, or [`NEVER`] if the outcome is unknown.
    pub returned: usize,
}

/// The return position of an *indeterminate* call, whose outcome is unknown. Such a call may take
/// effect at any time after its invocation, or not at all.
pub const NEVER: usize = usize::MAX;

/// A call that inserts a value, and the call that removes that value.
pub(crate) type Pair<I, O> = (Call<I, O>, Call<I, O>);

/// A simplified history, which is linearizable if and only if the original is.
#[derive(Clone, Debug)]
pub struct SimplifiedHistory<I, O> {
    /// The calls that remain after simplification. A call's interval from invocation to return may
    /// be shorter than in the original history.
    pub(crate) calls: Vec<Call<I, O>>,
    /// Pairs of an insertion and a removal that were left out of `calls`, because they can be
    /// linearized back to back and then cancel out.
    pub(crate) pairs: Vec<Pair<I, O>>,
    /// The factor by which the invocation and return positions of the original history were
    /// multiplied to give those in `calls`.
    pub(crate) scale: usize,
}
