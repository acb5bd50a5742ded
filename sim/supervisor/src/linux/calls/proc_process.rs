//! The contents of the files in `/proc/PID`. Sizes of memory are fixed, because the real ones would
//! not repeat.

use crate::linux::{
    credentials::{Capabilities, Ids},
    fs::MEMORY_SIZE,
    kernel::{Kernel, Settings, TICK},
    objects::errno_of,
    sys::pages::PAGE,
    tracee::{Memory, Region},
};
use nix::errno::Errno;
use std::io;

/// The memory that every process reports, in bytes.
const VIRTUAL_SIZE: u64 = MEMORY_SIZE / 16;
const RESIDENT_SIZE: u64 = MEMORY_SIZE / 128;

pub(super) const IO: &str = "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\n\
                             write_bytes: 0\ncancelled_write_bytes: 0\n";

/// The name and unit of each resource limit, in the order of their numbers.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

/// A process, which may be a zombie, or one of its threads.
#[derive(Clone, Copy)]
pub(super) struct Task {
    pub(super) pid: u32,
    pub(super) thread: Option<u32>,
}

impl Task {
    pub(super) fn process(pid: u32) -> Task {
        Task { pid, thread: None }
    }

    fn id(self) -> u32 {
        self.thread.unwrap_or(self.pid)
    }

    pub(super) fn settings(self, k: &Kernel) -> Settings {
        k.settings_of(self.id()).unwrap_or_default()
    }

    fn state(self, k: &Kernel) -> &'static str {
        match k.thread_index(self.id()).map(|index| &k.threads[index]) {
            None => "Z (zombie)",
            Some(thread) if thread.is_stopped => "T (stopped)",
            Some(thread) if thread.is_runnable() => "R (running)",
            Some(_) => "S (sleeping)",
        }
    }

    fn busy(self, k: &Kernel) -> u64 {
        match self.thread.and_then(|id| k.thread_index(id)) {
            Some(index) => k.threads[index].busy,
            None => k.processes.get(&self.pid).map_or(0, |it| it.busy),
        }
    }

    /// Inspects the process's memory. The result is empty for a zombie.
    fn read<T>(self, k: &Kernel, read: fn(&Memory) -> io::Result<Vec<T>>) -> Result<Vec<T>, Errno> {
        match k.processes.get(&self.pid) {
            Some(process) => read(&process.tracee.memory).map_err(errno_of),
            None => Ok(Vec::new()),
        }
    }
}

pub(super) fn auxiliary_vector(k: &Kernel, task: Task) -> Result<Vec<u8>, Errno> {
    task.read(k, Memory::auxiliary_vector)
}

pub(super) fn command_line(k: &Kernel, task: Task) -> Result<Vec<u8>, Errno> {
    task.read(k, Memory::command_line)
}

pub(super) fn environment(k: &Kernel, task: Task) -> Result<Vec<u8>, Errno> {
    task.read(k, Memory::environment)
}

pub(super) fn limits(k: &Kernel, task: Task) -> String {
    let Some(process) = k.processes.get(&task.pid) else {
        return String::new();
    };
    let row = |name: &str, soft: &str, hard: &str, unit| {
        format!("{name:26}{soft:21}{hard:21}{unit:10}\n")
    };
    let mut text = row("Limit", "Soft Limit", "Hard Limit", "Units");
    for (resource, (name, unit)) in (0..).zip(LIMITS) {
        let [soft, hard] = process.limit(resource).map(|limit| match limit {
            libc::RLIM_INFINITY => "unlimited".to_string(),
            _ => limit.to_string(),
        });
        text += &row(&format!("Max {name}"), &soft, &hard, unit);
    }
    text
}

/// Returns the lines of `smaps` for `resident` bytes of private memory.
fn usage(resident: u64) -> String {
    let size = resident >> 10;
    format!(
        "Rss: {size} kB\nPss: {size} kB\nShared_Clean: 0 kB\nShared_Dirty: 0 kB\n\
         Private_Clean: 0 kB\nPrivate_Dirty: {size} kB\nReferenced: {size} kB\n\
         Anonymous: {size} kB\nSwap: 0 kB\n"
    )
}

/// Returns a process's mappings. They end with the `vsyscall` page, whether or not the host has one.
fn visible_regions(memory: &Memory) -> io::Result<Vec<Region>> {
    const VSYSCALL: u64 = 0xffff_ffff_ff60_0000;
    let mut regions = memory.merged_regions()?;
    regions.retain(|region| region.start != VSYSCALL);
    regions.push(Region {
        start: VSYSCALL,
        end: VSYSCALL + PAGE,
        permissions: "--xp".to_string(),
        offset: 0,
        inode: 0,
        name: String::new(),
    });
    Ok(regions)
}

