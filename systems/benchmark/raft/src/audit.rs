//! Bookkeeping for the marks `reached` and `triggered`. No decision of the service depends on it.

use crate::{
    bug::Bug,
    clock,
    election::MIN_TIMEOUT,
    message::{REJECTED, numbers},
    node::{Role, State},
    store::Store,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::mpsc::Receiver,
    time::Duration,
};

/// A session and a sequence number.
type CommandId = [u64; 2];
/// A session's record of one of its commands. The selected bug determines the text.
pub type Note = (CommandId, String);

/// All times are monotonic.
#[derive(Default)]
pub struct Audit {
    pub recovered_term: u64,
    /// The last term in which this node voted for an outdated log, and the candidate.
    pub stale_vote: Option<(u64, usize)>,
    /// Sessions use a channel, since locking the state would change the order of threads.
    pub inbox: Option<Receiver<Note>>,
    notes: BTreeMap<CommandId, String>,
    /// The sessions of this process that have had a command committed.
    started: BTreeSet<u64>,
    /// The commands whose handlers wait at another entry's index, by that index.
    misplaced: BTreeMap<u64, CommandId>,
    last_read: Duration,
    timer_reset: Duration,
    /// The end of the election timer's last sleep that exceeded the longest timeout.
    oversleeps_until: Duration,
}

impl Audit {
    pub fn timer_is_reset(&mut self) {
        if Bug::ElectionTimerOnWallClock.on() {
            self.timer_reset = clock::monotonic();
        }
    }

    pub fn timer_sleeps(&mut self, duration: Duration) {
        if Bug::ElectionTimerOnWallClock.on() && duration > 2 * MIN_TIMEOUT {
            Bug::ElectionTimerOnWallClock.reached_if(true);
            self.oversleeps_until = clock::monotonic() + duration;
        }
    }

    pub fn request_arrives(&self, role: Role) {
        if Bug::ElectionTimerOnWallClock.on() && role != Role::Leader {
            let overdue = self.timer_reset + 2 * MIN_TIMEOUT..self.oversleeps_until;
            Bug::ElectionTimerOnWallClock.triggered_if(overdue.contains(&clock::monotonic()));
        }
    }

    pub fn handler_waits(&mut self, index: u64, own_index: u64, command: &str) {
        self.misplaced.remove(&index);
        if index != own_index {
            Bug::ProposalIndexReadLater.reached_if(true);
            self.misplaced
                .extend(numbers(command).map(|(id, _)| (index, id)));
        }
    }

    pub fn handler_gets(&mut self, index: u64, status: u16, store: &Store) {
        if let Some(id) = self.misplaced.remove(&index) {
            Bug::ProposalIndexReadLater
                .triggered_if(status != store.status(id).unwrap_or(REJECTED));
        }
    }

    /// Receives the sessions' notes, and looks for rejected writes that took effect.
    pub fn read_notes(&mut self, store: &Store) {
        self.notes
            .extend(self.inbox.iter().flat_map(Receiver::try_iter));
        if Bug::LastAttemptDecidesOutcome.on() {
            let applied = |id: &CommandId| store.status(*id) == Some(200);
            Bug::LastAttemptDecidesOutcome.triggered_if(self.notes.keys().any(applied));
        }
    }

    pub fn before_apply(&mut self, command: &str, store: &Store) {
        self.read_notes(store);
        let Some((id @ [session, sequence], operation)) = numbers(command) else {
            return;
        };
        let Some(note) = self.notes.get(&id) else {
            return;
        };
        let latest = store.latest(session);
        if Bug::CompareOutsideLog.on() && latest < sequence {
            let (_, current) = store.get(key(command).unwrap_or_default());
            Bug::CompareOutsideLog.triggered_if(current != *note);
        } else if note == operation && self.started.insert(session) {
            Bug::SessionIdsFromClock.reached_if(latest > 0);
            Bug::SessionIdsFromClock.triggered_if(latest >= sequence);
        }
    }
}

fn key(command: &str) -> Option<&str> {
    command.split(' ').nth(3)
}

/// Reports that a leader's log differs from an entry that this node has committed.
pub fn committed_entry_differs(condition: bool) {
    Bug::VoteNotSaved.triggered_if(condition);
    Bug::VoteComparesOnlyLength.triggered_if(condition);
    Bug::FollowerCommitsUnmatchedEntries.triggered_if(condition);
}

impl State {
    pub fn audit_unconfirmed_read(&mut self, id: usize) {
        let now = clock::monotonic();
        (self.audit.last_read, self.members[id].confirmed) = (now, now);
        let confirmed = self.quorum(|member| member.confirmed);
        Bug::ReadWithoutQuorum.triggered_if(now > confirmed + MIN_TIMEOUT);
    }

    pub fn audit_step_down(&self) {
        let confirmed = self.quorum(|member| member.confirmed);
        Bug::ReadWithoutQuorum.reached_if(!confirmed.is_zero() && confirmed < self.audit.last_read);
    }

    /// Returns whether an earlier leader's write to a key is still waiting to be applied.
    pub fn inherits_write(&self, wanted: &str) -> bool {
        let mut entries = self.log.after(self.commit.index).iter();
        entries.any(|entry| entry.term < self.term && key(&entry.command) == Some(wanted))
    }
}
