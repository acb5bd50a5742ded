//! Summarizes each part of a store, so that a simulation can name the part in which replicas diverge.

use super::{Store, session::SessionOutline};

/// Numbers that are equal on all replicas at one log index, and that take no walk over the keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outline {
    /// The store's revision.
    pub revision: u64,
    /// The number of keys that have any version.
    pub keys: u64,
    /// The number of live leases.
    pub leases: u64,
    /// The number of leases ever granted.
    pub grants: u64,
    /// The number of open sessions.
    pub sessions: u64,
    /// The number of uses of all sessions up to the latest use of an open one.
    pub session_uses: u64,
    /// The number of responses that those sessions have cached.
    pub cached_responses: u64,
    /// The number of members that have published attributes.
    pub members: u64,
    /// The sum of the epochs of the slots that have moved.
    pub slot_epochs: u64,
}

impl Store {
    /// Returns a summary of each open session.
    pub fn open_sessions(&self) -> impl ExactSizeIterator<Item = SessionOutline> {
        self.sessions.outlines()
    }

    /// Returns the outline of the current state.
    pub fn outline(&self) -> Outline {
        let owned = self.slots.owners.values().map(|(_, epoch)| *epoch);
        let held = self.slots.states.values().map(|state| state.epoch);
        Outline {
            revision: self.revision.unsigned_abs(),
            keys: self.keys.len() as u64,
            leases: self.leases.len() as u64,
            grants: self.grants,
            sessions: self.open_sessions().len() as u64,
            session_uses: self
                .open_sessions()
                .map(|session| session.last_used)
                .max()
                .unwrap_or(0),
            cached_responses: self
                .open_sessions()
                .map(|session| session.cached_responses)
                .sum(),
            members: self.members.len() as u64,
            slot_epochs: owned.chain(held).fold(0, u64::wrapping_add),
        }
    }
}
