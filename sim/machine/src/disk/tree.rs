//! One version of the directory tree, with indexes that keep lookups independent of its size.

use squall_collections::Collect;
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
pub(super) type Entry = (u64, String);

/// The entries of all directories.
#[derive(Clone, Default)]
pub(super) struct Tree {
    entries: BTreeMap<Entry, Node>,
    /// The entries that refer to each node.
    names: BTreeMap<Node, BTreeSet<Entry>>,
    /// The number of directories in each directory.
    subdirs: BTreeMap<u64, usize>,
}

pub(super) fn components(path: &str) -> impl Iterator<Item = &str> {
    path.split('/')
        .filter(|name| !name.is_empty() && *name != ".")
}

pub(super) fn error(kind: ErrorKind, path: &str) -> io::Error {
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
                .entries
                .get(&(dir, name.to_string()))
                .ok_or_else(|| error(ErrorKind::NotFound, path))?;
        }
        Ok((node, dirs))
    }

    /// Returns the entry for `path`, which need not exist, and its ancestor directories.
    pub(super) fn entry(&self, path: &str) -> io::Result<(Entry, Vec<u64>)> {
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
        self.entries
            .range((dir, String::new())..(dir + 1, String::new()))
            .map(|((_, name), node)| (name.as_str(), *node))
    }

    /// Returns the number of entries that refer to `node`.
    pub(super) fn links(&self, node: Node) -> usize {
        self.names.get(&node).map_or(0, BTreeSet::len)
    }

    /// Returns the number of directories in `dir`.
    pub(super) fn subdirs(&self, dir: u64) -> usize {
        self.subdirs.get(&dir).copied().unwrap_or(0)
    }

    pub(super) fn node_at(&self, entry: &Entry) -> Option<Node> {
        self.entries.get(entry).copied()
    }

    /// Returns a path of `node`, without a trailing slash, or `None` if it has been removed.
    pub(super) fn path_of(&self, mut node: Node) -> Option<String> {
        let mut names = Vec::new();
        while node != Node::Dir(ROOT) {
            let (dir, name) = self.names.get(&node)?.first()?;
            names.push(name.as_str());
            node = Node::Dir(*dir);
        }
        names.reverse();
        Some(names.join("/"))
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

    /// Adds an entry, or replaces it.
    pub(super) fn insert(&mut self, entry: &Entry, node: Node) {
        self.remove(entry);
        self.entries.insert(entry.clone(), node);
        self.names.entry(node).or_default().insert(entry.clone());
        if node.dir().is_some() {
            *self.subdirs.entry(entry.0).or_default() += 1;
        }
    }

    pub(super) fn remove(&mut self, entry: &Entry) {
        let Some(node) = self.entries.remove(entry) else {
            return;
        };
        let names = self.names.entry(node).or_default();
        names.remove(entry);
        if names.is_empty() {
            self.names.remove(&node);
        }
        if node.dir().is_some() {
            *self.subdirs.entry(entry.0).or_default() -= 1;
        }
    }

    /// Removes the entries of the directories that no path leads to.
    pub(super) fn remove_unreachable(&mut self) {
        let dirs = self.paths().into_values().filter_map(Node::dir);
        let reachable: BTreeSet<u64> = dirs.chain([ROOT]).collect_set();
        let lost = self
            .entries
            .keys()
            .filter(|(dir, _)| !reachable.contains(dir));
        for entry in Vec::from_iter(lost.cloned()) {
            self.remove(&entry);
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

    pub(super) fn dir(self) -> Option<u64> {
        if let Node::Dir(dir) = self {
            Some(dir)
        } else {
            None
        }
    }
}
