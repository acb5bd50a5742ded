//! The outcomes of operations.

use crate::{Output, Payload};

/// The response to a successful operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpResponse<A = Output> {
    /// The returned value.
    pub output: A,
    /// The operation's position in the service's total order of changes, if the service reports
    /// one. For a read, this is the position of the last write that the read observed.
    pub position: Option<u64>,
}

/// The outcome of an operation.
///
/// Checkers give correct verdicts only if clients distinguish `Fail` (certainly no effect) from
/// `Info` (outcome unknown). For gRPC errors, `squall_rpc::outcome::classify` chooses between the
/// two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome<A = Output> {
    /// The operation took effect between its invocation and its response.
    Ok(OpResponse<A>),
    /// The operation did not take effect, and never will.
    Fail(Failure),
    /// The outcome is unknown, for the given reason. The operation may take effect at any time
    /// until the history ends.
    Info(String),
}

/// The reason why an operation certainly had no effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// A stable code for checkers and events to match on. Clients may define codes in addition to
    /// the constants on this type.
    pub code: &'static str,
    /// The error message.
    pub why: String,
}

impl Failure {
    /// The code for a write that was rejected because a disk is full.
    pub const NO_SPACE: &'static str = "no-space";
}

impl<A: Payload> Outcome<A> {
    /// Erases the service-specific type of the response.
    pub fn untyped(self) -> Outcome {
        match self {
            Outcome::Ok(OpResponse { output, position }) => Outcome::Ok(OpResponse {
                output: Output::new(output),
                position,
            }),
            Outcome::Fail(failure) => Outcome::Fail(failure),
            Outcome::Info(why) => Outcome::Info(why),
        }
    }
}
