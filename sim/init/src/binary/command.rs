//! Translates a command line that works on the host into one that works in a simulated node.

use super::line::Line;
use crate::{Error, files::resolve};
use std::{
    os::unix::fs::PermissionsExt,
    path::{Component, Path, PathBuf},
};

const INTERPRETERS: [&str; 8] = [
    "bash", "java", "node", "perl", "php", "python", "ruby", "sh",
];

/// Programs that import a Python module from their working directory.
const PYTHON_SERVERS: [&str; 5] = [
    "flask",
    "gunicorn",
    "hypercorn",
    "uvicorn",
    "waitress-serve",
];

/// Java's options for a list of paths.
const CLASS_PATH_OPTIONS: [&str; 3] = ["-cp", "-classpath", "--class-path"];

/// A command line, with its paths as a system file in the project's directory must give them.
pub(super) struct Command {
    /// The absolute path of the project's directory.
    root: PathBuf,
    /// The absolute path of the directory in which the command works on the host.
    working_dir: PathBuf,
    /// The program that the command runs, or the first file that it passes to an interpreter.
    program: PathBuf,
    pub(super) binary: String,
    pub(super) args: Vec<String>,
    /// The host's directories that nodes need besides the project's. The first is at `/mnt/1`.
    pub(super) mounts: Vec<String>,
    /// The directory from which Python must import modules, as nodes see it.
    pub(super) python_path: Option<String>,
    /// Changes and likely problems that the user should know about.
    pub(super) notes: Vec<String>,
}

impl Command {
    pub(super) fn new(
        root: &Path,
        working_dir: &Path,
        binary: &Path,
        args: &[String],
    ) -> Result<Command, Error> {
        Command::with_mounts(root, working_dir, (binary, args), Vec::new())
    }

    /// Finds the program of `line`, and leaves out its arguments. An error describes the problem.
    pub(super) fn of_line(root: &Path, working_dir: &Path, line: &Line) -> Result<Command, String> {
        Command::new(root, working_dir, line.program.as_ref(), &[]).map_err(|_| {
            format!(
                "{:?} is neither an executable file nor in PATH",
                line.program
            )
        })
    }

    /// Translates `line`, which shares the mounts and the `python_path` of this command.
    pub(super) fn beside(&mut self, root: &Path, line: &Line) -> Result<Command, String> {
        Command::of_line(root, &self.working_dir, line)?;
        let (words, mounts) = ((line.program.as_ref(), &line.args[..]), self.mounts.clone());
        let other = Command::with_mounts(root, &self.working_dir, words, mounts);
        let other = other.map_err(|error| error.to_string())?;
        self.mounts.clone_from(&other.mounts);
        self.python_path = self.python_path.take().or(other.python_path.clone());
        Ok(other)
    }

    fn with_mounts(
        root: &Path,
        working_dir: &Path,
        (binary, args): (&Path, &[String]),
        mounts: Vec<String>,
    ) -> Result<Command, Error> {
        let mut command = Command {
            root: root.to_path_buf(),
            working_dir: resolve(working_dir)?,
            program: binary.to_path_buf(),
            binary: find(root, working_dir, binary)?,
            args: Vec::new(),
            mounts,
            python_path: None,
            notes: Vec::new(),
        };
        let runs_module = is_one_of(binary, &["python"]) && args.iter().any(|arg| arg == "-m");
        if runs_module || is_one_of(binary, &PYTHON_SERVERS) {
            command.python_path = Some(command.expose(&command.working_dir.clone())?);
        }
        for arg in args {
            let previous = command.args.last().map_or("", String::as_str);
            let translated = if CLASS_PATH_OPTIONS.contains(&previous) {
                command.translate_class_path(arg)?
            } else {
                command.translate(arg)?
            };
            command.args.push(translated);
        }
        Ok(command)
    }

    /// Returns `arg`. If it names a file of the host, that is replaced by the path at which a node
    /// can read the file.
    fn translate(&mut self, arg: &str) -> Result<String, Error> {
        if arg.contains("127.0.0.1") || arg.contains("localhost") {
            self.notes.push(format!(
                "clients run on other hosts, so they cannot reach {arg:?}. If the service listens \
                 there, use 0.0.0.0 in system.yaml."
            ));
        }
        let equals = arg.find('=').filter(|_| arg.starts_with('-'));
        let (option, value) = arg.split_at(equals.map_or(0, |at| at + 1));
        let path = self.working_dir.join(value);
        if value.is_empty() || !path.exists() || path.starts_with("/usr") {
            return Ok(arg.to_string());
        }
        let is_first_operand = self.args.iter().all(|arg| arg.starts_with('-'))
            && !self.args.iter().any(|arg| arg == "-m");
        let is_program = is_first_operand && is_one_of(&self.program, &INTERPRETERS);
        if !path.is_file() && !is_program {
            self.notes.push(format!(
                "nodes do not see the directory {value:?}. If the service writes there, use \
                 {{data_dir}} in system.yaml. If it only reads there, add the directory to `mounts`."
            ));
            return Ok(arg.to_string());
        }
        let visible = self.expose(&path)?;
        if is_program {
            self.program = path;
        } else {
            self.notes.push(format!(
                "nodes see {value:?} read-only, as {visible}. If the service writes to it, give it \
                 a path below {{data_dir}} instead."
            ));
        }
        Ok(format!("{option}{visible}"))
    }

