//! The log writer: appends, group commit, segment rotation and recovery.

use super::{
    Record, WalError,
    record::Validation,
    sector::{add_guards, file_len_for, file_offset, stream_capacity},
    segment::{file_name, scan, sequence_of},
    space::{DIR, SPACE_RETRY_INTERVAL, SegmentAllocator},
    sync_dir,
};
use crate::pb::{internal::SegmentHead, raft as pb};
use crate::{Failpoint, bug::Bug};
use squall_collections::DynSort;
use squall_env::{Disk, Env, File, OpenMode};
use std::{
    collections::{BTreeMap, VecDeque},
    io,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};
use tokio::sync::{mpsc, oneshot};

/// The maximum encoded size of a segment's first record (its head), in bytes.
const HEAD_BYTES_MAX: u64 = 256;

/// The state recovered by replaying the log at startup.
#[derive(Debug, Default)]
pub(crate) struct Recovered {
    pub(crate) vote: Option<pb::VoteState>,
    pub(crate) committed: Option<pb::LogId>,
    pub(crate) purged: Option<pb::LogId>,
    pub(crate) entries: BTreeMap<u64, pb::Entry>,
}

impl Recovered {
    fn replay(&mut self, record: Record) {
        match record {
            Record::Head(head) => {
                self.vote = head.vote.or(self.vote.take());
                self.committed = head.committed.or(self.committed.take());
                if let Some(purged) = head.purged {
                    self.purge(purged);
                }
            }
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Entry(entry) => _ = self.entries.insert(entry.index, entry),
            Record::Truncate { after } => _ = self.entries.split_off(&after.map_or(0, |i| i + 1)),
            Record::Purge(id) => self.purge(id),
            Record::Committed(id) => self.committed = Some(id),
        }
    }

    fn purge(&mut self, id: pb::LogId) {
        self.entries = self.entries.split_off(&(id.index + 1));
        self.purged = Some(id);
    }
}

/// An action to run once earlier writes are durable.
pub(crate) enum OnFlushed {
    /// Calls the function with the result of the sync.
    Call(Box<dyn FnOnce(io::Result<()>) + Send>),
    /// Sends the result of the sync to a waiting task.
    Notify(oneshot::Sender<io::Result<()>>),
    /// Deletes the obsolete segments with these sequence numbers.
    Delete(Vec<u64>),
}

struct Flush<F> {
    file: Arc<F>,
    /// The number of bytes of the segment that this sync makes durable. The value is stored in
    /// `durable` after the sync.
    upto: u64,
    durable: Arc<AtomicU64>,
    on_flushed: OnFlushed,
}

/// A new log segment whose first record (its head) has been written. The file is renamed to its
/// final name once that record and the previous segment are durable.
struct NewSegment<F> {
    previous: Option<Arc<F>>,
    file: Arc<F>,
    sequence: u64,
}

/// A request to the flusher task, which handles requests in order.
enum FlusherRequest<F> {
    Flush(Flush<F>),
    Activate(NewSegment<F>),
}

struct Segment {
    sequence: u64,
    /// The highest log index ever written to this segment.
    last_index: Option<u64>,
}

/// The write-ahead log of one Raft group. The task that owns this value writes the records, and a
/// background task (the flusher) syncs them to disk.
pub(crate) struct Wal<E: Env> {
    disk: E::Disk,
    file: Arc<<E::Disk as Disk>::File>,
    segments: VecDeque<Segment>,
    /// The total size of the records in the current segment, in bytes. It never exceeds `capacity`.
    len: u64,
    capacity: u64,
    /// The number of bytes of the current segment that are known to be durable.
    durable: Arc<AtomicU64>,
    flusher: mpsc::UnboundedSender<FlusherRequest<<E::Disk as Disk>::File>>,
    /// The latest Raft vote. This field, `committed` and `purged` are copied into the first record
    /// of each new segment.
    vote: Option<pb::VoteState>,
    committed: Option<pb::LogId>,
    purged: Option<pb::LogId>,
    space: Arc<SegmentAllocator<<E::Disk as Disk>::File>>,
}

