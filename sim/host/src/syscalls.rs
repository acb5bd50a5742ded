//! Dispatches a node's system calls. A call that is neither simulated nor known to be harmless
//! aborts the run.

#![allow(unsafe_code, reason = "system calls take raw pointers")]

use crate::{
    clock,
    context::{ContextGuard, on_machine},
    jobs::{self, Wait},
    real::{duration, raw_syscall},
    reject::{self, Resource},
    turn,
};
use libc::{c_char, c_int, c_long};
use rand_chacha::rand_core::Rng;
use squall_env::{Env, LocalInstant};
use squall_machine::{Process, SimEnv};
use std::{
    ffi::CStr,
    sync::atomic::{AtomicU32, Ordering},
    time::Duration,
};

/// The process ID that every node sees, because each is the only process on its host.
pub(crate) const PID: libc::pid_t = 1;
/// The simulated time that a blocking job waits when it yields its thread.
const YIELD: Duration = Duration::from_micros(10);

/// Expands to a slice of `(number, name)` pairs for the given system calls.
macro_rules! calls {
    ($($name:ident)*) => { &[$((libc::$name, stringify!($name))),*] };
}

type Calls = &'static [(c_long, &'static str)];

/// Calls that are passed to the kernel: memory management, signal masks, process information, and
/// output to descriptors that were opened outside of the node.
const HARMLESS: Calls = calls!(
    SYS_mmap SYS_munmap SYS_mremap SYS_mprotect SYS_madvise SYS_brk SYS_mlock SYS_munlock
    SYS_mincore SYS_mbind SYS_get_mempolicy SYS_membarrier SYS_rt_sigaction SYS_rt_sigprocmask
    SYS_prctl SYS_arch_prctl SYS_getuid SYS_geteuid SYS_getgid SYS_getegid SYS_uname SYS_sysinfo
    SYS_getrlimit SYS_prlimit64 SYS_sched_getaffinity SYS_getcpu SYS_clock_getres SYS_write
    SYS_writev SYS_close SYS_fstat SYS_fcntl SYS_ioctl SYS_lseek
);
/// Calls whose first argument is a path.
const PATH_FIRST: Calls = calls!(
    SYS_open SYS_creat SYS_stat SYS_lstat SYS_statfs SYS_access SYS_readlink SYS_mkdir SYS_rmdir
    SYS_unlink SYS_rename SYS_link SYS_truncate SYS_chmod SYS_chown SYS_lchown SYS_chdir SYS_mknod
    SYS_utime SYS_utimes SYS_getxattr SYS_setxattr SYS_listxattr
);
/// Calls whose second argument is a path.
const PATH_SECOND: Calls = calls!(
    SYS_openat SYS_openat2 SYS_newfstatat SYS_statx SYS_faccessat SYS_faccessat2 SYS_readlinkat
    SYS_mkdirat SYS_unlinkat SYS_renameat SYS_renameat2 SYS_linkat SYS_symlink SYS_fchmodat
    SYS_fchownat SYS_mknodat SYS_utimensat
);
/// Calls whose third argument is a path.
const PATH_THIRD: Calls = calls!(SYS_symlinkat);
const REJECTED: [(Calls, Resource); 5] = [
    (
        calls!(
            SYS_read SYS_readv SYS_pread64 SYS_preadv SYS_pwrite64 SYS_pwritev SYS_fsync
            SYS_fdatasync SYS_sync SYS_syncfs SYS_ftruncate SYS_fallocate SYS_flock SYS_msync
            SYS_getdents64 SYS_sendfile SYS_copy_file_range SYS_memfd_create SYS_inotify_init1
            SYS_io_uring_setup SYS_io_setup
        ),
        Resource::File,
    ),
    (
        calls!(
            SYS_connect SYS_bind SYS_listen SYS_accept SYS_accept4 SYS_sendto SYS_sendmsg
            SYS_recvfrom SYS_recvmsg
        ),
        Resource::Tcp,
    ),
    (calls!(SYS_socketpair), Resource::OtherSocket),
    (
        calls!(
            SYS_epoll_create SYS_epoll_create1 SYS_epoll_wait SYS_epoll_pwait SYS_eventfd2
            SYS_timerfd_create SYS_poll SYS_ppoll SYS_select SYS_pselect6 SYS_pipe SYS_pipe2
        ),
        Resource::Poller,
    ),
    (
        calls!(SYS_fork SYS_vfork SYS_execve SYS_execveat SYS_wait4),
        Resource::Process,
    ),
];

fn name(calls: Calls, number: c_long) -> Option<&'static str> {
    calls
        .iter()
        .find(|(known, _)| *known == number)
        .map(|(_, name)| name.trim_start_matches("SYS_"))
}

