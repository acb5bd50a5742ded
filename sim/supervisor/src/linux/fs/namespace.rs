//! The files that a program sees: each mount's layer on top of its source.
//!
//! All paths here are normalized and absolute, and lead through no symbolic link.

use super::{
    mounts::{Mount, Origin},
    outside::Outside,
};
use crate::{
    host,
    layout::{below, is_sdk_library},
    linux::objects::{
        DataFile, Directory, NamedPipes, Notifier, Object, Status, Storage, errno_of,
    },
};
use nix::errno::Errno;
use squall_collections::Collect;
use squall_env::WallTime;
use squall_history::NodeId;
use squall_machine::{
    Adoption, AnyOrigin, FileAttributes, LayerLookup, Process, SimDisk, Volume, is_in_root_layer,
};
use std::{collections::BTreeMap, sync::Arc};

/// The place that has an existing file's metadata.
enum Holder {
    /// A file system, with the path there.
    Layer(Storage, String),
    Source(Origin),
}

pub(crate) struct FileSystem {
    /// The roots of the stores, in the order of their declaration.
    stores: [SimDisk; 3],
    /// The disks of the other nodes that have a volume of this one.
    remote: BTreeMap<NodeId, SimDisk>,
    pub(crate) outside: Outside,
    pub(crate) named_pipes: NamedPipes,
    pub(crate) notifier: Notifier,
}

/// Returns the directory that contains `path`. It is empty for the root.
pub(crate) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(dir, _)| dir)
}

fn typed(origin: &AnyOrigin) -> Option<&Origin> {
    origin.downcast_ref()
}

impl FileSystem {
    pub(crate) fn new(disk: &SimDisk, outside: Outside) -> Result<FileSystem, Errno> {
        let remote = outside
            .mounts
            .all()
            .filter_map(|(_, it)| match it.layer.as_ref()?.storage {
                Storage::Remote(node) => Some((node, Process::running()?.disk_of(node))),
                Storage::Own(_) => None,
            });
        let fs = FileSystem {
            remote: remote.collect(),
            stores: [Volume::Disk, Volume::Memory, Volume::Shared].map(|it| disk.volume(it)),
            outside,
            named_pipes: NamedPipes::default(),
            notifier: Notifier::default(),
        };
        for store in [Volume::Disk, Volume::Memory] {
            fs.volume(store)
                .set_default_owner(fs.outside.user)
                .map_err(errno_of)?;
        }
        if fs.outside.mounts.has_image() {
            disk.set_disposable_root().map_err(errno_of)?;
        }
        let mounts = fs.outside.mounts.all();
        let mounts =
            mounts.filter(|(at, mount)| !at.is_empty() && !mount.is_alias && !mount.is_lazy);
        for (at, mount) in mounts {
            fs.create_layer(at, mount)?;
        }
        Ok(fs)
    }

    /// Puts the top of a mount in its store, unless an earlier boot has.
    fn create_layer(&self, at: &str, mount: &Mount) -> Result<(), Errno> {
        let (Some(layer), Some(source)) = (&mount.layer, &mount.source) else {
            return Ok(());
        };
        // The layers of nested volumes are nested too, and must not hide the outer one's files.
        if self.stored_path(parent(at)) == Some((layer.storage, parent(&layer.dir).to_string())) {
            self.adopt(parent(at))?;
        }
        // As in Docker, a shared volume gets the files of the first image that has any for it.
        if mount.shared_name.is_some() && matches!(source, Origin::Empty(..)) {
            return Ok(());
        }
        self.add_to_layer(
            (layer.storage, &layer.dir),
            source.clone(),
            source.status(&self.outside)?,
        )
    }

    pub(crate) fn volume(&self, storage: impl Into<Storage>) -> &SimDisk {
        match storage.into() {
            Storage::Own(store) => &self.stores[store as usize],
            Storage::Remote(node) => &self.remote[&node],
        }
    }

    /// Returns the file system that has the file with this metadata, and the file's id there.
    pub(crate) fn volume_of(&self, status: Status) -> Result<(&SimDisk, u64), Errno> {
        let (storage, id) = Storage::of(status.volume.ok_or(Errno::EROFS)?, status.inode);
        Ok((self.volume(storage), id))
    }

