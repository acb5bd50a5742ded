//! A trace in which each message is known by its connection, so that responses can be paired with
//! requests.

use crate::{
    ConnectionDecoder, ConnectionEnd, Destination, Message, MessageKind, Schema, TraceEvent,
    link_causes,
    protocol::{StreamDecoder, Write},
    trace_event::TEXT_SHOWN,
};
use squall_collections::DynSort;
use squall_history::Party;

/// The purpose of a message on its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TurnKind {
    /// An attempt to connect.
    Connect,
    /// Data from the end that connected.
    Request,
    /// Data from the end that accepted.
    Response,
    /// The end of the connection.
    Close,
}

/// The place of a message in a dialogue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn {
    /// The id of the connection.
    pub connection: u64,
    /// The HTTP/2 stream, or 0.
    pub call: u32,
    /// The purpose of the message.
    pub kind: TurnKind,
    /// The decoded message, which may be longer than the text of its event.
    pub content: String,
    /// True if the message only sets up or closes the connection, or frames other messages.
    pub is_routine: bool,
}

/// The events of a trace, in order and linked to their causes.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    /// The events.
    pub events: Vec<TraceEvent>,
    /// For each event, its place in a dialogue if it is a message on a connection.
    pub turns: Vec<Option<Turn>>,
}

impl Traffic {
    /// Sorts and links events as [`link_causes`] does.
    pub fn new(mut all: Vec<(TraceEvent, Option<Turn>)>) -> Traffic {
        all.dyn_sort_by_key(|(event, _)| event.at);
        // Linking keeps this order, and removes only timers.
        let is_timer = |event: &TraceEvent| event.to == Destination::Clock;
        let (mut events, mut turns) = (Vec::new(), Vec::new());
        for (event, turn) in all {
            turns.extend((!is_timer(&event)).then_some(turn));
            events.push(event);
        }
        let (events, mut turns) = (link_causes(events), turns.into_iter());
        let turn = |event: &TraceEvent| (!is_timer(event)).then(|| turns.next()?)?;
        let turns = events.iter().map(turn).collect();
        Traffic { events, turns }
    }
}

/// Returns an event for each message that `is_wanted` on the connection with the id `connection`.
/// `hosts` are its client and its server.
pub fn connection_events(
    (connection, hosts): (u64, [Party; 2]),
    decoder: &ConnectionDecoder,
    schema: Option<&Schema>,
    is_wanted: &dyn Fn(&Message) -> bool,
) -> Vec<(TraceEvent, Option<Turn>)> {
    let (mut stream, mut events) = (StreamDecoder::default(), Vec::new());
    for message in decoder.messages() {
        let write = match &message.what {
            MessageKind::Bytes(bytes) => stream.decode(message.by, bytes),
            _ => Write::Unknown,
        };
        if !is_wanted(message) {
            continue;
        }
        let mut event = TraceEvent::from_message(message, hosts, schema);
        let (kind, prefix) = match (&message.what, message.by) {
            (MessageKind::Connects, _) => (TurnKind::Connect, ""),
            (MessageKind::Closed(_), _) => (TurnKind::Close, ""),
            (_, ConnectionEnd::Client) => (TurnKind::Request, ""),
            (_, ConnectionEnd::Server) => (TurnKind::Response, "= "),
        };
        let (content, is_routine) = match write {
            Write::Unknown => {
                let text = event.text.strip_prefix(prefix).unwrap_or(&event.text);
                (text.to_string(), message.what == MessageKind::Closed(None))
            }
            Write::Partial => (String::new(), true),
            Write::Messages {
                protocol,
                text,
                is_routine,
            } => {
                let end = text.floor_char_boundary(TEXT_SHOWN);
                let more = if end < text.len() { " ..." } else { "" };
                event.about = protocol.to_string();
                event.text = format!("{prefix}{}{more}", &text[..end]);
                (text, is_routine)
            }
        };
        let turn = Turn {
            connection,
            call: message.call,
            kind,
            content,
            is_routine,
        };
        events.push((event, Some(turn)));
    }
    events
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{NodeId, SimTime};

    #[test]
    fn a_stream_is_decoded_from_its_start_even_if_the_window_begins_later() {
        let mut decoder = ConnectionDecoder::default();
        decoder.sent(SimTime(1), ConnectionEnd::Client, b"*1\r\n$4\r\nPING\r\n*2");
        decoder.sent(SimTime(2), ConnectionEnd::Client, b"\r\n$3\r\nGET\r\n");
        decoder.sent(SimTime(3), ConnectionEnd::Client, b"$1\r\nk\r\n");
        decoder.sent(SimTime(4), ConnectionEnd::Server, b"$-1\r\n");
        let hosts = [1, 2].map(|id| Party::Node(NodeId(id)));
        let events = connection_events((7, hosts), &decoder, None, &|it| it.sent.0 > 1);
        let traffic = Traffic::new(events);
        let texts = Vec::from_iter(traffic.events.iter().map(|it| (&*it.about, &*it.text)));
        let partial = ("", r#""\r\n$3\r\nGET\r\n""#);
        assert_eq!(texts, [partial, ("Redis", "GET k"), ("Redis", "= nil")]);
        let last = traffic.turns[2].as_ref().unwrap();
        assert_eq!((last.kind, &*last.content), (TurnKind::Response, "nil"));
    }
}
