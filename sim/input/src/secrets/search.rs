//! Finds the whole values of credentials in a configuration. Each function returns names and values.

use super::names::{
    CREDENTIAL_LEN_MIN, is_count, is_credential, is_key_file, is_path, is_plain, is_public,
    looks_generated, may_name_credential, names_attribute, names_password, variable_name,
};

/// The length from which an argument that starts with a dash can be a token instead of a flag.
const DASHED_LEN_MIN: usize = 12;

/// The schemes that can precede a credential in a header.
const SCHEMES: [&str; 3] = ["basic ", "bearer ", "token "];

/// The names that mean a credential inside a connection string or a URL, but not elsewhere.
const CONNECTION_NAMES: [&str; 5] = ["key", "pw", "pwd", "sig", "signature"];

/// The names that look like those of credentials, but whose values are data or addresses.
const DATA_NAMES: &str = "FASTCGI_PASS GRPC_PASS IDEMPOTENCY_KEY KEY KEYS MEMCACHED_PASS PRIMARY_KEY \
    PROXY_PASS SCGI_PASS UWSGI_PASS X_IDEMPOTENCY_KEY";

/// The values that choose a way to authenticate.
const MODES: &str = "anonymous bearer default digest external gssapi internal kerberos native oauth2 \
    plaintext simple";

/// The first words of the flags that have no value, such as `--no-auth`.
const SWITCHES: &str = "allow ask disable enable no prompt require skip use with without";

/// The starts of the names of clients, each with its short option for a password.
const CLIENTS: [(&str, &str); 10] = [
    ("cqlsh", "-p"),
    ("curl", "--user"),
    ("curl", "-u"),
    ("mariadb", "-p"),
    ("mongo", "-p"),
    ("mosquitto_", "-P"),
    ("mysql", "-p"),
    ("redis-", "-a"),
    ("sshpass", "-p"),
    ("valkey-", "-a"),
];

/// The most bytes on either side of a name that are examined. It bounds the cost of a long line.
const CONTEXT_MAX: usize = 8_192;

/// Secrets, each as its name and its value.
pub type Found = Vec<(String, String)>;

/// The kind of text that is searched.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Variable,
    /// A shell command, a request or a sentence.
    Text,
    /// A file of settings.
    Configuration,
    /// A program in a language other than the shell's.
    Source,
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

/// Returns whether a value takes its text from elsewhere, as `$PASSWORD` and `$(cat file)` do.
fn is_substitution(value: &str) -> bool {
    let Some(rest) = value.strip_prefix('$') else {
        return value.starts_with('`');
    };
    let mut parts = rest
        .trim_start_matches('$')
        .split(|it: char| !it.is_alphanumeric() && it != '_');
    let name = parts.next().unwrap_or_default();
    // A password may start with `$` too.
    let has_one_case =
        !name.contains(char::is_lowercase) || name.chars().all(|it| it.is_lowercase() || it == '_');
    let is_random = |part: &str| looks_generated(part) && part.contains(char::is_lowercase);
    has_one_case && (name.is_empty() || rest.contains('/') || !parts.any(is_random))
}

/// Returns whether a value without quotes is code or a pattern, as `get("token")` and `\w+` are.
fn is_expression(value: &str) -> bool {
    let rest = value.trim_start_matches(|it: char| it.is_alphabetic() || "_.".contains(it));
    let is_call =
        rest.starts_with(['(', '[']) && rest.trim_end_matches(';').ends_with([')', ']', '(']);
    is_call || value.starts_with(['(', '\\', '<', '=']) || value.starts_with(".*")
}

