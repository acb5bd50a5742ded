//! Reads and resolves the path arguments of system calls, and looks up what they refer to.

use super::proc_files::{self, ProcEntry};
pub(super) use crate::linux::fs::Last;
use crate::linux::{
    abi::Text,
    credentials::IdKind,
    end::End,
    fs::{self, Files, Location, SDK_FILE, Step, WRITE, parent},
    kernel::{Kernel, Reply, Stop, unsupported},
    objects::{DirEntry, Directory, FileId, Object, Status},
};
use crate::program::{DATA_DIR, ProcessEvent};
use nix::errno::Errno;
use squall_machine::{SimDisk, Volume};

pub(super) fn read_path(k: &Kernel, address: Text) -> Reply<String> {
    path_text(k.memory().read_string(address, libc::PATH_MAX as usize)?)
}

pub(super) fn path_text(bytes: Vec<u8>) -> Reply<String> {
    String::from_utf8(bytes).map_err(|_| unsupported("file names that are not UTF-8"))
}

/// Returns the directory of `fd`, which may be `AT_FDCWD`.
pub(super) fn directory(k: &mut Kernel, fd: i32) -> Result<Directory, Errno> {
    if fd == libc::AT_FDCWD {
        return Ok(k.own_process().working_dir.clone());
    }
    match &k.file(fd)?.object {
        Object::Directory(dir, _) => Ok(dir.clone()),
        _ => Err(Errno::ENOTDIR),
    }
}

/// A node's files and those of its processes, while the path `given` is resolved.
struct Lookup<'k> {
    k: &'k mut Kernel,
    given: &'k str,
    last: Last,
}

impl Files for Lookup<'_> {
    fn step(&mut self, path: &str) -> Result<Step, Errno> {
        match proc_files::find(self.k, path) {
            None => Files::step(&mut &self.k.fs, path),
            Some(ProcEntry::Link(target)) => Ok(Step::Link(target)),
            Some(ProcEntry::Descriptor(location, _)) => Ok(Step::OpenFile(location)),
            Some(entry) => Ok(Step::Entry(status_in_proc(self.k, path, &entry))),
        }
    }

    /// Leads the SDKs' paths to their message file. A directory there stays usable.
    fn redirect(&mut self, path: &str) -> Option<Location> {
        report_lookup(self.k, path);
        let fs = &self.k.fs;
        let is_sdk_file = fs.outside.sdk_paths.is_file(self.given, path)
            && (self.last == Last::FollowedToCreate
                || !fs.status(path).is_ok_and(|it| it.is_dir()));
        is_sdk_file.then(Location::sdk_file)
    }
}

/// Returns the current path of the directory `fd`, which may be `AT_FDCWD`.
pub(super) fn directory_path(k: &mut Kernel, fd: i32) -> Result<String, Errno> {
    directory(k, fd).and_then(|dir| k.fs.path_of(&dir))
}

/// Resolves `path` from the directory `fd`. Its last component need not exist.
pub(super) fn resolve(k: &mut Kernel, fd: i32, path: &str, last: Last) -> Result<Location, Errno> {
    let start = match path.as_bytes().first() {
        None | Some(b'/') => String::new(),
        Some(_) => directory_path(k, fd)?,
    };
    let (user, given) = (k.credentials(), path);
    let location = fs::resolve(&mut Lookup { k, given, last }, &user, &start, path, last)?;
    if k.commands.is_program_a_test
        && let Location::Path(path) = &location
        && is_foreign(k, path)
        && status_of(k, &location).is_err()
    {
        k.output.observe(k.pid(), ProcessEvent::NotVisible(path));
    }
    Ok(location)
}

/// Returns whether `path` is outside a test's project, and outside the system's directories, in which
/// programs look for many optional files.
fn is_foreign(k: &Kernel, path: &str) -> bool {
    const USUAL: [&str; 11] = [
        "bin", "data", "dev", "etc", "lib", "lib64", "proc", "run", "sys", "usr", "var",
    ];
    path.split('/')
        .nth(1)
        .is_some_and(|it| !USUAL.contains(&it))
        && k.fs
            .fault_target(path)
            .is_none_or(|it| it.starts_with(".squall"))
        && !path.ends_with(".pyc")
        && path != SDK_FILE
}

