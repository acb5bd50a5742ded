//! Faults with their schedules, in scenarios and in plans.

use super::{
    guesses::{entry_of, explain_group, read_arguments, unknown_fault},
    names::Name,
    when::{EventTrigger, Repeat, SCHEDULE_KEYS, Trigger, When, read_when},
};
use crate::{
    Decoder, Vocabulary,
    faults::{self, Fault, PlannedAction},
    language::{Value, as_written, schema},
    values::Span,
    yaml::{Diagnostic, Fields, Node},
};
use serde_json::{Map, Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_history::Event;
use std::time::Duration;

/// A fault with its schedule, as written in a scenario.
#[derive(Clone, Debug)]
pub struct ScheduledFault {
    /// The fault's id. Planning also uses the id to derive the fault's random number streams.
    pub id: Option<String>,
    /// The `as` name by which later faults can refer to this fault's targets.
    pub bind: Option<String>,
    /// The time or event at which the fault fires.
    pub when: When,
    /// The fault's kind and arguments.
    pub fault: Box<dyn Fault>,
}

impl PartialEq for ScheduledFault {
    fn eq(&self, other: &Self) -> bool {
        let ScheduledFault {
            id,
            bind,
            when,
            fault,
        } = self;
        *id == other.id && *bind == other.bind && *when == other.when && **fault == *other.fault
    }
}

/// The time or event at which a planned fault starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlannedStart {
    /// A fixed time, counted from the start of the run.
    At(Duration),
    /// A start that is triggered by an event, after a delay.
    On(PlannedTrigger),
}

/// The event trigger of a planned fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedTrigger {
    /// The event to wait for.
    pub event: Event,
    /// The number of occurrences of the event needed for each firing.
    pub count: u32,
    /// The delay from the `count`-th occurrence of the event until the fault fires.
    pub after: Duration,
    /// The maximum number of firings.
    pub repeat: u32,
    /// The period of the run in which occurrences of the event are counted. Occurrences outside
    /// this period are ignored.
    pub within: Option<Span>,
}

/// A fault in a plan, with an id and no random choices left.
#[derive(Clone, Debug)]
pub struct PlannedFault {
    /// The fault's id, which is unique in the plan.
    pub id: String,
    /// The `as` name by which later faults can refer to this fault's targets.
    pub bind: Option<String>,
    /// The time or event at which the fault fires.
    pub start: PlannedStart,
    /// The fault's kind and resolved arguments.
    pub fault: Box<dyn PlannedAction>,
}

impl From<&PlannedFault> for ScheduledFault {
    fn from(planned: &PlannedFault) -> ScheduledFault {
        let when = match planned.start {
            PlannedStart::At(at) => When::At(at),
            PlannedStart::On(PlannedTrigger {
                event,
                count,
                after,
                repeat,
                within,
            }) => When::On(Trigger {
                event,
                count,
                after: Span::fixed(after),
                repeat,
                within,
            }),
        };
        ScheduledFault {
            id: Some(planned.id.clone()),
            bind: planned.bind.clone(),
            when,
            fault: planned.fault.written(),
        }
    }
}

impl ScheduledFault {
    pub(crate) fn new(id: Option<&str>, when: When, fault: Box<dyn Fault>) -> ScheduledFault {
        ScheduledFault {
            id: id.map(str::to_string),
            bind: None,
            when,
            fault,
        }
    }

    /// Returns the time or event at which the fault starts, or `None` if the start depends on the
    /// seed.
    pub(crate) fn start(&self) -> Option<PlannedStart> {
        match self.when {
            When::At(at) => Some(PlannedStart::At(at)),
            When::On(Trigger {
                event,
                count,
                after,
                repeat,
                within,
            }) => Some(PlannedStart::On(PlannedTrigger {
                event,
                count,
                after: after.planned()?,
                repeat,
                within,
            })),
            When::Between(_) | When::Every { .. } => None,
        }
    }

    /// Makes the fault's times relative to the start of the run. They were written relative to the
    /// fault's phase, which lasts from `start` to `end`.
    pub(crate) fn in_phase(mut self, start: Duration, end: Duration) -> ScheduledFault {
        let shifted = |span: Span| Span {
            min: start + span.min,
            max: start + span.max,
        };
        let bounded = |within: Option<Span>| {
            Some(within.map_or(
                Span {
                    min: start,
                    max: end,
                },
                shifted,
            ))
        };
        self.when = match self.when {
            When::At(at) => When::At(start + at),
            When::Between(span) => When::Between(shifted(span)),
            When::Every {
                gap,
                repeat,
                within,
            } => When::Every {
                gap,
                repeat,
                within: bounded(within),
            },
            When::On(trigger) => When::On(Trigger {
                within: bounded(trigger.within),
                ..trigger
            }),
        };
        self
    }
}

