//! Looks up one memory mapping of a process, which is far cheaper than listing them all.

use nix::errno::Errno;
use std::{fs::File, os::fd::AsRawFd};

const PROCMAP_QUERY: u64 = 0xc068_6611;
const COVERING_OR_NEXT: u64 = 0x10;

/// The kernel's `procmap_query`.
#[derive(Default)]
#[repr(C)]
pub(crate) struct Query {
    size: u64,
    query_flags: u64,
    query_address: u64,
    pub(crate) start: u64,
    pub(crate) end: u64,
    flags: u64,
    page_size: u64,
    pub(crate) offset: u64,
    pub(crate) inode: u64,
    device: [u32; 2],
    name_size: u32,
    build_id_size: u32,
    name_address: u64,
    build_id_address: u64,
}

impl Query {
    /// Returns the permissions as `/proc/PID/maps` shows them.
    pub(crate) fn permissions(&self) -> String {
        let letters = [['-', 'r'], ['-', 'w'], ['-', 'x'], ['p', 's']];
        String::from_iter((0..4).map(|bit| letters[bit][self.flags as usize >> bit & 1]))
    }
}

/// Returns the first mapping that ends after `address`, and its name. `maps` is `/proc/PID/maps`.
/// Fails before Linux 6.11.
pub(crate) fn next_mapping(maps: &File, address: u64) -> Result<Option<(Query, String)>, Errno> {
    let mut name = [0u8; libc::PATH_MAX as usize];
    let mut query = Query {
        size: size_of::<Query>() as u64,
        query_flags: COVERING_OR_NEXT,
        query_address: address,
        name_size: name.len() as u32,
        name_address: name.as_mut_ptr() as u64,
        ..Query::default()
    };
    // SAFETY: the request updates `query`, and writes at most `name_size` bytes to `name`.
    let result = unsafe { libc::ioctl(maps.as_raw_fd(), PROCMAP_QUERY as _, &raw mut query) };
    match Errno::result(result) {
        Err(Errno::ENOENT) => return Ok(None),
        other => other?,
    };
    let name = &name[..query.name_size.saturating_sub(1) as usize];
    Ok(Some((query, String::from_utf8_lossy(name).into_owned())))
}
