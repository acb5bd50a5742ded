//! The files in `/proc` that change while a program runs.

use super::proc_process::{self as process, Task};
use super::socket_tables;
use crate::linux::{
    fs::Location,
    kernel::{IO_REQUESTS_MAX, Init, Kernel, Reply, TICK, ThreadName},
    objects::Object,
    tracee::Buffers,
};
use nix::errno::Errno;

type Generator = fn(&mut Kernel, Task) -> Result<Vec<u8>, Errno>;

/// The files in the directory of each process and thread.
const PROCESS_FILES: [(&str, Generator); 15] = [
    ("auxv", |k, task| process::auxiliary_vector(k, task)),
    ("cgroup", |_, _| Ok("0::/\n".into())),
    ("cmdline", |k, task| process::command_line(k, task)),
    ("comm", |k, task| {
        Ok(format!("{}\n", task.settings(k).name).into())
    }),
    ("environ", |k, task| process::environment(k, task)),
    ("io", |_, _| Ok(process::IO.into())),
    ("limits", |k, task| Ok(process::limits(k, task).into())),
    ("maps", |k, task| process::maps(k, task, false)),
    ("oom_score", |_, _| Ok("0\n".into())),
    ("oom_score_adj", |_, _| Ok("0\n".into())),
    ("smaps", |k, task| process::maps(k, task, true)),
    ("smaps_rollup", |_, _| Ok(process::smaps_rollup().into())),
    ("stat", |k, task| Ok(process::stat(k, task).into())),
    ("statm", |_, _| Ok(process::statm().into())),
    ("status", |k, task| Ok(process::status(k, task).into())),
];

/// The entries in the directory of each process that are not regular files.
const PROCESS_OTHERS: [&str; 9] = [
    "cwd",
    "exe",
    "fd",
    "fdinfo",
    "mountinfo",
    "mounts",
    "net",
    "root",
    "task",
];

/// The files that describe the whole node.
const NODE_FILES: [(&str, Generator); 10] = [
    ("net/tcp", |k, _| Ok(socket_tables::tcp(k, false))),
    ("net/tcp6", |k, _| Ok(socket_tables::tcp(k, true))),
    ("net/udp", |k, _| Ok(socket_tables::udp(k, false))),
    ("net/udp6", |k, _| Ok(socket_tables::udp(k, true))),
    ("net/unix", |k, _| Ok(socket_tables::unix(k))),
    ("stat", |k, _| Ok(node_stat(k).into())),
    ("uptime", |k, _| {
        let ticks = k.clock.now() / TICK;
        Ok(format!("{0}.{1:02} {0}.{1:02}\n", ticks / 100, ticks % 100).into())
    }),
    ("sys/fs/aio-max-nr", |_, _| {
        Ok(format!("{IO_REQUESTS_MAX}\n").into())
    }),
    ("sys/fs/aio-nr", |k, _| {
        Ok(format!("{}\n", k.reserved_io_requests()).into())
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
    File(Task, Generator),
    /// A file, with its contents.
    Text(String),
    Link(String),
    /// A link to an open file, with the text that `readlink` returns.
    Descriptor(Location, String),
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
        "{all}{each}intr 0\nctxt 0\nbtime {booted}\nprocesses {}\nprocs_running 1\n\
         procs_blocked 0\nsoftirq 0 0 0 0 0 0 0 0 0 0 0\n",
        k.processes.len()
    )
}

fn descriptor(k: &mut Kernel, pid: u32, fd: i32) -> Option<ProcEntry> {
    let id = k.processes.get(&pid)?.descriptors.id(fd).ok()?;
    let open = k.files.get(id);
    let inode = open.status(id).ok()?.inode;
    let text = match (&open.object, &open.path) {
        (Object::Directory(dir, _), _) => return k.fs.path_of(dir).ok().map(ProcEntry::Link),
        (_, Some(path)) => path.clone(),
        (Object::Socket(_), _) => format!("socket:[{inode}]"),
        (Object::Pipe(_) | Object::Output(_), _) => format!("pipe:[{inode}]"),
        (Object::Device(_), _) => "/dev/null".to_string(),
        _ => format!("anon_inode:[{inode}]"),
    };
    let location = if pid == k.pid() {
        Location::Descriptor(fd)
    } else {
        Location::Foreign(id, format!("/proc/{pid}/fd/{fd}"))
    };
    Some(ProcEntry::Descriptor(location, text))
}

fn numbers<T: ToString>(numbers: impl IntoIterator<Item = T>) -> Vec<String> {
    numbers
        .into_iter()
        .map(|number| number.to_string())
        .collect()
}

/// Returns the entry at `path` below the directory of `task`.
fn in_process(k: &mut Kernel, task: Task, path: &[&str]) -> Option<ProcEntry> {
    let (pid, live) = (task.pid, k.processes.get(&task.pid));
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
        ["cwd"] => ProcEntry::Link(k.fs.path_of(&live?.working_dir).ok()?),
        ["exe"] => ProcEntry::Link(live?.executable.clone()),
        ["root"] => ProcEntry::Link("/".to_string()),
        [shared @ ("mountinfo" | "mounts" | "net")] => ProcEntry::Link(format!("/proc/{shared}")),
        ["fd" | "fdinfo"] => {
            ProcEntry::Directory(numbers(live.iter().flat_map(|it| it.descriptors.all())))
        }
        ["fdinfo", fd] => ProcEntry::Text(process::descriptor_info(k, pid, fd.parse().ok()?)?),
        ["fd", fd] => descriptor(k, pid, fd.parse().ok()?)?,
        ["task"] => ProcEntry::Directory(numbers(k.threads_in(pid).map(|thread| thread.id))),
        ["task", id, ref rest @ ..] if has_thread(id) && rest.first() != Some(&"task") => {
            let thread = id.parse().ok();
            in_process(k, Task { pid, thread }, rest)?
        }
        [file] => {
            let (_, generator) = PROCESS_FILES.into_iter().find(|(name, _)| *name == file)?;
            ProcEntry::File(task, generator)
        }
        _ => return None,
    })
}

