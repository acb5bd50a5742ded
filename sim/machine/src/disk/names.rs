//! The directory tree. A change is visible at once, and durable after a sync of the directory that
//! holds the entry.

use super::tree::{Entry, Node, Tree, components, error};
use squall_collections::{Collect, DynSort};
use squall_history::{FileChange, LossCause, LostOperation, SimTime};
use std::{
    collections::BTreeSet,
    io::{self, ErrorKind},
};

/// A change to the directory tree that is not durable yet: a creation (`from` is `None`), a removal
/// (`to` is `None`) or a rename.
#[derive(Clone)]
struct Change {
    ordinal: u64,
    at: SimTime,
    node: Node,
    from: Option<Entry>,
    to: Option<Entry>,
    /// The directory that this change removes or replaces.
    removes_dir: Option<u64>,
    /// The directories that must be durable before this change becomes durable. Otherwise a power
    /// loss could lose a file or directory that was moved into one of them.
    needs_dirs: Vec<u64>,
    /// True for a move of a file to another directory, until the one that it left is synced.
    needs_source_sync: bool,
}

impl Change {
    fn apply(&self, tree: &mut Tree) {
        if let Some(from) = &self.from {
            tree.remove(from);
        }
        if let Some(to) = &self.to {
            tree.insert(to, self.node);
        }
    }
}

/// The directory tree as processes see it, the durable tree on the device, and the pending changes
/// that separate the two.
#[derive(Clone, Default)]
pub(super) struct Names {
    pub(super) current: Tree,
    pub(super) durable: Tree,
    pending: Vec<Change>,
    /// The removals of the old names of moved files whose new names are durable. A power loss rarely
    /// undoes these, so `durable` includes them.
    old_names: Vec<Change>,
    /// The number of changes to the directory tree so far, which is also the sequence number of the
    /// latest change.
    pub(super) changes: u64,
    /// The number of changes that preceded the latest completed sync of anything.
    pub(super) last_synced: u64,
    last_dir: u64,
    /// The time of the next change.
    pub(super) now: SimTime,
    /// The inodes that have lost a name, and so may have become unreachable.
    unlinked: BTreeSet<u64>,
}

impl Names {
    /// Returns an empty tree whose new directories have ids greater than `last_dir`.
    pub(super) fn numbered_after(last_dir: u64) -> Names {
        Names {
            last_dir,
            ..Names::default()
        }
    }

    fn record(&mut self, node: Node, from: Option<Entry>, to: Option<Entry>, needs_dirs: Vec<u64>) {
        self.changes += 1;
        let removed = to
            .as_ref()
            .map_or(Some(node), |to| self.current.node_at(to));
        self.unlinked.extend(removed.and_then(Node::inode));
        let changes_dir = matches!((&from, &to), (Some(from), Some(to)) if from.0 != to.0);
        let change = Change {
            needs_source_sync: changes_dir && node.inode().is_some(),
            ordinal: self.changes,
            at: self.now,
            node,
            from,
            to,
            removes_dir: removed.and_then(Node::dir),
            needs_dirs,
        };
        change.apply(&mut self.current);
        self.pending.push(change);
    }

    /// Creates a directory entry at `path` for a new file or directory.
    pub(super) fn link(&mut self, path: &str, node: Node) -> io::Result<()> {
        if self.current.get(path).is_ok() {
            return Err(error(ErrorKind::AlreadyExists, path));
        }
        let (entry, _) = self.current.entry(path)?;
        self.record(node, None, Some(entry), Vec::new());
        Ok(())
    }

    /// Adds an entry for a new file, or for a new directory if `inode` is `None`, as if it had always
    /// existed. No other change becomes durable.
    pub(super) fn preinstall(&mut self, entry: &Entry, node: Node) {
        self.current.insert(entry, node);
        self.durable.insert(entry, node);
    }

    /// Creates one directory, like `mkdir`.
    pub(super) fn create_dir(&mut self, path: &str) -> io::Result<()> {
        self.last_dir += 1;
        self.link(path, Node::Dir(self.last_dir))
    }

