//! Writes a starter scenario.

use crate::{Error, Systems};
use squall_input::atomic;
use std::path::Path;

/// The starter scenarios, for a system in this program and for a system file.
const TEMPLATE: &str = include_str!("scaffold.yaml");
const BINARY_TEMPLATE: &str = include_str!("scaffold-binary.yaml");

/// The words that the templates have between two `@`.
const PLACEHOLDERS: [&str; 6] = ["NAME", "SYSTEM", "CLUSTER", "WORKLOAD", "VICTIM", "TARGET"];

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
    let no_workloads =
        || Error::Usage("cannot write a scenario: the default system has no workloads".to_string());
    let pack = systems.all().first().ok_or_else(no_workloads)?;
    let text = if let Some(binary) = pack.binary_system() {
        let cluster = if binary.roles.is_empty() {
            "cluster: { nodes: 1 }\n"
        } else {
            ""
        };
        let workload = binary.all_workloads.first().map(String::as_str);
        let workload = workload.or(pack.workloads().first().map(|first| first.example));
        let workload = workload.ok_or_else(no_workloads)?;
        let system = serde_json::Value::from(binary.name.as_str());
        fill(
            BINARY_TEMPLATE,
            [&name, &system.to_string(), cluster, workload, "", ""],
        )
    } else {
        let workload = pack.workloads().first().ok_or_else(no_workloads)?;
        let (victim, target) = if pack.gives().leaders {
            ("the leader", "leader")
        } else {
            ("a node", "one")
        };
        // A harness's scenario must not run on a built-in system by mistake.
        let system = match squall_report::program() {
            "squall" => String::new(),
            _ => format!("system: {}\n", pack.name()),
        };
        fill(
            TEMPLATE,
            [&name, &system, "", workload.example, victim, target],
        )
    };
    atomic::create(path, text).map_err(Error::io(path))
}

/// Replaces each of the [`PLACEHOLDERS`] in `template` by the value at the same position.
fn fill(template: &str, values: [&str; PLACEHOLDERS.len()]) -> String {
    let value = |piece| {
        Some(
            values[PLACEHOLDERS
                .iter()
                .position(|placeholder| *placeholder == piece)?],
        )
    };
    let pieces = template.split('@');
    pieces.map(|piece| value(piece).unwrap_or(piece)).collect()
}
