//! Applies the entries of layers to a tree in memory, which never touches the host.

use crate::{
    entries::Entry,
    index::{Draft, Node, Record},
    limits,
};
use std::{
    collections::{BTreeMap, VecDeque},
    io,
};

const ROOT: usize = 0;
const WHITEOUT: &[u8] = b".wh.";
const OPAQUE: &[u8] = b".wh..wh..opq";

/// The size that directories report.
const DIRECTORY_LEN: u64 = 4096;

/// The number of a layer, from 1, and the position of an entry in it.
pub(crate) type Origin = (usize, usize);

#[derive(Default)]
struct Inode {
    node: Node,
    origin: Origin,
    target: Vec<u8>,
    children: BTreeMap<Vec<u8>, Child>,
    /// The last layer that has hidden this directory's lower contents.
    opaque_in: usize,
}

#[derive(Clone, Copy)]
struct Child {
    inode: usize,
    /// The last layer that has written at or below this name.
    layer: usize,
}

pub(crate) struct Tree {
    inodes: Vec<Inode>,
    layer: usize,
    /// The amounts that count against the limits. They include what later layers remove.
    entries: u64,
    bytes: u64,
    text: u64,
}

/// The result of all layers.
#[derive(Default)]
pub(crate) struct Flattened {
    pub(crate) index: Draft,
    /// The absolute path at which each remaining regular file must be stored.
    pub(crate) files: BTreeMap<Origin, String>,
    /// The paths that were left out because they are not UTF-8.
    pub(crate) omitted: Vec<String>,
}

/// Splits a path into names. Like container engines, it removes `..` before following any link.
pub(crate) fn split(path: &[u8]) -> io::Result<Vec<&[u8]>> {
    let mut names = Vec::new();
    for name in path.split(|it| *it == b'/') {
        match name {
            b"" | b"." => {}
            b".." => {
                _ = names
                    .pop()
                    .ok_or_else(|| io::Error::other("the path leads out of the image"))?
            }
            _ => names.push(name),
        }
    }
    Ok(names)
}

fn implied_directory() -> Inode {
    let node = Node {
        mode: Node::DIRECTORY | 0o755,
        ..Node::default()
    };
    Inode {
        node,
        ..Inode::default()
    }
}

impl Tree {
    pub(crate) fn new() -> Tree {
        Tree {
            inodes: vec![implied_directory()],
            layer: 0,
            entries: 0,
            bytes: 0,
            text: 0,
        }
    }

    pub(crate) fn apply(&mut self, entry: &Entry, origin: Origin) -> io::Result<()> {
        self.layer = origin.0;
        limits::ENTRIES.charge(&mut self.entries, 1)?;
        limits::BYTES.charge(&mut self.bytes, entry.node.len)?;
        limits::TEXT.charge(
            &mut self.text,
            (entry.path.len() + entry.target.len()) as u64,
        )?;
        let names = split(&entry.path)?;
        let Some((&name, parents)) = names.split_last() else {
            self.inodes[ROOT].node = Some(entry.node)
                .filter(Node::is_dir)
                .ok_or(io::ErrorKind::NotADirectory)?;
            return Ok(());
        };
        let parents = self.resolve(parents)?;
        if let Some(hidden) = name.strip_prefix(WHITEOUT) {
            match self.find(&parents) {
                Some(dir) if name == OPAQUE => self.hide_contents(dir),
                Some(dir) => self.hide(dir, hidden),
                None => {}
            }
            return Ok(());
        }
        let dir = self.create_directories(&parents)?;
        let inode = match self.child(dir, name) {
            _ if entry.is_hard_link => self.hard_link_target(&entry.target)?,
            _ if entry.node.is_symlink() && entry.target.is_empty() => {
                return Err(io::Error::other("the link has no target"));
            }
            Some(old) if entry.node.is_dir() && self.inodes[old].node.is_dir() => {
                self.inodes[old].node = entry.node;
                old
            }
            _ => self.add(Inode {
                node: entry.node,
                origin,
                target: entry.target.clone(),
                ..Inode::default()
            }),
        };
        self.link(dir, name, inode)
    }

    fn add(&mut self, inode: Inode) -> usize {
        self.inodes.push(inode);
        self.inodes.len() - 1
    }

    fn link(&mut self, dir: usize, name: &[u8], inode: usize) -> io::Result<()> {
        limits::NAME.check(name.len() as u64)?;
        self.inodes[dir].children.insert(
            name.into(),
            Child {
                inode,
                layer: self.layer,
            },
        );
        Ok(())
    }

    fn child(&self, dir: usize, name: &[u8]) -> Option<usize> {
        self.inodes[dir].children.get(name).map(|it| it.inode)
    }

    fn find(&self, names: &[Vec<u8>]) -> Option<usize> {
        names
            .iter()
            .try_fold(ROOT, |dir, name| self.child(dir, name))
    }

