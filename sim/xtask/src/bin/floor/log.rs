//! A Raft log in memory, whose syncs only take time.

use crate::{load::SYNC, types::Types};
use openraft::{
    LogState, RaftLogReader,
    alias::{EntryOf, LogIdOf, VoteOf},
    storage::{IOFlushed, RaftLogStorage},
    type_config::TypeConfigExt as _,
};
use std::{
    collections::BTreeMap,
    io,
    ops::RangeBounds,
    sync::{Arc, Mutex, MutexGuard},
};
use tokio::sync::mpsc;

#[derive(Default)]
struct Contents {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

/// The log of one node. Clones share it.
#[derive(Clone)]
pub struct Log {
    contents: Arc<Mutex<Contents>>,
    unsynced: mpsc::UnboundedSender<IOFlushed<Types>>,
}

impl Log {
    /// Creates an empty log, and the task that syncs it. One sync covers all earlier appends.
    pub fn start() -> Log {
        let (unsynced, mut appends) = mpsc::unbounded_channel::<IOFlushed<Types>>();
        drop(Types::spawn(async move {
            let mut batch = Vec::new();
            while appends.recv_many(&mut batch, usize::MAX).await > 0 {
                Types::sleep(SYNC).await;
                for append in batch.drain(..) {
                    append.io_completed(Ok(()));
                }
            }
        }));
        Log {
            contents: Arc::default(),
            unsynced,
        }
    }

    fn contents(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().expect("mutex poisoned")
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64>>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        let contents = self.contents();
        let found = contents.entries.range(range);
        Ok(found.map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.contents().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let contents = self.contents();
        let last = contents.entries.last_key_value();
        Ok(LogState {
            last_purged_log_id: contents.purged,
            last_log_id: last.map(|(_, entry)| entry.log_id).or(contents.purged),
        })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.contents().vote = Some(*vote);
        Types::sleep(SYNC).await;
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>>,
    {
        let indexed = entries.into_iter().map(|entry| (entry.log_id.index, entry));
        self.contents().entries.extend(indexed);
        self.unsynced
            .send(callback)
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let last = last.map(|id| id.index);
        self.contents()
            .entries
            .retain(|index, _| Some(*index) <= last);
        Ok(())
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let mut contents = self.contents();
        contents.entries = contents.entries.split_off(&(last.index + 1));
        contents.purged = Some(last);
        Ok(())
    }
}