impl<E: Env> Wal<E> {
    /// Opens or creates the log, with segment files of `segment_bytes` each.
    ///
    /// Discards a torn tail, and fails if the log is corrupt.
    pub(crate) async fn open(
        disk: E::Disk,
        segment_bytes: u64,
    ) -> Result<(Wal<E>, Recovered), WalError> {
        disk.create_dir(DIR).await?;
        // Temporary files hold nothing that was acknowledged, and their space may be needed.
        for leftover in disk
            .list(DIR)
            .await?
            .iter()
            .filter(|name| sequence_of(name).is_none())
        {
            disk.remove(&format!("{DIR}/{leftover}")).await?;
        }
        let mut sequences: Vec<u64> = disk
            .list(DIR)
            .await?
            .iter()
            .filter_map(|name| sequence_of(name))
            .collect();
        sequences.dyn_sort();
        let mut recovered = Recovered::default();
        let mut segments = VecDeque::new();
        let mut end = 0;
        for (i, &sequence) in sequences.iter().enumerate() {
            let is_last = i + 1 == sequences.len();
            let corrupt = |what| {
                Err(WalError::Corrupt {
                    file: path(sequence),
                    offset: 0,
                    what,
                })
            };
            if i > 0 && sequence != sequences[i - 1] + 1 {
                return corrupt(format!(
                    "a segment is missing after {}",
                    file_name(sequences[i - 1])
                ));
            }
            let file = disk.open(&path(sequence), OpenMode::Existing).await?;
            let len = file.len().await?;
            let bytes = file.read_at(0, len as usize).await?;
            let scanned = scan(
                sequence,
                &bytes,
                is_last,
                if E::bug(Bug::WalAcceptsTornTail) {
                    Validation::Skip
                } else {
                    Validation::Checksum
                },
            )?;
            if let Some(Record::Head(head)) = scanned
                .records
                .first()
                .filter(|_| i > 0 && !E::bug(Bug::WalAcceptsTornTail))
                && head.before != end
            {
                return corrupt(format!(
                    "the previous segment ends at byte {end}, expected {}",
                    head.before
                ));
            }
            end = scanned.end as u64;
            if is_last {
                rewrite_last_segment::<E>(&disk, sequence, &bytes, end).await?;
            }
            let last_index = scanned
                .records
                .iter()
                .filter_map(|r| {
                    if let Record::Entry(e) = r {
                        Some(e.index)
                    } else {
                        None
                    }
                })
                .max();
            segments.push_back(Segment {
                sequence,
                last_index,
            });
            for record in scanned.records {
                recovered.replay(record);
            }
        }
        // The previous process may have crashed before syncing its renames.
        sync_dir::<E>(&disk, DIR).await?;
        let (flusher, requests) = mpsc::unbounded_channel();
        let space = Arc::new(SegmentAllocator::new(segment_bytes));
        // Never append to a segment of an earlier process. Always begin a new one.
        let next = sequences.last().map_or(1, |last| last + 1);
        let file = Arc::new(space.take::<E>(&disk, next, segment_bytes).await?);
        let mut wal = Wal::<E> {
            disk: disk.clone(),
            file,
            segments,
            len: end,
            capacity: 0,
            durable: Arc::default(),
            flusher,
            vote: recovered
                .vote
                .filter(|_| !E::bug(Bug::SecondRestartLosesVote)),
            committed: recovered.committed,
            purged: recovered.purged,
            space: space.clone(),
        };
        wal.begin_segment(next, segment_bytes).await?;
        activate_segment::<E>(
            &disk,
            &space,
            &NewSegment {
                previous: None,
                file: wal.file.clone(),
                sequence: next,
            },
        )
        .await?;
        drop(E::spawn(run_flusher::<E>(
            disk.clone(),
            space.clone(),
            requests,
        )));
        drop(E::spawn(
            async move { space.maintain_spare::<E>(disk).await },
        ));
        Ok((wal, recovered))
    }

    /// Returns whether the disk has no log segments.
    pub(crate) async fn is_new(disk: &E::Disk) -> io::Result<bool> {
        disk.create_dir(DIR).await?;
        Ok(disk
            .list(DIR)
            .await?
            .iter()
            .all(|name| sequence_of(name).is_none()))
    }

    /// Returns the allocator, which tracks the remaining disk space.
    pub(crate) fn space(&self) -> Arc<SegmentAllocator<<E::Disk as Disk>::File>> {
        self.space.clone()
    }

    /// Writes the head record of a new, empty segment whose file still has a temporary name.
    async fn begin_segment(&mut self, sequence: u64, bytes: u64) -> io::Result<()> {
        self.segments.push_back(Segment {
            sequence,
            last_index: None,
        });
        let before = std::mem::take(&mut self.len);
        self.capacity = stream_capacity(bytes);
        self.durable = Arc::default();
        let (vote, committed, purged) = (self.vote, self.committed, self.purged);
        let head = SegmentHead {
            format: 3,
            sequence,
            vote,
            committed,
            purged,
            bytes: if E::bug(Bug::LargeEntryBreaksLog) {
                self.space.segment_bytes
            } else {
                bytes
            },
            before,
        };
        self.write(&[Record::Head(head)]).await
    }

