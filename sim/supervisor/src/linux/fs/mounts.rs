//! A program's mount table: the source of each directory's files, and the layer that holds changes.

use super::sdk_paths::SDK_FILE;
use crate::{
    container::{VolumeKind, VolumeMount},
    layout::{Layout, below, disk_dir, is_system_path, seed_path},
    linux::objects::Storage,
    program::{DATA_DIR, PROJECT_DIR, PYTHON_HOOK_DIR, Program, Project},
};
use squall_image::Image;
use squall_machine::{ROOT_LAYER, Volume};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::Arc,
};

/// The directories that the host's programs have in memory.
const MEMORY_DIRS: [&str; 3] = ["/dev/shm", "/run", "/tmp"];

/// The directories that start empty like those, but that Linux preserves across a reboot.
const PERSISTENT_DIRS: [&str; 2] = ["/var/log", "/var/tmp"];

/// The read-only directories of generated files.
pub(super) const KERNEL_DIRS: [&str; 3] = ["/dev", "/proc", "/sys"];

/// The generated files that replace an image's own.
const NETWORK_FILES: [&str; 3] = ["/etc/hostname", "/etc/hosts", "/etc/resolv.conf"];

/// The directory of the disk that holds a test's `/tmp` and `/var/tmp`.
const TEMPORARY_LAYERS: &str = ".squall";

/// The place from which an unchanged file comes. A path is empty for the root.
#[derive(Clone)]
pub(crate) enum Origin {
    /// One of the host's files or a generated one, with its path in the program's layout.
    Outside(String),
    Image(Arc<Image>, String),
    /// An empty directory, with a name from which its inode number follows, and its permissions.
    Empty(String, u32),
}

impl Origin {
    /// Returns the origin of the relative path `rest`, unless that cannot exist.
    pub(super) fn join(&self, rest: &str) -> Option<Origin> {
        match self {
            _ if rest.is_empty() => Some(self.clone()),
            Origin::Outside(dir) => Some(Origin::Outside(format!("{dir}/{rest}"))),
            Origin::Image(image, dir) => {
                Some(Origin::Image(image.clone(), format!("{dir}/{rest}")))
            }
            Origin::Empty(..) => None,
        }
    }
}

/// The directory of a store that holds a mount's changes.
#[derive(Clone)]
pub(super) struct Layer {
    pub(super) storage: Storage,
    pub(super) dir: String,
}

impl Layer {
    /// Returns the path in the store of `rest`, which is relative to the mount point.
    pub(super) fn path(&self, rest: &str) -> String {
        let separator = if self.dir.is_empty() || rest.is_empty() {
            ""
        } else {
            "/"
        };
        [&self.dir, separator, rest].concat()
    }
}

#[derive(Clone, Default)]
pub(super) struct Mount {
    pub(super) source: Option<Origin>,
    pub(super) layer: Option<Layer>,
    /// True if the layer cannot be changed through this mount.
    pub(super) is_read_only: bool,
    /// The name of the file system. Renames and hard links stay within one.
    pub(super) device: String,
    /// True if the layer is better known by another path, or by none.
    pub(super) is_alias: bool,
    /// True if the store gets the layer's directory only with the first change.
    pub(super) is_lazy: bool,
    /// A directory of the layer that belongs to other mounts, and does not exist in this one.
    pub(super) hidden: Option<&'static str>,
    /// The name of the volume, if other nodes mount it too.
    pub(super) shared_name: Option<String>,
    /// True if the locks and mappings of this node's kernel would not reach the volume's other users.
    pub(super) has_plain_files_only: bool,
}

impl Mount {
    fn read_only(at: &str) -> Mount {
        Mount {
            source: Some(Origin::Outside(at.to_string())),
            ..Mount::default()
        }
    }

    fn writable(source: Option<Origin>, storage: impl Into<Storage>, dir: &str) -> Mount {
        let (storage, dir) = (storage.into(), dir.trim_start_matches('/').to_string());
        Mount {
            source,
            device: format!("{storage:?} {dir}"),
            layer: Some(Layer { storage, dir }),
            ..Mount::default()
        }
    }

    pub(super) fn writable_layer(&self) -> Option<&Layer> {
        self.layer.as_ref().filter(|_| !self.is_read_only)
    }
}

#[derive(Default)]
pub(super) struct MountTable {
    /// The mounts by their mount points, which have no trailing slash.
    mounts: BTreeMap<String, Mount>,
    /// The paths that exist, with their ancestors, whatever the sources contain.
    required: BTreeSet<String>,
    image: Option<Arc<Image>>,
}

