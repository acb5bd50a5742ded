//! The file operations that only unmodified binaries need: metadata, links, sparse files, memory
//! mappings and syncs of a whole disk.

use super::{
    DiskGuarantees, DiskState, FileAttributes, SyncTarget, WHOLE_FILE,
    dir::SimDir,
    handle::{SimDisk, SimFile, on_disk, sync},
    inode::Metadata,
    tree::Node,
    volume::Volume,
};
use squall_effect::DiskChange;
use squall_env::WallTime;
use squall_history::FileChange;
use std::{io, ops::Range};

/// The longest time in nanoseconds for which Linux gives changes to files the same timestamp.
const TIMESTAMP_TICK: u64 = 10_000_000;

/// The metadata of a file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileStatus {
    /// A number that identifies the file or directory on its disk. It is never 0.
    pub id: u64,
    /// The file system that holds it. Except for the roots, ids are unique across all of them.
    pub volume: Volume,
    /// True for a directory.
    pub is_dir: bool,
    /// The length in bytes, which is 0 for a directory.
    pub len: u64,
    /// The number of hard links, counted as on Linux.
    pub links: u64,
    /// The value of the last [`SimDisk::set_attributes`], if any.
    pub attributes: Option<FileAttributes>,
    /// The value of the last [`SimDisk::set_change_time`], if any.
    pub changed: Option<WallTime>,
    /// The time that [`SimDisk::set_access_time`] has set.
    pub accessed: Option<WallTime>,
    /// The number of bytes that take disk space, which excludes holes.
    pub allocated: u64,
    owner: [u32; 2],
}

impl FileStatus {
    /// Returns the ids of the file's user and group.
    pub fn owner(&self) -> [u32; 2] {
        self.owner
    }
}

fn id_of(node: Node) -> u64 {
    match node {
        Node::Dir(dir) => 2 * dir + 1,
        Node::File(inode) => 2 * inode,
    }
}

pub(super) fn node_of(id: u64) -> Node {
    if id.is_multiple_of(2) {
        Node::File(id / 2)
    } else {
        Node::Dir(id / 2)
    }
}

impl DiskState {
    /// Starts to write a file's data, as XFS and btrfs do before they change its length.
    fn before_resize(&mut self, inode: u64) {
        if !self.guarantees.journaled_names {
            self.inode(inode).start_writeback();
        }
    }

    pub(super) fn status(&self, volume: Volume, node: Node) -> FileStatus {
        let tree = &self.names.current;
        let (len, allocated, links) = match node {
            Node::File(_) if let Some(len) = self.missing_len(node) => {
                (len as usize, len as usize, tree.links(node))
            }
            Node::File(inode) => {
                let file = &self.inodes[&inode];
                (file.len(), file.allocated(), tree.links(node))
            }
            // As on overlayfs, a copied directory does not count its subdirectories.
            Node::Dir(_) if self.adopted.contains_key(&node) => (0, 0, 1),
            Node::Dir(dir) => (0, 0, 2 + tree.subdirs(dir)),
        };
        FileStatus {
            id: id_of(node),
            volume,
            owner: *self.owners.get(&node).unwrap_or(&self.default_owner),
            is_dir: node.inode().is_none(),
            len: len as u64,
            links: links as u64,
            attributes: self.attributes.get(&node).copied(),
            accessed: self.access_times.get(&node).copied(),
            changed: self.change_times.get(&node).copied(),
            allocated: allocated as u64,
        }
    }
}

impl SimDisk {
    pub(super) fn with_state<T>(
        &self,
        act: impl FnOnce(&mut DiskState) -> io::Result<T>,
    ) -> io::Result<T> {
        on_disk(&self.process, |_, state, host| {
            act(state.volume(host, self.volume))
        })
    }