    /// Returns the name of the volume that has `path`, if it can hold only plain files for this node.
    pub(crate) fn plain_volume(&self, path: &str) -> Option<&str> {
        let (mount, _) = self.outside.mounts.find(path);
        mount
            .shared_name
            .as_deref()
            .filter(|_| mount.has_plain_files_only)
    }

    /// Returns the name of the volume that has `path`, if other nodes mount it too.
    pub(crate) fn shared_volume(&self, path: &str) -> Option<&str> {
        self.outside.mounts.find(path).0.shared_name.as_deref()
    }

    /// Returns the number of the volume that has `path`, among those on top of an image.
    pub(crate) fn volume_number(&self, path: &str) -> Option<u64> {
        self.outside.mounts.volume_number(path)
    }

    /// Returns the store that has, or would have, the file at `path`, and its path there.
    pub(crate) fn stored_path(&self, path: &str) -> Option<(Storage, String)> {
        let (mount, rest) = self.outside.mounts.find(path);
        mount.layer.as_ref().map(|it| (it.storage, it.path(rest)))
    }

    /// Like [`FileSystem::stored_path`], unless the mount is read-only.
    pub(crate) fn writable(&self, path: &str) -> Result<(Storage, String), Errno> {
        let (mount, rest) = self.outside.mounts.find(path);
        let layer = mount.writable_layer().ok_or(Errno::EROFS)?;
        Ok((layer.storage, layer.path(rest)))
    }

    /// Returns the path on the disk under which faults can be aimed at the file, if they can.
    pub(crate) fn fault_target(&self, path: &str) -> Option<String> {
        let (store, path) = self.stored_path(path)?;
        let is_disposable = self.outside.mounts.has_image() && is_in_root_layer(&path);
        (store == Volume::Disk.into() && !is_disposable).then_some(path)
    }

    /// Returns whether `path` is a mount point or leads to one, so that it cannot be removed.
    pub(crate) fn is_busy(&self, path: &str) -> bool {
        self.outside.mounts.required_below(path).next().is_some()
    }

    pub(crate) fn is_same_device(&self, one: &str, other: &str) -> bool {
        let mounts = &self.outside.mounts;
        mounts.find(one).0.device == mounts.find(other).0.device
    }

    fn find(&self, path: &str) -> Result<(Holder, Status), Errno> {
        let (mount, rest) = self.outside.mounts.find(path);
        if mount.hidden.is_some_and(|dir| below(rest, dir).is_some()) {
            return Err(Errno::ENOENT);
        }
        let in_source = || mount.source.as_ref()?.join(rest);
        let origin = match &mount.layer {
            None => in_source(),
            Some(layer) => {
                let inner = layer.path(rest);
                match self
                    .volume(layer.storage)
                    .find_in_layer(&inner)
                    .map_err(errno_of)?
                {
                    LayerLookup::Found(it) => {
                        return Ok((
                            Holder::Layer(layer.storage, inner),
                            layer.storage.status(it),
                        ));
                    }
                    // Squall supplies this library in every directory of the root.
                    _ if is_sdk_library(path) && is_in_root_layer(&inner) => {
                        Some(Origin::Outside(path.into()))
                    }
                    LayerLookup::Missing(offset, _) if offset < layer.dir.len() => in_source(),
                    LayerLookup::Missing(offset, dir) => {
                        dir.and_then(|it| typed(&it)?.join(&inner[offset..]))
                    }
                }
            }
        };
        let examine = |origin: Origin| {
            let status = origin.status(&self.outside)?;
            let status = match &mount.layer {
                Some(layer) => layer.storage.status(status),
                None => Status {
                    volume: None,
                    ..status
                },
            };
            Ok((Holder::Source(origin), status))
        };
        match origin.ok_or(Errno::ENOENT).and_then(examine) {
            Err(Errno::ENOENT) if self.outside.mounts.required_below(path).next().is_some() => {
                examine(Origin::Empty(path.to_string(), 0o755))
            }
            result => result,
        }
    }

