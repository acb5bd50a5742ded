//! The contents of the files in `/etc`, `/proc` and `/sys`, which would otherwise reveal the host.

use super::{KERNEL_RELEASE, MEMORY_SIZE};
use crate::{
    container::User,
    linux::{
        objects::{Interface, NAME_SERVER, interfaces},
        tracee::{Cpu, cpu_flags},
    },
    names::Aliases,
    program::{DATA_DIR, Program},
};
use squall_collections::Collect;
use squall_machine::{BACKLOG, Process, SimNet};
use std::{collections::BTreeMap, net::Ipv4Addr};

/// The files in `/sys/fs/cgroup` of a container without limits.
const CGROUP_FILES: [(&str, &str); 6] = [
    ("cgroup.controllers", "cpuset cpu memory pids\n"),
    ("cpu.max", "max 100000\n"),
    ("memory.high", "max\n"),
    ("memory.max", "max\n"),
    ("memory.swap.max", "max\n"),
    ("pids.max", "max\n"),
];

/// The files that are the same on every node.
const CONSTANT_FILES: &[(&str, &str)] = &[
    (
        "/etc/os-release",
        "NAME=Squall\nID=squall\nPRETTY_NAME=Squall\n",
    ),
    (
        "/etc/protocols",
        "ip 0 IP\nicmp 1 ICMP\ntcp 6 TCP\nudp 17 UDP\nipv6 41 IPv6\n",
    ),
    (
        "/etc/services",
        "domain 53/tcp\ndomain 53/udp\nhttp 80/tcp\nhttps 443/tcp\n",
    ),
    ("/etc/timezone", "Etc/UTC\n"),
    ("/proc/diskstats", "254 0 vda 0 0 0 0 0 0 0 0 0 0 0\n"),
    ("/proc/filesystems", "nodev\tproc\nnodev\ttmpfs\n\text4\n"),
    ("/proc/loadavg", "0.00 0.00 0.00 1/1 1\n"),
    (
        "/proc/net/dev",
        "Inter-| Receive | Transmit\n face |bytes packets errs drop fifo frame compressed multicast\
         |bytes packets errs drop fifo colls carrier compressed\n\
         lo: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\neth0: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n",
    ),
    (
        "/proc/net/route",
        "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\n\
         eth0\t00000000\t00000000\t0001\t0\t0\t0\t00000000\t0\t0\t0\n",
    ),
    ("/proc/swaps", "Filename\tType\tSize\tUsed\tPriority\n"),
    ("/proc/sys/fs/file-max", "1048576\n"),
    ("/proc/sys/kernel/cap_last_cap", "40\n"),
    ("/proc/sys/kernel/pid_max", "4194304\n"),
    ("/proc/sys/net/ipv4/ip_local_port_range", "32768\t60999\n"),
    ("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0\n"),
    ("/proc/sys/vm/max_map_count", "1048576\n"),
    ("/proc/sys/vm/overcommit_memory", "1\n"),
    (
        "/proc/vmstat",
        "pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\n",
    ),
    ("/sys/block/vda/stat", "0 0 0 0 0 0 0 0 0 0 0\n"),
];

/// Returns the contents of `/proc/net/if_inet6`.
fn ipv6_addresses(ip: Ipv4Addr) -> String {
    let line = |interface: Interface| {
        let Interface {
            index,
            name,
            ipv6: (ip, prefix),
            ..
        } = interface;
        let scope = if interface.is_loopback() { 0x10 } else { 0 };
        format!(
            "{:032x} {index:02x} {prefix:02x} {scope:02x} 80 {name:>8}\n",
            ip.to_bits()
        )
    };
    interfaces(ip).map(line).concat()
}

fn cpu_info(cpu: u32, cpus: u32, flags: &str) -> String {
    format!(
        "processor\t: {cpu}\nmodel name\t: Squall\ncpu MHz\t\t: 1000.000\nphysical id\t: 0\n\
         siblings\t: {cpus}\ncore id\t\t: {cpu}\ncpu cores\t: {cpus}\n{flags}\n"
    )
}

/// Returns the files that describe a CPU as a whole core of the only package.
fn cpu_topology(cpu: u32) -> [(String, String); 4] {
    let values = [
        ("core_cpus_list", cpu),
        ("core_id", cpu),
        ("physical_package_id", 0),
        ("thread_siblings_list", cpu),
    ];
    let dir = format!("/sys/devices/system/cpu/cpu{cpu}/topology");
    values.map(|(name, value)| (format!("{dir}/{name}"), format!("{value}\n")))
}

