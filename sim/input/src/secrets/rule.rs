//! The rule that finds the secrets of a variable, a setting, a command line, a file or any other text.
//!
//! In all of them, a secret is the value of a credential, the password of an address, or a private key.
//! A token that no name marks needs more evidence outside a variable, because arguments and files also
//! have hashes and the names of tests.
//!
//! Plans refer to secrets by name. The first one that a variable has is therefore named after the
//! variable alone, and a setting inside the value after both, as in `DSN_PASSWORD`.

use super::{
    names::{is_credential, is_path, is_public, looks_generated},
    search::{
        Found, Scope, credential, find_in, find_in_phrases, find_in_words, is_in_name,
        is_plausible, url_passwords, without_scheme,
    },
};
use percent_encoding::percent_decode_str;
use std::collections::BTreeSet;

/// The length from which any private value is hidden. Shorter ones, such as `info` or `5432`, occur in
/// ordinary output.
const PRIVATE_LEN_MIN: usize = 8;

/// The fewest letters and digits in a row that make a whole value a token, whatever its name.
const TOKEN_WORD_MIN: usize = 12;

/// The same for a token inside a value, such as in the path of a webhook.
const INNER_TOKEN_WORD_MIN: usize = 20;

/// The starts that services give to their tokens.
const TOKEN_STARTS: &str =
    "ghp_ gho_ ghs_ github_pat_ glpat- rk_live_ sk- sk_live_ sk_test_ whsec_ xoxb- xoxp-";

/// The extensions of source files, in which a value without quotes is an expression.
const SOURCE_EXTENSIONS: &str =
    "c cc cjs cpp cs erl ex exs go h java js jsx kt lua mjs php pl py rb rs scala ts tsx";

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
    let is_whole = is_private || is_credential(name, value) || is_token(value);
    let mut parts = Vec::from_iter(url_passwords(value).map(|it| it.1));
    if parts.is_empty() && is_whole {
        parts.extend([value, without_scheme(value)]);
    }
    let named = |part: &str| (name.to_string(), part.to_string());
    let mut found = Vec::from_iter(parts.into_iter().map(named));
    for (setting, part) in find_in(value, Scope::Variable) {
        found.push((format!("{name}_{setting}"), part));
    }
    found.extend(url_tokens(value).map(named));
    if !is_whole && !value.starts_with('/') && !is_path(value) {
        found.extend(inner_tokens(value).map(named));
    }
    // These come last, because plans name a token after its variable alone.
    for (setting, part) in find_in_phrases(value, Scope::Variable) {
        found.push((format!("{name}_{setting}"), part));
    }
    completed(found, Some(value), &[name])
}

/// Adds the decoded form of each secret but `whole`, and removes those that cannot be hidden.
fn completed(mut found: Found, whole: Option<&str>, names: &[&str]) -> Found {
    // A program may print a password as it has decoded it.
    let decoded = found.iter().filter_map(|(name, part)| {
        let plain = percent_decode_str(part).decode_utf8().ok()?;
        (Some(&**part) != whole).then(|| (name.clone(), plain.into_owned()))
    });
    found.extend(Vec::from_iter(decoded));
    let mut seen = BTreeSet::new();
    found.retain(|(_, part)| {
        seen.insert(part.clone()) && is_plausible(part) && !is_public(part, names.iter().copied())
    });
    found
}

/// Returns the secrets of a header, a field or another text that has a name.
pub fn find_in_setting(name: &str, value: &str) -> Found {
    match credential(name, value) {
        Some(secret) => completed(vec![secret], None, &[]),
        None => find_in_text(value),
    }
}

/// Returns the secrets of a program and its arguments, each of which is one whole value.
pub fn find_in_arguments(words: &[&str]) -> Found {
    let mut found = find_in_words(words);
    found.extend(words.iter().flat_map(|word| evident_tokens(word)));
    completed(found, None, &[])
}

/// Returns the secrets of a text such as a shell command, a body or the target of a request.
pub fn find_in_text(text: &str) -> Found {
    find_in_scope(text, Scope::Text)
}

/// Returns the secrets of the file at `path`. One such as `db.password` may be a single secret.
pub fn find_in_file(path: &str, text: &str) -> Found {
    let name = path.rsplit('/').next().unwrap_or(path);
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    let interpreter = text.lines().next().and_then(|line| line.strip_prefix("#!"));
    let scope = match interpreter {
        _ if SOURCE_EXTENSIONS.split(' ').any(|known| known == extension) => Scope::Source,
        Some(line) if !words(line).any(|word| word.ends_with("sh")) => Scope::Source,
        Some(_) => Scope::Text,
        None if extension.ends_with("sh") => Scope::Text,
        None => Scope::Configuration,
    };
    let mut found = find_in_scope(text, scope);
    if found.is_empty() && !text.trim().contains(char::is_whitespace) {
        found.extend(credential(name, text.trim()));
    }
    found
}

fn find_in_scope(text: &str, scope: Scope) -> Found {
    let mut found = find_in(text, scope);
    found.extend(evident_tokens(text));
    completed(found, None, &[])
}

/// Returns the tokens that have a service's mark, or that are in an address.
fn evident_tokens(text: &str) -> Found {
    let is_marked = |word: &&str| {
        let is_web_token = || word.starts_with("eyJ") && word.matches('.').count() == 2;
        let has_start = || TOKEN_STARTS.split(' ').any(|start| word.starts_with(start));
        word.len() >= INNER_TOKEN_WORD_MIN
            && (is_web_token() || (has_start() && words(word).any(is_token)))
    };
    let marked = text.split(|character| !is_in_name(character));
    let addresses = text.split(|character: char| character.is_whitespace() || character == '"');
    let in_addresses = addresses
        .filter(|word| word.contains("://"))
        .flat_map(|url| {
            // A hash, such as that of a commit, has only one case.
            let has_both_cases =
                |run: &&str| run.contains(char::is_uppercase) && run.contains(char::is_lowercase);
            url_tokens(url).chain(inner_tokens(url).filter(has_both_cases))
        });
    let all = marked.filter(is_marked).chain(in_addresses);
    all.map(|token| ("TOKEN".to_string(), token.to_string()))
        .collect()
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
