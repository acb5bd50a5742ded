//! The state that a node's threads share, and its recovery from disk.

use crate::{
    audit::{Audit, Note},
    bug::Bug,
    disk,
    log::Log,
    message::{Position, numbers},
    rpc::Pool,
    store::Store,
};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Condvar, Mutex, MutexGuard,
        mpsc::{self, Sender},
    },
    time::Duration,
};

#[derive(Clone, Copy, Default, PartialEq)]
pub enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// A candidate's or leader's view of a member in the current term.
#[derive(Clone, Default)]
pub struct Progress {
    pub vote: Option<bool>,
    /// The index after which the next request starts.
    pub previous: u64,
    pub matched: u64,
    /// The latest read round in which the member confirmed the leader.
    pub round: u64,
    /// For the audit: whether `vote` is from an earlier term.
    pub vote_is_late: bool,
    /// For the audit: when the last request that the member answered was sent.
    pub confirmed: Duration,
}

#[derive(Default)]
pub struct State {
    pub term: u64,
    pub voted_for: Option<usize>,
    pub role: Role,
    pub leader: Option<usize>,
    pub election_deadline: Duration,
    pub log: Log,
    /// The last committed entry. `store` reflects exactly the entries up to it.
    pub commit: Position,
    pub store: Store,
    pub snapshot_index: u64,
    pub members: Vec<Progress>,
    pub round: u64,
    /// The term of each pending proposal and the channel for its status, by index.
    pub proposals: BTreeMap<u64, (u64, Sender<u16>)>,
    pub audit: Audit,
}

pub struct Node {
    pub id: usize,
    pub pools: Vec<Pool>,
    state: Mutex<State>,
    /// The index in the snapshot file. Never lock `state` while holding this.
    pub saved_snapshot: Mutex<u64>,
    pub send_due: Condvar,
    pub sync_due: Condvar,
    pub snapshot_due: Condvar,
    pub round_confirmed: Condvar,
    pub notes: Sender<Note>,
}

impl Node {
    pub fn recover(id: usize, addresses: &[SocketAddr]) -> Self {
        let mut state = State::default();
        if let Some(record) = disk::read("vote").first() {
            let ([term], vote) = numbers(record).expect("a term");
            (state.term, state.voted_for) = (term, vote.parse().ok());
            state.audit.recovered_term = term;
            Bug::FollowerSkipsSync.reached_if(true);
        }
        if let Some(record) = disk::read("snapshot").first() {
            let ([index, term], image) = numbers(record).expect("a snapshot");
            state.restore(Position { term, index }, image);
        }
        state.log = Log::recover(state.commit, |entry| {
            _ = state.store.repeats(&entry.command)
        });
        let (notes, inbox) = mpsc::channel();
        state.audit.inbox = Some(inbox);
        state.members = vec![Progress::default(); addresses.len()];
        state.postpone_election();
        Self {
            id,
            pools: addresses.iter().copied().map(Pool::new).collect(),
            saved_snapshot: Mutex::new(state.snapshot_index),
            state: Mutex::new(state),
            send_due: Condvar::new(),
            sync_due: Condvar::new(),
            snapshot_due: Condvar::new(),
            round_confirmed: Condvar::new(),
            notes,
        }
    }

    pub fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

impl State {
    pub fn restore(&mut self, last: Position, image: &str) {
        Bug::SnapshotOmitsSessions.reached_if(true);
        self.store = Store::decode(image);
        self.commit = last;
        self.snapshot_index = last.index;
        self.proposals.clear();
    }

    pub fn save_vote(&mut self, term: u64, vote: Option<usize>) {
        (self.term, self.voted_for) = (term, vote);
        let record = match vote {
            Some(candidate) if !Bug::VoteNotSaved.on() => format!("{term} {candidate}"),
            _ => term.to_string(),
        };
        disk::replace("vote", &disk::frame(&record));
    }

    pub fn leads(&self, term: u64) -> bool {
        self.role == Role::Leader && self.term == term
    }

    /// Returns the highest value that a majority has reached.
    pub fn quorum<T: Ord + Copy>(&self, value: fn(&Progress) -> T) -> T {
        let mut values: Vec<_> = self.members.iter().map(value).collect();
        values.sort_unstable();
        values[(values.len() - 1) / 2]
    }
}
