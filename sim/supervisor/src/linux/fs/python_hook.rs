//! The Python modules through which a test's interpreters report their places.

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
