//! Keeps the meaning of a name, such as an image's tag, fixed for a command and all its workers.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
};

/// The environment variable in which a worker receives its parent's results.
const VARIABLE: &str = "SQUALL_WORKER_PINS";

type Pins = BTreeMap<String, Result<PathBuf, String>>;

fn pins() -> MutexGuard<'static, Pins> {
    static PINS: LazyLock<Mutex<Pins>> = LazyLock::new(|| {
        let inherited = std::env::var(VARIABLE).unwrap_or_default();
        Mutex::new(serde_json::from_str(&inherited).unwrap_or_default())
    });
    PINS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the first result that `find` has given for `name` in this command.
pub fn pinned(
    name: &str,
    find: impl FnOnce() -> Result<PathBuf, String>,
) -> Result<PathBuf, String> {
    pins().entry(name.into()).or_insert_with(find).clone()
}

/// Returns the environment variable that passes the results so far to a worker, if there are any.
pub fn pins_for_worker() -> Option<(&'static str, String)> {
    let all = Some(pins()).filter(|it| !it.is_empty())?;
    Some((VARIABLE, serde_json::to_string(&*all).ok()?))
}
