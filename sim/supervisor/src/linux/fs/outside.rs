//! The source of the files that come from no image: the host's programs and libraries, the program's
//! installation, project and mounts, generated files and devices.
//!
//! Times, owners and inode numbers are replaced, so that two copies of an installation give the same run.

mod inputs;

use super::{
    bytecode, generated,
    host_files::{HostEntry, HostFiles},
    mounts::{KERNEL_DIRS, MountTable},
    project_times::ProjectTimes,
    python_hook,
    sdk_paths::SdkPaths,
};
use crate::{
    host,
    layout::{Layout, SDK_LIBRARY, SHARED_SEEDS, below, is_sdk_library, seed_path},
    linux::{
        objects::{Device, Object, ReadOnlyFile, Status, errno_of},
        sys::pages::PAGE,
        tracee::sdk_library,
    },
    program::{PROJECT_DIR, PYTHON_HOOK_DIR, Program, Project},
};
use inputs::InputLog;
use nix::errno::Errno;
use squall_collections::Collect;
use squall_history::stream;
use squall_machine::{Process, SimDisk, adopted_id, inputs::Aspect};
use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    ffi::CString,
    net::Ipv4Addr,
    path::PathBuf,
};

/// The empty directories of the root of the host's programs.
const DIRS: [&str; 4] = ["/home", "/srv", "/var/cache", "/var/lib"];

/// The symbolic links that always exist, with their targets.
const LINKS: [(&str, &str); 6] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/etc/mtab", "/proc/mounts"),
    ("/var/run", "/run"),
];

const DEVICES: [(&str, Device); 4] = [
    ("/dev/null", Device::Null),
    ("/dev/random", Device::Random),
    ("/dev/urandom", Device::Random),
    ("/dev/zero", Device::Zero),
];

/// The object that a path refers to.
enum Entry<'o> {
    Device(Device),
    Generated(&'o str),
    SdkLibrary,
    Host(PathBuf, host::Metadata),
    Link(String),
    /// A directory that exists only as the ancestor of other entries.
    Ancestor,
}

/// The part of the file system that a command does not share with its node's program.
pub(crate) struct Outside {
    pub(crate) layout: Layout,
    pub(crate) sdk_paths: SdkPaths,
    pub(super) mounts: MountTable,
    /// The ids of the user and the group with which the program starts.
    pub(super) user: [u32; 2],
    generated: BTreeMap<String, String>,
    /// The hashes from which inode numbers follow, by the identity of their files.
    hashes: RefCell<BTreeMap<String, u64>>,
    host_files: HostFiles,
    inputs: InputLog,
    /// True while a path is resolved, as opposed to a directory being listed.
    is_looking_up: Cell<bool>,
    /// The host's directories of which the program has a writable copy, by their paths in the layout.
    copies: Vec<String>,
    project: Option<Project>,
    project_times: Option<ProjectTimes>,
}

impl Outside {
    pub(crate) fn new(program: &Program, process: &Process, ip: Ipv4Addr) -> Outside {
        let (layout, container) = (Layout::new(program), &program.container);
        let mounts = MountTable::new(program, &layout, SimDisk::current().incarnation());
        let seeded = container.volumes.iter().filter(|it| it.from.is_some());
        let project = program.project.iter().map(|_| PROJECT_DIR.to_string());
        Outside {
            generated: generated::files(process, ip, program, mounts.describe()),
            inputs: InputLog::new(program, &layout),
            is_looking_up: Cell::new(false),
            layout,
            mounts,
            user: [container.user.id, container.user.group],
            sdk_paths: SdkPaths::default(),
            hashes: RefCell::default(),
            host_files: HostFiles::default(),
            copies: seeded.map(seed_path).chain(project).collect(),
            project: program.project.clone(),
            project_times: ProjectTimes::of(program),
        }
    }

    /// Makes a new process with the environment `env` load the hook, if its `executable` is Python.
    pub(crate) fn hook_python(&mut self, executable: &str, env: &mut Vec<CString>) {
        if python_hook::is_python(executable) {
            python_hook::add_to_path(env);
            for (name, text) in python_hook::FILES {
                self.add_hook_file(name, text.to_string());
            }
        }
    }

    pub(crate) fn add_hook_file(&mut self, name: &str, text: String) {
        self.generated
            .insert(format!("{PYTHON_HOOK_DIR}/{name}"), text);
    }

