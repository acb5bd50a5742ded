//! The errors for calls that cannot be simulated. Each message names the call and says what to use
//! instead.

use crate::context::unsupported;
use libc::c_int;
use std::ffi::CStr;

/// Paths whose contents describe the real machine. To a node they appear not to exist, so libraries
/// use their defaults, such as the UTC time zone.
const ABSENT: [&str; 12] = [
    "/proc",
    "/sys",
    "/etc",
    "/dev/urandom",
    "/dev/random",
    "/usr/share/zoneinfo",
    "/usr/share/lib/zoneinfo",
    "/usr/lib/zoneinfo",
    "/share/zoneinfo",
    "/usr/share/locale",
    "/usr/lib/locale",
    "/usr/lib/ssl",
];

/// The kind of real resource that a rejected call would have used.
#[derive(Clone, Copy)]
pub(crate) enum Resource {
    File,
    Tcp,
    OtherSocket,
    Poller,
    Thread,
    Process,
    Kernel,
}

impl Resource {
    pub(crate) fn of_socket(domain: c_int, kind: c_int) -> Resource {
        let is_stream = kind & !(libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK) == libc::SOCK_STREAM;
        if is_stream && matches!(domain, libc::AF_INET | libc::AF_INET6) {
            Resource::Tcp
        } else {
            Resource::OtherSocket
        }
    }

    fn explanation(self) -> &'static str {
        match self {
            Resource::File => {
                "would use the real disk. In your own code, use squall_host::fs or \
                 squall_host::tokio_fs. A library that opens files itself (SQLite, RocksDB, \
                 tempfile) cannot run in a node: give it a storage backend built on \
                 squall_host::fs if it accepts one, as redb does, or replace it under cfg(madsim)"
            }
            Resource::Tcp => {
                "would open a real socket. Use squall_host::net or squall_host::rpc, and pass \
                 their streams to libraries that would connect by themselves"
            }
            Resource::OtherSocket => {
                "would open a UDP, Unix or raw socket, and only TCP is simulated. Under \
                 cfg(madsim), send these messages over squall_host::net::TcpStream, or disable the \
                 feature"
            }
            Resource::Poller => {
                "would wait for real I/O, as a second runtime or event loop does. Use the node's \
                 runtime (tokio::runtime::Handle::current) and squall_host::net"
            }
            Resource::Thread => {
                "would start a thread that the simulator cannot schedule. Use tokio::spawn, or \
                 squall_host::task::spawn_blocking for code that blocks. tokio::fs and tokio's \
                 spawn_blocking start threads too: use squall_host::tokio_fs and \
                 squall_host::task. Replace thread pools such as rayon with sequential code under \
                 cfg(madsim)"
            }
            Resource::Process => {
                "would start another process. Under cfg(madsim), do that work in a task or leave \
                 it out"
            }
            Resource::Kernel => {
                "is not simulated. Leave out the code that makes this call under cfg(madsim)"
            }
        }
    }
}

/// Aborts the run because the node made `call`, which would use a real `resource`. Returns the
/// error number that the call must fail with.
pub(crate) fn call(call: &str, resource: Resource) -> c_int {
    unsupported(&format!("{call} {}", resource.explanation()));
    libc::EPERM
}

/// Returns the error number that a node's call on `path` must fail with, or `None` if the call is
/// allowed.
///
/// This function does not allocate unless it aborts the run, because `malloc` itself reads files in
/// `/proc` and `/sys`.
pub(crate) fn path(name: &str, path: &CStr) -> Option<c_int> {
    let bytes = path.to_bytes();
    // An empty path refers to a descriptor.
    if bytes.is_empty() || bytes == b"/dev/null" {
        return None;
    }
    let is_below = |dir: &&str| {
        bytes
            .strip_prefix(dir.as_bytes())
            .is_some_and(|rest| matches!(rest.first(), None | Some(b'/')))
    };
    Some(if ABSENT.iter().any(is_below) {
        libc::ENOENT
    } else {
        call(&format!("{name}({path:?})"), Resource::File)
    })
}
