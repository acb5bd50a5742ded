//! The [`Platform`] of Linux, on any CPU.
//!
//! It reads `/proc` itself because `sysinfo` lacks what supervised programs need: the CPU time of
//! reaped children, proportional memory, and the children of a process without a scan of all others.

use super::portable::{Platform, Portable};
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::DirEntryExt,
    path::{Path, PathBuf},
    sync::Mutex,
    time::Duration,
};

pub(super) struct Linux;

impl Platform for Linux {
    fn executable(&self) -> PathBuf {
        let link = Some(PathBuf::from("/proc/self/exe")).filter(|link| link.exists());
        link.unwrap_or_else(|| Portable.executable())
    }

    fn disable_randomization_on_exec(&self) -> bool {
        // SAFETY: these calls only read and set flags of this process.
        unsafe {
            let flags = libc::personality(0xffff_ffff);
            // The kernel clears the flag for a privileged program, which would then restart forever.
            let can_change = flags >= 0
                && flags & libc::ADDR_NO_RANDOMIZE == 0
                && libc::getauxval(libc::AT_SECURE) == 0;
            can_change && libc::personality((flags | libc::ADDR_NO_RANDOMIZE) as libc::c_ulong) >= 0
        }
    }

    fn die_with_parent(&self) {
        _ = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
    }

    fn can_fork(&self) -> bool {
        // Only the forking thread exists in the child, so locks of other threads would stay locked.
        fs::read_dir("/proc/self/task").map_or(0, Iterator::count) == 1
    }

    fn use_huge_pages(&self) {
        let maps = fs::read_to_string("/proc/self/maps").unwrap_or_default();
        let address_range = |line: &str| {
            let mut bounds = line
                .split(['-', ' '])
                .map(|hex| usize::from_str_radix(hex, 16).ok());
            Some(bounds.next()??..bounds.next()??)
        };
        let mut ranges = maps.lines().filter_map(address_range);
        if let Some(heap) = ranges.find(|range| range.contains(&maps.as_ptr().addr())) {
            let start = std::ptr::without_provenance_mut(heap.start);
            // SAFETY: this advice does not change the contents of memory. The kernel may reject it.
            unsafe { libc::madvise(start, heap.len(), libc::MADV_HUGEPAGE) };
        }
    }

    fn peak_resident_bytes(&self) -> Option<u64> {
        // Unlike `getrusage`, this excludes the program that ran before `exec`, and can be reset.
        bytes_in(&fs::read_to_string("/proc/self/status").ok()?, "VmHWM:")
    }

    fn reset_peak_resident_bytes(&self) {
        _ = fs::write("/proc/self/clear_refs", "5");
    }

    fn own_resident_bytes(&self) -> Option<u64> {
        bytes_in(&fs::read_to_string("/proc/self/status").ok()?, "VmRSS:")
    }

    fn resident_bytes(&self, pid: u32) -> Option<u64> {
        let statm = fs::read_to_string(format!("/proc/{pid}/statm")).ok()?;
        let pages: u64 = statm.split_whitespace().nth(1)?.parse().ok()?;
        Some(pages * rustix::param::page_size() as u64)
    }

    fn proportional_bytes(&self, pid: u32) -> Option<u64> {
        match fs::read_to_string(format!("/proc/{pid}/smaps_rollup")) {
            Ok(totals) => bytes_in(&totals, "Pss:"),
            Err(_) => self.resident_bytes(pid),
        }
    }

    fn cpu_time(&self, pid: u32) -> Option<Duration> {
        // The user and system times, in hundredths of a second, are the 12th and 13th fields after
        // the process's name. Those of its children follow.
        let stat = stat(format!("/proc/{pid}"))?;
        let fields = stat.split_whitespace().skip(11).take(4);
        let ticks: Option<u64> = fields.map(|ticks| ticks.parse::<u64>().ok()).sum();
        Some(Duration::from_millis(10 * ticks?))
    }

    fn children(&self, pid: u32) -> Vec<u32> {
        if !Path::new("/proc/thread-self/children").exists() {
            return search_children(pid);
        }
        let threads = fs::read_dir(format!("/proc/{pid}/task"));
        let lists: String = (threads.into_iter().flatten().flatten())
            .filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok())
            .collect();
        lists.split_whitespace().flat_map(str::parse).collect()
    }

    fn descendants(&self, pid: u32) -> Vec<u32> {
        let program = |pid: u32| fs::read_link(format!("/proc/{pid}/exe")).ok();
        let own = program(pid);
        let mut all = self.children(pid);
        let mut next = 0;
        while let Some(&child) = all.get(next) {
            if program(child) == own {
                all.extend(self.children(child));
            }
            next += 1;
        }
        all
    }

    fn has_ended(&self, pid: u32) -> bool {
        stat(format!("/proc/{pid}")).is_none_or(|stat| stat.trim_start().starts_with('Z'))
    }

    fn waits_for_lock(&self, pid: u32) -> bool {
        blocking_call(format!("/proc/{pid}")) == Some(libc::SYS_futex)
    }

    fn other_threads_sleep(&self) -> bool {
        const WAITS_FOR_OTHERS: [libc::c_long; 3] =
            [libc::SYS_write, libc::SYS_writev, libc::SYS_wait4];
        let sleeps = |thread: &Path| {
            stat(thread).is_some_and(|stat| stat.split_whitespace().next() == Some("S"))
                && blocking_call(thread).is_some_and(|call| !WAITS_FOR_OTHERS.contains(&call))
        };
        let (own, threads) = (
            fs::read_link("/proc/thread-self"),
            fs::read_dir("/proc/self/task"),
        );
        let (Ok(own), Ok(threads)) = (own, threads) else {
            return false;
        };
        let mut threads = threads.map(|entry| entry.map(|entry| entry.path()));
        threads.all(|dir| dir.is_ok_and(|dir| dir.file_name() == own.file_name() || sleeps(&dir)))
    }
}

/// Returns the size that follows `label` in `text`, which gives it in kilobytes.
fn bytes_in(text: &str, label: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(label))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? << 10)
}

/// Returns the fields of `stat` in the directory of a process or thread that follow its name, which
/// may contain anything.
fn stat(dir: impl AsRef<Path>) -> Option<String> {
    let stat = fs::read(dir.as_ref().join("stat")).ok()?;
    Some(String::from_utf8_lossy(&stat).rsplit_once(')')?.1.into())
}

/// Returns the number of the system call in which the thread with this directory is blocked.
fn blocking_call(dir: impl AsRef<Path>) -> Option<libc::c_long> {
    let call = fs::read_to_string(dir.as_ref().join("syscall")).ok()?;
    call.split(' ').next()?.parse().ok()
}

/// Returns the children of a process, on a kernel without `CONFIG_PROC_CHILDREN`.
fn search_children(parent: u32) -> Vec<u32> {
    /// The parent of each process. The inode in the key distinguishes processes with the same id.
    static PARENTS: Mutex<BTreeMap<(u32, u64), u32>> = Mutex::new(BTreeMap::new());
    let mut parents = PARENTS.lock().expect("this mutex is never poisoned");
    let with_parent = |entry: fs::DirEntry| {
        let key = (entry.file_name().to_str()?.parse().ok()?, entry.ino());
        let read = || stat(entry.path())?.split_whitespace().nth(1)?.parse().ok();
        Some((key, parents.get(&key).copied().or_else(read)?))
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    *parents = entries.filter_map(with_parent).collect();
    let children = parents.iter().filter(|(_, other)| **other == parent);
    children.map(|((pid, _), _)| *pid).collect()
}