/// Returns the entry at a normalized, absolute path, if it is one that changes. The directory
/// `/proc` also has other entries.
pub(super) fn find(k: &mut Kernel, path: &str) -> Option<ProcEntry> {
    let (path, own) = (path.strip_prefix("/proc/")?, k.pid());
    if let Some((_, generator)) = NODE_FILES.into_iter().find(|(name, _)| *name == path) {
        return Some(ProcEntry::File(Task::process(own), generator));
    }
    let components: Vec<&str> = path.split('/').collect();
    match components[..] {
        ["self"] => Some(ProcEntry::Link(own.to_string())),
        ["thread-self"] => Some(ProcEntry::Link(format!("{own}/task/{}", k.thread().id))),
        // An init has the same output and control group as its child.
        ["1", ref rest @ ..] if matches!(k.init, Init::Forwarder(_)) => match rest {
            [] => Some(ProcEntry::Directory(vec!["cgroup".into(), "fd".into()])),
            ["cgroup" | "fd", ..] => {
                in_process(k, Task::process(k.init.first_and_parent().0), rest)
            }
            _ => None,
        },
        [pid, ref rest @ ..] => {
            let pid = pid.parse().ok().filter(|pid| k.family.contains_key(pid))?;
            in_process(k, Task::process(pid), rest)
        }
        [] => None,
    }
}

/// Returns the name that `path` holds, if it is the `comm` file of a thread of the current process.
/// These are the only writable files in `/proc`.
pub(super) fn thread_name<'k>(k: &'k mut Kernel, path: &str) -> Option<&'k mut ThreadName> {
    let dir = path.strip_prefix("/proc/")?.strip_suffix("/comm")?;
    let (index, own) = (
        k.thread_index(dir.rsplit('/').next()?.parse().ok()?)?,
        k.pid(),
    );
    let thread = &mut k.threads[index];
    (thread.pid == own).then_some(&mut thread.settings.name)
}

/// Handles a write to a file that [`thread_name`] accepts.
pub(super) fn write(k: &mut Kernel, fd: i32, data: &Buffers) -> Reply {
    let path = k.file(fd)?.path.clone().unwrap_or_default();
    let text = k
        .memory()
        .gather(data, data.len().min(ThreadName::LEN_MAX))?;
    *thread_name(k, &path).ok_or(Errno::EINVAL)? = ThreadName::new(&text);
    Ok(data.len() as i64)
}

/// Returns the names of the changing entries in `/proc`.
pub(super) fn top_level(k: &Kernel) -> Vec<String> {
    let others = ["self", "stat", "thread-self", "uptime"].map(String::from);
    numbers(k.family.keys()).into_iter().chain(others).collect()
}
