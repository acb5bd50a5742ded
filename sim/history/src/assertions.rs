//! The assertions and events that programs report through the protocol of the Antithesis SDKs.
//!
//! A failed assertion is an [`Incident`](crate::Incident). Everything else is in one
//! [`AssertionSummary`] at the end of a history, however often the programs have repeated it.

use crate::{Event, EventKind, SimTime};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::BitOr};

/// The number of characters above which a message is shortened.
const MESSAGE_MAX: usize = 300;

/// The event that a run's statistics count once for each distinct assertion that was evaluated.
pub const ASSERTION_EVALUATED: Event = Event::custom(&EventKind {
    name: "assertion-evaluated",
    subject: None,
    about: "a program evaluated an assertion for the first time in the run",
});

/// A set of facts about one message. Those of several hosts or runs combine by union.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts(pub u64);

impl Facts {
    /// The message names an assertion.
    pub const ASSERTION: Facts = Facts(1);
    /// Some run should reach the assertion.
    pub const REQUIRED: Facts = Facts(1 << 1);
    /// The assertion was evaluated.
    pub const EVALUATED: Facts = Facts(1 << 2);
    /// The event was sent, or the assertion was evaluated and is not a false `sometimes`.
    pub const REACHED: Facts = Facts(1 << 3);
    /// The assertion failed.
    pub const FAILED: Facts = Facts(1 << 4);
    /// The assertion failed, as the system file expects.
    pub const FAILED_AS_EXPECTED: Facts = Facts(1 << 5);
    /// A fault waits for the message.
    pub const AWAITED: Facts = Facts(1 << 6);
    /// The assertion failed, and a correct program need not reach it.
    pub const FAILED_OPTIONAL: Facts = Facts(1 << 7);

    /// Returns whether all of `other` hold.
    pub fn has(self, other: Facts) -> bool {
        self | other == self
    }

    /// Returns these facts if `condition` is true, and otherwise none.
    #[must_use]
    pub fn when(self, condition: bool) -> Facts {
        if condition { self } else { Facts::default() }
    }
}

impl BitOr for Facts {
    type Output = Facts;

    fn bitor(self, other: Facts) -> Facts {
        Facts(self.0 | other.0)
    }
}

/// The facts about a message, and its location as `FILE:LINE`, which may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Property(pub Facts, pub String);

impl Property {
    /// Adds what `other` holds. The result does not depend on the order of the calls.
    pub fn merge(&mut self, Property(facts, location): &Property) {
        self.0 = self.0 | *facts;
        if !location.is_empty() && (self.1.is_empty() || *location < self.1) {
            self.1.clone_from(location);
        }
    }
}

/// The content of a program's message.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum SdkReport<'a> {
    /// The program has loaded an SDK.
    Loaded,
    /// The service has finished its setup.
    SetupComplete,
    /// The program has declared or evaluated the assertion, or sent the event, with this name.
    Named(&'a str, &'a Property),
    /// The message is malformed.
    Invalid,
}

/// The assertions of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AssertionSummary {
    /// The assertions, and the events that faults wait for, by message.
    pub properties: BTreeMap<String, Property>,
    /// The time of the first setup message, if the run had started without it.
    pub late_setup: Option<SimTime>,
}

impl AssertionSummary {
    /// Returns the number of messages that have these facts.
    pub fn count(&self, facts: Facts) -> u64 {
        self.properties
            .values()
            .filter(|it| it.0.has(facts))
            .count() as u64
    }
}

/// Replaces the end of a long message with a hash. The result is its own short form.
pub fn short_message(message: &str) -> String {
    if message.chars().nth(MESSAGE_MAX).is_none() {
        return message.to_string();
    }
    let start = String::from_iter(message.chars().take(MESSAGE_MAX - 20));
    format!(
        "{start}... {}",
        &blake3::hash(message.as_bytes()).to_hex()[..16]
    )
}

/// Writes control characters and changes of text direction as JSON escapes.
pub fn escape(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        if c.is_control()
            || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
        {
            out += &format!("\\u{:04x}", u32::from(c));
        } else {
            out.push(c);
        }
    }
    out
}

/// Returns `message` as one printable line, which is a string in both JSON and YAML.
pub fn quote(message: &str) -> String {
    escape(&serde_json::Value::from(message).to_string())
}

/// Returns the [quoted](quote) message at the start of `text`.
pub fn unquote(text: &str) -> Option<String> {
    serde_json::Deserializer::from_str(text)
        .into_iter()
        .next()?
        .ok()
}
