//! Applies the rule for secrets to the requests of a scenario, and keeps secrets out of its text.

use crate::yaml::{Kind, Node, document_tree, emit};
use serde_yaml::Value as Yaml;
use squall_input::secrets::{Found, Secrets, find_in_setting, find_in_text, variable_name};

/// The section with the texts that a scenario sends to programs.
const REQUESTS: &str = "resend";

/// The sections in which a variable can take the place of a secret.
const CONCEALED: [&str; 2] = ["about", REQUESTS];

fn tree_of(source: &str) -> Option<Node> {
    document_tree("", &squall_input::normalize(source)).ok()
}

fn find(node: &Node, key: &str) -> Found {
    match &node.kind {
        Kind::Scalar(text) => match (key, text.split_once(':')) {
            ("headers", Some((name, value))) => find_in_setting(name.trim(), value.trim()),
            // That names a variable and a field, as in `token = /session/token`.
            ("keep", _) => vec![],
            _ => find_in_text(text),
        },
        Kind::List(items) => items.iter().flat_map(|item| find(item, key)).collect(),
        Kind::Map(entries) => {
            let all = entries.iter();
            all.flat_map(|(key, value)| find(value, key.as_text().unwrap_or_default()))
                .collect()
        }
    }
}

/// Returns the secrets in the requests of the scenario or plan in `source`.
pub fn in_requests(source: &str) -> Found {
    let tree = tree_of(source);
    let requests = tree.as_ref().and_then(|tree| tree.get(REQUESTS));
    requests.map_or_else(Vec::new, |requests| find(requests, REQUESTS))
}

/// Returns the secrets that a YAML file defines, if it is a scenario. Their names start with its own.
///
/// A plan defines none. It has a variable for each secret of its project, and needs its other values.
pub fn defined_by(source: &str) -> Found {
    let tree = source.contains(REQUESTS).then(|| tree_of(source)).flatten();
    let tree = tree.filter(|tree| tree.get("world_seed").is_none());
    let Some(name) = tree.as_ref().and_then(|tree| tree.get("name")?.as_text()) else {
        return vec![];
    };
    let named = |(own, value)| (format!("{}_{own}", variable_name(name)), value);
    in_requests(source).into_iter().map(named).collect()
}

fn converted(node: &Node, change: &dyn Fn(&str) -> String) -> Yaml {
    match &node.kind {
        Kind::Scalar(_) if node.is_null() => Yaml::Null,
        Kind::Scalar(text) => change(text).into(),
        Kind::List(items) => items.iter().map(|item| converted(item, change)).collect(),
        Kind::Map(entries) => {
            let entry = |(key, value): &(Node, Node)| {
                (converted(key, &str::to_string), converted(value, change))
            };
            Yaml::Mapping(entries.iter().map(entry).collect())
        }
    }
}

/// Returns `source` with a variable such as `${env.NAME}` for each secret in its requests and its
/// description, or `None` if they have none. Only the comments at the top remain.
pub fn concealed(source: &str, secrets: &Secrets) -> Option<String> {
    let tree = secrets
        .are_in(source.as_bytes())
        .then(|| tree_of(source))??;
    let original = converted(&tree, &str::to_string);
    let mut document = original.clone();
    for key in CONCEALED {
        if let Some(section) = tree.get(key) {
            document[key] = converted(section, &|text| secrets.add_variables(text));
        }
    }
    let comments = source.lines().take_while(|line| line.starts_with('#'));
    let comments = String::from_iter(comments.map(|line| format!("{}\n", secrets.hide(line))));
    (document != original).then(|| comments + &emit(&document))
}
