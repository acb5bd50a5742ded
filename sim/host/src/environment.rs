//! Hides the process's environment variables from nodes, so that a run does not depend on the shell
//! that started it.
//!
//! Replacing `getenv` is not enough, because `std::env::vars` reads libc's `environ` pointer
//! directly. So when the first node starts, `environ` is pointed at an empty list. Code outside of
//! nodes then reads a saved copy of the variables.

#![allow(unsafe_code, reason = "accesses a variable of libc")]

use libc::c_char;
use std::{
    ffi::{CStr, CString, OsStr},
    os::unix::{ffi::OsStrExt, fs::PermissionsExt},
    path::Path,
    ptr::null_mut,
    sync::{
        Once, OnceLock,
        atomic::{AtomicBool, AtomicPtr, Ordering},
    },
};

unsafe extern "C" {
    /// A null-terminated list of `NAME=value` strings.
    static environ: AtomicPtr<*mut c_char>;
}

static EMPTY: AtomicPtr<c_char> = AtomicPtr::new(null_mut());
static IS_REQUESTED: AtomicBool = AtomicBool::new(false);
/// A copy of the original `environ` list, in the same layout. It is never modified, and libc never
/// frees the strings.
static HIDDEN: OnceLock<Vec<AtomicPtr<c_char>>> = OnceLock::new();

/// Makes `std::env::vars` return nothing once the first node has started.
///
/// Outside of nodes, `std::env::var` and child processes still see the variables. However, a child
/// process that is given variables with `Command::env` sees only those variables.
pub fn hide_environment() {
    IS_REQUESTED.store(true, Ordering::Relaxed);
}

pub(crate) fn hide_if_requested() {
    static ONCE: Once = Once::new();
    if !IS_REQUESTED.load(Ordering::Relaxed) {
        return;
    }
    // SAFETY: the list is valid unless another thread calls `set_var`, whose contract forbids that.
    // The copy is published before the one atomic store, and the old list stays intact, so a
    // concurrent reader always finds a complete list.
    ONCE.call_once(|| unsafe {
        let list = environ.load(Ordering::Acquire);
        let variables = (0..).map_while(|i| {
            (!list.is_null())
                .then(|| *list.add(i))
                .filter(|variable| !variable.is_null())
        });
        HIDDEN.get_or_init(|| variables.chain([null_mut()]).map(AtomicPtr::new).collect());
        environ.store(EMPTY.as_ptr(), Ordering::Release);
    });
}

/// Returns the value of an environment variable that was hidden from the nodes.
pub(crate) fn variable(name: &CStr) -> Option<&'static CStr> {
    let variables = HIDDEN
        .get()?
        .iter()
        .map(|variable| variable.load(Ordering::Relaxed))
        .take_while(|variable| !variable.is_null());
    variables
        // SAFETY: the entries are C strings that are never freed.
        .map(|variable| unsafe { CStr::from_ptr(variable) })
        .find_map(|variable| {
            CStr::from_bytes_with_nul(
                variable
                    .to_bytes_with_nul()
                    .strip_prefix(name.to_bytes())?
                    .strip_prefix(b"=")?,
            )
            .ok()
        })
}

/// Returns the environment for a child process. This is `given`, unless `given` is null or is the
/// empty list that replaced `environ`; in those cases, it is the process's original environment.
pub(crate) fn for_child(given: *const *mut c_char) -> *const *mut c_char {
    match HIDDEN.get() {
        Some(hidden) if given.is_null() || given == EMPTY.as_ptr().cast_const() => {
            hidden.as_ptr().cast()
        }
        _ => given,
    }
}

/// Searches the original `PATH` for a program. libc cannot do this once the environment is hidden.
pub(crate) fn find_program(name: &CStr) -> Option<CString> {
    let name = Some(name.to_bytes()).filter(|name| !name.contains(&b'/'))?;
    let is_program = |path: &Path| {
        path.metadata()
            .is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    };
    let dirs = std::env::split_paths(OsStr::from_bytes(variable(c"PATH")?.to_bytes()));
    let found = dirs
        .map(|dir| Path::new(".").join(dir).join(OsStr::from_bytes(name)))
        .find(|path| is_program(path))?;
    CString::new(found.as_os_str().as_bytes()).ok()
}
