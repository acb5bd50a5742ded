//! The users and groups of a thread. A C library repeats each change in all threads of its process.

use super::paths::{Last, locate, open_dir};
use crate::linux::{
    abi::{Ptr, Text},
    credentials::{Capability, IdChange, IdKind},
    fs::EXECUTE,
    kernel::{Kernel, Reply, unavailable},
};
use nix::errno::Errno;

/// The most supplementary groups, as on Linux.
const GROUPS_MAX: u32 = 65_536;

/// Writes the real, the effective and the saved id.
pub(super) fn get(k: &mut Kernel, kind: IdKind, out: [Ptr<u32>; 3]) -> Reply {
    let ids = k.credentials().ids(kind);
    for (address, id) in out.into_iter().zip([ids.real, ids.effective, ids.saved]) {
        k.memory().set(address, id)?;
    }
    Ok(0)
}

pub(super) fn set(k: &mut Kernel, kind: IdKind, change: IdChange) -> Reply {
    let mut credentials = k.credentials();
    credentials.change_ids(kind, change)?;
    k.set_credentials(credentials);
    Ok(0)
}

/// Returns the previous file-system id, whether or not the change is allowed.
pub(super) fn set_file_id(k: &mut Kernel, kind: IdKind, id: u32) -> Reply {
    let old = k.credentials().ids(kind).file;
    _ = set(k, kind, IdChange::File(id));
    Ok(old.into())
}

pub(super) fn getgroups(k: &mut Kernel, space: i32, out: Ptr<u32>) -> Reply {
    let credentials = k.credentials();
    let groups = credentials.groups();
    if space != 0 {
        if space < groups.len() as i32 {
            return Err(Errno::EINVAL.into());
        }
        for (index, group) in groups.iter().enumerate() {
            k.memory().set(out.element(index), *group)?;
        }
    }
    Ok(groups.len() as i64)
}

pub(super) fn setgroups(k: &mut Kernel, count: u32, list: Ptr<u32>) -> Reply {
    if !k.credentials().can(Capability::Setgid) {
        return Err(unavailable(Errno::EPERM, ""));
    }
    if count > GROUPS_MAX {
        return Err(Errno::EINVAL.into());
    }
    let groups = k.memory().get_array(list, count as usize)?;
    if groups.contains(&u32::MAX) {
        return Err(Errno::EINVAL.into());
    }
    k.thread().settings.credentials.set_groups(groups);
    Ok(0)
}

/// Accepts only the present root, which scripts give to the `chroot` tool to change their user.
pub(super) fn chroot(k: &mut Kernel, path: Text) -> Reply {
    if !k.credentials().can(Capability::SysChroot) {
        return Err(unavailable(Errno::EPERM, ""));
    }
    let location = locate(k, libc::AT_FDCWD, path, Last::Followed)?;
    open_dir(k, &location, EXECUTE)?;
    match location.path().as_str() {
        "/" => Ok(0),
        _ => Err(unavailable(Errno::EPERM, "a directory other than /")),
    }
}
