//! The read-only part of the file system: the host's programs and libraries, the program's own
//! installation and mounts, generated files and devices.
//!
//! A symbolic link on the host appears as its target if the program cannot see that. Times, owners
//! and inode numbers are replaced, so that two copies of an installation give the same run.

use super::{
    bytecode, generated, host_paths::HostPaths, project_times::ProjectTimes, python_hook,
    sdk_paths::SdkPaths,
};
use crate::{
    host,
    layout::{Layout, SDK_LIBRARY, below, is_reports, is_sdk_library},
    linux::{
        objects::{Device, Directory, Object, ReadOnlyFile, Status, errno_of},
        sys::pages::PAGE,
        tracee::sdk_library,
    },
    program::{DATA_DIR, PYTHON_HOOK_DIR, Program},
};
use nix::errno::Errno;
use squall_machine::Process;
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::{CString, OsString},
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

/// The host's directories that no link or mount can reach.
const HIDDEN_DIRS: [&str; 3] = ["/dev", "/proc", "/sys"];

/// The writable directories that are in memory.
pub(super) const MEMORY_DIRS: [&str; 5] = ["/dev/shm", "/run", "/tmp", "/var/log", "/var/tmp"];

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
enum Entry {
    Device(Device),
    Generated(String),
    SdkLibrary,
    Host(PathBuf, host::Metadata),
    /// A directory that exists only as the ancestor of other entries.
    Ancestor,
}

pub(crate) struct Outside {
    pub(crate) layout: Layout,
    pub(crate) sdk_paths: SdkPaths,
    generated: BTreeMap<String, String>,
    /// The inode numbers given out so far, by canonical path.
    inodes: BTreeMap<OsString, u64>,
    host_paths: HostPaths,
    project_times: Option<ProjectTimes>,
}

