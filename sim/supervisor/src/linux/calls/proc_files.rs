//! The files in `/proc` that change while a program runs. Sizes of memory are fixed, because the real
//! ones would not repeat.

use crate::linux::{
    fs::{MEMORY_SIZE, maps},
    kernel::{Kernel, TICK},
    objects::{Descriptors, Object, errno_of},
    sys::{pages::PAGE, spawn::STACK_LIMIT},
    tracee::{Memory, USER_ID},
};
use nix::errno::Errno;

/// The memory that every process reports, in bytes.
const VIRTUAL_SIZE: u64 = MEMORY_SIZE / 16;
const RESIDENT_SIZE: u64 = MEMORY_SIZE / 128;

/// The longest name of a process in bytes.
const NAME_MAX: usize = 15;

type Generator = fn(&mut Kernel, u32) -> Result<Vec<u8>, Errno>;

/// The files in the directory of each process. A generator receives the id of that process.
const PROCESS_FILES: [(&str, Generator); 8] = [
    ("cgroup", |_, _| Ok("0::/\n".into())),
    ("cmdline", |k, pid| {
        memory(k, pid).command_line().map_err(errno_of)
    }),
    ("comm", |k, pid| Ok(format!("{}\n", name(k, pid)).into())),
    ("limits", |k, pid| Ok(limits(k, pid).into())),
    ("maps", |k, pid| {
        Ok(maps(memory(k, pid)).map_err(errno_of)?.into())
    }),
    ("stat", |k, pid| Ok(stat(k, pid).into())),
    ("statm", |_, _| {
        let (size, resident) = (VIRTUAL_SIZE / PAGE, RESIDENT_SIZE / PAGE);
        Ok(format!("{size} {resident} 0 0 0 {resident} 0\n").into())
    }),
    ("status", |k, pid| Ok(status(k, pid).into())),
];

/// The entries in the directory of each process that are not regular files.
const PROCESS_OTHERS: [&str; 7] = ["cwd", "exe", "fd", "mountinfo", "mounts", "net", "task"];

/// The files that describe the whole node.
const NODE_FILES: [(&str, Generator); 3] = [
    ("stat", |k, _| Ok(node_stat(k).into())),
    ("uptime", |k, _| {
        let ticks = k.clock.now() / TICK;
        Ok(format!("{0}.{1:02} {0}.{1:02}\n", ticks / 100, ticks % 100).into())
    }),
    ("sys/kernel/random/uuid", |k, _| {
        let hex = hex::encode(k.random_bytes(16));
        let parts = [
            &hex[..8],
            &hex[8..12],
            &hex[13..16],
            &hex[17..20],
            &hex[20..],
        ];
        let [a, b, c, d, e] = parts;
        Ok(format!("{a}-{b}-4{c}-a{d}-{e}\n").into())
    }),
];

pub(super) enum ProcEntry {
    /// A directory, with its entries.
    Directory(Vec<String>),
    /// A file, with the process that it describes.
    File(u32, Generator),
    Link(String),
    /// A link to a descriptor of the current process, with the text that `readlink` returns.
    Descriptor(i32, String),
}

fn memory(k: &Kernel, pid: u32) -> &Memory {
    &k.processes[&pid].tracee.memory
}

fn name(k: &Kernel, pid: u32) -> &str {
    let path = &k.processes[&pid].executable;
    let name = path.rsplit('/').next().unwrap_or_default();
    &name[..name.floor_char_boundary(NAME_MAX)]
}

fn limits(k: &Kernel, pid: u32) -> String {
    let row = |name: &str, soft: &dyn ToString, hard: &dyn ToString, unit: &str| {
        format!(
            "{name:26}{:21}{:21}{unit:10}\n",
            soft.to_string(),
            hard.to_string()
        )
    };
    row("Limit", &"Soft Limit", &"Hard Limit", "Units")
        + &row("Max stack size", &STACK_LIMIT, &"unlimited", "bytes")
        + &row("Max processes", &"unlimited", &"unlimited", "processes")
        + &row(
            "Max open files",
            &k.processes[&pid].descriptors.limit,
            &Descriptors::LIMIT_MAX,
            "files",
        )
        + &row("Max address space", &"unlimited", &"unlimited", "bytes")
}

fn stat(k: &Kernel, pid: u32) -> String {
    // The fields from the fourth, which is the parent, to the 52nd.
    let (mut fields, member) = ([0; 49], k.family[&pid]);
    fields[..3].copy_from_slice(&[member.parent, member.group, member.session].map(u64::from));
    (fields[10], fields[14]) = (k.processes[&pid].busy / TICK, 20);
    fields[16] = k.threads_in(pid).count() as u64;
    (fields[19], fields[20]) = (VIRTUAL_SIZE, RESIDENT_SIZE / PAGE);
    let fields = fields.map(|field| field.to_string()).join(" ");
    format!("{pid} ({}) S {fields}\n", name(k, pid))
}

