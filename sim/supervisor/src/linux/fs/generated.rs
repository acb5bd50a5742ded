//! The contents of the files in `/etc`, `/proc` and `/sys`, which would otherwise reveal the host.

use super::{KERNEL_RELEASE, MEMORY_SIZE};
use crate::{
    linux::{
        objects::NAME_SERVER,
        tracee::{Memory, USER_ID},
    },
    program::DATA_DIR,
};
use squall_machine::{BACKLOG, Process};
use std::{collections::BTreeMap, io};

/// The path of the only generated file whose content changes.
pub(super) const MAPS_PATH: &str = "/proc/self/maps";

/// Returns the generated files by path.
pub(super) fn files(process: &Process, cpus: u32) -> BTreeMap<&'static str, String> {
    let hosts = process.hosts().into_iter();
    let hosts: String = hosts.map(|(name, ip)| format!("{ip} {name}\n")).collect();
    let cpu_range = match cpus {
        1 => "0\n".to_string(),
        _ => format!("0-{}\n", cpus - 1),
    };
    let cpu_info = (0..cpus)
        .map(|cpu| format!("processor\t: {cpu}\n\n"))
        .collect();
    let (total, free) = (MEMORY_SIZE >> 10, MEMORY_SIZE >> 11);
    let memory_info =
        format!("MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\n");
    let user = format!("squall:x:{USER_ID}:{USER_ID}::{DATA_DIR}:/bin/false\n");
    BTreeMap::from([
        ("/etc/group", format!("root:x:0:\nsquall:x:{USER_ID}:\n")),
        ("/etc/hostname", format!("{}\n", process.host_name())),
        (
            "/etc/hosts",
            format!("127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n{hosts}"),
        ),
        (
            "/etc/nsswitch.conf",
            "passwd: files\ngroup: files\nhosts: files dns\n".to_string(),
        ),
        (
            "/etc/passwd",
            format!("root:x:0:0::/root:/bin/false\n{user}"),
        ),
        (
            "/etc/resolv.conf",
            format!("nameserver {}\n", NAME_SERVER.ip()),
        ),
        ("/proc/cpuinfo", cpu_info),
        ("/proc/meminfo", memory_info),
        (MAPS_PATH, String::new()),
        (
            "/proc/sys/kernel/hostname",
            format!("{}\n", process.host_name()),
        ),
        ("/proc/sys/kernel/osrelease", format!("{KERNEL_RELEASE}\n")),
        ("/proc/sys/net/core/somaxconn", format!("{BACKLOG}\n")),
        ("/sys/devices/system/cpu/online", cpu_range.clone()),
        ("/sys/devices/system/cpu/possible", cpu_range),
    ])
}

/// Returns the program's memory mappings, without the host's paths and inode numbers.
pub(super) fn maps(memory: &Memory) -> io::Result<String> {
    let lines = memory.regions()?.into_iter().map(|region| {
        let is_named = ["[heap]", "[stack]"].contains(&region.name.as_str());
        let name = if is_named { &region.name } else { "" };
        let (start, end) = (region.start, region.end);
        format!(
            "{start:08x}-{end:08x} {} 00000000 00:00 0 {name}\n",
            region.permissions
        )
    });
    Ok(lines.collect())
}
