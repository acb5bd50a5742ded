//! The parts of a service that no key of a role holds, mainly because they can contain secrets.

use crate::{
    names::Names,
    read::{Project, Value, dotenv},
    secrets::is_in_names,
    words,
};
use squall_input::secrets::{find_in_private_variable, find_in_variable};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

/// The variables, commands and inline files of a service. A command is `None` if the image's applies.
#[derive(Default)]
pub struct Launch {
    /// The variables from `env_file` and `environment`.
    pub env: BTreeMap<String, String>,
    /// The program that replaces the image's entry point.
    pub program: Option<String>,
    /// The other words of that entry point.
    pub entry_args: Vec<String>,
    /// The words that replace the image's command. They are always given with an entry point.
    pub command: Option<Vec<String>>,
    /// The command of the health check.
    pub health: Option<Vec<String>>,
    /// The path and the text of each secret or config that is not a file of the host.
    pub files: Vec<(String, String)>,
    /// The name and the text of each value to hide.
    pub secrets: BTreeSet<(String, String)>,
    /// The service's derived names, and its `extra_hosts`.
    pub names: Names,
    /// True if standard input stays open.
    pub has_open_input: bool,
    /// The files that were read.
    pub inputs: Vec<PathBuf>,
}

impl Launch {
    /// Reads the service called `name`.
    ///
    /// # Errors
    /// If there is no such service, or one of its values or files is invalid.
    pub fn of(project: &Project, name: &str) -> Result<Launch, String> {
        let service = project.declared("services", name)?;
        let mut launch = Launch::default();
        let mut external = Vec::from_iter(launch.add_variables(project, service)?);
        launch.add_command(service)?;
        launch.health = health_command(service)?.filter(|it| !it.is_empty());
        launch.add_files(project, service)?;
        launch.names = Names::of(project, service)?;
        launch.has_open_input =
            service.flag_at("stdin_open", false)? || service.flag_at("tty", false)?;
        if launch
            .texts()
            .chain(launch.env.keys())
            .any(|it| it.contains('\0'))
        {
            return Err(
                service.problem("has a NUL character in a variable or a command: remove it")
            );
        }
        external.extend(project.variables.references.borrow().found.iter().cloned());
        external.retain(|(name, value)| {
            launch.env.get(name) == Some(value)
                || launch.texts().any(|it| it.contains(value.as_str()))
        });
        let own = (launch.env.iter()).flat_map(|(name, value)| find_in_variable(name, value));
        let private = (external.iter()).flat_map(|it| find_in_private_variable(&it.0, &it.1));
        let found = own.chain(private).filter(|it| !is_in_names(project, &it.1));
        launch.secrets.extend(found);
        Ok(launch)
    }

    fn texts(&self) -> impl Iterator<Item = &String> {
        let words = self
            .command
            .iter()
            .chain(&self.health)
            .flatten()
            .chain(&self.entry_args)
            .chain(&self.program);
        words
            .chain(self.env.values())
            .chain(self.files.iter().map(|it| &it.1))
    }

    /// Sets the variables, and returns those of `env_file`.
    fn add_variables(
        &mut self,
        project: &Project,
        service: &Value,
    ) -> Result<dotenv::Values, String> {
        let entries = service.entries_at("environment")?;
        for entry in entries {
            if entry.key.is_empty() || entry.key.contains('=') {
                return Err(entry.error("the name of a variable must not be empty or contain `=`"));
            }
            let value = if entry.is_null() {
                entry.origin.variables.get(&entry.key)
            } else {
                Some(entry.text()?.to_string())
            };
            self.env.extend(value.map(|it| (entry.key.clone(), it)));
        }
        let mut values = dotenv::Values::new();
        for item in service.items_at("env_file") {
            let path = item.get("path").unwrap_or(item).path()?;
            let is_absent = !item.flag_at("required", true)? && !project.files.is_file(&path);
            if is_absent || self.inputs.contains(&path) {
                continue;
            }
            let text = project
                .files
                .private_text(&path)
                .map_err(|it| item.error(it))?;
            item.origin
                .variables
                .with(&self.env, |outer| match item.get("format") {
                    None => dotenv::parse(&path, &text, outer, &mut values),
                    Some(format) if format.as_text() == Some("raw") => {
                        dotenv::parse_raw(&text, outer, &mut values);
                        Ok(())
                    }
                    Some(format) => Err(format.expected("`raw`")),
                })?;
            self.inputs.push(path);
        }
        values.retain(|name, _| entries.iter().all(|it| it.key != *name));
        self.env.extend(values.clone());
        Ok(values)
    }

