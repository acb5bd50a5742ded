//! The faulty code of the planted bugs in the Raft layer. None of it runs unless its bug is
//! enabled.

use super::{
    Raft, StateMachine,
    applied_state::AppliedState,
    convert::{LogId, SnapshotMeta, log_id_from_pb, log_id_to_pb, vote_reply_to_pb},
    server::raft_error,
    snapshot::{self, encode_file},
    types::Types,
};
use crate::{
    mvcc::apply_once,
    pb::{internal, raft as pb},
    wal::sync_dir,
};
use bytes::Bytes;
use openraft::{
    raft::{VoteRequest, VoteResponse},
    storage::RaftStateMachine as _,
};
use openraft_rt::WatchReceiver as _;
use prost::Message as _;
use squall_env::{Disk, Env, File as _, OpenMode};
use std::io;
use tonic::Status;

/// Implements `candidate-lies`: makes a vote request claim a log that is more up to date than any
/// voter's.
pub(super) fn overstate_log<E: Env>(request: &mut VoteRequest<Types<E>>) {
    if let Some(last) = &mut request.last_log_id {
        last.leader_id.term = request.vote.leader_id.term;
        last.index += 1_000_000;
    }
}

/// Returns whether a vote request comes from a node outside the applied membership.
pub(super) fn is_from_non_member<E: Env>(
    machine: &StateMachine<E>,
    request: &VoteRequest<Types<E>>,
) -> bool {
    let state = machine.state();
    let membership = state.membership.membership();
    let candidate = request.vote.leader_id.voted_for;
    // The membership is empty until the first election.
    membership.nodes().next().is_some() && membership.get_node(&candidate).is_none()
}

/// Implements `removed-campaigns`: grants a pre-vote without any checks.
pub(super) fn grant_pre_vote<E: Env>(request: &VoteRequest<Types<E>>) -> pb::VoteReply {
    vote_reply_to_pb::<E>(&VoteResponse {
        vote: request.vote,
        vote_granted: true,
        last_log_id: request.last_log_id,
    })
}

/// Implements `removed-campaigns`: adopts a candidate's higher term even though a leader is active,
/// as Raft does without section 4.2.3 of the thesis. The candidate gets an error instead of a vote.
pub(super) async fn adopt_term<E: Env>(raft: &Raft<E>, request: VoteRequest<Types<E>>) -> Status {
    let last_log_id = raft.data_metrics().borrow_watched().last_log;
    let forced = VoteRequest {
        last_log_id,
        leadership_transfer: true,
        ..request
    };
    let _ = raft.vote(forced).await;
    raft_error("a vote for whoever is no member")
}

/// Implements `stale-snapshot-installs`: installs a snapshot without letting Raft check its age.
pub(super) async fn install_unchecked<E: Env>(
    machine: &StateMachine<E>,
    meta: &SnapshotMeta<E>,
    data: &Bytes,
) -> Result<(), Status> {
    let mut machine = machine.clone();
    let result = machine.install_snapshot(meta, data.clone()).await;
    result.map_err(raft_error)
}

/// Implements `applied-ahead-of-data`: writes a snapshot's data, and only then reads the applied
/// index, which may have advanced meanwhile.
pub(super) async fn read_meta_after_writing_data<E: Env>(
    machine: &StateMachine<E>,
    disk: &E::Disk,
    data: &internal::Snapshot,
) -> io::Result<SnapshotMeta<E>> {
    let path = format!("{}/data.tmp", snapshot::DIR);
    let file = disk.open(&path, OpenMode::OrCreate).await?;
    file.truncate(0).await?;
    file.append(encode_file(data).to_vec()).await?;
    file.sync_data().await?;
    Ok(machine.state().meta())
}

/// Implements `snapshot-without-sessions`: drops the cached responses of all sessions.
pub(super) fn drop_cached_responses(snapshot: &mut internal::Snapshot) {
    for session in &mut snapshot.sessions {
        session.answers.clear();
    }
}

/// Returns whether nothing has been applied since `state` was loaded from the durable snapshot.
pub(super) fn is_at_snapshot<E: Env>(machine: &StateMachine<E>, state: &AppliedState<E>) -> bool {
    state.recent.is_empty() && machine.durable_snapshot() == state.last_applied
}

/// Implements `diverged-but-ready`: applies a command one extra time, before the caller applies it
/// normally.
pub(super) fn apply_extra_time<E: Env>(
    state: &mut AppliedState<E>,
    command: &internal::Command,
    term: u64,
) {
    if let Some(applied) = apply_once::<E>(&mut state.store, command, term) {
        state.recent.record(&state.store, applied.revision);
    }
}

const COMMIT_DIR: &str = "member";
const COMMIT_FILE: &str = "member/committed";

/// The padded length of an encoded log id in the commit file, in bytes.
const BODY_LEN: usize = 28;

/// The file in which `committed-id-first` saves the id of the last committed entry. It is separate
/// from the log, so it can become durable before the entries do.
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

    /// Writes and syncs `id`, whether or not the log is durable up to it.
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
