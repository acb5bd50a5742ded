//! The header that responses share.

use serde::{Deserialize, Serialize};

/// etcd's `ResponseHeader`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Header {
    /// The cluster's id.
    pub cluster: u64,
    /// The id of the member that responded.
    pub member: u64,
    /// The store's revision.
    pub revision: u64,
    /// The Raft term.
    pub term: u64,
}
