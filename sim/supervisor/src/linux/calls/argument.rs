//! Decodes each type of argument, and describes it for the call log.
//!
//! A description uses only the memory that the handler has accessed. It therefore costs no system
//! call, and never shows a buffer's stale contents. Any other pointer is shown as its address.

use crate::linux::{
    abi::{Mode, PollEvents, Ptr, Symbolic, Text},
    objects::Address,
    sys::{plain::Plain, trace::SignalInfo},
    tracee::Excerpts,
};
use linux_raw_sys::general as raw;
use std::fmt::{self, Write};

/// The most bytes of data, the most bytes of a path, and the most strings of a list that are shown.
const DATA_MAX: usize = 32;
const PATH_MAX: usize = 400;
const LIST_MAX: usize = 16;

pub(super) type Show = fn(u64, &Excerpts, &mut String) -> fmt::Result;

/// The type of a handler's parameter.
pub(super) trait Argument: 'static {
    fn decode(register: u64) -> Self;

    fn show(register: u64, memory: &Excerpts, out: &mut String) -> fmt::Result;
}

macro_rules! numbers {
    ($($type:ty: $wrap:path, $inner:ty, $format:literal;)*) => {$(
        impl Argument for $type {
            fn decode(register: u64) -> $type {
                $wrap(register as $inner)
            }

            fn show(register: u64, _: &Excerpts, out: &mut String) -> fmt::Result {
                write!(out, $format, register as $inner)
            }
        }
    )*};
}

numbers! {
    i32: i32::from, i32, "{}";
    u32: u32::from, u32, "{}";
    i64: i64::from, i64, "{}";
    u64: u64::from, u64, "{}";
    Mode: Mode, u32, "0{:02o}";
}

impl<T: Symbolic + 'static> Argument for T {
    fn decode(register: u64) -> T {
        T::new(register as i32)
    }

    fn show(register: u64, _: &Excerpts, out: &mut String) -> fmt::Result {
        write!(out, "{}", T::decode(register))
    }
}

/// A type that an argument can point to.
pub(super) trait Pointee: 'static {
    /// Describes the value at `address`, which `memory` includes.
    fn show_at(address: u64, _memory: &Excerpts, out: &mut String) -> fmt::Result {
        write!(out, "{address:#x}")
    }
}

impl<T: Pointee> Argument for Ptr<T> {
    fn decode(register: u64) -> Ptr<T> {
        Ptr::new(register)
    }

    fn show(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        match address {
            0 => write!(out, "NULL"),
            _ if memory.contains_key(&address) => T::show_at(address, memory, out),
            _ => write!(out, "{address:#x}"),
        }
    }
}

macro_rules! opaque {
    ($($type:ty),*) => { $(impl Pointee for $type {})* };
}

opaque! {
    (), [u64; 4], libc::itimerspec, libc::itimerval, libc::mmsghdr, libc::rusage, libc::shmid_ds,
    libc::sigevent, libc::statfs64, libc::sysinfo, libc::tms, libc::utimbuf,
    raw::kernel_sigaction, raw::robust_list_head, SignalInfo
}

/// Describes each type with a format string. Only the first element of an array is shown.
macro_rules! formats {
    ($($type:ty: |$value:ident| $format:literal $(, $field:expr)*;)*) => {$(
        impl Pointee for $type {
            fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
                if memory[&address].is_empty() {
                    return write!(out, "[]");
                }
                let $value = <$type>::from_prefix(&memory[&address]);
                write!(out, $format $(, { $field })*)
            }
        }
    )*};
}

formats! {
    i32: |number| "[{}]", number;
    u32: |number| "[{}]", number;
    u64: |word| "[{:#x}]", word;
    [i32; 2]: |fds| "{:?}", fds;
    libc::epoll_event: |event| "{{events={:#x}, data={:#x}}}", event.events, event.u64;
    libc::pollfd: |entry| "{{fd={}, events={}}}", entry.fd, PollEvents(entry.events.into());
    libc::rlimit: |limit| "{{rlim_cur={}, rlim_max={}}}", limit.rlim_cur, limit.rlim_max;
    libc::stat: |status| "{{st_mode=0{:o}, st_size={}}}", status.st_mode, status.st_size;
    libc::timespec: |time| "{{tv_sec={}, tv_nsec={}}}", time.tv_sec, time.tv_nsec;
    libc::timeval: |time| "{{tv_sec={}, tv_usec={}}}", time.tv_sec, time.tv_usec;
}

fn quote(bytes: &[u8], limit: usize, out: &mut String) -> fmt::Result {
    if bytes.len() > limit {
        write!(out, "\"{}\"...", bytes[..limit].escape_ascii())
    } else {
        write!(out, "\"{}\"", bytes.escape_ascii())
    }
}

impl Pointee for u8 {
    fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        quote(&memory[&address], DATA_MAX, out)
    }
}

impl Pointee for libc::c_char {
    fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        quote(&memory[&address], PATH_MAX, out)
    }
}

impl Pointee for Text {
    fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        out.push('[');
        for index in 0..=LIST_MAX {
            let element = memory.get(&Ptr::<Text>::new(address).element(index).0);
            let Some(text @ 1..) = element.map(|bytes| u64::from_prefix(bytes)) else {
                break;
            };
            out.push_str(if index == 0 { "" } else { ", " });
            match index {
                LIST_MAX => out.push_str("..."),
                _ => Ptr::<u8>::show(text, memory, out)?,
            }
        }
        write!(out, "]")
    }
}

impl Pointee for libc::sockaddr {
    fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        match Address::decode(&memory[&address]) {
            Ok(Address::Ip(ip)) => write!(out, "{ip}"),
            Ok(Address::Unix(name)) => quote(&name.bytes, PATH_MAX, out),
            Ok(Address::Netlink(id)) => write!(out, "netlink:{id}"),
            Ok(Address::Unspecified) => write!(out, "AF_UNSPEC"),
            Err(_) => u8::show_at(address, memory, out),
        }
    }
}

impl Pointee for libc::iovec {
    fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        // The data of all buffers is recorded at the address of the first.
        let first = libc::iovec::from_prefix(&memory[&address]);
        Ptr::<u8>::show(first.iov_base as u64, memory, out)
    }
}

impl Pointee for libc::msghdr {
    fn show_at(address: u64, memory: &Excerpts, out: &mut String) -> fmt::Result {
        let header = libc::msghdr::from_prefix(&memory[&address]);
        out.push_str("{msg_name=");
        Ptr::<libc::sockaddr>::show(header.msg_name as u64, memory, out)?;
        out.push_str(", msg_iov=");
        Ptr::<libc::iovec>::show(header.msg_iov as u64, memory, out)?;
        write!(out, "}}")
    }
}
