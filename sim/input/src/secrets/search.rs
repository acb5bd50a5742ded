//! Finds the whole values of credentials in a configuration. Each function returns names and values.

use super::names::{
    CREDENTIAL_LEN_MIN, is_count, is_path, is_public, looks_generated, names_credential,
};

/// The starts of values that are flags or structures.
const NOT_SECRET: [&str; 3] = ["--", "{", "["];

/// The schemes that can precede a credential in a header.
const SCHEMES: [&str; 3] = ["basic ", "bearer ", "token "];

/// The names that mean a credential inside a connection string or a URL, but not elsewhere.
const CONNECTION_NAMES: [&str; 5] = ["key", "pw", "pwd", "sig", "signature"];

/// Secrets, each as its name and its value.
pub type Found = Vec<(String, String)>;

/// The kind of text that is searched.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Text,
    Variable,
}

fn scheme_len(value: &str) -> usize {
    let has_scheme = |it: &&str| {
        value
            .get(..it.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(it))
    };
    SCHEMES.into_iter().find(has_scheme).map_or(0, str::len)
}

/// Returns the credential in a value such as `Bearer TOKEN`.
pub(super) fn without_scheme(value: &str) -> &str {
    match scheme_len(value) {
        0 => value,
        // The name of the user stays, because the service knows it.
        len => value[len..]
            .split_once(':')
            .map_or(&value[len..], |it| it.1),
    }
}

/// Returns whether a value is long enough to hide, and neither a word nor a reference to a variable.
pub(super) fn is_plausible(value: &str) -> bool {
    let is_name = |it: &str| it.split(':').all(|part| part.chars().all(is_in_name));
    let mut braced = value
        .split("${")
        .skip(1)
        .filter_map(|it| it.split_once('}'));
    let has_reference = braced.any(|it| is_name(it.0));
    value.len() >= CREDENTIAL_LEN_MIN && !has_reference && !is_public(value, [])
}

/// Returns the secret of a setting that has the name of a credential.
fn secret(name: &str, value: &str) -> Option<(String, String)> {
    let value = without_scheme(value);
    let is_secret = is_plausible(value)
        && !is_count(name, value)
        && !is_path(value)
        && !NOT_SECRET.iter().any(|it| value.starts_with(it));
    is_secret.then(|| (name.to_string(), value.to_string()))
}

/// Returns the secret of a setting, if its name is that of a credential.
fn credential(name: &str, value: &str) -> Option<(String, String)> {
    secret(name, value).filter(|_| names_credential(name))
}

/// Searches a header or another named text. Unlike in a variable, a token in it is data.
pub fn find_in_setting(name: &str, value: &str) -> Found {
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
    find_in(text, Scope::Text)
}

pub(super) fn find_in(text: &str, scope: Scope) -> Found {
    let mut found = Vec::new();
    for line in text.lines() {
        for name in line.split(|it| !is_in_name(it)) {
            let start = name.as_ptr() as usize - line.as_ptr() as usize;
            let (before, after) = (&line[..start], &line[start + name.len()..]);
            let is_of_connection = (scope == Scope::Variable || before.ends_with(';'))
                && after.trim_start().starts_with('=')
                && (CONNECTION_NAMES.iter()).any(|it| it.eq_ignore_ascii_case(name));
            // The user of a URL may be called `x-access-token`.
            let is_user = before.ends_with("://");
            if !is_user && (is_of_connection || (!is_data_key(name) && names_credential(name))) {
                let values = values_after(before, name, after).into_iter().flatten();
                found.extend(values.filter_map(|value| secret(name, value)));
            }
        }
    }
    found.extend(url_passwords(text).filter_map(|(scheme, it)| secret(scheme, it)));
    found.extend(login_passwords(text).filter_map(|it| secret("password", it)));
    for block in text.split("-----BEGIN ").skip(1) {
        let key = block
            .split_once("PRIVATE KEY-----")
            .filter(|it| !it.0.contains('\n'));
        let key = key.and_then(|it| it.1.split_once("-----END"));
        found.extend(key.map(|it| ("PRIVATE KEY".to_string(), it.0.trim().to_string())));
    }
    found
}

