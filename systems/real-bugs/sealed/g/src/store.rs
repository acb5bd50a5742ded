//! The ballots and the log, in memory and in one journal. Each call of the library is one atomic record.

use crate::journal::Journal;
use crate::service::Command;
use omnipaxos::ballot_leader_election::Ballot;
#[cfg(not(feature = "old"))]
use omnipaxos::storage::StorageOp;
use omnipaxos::storage::{NoSnapshot, StopSign, Storage, StorageResult};
use serde::{Deserialize, Serialize};

#[cfg(feature = "old")]
pub type Index = u64;
#[cfg(not(feature = "old"))]
pub type Index = usize;

/// What an append returns. Old releases expect the length of the log.
#[cfg(feature = "old")]
type Appended = u64;
#[cfg(not(feature = "old"))]
type Appended = ();

const UNSUPPORTED: &str = "this server neither compacts its log nor changes its members";

#[derive(Clone, Serialize, Deserialize)]
enum Change {
    Promise(Ballot),
    AcceptedRound(Ballot),
    Decided(Index),
    Append(Index, Vec<Command>),
}

#[derive(Default)]
struct State {
    promise: Option<Ballot>,
    accepted_round: Option<Ballot>,
    /// The round in which the log was last written.
    log_round: Option<Ballot>,
    decided: Index,
    log: Vec<Command>,
}

impl State {
    fn change(&mut self, change: Change) {
        match change {
            Change::Promise(ballot) => self.promise = Some(ballot),
            Change::AcceptedRound(ballot) => self.accepted_round = Some(ballot),
            Change::Decided(index) => self.decided = index,
            Change::Append(from, entries) => {
                self.log_round = self.accepted_round;
                self.log.truncate(from as usize);
                self.log.extend(entries);
            }
        }
    }
}

pub struct Store {
    state: State,
    journal: Journal,
}

impl Store {
    pub fn open() -> Self {
        let changes = Journal::read::<Vec<Change>>().concat();
        let journal = Journal::replace(&changes);
        let mut state = State::default();
        changes.into_iter().for_each(|it| state.change(it));
        let (length, decided) = (state.log.len(), state.decided);
        log!("recovered {length} entries, with the decided index {decided}");
        if state.log_round != state.accepted_round {
            log!("the log is older than the accepted round");
        }
        Self { state, journal }
    }

    fn write(&mut self, changes: Vec<Change>) -> StorageResult<()> {
        self.journal.append(&changes);
        // A decided index can be learned again.
        if !matches!(changes[..], [Change::Decided(_)]) {
            self.journal.sync();
        }
        changes.into_iter().for_each(|it| self.state.change(it));
        Ok(())
    }
}

impl Storage<Command> for Store {
    #[cfg(not(feature = "old"))]
    fn write_atomically(&mut self, operations: Vec<StorageOp<Command>>) -> StorageResult<()> {
        let changes = operations.into_iter().map(|operation| match operation {
            StorageOp::SetPromise(ballot) => Ok(Change::Promise(ballot)),
            StorageOp::SetAcceptedRound(ballot) => Ok(Change::AcceptedRound(ballot)),
            StorageOp::SetDecidedIndex(index) => Ok(Change::Decided(index)),
            StorageOp::AppendOnPrefix(from, entries) => Ok(Change::Append(from, entries)),
            StorageOp::AppendEntries(entries) => Ok(Change::Append(Index::MAX, entries)),
            StorageOp::AppendEntry(entry) => Ok(Change::Append(Index::MAX, vec![entry])),
            _ => Err(UNSUPPORTED),
        });
        self.write(changes.collect::<Result<_, _>>()?)
    }

    fn append_entry(&mut self, entry: Command) -> StorageResult<Appended> {
        self.append_entries(vec![entry])
    }

    fn append_entries(&mut self, entries: Vec<Command>) -> StorageResult<Appended> {
        self.append_on_prefix(self.get_log_len()?, entries)
    }

    fn append_on_prefix(&mut self, from: Index, entries: Vec<Command>) -> StorageResult<Appended> {
        let is_new_round = self.state.log_round != self.state.accepted_round;
        if is_new_round || from < self.get_log_len()? || !entries.is_empty() {
            self.write(vec![Change::Append(from, entries)])?;
        }
        #[cfg(feature = "old")]
        return self.get_log_len();
        #[cfg(not(feature = "old"))]
        Ok(())
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(vec![Change::Promise(ballot)])
    }

    fn set_decided_idx(&mut self, index: Index) -> StorageResult<()> {
        self.write(vec![Change::Decided(index)])
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(vec![Change::AcceptedRound(ballot)])
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.state.promise)
    }

    fn get_decided_idx(&self) -> StorageResult<Index> {
        Ok(self.state.decided)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.state.accepted_round)
    }

    fn get_entries(&self, from: Index, to: Index) -> StorageResult<Vec<Command>> {
        let entries = self.state.log.get(from as usize..to as usize);
        Ok(entries.unwrap_or_default().to_vec())
    }

    fn get_log_len(&self) -> StorageResult<Index> {
        Ok(self.state.log.len() as Index)
    }

    fn get_suffix(&self, from: Index) -> StorageResult<Vec<Command>> {
        self.get_entries(from, self.get_log_len()?)
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }

    fn get_compacted_idx(&self) -> StorageResult<Index> {
        Ok(0)
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }

    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }

    fn trim(&mut self, _: Index) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }

    fn set_compacted_idx(&mut self, _: Index) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }

    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> StorageResult<()> {
        Err(UNSUPPORTED.into())
    }
}
