//! File operations that a power loss undid. They accompany a history, and do not affect its digest.

use crate::{NodeId, SimTime, calls::FileCall, file_calls::FileCallRecord};
use serde::{Deserialize, Serialize};

/// A kind of change to a file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FileChange {
    /// Any call that writes data.
    Write,
    /// Stores through a shared mapping.
    Store,
    /// A change to a smaller length.
    Truncate,
    /// A change to a greater length.
    Extend,
    /// A new name: a file, a directory or a link.
    Create,
    /// A move to another name.
    Rename,
    /// The removal of a name.
    Remove,
}

impl FileChange {
    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        match self {
            FileChange::Write => "write",
            FileChange::Store => "store",
            FileChange::Truncate => "truncate",
            FileChange::Extend => "extend",
            FileChange::Create => "create",
            FileChange::Rename => "rename",
            FileChange::Remove => "remove",
        }
    }
}

/// The reason why an operation was not durable. The most suspicious one sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LossCause {
    /// Its sync failed, which dropped the data.
    SyncFailed,
    /// No sync covered it.
    NotSynced,
    /// Its sync had begun, but had not completed.
    SyncIncomplete,
}

/// One operation, or several similar ones on one path, that a power loss undid wholly or in part.
///
/// Paths are relative to the node's data directory, and that of a directory ends in a slash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LostOperation {
    /// The node that lost power.
    pub node: NodeId,
    /// The time of the power loss.
    #[serde(rename = "power_loss_ns")]
    pub power_loss: SimTime,
    /// The time of the first operation.
    #[serde(rename = "at_ns")]
    pub at: SimTime,
    /// The time of the last operation.
    #[serde(rename = "last_ns")]
    pub last: SimTime,
    /// The kind of the operations.
    pub call: FileChange,
    /// The path that they applied to.
    pub path: String,
    /// The destination of a rename, or the later path of a file that was renamed after the operation.
    pub renamed_to: Option<String>,
    /// The first byte that was written.
    pub offset: Option<u64>,
    /// The number of bytes from `offset` to the last that was written, or else the file's new length.
    pub length: Option<u64>,
    /// The number of operations.
    pub count: u64,
    /// True if a part of an operation's data survived.
    pub torn: bool,
    /// The reason why the operations were not durable.
    pub cause: LossCause,
    /// The start of the sync that failed or was incomplete, or else of the file's last sync.
    #[serde(rename = "sync_ns")]
    pub sync: Option<SimTime>,
}

impl LostOperation {
    /// Returns whether `call`, in a run of the same plan, is the first of these operations.
    pub fn is_made_by(&self, call: &FileCallRecord) -> bool {
        let kind = match self.call {
            FileChange::Write => FileCall::Write,
            FileChange::Truncate | FileChange::Extend => FileCall::Truncate,
            FileChange::Create => FileCall::Create,
            FileChange::Rename => FileCall::Rename,
            FileChange::Remove => FileCall::Remove,
            FileChange::Store => return false,
        };
        (self.node, self.at, Some(kind)) == (call.node, call.at, call.call)
            && self.path.trim_end_matches('/') == call.path
    }

    /// Describes one operation that was never synced. The node and the power loss are left at 0.
    pub fn new(at: SimTime, call: FileChange, path: String) -> LostOperation {
        LostOperation {
            node: NodeId(0),
            power_loss: SimTime(0),
            at,
            last: at,
            call,
            path,
            renamed_to: None,
            offset: None,
            length: None,
            count: 1,
            torn: false,
            cause: LossCause::NotSynced,
            sync: None,
        }
    }
}
