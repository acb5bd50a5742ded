//! Describes a disk's state for traces and reports.

use super::{DiskState, SyncTarget, tree::Node};
use squall_collections::Collect;
use std::collections::BTreeMap;

impl DiskState {
    /// Returns the path that a sync applies to. The path of a directory ends in a slash.
    pub(super) fn path_of(&self, target: &SyncTarget) -> String {
        let node = match *target {
            SyncTarget::Dir { dir, .. } => Node::Dir(dir),
            SyncTarget::File { inode, .. } => Node::File(inode),
        };
        match (self.names.current.path_of(node), node) {
            (Some(path), Node::Dir(_)) => path + "/",
            (Some(path), Node::File(_)) => path,
            (None, _) => "a file without a name".to_string(),
        }
    }

    /// Returns the files that a power loss could change, each with its number of unsynced bytes.
    /// The number is 0 if only the file's name is not durable.
    pub(crate) fn unsynced_files(&self) -> BTreeMap<String, usize> {
        let durable = self.names.durable.paths();
        let at_risk = |(path, inode): (String, u64)| {
            let bytes = self.inodes[&inode].unsynced_bytes();
            (bytes > 0 || durable.get(&path) != Some(&Node::File(inode))).then_some((path, bytes))
        };
        self.names
            .current
            .files()
            .into_iter()
            .filter_map(at_risk)
            .collect_map()
    }
}