    pub(crate) fn status(&self, path: &str) -> Result<Status, Errno> {
        let mut status = self.find(path)?.1;
        if status.kind() == libc::S_IFLNK {
            status.len = self.link_target(path).map_or(0, |it| it.len() as u64);
        }
        Ok(status)
    }

    /// Like [`FileSystem::status`], for a file on which the run now depends.
    pub(super) fn visit(&self, path: &str) -> Result<Status, Errno> {
        let (holder, status) = self.find(path)?;
        if let (Holder::Source(Origin::Outside(origin)), libc::S_IFREG) = (holder, status.kind()) {
            self.outside.log_input(&origin);
        }
        Ok(status)
    }

    pub(crate) fn link_target(&self, path: &str) -> Option<String> {
        match self.find(path).ok()?.0 {
            Holder::Layer(store, inner) => self.volume(store).link_target(&inner),
            Holder::Source(origin) => origin.link_target(&self.outside),
        }
    }

    /// Returns the origin of a directory, or of a file whose contents are unchanged.
    fn origin(&self, holder: &Holder, status: Status) -> Option<Origin> {
        match holder {
            Holder::Layer(store, _) => {
                typed(&self.volume(*store).origin(store.id(status.inode))?).cloned()
            }
            Holder::Source(origin) => Some(origin.clone()),
        }
    }

    /// Has saved runs compare the code at `path`, unless an image's digest covers it. They use the
    /// path that was `given` if that leads to the same file on the host, so as to notice a changed link.
    pub(crate) fn log_code(&self, process: &squall_machine::Process, path: &str, given: &str) {
        let on_host = |it: &str| host::canonicalize(&self.outside.layout.host_path(it)?).ok();
        let is_link = given != path
            && given.starts_with('/')
            && !given.contains("./")
            && !given.contains("//")
            && on_host(given).is_some_and(|real| on_host(path) == Some(real));
        let path = if is_link { given } else { path };
        match self
            .find(path)
            .ok()
            .and_then(|(it, status)| self.origin(&it, status))
        {
            Some(Origin::Outside(origin)) => process.log_code(&origin),
            _ if self.outside.layout.has_image => {}
            _ => process.log_code(path),
        }
    }

    /// Opens the file at `path` in its source, unless its layer has the contents.
    pub(crate) fn open_unchanged(&self, path: &str) -> Result<Option<Object>, Errno> {
        let (holder, status) = self.find(path)?;
        let origin = self.origin(&holder, status);
        origin.map(|it| it.open(&self.outside, status)).transpose()
    }

    /// Opens a directory. It is put in its layer, so that it can be synced, if it is in a volume or
    /// the caller `may_change` it.
    pub(crate) fn open_dir(&self, path: &str, may_change: bool) -> Result<Directory, Errno> {
        if self
            .writable(path)
            .is_ok_and(|(_, inner)| may_change || !is_in_root_layer(&inner))
        {
            self.adopt(path)?;
        }
        match self.find(path)? {
            (_, status) if !status.is_dir() => Err(Errno::ENOTDIR),
            (Holder::Source(_) | Holder::Layer(Storage::Remote(_), _), status) => {
                Ok(Directory::Outside(path.to_string(), status))
            }
            (Holder::Layer(store, inner), _) => {
                let dir = self.volume(store).open_dir(&inner).map_err(errno_of)?;
                Ok(Directory::Writable(Arc::new(dir)))
            }
        }
    }

    /// Returns the current path of an open directory.
    pub(crate) fn path_of(&self, dir: &Directory) -> Result<String, Errno> {
        match dir {
            Directory::Outside(path, _) => Ok(path.clone()),
            Directory::Writable(dir) => {
                let inner = dir.current_path().map_err(errno_of)?;
                self.outside
                    .mounts
                    .visible_path(dir.volume(), &inner)
                    .ok_or(Errno::ENOENT)
            }
        }
    }

