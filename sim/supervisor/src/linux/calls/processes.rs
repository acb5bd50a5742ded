//! Creating processes, and their groups and sessions.

use crate::linux::{
    abi::Ptr,
    kernel::{INIT, Kernel, Member, OnSignal, Reply, Wait, unavailable, unsupported},
};
use nix::errno::Errno;

/// The most processes that a program may have at once, including zombies. Those of process 1 do
/// not count, because many programs that run in containers never reap the orphans that they adopt.
const PROCESSES_MAX: usize = 256;

pub(super) const VFORK: i32 = libc::CLONE_VM | libc::CLONE_VFORK;

/// The arguments of `clone`.
pub(super) struct CloneArgs {
    pub(super) flags: i32,
    pub(super) stack: Ptr,
    /// The addresses that receive the new id, in the parent's memory and in the child's.
    pub(super) ids: [Ptr<u32>; 2],
    pub(super) tls: Ptr,
}

pub(super) fn fork(k: &mut Kernel, flags: i32) -> Reply {
    let args = CloneArgs {
        flags: flags | libc::SIGCHLD,
        stack: Ptr::NULL,
        ids: [Ptr::NULL; 2],
        tls: Ptr::NULL,
    };
    clone(k, args)
}

/// Handles a `clone` without `CLONE_THREAD`.
pub(super) fn clone(k: &mut Kernel, args: CloneArgs) -> Reply {
    let child = match k.call().child {
        Some(child) => child,
        None => create(k, args)?,
    };
    k.call().child = Some(child);
    match k.thread().vfork_child {
        Some(_) => Err(Wait::sleep(None, OnSignal::Defer).into()),
        None => Ok(child.into()),
    }
}

fn create(k: &mut Kernel, args: CloneArgs) -> Reply<u32> {
    const NAMESPACES: i32 = libc::CLONE_NEWNS
        | libc::CLONE_NEWCGROUP
        | libc::CLONE_NEWUTS
        | libc::CLONE_NEWIPC
        | libc::CLONE_NEWUSER
        | libc::CLONE_NEWPID
        | libc::CLONE_NEWNET;
    const IDS: i32 =
        libc::CLONE_PARENT_SETTID | libc::CLONE_CHILD_SETTID | libc::CLONE_CHILD_CLEARTID;
    const OPTIONAL: i32 = libc::CLONE_VFORK | libc::CLONE_SETTLS | libc::CLONE_SYSVSEM;
    let (flags, [parent_id, child_id]) = (args.flags, args.ids);
    let has = |flag: i32| flags & flag != 0;
    if has(NAMESPACES) {
        return Err(unavailable(Errno::EPERM, "namespaces"));
    }
    if has(libc::CLONE_PIDFD) {
        return Err(unavailable(Errno::EINVAL, "CLONE_PIDFD"));
    }
    if has(libc::CLONE_UNTRACED) {
        return Err(unsupported(
            "untraced processes, which LeakSanitizer starts unless `LSAN_OPTIONS` has `detect_leaks=0`",
        ));
    }
    let optional = if has(libc::CLONE_VFORK) {
        OPTIONAL | VFORK
    } else {
        OPTIONAL
    };
    if flags & !(optional | IDS) != libc::SIGCHLD {
        return Err(unsupported(format!("processes with the flags {flags:#x}")));
    }
    let counted =
        (k.family.iter()).filter(|(pid, it)| it.parent != INIT || k.processes.contains_key(*pid));
    if counted.count() >= PROCESSES_MAX {
        return Err(Errno::EAGAIN.into());
    }
    // A child must not escape a signal that has already been sent to its whole group.
    k.check_fatal_signals()?;
    // The supervisor writes the ids and suspends the parent itself.
    let real_flags = flags & (libc::CLONE_VM | libc::CLONE_SETTLS);
    let args = [real_flags as u64, args.stack.0, 0, 0, args.tls.0, 0];
    let (parent, thread) = k.traced();
    let (tracee, main) = parent.fork(thread, args)?;
    let child = k.add_child(tracee, main);
    // Linux also ignores bad addresses here.
    if has(libc::CLONE_PARENT_SETTID) {
        _ = k.memory().set(parent_id, child);
    }
    if has(libc::CLONE_CHILD_SETTID) {
        _ = k.processes[&child].tracee.memory.set(child_id, child);
    }
    if let Some(main) = k
        .threads
        .last_mut()
        .filter(|_| has(libc::CLONE_CHILD_CLEARTID))
    {
        main.exit_futex = child_id;
    }
    k.thread().vfork_child = has(libc::CLONE_VFORK).then_some(child);
    Ok(child)
}

/// Returns the id and relations of the process `pid`, where 0 means the current one.
fn member(k: &Kernel, pid: i32) -> Result<(u32, Member), Errno> {
    let pid = if pid == 0 { k.pid() } else { pid as u32 };
    Ok((pid, k.family.get(&pid).ok_or(Errno::ESRCH)?.clone()))
}

pub(super) fn getpgid(k: &mut Kernel, pid: i32) -> Reply {
    Ok(member(k, pid)?.1.group.into())
}

pub(super) fn getsid(k: &mut Kernel, pid: i32) -> Reply {
    Ok(member(k, pid)?.1.session.into())
}

pub(super) fn setpgid(k: &mut Kernel, pid: i32, group: i32) -> Reply {
    let group = u32::try_from(group).map_err(|_| Errno::EINVAL)?;
    let ((pid, target), session) = (member(k, pid)?, k.own_member().session);
    let group = if group == 0 { pid } else { group };
    let is_in_group = |other: &Member| (other.group, other.session) == (group, session);
    let has_executed = k
        .processes
        .get(&pid)
        .is_some_and(|child| child.has_executed);
    Err(match pid == k.pid() {
        false if target.parent != k.pid() => Errno::ESRCH,
        false if target.session != session => Errno::EPERM,
        false if has_executed => Errno::EACCES,
        _ if target.session == pid => Errno::EPERM,
        _ if group != pid && !k.family.values().any(is_in_group) => Errno::EPERM,
        _ => {
            k.family.insert(pid, Member { group, ..target });
            return Ok(0);
        }
    }
    .into())
}

pub(super) fn setsid(k: &mut Kernel) -> Reply {
    let pid = k.pid();
    if k.family.values().any(|member| member.group == pid) {
        return Err(Errno::EPERM.into());
    }
    let own = k.own_member();
    (own.group, own.session) = (pid, pid);
    Ok(pid.into())
}
