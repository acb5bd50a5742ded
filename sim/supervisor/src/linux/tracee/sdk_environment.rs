//! The environment variables through which the Antithesis SDKs and scripts find their output file.

use super::code::FileCache;
use memchr::memmem;
use std::{collections::BTreeMap, ffi::CString, fs::File};

pub(crate) const FILE_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
pub(crate) const DIR_VARIABLE: &str = "ANTITHESIS_OUTPUT_DIR";

const DEFAULTS: [(&str, &str); 2] = [
    (DIR_VARIABLE, "/var/log"),
    (FILE_VARIABLE, "/var/log/sdk.jsonl"),
];

/// Adds the variables that `env` lacks. An empty [`DIR_VARIABLE`] is removed and prevents this, for
/// programs that behave differently if they are set.
pub(crate) fn add_defaults(env: &mut BTreeMap<&str, &str>) {
    if env.get(DIR_VARIABLE) == Some(&"") {
        env.remove(DIR_VARIABLE);
        return;
    }
    for (name, default) in DEFAULTS {
        env.entry(name).or_insert(default);
    }
}

fn value_in<'e>(entry: &'e CString, name: &str) -> Option<&'e str> {
    entry.to_str().ok()?.strip_prefix(name)?.strip_prefix('=')
}

/// Returns the path in the variable `name`, unless it is empty or may be a device such as
/// `/dev/null`, which has other writers.
pub(crate) fn path<'e>(env: &'e [CString], name: &str) -> Option<&'e str> {
    let value = env.iter().find_map(|it| value_in(it, name))?;
    let is_device =
        value.starts_with("/proc/") || value.starts_with("/dev/") && !value.starts_with("/dev/shm");
    (!value.is_empty() && !is_device).then_some(value)
}

/// Restores the defaults if `executable` contains an SDK, whose failed assertions would otherwise be
/// silent after its parent has cleared the environment.
pub(super) fn restore(executable: &File, env: &mut Vec<CString>) {
    static CACHE: FileCache<bool> = FileCache::new();
    let has_sdk = |bytes: &[u8]| {
        DEFAULTS
            .iter()
            .any(|(name, _)| memmem::find(bytes, name.as_bytes()).is_some())
    };
    for (name, default) in DEFAULTS {
        if path(env, name).is_none() && CACHE.get(executable, has_sdk).unwrap_or(true) {
            env.retain(|it| value_in(it, name).is_none());
            env.extend(CString::new(format!("{name}={default}")));
        }
    }
}
