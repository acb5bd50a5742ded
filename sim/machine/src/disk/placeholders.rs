//! Files and directories that are on a disk from the start, but get their contents at their first
//! use. Neither step makes any other change durable.
//!
//! This is released API. Squall itself uses `layers`.

use super::{handle::SimDisk, inode::Inode, tree::Node};
use squall_history::stream;
use std::io;

/// The lowest id of a placeholder. Its id follows from its origin, so that a placeholder which is
/// never used has no effect on the ids of other files.
const FIRST_ID: u64 = 1 << 44;

impl SimDisk {
    /// Adds an empty file or directory whose contents are at `origin`, which only the caller
    /// interprets. An existing directory gets that origin unless it has had one, and an existing file
    /// is left alone.
    ///
    /// # Errors
    /// If the parent of `path` is not a directory.
    pub fn add_placeholder(&self, path: &str, is_dir: bool, origin: &str) -> io::Result<()> {
        self.with_state(|disk| {
            let node = match disk.names.current.get(&self.path(path)) {
                Ok(node) if is_dir && node.dir().is_some() => node,
                Ok(_) => return Ok(()),
                Err(_) => {
                    let (entry, _) = disk.names.current.entry(&self.path(path))?;
                    let kind = if is_dir { Node::Dir } else { Node::File };
                    let first = FIRST_ID + stream(0, origin).bits() % FIRST_ID;
                    let node = (first..)
                        .map(kind)
                        .find(|node| !disk.origins.contains_key(node))
                        .expect("a disk has fewer placeholders than ids");
                    if let Some(inode) = node.inode() {
                        disk.inodes.insert(inode, Inode::default());
                    }
                    disk.names.preinstall(&entry, node);
                    node
                }
            };
            disk.origins
                .entry(node)
                .or_insert_with(|| Some(origin.to_string()));
            Ok(())
        })
    }

    /// Returns the origin of the placeholder at `path`, only once. The caller must then fill it.
    pub fn take_origin(&self, path: &str) -> Option<String> {
        let origin = self.with_state(|disk| {
            let node = disk.names.current.get(&self.path(path))?;
            Ok(disk.origins.get_mut(&node).and_then(Option::take))
        });
        origin.ok().flatten()
    }

    /// Gives the placeholder at `path` durable contents.
    ///
    /// # Errors
    /// If `path` is not a file.
    pub fn fill_placeholder(&self, path: &str, contents: &[u8]) -> io::Result<()> {
        self.fill(self.status(path)?.id, contents)
    }
}
