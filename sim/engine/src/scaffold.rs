//! Writes a starter scenario.

use crate::{Error, Systems};
use squall_input::atomic;
use std::path::Path;

/// The starter scenario. Words in capitals are placeholders.
const TEMPLATE: &str = include_str!("scaffold.yaml");

/// Returns true if `name` is non-empty and has only ASCII letters, digits, `-` and `_`.
pub(crate) fn is_valid_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    !name.is_empty() && name.bytes().all(is_allowed)
}

/// Creates a `.yaml` file with a starter scenario for the first registered system.
///
/// The file's stem becomes the scenario's name. Fails if the file exists.
pub fn create_scenario(path: &Path, systems: &Systems) -> Result<(), Error> {
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    if !is_valid_name(&name) || path.extension().is_none_or(|extension| extension != "yaml") {
        return Err(Error::Usage(format!(
            "{}: expected a file name such as my-first.yaml. Use only letters, digits and dashes \
             before `.yaml`",
            path.display()
        )));
    }
    let pack = systems.all().first();
    let Some((pack, workload)) = pack.and_then(|pack| Some((pack, pack.workloads().first()?)))
    else {
        let message = "cannot write a scenario: the default system has no workloads";
        return Err(Error::Usage(message.to_string()));
    };
    let (victim, target) = if pack.gives().leaders {
        ("the leader", "leader")
    } else {
        ("a node", "one")
    };
    let text = TEMPLATE
        .replace("VICTIM", victim)
        .replace("TARGET", target)
        .replace("WORKLOAD", workload.example)
        .replace("NAME", &name);
    atomic::create(path, text).map_err(Error::io(path))
}
