//! libc's `getaddrinfo`, which std's `to_socket_addrs` calls. In a node it resolves the names of
//! simulated hosts.

#![allow(unsafe_code, reason = "replaces a function of libc")]

use crate::{
    context::{ContextGuard, is_inside_node},
    net::lookup_host,
    real::call_real,
};
use libc::{addrinfo, c_char, c_int};
use std::{
    ffi::{CStr, CString},
    net::IpAddr,
    pin::pin,
    task::{Context, Poll, Waker},
};

/// Returns the address of a simulated host, as text.
fn resolve(name: &CStr) -> Option<CString> {
    let text = name.to_str().ok()?;
    if text.parse::<IpAddr>().is_ok() {
        return Some(name.to_owned());
    }
    let Poll::Ready(found) =
        pin!(lookup_host((text, 0_u16))).poll(&mut Context::from_waker(Waker::noop()))
    else {
        return None;
    };
    CString::new(found.ok()?.next()?.ip().to_string()).ok()
}

// SAFETY: libc's signature. libc builds the result from the numeric address, so its `freeaddrinfo`
// can free it.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn getaddrinfo(
    name: *const c_char,
    service: *const c_char,
    hints: *const addrinfo,
    to: *mut *mut addrinfo,
) -> c_int {
    if !is_inside_node() {
        // SAFETY: the caller meets the requirements of libc's function.
        return unsafe { call_real!(getaddrinfo(name, service, hints, to)) };
    }
    let _as_machine = ContextGuard::machine();
    let address = if name.is_null() {
        None
    } else {
        // SAFETY: `name` is not null, so it is a C string.
        resolve(unsafe { CStr::from_ptr(name) })
    };
    if address.is_none() && !name.is_null() {
        return libc::EAI_NONAME;
    }
    // SAFETY: `hints` is null or readable, and zeros are a valid `addrinfo`.
    let mut hints = unsafe { hints.as_ref().copied().unwrap_or(std::mem::zeroed()) };
    hints.ai_flags =
        hints.ai_flags & !libc::AI_ADDRCONFIG | libc::AI_NUMERICHOST | libc::AI_NUMERICSERV;
    let name = address.as_deref().map_or(name, CStr::as_ptr);
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe { call_real!(getaddrinfo(name, service, &raw const hints, to)) }
}
