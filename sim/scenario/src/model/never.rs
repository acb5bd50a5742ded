//! The `never` section: events that must not occur in a run.

use super::{document::Document, names::Located};
use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written},
    values::{Number, Span, format_duration},
    yaml::{Diagnostic, Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{Event, EventLimit, SimTime};
use std::time::Duration;

/// The name of the checker that enforces `never`.
const CHECKER: &str = "never";

arguments! {
    /// An item of `never`, written as a mapping.
    pub(crate) struct NeverArguments, "an item of `never`" {
        /// the event to forbid
        event: Event,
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
pub struct Never(NeverArguments);

impl Never {
    /// Returns the latest time that the limit names, or zero if it names none.
    pub(super) fn last_time(&self) -> Duration {
        let end = self.0.within.map(|window| window.0.max);
        end.or(self.0.after).unwrap_or_default()
    }

    fn at_all(event: Event) -> Never {
        Never(NeverArguments {
            event,
            after: None,
            within: None,
            at_most: Number(0),
        })
    }

    /// Returns the limit that a run records in its history for the `never` checker.
    pub fn limit(&self) -> EventLimit {
        let Never(args) = self;
        let from = args.after.or(args.within.map(|window| window.0.min));
        EventLimit {
            event: args.event,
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
            Kind::Map(_) => NeverArguments::read(decoder, node).map(Never),
            _ => Event::read(decoder, node).map(Never::at_all),
        }
    }

    fn write(&self) -> Yaml {
        if *self == Never::at_all(self.0.event) {
            self.0.event.write()
        } else {
            self.0.write()
        }
    }

    fn form() -> String {
        format!("{} or {}", Event::form(), NeverArguments::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [Event::schema(vocabulary), NeverArguments::schema(vocabulary)] })
    }
}

/// Reports the conflicts between `never` and the other sections of a scenario. `end` is the time at
/// which faults end, if it is known.
pub(super) fn check(d: &mut Decoder, document: &Document, tree: &Node, end: Option<Duration>) {
    // A plan must always load, even if shrinking has shortened it.
    if document.world_seed.0.is_some() {
        return;
    }
    let items = &document.never.0;
    let place_of = |key: &str| tree.get(key).unwrap_or(tree).place;
    if items.is_empty() && document.expect.checker() == Some(CHECKER) {
        let text = "the checker `never` is expected to fail, but no event is forbidden";
        let error = Diagnostic::new(place_of("expect"), text);
        d.mistakes.push(error.help("list the event under `never`"));
    }
    if let Some(checkers) = &document.checkers
        && !items.is_empty()
        && checkers.0.iter().all(|name| name.0 != CHECKER)
    {
        let text = "`never` has no effect, because `checkers` leaves out its checker";
        let error = Diagnostic::new(place_of("checkers"), text);
        d.mistakes.push(error.help("add `never` to `checkers`"));
    }
    for Located { place, value } in items {
        let limit = value.limit();
        let is_required = document
            .sometimes
            .0
            .iter()
            .any(|it| it.value == limit.event);
        if is_required && limit == Never::at_all(limit.event).limit() {
            let text = format!(
                "`{}` is listed under both `never` and `sometimes`",
                limit.event.name()
            );
            let help = "remove one of them, or limit `never` with `after`, `within` or `at_most`";
            d.mistakes.push(Diagnostic::new(*place, text).help(help));
        }
        let from = limit.from.since(SimTime(0));
        if let Some(end) = end.filter(|end| from > *end) {
            let text = format!(
                "this period starts at {}, after the faults end at {}",
                format_duration(from),
                format_duration(end)
            );
            let help = "start the period earlier, or raise `duration`";
            d.mistakes.push(Diagnostic::new(*place, text).help(help));
        }
    }
}
