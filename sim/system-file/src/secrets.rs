//! Collects the secrets of a system: those of its file, of the files that this names, and of the project's
//! `.env*` files and scenarios.

mod environment;
mod host_files;
mod passages;

use super::{
    document::Document,
    dotenv_files::{is_yaml, private_files_below},
    template::{Template, Values},
    topology::SYSTEM_DIR,
};
use passages::{Dialect, Form, Passage, entries, passages, text_of};
use squall_input::secrets::{
    Found, Secrets, find_in_private_variable, find_in_variable, is_dotenv, remove_public,
};
use squall_scenario::{
    parse_documents,
    yaml::{Diagnostic, Kind, Node},
};
use squall_supervisor::{DATA_DIR, host, withheld_files};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

/// The stand-in for a placeholder whose value is known only during a run.
const UNKNOWN: &str = "\u{1}";

/// The length of the shortest part of a secret that is hidden, if placeholders supply the rest.
const PART_LEN_MIN: usize = 6;

/// The parts of a system file that decide what is secret. They come from its tree, so that they cover
/// every level, and are known even if the file has errors.
#[derive(Default)]
pub(super) struct Written {
    /// The values that Squall's environment has supplied.
    from_shell: Found,
    variables: Vec<(String, String)>,
    /// All other texts.
    passages: Vec<Passage>,
    /// The name of a parameter with each of its values.
    params: Vec<(String, String)>,
    /// The names of the system, its roles, its images and its programs.
    names: Vec<String>,
    /// The paths on the host that programs can read.
    paths: Vec<String>,
    /// The sources of `mounts`.
    mounted: Vec<String>,
}

/// Returns the scalars in `node`, apart from its keys.
fn texts(node: &Node) -> Vec<String> {
    match &node.kind {
        Kind::Scalar(text) => vec![text.clone()],
        Kind::List(items) => items.iter().flat_map(texts).collect(),
        Kind::Map(all) => all.iter().flat_map(|it| texts(&it.1)).collect(),
    }
}

/// Returns each scalar in a mapping, with its key.
fn named_texts(node: &Node) -> impl Iterator<Item = (String, String)> {
    entries(node).flat_map(|(name, value)| {
        let all = texts(value).into_iter();
        all.map(move |text| (name.to_string(), text))
    })
}

fn is_word(text: &str) -> bool {
    text.chars()
        .all(|it| it.is_ascii_lowercase() || "-_".contains(it))
}

/// Returns the documents of a YAML file, with their keys that start with `x-`.
fn documents(source: &str) -> Vec<Node> {
    parse_documents(source, |_| None).unwrap_or_default()
}

/// Returns the paths below `{system_dir}` that a text names.
fn named_paths(text: &Template) -> impl Iterator<Item = &str> {
    let is_end = |character: char| character.is_whitespace() || "\"';,:)".contains(character);
    let rests = text.source().split("{system_dir}/").skip(1);
    rests.filter_map(move |rest| rest.split(is_end).next())
}

/// Returns the texts that roles have got from their services, and the contents of copied files.
fn loaded_passages(document: &Document) -> Vec<Passage> {
    let roles = || document.nodes.0.iter().map(|(_, role)| role);
    let mut all = Vec::new();
    for role in roles().filter(|role| role.service.is_some()) {
        let program = role.binary.iter().map(|path| Template::literal(&path.0));
        let arguments = role.args.iter().flat_map(|args| args.0.iter().cloned());
        let health = role.container.health.iter().flat_map(|check| check.words());
        let commands = [
            program.chain(arguments).collect(),
            health.cloned().collect(),
        ];
        all.extend(commands.map(|words| Passage {
            form: Form::Arguments,
            words,
        }));
    }
    for (path, file) in (document.files.0.iter()).chain(roles().flat_map(|role| &role.files.0)) {
        let is_private = file.origin().is_some_and(|from| is_dotenv(from.0.as_ref()));
        // The variables of such a file have been searched, and an archive may lack it.
        let text = file.text(host_files::SIZE_MAX).filter(|_| !is_private);
        all.extend(text.map(|text| Passage::new(Form::File(path.clone()), text)));
    }
    all
}

/// Returns the documents of the Compose files. An archive has them whole, with services that never run.
fn compose_documents(document: &Document) -> Vec<Node> {
    let (withheld, mut seen) = (withheld_files(), BTreeSet::new());
    let paths = document.compose_inputs().filter(|path| is_yaml(path));
    let paths = paths.filter_map(|path| host::canonicalize(&path).ok());
    let shared = paths.filter(|path| !withheld.contains(path) && seen.insert(path.clone()));
    let sources = shared.filter_map(|path| host::read_to_string(&path).ok());
    sources.flat_map(|source| documents(&source)).collect()
}