fn report_lookup(k: &mut Kernel, path: &str) {
    if let (pid, Some(observer)) = (k.pid(), &mut k.output.observer) {
        observer(pid, ProcessEvent::LookedUp(path));
    }
    if let Some(traffic) = k.commands.traffic().filter(|_| is_shared_file(path)) {
        traffic.note_file_use();
    }
}

/// Returns whether commands may exchange data at this absolute path. Hidden names do not count,
/// because many programs look for their settings there.
fn is_shared_file(path: &str) -> bool {
    let mut dirs = [DATA_DIR, "/tmp", "/var/tmp"].iter();
    let name = dirs.find_map(|dir| path.strip_prefix(dir)?.strip_prefix('/'));
    name.is_some_and(|it| !it.starts_with('.'))
}

/// Resolves the path of a directory entry that is to be created, removed or renamed. The entry
/// is never followed, even if `path` ends with a slash.
pub(super) fn resolve_entry(k: &mut Kernel, fd: i32, path: &str) -> Result<Location, Errno> {
    let trimmed = Some(path.trim_end_matches('/')).filter(|rest| !rest.is_empty());
    let location = resolve(k, fd, trimmed.unwrap_or(path), Last::Kept)?;
    status_of(k, &Location::Path(parent(&location.path()).to_string()))?;
    Ok(location)
}

/// Resolves the path at `address` from the directory `fd`.
pub(super) fn locate(k: &mut Kernel, fd: i32, address: Text, last: Last) -> Reply<Location> {
    let path = read_path(k, address)?;
    Ok(resolve(k, fd, &path, last)?)
}

/// Resolves the directory, the path and the flags of an `*at` call.
pub(super) fn locate_with_flags(
    k: &mut Kernel,
    fd: i32,
    address: Text,
    flags: i32,
) -> Reply<Location> {
    let (path, last) = (
        read_path(k, address)?,
        Last::kept_if(flags & libc::AT_SYMLINK_NOFOLLOW != 0),
    );
    Ok(if !(path.is_empty() && flags & libc::AT_EMPTY_PATH != 0) {
        resolve(k, fd, &path, last)?
    } else if fd == libc::AT_FDCWD {
        resolve(k, fd, ".", last)?
    } else {
        Location::Descriptor(fd)
    })
}

/// Returns the file system of `location` and the path there, unless it is read-only.
pub(super) fn writable(k: &Kernel, location: &Location) -> Result<(SimDisk, String), Errno> {
    let (store, path) = k.fs.writable(&location.path())?;
    Ok((k.fs.volume(store).clone(), path))
}

/// Makes the current call wait for the time that a change to `store` takes.
pub(super) fn wait_for(k: &mut Kernel, store: Volume) -> Reply<()> {
    match store {
        // Other nodes must get the chance to act between two changes to a shared volume.
        Volume::Disk | Volume::Shared => k.wait_for_disk(),
        Volume::Memory => Ok(()),
    }
}

/// Like [`changeable`], but first waits for the time that a change there takes.
pub(super) fn prepare_change(k: &mut Kernel, location: &Location) -> Reply<(SimDisk, String)> {
    wait_for(k, k.fs.writable(&location.path())?.0.volume())?;
    Ok(changeable(k, location)?)
}

/// Like [`writable`], for an entry that the caller is about to add, remove or replace.
pub(super) fn changeable(k: &Kernel, location: &Location) -> Result<(SimDisk, String), Errno> {
    let (stored, path) = (writable(k, location)?, location.path());
    if path != SDK_FILE {
        let existing = k.fs.status(&path).ok();
        k.fs.status(parent(&path))?
            .permit_entry(&k.credentials(), existing)?;
        k.fs.adopt(existing.map_or(parent(&path), |_| &path))?;
    }
    Ok(stored)
}

/// Ends the run if `location` is on a shared volume, where `feature` would not reach other nodes.
pub(super) fn reject_if_shared(k: &mut Kernel, location: &Location, feature: &str) -> Reply<()> {
    let path = named_path(k, location)?;
    k.fs.plain_volume(&path).map_or(Ok(()), |name| {
        Err(unsupported(format!(
            "{feature} on the shared volume `{name}` ({path:?}), where only the node that has it \
             on its disk can use more than plain files"
        )))
    })
}

/// Converts an error of the host's file system. A lack of resources there ends the run, because it
/// would not repeat.
pub(super) fn host_error(errno: Errno) -> Stop {
    match errno {
        Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM => {
            End::failed("open a file for the program")(errno).into()
        }
        _ => errno.into(),
    }
}

