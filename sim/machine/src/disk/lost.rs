//! What a power loss took, for whoever looks for the sync that is missing.

use super::DiskState;
use squall_collections::CollectTree;
use squall_effect::PowerLoss;
use squall_history::Loss;
use std::collections::BTreeMap;

impl DiskState {
    /// The power goes. Answers what that did to each file that is not as it was.
    pub(crate) fn power_loss(&mut self, fate: PowerLoss) -> BTreeMap<String, Loss> {
        let at_risk = |inode: &u64| self.inodes[inode].is_at_risk().then(|| self.inodes[inode].data().to_vec());
        let before: BTreeMap<String, (u64, Option<Vec<u8>>)> =
            self.names.iter().map(|(name, inode)| (name.clone(), (*inode, at_risk(inode)))).collect_tree();
        self.cut_power(fate);
        let back = self.names.keys().filter(|name| !before.contains_key(*name)).map(|name| (name.clone(), Loss::Back));
        let mut lost: BTreeMap<String, Loss> = back.collect_tree();
        for (name, (inode, data)) in before {
            if self.names.get(&name) != Some(&inode) {
                lost.insert(name, Loss::Gone);
                continue;
            }
            let (Some(was), now) = (data, self.inodes[&inode].data()) else { continue };
            if was != now {
                let same = was.iter().zip(now).take_while(|(a, b)| a == b).count();
                lost.insert(name, Loss::From(same as u64));
            }
        }
        lost
    }
}
