//! The end of a process, and waiting for children.

use super::{descriptors::close_descriptor, robust, time::write_usage};
use crate::{
    linux::{
        abi::{Flags, Ptr, Symbolic},
        credentials::Sender,
        end::End,
        kernel::{Change, INIT, Kernel, Member, OnSignal, Reply, Signal, Wait},
        sys::trace::SignalInfo,
    },
    program::{Exit, ProcessEnd},
};
use nix::errno::Errno;

/// The options of the `wait` calls that concern kinds of children which do not exist here.
const THREAD_OPTIONS: i32 = libc::__WALL | libc::__WNOTHREAD;

/// Ends the process `pid`, if it is alive. Fails with [`End::Exited`] if that ends the program.
pub(crate) fn end_process(k: &mut Kernel, pid: u32, exit: Exit) -> Result<(), End> {
    let Some(is_main) = k.processes.get(&pid).map(|process| process.is_main) else {
        return Ok(());
    };
    k.audit();
    k.enter(pid);
    let exit = if k.is_exit_delayed() {
        Exit::Code(0)
    } else {
        exit
    };
    let command = k.own_process().command;
    let examined = k.examine_exit(exit);
    let outage = (exit != Exit::Code(0)).then(|| k.recent_outage());
    let ends_program = k.processes_of(None) == [pid]
        || (is_main && k.init.is_in_container())
        || (is_main && (k.commands.is_program_a_command || k.commands.is_program_a_test))
        || (is_main && exit != Exit::Code(0) && !k.is_stopping);
    k.end_messages(exit, ends_program);
    let end = ProcessEnd {
        function: examined.function.as_deref(),
        innermost_function: examined.innermost_function.as_deref(),
        executable: &k.processes[&pid].executable,
        exit,
        ends_program,
        unavailable: k.commands.current_unavailable(),
        signals_from_others: k.processes[&pid].signals.from_others,
        has_panicked: examined.has_panicked,
        is_handling_trap: examined.is_handling_trap,
        outage: outage.flatten(),
    };
    k.output.observe_end(pid, end);
    if end.ends_program {
        return Err(End::Exited(exit));
    }
    robust::release_all(k)?;
    k.end_threads();
    for fd in k.fds().all() {
        _ = close_descriptor(k, fd);
    }
    k.own_member().finished_busy += k.own_process().busy;
    k.processes.remove(&pid);
    // Squall kills a command's orphans, which the program must not take for crashes of its children.
    let reaper = command.map_or(INIT, |_| k.init.operator().pid);
    hand_over_children(k, pid, reaper)?;
    if is_main {
        for (pid, process) in &mut k.processes {
            process.is_main |= k.family[pid].parent == INIT && process.command.is_none();
        }
    }
    if let Some(command) = command {
        k.leave_command(command, pid, exit);
    }
    k.report_change(pid, Change::Exited(exit))
}

