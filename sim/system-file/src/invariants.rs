//! The entries of `invariants`, and the checks that need only one entry.

use super::{
    template::Template,
    values::{IDENTIFIER_HELP, KeyRule, Pattern, Text, is_identifier},
};
use regex_lite::Regex;
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_run::InvariantRule;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_text, as_written, schema},
    values::List,
    yaml::{Diagnostic, Kind, Node, SourceLocation},
};
use std::{ops::RangeInclusive, time::Duration};

const EVERY: RangeInclusive<Duration> = Duration::from_millis(10)..=Duration::from_secs(60);

arguments! {
    /// A rule for the values that nodes print, or return to a status request.
    pub struct Invariant, "an invariant" {
        /// the pattern whose named groups capture the values, from each output line or else from the
        /// response to `get` or `send`
        matches: OneOrMore<Pattern>,
        /// instead of `matches`, the pattern of `leader`, `candidate` or `follower` in `leadership`,
        /// or of one of the `events`
        from: OneOrMore<Word>,
        /// the group whose value no two nodes may report
        unique: OneOrMore<Word>,
        /// the group whose number never falls while a node runs. The first of several is the most
        /// significant
        never_decreases: OneOrMore<Word>,
        /// the group whose value must always be the same
        agree: OneOrMore<Word>,
        /// the group, such as an index or a shard, for each of whose values the rule holds separately
        per: OneOrMore<Word>,
        /// whether `never_decreases` also holds across restarts
        across_restarts: bool = false,
        /// the path of an HTTP request that each node receives repeatedly once it is ready
        get: Option<Text>,
        /// instead of `get`, the text to send on a new TCP connection
        send: Option<Text>,
        /// the name of the request's port in `ports`. If omitted, `client`
        port: Option<Word>,
        /// the pause between two requests
        every: Duration = Duration::from_millis(500),
        /// the role whose nodes report the values. If omitted, all nodes
        on: OneOrMore<Word>,
        /// whether a scenario that never tests the invariant is unknown. If false, only
        /// `--strict` requires it
        required: bool = true,
    }
    check |invariant, check| {
        check_rule(invariant, check);
        check_source(invariant, check);
    }
}

fn error(check: &mut Check<'_>, key: &str, message: &str, help: &str) {
    check.error(key, message).help = Some(help.to_string());
}

