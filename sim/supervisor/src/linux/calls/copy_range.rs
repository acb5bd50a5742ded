//! `copy_file_range`.

use super::{
    copies::{check_pair, status},
    transfer::copy_to_file,
};
use crate::linux::{
    abi::{Flags, Ptr},
    kernel::{Kernel, Reply},
};
use nix::errno::Errno;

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
        if address.is_null() {
            k.file(fd)?.offset = position + copied as u64
        } else {
            k.memory().set(address, position + copied as u64)?
        }
    }
    Ok(copied)
}
