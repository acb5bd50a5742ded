//! The Raft log and the vote. They are held in memory, and one thread appends every change to a file.

use crate::{Types, disk};
use openraft::{
    LogState, RaftLogReader,
    alias::{EntryOf, LogIdOf, VoteOf},
    storage::{IOFlushed, RaftLogStorage},
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Write},
    ops::RangeBounds,
    sync::{Arc, Mutex, mpsc},
};
use tokio::sync::oneshot;

const FILE: &str = "log";

#[derive(Serialize, Deserialize)]
enum Record {
    Vote(VoteOf<Types>),
    Entry(EntryOf<Types>),
    TruncateFrom(u64),
    Purge(LogIdOf<Types>),
}

impl Record {
    /// Appends a line with a checksum.
    fn encode(&self, bytes: &mut Vec<u8>) {
        let json = serde_json::to_string(self).expect("records are valid JSON");
        bytes.extend(format!("{:08x}{json}\n", crc32fast::hash(json.as_bytes())).bytes());
    }

    fn decode(line: &[u8]) -> Option<Self> {
        let (checksum, json) = line.split_at_checked(8)?;
        (checksum == format!("{:08x}", crc32fast::hash(json)).as_bytes())
            .then(|| serde_json::from_slice(json).ok())?
    }
}

#[derive(Default)]
struct State {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

impl State {
    fn apply(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Entry(entry) => drop(self.entries.insert(entry.log_id.index, entry)),
            Record::TruncateFrom(index) => drop(self.entries.split_off(&index)),
            Record::Purge(id) => {
                self.entries = self.entries.split_off(&(id.index + 1));
                self.purged = Some(id);
            }
        }
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let header = [self.vote.map(Record::Vote), self.purged.map(Record::Purge)]
            .into_iter()
            .flatten();
        for record in header.chain(self.entries.values().cloned().map(Record::Entry)) {
            record.encode(&mut bytes);
        }
        bytes
    }
}

struct Job {
    bytes: Vec<u8>,
    /// Whether `bytes` are the whole file.
    replaces: bool,
    synced: Box<dyn FnOnce() + Send>,
}

/// Writes the jobs in order, with one sync for all that are waiting.
fn write_jobs(mut file: File, jobs: &mpsc::Receiver<Job>) -> io::Result<()> {
    while let Ok(first) = jobs.recv() {
        let batch: Vec<Job> = [first].into_iter().chain(jobs.try_iter()).collect();
        for job in &batch {
            if job.replaces {
                file = disk::replace(FILE, &job.bytes)?;
            } else {
                file.write_all(&job.bytes)?;
            }
        }
        file.sync_data()?;
        batch.into_iter().for_each(|job| (job.synced)());
    }
    Ok(())
}

#[derive(Clone)]
pub struct Log {
    state: Arc<Mutex<State>>,
    jobs: mpsc::Sender<Job>,
}

impl Log {
    /// Reads the records before the first torn one, and writes them to a new file, since they may not be synced.
    pub fn open() -> io::Result<Self> {
        let mut state = State::default();
        disk::read(FILE)?
            .split(|byte| *byte == b'\n')
            .map_while(Record::decode)
            .for_each(|record| state.apply(record));
        let file = disk::replace(FILE, &state.encode())?;
        let (jobs, receiver) = mpsc::channel();
        std::thread::spawn(move || {
            if let Err(error) = write_jobs(file, &receiver) {
                eprintln!("Error: cannot write the log: {error}");
                std::process::exit(1);
            }
        });
        Ok(Self {
            state: Arc::new(Mutex::new(state)),
            jobs,
        })
    }

    fn submit(
        &self,
        records: impl Iterator<Item = Record>,
        synced: impl FnOnce() + Send + 'static,
    ) -> io::Result<()> {
        let mut state = self.state.lock().unwrap();
        let (mut bytes, mut replaces) = (Vec::new(), false);
        for record in records {
            replaces |= matches!(record, Record::Purge(_));
            record.encode(&mut bytes);
            state.apply(record);
        }
        let bytes = if replaces { state.encode() } else { bytes };
        self.jobs
            .send(Job {
                bytes,
                replaces,
                synced: Box::new(synced),
            })
            .map_err(|_| io::Error::other("no log thread"))
    }

    async fn write(&self, record: Record) -> io::Result<()> {
        let (sender, synced) = oneshot::channel();
        self.submit([record].into_iter(), move || _ = sender.send(()))?;
        synced.await.map_err(io::Error::other)
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64>>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self
            .state
            .lock()
            .unwrap()
            .entries
            .range(range)
            .map(|(_, entry)| entry.clone())
            .collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.state.lock().unwrap().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let state = self.state.lock().unwrap();
        let last = state.entries.values().next_back().map(|entry| entry.log_id);
        Ok(LogState {
            last_purged_log_id: state.purged,
            last_log_id: last.or(state.purged),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.write(Record::Vote(*vote)).await
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>>,
    {
        self.submit(entries.into_iter().map(Record::Entry), move || {
            callback.io_completed(Ok(()))
        })
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let from = last.map_or(0, |id| id.index + 1);
        println!("truncating the log from {from}");
        self.write(Record::TruncateFrom(from)).await
    }

    async fn purge(&mut self, id: LogIdOf<Types>) -> io::Result<()> {
        self.write(Record::Purge(id)).await
    }
}
