//! A fault's schedule: the keys `at`, `between`, `every` and `when`.

use super::{
    call_filter::{TriggerEvent, names_call},
    selector::{Selected, Selector},
    step::STEP_DUE,
};
use crate::{
    Decoder, Service, Vocabulary,
    language::{Value, arguments, as_written, schema, syntax_of},
    values::{Number, Span},
    vocabulary::collect_distinct,
    yaml::{Diagnostic, Fields, Node, invalid},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{Event, NodeEvent, calls::CallFilter, general_events};
use squall_input::{
    excerpt,
    units::{duration, time_range},
};
use std::time::Duration;

/// The schedule of a fault in a scenario. Times count from the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// Fires once, at this time.
    At(Duration),
    /// Fires once, at a random time in this range.
    Between(Span),
    /// Fires repeatedly.
    Every {
        /// The interval between consecutive starts. Each interval is drawn at random from this
        /// range.
        gap: Span,
        /// The maximum number of occurrences.
        repeat: Option<u32>,
        /// The period of the run in which the fault may start.
        within: Option<Span>,
    },
    /// Fires after an event.
    On(Trigger),
}

impl When {
    /// Returns a trigger that fires once, `delay` after the `count`-th occurrence of `event`.
    pub(crate) fn once(event: Event, count: u32, delay: Duration, within: Option<Span>) -> When {
        When::On(Trigger {
            event,
            count,
            after: Span::fixed(delay),
            repeat: 1,
            within,
        })
    }

    /// Returns the calls that the fault waits for, if it has a call trigger.
    pub fn call_filter(self) -> Option<&'static CallFilter> {
        match self {
            When::On(trigger) => CallFilter::of(trigger.event),
            When::At(_) | When::Between(_) | When::Every { .. } => None,
        }
    }

    /// Returns whether the fault waits for an event that is neither `possible` nor a call.
    pub(crate) fn waits_in_vain(self, possible: &[Event]) -> bool {
        let is_possible = |event: Event| possible.contains(&event) || event.is_watched();
        matches!(self, When::On(trigger) if !is_possible(NodeEvent::base(trigger.event)))
            && self.call_filter().is_none()
            && !self.is_step()
    }

    /// Returns whether the fault is that of the step with its id.
    pub fn is_step(self) -> bool {
        matches!(self, When::On(trigger) if trigger.event == STEP_DUE)
    }

    /// Returns the earliest time at which the fault can start.
    pub(crate) fn earliest(self) -> Duration {
        match self {
            When::At(at) => at,
            When::Between(span) => span.min,
            When::Every { gap, within, .. } => gap.min + within.map_or(Duration::ZERO, |w| w.min),
            When::On(trigger) => {
                trigger.after.min + trigger.within.map_or(Duration::ZERO, |w| w.min)
            }
        }
    }

    /// Returns the latest time at which the fault can start, or `None` if only the end of the run
    /// limits it.
    pub(crate) fn latest(self) -> Option<Duration> {
        match self {
            When::At(at) => Some(at),
            When::Between(span) => Some(span.max),
            When::Every {
                gap,
                repeat,
                within,
            } => {
                let start = within.map_or(Duration::ZERO, |w| w.min);
                let by_count = repeat
                    .and_then(|n| gap.max.checked_mul(n))
                    .map(|d| d + start);
                [by_count, within.map(|w| w.max)]
                    .into_iter()
                    .flatten()
                    .min()
            }
            When::On(trigger) => trigger.within.map(|w| w.max + trigger.after.max),
        }
    }
}

/// A trigger that fires a fault once `event` has occurred `count` times and the delay `after` has
/// passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trigger {
    /// The event to wait for.
    pub event: Event,
    /// The number of occurrences of the event needed for each firing.
    pub count: u32,
    /// The delay from the `count`-th occurrence of the event until the fault fires.
    pub after: Span,
    /// The maximum number of firings.
    pub repeat: u32,
    /// The period of the run in which occurrences of the event are counted. Occurrences outside
    /// this period are ignored.
    pub within: Option<Span>,
}

/// Returns the events that are specific to a system.
fn custom_events(service: &Service) -> Vec<Event> {
    service.events.iter().map(|info| info.event).collect()
}

impl Value for Event {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Some(error) = super::guesses::guessed_event(decoder, node) {
            return decoder.error(error);
        }
        if names_call(decoder, node) {
            let help =
                "a call or a message is an event only in `when`, `until`, `sometimes` and `never`";
            return decoder.error(invalid(node, "an event").help(help));
        }
        let all = general_events().chain(collect_distinct(decoder.services(), custom_events));
        let words: Vec<(&str, Event)> = all.map(|event| (event.name(), event)).collect();
        decoder.word_of_service(node, "an event", &words, |service| {
            custom_events(service)
                .into_iter()
                .map(Event::name)
                .collect()
        })
    }

    fn write(&self) -> Yaml {
        self.name().into()
    }

    fn form() -> String {
        "an event".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        schema::words(
            general_events()
                .chain(vocabulary.collect_distinct(custom_events))
                .map(Event::name),
        )
    }
}

