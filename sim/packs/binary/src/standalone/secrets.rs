//! Replaces each secret of an export with a marker.
//!
//! The runtime gives all markers of one name the same dummy value, so a client and its server still agree.

use serde_json::Value as Json;
use squall_input::secrets::{ESCAPED_VARIABLE, Secrets, is_dotenv};
use std::collections::BTreeSet;

/// Returns the suffix of the encoding that a script uses for the one that has `suffix` in a plan.
fn script_suffix(suffix: &str) -> &str {
    match suffix {
        ":base64" => suffix,
        _ if suffix.starts_with(":url") => ":url",
        _ => "",
    }
}

/// Returns a name that can follow `RIG_` in a variable.
fn marker_name(name: &str) -> String {
    let name = name
        .to_uppercase()
        .replace(|it: char| !it.is_ascii_alphanumeric(), "_");
    name.trim_matches('_').to_string()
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
pub struct HiddenSecrets {
    /// The secrets by the names that plans use.
    of_system: Secrets,
    /// All secrets by the names of their markers.
    marked: Secrets,
}

impl HiddenSecrets {
    /// Combines the secrets of a system with those in the requests of `plan`, which is its text. A plan
    /// must store those, but a script can do without.
    pub(super) fn new(of_system: &Secrets, plan: &str) -> HiddenSecrets {
        let of_plan = squall_scenario::secrets::in_requests(plan);
        let all = of_system.into_iter().chain(&of_plan);
        let named = Vec::from_iter(all.map(|(name, value)| (marker_name(name), value.clone())));
        HiddenSecrets {
            of_system: of_system.clone(),
            marked: Secrets::of_values(&named),
        }
    }

    pub(super) fn hide(&self, text: &str) -> String {
        // The requests of a plan already have variables.
        let filled = self.of_system.fill_variables(text);
        let marker = |name: &str, suffix: &str| format!("<secret:{name}{}>", script_suffix(suffix));
        let hidden = self.marked.replace_values(&filled, &marker);
        hidden.replace(ESCAPED_VARIABLE, "${env.")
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
        self.marked.are_in(bytes)
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = String> {
        (&self.marked).into_iter().map(|(name, _)| {
            format!(
                "the secret {name} is left out, as are scripts and crash files that contain it. If a \
                 dummy value does not work, set RIG_{name}"
            )
        })
    }
}
