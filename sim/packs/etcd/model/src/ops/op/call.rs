//! [`Call`], which is a kind of [`Op`] and can also contain one.

use super::Op;
use crate::ops::{
    CompletedOp, Output,
    call::{AdminRequest, PrivateCall, PrivateRequest, Reply, WatchStream},
};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// A request that a workload sends with `requests: all`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Call {
    /// Sends an operation, and cancels it unless it completes in time. A response is that of `op`.
    Abandon {
        /// The time after which the client cancels the operation, in microseconds.
        after_us: u64,
        /// The operation.
        op: Op,
    },
    /// Sends requests on a watch stream, and records its responses.
    Watch(WatchStream),
    /// A request about keys, leases, locks or sessions that no other client uses.
    Private(PrivateCall),
    /// A membership or maintenance request.
    Admin {
        /// The number of nodes to skip, counted from the client's current node.
        hop: u32,
        /// The request.
        request: AdminRequest,
    },
}

impl Call {
    /// Returns the request's kind as one word.
    pub fn verb(&self) -> &'static str {
        match self {
            Call::Abandon { op, .. } => op.verb(),
            Call::Watch(_) => "watch",
            Call::Private(call) => call.family().as_str(),
            Call::Admin { .. } => "admin",
        }
    }

    /// Returns whether the request can change the service's state.
    pub fn may_write(&self) -> bool {
        match self {
            Call::Abandon { op, .. } => op.may_write(),
            Call::Watch(_) => false,
            Call::Private(call) => call.request.may_write(),
            Call::Admin { request, .. } => request.may_write(),
        }
    }

    /// Returns how long the request is meant to block. This is not zero for a request that is
    /// abandoned or may go to a stopped node, because its failure does not show an outage.
    pub fn max_duration(&self) -> Duration {
        match self {
            Call::Abandon { after_us, .. } => Duration::from_micros((*after_us).max(1)),
            Call::Watch(stream) => Duration::from_millis(stream.duration_ms + stream.drain_ms),
            Call::Private(PrivateCall {
                request: PrivateRequest::Acquire { .. } | PrivateRequest::Await { .. },
                ..
            }) => Duration::from_millis(500),
            Call::Private(PrivateCall { hop, .. }) | Call::Admin { hop, .. } => {
                Duration::from_millis((*hop).min(1).into())
            }
        }
    }

    /// Returns whether this is a membership or maintenance request.
    pub fn is_admin(&self) -> bool {
        match self {
            Call::Abandon { op, .. } => {
                matches!(op, Op::Member(_)) || op.call().is_some_and(Call::is_admin)
            }
            other => matches!(other, Call::Admin { .. }),
        }
    }
}

impl Op {
    /// Returns the request if this operation is a [`Call`].
    pub fn call(&self) -> Option<&Call> {
        if let Op::Call(call) = self {
            Some(call)
        } else {
            None
        }
    }

    /// Returns the request if this operation is a [`Call::Private`].
    pub fn private_call(&self) -> Option<&PrivateCall> {
        if let Call::Private(call) = self.call()? {
            Some(call)
        } else {
            None
        }
    }

    /// Returns the operation that a [`Call::Abandon`] sends, or else this operation.
    pub fn sent(&self) -> &Op {
        match self.call() {
            Some(Call::Abandon { op, .. }) => op,
            _ => self,
        }
    }
}

impl Output {
    /// Returns the response if it is the response to a [`Call`].
    pub fn reply(&self) -> Option<&Reply> {
        if let Output::Reply(reply) = self {
            Some(reply)
        } else {
            None
        }
    }
}

impl From<Call> for Op {
    fn from(call: Call) -> Op {
        Op::Call(Box::new(call))
    }
}

impl From<Reply> for Output {
    fn from(reply: Reply) -> Output {
        Output::Reply(Box::new(reply))
    }
}

/// Replaces a [`Call::Abandon`] with the operation that it sends. To a checker, a cancellation is
/// the same as a timeout.
pub(in crate::ops) fn unwrap_abandon(op: &mut CompletedOp) {
    if let Some(Call::Abandon { op: sent, .. }) = op.ask.call() {
        op.ask = sent.clone();
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Call::Abandon { after_us, op } => write!(f, "{op}, abandoned after {after_us} us"),
            Call::Watch(stream) => stream.fmt(f),
            Call::Private(call) => call.fmt(f),
            Call::Admin { request, .. } => request.fmt(f),
        }
    }
}
