//! Decides what survives a power loss, for a whole disk.

use super::{DiskState, inode::Loss, tree::Node};
use squall_effect::PowerLoss;
use squall_history::SimTime;
use std::collections::BTreeMap;

impl DiskState {
    /// Prepares a power loss at the time `now`. `mode` decides what happens to unsynced sectors.
    pub(super) fn begin_loss<'s>(&self, now: SimTime, mode: PowerLoss) -> Loss<'s> {
        let mut loss = Loss::new(mode, self.guarantees, self.rng.clone());
        (loss.now, loss.last_sync) = (now, self.last_sync);
        loss.durable_names = self.names.durable_upto(0);
        loss
    }

    /// Decides which pending changes to names survive. Moves them before the others, and returns
    /// their number.
    pub(super) fn draw_surviving_names(&mut self, loss: &mut Loss<'_>) -> usize {
        self.has_lost_power = true;
        let prefix = loss.below(self.names.pending() as u64 + 1) as usize;
        let kept = match loss.mode {
            PowerLoss::Everything => 0,
            PowerLoss::Chance | PowerLoss::Torn if self.guarantees.journaled_names => prefix,
            PowerLoss::Chance | PowerLoss::Torn => {
                let kept = self.names.reorder(prefix, || loss.reorders(1, 2));
                self.names.restore_old_names(kept, || loss.reorders(1, 4));
                kept
            }
        };
        loss.durable_names = self.names.durable_upto(kept);
        if self.safer.names.is_empty() {
            return kept;
        }
        (self.names).rescue(kept, |path| self.safer.keeps_name(path))
    }

    /// Applies a power loss, which the first `kept` changes to names survive. Returns the number of
    /// truncations that each file lost.
    pub(super) fn cut_power(&mut self, mut loss: Loss<'_>, kept: usize) -> BTreeMap<u64, usize> {
        assert!(
            self.blocking.is_empty(),
            "{} blocking syncs were not reverted before a power loss",
            self.blocking.len()
        );
        self.free_at = SimTime(0);
        self.read_only = None;
        self.cached.clear();
        let protected = self.protected_files();
        self.names.power_loss(kept);
        let is_lost = |id: &u64| self.names.current.links(Node::File(*id)) == 0;
        for id in Vec::from_iter(self.inodes.keys().copied().filter(is_lost)) {
            self.drop_inode(id);
        }
        let mut truncations = BTreeMap::new();
        for (id, file) in &mut self.inodes {
            loss.file = *id;
            // A protected file makes its random choices too, so that those of the others stay the same.
            let whole = protected.contains(id).then(|| file.clone());
            let mut undone = file.power_loss(&mut loss);
            if let Some(whole) = whole {
                (*file, undone) = (whole.into_durable(), 0);
            }
            truncations.insert(*id, undone);
        }
        self.rng = loss.rng;
        truncations
    }
}
