//! The key `templates`: directories of executables whose names give their schedules.

use super::template::Template;
use super::{
    client_commands::{ClientCommand, TemplateOptions},
    commands::Command,
    values::{HostPath, List},
};
use squall_collections::DynSort;
use squall_history::Schedule;
use squall_scenario::{
    Decoder,
    language::{Value, as_written, syntax_of},
    yaml::{Diagnostic, Node, SourceLocation},
};
use squall_supervisor::host;
use std::path::Path;

/// The path at which commands see the templates.
const MOUNT_POINT: &str = "/opt/antithesis/test/v1";

const PREFIXES: [(&str, Schedule); 7] = [
    ("first_", Schedule::First),
    ("parallel_driver_", Schedule::During),
    ("serial_driver_", Schedule::Serial),
    ("singleton_driver_", Schedule::Singleton),
    ("anytime_", Schedule::Anytime),
    ("eventually_", Schedule::Eventually),
    ("finally_", Schedule::Finally),
];

/// The largest number of commands in all templates.
const COMMANDS_MAX: usize = 500;

/// The message of an error, and its fix.
type Problem = (String, String);

/// The value of `templates`, its location, and the contents of that directory.
#[derive(Clone, Debug, PartialEq)]
pub struct Templates(pub HostPath, SourceLocation, Contents);

#[derive(Clone, Debug, Default, PartialEq)]
struct Contents {
    /// True if the directory is itself a template.
    is_single: bool,
    /// The template, the file name and the schedule of each command.
    commands: Vec<(String, String, Schedule)>,
}

impl Value for Templates {
    as_written!();
    syntax_of!(HostPath);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(Templates(
            HostPath::read(decoder, node)?,
            node.place,
            Contents::default(),
        ))
    }
}

impl Templates {
    /// Finds the commands. `dir` is the directory of the system file.
    pub(super) fn load(&mut self, dir: &Path) -> Result<(), Diagnostic> {
        let contents = contents(&dir.join(&self.0.0));
        self.2 = contents.map_err(|(message, help)| Diagnostic::new(self.1, message).help(help))?;
        Ok(())
    }

    /// Returns each command with its name, which is `TEMPLATE/FILE`.
    pub(super) fn commands(&self, settings: &TemplateOptions) -> Vec<(String, ClientCommand)> {
        let Templates(root, _, contents) = self;
        let convert = |(template, file, phase): &(String, String, Schedule)| {
            let name = format!("{template}/{file}");
            let (mount_point, path) = if contents.is_single {
                (format!("{MOUNT_POINT}/{template}"), file)
            } else {
                (MOUNT_POINT.to_string(), &name)
            };
            let program = Template::parse_file(&format!("{}/{path}", root.0));
            let command = Command {
                run: Some(List(vec![program])),
                until: None,
                timeout: settings.timeout,
            };
            let mut options = settings.options.clone();
            options.mounts.0.push((mount_point, root.clone()));
            (
                name,
                ClientCommand {
                    image: None,
                    workdir: None,
                    phase: *phase,
                    command,
                    strict: settings.strict,
                    options,
                },
            )
        };
        contents.commands.iter().map(convert).collect()
    }
}

fn schedule(file: &str) -> Option<Schedule> {
    PREFIXES
        .iter()
        .find(|it| file.starts_with(it.0))
        .map(|it| it.1)
}

fn naming_help() -> String {
    format!(
        "start a command's name with one of {}, and a helper's with helper_",
        PREFIXES.map(|it| it.0).join(", ")
    )
}

/// Returns the sorted directories and files in `dir`, without helpers and hidden entries.
fn entries(dir: &Path) -> Result<(Vec<String>, Vec<String>), Problem> {
    let mut names = host::list(dir).map_err(|error| {
        let help = "give a directory, relative to the system file";
        (
            format!("cannot read the templates in {dir:?}: {error}"),
            help.to_string(),
        )
    })?;
    names.retain(|it| !it.starts_with("helper_") && !it.starts_with('.'));
    names.dyn_sort();
    Ok(names
        .into_iter()
        .partition(|it| host::metadata(&dir.join(it)).is_ok_and(|it| it.is_dir())))
}

fn contents(root: &Path) -> Result<Contents, Problem> {
    let (dirs, files) = entries(root)?;
    let is_single = dirs.is_empty() || files.iter().any(|it| schedule(it).is_some());
    let mut contents = Contents {
        is_single,
        commands: Vec::new(),
    };
    if is_single {
        let real = host::canonicalize(root).unwrap_or_default();
        let name = root.file_name().or(real.file_name()).unwrap_or_default();
        contents.add(&name.to_string_lossy(), root)?;
    }
    for name in dirs {
        let dir = root.join(&name);
        if !is_single {
            contents.add(&name, &dir)?;
        } else if entries(&dir)?
            .1
            .iter()
            .any(|it| schedule(it).is_some() && is_executable(&dir.join(it)))
        {
            let message = format!("{root:?} has both commands and the template {name:?}");
            return Err((message, "move the commands into a template".to_string()));
        }
    }
    if contents.commands.is_empty() {
        Err((format!("{root:?} has no test commands"), naming_help()))
    } else {
        Ok(contents)
    }
}

fn is_executable(path: &Path) -> bool {
    host::metadata(path).is_ok_and(|it| it.is_file() && it.mode & 0o111 != 0)
}

impl Contents {
    fn add(&mut self, template: &str, dir: &Path) -> Result<(), Problem> {
        let is_plain = |name: &str| {
            name.chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        };
        for file in entries(dir)?.1 {
            let path = dir.join(&file);
            let error =
                |problem: &str, help: &str| Err((format!("{path:?} {problem}"), help.to_string()));
            match (schedule(&file), is_executable(&path)) {
                (None, false) => {}
                (None, true) => {
                    return error(
                        "is executable, but its name has no known prefix",
                        &naming_help(),
                    );
                }
                (Some(_), false) => {
                    return error(
                        "is not an executable file",
                        "run `chmod +x` on it, or repair the link",
                    );
                }
                _ if !is_plain(template) || !is_plain(&file) => {
                    return error(
                        "has an unsupported name",
                        "use only letters, digits, `-`, `_` and `.`",
                    );
                }
                _ if self.commands.len() == COMMANDS_MAX => {
                    return error(
                        &format!("exceeds the limit of {COMMANDS_MAX} commands"),
                        "name a single template",
                    );
                }
                (Some(phase), true) => self.commands.push((template.to_string(), file, phase)),
            }
        }
        Ok(())
    }
}
