//! The kinds of value that appear only in system files.

use super::template::Template;
use chrono::{DateTime, NaiveDate, NaiveTime};
use regex_lite::Regex;
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::Event;
use squall_input::secrets::Secrets;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_written, schema},
    yaml::{Diagnostic, Node, SourceLocation},
};
use std::{
    fmt::Debug,
    marker::PhantomData,
    time::{Duration, SystemTime},
};

pub use squall_scenario::values::List;

/// A value that is written as one YAML scalar.
trait Scalar: Sized {
    /// A description of the accepted values.
    const FORM: &str;

    /// Parses the scalar. An error consists of the message and the fix.
    fn parse(text: &str) -> Result<Self, (String, String)>;

    fn text(&self) -> &str;

    /// Records where the value was written, for errors that are found later.
    fn located(self, _place: SourceLocation) -> Self {
        self
    }
}

macro_rules! scalar_values {
    ($($name:ty: $schema:expr;)*) => {
        $(impl Value for $name {
            as_written!();

            fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
                let text = decoder.text(node, Self::FORM)?;
                if text.contains('\0') {
                    let message = "a value must not contain a NUL character";
                    return decoder.error(Diagnostic::new(node.place, message));
                }
                match <Self as Scalar>::parse(text) {
                    Ok(value) => Some(value.located(node.place)),
                    Err((message, help)) => {
                        decoder.error(Diagnostic::new(node.place, message).help(help))
                    }
                }
            }

            fn write(&self) -> Yaml {
                self.text().into()
            }

            fn form() -> String {
                Self::FORM.to_string()
            }

            fn schema(_vocabulary: &Vocabulary) -> Json {
                $schema
            }
        })*
    };
}

scalar_values! {
    Name: schema::pattern("^[A-Za-z0-9_-]{1,80}$");
    Text: json!({ "type": "string" });
    HostPath: json!({ "type": "string", "minLength": 1 });
    Template: json!({ "type": ["string", "number", "boolean"] });
    HostName: schema::pattern("^[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}$");
    UserName: json!({ "type": ["string", "integer"] });
    NodePath: schema::pattern("^/");
    Date: json!({ "type": "string" });
    Pattern: json!({ "type": "string", "minLength": 1 });
    RolePattern: json!({ "type": "string", "minLength": 1 });
}

/// A name of letters, digits, dashes and underscores.
#[derive(Clone, Debug, PartialEq)]
pub struct Name(pub String);

fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    (1..=80).contains(&text.len()) && text.bytes().all(is_allowed)
}

const NAME_HELP: &str = "use 1 to 80 ASCII letters, digits, `-` or `_`";

/// Returns whether `text` can be part of the name of a placeholder.
pub(super) fn is_identifier(text: &str) -> bool {
    is_name(text) && text.starts_with(|c: char| c.is_ascii_alphabetic())
}

pub(super) const IDENTIFIER_HELP: &str =
    "use up to 80 ASCII letters, digits, `-` or `_`, starting with a letter";

impl Scalar for Name {
    const FORM: &str = "a name of letters, digits and dashes";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        if is_name(text) {
            Ok(Name(text.to_string()))
        } else {
            Err(("this is not a valid name".into(), NAME_HELP.into()))
        }
    }

    fn text(&self) -> &str {
        &self.0
    }
}

/// Returns whether `text` can be the name of a service in DNS.
pub(super) fn is_service_name(text: &str) -> bool {
    text.len() <= 253 && !text.starts_with('-') && text.split('.').all(is_name)
}

pub(super) const SERVICE_NAME_HELP: &str =
    "use ASCII letters, digits and `_`, with `-` or `.` between them";

/// Returns whether a simulated host has this name by itself.
pub(super) fn is_host_name(name: &str) -> bool {
    let number = name.strip_prefix(['n', 'c', 'N', 'C']);
    name.eq_ignore_ascii_case("localhost") || number.is_some_and(|it| it.parse::<u32>().is_ok())
}

/// A further name of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct HostName(pub String);

impl Scalar for HostName {
    const FORM: &str = "a host name";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        if !is_service_name(text) {
            Err((
                "this is not a valid host name".into(),
                SERVICE_NAME_HELP.into(),
            ))
        } else if is_host_name(text) {
            Err((
                format!("the host name `{text}` is reserved"),
                "choose another name".into(),
            ))
        } else {
            Ok(HostName(text.to_string()))
        }
    }

    fn text(&self) -> &str {
        &self.0
    }
}

/// A user, a group or both, by name or number.
#[derive(Clone, Debug, PartialEq)]
pub struct UserName(pub String);

impl Scalar for UserName {
    const FORM: &str = "a name or a number";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        if text.is_empty() || text.contains(char::is_whitespace) || text.matches(':').count() > 1 {
            let help = "for example `postgres`, `999` or `999:999`";
            return Err(("this is not a valid user or group".into(), help.into()));
        }
        Ok(UserName(text.to_string()))
    }

    fn text(&self) -> &str {
        &self.0
    }
}

/// An absolute path in a node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodePath(pub String);

