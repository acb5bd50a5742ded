//! Resolves paths, and reads metadata and directories on either side of `/data`.

use super::outside::Outside;
use crate::{
    layout::below,
    linux::objects::{DirEntry, Directory, Status, errno_of},
    program::DATA_DIR,
};
use nix::errno::Errno;
use squall_env::WallTime;
use squall_machine::{FileAttributes, SimDisk};
use std::{io, sync::Arc};

/// The longest name of a directory entry in bytes.
const NAME_MAX: usize = 255;

/// A normalized path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    /// A path on the node's disk, relative to its root.
    Data(String),
    /// Any other path. It is absolute.
    Outside(String),
}

impl Location {
    fn new(components: &[&str]) -> Location {
        let path = format!("/{}", components.join("/"));
        match below(&path, DATA_DIR) {
            Some(rest) => Location::Data(rest.to_string()),
            None => Location::Outside(path),
        }
    }
}

pub(crate) struct FileSystem {
    pub(crate) disk: SimDisk,
    pub(crate) outside: Outside,
    pub(crate) working_dir: Directory,
    pub(crate) umask: u32,
}

impl FileSystem {
    pub(crate) fn new(disk: SimDisk, outside: Outside) -> io::Result<FileSystem> {
        Ok(FileSystem {
            working_dir: Directory::Data(Arc::new(disk.open_dir("")?)),
            disk,
            outside,
            umask: 0o022,
        })
    }

    /// Resolves `path` from the directory `start`. Its last component need not exist.
    pub(crate) fn resolve(&mut self, start: &Directory, path: &str) -> Result<Location, Errno> {
        let absolute = match path.as_bytes().first() {
            None => return Err(Errno::ENOENT),
            Some(b'/') => path.to_string(),
            Some(_) => format!("{}/{path}", start.path()?),
        };
        let mut components = Vec::new();
        for name in absolute.split('/').filter(|name| !name.is_empty()) {
            match name {
                "." | ".." => {
                    if !self.status(&Location::new(&components))?.is_dir() {
                        return Err(Errno::ENOTDIR);
                    }
                    components.truncate(components.len().saturating_sub(name.len() - 1));
                }
                _ if name.len() > NAME_MAX => return Err(Errno::ENAMETOOLONG),
                _ => components.push(name),
            }
        }
        let location = Location::new(&components);
        if path.ends_with('/') && self.status(&location).is_ok_and(|status| !status.is_dir()) {
            return Err(Errno::ENOTDIR);
        }
        Ok(location)
    }

    pub(crate) fn status(&mut self, location: &Location) -> Result<Status, Errno> {
        match location {
            Location::Data(path) => self.disk.status(path).map(Status::from).map_err(errno_of),
            Location::Outside(path) => self.outside.status(path),
        }
    }

    pub(crate) fn open_dir(&mut self, location: &Location) -> Result<Directory, Errno> {
        match (location, self.status(location)?) {
            (_, status) if !status.is_dir() => Err(Errno::ENOTDIR),
            (Location::Outside(path), status) => Ok(Directory::Outside(path.clone(), status)),
            (Location::Data(path), _) => Ok(Directory::Data(Arc::new(
                self.disk.open_dir(path).map_err(errno_of)?,
            ))),
        }
    }

    /// Returns `.`, `..` and then the entries of `dir` sorted by name.
    pub(crate) fn list(&mut self, dir: &Directory) -> Result<Vec<DirEntry>, Errno> {
        let mut names = vec![".".to_string(), "..".to_string()];
        match self.resolve(dir, ".")? {
            Location::Outside(path) => names.extend(self.outside.list(&path)?),
            Location::Data(path) => {
                let entries = self.disk.read_dir(&path).map_err(errno_of)?;
                names.extend(entries.into_iter().map(|(name, _)| name));
            }
        }
        let entry = |name: String| {
            let location = self.resolve(dir, &name).ok()?;
            let status = self.status(&location).ok()?;
            Some(DirEntry { name, status })
        };
        Ok(names.into_iter().filter_map(entry).collect())
    }

    /// Stores the type, the permissions and the modification time in `status`.
    pub(crate) fn store(&self, status: Status) -> Result<(), Errno> {
        if !status.is_on_disk {
            return Err(Errno::EROFS);
        }
        let attributes = FileAttributes {
            mode: status.mode,
            modified: WallTime(status.modified),
        };
        self.disk
            .set_attributes(status.inode, attributes)
            .map_err(errno_of)
    }
}
