//! Reports which files a power loss changed, to help users find a missing sync.

use super::{DiskState, tree::Node};
use squall_effect::PowerLoss;
use squall_history::{FileLoss, SimTime};
use std::collections::BTreeMap;

impl DiskState {
    /// Cuts the power, and returns what happened to each file and directory that changed.
    pub(crate) fn power_loss(
        &mut self,
        now: SimTime,
        mode: PowerLoss,
    ) -> BTreeMap<String, FileLoss> {
        self.write_back(now);
        let at_risk = |inode: u64| {
            self.inodes[&inode]
                .is_at_risk()
                .then(|| (inode, self.inodes[&inode].data().to_vec()))
        };
        let before: BTreeMap<String, (Node, _)> = self
            .names
            .current
            .paths()
            .into_iter()
            .map(|(path, node)| (path, (node, node.inode().and_then(at_risk))))
            .collect();
        self.cut_power(mode);
        let after = self.names.current.paths();
        let back = after
            .keys()
            .filter(|path| !before.contains_key(*path))
            .map(|path| (path.clone(), FileLoss::Back));
        let mut lost: BTreeMap<String, FileLoss> = back.collect();
        for (path, (node, data)) in before {
            if after.get(&path) != Some(&node) {
                lost.insert(path, FileLoss::Gone);
                continue;
            }
            let Some((inode, was)) = data else { continue };
            let now = self.inodes[&inode].data();
            if was != now {
                let same = was.iter().zip(now).take_while(|(a, b)| a == b).count();
                lost.insert(path, FileLoss::From(same as u64));
            }
        }
        lost
    }
}
