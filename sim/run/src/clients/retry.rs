//! The retry loop that all clients share.

use squall_env::{Env, LocalInstant};
use std::{future::Future, time::Duration};

/// The pause between two attempts.
pub const RETRY_PAUSE: Duration = Duration::from_millis(25);

/// An operation that can be attempted repeatedly, usually on a different node each time.
pub trait Attempt {
    /// The response to a successful attempt.
    type Output;
    /// The reason for an unsuccessful attempt.
    type Error;

    /// Makes one attempt, which must end by `deadline`, and selects the node for the next one.
    fn attempt(
        &mut self,
        deadline: LocalInstant,
    ) -> impl Future<Output = Result<Self::Output, AttemptError<Self::Error>>> + Send;
}

/// The result of an unsuccessful attempt.
#[derive(Debug)]
pub enum AttemptError<E> {
    /// The attempt had no effect, and another one may succeed.
    Retryable(E),
    /// The attempt had no effect, and another one would fail in the same way.
    Permanent(E),
    /// The attempt may have taken effect, or may still do so.
    Unknown(E),
}

/// The outcome of an operation that got no response. It holds the error of the last attempt.
#[derive(Debug)]
pub enum RetryError<E> {
    /// The operation changed nothing and never will.
    Failed(E),
    /// The operation may have taken effect, or may still do so.
    Unknown(E),
}

/// The limits on the attempts of one operation.
#[derive(Clone, Copy, Debug)]
pub struct RetryPolicy {
    /// The time allowed for all attempts together.
    pub timeout: Duration,
    /// The maximum number of attempts after the first, or `None` for no limit.
    pub retries: Option<u32>,
    /// Whether the operation may change state. If so, it is not retried after an attempt whose
    /// result is unknown.
    pub may_write: bool,
}

/// Attempts `operation` until it succeeds, a retry would be unsafe or futile, or a limit is
/// reached.
pub async fn retry<E: Env, A: Attempt>(
    operation: &mut A,
    policy: RetryPolicy,
) -> Result<A::Output, RetryError<A::Error>> {
    let deadline = E::now() + policy.timeout;
    let mut retries = policy.retries;
    loop {
        let error = match operation.attempt(deadline).await {
            Ok(output) => return Ok(output),
            Err(AttemptError::Permanent(error)) => return Err(RetryError::Failed(error)),
            Err(AttemptError::Unknown(error)) if policy.may_write => {
                return Err(RetryError::Unknown(error));
            }
            Err(AttemptError::Retryable(error) | AttemptError::Unknown(error)) => error,
        };
        if retries == Some(0) || E::now() + RETRY_PAUSE >= deadline {
            return Err(RetryError::Failed(error));
        }
        retries = retries.map(|left| left - 1);
        E::sleep(RETRY_PAUSE).await;
    }
}