impl Scalar for NodePath {
    const FORM: &str = "an absolute path";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        if text.starts_with('/') {
            Ok(NodePath(text.to_string()))
        } else {
            Err((
                "this path must be absolute".into(),
                "start it with `/`".into(),
            ))
        }
    }

    fn text(&self) -> &str {
        &self.0
    }
}

/// Free-form text.
#[derive(Clone, Debug, PartialEq)]
pub struct Text(pub String);

impl Scalar for Text {
    const FORM: &str = "text";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        Ok(Text(text.to_string()))
    }

    fn text(&self) -> &str {
        &self.0
    }
}

/// A path on the host, relative to the system file.
#[derive(Clone, Debug, PartialEq)]
pub struct HostPath(pub String);

impl Scalar for HostPath {
    const FORM: &str = "a path";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        if text.is_empty() {
            let help = "write a path relative to this file, or an absolute one";
            return Err(("a path must not be empty".into(), help.into()));
        }
        Ok(HostPath(text.to_string()))
    }

    fn text(&self) -> &str {
        &self.0
    }
}

impl Scalar for Template {
    const FORM: &str = "text with placeholders (quote it if it starts with `{`)";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        Template::parse(text)
    }

    fn text(&self) -> &str {
        self.source()
    }

    fn located(mut self, place: SourceLocation) -> Self {
        self.place = Some(place);
        self
    }
}

/// A wall time from 1970 to 2199.
#[derive(Clone, Debug, PartialEq)]
pub struct Date {
    text: String,
    pub time: SystemTime,
}

impl Scalar for Date {
    const FORM: &str = "a date such as 2030-06-01, or a time such as 2030-06-01T12:00:00Z";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        /// The start of the year 2200, in seconds since 1970.
        const END: i64 = 7_258_118_400;
        let day = text.parse::<NaiveDate>();
        let midnight = day.map(|day| day.and_time(NaiveTime::MIN).and_utc());
        let time = midnight.or_else(|_| DateTime::parse_from_rfc3339(text).map(|t| t.to_utc()));
        let error = |message: &str| (message.to_string(), format!("write {}", Self::FORM));
        let time = time.map_err(|_| error("this is not a valid date"))?;
        if !(0..END).contains(&time.timestamp()) {
            return Err(error("`date` must be from 1970 to 2199"));
        }
        let since_1970 = Duration::new(time.timestamp() as u64, time.timestamp_subsec_nanos());
        Ok(Date {
            text: text.to_string(),
            time: SystemTime::UNIX_EPOCH + since_1970,
        })
    }

    fn text(&self) -> &str {
        &self.text
    }
}

/// A regular expression that is searched for in each line of a node's output.
#[derive(Clone, Debug)]
pub struct Pattern(pub Regex, Secrets);

impl Pattern {
    pub(super) fn set_secrets(&mut self, secrets: Secrets) {
        self.1 = secrets;
    }

    /// Returns whether this matches a line whose secrets are hidden, or the line that was printed.
    pub fn matches_shown(&self, shown: &str) -> bool {
        self.groups_in_shown(shown).is_some()
    }

    /// Like [`matches_shown`](Self::matches_shown), but returns the groups that matched, without secrets.
    pub fn groups_in_shown(&self, shown: &str) -> Option<Vec<String>> {
        let in_text = |text: &str| {
            let captures = self.0.captures(text)?;
            let masked = self.1.masked(text.as_bytes());
            let hidden = |group: regex_lite::Match<'_>| {
                // A group may have a part of a secret, which only the whole line reveals.
                let in_line = &masked[group.range()];
                if *self.1.masked(group.as_str().as_bytes()) == *in_line {
                    self.1.hide(group.as_str()).into_owned()
                } else {
                    String::from_utf8_lossy(in_line).into_owned()
                }
            };
            Some(captures.iter().skip(1).flatten().map(hidden).collect())
        };
        let printed = self.1.reveal(shown);
        in_text(&printed).or_else(|| in_text(Some(shown).filter(|it| *it != printed)?))
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        self.text() == other.text()
    }
}

impl Scalar for Pattern {
    const FORM: &str = "a regular expression";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        let regex = Regex::new(&crate::stored::without_controls(text)).map_err(|error| {
            let help = "put it in single quotes, and escape punctuation with `\\`";
            (
                format!("invalid regular expression: {error}"),
                help.to_string(),
            )
        })?;
        if regex.is_match("") {
            let message = "this regular expression matches even an empty line";
            return Err((message.into(), "add text that the line must contain".into()));
        }
        Ok(Pattern(regex, Secrets::default()))
    }

    fn text(&self) -> &str {
        self.0.as_str()
    }
}

/// A [`Pattern`] that may have a group named `term`.
#[derive(Clone, Debug, PartialEq)]
pub struct RolePattern {
    pattern: Pattern,
    pub(super) place: Option<SourceLocation>,
}

impl RolePattern {
    pub fn as_str(&self) -> &str {
        self.pattern.0.as_str()
    }

    pub(super) fn regex(&self) -> &Regex {
        &self.pattern.0
    }

    pub fn has_term(&self) -> bool {
        self.pattern
            .0
            .capture_names()
            .any(|name| name == Some("term"))
    }