    /// Returns the names in a directory, along with some that have no [`FileSystem::status`].
    pub(crate) fn names(&self, path: &str) -> Result<Vec<String>, Errno> {
        let (holder, status) = self.find(path)?;
        let required = self.outside.mounts.required_below(path);
        let mut names = required
            .filter_map(|it| Some(it.split_terminator('/').next()?.to_string()))
            .collect_set();
        if let Some(origin) = self.origin(&holder, status) {
            names.extend(origin.names(&self.outside)?);
        }
        let names = Vec::from_iter(names);
        match holder {
            Holder::Layer(store, inner) => self
                .volume(store)
                .read_dir_with(&inner, names)
                .map_err(errno_of),
            Holder::Source(_) => Ok(names),
        }
    }

    /// Returns whether the file at `path` exists and is in its layer.
    pub(super) fn is_in_layer(&self, path: &str) -> bool {
        matches!(self.find(path), Ok((Holder::Layer(..), _)))
    }

    /// Returns whether a directory has entries that its layer does not know of.
    pub(crate) fn has_unchanged_entries(&self, dir: &str) -> bool {
        let is_in_source = |name: &String| {
            matches!(
                self.find(&format!("{dir}/{name}")),
                Ok((Holder::Source(_), _))
            )
        };
        let has_origin = |(holder, status): (Holder, Status)| {
            status.is_dir() && self.origin(&holder, status).is_some()
        };
        self.find(dir).is_ok_and(has_origin)
            && self.names(dir).is_ok_and(|it| it.iter().any(is_in_source))
    }

    /// Makes the layer hold the name and the metadata of an existing file, so that they can change.
    pub(crate) fn adopt(&self, path: &str) -> Result<(), Errno> {
        let (Holder::Source(origin), mut status) = self.find(path)? else {
            return Ok(());
        };
        let (store, inner) = self.stored_path(path).ok_or(Errno::EROFS)?;
        if !self.outside.mounts.find(path).1.is_empty() {
            self.adopt(parent(path))?;
        }
        // As on overlayfs, a change separates a file from its other names.
        if status.links > 1 && !status.is_dir() {
            status.inode = self.outside.inode(path, false);
        }
        self.add_to_layer((store, &inner), origin, status)
    }

    pub(super) fn add_to_layer(
        &self,
        (store, inner): (Storage, &str),
        origin: Origin,
        status: Status,
    ) -> Result<(), Errno> {
        let adoption = Adoption {
            id: store.id(status.inode),
            len: (status.kind() == libc::S_IFREG).then_some(status.len),
            attributes: attributes(status),
            owner: status.owner,
            target: origin.link_target(&self.outside),
            origin: Arc::new(origin),
        };
        self.volume(store).adopt(inner, adoption).map_err(errno_of)
    }

    /// Makes the layer hold the contents of a regular file too. Returns false if it already did.
    pub(crate) fn copy_up(&self, path: &str) -> Result<bool, Errno> {
        let (store, _) = self.writable(path)?;
        self.adopt(path)?;
        let Some(Object::ReadOnlyFile(source)) = self.open_unchanged(path)? else {
            return Ok(false);
        };
        if source.status.len > DataFile::DATA_MAX {
            return Err(Errno::EFBIG);
        }
        let bytes = source.read(0, usize::MAX)?;
        self.volume(store)
            .fill(store.id(source.status.inode), &bytes)
            .map_err(errno_of)?;
        Ok(true)
    }

    /// Stores the type, the permissions and the times in `status`, whose file must be in its layer.
    pub(crate) fn store(&self, status: Status) -> Result<(), Errno> {
        let (disk, id) = self.volume_of(status)?;
        disk.set_attributes(id, attributes(status))
            .map_err(errno_of)?;
        disk.set_access_time(id, WallTime(status.accessed))
            .map_err(errno_of)?;
        disk.set_change_time(id, WallTime(status.changed))
            .map_err(errno_of)
    }

    /// Like [`FileSystem::store`], but includes the owner.
    pub(crate) fn store_with_owner(&self, status: Status) -> Result<(), Errno> {
        self.store(status)?;
        let (disk, id) = self.volume_of(status)?;
        disk.set_owner(id, status.owner).map_err(errno_of)
    }
}

fn attributes(status: Status) -> FileAttributes {
    FileAttributes {
        mode: status.mode,
        modified: WallTime(status.modified),
    }
}
