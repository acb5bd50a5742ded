//! Finds credentials in a configuration, and replaces each by a marker wherever it occurs.
//!
//! The runtime gives all markers of one name the same dummy value, so a client and its server still agree.

use super::python::visit;
use crate::SystemFile;
use regex_lite::Regex;
use serde_json::Value as Json;
use squall_collections::internal::DynSort;

/// A name that suggests a credential, and the scheme that may precede its value.
const NAME: &str = r"(?i)([\w-]*(?:pass|passwd|password|pwd|secret[\w-]*|token|[_-]key|apikey|authorization|masterauth|cookie))";
const SCHEME: &str = r"(?:(?:bearer|token|basic) (?:[^\s:]*:)?)?";

/// The rest of a setting in a text, and of a variable or a header. A shorter value is a word such as `test`.
const IN_TEXT: [&str; 2] = [r#"["']?[ \t]*[=: ][ \t]*["']?"#, r#"([^\s"',;&]{6,})"#];
const WHOLE: [&str; 2] = ["\0", "(.{6,})"];

/// The starts of values that are flags or paths.
const NOT_SECRET: [&str; 9] = [
    "--", "./", "/data", "/etc/", "/opt/", "/run/", "/tmp/", "/usr/", "/var/",
];

const URL: &str = r"(\w+)://[^\s:/@]*:([^\s/@]{6,})@";
const PEM: &str = r"(?s)-----BEGIN [A-Z ]*(PRIVATE KEY)-----\s*(.*?)\s*-----END";

/// The names and the values of the credentials that an export leaves out.
pub struct HiddenSecrets(Vec<(String, String)>);

impl HiddenSecrets {
    /// Searches the arguments, variables, files and requests in `tree`.
    pub(super) fn find(file: &SystemFile, tree: &Json) -> HiddenSecrets {
        let (mut texts, mut public) = (Vec::new(), vec!["password secret".to_string()]);
        visit(tree, &mut |key, value| match (key, value) {
            ("env" | "headers" | "files", Json::Object(all)) => {
                let separator = if key == "files" { "\n" } else { WHOLE[0] };
                let pairs = all
                    .iter()
                    .filter_map(|(name, it)| Some((name, it.as_str()?)));
                texts.extend(pairs.map(|(name, it)| format!("{name}{separator}{it}")));
            }
            ("args", Json::Array(all)) => {
                texts.push(Vec::from_iter(all.iter().filter_map(Json::as_str)).join(" "));
            }
            ("body" | "path" | "send", Json::String(text)) => texts.push(text.clone()),
            // A password such as `postgres` is also a part of names that must stay.
            ("executable" | "role", Json::String(name)) => public.push(name.to_lowercase()),
            _ => {}
        });
        let mut found = Vec::from_iter(file.document.secrets().cloned());
        let settings =
            [WHOLE, IN_TEXT].map(|[separator, value]| [NAME, separator, SCHEME, value].concat());
        for pattern in settings.iter().map(String::as_str).chain([URL, PEM]) {
            let pattern = Regex::new(pattern).expect("the pattern is valid");
            let matches = texts.iter().flat_map(|it| pattern.captures_iter(it));
            let matches = matches.map(|it| (it[1].to_string(), it[2].to_string()));
            found.extend(matches.filter(|(_, value)| {
                let is_public = public.iter().any(|it| it.contains(&value.to_lowercase()));
                !is_public
                    && !value.contains("${")
                    && !NOT_SECRET.iter().any(|it| value.starts_with(it))
            }));
        }
        let mut all = Vec::<(String, String)>::new();
        for (name, value) in found {
            let name = name
                .to_uppercase()
                .replace(|it: char| !it.is_ascii_alphanumeric(), "_");
            let mut name = name.trim_matches('_').to_string();
            if all.iter().any(|it| it.0 == name) {
                name += &format!("_{}", all.len() + 1);
            }
            if all.iter().all(|it| it.1 != value) {
                all.push((name, value));
            }
        }
        // One value may contain another.
        all.dyn_sort_by_key(|it| usize::MAX - it.1.len());
        HiddenSecrets(all)
    }

    pub(super) fn hide(&self, text: &str) -> String {
        let hide = |text: String, it: &(String, String)| {
            text.replace(&it.1, &format!("<secret:{}>", it.0))
        };
        self.0.iter().fold(text.to_string(), hide)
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
        (self.0.iter()).any(|it| memchr::memmem::find(bytes, it.1.as_bytes()).is_some())
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(name, _)| {
            format!(
                "the secret {name} is left out, as are scripts and crash files that contain it. If a \
                 dummy value does not work, set RIG_{name}"
            )
        })
    }
}
