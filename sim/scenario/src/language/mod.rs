//! The building blocks of the scenario language.
//!
//! A [`Value`] can be read from YAML, written back, described and planned. [`Arguments`] are a
//! mapping of named values, such as the settings of a fault. [`arguments!`] derives all of this,
//! including the reference manual and the JSON Schema, from one struct:
//!
//! ```text
//!   arguments! {
//!       /// Suspends nodes or clients.
//!       struct Pause => PlannedPause, "a pause" {
//!           /// the nodes or clients to suspend
//!           target: Target,
//!           /// the length of the pause
//!           duration ["for"]: Span,
//!       }
//!   }
//! ```
//!
//! A value has two forms. The *written* form may contain random choices (`for: 1s..3s`). The
//! *planned* form has them resolved by a seed, and may be a different type.

mod canonical;
mod rng;
#[macro_use]
mod macros;
mod part;
pub mod schema;

pub use crate::vocabulary::Argument;
pub(crate) use crate::vocabulary::join_doc_lines;
pub use crate::yaml::Alias;
pub use canonical::canonical;
pub use macros::{argument, arguments, as_text, as_written, syntax_of, word_value, words};
pub use part::{Part, Visit};
pub use rng::PlanRng;
pub use {serde_json, serde_yaml};

use crate::{
    Capabilities, Decoder, Profile, Vocabulary,
    yaml::{Diagnostic, Fields, Kind, Node, SourceLocation, flow},
};
use serde_json::Value as Json;
use serde_yaml::{Mapping, Value as Yaml};
use std::fmt::Debug;

/// A value that can appear in a scenario.
pub trait Value: Clone + Debug + PartialEq + Send + Sync + 'static {
    /// The form of the value after a seed has resolved its random choices.
    type Planned: Clone + Debug + PartialEq + Send + Sync + 'static;

    /// Whether a key of this type is listed in the reference manual and suggested in error
    /// messages. It is false for keys that appear only in plans.
    const OFFERED: bool = true;

    /// Returns the value to use if the key is omitted, or `None` if the key is required.
    fn absent() -> Option<Self> {
        None
    }

    /// Decodes the value, and records any errors in `decoder`.
    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self>;

    /// Encodes the value as YAML.
    fn write(&self) -> Yaml;

    /// Returns a short description of the accepted values, such as `a duration or a range`.
    fn form() -> String;

    /// Returns the JSON Schema of the value.
    fn schema(vocabulary: &Vocabulary) -> Json;

    /// Resolves the value's random choices.
    fn plan(&self, rng: &PlanRng) -> Self::Planned;

    /// Converts the value to its planned form without drawing random values. Returns `None` if the
    /// value still contains a random choice, such as a range of durations.
    fn planned(&self) -> Option<Self::Planned>;

    /// Converts a planned value back into a scenario value that has no random choices.
    fn unplanned(planned: &Self::Planned) -> Self;

    /// Calls `visit` with each part of the value that the shrinker may change, and with the YAML
    /// key of that part.
    fn parts(&mut self, _key: &'static str, _visit: &mut Visit<'_>) {}
}

