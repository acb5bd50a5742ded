//! The classification of every system call.

use super::{
    aio,
    argument::Show,
    capabilities, copy_range, descriptors, epoll, exec, exit, files, futex,
    handler::{Handler, IntoHandler},
    identity, inotify, locks, memory, messages, metadata, names, open, poll, process_memory,
    processes, scheduling, sdk, segments, signal_fd, signals, socket_options, sockets, threads,
    time, timerfd, timers, transfer, users,
};
use crate::linux::{
    abi::{AtFlags, ClockId, Dir, FdFlags, Flags, Ptr},
    credentials::{
        IdChange,
        IdKind::{Group, User},
    },
    kernel::{Kernel, Reply, unavailable, unsupported},
};

use nix::errno::Errno;
use syscalls::Sysno;

/// The way in which the supervisor treats a system call.
enum Class {
    /// The call reaches Linux and takes no time, because it affects only the program's memory.
    Native,
    /// A handler simulates the call.
    Simulated(Handler),
    /// The call always returns this value.
    Constant(u32),
    /// The call fails as it does on a kernel or file system without the feature, or for a user
    /// without privileges. Programs are expected to cope with that.
    Unavailable(Errno),
    /// The call ends the run. The text names the feature that it belongs to.
    Unsupported(&'static str),
}

fn simulated<P>(handler: impl IntoHandler<P>) -> Class {
    Class::Simulated(handler.into_handler())
}

const UNKNOWN: &str = "this call";

type K<'k> = &'k mut Kernel;

/// The arguments that express older calls as their `*at` variants.
const CWD: Dir = Dir(libc::AT_FDCWD);
const PLAIN: AtFlags = AtFlags(0);
const NO_FOLLOW: AtFlags = AtFlags(libc::AT_SYMLINK_NOFOLLOW);

#[rustfmt::skip]
fn classify(call: Sysno) -> Class {
    use Class::{Constant, Native, Unavailable, Unsupported};
    use Sysno as S;
    match call {
        S::brk | S::mremap | S::munmap | S::rt_sigreturn | S::sigaltstack => Native,

        // Memory. Most anonymous mappings and read-only protections do not arrive here.
        S::mmap => simulated(memory::mmap),
        S::mprotect => simulated(memory::mprotect),
        S::madvise => simulated(memory::madvise),
        S::msync => simulated(memory::msync),
        S::shmget => simulated(segments::shmget),
        S::shmat => simulated(segments::shmat),
        S::shmdt => simulated(segments::shmdt),
        S::shmctl => simulated(segments::shmctl),
        // Simulated memory is never swapped, so it is always locked.
        S::mlock | S::mlock2 | S::mlockall | S::munlock | S::munlockall => Constant(0),

        // Threads.
        S::clone => simulated(threads::clone),
        S::exit => simulated(threads::exit),
        S::exit_group => simulated(threads::exit_group),
        S::gettid => simulated(|k: K| Ok(k.thread().id.into())),
        S::set_tid_address => simulated(threads::set_tid_address),
        S::set_robust_list => simulated(threads::set_robust_list),
        S::get_robust_list => simulated(threads::get_robust_list),
        S::arch_prctl => simulated(threads::arch_prctl),
        S::prctl => simulated(threads::prctl),
        S::sched_yield => simulated(threads::sched_yield),
        S::futex => simulated(futex::futex),

        // Scheduling.
        S::sched_getaffinity => simulated(scheduling::getaffinity),
        S::sched_setaffinity => simulated(scheduling::setaffinity),
        S::sched_getscheduler => simulated(scheduling::getscheduler),
        S::sched_setscheduler => simulated(scheduling::setscheduler),
        S::sched_getparam => simulated(scheduling::getparam),
        S::sched_setparam => simulated(scheduling::setparam),
        S::sched_getattr => simulated(scheduling::getattr),
        S::sched_setattr => simulated(scheduling::setattr),
        S::sched_rr_get_interval => simulated(scheduling::rr_get_interval),
        S::getcpu => simulated(scheduling::getcpu),
        S::getpriority => simulated(scheduling::getpriority),
        S::setpriority => simulated(scheduling::setpriority),
        S::ioprio_get => simulated(scheduling::ioprio_get),
        S::ioprio_set => simulated(scheduling::ioprio_set),
        S::sched_get_priority_min => simulated(|_: K, of| Ok(*scheduling::priorities(of)?.start())),
        S::sched_get_priority_max => simulated(|_: K, of| Ok(*scheduling::priorities(of)?.end())),

        // Processes.
        S::fork => simulated(|k: K| processes::fork(k, 0)),
        S::vfork => simulated(|k: K| processes::fork(k, processes::VFORK)),
        S::execve => simulated(|k: K, path, args, env| {
            exec::execveat(k, CWD, path, args, env, PLAIN)
        }),
        S::execveat => simulated(exec::execveat),
        S::wait4 => simulated(exit::wait4),
        S::waitid => simulated(exit::waitid),
        S::getpid => simulated(|k: K| Ok(k.pid().into())),
        S::getppid => simulated(|k: K| Ok(k.own_member().parent.into())),
        S::getpgrp => simulated(|k: K| Ok(k.own_member().group.into())),
        S::getpgid => simulated(processes::getpgid),
        S::setpgid => simulated(processes::setpgid),
        S::getsid => simulated(processes::getsid),
        S::setsid => simulated(processes::setsid),
        S::process_vm_readv => simulated(process_memory::readv),
        S::process_vm_writev => simulated(process_memory::writev),
        S::pidfd_send_signal | S::pidfd_getfd | S::kcmp => Unavailable(Errno::ENOSYS),

        // Signals.
        S::rt_sigaction => simulated(signals::rt_sigaction),
        S::rt_sigprocmask => simulated(signals::rt_sigprocmask),
        S::rt_sigpending => simulated(signals::rt_sigpending),
        S::rt_sigsuspend => simulated(signals::rt_sigsuspend),
        S::rt_sigtimedwait => simulated(signals::rt_sigtimedwait),
        S::pause => simulated(signals::pause),
        S::kill => simulated(signals::kill),
        S::tgkill => simulated(signals::tgkill),
        S::tkill => simulated(signals::tkill),
        S::rt_sigqueueinfo => simulated(signals::rt_sigqueueinfo),
        S::rt_tgsigqueueinfo => simulated(signals::rt_tgsigqueueinfo),
        S::signalfd => simulated(|k: K, fd, set, len| {
            signal_fd::signalfd4(k, fd, set, len, FdFlags(0))
        }),
        S::signalfd4 => simulated(signal_fd::signalfd4),

        // Time.
        S::clock_gettime => simulated(time::clock_gettime),
        S::clock_getres => simulated(time::clock_getres),
        S::adjtimex => simulated(|k: K, status| {
            time::clock_adjtime(k, ClockId(libc::CLOCK_REALTIME), status)
        }),
        S::clock_adjtime => simulated(time::clock_adjtime),
        S::gettimeofday => simulated(time::gettimeofday),
        S::time => simulated(time::time),
        S::times => simulated(time::times),
        S::getrusage => simulated(time::getrusage),
        S::nanosleep => simulated(|k: K, time, remaining| {
            time::clock_nanosleep(k, ClockId(libc::CLOCK_MONOTONIC), Flags(0), time, remaining)
        }),
        S::clock_nanosleep => simulated(time::clock_nanosleep),
        S::alarm => simulated(timers::alarm),
        S::setitimer => simulated(timers::setitimer),
        S::getitimer => simulated(timers::getitimer),
        S::timer_create => simulated(timers::timer_create),
        S::timer_settime => simulated(timers::timer_settime),
        S::timer_gettime => simulated(timers::timer_gettime),
        S::timer_getoverrun => simulated(timers::timer_getoverrun),
        S::timer_delete => simulated(timers::timer_delete),

        // Users and capabilities.
        S::getuid => simulated(|k: K| Ok(k.credentials().user.real.into())),
        S::getgid => simulated(|k: K| Ok(k.credentials().group.real.into())),
        S::geteuid => simulated(|k: K| Ok(k.credentials().user.effective.into())),
        S::getegid => simulated(|k: K| Ok(k.credentials().group.effective.into())),
        S::getresuid => simulated(|k: K, r, e, s| users::get(k, User, [r, e, s])),
        S::getresgid => simulated(|k: K, r, e, s| users::get(k, Group, [r, e, s])),
        S::setuid => simulated(|k: K, id| users::set(k, User, IdChange::All(id))),
        S::setgid => simulated(|k: K, id| users::set(k, Group, IdChange::All(id))),
        S::setreuid => simulated(|k: K, r, e| users::set(k, User, IdChange::Two(r, e))),
        S::setregid => simulated(|k: K, r, e| users::set(k, Group, IdChange::Two(r, e))),
        S::setresuid => simulated(|k: K, r, e, s| users::set(k, User, IdChange::Three(r, e, s))),
        S::setresgid => simulated(|k: K, r, e, s| users::set(k, Group, IdChange::Three(r, e, s))),
        S::setfsuid => simulated(|k: K, id| users::set_file_id(k, User, id)),
        S::setfsgid => simulated(|k: K, id| users::set_file_id(k, Group, id)),
        S::getgroups => simulated(users::getgroups),
        S::setgroups => simulated(users::setgroups),
        S::chroot => simulated(users::chroot),
        S::capget => simulated(capabilities::capget),
        S::capset => simulated(capabilities::capset),

        // Identity and limits.
        S::personality => simulated(identity::personality),
        S::uname => simulated(identity::uname),
        S::sysinfo => simulated(identity::sysinfo),
        S::getrandom => simulated(identity::getrandom),
        S::prlimit64 => simulated(identity::prlimit),
        S::getrlimit => simulated(|k: K, id, old| identity::prlimit(k, 0, id, Ptr::NULL, old)),
        S::setrlimit => simulated(|k: K, id, new| identity::prlimit(k, 0, id, new, Ptr::NULL)),

        // Descriptors.
        S::close => simulated(descriptors::close),
        S::close_range => simulated(descriptors::close_range),
        S::dup => simulated(descriptors::dup),
        S::dup2 => simulated(descriptors::dup2),
        S::dup3 => simulated(descriptors::dup3),
        S::fcntl => simulated(descriptors::fcntl),
        S::ioctl => simulated(descriptors::ioctl),
        S::pipe => simulated(|k: K, out| descriptors::pipe2(k, out, FdFlags(0))),
        S::pipe2 => simulated(descriptors::pipe2),
        S::eventfd => simulated(|k: K, count| descriptors::eventfd2(k, count, FdFlags(0))),
        S::eventfd2 => simulated(descriptors::eventfd2),
        S::timerfd_create => simulated(timerfd::create),
        S::timerfd_settime => simulated(timerfd::settime),
        S::timerfd_gettime => simulated(timerfd::gettime),

        // Reading and writing.
        S::read => simulated(transfer::read),
        S::readv => simulated(transfer::readv),
        S::pread64 => simulated(transfer::pread),
        S::preadv => simulated(transfer::preadv),
        S::preadv2 => simulated(transfer::preadv2),
        S::write => simulated(transfer::write),
        S::writev => simulated(transfer::writev),
        S::pwrite64 => simulated(transfer::pwrite),
        S::pwritev => simulated(transfer::pwritev),
        S::pwritev2 => simulated(transfer::pwritev2),
        S::copy_file_range => simulated(copy_range::copy_file_range),
        S::recvfrom => simulated(messages::recvfrom),
        S::recvmsg => simulated(messages::recvmsg),
        S::recvmmsg => simulated(messages::recvmmsg),
        S::sendfile => simulated(transfer::sendfile),
        S::sendto => simulated(messages::sendto),
        S::sendmsg => simulated(messages::sendmsg),
        S::sendmmsg => simulated(messages::sendmmsg),

        // Kernel AIO.
        S::io_setup => simulated(aio::setup),
        S::io_destroy => simulated(aio::destroy),
        S::io_submit => simulated(aio::submit),
        S::io_cancel => simulated(aio::cancel),
        S::io_getevents => simulated(|k: K, context, least, most, out, timeout| {
            aio::getevents(k, context, least, most, out, timeout, Ptr::NULL)
        }),
        S::io_pgetevents => simulated(aio::getevents),

        // Waiting for descriptors.
        S::epoll_create => simulated(epoll::epoll_create),
        S::epoll_create1 => simulated(epoll::epoll_create1),
        S::epoll_ctl => simulated(epoll::epoll_ctl),
        S::epoll_wait => simulated(|k: K, fd, out, limit, millis| {
            epoll::epoll_pwait(k, fd, out, limit, millis, Ptr::NULL)
        }),
        S::epoll_pwait => simulated(epoll::epoll_pwait),
        S::epoll_pwait2 => simulated(epoll::epoll_pwait2),
        S::poll => simulated(poll::poll),
        S::ppoll => simulated(poll::ppoll),
        S::select => simulated(poll::select::<libc::timeval>),
        S::pselect6 => simulated(poll::pselect),

        // Sockets.
        S::socket => simulated(sockets::socket),
        S::socketpair => simulated(sockets::socketpair),
        S::bind => simulated(sockets::bind),
        S::listen => simulated(sockets::listen),
        S::accept => simulated(|k: K, fd, out, len| sockets::accept4(k, fd, out, len, FdFlags(0))),
        S::accept4 => simulated(sockets::accept4),
        S::connect => simulated(sockets::connect),
        S::shutdown => simulated(sockets::shutdown),
        S::getsockname => simulated(sockets::getsockname),
        S::getpeername => simulated(sockets::getpeername),
        S::getsockopt => simulated(socket_options::getsockopt),
        S::setsockopt => simulated(socket_options::setsockopt),

        // The contents of files.
        S::lseek => simulated(files::lseek),
        S::ftruncate => simulated(files::ftruncate),
        S::truncate => simulated(open::truncate),
        S::fallocate => simulated(files::fallocate),
        S::fsync | S::fdatasync => simulated(names::fsync),
        S::sync => simulated(files::sync),
        S::syncfs => simulated(files::syncfs),
        // These are hints, and guarantee nothing about durability.
        S::fadvise64 | S::readahead | S::sync_file_range => simulated(files::advise),
        S::flock => simulated(locks::flock),

        // Names.
        S::open => simulated(|k: K, path, flags, mode| open::openat(k, CWD, path, flags, mode)),
        S::creat => simulated(open::creat),
        S::openat => simulated(open::openat),
        S::memfd_create => simulated(open::memfd_create),
        S::mknod => simulated(|k: K, path, mode| names::mknodat(k, CWD, path, mode)),
        S::mknodat => simulated(names::mknodat),
        S::symlink => simulated(|k: K, target, path| names::symlinkat(k, target, CWD, path)),
        S::symlinkat => simulated(names::symlinkat),
        S::mkdir => simulated(|k: K, path, mode| names::mkdirat(k, CWD, path, mode)),
        S::mkdirat => simulated(names::mkdirat),
        S::unlink => simulated(|k: K, path| names::unlinkat(k, CWD, path, PLAIN)),
        S::rmdir => simulated(|k: K, path| {
            names::unlinkat(k, CWD, path, AtFlags(libc::AT_REMOVEDIR))
        }),
        S::unlinkat => simulated(names::unlinkat),
        S::rename => simulated(|k: K, from, to| names::renameat2(k, CWD, from, CWD, to, 0)),
        S::renameat => simulated(|k: K, from_dir, from, to_dir, to| {
            names::renameat2(k, from_dir, from, to_dir, to, 0)
        }),
        S::renameat2 => simulated(names::renameat2),
        S::link => simulated(|k: K, from, to| names::linkat(k, CWD, from, CWD, to, PLAIN)),
        S::linkat => simulated(names::linkat),
        S::chdir => simulated(names::chdir),
        S::fchdir => simulated(names::fchdir),
        S::getcwd => simulated(names::getcwd),
        S::getdents => simulated(|k: K, fd, out, len| names::getdents(k, fd, out, len, true)),
        S::getdents64 => simulated(|k: K, fd, out, len| names::getdents(k, fd, out, len, false)),

        // Metadata.
        S::stat => simulated(|k: K, path, out| metadata::fstatat(k, CWD, path, out, PLAIN)),
        S::lstat => simulated(|k: K, path, out| metadata::fstatat(k, CWD, path, out, NO_FOLLOW)),
        S::fstat => simulated(metadata::fstat),
        S::newfstatat => simulated(metadata::fstatat),
        S::statfs => simulated(metadata::statfs),
        S::fstatfs => simulated(metadata::fstatfs),
        S::access => simulated(metadata::access),
        S::faccessat => simulated(|k: K, dir, path, mode| {
            metadata::faccessat(k, dir, path, mode, Flags(0))
        }),
        S::faccessat2 => simulated(metadata::faccessat),
        S::readlink => simulated(|k: K, path, out, len| names::readlinkat(k, CWD, path, out, len)),
        S::readlinkat => simulated(names::readlinkat),
        S::chmod => simulated(|k: K, path, mode| metadata::fchmodat(k, CWD, path, mode)),
        S::fchmodat => simulated(metadata::fchmodat),
        S::fchmod => simulated(metadata::fchmod),
        S::chown => simulated(|k: K, path, user, group| {
            metadata::fchownat(k, CWD, path, user, group, PLAIN)
        }),
        S::lchown => simulated(|k: K, path, user, group| {
            metadata::fchownat(k, CWD, path, user, group, NO_FOLLOW)
        }),
        S::fchownat => simulated(metadata::fchownat),
        S::fchown => simulated(metadata::fchown),
        S::utimensat => simulated(metadata::utimensat),
        S::utime => simulated(metadata::utime),
        S::utimes => simulated(|k: K, path, times| metadata::futimesat(k, CWD, path, times)),
        S::futimesat => simulated(metadata::futimesat),
        S::umask => simulated(metadata::umask),
        S::inotify_init => simulated(|k: K| inotify::create(k, FdFlags(0))),
        S::inotify_init1 => simulated(inotify::create),
        S::inotify_add_watch => simulated(inotify::subscribe),
        S::inotify_rm_watch => simulated(inotify::unsubscribe),

        // Newer or optional calls, for which libraries fall back to older ones.
        S::clone3 | S::rseq | S::statx | S::membarrier | S::openat2 | S::fchmodat2
        | S::futex_waitv | S::mseal | S::pidfd_open
        | S::io_uring_setup | S::io_uring_enter | S::io_uring_register
        | S::get_mempolicy | S::set_mempolicy | S::mbind
        | S::pkey_alloc | S::map_shadow_stack | S::perf_event_open | S::userfaultfd
        | S::mincore | S::seccomp
        | S::landlock_create_ruleset => Unavailable(Errno::ENOSYS),
        S::migrate_pages | S::move_pages | S::set_mempolicy_home_node | S::pkey_mprotect
        | S::pkey_free | S::landlock_add_rule | S::landlock_restrict_self | S::add_key
        | S::request_key | S::keyctl | S::quotactl | S::quotactl_fd | S::memfd_secret
        | S::process_madvise | S::process_mrelease | S::cachestat | S::futex_wake | S::futex_wait
        | S::futex_requeue | S::statmount | S::listmount | S::lsm_get_self_attr
        | S::lsm_set_self_attr | S::lsm_list_modules | S::setxattrat | S::getxattrat
        | S::listxattrat | S::removexattrat | S::open_tree_attr | S::file_getattr | S::file_setattr
        | S::uprobe | S::uretprobe | S::name_to_handle_at
        | S::open_by_handle_at => Unavailable(Errno::ENOSYS),
        // Obsolete calls, and those that Linux has never had on x86-64.
        S::uselib | S::ustat | S::sysfs | S::modify_ldt | S::_sysctl | S::create_module
        | S::get_kernel_syms | S::query_module | S::nfsservctl | S::getpmsg | S::putpmsg
        | S::afs_syscall | S::tuxcall | S::security | S::set_thread_area | S::get_thread_area
        | S::lookup_dcookie | S::epoll_ctl_old | S::epoll_wait_old
        | S::vserver => Unavailable(Errno::ENOSYS),
        // The supervisor restarts calls itself, so there is never one to resume.
        S::restart_syscall => Unavailable(Errno::EINTR),
        S::getxattr | S::lgetxattr | S::fgetxattr | S::setxattr | S::lsetxattr | S::fsetxattr
        | S::listxattr | S::llistxattr | S::flistxattr | S::removexattr | S::lremovexattr
        | S::fremovexattr => Unavailable(Errno::EOPNOTSUPP),
        // This is the error for descriptors that cannot be spliced.
        S::splice | S::tee | S::vmsplice => Unavailable(Errno::EINVAL),

        // Calls that need privileges which even root lacks in a container.
        S::acct | S::bpf | S::clock_settime
        | S::delete_module | S::finit_module | S::init_module | S::ioperm | S::iopl | S::kexec_load
        | S::mount | S::pivot_root | S::reboot | S::setdomainname
        | S::sethostname | S::setns | S::settimeofday | S::swapoff
        | S::swapon | S::umount2 | S::fanotify_init | S::unshare | S::syslog | S::vhangup
        | S::fanotify_mark | S::kexec_file_load | S::open_tree | S::move_mount | S::fsopen
        | S::fsconfig | S::fsmount | S::fspick | S::mount_setattr => Unavailable(Errno::EPERM),

        S::semget | S::semop | S::semtimedop | S::semctl => Unsupported("System V semaphores"),
        S::msgget | S::msgsnd | S::msgrcv | S::msgctl | S::mq_open | S::mq_unlink | S::mq_timedsend
        | S::mq_timedreceive | S::mq_notify | S::mq_getsetattr => Unsupported("message queues"),
        S::remap_file_pages => Unsupported("nonlinear mappings"),
        S::ptrace => Unsupported("debugging"),
        // `Sysno` is not exhaustive. A test checks that none of its calls arrives here.
        _ => Unsupported(UNKNOWN),
    }
}

fn class_of(number: u64) -> Class {
    match Sysno::new(number as usize) {
        Some(call) => classify(call),
        None => sdk::find(number).map_or(Class::Unsupported(UNKNOWN), |it| Class::Simulated(it.1)),
    }
}

/// Returns the descriptions of the parameters of the system call `number`, if it has a handler.
pub(super) fn parameters(number: u64) -> Option<&'static [Show]> {
    match class_of(number) {
        Class::Simulated(handler) => Some(handler.parameters),
        Class::Native | Class::Constant(_) | Class::Unavailable(_) | Class::Unsupported(_) => None,
    }
}

