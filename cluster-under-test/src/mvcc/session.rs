//! Client sessions, which apply a retried request only once (Ongaro's Raft thesis, 6.3).
//!
//! A session caches the responses that its client has not acknowledged. The command that opens a
//! session carries the session limit, and the least recently used sessions are evicted. No clock is
//! involved, so all replicas agree.
//!
//! Requests from an evicted session are rejected, because an earlier attempt may have been applied.

use super::{Applied, RequestError};
use crate::{
    pb::internal::{self, MovedAnswer, SessionMark},
    slot::Slot,
};
use bytes::Bytes;
use prost::Message as _;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of unacknowledged responses in a session. Further requests are rejected.
pub(super) const RESPONSES_MAX: usize = 128;

/// An open session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Session {
    /// The value of [`Sessions::uses`] when this session was last used.
    last_used: u64,
    /// The client has acknowledged all responses with a sequence number below this one. Those
    /// responses are no longer cached.
    acknowledged: u64,
    /// The cached responses, by sequence number.
    responses: BTreeMap<u64, CachedResponse>,
}

/// A summary of an open session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionOutline {
    /// The session's id.
    pub id: u64,
    /// The number of uses of all sessions up to the last use of this one.
    pub last_used: u64,
    /// The number of responses that its client has not acknowledged.
    pub cached_responses: u64,
}

/// The saved response to one request.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CachedResponse {
    /// The response, as a protobuf-encoded `internal::Applied` message.
    applied: Bytes,
    /// The slot of the request's keys, if the command specified a slot.
    slot: Option<Slot>,
}

fn to_wire((sequence, response): (&u64, &CachedResponse)) -> internal::SessionAnswer {
    let slot_and_one = response.slot.map_or(0, |slot| u32::from(slot.0) + 1);
    internal::SessionAnswer {
        sequence: *sequence,
        applied: response.applied.clone(),
        slot_and_one,
    }
}

fn from_wire(response: internal::SessionAnswer) -> (u64, CachedResponse) {
    let slot = response
        .slot_and_one
        .checked_sub(1)
        .map(|slot| Slot(slot as u16));
    (
        response.sequence,
        CachedResponse {
            applied: response.applied,
            slot,
        },
    )
}

/// The sessions of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Sessions {
    open: BTreeMap<u64, Session>,
    /// The highest session id so far.
    opened: u64,
    /// A logical clock that advances whenever any session is used.
    uses: u64,
}

impl Sessions {
    /// Opens a session and returns its id. If there are then more than `max_sessions` sessions,
    /// evicts the least recently used ones.
    pub(super) fn open(&mut self, max_sessions: u64) -> u64 {
        self.opened += 1;
        self.join(self.opened, max_sessions);
        self.opened
    }

    /// Adds a session that another Raft group has opened. If there are then more than
    /// `max_sessions` sessions, evicts the least recently used ones.
    pub(super) fn join(&mut self, id: u64, max_sessions: u64) {
        self.uses += 1;
        self.opened = self.opened.max(id);
        self.open.insert(
            id,
            Session {
                last_used: self.uses,
                acknowledged: 1,
                ..Session::default()
            },
        );
        while self.open.len() as u64 > max_sessions.max(1) {
            let oldest = self
                .open
                .iter()
                .min_by_key(|(_, session)| session.last_used)
                .map(|(id, _)| *id);
            oldest.and_then(|id| self.open.remove(&id));
        }
    }

    /// Returns the cached response to the request that `mark` identifies, or `None` if the request
    /// is new. Also drops the cached responses that the client acknowledges in `mark`.
    pub(super) fn cached_response(
        &mut self,
        mark: &SessionMark,
    ) -> Result<Option<Applied>, RequestError> {
        let session = self
            .open
            .get_mut(&mark.session)
            .ok_or(RequestError::SessionNotFound)?;
        self.uses += 1;
        session.last_used = self.uses;
        session.acknowledged = session.acknowledged.max(mark.answered);
        session.responses = session.responses.split_off(&session.acknowledged);
        if mark.sequence < session.acknowledged {
            return Err(RequestError::SessionPast);
        }
        if let Some(response) = session.responses.get(&mark.sequence) {
            let wire = internal::Applied::decode(response.applied.clone())
                .expect("a cached response was encoded locally or came from a verified snapshot");
            // A response from a newer version may not convert. Fail rather than apply the request
            // again.
            return Applied::from_wire(wire)
                .ok_or(RequestError::SessionNotFound)
                .map(Some);
        }
        if session.responses.len() >= RESPONSES_MAX {
            return Err(RequestError::SessionFull);
        }
        Ok(None)
    }

