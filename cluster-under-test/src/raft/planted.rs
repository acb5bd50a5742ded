//! The faulty code of planted bugs in Raft's network and log storage. None of it runs unless its
//! bug is enabled.

use super::{
    convert::{LogId, log_id_from_pb, log_id_to_pb},
    handle::Raft,
    log_reader::{LogReader, locked},
    types::Types,
};
use crate::{pb::raft as pb, wal::sync_dir};
use openraft::raft::VoteRequest;
use openraft_rt::WatchReceiver as _;
use prost::Message as _;
use squall_env::{Disk, Env, File as _, OpenMode};
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};
use tokio::sync::Notify;

/// Implements the planted bug `candidate-lies`: makes a vote request claim a log that is more up to
/// date than any voter's.
pub(super) fn overstate_log<E: Env>(request: &mut VoteRequest<Types<E>>) {
    if let Some(last) = &mut request.last_log_id {
        last.leader_id.term = request.vote.leader_id.term;
        last.index += 1_000_000;
    }
}

/// Implements the planted bug `leader-restore`: if node `id` led before it restarted, makes it lead
/// that term again without an election.
pub(crate) async fn resume_leading<E: Env>(id: u64, raft: &Raft<E>, log: &LogReader<E>) {
    if let Some(vote) = log
        .vote()
        .filter(|vote| vote.committed && vote.leader_id.voted_for == id)
    {
        let last = locked(&log.cache).last();
        // openraft leads as soon as it accepts a committed vote for itself.
        _ = raft.vote(VoteRequest::new(vote, last)).await;
    }
}

/// Implements the planted bug `commit-old-term`: returns the last entry that a majority of each voter
/// set stores, whatever its term, after the current term. Returns `None` unless this node leads.
pub(crate) fn stored_by_majority<E: Env>(raft: &Raft<E>) -> Option<(u64, pb::LogId)> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let (matched, sets) = (
        metrics.replication.as_ref()?,
        metrics.membership_config.membership().get_joint_config(),
    );
    let has = |node: &u64, id: &LogId<E>| matched.get(node).is_some_and(|it| *it >= Some(*id));
    let is_stored = |id: &&LogId<E>| {
        sets.iter()
            .all(|set| 2 * set.iter().filter(|it| has(it, id)).count() > set.len())
    };
    let last = matched.values().flatten().filter(is_stored).max()?;
    Some((metrics.current_term, log_id_to_pb::<E>(last)))
}

/// The positive responses of each peer and group, which the planted bugs `stale-contact` and
/// `stale-vote-counts` take for the response to a later request.
#[derive(Default)]
pub(super) struct Acknowledgements(Mutex<BTreeMap<(SocketAddr, u64), Arc<Notify>>>);

impl Acknowledgements {
    pub(super) fn of(&self, peer: SocketAddr, group: u64) -> Arc<Notify> {
        let mut all = self.0.lock().expect("mutex poisoned");
        all.entry((peer, group)).or_default().clone()
    }
}

/// Waits for `response`, but returns `assumed` if one of the `earlier` requests succeeds first.
pub(super) async fn or_earlier<T>(
    earlier: &Notify,
    assumed: T,
    response: impl Future<Output = T>,
) -> T {
    tokio::select! {
        biased;
        () = earlier.notified() => assumed,
        response = response => response,
    }
}

const COMMIT_DIR: &str = "member";
const COMMIT_FILE: &str = "member/committed";

/// The padded length of an encoded log id in the commit file, in bytes.
const BODY_LEN: usize = 28;

/// The file in which the planted bug `committed-id-first` saves the id of the last committed entry.
/// The file is separate from the log, so the id can become durable before the entry does.
pub(super) struct CommitFile<E: Env> {
    file: <E::Disk as Disk>::File,
}

impl<E: Env> CommitFile<E> {
    /// Opens or creates the file, and returns the log id that it holds.
    pub(super) async fn open(disk: &E::Disk) -> io::Result<(Self, Option<LogId<E>>)> {
        disk.create_dir(COMMIT_DIR).await?;
        let file = disk.open(COMMIT_FILE, OpenMode::OrCreate).await?;
        sync_dir::<E>(disk, COMMIT_DIR).await?;
        let file_bytes = file.read_at(0, file.len().await? as usize).await?;
        // Ignore a torn write, which was never acknowledged.
        let whole = file_bytes
            .split_first_chunk::<4>()
            .filter(|(sum, body)| crc32c::crc32c(body) == u32::from_le_bytes(**sum));
        let saved = whole.and_then(|(_, body)| pb::LogId::decode_length_delimited(body).ok());
        Ok((
            CommitFile { file },
            saved.map(|id| log_id_from_pb::<E>(&id)),
        ))
    }

    /// Writes `id` to the file and syncs the file, even if the log entry with that id is not
    /// durable yet.
    pub(super) async fn save(&self, id: &LogId<E>) -> io::Result<()> {
        let mut body = log_id_to_pb::<E>(id).encode_length_delimited_to_vec();
        body.resize(BODY_LEN, 0);
        self.file
            .write_at(
                0,
                [&crc32c::crc32c(&body).to_le_bytes()[..], &body].concat(),
            )
            .await?;
        self.file.sync_data().await
    }
}