    fn translate_class_path(&mut self, list: &str) -> Result<String, Error> {
        let translate = |entry: &str| {
            let (path, wildcard) = entry
                .strip_suffix('*')
                .map_or((entry, ""), |dir| (dir, "/*"));
            let path = self.working_dir.join(path);
            if path.exists() && !path.starts_with("/usr") {
                Ok(self.expose(&path)? + wildcard)
            } else {
                Ok(entry.to_string())
            }
        };
        let entries: Result<Vec<String>, Error> = list.split(':').map(translate).collect();
        Ok(entries?.join(":"))
    }

    /// Returns the path at which nodes can read the host's `path`, and adds a mount if necessary.
    pub(super) fn expose(&mut self, path: &Path) -> Result<String, Error> {
        let is_dir = path.is_dir();
        let path = if is_dir {
            resolve(path)?
        } else {
            resolve_parent(path)?
        };
        let nearest = path.parent().filter(|_| !is_dir).unwrap_or(&path);
        let known = [&self.root, &self.working_dir];
        let top = known
            .into_iter()
            .find(|dir| path.starts_with(dir))
            .map_or(nearest, |dir| dir)
            .to_path_buf();
        let mut visible = if top == self.root {
            "{system_dir}".to_string()
        } else {
            self.mount(text(&relative(&self.root, &top))?)
        };
        for name in path.iter().skip(top.iter().count()) {
            visible += &format!(
                "/{}",
                text(name.as_ref())?.replace('{', "{{").replace('}', "}}")
            );
        }
        Ok(visible)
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

    /// Returns the `mounts` key as a line of YAML, if the command needs one.
    pub(super) fn mounts_line(&self) -> Option<String> {
        let all = self.mounts.iter().zip(1..);
        let all = Vec::from_iter(all.map(|(dir, n)| format!("/mnt/{n}: {}", super::quote(dir))));
        (!all.is_empty()).then(|| format!("mounts: {{ {} }}\n", all.join(", ")))
    }

    /// Returns a name for the system.
    pub(super) fn name(&self) -> String {
        name_of(&self.program)
    }
}

/// Returns a name for the system at `path`, which consists of lowercase letters, digits and hyphens.
pub(super) fn name_of(path: &Path) -> String {
    let stem = path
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

/// Checks that `binary` exists, and returns its name or path for a system file in `root`.
fn find(root: &Path, working_dir: &Path, binary: &Path) -> Result<String, Error> {
    let path = working_dir.join(binary);
    let is_name = binary.components().count() == 1;
    if is_executable(&path) && binary.is_absolute() {
        text(binary)
    } else if is_executable(&path) {
        text(&relative(root, &resolve_parent(&path)?))
    } else if is_name && which::which_global(binary).is_ok() {
        text(binary)
    } else if path.is_file() {
        Err(Error::NotExecutable(binary.to_path_buf()))
    } else {
        Err(Error::NoBinary(binary.to_path_buf()))
    }
}

fn text(path: &Path) -> Result<String, Error> {
    let text = path.to_str().map(str::to_string);
    text.ok_or_else(|| Error::NotUnicode(path.to_path_buf()))
}

fn is_executable(path: &Path) -> bool {
    let metadata = path.metadata();
    metadata.is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Returns whether `program` is one of `names`, with any version number after it.
fn is_one_of(program: &Path, names: &[&str]) -> bool {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    names.contains(&name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'))
}

/// Returns the absolute form of `path`. A link in its last component is kept, because some programs
/// behave according to their name.
pub(super) fn resolve_parent(path: &Path) -> Result<PathBuf, Error> {
    let parent = resolve(path.parent().unwrap_or(path))?;
    Ok(parent.join(path.file_name().unwrap_or_default()))
}

/// Returns the path from the directory `from` to `to`, both of which are absolute. It is relative
/// unless they have only the root in common, and it always contains a `/`.
pub(super) fn relative(from: &Path, to: &Path) -> PathBuf {
    let pairs = from.components().zip(to.components());
    let shared = pairs.take_while(|(a, b)| a == b).count();
    let up = match from.components().count() - shared {
        _ if shared <= 1 => return to.to_path_buf(),
        0 => vec![Component::CurDir],
        levels => vec![Component::ParentDir; levels],
    };
    up.into_iter().chain(to.components().skip(shared)).collect()
}
