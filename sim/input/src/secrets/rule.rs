//! The rule that finds the secrets of a variable.
//!
//! Plans refer to secrets by name. The first one that a variable has is therefore named after the
//! variable alone, and a setting inside the value after both, as in `DSN_PASSWORD`.

use super::{
    names::{is_count, is_field, is_path, is_public, looks_generated, names_credential},
    search::{Found, Scope, find_in, is_plausible, url_passwords, without_scheme},
};
use percent_encoding::percent_decode_str;

/// The length from which any private value is hidden. Shorter ones, such as `info` or `5432`, occur in
/// ordinary output.
const PRIVATE_LEN_MIN: usize = 8;

/// The fewest letters and digits in a row that make a whole value a token, whatever its name.
const TOKEN_WORD_MIN: usize = 12;

/// The same for a token inside a value, such as in the path of a webhook.
const INNER_TOKEN_WORD_MIN: usize = 20;

/// Returns the secrets of a variable: the value of a credential, a token, and the credentials and the
/// tokens inside any value.
pub fn find_in_variable(name: &str, value: &str) -> Found {
    find(name, value, false)
}

/// Like [`find_in_variable`], for a value that Squall passes on from a shell or from a file that is not
/// shared. Such a value is secret unless it is short.
pub fn find_in_private_variable(name: &str, value: &str) -> Found {
    find(name, value, value.len() >= PRIVATE_LEN_MIN)
}

fn find(name: &str, value: &str, is_private: bool) -> Found {
    let is_credential = names_credential(name)
        && !is_path(value)
        && !is_count(name, value)
        && !is_field(name, value);
    let is_whole = is_private || is_credential || is_token(value);
    let mut parts = Vec::from_iter(url_passwords(value).map(|it| it.1));
    if parts.is_empty() && is_whole {
        parts.extend([value, without_scheme(value)]);
    }
    let named = |part: &str| (name.to_string(), part.to_string());
    let mut found = Vec::from_iter(parts.into_iter().map(named));
    for (setting, part) in find_in(value, Scope::Variable) {
        let setting = setting.strip_prefix("-D").unwrap_or(&setting);
        let setting = setting.trim_matches('-').to_ascii_uppercase();
        let setting = setting.replace(|it: char| !it.is_ascii_alphanumeric(), "_");
        found.push((format!("{name}_{setting}"), part));
    }
    found.extend(url_tokens(value).map(named));
    if !is_whole && !value.starts_with('/') && !is_path(value) {
        found.extend(inner_tokens(value).map(named));
    }
    // A program may print a password as it has decoded it.
    let decoded = found.iter().filter_map(|(name, part)| {
        let plain = percent_decode_str(part).decode_utf8().ok()?;
        (part != value).then(|| (name.clone(), plain.into_owned()))
    });
    found.extend(Vec::from_iter(decoded));
    let mut distinct = Found::new();
    for (own_name, part) in found {
        let is_new = distinct.iter().all(|it| it.1 != part);
        if is_new && is_plausible(&part) && !is_public(&part, [name]) {
            distinct.push((own_name, part));
        }
    }
    distinct
}

fn words(value: &str) -> impl Iterator<Item = &str> {
    value.split(|it: char| !it.is_ascii_alphanumeric())
}

/// Returns whether a value is secret under any name. Settings such as `us-east-1` have only short words.
pub fn is_token(value: &str) -> bool {
    looks_generated(value)
        && words(value).any(|it| it.len() >= TOKEN_WORD_MIN && looks_generated(it))
}

/// Returns the tokens that stand alone before the hosts of addresses, as in `nats://TOKEN@host`.
fn url_tokens(value: &str) -> impl Iterator<Item = &str> {
    let authorities = value
        .split("://")
        .skip(1)
        .filter_map(|rest| rest.split('/').next());
    let logins = authorities.filter_map(|authority| Some(authority.split_once('@')?.0));
    logins.filter(|login| login.len() >= PRIVATE_LEN_MIN && looks_generated(login))
}

fn inner_tokens(value: &str) -> impl Iterator<Item = &str> {
    // The name of a class may have a digit too.
    let is_random = |word: &str| {
        word.len() >= INNER_TOKEN_WORD_MIN
            && looks_generated(word)
            && word.bytes().filter(u8::is_ascii_digit).count() > 1
    };
    let runs = value.split(|it: char| !it.is_ascii_alphanumeric() && !"-_".contains(it));
    runs.filter(move |run| words(run).any(is_random))
}