/// A set of named values: a YAML mapping, or some of its keys. Implement it with [`arguments!`].
pub trait Arguments: Clone + Debug + PartialEq + Send + Sync + 'static {
    /// The form of the arguments after a seed has resolved their random choices.
    type Planned: Clone + Debug + PartialEq + Send + Sync + 'static;

    /// The name of the mapping in error messages, such as `a pause`.
    const WHAT: &'static str;

    /// The lines of the mapping's description.
    const ABOUT: &'static [&'static str];

    /// Removes the arguments' keys from `fields` and decodes their values.
    fn take(decoder: &mut Decoder, fields: &mut Fields<'_>) -> Option<Self>;

    /// Writes the arguments that differ from their defaults into a mapping.
    fn put(&self, into: &mut Mapping);

    /// Appends a description of each argument, for the reference manual and the schema.
    fn describe(into: &mut Vec<Argument>);

    /// Returns the keys that have been renamed, each with its old (original) and its current
    /// (standard) spelling.
    fn aliases() -> Vec<Alias> {
        vec![]
    }

    /// Resolves the arguments' random choices. Each argument has its own random stream, so changing
    /// one argument never affects another.
    fn resolve(&self, rng: &PlanRng) -> Self::Planned;

    /// Converts the arguments to their planned form without drawing random values. Returns `None`
    /// if an argument still contains a random choice.
    fn fixed(&self) -> Option<Self::Planned>;

    /// Converts planned arguments back into scenario arguments that have no random choices.
    fn unfix(planned: &Self::Planned) -> Self;

    /// Calls `visit` with each part of the arguments that the shrinker may change.
    fn each(&mut self, visit: &mut Visit<'_>);

    /// Returns copies of the arguments, each with one argument reset to its default.
    fn leaner(&self) -> Vec<Self>;

    /// Checks that the arguments are consistent with each other, and reports errors to `check`.
    fn check(&self, check: &mut Check<'_>);
}

impl<A: Arguments> Value for A {
    type Planned = A::Planned;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let Some(mut fields) = decoder.fields(node, A::WHAT) else {
            let error = decoder.mistakes.last_mut()?;
            error
                .help
                .get_or_insert_with(|| mapping_hint(&arguments_of::<A>(), node));
            return None;
        };
        let value = A::take(decoder, &mut fields);
        fields.finish(decoder);
        value
    }

    fn write(&self) -> Yaml {
        let mut map = Mapping::new();
        self.put(&mut map);
        map.into()
    }

    fn form() -> String {
        format!(
            "{{ {} }}",
            arguments_of::<A>()
                .iter()
                .map(|argument| argument.name)
                .collect::<Vec<_>>()
                .join(", ")
        )
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut schema = schema::mapping(&arguments_of::<A>(), vocabulary);
        for alias in A::aliases() {
            schema::add_alias(&mut schema, alias);
        }
        schema
    }

    fn plan(&self, rng: &PlanRng) -> Self::Planned {
        self.resolve(rng)
    }

    fn planned(&self) -> Option<Self::Planned> {
        self.fixed()
    }

    fn unplanned(planned: &Self::Planned) -> Self {
        A::unfix(planned)
    }

    fn parts(&mut self, _key: &'static str, visit: &mut Visit<'_>) {
        self.each(visit);
    }
}

/// Returns the help text for an error where a single value was given instead of a mapping, as in
/// `kill: leader`.
fn mapping_hint(arguments: &[Argument], found: &Node) -> String {
    let mut needed = arguments
        .iter()
        .filter(|argument| argument.needed || arguments.len() == 1);
    match (needed.next(), needed.next(), found.as_text()) {
        (Some(only), None, Some(text)) => format!(
            "write `{{ {}: {} }}`",
            only.name,
            squall_input::excerpt(text)
        ),
        _ => {
            let keys: Vec<&str> = arguments
                .iter()
                .filter(|argument| argument.offered)
                .map(|argument| argument.name)
                .collect();
            format!("its keys are {}", keys.join(", "))
        }
    }
}

/// Returns the descriptions of a struct's arguments in order. A renamed key is listed under its
/// current spelling.
pub fn arguments_of<A: Arguments>() -> Vec<Argument> {
    let mut all = Vec::new();
    A::describe(&mut all);
    for Alias { original, standard } in A::aliases() {
        for argument in all.iter_mut().filter(|argument| argument.name == original) {
            argument.name = standard;
            argument.about += &format!("; formerly `{original}`");
        }
    }
    all
}

/// The context for checking that decoded arguments are consistent with each other. It reports each
/// error at the source location of the offending argument.
pub struct Check<'c> {
    decoder: &'c mut Decoder,
    locations: Vec<(&'static str, SourceLocation)>,
    mapping_location: SourceLocation,
    has_unknown_keys: bool,
}

impl<'c> Check<'c> {
    /// Creates the context for the arguments that were taken from `fields`.
    pub fn new(decoder: &'c mut Decoder, fields: &Fields<'_>) -> Check<'c> {
        Check {
            decoder,
            locations: fields.taken().to_vec(),
            mapping_location: fields.place,
            has_unknown_keys: fields.first_remaining().is_some(),
        }
    }

    /// Records an error at the value of `key`, or at the whole mapping if that key was not given.
    /// Returns the error, so that the caller can add a hint.
    pub fn error(&mut self, key: &str, message: impl Into<String>) -> &mut Diagnostic {
        let place = self
            .locations
            .iter()
            .find(|(name, _)| *name == key)
            .map_or(self.mapping_location, |(_, place)| *place);
        self.decoder.mistakes.push(Diagnostic::new(place, message));
        self.decoder
            .mistakes
            .last_mut()
            .expect("the error list must contain the error that was just added")
    }

    /// Returns whether the mapping has unknown keys, which no argument has consumed.
    pub fn has_unknown_keys(&self) -> bool {
        self.has_unknown_keys
    }

    /// Returns the capabilities of the scenario's system, or `None` if the system is unknown.
    /// Also returns `None` for a system file, whose settings are checked separately.
    pub(crate) fn capabilities(&self) -> Option<Capabilities> {
        let scope = &self.decoder.scope;
        let is_in_process = scope.service.is_some() && scope.profile.binary.is_none();
        is_in_process.then_some(scope.profile.capabilities)
    }

    /// Returns whether the file is a plan.
    pub(crate) fn is_plan(&self) -> bool {
        self.decoder.is_plan()
    }

    /// Returns the profile of the scenario's system.
    pub(crate) fn profile(&self) -> &Profile {
        &self.decoder.scope.profile
    }

    /// Returns whether the mapping contains `key`, even if the value given equals the default.
    pub fn is_given(&self, key: &str) -> bool {
        self.locations.iter().any(|(name, _)| *name == key)
    }
}

