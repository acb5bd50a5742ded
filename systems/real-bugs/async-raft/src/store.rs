//! The log, the vote, the state machine and the snapshot. Every change is atomic, and durable when its method returns.

use crate::{fatal, journal::Journal};
use anyhow::{Context, Result};
use async_raft::{
    AppData, AppDataResponse, NodeId, RaftStorage,
    raft::{Entry, EntryPayload, MembershipConfig},
    storage::{CurrentSnapshotData, HardState, InitialState},
};
use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    io::Cursor,
    sync::{Mutex, MutexGuard},
    time::Duration,
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Command {
    pub key: String,
    pub value: String,
    /// Adds the value to a set, instead of replacing a register.
    pub append: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Done;

impl AppData for Command {}
impl AppDataResponse for Done {}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Machine {
    applied: u64,
    data: BTreeMap<String, String>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Snapshot {
    term: u64,
    membership: MembershipConfig,
    machine: Machine,
}

type Bytes = Cursor<Vec<u8>>;

impl Snapshot {
    fn export(&self) -> Result<CurrentSnapshotData<Bytes>> {
        Ok(CurrentSnapshotData {
            term: self.term,
            index: self.machine.applied,
            membership: self.membership.clone(),
            snapshot: Box::new(Cursor::new(serde_json::to_vec(self)?)),
        })
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct State {
    vote: Option<HardState>,
    log: BTreeMap<u64, Entry<Command>>,
    machine: Machine,
    snapshot: Option<Snapshot>,
}

#[derive(Serialize, Deserialize)]
enum Record {
    Reset(Box<State>),
    Vote(HardState),
    Append(Vec<Entry<Command>>),
    Delete(u64, u64),
    Apply(Vec<(u64, Command)>),
}

impl State {
    fn change(&mut self, record: Record) {
        match record {
            Record::Reset(state) => *self = *state,
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Append(entries) => self
                .log
                .extend(entries.into_iter().map(|it| (it.index, it))),
            Record::Delete(start, stop) => self.log.retain(|it, _| !(start..stop).contains(it)),
            Record::Apply(commands) => {
                for (index, command) in commands {
                    self.machine.applied = index;
                    let value = self.machine.data.entry(command.key).or_default();
                    if command.append {
                        *value += &format!("{} ", command.value);
                    } else {
                        *value = command.value;
                    }
                }
            }
        }
    }

    /// Returns the latest membership up to an index.
    fn membership(&self, id: NodeId, index: u64) -> MembershipConfig {
        let mut entries = self.log.range(..=index).rev();
        let found = entries.find_map(|(_, entry)| match &entry.payload {
            EntryPayload::ConfigChange(change) => Some(change.membership.clone()),
            EntryPayload::SnapshotPointer(pointer) => Some(pointer.membership.clone()),
            _ => None,
        });
        found.unwrap_or_else(|| MembershipConfig::new_initial(id))
    }

    /// Returns the term and the index of the last entry.
    fn end(&self) -> (u64, u64) {
        let last = self.log.values().next_back();
        last.map_or((0, 0), |entry| (entry.term, entry.index))
    }

    /// Replaces the entries that a snapshot covers by a pointer to it.
    fn compact(&mut self, snapshot: Snapshot) {
        let (index, membership) = (snapshot.machine.applied, snapshot.membership.clone());
        let pointer = Entry::new_snapshot_pointer(index, snapshot.term, String::new(), membership);
        self.log = self.log.split_off(&index);
        self.log.insert(index, pointer);
        self.snapshot = Some(snapshot);
    }
}

pub struct Store {
    id: NodeId,
    state: Mutex<State>,
    journal: Mutex<Journal>,
}

impl Store {
    pub fn open(id: NodeId) -> Result<Self> {
        let mut state = State::default();
        for record in Journal::read()? {
            state.change(record);
        }
        // A new file has no torn record, and no page whose sync has failed.
        let journal = Journal::replace(&Record::Reset(Box::new(state.clone())))?;
        Ok(Self {
            id,
            state: state.into(),
            journal: journal.into(),
        })
    }

    pub fn get(&self, key: &str) -> String {
        let state = self.state();
        state.machine.data.get(key).cloned().unwrap_or_default()
    }

    /// Returns the term and the index of the last entry.
    pub fn end(&self) -> (u64, u64) {
        self.state().end()
    }

    /// Applies whatever the library passes, and only warns if that is not the next command.
    fn apply(&self, role: &str, entries: &[(&u64, &Command)]) {
        let state = self.state();
        let mut applied = state.machine.applied;
        for &(&index, _) in entries {
            let mut between = state.log.range((applied + 1).min(index)..index);
            if index <= applied {
                println!("warning: the {role} applies entry {index} after {applied}");
            } else if between.any(|(_, it)| matches!(it.payload, EntryPayload::Normal(_))) {
                println!("warning: the {role} skips commands between {applied} and {index}");
            }
            applied = index;
        }
        drop(state);
        let commands = entries.iter().map(|(index, it)| (**index, (*it).clone()));
        self.commit(Record::Apply(commands.collect()));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Exits after a disk error.
    fn commit(&self, record: Record) {
        let mut journal = self.journal.lock().unwrap();
        let result = match record {
            Record::Reset(_) => Journal::replace(&record).map(|new| *journal = new),
            _ => journal.append(&record),
        };
        result.unwrap_or_else(|error| fatal(error));
        self.state().change(record);
    }
}

#[async_trait]
impl RaftStorage<Command, Done> for Store {
    type Snapshot = Bytes;
    type ShutdownError = std::io::Error;

    async fn get_membership_config(&self) -> Result<MembershipConfig> {
        Ok(self.state().membership(self.id, u64::MAX))
    }

    async fn get_initial_state(&self) -> Result<InitialState> {
        let state = self.state();
        let Some(hard_state) = state.vote.clone() else {
            return Ok(InitialState::new_initial(self.id));
        };
        let (last_log_term, last_log_index) = state.end();
        Ok(InitialState {
            last_log_index,
            last_log_term,
            last_applied_log: state.machine.applied,
            hard_state,
            membership: state.membership(self.id, u64::MAX),
        })
    }

    async fn save_hard_state(&self, vote: &HardState) -> Result<()> {
        self.commit(Record::Vote(vote.clone()));
        Ok(())
    }

    async fn get_log_entries(&self, start: u64, stop: u64) -> Result<Vec<Entry<Command>>> {
        let state = self.state();
        let entries = state.log.range(start..stop.max(start));
        Ok(entries.map(|(_, entry)| entry.clone()).collect())
    }

    async fn delete_logs_from(&self, start: u64, stop: Option<u64>) -> Result<()> {
        let (term, index) = self.state().end();
        println!("truncating the log from index {start}; it ends at {term}/{index}");
        self.commit(Record::Delete(start, stop.unwrap_or(u64::MAX)));
        Ok(())
    }

    async fn append_entry_to_log(&self, entry: &Entry<Command>) -> Result<()> {
        self.replicate_to_log(std::slice::from_ref(entry)).await
    }

    async fn replicate_to_log(&self, entries: &[Entry<Command>]) -> Result<()> {
        self.commit(Record::Append(entries.to_vec()));
        Ok(())
    }

    async fn apply_entry_to_state_machine(&self, index: &u64, command: &Command) -> Result<Done> {
        self.apply("leader", &[(index, command)]);
        Ok(Done)
    }

    async fn replicate_to_state_machine(&self, entries: &[(&u64, &Command)]) -> Result<()> {
        self.apply("follower", entries);
        Ok(())
    }

    async fn do_log_compaction(&self) -> Result<CurrentSnapshotData<Bytes>> {
        let mut state = self.state().clone();
        let index = state.machine.applied;
        let snapshot = Snapshot {
            term: state.log.get(&index).context("no applied entry")?.term,
            membership: state.membership(self.id, index),
            machine: state.machine.clone(),
        };
        let exported = snapshot.export();
        state.compact(snapshot);
        self.commit(Record::Reset(Box::new(state)));
        println!("built a snapshot at index {index}");
        exported
    }

    async fn create_snapshot(&self) -> Result<(String, Box<Bytes>)> {
        Ok(Default::default())
    }

    async fn finalize_snapshot_installation(
        &self,
        index: u64,
        _term: u64,
        delete_through: Option<u64>,
        _id: String,
        bytes: Box<Bytes>,
    ) -> Result<()> {
        let length = bytes.get_ref().len();
        let snapshot: Snapshot = serde_json::from_slice(bytes.get_ref())
            .unwrap_or_else(|error| fatal(format!("bad snapshot of {length} bytes: {error}")));
        let mut state = self.state().clone();
        if delete_through.is_none() {
            state.log.clear();
        }
        state.machine = snapshot.machine.clone();
        state.compact(snapshot);
        self.commit(Record::Reset(Box::new(state)));
        println!("installed a snapshot at index {index}");
        Ok(())
    }

    async fn get_current_snapshot(&self) -> Result<Option<CurrentSnapshotData<Bytes>>> {
        // The library can call this in a loop that never waits.
        tokio::time::sleep(Duration::from_millis(20)).await;
        let state = self.state();
        if let Some(snapshot) = &state.snapshot {
            println!("reading the snapshot at index {}", snapshot.machine.applied);
        }
        state.snapshot.as_ref().map(Snapshot::export).transpose()
    }
}
