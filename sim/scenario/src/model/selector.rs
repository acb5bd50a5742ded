//! The one way to select events, which `when`, `until`, `sometimes` and `never` share.

use super::call_filter::{EarlierCall, Message, PathPattern, TriggerEvent};
use crate::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written},
    values::methods::Messages,
    yaml::{Diagnostic, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{
    Event, EventSubject, NodeEvent,
    calls::{CallFilter, CallPoint, Callers, Period},
};

arguments! {
    /// An event, and the occurrences of it that count.
    pub(crate) struct Selector, "an event" {
        /// the event, or a call such as `after-sync`, or `sent` for a message
        event: TriggerEvent,
        /// for `reached`: the message of an assertion, or the name of an event, in a program's code
        message: Option<Message> = None,
        /// for `sent`: the requests or responses
        @flat messages: Messages,
        /// for a call: the files that it concerns, relative to the data directory
        path: Option<PathPattern> = None,
        /// for a call: whether the node must be recovering from a restart, or not
        during: Option<Period> = None,
        /// the nodes whose events, acknowledgements, calls or messages count
        on: Option<Callers> = None,
        /// for a send or `sent`: the nodes that may receive it
        to: Option<Callers> = None,
        /// for a call: an earlier call of the same process, such as `rename snap-*.tmp`
        follows: Option<EarlierCall> = None,
    }
}

impl Selector {
    pub(super) fn of(event: Event) -> Selector {
        let filter = CallFilter::of(event);
        let on = filter.and_then(|filter| filter.on);
        Selector {
            event: TriggerEvent(event),
            message: filter
                .and_then(|filter| filter.message.clone())
                .map(Message),
            messages: Messages::of(filter.and_then(CallFilter::messages)),
            path: filter
                .and_then(|filter| filter.path.clone())
                .map(PathPattern),
            during: filter.and_then(|filter| filter.during),
            on: on.or(NodeEvent::of(event).map(|node_event| node_event.on)),
            to: filter.and_then(|filter| {
                if filter.to.is_empty() {
                    filter.receiving_role()
                } else {
                    Some(Callers::Nodes(&filter.to))
                }
            }),
            follows: filter
                .and_then(|filter| filter.follows.clone())
                .map(EarlierCall),
        }
    }

    /// Returns the event, narrowed by the keys that select calls. `node` is the mapping.
    pub(super) fn event(&self, d: &mut Decoder, node: &Node) -> Option<Event> {
        let point = CallFilter::of(self.event.0).map(|filter| filter.point);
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
            if let Some(receivers) = self.to {
                filter.set_receivers(receivers);
            }
            filter.message = self.message.clone().map(|message| message.0);
            filter.set_messages(self.messages.filter());
            filter.path = self.path.clone().map(|path| path.0);
            filter.during = self.during;
            filter.on = self.on;
            filter.follows = self.follows.clone().map(|call| call.0);
            return Some(filter.into_event());
        }
        if self.path.is_some() || self.during.is_some() || self.follows.is_some() {
            let text = "`path`, `during` and `follows` apply only to calls";
            let error = Diagnostic::new(node.place, text);
            return d.error(error.help("remove the key, or wait for a call such as `after-sync`"));
        }
        match (self.event.0, self.on) {
            (event, None) => Some(event),
            (event, Some(on))
                if event.subject() == Some(EventSubject::Node) || event.is_acknowledgement() =>
            {
                Some(NodeEvent { event, on }.into_event())
            }
            (event, Some(_)) => {
                let text = format!("`{}` is not about a node", event.name());
                d.error(Diagnostic::new(node.place, text).help("remove `on`"))
            }
        }
    }
}

/// The result of a [`Selector`], which may also be written as the name of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Selected(pub(crate) Event);

impl Value for Selected {
    as_written!();

    fn read(d: &mut Decoder, node: &Node) -> Option<Self> {
        let selector = match node.get("event") {
            Some(_) => Selector::read(d, node)?,
            None => Selector::of(TriggerEvent::read(d, node)?.0),
        };
        selector.event(d, node).map(Selected)
    }

    fn write(&self) -> Yaml {
        match Selector::of(self.0).write() {
            Yaml::Mapping(keys) if keys.len() == 1 => TriggerEvent(self.0).write(),
            whole => whole,
        }
    }

    fn form() -> String {
        Event::form()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [TriggerEvent::schema(vocabulary), Selector::schema(vocabulary)] })
    }
}