/// Handles the system call `number` of the current thread.
pub(crate) fn dispatch(kernel: &mut Kernel, number: u64, args: [u64; 6]) -> Reply {
    let reply = handle(kernel, number, args);
    kernel.conclude(&reply);
    reply
}

fn handle(kernel: &mut Kernel, number: u64, args: [u64; 6]) -> Reply {
    descriptors::release_passed_files(kernel);
    if let Some((fd, id)) = kernel.call().descriptor
        && kernel.file_id(fd) != Ok(id)
    {
        let done = match number as i64 {
            libc::SYS_io_submit => kernel.call().submitted,
            _ => kernel.call().transferred,
        };
        return match done {
            0 => Err(Errno::EBADF.into()),
            _ => Ok(done as i64),
        };
    }
    match class_of(number) {
        Class::Native => kernel.forward(),
        Class::Simulated(handler) => (handler.run)(kernel, args),
        Class::Constant(value) => Ok(value.into()),
        Class::Unavailable(errno) => {
            super::refusals::whole_call(kernel, number, args);
            Err(unavailable(errno, ""))
        }
        Class::Unsupported(feature) => Err(unsupported(feature)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{collections::BTreeMap, fs};

    fn all_calls() -> impl Iterator<Item = Sysno> {
        (0..=Sysno::last().id() as usize).filter_map(Sysno::new)
    }

    #[test]
    fn every_call_is_classified() {
        let is_unknown = |call: &Sysno| matches!(classify(*call), Class::Unsupported(UNKNOWN));
        assert_eq!(Vec::from_iter(all_calls().filter(is_unknown)), []);
    }

    #[test]
    fn manual_lists_every_call() {
        const HEADER: &str = "| Treatment | Calls |\n| --- | --- |\n";
        let mut rows = BTreeMap::<String, Vec<&str>>::new();
        for call in all_calls() {
            let treatment = match classify(call) {
                Class::Native => "Passed to Linux".to_string(),
                Class::Simulated(_) => "Simulated".to_string(),
                Class::Constant(_) => "Returns a fixed value".to_string(),
                Class::Unavailable(errno) => format!("Fails with `{errno:?}`"),
                Class::Unsupported(_) => "Ends the run".to_string(),
            };
            rows.entry(treatment).or_default().push(call.name());
        }
        let path = env!("CARGO_MANIFEST_DIR").to_string() + "/../../docs/reference/system-calls.md";
        let page = fs::read_to_string(&path).unwrap();
        let mut expected = page.split_once(HEADER).unwrap().0.to_string() + HEADER;
        for (treatment, mut names) in rows.into_iter().rev() {
            names.sort_unstable();
            expected += &format!("| {treatment} | `{}` |\n", names.join(" "));
        }
        match std::env::var("INSTA_UPDATE").as_deref() {
            Ok("always") => fs::write(path, expected).unwrap(),
            _ => assert_eq!(page, expected, "rerun with INSTA_UPDATE=always"),
        }
    }
}
