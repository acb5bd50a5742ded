//! Chooses the values that logs and reports hide. Generated files contain no value in any case.

use crate::read::{
    Project,
    dotenv::{self, Values},
    substitute::Substitution,
};
use squall_input::secrets::{is_public, looks_generated, secret_part};

/// The fewest letters and digits in a row that make a value a token, whatever its name.
const TOKEN_WORD_MIN: usize = 12;

/// Returns the part of a variable's value to hide. `is_external` is false if a Compose file has it.
pub(crate) fn hidden_part<'v>(
    project: &Project,
    name: &str,
    value: &'v str,
    is_external: bool,
) -> Option<&'v str> {
    let services = project.root.entries_at("services").unwrap_or_default();
    let names = services
        .iter()
        .flat_map(|it| [Some(it.key.as_str()), it.text_at("image").ok().flatten()]);
    let names = names.flatten().chain([&*project.name]);
    secret_part(name, value, is_external).filter(|part| !is_public(part, names))
}

/// Returns the names and the values of the credentials and the tokens in a `.env` file that any program
/// may read. Such a file need not follow Compose's syntax, so each of its lines is also read by itself.
pub fn dotenv_secrets(text: &str) -> Vec<(String, String)> {
    let outer = Substitution {
        get: &|_| None,
        on_unset: &|_| {},
    };
    let mut values = Values::new();
    if dotenv::parse(".env".as_ref(), text, &outer, &mut values).is_err() {
        for line in text.lines() {
            _ = dotenv::parse(".env".as_ref(), line, &outer, &mut values);
        }
    }
    let mut raw = Values::new();
    dotenv::parse_raw(text, &outer, &mut raw);
    // Other readers do not substitute variables.
    raw.retain(|_, value| value.contains('$') && !value.starts_with(['"', '\'', '$']));
    let secret = |(name, value): (String, String)| {
        // Settings such as `us-east-1` have only short words.
        let mut words = value.split(|it: char| !it.is_ascii_alphanumeric());
        let is_token = looks_generated(&value)
            && words.any(|it| it.len() >= TOKEN_WORD_MIN && looks_generated(it));
        let part = secret_part(&name, &value, is_token)?.to_string();
        Some((name, part))
    };
    values.into_iter().chain(raw).filter_map(secret).collect()
}
