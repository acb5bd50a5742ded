//! A fault's schedule: the keys `at`, `between`, `every` and `when`.

use super::call_filter::{EarlierCall, Message, PathPattern, TriggerEvent, names_call};
use crate::{
    Decoder, Service, Vocabulary,
    language::{Value, arguments, as_written, schema, syntax_of},
    values::{Number, Span, methods::Messages},
    vocabulary::collect_distinct,
    yaml::{Diagnostic, Fields, Node, invalid},
};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_history::{
    Event, NodeId,
    calls::{CallFilter, CallPoint, Callers, Period},
    internal::general_events,
};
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
        matches!(self, When::On(trigger) if !possible.contains(&trigger.event))
            && self.call_filter().is_none()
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
                "only a fault's `when` can name a call; a sweep reports faults that never fire";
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
        event: TriggerEvent,
        /// for `reached`: the message of an assertion, or the name of an event, in a program's code
        message: Option<Message> = None,
        /// for `sent`: the requests or responses
        @flat messages: Messages,
        /// for a call: the files that it concerns, relative to the data directory
        path: Option<PathPattern> = None,
        /// for a call: whether the node must be recovering from a restart, or not
        during: Option<Period> = None,
        /// for a call: the nodes whose calls count
        on: Option<Callers> = None,
        /// for a send or `sent`: the nodes that may receive it
        to: Option<Vec<NodeId>> = None,
        /// for a call: an earlier call of the same process, such as `rename snap-*.tmp`
        follows: Option<EarlierCall> = None,
        /// the number of occurrences of the event to wait for
        count: Number<1, 1_000_000> = Number(1),
        /// the delay from the `count`-th occurrence of the event until the fault fires
        after: TriggerDelay = TriggerDelay(Span::fixed(Duration::ZERO)),
    }
}

impl EventTrigger {
    pub(super) fn new(event: Event, count: u32, after: Span) -> EventTrigger {
        let filter = CallFilter::of(event);
        EventTrigger {
            event: TriggerEvent(event),
            message: filter.and_then(|it| it.message.clone()).map(Message),
            messages: Messages::of(filter.and_then(CallFilter::messages)),
            path: filter.and_then(|it| it.path.clone()).map(PathPattern),
            during: filter.and_then(|it| it.during),
            on: filter.and_then(|it| it.on),
            to: filter.map(|it| it.to.clone()).filter(|it| !it.is_empty()),
            follows: filter.and_then(|it| it.follows.clone()).map(EarlierCall),
            count: Number(count.into()),
            after: TriggerDelay(after),
        }
    }

    /// Returns the event, narrowed by the keys that select calls. `node` is the mapping.
    fn filtered_event(&self, d: &mut Decoder, node: &Node) -> Option<Event> {
        let point = CallFilter::of(self.event.0).map(|it| it.point);
        let problem = match (point == Some(CallPoint::Sent), self.messages.filter()) {
            (true, _) if self.path.is_some() => Some("`path` does not apply to `sent`"),
            (false, Some(_)) => Some("`request` and `response` apply only to `sent`"),
            _ => None,
        };
        if let Some(problem) = problem {
            let help = "to wait for a message, write `event: sent, request: METHOD` or `event: sent, response: METHOD`";
            return d.error(Diagnostic::new(node.place, problem).help(help));
        }
        let is_reached = point == Some(CallPoint::Reached);
        let problem = match (is_reached, &self.message, &self.path) {
            (true, None, _) => Some("`reached` needs a `message`"),
            (true, _, Some(_)) => Some("`path` does not apply to `reached`"),
            (false, Some(_), _) => Some("`message` applies only to `reached`"),
            _ => None,
        };
        if let Some(problem) = problem {
            let help = "to wait for an assertion, write `event: reached, message: TEXT`";
            return d.error(Diagnostic::new(node.place, problem).help(help));
        }
        if self.to.is_some() && !matches!(point, Some(CallPoint::Send(_) | CallPoint::Sent)) {
            let error = Diagnostic::new(node.place, "`to` applies only to sends");
            return d.error(error.help("remove it, or wait for `before-send` or `after-send`"));
        }
        if let Some(mut filter) = CallFilter::of(self.event.0).cloned() {
            filter.to = self.to.clone().unwrap_or_default();
            filter.message = self.message.clone().map(|message| message.0);
            filter.set_messages(self.messages.filter());
            filter.path = self.path.clone().map(|path| path.0);
            (filter.during, filter.on) = (self.during, self.on);
            filter.follows = self.follows.clone().map(|call| call.0);
            return Some(filter.into_event());
        }
        if self.path.is_some()
            || self.during.is_some()
            || self.on.is_some()
            || self.follows.is_some()
        {
            let text = "`path`, `during`, `on` and `follows` apply only to calls";
            let error = Diagnostic::new(node.place, text);
            return d.error(error.help("remove the key, or wait for a call such as `after-sync`"));
        }
        Some(self.event.0)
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
            _ => {
                if let Some(error) = super::guesses::guessed_trigger(d, node) {
                    return d.error(error);
                }
                let trigger: EventTrigger = Value::read(d, node)?;
                let repeat = repeat.flatten().unwrap_or(1);
                Some(When::On(Trigger {
                    event: trigger.filtered_event(d, node)?,
                    count: trigger.count.to_u32(),
                    after: trigger.after.0,
                    repeat,
                    within: within.flatten(),
                }))
            }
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