    /// Returns the owner of a new volume. An image's entry point must change it, as in Docker.
    pub(super) fn volume_owner(&self) -> [u32; 2] {
        if self.layout.has_image {
            [0; 2]
        } else {
            self.user
        }
    }

    fn is_copied(&self, path: &str) -> bool {
        self.copies.iter().any(|dir| below(path, dir).is_some())
    }

    /// Logs that the run depends on the metadata of the regular file at `path`. A file that is only
    /// listed is not an input.
    pub(super) fn log_input(&self, path: &str) {
        self.log(Aspect::Entry, path);
        if self.project.is_some() && below(path, PROJECT_DIR).is_some() {
            self.log(Aspect::Time, path);
        }
    }

    /// Calls `lookup`, and logs the directories and links that it finds. Those that are only listed
    /// are no inputs.
    pub(super) fn looking_up<T>(&self, lookup: impl FnOnce() -> T) -> T {
        let before = self.is_looking_up.replace(true);
        let result = lookup();
        self.is_looking_up.set(before);
        result
    }

    fn log(&self, aspect: Aspect, path: &str) {
        self.inputs.note(&self.layout, aspect, path);
    }

    /// Returns the paths that exist whatever the host contains.
    fn fixed_paths(&self) -> impl Iterator<Item = &str> {
        let paths = self.layout.mounts.keys().chain(self.generated.keys());
        let paths = paths.chain(&self.sdk_paths.dirs).map(String::as_str);
        let paths = paths.chain(DEVICES.map(|(path, _)| path));
        paths.chain(LINKS.map(|(path, _)| path)).chain(DIRS)
    }

