//! Executes clients' reads and writes on the leader.

use crate::{
    bug::Bug,
    message::{REJECTED, Reply, UNKNOWN},
    node::{Node, Role, State},
};
use std::{sync::mpsc, time::Duration};

const TIMEOUT: Duration = Duration::from_secs(2);

impl Node {
    /// Executes `get KEY` or a command of the state machine.
    pub fn execute(&self, command: &str) -> Reply {
        match command.strip_prefix("get ") {
            Some(key) => self.read(key).unwrap_or((REJECTED, String::new())),
            None => (self.propose(command), String::new()),
        }
    }

    fn propose(&self, command: &str) -> u16 {
        let (sender, receiver) = mpsc::channel();
        let mut state = self.lock();
        if state.role != Role::Leader {
            return REJECTED;
        }
        self.append_command(&mut state, command);
        let own = state.log.last();
        if Bug::ProposalIndexReadLater.on() {
            drop(state);
            state = self.lock();
        }
        let last = state.log.last();
        state.proposals.insert(last.index, (last.term, sender));
        state.audit.handler_waits(last.index, own.index, command);
        drop(state);
        receiver.recv_timeout(TIMEOUT).unwrap_or(UNKNOWN)
    }

    /// Reads a value, and returns it once a majority has confirmed that this node still leads.
    fn read(&self, key: &str) -> Option<Reply> {
        let mut state = self.lock();
        let term = state.term;
        let current = state.commit.term == term || Bug::ReadBeforeFirstCommit.on();
        if state.role != Role::Leader || !current {
            return None;
        }
        let reply = state.store.get(key);
        if Bug::ReadWithoutQuorum.on() {
            state.audit_unconfirmed_read(self.id);
            return Some(reply);
        }
        let early = state.commit.term != term;
        let outdated = early && state.inherits_write(key);
        state.round += 1;
        let round = state.round;
        state.members[self.id].round = round;
        self.send_due.notify_all();
        let pending =
            |state: &mut State| state.leads(term) && state.quorum(|member| member.round) < round;
        let (state, wait) = self
            .round_confirmed
            .wait_timeout_while(state, TIMEOUT, pending)
            .unwrap();
        let confirmed = state.leads(term) && !wait.timed_out();
        Bug::ReadBeforeFirstCommit.reached_if(confirmed && early);
        Bug::ReadBeforeFirstCommit.triggered_if(confirmed && outdated);
        confirmed.then_some(reply)
    }
}
