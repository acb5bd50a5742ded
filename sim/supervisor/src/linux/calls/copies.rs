//! The checks of a copy between files, and the requests to share blocks, which fail as on ext4.

use crate::linux::{
    abi::Ptr,
    kernel::{Kernel, Reply},
    objects::Status,
};
use nix::errno::Errno;

pub(super) const FICLONE: u32 = 0x4004_9409;
pub(super) const FICLONERANGE: u32 = 0x4020_940d;
pub(super) const FIDEDUPERANGE: u32 = 0xc018_9436;

pub(super) fn status(k: &mut Kernel, fd: i32) -> Result<Status, Errno> {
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
pub(super) fn check_pair(k: &mut Kernel, from: i32, to: i32) -> Result<(), Errno> {
    require_regular(&[status(k, from)?, status(k, to)?])?;
    let (is_readable, target) = (k.file(from)?.is_readable(), k.file(to)?);
    if is_readable && target.is_writable() && !target.has_flag(libc::O_APPEND) {
        Ok(())
    } else {
        Err(Errno::EBADF)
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
