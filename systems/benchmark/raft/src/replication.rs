//! Appending, syncing and committing entries.

use crate::{
    bug::Bug,
    log,
    message::{Entry, Position, REJECTED},
    node::{Node, Role, State},
};

impl Node {
    pub fn append_command(&self, state: &mut State, command: &str) {
        let entry = Entry {
            term: state.term,
            command: command.into(),
        };
        state.log.write(state.log.last().index, &[entry]);
        self.send_due.notify_all();
        self.sync_due.notify_one();
    }

    /// Syncs a leader's log in batches, in parallel with replication.
    pub fn run_log_syncs(&self) {
        let idle = |state: &mut State| {
            state.role != Role::Leader || state.log.synced == state.log.last().index
        };
        loop {
            let state = self.sync_due.wait_while(self.lock(), idle).unwrap();
            let (last, file) = (state.log.last(), state.log.file());
            drop(state);
            log::sync(&file);
            let mut state = self.lock();
            if state.leads(last.term) {
                state.log.synced = state.log.synced.max(last.index);
                self.commit_replicated(&mut state);
            }
        }
    }

    /// On a leader, commits the entries that a majority has stored.
    pub fn commit_replicated(&self, state: &mut State) {
        state.members[self.id].matched = if Bug::LeaderCountsUnsyncedEntries.on() {
            state.log.last().index
        } else {
            state.log.synced
        };
        let (term, index) = (state.term, state.quorum(|member| member.matched));
        if state.role == Role::Leader && state.log.contains(Position { term, index }) {
            self.commit(state, index);
        }
    }

    fn commit(&self, state: &mut State, last: u64) {
        for index in state.commit.index + 1..=last {
            let entry = &state.log.after(index - 1)[0];
            let status = state.store.apply(&entry.command);
            state.commit = Position {
                term: entry.term,
                index,
            };
            if let Some((term, proposer)) = state.proposals.remove(&index) {
                let same = term == entry.term || Bug::ProposalMatchedByIndex.on();
                _ = proposer.send(if same { status } else { REJECTED });
            }
        }
        if state.needs_snapshot() {
            self.snapshot_due.notify_one();
        }
    }

    /// Stores a leader's entries. Returns the last index, or `None` if the log lacks `previous`.
    pub fn accept_entries(
        &self,
        state: &mut State,
        previous: Position,
        entries: &[Entry],
        commit: u64,
    ) -> Option<u64> {
        if !state.log.contains(previous) {
            return None;
        }
        let pairs = state.log.after(previous.index).iter().zip(entries);
        let known = pairs.take_while(|(old, new)| old.term == new.term).count();
        if known < entries.len() {
            let common = previous.index + known as u64;
            assert!(
                common >= state.commit.index,
                "conflict with a committed entry"
            );
            state.log.write(common, &entries[known..]);
        }
        let end = state.log.last().index;
        if state.log.synced < end && !Bug::FollowerSkipsSync.on() {
            log::sync(&state.log.file());
            state.log.synced = end;
        }
        let matched = previous.index + entries.len() as u64;
        let limit = if Bug::FollowerCommitsUnmatchedEntries.on() {
            end
        } else {
            matched
        };
        self.commit(state, commit.min(limit));
        Some(matched)
    }
}
