//! Classifies failed requests as definite or unknown. Every verdict depends on this.
//!
//! After a *definite* failure, the operation has not taken effect and never will. Any other failure
//! is *unknown*: the operation may have taken effect, or may do so later. Treating an unknown
//! failure as definite causes false alarms, whereas the opposite error only makes the checkers less
//! sensitive.

use std::fmt;
use tonic::{Code, Status};

/// A marker attached to a [`Status`] as its error source, to show that the request never left this
/// host. Error sources are not sent over the network, so a server cannot forge the marker.
#[derive(Debug)]
pub struct NeverSent(());

impl fmt::Display for NeverSent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the request was never sent")
    }
}

impl std::error::Error for NeverSent {}

/// Returns a status for a request that never left this host, for example because there was no
/// connection.
pub fn never_sent(code: Code, message: String) -> Status {
    let mut status = Status::new(code, message);
    status.set_source(std::sync::Arc::new(NeverSent(())));
    status
}

/// The classification of a failed request by whether it can have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Certainty {
    /// The request has not taken effect and never will.
    Definite,
    /// The request may have taken effect, or may do so later.
    Unknown,
}

/// The statuses with which a particular service rejects requests.
#[derive(Clone, Copy, Debug)]
pub struct RejectionRules {
    /// The codes and exact messages that mean that the service did not propose the request for
    /// replication.
    pub before_proposing: &'static [(Code, &'static str)],
    /// The codes and message prefixes of permanent rejections. The request was not proposed, and a
    /// retry would be rejected too.
    pub for_good: &'static [(Code, &'static str)],
    /// The prefix of the status messages that the service itself produces. A message without this
    /// prefix is assumed to come from a library.
    pub own: &'static str,
    /// Returns whether a status shows that the responding node is up and that every other node
    /// would return the same error.
    pub everywhere: fn(&Status) -> bool,
}

impl RejectionRules {
    /// The rules for a service that has no rejection messages of its own.
    pub const NONE: RejectionRules = RejectionRules {
        before_proposing: &[],
        for_good: &[],
        own: "\0",
        everywhere: |_| false,
    };

    /// Returns whether `status` is a permanent rejection, so that retrying is pointless.
    pub fn is_permanent(&self, status: &Status) -> bool {
        let by_code = matches!(
            status.code(),
            Code::OutOfRange | Code::InvalidArgument | Code::NotFound | Code::Unimplemented
        );
        self.matches_permanent(status) || (by_code && classify(status, self) == Certainty::Definite)
    }

    fn matches_permanent(&self, status: &Status) -> bool {
        self.for_good
            .iter()
            .any(|(code, prefix)| status.code() == *code && status.message().starts_with(prefix))
    }
}

/// Decides whether a request that failed with `status` can have taken effect.
pub fn classify(status: &Status, rules: &RejectionRules) -> Certainty {
    let source = std::error::Error::source(status);
    if source.is_some_and(|s| s.is::<NeverSent>()) {
        return Certainty::Definite;
    }
    let names =
        |(code, message): &(Code, &str)| status.code() == *code && status.message() == *message;
    if rules.before_proposing.iter().any(names) || rules.matches_permanent(status) {
        return Certainty::Definite;
    }
    match status.code() {
        // tonic returns this for a response that is too long to decode, so the request was
        // executed.
        Code::OutOfRange if !status.message().starts_with(rules.own) => Certainty::Unknown,
        // These come from validation, which happens before anything is proposed.
        Code::InvalidArgument | Code::Unimplemented | Code::OutOfRange | Code::NotFound => {
            Certainty::Definite
        }
        // When either side's deadline passes, the proposal may already be in the log.
        Code::DeadlineExceeded => Certainty::Unknown,
        // After a reset, a GOAWAY or a failed connection, the request may have been received. A
        // stream that was refused before processing (RFC 9113, section 8.7) would be definite, but
        // is not distinguished here.
        Code::Unavailable | Code::Cancelled => Certainty::Unknown,
        // tonic returns these for an HTTP/2 or body error in the middle of a response.
        Code::Unknown | Code::Internal => Certainty::Unknown,
        // The built-in servers do not return these for operations, and they guarantee nothing in
        // general.
        Code::FailedPrecondition
        | Code::ResourceExhausted
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::Unauthenticated
        | Code::Aborted
        | Code::DataLoss => Certainty::Unknown,
        Code::Ok => Certainty::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULES: RejectionRules = RejectionRules {
        before_proposing: &[
            (Code::FailedPrecondition, "svc: not leader"),
            (Code::Unavailable, "svc: no leader"),
        ],
        for_good: &[(Code::FailedPrecondition, "svc: too many keys")],
        own: "svc:",
        everywhere: |_| false,
    };

    #[test]
    fn failure_is_definite_only_if_request_had_no_effect() {
        for (status, expect) in [
            (
                never_sent(Code::Unavailable, "refused".into()),
                Certainty::Definite,
            ),
            (
                never_sent(Code::DeadlineExceeded, "while dialling".into()),
                Certainty::Definite,
            ),
            (
                Status::failed_precondition("svc: not leader"),
                Certainty::Definite,
            ),
            (Status::unavailable("svc: no leader"), Certainty::Definite),
            (
                Status::invalid_argument("svc: key is not provided"),
                Certainty::Definite,
            ),
            (Status::unavailable("connection reset"), Certainty::Unknown),
            (
                Status::unavailable("the request was never sent"),
                Certainty::Unknown,
            ),
            (
                Status::deadline_exceeded("svc: no leader"),
                Certainty::Unknown,
            ),
            (
                Status::failed_precondition("svc: something else"),
                Certainty::Unknown,
            ),
            (
                Status::failed_precondition("svc: too many keys: 9"),
                Certainty::Definite,
            ),
            (
                Status::unavailable("svc: too many keys: 9"),
                Certainty::Unknown,
            ),
            (
                Status::out_of_range("svc: the past is gone"),
                Certainty::Definite,
            ),
            (
                Status::out_of_range("decoded message length too large"),
                Certainty::Unknown,
            ),
            (Status::unknown("h2 protocol error"), Certainty::Unknown),
            (Status::internal("?"), Certainty::Unknown),
        ] {
            assert_eq!(classify(&status, &RULES), expect, "{status:?}");
        }
    }

    #[test]
    fn recognizes_permanent_rejections() {
        for (status, expect) in [
            (Status::failed_precondition("svc: too many keys: 9"), true),
            (Status::invalid_argument("svc: key is not provided"), true),
            (Status::failed_precondition("svc: not leader"), false),
            (
                Status::out_of_range("decoded message length too large"),
                false,
            ),
            (Status::unavailable("svc: no leader"), false),
        ] {
            assert_eq!(RULES.is_permanent(&status), expect, "{status:?}");
        }
    }
}
