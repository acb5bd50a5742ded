//! Writes the files for testing an unmodified program: a project with a system file and two
//! scenarios.

pub(crate) mod backing;
pub(crate) mod clients;
mod command;
pub(crate) mod compose;
pub(crate) mod database;
mod existing_test;
mod line;
pub(crate) mod own_server;
mod roles;
mod scenarios;
#[cfg(test)]
mod tests;

use crate::{
    Error,
    files::{File, reject_existing, resolve, write_files},
    next_steps::{NEXT_STEPS, change_dir},
    project_file::PROJECT_FILE,
};
use backing::Backing;
use command::Command;
use existing_test::Address;
use roles::Roles;
use std::path::{Path, PathBuf};

const FILES: [(&str, &str); 3] = [
    (
        PROJECT_FILE,
        include_str!("../../template/binary/project.toml"),
    ),
    (
        "system.yaml",
        include_str!("../../template/binary/system.yaml"),
    ),
    ("client.py", include_str!("../../template/binary/client.py")),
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
    /// The protocol of a store, whose built-in client then replaces the HTTP templates.
    pub protocol: Option<&'static str>,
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
            protocol: None,
        }
    }
}

/// Writes `squall.toml`, a system file, scenarios and any client for `service` into `dir`, which
/// may have other files. `backing` is the database or the prepared data that the service needs.
/// Returns a summary for the user.
///
/// # Errors
/// Fails if the program or the database is not installed, if a file would be overwritten, or on an
/// I/O error. All checks run before the first write.
pub fn create_for_binary(
    dir: &Path,
    service: &Service,
    backing: &Backing,
) -> Result<String, Error> {
    let (root, command, files) = draft(dir, service, backing)?;
    write_files(files.iter())?;
    let advice = if service.test.is_some() {
        "The test runs on another host than the service. Check that `commands` in system.yaml \
         gives it the service's address"
            .to_string()
    } else if let Some((_, advice)) = clients::of_store(service.protocol)
        && !service.has_python_client
    {
        advice
    } else if !service.has_python_client {
        format!(
            "Squall sends GET and PUT requests for /kv/KEY to port {}. Edit `http` in system.yaml \
             to match your service. For another protocol, see `--client` in `squall init --help`",
            service.port
        )
    } else {
        format!(
            "client.py sends GET and PUT requests for /kv/KEY to port {}. Edit it to match your \
             service, or use the faster request templates at the end of system.yaml",
            service.port
        )
    };
    let advice = match backing.database {
        Some(database) => {
            let name = database.variables().swap_remove(1).0;
            format!("All programs find the database in $DATABASE_URL and ${name}.\n{advice}")
        }
        None => advice,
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

/// Returns the path and the text of the system file that [`create_for_binary`] would write.
///
/// # Errors
/// As for that function.
pub fn system_file_for(
    dir: &Path,
    service: &Service,
    backing: &Backing,
) -> Result<(PathBuf, String), Error> {
    let file = draft(dir, service, backing)?.2.swap_remove(1);
    Ok((file.path, file.contents))
}

/// Returns the project's absolute path, the service's command and the files to write.
fn draft(
    dir: &Path,
    service: &Service,
    backing: &Backing,
) -> Result<(PathBuf, Command, Vec<File>), Error> {
    let root = resolve(dir)?;
    let args = Vec::from_iter(service.args.iter().map(|it| backing.relocate(it)));
    let mut command = Command::new(&root, &service.working_dir, &service.binary, &args)?;
    let roles = Roles::of(&root, service, &mut command, backing)?;
    let clients = match &service.test {
        Some(line) => existing_test::section(
            &root,
            &service.working_dir,
            line,
            Address::FirstNode,
            backing,
        )?,
        None if service.has_python_client => {
            include_str!("../../template/binary/client.yaml").to_string()
        }
        None => clients::of_store(service.protocol).map_or_else(clients::of_http, |it| it.0),
    };
    let files = render(&root, service, (&command, &roles), &clients);
    reject_existing(&files)?;
    Ok((root, command, files))
}

fn templates(service: &Service) -> impl Iterator<Item = &(&str, &str)> {
    let has_client = service.has_python_client && service.test.is_none();
    FILES
        .iter()
        .chain(scenarios::files(service.test.is_some()))
        .filter(move |(name, _)| has_client || *name != "client.py")
}

fn render(
    root: &Path,
    service: &Service,
    (command, roles): (&Command, &Roles),
    clients: &str,
) -> Vec<File> {
    let python_path = command
        .python_path
        .iter()
        .map(|it| ("PYTHONPATH".to_string(), it.clone()));
    let env = Vec::from_iter(python_path.chain(roles.env.clone()));
    let nodes = roles.section.is_empty().then_some(service.nodes);
    let is_cluster = service.nodes > 1 || roles.has_database;
    let has_transactions =
        service.has_python_client || matches!(service.protocol, Some("postgresql" | "mysql"));
    let args: Vec<String> = command.args.iter().map(|arg| quote(arg)).collect();
    let value = |placeholder: &str| {
        Some(match placeholder {
            "NAME" => quote(&command.name()),
            "BINARY" => quote(&command.binary),
            "ARGS" => format!("[{}]", args.join(", ")),
            "MOUNTS" => command.mounts_line().unwrap_or_default(),
            "CLIENTS" => clients.trim_end().to_string(),
            "ENV" if env.is_empty() => "# env: { PORT: \"{client_port}\" }".to_string(),
            "ENV" => format!("env: {}", flow_map(env.clone())),
            "NODES" if nodes.is_some() => String::new(),
            "NODES" => format!("\n{}", roles.section),
            "TRANSACTIONS" if has_transactions && service.test.is_none() => {
                scenarios::TRANSACTIONS.to_string()
            }
            "PORT" => service.port.to_string(),
            "DATE" => quote(&service.date),
            other => return scenarios::value(other, nodes, is_cluster, service.test.is_some()),
        })
    };
    let file = |(name, template): &(&str, &str)| File {
        path: root.join(name),
        contents: if name.ends_with(".yaml") {
            fill(template, &value)
        } else {
            template.to_string()
        },
    };
    templates(service).map(file).collect()
}

/// Replaces each `@NAME@` in one pass, so that the user's text is never searched for placeholders.
fn fill(template: &str, value: &dyn Fn(&str) -> Option<String>) -> String {
    let pieces = template.split('@');
    pieces
        .map(|piece| value(piece).unwrap_or_else(|| piece.to_string()))
        .collect()
}

/// Returns variables as one line of YAML. The last value of each counts.
fn flow_map(mut all: Vec<(String, String)>) -> String {
    let mut entries = Vec::new();
    while !all.is_empty() {
        let (name, value) = all.remove(0);
        if all.iter().all(|it| it.0 != name) {
            entries.push(format!("{name}: {}", quote(&value)));
        }
    }
    if entries.is_empty() {
        "{}".to_string()
    } else {
        format!("{{ {} }}", entries.join(", "))
    }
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