/// Returns the arguments that an empty mapping decodes to.
///
/// # Panics
/// Panics if an argument is required.
pub fn default_arguments<A: Arguments>() -> A {
    let mut decoder = Decoder::default();
    let place = SourceLocation::START;
    let empty = Node {
        place,
        kind: Kind::Map(vec![]),
    };
    A::read(&mut decoder, &empty).expect("every argument must have a default value")
}

/// Returns whether the arguments pass [`Arguments::check`].
pub fn is_consistent<A: Arguments>(arguments: &A) -> bool {
    let mut decoder = Decoder::default();
    let whole = SourceLocation::START;
    arguments.check(&mut Check {
        decoder: &mut decoder,
        locations: vec![],
        mapping_location: whole,
        has_unknown_keys: false,
    });
    decoder.mistakes.is_empty()
}

/// Decodes each of `items`. It continues after an error, so that all errors are reported.
pub fn read_all<V: Value>(decoder: &mut Decoder, items: &[Node]) -> Option<Vec<V>> {
    let all: Vec<Option<V>> = items.iter().map(|item| V::read(decoder, item)).collect();
    all.into_iter().collect()
}

/// Returns a YAML mapping with one entry.
pub fn single_entry(key: &str, value: Yaml) -> Yaml {
    Mapping::from_iter([(key.into(), value)]).into()
}

/// Removes one argument from `fields` and decodes it. Used by [`arguments!`].
pub fn take<T: Value>(
    d: &mut Decoder,
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Option<T>,
) -> Option<T> {
    let spelling = fields.spelling(key);
    match default.or_else(T::absent) {
        None => {
            let node = fields.require(d, key)?;
            d.key = spelling;
            T::read(d, node)
        }
        Some(default) => {
            let node = if T::OFFERED {
                fields.optional(key)
            } else {
                fields.take_plan_only(key)
            };
            d.key = spelling;
            node.map_or(Some(default), |node| T::read(d, node))
        }
    }
}

/// Writes one argument, unless it has its default value. Used by [`arguments!`].
pub fn put<T: Value>(into: &mut Mapping, key: &'static str, value: &T, default: Option<T>) {
    if default.or_else(T::absent).as_ref() != Some(value) {
        into.insert(key.into(), value.write());
    }
}

/// Describes one argument. Used by [`arguments!`].
pub fn describe<T: Value>(name: &'static str, lines: &[&str], default: Option<T>) -> Argument {
    let needed = default.is_none() && T::absent().is_none();
    let about = about(lines, default.as_ref().map(T::write));
    Argument {
        name,
        form: T::form(),
        about,
        needed,
        offered: T::OFFERED,
        schema: T::schema,
    }
}

/// Joins the lines of a doc comment into one description. Mentions `default` at the end, unless the
/// default is absent or empty.
fn about(lines: &[&str], default: Option<Yaml>) -> String {
    let text = |default| match default {
        Yaml::String(text) => text,
        other => flow(&other),
    };
    let default = default
        .map(text)
        .filter(|text| !["", "{}", "[]"].contains(&text.as_str()));
    let default = default.map_or(String::new(), |text| format!(" (default {text})"));
    join_doc_lines(lines) + &default
}

/// Returns an argument's default if there is one and `value` differs from it. Used by
/// [`arguments!`].
pub fn without<T: Value>(value: &T, default: Option<T>) -> Option<T> {
    default
        .or_else(T::absent)
        .filter(|default| default != value)
}
