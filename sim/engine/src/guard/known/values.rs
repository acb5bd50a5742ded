//! The kinds of value in a list of known failures.

use serde_json::{Value as Json, json};
use squall_report::{FileSite, Place, Severity};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_text, as_written, serde_yaml::Value as Yaml},
    yaml::{Diagnostic, Kind, Node},
};

pub(super) use squall_scenario::values::List;

/// Parses a date such as `2027-01-31`, and returns its last second in UTC as milliseconds since the
/// Unix epoch.
pub fn parse_end_of_day(text: &str) -> Option<u64> {
    let day = chrono::NaiveDate::parse_from_str(text, "%Y-%m-%d").ok()?;
    u64::try_from(day.and_hms_opt(23, 59, 59)?.and_utc().timestamp_millis()).ok()
}

fn is_fingerprint(text: &str) -> bool {
    text.split('/')
        .all(|part| !part.is_empty() && part == part.trim())
        && !text.contains(['*', ','])
}

fn is_text(text: &str) -> bool {
    !["", "~", "null"].contains(&text.trim())
}

fn is_date(text: &str) -> bool {
    parse_end_of_day(text).is_some()
}

fn is_site(text: &str) -> bool {
    FileSite::try_from(text.to_string()).is_ok()
}

fn is_place(text: &str) -> bool {
    Place::try_from(text.to_string()).is_ok()
}

fn is_severity(text: &str) -> bool {
    Severity::named(text).is_some()
}

macro_rules! scalars {
    ($($name:ident, $is_valid:ident, $form:literal;)*) => {$(
        #[derive(Clone, Debug, PartialEq)]
        pub(super) struct $name(pub(super) String);

        impl From<$name> for String {
            fn from(value: $name) -> String {
                value.0
            }
        }

        impl Value for $name {
            as_text!($form, json!({ "type": "string", "minLength": 1 }));

            fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
                decoder.scalar(node, $form, |text| $is_valid(text).then(|| $name(text.into())))
            }
        }
    )*};
}

scalars! {
    Fingerprint, is_fingerprint, "a fingerprint such as liveness/not-served, or its leading parts";
    Text, is_text, "text that is not empty";
    Site, is_site, "`contents of PATTERN` or `name of PATTERN`";
    PlaceText, is_place, "a place such as `lost contents of PATTERN`, `failed write of PATTERN` or `rule`";
    SeverityName, is_severity, "`stale-read`, `undone-write` or `lost-write`";
    Date, is_date, "a date such as 2027-01-31";
}

/// One value, or a list of them, or none if the key is left out. A condition is never empty, because leaving out its values by
/// mistake would widen an entry.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Values<V>(pub(super) Vec<V>);

impl<V: Into<String>> Values<V> {
    pub(super) fn into_strings(self) -> Vec<String> {
        self.0.into_iter().map(Into::into).collect()
    }
}

impl<V: Value> Value for Values<V> {
    as_written!();

    fn absent() -> Option<Self> {
        Some(Values(Vec::new()))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::Scalar(_) = node.kind {
            return Some(Values(vec![V::read(decoder, node)?]));
        }
        match List::read(decoder, node)? {
            List(values) if values.is_empty() => {
                let error = Diagnostic::new(node.place, "this list must not be empty");
                decoder.error(error.help(format!("add {}", V::form())))
            }
            List(values) => Some(Values(values)),
        }
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        format!("{}, or a list", V::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [V::schema(vocabulary), List::<V>::schema(vocabulary)] })
    }
}
