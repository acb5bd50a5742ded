//! Combines Compose files, with those that they include or extend, into one project.

use super::{
    files::{Files, clean},
    long_syntax, scalars,
    value::{Origin, Value},
    variables::Variables,
};
use squall_input::escape;
use squall_scenario::{
    parse_documents,
    yaml::{Kind, Node, suggest},
};
use std::{
    path::{Path, PathBuf},
    rc::Rc,
};

/// The longest chain of `include` or `extends`.
const DEPTH_MAX: usize = 16;

/// The most times that a project may read a Compose file.
const READS_MAX: usize = 1000;

const NAME_VARIABLE: &str = "COMPOSE_PROJECT_NAME";

/// The files that define a project.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The Compose files, of which later ones override earlier ones.
    pub files: Vec<PathBuf>,
    /// The files that replace `.env`.
    pub env_files: Vec<PathBuf>,
    /// The project's name, unless the files or the variables have one. `None` is its directory's.
    pub default_name: Option<String>,
}

/// The merged contents of Compose files.
pub struct Project {
    /// The name, which is part of the names of built images.
    pub name: String,
    /// The Compose files and the `.env` files that were read.
    pub inputs: Vec<PathBuf>,
    pub(crate) sources: Sources,
    /// True if the name is [`Sources::default_name`], which Compose itself does not know.
    pub(crate) has_given_name: bool,
    pub(crate) root: Value,
    pub(crate) variables: Variables,
    pub(crate) files: Files,
}

impl Project {
    /// Reads a project with the variables of this process.
    ///
    /// # Errors
    /// If a file is missing or invalid, or a required variable has no value.
    pub fn load(sources: &Sources, files: Files) -> Result<Project, String> {
        let paths = Vec::from_iter(sources.files.iter().map(|it| clean(it)));
        let dir = parent(paths.first().ok_or("no Compose file is given")?);
        let mut reader = Reader {
            files: files.clone(),
            inputs: Vec::new(),
        };
        let mut variables = reader.variables(
            &Variables::default(),
            dir,
            sources.env_files.iter().map(|it| clean(it)).collect(),
        )?;
        let default = sources.default_name.clone().or_else(|| {
            let dir = clean(&std::path::absolute(dir.join(".")).ok()?);
            Some(dir.file_name()?.to_string_lossy().into_owned())
        });
        let (name, is_default) = reader.name(&paths, &variables, &default.unwrap_or_default())?;
        variables
            .defaults
            .insert(NAME_VARIABLE.into(), name.clone());
        let root = reader.merged(&paths, dir, &variables, 0)?;
        let root = root
            .filter(|it| it.get("services").is_some())
            .ok_or_else(|| {
                format!(
                    "{}:1: a Compose file needs the key `services`",
                    paths[0].display()
                )
            })?;
        Ok(Project {
            name,
            inputs: reader.inputs,
            sources: sources.clone(),
            has_given_name: is_default && sources.default_name.is_some(),
            root,
            variables,
            files,
        })
    }

    /// Replaces the variables in `text` with the values that they have for a service.
    ///
    /// # Errors
    /// If there is no such service, or the substitution is invalid.
    pub fn substitute(&self, service: &str, text: &str) -> Result<String, String> {
        let service = self.declared("services", service)?;
        service
            .get("image")
            .unwrap_or(service)
            .origin
            .variables
            .substitute(text)
    }

    /// Returns the names of all services, even of those that are not enabled.
    pub fn services(&self) -> Vec<String> {
        let all = self.root.entries_at("services").unwrap_or_default();
        all.iter().map(|it| it.key.clone()).collect()
    }

    /// Returns the paths that would have changed the result so far, if they had existed.
    pub fn absent_inputs(&self) -> Vec<PathBuf> {
        self.files.absent.borrow().iter().cloned().collect()
    }

    /// Returns the entry `name` of a top-level section such as `services`. An error has no location.
    pub(crate) fn declared(&self, section: &str, name: &str) -> Result<&Value, String> {
        declared(&self.root, section, name)
    }
}

fn declared<'v>(root: &'v Value, section: &str, name: &str) -> Result<&'v Value, String> {
    let all = root.entries_at(section)?;
    all.iter().find(|it| it.key == name).ok_or_else(|| {
        let help = match &Vec::from_iter(all.iter().map(|it| it.key.as_str()))[..] {
            [] => "declare it there".to_string(),
            names => suggest(name, names),
        };
        escape(&format!(
            "the top-level `{section}` has no `{name}`: {help}"
        ))
        .into_owned()
    })
}

fn parent(file: &Path) -> &Path {
    file.parent().unwrap_or(file)
}

fn combine(earlier: &mut Option<Value>, later: Value) {
    match earlier {
        Some(earlier) => earlier.apply(later),
        None => *earlier = Some(later),
    }
}

struct Reader {
    files: Files,
    inputs: Vec<PathBuf>,
}

impl Reader {
    fn variables(
        &mut self,
        outer: &Variables,
        dir: &Path,
        mut paths: Vec<PathBuf>,
    ) -> Result<Variables, String> {
        if paths.is_empty() {
            paths.extend(Some(dir.join(".env")).filter(|it| self.files.is_file(it)));
        }
        self.inputs.extend_from_slice(&paths);
        outer.extended(&paths, &self.files)
    }