    /// Creates a directory and its missing parents, and makes all of their entries durable.
    pub(super) fn create_dir_durably(&mut self, path: &str) -> io::Result<()> {
        let (mut prefix, mut dirs) = (String::new(), Vec::new());
        for name in components(path) {
            prefix = if prefix.is_empty() {
                name.to_string()
            } else {
                format!("{prefix}/{name}")
            };
            if self.current.get(&prefix).is_err() {
                self.create_dir(&prefix)?;
            }
            dirs.push(self.current.get(&prefix)?);
        }
        if dirs.last().is_some_and(|last| last.inode().is_some()) {
            return Err(error(ErrorKind::AlreadyExists, path));
        }
        self.commit(|change| dirs.contains(&change.node));
        Ok(())
    }

    /// Checks that `node` may be removed or replaced. It must be an empty directory if `is_dir` is
    /// true, and a file otherwise.
    fn check_removable(&self, node: Node, is_dir: bool, path: &str) -> io::Result<()> {
        match (node, is_dir) {
            (Node::File(_), true) => Err(error(ErrorKind::NotADirectory, path)),
            (Node::Dir(_), false) => Err(error(ErrorKind::IsADirectory, path)),
            (Node::Dir(dir), true) if self.current.children(dir).next().is_some() => {
                Err(error(ErrorKind::DirectoryNotEmpty, path))
            }
            (Node::Dir(_), true) | (Node::File(_), false) => Ok(()),
        }
    }

    /// Removes the entry at `path` and returns its node, which must be an empty directory if
    /// `is_dir` is true, and a file otherwise.
    pub(super) fn remove(&mut self, path: &str, is_dir: bool) -> io::Result<Node> {
        let node = self.current.get(path)?;
        self.check_removable(node, is_dir, path)?;
        let (entry, _) = self.current.entry(path)?;
        self.record(node, Some(entry), None, Vec::new());
        Ok(node)
    }