impl MountTable {
    /// `boot` must differ for each boot of the node.
    pub(super) fn new(program: &Program, layout: &Layout, boot: u32) -> MountTable {
        let container = &program.container;
        let mut table = MountTable {
            image: container.image.clone(),
            ..MountTable::default()
        };
        let mut root = match &container.image {
            Some(image) => table.start_with_image(image, boot),
            None => table.start_with_host(),
        };
        root.is_read_only = container.has_read_only_root;
        table.mounts.insert(String::new(), root);
        let is_own = |at: &str| {
            program
                .mounts
                .iter()
                .any(|it| it.0.trim_end_matches('/') == at)
        };
        let is_seed = |at: &str| container.volumes.iter().any(|it| seed_path(it) == at);
        let mounted = layout.mounts.keys().map(String::as_str);
        let mounted = mounted.filter(|at| is_own(at) || !is_system_path(at) && !is_seed(at));
        for at in KERNEL_DIRS.into_iter().chain(mounted) {
            table.add(at, Mount::read_only(at));
        }
        if let Some(project) = &program.project {
            table.add_project(project);
        }
        for volume in &container.volumes {
            table.add_volume(volume, boot);
        }
        let workdir = container.workdir.as_ref().map(|it| table.canonical(it));
        table.required = table.mounts.keys().cloned().chain(workdir).collect();
        let messages = Mount {
            is_alias: true,
            ..Mount::writable(None, Volume::Memory, SDK_FILE)
        };
        table.add(SDK_FILE, messages);
        table
    }

    /// Adds the mounts of the host's programs, and returns their root.
    fn start_with_host(&mut self) -> Mount {
        self.add(DATA_DIR, Mount::writable(None, Volume::Disk, ""));
        for at in MEMORY_DIRS {
            let mount = Mount {
                device: "memory".to_string(),
                ..Mount::writable(temporary(at), Volume::Memory, at)
            };
            self.add(at, mount);
        }
        for at in PERSISTENT_DIRS {
            let mount = Mount {
                is_lazy: true,
                ..Mount::writable(temporary(at), Volume::Disk, &disk_dir(at, false))
            };
            self.add(at, mount);
        }
        Mount::writable(
            Some(Origin::Outside(String::new())),
            Volume::Disk,
            ROOT_LAYER,
        )
    }

    /// Adds the mounts of a container, and returns its root. Another image gets a new layer.
    fn start_with_image(&mut self, image: &Arc<Image>, boot: u32) -> Mount {
        let files = NETWORK_FILES.map(|at| (at, Some(Origin::Outside(at.to_string()))));
        for (at, source) in files
            .into_iter()
            .chain([("/dev/shm", temporary("/dev/shm"))])
        {
            let mount = Mount::writable(source, Volume::Memory, &of_boot(boot, at));
            self.mounts.insert(at.to_string(), mount);
        }
        let hash = image.digest().trim_start_matches("sha256:");
        let source = Origin::Image(image.clone(), String::new());
        Mount::writable(
            Some(source),
            Volume::Disk,
            &format!("{ROOT_LAYER}/{hash:.12}"),
        )
    }

    /// Returns `path` with the image's links resolved, as far as it exists.
    fn canonical(&self, path: &str) -> String {
        let path = path.trim_end_matches('/');
        let ends = path.rmatch_indices('/').map(|(end, _)| end);
        let resolved = [path.len()].into_iter().chain(ends).find_map(|end| {
            let found = self.image.as_ref()?.resolve(&path[..end])?;
            Some([found.trim_end_matches('/'), &path[end..]].concat())
        });
        resolved
            .filter(|it| !it.is_empty())
            .unwrap_or_else(|| path.to_string())
    }

    fn add(&mut self, at: &str, mount: Mount) {
        self.mounts.insert(self.canonical(at), mount);
    }

    fn add_project(&mut self, project: &Project) {
        let copy = Mount {
            hidden: Some(TEMPORARY_LAYERS),
            ..Mount::writable(Some(Origin::Outside(PROJECT_DIR.into())), Volume::Disk, "")
        };
        for at in project.original_path().into_iter().chain([PROJECT_DIR]) {
            self.mounts.retain(|other, _| below(other, at).is_none());
            self.add(
                at,
                Mount {
                    is_alias: true,
                    ..copy.clone()
                },
            );
        }
        for at in ["/tmp", "/var/tmp"] {
            let mount = Mount {
                device: copy.device.clone(),
                ..Mount::writable(
                    temporary(at),
                    Volume::Disk,
                    &format!("{TEMPORARY_LAYERS}{at}"),
                )
            };
            self.add(at, mount);
        }
        self.add(DATA_DIR, copy);
        self.add(PYTHON_HOOK_DIR, Mount::read_only(PYTHON_HOOK_DIR));
    }

