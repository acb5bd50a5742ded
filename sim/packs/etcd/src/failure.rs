//! Maps gRPC statuses to failure codes, so that checkers and events need not match on messages.

use squall_etcd_model::ops::{
    COMPACTED, Failure, LEASE_NOT_FOUND, SESSION_NOT_FOUND, call::ABANDONED,
};
use tonic::Status;

/// The message of the status that the client makes up for a call that it cancels on purpose.
pub(crate) const ABANDONED_MESSAGE: &str = "the client abandoned the call";

/// The start of each error message that has its own failure code. Those with `etcdserver` are from
/// etcd's `api/v3rpc/rpctypes`.
const KNOWN_ERRORS: [(&str, &str); 5] = [
    (ABANDONED_MESSAGE, ABANDONED),
    (
        "etcdserver: mvcc: required revision has been compacted",
        COMPACTED,
    ),
    ("etcdserver: requested lease not found", LEASE_NOT_FOUND),
    (
        "etcdserver: mvcc: database space exceeded",
        Failure::NO_SPACE,
    ),
    ("squall: session not found", SESSION_NOT_FOUND),
];

/// Converts a status to a failure. Uses the code from [`KNOWN_ERRORS`] if the message is listed
/// there.
pub(crate) fn failure(status: &Status) -> Failure {
    let generic = squall_client::status_to_failure(status);
    let known = KNOWN_ERRORS
        .iter()
        .find(|(message, _)| status.message().starts_with(message))
        .map(|(_, code)| *code);
    Failure {
        code: known.unwrap_or(generic.code),
        ..generic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_rpc::outcome::{Certainty, classify};

    /// Verifies the table of etcd's timeouts in `docs/library/outcomes.md`.
    #[test]
    fn etcd_timeouts_have_an_unknown_outcome() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../docs/library/outcomes.md"
        );
        let page =
            std::fs::read_to_string(path).unwrap_or_else(|e| panic!("cannot read {path}: {e}"));
        let rows = [
            (
                Status::unavailable("etcdserver: request timed out"),
                "in 21 of 21 writes",
            ),
            (
                Status::deadline_exceeded("context deadline exceeded"),
                "in 0 of 15 writes",
            ),
        ];
        for (status, took_effect) in &rows {
            assert_eq!(
                classify(status, &squall_cluster::REFUSALS),
                Certainty::Unknown,
                "{status:?}"
            );
            let row = format!(
                "| {:?} | `{}` | {took_effect} | unknown |",
                status.code(),
                status.message()
            );
            assert!(page.contains(&row), "outcomes.md lacks this row: {row}");
        }
        assert_eq!(
            page.lines().filter(|line| line.contains(" | in ")).count(),
            rows.len()
        );
    }

    #[test]
    fn maps_statuses_to_failure_codes() {
        for (status, code) in [
            (
                Status::out_of_range("etcdserver: mvcc: required revision has been compacted"),
                COMPACTED,
            ),
            (
                Status::not_found("etcdserver: requested lease not found"),
                LEASE_NOT_FOUND,
            ),
            (
                Status::resource_exhausted("etcdserver: mvcc: database space exceeded"),
                Failure::NO_SPACE,
            ),
            (
                Status::out_of_range("etcdserver: mvcc: required revision is a future revision"),
                "out-of-range",
            ),
            (
                Status::from(squall_cluster::mvcc::RequestError::SessionNotFound),
                SESSION_NOT_FOUND,
            ),
            (
                Status::not_found("squall: session not found: an older wording"),
                SESSION_NOT_FOUND,
            ),
            (Status::unavailable("etcdserver: no leader"), "unavailable"),
        ] {
            let Failure { code: actual, why } = failure(&status);
            assert_eq!(actual, code, "{status:?}");
            assert!(why.ends_with(status.message()));
        }
    }
}
