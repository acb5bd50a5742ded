//! The faulty code of planted bugs in Raft's network and log storage. None of it runs unless its
//! bug is enabled.

use super::{
    convert::{LogId, log_id_from_pb, log_id_to_pb},
    types::Types,
};
use crate::{pb::raft as pb, wal::sync_dir};
use openraft::raft::VoteRequest;
use prost::Message as _;
use squall_env::{Disk, Env, File as _, OpenMode};
use std::io;

/// Implements the planted bug `candidate-lies`: makes a vote request claim a log that is more up to
/// date than any voter's.
pub(super) fn overstate_log<E: Env>(request: &mut VoteRequest<Types<E>>) {
    if let Some(last) = &mut request.last_log_id {
        last.leader_id.term = request.vote.leader_id.term;
        last.index += 1_000_000;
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
