//! Writes the files for testing an unmodified program: a system file, a client and two scenarios.

use crate::{Error, File, change_dir, reject_existing, resolve, write_files};
use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Component, Path, PathBuf},
};

const FILES: [(&str, &str); 4] = [
    (
        "system.yaml",
        include_str!("../template/binary/system.yaml"),
    ),
    ("client.py", include_str!("../template/binary/client.py")),
    (
        "scenarios/faults.yaml",
        include_str!("../template/binary/scenarios/faults.yaml"),
    ),
    (
        "scenarios/swarm.yaml",
        include_str!("../template/binary/scenarios/swarm.yaml"),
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
        }
    }
}

/// Writes a system file, a client and two scenarios for `service` into `dir`, which may have other
/// files. Returns a summary for the user.
///
/// # Errors
/// Fails if the program does not exist, if a file would be overwritten, or on an I/O error. All
/// checks run before the first write.
pub fn create_for_binary(dir: &Path, service: &Service) -> Result<String, Error> {
    let root = resolve(dir)?;
    let mut command = Command::new(&root, service)?;
    for arg in &service.args {
        command.push(&root, &service.working_dir, arg)?;
    }
    let files = render(&root, service, &command);
    reject_existing(&files)?;
    write_files(&root, &files)?;
    let client = root.join("client.py");
    fs::set_permissions(&client, fs::Permissions::from_mode(0o755)).map_err(Error::io(&client))?;

    let names = FILES.map(|(name, _)| name).join(", ");
    let notes: String = command
        .notes
        .iter()
        .map(|note| format!("Note: {note}\n"))
        .collect();
    Ok(format!(
        "Wrote {names} to {}\n{notes}client.py sends GET and PUT requests for /kv/KEY to port {}. \
         Edit it to match your service, then:\n{}    squall run scenarios/faults.yaml --system \
         system.yaml\n    squall sweep scenarios --system system.yaml --count 10",
        root.display(),
        service.port,
        change_dir(dir)
    ))
}

/// A command line, with its paths as a system file in the project's directory must give them.
struct Command {
    binary: String,
    /// The program that the command runs, or the first file that it passes to an interpreter.
    program: PathBuf,
    args: Vec<String>,
    /// The host directories of files outside the project. The first is mounted at `/mnt/1`.
    mounts: Vec<String>,
    notes: Vec<String>,
}

impl Command {
    fn new(root: &Path, service: &Service) -> Result<Command, Error> {
        let (written, path) = (&service.binary, service.working_dir.join(&service.binary));
        let is_name = written.components().count() == 1;
        let search_path = std::env::var_os("PATH").unwrap_or_default();
        let mut in_path = std::env::split_paths(&search_path).map(|dir| dir.join(written));
        let binary = if is_executable(&path) && written.is_absolute() {
            text(written)?
        } else if is_executable(&path) {
            text(&relative(root, &resolve_parent(&path)?))?
        } else if is_name && in_path.any(|path| is_executable(&path)) {
            text(written)?
        } else if path.is_file() {
            return Err(Error::NotExecutable(written.clone()));
        } else {
            return Err(Error::NoBinary(written.clone()));
        };
        Ok(Command {
            binary,
            program: written.clone(),
            args: Vec::new(),
            mounts: Vec::new(),
            notes: Vec::new(),
        })
    }

