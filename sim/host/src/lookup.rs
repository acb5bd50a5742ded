//! libc's `getaddrinfo`, which std's `to_socket_addrs` calls. In a node it resolves the names of
//! simulated hosts.

#![allow(unsafe_code, reason = "replaces a function of libc")]

use crate::{
    context::{ContextGuard, is_inside_node},
    net::lookup_host,
    real::real,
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
    type Lookup = unsafe extern "C" fn(
        *const c_char,
        *const c_char,
        *const addrinfo,
        *mut *mut addrinfo,
    ) -> c_int;
    let real: Lookup = unsafe { std::mem::transmute(real(c"getaddrinfo")) };
    if !is_inside_node() {
        return unsafe { real(name, service, hints, to) };
    }
    let _as_machine = ContextGuard::machine();
    let address = if name.is_null() {
        None
    } else {
        resolve(unsafe { CStr::from_ptr(name) })
    };
    if address.is_none() && !name.is_null() {
        return libc::EAI_NONAME;
    }
    let mut hints = if hints.is_null() {
        unsafe { std::mem::zeroed() }
    } else {
        unsafe { *hints }
    };
    hints.ai_flags =
        hints.ai_flags & !libc::AI_ADDRCONFIG | libc::AI_NUMERICHOST | libc::AI_NUMERICSERV;
    unsafe {
        real(
            address.as_deref().map_or(name, CStr::as_ptr),
            service,
            &raw const hints,
            to,
        )
    }
}
