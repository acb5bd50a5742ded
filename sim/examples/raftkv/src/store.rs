//! Storage: the log and the snapshot are files, and the state machine is in memory.

use crate::types::{Put, TypeConfig};
use openraft::{
    BasicNode, Entry, EntryPayload, LogId, LogState, OptionalSend, RaftLogReader,
    RaftSnapshotBuilder, RaftTypeConfig, Snapshot, SnapshotMeta, StorageError, StorageIOError,
    StoredMembership, Vote,
    storage::{LogFlushed, RaftLogStorage, RaftStateMachine},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_host::bug;
use squall_host::fs::{self, File};
use std::{
    collections::BTreeMap,
    fmt::Debug,
    io::{self, Cursor, Write},
    ops::RangeBounds,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard},
};

type StorageResult<T> = Result<T, StorageError<u64>>;

fn storage_error(e: io::Error) -> StorageError<u64> {
    StorageIOError::write(&e).into()
}

/// Replaces a file atomically and durably.
fn replace_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = File::create(&new)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(path.parent().expect("a file has a parent directory"))?.sync_all()
}

/// Reads a whole file, or returns `None` if it does not exist.
fn read_if_exists(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some),
    }
}

/// Reads a log's records, one per line. Reading stops at a line that a power loss left incomplete.
/// The record on such a line was never acknowledged.
fn read_records<T: DeserializeOwned>(path: &Path) -> io::Result<Vec<T>> {
    let text = read_if_exists(path)?.unwrap_or_default();
    let complete_lines = text
        .split_inclusive(|byte| *byte == b'\n')
        .filter(|line| line.ends_with(b"\n"));
    Ok(complete_lines
        .map_while(|line| serde_json::from_slice(line).ok())
        .collect())
}

#[derive(Clone, Serialize, Deserialize)]
enum Record {
    Vote(Vote<u64>),
    Entry(Entry<TypeConfig>),
    /// Removes the entries at and after this index.
    Truncate(u64),
    /// Removes the entries up to and including this one, which the snapshot covers.
    Purge(LogId<u64>),
    Committed(Option<LogId<u64>>),
}

/// The log of a node.
#[derive(Clone)]
pub struct Log(Arc<Mutex<LogInner>>);

struct LogInner {
    file: File,
    vote: Option<Vote<u64>>,
    purged: Option<LogId<u64>>,
    committed: Option<LogId<u64>>,
    entries: BTreeMap<u64, Entry<TypeConfig>>,
}

impl LogInner {
    fn apply(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Entry(entry) => _ = self.entries.insert(entry.log_id.index, entry),
            Record::Truncate(from) => _ = self.entries.split_off(&from),
            Record::Purge(upto) => {
                self.entries = self.entries.split_off(&(upto.index + 1));
                self.purged = Some(upto);
            }
            Record::Committed(upto) => self.committed = upto,
        }
    }

    fn write(&mut self, records: Vec<Record>) -> io::Result<()> {
        let mut lines = Vec::new();
        for record in records {
            serde_json::to_writer(&mut lines, &record)?;
            lines.push(b'\n');
            self.apply(record);
        }
        self.file.write_all(&lines)?;
        if bug!(
            "no-fsync",
            "log records are acknowledged before they are durable"
        ) {
            return Ok(());
        }
        self.file.sync_all()
    }
}

impl Log {
    /// Opens the log in `dir`. Creates the directory and the log file if they do not exist.
    pub fn open(dir: &Path) -> io::Result<Log> {
        fs::create_dir_all(dir)?;
        // A new directory survives a power loss only once its parent is synced. An earlier start
        // may have died before doing that.
        for parent in dir.ancestors().skip(1) {
            File::open(Path::new(".").join(parent))?.sync_all()?;
        }
        let path = dir.join("log");
        let file = File::create(dir.join("log.new"))?;
        let mut inner = LogInner {
            file,
            vote: None,
            purged: None,
            committed: None,
            entries: BTreeMap::new(),
        };
        read_records(&path)?
            .into_iter()
            .for_each(|record| inner.apply(record));
        // Rewrite the live records to a new file, which drops any torn tail.
        let live = inner
            .vote
            .map(Record::Vote)
            .into_iter()
            .chain(inner.purged.map(Record::Purge))
            .chain([Record::Committed(inner.committed)]);
        let live: Vec<Record> = live
            .chain(inner.entries.values().cloned().map(Record::Entry))
            .collect();
        inner.write(live)?;
        fs::rename(dir.join("log.new"), &path)?;
        File::open(dir)?.sync_all()?;
        Ok(Log(Arc::new(Mutex::new(inner))))
    }

    fn lock(&self) -> MutexGuard<'_, LogInner> {
        self.0.lock().expect("the mutex is not poisoned")
    }
}

impl RaftLogReader<TypeConfig> for Log {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> StorageResult<Vec<Entry<TypeConfig>>> {
        Ok(self
            .lock()
            .entries
            .range(range)
            .map(|(_, entry)| entry.clone())
            .collect())
    }
}

