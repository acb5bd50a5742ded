//! Creating `inotify` instances, and subscribing them to files.

use super::{
    descriptors::CREATION_FLAGS,
    paths::{Last, read_path, resolve, status_of},
};
use crate::linux::{
    kernel::{Args, Kernel, Reply},
    objects::{Inotify, Object},
};
use nix::errno::Errno;

fn instance(k: &mut Kernel, fd: i32) -> Result<&Inotify, Errno> {
    match &k.file(fd)?.object {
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
    Ok(k.open(instance, libc::O_RDONLY | a.int(0))?.into())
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