/// Returns `value` as a secret called `name`, if it can be one.
fn secret(name: &str, value: &str, scope: Scope) -> Option<(String, String)> {
    let value = without_scheme(value);
    let is_setting = || {
        is_substitution(value)
            || is_key_file(value)
            || value.contains("://")
            || MODES.split(' ').any(|it| it.eq_ignore_ascii_case(value))
    };
    // A password may start with a bracket too.
    let is_unclosed =
        scope == Scope::Text && looks_generated(value) && !value.contains([']', '}', '"', '\'']);
    let is_secret = is_plausible(value)
        && !is_count(name, value)
        && !is_path(value)
        && !value.starts_with("--")
        && (is_unclosed || !value.starts_with(['{', '[']))
        && (scope == Scope::Variable || !is_setting());
    is_secret.then(|| (variable_name(name), value.to_string()))
}

/// Returns false for settings such as `hash_key: customer`. Files and flags have many of those.
fn is_certain(name: &str, value: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    let has = |parts: &[&str]| parts.iter().any(|part| lower.contains(part));
    let may_be_word = names_password(name)
        || name == "AUTH"
        || has(&["api", "authorization", "credential", "token"]);
    !has(&["bypass", "compass", "hotkey", "monkey"])
        && (!is_plain(value) || (may_be_word && !names_attribute(name)))
}

fn credential_in(name: &str, value: &str, scope: Scope) -> Option<(String, String)> {
    let is_secret = is_credential(name, without_scheme(value))
        && DATA_NAMES.split(' ').all(|it| it != variable_name(name))
        && (scope == Scope::Variable || is_certain(name, value));
    is_secret.then(|| secret(name, value, scope))?
}

/// Returns the secret of a setting, if it is a credential.
pub(super) fn credential(name: &str, value: &str) -> Option<(String, String)> {
    credential_in(name, value, Scope::Text)
}

/// Returns whether `next` is another argument, and not the value of `flag`.
fn is_switch(flag: &str, next: &str) -> bool {
    let first = flag.trim_start_matches('-').split(['-', '_']).next();
    is_plain(next) && SWITCHES.split(' ').any(|it| Some(it) == first)
}

/// Searches a program and its arguments.
pub(super) fn find_in_words(words: &[&str]) -> Found {
    let mut found = client_passwords(words);
    let is_name = |text: &str| text.chars().all(is_in_name);
    let is_flag = |text: &str| {
        let is_token = text.len() >= DASHED_LEN_MIN && text.contains(char::is_uppercase);
        text.starts_with('-') && !(is_token && looks_generated(text) && is_name(text))
    };
    for (index, word) in words.iter().enumerate() {
        // Any other word may be a command or the name of a test, as in `pytest -k token tests/`.
        let is_set = index > 0 && words[index - 1].eq_ignore_ascii_case("set");
        let has_value = is_name(word) && (word.starts_with('-') || is_set);
        let next = words.get(index + 1);
        let separate = next.filter(|next| has_value && !is_flag(next) && !is_switch(word, next));
        let attached = word.split_once('=').filter(|(name, _)| is_name(name));
        let setting = attached.or(separate.map(|value| (*word, *value)));
        match setting.and_then(|(name, value)| credential(name, value)) {
            Some(secret) => found.push(secret),
            None => found.extend(find_in(word, Scope::Text)),
        }
    }
    found
}

/// Returns the passwords that follow the short options of well-known clients, as in `mysql -pPASSWORD`.
fn client_passwords(words: &[&str]) -> Found {
    let (mut found, mut client) = (Found::new(), "");
    for (index, word) in words.iter().enumerate() {
        let program = word.rsplit('/').next().unwrap_or(word);
        if CLIENTS.iter().any(|(start, _)| program.starts_with(start)) {
            client = program;
        } else if ["|", "||", "&&", ";"].contains(word) {
            client = "";
        }
        for (start, option) in CLIENTS.iter().filter(|it| client.starts_with(it.0)) {
            let is_attached = ["mariadb", "mysql"].contains(start);
            let value = match word.strip_prefix(option) {
                Some(rest) if is_attached => Some(rest.trim_matches(['"', '\''])),
                Some("") => words.get(index + 1).copied(),
                _ => None,
            };
            let password = match *start {
                "curl" => value.and_then(|login| Some(login.split_once(':')?.1)),
                _ => value,
            };
            found.extend(password.and_then(|it| secret("password", it, Scope::Text)));
        }
    }
    found
}

