//! Finds credentials in a configuration, and replaces each by a marker wherever it occurs.
//!
//! The runtime gives all markers of one name the same dummy value, so a client and its server still agree.

use super::python::visit;
use crate::SystemFile;
use serde_json::Value as Json;
use squall_input::secrets::{
    ESCAPED_VARIABLE, Secrets, find_in_arguments, find_in_setting, find_in_text, find_in_variable,
    is_dotenv, is_public,
};
use std::collections::BTreeSet;

/// The suffix of each encoding in a plan, and that of the encoding which a script uses for it.
const SUFFIXES: [(&str, &str); 7] = [
    ("", ""),
    (":url", ":url"),
    (":url-path", ":url"),
    (":url-form", ":url"),
    (":json", ""),
    (":json-ascii", ""),
    (":base64", ":base64"),
];

/// Returns a name that can follow `RIG_` in a variable.
fn marker_name(name: &str) -> String {
    let name = name
        .to_uppercase()
        .replace(|it: char| !it.is_ascii_alphanumeric(), "_");
    name.trim_matches('_').to_string()
}

/// Returns the secret of a file such as `db.password`, whose only line is one.
fn whole_file(name: &str, text: &str) -> Vec<(String, String)> {
    if text.trim().contains(char::is_whitespace) {
        vec![]
    } else {
        find_in_setting(name.rsplit('/').next().unwrap_or(name), text.trim())
    }
}

/// Replaces the contents of each `.env*` file of `nodes` with a marker, and returns a note for each.
pub(super) fn omit_dotenv_files(nodes: &mut Json) -> BTreeSet<String> {
    let nodes = nodes.as_array_mut().into_iter().flatten();
    let files = nodes.filter_map(|node| node.get_mut("files")?.as_object_mut());
    let omit = |(path, contents): (&String, &mut Json)| {
        let name = format!("FILE_{}", marker_name(path));
        *contents = format!("<secret:{name}>").into();
        format!("the file {path} is left out. Set RIG_{name} to its contents")
    };
    let dotenv = files.flatten().filter(|it| is_dotenv(it.0.as_ref()));
    dotenv.map(omit).collect()
}

/// The names and the values of the credentials that an export leaves out.
pub struct HiddenSecrets(Secrets);

impl HiddenSecrets {
    /// Searches the arguments, variables, files and requests in `tree`.
    pub(super) fn find(file: &SystemFile, tree: &Json) -> HiddenSecrets {
        let (mut found, mut public) = (Vec::new(), Vec::new());
        visit(tree, &mut |key, value| match (key, value) {
            ("env" | "headers" | "files", Json::Object(all)) => {
                let texts = all
                    .iter()
                    .filter_map(|(name, it)| Some((name, it.as_str()?)));
                found.extend(texts.flat_map(|(name, text)| match key {
                    "files" if is_dotenv(name.as_ref()) => vec![],
                    "files" => [find_in_text(text), whole_file(name, text)].concat(),
                    "env" => find_in_variable(name, text),
                    _ => find_in_setting(name, text),
                }));
            }
            ("args", Json::Array(all)) => {
                found.extend(find_in_arguments(&Vec::from_iter(
                    all.iter().filter_map(Json::as_str),
                )));
            }
            ("body" | "path" | "send", Json::String(text)) => found.extend(find_in_text(text)),
            // A password such as `postgres` is also a part of names that must stay.
            ("executable" | "role", Json::String(name)) => public.push(name.clone()),
            _ => {}
        });
        found.retain(|(_, value)| !is_public(value, public.iter().map(String::as_str)));
        let named = file.secrets().cloned().chain(found);
        let named = Vec::from_iter(named.map(|(name, value)| (marker_name(&name), value)));
        HiddenSecrets(Secrets::of_values(&named))
    }

    pub(super) fn hide(&self, text: &str) -> String {
        // The requests of a plan already have variables.
        let unescaped = |text: String| text.replace(ESCAPED_VARIABLE, "${env.");
        let mut text = unescaped(self.0.to_variables(text));
        for (name, _) in self.0.values() {
            for (suffix, in_script) in SUFFIXES {
                let marker = format!("<secret:{name}{in_script}>");
                text = text.replace(&format!("${{env.{name}{suffix}}}"), &marker);
            }
        }
        unescaped(text)
    }

    pub(super) fn hide_in(&self, tree: &mut Json) {
        match tree {
            Json::String(text) => *text = self.hide(text),
            Json::Array(items) => items.iter_mut().for_each(|it| self.hide_in(it)),
            Json::Object(fields) => fields.values_mut().for_each(|it| self.hide_in(it)),
            _ => {}
        }
    }

    /// Returns whether `bytes` contain one of the values.
    pub fn are_in(&self, bytes: &[u8]) -> bool {
        self.0.are_in(bytes)
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = String> {
        self.0.values().iter().map(|(name, _)| {
            format!(
                "the secret {name} is left out, as are scripts and crash files that contain it. If a \
                 dummy value does not work, set RIG_{name}"
            )
        })
    }
}
