//! The Raft log. In its file, a record replaces all earlier ones with the same or a higher index.

use crate::{
    bug::Bug,
    disk,
    message::{Entry, Position, numbers},
};
use std::{
    fs::File,
    io::Write,
    sync::{Arc, Mutex},
};

#[derive(Default)]
pub struct Log {
    /// The position before the first entry.
    pub base: Position,
    /// The last index that is durable.
    pub synced: u64,
    entries: Vec<Entry>,
    file: Option<Arc<File>>,
}

/// Syncs the log's file. Linux reports an error to only one caller, so syncs must not overlap.
pub fn sync(file: &File) {
    static SYNCING: Mutex<()> = Mutex::new(());
    let _guard = SYNCING.lock().unwrap();
    disk::must(file.sync_data());
}

fn records(first: u64, entries: &[Entry]) -> String {
    let record =
        |(index, entry): (u64, &Entry)| disk::frame(&format!("{index} {}", entry.encode()));
    (first..).zip(entries).map(record).collect()
}

impl Log {
    /// Reads the log, and passes the entries that the snapshot covers to `covered`.
    pub fn recover(snapshot: Position, covered: impl FnMut(&Entry)) -> Self {
        let mut log = Self::default();
        for (number, record) in disk::read("log").iter().enumerate() {
            let ([index, term], command) = numbers(record).expect("a log record");
            if number == 0 {
                log.base = Position { term, index };
            } else if index > log.last().index || !Bug::ReplayKeepsReplacedEntries.on() {
                log.truncate(index - 1);
                log.entries.push(Entry {
                    term,
                    command: command.into(),
                });
            } else {
                Bug::ReplayKeepsReplacedEntries.reached_if(true);
                Bug::ReplayKeepsReplacedEntries.triggered_if(index >= snapshot.index);
            }
        }
        if log.base.index > snapshot.index {
            Bug::InstalledSnapshotNotSaved.triggered_if(true);
            Bug::LogPurgedBeforeSnapshot.triggered_if(true);
            disk::fatal("entries are missing between the snapshot and the log");
        }
        if log.contains(snapshot) {
            let count = (snapshot.index - log.base.index) as usize;
            log.entries[..count].iter().for_each(covered);
        }
        // Rewriting drops a torn tail, and saves pages that a failed sync left only in the cache.
        log.rebase(snapshot);
        log
    }

    pub fn file(&self) -> Arc<File> {
        self.file.clone().expect("recovery opens the file")
    }

    pub fn last(&self) -> Position {
        Position {
            term: self
                .entries
                .last()
                .map_or(self.base.term, |entry| entry.term),
            index: self.base.index + self.entries.len() as u64,
        }
    }

    pub fn position(&self, index: u64) -> Option<Position> {
        let term = match index.checked_sub(self.base.index)? {
            0 => self.base.term,
            offset => self.entries.get(offset as usize - 1)?.term,
        };
        Some(Position { term, index })
    }

    pub fn contains(&self, position: Position) -> bool {
        self.position(position.index) == Some(position)
    }

    pub fn after(&self, index: u64) -> &[Entry] {
        &self.entries[(index - self.base.index) as usize..]
    }

    fn truncate(&mut self, last: u64) {
        self.entries.truncate((last - self.base.index) as usize);
        self.synced = self.synced.min(last);
    }

    /// Replaces everything after the index `previous` with `entries`, without a sync.
    pub fn write(&mut self, previous: u64, entries: &[Entry]) {
        self.truncate(previous);
        self.entries.extend_from_slice(entries);
        disk::must(
            self.file()
                .write_all(records(previous + 1, entries).as_bytes()),
        );
    }

    /// Drops the entries up to `base`, or all of them if the log does not contain it.
    pub fn rebase(&mut self, base: Position) {
        self.entries = if self.contains(base) {
            self.after(base.index).to_vec()
        } else {
            Vec::new()
        };
        self.base = base;
        let header = disk::frame(&format!("{} {}", base.index, base.term));
        let contents = header + &records(base.index + 1, &self.entries);
        self.file = Some(Arc::new(disk::replace("log", &contents)));
        self.synced = self.last().index;
    }
}
