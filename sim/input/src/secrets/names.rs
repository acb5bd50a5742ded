//! The names and the values that mark a secret.

use super::automaton::automaton;
use aho_corasick::MatchKind;
use std::{collections::BTreeSet, path::Path};

/// The length of the shortest credential that is hidden. A shorter one is a word such as `test`.
pub(super) const CREDENTIAL_LEN_MIN: usize = 6;

/// The same for a name that only mentions a key or a login, such as `AUTH_DB`.
const UNMARKED_LEN_MIN: usize = 12;

/// The ends of the names of credentials.
const ENDS: &str = "auth authorization cookie credential credentials key keys pass passphrase passwd \
    password secret secrets token";

/// The short words that end such a name only as a whole.
const LAST_WORDS: [&str; 3] = ["pin", "pw", "pwd"];

/// The words that may follow the end of such a name, as in `DB_PASSWORD_PROD`. So may numbers.
const QUALIFIERS: &str = "backup dev development live local new old primary prod production secondary \
    stage staging test";

/// The ends of the words for a password, which may itself be any word or number.
const PASSWORDS: &str = "masterauth passphrase passwd password pwd requirepass secret";

/// A part of each word that can mark a credential. It rules out most words of a text at once.
const STEMS: [&str; 10] = [
    "auth", "cookie", "cred", "key", "pass", "pin", "pw", "secret", "sig", "token",
];

/// The words that make a name that of a place with a credential, as in `PASSWORD_FILE`.
const PLACES: &str = "dir directory file filename files folder location path";

/// The words that make a name that of a fact about a credential, as in `TOKEN_TTL`.
const ATTRIBUTES: &str = "address age alg algo algorithm alias arn attempts attribute audience \
    authentication backend bits buffer bytes case check cipher claim class column command complexity \
    cost count days delimiter deserializer disabled domain driver duration enabled encoder encoding \
    encryption endpoint env error expiration expire expires expiry field format grace hasher hashers \
    header host hours id ids index interval issuer label len length level lifetime limit max mechanism \
    mechanisms message method methods min minutes mode ms name names param pattern period plugin policy \
    port prefix prompt protocol provider range realm ref regex region required reset retries rotation \
    rounds schema scheme scope scopes seconds secs separator serializer size source space stdin store \
    strategy strength suffix table template timeout topic ttl type uri url username validation validator \
    validity var variable version window";

/// The words before `key` in the name of a key that only arranges data.
const DATA_KEYS: &str = "cache foreign group lock partition range routing shard sort";

/// The values of such names that are settings.
const SETTINGS: &str = "disabled enabled optional required scram-sha-256";

const PATH_STARTS: [&str; 9] = [
    "./", "../", "/data", "/etc/", "/opt/", "/run/", "/tmp/", "/usr/", "/var/",
];

/// The extensions of files that hold keys.
const KEY_EXTENSIONS: [&str; 6] = ["crt", "jks", "json", "key", "p12", "pem"];

/// Returns the words of a name such as `DB_PASSWORD` or `jwtKey`, in lower case.
fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut is_after_lower) = (String::new(), false);
    for character in name.chars() {
        spaced.extend((character.is_uppercase() && is_after_lower).then_some(' '));
        spaced.push(character.to_ascii_lowercase());
        is_after_lower = character.is_lowercase();
    }
    let words = spaced.split(|it: char| !it.is_ascii_alphanumeric());
    words
        .filter(|it| !it.is_empty())
        .map(String::from)
        .collect()
}

fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

/// Returns false if no value makes a credential of a setting with this name. It allocates nothing.
pub(super) fn may_name_credential(name: &str) -> bool {
    let has = |stem: &&str| {
        let mut parts = name.as_bytes().windows(stem.len());
        parts.any(|part| part.eq_ignore_ascii_case(stem.as_bytes()))
    };
    STEMS.iter().any(has)
}

fn has_password(words: &[String]) -> bool {
    let is_whole = |word: &String| PASSWORDS.split(' ').any(|end| word.ends_with(end));
    let is_short = |word: &String| word == "pass" || word == "pw";
    words.iter().any(is_whole) || words.iter().skip(1).any(is_short)
}

/// Returns whether a name is that of a password, whose value may look like any word.
pub(super) fn names_password(name: &str) -> bool {
    has_password(&words(name)) || ["--pass", "--pw"].contains(&name)
}

/// Returns whether a name has a word such as `ttl` after that for a credential.
pub(super) fn names_attribute(name: &str) -> bool {
    let words = words(name);
    let last = words.iter().rposition(|word| marks_credential(word));
    last.is_some_and(|last| has_attribute(&words[last + 1..]))
}

fn has_attribute(words: &[String]) -> bool {
    let is_attribute = |word: &String| is_among(word, ATTRIBUTES) || is_among(word, PLACES);
    words.iter().any(is_attribute)
}

/// Returns whether a word marks a credential at any place in a name. At its end, more words do.
fn marks_credential(word: &str) -> bool {
    let mut ends = PASSWORDS.split(' ').chain(["apikey", "token"]);
    is_among(word, ENDS) || word == "pw" || ends.any(|end| word.ends_with(end))
}

/// Returns whether a setting is a credential, as `PASSWORD_ADMIN` is but `PASSWORD_FILE` is not.
pub(super) fn is_credential(name: &str, value: &str) -> bool {
    may_name_credential(name)
        && !is_path(value)
        && !is_count(name, value)
        && !is_field(name, value)
        && names_credential(name, value)
}