/// Returns `maps` or `smaps`, without the host's paths and inode numbers.
pub(super) fn maps(k: &Kernel, task: Task, has_sizes: bool) -> Result<Vec<u8>, Errno> {
    let (mut text, mut unassigned) = (String::new(), RESIDENT_SIZE);
    for region in task.read(k, visible_regions)? {
        let is_named = ["[heap]", "[stack]"].contains(&region.name.as_str());
        let name = if is_named { &region.name } else { "" };
        let (start, end, access) = (region.start, region.end, &region.permissions);
        text += &format!("{start:08x}-{end:08x} {access} 00000000 00:00 0 {name}\n");
        if has_sizes {
            let resident = unassigned.min(end - start);
            unassigned -= resident;
            text += &format!("Size: {} kB\n{}", (end - start) >> 10, usage(resident));
        }
    }
    Ok(text.into())
}

pub(super) fn smaps_rollup() -> String {
    "00400000-7ffffffff000 ---p 00000000 00:00 0 [rollup]\n".to_string() + &usage(RESIDENT_SIZE)
}

pub(super) fn statm() -> String {
    let (size, resident) = (VIRTUAL_SIZE / PAGE, RESIDENT_SIZE / PAGE);
    format!("{size} {resident} 0 0 0 {resident} 0\n")
}

pub(super) fn stat(k: &Kernel, task: Task) -> String {
    let (member, settings) = (&k.family[&task.pid], task.settings(k));
    // The indexes are the numbers of the fields in proc(5).
    let mut fields = [0i64; 53];
    fields[4..7].copy_from_slice(&[member.parent, member.group, member.session].map(i64::from));
    fields[8] = -1;
    [fields[14], fields[16], fields[22]] =
        [task.busy(k), member.finished_busy, member.started].map(|time| (time / TICK) as i64);
    [fields[18], fields[19], fields[38], fields[41]] = [
        20 + settings.nice,
        settings.nice,
        libc::SIGCHLD,
        settings.class(),
    ]
    .map(i64::from);
    fields[20] = k.threads_in(task.pid).count().max(1) as i64;
    (fields[23], fields[24]) = (VIRTUAL_SIZE as i64, (RESIDENT_SIZE / PAGE) as i64);
    fields[39] = settings.affinity.trailing_zeros().into();
    let fields = fields.map(|field| field.to_string())[4..].join(" ");
    format!(
        "{} ({}) {:.1} {fields}\n",
        task.id(),
        settings.name,
        task.state(k)
    )
}

/// Formats a set of CPUs as a list such as `0-2,5`.
fn cpu_list(mask: u64) -> String {
    let cpus = Vec::from_iter((0..64).filter(|cpu| mask >> cpu & 1 == 1));
    let ranges = cpus.chunk_by(|a, b| a + 1 == *b).map(|range| match range {
        [first, .., last] => format!("{first}-{last}"),
        _ => range[0].to_string(),
    });
    Vec::from_iter(ranges).join(",")
}

pub(super) fn status(k: &Kernel, task: Task) -> String {
    let Settings {
        name,
        affinity,
        credentials,
        ..
    } = task.settings(k);
    let (pid, id, state, cpus) = (task.pid, task.id(), task.state(k), cpu_list(affinity));
    let (parent, threads) = (k.family[&pid].parent, k.threads_in(pid).count().max(1));
    let ids = |it: Ids| format!("{}\t{}\t{}\t{}", it.real, it.effective, it.saved, it.file);
    let [user, group] = [credentials.user, credentials.group].map(ids);
    let groups = Vec::from_iter(credentials.groups().iter().map(u32::to_string)).join(" ");
    let Capabilities {
        effective,
        permitted,
        inheritable,
        bounding,
        ambient,
    } = credentials.capabilities;
    let no_new_privileges = u8::from(credentials.has_no_new_privileges);
    let (size, resident) = (VIRTUAL_SIZE >> 10, RESIDENT_SIZE >> 10);
    format!(
        "Name:\t{name}\nState:\t{state}\nTgid:\t{pid}\nPid:\t{id}\nPPid:\t{parent}\n\
         TracerPid:\t0\nUid:\t{user}\nGid:\t{group}\nGroups:\t{groups} \n\
         VmPeak:\t{size} kB\nVmSize:\t{size} kB\n\
         VmHWM:\t{resident} kB\nVmRSS:\t{resident} kB\nVmSwap:\t0 kB\nThreads:\t{threads}\n\
         CapInh:\t{inheritable:016x}\nCapPrm:\t{permitted:016x}\nCapEff:\t{effective:016x}\n\
         CapBnd:\t{bounding:016x}\nCapAmb:\t{ambient:016x}\nNoNewPrivs:\t{no_new_privileges}\n\
         Cpus_allowed_list:\t{cpus}\nvoluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n"
    )
}

/// Returns the contents of `fdinfo/FD`.
pub(super) fn descriptor_info(k: &mut Kernel, pid: u32, fd: i32) -> Option<String> {
    let descriptors = &mut k.processes.get_mut(&pid)?.descriptors;
    let closes = i32::from(*descriptors.closes_on_exec(fd).ok()?) * libc::O_CLOEXEC;
    let open = k.files.get(descriptors.id(fd).ok()?);
    Some(format!(
        "pos:\t{}\nflags:\t0{:o}\n",
        open.offset,
        open.flags | closes
    ))
}