    fn add_command(&mut self, service: &Value) -> Result<(), String> {
        self.command = service.get("command").map(command).transpose()?;
        if let Some(entrypoint) = service.get("entrypoint") {
            let mut words = command(entrypoint)?;
            let rest = self.command.get_or_insert_default();
            if words.is_empty() || words == [""] {
                if rest.is_empty() {
                    return Err(entrypoint.problem("is empty, so the service needs a `command`"));
                }
                words = vec![rest.remove(0)];
            }
            (self.program, self.entry_args) = (Some(words.remove(0)), words);
        }
        Ok(())
    }

    fn add_files(&mut self, project: &Project, service: &Value) -> Result<(), String> {
        for (section, is_secret) in [("secrets", true), ("configs", false)] {
            for grant in service.entries_at(section)? {
                let source = source_of(project, section, grant)?;
                let text = match source.get("file") {
                    Some(_) if !is_secret => continue,
                    Some(file) => {
                        let bytes = project
                            .files
                            .private_bytes(&file.path()?)
                            .map_err(|it| file.error(it))?;
                        self.inputs.push(file.path()?);
                        String::from_utf8_lossy(&bytes).into_owned()
                    }
                    None => {
                        let text = inline_text(source)?;
                        self.files.push((grant.key.clone(), text.clone()));
                        text
                    }
                };
                self.secrets
                    .extend(is_secret.then(|| (source.key.clone(), text)));
            }
        }
        Ok(())
    }
}

/// Returns the top-level entry of `section` that an item of a service names as its `source`.
pub(crate) fn source_of<'p>(
    project: &'p Project,
    section: &str,
    item: &Value,
) -> Result<&'p Value, String> {
    project
        .declared(section, item.required("source")?.text()?)
        .map_err(|it| item.error(it))
}

fn inline_text(source: &Value) -> Result<String, String> {
    match (source.get("content"), source.text_at("environment")?) {
        (Some(content), _) => Ok(content.text()?.to_string()),
        (None, Some(name)) => source.origin.variables.get(name).ok_or_else(|| {
            source.problem(format!(
                "needs the variable {name}: export it, or set it in .env"
            ))
        }),
        (None, None) => {
            Err(source.problem("needs `file` or `environment`, because no engine can supply it"))
        }
    }
}

fn command(value: &Value) -> Result<Vec<String>, String> {
    match value.as_text() {
        Some(text) => words::split(text).map_err(|it| value.problem(it)),
        None => value
            .items()
            .iter()
            .map(|it| it.text().map(str::to_string))
            .collect(),
    }
}

/// Returns the service's own health command, which is empty if it disables the check.
pub(crate) fn health_command(service: &Value) -> Result<Option<Vec<String>>, String> {
    if service.flag_at("healthcheck.disable", false)? {
        return Ok(Some(Vec::new()));
    }
    let Some(test) = service.get("healthcheck.test") else {
        return Ok(None);
    };
    let words = match test.as_text() {
        Some(text) => vec!["CMD-SHELL".to_string(), text.to_string()],
        None => command(test)?,
    };
    match words
        .split_first()
        .map(|(kind, rest)| (kind.as_str(), rest))
    {
        None => Ok(None),
        Some(("NONE", _)) => Ok(Some(Vec::new())),
        Some(("CMD", rest @ [_, ..])) => Ok(Some(rest.to_vec())),
        Some(("CMD-SHELL", rest @ [_, ..])) => Ok(Some(
            [&["/bin/sh".to_string(), "-c".to_string()], rest].concat(),
        )),
        Some(_) => {
            Err(test.problem("must be `[NONE]`, or `CMD` or `CMD-SHELL` followed by a command"))
        }
    }
}