fn status(k: &Kernel, pid: u32) -> String {
    let (name, parent) = (name(k, pid), k.family[&pid].parent);
    let (ids, threads) = (format!("\t{USER_ID}").repeat(4), k.threads_in(pid).count());
    let (size, resident) = (VIRTUAL_SIZE >> 10, RESIDENT_SIZE >> 10);
    format!(
        "Name:\t{name}\nState:\tS (sleeping)\nTgid:\t{pid}\nPid:\t{pid}\nPPid:\t{parent}\n\
         TracerPid:\t0\nUid:{ids}\nGid:{ids}\nVmSize:\t{size} kB\nVmHWM:\t{resident} kB\n\
         VmRSS:\t{resident} kB\nVmSwap:\t0 kB\nThreads:\t{threads}\n"
    )
}

/// Returns `/proc/stat`, in which the CPUs are always idle.
fn node_stat(k: &Kernel) -> String {
    let idle = k.clock.now() / TICK;
    let cpu = |name: String, idle: u64| format!("cpu{name} 0 0 0 {idle} 0 0 0 0 0 0\n");
    let each: String = (0..k.cpus)
        .map(|index| cpu(index.to_string(), idle))
        .collect();
    let booted = k.clock.wall().saturating_sub(k.clock.now()) / TICK / 100;
    let all = cpu(" ".to_string(), idle * u64::from(k.cpus));
    format!(
        "{all}{each}ctxt 0\nbtime {booted}\nprocesses {}\n",
        k.processes.len()
    )
}

fn descriptor(k: &mut Kernel, pid: u32, fd: i32) -> Option<ProcEntry> {
    let id = k.processes[&pid].descriptors.id(fd).ok()?;
    let open = k.files.get(id);
    let inode = open.status(id).ok()?.inode;
    let text = match (&open.object, &open.path) {
        (Object::Directory(dir, _), _) => return dir.path().ok().map(ProcEntry::Link),
        (_, Some(path)) => path.clone(),
        (Object::Socket(_), _) => format!("socket:[{inode}]"),
        (Object::Pipe(_) | Object::Output(_), _) => format!("pipe:[{inode}]"),
        (Object::Device(_), _) => "/dev/null".to_string(),
        _ => format!("anon_inode:[{inode}]"),
    };
    Some(ProcEntry::Descriptor(fd, text))
}

fn numbers<T: ToString>(numbers: impl IntoIterator<Item = T>) -> Vec<String> {
    numbers
        .into_iter()
        .map(|number| number.to_string())
        .collect()
}

/// Returns the entry at `path` below the directory of the process `pid`.
fn in_process(k: &mut Kernel, pid: u32, path: &[&str]) -> Option<ProcEntry> {
    let process = &k.processes[&pid];
    let has_thread = |id: &str| k.threads_in(pid).any(|thread| id.parse() == Ok(thread.id));
    Some(match *path {
        [] => {
            let files = PROCESS_FILES.map(|(name, _)| name);
            ProcEntry::Directory(
                files
                    .into_iter()
                    .chain(PROCESS_OTHERS)
                    .map(String::from)
                    .collect(),
            )
        }
        ["cwd"] => ProcEntry::Link(process.working_dir.path().ok()?),
        ["exe"] => ProcEntry::Link(process.executable.clone()),
        [shared @ ("mountinfo" | "mounts" | "net")] => ProcEntry::Link(format!("/proc/{shared}")),
        ["fd"] => ProcEntry::Directory(numbers(process.descriptors.all())),
        ["fd", fd] => descriptor(k, pid, fd.parse().ok()?)?,
        ["task"] => ProcEntry::Directory(numbers(k.threads_in(pid).map(|thread| thread.id))),
        ["task", id, ref rest @ ..] if has_thread(id) && rest.first() != Some(&"task") => {
            in_process(k, pid, rest)?
        }
        [file] => {
            let (_, generator) = PROCESS_FILES.into_iter().find(|(name, _)| *name == file)?;
            ProcEntry::File(pid, generator)
        }
        _ => return None,
    })
}

/// Returns the entry at a normalized, absolute path, if it is one that changes. The directory
/// `/proc` also has other entries.
pub(super) fn find(k: &mut Kernel, path: &str) -> Option<ProcEntry> {
    let (path, own) = (path.strip_prefix("/proc/")?, k.pid());
    if let Some((_, generator)) = NODE_FILES.into_iter().find(|(name, _)| *name == path) {
        return Some(ProcEntry::File(own, generator));
    }
    let components: Vec<&str> = path.split('/').collect();
    match components[..] {
        ["self"] => Some(ProcEntry::Link(own.to_string())),
        ["thread-self"] => Some(ProcEntry::Link(format!("{own}/task/{}", k.thread().id))),
        [pid, ref rest @ ..] => {
            let pid = pid
                .parse()
                .ok()
                .filter(|pid| k.processes.contains_key(pid))?;
            match in_process(k, pid, rest)? {
                ProcEntry::Descriptor(_, text) if pid != own => Some(ProcEntry::Link(text)),
                entry => Some(entry),
            }
        }
        [] => None,
    }
}

/// Returns the names of the changing entries in `/proc`.
pub(super) fn top_level(k: &Kernel) -> Vec<String> {
    let others = ["self", "stat", "thread-self", "uptime"].map(String::from);
    numbers(k.processes.keys())
        .into_iter()
        .chain(others)
        .collect()
}