    /// Returns the path without links to which `names` leads. It need not exist.
    fn resolve(&mut self, names: &[&[u8]]) -> io::Result<Vec<Vec<u8>>> {
        let mut rest = Vec::from_iter(names.iter().rev().copied());
        let (mut done, mut links) = (Vec::<(&[u8], Option<usize>)>::new(), 0);
        while let Some(name) = rest.pop() {
            let dir = done.last().map_or(Some(ROOT), |it| it.1);
            match (name, dir.and_then(|dir| self.child(dir, name))) {
                (b"" | b".", _) => {}
                (b"..", _) => _ = done.pop(),
                (_, Some(link)) if self.inodes[link].node.is_symlink() => {
                    let target = &self.inodes[link].target;
                    limits::LINKS.charge(&mut links, 1)?;
                    limits::TEXT.charge(&mut self.text, target.len() as u64)?;
                    rest.extend(target.rsplit(|it| *it == b'/'));
                    if target.starts_with(b"/") {
                        done.clear();
                    }
                }
                step => done.push(step),
            }
        }
        limits::DEPTH.check(done.len() as u64)?;
        Ok(done.into_iter().map(|it| it.0.to_vec()).collect())
    }

    fn create_directories(&mut self, names: &[Vec<u8>]) -> io::Result<usize> {
        names.iter().try_fold(ROOT, |dir, name| {
            let inode = match self.child(dir, name) {
                Some(found) if self.inodes[found].node.is_dir() => found,
                Some(_) => return Err(io::Error::other("its parent is not a directory")),
                None => {
                    limits::ENTRIES.charge(&mut self.entries, 1)?;
                    self.add(implied_directory())
                }
            };
            self.link(dir, name, inode).map(|()| inode)
        })
    }

    fn hard_link_target(&mut self, target: &[u8]) -> io::Result<usize> {
        let mut names = split(target)?;
        let name = names.pop().unwrap_or_default();
        let parents = self.resolve(&names)?;
        let found = self.find(&parents).and_then(|dir| self.child(dir, name));
        found
            .filter(|it| !self.inodes[*it].node.is_dir())
            .ok_or_else(|| {
                let target = String::from_utf8_lossy(target);
                io::Error::other(format!(
                    "it is a hard link to `{target:.200}`, which is not a file of the image"
                ))
            })
    }

    /// Removes what lower layers have at and below `name`. A whiteout never affects its own layer.
    fn hide(&mut self, dir: usize, name: &[u8]) {
        match self.inodes[dir].children.get(name) {
            Some(child) if child.layer == self.layer => self.hide_contents(child.inode),
            _ => _ = self.inodes[dir].children.remove(name),
        }
    }

    fn hide_contents(&mut self, dir: usize) {
        if std::mem::replace(&mut self.inodes[dir].opaque_in, self.layer) != self.layer {
            for name in Vec::from_iter(self.inodes[dir].children.keys().cloned()) {
                self.hide(dir, &name);
            }
        }
    }

    pub(crate) fn flatten(mut self) -> io::Result<Flattened> {
        let (mut flat, mut links) = (Flattened::default(), vec![0; self.inodes.len()]);
        let Flattened {
            index,
            files,
            omitted,
        } = &mut flat;
        let mut queue = VecDeque::from([(ROOT, String::new())]);
        while let Some((number, path)) = queue.pop_front() {
            let inode = &self.inodes[number];
            let mut node = Node {
                inode: number as u64 + 1,
                ..inode.node
            };
            let detail = if node.is_dir() {
                let start = index.records.len() + 1 + queue.len();
                for (name, child) in &inode.children {
                    let path = format!("{path}/{}", String::from_utf8_lossy(name));
                    limits::PATH.check(path.len() as u64)?;
                    limits::TEXT.charge(&mut self.text, path.len() as u64)?;
                    links[number] += u32::from(self.inodes[child.inode].node.is_dir());
                    match str::from_utf8(name) {
                        Ok(_) => queue.push_back((child.inode, path)),
                        Err(_) => omitted.push(path),
                    }
                }
                node.len = DIRECTORY_LEN;
                start as u32..(index.records.len() + 1 + queue.len()) as u32
            } else if node.is_symlink() {
                let target = String::from_utf8_lossy(&inode.target);
                node.len = target.len() as u64;
                index.add_text(&target)
            } else if let Some(stored) = files.get(&inode.origin) {
                index.add_text(stored)
            } else {
                files.extend(node.is_file().then(|| (inode.origin, path.clone())));
                0..0
            };
            limits::TEXT.charge(&mut self.text, detail.len() as u64)?;
            links[number] += 1 + u32::from(node.is_dir());
            let name = index.add_text(path.rsplit('/').next().unwrap_or_default());
            index.records.push(Record { name, detail, node });
        }
        for record in &mut index.records {
            record.node.links = links[record.node.inode as usize - 1];
        }
        Ok(flat)
    }
}
