//! Reads and writes the address arguments of socket calls.

use super::paths::{Last, path_text, resolve, status_of};
use crate::linux::{
    abi::Ptr,
    fs::{Location, WRITE},
    kernel::{Kernel, Reply},
    objects::Address,
};
use libc::sockaddr;
use nix::errno::Errno;

pub(super) fn read_address(k: &Kernel, address: Ptr<sockaddr>, len: i32) -> Result<Address, Errno> {
    match usize::try_from(len) {
        Ok(len) if len <= size_of::<libc::sockaddr_storage>() => {
            Address::decode(&k.memory().read(address, len)?)
        }
        _ => Err(Errno::EINVAL),
    }
}

/// Returns the location of the socket file in `address`, if it names one.
pub(super) fn socket_file(
    k: &mut Kernel,
    address: &Address,
    last: Last,
) -> Reply<Option<Location>> {
    let Address::Unix(name) = address else {
        return Ok(None);
    };
    let Some(path) = name.path() else {
        return Ok(None);
    };
    Ok(Some(resolve(
        k,
        libc::AT_FDCWD,
        &path_text(path.to_vec())?,
        last,
    )?))
}

/// Reads an address to connect or send to, and looks up its socket file if it has one.
pub(super) fn read_destination(k: &mut Kernel, address: Ptr<sockaddr>, len: i32) -> Reply<Address> {
    let mut address = read_address(k, address, len)?;
    if let (Some(location), Address::Unix(name)) =
        (socket_file(k, &address, Last::Followed)?, &mut address)
    {
        let status = status_of(k, &location)?;
        status.permit(&k.credentials(), WRITE)?;
        name.file = Some(status.id());
    }
    Ok(address)
}

/// Writes `bytes` to a buffer whose size is at `len_address`, and stores their full size there.
pub(super) fn write_sized(
    k: &Kernel,
    address: Ptr<sockaddr>,
    len_address: Ptr<u32>,
    bytes: &[u8],
) -> Result<(), Errno> {
    let space = k.memory().get(len_address)? as i32;
    let space = usize::try_from(space).map_err(|_| Errno::EINVAL)?;
    k.memory()
        .write(address, &bytes[..space.min(bytes.len())])?;
    k.memory().set(len_address, bytes.len() as u32)
}
