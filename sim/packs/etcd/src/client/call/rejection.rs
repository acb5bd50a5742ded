//! Recognizes the errors that a checker can predict.

use squall_client::status_to_failure;
use squall_cluster::REFUSALS;
use squall_etcd_model::ops::call::{Body, Rejection, Reply};
use tonic::{Code, Status};

/// The start of each error's message. The first match counts.
const MESSAGES: [(&str, Rejection); 21] = [
    (
        "etcdserver: requested lease not found",
        Rejection::LeaseNotFound,
    ),
    ("etcdserver: lease already exists", Rejection::LeaseExists),
    ("etcdserver: too large lease TTL", Rejection::TtlTooLarge),
    ("etcdserver: key not found", Rejection::KeyNotFound),
    ("mutex: session is expired", Rejection::EntryDeleted),
    ("election: not leader", Rejection::NotElected),
    ("election: no leader", Rejection::NoCandidate),
    ("\"leader\" field must be provided", Rejection::NoLeaderKey),
    ("squall: session not found", Rejection::SessionNotFound),
    (
        "squall: the client has already acknowledged",
        Rejection::Acknowledged,
    ),
    // `squall record` may talk to a `squall-node` of eedefd9c or earlier.
    (
        "squall: this request of the session is answered",
        Rejection::Acknowledged,
    ),
    ("squall: squall-session is", Rejection::InvalidMark),
    ("etcdserver: member not found", Rejection::MemberNotFound),
    ("etcdserver: Peer URLs already exists", Rejection::UrlExists),
    (
        "etcdserver: given member URLs are invalid",
        Rejection::InvalidUrls,
    ),
    (
        "etcdserver: too many learner members",
        Rejection::TooManyLearners,
    ),
    (
        "etcdserver: can only promote a learner member which",
        Rejection::LearnerNotReady,
    ),
    (
        "etcdserver: can only promote a learner member",
        Rejection::NotLearner,
    ),
    (
        "etcdserver: bad leader transferee",
        Rejection::BadTransferee,
    ),
    (
        "etcdserver: mvcc: required revision has been compacted",
        Rejection::Compacted,
    ),
    (
        "etcdserver: mvcc: required revision is a future",
        Rejection::FutureRevision,
    ),
];

/// Returns the reason if `status` rejects the request itself, as opposed to reporting an outage.
pub(super) fn rejection(status: &Status) -> Option<Rejection> {
    let message = status.message();
    let known = MESSAGES
        .into_iter()
        .find(|(start, _)| message.starts_with(start));
    let is_invalid = message.starts_with(REFUSALS.own)
        && matches!(
            status.code(),
            Code::InvalidArgument | Code::OutOfRange | Code::NotFound
        );
    known
        .map(|(_, reason)| reason)
        .or_else(|| is_invalid.then(|| Rejection::Other(message.to_string())))
}

/// Converts a rejection to a reply, and returns any other error unchanged.
pub(super) fn to_reply(status: Status) -> Result<Reply, Status> {
    let Some(reason) = rejection(&status) else {
        return Err(status);
    };
    let code = status_to_failure(&status).code.to_string();
    Ok(Reply {
        header: None,
        body: Body::Rejected { reason, code },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_cluster::mvcc::RequestError;

    #[test]
    fn recognizes_the_errors_of_the_store_but_not_outages() {
        for (error, reason) in [
            (RequestError::LeaseNotFound, Rejection::LeaseNotFound),
            (RequestError::LeaseExists, Rejection::LeaseExists),
            (RequestError::LeaseTtlTooLarge, Rejection::TtlTooLarge),
            (RequestError::KeyNotFound, Rejection::KeyNotFound),
            (RequestError::SessionNotFound, Rejection::SessionNotFound),
            (RequestError::SessionPast, Rejection::Acknowledged),
            (RequestError::Compacted, Rejection::Compacted),
            (RequestError::FutureRevision, Rejection::FutureRevision),
        ] {
            let code = reason.code().unwrap().to_string();
            let body = to_reply(error.into()).unwrap().body;
            assert_eq!(body, Body::Rejected { reason, code });
        }
        let invalid = rejection(&RequestError::EmptyKey.into());
        assert!(matches!(invalid, Some(Rejection::Other(_))));
        assert_eq!(
            rejection(&Status::unavailable("etcdserver: no leader")),
            None
        );
    }
}