    /// Begins a new segment with space for `at_least` bytes of records. Does not wait for a sync,
    /// because the flusher task syncs the segments in order.
    async fn rotate(&mut self, at_least: u64) -> io::Result<()> {
        let next = self.segments.back().map_or(1, |s| s.sequence + 1);
        let bytes = self
            .space
            .segment_bytes
            .max(file_len_for(at_least + HEAD_BYTES_MAX));
        // More was written than was reserved. Wait for space, as if the disk were slow.
        let file = loop {
            match self.space.take::<E>(&self.disk, next, bytes).await {
                Err(e)
                    if e.kind() == io::ErrorKind::StorageFull && !E::bug(Bug::FullDiskIsFatal) =>
                {
                    E::sleep(SPACE_RETRY_INTERVAL).await
                }
                other => break other?,
            }
        };
        let before = std::mem::replace(&mut self.file, Arc::new(file));
        self.begin_segment(next, bytes).await?;
        let begin = NewSegment {
            previous: Some(before),
            file: self.file.clone(),
            sequence: next,
        };
        self.flusher
            .send(FlusherRequest::Activate(begin))
            .map_err(|_| io::Error::other("the log's flush task has stopped"))
    }

    /// Appends records, and rotates to a new segment when the current one is full. The records are
    /// durable only after a flush.
    pub(crate) async fn write(&mut self, records: &[Record]) -> io::Result<()> {
        let (mut from, mut bytes) = (self.len, Vec::new());
        for record in records {
            let position = |wal: &Self| {
                (
                    wal.segments.back().map_or(0, |s| s.sequence),
                    wal.durable.load(Ordering::Relaxed),
                )
            };
            let (sequence, durable) = position(self);
            let mut encoded = record.encode(sequence, self.len, durable);
            if self.len + encoded.len() as u64 > self.capacity {
                self.write_at(from, std::mem::take(&mut bytes)).await?;
                // Boxed because it is recursive: rotating writes the new segment's head.
                Box::pin(self.rotate(encoded.len() as u64)).await?;
                from = self.len;
                let (sequence, durable) = position(self);
                encoded = record.encode(sequence, self.len, durable);
            }
            match record {
                Record::Vote(vote) => self.vote = Some(*vote),
                Record::Committed(id) => self.committed = Some(*id),
                Record::Purge(id) => self.purged = Some(*id),
                Record::Entry(entry) => {
                    let segment = self
                        .segments
                        .back_mut()
                        .expect("the log always has a current segment");
                    segment.last_index = segment.last_index.max(Some(entry.index));
                }
                Record::Head(_) | Record::Truncate { .. } => {}
            }
            self.len += encoded.len() as u64;
            if bytes.is_empty() {
                bytes = encoded
            } else {
                bytes.extend_from_slice(&encoded)
            }
        }
        self.write_at(from, bytes).await?;
        self.space
            .set_remaining(file_len_for(self.capacity - self.len));
        Ok(())
    }

    async fn write_at(&self, from: u64, bytes: Vec<u8>) -> io::Result<()> {
        let sequence = self.segments.back().map_or(0, |s| s.sequence);
        if bytes.is_empty() {
            Ok(())
        } else {
            self.file
                .write_at(file_offset(from), add_guards(sequence, from, &bytes))
                .await
        }
    }

    /// Schedules `on_flushed` to run once everything written so far is durable.
    pub(crate) fn flush(&self, on_flushed: OnFlushed) {
        let flush = Flush {
            file: self.file.clone(),
            upto: self.len,
            durable: self.durable.clone(),
            on_flushed,
        };
        if let Err(mpsc::error::SendError(FlusherRequest::Flush(flush))) =
            self.flusher.send(FlusherRequest::Flush(flush))
        {
            finish(
                flush.on_flushed,
                Err(io::Error::other("the log's flush task has stopped")),
            );
        }
    }

    /// Waits until everything written so far is durable.
    pub(crate) async fn sync(&self) -> io::Result<()> {
        let (sender, receiver) = oneshot::channel();
        self.flush(OnFlushed::Notify(sender));
        receiver
            .await
            .unwrap_or_else(|_| Err(io::Error::other("the log's flush task has stopped")))
    }

    /// Stops tracking the old segments that have no entry after `index`, and returns their sequence
    /// numbers. They can be deleted once everything written so far is durable.
    pub(crate) fn take_obsolete(&mut self, index: u64) -> Vec<u64> {
        let mut obsolete = Vec::new();
        while self.segments.len() > 1
            && self.segments[0].last_index.is_none_or(|last| last <= index)
        {
            obsolete.extend(self.segments.pop_front().map(|s| s.sequence));
        }
        obsolete
    }
}

