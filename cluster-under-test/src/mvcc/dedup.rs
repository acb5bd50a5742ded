//! Applies commands to the store, deduplicating retries within a client session and rejecting
//! commands for slots that this store does not serve.

use super::{Applied, RequestError, Store, apply::apply_with_grants, planted};
use crate::{bug::Bug, pb::internal, slot::Slot};
use squall_env::Env;

/// Applies a command, or returns the cached response if it is a retry within a session.
///
/// `term` is the term of the command's log entry. Returns `None` if the command has no request.
pub fn apply_once<E: Env>(
    store: &mut Store,
    command: &internal::Command,
    term: u64,
) -> Option<Applied> {
    let request = command.request.as_ref()?;
    if let Some(mark) = &command.slot
        && !store.serves(mark)
        && !(E::bug(Bug::ShardHandoffLoses) && planted::is_just_frozen(store, mark))
    {
        return Some(Applied {
            result: Err(RequestError::ShardMoved),
            revision: store.revision(),
        });
    }
    let Some(mark) = &command.session else {
        return Some(apply_with_grants::<E>(
            store,
            request,
            &command.leases,
            term,
        ));
    };
    match store.sessions.cached_response(mark) {
        Ok(Some(applied)) if !E::bug(Bug::RetryAppliedTwice) => return Some(applied),
        Err(RequestError::SessionNotFound) if E::bug(Bug::ClosedSessionRuns) => {}
        Ok(_) => {}
        Err(error) => {
            return Some(Applied {
                result: Err(error),
                revision: store.revision(),
            });
        }
    }
    let applied = apply_with_grants::<E>(store, request, &command.leases, term);
    store.sessions.cache_response(
        mark,
        command.slot.as_ref().map(|mark| Slot(mark.slot as u16)),
        &applied,
    );
    Some(applied)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        mvcc::{AppliedResponse, session::RESPONSES_MAX},
        pb::{
            etcdserverpb::PutRequest,
            internal::{SessionMark, SessionOpen, command::Request},
        },
    };
    use bytes::Bytes;
    use squall_env::real::TokioEnv;

    fn open(store: &mut Store, max_sessions: u64) -> u64 {
        let command = internal::Command {
            request: Some(Request::SessionOpen(SessionOpen { most: max_sessions })),
            ..Default::default()
        };
        match apply_once::<TokioEnv>(store, &command, 1).unwrap().result {
            Ok(AppliedResponse::SessionOpen(id)) => id,
            other => panic!("{other:?}"),
        }
    }

    /// Puts `value` at the key `k`, as request number `sequence` of `session`. Returns the
    /// resulting revision.
    fn put(
        store: &mut Store,
        value: &str,
        session: u64,
        sequence: u64,
        answered: u64,
    ) -> Result<i64, RequestError> {
        let put = PutRequest {
            key: Bytes::from_static(b"k"),
            value: value.to_string().into(),
            ..Default::default()
        };
        let command = internal::Command {
            request: Some(Request::Put(put)),
            session: Some(SessionMark {
                session,
                sequence,
                answered,
            }),
            ..Default::default()
        };
        let applied = apply_once::<TokioEnv>(store, &command, 1).unwrap();
        applied.result.map(|_| applied.revision)
    }

    #[test]
    fn retry_gets_the_cached_response() {
        let mut store = Store::default();
        let session_id = open(&mut store, 9);
        assert_eq!(put(&mut store, "a", session_id, 1, 1), Ok(2));
        assert_eq!(put(&mut store, "b", session_id, 2, 1), Ok(3));
        assert_eq!(
            put(&mut store, "a", session_id, 1, 1),
            Ok(2),
            "a retry must not be applied again"
        );
        assert_eq!(
            (store.revision(), &store.get(b"k").unwrap().value),
            (3, &Some(Bytes::from_static(b"b")))
        );
        // The client acknowledges all responses below 3.
        assert_eq!(put(&mut store, "c", session_id, 3, 3), Ok(4));
        assert_eq!(
            put(&mut store, "a", session_id, 1, 1),
            Err(RequestError::SessionPast),
            "a retry of an acknowledged request must be rejected"
        );
        assert_eq!(put(&mut store, "c", session_id, 3, 3), Ok(4));
        assert_eq!(store.revision(), 4);
    }

    #[test]
    fn caches_error_responses() {
        let mut store = Store::default();
        let session_id = open(&mut store, 9);
        let on_lease = |store: &mut Store| {
            let put = PutRequest {
                key: Bytes::from_static(b"k"),
                lease: 7,
                ..Default::default()
            };
            let session = Some(SessionMark {
                session: session_id,
                sequence: 1,
                answered: 1,
            });
            apply_once::<TokioEnv>(
                store,
                &internal::Command {
                    request: Some(Request::Put(put)),
                    session,
                    ..Default::default()
                },
                1,
            )
            .unwrap()
            .result
        };
        assert_eq!(on_lease(&mut store), Err(RequestError::LeaseNotFound));
        store.grant(7, 60);
        assert_eq!(on_lease(&mut store), Err(RequestError::LeaseNotFound));
    }

    #[test]
    fn evicts_the_least_recently_used_session() {
        let mut store = Store::default();
        let (first, second) = (open(&mut store, 2), open(&mut store, 2));
        assert_eq!(put(&mut store, "a", first, 1, 1), Ok(2));
        open(&mut store, 2);
        assert_eq!(
            put(&mut store, "b", second, 1, 1),
            Err(RequestError::SessionNotFound)
        );
        assert_eq!(put(&mut store, "a", first, 1, 1), Ok(2));
    }

    #[test]
    fn limits_unacknowledged_responses() {
        let mut store = Store::default();
        let session_id = open(&mut store, 2);
        for sequence in 1..=RESPONSES_MAX as u64 {
            assert!(put(&mut store, "a", session_id, sequence, 1).is_ok());
        }
        assert_eq!(
            put(&mut store, "b", session_id, 1_000, 1),
            Err(RequestError::SessionFull)
        );
        assert!(put(&mut store, "b", session_id, 1_000, 2).is_ok());
    }

    #[test]
    fn snapshot_includes_sessions_and_responses() {
        let mut store = Store::default();
        let session_id = open(&mut store, 9);
        assert_eq!(put(&mut store, "a", session_id, 1, 1), Ok(2));
        let mut restored = Store::from_snapshot(store.to_snapshot());
        assert_eq!(
            (&restored, restored.full_hash()),
            (&store, store.full_hash())
        );
        assert_eq!(put(&mut restored, "a", session_id, 1, 1), Ok(2));
        assert_eq!(open(&mut restored, 9), session_id + 1);
    }
}
