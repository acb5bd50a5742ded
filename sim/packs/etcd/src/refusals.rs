//! What a refusal is, in a word that checkers and events may compare.

use squall_etcd_model::ops::{COMPACTED, Failure, LEASE_NOT_FOUND, SESSION_NOT_FOUND};
use tonic::Status;

/// etcd's sentences (api/v3rpc/rpctypes) that somebody goes by.
const SENTENCES: [(&str, &str); 4] = [
    (
        "etcdserver: mvcc: required revision has been compacted",
        COMPACTED,
    ),
    ("etcdserver: requested lease not found", LEASE_NOT_FOUND),
    (
        "etcdserver: mvcc: database space exceeded",
        Failure::NO_SPACE,
    ),
    (
        "squall: session not found: it was closed for want of use, or never opened",
        SESSION_NOT_FOUND,
    ),
];

/// The failure that a status is.
pub(crate) fn failure(status: &Status) -> Failure {
    let plain = squall_client::failure(status);
    let known = SENTENCES
        .iter()
        .find(|(sentence, _)| status.message() == *sentence)
        .map(|(_, code)| *code);
    Failure {
        code: known.unwrap_or(plain.code),
        ..plain
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_rpc::outcome::{Certainty, classify};

    /// Verifies the table of etcd's timeouts in `docs/reference/outcomes.md`.
    #[test]
    fn what_a_real_etcd_says_of_time_is_no_refusal() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../docs/reference/outcomes.md"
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
        for (status, ran) in &rows {
            assert_eq!(
                classify(status, &squall_cluster::REFUSALS),
                Certainty::Unknown,
                "{status:?}"
            );
            let row = format!(
                "| {:?} | `{}` | {ran} | unknown |",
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
    fn a_refusal_has_a_code() {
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
            (Status::unavailable("etcdserver: no leader"), "unavailable"),
        ] {
            let Failure { code: told, why } = failure(&status);
            assert_eq!(told, code, "{status:?}");
            assert!(why.ends_with(status.message()));
        }
    }
}
