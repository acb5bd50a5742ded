//! Serves the observations in an image, in place of the host.

use super::{
    image::{Entry, Image},
    tree::{ENOENT, Failure, Tree},
};
use squall_input::secrets::is_dotenv;
use std::{
    fs::{self, File, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// An image and the copies of its files. It has no lock, so a clone of a run can use it.
pub(super) struct Replica {
    image: Image,
    root: PathBuf,
}

impl Replica {
    /// Checks the copies below `root`, and makes those of programs executable.
    pub(super) fn new(image: Image, root: &Path) -> io::Result<Replica> {
        for (path, metadata) in image.files() {
            let is_normal = |it: &&str| it.split('/').all(|name| !matches!(name, "" | "." | ".."));
            let Some(relative) = path.strip_prefix('/').filter(is_normal) else {
                return Err(io::Error::other(format!(
                    "{path:?} is not a canonical path"
                )));
            };
            let (copy, size) = (root.join(relative), metadata.size);
            if !copy
                .symlink_metadata()
                .is_ok_and(|it| it.is_file() && it.len() == size)
            {
                return Err(io::Error::other(format!(
                    "the copy of {path:?} is missing, or does not have {size} bytes"
                )));
            }
            if metadata.mode & 0o111 != 0 {
                fs::set_permissions(copy, Permissions::from_mode(0o700))?;
            }
        }
        let root = root.into();
        Ok(Replica { image, root })
    }

    pub(super) fn container(&self, key: &str) -> Option<PathBuf> {
        self.image.containers.get(key).cloned()
    }

    pub(super) fn dotenv_files(&self) -> Vec<PathBuf> {
        let observed = self.image.entries.keys().map(PathBuf::from);
        let of_earlier_release = || observed.filter(|it| is_dotenv(it)).collect();
        (self.image.dotenv_files.clone()).unwrap_or_else(of_earlier_release)
    }

    pub(super) fn copy_of(&self, path: &str) -> Option<PathBuf> {
        self.image.file(path).map(|_| self.root.join(&path[1..]))
    }

    fn unreadable(&self, path: &str) -> Failure {
        match self.image.unreadable.get(path) {
            Some(number) => Failure::errno(*number),
            None => Failure::Unrecorded(path.into()),
        }
    }
}

impl Tree for Replica {
    fn current_dir(&self) -> &Path {
        &self.image.current_dir
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.image.variables.get(name).cloned()
    }

    fn entry(&self, path: &str) -> Result<Entry, Failure> {
        let absent_from_listing = || {
            let (dir, name) = path.rsplit_once('/')?;
            let names = self.image.listings.get(dir)?;
            names
                .iter()
                .all(|it| it != name)
                .then_some(Entry::Error(ENOENT))
        };
        let entry = self.image.entries.get(path).cloned();
        entry
            .or_else(absent_from_listing)
            .ok_or_else(|| Failure::Unrecorded(path.into()))
    }

    fn list(&self, path: &str) -> Result<Vec<String>, Failure> {
        let names = self.image.listings.get(path).cloned();
        names.ok_or_else(|| self.unreadable(path))
    }

    fn open(&self, path: &str) -> Result<File, Failure> {
        let copy = self.copy_of(path).ok_or_else(|| self.unreadable(path))?;
        File::open(copy).map_err(Failure::Io)
    }
}