pub(super) fn is_in_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || "_-.".contains(character)
}

/// Returns the offset of `part`, which is a slice of `text`.
fn offset(text: &str, part: &str) -> usize {
    part.as_ptr() as usize - text.as_ptr() as usize
}

/// A name on a line of text.
struct Mention<'l> {
    before: &'l str,
    name: &'l str,
    after: &'l str,
}

impl<'l> Mention<'l> {
    fn new(line: &'l str, name: &'l str) -> Mention<'l> {
        let (start, end) = (offset(line, name), offset(line, name) + name.len());
        Mention {
            before: &line[line.floor_char_boundary(start.saturating_sub(CONTEXT_MAX))..start],
            name,
            after: &line[end..line.floor_char_boundary(end + CONTEXT_MAX)],
        }
    }

    fn secrets(&self, scope: Scope) -> Found {
        let Mention { before, name, .. } = *self;
        // The user of a URL may be called `x-access-token`.
        if before.ends_with("://") {
            return vec![];
        }
        let is_of_connection = (scope == Scope::Variable || before.ends_with(';'))
            && self.after.trim_start().starts_with('=')
            && (CONNECTION_NAMES.iter()).any(|it| it.eq_ignore_ascii_case(name));
        let values = values_after(before, name, self.after).into_iter().flatten();
        let values = values.filter(|value| scope == Scope::Variable || self.assigns(value, scope));
        let secret = |value| {
            if is_of_connection {
                secret(name, value, scope)
            } else {
                credential_in(name, value, scope)
            }
        };
        values.filter_map(secret).collect()
    }

    /// Returns whether the name sets `value`, which follows it. Code and sentences have such names too.
    fn assigns(&self, value: &str, scope: Scope) -> bool {
        let Mention { before, name, .. } = *self;
        let between = &self.after[..offset(self.after, value)];
        let (is_flag, is_password) = (name.starts_with('-'), names_password(name));
        let is_quoted = between.len() > 1 && between.ends_with(['"', '\'']);
        if before.ends_with('$') || before.ends_with("${") {
            return false;
        } else if scope == Scope::Source {
            let is_word = is_plain(value) && (!is_password || value.contains([' ', '_']));
            return is_quoted && !is_word;
        } else if is_quoted || before.ends_with('<') {
            return true;
        } else if scope == Scope::Text && is_expression(value) {
            return false;
        }
        let is_word = is_plain(value);
        if between.contains('=') {
            // A command may have code such as `token = request.token`.
            !(scope == Scope::Text && is_word && !is_password && value.contains(['.', '_']))
        } else if between.contains(':') {
            // Outside a file, this may be a message such as `token: expired`.
            let starts_entry =
                before.trim().is_empty() || before.trim_end().ends_with(['"', '{', ',', '-']);
            let is_key = (scope == Scope::Configuration && starts_entry)
                || name.contains('-')
                || !name.contains(char::is_lowercase);
            !is_word || is_key || is_password
        } else if is_flag {
            !is_switch(name, value) && !value.starts_with('-')
        } else {
            let is_directive = (scope == Scope::Configuration && is_password) || name == "AUTH";
            !value.contains(' ') && (!is_word || is_directive)
        }
    }
}

/// Returns the passwords in statements such as `CREATE USER app PASSWORD '...'`, and the tokens that
/// follow `Bearer` or a user's name in Redis's `AUTH`.
fn phrase_passwords(line: &str, words: &[&str]) -> Found {
    let mut found = Found::new();
    let lower = line.to_ascii_lowercase();
    for phrase in [" password '", " identified by '"] {
        for (at, _) in lower.match_indices(phrase) {
            let quoted = line[at + phrase.len()..].split_once('\'');
            let value = quoted.map(|it| it.0).filter(|it| !it.contains(' '));
            found.extend(value.and_then(|it| secret("password", it, Scope::Text)));
        }
    }
    for pair in words.windows(2) {
        let last = pair[0].rsplit(['-', ':', '=', '"', '\'']).next();
        if last.is_some_and(|it| it.eq_ignore_ascii_case("bearer")) {
            let token = pair[1].split(['"', '\'', ',']).next();
            let token = token.filter(|it| !is_plain(it) && !is_expression(it));
            found.extend(token.and_then(|it| secret("token", it, Scope::Text)));
        }
    }
    if let ["AUTH", _, password] = words {
        found.extend(secret("auth", password, Scope::Text));
    }
    found
}

