//! Lists the messages that a selector has passed over, to explain why it never matched.

use squall_history::short_method;
use std::collections::BTreeSet;

/// The most names of requests, and of responses, that are listed.
const NAMES_MAX: usize = 12;

/// The names of requests and of responses.
#[derive(Clone, Default)]
pub(crate) struct SeenMessages([BTreeSet<String>; 2]);

impl SeenMessages {
    pub(crate) fn add(&mut self, is_response: bool, name: &str, port: Option<u16>) {
        let names = &mut self.0[usize::from(is_response)];
        if names.len() > NAMES_MAX {
            return;
        }
        let mut name = match name {
            "" => "another protocol or TLS, which only `any` matches".to_string(),
            name => squall_input::excerpt(short_method(name)),
        };
        name.extend(port.map(|port| format!(" (port {port})")));
        names.insert(name);
    }

    /// Returns a text that lists what was sent in `scope`.
    pub(crate) fn explain(&self, scope: &str) -> String {
        let sides = self
            .0
            .iter()
            .zip(["requests", "responses"])
            .filter(|it| !it.0.is_empty());
        let lists = Vec::from_iter(sides.map(|(names, side)| {
            let shown = Vec::from_iter(names.iter().take(NAMES_MAX).map(String::as_str)).join(", ");
            format!(
                "{side} of {shown}{}",
                if names.len() > NAMES_MAX {
                    " and more"
                } else {
                    ""
                }
            )
        }));
        if lists.is_empty() {
            format!("no message matched, because none was sent {scope}")
        } else {
            format!("no message matched; sent {scope}: {}", lists.join("; "))
        }
    }
}