impl Outside {
    pub(crate) fn new(program: &Program, process: &Process, ip: Ipv4Addr) -> Outside {
        Outside {
            layout: Layout::new(program),
            generated: generated::files(process, ip, program),
            sdk_paths: SdkPaths::default(),
            inodes: BTreeMap::new(),
            host_paths: HostPaths::default(),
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

    /// Returns the paths that exist whatever the host contains.
    fn fixed_paths(&self) -> impl Iterator<Item = &str> {
        let paths = self
            .layout
            .mounts
            .keys()
            .map(String::as_str)
            .chain(self.generated.keys().map(String::as_str));
        let paths = paths.chain(DEVICES.map(|(path, _)| path));
        let paths = paths.chain(LINKS.map(|(path, _)| path));
        let paths = paths.chain(self.sdk_paths.dirs.iter().map(String::as_str));
        paths.chain(MEMORY_DIRS).chain([DATA_DIR])
    }

    fn find_on_host(&self, path: &str) -> Result<Entry, Errno> {
        let real = self.layout.host_path(path).ok_or(Errno::ENOENT)?;
        let (real, metadata) = self.host_paths.resolve(&real).map_err(errno_of)?;
        let is_hidden =
            HIDDEN_DIRS.iter().any(|dir| real.starts_with(dir)) && !real.starts_with("/dev/shm");
        if is_hidden
            || is_reports(&real)
            || bytecode::is_hidden(path)
            || !(metadata.is_file() || metadata.is_dir())
        {
            return Err(Errno::ENOENT);
        }
        Ok(Entry::Host(real, metadata))
    }

    fn find(&self, path: &str) -> Result<Entry, Errno> {
        if let Some((_, device)) = DEVICES.iter().find(|(at, _)| *at == path) {
            return Ok(Entry::Device(*device));
        }
        if is_sdk_library(path) {
            return Ok(Entry::SdkLibrary);
        }
        self.find_on_host(path)
            .or_else(|errno| match self.generated.get(path) {
                Some(text) => Ok(Entry::Generated(text.clone())),
                None if self.fixed_paths().any(|other| below(other, path).is_some()) => {
                    Ok(Entry::Ancestor)
                }
                None => Err(errno),
            })
    }

    fn status_of(&mut self, path: &str, entry: &Entry) -> Status {
        let (key, mode, len) = match entry {
            Entry::Device(device) => return device.status(),
            Entry::SdkLibrary => (Path::new(SDK_LIBRARY), libc::S_IFREG | 0o555, PAGE),
            Entry::Generated(text) => (Path::new(path), libc::S_IFREG | 0o444, text.len() as u64),
            Entry::Host(real, metadata) if metadata.is_file() => {
                let permissions = if metadata.mode & 0o100 == 0 {
                    0o444
                } else {
                    0o555
                };
                (real.as_path(), libc::S_IFREG | permissions, metadata.size)
            }
            Entry::Host(..) | Entry::Ancestor => (Path::new(path), libc::S_IFDIR | 0o555, 0),
        };
        let mut status = Status::fixed(self.inode(key), mode, len);
        if let (Entry::Host(_, file), Some(times)) = (entry, &self.project_times) {
            status.modified = times.modified(path, file).unwrap_or(status.modified);
        }
        status
    }

    /// Returns the inode number of the file whose canonical path is `key`.
    pub(crate) fn inode(&mut self, key: &Path) -> u64 {
        let next = 16 + self.inodes.len() as u64;
        *self.inodes.entry(key.into()).or_insert(next)
    }

    /// Returns the target of the symbolic link at `path`. The host's links are included only if
    /// `includes_host` is true, because the host follows them itself.
    pub(crate) fn link_target(&self, path: &str, includes_host: bool) -> Option<String> {
        if let Some((_, target)) = LINKS.iter().find(|(at, _)| *at == path) {
            // A mount below a link makes it a directory.
            let is_covered = self
                .layout
                .mounts
                .keys()
                .any(|at| below(at, path).is_some());
            return (!is_covered).then(|| target.to_string());
        }
        let is_link = includes_host
            && !self.layout.mounts.contains_key(path)
            && host::symlink_metadata(&self.layout.host_path(path)?)
                .is_ok_and(|it| it.is_symlink());
        is_link
            .then(|| self.layout.canonical(path))
            .filter(|target| target != path)
    }

    /// Returns the metadata of the entry at the normalized, absolute `path`.
    pub(crate) fn status(&mut self, path: &str) -> Result<Status, Errno> {
        let entry = self.find(path)?;
        Ok(self.status_of(path, &entry))
    }

    /// Returns whether the entry at `path` is a directory. Unlike [`status`](Self::status), this
    /// does not use up an inode number.
    pub(crate) fn is_dir(&self, path: &str) -> Result<bool, Errno> {
        Ok(match self.find(path)? {
            Entry::Host(_, metadata) => metadata.is_dir(),
            Entry::Ancestor => true,
            Entry::Device(_) | Entry::Generated(_) | Entry::SdkLibrary => false,
        })
    }

    /// Opens the entry at `path` for reading.
    pub(crate) fn open(&mut self, path: &str) -> Result<Object, Errno> {
        let entry = self.find(path)?;
        let status = self.status_of(path, &entry);
        let file = match entry {
            Entry::Device(device) => return Ok(Object::Device(device)),
            Entry::Host(real, metadata) if metadata.is_file() => {
                if let Some(bytes) = bytecode::with_fixed_time(&real) {
                    return ReadOnlyFile::generated(&bytes, status).map(Object::ReadOnlyFile);
                }
                host::open(&real).map_err(errno_of)?
            }
            Entry::SdkLibrary => {
                return ReadOnlyFile::named(SDK_LIBRARY, &sdk_library::image(), status)
                    .map(Object::ReadOnlyFile);
            }
            Entry::Generated(text) => {
                return ReadOnlyFile::generated(text.as_bytes(), status).map(Object::ReadOnlyFile);
            }
            Entry::Host(..) | Entry::Ancestor => {
                let directory = Directory::Outside(path.to_string(), status);
                return Ok(Object::Directory(directory, Vec::new()));
            }
        };
        Ok(Object::ReadOnlyFile(ReadOnlyFile { file, status }))
    }

    /// Returns the names in the directory at `path`, sorted.
    pub(crate) fn list(&self, path: &str) -> Result<Vec<String>, Errno> {
        let children = self
            .fixed_paths()
            .filter_map(|other| below(other, path)?.split('/').next());
        let mut names: BTreeSet<String> = children
            .filter(|name| !name.is_empty())
            .map(String::from)
            .collect();
        if let Entry::Host(real, _) = self.find(path)? {
            names.extend(host::list(&real).map_err(errno_of)?);
        }
        Ok(names.into_iter().collect())
    }
}
