//! The Python modules through which a test's interpreters report their places.
//!
//! An interpreter's machine code shows nothing of the program that it runs, so places come from the
//! bytecode. Each process whose executable is named `python...` loads `sitecustomize` from
//! `/opt/squall/python`, which traces nothing until Python code starts a thread or forks.
//!
//! A place is a point at which CPython can switch threads: the start of a function, after a call,
//! the end of a loop's body, and around the entry of a `with`. In 3.8 and 3.9, and without the GIL,
//! each line and each store is one too. Places that use variables or attributes of the same name
//! count as touching the same data. The standard library and installed packages get fewer holds
//! than the project.

use crate::program::PYTHON_HOOK_DIR;
use std::ffi::CString;

macro_rules! modules {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("python_hook/", $name)))),*]
    };
}

/// The names and the contents of the files in [`PYTHON_HOOK_DIR`].
pub(super) const FILES: [(&str, &str); 6] = modules!(
    "sitecustomize.py",
    "squall_arrivals.py",
    "squall_bytecode.py",
    "squall_functions.py",
    "squall_monitoring.py",
    "squall_tracing.py"
);

const VARIABLE: &[u8] = b"PYTHONPATH=";

/// Returns whether the executable at `path` may be a Python that can run the hook.
pub(super) fn is_python(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    name.starts_with("python") && !name.starts_with("python2")
}

/// Puts the hook first in `PYTHONPATH`, from which it removes itself.
pub(super) fn add_to_path(env: &mut Vec<CString>) {
    let mut entry = [VARIABLE, PYTHON_HOOK_DIR.as_bytes()].concat();
    if env.iter().any(|it| it.as_bytes().starts_with(&entry)) {
        return;
    }
    if let Some(index) = env
        .iter()
        .position(|it| it.as_bytes().starts_with(VARIABLE))
    {
        let given = env.remove(index);
        let others = &given.as_bytes()[VARIABLE.len()..];
        // An empty item would stand for the working directory.
        entry.extend((!others.is_empty()).then_some(b':'));
        entry.extend(others);
    }
    env.extend(CString::new(entry));
}
