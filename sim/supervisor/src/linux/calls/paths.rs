//! Reads and resolves the path arguments of system calls, and looks up what they refer to.

use super::proc_files::{self, ProcEntry};
use crate::linux::{
    abi::Text,
    end::End,
    fs::Location,
    kernel::{Kernel, Reply, Stop, unsupported},
    objects::{DirEntry, Directory, Object, Status, errno_of},
};
use crate::program::{DATA_DIR, ProcessEvent};
use nix::errno::Errno;
use squall_machine::{SimDisk, Volume};
use std::sync::Arc;

/// The longest name of a directory entry in bytes.
const NAME_MAX: usize = 255;

/// The most symbolic links that one path may lead through.
const LINKS_MAX: usize = 40;

/// The treatment of a symbolic link that is the last component of a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Last {
    Followed,
    Kept,
    /// It is followed to a name that may become a file, and so must not end with a slash.
    FollowedToCreate,
}

impl Last {
    pub(super) fn kept_if(condition: bool) -> Last {
        if condition {
            Last::Kept
        } else {
            Last::Followed
        }
    }
}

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

/// The result of looking up one component of a path.
enum Step {
    Found(Location),
    /// The component is a symbolic link with this target.
    Follow(String),
}

/// Looks up an absolute path whose ancestors are not symbolic links, other than the host's.
fn step(k: &mut Kernel, path: &str, last: Last) -> Step {
    let location = k.fs.locate(path);
    k.fs.import(&location);
    let target = match (&location, proc_files::find(k, path), last) {
        (Location::Writable(volume, path), _, Last::Followed) => {
            k.fs.volume(*volume).link_target(path)
        }
        (Location::Writable(..), ..) => None,
        (_, Some(ProcEntry::Descriptor(fd, _)), Last::Followed) => {
            return Step::Found(Location::Descriptor(fd));
        }
        (_, Some(ProcEntry::Link(target) | ProcEntry::Descriptor(_, target)), _) => Some(target),
        _ => k.fs.outside.link_target(path, last == Last::Kept),
    };
    match (target, last) {
        (None, _) => Step::Found(location),
        (Some(target), Last::Kept) => Step::Found(Location::Link(path.to_string(), target)),
        (Some(target), Last::Followed | Last::FollowedToCreate) => Step::Follow(target),
    }
}

/// Resolves `path` from the directory `fd`. Its last component need not exist.
pub(super) fn resolve(k: &mut Kernel, fd: i32, path: &str, last: Last) -> Result<Location, Errno> {
    // The resolved part of the path, without a trailing slash.
    let mut done = match path.as_bytes().first() {
        None => return Err(Errno::ENOENT),
        Some(b'/') => String::new(),
        Some(_) => directory(k, fd)?.path()?.trim_end_matches('/').to_string(),
    };
    let reversed = |path: &str| {
        let names = path.rsplit('/').filter(|name| !name.is_empty());
        names.map(String::from).collect::<Vec<_>>()
    };
    let at = |k: &Kernel, done: &str| k.fs.locate(if done.is_empty() { "/" } else { done });
    let (mut names, mut links, mut location) = (reversed(path), 0, at(k, &done));
    let mut needs_dir = path.ends_with('/');
    while let Some(name) = names.pop() {
        if name.len() > NAME_MAX {
            return Err(Errno::ENAMETOOLONG);
        }
        if matches!(name.as_str(), "." | "..") {
            require_dir(k, &location)?;
            if name == ".." {
                // The parent is that of a link's target, and the host has followed its own links.
                if matches!(location, Location::Outside(_)) {
                    done = k.fs.outside.layout.canonical(&done);
                }
                done.truncate(done.rfind('/').unwrap_or(0));
            }
            location = at(k, &done);
            continue;
        }
        if last == Last::FollowedToCreate && names.is_empty() && needs_dir {
            return require_dir(k, &location).and(Err(Errno::EISDIR));
        }
        let next = format!("{done}/{name}");
        if names.is_empty() {
            report_lookup(k, &next);
        }
        if names.is_empty() && is_sdk_file(k, path, &next, last) {
            return Ok(Location::sdk_file());
        }
        let is_kept = last == Last::Kept && names.is_empty() && !needs_dir;
        match step(k, &next, Last::kept_if(is_kept)) {
            Step::Found(found) => (done, location) = (next, found),
            Step::Follow(_) if links == LINKS_MAX => return Err(Errno::ELOOP),
            Step::Follow(target) => {
                links += 1;
                needs_dir |= names.is_empty() && target.ends_with('/');
                names.extend(reversed(&target));
                if target.starts_with('/') {
                    done.clear();
                    location = at(k, &done);
                }
            }
        }
    }
    if needs_dir && status_of(k, &location).is_ok_and(|status| !status.is_dir()) {
        return Err(Errno::ENOTDIR);
    }
    if k.commands.is_program_a_test
        && is_foreign(&done, &location)
        && status_of(k, &location).is_err()
    {
        k.output.observe(k.pid(), ProcessEvent::NotVisible(&done));
    }
    Ok(location)
}

