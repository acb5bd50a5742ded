//! Applying a command as often as it comes, and doing it once: what a session was answered is not done again.

use super::{Applied, RequestError, Store, apply::apply_meant};
use crate::{Bug, pb::internal, slot::Slot};
use squall_env::Env;

/// Applies a command; `term` is that of its log entry. `None`: a command without a request.
pub fn apply_once<E: Env>(
    store: &mut Store,
    command: &internal::Command,
    term: u64,
) -> Option<Applied> {
    let request = command.request.as_ref()?;
    // A planted bug: who was told to let go takes more.
    let takes_more = |mark: &internal::SlotMark| {
        E::bug(Bug::ShardHandoffLoses)
            && store.holding(Slot(mark.slot as u16)) == (mark.epoch + 1, false)
    };
    if command
        .slot
        .as_ref()
        .is_some_and(|mark| !store.has(mark) && !takes_more(mark))
    {
        return Some(Applied {
            result: Err(RequestError::ShardMoved),
            revision: store.revision(),
        });
    }
    let Some(mark) = &command.session else {
        return Some(apply_meant::<E>(store, request, &command.leases, term));
    };
    match store.sessions.answer(mark) {
        Ok(Some(applied)) if !E::bug(Bug::RetryAppliedTwice) => return Some(applied),
        Err(RequestError::SessionNotFound) if E::bug(Bug::ClosedSessionRuns) => {}
        Ok(_) => {}
        Err(refused) => {
            return Some(Applied {
                result: Err(refused),
                revision: store.revision(),
            });
        }
    }
    let applied = apply_meant::<E>(store, request, &command.leases, term);
    store.sessions.keep(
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
        mvcc::{AppliedResponse, session::ANSWERS_MAX},
        pb::{
            etcdserverpb::PutRequest,
            internal::{SessionMark, SessionOpen, command::Request},
        },
    };
    use bytes::Bytes;
    use squall_env::real::TokioEnv;

    fn open(store: &mut Store, most: u64) -> u64 {
        let command = internal::Command {
            request: Some(Request::SessionOpen(SessionOpen { most })),
            ..Default::default()
        };
        match apply_once::<TokioEnv>(store, &command, 1).unwrap().result {
            Ok(AppliedResponse::SessionOpen(id)) => id,
            other => panic!("{other:?}"),
        }
    }

    /// Puts `value` to k, as this request of a session. The revision, or why not.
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
    fn a_request_that_comes_again_is_answered_as_it_was() {
        let mut store = Store::default();
        let it = open(&mut store, 9);
        assert_eq!(put(&mut store, "a", it, 1, 1), Ok(2));
        assert_eq!(put(&mut store, "b", it, 2, 1), Ok(3));
        assert_eq!(
            put(&mut store, "a", it, 1, 1),
            Ok(2),
            "and not applied once more"
        );
        assert_eq!(
            (store.revision(), &store.get(b"k").unwrap().value),
            (3, &Some(Bytes::from_static(b"b")))
        );
        // It has the answers to all below 3.
        assert_eq!(put(&mut store, "c", it, 3, 3), Ok(4));
        assert_eq!(
            put(&mut store, "a", it, 1, 1),
            Err(RequestError::SessionPast),
            "late, and refused for ever"
        );
        assert_eq!(put(&mut store, "c", it, 3, 3), Ok(4));
        assert_eq!(store.revision(), 4);
    }

    #[test]
    fn a_refusal_is_an_answer_too() {
        let mut store = Store::default();
        let it = open(&mut store, 9);
        let on_lease = |store: &mut Store| {
            let put = PutRequest {
                key: Bytes::from_static(b"k"),
                lease: 7,
                ..Default::default()
            };
            let session = Some(SessionMark {
                session: it,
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
    fn the_session_that_was_used_longest_ago_is_closed_first_and_sends_nothing_more() {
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
    fn a_session_does_not_let_everything_stand_open() {
        let mut store = Store::default();
        let it = open(&mut store, 2);
        for sequence in 1..=ANSWERS_MAX as u64 {
            assert!(put(&mut store, "a", it, sequence, 1).is_ok());
        }
        assert_eq!(
            put(&mut store, "b", it, 1_000, 1),
            Err(RequestError::SessionFull)
        );
        assert!(put(&mut store, "b", it, 1_000, 2).is_ok());
    }

    #[test]
    fn a_snapshot_has_the_sessions_and_their_answers() {
        let mut store = Store::default();
        let it = open(&mut store, 9);
        assert_eq!(put(&mut store, "a", it, 1, 1), Ok(2));
        let mut restored = Store::from_snapshot(store.to_snapshot());
        assert_eq!(
            (&restored, restored.full_hash()),
            (&store, store.full_hash())
        );
        assert_eq!(put(&mut restored, "a", it, 1, 1), Ok(2));
        assert_eq!(open(&mut restored, 9), it + 1);
    }
}