arguments! {
    /// The `when` mapping of a fault.
    pub(crate) struct EventTrigger, "`when`" {
        /// the event to wait for
        @flat selector: Selector,
        /// the number of occurrences of the event to wait for
        count: Number<1, 1_000_000> = Number(1),
        /// the delay from the `count`-th occurrence of the event until the fault fires
        after: TriggerDelay = TriggerDelay(Span::fixed(Duration::ZERO)),
    }
}

impl EventTrigger {
    pub(super) fn new(event: Event, count: u32, after: Span) -> EventTrigger {
        EventTrigger {
            selector: Selector::of(event),
            count: Number(count.into()),
            after: TriggerDelay(after),
        }
    }

    /// Decodes the value of `when`, which may be only the name of an event.
    pub(super) fn read_trigger(d: &mut Decoder, node: &Node) -> Option<Trigger> {
        if let Some(error) = super::guesses::guessed_trigger(d, node) {
            return d.error(error);
        }
        let trigger = match node.as_text() {
            Some(_) => {
                EventTrigger::new(Selected::read(d, node)?.0, 1, Span::fixed(Duration::ZERO))
            }
            None => Value::read(d, node)?,
        };
        Some(Trigger {
            event: trigger.selector.event(d, node)?,
            count: trigger.count.to_u32(),
            after: trigger.after.0,
            repeat: 1,
            within: None,
        })
    }

    /// Returns the schema of the values that [`read_trigger`](Self::read_trigger) accepts.
    pub(super) fn trigger_schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [EventTrigger::schema(vocabulary), TriggerEvent::schema(vocabulary)] })
    }
}

/// The range of delays between a trigger event and its fault. The planner draws the delay when it
/// schedules the fault, separately from the fault's [`Span`] arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TriggerDelay(pub(super) Span);

impl Value for TriggerDelay {
    as_written!();
    syntax_of!(Span);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Span::read(decoder, node).map(TriggerDelay)
    }
}

/// The keys that schedule a fault. A fault has exactly one of them.
pub(super) const SCHEDULE_KEYS: [&str; 4] = ["at", "every", "between", "when"];

/// The value of `repeat`: the maximum number of occurrences.
pub(super) type Repeat = Number<1, 10_000>;

/// Removes the scheduling keys from a fault's mapping and decodes them.
pub(super) fn read_when(d: &mut Decoder, fields: &mut Fields<'_>) -> Option<When> {
    let repeat_node = fields.optional("repeat");
    let repeat = repeat_node.map_or(Some(None), |node| {
        Repeat::read(d, node).map(|n| Some(n.to_u32()))
    });
    let within_node = fields.optional("within");
    let within = within_node.map_or(Some(None), |node| Span::read(d, node).map(Some));
    let when = fields
        .one_of(d, &SCHEDULE_KEYS)
        .and_then(|(key, node)| match key {
            "at" => {
                if let Some(text) = node
                    .as_text()
                    .filter(|text| duration(text).is_err() && time_range(text).is_ok())
                {
                    return d.error(invalid(node, "a single time").help(format!(
                        "for a random time, write `between: {}`",
                        excerpt(text)
                    )));
                }
                Duration::read(d, node).map(When::At)
            }
            "between" => Span::read(d, node).map(When::Between),
            "every" => match Span::read(d, node)? {
                span if span.min.is_zero() => d.error(Diagnostic::new(
                    node.place,
                    "`every` must be greater than 0",
                )),
                gap => Some(When::Every {
                    gap,
                    repeat: repeat?,
                    within: within?,
                }),
            },
            _ => Some(When::On(Trigger {
                repeat: repeat.flatten().unwrap_or(1),
                within: within.flatten(),
                ..EventTrigger::read_trigger(d, node)?
            })),
        });
    if let Some(When::At(_) | When::Between(_)) = when {
        if let Some(node) = within_node {
            d.mistakes.push(Diagnostic::new(
                node.place,
                "`within` applies only to a fault that has `every` or `when`",
            ));
        }
        if let Some(node) = repeat_node {
            d.mistakes.push(Diagnostic::new(
                node.place,
                "`repeat` applies only to a fault that has `every` or `when`; a fault with `at` \
                     or `between` fires once",
            ));
        }
    }
    when
}