/// Returns the open file that `location` names, if it names one.
pub(super) fn open_file(k: &mut Kernel, location: &Location) -> Result<Option<FileId>, Errno> {
    match location {
        Location::Path(_) => Ok(None),
        Location::Descriptor(fd) => k.file_id(*fd).map(Some),
        Location::Foreign(id, _) => Ok(Some(*id)),
    }
}

/// Returns the path of `location`, or the one by which its file was opened.
pub(super) fn named_path(k: &mut Kernel, location: &Location) -> Result<String, Errno> {
    let opened_as = open_file(k, location)?.and_then(|id| k.files.get(id).path.clone());
    Ok(opened_as.unwrap_or_else(|| location.path()))
}

/// Returns the target of the symbolic link at `path`.
pub(super) fn link_target(k: &mut Kernel, path: &str) -> Option<String> {
    match proc_files::find(k, path) {
        Some(ProcEntry::Link(target) | ProcEntry::Descriptor(_, target)) => Some(target),
        _ => k.fs.link_target(path),
    }
}

fn status_in_proc(k: &Kernel, path: &str, entry: &ProcEntry) -> Status {
    let (mode, len) = match entry {
        ProcEntry::Link(to) | ProcEntry::Descriptor(_, to) => (libc::S_IFLNK | 0o777, to.len()),
        ProcEntry::Directory(_) => (libc::S_IFDIR | 0o555, 0),
        ProcEntry::File(..) | ProcEntry::Text(_) => (libc::S_IFREG | 0o444, 0),
    };
    // Tools such as `ps` take a process's user from its directory.
    let process = path
        .split('/')
        .nth(2)
        .and_then(|it| k.settings_of(it.parse().ok()?));
    let ids = |kind| {
        process
            .as_ref()
            .map_or(0, |it| it.credentials.ids(kind).effective)
    };
    Status {
        owner: [IdKind::User, IdKind::Group].map(ids),
        ..Status::fixed(k.fs.outside.inode(path, false), mode, len as u64)
    }
}

pub(super) fn status_of(k: &mut Kernel, location: &Location) -> Result<Status, Errno> {
    if let Some(id) = open_file(k, location)? {
        let mut status = k.files.get(id).status(id)?;
        if status.is_anonymous() {
            status.inherit(&k.credentials(), None);
        }
        return Ok(status);
    }
    let path = location.path();
    match proc_files::find(k, &path) {
        Some(entry) => Ok(status_in_proc(k, &path, &entry)),
        None => k.fs.status(&path),
    }
}

/// Opens a directory to which the caller needs the `wanted` access.
pub(super) fn open_dir(
    k: &mut Kernel,
    location: &Location,
    wanted: u32,
) -> Result<Directory, Errno> {
    let (status, user) = (status_of(k, location)?, k.credentials());
    if !status.is_dir() {
        return Err(Errno::ENOTDIR);
    }
    status.permit(&user, wanted)?;
    match status.volume {
        Some(_) => {
            k.fs.open_dir(&location.path(), status.permit(&user, WRITE).is_ok())
        }
        None => Ok(Directory::Outside(location.path(), status)),
    }
}

/// Returns `.`, `..` and then the entries of the directory `fd`.
pub(super) fn list(k: &mut Kernel, fd: i32) -> Result<Vec<DirEntry>, Errno> {
    let dir = directory_path(k, fd)?;
    let mut names = match proc_files::find(k, &dir) {
        Some(ProcEntry::Directory(entries)) => entries,
        _ => k.fs.names(&dir)?,
    };
    match dir.as_str() {
        "/proc" => names.extend(proc_files::top_level(k)),
        "/proc/net" => names.extend(super::socket_tables::NAMES.map(String::from)),
        _ => {}
    }
    let dir = dir.trim_end_matches('/');
    let entry = |name: String| {
        let path = match name.as_str() {
            "." => dir.to_string(),
            ".." => parent(dir).to_string(),
            _ => format!("{dir}/{name}"),
        };
        let status = status_of(k, &Location::Path(path)).ok()?;
        Some(DirEntry { name, status })
    };
    let all = [".", ".."].map(String::from).into_iter().chain(names);
    Ok(all.filter_map(entry).collect())
}
