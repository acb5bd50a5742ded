//! Converts the simulated machine's errors to error numbers.

use nix::errno::Errno;
use std::io::{self, ErrorKind};

/// Returns the error number that Linux reports for `error`.
pub(crate) fn errno_of(error: impl Into<io::Error>) -> Errno {
    let error = error.into();
    if let Some(number) = error.raw_os_error() {
        return Errno::from_raw(number);
    }
    match error.kind() {
        ErrorKind::AddrInUse => Errno::EADDRINUSE,
        ErrorKind::AddrNotAvailable => Errno::EADDRNOTAVAIL,
        ErrorKind::AlreadyExists => Errno::EEXIST,
        ErrorKind::BrokenPipe => Errno::EPIPE,
        ErrorKind::ConnectionAborted => Errno::ECONNABORTED,
        ErrorKind::ConnectionRefused => Errno::ECONNREFUSED,
        ErrorKind::ConnectionReset => Errno::ECONNRESET,
        ErrorKind::DirectoryNotEmpty => Errno::ENOTEMPTY,
        ErrorKind::HostUnreachable => Errno::EHOSTUNREACH,
        ErrorKind::InvalidInput => Errno::EINVAL,
        ErrorKind::IsADirectory => Errno::EISDIR,
        ErrorKind::NetworkUnreachable => Errno::ENETUNREACH,
        ErrorKind::NotADirectory => Errno::ENOTDIR,
        ErrorKind::NotConnected => Errno::ENOTCONN,
        ErrorKind::NotFound => Errno::ENOENT,
        ErrorKind::PermissionDenied => Errno::EPERM,
        ErrorKind::ResourceBusy => Errno::EBUSY,
        ErrorKind::TimedOut => Errno::ETIMEDOUT,
        _ => Errno::EIO,
    }
}
