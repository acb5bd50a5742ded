//! The directory tree. A change is visible at once, and durable after a sync of the directory that
//! holds the entry.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, ErrorKind},
};

/// The id of the root directory.
const ROOT: u64 = 0;

/// The target of a directory entry: a file's inode, or a directory's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Node {
    File(u64),
    Dir(u64),
}

/// A directory's id and a name in it.
type Entry = (u64, String);

/// The entries of all directories.
#[derive(Clone, Default)]
pub(super) struct Tree(BTreeMap<Entry, Node>);

/// A change to the directory tree that is not durable yet: a creation (`from` is `None`), a removal
/// (`to` is `None`) or a rename.
struct Change {
    ordinal: u64,
    node: Node,
    from: Option<Entry>,
    to: Option<Entry>,
    /// The directory that this change removes or replaces.
    removes_dir: Option<u64>,
    /// The directories that must be durable before this change becomes durable. Otherwise a power
    /// loss could lose a file or directory that was moved into one of them.
    needs_dirs: Vec<u64>,
}

/// The directory tree as processes see it, the durable tree on the device, and the pending changes
/// that separate the two.
#[derive(Default)]
pub(super) struct Names {
    pub(super) current: Tree,
    pub(super) durable: Tree,
    pending: Vec<Change>,
    /// The number of changes to the directory tree so far, which is also the sequence number of the
    /// latest change.
    pub(super) changes: u64,
    last_dir: u64,
}

fn components(path: &str) -> impl Iterator<Item = &str> {
    path.split('/')
        .filter(|name| !name.is_empty() && *name != ".")
}

fn error(kind: ErrorKind, path: &str) -> io::Error {
    io::Error::new(kind, format!("{path}: {kind}"))
}

impl Tree {
    /// Returns the node at `path` and its ancestor directories, starting at the root.
    fn walk(&self, path: &str) -> io::Result<(Node, Vec<u64>)> {
        let (mut node, mut dirs) = (Node::Dir(ROOT), Vec::new());
        for name in components(path) {
            let Node::Dir(dir) = node else {
                return Err(error(ErrorKind::NotADirectory, path));
            };
            dirs.push(dir);
            node = *self
                .0
                .get(&(dir, name.to_string()))
                .ok_or_else(|| error(ErrorKind::NotFound, path))?;
        }
        Ok((node, dirs))
    }

    /// Returns the entry for `path`, which need not exist, and its ancestor directories.
    fn entry(&self, path: &str) -> io::Result<(Entry, Vec<u64>)> {
        let mut names: Vec<&str> = components(path).collect();
        let name = names
            .pop()
            .ok_or_else(|| error(ErrorKind::ResourceBusy, "/"))?;
        match self.walk(&names.join("/"))? {
            (Node::Dir(dir), mut dirs) => {
                dirs.push(dir);
                Ok(((dir, name.to_string()), dirs))
            }
            (Node::File(_), _) => Err(error(ErrorKind::NotADirectory, path)),
        }
    }

    pub(super) fn get(&self, path: &str) -> io::Result<Node> {
        self.walk(path).map(|(node, _)| node)
    }

    /// Returns the id of the directory at `path`.
    pub(super) fn dir(&self, path: &str) -> io::Result<u64> {
        match self.get(path)? {
            Node::Dir(dir) => Ok(dir),
            Node::File(_) => Err(error(ErrorKind::NotADirectory, path)),
        }
    }

    /// Returns the entries of a directory, sorted by name.
    pub(super) fn children(&self, dir: u64) -> impl Iterator<Item = (&str, Node)> {
        self.0
            .range((dir, String::new())..(dir + 1, String::new()))
            .map(|((_, name), node)| (name.as_str(), *node))
    }

    /// Returns the number of entries that refer to `node`.
    pub(super) fn links(&self, node: Node) -> usize {
        self.0.values().filter(|other| **other == node).count()
    }

    /// Returns every node below the root, by path. The path of a directory ends in a slash.
    pub(super) fn paths(&self) -> BTreeMap<String, Node> {
        let (mut paths, mut unvisited) = (BTreeMap::new(), vec![(ROOT, String::new())]);
        while let Some((dir, prefix)) = unvisited.pop() {
            for (name, node) in self.children(dir) {
                let mut path = format!("{prefix}{name}");
                if let Node::Dir(child) = node {
                    path.push('/');
                    unvisited.push((child, path.clone()));
                }
                paths.insert(path, node);
            }
        }
        paths
    }

