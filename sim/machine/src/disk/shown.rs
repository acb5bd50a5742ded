//! What people are shown of a disk.

use super::{DiskState, SyncTarget};
use squall_collections::CollectTree;
use std::collections::BTreeMap;

impl DiskState {
    /// What a sync is about: a directory's name ends in a slash.
    pub(super) fn named(&self, target: &SyncTarget) -> String {
        match target {
            SyncTarget::Dir { dir, .. } => format!("{dir}/"),
            SyncTarget::File { inode, .. } => {
                let name = self.names.iter().find(|(_, named)| *named == inode).map(|(name, _)| name.clone());
                name.unwrap_or_else(|| "a file without a name".to_string())
            }
        }
    }

    /// The files that are not durable as they are, and how many of their bytes; of one whose name is not, 0 at least.
    pub(crate) fn not_durable(&self) -> BTreeMap<String, usize> {
        let bytes =
            self.names.iter().map(|(name, inode)| (name, self.durable_names.get(name) == Some(inode), self.inodes[inode].not_durable()));
        bytes.filter(|(_, is_named, bytes)| !is_named || *bytes > 0).map(|(name, _, bytes)| (name.clone(), bytes)).collect_tree()
    }
}
