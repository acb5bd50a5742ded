//! The keys of `when` that select a node's calls.

use super::names::Name;
use crate::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_text, as_written, schema, word_value},
    target::names_group_role,
    values::interned,
    yaml::{Kind, Node, invalid},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{
    Event, GroupRole, NodeEvent, NodeId,
    assertions::short_message,
    calls::{CallFilter, CallPoint, Callers, FileCall, Period, is_valid_pattern},
};

/// The value of `event` in a selector, which may also name a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TriggerEvent(pub(super) Event);

/// Returns whether `node` is meant to name a call. A system's own event of that name has priority.
pub(super) fn names_call(decoder: &Decoder, node: &Node) -> bool {
    let text = node.as_text().unwrap_or_default();
    let services = decoder.services();
    let mut custom = services.iter().flat_map(|service| service.events);
    (text.starts_with("before-")
        || text.starts_with("after-")
        || [CallPoint::Reached, CallPoint::Sent]
            .iter()
            .any(|point| text == point.to_string()))
        && custom.all(|info| info.event.name() != text)
}

impl Value for TriggerEvent {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if !names_call(decoder, node) {
            if node
                .as_text()
                .is_some_and(|text| text.split_whitespace().count() > 3)
            {
                let help = "to wait for an assertion, write `event: reached, message: TEXT`";
                return decoder.error(invalid(node, "an event").help(help));
            }
            return Event::read(decoder, node).map(TriggerEvent);
        }
        let names = Vec::from_iter(CallPoint::all().map(|point| point.to_string()));
        let words = Vec::from_iter(names.iter().map(String::as_str).zip(CallPoint::all()));
        let point = decoder.word(node, "an event", &words)?;
        Some(TriggerEvent(CallFilter::new(point).into_event()))
    }

    fn write(&self) -> Yaml {
        let plain = || NodeEvent::base(self.0).write();
        CallFilter::of(self.0).map_or_else(plain, |filter| filter.point.to_string().into())
    }

    fn form() -> String {
        Event::form()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let calls = CallPoint::all().map(|point| CallFilter::new(point).into_event().name());
        json!({ "anyOf": [Event::schema(vocabulary), schema::words(calls)] })
    }
}

/// A pattern for paths in the data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PathPattern(pub(super) String);

impl Value for PathPattern {
    as_text!(
        "a path pattern",
        json!({ "type": ["string", "number"], "pattern": "^[^/]" })
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let text = decoder.text(node, "a path pattern")?;
        if is_valid_pattern(text) {
            return Some(PathPattern(text.to_string()));
        }
        decoder.error(invalid(node, "a path pattern").help(
            "write a path relative to the data directory, such as `wal/*.log`; the only wildcards \
             are `*`, `**` and `?`",
        ))
    }
}

/// A kind of file call and a pattern, such as `rename snap-*.tmp`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EarlierCall(pub(super) (FileCall, String));

const EARLIER_CALL: &str = "a file call and a path pattern";

impl Value for EarlierCall {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let parse = |text: &str| {
            let (name, path) = text.split_once(' ')?;
            let call = FileCall::ALL.into_iter().find(|call| call.name() == name)?;
            let is_valid = is_valid_pattern(path) && !path.starts_with(' ');
            is_valid.then(|| EarlierCall((call, path.to_string())))
        };
        parse(decoder.text(node, EARLIER_CALL)?).or_else(|| {
            decoder.error(invalid(node, EARLIER_CALL).help(
                "write `write`, `sync`, `rename`, `truncate`, `remove` or `create`, one space and \
                 a relative pattern, such as `rename snap-*.tmp`",
            ))
        })
    }

    fn write(&self) -> Yaml {
        let (call, path) = &self.0;
        format!("{} {path}", call.name()).into()
    }

    fn form() -> String {
        EARLIER_CALL.to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let calls = FileCall::ALL.map(FileCall::name).join("|");
        schema::pattern(&format!("^({calls}) [^/ ]"))
    }
}

/// The message of an assertion, or the name of an event in a program's code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Message(pub(crate) String);

impl Value for Message {
    as_text!(
        "a message",
        json!({ "type": ["string", "number", "boolean"] })
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder
            .text(node, "a message")
            .map(|text| Message(short_message(text)))
    }
}

word_value!(
    Period,
    "a period",
    [("recovery", Period::Recovery), ("service", Period::Service)]
);

const CALLERS: &str =
    "`n1`, `[n1, n2]`, `leader`, `followers`, `learners`, `{ as: NAME }` or `{ leader_of: 1 }`";

arguments! {
    /// The nodes that a fault or a step has named.
    struct NamedNodes, "`on`" {
        /// the name
        name ["as"]: Name,
    }
}

impl Value for Callers {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::List(_) = node.kind {
            return Some(Callers::Nodes(interned(Vec::<NodeId>::read(
                decoder, node,
            )?)));
        }
        if node.get("as").is_some() {
            let name = NamedNodes::read(decoder, node)?.name.0;
            return Some(Callers::Named(interned(name)));
        }
        if names_group_role(node) {
            return GroupRole::read(decoder, node).map(Callers::InGroup);
        }
        let nodes = (1..=99).map(|id| Callers::Node(NodeId(id)));
        let all = [Callers::Leader, Callers::Followers, Callers::Learners]
            .into_iter()
            .chain(nodes);
        decoder.scalar(node, CALLERS, |text| {
            all.clone()
                .find(|candidate| candidate.to_string().eq_ignore_ascii_case(text))
        })
    }

    fn write(&self) -> Yaml {
        match self {
            Callers::Nodes(all) => all.to_vec().write(),
            Callers::Named(name) => NamedNodes {
                name: Name(name.to_string()),
            }
            .write(),
            Callers::InGroup(role) => role.write(),
            _ => self.to_string().into(),
        }
    }

    fn form() -> String {
        CALLERS.to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let one = schema::pattern("^(leader|followers|learners|n[1-9][0-9]?)$");
        json!({ "anyOf": [
            one,
            Vec::<NodeId>::schema(vocabulary),
            NamedNodes::schema(vocabulary),
            GroupRole::schema(vocabulary),
        ] })
    }
}