    /// Sets the guarantees that the host's disk gives from now on.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn set_guarantees(&self, guarantees: DiskGuarantees) -> io::Result<()> {
        self.with_state(|disk| {
            disk.set_guarantees(guarantees);
            Ok(())
        })
    }

    /// Makes files take space in whole blocks from now on, as on ext4.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn allocate_whole_blocks(&self) -> io::Result<()> {
        self.with_state(|disk| {
            disk.allocates_blocks = true;
            Ok(())
        })
    }

    /// Returns the metadata of the file or directory at `path`.
    ///
    /// # Errors
    /// `NotFound`, or `NotADirectory` if an ancestor of `path` is a file.
    pub fn status(&self, path: &str) -> io::Result<FileStatus> {
        self.with_state(|disk| {
            Ok(disk.status(self.volume, disk.names.current.get(&self.path(path))?))
        })
    }

    /// Sets the attributes of the file or directory whose [`FileStatus::id`] is `id`.
    ///
    /// # Errors
    /// If the process is dead, or a fault has made the disk read-only.
    pub fn set_attributes(&self, id: u64, attributes: FileAttributes) -> io::Result<()> {
        self.with_state(|disk| {
            disk.check_writable()?;
            // A write within the tick of the previous one leaves the inode as it is.
            let is_same = |old: FileAttributes| {
                old.mode == attributes.mode
                    && old.modified.0.abs_diff(attributes.modified.0) < TIMESTAMP_TICK
            };
            let old = disk.attributes.insert(node_of(id), attributes);
            if !old.is_some_and(is_same) {
                disk.journal_attributes(node_of(id));
            }
            Ok(())
        })
    }

    /// Sets the time of the last change to the contents or metadata of the file or directory whose
    /// [`FileStatus::id`] is `id`, if it still exists.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn set_change_time(&self, id: u64, time: WallTime) -> io::Result<()> {
        self.with_state(|disk| {
            let node = node_of(id);
            if node
                .inode()
                .is_none_or(|inode| disk.inodes.contains_key(&inode))
            {
                disk.change_times.insert(node, time);
            }
            Ok(())
        })
    }

    /// Like [`SimDisk::set_change_time`], for the time of the last access. Reading does not change it.
    pub fn set_access_time(&self, id: u64, time: WallTime) -> io::Result<()> {
        self.with_state(|disk| {
            let node = node_of(id);
            if node
                .inode()
                .is_none_or(|inode| disk.inodes.contains_key(&inode))
            {
                disk.access_times.insert(node, time);
            }
            Ok(())
        })
    }

    /// Creates a directory and its parents as if they had been on the disk from the start: this is
    /// durable at once, and no fault affects it.
    ///
    /// # Errors
    /// If `path` or one of its parents is a file.
    pub fn install_dir(&self, path: &str) -> io::Result<()> {
        self.with_state(|disk| disk.names.create_dir_durably(&self.path(path)))
    }

    /// Like [`install_dir`](Self::install_dir), for a file. Earlier changes to the directory tree
    /// become durable too.
    ///
    /// # Errors
    /// If `path` exists, or one of its parents is a file.
    pub fn install_file(&self, path: &str, contents: &[u8]) -> io::Result<()> {
        if let Some((dir, _)) = path.rsplit_once('/') {
            self.install_dir(dir)?;
        }
        self.with_state(|disk| {
            let id = disk.create(&self.path(path))?;
            let (now, inode) = (disk.now, disk.inode(id));
            inode.write(now, 0, contents);
            let coverage = inode.begin_sync(WHOLE_FILE);
            inode.complete_sync(coverage);
            disk.names.commit_journal(disk.names.changes);
            Ok(())
        })
    }

    /// Replaces the contents of the file at `path` at once and durably, if they are `expected`. Faults
    /// do not affect this, and a missing file stays missing.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn reinstall_file(&self, path: &str, expected: &[u8], contents: &[u8]) -> io::Result<()> {
        self.with_state(|disk| {
            let found = disk.names.current.get(&self.path(path));
            let Some(id) = found.ok().and_then(|node| node.inode()) else {
                return Ok(());
            };
            let (now, inode) = (disk.now, disk.inode(id));
            if inode.len() == expected.len() && inode.read(0, expected.len()) == expected {
                inode.truncate(now, 0);
                inode.write(now, 0, contents);
                let coverage = inode.begin_sync(WHOLE_FILE);
                inode.complete_sync(coverage);
            }
            Ok(())
        })
    }

    /// Gives the file at `from` the additional name `to`.
    ///
    /// # Errors
    /// `NotFound`, `AlreadyExists`, or `PermissionDenied` if `from` is a directory.
    pub fn hard_link(&self, from: &str, to: &str) -> io::Result<()> {
        self.with_state(|disk| match disk.names.current.get(&self.path(from))? {
            Node::Dir(_) => Err(io::ErrorKind::PermissionDenied.into()),
            file => {
                disk.check_writable()?;
                disk.names.link(&self.path(to), file)?;
                disk.journal_attributes(file);
                Ok(())
            }
        })
    }

    /// Makes the file whose [`FileStatus::id`] is `id` a symbolic link to `target`. Like attributes,
    /// the target is durable at once. The disk itself does not follow links.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn set_link_target(&self, id: u64, target: &str) -> io::Result<()> {
        self.with_state(|disk| {
            disk.link_targets.insert(node_of(id), target.to_string());
            Ok(())
        })
    }

    /// Returns the target of the symbolic link at `path`, or `None` if there is no such link.
    pub fn link_target(&self, path: &str) -> Option<String> {
        let target = self.with_state(|disk| {
            if disk.link_targets.is_empty() {
                return Ok(None);
            }
            let node = disk.names.current.get(&self.path(path))?;
            Ok(disk.link_targets.get(&node).cloned())
        });
        target.ok().flatten()
    }

    /// Syncs every file and directory of the host's disk that has unsynced changes.
    ///
    /// # Errors
    /// If a fault makes one of the syncs fail. The others still take place.
    pub async fn sync_all(&self) -> io::Result<()> {
        let (files, dirs, names) = on_disk(&self.process, |_, state, host| {
            let disk = &mut state.hosts[host].disk;
            disk.dirty.retain(|id| disk.inodes[id].is_at_risk());
            Ok((
                disk.dirty.clone(),
                disk.names.changed_dirs(),
                disk.names.changes,
            ))
        })?;
        let mut syncs = Vec::new();
        for inode in files {
            syncs.push(sync(&self.process, None, |disk| {
                disk.file_target(inode, WHOLE_FILE, Metadata::All)
            })?);
        }
        for dir in dirs {
            syncs.push(sync(&self.process, None, |disk| SyncTarget::Dir {
                dir,
                upto: disk.names.changes,
            })?);
        }
        let mut result = Ok(());
        for syncing in syncs {
            result = result.and(syncing.await);
        }
        result?;
        on_disk(&self.process, |_, state, host| {
            state.hosts[host].disk.names.commit_journal(names);
            Ok(())
        })
    }

    /// Returns the number of bytes that can still be allocated, or `None` unless a fault limits
    /// the space.
    pub fn free_space(&self) -> Option<u64> {
        let free = self.with_state(|disk| {
            disk.meet_faults(|fault| matches!(fault, DiskChange::Full { .. }));
            Ok(disk.is_full().then_some(disk.free))
        });
        free.ok().flatten()
    }
}

