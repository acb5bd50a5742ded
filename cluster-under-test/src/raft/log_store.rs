//! openraft's log storage, backed by the write-ahead log. Unpurged entries are also kept in memory.

use super::{
    convert::{
        Entry, LogId, Vote, entry_from_pb, entry_to_pb, log_id_from_pb, log_id_to_pb, log_mark,
        vote_from_pb, vote_to_pb,
    },
    log_reader::{Cache, LogReader, locked},
    pending_votes::PendingVotes,
    planted::CommitFile,
    types::Types,
};
use crate::{Failpoint, bug::Bug};
use crate::{
    observe::{Observer, RaftRole},
    wal::{OnFlushed, Record, SegmentAllocator, Wal, WalError},
};
use openraft::{
    EntryPayload, OptionalSend, RaftLogReader,
    metrics::RaftDataMetrics,
    storage::{IOFlushed, LogState, RaftLogStorage},
    type_config::alias::WatchReceiverOf,
};
use openraft_rt::WatchReceiver as _;
use squall_env::{Disk, Env};
use std::{
    collections::BTreeMap,
    fmt::Debug,
    io,
    ops::RangeBounds,
    sync::{Arc, Mutex, OnceLock},
};

/// The allocator that tracks the disk space available to a log.
pub(crate) type LogSpace<E> = SegmentAllocator<<<E as Env>::Disk as Disk>::File>;

/// The only writer of a Raft group's log. It stores both votes and log entries in the same
/// write-ahead log.
pub(crate) struct LogStore<E: Env> {
    id: u64,
    wal: Wal<E>,
    cache: Arc<Mutex<Cache<E>>>,
    committed: Option<LogId<E>>,
    /// The file in which the planted bug `committed-id-first` saves the id of the last committed
    /// entry. `None` unless that bug is enabled.
    commit_file: Option<CommitFile<E>>,
    /// A truncation that has been applied in memory but not yet on disk, given as the index of the
    /// last entry to keep. It is written to disk with the next append or purge.
    pending_truncation: Option<Option<u64>>,
    observer: Arc<dyn Observer>,
    votes: PendingVotes,
    metrics: MetricsSlot<E>,
}

/// Raft's metrics, which exist only once Raft has taken the log.
type MetricsSlot<E> = Arc<OnceLock<WatchReceiverOf<Types<E>, RaftDataMetrics<Types<E>>>>>;

/// Reports the membership entries among `entries` to the observer.
fn report_memberships<'e, E: Env>(
    observer: &dyn Observer,
    entries: impl IntoIterator<Item = &'e Entry<E>>,
) {
    for entry in entries {
        if let EntryPayload::Membership(membership) = &entry.payload {
            let voters: Vec<Vec<u64>> = membership
                .get_joint_config()
                .iter()
                .map(|set| set.iter().copied().collect())
                .collect();
            let learners: Vec<u64> = membership.non_write_voter_ids().collect();
            observer.membership(entry.log_id.index, &voters, &learners);
        }
    }
}

impl<E: Env> LogStore<E> {
    /// Opens the log of node `id`. `snapshot` is the id of the last entry that the node's durable
    /// snapshot covers.
    pub(crate) async fn open(
        id: u64,
        disk: E::Disk,
        segment_len_max: u64,
        observer: Arc<dyn Observer>,
        snapshot: Option<LogId<E>>,
    ) -> Result<Self, WalError> {
        let commit_file = if E::bug(Bug::CommittedIdFirst) {
            Some(CommitFile::<E>::open(&disk).await?)
        } else {
            None
        };
        let (mut wal, recovered) = Wal::<E>::open(disk, segment_len_max).await?;
        let mut entries = BTreeMap::new();
        for (index, entry) in recovered.entries {
            let entry = entry_from_pb::<E>(entry).map_err(|status| {
                io::Error::new(io::ErrorKind::InvalidData, status.message().to_string())
            })?;
            entries.insert(index, entry);
        }
        if E::bug(Bug::RecoverOneTooFew) && entries.len() > 1 {
            entries.pop_last();
        }
        let mut purged = recovered.purged.as_ref().map(log_id_from_pb::<E>);
        // A snapshot whose last entry is not in the log replaces the whole log (Raft, figure 13,
        // rule 7). Either the previous process crashed before recording that, or a power loss took
        // the unsynced entries that the snapshot covers.
        let has = |id: &LogId<E>| {
            entries
                .get(&id.index)
                .is_some_and(|entry: &Entry<E>| entry.log_id == *id)
        };
        if let Some(id) =
            snapshot.filter(|id| purged.is_none_or(|purged| purged.index < id.index) && !has(id))
        {
            wal.write(&[
                Record::Truncate { after: None },
                Record::Purge(log_id_to_pb::<E>(&id)),
            ])
            .await?;
            wal.sync().await?;
            entries.clear();
            purged = Some(id);
        }
        let marks: Vec<_> = entries.values().map(log_mark::<E>).collect();
        let cache = Cache {
            entries,
            vote: recovered.vote.as_ref().map(vote_from_pb::<E>),
            purged,
        };
        if let Some(vote) = &cache.vote {
            observer.vote(
                vote.leader_id.term,
                vote.leader_id.voted_for,
                vote.committed,
            );
            observer.role(vote.leader_id.term, RaftRole::Follower, None);
        }
        if let Some(purged) = &cache.purged {
            observer.purged(purged.index, purged.leader_id.term);
        }
        if let Some(last) = marks.last() {
            observer.appended(&marks);
            report_memberships::<E>(&*observer, cache.entries.values());
            observer.synced(last.index);
        }
        // openraft applies up to the commit index at startup, so that entry must be in the log.
        let has = |id: &LogId<E>| {
            cache
                .entries
                .get(&id.index)
                .is_some_and(|entry| entry.log_id == *id)
        };
        let saved = recovered.committed.as_ref().map(log_id_from_pb::<E>);
        let committed = saved.and_then(|id| if has(&id) { Some(id) } else { cache.purged });
        let (commit_file, from_commit_file) = commit_file.unzip();
        let committed = committed.max(from_commit_file.flatten());
        if let Some(id) = &committed {
            observer.committed(id.index, id.leader_id.term);
        }
        Ok(LogStore {
            id,
            wal,
            cache: Arc::new(Mutex::new(cache)),
            committed,
            commit_file,
            pending_truncation: None,
            observer,
            votes: PendingVotes::default(),
            metrics: Arc::default(),
        })
    }