    /// Renames a file or a directory, and returns the node that it replaced.
    pub(super) fn rename(&mut self, from: &str, to: &str) -> io::Result<Option<Node>> {
        let ((source, source_dirs), (target, target_dirs)) =
            (self.current.entry(from)?, self.current.entry(to)?);
        let node = self.current.get(from)?;
        if source == target {
            return Ok(None);
        }
        if node.dir().is_some_and(|dir| target_dirs.contains(&dir)) {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                format!("cannot move {from} into itself, to {to}"),
            ));
        }
        let replaced = self.current.node_at(&target);
        if let Some(replaced) = replaced {
            if replaced.dir().is_some_and(|dir| source_dirs.contains(&dir)) {
                return Err(error(ErrorKind::DirectoryNotEmpty, to));
            }
            self.check_removable(replaced, node.dir().is_some(), to)?;
        }
        let moves_durable_node =
            source.0 != target.0 && (node.dir().is_some() || self.durable.links(node) > 0);
        self.record(
            node,
            Some(source),
            Some(target),
            if moves_durable_node {
                target_dirs
            } else {
                Vec::new()
            },
        );
        Ok(replaced)
    }

    /// Completes a sync of `dir`, making its changes durable up to change number `upto`. A rename
    /// counts as a change to the destination directory, but can leave the old name behind.
    pub(super) fn synced(&mut self, dir: u64, upto: u64) {
        assert!(
            upto <= self.changes,
            "a directory sync covers {upto} name changes, but only {} were made",
            self.changes
        );
        let has_left = |change: &Change| {
            change.ordinal <= upto && change.from.as_ref().is_some_and(|entry| entry.0 == dir)
        };
        self.old_names.retain(|change| !has_left(change));
        for change in self.pending.iter_mut().filter(|change| has_left(change)) {
            change.needs_source_sync = false;
        }
        self.commit(|change| {
            change.ordinal <= upto
                && change
                    .to
                    .as_ref()
                    .or(change.from.as_ref())
                    .is_some_and(|entry| entry.0 == dir)
        });
    }

    /// Makes all changes durable up to change number `upto`, as a journal commit does.
    pub(super) fn commit_journal(&mut self, upto: u64) {
        self.old_names.retain(|change| change.ordinal > upto);
        self.commit_first(
            self.pending
                .partition_point(|change| change.ordinal <= upto),
        );
    }

    /// Makes the changes before `time` durable.
    pub(super) fn write_back(&mut self, time: SimTime) {
        self.old_names.retain(|change| change.at >= time);
        self.commit_first(self.pending.partition_point(|change| change.at < time));
    }

    fn commit_first(&mut self, count: usize) {
        for change in self.pending.drain(..count) {
            change.apply(&mut self.durable);
        }
    }

    /// Returns for each pending change whether it is selected, or a selected one depends on it. A
    /// change depends on earlier changes to the same directory or entry, and if `by_file` is true, to
    /// other names of the same file. The removal of a directory also depends on the changes that
    /// emptied it.
    fn with_dependencies(
        &self,
        by_file: bool,
        mut selected: impl FnMut(&Change) -> bool,
    ) -> Vec<bool> {
        let (mut nodes, mut entries, mut emptied) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        let mut is_committed = vec![false; self.pending.len()];
        for (index, change) in self.pending.iter().enumerate().rev() {
            let touched = || change.from.iter().chain(&change.to);
            let is_needed = nodes.contains(&change.node)
                || touched().any(|entry| entries.contains(&entry) || emptied.contains(&entry.0));
            if is_needed || selected(change) {
                is_committed[index] = true;
                nodes.extend(
                    change
                        .needs_dirs
                        .iter()
                        .map(|dir| Node::Dir(*dir))
                        .chain(Some(change.node).filter(|it| by_file || it.dir().is_some())),
                );
                entries.extend(touched());
                emptied.extend(change.removes_dir);
            }
        }
        is_committed
    }

    /// Makes the selected changes durable, together with the earlier changes that they depend on.
    fn commit(&mut self, selected: impl FnMut(&Change) -> bool) {
        let is_committed = self.with_dependencies(false, selected);
        for (change, is_committed) in std::mem::take(&mut self.pending)
            .into_iter()
            .zip(is_committed)
        {
            if is_committed {
                change.apply(&mut self.durable);
                if change.needs_source_sync {
                    self.old_names.push(Change { to: None, ..change });
                }
            } else {
                self.pending.push(change)
            }
        }
    }

    /// Lets `chance` pick changes after the first `kept` that survive a power loss out of order. Moves
    /// them behind that prefix, and returns its new length.
    ///
    /// This needs a sync, with which btrfs logs the current names of only some files.
    pub(super) fn reorder(&mut self, kept: usize, mut chance: impl FnMut() -> bool) -> usize {
        let next = self.pending.get(kept + 1);
        if next.is_none_or(|next| next.ordinal > self.last_synced) || !chance() {
            return kept;
        }
        let count = self.pending.len();
        self.skip_interim_names(kept, &mut chance);
        let is_shortened = self.pending.len() < count;
        let first = self.pending[kept + usize::from(!is_shortened)].ordinal;
        let candidates = first..=self.last_synced;
        let mut survives =
            self.with_dependencies(true, |it| candidates.contains(&it.ordinal) && chance());
        if survives[kept] && !is_shortened {
            return kept;
        }
        survives[..kept].fill(true);
        self.move_to_front(survives)
    }

    /// Like [`Names::reorder`], for the changes to the paths that `is_rescued` selects. A rename has
    /// the path of its destination. Unrelated changes stay lost, even on a disk with a journal.
    pub(super) fn rescue(&mut self, kept: usize, is_rescued: impl Fn(&str) -> bool) -> usize {
        let mut survives = self.with_dependencies(true, |change| {
            let entry = change.to.as_ref().or(change.from.as_ref());
            entry.is_some_and(|entry| is_rescued(&self.path_at(entry, change.node)))
        });
        survives[..kept].fill(true);
        self.move_to_front(survives)
    }

    /// Moves the pending changes that survive before the others, and returns their number.
    fn move_to_front(&mut self, survives: Vec<bool>) -> usize {
        let mut changes = Vec::from_iter(self.pending.drain(..).zip(&survives));
        changes.dyn_sort_by_key(|(_, survives)| !**survives);
        self.pending
            .extend(changes.into_iter().map(|(change, _)| change));
        survives.into_iter().filter(|survives| *survives).count()
    }

    /// Lets `chance` pick renames of files after the first `kept` changes, and combines each with the
    /// change that gave the file its previous name. That name then never reaches the device.
    fn skip_interim_names(&mut self, kept: usize, mut chance: impl FnMut() -> bool) {
        let mut at = kept;
        while at < self.pending.len() && self.pending[at].ordinal <= self.last_synced {
            match self.origin_of_rename(kept, at) {
                Some(origin) if chance() => {
                    let origin = self.pending.remove(origin);
                    let rename = &mut self.pending[at - 1];
                    rename.from = origin.from;
                    rename.needs_dirs.extend(origin.needs_dirs);
                }
                _ => at += 1,
            }
        }
    }

    /// If the pending change `at` renames a file, returns the one from `first` on that created the old
    /// name, unless that must take effect before another in between.
    fn origin_of_rename(&self, first: usize, at: usize) -> Option<usize> {
        let rename = &self.pending[at];
        if rename.from.is_none() || rename.to.is_none() || rename.node.dir().is_some() {
            return None;
        }
        let earlier = &self.pending[first..at];
        let index = earlier.iter().rposition(|it| it.to == rename.from)?;
        let origin = &earlier[index];
        let reuses_source = |it: &Change| {
            origin.from.as_ref().is_some_and(|source| {
                it.to.as_ref() == Some(source) || it.removes_dir == Some(source.0)
            })
        };
        let is_free = origin.node == rename.node && !earlier[index + 1..].iter().any(reuses_source);
        is_free.then_some(first + index)
    }

    /// Lets `chance` pick moved files that have their old name too after a power loss, as on btrfs.
    /// The removals of those names become pending changes, after the `kept` ones.
    pub(super) fn restore_old_names(&mut self, kept: usize, mut chance: impl FnMut() -> bool) {
        for removal in std::mem::take(&mut self.old_names) {
            let mut surviving = self.pending[..kept].iter();
            if let Some(entry) = &removal.from
                && self.durable.links(removal.node) > 0
                && self.durable.node_at(entry).is_none()
                && !surviving.any(|change| change.to == removal.from)
                && chance()
            {
                self.durable.insert(entry, removal.node);
                self.pending.push(removal);
            }
        }
    }

    /// Returns the number of the change up to which all are durable, or among the first `kept`
    /// pending ones.
    pub(super) fn durable_upto(&self, kept: usize) -> u64 {
        let first_lost = self.pending.get(kept);
        first_lost.map_or(self.changes, |change| change.ordinal - 1)
    }

    /// Reverts the pending changes whose sequence number is greater than `upto`.
    pub(super) fn revert_to(&mut self, upto: u64) {
        let reverted = self.pending.extract_if(.., |change| change.ordinal > upto);
        self.unlinked
            .extend(reverted.filter_map(|change| change.node.inode()));
        self.current = self.durable.clone();
        self.pending
            .iter()
            .for_each(|change| change.apply(&mut self.current));
    }

    /// Returns the directories whose syncs together make all changes durable.
    pub(super) fn changed_dirs(&self) -> BTreeSet<u64> {
        let entries = self
            .pending
            .iter()
            .filter_map(|change| change.to.as_ref().or(change.from.as_ref()));
        entries.map(|(dir, _)| *dir).collect_set()
    }

    /// Returns the number of changes that are not durable.
    pub(super) fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Describes the pending changes after the first `kept`, except those to temporary files. Given a
    /// directory and a change's number, `sync_of` returns the start of a sync in flight that covers it.
    pub(super) fn lost_operations(
        &self,
        kept: usize,
        sync_of: impl Fn(u64, u64) -> Option<SimTime>,
    ) -> Vec<LostOperation> {
        let (surviving, lost) = self.pending.split_at(kept);
        let removed = lost.iter().filter(|it| it.to.is_none()).map(|it| it.node);
        let mut temporary: BTreeSet<Node> = removed
            .filter(|node| self.current.links(*node) + self.durable.links(*node) == 0)
            .collect_set();
        for change in surviving {
            temporary.remove(&change.node);
        }
        let describe = |change: &Change| {
            let (call, first, last) = match (&change.from, &change.to) {
                (Some(from), Some(to)) => (FileChange::Rename, from, to),
                (Some(from), None) => (FileChange::Remove, from, from),
                (None, to) => (FileChange::Create, to.as_ref()?, to.as_ref()?),
            };
            let mut lost = LostOperation::new(change.at, call, self.path_at(first, change.node));
            lost.renamed_to = (first != last).then(|| self.path_at(last, change.node));
            lost.sync = sync_of(last.0, change.ordinal);
            if lost.sync.is_some() {
                lost.cause = LossCause::SyncIncomplete;
            }
            Some(lost)
        };
        let lasting = lost.iter().filter(|it| !temporary.contains(&it.node));
        lasting.filter_map(describe).collect()
    }

    /// Returns the path of an entry that refers or referred to `node`.
    fn path_at(&self, (dir, name): &Entry, node: Node) -> String {
        let trees = [&self.current, &self.durable];
        let dir = trees.iter().find_map(|tree| tree.path_of(Node::Dir(*dir)));
        let slash = if node.dir().is_some() { "/" } else { "" };
        match dir.as_deref().unwrap_or("(removed)") {
            "" => format!("{name}{slash}"),
            dir => format!("{dir}/{name}{slash}"),
        }
    }

    /// Applies a power loss, which keeps the first `kept` pending changes and discards the others.
    /// If a directory is lost, so are its contents.
    pub(super) fn power_loss(&mut self, kept: usize) {
        self.commit_first(kept);
        self.pending.clear();
        self.old_names.clear();
        self.durable.remove_unreachable();
        self.current = self.durable.clone();
    }

    /// Returns, once each, the inodes that are not open, have no name, and cannot have one after a
    /// power loss.
    pub(super) fn take_unreachable(&mut self, is_open: impl Fn(u64) -> bool) -> Vec<u64> {
        self.unlinked
            .retain(|id| self.current.links(Node::File(*id)) == 0);
        if self.unlinked.is_empty() {
            return Vec::new();
        }
        let pending: BTreeSet<Node> = self.pending.iter().map(|change| change.node).collect_set();
        let is_unreachable = |id: &u64| {
            let node = Node::File(*id);
            !is_open(*id) && self.durable.links(node) == 0 && !pending.contains(&node)
        };
        self.unlinked.extract_if(.., is_unreachable).collect()
    }
}