impl SimDir {
    /// Returns the directory's current path from the disk's root, without a trailing slash.
    ///
    /// # Errors
    /// `NotFound` if the directory has been removed.
    pub fn current_path(&self) -> io::Result<String> {
        on_disk(&self.process, |_, state, host| {
            let tree = &state.volume(host, self.volume).names.current;
            Ok(tree
                .path_of(Node::Dir(self.id))
                .ok_or(io::ErrorKind::NotFound)?)
        })
    }

    /// Returns the directory's metadata.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn status(&self) -> io::Result<FileStatus> {
        on_disk(&self.process, |_, state, host| {
            Ok(state
                .volume(host, self.volume)
                .status(self.volume, Node::Dir(self.id)))
        })
    }
}

impl SimFile {
    /// Returns the file's metadata.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn status(&self) -> io::Result<FileStatus> {
        on_disk(&self.process, |_, state, host| {
            Ok(state
                .volume(host, self.volume)
                .status(self.volume, Node::File(self.inode)))
        })
    }

    /// Changes the file's length. The zeros that extend the file take no memory. If `allocate` is
    /// true they take disk space, as with `fallocate`. Otherwise they are a hole.
    ///
    /// Do not use this on a file with a [`BlockingSync`](super::BlockingSync) in progress. A crash
    /// during such a sync reverts later operations, but cannot revert this one.
    ///
    /// # Errors
    /// If a fault makes the write fail, or the disk is full.
    pub fn resize_sparse(&self, len: u64, allocate: bool) -> io::Result<()> {
        let before = self.status()?.len;
        if allocate && before < len {
            return self.allocate_range(before..len);
        }
        self.modify(|disk| {
            let now = disk.now;
            disk.before_resize(self.inode);
            disk.resize(self.inode, |file| file.resize_sparse(now, len as usize));
            Ok(())
        })
    }

    /// Reserves the space for `bytes`, like `fallocate`. A shorter file is extended as by
    /// [`SimFile::resize_sparse`].
    ///
    /// # Errors
    /// If a fault makes the write fail, or the disk is full.
    pub fn allocate_range(&self, bytes: Range<u64>) -> io::Result<()> {
        self.modify(|disk| {
            let (now, bytes) = (disk.now, bytes.start as usize..bytes.end as usize);
            disk.allocate(self.inode, bytes.clone())?;
            disk.before_resize(self.inode);
            disk.resize(self.inode, |file| {
                file.resize_sparse(now, bytes.end.max(file.len()));
                file.reserve(bytes);
            });
            Ok(())
        })
    }

    /// Like [`SimFile::sync_range`], but also syncs the file's attributes, as `fsync` does.
    ///
    /// # Errors
    /// As for [`SimFile::sync_range`].
    pub async fn sync_with_attributes(&self, bytes: Range<u64>) -> io::Result<()> {
        self.sync(bytes, Metadata::All).await
    }

    /// Starts to write the file's data, like `sync_file_range`. Nothing becomes durable.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn start_writeback(&self) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            disk.inode(self.inode).start_writeback();
            Ok(())
        })
    }

    /// Returns the wall time of the file's host, even outside its process.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn host_time(&self) -> io::Result<WallTime> {
        on_disk(&self.process, |now, state, host| {
            Ok(state.hosts[host].clock.wall(now))
        })
    }

    /// Sets the attributes and the change time after stores to a mapping. Those may be much older, so
    /// this does not count as the latest change in the journal.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn note_stores(&self, attributes: FileAttributes) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let (disk, node) = (state.volume(host, self.volume), Node::File(self.inode));
            disk.attributes.insert(node, attributes);
            disk.change_times.insert(node, attributes.modified);
            Ok(())
        })
    }

    /// Opens the file again. The new handle reports failed syncs independently of this one.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn reopen(&self) -> io::Result<SimFile> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            Ok(SimFile::open(&self.process, self.volume, disk, self.inode))
        })
    }

    /// Calls `read` with the file's cached contents and its length. If the file is longer than the
    /// slice, the rest is zeros. Faults do not affect this. `read` must not call into the machine.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn with_cache<T>(&self, read: impl FnOnce(&[u8], u64) -> T) -> io::Result<T> {
        on_disk(&self.process, |_, state, host| {
            let inode = state.volume(host, self.volume).inode(self.inode);
            Ok(read(inode.data(), inode.len() as u64))
        })
    }

    /// Changes the file's cached contents, as a store to a shared mapping does. Faults do not
    /// affect this.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn write_to_cache(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            disk.write_as(FileChange::Store, self.inode, offset as usize, bytes);
            Ok(())
        })
    }
}
