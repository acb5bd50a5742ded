//! Names that a scenario defines or looks up, and generic wrappers for values and lists.

use crate::{
    Decoder, Service, Vocabulary,
    language::{Value, as_text, as_written, schema, syntax_of},
    values::{List, is_valid_name},
    vocabulary::collect_distinct,
    yaml::{Node, SourceLocation},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;

/// A name of letters, digits, dashes and underscores, which is safe to use as a directory name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name(pub String);

impl Value for Name {
    as_text!(
        "a name of letters, digits and dashes",
        schema::pattern("^[A-Za-z0-9_-]{1,80}$")
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let hint = || {
            "use 1 to 80 ASCII letters, digits, `-` or `_`; put free text in `about`".to_string()
        };
        decoder.parsed(node, "a name of letters, digits and dashes", |text| {
            is_valid_name(text)
                .then(|| Name(text.to_string()))
                .ok_or_else(hint)
        })
    }
}

/// Free-form text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prose(pub String);

impl Value for Prose {
    as_text!("text", json!({ "type": "string" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder
            .text(node, "plain text")
            .map(|text| Prose(text.to_string()))
    }
}

/// An optional value that appears only in plans. Its key is neither listed in the reference manual
/// nor suggested in error messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanOnly<V>(pub Option<V>);

impl<V: Value<Planned = V>> Value for PlanOnly<V> {
    as_written!();
    syntax_of!(V);

    const OFFERED: bool = false;

    fn absent() -> Option<Self> {
        Some(PlanOnly(None))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        V::read(decoder, node).map(|value| PlanOnly(Some(value)))
    }
}

/// A value with its location in the source. Equality ignores the location.
#[derive(Clone, Debug)]
pub struct Located<V> {
    pub place: SourceLocation,
    pub value: V,
}

impl<V: PartialEq> PartialEq for Located<V> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<V: Value<Planned = V>> Value for Located<V> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        V::read(decoder, node).map(|value| Located {
            place: node.place,
            value,
        })
    }

    fn write(&self) -> Yaml {
        self.value.write()
    }

    fn form() -> String {
        V::form()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        V::schema(vocabulary)
    }
}

/// A list of values, each with its location in the source.
pub(crate) type LocatedList<V> = List<Located<V>>;

impl<V> LocatedList<V> {
    pub(crate) fn into_values(self) -> Vec<V> {
        self.0.into_iter().map(|placed| placed.value).collect()
    }
}

/// Reads a name that must be one of `names`. Any name is accepted if no system is registered.
///
/// `of` returns the names that a given system defines, so that the error can say when an unknown
/// name belongs to another system.
fn read_known_name(
    decoder: &mut Decoder,
    node: &Node,
    what: &str,
    names: impl Fn(&Decoder) -> Vec<&'static str>,
    of: impl Fn(&Service) -> Vec<&'static str>,
) -> Option<String> {
    if decoder.scope.vocabulary.services.is_empty() {
        return decoder.text(node, what).map(str::to_string);
    }
    let words: Vec<(&str, &str)> = names(decoder)
        .into_iter()
        .map(|name| (name, name))
        .collect();
    decoder
        .word_of_service(node, what, &words, of)
        .map(str::to_string)
}

macro_rules! known_names {
    ($(
        $(#[doc = $doc:literal])*
        $name:ident, $what:literal, $here:expr, $all:expr, $of:expr;
    )*) => {
        $(
            $(#[doc = $doc])*
            #[derive(Clone, Debug, PartialEq, Eq)]
            pub struct $name(pub String);

            impl Value for $name {
                as_written!();

                fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
                    read_known_name(decoder, node, $what, $here, $of).map($name)
                }

                fn write(&self) -> Yaml {
                    self.0.as_str().into()
                }

                fn form() -> String {
                    $what.to_string()
                }

                fn schema(vocabulary: &Vocabulary) -> Json {
                    let names: fn(&Vocabulary) -> Vec<&'static str> = $all;
                    schema::names(&names(vocabulary), $what)
                }
            }
        )*
    };
}

/// Returns the names of a system's planted bugs.
fn bugs(service: &Service) -> Vec<&'static str> {
    service.bugs.iter().map(|bug| bug.name).collect()
}

/// Returns the names of a system's checkers.
fn checkers(service: &Service) -> Vec<&'static str> {
    service.checkers.clone()
}

known_names! {
    /// The name of a system under test.
    SystemName, "a system under test",
        |decoder| decoder.scope.vocabulary.systems(),
        |vocabulary| vocabulary.systems(),
        |_| vec![];
    /// The name of a planted bug.
    BugName, "a planted bug",
        |decoder| collect_distinct(decoder.services(), bugs),
        |vocabulary| vocabulary.collect_distinct(bugs),
        bugs;
    /// The name of a checker.
    CheckerName, "a checker",
        |decoder| collect_distinct(decoder.services(), checkers),
        |vocabulary| vocabulary.collect_distinct(checkers),
        checkers;
}