    /// Caches the response to a request.
    pub(super) fn cache_response(
        &mut self,
        mark: &SessionMark,
        slot: Option<Slot>,
        applied: &Applied,
    ) {
        if let Some(session) = self.open.get_mut(&mark.session) {
            session.responses.insert(
                mark.sequence,
                CachedResponse {
                    applied: applied.clone().to_wire().encode_to_vec().into(),
                    slot,
                },
            );
        }
    }

    /// Returns the cached responses for a slot, to send to the slot's new owner.
    ///
    /// An entry without content marks the last response that a client has acknowledged. The new
    /// owner would otherwise take a late duplicate of an acknowledged request for a new request.
    /// Every open session has such an entry. The last entry holds only the highest session id.
    pub(super) fn export_slot(&self, slot: Slot) -> Vec<MovedAnswer> {
        let of_session = |(id, session): (&u64, &Session)| {
            let of_slot = session
                .responses
                .iter()
                .filter(|(_, response)| response.slot == Some(slot));
            let acknowledged = internal::SessionAnswer {
                sequence: session.acknowledged.saturating_sub(1),
                ..Default::default()
            };
            of_slot
                .map(to_wire)
                .chain([acknowledged])
                .map(|answer| MovedAnswer {
                    session: *id,
                    answer: Some(answer),
                })
                .collect::<Vec<_>>()
        };
        let highest = (self.opened > 0).then_some(MovedAnswer {
            session: self.opened,
            answer: None,
        });
        let all = self.open.iter().flat_map(of_session);
        all.chain(highest).collect()
    }

    /// Imports the cached responses of a moved slot. Sessions that are not open here are skipped.
    ///
    /// Closes the sessions that the previous owner has evicted. Their responses for the slot are
    /// lost, so a retry would be applied again.
    pub(super) fn import_slot(&mut self, slot: Slot, responses: &[&MovedAnswer]) {
        if let Some((highest, others)) = responses.split_last()
            && highest.answer.is_none()
        {
            let kept = BTreeSet::from_iter(others.iter().map(|it| it.session));
            (self.open).retain(|id, _| *id > highest.session || kept.contains(id));
        }
        for MovedAnswer {
            session,
            answer: response,
        } in responses
        {
            let (Some(session), Some(response)) = (self.open.get_mut(session), response) else {
                continue;
            };
            if response.applied.is_empty() {
                session.acknowledged = session.acknowledged.max(response.sequence + 1);
            } else {
                session.responses.insert(
                    response.sequence,
                    CachedResponse {
                        applied: response.applied.clone(),
                        slot: Some(slot),
                    },
                );
            }
        }
    }

    /// Drops the cached responses for a slot that has moved away.
    pub(super) fn drop_slot(&mut self, slot: Slot) {
        self.open.values_mut().for_each(|session| {
            session
                .responses
                .retain(|_, response| response.slot != Some(slot))
        });
    }

    /// Writes the sessions into a snapshot.
    pub(super) fn to_snapshot(&self, snapshot: &mut internal::Snapshot) {
        let session = |(id, session): (&u64, &Session)| internal::Session {
            id: *id,
            used: session.last_used,
            answered: session.acknowledged,
            answers: session.responses.iter().map(to_wire).collect(),
        };
        snapshot.sessions = self.open.iter().map(session).collect();
        (snapshot.sessions_opened, snapshot.sessions_used) = (self.opened, self.uses);
    }

    /// Removes the client sessions from `snapshot` and returns them.
    pub(super) fn from_snapshot(snapshot: &mut internal::Snapshot) -> Sessions {
        let session = |session: internal::Session| {
            let responses = session.answers.into_iter().map(from_wire).collect();
            (
                session.id,
                Session {
                    last_used: session.used,
                    acknowledged: session.answered,
                    responses,
                },
            )
        };
        let open = std::mem::take(&mut snapshot.sessions)
            .into_iter()
            .map(session)
            .collect();
        Sessions {
            open,
            opened: snapshot.sessions_opened,
            uses: snapshot.sessions_used,
        }
    }

    /// Returns a summary of each open session.
    pub(super) fn outlines(&self) -> impl ExactSizeIterator<Item = SessionOutline> {
        self.open.iter().map(|(id, session)| SessionOutline {
            id: *id,
            last_used: session.last_used,
            cached_responses: session.responses.len() as u64,
        })
    }

    /// Feeds the open sessions to a hash function.
    pub(super) fn hash_into(&self, mut feed: impl FnMut(&[u8])) {
        for (id, session) in &self.open {
            [*id, session.last_used, session.acknowledged]
                .iter()
                .for_each(|n| feed(&n.to_le_bytes()));
            for (sequence, response) in &session.responses {
                feed(&sequence.to_le_bytes());
                feed(&response.applied);
            }
        }
    }
}
