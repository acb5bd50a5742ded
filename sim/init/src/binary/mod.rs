//! Writes the files for testing an unmodified program: a project with a system file and two
//! scenarios.

mod command;
mod existing_test;
#[cfg(test)]
mod tests;

use crate::{
    Error, File, NEXT_STEPS, change_dir, project_file::PROJECT_FILE, reject_existing, resolve,
    write_files,
};
use command::Command;
use std::path::{Path, PathBuf};

const FILES: [(&str, &str); 5] = [
    (
        PROJECT_FILE,
        include_str!("../../template/binary/project.toml"),
    ),
    (
        "system.yaml",
        include_str!("../../template/binary/system.yaml"),
    ),
    ("client.py", include_str!("../../template/binary/client.py")),
    (
        "scenarios/faults.yaml",
        include_str!("../../template/binary/scenarios/faults.yaml"),
    ),
    (
        "scenarios/swarm.yaml",
        include_str!("../../template/binary/scenarios/swarm.yaml"),
    ),
];

/// The command that starts a service, and the cluster to test it in.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Service {
    /// An executable or a script: a path, or a name to search for in `PATH`.
    pub binary: PathBuf,
    /// Its arguments, which may contain the placeholders of a system file.
    pub args: Vec<String>,
    /// The directory that relative paths in `binary` and `args` start from.
    pub working_dir: PathBuf,
    /// The port on which it serves clients.
    pub port: u16,
    /// The number of nodes in the scenarios.
    pub nodes: u32,
    /// The date on which runs start, as `YYYY-MM-DD`.
    pub date: String,
    /// The command line of an existing test, which then replaces the client.
    pub test: Option<String>,
    /// If true and there is no test, a Python program sends the requests instead of HTTP templates.
    /// That is the default of the library, but not of `squall init`.
    pub has_python_client: bool,
}

impl Service {
    /// Describes one node that runs `binary` without arguments and listens on port 8080.
    pub fn new(binary: impl Into<PathBuf>, date: impl Into<String>) -> Service {
        Service {
            binary: binary.into(),
            args: Vec::new(),
            working_dir: PathBuf::from("."),
            port: 8080,
            nodes: 1,
            date: date.into(),
            test: None,
            has_python_client: true,
        }
    }
}

/// Writes `squall.toml`, a system file, two scenarios and any client for `service` into `dir`, which
/// may have other files. Returns a summary for the user.
///
/// # Errors
/// Fails if the program does not exist, if a file would be overwritten, or on an I/O error. All
/// checks run before the first write.
pub fn create_for_binary(dir: &Path, service: &Service) -> Result<String, Error> {
    let root = resolve(dir)?;
    let command = Command::new(&root, &service.working_dir, &service.binary, &service.args)?;
    let clients = match &service.test {
        Some(line) => existing_test::section(&root, &service.working_dir, line)?,
        None if service.has_python_client => {
            include_str!("../../template/binary/client.yaml").to_string()
        }
        None => include_str!("../../template/binary/http.yaml").to_string(),
    };
    let files = render(&root, service, &command, &clients);
    reject_existing(&files)?;
    write_files(files.iter())?;
    let advice = if service.test.is_some() {
        "The test runs on another host than the service. Check that `commands` in system.yaml \
         gives it the service's address"
            .to_string()
    } else if !service.has_python_client {
        format!(
            "Squall sends GET and PUT requests for /kv/KEY to port {}. Edit `http` in system.yaml \
             to match your service. For another protocol, `--client python` writes client.py instead",
            service.port
        )
    } else {
        format!(
            "client.py sends GET and PUT requests for /kv/KEY to port {}. Edit it to match your \
             service, or use the faster request templates at the end of system.yaml",
            service.port
        )
    };
    let names = Vec::from_iter(templates(service).map(|it| it.0)).join(", ");
    let notes: String = command
        .notes
        .iter()
        .map(|note| format!("Note: {note}\n"))
        .collect();
    Ok(format!(
        "Wrote {names} to {}\n{notes}{advice}. Then:\n{}{NEXT_STEPS}",
        root.display(),
        change_dir(dir)
    ))
}

