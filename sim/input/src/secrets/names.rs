//! The names and the values that mark a secret.

use std::path::Path;

/// The length of the shortest credential that is hidden. A shorter one is a word such as `test`.
pub(super) const CREDENTIAL_LEN_MIN: usize = 6;

/// The ends of the names of credentials.
const ENDS: &str = "auth authorization cookie credential credentials key keys pass passphrase passwd \
    password secret secrets token";

/// The short words that end such a name only as a whole.
const LAST_WORDS: [&str; 3] = ["pin", "pw", "pwd"];

/// The words that may follow the end of such a name, as in `DB_PASSWORD_PROD`. So may numbers.
const QUALIFIERS: &str = "backup dev development live local new old primary prod production secondary \
    stage staging test";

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

/// Returns whether the value of a setting with this name is a credential, unlike that of `KEY_FILE`.
pub(super) fn names_credential(name: &str) -> bool {
    let mut words = words(name);
    let is_qualifier = |word: &mut String| {
        word.bytes().all(|byte| byte.is_ascii_digit()) || QUALIFIERS.split(' ').any(|it| it == word)
    };
    while words.pop_if(is_qualifier).is_some() {}
    let Some(last) = words.last() else {
        return false;
    };
    ENDS.split(' ').any(|end| last.ends_with(end))
        || (words.len() > 1 && LAST_WORDS.contains(&&**last))
        || words.iter().any(|it| it == "secret")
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

/// Returns whether a value is the path of a file, as that of `TLS_KEY` usually is.
pub(super) fn is_path(value: &str) -> bool {
    let extension = value.rsplit_once('.').map_or("", |it| it.1);
    PATH_STARTS.iter().any(|it| value.starts_with(it))
        || (value.contains('/') && KEY_EXTENSIONS.contains(&extension) && !value.contains(':'))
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

/// Returns whether a setting is a number of things, as in `MAX_KEYS=1000000`.
pub(super) fn is_count(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let is_plural = name.ends_with('s') && !name.ends_with("pass");
    is_plural && value.bytes().all(|it| it.is_ascii_digit())
}

/// Returns whether a setting names a field, as in `SORT_KEY=created`.
pub(super) fn is_field(name: &str, value: &str) -> bool {
    let is_data_key = |kind: &str| DATA_KEYS.split(' ').any(|it| it == kind);
    matches!(&words(name)[..], [.., kind, last] if last == "key" && is_data_key(kind))
        && !looks_generated(value)
}
