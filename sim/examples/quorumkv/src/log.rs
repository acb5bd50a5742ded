//! The log of a replica: a record for each version that it took. Each record is durable before the next one is written.

use crate::pb::Version;
use prost::Message;
use squall_env::{Bug, Disk, Env, File, OpenMode};
use std::{collections::BTreeMap, io};

/// The log, and its successor while a node boots.
const LOG: &str = "log";
const NEXT: &str = "log.next";

/// The length and the checksum of a record, four bytes each.
const HEAD: usize = 8;

/// The newest version of each key.
pub(crate) type Versions = BTreeMap<String, Version>;

impl Version {
    /// Its place among the versions of its key.
    pub(crate) fn place(&self) -> (u64, u64) {
        (self.counter, self.writer)
    }
}

/// Keeps it, if it is newer.
pub(crate) fn merge(versions: &mut Versions, version: Version) {
    let held = versions.entry(version.key.clone()).or_default();
    if version.place() > held.place() {
        *held = version;
    }
}

fn record(version: &Version) -> Vec<u8> {
    let body = version.encode_to_vec();
    let head = [
        (body.len() as u32).to_le_bytes(),
        crc32c::crc32c(&body).to_le_bytes(),
    ];
    [&head.concat()[..], &body].concat()
}

/// The record that the data begins with, if it is whole, and its length.
fn read(data: &[u8]) -> Option<(Version, usize)> {
    let head = |at: usize| Some(u32::from_le_bytes(data.get(at..at + 4)?.try_into().ok()?));
    let end = HEAD + head(0)? as usize;
    let body = data.get(HEAD..end)?;
    // Zeros are no record, though the checksum of nothing is 0.
    if body.is_empty() || head(4)? != crc32c::crc32c(body) {
        return None;
    }
    Some((Version::decode(body).ok()?, end))
}

/// An open log.
pub(crate) struct Log<E: Env>(<E::Disk as Disk>::File);

impl<E: Env> Log<E> {
    /// What the log held, in a new file. What remained of the old one is gone with it: a torn record, older versions, and pages that a
    /// failed sync left in the cache.
    pub(crate) async fn open(disk: &E::Disk) -> io::Result<(Log<E>, Versions)> {
        let old = disk.open(LOG, OpenMode::OrCreate).await?;
        let data = old.read_at(0, old.len().await? as usize).await?;
        let (mut versions, mut rest) = (Versions::new(), &data[..]);
        while let Some((version, end)) = read(rest) {
            merge(&mut versions, version);
            rest = &rest[end..];
        }
        // Only the last record may be torn: nobody was told that it is there.
        if (1..rest.len()).any(|at| read(&rest[at..]).is_some()) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the log is damaged: there are records after a broken one",
            ));
        }
        let next = disk.open(NEXT, OpenMode::OrCreate).await?;
        next.truncate(0).await?;
        next.append(versions.values().flat_map(record).collect())
            .await?;
        next.sync_data().await?;
        disk.rename(NEXT, LOG).await?;
        disk.sync_dir("").await?;
        Ok((Log(next), versions))
    }

    /// Ends once the version is durable. After an error nobody knows what is on the disk: the log is to be opened again.
    pub(crate) async fn append(&mut self, version: &Version) -> io::Result<()> {
        if E::bug(Bug("no-sync")) {
            // Only the next version waits for this one.
            self.0.sync_data().await?;
            return self.0.append(record(version)).await.map(drop);
        }
        self.0.append(record(version)).await?;
        self.0.sync_data().await
    }
}