    /// Adds an argument. If it names a file of the host, it is changed to the path at which a node
    /// can read that file.
    fn push(&mut self, root: &Path, working_dir: &Path, arg: &str) -> Result<(), Error> {
        if arg.contains("127.0.0.1") || arg.contains("localhost") {
            self.notes.push(format!(
                "clients run on other hosts, so they cannot reach {arg:?}. If the service listens \
                 there, use 0.0.0.0 in system.yaml."
            ));
        }
        let start = arg
            .find('=')
            .filter(|_| arg.starts_with('-'))
            .map_or(0, |at| at + 1);
        let (option, value) = arg.split_at(start);
        let path = working_dir.join(value);
        if !path.is_file() || path.starts_with("/usr") {
            self.args.push(arg.to_string());
            return Ok(());
        }
        let path = resolve_parent(&path)?;
        let (dir, name) = match path.strip_prefix(root) {
            Ok(below) => ("{system_dir}".to_string(), below),
            Err(_) => {
                let parent = path.parent().unwrap_or(&path);
                let name = path.strip_prefix(parent).unwrap_or(&path);
                (self.mount(text(&relative(root, parent))?), name)
            }
        };
        let name = text(name)?.replace('{', "{{").replace('}', "}}");
        self.notes.push(format!(
            "nodes see {value:?} read-only, as {dir}/{name}. If the service writes to it, give it \
             a path in /data instead."
        ));
        if self.args.iter().all(|arg| arg.starts_with('-')) && is_interpreter(&self.program) {
            self.program.clone_from(&path);
        }
        self.args.push(format!("{option}{dir}/{name}"));
        Ok(())
    }

    /// Returns the mount point of the host's directory `dir`.
    fn mount(&mut self, dir: String) -> String {
        let index = self.mounts.iter().position(|known| *known == dir);
        let index = index.unwrap_or_else(|| {
            self.mounts.push(dir);
            self.mounts.len() - 1
        });
        format!("/mnt/{}", index + 1)
    }

    /// Returns a name for the system, which consists of lowercase letters, digits and hyphens.
    fn name(&self) -> String {
        let stem = self
            .program
            .file_stem()
            .unwrap_or_default()
            .to_string_lossy()
            .to_lowercase();
        let words = stem.split(|c: char| !c.is_ascii_alphanumeric());
        let name = words
            .filter(|word| !word.is_empty())
            .take(4)
            .collect::<Vec<_>>()
            .join("-");
        let is_usable = name.starts_with(|c: char| c.is_ascii_lowercase()) && name.len() <= 40;
        if is_usable {
            name
        } else {
            "service".to_string()
        }
    }
}