/// Like [`is_credential`]. The less a name says, the more the value must look like a credential.
fn names_credential(name: &str, value: &str) -> bool {
    let mut words = words(name);
    let is_qualifier = |word: &mut String| {
        word.bytes().all(|byte| byte.is_ascii_digit()) || is_among(word, QUALIFIERS)
    };
    while words.pop_if(is_qualifier).is_some() {}
    let Some(last) = words.last() else {
        return false;
    };
    if ENDS.split(' ').any(|end| last.ends_with(end))
        || ((words.len() > 1 || name.starts_with("--")) && LAST_WORDS.contains(&&**last))
    {
        return true;
    }
    let index = words.iter().rposition(|word| marks_credential(word));
    let Some((marked, rest)) = index.map(|index| words.split_at(index + 1)) else {
        return false;
    };
    if words.iter().any(|word| word == "secret") {
        // Vault's `SECRET_ID` is a credential.
        return !is_among(last, PLACES) && !(has_attribute(rest) && is_quantity(value));
    } else if rest.is_empty() || has_attribute(rest) || value.contains("://") {
        return false;
    }
    let is_token = |word: &String| word.ends_with("token") || word.starts_with("api");
    let is_long = value.len() >= UNMARKED_LEN_MIN;
    let is_generated = if marked.iter().any(is_token) {
        looks_generated(value) || (is_long && !is_plain(value) && !value.contains([':', '/', ' ']))
    } else {
        looks_generated(value) && is_long
    };
    has_password(marked) || (is_generated && !is_quantity(value))
}

/// Returns whether a value is a number, a duration or a size.
fn is_quantity(value: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_digit() || b"._%BGKMbdghikmnsu".contains(&byte);
    value.starts_with(|first: char| first.is_ascii_digit()) && value.bytes().all(is_allowed)
}

/// Returns whether a value consists of words, as opposed to random letters or anything with a digit.
pub(super) fn is_plain(value: &str) -> bool {
    let pairs = value.as_bytes().windows(2);
    let humps = pairs.filter(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase());
    let is_allowed = |character: char| character.is_alphabetic() || " _-.,/".contains(character);
    value.chars().all(is_allowed) && humps.count() < 3
}

/// Returns the name of a setting as that of a variable, such as `DB_PASSWORD` for `-Ddb.password`.
pub fn variable_name(setting: &str) -> String {
    let setting = setting.strip_prefix("-D").unwrap_or(setting);
    let name = setting.trim_matches('-').to_ascii_uppercase();
    name.replace(|character: char| !character.is_ascii_alphanumeric(), "_")
}

/// Returns whether a name has anything to do with a credential. Use it where an error costs little.
pub fn suggests_credential(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let mut parts = ENDS.split(' ').filter(|it| *it != "cookie");
    parts.any(|it| name.contains(it)) || LAST_WORDS.iter().any(|it| name.ends_with(it))
}

/// Returns whether a file has a name such as `.env` or `.env.test`.
pub fn is_dotenv(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    name.as_encoded_bytes().starts_with(b".env")
}

/// Returns whether a value ends like the name of a file that holds keys.
pub(super) fn is_key_file(value: &str) -> bool {
    let extension = value.rsplit_once('.').map_or("", |it| it.1);
    KEY_EXTENSIONS.contains(&extension) && !value.contains(':')
}

/// Returns whether a value is the path of a file, as that of `TLS_KEY` usually is.
pub(super) fn is_path(value: &str) -> bool {
    PATH_STARTS.iter().any(|it| value.starts_with(it))
        || (value.contains('/') && is_key_file(value))
}

/// Returns whether a value is a token, as opposed to a word, a number, a host or a path.
pub(super) fn looks_generated(value: &str) -> bool {
    let has = |is_wanted: fn(&u8) -> bool| value.as_bytes().iter().any(is_wanted);
    has(u8::is_ascii_digit)
        && has(u8::is_ascii_alphabetic)
        && !value.contains(['.', ':', ' '])
        && !value.starts_with('/')
}

/// Returns whether `value` is a word such as `password`, or a part of one of `names`. Hiding it would
/// only garble the text.
pub fn is_public<'n>(value: &str, names: impl IntoIterator<Item = &'n str>) -> bool {
    let value = value.to_lowercase();
    let mut names = names.into_iter().map(str::to_lowercase);
    ENDS.contains(&value)
        || SETTINGS.split(' ').any(|it| it == value)
        || names.any(|it| it.contains(&value))
}

/// Removes each secret that [is public](is_public), in one pass over `names`.
pub fn remove_public<'n>(
    found: &mut Vec<(String, String)>,
    names: impl IntoIterator<Item = &'n str>,
) {
    if found.is_empty() {
        return;
    }
    let text = Vec::from_iter(names).join("\0").to_lowercase();
    let values = Vec::from_iter(found.iter().map(|(_, value)| value.to_lowercase()));
    let patterns = Vec::from_iter(values.iter().map(String::as_bytes));
    let automaton = automaton(&patterns, MatchKind::Standard);
    let all = automaton.find_overlapping_iter(&text);
    let public = BTreeSet::from_iter(all.map(|part| &text[part.range()]));
    found.retain(|(_, value)| !public.contains(&*value.to_lowercase()) && !is_public(value, []));
}

/// Returns whether a setting is a number of things, as in `MAX_KEYS=1000000`.
pub(super) fn is_count(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let is_plural = name.ends_with('s') && !name.ends_with("pass");
    is_plural && value.bytes().all(|it| it.is_ascii_digit())
}

/// Returns whether a setting names a field, as in `SORT_KEY=created`.
fn is_field(name: &str, value: &str) -> bool {
    let is_data_key = |kind: &str| DATA_KEYS.split(' ').any(|it| it == kind);
    matches!(&words(name)[..], [.., kind, last] if last == "key" && is_data_key(kind))
        && !looks_generated(value)
}
