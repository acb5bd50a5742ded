//! Copies between files. As on ext4, files cannot share their blocks.

use super::transfer::copy_to_file;
use crate::linux::{
    abi::{Flags, Ptr},
    kernel::{Kernel, Reply},
    objects::Status,
};
use nix::errno::Errno;

pub(super) const FICLONE: u32 = 0x4004_9409;
pub(super) const FICLONERANGE: u32 = 0x4020_940d;
pub(super) const FIDEDUPERANGE: u32 = 0xc018_9436;

fn status(k: &mut Kernel, fd: i32) -> Result<Status, Errno> {
    k.usable_file(fd)?.status(0)
}

fn require_regular(files: &[Status]) -> Result<(), Errno> {
    match files {
        _ if files.iter().any(Status::is_dir) => Err(Errno::EISDIR),
        _ if files.iter().any(|it| it.kind() != libc::S_IFREG) => Err(Errno::EINVAL),
        _ => Ok(()),
    }
}

/// Fails unless `from` is a readable regular file, and `to` one that is writable at any offset.
fn check_pair(k: &mut Kernel, from: i32, to: i32) -> Result<(), Errno> {
    require_regular(&[status(k, from)?, status(k, to)?])?;
    let (is_readable, target) = (k.file(from)?.is_readable(), k.file(to)?);
    match is_readable && target.is_writable() && !target.has_flag(libc::O_APPEND) {
        true => Ok(()),
        false => Err(Errno::EBADF),
    }
}

/// Rejects one of the `ioctl` requests that share blocks, with the first error that Linux finds.
pub(super) fn share_blocks(k: &mut Kernel, fd: i32, request: u32, argument: Ptr<u32>) -> Reply {
    if request == FIDEDUPERANGE {
        k.memory().get::<[u64; 3]>(argument.cast())?;
        if !k.file(fd)?.is_readable() {
            return Err(Errno::EINVAL.into());
        }
        require_regular(&[status(k, fd)?])?;
    } else {
        let from = match request {
            FICLONE => argument.0,
            _ => k.memory().get::<[u64; 4]>(argument.cast())?[0],
        } as i32;
        if status(k, from)?.volume != status(k, fd)?.volume {
            return Err(Errno::EXDEV.into());
        }
        check_pair(k, from, fd)?;
    }
    Err(Errno::EOPNOTSUPP.into())
}

/// Returns the value at `address`, or the offset of `fd` if that is null.
fn position(k: &mut Kernel, fd: i32, address: Ptr<u64>) -> Result<u64, Errno> {
    let given = k.memory().get_optional(address)?;
    Ok(given.unwrap_or(k.usable_file(fd)?.offset))
}

pub(super) fn copy_file_range(
    k: &mut Kernel,
    from: i32,
    from_address: Ptr<u64>,
    to: i32,
    to_address: Ptr<u64>,
    len: u64,
    flags: Flags,
) -> Reply {
    let (source, target) = (status(k, from)?, status(k, to)?);
    let start = position(k, from, from_address)?;
    let offset = position(k, to, to_address)?;
    if flags.0 != 0 {
        return Err(Errno::EINVAL.into());
    }
    check_pair(k, from, to)?;
    if source.volume != target.volume || target.volume.is_none() {
        return Err(Errno::EXDEV.into());
    }
    if start.checked_add(len).is_none() || offset.checked_add(len).is_none() {
        return Err(Errno::EOVERFLOW.into());
    }
    let len = len.min(source.len.saturating_sub(start));
    // A copy within a file can make it longer before the call is handled again.
    let overlaps = k.call().written.is_empty() && start.abs_diff(offset) < len;
    if (start as i64) < 0 || (source.id() == target.id() && overlaps) {
        return Err(Errno::EINVAL.into());
    }
    let copied = copy_to_file(k, to, Some(offset), (from, start), len)?;
    for (fd, address, position) in [(from, from_address, start), (to, to_address, offset)] {
        match address.is_null() {
            true => k.file(fd)?.offset = position + copied as u64,
            false => k.memory().set(address, position + copied as u64)?,
        }
    }
    Ok(copied)
}