/// Returns whether the path `name` matches `files`, a file pattern from a scenario. It matches if
/// the path, or the part after any `/` in it, starts with the pattern.
pub(super) fn matches_pattern(name: &str, files: &str) -> bool {
    name.starts_with(files)
        || name
            .match_indices('/')
            .any(|(at, _)| name[at + 1..].starts_with(files))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unlinked_files_are_examined_for_removal() {
        let mut names = Names::default();
        for inode in 0..100 {
            names.link(&inode.to_string(), Node::File(inode)).unwrap();
        }
        names.rename("1", "2").unwrap();
        let is_open = |id| {
            assert_eq!(id, 2);
            false
        };
        assert!(names.take_unreachable(is_open).is_empty());
        names.commit_journal(names.changes);
        assert!(names.take_unreachable(|_| true).is_empty());
        assert_eq!(names.take_unreachable(is_open), [2]);
        assert!(names.unlinked.is_empty());
    }

    /// Applies random renames and syncs, and checks that a power loss neither loses nor duplicates
    /// a file or directory that was already durable.
    #[test]
    fn renames_never_lose_or_duplicate_a_durable_node() {
        let mut renames = 0;
        for seed in 0..300 {
            let mut rng = squall_history::stream(seed, "renames");
            let mut names = Names::default();
            for (inode, dir) in ["a", "a/b", "c"].into_iter().enumerate() {
                names.create_dir(dir).unwrap();
                names
                    .link(&format!("{dir}/x"), Node::File(inode as u64))
                    .unwrap();
            }
            names.commit(|_| true);
            let durable = names.current.paths();
            for _ in 0..12 {
                let paths: Vec<String> = names.current.paths().into_keys().collect();
                let dirs: Vec<&str> = paths
                    .iter()
                    .map(String::as_str)
                    .filter(|path| path.ends_with('/'))
                    .chain([""])
                    .collect();
                let dir = *rng.pick(&dirs);
                let target = format!("{dir}{}", rng.pick(&["a", "b", "x", "y"]));
                match rng.below(4) {
                    0 => names.synced(names.current.dir(dir).unwrap(), names.changes),
                    _ if names.current.get(&target).is_ok() => {}
                    1 => names.create_dir(&target).unwrap(),
                    _ => {
                        renames +=
                            usize::from(names.rename(rng.pick(&paths).as_str(), &target).is_ok())
                    }
                }
            }
            let before = names.current.paths();
            names.revert_to(names.changes);
            assert_eq!(
                names.current.paths(),
                before,
                "seed {seed}: the pending changes must lead to the current tree"
            );
            names.last_synced = names.changes;
            let prefix = rng.below(names.pending() as u64 + 1) as usize;
            let kept = names.reorder(prefix, || rng.ratio(1, 2));
            names.power_loss(kept);
            let after = names.current.paths();
            for node in durable.values() {
                assert_eq!(
                    after.values().filter(|other| *other == node).count(),
                    1,
                    "seed {seed}: {node:?} in {after:?}"
                );
            }
        }
        assert!(renames > 500, "{renames}");
    }
}
