//! Adds the files of a system file to a new container, as if they were part of its image.

use super::{
    mounts::Origin,
    namespace::{FileSystem, parent},
};
use crate::{
    container::User,
    linux::{
        credentials::Credentials,
        objects::{Status, errno_of},
    },
};
use nix::errno::Errno;
use squall_machine::Volume;

impl FileSystem {
    /// Installs `files`, or only those in memory if this root has been used before.
    /// The error names the file.
    pub(crate) fn install(&self, files: &[(String, Vec<u8>)]) -> Result<(), String> {
        let is_new = !self.is_in_layer("/");
        let is_in_memory = |path: &str| {
            self.stored_path(path)
                .is_some_and(|it| it.0 == Volume::Memory.into())
        };
        let mut files = files.iter().filter(|it| is_new || is_in_memory(&it.0));
        let root = Credentials::of(&User {
            id: 0,
            ..User::default()
        });
        files.try_for_each(|(given, contents)| {
            let contents = (!given.ends_with('/')).then_some(contents.as_slice());
            let path = self
                .adopt("/")
                .and_then(|()| self.canonical(&root, "/", given));
            let result = path.and_then(|it| self.install_one(&it, contents));
            result.map_err(|errno| format!("cannot write {given} ({})", errno.desc()))
        })
    }

    /// Installs a file, or a directory if there are no `contents`.
    fn install_one(&self, path: &str, contents: Option<&[u8]>) -> Result<(), Errno> {
        match self.status(path) {
            Ok(found) if found.is_dir() != contents.is_none() => return Err(Errno::EEXIST),
            Ok(found) if found.is_dir() => return self.adopt(path),
            Ok(_) if self.is_busy(path) => return Err(Errno::EBUSY),
            // A volume outlives its container.
            Ok(_) if self.is_in_layer(path) => return Ok(()),
            _ => self.install_one(parent(path), None)?,
        }
        let (store, inner) = self.stored_path(path).ok_or(Errno::EROFS)?;
        let kind = contents.map_or(libc::S_IFDIR, |_| libc::S_IFREG);
        let status = Status {
            owner: self.outside.user,
            ..Status::fixed(
                self.outside.inode(&inner, contents.is_none()),
                kind | 0o755,
                0,
            )
        };
        self.add_to_layer((store, &inner), Origin::Empty(inner.clone(), 0o755), status)?;
        let inode = self.status(path)?.inode;
        contents.map_or(Ok(()), |it| {
            self.volume(store)
                .fill(store.id(inode), it)
                .map_err(errno_of)
        })
    }
}
