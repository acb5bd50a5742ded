//! Reports which files and operations a power loss affected, to help users find a missing sync.

use super::{
    DiskState, PendingSync, SyncTarget,
    inode::{Comparison, Inode},
    tree::Node,
};
use squall_collections::Collect;
use squall_effect::PowerLoss;
use squall_history::{FileLoss, LostOperation, SimTime};
use std::collections::BTreeMap;

impl DiskState {
    /// Cuts the power, and returns what happened to each file and directory that changed. It also
    /// adds to [`DiskState::lost_operations`].
    pub(crate) fn power_loss(
        &mut self,
        now: SimTime,
        mode: PowerLoss,
    ) -> BTreeMap<String, FileLoss> {
        self.write_back(now);
        let paths = self.names.current.paths();
        let at_risk = |(path, node): (&String, &Node)| {
            let (id, file) = self.inodes.get_key_value(&node.inode()?)?;
            file.is_at_risk()
                .then(|| (*id, (path.clone(), file.clone())))
        };
        let files: BTreeMap<u64, (String, Inode)> =
            paths.iter().rev().filter_map(at_risk).collect_map();
        // Syncs in flight never complete.
        let syncs = std::mem::take(&mut self.syncs);
        let syncs = Vec::from_iter(syncs.values().filter(|sync| !sync.done).map(|sync| &**sync));
        let mut loss = self.begin_loss(now, mode);
        let kept = self.draw_surviving_names(&mut loss);
        let mut lost = self.names.lost_operations(kept, |dir, change| {
            let sync = syncs
                .iter()
                .find(|sync| self.covers_name(sync, dir, change));
            sync.map(|sync| sync.requested_at)
        });
        let truncations = self.cut_power(loss, kept);
        for (id, (path, before)) in &files {
            // A file that has lost its name may lack a sync of its data too.
            let absent = Inode::default();
            let after = self.inodes.get(id).unwrap_or(&absent);
            let syncs = syncs.iter().filter_map(|sync| match &sync.target {
                SyncTarget::File {
                    inode, coverage, ..
                } if inode == id => Some((sync.requested_at, coverage)),
                SyncTarget::File { .. } | SyncTarget::Dir { .. } => None,
            });
            let comparison = Comparison {
                path,
                before,
                after,
                lost_truncations: truncations.get(id).copied().unwrap_or(0),
                syncs: syncs.collect(),
            };
            lost.extend(comparison.lost_operations());
        }
        lost.iter_mut().for_each(|it| it.power_loss = now);
        self.lost_operations.extend(combine(lost));
        self.changed_paths(paths, &files)
    }

    /// Returns whether `sync` would have made the change with this number to `dir` durable.
    fn covers_name(&self, sync: &PendingSync, dir: u64, change: u64) -> bool {
        let is_of_dir = matches!(sync.target, SyncTarget::Dir { dir: synced, .. } if synced == dir);
        change <= sync.target.journal_position() && (is_of_dir || self.guarantees.journaled_names)
    }

    /// Compares the disk with the paths and the unsynced `files` that it had `before` a power loss.
    fn changed_paths(
        &self,
        before: BTreeMap<String, Node>,
        files: &BTreeMap<u64, (String, Inode)>,
    ) -> BTreeMap<String, FileLoss> {
        let after = self.names.current.paths();
        let back = after
            .keys()
            .filter(|path| !before.contains_key(*path))
            .map(|path| (path.clone(), FileLoss::Back));
        let mut lost: BTreeMap<String, FileLoss> = back.collect_map();
        for (path, node) in before {
            if after.get(&path) != Some(&node) {
                lost.insert(path, FileLoss::Gone);
                continue;
            }
            let Some((id, (_, file))) = node.inode().and_then(|id| files.get_key_value(&id)) else {
                continue;
            };
            let (was, now) = (file.data(), self.inodes[id].data());
            if was != now {
                let same = was.iter().zip(now).take_while(|(a, b)| a == b).count();
                lost.insert(path, FileLoss::From(same as u64));
            }
        }
        lost
    }
}

/// Of the operations with the same call, path and cause, keeps the first and combines the others.
fn combine(operations: Vec<LostOperation>) -> impl Iterator<Item = LostOperation> {
    let mut groups = BTreeMap::<_, Vec<LostOperation>>::new();
    for next in operations {
        let key = (
            next.path.clone(),
            next.renamed_to.clone(),
            next.call,
            next.cause,
        );
        let group = groups.entry(key).or_default();
        let Some(others) = group.get_mut(1) else {
            group.push(next);
            continue;
        };
        let end = |it: &LostOperation| Some(it.offset? + it.length?);
        let span = others
            .offset
            .min(next.offset)
            .zip(end(others).max(end(&next)));
        others.offset = span.map(|(start, _)| start);
        others.length = span.map(|(start, end)| end - start).or(next.length);
        others.last = next.last;
        others.count += next.count;
        others.torn |= next.torn;
    }
    groups.into_values().flatten()
}
