//! The `ioctl` requests that describe network interfaces.

use crate::linux::{
    abi::{Ptr, field},
    kernel::{Kernel, Reply, unavailable},
    objects::{Address, Interface, interfaces},
};
use libc::{ifconf, ifreq};
use nix::errno::Errno;
use std::net::Ipv4Addr;

/// The size of an `ifreq` structure, which holds a name of `IFNAMSIZ` bytes and then a value.
const REQUEST_LEN: usize = size_of::<ifreq>();

fn padded(bytes: &[u8], len: usize) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes.resize(len, 0);
    bytes
}

fn name_of(interface: &Interface) -> Vec<u8> {
    padded(interface.name.as_bytes(), libc::IFNAMSIZ)
}

fn encode(ip: Ipv4Addr) -> Vec<u8> {
    Address::Ip((ip, 0).into()).encode()
}

/// Fills the `ifconf` structure at `address` with the name and IPv4 address of each interface.
fn list(k: &Kernel, address: Ptr<ifconf>) -> Reply {
    let len = field!(address, ifconf, ifc_len);
    let space = k.memory().get(len)?;
    let buffer: u64 = k.memory().get(field!(address, ifconf, ifc_ifcu).cast())?;
    let entry = |one: Interface| padded(&[name_of(&one), encode(one.ipv4.0)].concat(), REQUEST_LEN);
    let mut bytes = interfaces(k.net.ip()).map(entry).concat();
    if buffer != 0 {
        bytes.truncate(space as u32 as usize / REQUEST_LEN * REQUEST_LEN);
        k.memory().write(buffer, &bytes)?;
    }
    k.memory().set(len, bytes.len() as i32)?;
    Ok(0)
}

/// Handles a request on a socket whose argument is at `address`.
pub(super) fn ioctl(k: &Kernel, request: u64, address: Ptr<ifreq>) -> Reply {
    let (all, value_address) = (interfaces(k.net.ip()), field!(address, ifreq, ifr_ifru));
    let value: fn(&Interface) -> Vec<u8> = match request {
        libc::SIOCGIFCONF => return list(k, address.cast()),
        libc::SIOCGIFNAME => {
            let index: u32 = k.memory().get(value_address.cast())?;
            let found = all.iter().find(|interface| interface.index == index);
            k.memory()
                .write(address, &name_of(found.ok_or(Errno::ENODEV)?))?;
            return Ok(0);
        }
        libc::SIOCETHTOOL => return Err(unavailable(Errno::EOPNOTSUPP, "SIOCETHTOOL")),
        libc::SIOCGIFINDEX => |one| one.index.to_le_bytes().to_vec(),
        libc::SIOCGIFFLAGS => |one| (one.flags as u16).to_le_bytes().to_vec(),
        libc::SIOCGIFMTU => |one| one.mtu.to_le_bytes().to_vec(),
        libc::SIOCGIFADDR => |one| encode(one.ipv4.0),
        libc::SIOCGIFNETMASK => |one| encode(one.netmask()),
        libc::SIOCGIFBRDADDR => |one| encode(one.broadcast.unwrap_or(Ipv4Addr::UNSPECIFIED)),
        libc::SIOCGIFHWADDR => {
            |one| [&one.hardware_type.to_le_bytes()[..], &one.hardware_address].concat()
        }
        _ => return Err(unavailable(Errno::ENOTTY, format!("{request:#x}"))),
    };
    let name = k
        .memory()
        .read_string(address.cast(), libc::IFNAMSIZ)
        .map_err(|_| Errno::ENODEV)?;
    let found = all
        .iter()
        .find(|interface| interface.name.as_bytes() == name);
    k.memory()
        .write(value_address, &value(found.ok_or(Errno::ENODEV)?))?;
    Ok(0)
}