fn render(root: &Path, service: &Service, command: &Command) -> Vec<File> {
    let args: Vec<String> = command.args.iter().map(|arg| quote(arg)).collect();
    let mounts = command.mounts.iter().zip(1..);
    let mounts: Vec<String> = mounts
        .map(|(dir, n)| format!("/mnt/{n}: {}", quote(dir)))
        .collect();
    let is_cluster = service.nodes > 1;
    let value = |placeholder: &str| {
        Some(match placeholder {
            "NAME" => quote(&command.name()),
            "BINARY" => quote(&command.binary),
            "ARGS" => format!("[{}]", args.join(", ")),
            "MOUNTS" if mounts.is_empty() => String::new(),
            "MOUNTS" => format!("mounts: {{ {} }}\n", mounts.join(", ")),
            "PORT" => service.port.to_string(),
            "DATE" => quote(&service.date),
            "NODES" => service.nodes.to_string(),
            "PARTITION" if is_cluster => {
                "  - { at: 10500ms, partition: { isolate: one, for: 2s } }\n".to_string()
            }
            "AIMED" if is_cluster => "  aimed: { every: 1s..3s }\n".to_string(),
            "PARTITION" | "AIMED" => String::new(),
            "KINDS" if is_cluster => "kill, stop, pause, partition, delay, loss".to_string(),
            "KINDS" => "kill, stop, pause, disk-slow".to_string(),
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
    FILES.iter().map(file).collect()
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

fn text(path: &Path) -> Result<String, Error> {
    let text = path.to_str().map(str::to_string);
    text.ok_or_else(|| Error::NotUnicode(path.to_path_buf()))
}

fn is_executable(path: &Path) -> bool {
    let metadata = path.metadata();
    metadata.is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

fn is_interpreter(program: &Path) -> bool {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let name = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    [
        "bash", "java", "node", "perl", "php", "python", "ruby", "sh",
    ]
    .contains(&name)
}

/// Returns the absolute form of `path`. A link in its last component is kept, because some programs
/// behave according to their name.
fn resolve_parent(path: &Path) -> Result<PathBuf, Error> {
    let parent = resolve(path.parent().unwrap_or(path))?;
    Ok(parent.join(path.file_name().unwrap_or_default()))
}

/// Returns the path from the directory `from` to `to`, both of which are absolute. It is relative
/// unless they have only the root in common, and it always contains a `/`.
fn relative(from: &Path, to: &Path) -> PathBuf {
    let pairs = from.components().zip(to.components());
    let shared = pairs.take_while(|(a, b)| a == b).count();
    let up = match from.components().count() - shared {
        _ if shared <= 1 => return to.to_path_buf(),
        0 => vec![Component::CurDir],
        levels => vec![Component::ParentDir; levels],
    };
    up.into_iter().chain(to.components().skip(shared)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a directory with the executable `app/bin/My_Server`, and that service.
    fn service() -> (tempfile::TempDir, Service) {
        let dir = tempfile::tempdir().unwrap();
        let app = dir.path().join("app");
        fs::create_dir_all(app.join("bin")).unwrap();
        fs::write(app.join("app.conf"), "").unwrap();
        fs::write(app.join("bin/My_Server"), "#!/bin/sh\n").unwrap();
        fs::set_permissions(app.join("bin/My_Server"), fs::Permissions::from_mode(0o755)).unwrap();
        let mut service = Service::new("bin/My_Server", "2030-01-02");
        service.working_dir = app;
        (dir, service)
    }

    fn system_file(dir: &Path, service: &Service) -> String {
        create_for_binary(dir, service).unwrap();
        fs::read_to_string(dir.join("system.yaml")).unwrap()
    }

    #[test]
    fn paths_are_relative_to_the_system_file() {
        let (dir, mut service) = service();
        service.args = ["--config=app.conf", "bin", "{id}"]
            .map(String::from)
            .to_vec();
        let beside = system_file(&service.working_dir, &service);
        let expected = r#"binary: "./bin/My_Server"
args: ["--config={system_dir}/app.conf", "bin", "{id}"]
# env"#;
        assert!(beside.contains(expected), "{beside}");
        assert!(beside.contains("name: \"my-server\"\n"), "{beside}");

        let elsewhere = system_file(&dir.path().join("tests/chaos"), &service);
        let expected = r#"binary: "../../app/bin/My_Server"
args: ["--config=/mnt/1/app.conf", "bin", "{id}"]
mounts: { /mnt/1: "../../app" }
"#;
        assert!(elsewhere.contains(expected), "{elsewhere}");
    }

    #[test]
    fn arguments_stay_text() {
        let (dir, mut service) = service();
        service.args = vec!["a\"\\\nprotocol: @PORT@".to_string()];
        let file = system_file(dir.path(), &service);
        assert!(
            file.contains(r#"args: ["a\"\\\u000aprotocol: @PORT@"]"#),
            "{file}"
        );
    }

    #[test]
    fn an_interpreter_is_found_in_path_and_its_script_names_the_system() {
        let (dir, mut service) = service();
        service.binary = "sh".into();
        service.args = ["-e", "bin/My_Server", "localhost:80"]
            .map(String::from)
            .to_vec();
        let summary = create_for_binary(dir.path(), &service).unwrap();
        assert!(
            summary.contains("cannot reach \"localhost:80\""),
            "{summary}"
        );
        let file = fs::read_to_string(dir.path().join("system.yaml")).unwrap();
        assert!(file.contains("name: \"my-server\"\n") && file.contains("binary: \"sh\"\n"));
    }

    #[test]
    fn nothing_is_written_after_an_error() {
        let (dir, mut service) = service();
        fs::write(dir.path().join("client.py"), "mine").unwrap();
        let error = |service: &Service| create_for_binary(dir.path(), service).unwrap_err();
        assert!(matches!(error(&service), Error::Exists(_)));
        service.binary = "app.conf".into();
        assert!(matches!(error(&service), Error::NotExecutable(_)));
        service.binary = "no-such-program".into();
        assert!(matches!(error(&service), Error::NoBinary(_)));
        assert!(!dir.path().join("system.yaml").exists());
        assert_eq!(
            fs::read_to_string(dir.path().join("client.py")).unwrap(),
            "mine"
        );
    }
}