    /// Writes a vote to the log, and waits until it is durable.
    async fn write_vote(&mut self, vote: &Vote<E>) -> Result<(), io::Error> {
        E::failpoint(Failpoint::BeforeVote).await?;
        if !E::bug(Bug::ForgetVote) {
            self.wal
                .write(&[Record::Vote(vote_to_pb::<E>(vote))])
                .await?;
            // Learning that its candidate has won does not change this node's vote, and nothing was
            // appended since it voted. So that record can wait for the next sync.
            let previous = locked(&self.cache).vote;
            if previous.is_some_and(|previous| previous.leader_id == vote.leader_id) {
                return Ok(());
            }
            // Returning tells openraft that all earlier appends are durable too. They are, because
            // votes and entries share one log.
            self.wal.sync().await?;
        }
        Ok(())
    }

    /// Returns the allocator, which tracks the remaining disk space.
    pub(crate) fn space(&self) -> Arc<LogSpace<E>> {
        self.wal.space()
    }

    /// Returns the tracker in which this log records that it is saving a vote.
    pub(crate) fn votes(&self) -> PendingVotes {
        self.votes.clone()
    }

    /// Returns the slot in which the caller must store Raft's metrics.
    pub(crate) fn metrics_slot(&self) -> MetricsSlot<E> {
        self.metrics.clone()
    }

    /// Reports a commit that Raft has decided, but has not passed to `save_committed`.
    ///
    /// If a vote directly follows a commit, openraft saves that commit only after its next append.
    /// Should this node win an election first, it would seem to commit an entry of an earlier term.
    fn report_unsaved_commit(&self) {
        let metrics = self.metrics.get();
        let decided = metrics.and_then(|it| it.borrow_watched().local_committed);
        let is_logged = |id: &LogId<E>| {
            let cache = locked(&self.cache);
            cache
                .entries
                .get(&id.index)
                .is_some_and(|it| it.log_id == *id)
        };
        if let Some(id) = decided.filter(|id| Some(*id) > self.committed && is_logged(id)) {
            self.observer.committed(id.index, id.leader_id.term);
        }
    }

    /// Returns a reader that always sees the current log.
    pub(crate) fn reader(&self) -> LogReader<E> {
        LogReader {
            cache: self.cache.clone(),
        }
    }

    /// Returns whether the log has no vote and has never had entries.
    pub(crate) fn is_pristine(&self) -> bool {
        let cache = locked(&self.cache);
        cache.vote.is_none() && cache.last().is_none()
    }
}

impl<E: Env> RaftLogStorage<Types<E>> for LogStore<E> {
    type LogReader = LogReader<E>;

    async fn get_log_state(&mut self) -> Result<LogState<Types<E>>, io::Error> {
        let cache = locked(&self.cache);
        Ok(LogState {
            last_purged_log_id: cache.purged,
            last_log_id: cache.last(),
        })
    }

    async fn get_log_reader(&mut self) -> LogReader<E> {
        LogReader {
            cache: self.cache.clone(),
        }
    }