    /// Returns the project's name, and whether that is the `default`.
    fn name(
        &mut self,
        paths: &[PathBuf],
        variables: &Variables,
        default: &str,
    ) -> Result<(String, bool), String> {
        let mut names = vec![default.to_string()];
        for path in paths {
            for node in self.parse(path)?.iter().filter_map(|it| it.get("name")) {
                if let (Kind::Scalar(text), false) = (&node.kind, node.is_null()) {
                    // An error is reported later, with its location.
                    names.extend(variables.substitute(text).ok());
                }
            }
        }
        names.extend(variables.get(NAME_VARIABLE));
        let is_default = names[1..].iter().all(String::is_empty);
        let mut name = names
            .into_iter()
            .rfind(|it| !it.is_empty())
            .unwrap_or_default()
            .to_lowercase();
        name.retain(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        match name.trim_start_matches(['-', '_']) {
            "" => Err(format!(
                "{}:1: the project needs a name of ASCII letters: add `name`",
                paths[0].display()
            )),
            name => Ok((name.to_string(), is_default)),
        }
    }

    fn parse(&mut self, path: &Path) -> Result<Vec<Node>, String> {
        self.inputs.push(path.to_path_buf());
        parse_documents(&self.files.text(path)?, scalars::canonical).map_err(|error| {
            let help = error
                .help
                .as_ref()
                .map_or(String::new(), |it| format!(": {it}"));
            let text = format!(
                "{}:{}: {}{help}",
                path.display(),
                error.position().0,
                error.message
            );
            escape(&text).into_owned()
        })
    }

    fn documents(
        &mut self,
        file: &Path,
        dir: &Path,
        variables: &Variables,
    ) -> Result<Vec<Value>, String> {
        let origin = Rc::new(Origin {
            file: file.into(),
            dir: dir.into(),
            variables: variables.clone(),
        });
        let convert = |node: &Node| {
            let mut root = Value::of(node, "", node.place.line, &origin)?;
            root.entries().map_err(|_| {
                root.error("a Compose file must be a mapping with the key `services`")
            })?;
            if let Some(services) = root.entry_mut("services") {
                services.entries()?;
                services
                    .entries_mut()
                    .iter_mut()
                    .try_for_each(long_syntax::rewrite)?;
            }
            Ok(root)
        };
        self.parse(file)?.iter().map(convert).collect()
    }

    fn merged(
        &mut self,
        paths: &[PathBuf],
        dir: &Path,
        variables: &Variables,
        depth: usize,
    ) -> Result<Option<Value>, String> {
        let mut all = None;
        for path in paths {
            for mut document in self.documents(path, dir, variables)? {
                let mut visible = None;
                for item in document.items_at("include") {
                    if let Some(included) = self.include(item, depth)? {
                        combine(&mut visible, included.clone());
                        combine(&mut all, included);
                    }
                }
                combine(&mut visible, document.clone());
                if let (Some(services), Some(visible)) = (document.entry_mut("services"), &visible)
                {
                    for service in services.entries_mut() {
                        *service = self.extended(service, visible, 0)?;
                    }
                }
                combine(&mut all, document);
                all.iter_mut().for_each(Value::prune);
            }
        }
        Ok(all)
    }

    fn check_depth(&self, at: &Value, depth: usize) -> Result<(), String> {
        if depth < DEPTH_MAX && self.inputs.len() < READS_MAX {
            return Ok(());
        }
        Err(at.problem(format!(
            "is circular, or exceeds {DEPTH_MAX} levels or {READS_MAX} files"
        )))
    }

    fn local_file(&self, value: &Value) -> Result<PathBuf, String> {
        let path = Some(value.path()?).filter(|it| self.files.is_file(it));
        path.ok_or_else(|| value.expected("an existing local file"))
    }

    fn include(&mut self, item: &Value, depth: usize) -> Result<Option<Value>, String> {
        self.check_depth(item, depth)?;
        let files = |all: &[Value]| {
            all.iter()
                .map(|it| self.local_file(it))
                .collect::<Result<Vec<_>, _>>()
        };
        let paths = files(item.get("path").unwrap_or(item).items())?;
        let env_files = files(item.items_at("env_file"))?;
        let dir = match (item.get("project_directory"), paths.first()) {
            (Some(dir), _) => dir.path()?,
            (None, Some(first)) => parent(first).to_path_buf(),
            (None, None) => return Err(item.expected("a path")),
        };
        let variables = self.variables(&item.origin.variables, &dir, env_files)?;
        self.merged(&paths, &dir, &variables, depth + 1)
    }

    /// Returns `service`, which is part of `document`, applied to the service that it extends.
    fn extended(
        &mut self,
        service: &Value,
        document: &Value,
        depth: usize,
    ) -> Result<Value, String> {
        let Some(extends) = service.get("extends") else {
            return Ok(service.clone());
        };
        self.check_depth(extends, depth)?;
        let mut other = None;
        if let Some(file) = extends.get("file") {
            let path = self.local_file(file)?;
            for part in self.documents(&path, parent(&path), &file.origin.variables)? {
                combine(&mut other, part);
            }
            other
                .as_ref()
                .ok_or_else(|| file.expected("a file with services"))?;
        }
        let document = other.as_ref().unwrap_or(document);
        let name = extends
            .as_text()
            .map_or_else(|| extends.required("service")?.text(), Ok)?;
        let base = declared(document, "services", name).map_err(|it| extends.error(it))?;
        let mut result =
            service.derive(&service.key, self.extended(base, document, depth + 1)?.data);
        result.apply(service.clone());
        Ok(result)
    }
}
