//! Terms, votes and the election timer.

use crate::{
    bug::Bug,
    clock,
    message::Position,
    node::{Node, Progress, Role, State},
};
use std::{thread, time::Duration};

const MIN_TIMEOUT_MS: u64 = 300;
pub const MIN_TIMEOUT: Duration = Duration::from_millis(MIN_TIMEOUT_MS);

impl State {
    pub fn postpone_election(&mut self) {
        let timeout = MIN_TIMEOUT_MS + clock::random() % MIN_TIMEOUT_MS;
        self.election_deadline = clock::for_elections() + Duration::from_millis(timeout);
        self.audit.timer_is_reset();
    }

    pub fn observe_term(&mut self, term: u64) {
        if term > self.term {
            println!("follower in term {term}");
            self.save_vote(term, None);
            if self.role == Role::Leader {
                self.audit_step_down();
                self.postpone_election();
            }
            (self.role, self.leader) = (Role::Follower, None);
        }
    }

    pub fn follow(&mut self, leader: usize) {
        let unique = self.leader.is_none_or(|known| known == leader);
        Bug::VoteNotSaved.triggered_if(!unique);
        Bug::VoteComparesOnlyLength
            .triggered_if(self.audit.stale_vote == Some((self.term, leader)));
        assert!(unique, "two leaders in one term");
        (self.role, self.leader) = (Role::Follower, Some(leader));
        self.postpone_election();
    }

    pub fn grant_vote(&mut self, candidate: usize, last: Position) -> bool {
        let up_to_date = if Bug::VoteComparesOnlyLength.on() {
            last.index >= self.log.last().index
        } else {
            last >= self.log.last()
        };
        let granted = up_to_date && self.voted_for.is_none_or(|vote| vote == candidate);
        if granted {
            Bug::VoteNotSaved.reached_if(self.term == self.audit.recovered_term);
            if last < self.log.last() {
                Bug::VoteComparesOnlyLength.reached_if(true);
                self.audit.stale_vote = Some((self.term, candidate));
            }
            self.save_vote(self.term, Some(candidate));
            self.postpone_election();
        }
        granted
    }
}

impl Node {
    pub fn run_election_timer(&self) {
        loop {
            let mut state = self.lock();
            if state.role == Role::Leader {
                state.postpone_election();
            } else if clock::for_elections() >= state.election_deadline {
                self.campaign(&mut state);
            }
            let remaining = state
                .election_deadline
                .saturating_sub(clock::for_elections());
            state.audit.timer_sleeps(remaining);
            drop(state);
            thread::sleep(remaining);
        }
    }

    fn campaign(&self, state: &mut State) {
        println!("candidate in term {}", state.term + 1);
        state.save_vote(state.term + 1, Some(self.id));
        (state.role, state.leader) = (Role::Candidate, None);
        state.members.fill(Progress {
            previous: state.log.last().index,
            ..Progress::default()
        });
        state.postpone_election();
        self.count_vote(state, self.id, true);
        self.send_due.notify_all();
    }

    pub fn count_vote(&self, state: &mut State, voter: usize, granted: bool) {
        state.members[voter].vote = Some(granted);
        if state.role == Role::Candidate && state.quorum(|member| member.vote == Some(true)) {
            let elected = state.quorum(|member| member.vote == Some(true) && !member.vote_is_late);
            Bug::LateVoteCounted.triggered_if(!elected);
            println!("leader in term {}", state.term);
            (state.role, state.leader) = (Role::Leader, Some(self.id));
            self.append_command(state, "");
        }
    }
}