impl RaftLogStorage<TypeConfig> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> StorageResult<LogState<TypeConfig>> {
        let inner = self.lock();
        let last = inner
            .entries
            .values()
            .next_back()
            .map(|entry| entry.log_id)
            .or(inner.purged);
        Ok(LogState {
            last_purged_log_id: inner.purged,
            last_log_id: last,
        })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> StorageResult<()> {
        if bug!(
            "forgotten-vote",
            "votes are not persisted, so a node can vote twice after a restart"
        ) {
            self.lock().vote = Some(*vote);
            return Ok(());
        }
        self.lock()
            .write(vec![Record::Vote(*vote)])
            .map_err(storage_error)
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote<u64>>> {
        Ok(self.lock().vote)
    }

    /// Persists the commit index. Without that index, a leader that restarts would resume as leader
    /// with only the state in its snapshot, and would serve stale reads.
    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> StorageResult<()> {
        self.lock()
            .write(vec![Record::Committed(committed)])
            .map_err(storage_error)
    }

    async fn read_committed(&mut self) -> StorageResult<Option<LogId<u64>>> {
        Ok(self.lock().committed)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<TypeConfig>) -> StorageResult<()>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let written = self
            .lock()
            .write(entries.into_iter().map(Record::Entry).collect());
        callback.log_io_completed(written);
        Ok(())
    }

    async fn truncate(&mut self, log_id: LogId<u64>) -> StorageResult<()> {
        self.lock()
            .write(vec![Record::Truncate(log_id.index)])
            .map_err(storage_error)
    }

    async fn purge(&mut self, log_id: LogId<u64>) -> StorageResult<()> {
        self.lock()
            .write(vec![Record::Purge(log_id)])
            .map_err(storage_error)
    }
}

/// The contents of the state machine.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct State {
    applied: Option<LogId<u64>>,
    membership: StoredMembership<u64, BasicNode>,
    /// The value of each key.
    pub values: BTreeMap<String, u64>,
}

impl State {
    /// Returns the index of the last applied entry.
    pub fn applied(&self) -> u64 {
        self.applied.map_or(0, |log_id| log_id.index)
    }

    fn meta(&self) -> SnapshotMeta<u64, BasicNode> {
        let snapshot_id = self
            .applied
            .map_or("none".to_string(), |log_id| log_id.to_string());
        SnapshotMeta {
            last_log_id: self.applied,
            last_membership: self.membership.clone(),
            snapshot_id,
        }
    }
}

/// The in-memory state, and the path of its snapshot.
#[derive(Clone)]
pub struct StateMachine {
    path: PathBuf,
    state: Arc<Mutex<State>>,
}

impl StateMachine {
    /// Loads the snapshot in `dir`, or starts empty if there is none.
    pub fn open(dir: &Path) -> io::Result<StateMachine> {
        let path = dir.join("snapshot");
        let state = read_if_exists(&path)?.map_or_else(
            || Ok(State::default()),
            |bytes| serde_json::from_slice(&bytes),
        )?;
        Ok(StateMachine {
            path,
            state: Arc::new(Mutex::new(state)),
        })
    }

    /// Locks and returns the current state.
    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("the mutex is not poisoned")
    }

    fn snapshot_of(&self, state: &State) -> StorageResult<Snapshot<TypeConfig>> {
        let bytes = serde_json::to_vec(state).map_err(|e| storage_error(e.into()))?;
        Ok(Snapshot {
            meta: state.meta(),
            snapshot: Box::new(Cursor::new(bytes)),
        })
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<TypeConfig>> {
        // Hold the lock while writing, or this could overwrite a newer snapshot that is installed
        // meanwhile.
        let state = self.state();
        let snapshot = self.snapshot_of(&state)?;
        replace_file(&self.path, snapshot.snapshot.get_ref()).map_err(storage_error)?;
        Ok(snapshot)
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotBuilder = StateMachine;

    async fn applied_state(
        &mut self,
    ) -> StorageResult<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>)> {
        let state = self.state();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> StorageResult<Vec<()>>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut state = self.state();
        let mut results = Vec::new();
        for entry in entries {
            state.applied = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(Put { key, value }) => _ = state.values.insert(key, value),
                EntryPayload::Membership(membership) => {
                    state.membership = StoredMembership::new(Some(entry.log_id), membership)
                }
            }
            results.push(());
        }
        Ok(results)
    }

    async fn get_snapshot_builder(&mut self) -> StateMachine {
        self.clone()
    }

    async fn begin_receiving_snapshot(
        &mut self,
    ) -> StorageResult<Box<<TypeConfig as RaftTypeConfig>::SnapshotData>> {
        Ok(Box::new(Cursor::new(Vec::new())))
    }

    async fn install_snapshot(
        &mut self,
        _meta: &SnapshotMeta<u64, BasicNode>,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> StorageResult<()> {
        let bytes = snapshot.into_inner();
        let mut state = self.state();
        let installed = serde_json::from_slice(&bytes).map_err(|e| storage_error(e.into()))?;
        replace_file(&self.path, &bytes).map_err(storage_error)?;
        *state = installed;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<TypeConfig>>> {
        let Some(bytes) = read_if_exists(&self.path).map_err(storage_error)? else {
            return Ok(None);
        };
        let state = serde_json::from_slice(&bytes).map_err(|e| storage_error(e.into()))?;
        self.snapshot_of(&state).map(Some)
    }
}