    /// Returns the path and inode of every file, sorted by path.
    pub(super) fn files(&self) -> Vec<(String, u64)> {
        self.paths()
            .into_iter()
            .filter_map(|(path, node)| Some((path, node.inode()?)))
            .collect()
    }

    fn apply(&mut self, change: &Change) {
        if let Some(from) = &change.from {
            self.0.remove(from);
        }
        if let Some(to) = &change.to {
            self.0.insert(to.clone(), change.node);
        }
    }
}

impl Node {
    pub(super) fn inode(self) -> Option<u64> {
        if let Node::File(inode) = self {
            Some(inode)
        } else {
            None
        }
    }

    fn dir(self) -> Option<u64> {
        if let Node::Dir(dir) = self {
            Some(dir)
        } else {
            None
        }
    }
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
            .map_or(Some(node), |to| self.current.0.get(to).copied());
        let change = Change {
            ordinal: self.changes,
            node,
            from,
            to,
            removes_dir: removed.and_then(Node::dir),
            needs_dirs,
        };
        self.current.apply(&change);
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
        let replaced = self.current.0.get(&target).copied();
        if let Some(replaced) = replaced {
            if replaced.dir().is_some_and(|dir| source_dirs.contains(&dir)) {
                return Err(error(ErrorKind::DirectoryNotEmpty, to));
            }
            self.check_removable(replaced, node.dir().is_some(), to)?;
        }
        let moves_durable_node = source.0 != target.0
            && (node.dir().is_some() || self.durable.0.values().any(|other| *other == node));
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
    /// counts as a change to the destination directory.
    pub(super) fn synced(&mut self, dir: u64, upto: u64) {
        assert!(
            upto <= self.changes,
            "a directory sync covers {upto} name changes, but only {} were made",
            self.changes
        );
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
        self.commit(|change| change.ordinal <= upto);
    }

    /// Makes the selected changes durable, together with the earlier changes that they depend on. A
    /// change depends on earlier changes to the same file, directory or entry. The removal of a
    /// directory also depends on the changes that emptied it.
    fn commit(&mut self, selected: impl Fn(&Change) -> bool) {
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
                        .chain([change.node]),
                );
                entries.extend(touched());
                emptied.extend(change.removes_dir);
            }
        }
        for (change, is_committed) in std::mem::take(&mut self.pending)
            .into_iter()
            .zip(is_committed)
        {
            if is_committed {
                self.durable.apply(&change)
            } else {
                self.pending.push(change)
            }
        }
    }

    /// Reverts the pending changes whose sequence number is greater than `upto`.
    pub(super) fn revert_to(&mut self, upto: u64) {
        self.pending.retain(|change| change.ordinal <= upto);
        self.current = self.durable.clone();
        self.pending
            .iter()
            .for_each(|change| self.current.apply(change));
    }

    /// Returns the directories whose syncs together make all changes durable.
    pub(super) fn changed_dirs(&self) -> BTreeSet<u64> {
        let entries = self
            .pending
            .iter()
            .filter_map(|change| change.to.as_ref().or(change.from.as_ref()));
        entries.map(|(dir, _)| *dir).collect()
    }

    /// Returns the number of changes that are not durable.
    pub(super) fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Applies a power loss, which keeps the first `kept` pending changes and discards the others.
    /// If a directory is lost, so are its contents.
    pub(super) fn power_loss(&mut self, kept: usize) {
        for change in self.pending.drain(..).take(kept) {
            self.durable.apply(&change);
        }
        let reachable: BTreeSet<u64> = self
            .durable
            .paths()
            .into_values()
            .filter_map(Node::dir)
            .chain([ROOT])
            .collect();
        self.durable.0.retain(|(dir, _), _| reachable.contains(dir));
        self.current = self.durable.clone();
    }

    /// Returns the inodes that have a name now or could have one after a power loss.
    pub(super) fn inodes(&self) -> BTreeSet<u64> {
        let named = self
            .current
            .0
            .values()
            .chain(self.durable.0.values())
            .copied();
        named
            .chain(self.pending.iter().map(|change| change.node))
            .filter_map(Node::inode)
            .collect()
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
            names.power_loss(rng.below(names.pending() as u64 + 1) as usize);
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