/// Makes a system call on behalf of a node. Returns its result, or a negated error number.
///
/// # Safety
/// The arguments are valid for that system call.
pub(crate) unsafe fn dispatch(number: c_long, args: [c_long; 6]) -> c_long {
    let [a, b, c, d, ..] = args;
    let fail = |errno: c_int| -c_long::from(errno);
    // SAFETY: the caller guarantees that the arguments are valid.
    let real = || on_machine(|| unsafe { raw_syscall(number, args) });
    if name(HARMLESS, number).is_some() {
        return real();
    }
    for (calls, path) in [(PATH_FIRST, a), (PATH_SECOND, b), (PATH_THIRD, c)] {
        if let Some(name) = name(calls, number) {
            let path = if path == 0 {
                c""
            } else {
                // SAFETY: this argument is a path, and it is not null.
                unsafe { CStr::from_ptr(path as *const c_char) }
            };
            return reject::path(name, path).map_or_else(real, fail);
        }
    }
    match number {
        // SAFETY: the arguments are those of `futex`.
        libc::SYS_futex => unsafe { futex(args) }.unwrap_or_else(real),
        // SAFETY: the function takes the same arguments as the system call.
        libc::SYS_clock_gettime => unsafe { clock::clock_gettime(a as _, b as _).into() },
        // SAFETY: as above.
        libc::SYS_gettimeofday => unsafe { clock::gettimeofday(a as _, b as _).into() },
        // SAFETY: as above.
        libc::SYS_time => unsafe { clock::time(a as _) },
        // SAFETY: as above.
        libc::SYS_nanosleep => unsafe { clock::nanosleep(a as _, b as _).into() },
        // SAFETY: as above.
        libc::SYS_clock_nanosleep => unsafe {
            clock::clock_nanosleep(a as _, b as _, c as _, d as _).into()
        },
        libc::SYS_sched_yield => {
            clock::sleep(if jobs::is_job() {
                YIELD
            } else {
                Duration::ZERO
            });
            clock::read();
            0
        }
        libc::SYS_getrandom => {
            if a != 0 && b > 0 {
                let _as_machine = ContextGuard::machine();
                // SAFETY: the call passes `b` writable bytes at `a`.
                SimEnv::rng().fill_bytes(unsafe {
                    std::slice::from_raw_parts_mut(a as *mut u8, b as usize)
                });
            }
            b
        }
        libc::SYS_getpid | libc::SYS_gettid => PID.into(),
        // The fault handlers need their stack, which `process::exit` would remove.
        libc::SYS_getppid | libc::SYS_sigaltstack => 0,
        // Standard input is empty.
        libc::SYS_read | libc::SYS_readv if a == 0 => 0,
        libc::SYS_getrusage => {
            // SAFETY: the call passes a writable `rusage`.
            unsafe { (b as *mut libc::rusage).write_bytes(0, 1) };
            0
        }
        libc::SYS_getcwd if b >= 2 => {
            // SAFETY: the buffer has at least two bytes.
            unsafe { (a as *mut [u8; 2]).write(*b"/\0") };
            2
        }
        libc::SYS_socket => fail(reject::call("socket", Resource::of_socket(a as _, b as _))),
        libc::SYS_clone | libc::SYS_clone3 => {
            let flags = if number == libc::SYS_clone {
                a
            } else {
                // SAFETY: the structure that `clone3` takes starts with its flags.
                unsafe { *(a as *const c_long) }
            };
            fail(reject::call(
                "clone",
                if flags & c_long::from(libc::CLONE_THREAD) == 0 {
                    Resource::Process
                } else {
                    Resource::Thread
                },
            ))
        }
        libc::SYS_exit
        | libc::SYS_exit_group
        | libc::SYS_kill
        | libc::SYS_tkill
        | libc::SYS_tgkill => {
            let why = "_exit, kill, raise or a failed C assertion would end the whole simulation. \
                To end one node, return from its future or call std::process::exit";
            on_machine(|| Process::abandon(why.into()));
            fail(libc::EPERM)
        }
        _ => fail(
            match REJECTED
                .iter()
                .find_map(|(calls, resource)| Some((name(calls, number)?, *resource)))
            {
                Some((name, resource)) => reject::call(name, resource),
                None => reject::call(&format!("system call {number}"), Resource::Kernel),
            },
        ),
    }
}

/// Returns whether these `futex` arguments describe a wait without a timeout.
pub(crate) fn is_untimed_wait([_, operation, _, timeout, ..]: [c_long; 6]) -> bool {
    matches!(
        operation as c_int & libc::FUTEX_CMD_MASK,
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET
    ) && timeout == 0
}

/// Simulates a wait on a futex. Returns `None` if the real call must be made.
///
/// # Safety
/// The arguments are those of the system call.
unsafe fn futex([address, operation, value, timeout, ..]: [c_long; 6]) -> Option<c_long> {
    let operation = operation as c_int;
    let is_absolute = match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAIT => false,
        libc::FUTEX_WAIT_BITSET => true,
        _ => return None,
    };
    // SAFETY: the futex outlives the wait, and the closure is only called during the wait.
    let has_changed =
        move || unsafe { &*(address as *const AtomicU32) }.load(Ordering::SeqCst) != value as u32;
    if has_changed() {
        return Some((-libc::EAGAIN).into());
    }
    // SAFETY: the timeout of a wait is null or a readable `timespec`.
    let deadline = unsafe { (timeout as *const libc::timespec).as_ref() }.map(|time| {
        match (duration(*time), is_absolute) {
            (time, false) => turn::now() + time,
            (time, true) if operation & libc::FUTEX_CLOCK_REALTIME == 0 => LocalInstant(0) + time,
            (time, true) => {
                turn::now()
                    + time.saturating_sub(
                        clock::simulated_time(libc::CLOCK_REALTIME).unwrap_or_default(),
                    )
            }
        }
    });
    if turn::is_parking() {
        turn::park(deadline);
    } else if !jobs::block(Wait {
        deadline,
        is_woken: Box::new(has_changed),
    }) {
        // Nothing in the node can end the wait, so wait for real. Another run in this process may
        // hold the lock, such as that of standard output. If not, the watchdog reports the
        // deadlock.
        return None;
    } else if deadline.is_none_or(|deadline| turn::now() < deadline) {
        return Some(0);
    }
    Some((-libc::ETIMEDOUT).into())
}
