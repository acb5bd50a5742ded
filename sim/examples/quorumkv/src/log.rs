//! A replica's log, with one record for each version that it accepted. Each record is durable
//! before the next one is written.

use crate::pb::Version;
use prost::Message;
use squall_env::{Bug, Disk, Env, File, OpenMode};
use std::{collections::BTreeMap, io};

/// The file name of the log.
const LOG_FILE: &str = "log";
/// The compacted log that a node writes at startup, before renaming it to [`LOG_FILE`].
const NEXT_LOG_FILE: &str = "log.next";

/// The size in bytes of a record's header: a four-byte length and a four-byte checksum.
const HEADER_LEN: usize = 8;

/// The newest version of each key.
pub(crate) type Versions = BTreeMap<String, Version>;

impl Version {
    /// Returns the pair by which the versions of a key are ordered.
    pub(crate) fn timestamp(&self) -> (u64, u64) {
        (self.counter, self.writer)
    }
}

/// Stores `version` if it is newer than the one in `versions`.
pub(crate) fn merge(versions: &mut Versions, version: Version) {
    let stored = versions.entry(version.key.clone()).or_default();
    if version.timestamp() > stored.timestamp() {
        *stored = version;
    }
}

fn encode(version: &Version) -> Vec<u8> {
    let body = version.encode_to_vec();
    let header = [
        (body.len() as u32).to_le_bytes(),
        crc32c::crc32c(&body).to_le_bytes(),
    ];
    [&header.concat()[..], &body].concat()
}

/// Decodes the record at the start of `data`, and returns it with its length in bytes. Returns
/// `None` if it is incomplete or corrupt.
fn decode(data: &[u8]) -> Option<(Version, usize)> {
    let header = |at: usize| Some(u32::from_le_bytes(data.get(at..at + 4)?.try_into().ok()?));
    let end = HEADER_LEN + header(0)? as usize;
    let body = data.get(HEADER_LEN..end)?;
    // Reject empty bodies, or a run of zeros would be a valid record: the checksum of no bytes is
    // 0.
    if body.is_empty() || header(4)? != crc32c::crc32c(body) {
        return None;
    }
    Some((Version::decode(body).ok()?, end))
}

/// An open log.
pub(crate) struct Log<E: Env>(<E::Disk as Disk>::File);

impl<E: Env> Log<E> {
    /// Reads the log and rewrites it to a new file. This discards a torn last record, superseded
    /// versions, and pages that a failed sync left in the cache.
    pub(crate) async fn open(disk: &E::Disk) -> io::Result<(Log<E>, Versions)> {
        let old = disk.open(LOG_FILE, OpenMode::OrCreate).await?;
        let data = old.read_at(0, old.len().await? as usize).await?;
        let (mut versions, mut rest) = (Versions::new(), &data[..]);
        while let Some((version, end)) = decode(rest) {
            merge(&mut versions, version);
            rest = &rest[end..];
        }
        // Only the last record may be torn, because it was never acknowledged.
        if (1..rest.len()).any(|at| decode(&rest[at..]).is_some()) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the log is damaged: there are records after a broken one",
            ));
        }
        let next = disk.open(NEXT_LOG_FILE, OpenMode::OrCreate).await?;
        next.truncate(0).await?;
        next.append(versions.values().flat_map(encode).collect())
            .await?;
        next.sync_data().await?;
        disk.rename(NEXT_LOG_FILE, LOG_FILE).await?;
        disk.sync_dir("").await?;
        Ok((Log(next), versions))
    }

    /// Appends `version` and waits until it is durable. After an error the file's contents are
    /// unknown, so the log must be reopened.
    pub(crate) async fn append(&mut self, version: &Version) -> io::Result<()> {
        if E::bug(Bug("no-sync")) {
            // Syncs before the write instead of after it, so only the previous record is durable.
            self.0.sync_data().await?;
            return self.0.append(encode(version)).await.map(drop);
        }
        self.0.append(encode(version)).await?;
        self.0.sync_data().await
    }
}