/// Returns the lines of `/etc/hosts` for the simulated hosts, and for the aliases of other addresses.
/// If records may change, the file has only the host's own name and fixed addresses, as in a container.
fn host_lines(process: &Process, program: &Program) -> String {
    let net = SimNet::current();
    let (mut hosts, mut aliases) = (process.hosts(), program.host_aliases.clone());
    if net.resolves_by_dns() {
        hosts.retain(|(name, _)| *name == process.host_name());
    } else {
        aliases = Aliases::of(program).resolve(&net.directory());
    }
    let lines = hosts.iter().map(|(name, ip)| {
        let own = aliases.iter().filter(|(_, of)| of == ip);
        let aliases: String = own.map(|(alias, _)| format!(" {alias}")).collect();
        match &program.container.host_name {
            Some(own) if *name == process.host_name() => format!("{ip} {own} {name}{aliases}\n"),
            _ => format!("{ip} {name}{aliases}\n"),
        }
    });
    let is_simulated = |ip| hosts.iter().any(|it| it.1 == ip);
    let others = aliases.iter().filter(|it| !is_simulated(it.1));
    lines
        .chain(others.map(|(name, ip)| format!("{ip} {name}\n")))
        .collect()
}

/// Returns the generated files by path.
pub(super) fn files(
    process: &Process,
    ip: Ipv4Addr,
    program: &Program,
    (mounts, mount_info): (String, String),
) -> BTreeMap<String, String> {
    let (hosts, cpus) = (host_lines(process, program), program.cpus);
    let cpu_range = match cpus {
        1 => "0\n".to_string(),
        _ => format!("0-{}\n", cpus - 1),
    };
    let flags = cpu_flags(Cpu::of(program));
    let cpu_info = (0..cpus).map(|cpu| cpu_info(cpu, cpus, &flags)).collect();
    let (total, free) = (MEMORY_SIZE >> 10, MEMORY_SIZE >> 11);
    let memory_info = format!(
        "MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\n\
         Buffers: 0 kB\nCached: 0 kB\nSwapCached: 0 kB\nActive: {free} kB\nInactive: 0 kB\n\
         SwapTotal: 0 kB\nSwapFree: 0 kB\nDirty: 0 kB\nShmem: 0 kB\nSlab: 0 kB\nSReclaimable: 0 kB\n"
    );
    let id = User::DEFAULT_ID;
    let user = format!("squall:x:{id}:{id}::{DATA_DIR}:/bin/false\n");
    let name = program
        .container
        .host_name
        .clone()
        .unwrap_or_else(|| process.host_name());
    let (host_id, boot) = (process.first_ip().to_bits(), process.host_boots());
    let mut files = BTreeMap::from([
        ("/etc/group", format!("root:x:0:\nsquall:x:{id}:\n")),
        ("/etc/hostname", format!("{name}\n")),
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
        ("/proc/mountinfo", mount_info),
        ("/proc/mounts", mounts),
        ("/proc/net/if_inet6", ipv6_addresses(ip)),
        ("/proc/version", format!("Linux version {KERNEL_RELEASE}\n")),
        (
            "/proc/sys/kernel/random/boot_id",
            format!("{host_id:08x}-0000-4000-8000-{boot:012x}\n"),
        ),
        ("/etc/machine-id", format!("{host_id:032x}\n")),
        ("/proc/sys/kernel/hostname", format!("{name}\n")),
        ("/proc/sys/kernel/osrelease", format!("{KERNEL_RELEASE}\n")),
        ("/proc/sys/net/core/somaxconn", format!("{BACKLOG}\n")),
        ("/sys/devices/system/cpu/online", cpu_range.clone()),
        ("/sys/devices/system/cpu/present", cpu_range.clone()),
        ("/sys/devices/system/cpu/possible", cpu_range.clone()),
    ]);
    if !program.host_aliases.is_empty() || !program.node_aliases.is_empty() {
        // Otherwise glibc returns only the first address of a name.
        files.insert("/etc/host.conf", "multi on\n".to_string());
    }
    files.extend(
        CONSTANT_FILES
            .iter()
            .map(|(path, text)| (*path, text.to_string())),
    );
    let files = files.into_iter().map(|(path, text)| (path.into(), text));
    let cgroup = CGROUP_FILES
        .into_iter()
        .chain([("cpuset.cpus.effective", cpu_range.as_str())]);
    let cgroup = cgroup.filter(|_| program.container.image.is_some());
    let files = files
        .chain(cgroup.map(|(name, text)| (format!("/sys/fs/cgroup/{name}"), text.to_string())));
    files.chain((0..cpus).flat_map(cpu_topology)).collect_map()
}
