//! The `never` section: events that must not occur in a run.

use super::{
    call_filter::TriggerEvent,
    selector::{Selected, Selector},
};
use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written},
    values::{Number, Span, format_duration},
    yaml::{Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{Event, EventLimit, SimTime};
use std::time::Duration;

arguments! {
    /// An item of `never`, written as a mapping.
    pub(crate) struct NeverArguments, "an item of `never`" {
        /// the event to forbid
        @flat selector: Selector,
        /// the time of the run from which occurrences count. If neither `after` nor `within` is
        /// given, all occurrences count, including those after the faults have ended
        after: Option<Duration>,
        /// the period of the run in which occurrences count, such as 2s..5s
        within: Option<Window>,
        /// the number of occurrences that are allowed
        at_most: Number<0, 1_000_000> = Number(0),
    }
    check check_arguments
}

fn check_arguments(args: &NeverArguments, check: &mut Check<'_>) {
    if args.after.is_some() && args.within.is_some() {
        check
            .error("after", "`after` cannot be combined with `within`")
            .help = Some("`within` gives both the start and the end".to_string());
    }
    if let Some(Window(span)) = args.within.filter(|window| window.0.min == window.0.max) {
        let time = format_duration(span.min);
        check
            .error("within", "`within` must be a range such as 2s..5s")
            .help = Some(format!("write `within: 0s..{time}` or `after: {time}`"));
    }
}

/// A period of a run. Unlike with a [`Span`], planning does not draw a value from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Window(Span);

impl Value for Window {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Span::read(decoder, node).map(Window)
    }

    fn write(&self) -> Yaml {
        self.0.write()
    }

    fn form() -> String {
        "a range of times".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        Span::schema(vocabulary)
    }
}

/// An item of `never`: an event that must not occur, or must not occur too often in a period.
#[derive(Clone, Debug, PartialEq)]
pub struct Never {
    arguments: NeverArguments,
    event: Event,
}

impl Never {
    /// Returns the latest time that the limit names, or zero if it names none.
    pub(super) fn last_time(&self) -> Duration {
        let end = self.arguments.within.map(|window| window.0.max);
        end.or(self.arguments.after).unwrap_or_default()
    }

    /// Returns whether the item has a period of its own.
    pub(super) fn has_period(&self) -> bool {
        self.arguments.after.is_some() || self.arguments.within.is_some()
    }

    pub(super) fn at_all(event: Event) -> Never {
        let arguments = NeverArguments {
            selector: Selector::of(event),
            after: None,
            within: None,
            at_most: Number(0),
        };
        Never { arguments, event }
    }

    /// Returns the limit that a run records in its history for the `never` checker.
    pub fn limit(&self) -> EventLimit {
        let args = &self.arguments;
        let from = args.after.or(args.within.map(|window| window.0.min));
        EventLimit {
            event: self.event,
            from: SimTime(0) + from.unwrap_or_default(),
            until: args.within.map(|window| SimTime(0) + window.0.max),
            at_most: args.at_most.to_u32(),
        }
    }
}

impl Value for Never {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.kind {
            Kind::Map(_) => {
                let mut arguments = NeverArguments::read(decoder, node)?;
                let event = arguments.selector.event(decoder, node)?;
                arguments.selector = Selector::of(event);
                Some(Never { arguments, event })
            }
            _ => Selected::read(decoder, node).map(|selected| Never::at_all(selected.0)),
        }
    }

    fn write(&self) -> Yaml {
        if *self == Never::at_all(self.event) {
            Selected(self.event).write()
        } else {
            self.arguments.write()
        }
    }

    fn form() -> String {
        format!("{} or {}", Event::form(), NeverArguments::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [TriggerEvent::schema(vocabulary), NeverArguments::schema(vocabulary)] })
    }
}