impl Written {
    /// Reads `tree`, whose text is `source`, and gives it the secrets that it takes from the shell.
    pub(super) fn read(&mut self, source: &str, tree: &mut Node) -> Result<(), Diagnostic> {
        let filled = environment::fill(tree, &mut self.from_shell);
        (self.params).extend(tree.get("params").into_iter().flat_map(named_texts));
        self.visit(tree);
        // The tree lacks the keys that hold anchors, but an archive has them.
        let has_anchors = source.lines().any(|line| line.starts_with("x-"));
        let whole = if has_anchors {
            documents(source)
        } else {
            vec![]
        };
        for tree in [&*tree].into_iter().chain(&whole) {
            self.passages.extend(passages(tree, Dialect::SystemFile));
        }
        filled
    }

    fn visit(&mut self, node: &Node) {
        if let Kind::List(items) = &node.kind {
            items.iter().for_each(|item| self.visit(item));
        }
        for (key, value) in entries(node) {
            let is_scalar = matches!(value.kind, Kind::Scalar(_));
            if key == "mounts" {
                self.mounted.extend(texts(value));
            }
            match key {
                "env" => self.variables.extend(named_texts(value)),
                "protocol" => {
                    let options = entries(value).flat_map(|it| named_texts(it.1));
                    // That is only the name of a key.
                    (self.variables).extend(options.filter(|it| it.0 != "access_key"));
                }
                "params" => {}
                "nodes" => (self.names).extend(entries(value).map(|it| it.0.to_string())),
                "binary" | "image" | "name" if is_scalar => self.names.extend(texts(value)),
                "project" if is_scalar => self.paths.extend(texts(value)),
                // An absolute path is in an image, or belongs to something that is installed.
                "from" | "mounts" | "workdir" => {
                    let paths = texts(value).into_iter();
                    self.paths.extend(paths.filter(|it| !it.starts_with('/')));
                }
                _ => {}
            }
            // A role or a command can have any of those names.
            if key != "params" && (key != "env" || value.get("env").is_some()) {
                self.visit(value);
            }
        }
    }

    /// Returns the secrets that the file itself has, without regard to its names.
    pub(super) fn own_secrets(&self) -> Secrets {
        let others = self.secrets_of(&self.passages);
        Secrets::of_values(&[self.from_shell.clone(), self.of_variables(), others].concat())
    }

    /// Returns the secrets of the parameters and the variables.
    fn of_variables(&self) -> Found {
        let mut found = Found::new();
        for (name, value) in &self.params {
            found.extend(find_in_variable(name, value));
        }
        found.retain(|(name, value)| !self.is_choice(name, value));
        let passage = |(name, source): &(String, String)| {
            Passage::new(
                Form::Variable(name.clone()),
                Dialect::SystemFile.template(source),
            )
        };
        found.extend(self.secrets_of(&Vec::from_iter(self.variables.iter().map(passage))));
        found
    }

    fn secrets_of(&self, passages: &[Passage]) -> Found {
        let all = passages.iter().flat_map(|passage| self.search(passage));
        all.filter(|(name, value)| !self.is_choice(name, value))
            .collect()
    }

    /// Searches the text that a passage has with each value of each of its parameters.
    fn search(&self, passage: &Passage) -> Found {
        let used = BTreeSet::from_iter(passage.words.iter().flat_map(Template::placeholders));
        let unknown = |it: &&str| (it.to_string(), Ok(UNKNOWN.to_string()));
        let mut values = Values::from_iter(used.iter().map(unknown));
        values.insert("system_dir".into(), Ok(SYSTEM_DIR.into()));
        values.insert("data_dir".into(), Ok(DATA_DIR.into()));
        let search = |values: &Values| {
            let words = Vec::from_iter(passage.words.iter().map(|word| word.expand(values)));
            passage.search(&Vec::from_iter(words.iter().map(String::as_str)))
        };
        let mut parts = Found::new();
        for (name, secret) in search(&values) {
            // A word around a placeholder, as in `cluster-{id}`, occurs in other text too.
            let is_kept = |it: &&str| *it == secret || (it.len() >= PART_LEN_MIN && !is_word(it));
            let kept = secret.split(UNKNOWN).filter(is_kept);
            parts.extend(kept.map(|it| (name.clone(), it.to_string())));
        }
        for (param, value) in self.params.iter().filter(|_| !used.is_empty()) {
            let placeholder = format!("param.{param}");
            if !used.contains(&*placeholder) {
                continue;
            }
            let mut values = values.clone();
            values.insert(placeholder, Ok(value.clone()));
            for (name, secret) in search(&values) {
                if value.contains(&secret) {
                    parts.push((name, secret));
                } else if secret.contains(value) && value.len() >= PART_LEN_MIN {
                    parts.push((name, value.clone()));
                }
            }
        }
        parts
    }