    fn find(&self, path: &str) -> Result<Entry<'_>, Errno> {
        if let Some((_, device)) = DEVICES.iter().find(|(at, _)| *at == path) {
            return Ok(Entry::Device(*device));
        }
        // A mount below a link makes it a directory.
        if let Some((_, target)) = LINKS.iter().find(|(at, _)| *at == path)
            && self.mounts.required_below(path).next().is_none()
        {
            return Ok(Entry::Link(target.to_string()));
        }
        if is_sdk_library(path) {
            return Ok(Entry::SdkLibrary);
        }
        let mut excluded = self.project.iter().flat_map(|it| &it.excluded);
        if below(path, PROJECT_DIR).is_some_and(|rest| excluded.any(|it| below(rest, it).is_some()))
        {
            return Err(Errno::ENOENT);
        }
        let is_generated = |path: &str| self.generated.contains_key(path);
        let found = self.host_files.find(&self.layout, path, &is_generated);
        let is_file = matches!(&found, Ok(HostEntry::Real(_, it)) if it.is_file());
        if found.is_err() || (self.is_looking_up.get() && !is_file) {
            self.log(Aspect::Entry, path);
        }
        match found {
            Ok(HostEntry::Real(real, metadata)) => Ok(Entry::Host(real, metadata)),
            Ok(HostEntry::Link(target)) => Ok(Entry::Link(target)),
            Err(_) if let Some(text) = self.generated.get(path) => Ok(Entry::Generated(text)),
            Err(_) if self.fixed_paths().any(|it| below(it, path).is_some()) => Ok(Entry::Ancestor),
            Err(errno) => Err(errno),
        }
    }

    /// Returns the inode number of the file with this name. It is the same after a restart.
    pub(crate) fn inode(&self, name: &str, is_dir: bool) -> u64 {
        adopted_id(self.hash(name, name), is_dir)
    }

    /// Returns the hash of the first `name` that was given with `identity`.
    fn hash(&self, identity: &str, name: &str) -> u64 {
        let mut known = self.hashes.borrow_mut();
        match known.get(identity) {
            Some(hash) => *hash,
            None => *known
                .entry(identity.to_string())
                .or_insert(stream(0, name).bits()),
        }
    }

    /// Returns the permissions of a regular file that has `mode` on the host. The differences between
    /// the usual umasks are removed, because they vary between checkouts.
    fn permissions(&self, path: &str, mode: u32) -> u32 {
        let public = mode & 0o200 | if mode & 0o100 == 0 { 0o444 } else { 0o555 };
        // The user that needs the file is unknown if root can change to it, or nodes share the file.
        let has_one_user = self.user[0] != 0 && below(path, SHARED_SEEDS).is_none();
        match mode & 0o077 {
            0 if has_one_user => public & 0o700,
            _ => public,
        }
    }

    /// Returns the metadata of the entry at the normalized, absolute `path`.
    pub(super) fn status(&self, path: &str) -> Result<Status, Errno> {
        let entry = self.find(path)?;
        let (mode, len) = match &entry {
            Entry::Device(device) => return Ok(device.status()),
            Entry::SdkLibrary => {
                return Ok(Status::fixed(
                    self.inode(SDK_LIBRARY, false),
                    libc::S_IFREG | 0o555,
                    PAGE,
                ));
            }
            Entry::Generated(text) => (libc::S_IFREG | 0o444, text.len() as u64),
            Entry::Link(target) => (libc::S_IFLNK | 0o777, target.len() as u64),
            Entry::Host(_, file) if file.is_file() => {
                (libc::S_IFREG | self.permissions(path, file.mode), file.size)
            }
            Entry::Host(..) => (libc::S_IFDIR | 0o755, 0),
            Entry::Ancestor => (libc::S_IFDIR | 0o555, 0),
        };
        let (mut status, is_copied) = (Status::fixed(0, mode, len), self.is_copied(path));
        status.inode = match &entry {
            // Dynamic loaders must recognize a library that has several paths.
            Entry::Host(real, file) if file.is_file() && !is_copied => {
                adopted_id(self.hash(&format!("host {}", real.display()), path), false)
            }
            _ => self.inode(path, status.is_dir()),
        };
        if mode & 0o077 == 0 {
            status.owner = self.user;
        }
        // A server may change the generated part of its root. A test expects that it cannot.
        let is_own = matches!(entry, Entry::Generated(_) | Entry::Ancestor)
            && self.project.is_none()
            && !KERNEL_DIRS.iter().any(|dir| below(path, dir).is_some());
        if is_copied || is_own {
            status.owner = if is_copied {
                self.user
            } else {
                self.volume_owner()
            };
            // The nodes that share a copy may have different users.
            let writers = below(path, SHARED_SEEDS).map_or(0o200, |_| 0o222);
            (status.mode, status.links) = (status.mode | writers, 1);
        }
        if let (Entry::Host(_, file), Some(times)) = (entry, &self.project_times) {
            status.modified = times.modified(path, &file).unwrap_or(status.modified);
        }
        Ok(status)
    }

    pub(super) fn link_target(&self, path: &str) -> Option<String> {
        match self.find(path) {
            Ok(Entry::Link(target)) => Some(target),
            _ => None,
        }
    }

    /// Opens the file or the device at `path`, whose current metadata is `status`.
    pub(super) fn open(&self, path: &str, status: Status) -> Result<Object, Errno> {
        Ok(Object::ReadOnlyFile(match self.find(path)? {
            Entry::Device(device) => return Ok(Object::Device(device)),
            Entry::Host(real, metadata) if metadata.is_file() => {
                self.log(Aspect::Contents, path);
                match bytecode::with_fixed_time(&real) {
                    Some(bytes) => ReadOnlyFile::generated(&bytes, status)?,
                    None => ReadOnlyFile {
                        file: host::open(&real).map_err(errno_of)?,
                        status,
                    },
                }
            }
            Entry::SdkLibrary => ReadOnlyFile::named(SDK_LIBRARY, &sdk_library::image(), status)?,
            Entry::Generated(text) => ReadOnlyFile::generated(text.as_bytes(), status)?,
            Entry::Link(_) => return Err(Errno::ELOOP),
            Entry::Host(..) | Entry::Ancestor => return Err(Errno::EISDIR),
        }))
    }

    /// Returns the names in the directory at `path`, sorted.
    pub(super) fn list(&self, path: &str) -> Result<Vec<String>, Errno> {
        let children = self
            .fixed_paths()
            .filter_map(|other| below(other, path)?.split_terminator('/').next());
        let mut names: BTreeSet<String> = children.map(String::from).collect_set();
        if let Ok(Entry::Host(real, _)) = self.find(path) {
            names.extend(host::list(&real).map_err(errno_of)?);
            self.log(Aspect::Names, path);
        }
        Ok(names.into_iter().collect())
    }
}
