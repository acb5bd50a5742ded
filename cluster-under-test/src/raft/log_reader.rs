//! The in-memory copy of the log, and its readers.

use super::{
    convert::{Entry, LogId, Vote},
    types::Types,
};
use crate::Limit;
use openraft::{EntryPayload, OptionalSend, RaftLogReader};
use squall_env::Env;
use std::{
    collections::BTreeMap,
    fmt::Debug,
    io,
    ops::{Bound, RangeBounds},
    sync::{Arc, Mutex, MutexGuard},
};

pub(super) struct Cache<E: Env> {
    pub(super) entries: BTreeMap<u64, Entry<E>>,
    pub(super) vote: Option<Vote<E>>,
    pub(super) purged: Option<LogId<E>>,
}

impl<E: Env> Cache<E> {
    pub(super) fn last(&self) -> Option<LogId<E>> {
        self.entries
            .last_key_value()
            .map(|(_, e)| e.log_id)
            .or(self.purged)
    }
}

/// A reader of the log. It sees entries as soon as they are appended, even before they are durable.
pub(crate) struct LogReader<E: Env> {
    pub(super) cache: Arc<Mutex<Cache<E>>>,
}

pub(super) fn locked<E: Env>(cache: &Mutex<Cache<E>>) -> MutexGuard<'_, Cache<E>> {
    cache.lock().expect("mutex poisoned")
}

impl<E: Env> Clone for LogReader<E> {
    fn clone(&self) -> Self {
        LogReader {
            cache: self.cache.clone(),
        }
    }
}

impl<E: Env> LogReader<E> {
    /// Returns the vote that this node saved last.
    pub(super) fn vote(&self) -> Option<Vote<E>> {
        locked(&self.cache).vote
    }

    /// Returns the highest term in which this node has voted. The value is updated before the vote
    /// is sent to another node.
    pub(crate) fn vote_term(&self) -> u64 {
        locked(&self.cache)
            .vote
            .map_or(0, |vote| vote.leader_id.term)
    }

    /// Returns the id of the last entry.
    pub(crate) fn last(&self) -> Option<LogId<E>> {
        locked(&self.cache).last()
    }

    /// Returns up to `limit` of the entries in `range` that are still in the log.
    pub(crate) fn entries(
        &self,
        range: std::ops::RangeInclusive<u64>,
        limit: usize,
    ) -> Vec<Entry<E>> {
        locked(&self.cache)
            .entries
            .range(range)
            .take(limit)
            .map(|(_, e)| e.clone())
            .collect()
    }
}

impl<E: Env> RaftLogReader<Types<E>> for LogReader<E> {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry<E>>, io::Error> {
        let cache = locked(&self.cache);
        let found: Vec<Entry<E>> = match (range.start_bound(), range.end_bound()) {
            // Fast path: most calls request only the newest entry.
            (Bound::Included(first), Bound::Excluded(end))
                if let Some((last, entry)) = cache.entries.last_key_value()
                    && first == last
                    && first < end =>
            {
                vec![entry.clone()]
            }
            _ => cache
                .entries
                .range(range.clone())
                .map(|(_, e)| e.clone())
                .collect(),
        };
        let first = match range.start_bound() {
            Bound::Included(first) => *first,
            Bound::Excluded(before) => before + 1,
            Bound::Unbounded => return Ok(found),
        };
        // Fail if the start of the range was purged, because openraft would skip the missing
        // entries.
        match found.first() {
            Some(entry) if entry.log_id.index != first => Err(io::Error::other(format!(
                "log entries from index {first} were requested, but the log starts at {}",
                entry.log_id.index
            ))),
            _ => Ok(found),
        }
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<E>>, io::Error> {
        Ok(locked(&self.cache).vote)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry<E>>, io::Error> {
        let mut entries = self.try_get_log_entries(start..end).await?;
        let (mut bytes, mut keep) = (0, 0);
        for entry in &entries {
            if let EntryPayload::Normal(command) = &entry.payload {
                bytes += command.0.len();
            }
            if keep > 0 && bytes > Limit::APPEND_BYTES.get::<E>() {
                break;
            }
            keep += 1;
        }
        entries.truncate(keep);
        Ok(entries)
    }
}
