//! The integer arguments whose values have names. They display as in strace.

use std::fmt;

type Names = &'static [(i32, &'static str)];

/// An `int` that holds one of several values, any number of flags, or both.
pub(crate) trait Symbolic: Copy + fmt::Display {
    fn new(value: i32) -> Self;

    /// Returns whether any of `flags` is set.
    fn has(self, flags: i32) -> bool;
}

/// Writes the value in the bits `mask` of `all`, followed by the flags in its other bits.
fn show(f: &mut fmt::Formatter, all: i32, mask: i32, values: Names, flags: Names) -> fmt::Result {
    let (mut rest, mut separator) = (all & !mask, "|");
    match values.iter().find(|(value, _)| *value == all & mask) {
        Some((_, name)) => f.write_str(name)?,
        None if mask == 0 && all != 0 => separator = "",
        None => write!(f, "{}", all & mask)?,
    }
    for (flag, name) in flags {
        if rest & flag == *flag {
            write!(f, "{separator}{name}")?;
            (rest, separator) = (rest & !flag, "|");
        }
    }
    match rest {
        0 => Ok(()),
        _ => write!(f, "{separator}{rest:#x}"),
    }
}

/// Defines each type from the mask of its value, the names of values and the names of flags.
macro_rules! symbolic {
    ($($name:ident: $mask:literal [$($value:ident)*] [$($flag:ident)*];)*) => {$(
        #[derive(Clone, Copy)]
        pub(crate) struct $name(pub(crate) i32);

        impl Symbolic for $name {
            fn new(value: i32) -> $name {
                $name(value)
            }

            fn has(self, flags: i32) -> bool {
                self.0 & flags != 0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
                let values = &[$((libc::$value, stringify!($value))),*];
                show(f, self.0, $mask, values, &[$((libc::$flag as i32, stringify!($flag))),*])
            }
        }
    )*};
}

symbolic! {
    Flags: 0 [] [];
    Dir: -1 [AT_FDCWD] [];
    AtFlags: 0 [] [AT_SYMLINK_NOFOLLOW AT_REMOVEDIR AT_SYMLINK_FOLLOW AT_EMPTY_PATH];
    FdFlags: 0 [] [O_NONBLOCK O_CLOEXEC];
    OpenFlags: 0x3 [O_RDONLY O_WRONLY O_RDWR] [O_CREAT O_EXCL O_NOCTTY O_TRUNC O_APPEND O_NONBLOCK
        O_SYNC O_DSYNC O_DIRECT O_NOFOLLOW O_NOATIME O_CLOEXEC O_PATH O_TMPFILE O_DIRECTORY];
    Whence: -1 [SEEK_SET SEEK_CUR SEEK_END SEEK_DATA SEEK_HOLE] [];
    Command: -1 [F_DUPFD F_DUPFD_CLOEXEC F_GETFD F_SETFD F_GETFL F_SETFL F_GETLK F_SETLK F_SETLKW
        F_OFD_GETLK F_OFD_SETLK F_OFD_SETLKW F_GETOWN F_SETOWN F_ADD_SEALS F_GET_SEALS] [];
    Protection: 0 [] [PROT_READ PROT_WRITE PROT_EXEC];
    MapFlags: 0xf [MAP_SHARED MAP_PRIVATE] [MAP_FIXED MAP_ANONYMOUS MAP_DENYWRITE MAP_POPULATE];
    Domain: -1 [AF_UNIX AF_INET AF_INET6 AF_NETLINK AF_PACKET] [];
    SocketKind: 0xf [SOCK_STREAM SOCK_DGRAM SOCK_RAW SOCK_SEQPACKET] [SOCK_CLOEXEC SOCK_NONBLOCK];
    MsgFlags: 0 [] [MSG_PEEK MSG_TRUNC MSG_DONTWAIT MSG_WAITALL MSG_NOSIGNAL MSG_MORE];
    PollEvents: 0 [] [POLLIN POLLPRI POLLOUT POLLERR POLLHUP POLLNVAL POLLRDNORM POLLWRNORM
        POLLRDHUP];
    EpollOp: -1 [EPOLL_CTL_ADD EPOLL_CTL_MOD EPOLL_CTL_DEL] [];
    FutexOp: 0x7f [FUTEX_WAIT FUTEX_WAKE FUTEX_WAIT_BITSET FUTEX_WAKE_BITSET FUTEX_REQUEUE
        FUTEX_CMP_REQUEUE] [FUTEX_PRIVATE_FLAG FUTEX_CLOCK_REALTIME];
    ClockId: -1 [CLOCK_REALTIME CLOCK_MONOTONIC CLOCK_BOOTTIME CLOCK_PROCESS_CPUTIME_ID] [];
    Signum: -1 [SIGHUP SIGINT SIGQUIT SIGILL SIGTRAP SIGABRT SIGBUS SIGFPE SIGKILL SIGUSR1 SIGSEGV
        SIGUSR2 SIGPIPE SIGALRM SIGTERM SIGCHLD SIGCONT SIGSTOP SIGTSTP SIGURG SIGPROF SIGIO] [];
}

/// The type and the permissions of a file.
#[derive(Clone, Copy)]
pub(crate) struct Mode(pub(crate) u32);