/// Replaces the last segment with a fresh copy that omits its torn tail.
///
/// After a failed sync, the kernel may mark unwritten pages as clean, so only rewritten data is
/// known to be durable.
async fn rewrite_last_segment<E: Env>(
    disk: &E::Disk,
    sequence: u64,
    file: &[u8],
    end: u64,
) -> io::Result<()> {
    let temporary = format!("{DIR}/rewritten");
    let rewritten = disk.open(&temporary, OpenMode::OrCreate).await?;
    rewritten.truncate(0).await?;
    rewritten.allocate(file.len() as u64).await?;
    rewritten
        .write_at(0, file[..file_offset(end) as usize].to_vec())
        .await?;
    rewritten.sync_data().await?;
    disk.rename(&temporary, &path(sequence)).await?;
    sync_dir::<E>(disk, DIR).await
}

impl<E: Env> Drop for Wal<E> {
    fn drop(&mut self) {
        self.space.close();
    }
}

fn path(sequence: u64) -> String {
    format!("{DIR}/{}", file_name(sequence))
}

fn finish(on_flushed: OnFlushed, result: io::Result<()>) {
    match on_flushed {
        OnFlushed::Call(call) => call(result),
        // The waiter may have been cancelled.
        OnFlushed::Notify(sender) => drop(sender.send(result)),
        OnFlushed::Delete(_) => {}
    }
}

async fn sync<E: Env>(file: &<E::Disk as Disk>::File) -> io::Result<()> {
    E::failpoint(Failpoint::BeforeLogSync).await?;
    file.sync_data().await?;
    E::failpoint(Failpoint::AfterLogSync).await
}

/// Syncs the previous segment, then syncs the new segment's head record, and then renames the new
/// segment to its final name.
async fn activate_segment<E: Env>(
    disk: &E::Disk,
    space: &SegmentAllocator<<E::Disk as Disk>::File>,
    segment: &NewSegment<<E::Disk as Disk>::File>,
) -> io::Result<()> {
    if let Some(before) = &segment.previous {
        before.sync_data().await?;
    }
    segment.file.sync_data().await?;
    E::failpoint(Failpoint::DuringLogRotation).await?;
    space
        .publish::<E>(disk, segment.sequence, &path(segment.sequence))
        .await
}

/// Runs the background task that syncs the log to disk. One sync serves all queued flush requests,
/// which are then completed in order.
async fn run_flusher<E: Env>(
    disk: E::Disk,
    space: Arc<SegmentAllocator<<E::Disk as Disk>::File>>,
    mut requests: mpsc::UnboundedReceiver<FlusherRequest<<E::Disk as Disk>::File>>,
) {
    // A failed sync may have marked the pages clean, so all later syncs must fail too.
    let mut failed: Option<(io::ErrorKind, String)> = None;
    let (mut next, mut batch, mut obsolete) = (None, Vec::new(), VecDeque::new());
    loop {
        let request = match next.take() {
            Some(request) => request,
            None => match requests.recv().await {
                Some(request) => request,
                None => return,
            },
        };
        let first = match request {
            FlusherRequest::Flush(flush) => flush,
            FlusherRequest::Activate(segment) => {
                if failed.is_none()
                    && let Err(e) = activate_segment::<E>(&disk, &space, &segment).await
                {
                    failed = Some((e.kind(), e.to_string()));
                }
                continue;
            }
        };
        batch.push(first);
        // End the batch at a rotation, because later requests refer to another file.
        while let Ok(more) = requests.try_recv() {
            match more {
                FlusherRequest::Flush(flush) => batch.push(flush),
                FlusherRequest::Activate(_) => {
                    next = Some(more);
                    break;
                }
            }
        }
        let (file, upto) = (
            batch[0].file.clone(),
            batch.iter().map(|f| f.upto).max().unwrap_or(0),
        );
        let synced = match &failed {
            Some((kind, text)) => Err(io::Error::new(*kind, text.clone())),
            None => match sync::<E>(&file).await {
                Err(_) if E::bug(Bug::FailedSyncRetried) => sync::<E>(&file).await,
                synced => synced,
            },
        };
        match &synced {
            Ok(()) => _ = batch[0].durable.fetch_max(upto, Ordering::Relaxed),
            Err(e) => _ = failed.get_or_insert((e.kind(), e.to_string())),
        }
        for flush in batch.drain(..) {
            match (flush.on_flushed, &synced) {
                (OnFlushed::Delete(sequences), Ok(())) => {
                    obsolete.extend(sequences);
                    // Delete in order. Replaying a leftover segment is harmless if all later ones
                    // remain too.
                    while let Some(sequence) = obsolete.front() {
                        if disk.remove(&path(*sequence)).await.is_err() {
                            break;
                        }
                        obsolete.pop_front();
                    }
                    let _ = sync_dir::<E>(&disk, DIR).await;
                }
                (on_flushed, Ok(())) => finish(on_flushed, Ok(())),
                (on_flushed, Err(e)) => {
                    finish(on_flushed, Err(io::Error::new(e.kind(), e.to_string())))
                }
            }
        }
    }
}