pub(super) fn read_kind(d: &mut Decoder, fields: &mut Fields<'_>) -> Option<Box<dyn Fault>> {
    let mut names: Vec<&'static str> = faults::REGISTRY
        .iter()
        .map(|kind| kind.keys().key)
        .collect();
    names.dedup();
    let has_kind = names.iter().any(|name| fields.peek(name).is_some());
    let (name, node) = match fields.one_of(d, &names) {
        Some(found) => found,
        None => {
            if let Some((name, place)) = fields.first_remaining().filter(|_| !has_kind) {
                let value = fields.peek(name)?;
                let is_shape = faults::SHAPE_KEYS.contains(&name);
                let guessed = unknown_fault(d, name, place, value)
                    .filter(|_| !is_shape || value.as_text().is_none());
                let error = d.mistakes.last_mut()?;
                if let Some(guessed) = guessed {
                    *error = guessed;
                } else if is_shape {
                    error.place = place;
                    error.help = Some(format!("write `partition: {{ {name}: ... }}`"));
                }
            }
            // The unknown key has been reported. Discard it so that it is not reported again.
            while let Some((name, _)) = fields.first_remaining() {
                fields.discard(name);
            }
            return None;
        }
    };
    let of_group: Vec<&'static str> = faults::REGISTRY
        .iter()
        .filter(|kind| kind.keys().key == name)
        .filter_map(|kind| kind.keys().nested)
        .collect();
    if of_group.is_empty() {
        let kind = faults::REGISTRY
            .iter()
            .find(|k| k.name == name)
            .expect("`one_of` must return a registered fault kind");
        return read_arguments(d, kind, node);
    }
    let mut group = d.fields(node, "a group of faults")?;
    let found = group.one_of(d, &of_group);
    let fault = found.and_then(|(kind, node)| {
        let kind = faults::REGISTRY
            .iter()
            .find(|known| known.keys().key == name && known.keys().nested == Some(kind))
            .expect("`one_of` must return a registered fault kind");
        read_arguments(d, kind, node)
    });
    if found.is_some() {
        group.finish(d);
    } else if group.taken().is_empty() {
        explain_group(d, name, &group);
    }
    fault
}

/// The maximum length of a repeating fault's id. It leaves space for the number that planning
/// appends.
pub(super) const ID_MAX: usize = 60;

impl Value for ScheduledFault {
    as_written!();

    fn read(d: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = d.fields(node, "a fault")?;
        let id = match fields.optional("id") {
            None => Some(None),
            Some(node) => Name::read(d, node).and_then(|Name(id)| {
                if id.len() > ID_MAX && fields.peek("every").is_some() {
                    let text = format!(
                        "the `id` of a repeating fault can have at most {ID_MAX} characters"
                    );
                    d.error(Diagnostic::new(node.place, text))
                } else {
                    Some(Some(id))
                }
            }),
        };
        let bind = fields.optional("as").map_or(Some(None), |node| {
            Name::read(d, node).map(|name| Some(name.0))
        });
        let when = read_when(d, &mut fields);
        let fault = read_kind(d, &mut fields);
        fields.finish(d);
        Some(ScheduledFault {
            id: id?,
            bind: bind?,
            when: when?,
            fault: fault?,
        })
    }

    fn write(&self) -> Yaml {
        let (key, when, repeat, within): (_, Yaml, _, _) = match self.when {
            When::At(at) => ("at", at.write(), None, None),
            When::Between(span) => ("between", span.write(), None, None),
            When::Every {
                gap,
                repeat,
                within,
            } => ("every", gap.write(), repeat, within),
            When::On(Trigger {
                event,
                count,
                after,
                repeat,
                within,
            }) => {
                let trigger = EventTrigger::new(event, count, after);
                (
                    "when",
                    trigger.write(),
                    Some(repeat).filter(|n| *n > 1),
                    within,
                )
            }
        };
        let (kind, value) = entry_of(&*self.fault);
        let entries = [
            ("id", self.id.as_deref().map(Into::into)),
            ("as", self.bind.as_deref().map(Into::into)),
            (key, Some(when)),
            ("within", within.map(|span| span.write())),
            ("repeat", repeat.map(Into::into)),
            (kind, Some(value)),
        ];
        entries
            .into_iter()
            .filter_map(|(key, value)| Some((Yaml::from(key), value?)))
            .collect::<Mapping>()
            .into()
    }

    fn form() -> String {
        "a fault".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut fault: Map<String, Json> = [
            ("id", Name::schema(vocabulary)),
            ("as", Name::schema(vocabulary)),
            ("at", Duration::schema(vocabulary)),
            ("between", Span::schema(vocabulary)),
            ("every", Span::schema(vocabulary)),
            ("repeat", Repeat::schema(vocabulary)),
            ("within", Span::schema(vocabulary)),
            ("when", EventTrigger::trigger_schema(vocabulary)),
        ]
        .into_iter()
        .map(|(key, schema)| (key.to_string(), schema))
        .collect();
        for kind in faults::REGISTRY {
            let mut value = (kind.schema)(vocabulary);
            value["description"] = kind.about().into();
            match kind.keys() {
                faults::KindKeys { key, nested: None } => _ = fault.insert(key.to_string(), value),
                faults::KindKeys {
                    key: group,
                    nested: Some(key),
                } => {
                    let group = fault
                        .entry(group.to_string())
                        .or_insert_with(|| schema::closed(Map::new(), &[]));
                    group["properties"][key] = value;
                    let keys: Vec<&str> = group["properties"]
                        .as_object()
                        .expect("the `properties` of a fault group's schema must be an object")
                        .keys()
                        .map(String::as_str)
                        .collect();
                    group["allOf"] = json!([schema::one_of(keys)]);
                }
            }
        }
        let mut kinds: Vec<&str> = faults::REGISTRY
            .iter()
            .map(|kind| kind.keys().key)
            .collect();
        kinds.dedup();
        let mut fault = schema::closed(fault, &[]);
        fault["allOf"] = json!([schema::one_of(SCHEDULE_KEYS), schema::one_of(kinds)]);
        fault
    }
}