    fn add_volume(&mut self, volume: &VolumeMount, boot: u32) {
        let (given, at) = (volume.at.trim_end_matches('/'), self.canonical(&volume.at));
        let (storage, dir): (Storage, _) = match &volume.kind {
            VolumeKind::Disk => (Volume::Disk.into(), disk_dir(given, self.has_image())),
            VolumeKind::Memory => (Volume::Memory.into(), of_boot(boot, given)),
            VolumeKind::Shared(name) => (Volume::Shared.into(), name.replace('/', "-")),
            VolumeKind::Hosted(it) => (
                it.home.map_or(Volume::Disk.into(), Storage::Remote),
                it.dir.clone(),
            ),
        };
        let (shared_name, has_plain_files_only) = match &volume.kind {
            VolumeKind::Disk | VolumeKind::Memory => (None, false),
            VolumeKind::Shared(name) => (Some(name.clone()), true),
            VolumeKind::Hosted(it) => (Some(it.name.clone()), it.home.is_some() && !it.is_alone),
        };
        let source = match &self.image {
            _ if volume.from.is_some() => Some(Origin::Outside(seed_path(volume))),
            _ if storage == Volume::Memory.into() => temporary(&dir),
            Some(image) if image.find(&at).is_some() => {
                Some(Origin::Image(image.clone(), at.clone()))
            }
            Some(_) if volume.kind == VolumeKind::Disk => {
                Some(Origin::Empty(given.to_string(), 0o755))
            }
            _ => Some(Origin::Empty(dir.clone(), 0o755)),
        };
        let mount = Mount {
            is_read_only: volume.is_read_only,
            shared_name,
            has_plain_files_only,
            ..Mount::writable(source, storage, &dir)
        };
        self.mounts.insert(at, mount);
    }

    pub(super) fn has_image(&self) -> bool {
        self.image.is_some()
    }

    /// Returns the mount points with their mounts, parents first.
    pub(super) fn all(&self) -> impl Iterator<Item = (&str, &Mount)> {
        self.mounts.iter().map(|(at, mount)| (at.as_str(), mount))
    }

    /// Returns the mount that contains a normalized, absolute path, and the path relative to it.
    pub(super) fn find<'p>(&self, path: &'p str) -> (&Mount, &'p str) {
        // The longest mount point that contains the path is the last one in the map's order.
        let earlier = self
            .mounts
            .range::<str, _>((Bound::Unbounded, Bound::Included(path)));
        let found = earlier
            .rev()
            .find_map(|(at, it)| Some((it, below(path, at)?)));
        found.expect("the root contains every absolute path")
    }

    /// Returns the required paths at or below `dir`, relative to it.
    pub(super) fn required_below<'a>(&'a self, dir: &'a str) -> impl Iterator<Item = &'a str> {
        let later = self
            .required
            .range::<str, _>((Bound::Included(dir), Bound::Unbounded));
        let similar = later.take_while(move |it| it.starts_with(dir));
        similar.filter_map(move |it| below(it, dir))
    }

    /// Returns the path at which the program sees `path` of `store`.
    pub(super) fn visible_path(&self, store: Volume, path: &str) -> Option<String> {
        let places = self.all().filter_map(|(at, mount)| {
            let layer = mount
                .layer
                .as_ref()
                .filter(|it| it.storage == store.into() && !mount.is_alias)?;
            let rest = if layer.dir.is_empty() {
                path
            } else {
                below(path, &layer.dir)?
            };
            Some((rest, mount.is_read_only, at))
        });
        let (rest, _, at) =
            places.min_by_key(|(rest, is_read_only, _)| (rest.len(), *is_read_only))?;
        Some(if rest.is_empty() && !at.is_empty() {
            at.to_string()
        } else {
            format!("{at}/{rest}")
        })
    }

    /// Returns the number of the volume that has `path`, among those on top of an image.
    pub(super) fn volume_number(&self, path: &str) -> Option<u64> {
        let (own, _) = self.find(path);
        let is_volume =
            self.has_image() && own.layer.is_some() && own.device != self.find("/").0.device;
        let number = || self.all().position(|(_, mount)| mount.device == own.device);
        Some(is_volume.then(number)?? as u64)
    }

    /// Returns the contents of `/proc/mounts` and of `mountinfo`. They omit the mount points that can
    /// depend on where the host keeps its files.
    pub(super) fn describe(&self) -> (String, String) {
        let listed = self.all().filter(|(at, mount)| {
            !mount.is_alias && (self.has_image() || mount.layer.is_some() || *at == "/proc")
        });
        let lines = (1..).zip(listed).map(|(id, (at, mount))| {
            let kind = match (at, mount.layer.as_ref().map(|it| it.storage.volume())) {
                ("/proc", _) => "proc",
                ("/sys", _) => "sysfs",
                ("/dev", _) | (_, Some(Volume::Memory)) => "tmpfs",
                _ => "ext4",
            };
            let mode = mount.writable_layer().map_or("ro", |_| "rw");
            let at = if at.is_empty() { "/" } else { at }.replace(' ', "\\040");
            (
                format!("{kind} {at} {kind} {mode} 0 0\n"),
                format!("{id} 1 0:{id} / {at} {mode} - {kind} {kind} {mode}\n"),
            )
        });
        lines.collect()
    }
}

/// Returns the source of a directory such as `/tmp`.
fn temporary(name: &str) -> Option<Origin> {
    Some(Origin::Empty(name.to_string(), 0o1777))
}

/// Returns the path in memory of a mount that each boot finds unchanged.
fn of_boot(boot: u32, at: &str) -> String {
    format!("boot-{boot}{at}")
}
