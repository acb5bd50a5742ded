//! Client sessions: a request that comes again is applied once, and answered as it was the first time (Ongaro's thesis on Raft, 6.3).
//!
//! A session keeps the answers that its client may still ask for. How many sessions are kept is said in the log, by the request that opens
//! one; those that were used longest ago are closed first. So no clock decides, and every replica has the same.
//!
//! What a closed session sends is refused, and never applied: its first try may have been.

use super::{Applied, RequestError};
use crate::{
    pb::internal::{self, MovedAnswer, SessionMark},
    slot::Slot,
};
use bytes::Bytes;
use prost::Message as _;
use std::collections::BTreeMap;

/// How many answers a session keeps. Whoever lets more stand open is refused.
pub(super) const ANSWERS_MAX: usize = 128;

/// An open session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Session {
    /// When it was used last, counted in uses.
    used: u64,
    /// Requests below this number are answered, for all that their client wants to know.
    answered: u64,
    /// By the number of the request.
    answers: BTreeMap<u64, Answer>,
}

/// What a request was answered.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Answer {
    /// An encoded one.
    applied: Bytes,
    /// The slot that it is about, if it was said.
    slot: Option<Slot>,
}

fn to_wire((sequence, answer): (&u64, &Answer)) -> internal::SessionAnswer {
    let slot_and_one = answer.slot.map_or(0, |slot| u32::from(slot.0) + 1);
    internal::SessionAnswer {
        sequence: *sequence,
        applied: answer.applied.clone(),
        slot_and_one,
    }
}

fn from_wire(answer: internal::SessionAnswer) -> (u64, Answer) {
    let slot = answer
        .slot_and_one
        .checked_sub(1)
        .map(|slot| Slot(slot as u16));
    (
        answer.sequence,
        Answer {
            applied: answer.applied,
            slot,
        },
    )
}

/// The sessions of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Sessions {
    open: BTreeMap<u64, Session>,
    /// How many were opened, and how often any was used.
    opened: u64,
    uses: u64,
}

impl Sessions {
    /// Opens one, and closes those that are too many.
    pub(super) fn open(&mut self, most: u64) -> u64 {
        self.opened += 1;
        self.join(self.opened, most);
        self.opened
    }

    /// The same, of one that is opened elsewhere and comes here once.
    pub(super) fn join(&mut self, id: u64, most: u64) {
        self.uses += 1;
        self.opened = self.opened.max(id);
        self.open.insert(
            id,
            Session {
                used: self.uses,
                answered: 1,
                ..Session::default()
            },
        );
        while self.open.len() as u64 > most.max(1) {
            let oldest = self
                .open
                .iter()
                .min_by_key(|(_, session)| session.used)
                .map(|(id, _)| *id);
            oldest.and_then(|id| self.open.remove(&id));
        }
    }

    /// What this request was answered; `None` if it is a new one.
    pub(super) fn answer(&mut self, mark: &SessionMark) -> Result<Option<Applied>, RequestError> {
        let session = self
            .open
            .get_mut(&mark.session)
            .ok_or(RequestError::SessionNotFound)?;
        self.uses += 1;
        session.used = self.uses;
        session.answered = session.answered.max(mark.answered);
        session.answers = session.answers.split_off(&session.answered);
        if mark.sequence < session.answered {
            return Err(RequestError::SessionPast);
        }
        if let Some(answer) = session.answers.get(&mark.sequence) {
            let wire = internal::Applied::decode(answer.applied.clone())
                .expect("encoded here, or checked with its snapshot");
            // One that a newer program gave: it was answered, and must not be done again.
            return Applied::from_wire(wire)
                .ok_or(RequestError::SessionNotFound)
                .map(Some);
        }
        if session.answers.len() >= ANSWERS_MAX {
            return Err(RequestError::SessionFull);
        }
        Ok(None)
    }

    /// It was answered so.
    pub(super) fn keep(&mut self, mark: &SessionMark, slot: Option<Slot>, applied: &Applied) {
        if let Some(session) = self.open.get_mut(&mark.session) {
            session.answers.insert(
                mark.sequence,
                Answer {
                    applied: applied.clone().to_wire().encode_to_vec().into(),
                    slot,
                },
            );
        }
    }

    /// What was answered to requests about a slot, for the store to which it moves.
    pub(super) fn answers_of(&self, slot: Slot) -> Vec<MovedAnswer> {
        let of_session = |(id, session): (&u64, &Session)| {
            let of_slot = session
                .answers
                .iter()
                .filter(|(_, answer)| answer.slot == Some(slot));
            of_slot
                .map(|it| MovedAnswer {
                    session: *id,
                    answer: Some(to_wire(it)),
                })
                .collect::<Vec<_>>()
        };
        self.open.iter().flat_map(of_session).collect()
    }

    /// Takes them in. A session that is closed here stays closed.
    pub(super) fn take_in(&mut self, slot: Slot, answers: &[MovedAnswer]) {
        for MovedAnswer { session, answer } in answers {
            if let (Some(session), Some(answer)) = (self.open.get_mut(session), answer) {
                session.answers.insert(
                    answer.sequence,
                    Answer {
                        applied: answer.applied.clone(),
                        slot: Some(slot),
                    },
                );
            }
        }
    }

    /// Forgets what was answered to requests about a slot that is another store's.
    pub(super) fn forget(&mut self, slot: Slot) {
        self.open.values_mut().for_each(|session| {
            session
                .answers
                .retain(|_, answer| answer.slot != Some(slot))
        });
    }

    /// For a snapshot.
    pub(super) fn to_snapshot(&self, snapshot: &mut internal::Snapshot) {
        let session = |(id, session): (&u64, &Session)| internal::Session {
            id: *id,
            used: session.used,
            answered: session.answered,
            answers: session.answers.iter().map(to_wire).collect(),
        };
        snapshot.sessions = self.open.iter().map(session).collect();
        (snapshot.sessions_opened, snapshot.sessions_used) = (self.opened, self.uses);
    }

    /// Those that a snapshot holds.
    pub(super) fn from_snapshot(snapshot: &mut internal::Snapshot) -> Sessions {
        let session = |session: internal::Session| {
            let answers = session.answers.into_iter().map(from_wire).collect();
            (
                session.id,
                Session {
                    used: session.used,
                    answered: session.answered,
                    answers,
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

    /// Shows every bit of it to a hash.
    pub(super) fn visit(&self, mut eat: impl FnMut(&[u8])) {
        for (id, session) in &self.open {
            [*id, session.used, session.answered]
                .iter()
                .for_each(|n| eat(&n.to_le_bytes()));
            for (sequence, answer) in &session.answers {
                eat(&sequence.to_le_bytes());
                eat(&answer.applied);
            }
        }
    }
}
