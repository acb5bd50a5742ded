//! The vote, the log and the snapshot, in memory and in one journal.

use crate::journal::Journal;
use crate::service::Machine;
use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{Error, GetEntriesContext, RaftState, Ready, Result, Storage, StorageError};
use serde::{Deserialize, Serialize};

/// The number of entries that stay in the log before a snapshot, for slow followers.
const KEPT_ENTRIES: u64 = 50;

/// An index, its term, and an entry or a snapshot as JSON.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Item {
    index: u64,
    term: u64,
    data: String,
}

impl Item {
    fn new(index: u64, term: u64, data: &[u8]) -> Self {
        let data = String::from_utf8(data.into()).unwrap();
        Self { index, term, data }
    }
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct Hard {
    term: u64,
    vote: u64,
    commit: u64,
}

#[derive(Serialize, Deserialize)]
struct State {
    hard: Hard,
    snapshot: Item,
    /// The first item only provides the index and the term that precede the log.
    log: Vec<Item>,
}

#[derive(Serialize, Deserialize)]
enum Record<S> {
    All(S),
    Change(Hard, Vec<Item>),
}

impl State {
    fn change(&mut self, hard: Hard, entries: Vec<Item>) {
        self.hard = hard;
        if let Some(first) = entries.first() {
            self.log.truncate(self.position(first.index));
        }
        self.log.extend(entries);
    }

    fn position(&self, index: u64) -> usize {
        (index - self.log[0].index) as usize
    }
}

pub struct Store {
    state: State,
    journal: Journal,
    members: ConfState,
}

impl Store {
    pub fn open(nodes: u64) -> Self {
        let mut state = State {
            hard: Hard::default(),
            snapshot: Item::new(0, 0, b"{}"),
            log: vec![Item::default()],
        };
        for record in Journal::read() {
            match record {
                Record::All(all) => state = all,
                Record::Change(hard, entries) => state.change(hard, entries),
            }
        }
        Self {
            journal: Journal::replace(&Record::All(&state)),
            state,
            members: ConfState::from((1..=nodes, [])),
        }
    }

    pub fn snapshot_index(&self) -> u64 {
        self.state.snapshot.index
    }

    /// Returns the index and the content of the snapshot.
    pub fn machine(&self) -> (u64, Machine) {
        let Item { index, data, .. } = &self.state.snapshot;
        (*index, serde_json::from_str(data).unwrap())
    }

    /// Atomically stores the snapshot, the entries and the hard state of `ready`.
    pub fn save(&mut self, ready: &Ready) {
        let hard = ready.hs().map_or(self.state.hard, |it| Hard {
            term: it.term,
            vote: it.vote,
            commit: it.commit,
        });
        let entries = ready.entries().iter();
        let entries: Vec<_> = entries
            .map(|it| Item::new(it.index, it.term, &it.data))
            .collect();
        if !ready.snapshot().is_empty() {
            let at = ready.snapshot().get_metadata();
            self.state.snapshot = Item::new(at.index, at.term, &ready.snapshot().data);
            self.state.log = vec![Item::new(at.index, at.term, b"")];
            self.state.change(hard, entries);
            self.journal = Journal::replace(&Record::All(&self.state));
            return;
        }
        // A new commit index alone need not be durable.
        if ready.must_sync() {
            let record = Record::<State>::Change(hard, entries.clone());
            self.journal.append(&record);
            self.journal.sync();
        }
        self.state.change(hard, entries);
    }

    pub fn set_commit(&mut self, commit: u64) {
        self.state.hard.commit = commit;
    }

    pub fn compact(&mut self, index: u64, machine: &Machine) {
        let data = serde_json::to_vec(machine).unwrap();
        self.state.snapshot = Item::new(index, self.term(index).unwrap(), &data);
        let start = self.state.position(index - KEPT_ENTRIES);
        self.state.log.drain(..start);
        self.journal = Journal::replace(&Record::All(&self.state));
    }
}

impl Storage for Store {
    fn initial_state(&self) -> Result<RaftState> {
        let Hard { term, vote, commit } = self.state.hard;
        let hard = HardState {
            term,
            vote,
            commit,
            ..HardState::default()
        };
        Ok(RaftState::new(hard, self.members.clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low < self.first_index()? {
            return Err(Error::Store(StorageError::Compacted));
        }
        let items = self.state.log[self.state.position(low)..self.state.position(high)].iter();
        let entries = items.map(|it| Entry {
            index: it.index,
            term: it.term,
            data: it.data.clone().into(),
            ..Entry::default()
        });
        let mut entries = entries.collect();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> Result<u64> {
        if index < self.state.log[0].index {
            return Err(Error::Store(StorageError::Compacted));
        }
        let item = self.state.log.get(self.state.position(index));
        Ok(item.ok_or(StorageError::Unavailable)?.term)
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.state.log[0].index + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.state.log[0].index + self.state.log.len() as u64 - 1)
    }

    fn snapshot(&self, request_index: u64, _: u64) -> Result<Snapshot> {
        let Item { index, term, data } = self.state.snapshot.clone();
        if index < request_index {
            return Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable));
        }
        let mut snapshot = Snapshot {
            data: data.into(),
            ..Snapshot::default()
        };
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (index, term);
        metadata.set_conf_state(self.members.clone());
        Ok(snapshot)
    }
}
