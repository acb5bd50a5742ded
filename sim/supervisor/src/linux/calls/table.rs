//! The classification of every system call.

use super::{
    descriptors, epoll, exec, exit, files, futex, identity, inotify, locks, memory, messages,
    metadata, names, open, poll, processes, segments, signal_fd, signals, socket_options, sockets,
    threads, time, timerfd, timers, transfer,
};
use crate::linux::{
    kernel::{Args, Kernel, Reply, unsupported},
    tracee::USER_ID,
};
use libc::AT_SYMLINK_NOFOLLOW;
use nix::errno::Errno;
use syscalls::Sysno;

/// The way in which the supervisor treats a system call.
enum Class {
    /// The seccomp filter lets the call through, because it affects only the program's memory.
    Native,
    /// A handler simulates the call.
    Simulated(fn(&mut Kernel, Args) -> Reply),
    /// The call always returns this value.
    Constant(u32),
    /// The call fails as it does on a kernel or file system without the feature, or for a user
    /// without privileges. Programs are expected to cope with that.
    Unavailable(Errno),
    /// The call ends the run. The text names the feature that it belongs to.
    Unsupported(&'static str),
}

#[rustfmt::skip]
fn classify(call: Sysno) -> Class {
    use Class::{Constant, Native, Simulated, Unavailable, Unsupported};
    use Sysno as S;
    match call {
        S::brk | S::mremap | S::munmap | S::rt_sigreturn | S::sigaltstack => Native,

        // Memory. Only the calls that the filter cannot decide on arrive here.
        S::mmap => Simulated(memory::mmap),
        S::mprotect => Simulated(memory::mprotect),
        S::madvise => Simulated(memory::madvise),
        S::msync => Simulated(memory::msync),
        S::shmget => Simulated(segments::shmget),
        S::shmat => Simulated(segments::shmat),
        S::shmdt => Simulated(segments::shmdt),
        S::shmctl => Simulated(segments::shmctl),
        // Simulated memory is never swapped, so it is always locked.
        S::mlock | S::mlock2 | S::mlockall | S::munlock | S::munlockall => Constant(0),

        // Threads.
        S::clone => Simulated(threads::clone),
        S::exit => Simulated(threads::exit),
        S::exit_group => Simulated(threads::exit_group),
        S::gettid => Simulated(|k, _| Ok(k.thread().id.into())),
        S::set_tid_address => Simulated(threads::set_tid_address),
        S::set_robust_list => Simulated(threads::set_robust_list),
        S::get_robust_list => Simulated(threads::get_robust_list),
        S::arch_prctl => Simulated(threads::arch_prctl),
        S::prctl => Simulated(threads::prctl),
        S::sched_yield => Simulated(threads::sched_yield),
        S::sched_getaffinity => Simulated(threads::sched_getaffinity),
        S::sched_getparam => Simulated(threads::sched_getparam),
        S::sched_setparam => Simulated(threads::sched_setparam),
        S::getcpu => Simulated(threads::getcpu),
        S::futex => Simulated(futex::futex),
        // The scheduler may choose any order, so it also satisfies these requests.
        S::sched_setaffinity | S::setpriority | S::sched_getscheduler => Constant(0),
        S::sched_get_priority_max | S::sched_get_priority_min => Constant(0),
        S::ioprio_get | S::ioprio_set => Constant(0),
        S::getpriority => Constant(20),

        // Processes.
        S::fork => Simulated(processes::fork),
        S::vfork => Simulated(processes::vfork),
        S::execve => Simulated(|k, a| exec::execveat(k, a.at().insert(4, 0))),
        S::execveat => Simulated(exec::execveat),
        S::wait4 => Simulated(exit::wait4),
        S::waitid => Simulated(exit::waitid),
        S::getpid => Simulated(|k, _| Ok(k.pid().into())),
        S::getppid => Simulated(|k, _| Ok(k.own_member().parent.into())),
        S::getpgrp => Simulated(|k, _| Ok(k.own_member().group.into())),
        S::getpgid => Simulated(processes::getpgid),
        S::setpgid => Simulated(processes::setpgid),
        S::getsid => Simulated(processes::getsid),
        S::setsid => Simulated(processes::setsid),
        S::pidfd_send_signal | S::pidfd_getfd | S::kcmp => Unavailable(Errno::ENOSYS),

        // Signals.
        S::rt_sigaction => Simulated(signals::rt_sigaction),
        S::rt_sigprocmask => Simulated(signals::rt_sigprocmask),
        S::rt_sigpending => Simulated(signals::rt_sigpending),
        S::rt_sigsuspend => Simulated(signals::rt_sigsuspend),
        S::rt_sigtimedwait => Simulated(signals::rt_sigtimedwait),
        S::pause => Simulated(signals::pause),
        S::kill => Simulated(signals::kill),
        S::tgkill => Simulated(signals::tgkill),
        S::tkill => Simulated(signals::tkill),
        S::rt_sigqueueinfo => Simulated(signals::rt_sigqueueinfo),
        S::rt_tgsigqueueinfo => Simulated(signals::rt_tgsigqueueinfo),
        S::signalfd => Simulated(|k, a| signal_fd::signalfd4(k, a.insert(3, 0))),
        S::signalfd4 => Simulated(signal_fd::signalfd4),

        // Time.
        S::clock_gettime => Simulated(time::clock_gettime),
        S::clock_getres => Simulated(time::clock_getres),
        S::gettimeofday => Simulated(time::gettimeofday),
        S::time => Simulated(time::time),
        S::times => Simulated(time::times),
        S::getrusage => Simulated(time::getrusage),
        S::nanosleep => Simulated(|k, a| time::clock_nanosleep(k, a.insert(0, 1).insert(1, 0))),
        S::clock_nanosleep => Simulated(time::clock_nanosleep),
        S::alarm => Simulated(timers::alarm),
        S::setitimer => Simulated(timers::setitimer),
        S::getitimer => Simulated(timers::getitimer),
        S::timer_create => Simulated(timers::timer_create),
        S::timer_settime => Simulated(timers::timer_settime),
        S::timer_gettime => Simulated(timers::timer_gettime),
        S::timer_getoverrun => Simulated(timers::timer_getoverrun),
        S::timer_delete => Simulated(timers::timer_delete),

        // Identity and limits.
        S::getuid | S::geteuid | S::getgid | S::getegid => Constant(USER_ID),
        // These return the previous id, whether or not they succeed.
        S::setfsuid | S::setfsgid => Constant(USER_ID),
        S::getgroups => Constant(0),
        S::getresuid | S::getresgid => Simulated(identity::getresuid),
        S::setuid | S::setgid => Simulated(|_, a| identity::set_ids(&a.0[..1])),
        S::setreuid | S::setregid => Simulated(|_, a| identity::set_ids(&a.0[..2])),
        S::setresuid | S::setresgid => Simulated(|_, a| identity::set_ids(&a.0[..3])),
        S::personality => Simulated(identity::personality),
        S::uname => Simulated(identity::uname),
        S::sysinfo => Simulated(identity::sysinfo),
        S::getrandom => Simulated(identity::getrandom),
        S::prlimit64 => Simulated(identity::prlimit),
        S::getrlimit => Simulated(|k, a| identity::prlimit(k, a.insert(0, 0).insert(2, 0))),
        S::setrlimit => Simulated(|k, a| identity::prlimit(k, a.insert(0, 0).insert(3, 0))),
        S::capget => Simulated(identity::capget),
        S::capset => Simulated(identity::capset),

        // Descriptors.
        S::close => Simulated(descriptors::close),
        S::close_range => Simulated(descriptors::close_range),
        S::dup => Simulated(descriptors::dup),
        S::dup2 => Simulated(descriptors::dup2),
        S::dup3 => Simulated(descriptors::dup3),
        S::fcntl => Simulated(descriptors::fcntl),
        S::ioctl => Simulated(descriptors::ioctl),
        S::pipe => Simulated(|k, a| descriptors::pipe2(k, a.insert(1, 0))),
        S::pipe2 => Simulated(descriptors::pipe2),
        S::eventfd => Simulated(|k, a| descriptors::eventfd2(k, a.insert(1, 0))),
        S::eventfd2 => Simulated(descriptors::eventfd2),
        S::timerfd_create => Simulated(timerfd::create),
        S::timerfd_settime => Simulated(timerfd::settime),
        S::timerfd_gettime => Simulated(timerfd::gettime),

        // Reading and writing.
        S::read => Simulated(transfer::read),
        S::readv => Simulated(transfer::readv),
        S::pread64 => Simulated(transfer::pread),
        S::preadv => Simulated(transfer::preadv),
        S::write => Simulated(transfer::write),
        S::writev => Simulated(transfer::writev),
        S::pwrite64 => Simulated(transfer::pwrite),
        S::pwritev => Simulated(transfer::pwritev),
        S::recvfrom => Simulated(messages::recvfrom),
        S::recvmsg => Simulated(messages::recvmsg),
        S::recvmmsg => Simulated(messages::recvmmsg),
        S::sendfile => Simulated(transfer::sendfile),
        S::sendto => Simulated(messages::sendto),
        S::sendmsg => Simulated(messages::sendmsg),
        S::sendmmsg => Simulated(messages::sendmmsg),

        // Waiting for descriptors.
        S::epoll_create => Simulated(epoll::epoll_create),
        S::epoll_create1 => Simulated(epoll::epoll_create1),
        S::epoll_ctl => Simulated(epoll::epoll_ctl),
        S::epoll_wait => Simulated(|k, a| epoll::epoll_pwait(k, a.insert(4, 0))),
        S::epoll_pwait => Simulated(epoll::epoll_pwait),
        S::epoll_pwait2 => Simulated(epoll::epoll_pwait2),
        S::poll => Simulated(poll::poll),
        S::ppoll => Simulated(poll::ppoll),
        S::select => Simulated(poll::select),
        S::pselect6 => Simulated(poll::pselect),

        // Sockets.
        S::socket => Simulated(sockets::socket),
        S::socketpair => Simulated(sockets::socketpair),
        S::bind => Simulated(sockets::bind),
        S::listen => Simulated(sockets::listen),
        S::accept => Simulated(|k, a| sockets::accept4(k, a.insert(3, 0))),
        S::accept4 => Simulated(sockets::accept4),
        S::connect => Simulated(sockets::connect),
        S::shutdown => Simulated(sockets::shutdown),
        S::getsockname => Simulated(sockets::getsockname),
        S::getpeername => Simulated(sockets::getpeername),
        S::getsockopt => Simulated(socket_options::getsockopt),
        S::setsockopt => Simulated(socket_options::setsockopt),

        // The contents of files.
        S::lseek => Simulated(files::lseek),
        S::ftruncate => Simulated(files::ftruncate),
        S::truncate => Simulated(files::truncate),
        S::fallocate => Simulated(files::fallocate),
        S::fsync | S::fdatasync => Simulated(files::fsync),
        S::sync => Simulated(files::sync),
        S::syncfs => Simulated(files::syncfs),
        // These are hints, and guarantee nothing about durability.
        S::fadvise64 | S::readahead | S::sync_file_range => Simulated(files::advise),
        S::flock => Simulated(locks::flock),

        // Names.
        S::open => Simulated(|k, a| open::openat(k, a.at())),
        S::creat => Simulated(open::creat),
        S::openat => Simulated(open::openat),
        S::memfd_create => Simulated(open::memfd_create),
        S::mknod => Simulated(|k, a| names::mknodat(k, a.at())),
        S::mknodat => Simulated(names::mknodat),
        S::symlink => Simulated(|k, a| names::symlinkat(k, a.insert(1, libc::AT_FDCWD))),
        S::symlinkat => Simulated(names::symlinkat),
        S::mkdir => Simulated(|k, a| names::mkdirat(k, a.at())),
        S::mkdirat => Simulated(names::mkdirat),
        S::unlink => Simulated(|k, a| names::unlinkat(k, a.at().insert(2, 0))),
        S::rmdir => Simulated(|k, a| names::unlinkat(k, a.at().insert(2, libc::AT_REMOVEDIR))),
        S::unlinkat => Simulated(names::unlinkat),
        S::rename => Simulated(|k, a| names::renameat2(k, names::both_at(a))),
        S::renameat => Simulated(|k, a| names::renameat2(k, a.insert(4, 0))),
        S::renameat2 => Simulated(names::renameat2),
        S::link => Simulated(|k, a| names::linkat(k, names::both_at(a))),
        S::linkat => Simulated(names::linkat),
        S::chdir => Simulated(names::chdir),
        S::fchdir => Simulated(names::fchdir),
        S::getcwd => Simulated(names::getcwd),
        S::getdents64 => Simulated(names::getdents64),

        // Metadata.
        S::stat => Simulated(|k, a| metadata::fstatat(k, a.at().insert(3, 0))),
        S::lstat => Simulated(|k, a| metadata::fstatat(k, a.at().insert(3, AT_SYMLINK_NOFOLLOW))),
        S::fstat => Simulated(metadata::fstat),
        S::newfstatat => Simulated(metadata::fstatat),
        S::statfs => Simulated(metadata::statfs),
        S::fstatfs => Simulated(metadata::fstatfs),
        S::access => Simulated(|k, a| metadata::faccessat(k, a.at().insert(3, 0))),
        S::faccessat => Simulated(|k, a| metadata::faccessat(k, a.insert(3, 0))),
        S::faccessat2 => Simulated(metadata::faccessat),
        S::readlink => Simulated(|k, a| names::readlinkat(k, a.at())),
        S::readlinkat => Simulated(names::readlinkat),
        S::chmod => Simulated(|k, a| metadata::fchmodat(k, a.at())),
        S::fchmodat => Simulated(metadata::fchmodat),
        S::fchmod => Simulated(metadata::fchmod),
        S::chown => Simulated(|k, a| metadata::fchownat(k, a.at().insert(4, 0))),
        S::lchown => Simulated(|k, a| metadata::fchownat(k, a.at().insert(4, AT_SYMLINK_NOFOLLOW))),
        S::fchownat => Simulated(metadata::fchownat),
        S::fchown => Simulated(metadata::fchown),
        S::utimensat => Simulated(metadata::utimensat),
        S::utime => Simulated(metadata::utime),
        S::utimes => Simulated(|k, a| metadata::futimesat(k, a.at())),
        S::futimesat => Simulated(metadata::futimesat),
        S::umask => Simulated(metadata::umask),
        S::inotify_init => Simulated(|k, a| inotify::create(k, a.insert(0, 0))),
        S::inotify_init1 => Simulated(inotify::create),
        S::inotify_add_watch => Simulated(inotify::subscribe),
        S::inotify_rm_watch => Simulated(inotify::unsubscribe),

        // Newer or optional calls, for which libraries fall back to older ones.
        S::clone3 | S::rseq | S::statx | S::membarrier | S::openat2 | S::fchmodat2 | S::preadv2
        | S::pwritev2 | S::copy_file_range | S::futex_waitv | S::mseal | S::pidfd_open
        | S::io_uring_setup | S::io_uring_enter | S::io_uring_register
        | S::io_setup | S::get_mempolicy | S::set_mempolicy | S::mbind
        | S::pkey_alloc | S::map_shadow_stack | S::perf_event_open | S::userfaultfd
        | S::sched_getattr | S::sched_setattr | S::mincore | S::seccomp
        | S::landlock_create_ruleset => Unavailable(Errno::ENOSYS),
        S::getxattr | S::lgetxattr | S::fgetxattr | S::setxattr | S::lsetxattr | S::fsetxattr
        | S::listxattr | S::llistxattr | S::flistxattr | S::removexattr | S::lremovexattr
        | S::fremovexattr => Unavailable(Errno::EOPNOTSUPP),
        // This is the error for descriptors that cannot be spliced.
        S::splice | S::tee | S::vmsplice => Unavailable(Errno::EINVAL),

        // Calls that need privileges.
        S::acct | S::adjtimex | S::bpf | S::chroot | S::clock_adjtime | S::clock_settime
        | S::delete_module | S::finit_module | S::init_module | S::ioperm | S::iopl | S::kexec_load
        | S::mount | S::pivot_root | S::reboot | S::sched_setscheduler | S::setdomainname
        | S::setgroups | S::sethostname | S::setns | S::settimeofday | S::swapoff
        | S::swapon | S::umount2 | S::fanotify_init | S::unshare => Unavailable(Errno::EPERM),

        S::semget | S::msgget | S::mq_open => {
            Unsupported("System V semaphores and message queues")
        }
        S::ptrace | S::process_vm_readv | S::process_vm_writev => Unsupported("debugging"),
        _ => Unsupported("this call"),
    }
}

/// Handles the system call `number` of the current thread.
pub(crate) fn dispatch(kernel: &mut Kernel, number: u64, args: Args) -> Reply {
    descriptors::release_passed_files(kernel);
    if let Some((fd, id)) = kernel.call().descriptor
        && kernel.file_id(fd) != Ok(id)
    {
        return match kernel.call().transferred {
            0 => Err(Errno::EBADF.into()),
            transferred => Ok(transferred as i64),
        };
    }
    let class = Sysno::new(number as usize).map_or(Class::Unsupported("this call"), classify);
    match class {
        Class::Native => kernel.execute(number as i64, args.0),
        Class::Simulated(handler) => handler(kernel, args),
        Class::Constant(value) => Ok(value.into()),
        Class::Unavailable(errno) => Err(errno.into()),
        Class::Unsupported(feature) => Err(unsupported(feature)),
    }
}
