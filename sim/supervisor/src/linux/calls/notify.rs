//! The `inotify` calls, and the reports of changes to them. Opening and reading are not reported.

use super::{
    descriptors::CREATION_FLAGS,
    paths::{Last, read_path, resolve, status_of},
};
use crate::linux::{
    fs::Location,
    kernel::{Args, Kernel, Reply},
    objects::{Inotify, Object, Status},
};
use nix::errno::Errno;

fn instance(k: &mut Kernel, fd: i32) -> Result<&Inotify, Errno> {
    match &k.files.get(fd)?.object {
        Object::Inotify(instance) => Ok(instance),
        _ => Err(Errno::EINVAL),
    }
}

pub(super) fn create(k: &mut Kernel, a: Args) -> Reply {
    if a.int(0) & !CREATION_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    let edges = k.new_edges();
    let instance = Object::Inotify(k.fs.notifier.create(edges));
    Ok(k.files.open(instance, libc::O_RDONLY | a.int(0))?.into())
}

pub(super) fn subscribe(k: &mut Kernel, a: Args) -> Reply {
    let (path, mask) = (read_path(k, a[1])?, a[2] as u32);
    let last = Last::kept_if(mask & libc::IN_DONT_FOLLOW != 0);
    let location = resolve(k, libc::AT_FDCWD, &path, last)?;
    let status = status_of(k, &location)?;
    match mask {
        0 => Err(Errno::EINVAL.into()),
        _ if mask & libc::IN_ONLYDIR != 0 && !status.is_dir() => Err(Errno::ENOTDIR.into()),
        _ => Ok(instance(k, a.int(0))?.subscribe(status.id(), mask)?.into()),
    }
}

pub(super) fn unsubscribe(k: &mut Kernel, a: Args) -> Reply {
    instance(k, a.int(0))?.unsubscribe(a.int(1))?;
    Ok(0)
}

fn with_kind(event: u32, status: Status) -> u32 {
    event | if status.is_dir() { libc::IN_ISDIR } else { 0 }
}

/// Reports `event` to the directory that contains `location`, whose file has the metadata `status`.
pub(super) fn report_entry(k: &mut Kernel, location: &Location, status: Status, event: u32) {
    if let Location::Writable(volume, path) = location
        && !k.fs.notifier.is_idle()
        && let (dir, name) = path.rsplit_once('/').unwrap_or(("", path))
        && let Ok(dir) = k.fs.volume(*volume).status(dir)
    {
        (k.fs.notifier).report(Status::from(dir).id(), with_kind(event, status), name);
    }
}

/// Reports `event` to the file at `location` and to its directory.
pub(super) fn report_change(k: &mut Kernel, location: &Location, event: u32) {
    if k.fs.notifier.is_idle() {
        return;
    }
    if let Location::Descriptor(fd) = location {
        return report_descriptor(k, *fd, event);
    }
    if let Ok(status) = status_of(k, location) {
        report_entry(k, location, status, event);
        k.fs.notifier
            .report(status.id(), with_kind(event, status), "");
    }
}

/// Reports `event` to the file of `fd`, and to the directory in which it was opened if it still has
/// the same name.
pub(super) fn report_descriptor(k: &mut Kernel, fd: i32, event: u32) {
    if !k.fs.notifier.is_idle()
        && let Ok(open) = k.files.get(fd)
        && let (Some(path), Ok(status)) = (&open.path, open.status(0))
    {
        let location = k.fs.locate(path);
        match status_of(k, &location) {
            Ok(named) if named.id() == status.id() => report_change(k, &location, event),
            _ => k.fs.notifier.report(status.id(), event, ""),
        }
    }
}

/// Reports to a file that it has lost a name. `status` is its earlier metadata.
pub(super) fn report_unlinked(k: &mut Kernel, status: Status) {
    if !status.is_dir() {
        k.fs.notifier.report(status.id(), libc::IN_ATTRIB, "");
    }
    if status.is_dir() || status.links == 1 {
        k.fs.notifier.report(status.id(), libc::IN_DELETE_SELF, "");
    }
}
