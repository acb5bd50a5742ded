//! Replaces the libc functions that would reach real files, sockets, threads or processes. When a
//! node calls one, the call fails and the run is aborted.
//!
//! The system call trap in `sandbox.rs` catches the same calls and many more. These replacements
//! also work on kernels that do not support that trap.

#![allow(unsafe_code, reason = "replaces functions of libc")]

use crate::{
    context::is_inside_node,
    environment, jobs,
    real::call_real,
    reject::{self, Resource},
};
use libc::{c_char, c_int, c_uint, c_void, mode_t, pid_t};
use std::ffi::CStr;

fn fail(errno: c_int) -> c_int {
    // SAFETY: the pointer refers to this thread's `errno`.
    unsafe { *libc::__errno_location() = errno };
    -1
}

/// Sets `errno` and returns `Some(-1)` if the calling code may not use `path`.
///
/// # Safety
/// `path` must be null or a C string.
unsafe fn reject_path(call: &str, path: *const c_char) -> Option<c_int> {
    if is_inside_node() && !path.is_null() {
        // SAFETY: `path` is not null, so it is a C string.
        reject::path(call, unsafe { CStr::from_ptr(path) }).map(fail)
    } else {
        None
    }
}

/// Defines replacements for libc's `open` functions, which check whether a node may use the path.
/// For a function such as `openat`, the name of its directory parameter is given in parentheses.
macro_rules! guard_open_calls {
    ($($name:ident ($($at:ident)?)),*) => {$(
        // SAFETY: this has libc's signature.
        #[unsafe(no_mangle)]
        #[inline(never)]
        unsafe extern "C" fn $name(
            $($at: c_int,)?
            path: *const c_char,
            flags: c_int,
            mut rest: ...
        ) -> c_int {
            // SAFETY: the caller passes null or a C string.
            if let Some(failed) = unsafe { reject_path(stringify!($name), path) } {
                return failed;
            }
            let creates = flags & libc::O_CREAT != 0 || flags & libc::O_TMPFILE == libc::O_TMPFILE;
            // SAFETY: the caller passes a mode with these flags.
            let mode: mode_t = if creates { unsafe { rest.next_arg() } } else { 0 };
            let own: unsafe extern "C" fn($($at: c_int,)? *const c_char, c_int, ...) -> c_int = $name;
            let name = concat!(stringify!($name), "\0").as_bytes();
            let name = CStr::from_bytes_with_nul(name).expect("an identifier has no NUL");
            // SAFETY: the caller meets the requirements of libc's function.
            unsafe { crate::real::real(name, own)($($at,)? path, flags, mode) }
        }
    )*};
}

guard_open_calls!(open(), open64(), openat(dir), openat64(dir));

/// Defines replacements for libc functions that take a path. In each signature, `@path` stands for
/// the path parameter. The value after `or` is returned if a node may not use the path.
macro_rules! guard_path_calls {
    ($(
        $name:ident($($before:ident: $of:ty,)* @path $(, $argument:ident: $type:ty)*)
            -> $result:ty, or $rejected:expr;
    )*) => {$(
        // SAFETY: libc's signature.
        #[unsafe(no_mangle)]
        #[inline(never)]
        unsafe extern "C" fn $name(
            $($before: $of,)*
            path: *const c_char
            $(, $argument: $type)*
        ) -> $result {
            // SAFETY: the caller passes null or a C string.
            if unsafe { reject_path(stringify!($name), path) }.is_some() {
                return $rejected;
            }
            // SAFETY: the caller meets the requirements of libc's function.
            unsafe { call_real!($name($($before,)* path $(, $argument)*)) }
        }
    )*};
}

guard_path_calls! {
    mkdir(@path, mode: mode_t) -> c_int, or -1;
    rmdir(@path) -> c_int, or -1;
    unlink(@path) -> c_int, or -1;
    rename(@path, to: *const c_char) -> c_int, or -1;
    symlink(target: *const c_char, @path) -> c_int, or -1;
    link(@path, to: *const c_char) -> c_int, or -1;
    linkat(dir: c_int, @path, to_dir: c_int, to: *const c_char, flags: c_int) -> c_int, or -1;
    readlink(@path, to: *mut c_char, size: usize) -> isize, or -1;
    fopen(@path, mode: *const c_char) -> *mut libc::FILE, or std::ptr::null_mut();
    fopen64(@path, mode: *const c_char) -> *mut libc::FILE, or std::ptr::null_mut();
    opendir(@path) -> *mut libc::DIR, or std::ptr::null_mut();
    access(@path, mode: c_int) -> c_int, or -1;
    faccessat(dir: c_int, @path, mode: c_int, flags: c_int) -> c_int, or -1;
    stat64(@path, to: *mut libc::stat64) -> c_int, or -1;
    lstat64(@path, to: *mut libc::stat64) -> c_int, or -1;
    statx(dir: c_int, @path, flags: c_int, mask: c_uint, to: *mut libc::statx) -> c_int, or -1;
}

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn socket(domain: c_int, kind: c_int, protocol: c_int) -> c_int {
    if is_inside_node() {
        return fail(reject::call("socket", Resource::of_socket(domain, kind)));
    }
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe { call_real!(socket(domain, kind, protocol)) }
}

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn fork() -> pid_t {
    if is_inside_node() {
        return fail(reject::call("fork", Resource::Process));
    }
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe { call_real!(fork()) }
}

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn posix_spawnp(
    pid: *mut pid_t,
    file: *const c_char,
    actions: *const c_void,
    attributes: *const c_void,
    arguments: *const *mut c_char,
    variables: *const *mut c_char,
) -> c_int {
    if is_inside_node() {
        return reject::call("posix_spawnp", Resource::Process);
    }
    // SAFETY: the caller passes a C string.
    let found = environment::find_program(unsafe { CStr::from_ptr(file) });
    let file = found.as_deref().map_or(file, CStr::as_ptr);
    let variables = environment::for_child(variables);
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe {
        call_real!(posix_spawnp(
            pid, file, actions, attributes, arguments, variables
        ))
    }
}

// SAFETY: libc's signature. std calls this before it creates a thread, so failing here prevents
// that.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn pthread_attr_init(attributes: *mut libc::pthread_attr_t) -> c_int {
    if is_inside_node() {
        return reject::call("pthread_create", Resource::Thread);
    }
    if squall_machine::virtual_time().is_some() && !jobs::is_starting_worker() {
        // This function overrides madsim's, which also prevents new threads in a simulation.
        return libc::EAGAIN;
    }
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe { call_real!(pthread_attr_init(attributes)) }
}
