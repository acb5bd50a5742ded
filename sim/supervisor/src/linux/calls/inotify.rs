//! Creating `inotify` instances, and subscribing them to files.

use super::{
    descriptors::CREATION_FLAGS,
    paths::{Last, read_path, reject_if_shared, resolve, status_of},
};
use crate::linux::{
    abi::{FdFlags, Flags, Symbolic, Text},
    kernel::{Kernel, Reply},
    objects::{Inotify, Object},
};
use nix::errno::Errno;

fn instance(k: &mut Kernel, fd: i32) -> Result<&Inotify, Errno> {
    match &k.file(fd)?.object {
        Object::Inotify(instance) => Ok(instance),
        _ => Err(Errno::EINVAL),
    }
}

pub(super) fn create(k: &mut Kernel, flags: FdFlags) -> Reply {
    if flags.has(!CREATION_FLAGS) {
        return Err(Errno::EINVAL.into());
    }
    let edges = k.new_edges();
    let instance = Object::Inotify(k.fs.notifier.create(edges));
    Ok(k.open(instance, libc::O_RDONLY | flags.0)?.into())
}

pub(super) fn subscribe(k: &mut Kernel, fd: i32, path: Text, mask: Flags) -> Reply {
    let (path, mask) = (read_path(k, path)?, mask.0 as u32);
    let last = Last::kept_if(mask & libc::IN_DONT_FOLLOW != 0);
    let location = resolve(k, libc::AT_FDCWD, &path, last)?;
    let status = status_of(k, &location)?;
    reject_if_shared(k, &location, "inotify")?;
    match mask {
        0 => Err(Errno::EINVAL.into()),
        _ if mask & libc::IN_ONLYDIR != 0 && !status.is_dir() => Err(Errno::ENOTDIR.into()),
        _ => Ok(instance(k, fd)?.subscribe(status.id(), mask)?.into()),
    }
}

pub(super) fn unsubscribe(k: &mut Kernel, fd: i32, id: i32) -> Reply {
    instance(k, fd)?.unsubscribe(id)?;
    Ok(0)
}
