//! The write-ahead log. It stores Raft votes and log entries as one sequence of checksummed
//! records, split into segment files.
//!
//! ```text
//!   wal/0000000000000001.log   [head][vote][entry][entry][committed][truncate][entry] ...
//!   wal/0000000000000002.log   [head: vote, committed, purged as of now][entry] ...
//!
//!   write ─► page cache ─► flusher: one sync_data for all that waits (group commit) ─► callbacks
//! ```
//!
//! A segment file is allocated at its full length before it gets its final name. So writing to it
//! needs no more space, and a shorter file is corrupt.
//!
//! A power loss may keep, lose or tear any unsynced sector, in any order. To distinguish that from
//! corruption ([`segment`]), each record stores its offset, an end mark, and how much of its
//! segment was durable when it was written. Each sector stores where it belongs. Recovery discards
//! torn records, which were never acknowledged, and reports corruption with its file and offset.
//!
//! One task performs group commit. A full disk rejects new entries early, and votes use the
//! reserved space. A vote is synced before it takes effect. The later record that its candidate has
//! won waits for the next sync, because it does not change the node's choice. The last segment is
//! rewritten at boot, because the page cache cannot be trusted after a failed sync.

mod log;
mod record;
mod sector;
mod segment;
mod space;

pub(crate) use log::{OnFlushed, Wal};
pub(crate) use record::Record;
pub(crate) use space::SegmentAllocator;

use crate::bug::Bug;
use squall_env::{Disk, Env};
use std::io;

/// The reason that a log cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum WalError {
    /// A disk operation failed.
    #[error("the log cannot be read: {0}")]
    Io(#[from] io::Error),
    /// The log is damaged in a way that a power loss cannot explain.
    #[error(
        "the log is corrupt: {file} at byte {offset}: {what}; restore the file, or replace the \
         node"
    )]
    Corrupt {
        /// The path of the segment file.
        file: String,
        /// The byte offset in the segment's record stream.
        offset: u64,
        /// A description of the damage.
        what: String,
    },
}

/// The directory of the log's files.
pub const LOG_DIR: &str = space::DIR;

/// Makes a directory's entries durable.
pub(crate) async fn sync_dir<E: Env>(disk: &E::Disk, dir: &str) -> io::Result<()> {
    if E::bug(Bug::NoDirSync) {
        return Ok(());
    }
    disk.sync_dir(dir).await
}
