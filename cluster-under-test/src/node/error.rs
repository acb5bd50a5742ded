//! The errors that prevent a node from starting or continuing.

use crate::{identity, wal::WalError};
use std::{io, net::SocketAddr};

/// The reason that a node fails to start or has to exit.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration is invalid.
    #[error("bad configuration: {0}")]
    Config(String),
    /// The address is in use or does not belong to this host.
    #[error("cannot listen on {0}: {1}")]
    Listen(SocketAddr, io::Error),
    /// The write-ahead log cannot be opened.
    #[error(transparent)]
    Wal(#[from] WalError),
    /// The snapshot cannot be read.
    #[error("the snapshot cannot be read: {0}")]
    Snapshot(io::Error),
    /// The data directory belongs to another member, or its identity is unreadable.
    #[error(transparent)]
    Identity(#[from] identity::IdentityError),
    /// The cluster has removed this member.
    #[error(
        "member {0:x} was removed from its cluster and cannot rejoin: add a new member with an \
         empty data directory"
    )]
    Removed(u64),
    /// The member has voted or acknowledged entries before, but its disk is now empty.
    #[error(
        "member {0:x} is a voter or has acknowledged entries, but its disk is empty, so its \
         votes and entries are lost. Remove it from the cluster, and add a new member"
    )]
    Lost(u64),
    /// Raft failed to start, or stopped.
    #[error("raft: {0}")]
    Raft(String),
}

impl StartError {
    /// Returns whether the error was caused by a full disk.
    pub(super) fn is_storage_full(&self) -> bool {
        match self {
            StartError::Wal(WalError::Io(e))
            | StartError::Snapshot(e)
            | StartError::Identity(identity::IdentityError::Io(e)) => {
                e.kind() == io::ErrorKind::StorageFull
            }
            _ => false,
        }
    }
}
