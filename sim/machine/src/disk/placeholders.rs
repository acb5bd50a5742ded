//! Files and directories that are on a disk from the start, but get their contents at their first
//! use. Neither step makes any other change durable.

use super::{WHOLE_FILE, handle::SimDisk, inode::Inode};
use std::io;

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
                    let inode = (!is_dir).then_some(disk.next_inode);
                    disk.next_inode += u64::from(!is_dir);
                    if let Some(inode) = inode {
                        disk.inodes.insert(inode, Inode::default());
                    }
                    disk.names.preinstall(&entry, inode)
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
        self.with_state(|disk| {
            let id = disk.names.current.get(&self.path(path))?.inode();
            let (now, inode) = (disk.now, disk.inode(id.ok_or(io::ErrorKind::IsADirectory)?));
            inode.write(now, 0, contents);
            let coverage = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(coverage);
            Ok(())
        })
    }
}
