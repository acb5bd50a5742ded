//! The rules that give a meaning to the status and the body of a response.

use crate::values::{List, Pattern};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written},
    yaml::{Kind, Node},
};
use std::ops::RangeInclusive;

/// The meaning of a response.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Meaning {
    /// The key does not exist.
    NotFound,
    /// The operation's condition did not hold.
    Conflict,
    /// The operation did not and will not take effect.
    Fail,
    /// The operation may or may not take effect.
    Unknown,
    /// The operation succeeded.
    Ok,
}

impl Meaning {
    /// All meanings, in the order in which their rules are tried.
    pub const ALL: [Meaning; 5] = [
        Meaning::NotFound,
        Meaning::Conflict,
        Meaning::Fail,
        Meaning::Unknown,
        Meaning::Ok,
    ];

    /// Returns whether a status has this meaning if the system file has no rule for it.
    pub fn is_default_for(self, status: u16) -> bool {
        match self {
            Meaning::NotFound => status == 404,
            Meaning::Conflict => matches!(status, 409 | 412 | 423),
            // Some services return 400 for every error, including a timeout in the middle of a write.
            Meaning::Fail => {
                matches!(status, 401 | 403..=405 | 411 | 413..=415 | 421 | 422 | 429 | 501)
            }
            Meaning::Unknown => false,
            Meaning::Ok => (200..300).contains(&status),
        }
    }
}

arguments! {
    /// The meaning of responses. Each list replaces its default.
    pub struct Responses, "a request" {
        /// the responses that mean success. By default, 2xx
        ok: Option<List<Rule>>,
        /// the responses that mean that the key does not exist. By default, 404
        not_found: Option<List<Rule>>,
        /// the responses that mean that a condition did not hold. By default, 409, 412 and 423
        conflict: Option<List<Rule>>,
        /// the responses that mean that the request had no effect and never will
        fail: Option<List<Rule>>,
        /// the responses after which the outcome is unknown, even if their status means success
        unknown: Option<List<Rule>>,
    }
}

impl Responses {
    fn listed(&self, meaning: Meaning) -> Option<&[Rule]> {
        let rules = match meaning {
            Meaning::NotFound => &self.not_found,
            Meaning::Conflict => &self.conflict,
            Meaning::Fail => &self.fail,
            Meaning::Unknown => &self.unknown,
            Meaning::Ok => &self.ok,
        };
        Some(&rules.as_ref()?.0)
    }

    /// Returns the statuses and the pattern of each rule for `meaning`, or `None` if there are none.
    pub fn rules(&self, meaning: Meaning) -> Option<Vec<(RangeInclusive<u16>, &str)>> {
        let rules = self.listed(meaning)?.iter().map(|Rule(rule)| {
            let statuses = rule.status.as_ref().map_or(0..=999, |it| it.0.clone());
            (statuses, rule.body.as_ref().map_or("", |it| it.0.as_str()))
        });
        Some(rules.collect())
    }

    /// Returns whether the rules for `meaning` match a response, or `None` if there are none.
    pub fn matches(&self, meaning: Meaning, status: u16, body: &str) -> Option<bool> {
        Some(self.listed(meaning)?.iter().any(|Rule(rule)| {
            let has_status = |wanted: &Status| wanted.0.contains(&status);
            rule.status.as_ref().is_none_or(has_status)
                && rule.body.as_ref().is_none_or(|text| text.0.is_match(body))
        }))
    }
}

/// One status, or a class of them such as `5xx`.
#[derive(Clone, Debug, PartialEq)]
pub struct Status(RangeInclusive<u16>);

impl Value for Status {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.scalar(node, &Self::form(), |text| {
            let range = match text.to_ascii_lowercase().strip_suffix("xx") {
                Some(class) => {
                    let first = u16::from(class.parse::<u8>().ok()?) * 100;
                    first..=first + 99
                }
                None => text.parse().ok()?..=text.parse().ok()?,
            };
            (200..600).contains(range.start()).then_some(Status(range))
        })
    }

    fn write(&self) -> Yaml {
        if self.0.start() == self.0.end() {
            (*self.0.start()).into()
        } else {
            format!("{}xx", self.0.start() / 100).into()
        }
    }

    fn form() -> String {
        "a status from 200 to 599, or a class such as 5xx".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [
            { "type": "integer", "minimum": 200, "maximum": 599 },
            { "type": "string", "pattern": "^[2-5]([0-9]{2}|[xX]{2})$" },
        ] })
    }
}

arguments! {
    /// The conditions on a response.
    pub struct Conditions, "a rule for responses" {
        /// the status. If omitted, any
        status: Option<Status>,
        /// a regular expression to search for in the body
        body: Option<Pattern>,
    }
    check check
}

fn check(conditions: &Conditions, check: &mut Check<'_>) {
    if conditions.status.is_none() && conditions.body.is_none() && !check.has_unknown_keys() {
        check.error("", "a rule for responses needs `status` or `body`");
    }
}

/// A rule that selects responses: a status, or a mapping of conditions.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule(Conditions);

impl Value for Rule {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(Rule(match node.kind {
            Kind::Map(_) => Conditions::read(decoder, node)?,
            _ => Conditions {
                status: Some(Status::read(decoder, node)?),
                body: None,
            },
        }))
    }

    fn write(&self) -> Yaml {
        self.0.write()
    }

    fn form() -> String {
        "a status, or { status, body }".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [Status::schema(vocabulary), Conditions::schema(vocabulary)] })
    }
}