/// Gives the children of the process `pid`, which has exited, to a subreaper or else to `reaper`.
fn hand_over_children(k: &mut Kernel, pid: u32, reaper: u32) -> Result<(), End> {
    let parent_of = |pid: &u32| Some(k.family.get(pid)?.parent);
    let heir = std::iter::successors(parent_of(&pid), parent_of)
        .find(|ancestor| {
            k.processes
                .get(ancestor)
                .is_some_and(|process| process.is_subreaper)
        })
        .unwrap_or(reaper);
    let mut orphans = Vec::new();
    for (child, member) in k
        .family
        .iter_mut()
        .filter(|(_, member)| member.parent == pid)
    {
        member.parent = heir;
        orphans.push((*child, member.change));
    }
    for (child, change) in orphans {
        match (
            change,
            k.processes
                .get(&child)
                .map(|process| process.parent_death_signal),
        ) {
            (Some(change @ Change::Exited(_)), _) => k.report_change(child, change)?,
            (_, Some(number @ 1..)) => {
                k.send_signal(
                    child,
                    None,
                    Signal::from_process(number, libc::SI_USER, k.sender()),
                )?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// The children that a call waits for.
#[derive(Clone, Copy)]
enum Children {
    All,
    Process(u32),
    Group(u32),
}

/// A change that a parent has collected.
struct Report {
    child: Sender,
    change: Change,
    /// The CPU time of the child and its reaped descendants, in nanoseconds.
    busy: u64,
}

/// Collects a change of a child, with the `options` of `waitid`. Returns `None` if there is none and
/// the call must not wait.
fn collect(k: &mut Kernel, children: Children, options: i32) -> Reply<Option<Report>> {
    let is_selected = |(pid, member): &(&u32, &Member)| match children {
        _ if member.parent != k.pid() => false,
        Children::All => true,
        Children::Process(wanted) => **pid == wanted,
        Children::Group(group) => member.group == group,
    };
    let mut selected = k.family.iter().filter(is_selected).peekable();
    selected.peek().ok_or(Errno::ECHILD)?;
    let found = selected.find_map(|(pid, member)| {
        let (change, busy) = (member.change?, member.finished_busy);
        let option = match change {
            Change::Exited(_) => libc::WEXITED,
            Change::Stopped(_) => libc::WSTOPPED,
            Change::Continued => libc::WCONTINUED,
        };
        (options & option != 0).then_some(Report {
            child: k.credentials_of(*pid).sender(*pid),
            change,
            busy,
        })
    });
    match &found {
        None if options & libc::WNOHANG != 0 => {}
        None => return Err(Wait::io(None, OnSignal::Restart).into()),
        Some(_) if options & libc::WNOWAIT != 0 => {}
        Some(Report {
            child,
            change: Change::Exited(_),
            busy,
        }) => {
            k.family.remove(&child.pid);
            k.own_member().finished_busy += busy;
        }
        Some(Report { child, .. }) => {
            _ = k.family.entry(child.pid).and_modify(|it| it.change = None)
        }
    }
    Ok(found)
}

pub(super) fn wait4(
    k: &mut Kernel,
    pid: i32,
    status: Ptr<u32>,
    options: Flags,
    usage: Ptr<libc::rusage>,
) -> Reply {
    if options.has(!(libc::WNOHANG | libc::WUNTRACED | libc::WCONTINUED | THREAD_OPTIONS)) {
        return Err(Errno::EINVAL.into());
    }
    let children = match pid {
        -1 => Children::All,
        0 => Children::Group(k.own_member().group),
        pid @ 1.. => Children::Process(pid as u32),
        group => Children::Group(group.unsigned_abs()),
    };
    let Some(report) = collect(k, children, options.0 | libc::WEXITED)? else {
        return Ok(0);
    };
    k.memory()
        .set_optional(status, report.change.wait_status())?;
    if !usage.is_null() {
        write_usage(k, usage, report.busy)?;
    }
    Ok(report.child.pid.into())
}

pub(super) fn waitid(
    k: &mut Kernel,
    kind: u32,
    id: i32,
    info: Ptr<SignalInfo>,
    options: Flags,
    usage: Ptr<libc::rusage>,
) -> Reply {
    const CHANGES: i32 = libc::WEXITED | libc::WSTOPPED | libc::WCONTINUED;
    /// The size of the part of `siginfo_t` that the call fills in.
    const INFO_LEN: usize = 28;
    let options = options.0;
    if options & CHANGES == 0
        || options & !(CHANGES | libc::WNOHANG | libc::WNOWAIT | THREAD_OPTIONS) != 0
    {
        return Err(Errno::EINVAL.into());
    }
    let children = match (kind, id) {
        (libc::P_ALL, _) => Children::All,
        (libc::P_PID, pid @ 1..) => Children::Process(pid as u32),
        (libc::P_PGID, 0) => Children::Group(k.own_member().group),
        (libc::P_PGID, group @ 1..) => Children::Group(group as u32),
        _ => return Err(Errno::EINVAL.into()),
    };
    let report = collect(k, children, options)?;
    if !info.is_null() {
        let signal = report
            .as_ref()
            .map(|report| report.change.signal(report.child, report.busy));
        let bytes = signal.unwrap_or(Signal::new(0, 0)).packed().0;
        k.memory().write(info, &bytes[..INFO_LEN])?;
    }
    if let Some(report) = report.filter(|_| !usage.is_null()) {
        write_usage(k, usage, report.busy)?;
    }
    Ok(0)
}