    /// Returns the term that `line` reports, which is 0 if the pattern has no group for it. Returns
    /// `None` if the line does not match.
    pub fn term(&self, line: &str) -> Option<u64> {
        let term = self.pattern.0.captures(line)?.name("term");
        term.map_or(Some(0), |term| term.as_str().parse().ok())
    }
}

impl Scalar for RolePattern {
    const FORM: &str = "a regular expression, optionally with a group named `term`";

    fn parse(text: &str) -> Result<Self, (String, String)> {
        let (pattern, place) = (Pattern::parse(text)?, None);
        Ok(RolePattern { pattern, place })
    }

    fn text(&self) -> &str {
        self.pattern.text()
    }

    fn located(mut self, place: SourceLocation) -> Self {
        self.place = Some(place);
        self
    }
}

/// The rule for the keys of a [`Map`].
pub trait KeyRule: Clone + Debug + PartialEq + Send + Sync + 'static {
    /// The name of the mapping in error messages.
    const WHAT: &str;

    /// Returns the reason why `key` is not allowed, or `None` if it is.
    fn violation(key: &str) -> Option<String>;
}

/// The keys of `env`.
#[derive(Clone, Debug, PartialEq)]
pub struct VariableName;

impl KeyRule for VariableName {
    const WHAT: &str = "`env`";

    fn violation(key: &str) -> Option<String> {
        let message = "the name of a variable must not be empty or contain `=`";
        (key.is_empty() || key.contains(['=', '\0'])).then(|| message.to_string())
    }
}

/// Returns whether `path` is below the root, and has no `.`, `..` or redundant `/`.
pub(super) fn is_absolute(path: &str) -> bool {
    let is_plain = |part: &str| !["", ".", ".."].contains(&part) && !part.contains('\0');
    path.strip_prefix('/')
        .is_some_and(|rest| rest.split('/').all(is_plain))
}

/// The keys of a node's `mounts`, which may be in an image.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeMountPoint;

impl KeyRule for NodeMountPoint {
    const WHAT: &str = "`mounts`";

    fn violation(key: &str) -> Option<String> {
        let message = "a mount point must be an absolute path without `.`, `..` or a final \
                       `/`, such as `/etc/service`";
        (!is_absolute(key)).then(|| message.to_string())
    }
}

/// The keys of `mounts` for a program whose disk is `/data`.
#[derive(Clone, Debug, PartialEq)]
pub struct MountPoint;

impl KeyRule for MountPoint {
    const WHAT: &str = "`mounts`";

    fn violation(key: &str) -> Option<String> {
        if !is_absolute(key) {
            return NodeMountPoint::violation(key);
        }
        let data = squall_supervisor::DATA_DIR;
        let is_on_disk = std::path::Path::new(key).starts_with(data);
        is_on_disk.then(|| format!("a mount point must be outside `{data}`, the node's disk"))
    }
}

/// The built-in events that a pattern can report.
pub const REPORTABLE_EVENTS: [Event; 4] = [
    Event::SnapshotBuilt,
    Event::SnapshotInstalled,
    Event::LogTruncated,
    Event::LogPurged,
];

/// The keys of `events`.
#[derive(Clone, Debug, PartialEq)]
pub struct EventName;

impl KeyRule for EventName {
    const WHAT: &str = "`events`";

    fn violation(key: &str) -> Option<String> {
        if !is_name(key) {
            return Some(format!(
                "this is not a valid name for an event: {NAME_HELP}"
            ));
        }
        let is_builtin = Event::from_name(key)
            .is_some_and(|event| event.is_core() && !REPORTABLE_EVENTS.contains(&event));
        (is_builtin || super::events::ALL.iter().any(|event| event.name() == key))
            .then(|| format!("Squall detects `{key}` itself: choose another name"))
    }
}

/// A mapping with keys of the user's choice, in source order. It is empty if its key is omitted.
#[derive(Clone, Debug, PartialEq)]
pub struct Map<K, V>(pub Vec<(String, V)>, PhantomData<K>);

impl<K: KeyRule, V: Value<Planned = V>> Value for Map<K, V> {
    as_written!();

    fn absent() -> Option<Self> {
        Some(Map(Vec::new(), PhantomData))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, K::WHAT)?;
        let mut entries = Vec::new();
        while let Some((key, place)) = fields.first_remaining() {
            if let Some(message) = K::violation(key) {
                decoder.mistakes.push(Diagnostic::new(place, message));
            }
            let value = fields.peek(key).and_then(|value| V::read(decoder, value));
            entries.push(value.map(|value| (key.to_string(), value)));
            fields.discard(key);
        }
        let entries = entries.into_iter().collect::<Option<_>>()?;
        Some(Map(entries, PhantomData))
    }

    fn write(&self) -> Yaml {
        let entries = self.0.iter();
        Yaml::Mapping(
            entries
                .map(|(key, value)| (key.as_str().into(), value.write()))
                .collect(),
        )
    }

    fn form() -> String {
        format!("a mapping, each value {}", V::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "type": "object", "additionalProperties": V::schema(vocabulary) })
    }
}
