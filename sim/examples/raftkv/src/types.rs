//! The types of gRPC messages and log entries.

use serde::{Deserialize, Serialize};
use std::io::Cursor;

/// The generated gRPC messages and stubs.
#[allow(missing_docs)]
pub mod pb {
    tonic::include_proto!("raftkv");
}

/// A write, as stored in the Raft log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Put {
    /// The key to write.
    pub key: String,
    /// The new value.
    pub value: u64,
}

openraft::declare_raft_types!(
    /// The openraft type configuration of this service.
    pub TypeConfig:
        D = Put,
        R = (),
);
