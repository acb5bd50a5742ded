//! Reads the CPU time, the memory and the children of a process from `/proc`.

use std::{
    collections::BTreeMap, fs, os::unix::fs::DirEntryExt, path::Path, sync::Mutex, time::Duration,
};

/// Returns the fields of a process's `stat` file that follow its name.
fn stat(pid: u32) -> Option<String> {
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    Some(
        String::from_utf8_lossy(&stat)
            .rsplit_once(')')?
            .1
            .to_string(),
    )
}

/// Returns the CPU time of all threads of a process, and of the children that it has waited for.
pub(super) fn cpu_time(pid: u32) -> Option<Duration> {
    // The user and system times, in hundredths of a second, are the 12th and 13th fields after the
    // process's name. Those of its children follow.
    let stat = stat(pid)?;
    let ticks = stat
        .split_whitespace()
        .skip(11)
        .take(4)
        .map(|t| t.parse::<u64>().ok());
    Some(Duration::from_millis(10 * ticks.sum::<Option<u64>>()?))
}

/// Returns the CPU time of the children that a process has not waited for.
pub(crate) fn children_cpu_time(pid: u32) -> Duration {
    children(pid).into_iter().filter_map(cpu_time).sum()
}

/// Returns the children of a process, including those of the clones that it has forked.
pub(super) fn descendants(pid: u32) -> Vec<u32> {
    let program = |pid: u32| fs::read_link(format!("/proc/{pid}/exe")).ok();
    let (own, mut all) = (program(pid), children(pid));
    let clones = all.iter().copied().filter(|child| program(*child) == own);
    all.extend(Vec::from_iter(clones.flat_map(children)));
    all
}

/// Returns the children of a process. Every process of a supervised program is one.
fn children(pid: u32) -> Vec<u32> {
    if !Path::new("/proc/thread-self/children").exists() {
        return search_children(pid);
    }
    let threads = fs::read_dir(format!("/proc/{pid}/task"));
    let lists: String = (threads.into_iter().flatten().flatten())
        .filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok())
        .collect();
    lists.split_whitespace().flat_map(str::parse).collect()
}

/// Like [`children`], for a kernel without `CONFIG_PROC_CHILDREN`.
fn search_children(parent: u32) -> Vec<u32> {
    /// The parent of each process. The inode in the key distinguishes processes with the same id.
    static PARENTS: Mutex<BTreeMap<(u32, u64), u32>> = Mutex::new(BTreeMap::new());
    let mut parents = PARENTS.lock().expect("this mutex is never poisoned");
    let with_parent = |entry: fs::DirEntry| {
        let key = (entry.file_name().to_str()?.parse().ok()?, entry.ino());
        let read = || stat(key.0)?.split_whitespace().nth(1)?.parse().ok();
        Some((key, parents.get(&key).copied().or_else(read)?))
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    *parents = entries.filter_map(with_parent).collect();
    let children = parents.iter().filter(|(_, other)| **other == parent);
    children.map(|((pid, _), _)| *pid).collect()
}

/// Returns the resident memory of a process, or `None` if `/proc` does not report it.
pub(crate) fn resident_bytes(pid: u32) -> Option<u64> {
    let statm = fs::read_to_string(format!("/proc/{pid}/statm")).ok()?;
    let pages: u64 = statm.split_whitespace().nth(1)?.parse().ok()?;
    Some(pages * rustix::param::page_size() as u64)
}

/// Like [`resident_bytes`], but divides each shared page among its processes. This is much slower.
fn proportional_bytes(pid: u32) -> Option<u64> {
    let Ok(totals) = fs::read_to_string(format!("/proc/{pid}/smaps_rollup")) else {
        return resident_bytes(pid);
    };
    let kilobytes = totals.split_once("Pss:")?.1.split_whitespace().next()?;
    Some(kilobytes.parse::<u64>().ok()? << 10)
}

/// Returns whether a process and its `children` together use more than `limit` bytes.
pub(super) fn exceeds_memory(pid: u32, children: &[u32], limit: u64) -> bool {
    let own = resident_bytes(pid).unwrap_or(0);
    let total = |measure: fn(u32) -> Option<u64>| {
        own + children.iter().copied().filter_map(measure).sum::<u64>()
    };
    total(resident_bytes) > limit && total(proportional_bytes) > limit
}
