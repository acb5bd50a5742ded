//! The calls on files whose callers a report shows. They accompany a history, and do not affect its
//! digest.

use crate::{NodeId, SimTime, calls::FileCall};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The purpose of a call on a file, as far as a disk fault distinguishes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Access {
    /// A read.
    Read,
    /// Any change to a file or to a name.
    Write,
    /// A sync.
    Sync,
}

impl Access {
    /// All kinds.
    pub const ALL: [Access; 3] = [Access::Read, Access::Write, Access::Sync];

    /// Returns the name that reports and known failures use.
    pub fn name(self) -> &'static str {
        match self {
            Access::Read => "read",
            Access::Write => "write",
            Access::Sync => "sync",
        }
    }
}

/// One call of a program on a file of its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileCallRecord {
    /// The calling node.
    pub node: NodeId,
    /// The time of the call.
    #[serde(rename = "at_ns")]
    pub at: SimTime,
    /// The kind of change, or `None` for a read.
    #[serde(rename = "change")]
    pub call: Option<FileCall>,
    /// The path in the data directory.
    pub path: String,
    /// The offset and the length of a read or a write.
    pub range: Option<(u64, u64)>,
    /// The number of bytes that were transferred, if a fault cut the call short.
    pub transferred: Option<u64>,
    /// The name of the error, such as `ENOSPC`.
    pub error: Option<String>,
}

impl FileCallRecord {
    /// Returns the purpose of the call.
    pub fn access(&self) -> Access {
        match self.call {
            None => Access::Read,
            Some(FileCall::Sync) => Access::Sync,
            Some(_) => Access::Write,
        }
    }

    /// Returns whether the call failed or was cut short.
    pub fn has_failed(&self) -> bool {
        self.error.is_some() || self.transferred.is_some()
    }
}

/// Writes a phrase such as `write of log at offset 512 was cut short after 7 of 128 bytes`.
impl fmt::Display for FileCallRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} of {}",
            self.call.map_or("read", FileCall::name),
            self.path
        )?;
        if let Some((offset, _)) = self.range {
            write!(f, " at offset {offset}")?;
        }
        match (&self.error, self.transferred.zip(self.range)) {
            (Some(error), _) => write!(f, " failed with {error}"),
            (None, Some((done, (_, length)))) => {
                write!(f, " was cut short after {done} of {length} bytes")
            }
            (None, None) => Ok(()),
        }
    }
}
