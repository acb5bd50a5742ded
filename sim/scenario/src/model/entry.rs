//! An item of `faults`: a scheduled fault, and the event that ends it early.

use super::{
    Obstacle, limits::DURATION_MAX, names::Located, schedule::ScheduledFault, selector::Selected,
};
use crate::{
    Decoder, Vocabulary,
    faults::{self, Fault},
    language::{Argument, Part, Value, as_written},
    yaml::{Diagnostic, Kind, Node, SourceLocation},
};
use serde_json::{Map, Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::Event;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FaultEntry {
    pub(super) scheduled: ScheduledFault,
    pub(super) until: Option<Event>,
}

impl std::ops::Deref for FaultEntry {
    type Target = ScheduledFault;

    fn deref(&self) -> &ScheduledFault {
        &self.scheduled
    }
}

/// Returns whether a kind of fault needs `for`, and has no cycles that it would have to plan for so long.
fn needs_only_length(keys: &[Argument]) -> bool {
    keys.iter().any(|key| key.name == "for" && key.needed)
        && keys
            .iter()
            .all(|key| !["down", "period"].contains(&key.name))
}

/// Returns the mapping `entry`, whose fault lasts as long as any run if it needs `for` but has none.
pub(super) fn open_ended(entry: &Node) -> Node {
    let mut entry = entry.clone();
    for kind in faults::REGISTRY {
        let faults::KindKeys { key, nested } = kind.keys();
        let mut arguments = entry.entry_mut(key).map(|(_, value)| value);
        if let Some(nested) = nested {
            arguments = arguments.and_then(|outer| Some(&mut outer.entry_mut(nested)?.1));
        }
        if let Some(arguments) = arguments.filter(|arguments| arguments.get("for").is_none())
            && needs_only_length(&kind.arguments())
            && let Kind::Map(entries) = &mut arguments.kind
        {
            let [mut key, mut value] =
                ["for".into(), DURATION_MAX.write()].map(|value| Node::of(&value));
            key.place = arguments.place;
            value.place = arguments.place;
            entries.push((key, value));
        }
    }
    entry
}

/// The inverse of [`open_ended`], for the `arguments` of `fault` as [`entry_of`] writes them.
///
/// [`entry_of`]: super::guesses::entry_of
pub(super) fn omit_open_end(fault: &dyn Fault, arguments: &mut Yaml) {
    let is_optional =
        faults::find(fault.kind()).is_some_and(|kind| needs_only_length(&kind.arguments()));
    let keys = match faults::keys(fault.kind()).nested {
        Some(nested) => arguments.get_mut(nested),
        None => Some(arguments),
    };
    if let Some(keys) = keys.and_then(Yaml::as_mapping_mut)
        && is_optional
        && keys.get("for") == Some(&DURATION_MAX.write())
    {
        keys.shift_remove("for");
    }
}

/// Returns the reason why nothing can end `fault` early, and the fix.
pub(super) fn why_endless(fault: &dyn Fault) -> Option<Obstacle<'static>> {
    let mut lasts = fault.facts().stays_down;
    fault.boxed().parts(&mut |key, part| {
        let is_time = matches!(part, Part::Span(_) | Part::Time(_));
        lasts |= is_time && ["for", "restart_after", "down_for", "return_after"].contains(&key);
    });
    let planned = fault.planned();
    if fault.kind() == "preempt" || planned.is_some_and(|planned| planned.facts().unseen.is_some())
    {
        return Some(Obstacle {
            reason: "cannot end early",
            help: "let it end by itself",
        });
    }
    let lasts = lasts || faults::find(fault.kind()).is_some_and(|kind| kind.is_rolling);
    (!lasts).then_some(Obstacle {
        reason: "is over at once",
        help: "only a fault that lasts can be ended",
    })
}

/// Decodes the `until` of `fault`.
pub(super) fn read_until(d: &mut Decoder, node: &Node, fault: Option<&dyn Fault>) -> Option<Event> {
    let event = Selected::read(d, node)?.0;
    match fault.and_then(why_endless) {
        Some(Obstacle { reason, help }) => {
            let text = format!("`until` has no effect, because this fault {reason}");
            d.error(Diagnostic::new(node.place, text).help(help))
        }
        None => Some(event),
    }
}

/// Makes `for` optional in each kind of fault within `schema`, and returns a schema that requires it again.
fn take_lengths(schema: &mut Json) -> Option<Json> {
    if let Some(keys) = schema.get_mut("required").and_then(Json::as_array_mut)
        && keys.extract_if(.., |key| key == "for").count() > 0
    {
        return Some(json!({ "required": ["for"] }));
    }
    let nested = schema.get_mut("properties")?.as_object_mut()?.iter_mut();
    let nested =
        Map::from_iter(nested.filter_map(|(key, child)| Some((key.clone(), take_lengths(child)?))));
    (!nested.is_empty()).then(|| json!({ "properties": nested }))
}

impl Value for FaultEntry {
    as_written!();

    fn read(d: &mut Decoder, node: &Node) -> Option<Self> {
        let Some(until) = node.get("until").filter(|until| !until.is_null()) else {
            let scheduled = ScheduledFault::read(d, &without(node, "until"))?;
            let until = None;
            return Some(FaultEntry { scheduled, until });
        };
        // The length of a fault that repeats keeps its occurrences apart.
        let rest = match node.get("every").or(node.get("repeat")) {
            Some(_) => without(node, "until"),
            None => open_ended(&without(node, "until")),
        };
        let scheduled = ScheduledFault::read(d, &rest);
        let until = Some(read_until(
            d,
            until,
            scheduled.as_ref().map(|scheduled| &*scheduled.fault),
        )?);
        let scheduled = scheduled?;
        Some(FaultEntry { scheduled, until })
    }

    fn write(&self) -> Yaml {
        let mut written = self.scheduled.write();
        if let (Some(event), Some(keys)) = (self.until, written.as_mapping_mut()) {
            keys.insert("until".into(), Selected(event).write());
        }
        written
    }

    fn form() -> String {
        ScheduledFault::form()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut schema = ScheduledFault::schema(vocabulary);
        schema["else"] = take_lengths(&mut schema).into();
        schema["if"] = json!({ "required": ["until"] });
        schema["properties"]["until"] = Selected::schema(vocabulary);
        schema
    }
}

fn without(mapping: &Node, key: &str) -> Node {
    let mut rest = mapping.clone();
    if let Kind::Map(entries) = &mut rest.kind {
        entries.retain(|(name, _)| name.as_text() != Some(key));
    }
    rest
}

/// The event that ends each fault, by its id.
type Endings = BTreeMap<String, Event>;

/// Separates the faults from the events that end them. A fault that has one gets an id.
pub(super) fn split(
    entries: Vec<Located<FaultEntry>>,
) -> (Vec<(SourceLocation, ScheduledFault)>, Endings) {
    let mut taken = BTreeSet::from_iter(entries.iter().filter_map(|entry| entry.value.id.clone()));
    let mut faults = Vec::new();
    let mut endings = Endings::new();
    for Located { place, value } in entries {
        let mut scheduled = value.scheduled;
        if let Some(event) = value.until {
            let mut ids = (1..).map(|number| format!("{}-{number}", scheduled.fault.kind()));
            let id = (scheduled.id.clone())
                .or_else(|| ids.find(|candidate| taken.insert(candidate.clone())));
            endings.extend(id.clone().map(|id| (id, event)));
            scheduled.id = id;
        }
        faults.push((place, scheduled));
    }
    (faults, endings)
}
