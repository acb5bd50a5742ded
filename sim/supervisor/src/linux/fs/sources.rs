//! Reads unchanged files from the source that an [`Origin`] names.

use super::{mounts::Origin, outside::Outside};
use crate::linux::objects::{Object, ReadOnlyFile, Status, errno_of};
use nix::errno::Errno;
use squall_machine::adopted_id;

impl Origin {
    /// Returns the metadata. Like the other methods, this follows no link.
    pub(super) fn status(&self, outside: &Outside) -> Result<Status, Errno> {
        let (image, path) = match self {
            Origin::Outside(path) => return outside.status(path),
            Origin::Image(image, path) => (image, path),
            Origin::Empty(name, mode) => {
                let inode = outside.inode(&format!("empty {name}"), true);
                return Ok(Status {
                    owner: outside.volume_owner(),
                    links: 1,
                    ..Status::fixed(inode, libc::S_IFDIR | mode, 0)
                });
            }
        };
        let node = image.find(path).ok_or(Errno::ENOENT)?;
        let is_dir = node.mode & libc::S_IFMT == libc::S_IFDIR;
        let inode = adopted_id(
            outside
                .inode(image.digest(), false)
                .wrapping_add(node.inode),
            is_dir,
        );
        Ok(Status {
            owner: [node.user, node.group],
            // As on overlayfs, a directory does not count its subdirectories.
            links: if is_dir { 1 } else { node.links.into() },
            modified: node.modified,
            ..Status::fixed(inode, node.mode, node.len)
        })
    }

    pub(super) fn link_target(&self, outside: &Outside) -> Option<String> {
        match self {
            Origin::Outside(path) => outside.link_target(path),
            Origin::Image(image, path) => image.link_target(path),
            Origin::Empty(..) => None,
        }
    }

    /// Returns the names in a directory. Some of them may turn out to be hidden.
    pub(super) fn names(&self, outside: &Outside) -> Result<Vec<String>, Errno> {
        match self {
            Origin::Outside(path) => outside.list(path),
            Origin::Image(image, path) => Ok(image.names(path)),
            Origin::Empty(..) => Ok(Vec::new()),
        }
    }

    /// Opens a regular file or a device, whose current metadata is `status`.
    pub(super) fn open(&self, outside: &Outside, status: Status) -> Result<Object, Errno> {
        match self {
            Origin::Outside(path) => outside.open(path, status),
            Origin::Image(image, path) if status.kind() == libc::S_IFREG => {
                let file = image.open(path).map_err(errno_of)?;
                Ok(Object::ReadOnlyFile(ReadOnlyFile { file, status }))
            }
            Origin::Image(..) | Origin::Empty(..) => Err(Errno::ENXIO),
        }
    }
}
