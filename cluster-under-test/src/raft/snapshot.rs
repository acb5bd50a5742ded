//! A snapshot, as it lies on the disk and travels to other nodes.

use super::{
    convert::{SnapshotMeta, meta_from},
    long::{HEAD, Long, PART},
};
use crate::{mvcc::Store, pb::internal};
use bytes::Bytes;
use prost::Message;
use squall_env::{Disk, Env, File, Mapped, OpenMode};
use std::io;

/// The directory of snapshots.
pub(super) const DIR: &str = "snap";

/// A longer snapshot than this stays on the disk alone, until a peer needs it.
pub(super) const KEPT_MAX: usize = 4 << 20;

/// What is to be on the disk.
pub(super) enum Content<'c> {
    /// All of it.
    Whole(&'c Bytes),
    /// It is encoded while it is written.
    Long(&'c Long),
}

impl Content<'_> {
    /// Writes a file, durably but for its name.
    pub(super) async fn write_new<E: Env>(&self, disk: &E::Disk, path: &str) -> io::Result<()> {
        let file = disk.open(path, OpenMode::OrCreate).await?;
        file.truncate(0).await?;
        match self {
            // The disk wants a copy: not of all at once.
            Content::Whole(bytes) => {
                for part in bytes.chunks(PART) {
                    file.append(part.to_vec()).await?;
                }
            }
            Content::Long(long) => {
                for part in long.parts() {
                    file.append(part).await?;
                    // All at once, it would be in the way of what the log has to sync meanwhile.
                    file.sync_data().await?;
                }
            }
        }
        file.sync_data().await
    }

    /// What is kept in memory of it.
    pub(super) fn kept(&self) -> Option<Bytes> {
        match self {
            Content::Whole(bytes) if bytes.len() <= KEPT_MAX => Some((*bytes).clone()),
            _ => None,
        }
    }
}

/// The newest snapshot that is durable.
pub(super) struct CurrentSnapshot<E: Env> {
    pub(super) meta: SnapshotMeta<E>,
    /// `None`: it is to be read from its file.
    pub(super) bytes: Option<Bytes>,
}

impl<E: Env> CurrentSnapshot<E> {
    pub(super) fn parts(&self) -> (SnapshotMeta<E>, Option<Bytes>) {
        (self.meta.clone(), self.bytes.clone())
    }
}

/// Reads a snapshot's file. Whether it is as it was written, its checksum says. A long one is memory that the system can take back, if
/// the machine has that.
pub(super) async fn read_whole<E: Env>(
    disk: &E::Disk,
    path: &str,
) -> io::Result<(Bytes, Option<Mapped>)> {
    let file = disk.open(path, OpenMode::Existing).await?;
    let length = file.len().await? as usize;
    let mapped = if length > KEPT_MAX {
        file.map().await?
    } else {
        None
    };
    let bytes = match &mapped {
        Some(mapped) => mapped.bytes.clone(),
        None => Bytes::from(file.read_at(0, length).await?),
    };
    body(&bytes).map_err(|e| spoilt(path, &e))?;
    Ok((bytes, mapped))
}

/// A file that is not as it was written.
pub(super) fn spoilt(path: &str, why: &io::Error) -> io::Error {
    bad_data(format!(
        "{path}: {why}; restore the file, or replace the node"
    ))
}

/// What is on the disk, or came from a peer, cannot be.
pub(super) fn bad_data(what: impl std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.to_string())
}

/// A snapshot file is `crc32c u32 | length u64 | squall.internal.Snapshot`.
pub(super) fn seal(snapshot: &internal::Snapshot) -> Bytes {
    let length = snapshot.encoded_len();
    let mut sealed = Vec::with_capacity(length + HEAD);
    sealed.extend_from_slice(&[0; 4]);
    sealed.extend_from_slice(&(length as u64).to_le_bytes());
    snapshot.encode_raw(&mut sealed);
    let sum = crc32c::crc32c(&sealed[HEAD..]);
    sealed[..4].copy_from_slice(&sum.to_le_bytes());
    Bytes::from(sealed)
}

fn body(sealed: &Bytes) -> io::Result<Bytes> {
    let (sum, length) = match (sealed.get(..4), sealed.get(4..12)) {
        (Some(sum), Some(length)) => (sum, length),
        _ => return Err(bad_data("a snapshot that is cut short")),
    };
    let body = sealed.slice(HEAD..);
    let length = u64::from_le_bytes(length.try_into().map_err(bad_data)?);
    if length != body.len() as u64
        || crc32c::crc32c(&body) != u32::from_le_bytes(sum.try_into().map_err(bad_data)?)
    {
        return Err(bad_data("a snapshot whose checksum does not fit"));
    }
    Ok(body)
}

fn unseal(sealed: &Bytes) -> io::Result<internal::Snapshot> {
    let snapshot = internal::Snapshot::decode(body(sealed)?).map_err(bad_data)?;
    if snapshot.format > 3 {
        return Err(bad_data(format!(
            "a snapshot of format {}, newer than this program: use a newer one",
            snapshot.format
        )));
    }
    Ok(snapshot)
}

/// The place in the log, and the store, of a sealed snapshot.
pub(super) fn opened<E: Env>(sealed: &Bytes) -> io::Result<(SnapshotMeta<E>, Store)> {
    let mut snapshot = unseal(sealed)?;
    let meta = snapshot
        .meta
        .take()
        .ok_or_else(|| bad_data("a snapshot without its place in the log"))?;
    let meta = meta_from::<E>(&meta).map_err(|status| bad_data(status.message()))?;
    Ok((meta, Store::from_snapshot(snapshot)))
}

/// Names sort by their place in the log.
pub(super) fn file_name<E: Env>(meta: &SnapshotMeta<E>) -> String {
    let (term, index) = meta
        .last_log_id
        .as_ref()
        .map_or((0, 0), |id| (id.leader_id.term, id.index));
    format!("{index:016x}-{term:016x}.snap")
}
