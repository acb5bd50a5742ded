//! The file that records which cluster and member a data directory belongs to.
//!
//! It is written once, before any other data, and checked at every start.

use crate::{pb::internal::Identity, wal::sync_dir};
use prost::Message as _;
use squall_env::{Disk, Env, File, OpenMode};
use std::io;

const DIR: &str = "member";
const FILE: &str = "member/identity";
const TEMPORARY: &str = "member/identity.tmp";

/// The reason that a data directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The directory belongs to another cluster.
    #[error(
        "the data directory belongs to cluster {theirs:x}, but this member is in cluster \
         {ours:x}: use another --data-dir, or the right --initial-cluster"
    )]
    Cluster {
        /// The cluster id stored in the directory.
        theirs: u64,
        /// The configured cluster id.
        ours: u64,
    },
    /// The directory belongs to another member.
    #[error(
        "the data directory belongs to member {theirs:x}, but this is member {ours:x}: use \
         another --data-dir, or the right --name"
    )]
    Member {
        /// The member id stored in the directory.
        theirs: u64,
        /// The configured member id.
        ours: u64,
    },
    /// The identity file cannot be read or written.
    #[error("cannot access the data directory's identity file: {0}")]
    Io(#[from] io::Error),
}

/// Reads the ids of the cluster and member that a data directory belongs to. Returns `None` if the
/// directory is new.
pub async fn read<E: Env>(disk: &E::Disk) -> io::Result<Option<Identity>> {
    disk.create_dir(DIR).await?;
    if !disk.list(DIR).await?.iter().any(|name| name == "identity") {
        return Ok(None);
    }
    let file = disk.open(FILE, OpenMode::Existing).await?;
    let bytes = file.read_at(0, file.len().await? as usize).await?;
    let damaged = || {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("{FILE} is damaged; restore it, or replace the member"),
        )
    };
    let (sum, body) = bytes.split_first_chunk::<4>().ok_or_else(damaged)?;
    if crc32c::crc32c(body) != u32::from_le_bytes(*sum) {
        return Err(damaged());
    }
    Identity::decode(body).map(Some).map_err(|_| damaged())
}

/// Writes this member's cluster id and member id to a new data directory. If the directory already
/// has ids, checks that they match.
pub(crate) async fn claim<E: Env>(
    disk: &E::Disk,
    cluster_id: u64,
    member_id: u64,
) -> Result<(), IdentityError> {
    if let Some(stored) = read::<E>(disk).await? {
        if stored.cluster_id != cluster_id {
            return Err(IdentityError::Cluster {
                theirs: stored.cluster_id,
                ours: cluster_id,
            });
        }
        if stored.member_id != member_id {
            return Err(IdentityError::Member {
                theirs: stored.member_id,
                ours: member_id,
            });
        }
        // The process that wrote the file may have crashed before syncing the directory.
        return Ok(sync_dir::<E>(disk, DIR).await?);
    }
    let body = Identity {
        cluster_id,
        member_id,
    }
    .encode_to_vec();
    let bytes = [&crc32c::crc32c(&body).to_le_bytes()[..], &body].concat();
    let file = disk.open(TEMPORARY, OpenMode::OrCreate).await?;
    file.truncate(0).await?;
    file.append(bytes).await?;
    file.sync_data().await?;
    disk.rename(TEMPORARY, FILE).await?;
    Ok(sync_dir::<E>(disk, DIR).await?)
}
