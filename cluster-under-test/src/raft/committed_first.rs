//! A planted bug: how far the log is committed has a file of its own, which is durable before the entries are.

use super::convert::{LogId, log_id_from, log_id_to};
use crate::{pb::raft as pb, wal::sync_dir};
use prost::Message as _;
use squall_env::{Disk, Env, File as _, OpenMode};
use std::io;

const DIR: &str = "member";
const FILE: &str = "member/committed";

/// The file.
pub(super) struct CommittedFirst<E: Env> {
    file: <E::Disk as Disk>::File,
}

impl<E: Env> CommittedFirst<E> {
    /// Opens it, or makes it, and reads what it says.
    pub(super) async fn open(disk: &E::Disk) -> io::Result<(Self, Option<LogId<E>>)> {
        disk.create_dir(DIR).await?;
        let file = disk.open(FILE, OpenMode::OrCreate).await?;
        sync_dir::<E>(disk, DIR).await?;
        let sealed = file.read_at(0, file.len().await? as usize).await?;
        // What is torn was never relied upon.
        let whole = sealed
            .split_first_chunk::<4>()
            .filter(|(sum, body)| crc32c::crc32c(body) == u32::from_le_bytes(**sum));
        let saved = whole.and_then(|(_, body)| pb::LogId::decode_length_delimited(body).ok());
        Ok((
            CommittedFirst { file },
            saved.map(|id| log_id_from::<E>(&id)),
        ))
    }

    /// Makes it say this, whatever the log holds.
    pub(super) async fn save(&self, id: &LogId<E>) -> io::Result<()> {
        let mut body = log_id_to::<E>(id).encode_length_delimited_to_vec();
        body.resize(BODY, 0);
        self.file
            .write_at(
                0,
                [&crc32c::crc32c(&body).to_le_bytes()[..], &body].concat(),
            )
            .await?;
        self.file.sync_data().await
    }
}

/// The most bytes that a log id takes.
const BODY: usize = 28;
