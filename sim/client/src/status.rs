//! Helpers for gRPC statuses and requests.

use squall_history::Failure;
use std::time::Duration;
use tonic::{Code, Request, Status};

/// Converts a status to a failure whose code is the name of the gRPC code, such as `not-found`.
pub fn status_to_failure(status: &Status) -> Failure {
    Failure {
        code: code_name(status.code()),
        why: describe_status(status),
    }
}

/// Formats a status as its code and message.
pub fn describe_status(status: &Status) -> String {
    format!("{:?}: {}", status.code(), status.message())
}

/// Wraps `message` in a gRPC request whose timeout is the duration `left`.
pub fn request_with_timeout<T>(left: Duration, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(left);
    request
}

fn code_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "ok",
        Code::Cancelled => "cancelled",
        Code::Unknown => "unknown",
        Code::InvalidArgument => "invalid-argument",
        Code::DeadlineExceeded => "deadline-exceeded",
        Code::NotFound => "not-found",
        Code::AlreadyExists => "already-exists",
        Code::PermissionDenied => "permission-denied",
        Code::ResourceExhausted => "resource-exhausted",
        Code::FailedPrecondition => "failed-precondition",
        Code::Aborted => "aborted",
        Code::OutOfRange => "out-of-range",
        Code::Unimplemented => "unimplemented",
        Code::Internal => "internal",
        Code::Unavailable => "unavailable",
        Code::DataLoss => "data-loss",
        Code::Unauthenticated => "unauthenticated",
    }
}