/// Returns whether `path` is outside a test's project, and outside the system's directories, in which
/// programs look for many optional files.
fn is_foreign(path: &str, location: &Location) -> bool {
    const USUAL: [&str; 11] = [
        "bin", "data", "dev", "etc", "lib", "lib64", "proc", "run", "sys", "usr", "var",
    ];
    let is_in_project =
        matches!(location, Location::Writable(_, inner) if !inner.starts_with(".squall/"));
    !is_in_project
        && path
            .split('/')
            .nth(1)
            .is_some_and(|it| !USUAL.contains(&it))
        && !path.ends_with(".pyc")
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

/// Returns whether a path leads to the SDKs' message file. A directory there stays usable.
fn is_sdk_file(k: &mut Kernel, given: &str, resolved: &str, last: Last) -> bool {
    k.fs.outside.sdk_paths.is_file(given, resolved)
        && (last == Last::FollowedToCreate || require_dir(k, &k.fs.locate(resolved)).is_err())
}

fn require_dir(k: &mut Kernel, location: &Location) -> Result<(), Errno> {
    status_of(k, location)?
        .is_dir()
        .then_some(())
        .ok_or(Errno::ENOTDIR)
}

/// Resolves the path of a directory entry that is to be created, removed or renamed. The entry
/// is never followed, even if `path` ends with a slash.
pub(super) fn resolve_entry(k: &mut Kernel, fd: i32, path: &str) -> Result<Location, Errno> {
    let trimmed = Some(path.trim_end_matches('/')).filter(|rest| !rest.is_empty());
    let location = resolve(k, fd, trimmed.unwrap_or(path), Last::Kept)?;
    if let Location::Writable(volume, path) = &location
        && let Some((dir, _)) = path.rsplit_once('/')
    {
        require_dir(k, &Location::Writable(*volume, dir.to_string()))?;
    }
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
    Ok(match path.is_empty() && flags & libc::AT_EMPTY_PATH != 0 {
        true if fd == libc::AT_FDCWD => resolve(k, fd, ".", last)?,
        true => Location::Descriptor(fd),
        false => resolve(k, fd, &path, last)?,
    })
}

/// Returns the file system of `location` and the path there, unless it is read-only.
pub(super) fn writable<'l>(
    k: &Kernel,
    location: &'l Location,
) -> Result<(SimDisk, &'l str), Errno> {
    match location {
        Location::Writable(volume, path) => Ok((k.fs.volume(*volume).clone(), path)),
        _ => Err(Errno::EROFS),
    }
}

/// Makes the current call wait for the time that a change to `volume` takes.
pub(super) fn wait_for(k: &mut Kernel, volume: Volume) -> Reply<()> {
    match volume {
        Volume::Disk => k.wait_for_disk(),
        Volume::Memory => Ok(()),
    }
}

