//! Copy on write: directories of a file system that lie over files which are stored elsewhere.
//!
//! Before such a file changes, the file system *adopts* it, as if it had been there from the start. The
//! change is then an ordinary one, which a power loss can undo, and a removal needs no whiteout. Adopting
//! copies only metadata. The contents follow when the file is first opened for writing.

use super::{
    Adopted, AnyOrigin, DiskState, FileAttributes, WHOLE_FILE,
    handle::SimDisk,
    inode::Inode,
    posix::{FileStatus, node_of},
    tree::{Entry, Node},
};
use squall_collections::Collect;
use squall_history::stream;
use std::io;

/// The lowest id of an adopted file. Ids follow from names, so that they do not affect other files.
pub const FIRST_ADOPTED_ID: u64 = 1 << 45;

/// Returns the id for an adopted file or directory whose identity has this hash.
pub fn adopted_id(hash: u64, is_dir: bool) -> u64 {
    FIRST_ADOPTED_ID + (hash << 1) % FIRST_ADOPTED_ID + u64::from(is_dir)
}

/// A file or directory to adopt.
pub struct Adoption {
    /// The result of [`adopted_id`]. If it is taken, a similar id is used.
    pub id: u64,
    /// The source of the contents.
    pub origin: AnyOrigin,
    /// The length in bytes of a regular file.
    pub len: Option<u64>,
    /// The mode and the modification time.
    pub attributes: FileAttributes,
    /// The ids of the user and the group.
    pub owner: [u32; 2],
    /// The target of a symbolic link.
    pub target: Option<String>,
}

/// The result of looking up a path.
pub enum LayerLookup {
    /// The file system has the entry.
    Found(FileStatus),
    /// It lacks the component at this offset of the path. That may exist below this origin of its
    /// directory.
    Missing(usize, Option<AnyOrigin>),
}

impl DiskState {
    /// Adds an entry without making any other change durable.
    fn add_adopted(&mut self, entry: &Entry, id: u64) -> Node {
        let is_free =
            |it: &Node| !self.adopted.contains_key(it) && self.names.current.links(*it) == 0;
        let node = (id..).step_by(2).map(node_of).find(is_free);
        let node = node.expect("a disk has fewer files than ids");
        self.inodes
            .extend(node.inode().map(|it| (it, Inode::default())));
        self.names.preinstall(entry, node);
        if let Some(dir) = self.adopted.get_mut(&Node::Dir(entry.0)) {
            dir.taken.insert(entry.1.clone());
        }
        node
    }
}

impl SimDisk {
    /// Looks up a normalized path from the root. Fails if an ancestor is a file.
    pub fn find_in_layer(&self, path: &str) -> io::Result<LayerLookup> {
        self.with_state(|disk| {
            let (mut node, mut offset) = (disk.names.current.get("")?, 0);
            for name in path.split_terminator('/') {
                let dir = node.dir().ok_or(io::ErrorKind::NotADirectory)?;
                let Some(next) = disk.names.current.node_at(&(dir, name.to_string())) else {
                    let below = disk
                        .adopted
                        .get(&node)
                        .filter(|it| !it.taken.contains(name));
                    return Ok(LayerLookup::Missing(
                        offset,
                        below.map(|it| it.origin.clone()),
                    ));
                };
                (node, offset) = (next, offset + name.len() + 1);
            }
            Ok(LayerLookup::Found(disk.status(self.volume, node)))
        })
    }

    /// Adopts a file or directory at `path`, whose missing parents are created. An existing file is left
    /// alone, and so is a directory that already has an origin.
    pub fn adopt(&self, path: &str, new: Adoption) -> io::Result<()> {
        self.with_state(|disk| {
            for parent in path.match_indices('/').map(|(end, _)| &path[..end]) {
                if disk.names.current.get(parent).is_err() {
                    let id = adopted_id(stream(0, parent).bits(), true);
                    disk.add_adopted(&disk.names.current.entry(parent)?.0, id);
                }
            }
            let node = match disk.names.current.get(path) {
                Ok(dir @ Node::Dir(_)) if !disk.adopted.contains_key(&dir) => dir,
                Ok(_) => return Ok(()),
                Err(_) => disk.add_adopted(&disk.names.current.entry(path)?.0, new.id),
            };
            let existing = node
                .dir()
                .into_iter()
                .flat_map(|it| disk.names.current.children(it));
            let adopted = Adopted {
                origin: new.origin,
                missing_len: new.len,
                taken: existing.map(|(name, _)| name.to_string()).collect(),
            };
            disk.adopted.insert(node, adopted);
            disk.attributes.insert(node, new.attributes);
            disk.owners.insert(node, new.owner);
            disk.link_targets.extend(new.target.map(|it| (node, it)));
            Ok(())
        })
    }

    /// Returns the origin of an adopted directory, or of a file whose contents are still there.
    pub fn origin(&self, id: u64) -> Option<AnyOrigin> {
        let (node, is_dir) = (node_of(id), node_of(id).dir().is_some());
        let origin = self.with_state(|disk| {
            let adopted = disk
                .adopted
                .get(&node)
                .filter(|it| is_dir || it.missing_len.is_some());
            Ok(adopted.map(|it| it.origin.clone()))
        });
        origin.ok().flatten()
    }

    /// Gives an adopted file its durable contents.
    pub fn fill(&self, id: u64, contents: &[u8]) -> io::Result<()> {
        self.with_state(|disk| {
            if let Some(adopted) = disk.adopted.get_mut(&node_of(id)) {
                adopted.missing_len = None;
            }
            let file = node_of(id).inode().ok_or(io::ErrorKind::IsADirectory)?;
            let (now, inode) = (disk.now, disk.inode(file));
            inode.write(now, 0, contents);
            let coverage = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(coverage);
            Ok(())
        })
    }

    /// Like [`SimDisk::read_dir_unsorted`], but includes `others`.
    pub fn read_dir_with(&self, dir: &str, others: Vec<String>) -> io::Result<Vec<String>> {
        let own = self.read_dir(dir)?.into_iter().map(|(name, _)| name);
        Ok(self.in_hash_order(own.chain(others).collect_set()))
    }

    /// Sets the user and the group of a file or directory. They are durable at once.
    pub fn set_owner(&self, id: u64, owner: [u32; 2]) -> io::Result<()> {
        self.with_state(|disk| {
            disk.owners.insert(node_of(id), owner);
            Ok(())
        })
    }

    /// Declares that the root's layer is a container's, which holds logs and temporary files.
    pub fn set_disposable_root(&self) -> io::Result<()> {
        self.with_state(|disk| {
            disk.has_disposable_root = true;
            Ok(())
        })
    }

    /// Returns a number that differs for each process of the host.
    pub fn incarnation(&self) -> u32 {
        self.process.incarnation
    }

    /// Sets the owner of everything that has no other.
    pub fn set_default_owner(&self, owner: [u32; 2]) -> io::Result<()> {
        self.with_state(|disk| {
            disk.default_owner = owner;
            Ok(())
        })
    }
}