/// Returns those of `keys` that the mapping has.
fn given<'k>(check: &Check<'_>, keys: &[&'k str]) -> Vec<&'k str> {
    Vec::from_iter(keys.iter().copied().filter(|key| check.is_given(key)))
}

fn check_rule(invariant: &Invariant, check: &mut Check<'_>) {
    match given(check, &["unique", "never_decreases", "agree"])[..] {
        [] if !check.has_unknown_keys() => error(
            check,
            "unique",
            "an invariant needs `unique`, `never_decreases` or `agree`",
            "name a group of its pattern, as in `unique: term`",
        ),
        [first, second, ..] => error(
            check,
            second,
            &format!("an invariant cannot have both `{first}` and `{second}`"),
            "write one invariant for each rule",
        ),
        _ => {}
    }
    if check.is_given("across_restarts") && !check.is_given("never_decreases") {
        let message = "`across_restarts` has no effect without `never_decreases`";
        let help = "remove it: the other rules always hold across restarts";
        error(check, "across_restarts", message, help);
    }
    let is_value = |it: &&Word| invariant.value().iter().any(|group| group.0 == it.0);
    if let Some(Word(name, _)) = invariant.per.0.iter().find(is_value) {
        let message = format!("the group `{name}` cannot be both the value and in `per`");
        error(check, "per", &message, "remove it from `per`");
    }
}

fn check_source(invariant: &Invariant, check: &mut Check<'_>) {
    for (first, second) in [
        ("matches", "from"),
        ("get", "send"),
        ("get", "from"),
        ("send", "from"),
    ] {
        if check.is_given(first) && check.is_given(second) {
            let message = format!("an invariant cannot have both `{first}` and `{second}`");
            return error(check, second, &message, "remove one of them");
        }
    }
    if given(check, &["matches", "from"]).is_empty() && !check.has_unknown_keys() {
        let help = r"write a pattern such as `matches: 'leader in term (?<term>\d+)'`";
        error(
            check,
            "matches",
            "an invariant needs `matches` or `from`",
            help,
        );
    }
    if given(check, &["get", "send"]).is_empty() {
        for key in given(check, &["port", "every"]) {
            let message = format!("`{key}` has no effect without `get` or `send`");
            error(check, key, &message, "remove it");
        }
    } else if !EVERY.contains(&invariant.every) {
        let (min, max, found) = (EVERY.start(), EVERY.end(), invariant.every);
        let message = format!("`every` must be from {min:?} to {max:?}, found {found:?}");
        error(check, "every", &message, "write a time such as `500ms`");
    }
    for (key, text) in [("get", &invariant.get), ("send", &invariant.send)] {
        let template = Template::parse_file(text.as_ref().map_or("", |it| &it.0));
        if let Some(name) = template.placeholders().next() {
            let message = format!("`{key}` cannot have placeholders, found `{{{name}}}`");
            let help = format!("write its value, or `{{{{{name}}}}}` to send the braces");
            error(check, key, &message, &help);
        }
    }
    let is_path = |it: &str| it.starts_with('/') && it.bytes().all(|byte| byte.is_ascii_graphic());
    if invariant.get.as_ref().is_some_and(|it| !is_path(&it.0)) {
        let help = "write a path such as `/status`, and percent-encode spaces";
        error(check, "get", "`get` must be the path of a URL", help);
    }
}

impl Invariant {
    pub(super) fn rule(&self) -> InvariantRule {
        match (self.unique.0.is_empty(), self.agree.0.is_empty()) {
            (false, _) => InvariantRule::Unique,
            (_, false) => InvariantRule::Agree,
            _ if self.across_restarts => InvariantRule::NeverDecreasesAcrossRestarts,
            _ => InvariantRule::NeverDecreases,
        }
    }

    /// Returns the groups that the rule names.
    pub(super) fn value(&self) -> &[Word] {
        let mut rules = [&self.unique, &self.agree, &self.never_decreases].into_iter();
        rules.find(|it| !it.0.is_empty()).map_or(&[], |it| &it.0)
    }

    pub(super) fn own_patterns(&self) -> impl Iterator<Item = &Regex> {
        self.matches.0.iter().map(|it| &it.0)
    }
}

/// The keys of `invariants`.
#[derive(Clone, Debug, PartialEq)]
pub struct InvariantName;

impl KeyRule for InvariantName {
    const WHAT: &str = "`invariants`";

    fn violation(key: &str) -> Option<String> {
        (!is_identifier(key))
            .then(|| format!("this is not a valid name for an invariant: {IDENTIFIER_HELP}"))
    }
}

/// The name of something that is defined elsewhere, and its location.
#[derive(Clone, Debug, PartialEq)]
pub struct Word(pub(super) String, pub(super) SourceLocation);

impl Value for Word {
    as_text!("a name", json!({ "type": "string", "minLength": 1 }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let text = decoder.text(node, &Self::form())?;
        Some(Word(text.to_string(), node.place))
    }
}

/// One value, or a list of at least one. It is empty if its key is omitted.
#[derive(Clone, Debug, PartialEq)]
pub struct OneOrMore<V>(pub(super) Vec<V>);

impl<V: Value> Value for OneOrMore<V> {
    as_written!();

    fn absent() -> Option<Self> {
        Some(OneOrMore(Vec::new()))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match &node.kind {
            Kind::List(items) if items.is_empty() => {
                let error = Diagnostic::new(node.place, "this list must not be empty");
                decoder.error(error.help(format!("write {}", Self::form())))
            }
            Kind::List(_) => List::read(decoder, node).map(|list| OneOrMore(list.0)),
            Kind::Scalar(_) | Kind::Map(_) => V::read(decoder, node).map(|it| OneOrMore(vec![it])),
        }
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        format!("{}, or a list of them", V::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let one = V::schema(vocabulary);
        json!({ "anyOf": [schema::list(&one), one] })
    }
}
