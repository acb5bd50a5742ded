//! Changes to the effect of a power loss, with which experiments find the cause of a failure.

use super::{DiskGuarantees, DiskState, tree::Node};
use squall_collections::Collect;
use squall_history::calls::matches_pattern;
use std::collections::BTreeSet;

/// The ways in which the disks are safer than they would otherwise be. Patterns are those of call
/// triggers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SaferDisks {
    /// The files whose contents and length survive every power loss.
    pub(crate) contents: Vec<String>,
    /// The paths whose creation, renaming and removal survive every power loss.
    pub(crate) names: Vec<String>,
    /// If true, the disks give all [`DiskGuarantees`], whatever a program's settings are.
    pub(crate) is_ext4: bool,
}

impl SaferDisks {
    pub(super) fn keeps_name(&self, path: &str) -> bool {
        matches_any(&self.names, path.trim_end_matches('/'))
    }
}

fn matches_any(patterns: &[String], path: &str) -> bool {
    patterns.iter().any(|it| matches_pattern(it, path))
}

impl DiskState {
    pub(crate) fn make_safer(&mut self, safer: SaferDisks) {
        self.safer = safer;
        self.set_guarantees(self.guarantees);
    }

    pub(super) fn set_guarantees(&mut self, guarantees: DiskGuarantees) {
        self.guarantees = DiskGuarantees {
            atomic_sectors: guarantees.atomic_sectors || self.safer.is_ext4,
            journaled_names: guarantees.journaled_names || self.safer.is_ext4,
        };
    }

    /// Returns the inodes whose contents must survive a power loss.
    pub(super) fn protected_files(&self) -> BTreeSet<u64> {
        if self.safer.contents.is_empty() {
            return BTreeSet::new();
        }
        // A file whose removal is lost comes back under its durable name.
        let all = [&self.names.current, &self.names.durable].map(|tree| tree.paths());
        let protected = |(path, node): (String, Node)| {
            node.inode()
                .filter(|_| matches_any(&self.safer.contents, &path))
        };
        all.into_iter()
            .flatten()
            .filter_map(protected)
            .collect_set()
    }
}