/// Returns the scheme and the password of each URL in `text`.
pub(super) fn url_passwords(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.match_indices("://").filter_map(|(at, _)| {
        let before = &text[..at];
        let scheme = before
            .rsplit(|it: char| !it.is_ascii_alphanumeric())
            .next()?;
        let opening = before.rsplit(char::is_whitespace).next()?;
        let is_end =
            |it: char| it.is_whitespace() || it == '"' || (it == '\'' && opening.contains(it));
        let rest = text[at + 3..].split("://").next()?.split(is_end).next()?;
        let authority = rest.split('/').next()?;
        let has_port = authority
            .rsplit_once(':')
            .is_none_or(|it| it.1.parse::<u16>().is_ok());
        // A generated password may have a slash that nobody has escaped.
        let (login, _) = authority
            .rsplit_once('@')
            .or_else(|| rest.split_once('@').filter(|_| !has_port))?;
        Some((scheme, login.split_once(':')?.1))
    })
}

/// Returns the passwords of addresses without a scheme: `USER:PASSWORD@tcp(HOST)`, `USER:PASSWORD@/NAME`,
/// `USER:PASSWORD@HOST:PORT` and JDBC's `jdbc:DRIVER:USER/PASSWORD@HOST`.
fn login_passwords(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|it: char| it.is_whitespace() || it == '"');
    words.filter_map(|word| {
        let (login, address) = word.rsplit_once('@').filter(|it| !it.0.contains("://"))?;
        if login.contains("jdbc:") {
            return Some(login.split_once('/')?.1);
        }
        let port = address.split('/').next()?.rsplit_once(':');
        let is_address = address.starts_with('/')
            || address.contains('(')
            || port.is_some_and(|it| it.1.parse::<u16>().is_ok());
        Some(login.split_once(':').filter(|_| is_address)?.1)
    })
}

/// Returns the value that follows `name` on its line. If its end depends on the reader, there are two.
fn values_after<'l>(before: &str, name: &str, after: &'l str) -> Option<Vec<&'l str>> {
    if before.ends_with('<') {
        return Some(vec![after.split_once('>')?.1.split_once('<')?.0.trim()]);
    }
    let is_first = ["", "-", "export"].contains(&before.trim());
    let after = after.strip_prefix(['"', '\'']).unwrap_or(after);
    let is_assigned = after.trim_start().starts_with('=');
    let value = match after.trim_start().strip_prefix(['=', ':']) {
        Some(value) => value.trim_start(),
        None if is_first || name.starts_with('-') => after.strip_prefix([' ', '\t'])?.trim_start(),
        None => return None,
    };
    if let Some(quote) = value.chars().next().filter(|it| "\"'".contains(*it)) {
        let mut is_escaped = false;
        let is_end = |it: char| !std::mem::replace(&mut is_escaped, it == '\\') && it == quote;
        return Some(vec![value[1..].split(is_end).next()?]);
    } else if let Some(inner) = value.strip_prefix('{').filter(|_| after.starts_with('=')) {
        // ODBC quotes with braces.
        return Some(vec![inner.split_once('}')?.0]);
    }
    let value = &value[scheme_len(value)..];
    let value = if is_first {
        value.split(" #").next()?
    } else {
        // A quotation mark ends the value only if it closes one around the setting.
        let is_closing = |it: char| "\"'".contains(it) && before.contains(it);
        value.split(is_closing).next()?
    };
    let word = value.split([' ', '\t', ',', ';', '&', '}']).next()?;
    let whole = until_next_setting(value)
        .trim_end()
        .trim_end_matches([',', ';']);
    let is_in_list = before.trim_end().ends_with(';') || value[whole.len()..].starts_with(';');
    let is_one_word = !whole.contains([' ', '\t', '}']);
    let may_have_spaces = is_in_list || (is_first && !name.starts_with('-'));
    Some(match (is_assigned, is_first) {
        (false, true) => vec![value.trim_end().trim_end_matches([',', ';'])],
        (true, _) if whole != word && (may_have_spaces || is_one_word) => vec![whole, word],
        _ => vec![word],
    })
}

/// Returns the start of `text`, up to a separator that the name of a setting and `=` follow.
fn until_next_setting(text: &str) -> &str {
    let starts_setting = |at: &usize| {
        // The names in ADO.NET's strings have spaces, as in `User Id`.
        let has_spaces = text[*at..].starts_with(';');
        let rest = &text[at + 1..];
        let end = rest.trim_start_matches(|it| is_in_name(it) || (has_spaces && it == ' '));
        end.len() < rest.len() && end.starts_with('=')
    };
    let mut separators = text.match_indices([' ', ';', '&', ',']).map(|it| it.0);
    &text[..separators.find(starts_setting).unwrap_or(text.len())]
}
