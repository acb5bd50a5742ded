//! Appending, syncing and committing entries.

use crate::{
    audit,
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
            if index > state.commit.index.max(state.log.synced) {
                let copies = state
                    .members
                    .iter()
                    .filter(|member| member.matched >= index)
                    .count();
                Bug::LeaderCountsUnsyncedEntries.reached_if(copies - 1 <= state.members.len() / 2);
            }
            self.commit(state, index);
        }
    }

    fn commit(&self, state: &mut State, last: u64) {
        for index in state.commit.index + 1..=last {
            let entry = &state.log.after(index - 1)[0];
            state.audit.before_apply(&entry.command, &state.store);
            let status = state.store.apply(&entry.command);
            state.commit = Position {
                term: entry.term,
                index,
            };
            if let Some((term, proposer)) = state.proposals.remove(&index) {
                let same = term == entry.term || Bug::ProposalMatchedByIndex.on();
                let status = if same { status } else { REJECTED };
                state.audit.handler_gets(index, status, &state.store);
                Bug::ProposalMatchedByIndex.reached_if(term != entry.term);
                let delivered = proposer.send(status).is_ok();
                Bug::ProposalMatchedByIndex.triggered_if(term != entry.term && delivered);
            }
        }
        state.audit.read_notes(&state.store);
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
            let committed = state.log.base.index..=state.commit.index;
            audit::committed_entry_differs(committed.contains(&previous.index));
            return None;
        }
        let pairs = state.log.after(previous.index).iter().zip(entries);
        let known = pairs.take_while(|(old, new)| old.term == new.term).count();
        if known < entries.len() {
            let common = previous.index + known as u64;
            audit::committed_entry_differs(common < state.commit.index);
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
        Bug::FollowerCommitsUnmatchedEntries
            .reached_if(commit.min(limit) > matched.max(state.commit.index));
        self.commit(state, commit.min(limit));
        Some(matched)
    }
}