    /// Returns the single files of the host that may configure a program.
    fn host_paths(&self, document: &Document, dir: &Path) -> Vec<PathBuf> {
        let of_roles = document.nodes.0.iter().flat_map(|(_, role)| &role.mounts.0);
        let mounted = of_roles.map(|(_, source)| &source.0).chain(&self.mounted);
        let words = self.passages.iter().flat_map(|passage| &passage.words);
        let mut all = Vec::from_iter(words.flat_map(named_paths).map(|path| dir.join(path)));
        for (_, value) in &self.variables {
            all.extend(named_paths(&Template::literal(value)).map(|path| dir.join(path)));
        }
        all.extend(mounted.map(|path| dir.join(path)));
        all
    }

    /// Returns whether `value` selects a mode, as the words in `auth: [none, kerberos]` do.
    fn is_choice(&self, name: &str, value: &str) -> bool {
        let name = name.to_ascii_lowercase();
        let has_others = |param: &str| self.params.iter().any(|it| it.0 == param && it.1 != value);
        is_word(value)
            && !["pass", "pw", "secret"].iter().any(|it| name.contains(it))
            && (self.params.iter()).any(|it| it.1 == value && has_others(&it.0))
    }

    /// Returns all secrets of `document`, whose file is in `dir`, and keeps them out of its plans.
    ///
    /// The order decides which of two values keeps a shared name, and plans refer to that name.
    pub(super) fn protect(&self, document: &mut Document, dir: &Path) -> Secrets {
        let inputs = document.compose_inputs();
        let compose_dirs = inputs.filter_map(|it| Some(it.parent()?.to_path_buf()));
        let mut roots: Vec<PathBuf> = vec![dir.to_path_buf()];
        roots.extend(self.paths.iter().map(|it| dir.join(it)).chain(compose_dirs));
        // The scenarios of a test have no requests.
        let private = private_files_below(&roots, document.test.is_none());
        let (dotenv, compose) = (private.variables, compose_documents(document));

        let mut own = Found::new();
        for (name, value) in &dotenv {
            own.extend(find_in_variable(name, value));
        }
        own.extend(self.of_variables());
        for name in document
            .test
            .iter()
            .flat_map(|it| &it.inherit)
            .flat_map(|it| &it.0)
        {
            let value = std::env::var(&name.0).unwrap_or_default();
            own.extend(find_in_private_variable(&name.0, &value));
        }
        own.extend(self.secrets_of(&self.passages));
        own.extend(self.secrets_of(&loaded_passages(document)));
        for tree in &compose {
            own.extend(self.secrets_of(&passages(tree, Dialect::Compose)));
        }
        own.extend(host_files::secrets_in(&self.host_paths(document, dir)));
        own.extend(private.of_scenarios);
        // Hiding a password that is also the name of a program would garble every text about it.
        let variables = dotenv.iter().chain(&self.variables).map(|it| &it.0);
        let roles = document.nodes.0.iter().map(|it| &it.1);
        let images = roles.filter_map(|role| Some(&role.container.image.as_ref()?.0));
        let names = self.names.iter().chain(images).chain(variables);
        let services = compose.iter().filter_map(|tree| tree.get("services"));
        let services = services.flat_map(entries).flat_map(|(name, service)| {
            [
                name,
                service.get("image").and_then(text_of).unwrap_or_default(),
            ]
        });
        let projects = compose.iter().filter_map(|tree| text_of(tree.get("name")?));
        let names = names.map(String::as_str).chain(services).chain(projects);
        remove_public(&mut own, names);

        let first = self.from_shell.iter().chain(document.service_secrets());
        let mut secrets = Secrets::of_values(first.chain(&own));
        let mut restored = squall_supervisor::restored_secrets();
        restored.retain(|(_, text)| !secrets.are_in(text.as_bytes()));
        if !restored.is_empty() {
            let first = self.from_shell.iter().chain(document.service_secrets());
            secrets = Secrets::of_values(first.chain(&own).chain(&restored));
        }
        for (_, role) in &mut document.nodes.0 {
            if let Some(record) = role.service.as_mut().and_then(|it| it.record.as_mut()) {
                *record = secrets.hide(record).into_owned();
            }
        }
        for (_, choices) in &mut document.params.0 {
            let values = choices.values.iter();
            choices.secret = values
                .filter(|it| secrets.are_in(it.as_bytes()))
                .cloned()
                .collect();
        }
        let expected = document.expected_failures.0.iter_mut();
        let commands = document.commands.0.iter_mut().map(|it| &mut it.1.options);
        let options = commands.chain([&mut document.template_options.options]);
        let roles = document.nodes.0.iter_mut();
        let patterns = (expected.flat_map(|it| &mut it.matches))
            .chain(options.flat_map(|it| &mut it.outages.0))
            .chain(&mut document.fatal.0)
            .chain(roles.flat_map(|it| it.1.fatal.iter_mut().flat_map(|all| &mut all.0)));
        patterns.for_each(|pattern| pattern.set_secrets(secrets.clone()));
        secrets
    }
}
