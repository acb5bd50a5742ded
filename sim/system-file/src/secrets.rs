//! Collects the secrets of a system: those of its variables, its parameters and its `.env*` files.

use super::{
    document::Document,
    dotenv_files::variables_below,
    template::{Template, Values},
    topology::SYSTEM_DIR,
};
use squall_input::secrets::{
    Found, Secrets, find_in_private_variable, find_in_variable, is_public,
};
use squall_scenario::yaml::{Kind, Node};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// The stand-in for a placeholder whose value is known only during a run.
const UNKNOWN: &str = "\u{1}";

/// The length of the shortest part of a secret that is hidden, if placeholders supply the rest.
const PART_LEN_MIN: usize = 6;

/// The parts of a system file that decide what is secret. They come from its tree, so that they cover
/// every level, and are known even if the file has errors.
#[derive(Default)]
pub(super) struct Written {
    variables: Vec<(String, String)>,
    /// The name of a parameter with each of its values.
    params: Vec<(String, String)>,
    /// The names of the system, its roles, its images and its programs.
    names: Vec<String>,
    /// The paths on the host that programs can read.
    paths: Vec<String>,
}

fn entries(node: &Node) -> impl Iterator<Item = (&str, &Node)> {
    let all = match &node.kind {
        Kind::Map(all) => &all[..],
        Kind::Scalar(_) | Kind::List(_) => &[],
    };
    all.iter().filter_map(|(key, value)| match &key.kind {
        Kind::Scalar(key) => Some((key.as_str(), value)),
        Kind::Map(_) | Kind::List(_) => None,
    })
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

impl Written {
    pub(super) fn of(tree: &Node) -> Written {
        let mut written = Written::default();
        (written.params).extend(tree.get("params").into_iter().flat_map(named_texts));
        written.visit(tree);
        written
    }

    fn visit(&mut self, node: &Node) {
        if let Kind::List(items) = &node.kind {
            items.iter().for_each(|item| self.visit(item));
        }
        for (key, value) in entries(node) {
            let is_scalar = matches!(value.kind, Kind::Scalar(_));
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
    pub(super) fn secrets(&self) -> Found {
        let mut found = Found::new();
        for (name, value) in &self.params {
            found.extend(find_in_variable(name, value));
        }
        for (name, source) in &self.variables {
            found.extend(self.secrets_of_variable(name, source));
        }
        found.retain(|(name, value)| !self.is_choice(name, value));
        found
    }

    /// Searches the value that a variable has with each value of each of its parameters.
    fn secrets_of_variable(&self, name: &str, source: &str) -> Found {
        let template = Template::parse(source).unwrap_or_else(|_| Template::literal(source));
        let unknown = |it: &str| (it.to_string(), Ok(UNKNOWN.to_string()));
        let mut values = Values::from_iter(template.placeholders().map(unknown));
        values.insert("system_dir".into(), Ok(SYSTEM_DIR.into()));
        let search = |values: &Values| find_in_variable(name, &template.expand(values));
        let mut parts = Found::new();
        for (name, secret) in search(&values) {
            // A word around a placeholder, as in `cluster-{id}`, occurs in other text too.
            let is_kept = |it: &&str| *it == secret || (it.len() >= PART_LEN_MIN && !is_word(it));
            let kept = secret.split(UNKNOWN).filter(is_kept);
            parts.extend(kept.map(|it| (name.clone(), it.to_string())));
        }
        for (param, value) in &self.params {
            let (placeholder, mut values) = (format!("param.{param}"), values.clone());
            if !template.uses(&placeholder) {
                continue;
            }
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
    pub(super) fn protect(&self, document: &mut Document, dir: &Path) -> Found {
        let inputs = document.compose_inputs();
        let compose_dirs = inputs.filter_map(|it| Some(it.parent()?.to_path_buf()));
        let mut roots: Vec<PathBuf> = vec![dir.to_path_buf()];
        roots.extend(self.paths.iter().map(|it| dir.join(it)).chain(compose_dirs));
        let dotenv = variables_below(&roots);

        let mut own = Found::new();
        for (name, value) in &dotenv {
            own.extend(find_in_variable(name, value));
        }
        own.extend(self.secrets());
        for name in document
            .test
            .iter()
            .flat_map(|it| &it.inherit)
            .flat_map(|it| &it.0)
        {
            let value = std::env::var(&name.0).unwrap_or_default();
            own.extend(find_in_private_variable(&name.0, &value));
        }
        // Hiding a password that is also the name of a program would garble every text about it.
        let variables = dotenv.iter().chain(&self.variables).map(|it| &it.0);
        let roles = document.nodes.0.iter().map(|it| &it.1);
        let images = roles.filter_map(|role| Some(&role.container.image.as_ref()?.0));
        let names = self.names.iter().chain(images).chain(variables);
        own.retain(|it| !is_public(&it.1, names.clone().map(String::as_str)));

        let mut all = Vec::from_iter(document.service_secrets().cloned().chain(own));
        let known = Secrets::of_values(&all);
        let restored = squall_supervisor::restored_secrets().into_iter();
        all.extend(restored.filter(|(_, text)| !known.are_in(text.as_bytes())));
        let secrets = Arc::new(Secrets::of_values(&all));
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
        all
    }
}
