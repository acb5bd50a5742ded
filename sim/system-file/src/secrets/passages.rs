//! Divides a system file or a Compose file into the texts that the rule for secrets examines.
//!
//! Every scalar belongs to a passage, so a new key is searched without a change here.

use crate::template::Template;
use squall_input::secrets::{
    Found, find_in_arguments, find_in_file, find_in_setting, find_in_text, find_in_variable,
};
use squall_scenario::yaml::{Kind, Node};

/// The mappings whose keys name their values. Elsewhere, a key such as `auth` may be a role or an event.
const SETTINGS: &str = "annotations args driver_opts environment form headers json labels options";

/// The way in which a program reads a passage.
pub(super) enum Form {
    Variable(String),
    Setting(String),
    /// The contents of the file with this path.
    File(String),
    Arguments,
    Text,
}

/// A text, or the words of one command.
pub(super) struct Passage {
    pub(super) form: Form,
    pub(super) words: Vec<Template>,
}

impl Passage {
    pub(super) fn new(form: Form, text: Template) -> Passage {
        let words = vec![text];
        Passage { form, words }
    }

    /// Returns the secrets that the passage has if its templates expand to `words`.
    pub(super) fn search(&self, words: &[&str]) -> Found {
        match &self.form {
            Form::Variable(name) => find_in_variable(name, words[0]),
            Form::Setting(name) => find_in_setting(name, words[0]),
            Form::File(path) => find_in_file(path, words[0]),
            Form::Arguments => find_in_arguments(words),
            Form::Text => find_in_text(words[0]),
        }
    }
}

/// The language of a YAML file.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Dialect {
    SystemFile,
    Compose,
}

impl Dialect {
    pub(super) fn template(self, text: &str) -> Template {
        match self {
            Dialect::SystemFile => {
                // A request may encode a placeholder, whose value is as secret as without that.
                let plain = text.replace(":base64}", "}");
                Template::parse(&plain).unwrap_or_else(|_| Template::literal(text))
            }
            Dialect::Compose => Template::literal(text),
        }
    }
}

pub(super) fn text_of(node: &Node) -> Option<&str> {
    match &node.kind {
        Kind::Scalar(text) => Some(text),
        Kind::List(_) | Kind::Map(_) => None,
    }
}

pub(super) fn entries(node: &Node) -> impl Iterator<Item = (&str, &Node)> {
    let all = match &node.kind {
        Kind::Map(all) => &all[..],
        Kind::Scalar(_) | Kind::List(_) => &[],
    };
    all.iter()
        .filter_map(|(key, value)| Some((text_of(key)?, value)))
}

/// Returns the passages of the mapping `tree`.
pub(super) fn passages(tree: &Node, dialect: Dialect) -> Vec<Passage> {
    let mut all = Vec::new();
    add(&mut all, "", tree, dialect);
    all
}

/// Adds the passages of the collections and entries in `node`, which is in the section `section`.
fn add(all: &mut Vec<Passage>, section: &str, node: &Node, dialect: Dialect) {
    let has_settings = SETTINGS.split(' ').any(|name| name == section);
    if let Kind::List(items) = &node.kind {
        items
            .iter()
            .for_each(|item| add(all, section, item, dialect));
    }
    for (key, value) in entries(node) {
        match &value.kind {
            Kind::Scalar(text) if section == "files" && dialect == Dialect::SystemFile => {
                let contents = Template::parse_file(text);
                all.push(Passage::new(Form::File(key.to_string()), contents));
            }
            // The caller has these as variables.
            Kind::Scalar(_) if section == "env" && dialect == Dialect::SystemFile => {}
            Kind::Scalar(text) => {
                let is_named = key.starts_with("x-") || !key.contains(char::is_lowercase);
                let form = if section == "environment" && !text.contains('$') {
                    Form::Variable(key.to_string())
                } else if has_settings || is_named {
                    Form::Setting(key.trim_start_matches("x-").to_string())
                } else {
                    Form::Text
                };
                all.push(Passage::new(form, dialect.template(text)));
            }
            Kind::List(items) => {
                // The meaning of a short option depends on the program.
                let program = node.get("binary").filter(|_| key == "args");
                let words = program.into_iter().chain(items).filter_map(text_of);
                all.push(Passage {
                    form: Form::Arguments,
                    words: words.map(|word| dialect.template(word)).collect(),
                });
            }
            Kind::Map(_) => {}
        }
        add(
            all,
            if has_settings { section } else { key },
            value,
            dialect,
        );
    }
}