/// Returns the secret of a key of YAML whose value is on the next line.
fn on_next_line(line: &str, next: &str) -> Option<(String, String)> {
    let (name, rest) = line.trim().split_once(':')?;
    let indent = |line: &str| line.len() - line.trim_start().len();
    let value = next.trim().trim_matches(['"', '\'']);
    let is_value = ["", "|", "|-", ">", ">-"].contains(&rest.trim())
        && indent(next) > indent(line)
        && !value.starts_with(['-', '#'])
        && !value.contains(": ")
        && !value.ends_with(':');
    is_value.then(|| credential_in(name, value, Scope::Configuration))?
}

/// Searches a text for settings, passwords in addresses, and private keys.
pub(super) fn find_in(text: &str, scope: Scope) -> Found {
    let mut found = Vec::new();
    for line in text.lines() {
        let names = line.split(|it| !is_in_name(it));
        for name in names.filter(|name| may_name_credential(name)) {
            found.extend(Mention::new(line, name).secrets(scope));
        }
    }
    if scope == Scope::Configuration {
        let pairs = text.lines().zip(text.lines().skip(1));
        found.extend(pairs.filter_map(|(line, next)| on_next_line(line, next)));
    }
    for (scheme, password) in url_passwords(text) {
        found.extend(secret(&format!("{scheme}_password"), password, scope));
    }
    found.extend(login_passwords(text).filter_map(|it| secret("password", it, scope)));
    for block in text.split("-----BEGIN ").skip(1) {
        let key = block
            .split_once("PRIVATE KEY-----")
            .filter(|it| !it.0.contains('\n'));
        let key = key.and_then(|it| it.1.split_once("-----END"));
        found.extend(key.map(|it| ("PRIVATE_KEY".to_string(), it.0.trim().to_string())));
    }
    if scope != Scope::Variable {
        found.extend(find_in_phrases(text, scope));
    }
    found
}

/// Searches a text for the secrets that no setting names. [`find_in`] does so too, except in a variable.
pub(super) fn find_in_phrases(text: &str, scope: Scope) -> Found {
    let mut found = Found::new();
    for line in text.lines() {
        let words = line.split_whitespace();
        let words = Vec::from_iter(words.map(|word| word.trim_matches(['"', '\''])));
        found.extend(phrase_passwords(line, &words));
        if scope != Scope::Source {
            let bare = words.iter().map(|word| word.trim_end_matches(';'));
            found.extend(client_passwords(&Vec::from_iter(bare)));
        }
    }
    found
}

/// Returns the scheme and the password of each URL in `text`.
pub(super) fn url_passwords(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.match_indices("://").filter_map(|(at, _)| {
        let before = &text[text.floor_char_boundary(at.saturating_sub(CONTEXT_MAX))..at];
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
    if after.starts_with("::") {
        // That is the path of a module or a test, such as `auth::tests::login`.
        return None;
    } else if before.ends_with('<') {
        return Some(vec![after.split_once('>')?.1.split_once('<')?.0.trim()]);
    }
    let is_first = ["", "-", "export"].contains(&before.trim());
    let after = after.strip_prefix(['"', '\'']).unwrap_or(after);
    // The flag and its value may be items of a list, as in `[--password, VALUE]`.
    let listed = after.strip_prefix(',').filter(|_| name.starts_with("--"));
    let after = listed.unwrap_or(after);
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
        (false, true) if !name.starts_with('-') => {
            vec![value.trim_end().trim_end_matches([',', ';'])]
        }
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
