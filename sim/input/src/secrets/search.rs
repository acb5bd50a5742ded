//! Finds the whole values of credentials in a configuration. Each function returns names and values.

use super::names::{CREDENTIAL_LEN_MIN, is_public, looks_generated, names_credential};

/// The starts of values that are flags, paths or structures.
const NOT_SECRET: [&str; 11] = [
    "--", "./", "/data", "/etc/", "/opt/", "/run/", "/tmp/", "/usr/", "/var/", "{", "[",
];

/// The schemes that can precede a credential in a header.
const SCHEMES: [&str; 3] = ["basic ", "bearer ", "token "];

type Found = Vec<(String, String)>;

/// Returns the secret of a setting, if its name is that of a credential.
fn credential(name: &str, value: &str) -> Option<(String, String)> {
    let has_scheme = |it: &&str| {
        value
            .get(..it.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(it))
    };
    let value = match SCHEMES.into_iter().find(has_scheme) {
        // The name of the user stays, because the service knows it.
        Some(scheme) => value[scheme.len()..].splitn(2, ':').last()?,
        None => value,
    };
    let is_count = name.ends_with(['s', 'S']) && value.bytes().all(|it| it.is_ascii_digit());
    let is_secret = names_credential(name)
        && value.len() >= CREDENTIAL_LEN_MIN
        && !is_count
        && !value.contains("${")
        && !is_public(value, [])
        && !NOT_SECRET.iter().any(|it| value.starts_with(it));
    is_secret.then(|| (name.to_string(), value.to_string()))
}

/// Searches a variable or a header.
pub fn find_in_variable(name: &str, value: &str) -> Found {
    credential(name, value).map_or_else(|| find_in_text(value), |it| vec![it])
}

/// Searches the arguments of a program, each of which is one whole value.
pub fn find_in_arguments(arguments: &[&str]) -> Found {
    let mut found = Vec::new();
    for (index, argument) in arguments.iter().enumerate() {
        let is_name = |it: &str| it.chars().all(is_in_name) && !is_data_key(it);
        let attached = argument.split_once('=').filter(|it| is_name(it.0));
        let separate = arguments.get(index + 1).filter(|_| is_name(argument));
        // The clients of databases take a password directly after `-p`.
        let short = argument
            .strip_prefix("-p")
            .filter(|it| looks_generated(it) && !it.contains('='));
        let setting = attached
            .or(short.map(|it| ("password", it)))
            .or(separate.map(|it| (*argument, *it)));
        match setting.and_then(|(name, value)| credential(name, value)) {
            Some(secret) => found.push(secret),
            None => found.extend(find_in_text(argument)),
        }
    }
    found
}

fn is_in_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || "_-.".contains(character)
}

/// Returns whether a name is that of a store's key, which is data.
fn is_data_key(name: &str) -> bool {
    ["key", "keys"].contains(&&*name.trim_matches('-').to_ascii_lowercase())
}

/// Searches a file, a body or a target for settings, passwords in URLs, and private keys.
pub fn find_in_text(text: &str) -> Found {
    let mut found = Vec::new();
    for line in text.lines() {
        for name in line.split(|it| !is_in_name(it)) {
            if !is_data_key(name) && names_credential(name) {
                let start = name.as_ptr() as usize - line.as_ptr() as usize;
                let value = value_after(&line[..start], name, &line[start + name.len()..]);
                found.extend(value.and_then(|value| credential(name, value)));
            }
        }
    }
    for (at, _) in text.match_indices("://") {
        let scheme = text[..at]
            .rsplit(|it: char| !it.is_ascii_alphanumeric())
            .next();
        let authority = text[at + 3..].split(['/', '"', '\'', ' ', '\n']).next();
        let password = authority.and_then(|it| Some(it.rsplit_once('@')?.0.split_once(':')?.1));
        let secret = password.and_then(|it| credential("password", it));
        found.extend(
            scheme
                .zip(secret)
                .map(|(scheme, it)| (scheme.to_string(), it.1)),
        );
    }
    for block in text.split("-----BEGIN ").skip(1) {
        let key = block
            .split_once("PRIVATE KEY-----")
            .filter(|it| !it.0.contains('\n'));
        let key = key.and_then(|it| it.1.split_once("-----END"));
        found.extend(key.map(|it| ("PRIVATE KEY".to_string(), it.0.trim().to_string())));
    }
    found
}

/// Returns the value that follows `name` on its line.
fn value_after<'l>(before: &str, name: &str, after: &'l str) -> Option<&'l str> {
    if before.ends_with('<') {
        return Some(after.split_once('>')?.1.split_once('<')?.0.trim());
    }
    let is_first = ["", "-", "export"].contains(&before.trim());
    let after = after.strip_prefix(['"', '\'']).unwrap_or(after);
    let value = match after.trim_start().strip_prefix(['=', ':']) {
        Some(value) => value.trim_start(),
        None if is_first || name.starts_with('-') => after.strip_prefix([' ', '\t'])?.trim_start(),
        None => return None,
    };
    if let Some(quote) = value.chars().next().filter(|it| "\"'".contains(*it)) {
        let mut is_escaped = false;
        let is_end = |it: char| !std::mem::replace(&mut is_escaped, it == '\\') && it == quote;
        return value[1..].split(is_end).next();
    }
    let is_form =
        before.ends_with(['?', '&']) || (is_first && after.starts_with('=') && is_pair_list(value));
    match (is_form, is_first) {
        (true, _) => value.split(['&', ' ', '"', '\'']).next(),
        (false, true) => Some(
            value
                .split(" #")
                .next()?
                .trim_end()
                .trim_end_matches([',', ';']),
        ),
        (false, false) => value.split([' ', '\t', ',', ';', '"', '\'', '}']).next(),
    }
}

/// Returns whether `text` continues a form, as in `a&b=c`.
fn is_pair_list(text: &str) -> bool {
    text.contains('&') && text.split('&').skip(1).all(|it| it.contains('='))
}