/// Like [`changeable`], but first waits for the time that a change there takes.
pub(super) fn prepare_change<'l>(
    k: &mut Kernel,
    location: &'l Location,
) -> Reply<(SimDisk, &'l str)> {
    if let Location::Writable(volume, _) = location {
        wait_for(k, *volume)?;
    }
    Ok(changeable(k, location)?)
}

/// Like [`writable`], but the permissions of the directory must also allow a change of its entries.
pub(super) fn changeable<'l>(
    k: &Kernel,
    location: &'l Location,
) -> Result<(SimDisk, &'l str), Errno> {
    let (disk, path) = writable(k, location)?;
    let dir = disk.status(path.rsplit_once('/').map_or("", |(dir, _)| dir));
    match dir.map(Status::from) {
        Ok(dir) if dir.is_dir() && dir.mode & 0o300 != 0o300 => Err(Errno::EACCES),
        _ => Ok((disk, path)),
    }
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

pub(super) fn status_of(k: &mut Kernel, location: &Location) -> Result<Status, Errno> {
    let (path, mode, len) = match location {
        Location::Writable(volume, path) => {
            let disk = k.fs.volume(*volume);
            let mut status = Status::from(disk.status(path).map_err(errno_of)?);
            if status.kind() == libc::S_IFLNK {
                status.len = disk
                    .link_target(path)
                    .map_or(0, |target| target.len() as u64);
            }
            return Ok(status);
        }
        Location::Descriptor(fd) => {
            let id = k.file_id(*fd)?;
            return k.file(*fd)?.status(id);
        }
        Location::Link(path, target) => (path, libc::S_IFLNK | 0o777, target.len()),
        Location::Outside(path) => match proc_files::find(k, path) {
            None => return k.fs.outside.status(path),
            Some(ProcEntry::Directory(_)) => (path, libc::S_IFDIR | 0o555, 0),
            Some(_) => (path, libc::S_IFREG | 0o444, 0),
        },
    };
    Ok(Status::fixed(
        k.fs.outside.inode(path.as_ref()),
        mode,
        len as u64,
    ))
}

pub(super) fn open_dir(k: &mut Kernel, location: &Location) -> Result<Directory, Errno> {
    match (location, status_of(k, location)?) {
        (_, status) if !status.is_dir() => Err(Errno::ENOTDIR),
        (Location::Writable(volume, path), _) => {
            let dir = k.fs.volume(*volume).open_dir(path).map_err(errno_of)?;
            Ok(Directory::Writable(Arc::new(dir)))
        }
        (_, status) => Ok(Directory::Outside(location.path(), status)),
    }
}

/// Returns `.`, `..` and then the entries of the directory `fd`.
pub(super) fn list(k: &mut Kernel, fd: i32) -> Result<Vec<DirEntry>, Errno> {
    let mut names = vec![".".to_string(), "..".to_string()];
    let dir = resolve(k, fd, ".", Last::Followed)?;
    k.fs.log_listing(&dir);
    // Resolving the names would read each of the project's files.
    let is_copy = k.fs.has_project() && matches!(dir, Location::Writable(Volume::Disk, _));
    match dir.clone() {
        Location::Writable(volume, path) => {
            names.extend(
                k.fs.volume(volume)
                    .read_dir_unsorted(&path)
                    .map_err(errno_of)?,
            );
        }
        other => match (other.path(), proc_files::find(k, &other.path())) {
            (_, Some(ProcEntry::Directory(entries))) => names.extend(entries),
            (path, _) => {
                names.extend(k.fs.outside.list(&path)?);
                if path == "/proc" {
                    names.extend(proc_files::top_level(k));
                } else if path == "/proc/net" {
                    names.extend(super::socket_tables::NAMES.map(String::from));
                }
            }
        },
    }
    let entry = |name: String| {
        let location = match is_copy && name != ".." {
            true => k.fs.locate(&format!("{}/{name}", dir.path())),
            false => resolve(k, fd, &name, Last::Kept).ok()?,
        };
        let status = status_of(k, &location).ok()?;
        Some(DirEntry { name, status })
    };
    Ok(names.into_iter().filter_map(entry).collect())
}