    async fn save_vote(&mut self, vote: &Vote<E>) -> Result<(), io::Error> {
        let votes = self.votes();
        let written = Box::pin(votes.save::<E, _>(self.write_vote(vote))).await;
        if !E::bug(Bug::VoteErrorIgnored) {
            written?;
        }
        locked(&self.cache).vote = Some(*vote);
        let (term, node) = (vote.leader_id.term, vote.leader_id.voted_for);
        if node == self.id && vote.committed {
            self.report_unsaved_commit();
        }
        self.observer.vote(term, node, vote.committed);
        let (role, leader) = match (node == self.id, vote.committed) {
            (true, true) => (RaftRole::Leader, Some(node)),
            (true, false) => (RaftRole::Candidate, None),
            (false, committed) => (RaftRole::Follower, committed.then_some(node)),
        };
        self.observer.role(term, role, leader);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId<E>>) -> Result<(), io::Error> {
        let Some(id) = committed else { return Ok(()) };
        if E::bug(Bug::OpenraftCommitted) {
            self.observer.committed(id.index, id.leader_id.term);
            return Ok(());
        }
        self.committed = Some(id);
        if let Some(first) = &self.commit_file {
            first.save(&id).await?;
        }
        // No flush is needed: if this record is lost, the leader sends the commit index again.
        self.wal
            .write(&[Record::Committed(log_id_to_pb::<E>(&id))])
            .await?;
        self.observer.committed(id.index, id.leader_id.term);
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId<E>>, io::Error> {
        Ok(self.committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<Types<E>>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry<E>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry<E>> = entries.into_iter().collect();
        if let Some(first) = entries.first() {
            // openraft appends after a snapshot only once that is durable and the log is purged.
            let end = locked(&self.cache).last().map_or(0, |id| id.index + 1);
            let first = first.log_id.index;
            assert!(first <= end, "entry {first} leaves a gap from index {end}");
        }
        let truncation = self
            .pending_truncation
            .take()
            .filter(|_| !E::bug(Bug::TruncationNotLogged))
            .map(|after| Record::Truncate { after });
        let records: Vec<Record> = truncation
            .into_iter()
            .chain(entries.iter().map(|e| Record::Entry(entry_to_pb::<E>(e))))
            .collect();
        self.wal.write(&records).await?;
        let marks: Vec<_> = entries.iter().map(log_mark::<E>).collect();
        self.observer.appended(&marks);
        report_memberships::<E>(&*self.observer, &entries);
        {
            let mut cache = locked(&self.cache);
            for entry in entries {
                cache.entries.insert(entry.log_id.index, entry);
            }
        }
        if E::bug(Bug::AckBeforeSync) {
            callback.io_completed(Ok(()));
            self.wal.flush(OnFlushed::Delete(Vec::new()));
        } else {
            let (observer, last) = (self.observer.clone(), marks.last().map(|mark| mark.index));
            self.wal.flush(OnFlushed::Call(Box::new(move |synced| {
                if let (Ok(()), Some(last)) = (&synced, last) {
                    observer.synced(last);
                }
                callback.io_completed(synced);
            })));
        }
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId<E>>) -> Result<(), io::Error> {
        if E::bug(Bug::KeepConflictingSuffix) {
            return Ok(());
        }
        let mut after = last.map(|id| id.index);
        if E::bug(Bug::TruncateOneTooMany) {
            after = after.and_then(|index| index.checked_sub(1));
        }
        let from = after.map_or(0, |i| i + 1);
        let is_empty = locked(&self.cache).entries.range(from..).next().is_none();
        if is_empty {
            return Ok(());
        }
        if E::bug(Bug::TruncateEagerly) {
            self.wal.write(&[Record::Truncate { after }]).await?;
            self.wal.sync().await?;
        } else {
            // Defer the truncation until its replacement is written. Before installing a snapshot,
            // openraft truncates everything after its commit index, which may include entries that
            // this node has acknowledged. Those must survive if the snapshot is never installed.
            self.pending_truncation = Some(
                self.pending_truncation
                    .map_or(after, |before| before.min(after)),
            );
        }
        drop(locked(&self.cache).entries.split_off(&from));
        self.observer.truncated(after);
        Ok(())
    }

    async fn purge(&mut self, upto: LogId<E>) -> Result<(), io::Error> {
        let truncation = self
            .pending_truncation
            .take()
            .map(|after| Record::Truncate { after });
        let records: Vec<Record> = truncation
            .into_iter()
            .chain([Record::Purge(log_id_to_pb::<E>(&upto))])
            .collect();
        self.wal.write(&records).await?;
        {
            let mut cache = locked(&self.cache);
            cache.entries = cache.entries.split_off(&(upto.index + 1));
            cache.purged = Some(upto);
        }
        let obsolete = self.wal.take_obsolete(upto.index);
        self.wal.flush(OnFlushed::Delete(obsolete));
        self.observer.purged(upto.index, upto.leader_id.term);
        Ok(())
    }
}

impl<E: Env> RaftLogReader<Types<E>> for LogStore<E> {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry<E>>, io::Error> {
        LogReader {
            cache: self.cache.clone(),
        }
        .try_get_log_entries(range)
        .await
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<E>>, io::Error> {
        Ok(locked(&self.cache).vote)
    }
}