/// The network for an existing test, whose own time limits may assume that the service is on localhost.
const FAST_NETWORK: &str = ", network: { latency: 100us..400us }";

/// The faults that make an existing test check durability.
const UNSEEN_RESTART: &str = "  \
    # The test is frozen during these restarts, so it notices only the writes that they lose. The\n  \
    # later ones let more responses pass, in case each connection begins with a login.\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 1 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 1 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 2 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 3 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 4 } }\n";

/// The condition that a swarm for three nodes gets.
const MORE_NODES: &str = "  \
    # Some runs have five nodes, if the system file uses {peers} or {other_peers}.\n  \
    conditions: [more-nodes]\n";

fn templates(service: &Service) -> impl Iterator<Item = &(&str, &str)> {
    let has_client = service.has_python_client && service.test.is_none();
    FILES
        .iter()
        .filter(move |(name, _)| has_client || *name != "client.py")
}

fn render(root: &Path, service: &Service, command: &Command, clients: &str) -> Vec<File> {
    let args: Vec<String> = command.args.iter().map(|arg| quote(arg)).collect();
    let is_cluster = service.nodes > 1;
    let value = |placeholder: &str| {
        Some(match placeholder {
            "NAME" => quote(&command.name()),
            "BINARY" => quote(&command.binary),
            "ARGS" => format!("[{}]", args.join(", ")),
            "MOUNTS" => command.mounts_line().unwrap_or_default(),
            "CLIENTS" => clients.trim_end().to_string(),
            "WORKLOAD" if service.test.is_some() => {
                "commands: { clients: 1, think: 1s }".to_string()
            }
            "WORKLOAD" => "register: { clients: 2, keys: 5, think: 100ms }".to_string(),
            // A test writes so little that a random part of it would often be all of it.
            "POWER_LOSS" if service.test.is_some() => {
                "disk: { lose-unsynced: { target: all } }".to_string()
            }
            "POWER_LOSS" => "kill: { target: all, power_loss: true }".to_string(),
            "ENDING" if service.test.is_some() => "one more test".to_string(),
            "ENDING" => "a read of every key".to_string(),
            "ENV" => match &command.python_path {
                Some(dir) => format!("env: {{ PYTHONPATH: {} }}", quote(dir)),
                None => "# env: { PORT: \"{client_port}\" }".to_string(),
            },
            "PORT" => service.port.to_string(),
            "DATE" => quote(&service.date),
            "NODES" => service.nodes.to_string(),
            "SIZES" if service.nodes == 3 => MORE_NODES.to_string(),
            "PARTITION" if is_cluster => {
                "  - { at: 10500ms, partition: { isolate: one, for: 2s } }\n".to_string()
            }
            "KINDS" if is_cluster => "partition, flap, reorder, bandwidth, ".to_string(),
            "UNSEEN" if service.test.is_some() => UNSEEN_RESTART.to_string(),
            "NETWORK" if service.test.is_some() => FAST_NETWORK.to_string(),
            "PARTITION" | "SIZES" | "KINDS" | "UNSEEN" | "NETWORK" => String::new(),
            _ => return None,
        })
    };
    // One pass, so that the user's text is never searched for placeholders.
    let fill = |template: &str| -> String {
        let pieces = template.split('@');
        pieces
            .map(|piece| value(piece).unwrap_or_else(|| piece.to_string()))
            .collect()
    };
    let file = |(name, template): &(&str, &str)| File {
        path: root.join(name),
        contents: if name.ends_with(".yaml") {
            fill(template)
        } else {
            template.to_string()
        },
    };
    templates(service).map(file).collect()
}

/// Returns `text` as a double-quoted YAML string.
fn quote(text: &str) -> String {
    let escape = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        _ if c.is_control() => format!("\\u{:04x}", u32::from(c)),
        _ => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escape).collect::<String>())
}
