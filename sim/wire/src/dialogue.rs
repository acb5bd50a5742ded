//! Both sides of a connection, and when their bytes were written and arrived.

use crate::{
    http2::{Calls, Said, Speaker},
    message::{End, Message, What},
};
use squall_history::SimTime;
use std::collections::VecDeque;

/// One direction: how far it is, and which messages are on their way.
#[derive(Default)]
struct Way {
    written: u64,
    arrived: u64,
    /// Where each message ends, and its place among all of them.
    travelling: VecDeque<(u64, usize)>,
}

fn message(sent: SimTime, by: End, Said { call, path, what }: Said) -> Message {
    Message {
        by,
        sent,
        arrived: None,
        held_up: false,
        call,
        path,
        what,
    }
}

/// A connection that is listened to.
pub struct Dialogue {
    speakers: [Speaker; 2],
    ways: [Way; 2],
    calls: Calls,
    messages: Vec<Message>,
}

impl Default for Dialogue {
    fn default() -> Self {
        Dialogue {
            speakers: [Speaker::new(End::Client), Speaker::new(End::Server)],
            ways: Default::default(),
            calls: Calls::default(),
            messages: vec![],
        }
    }
}

impl Dialogue {
    /// These bytes were written.
    pub fn sent(&mut self, at: SimTime, by: End, bytes: &[u8]) {
        let side = by as usize;
        self.ways[side].written += bytes.len() as u64;
        let mut said = match self.is_foreign() {
            true => vec![],
            false => self.speakers[side].hear(bytes, &mut self.calls),
        };
        if self.is_foreign() {
            said.push(Said {
                call: 0,
                path: "".into(),
                what: What::Bytes(bytes.to_vec()),
            });
        }
        for said in said {
            self.say(at, by, said);
        }
    }

    /// Whether the two speak something else.
    fn is_foreign(&self) -> bool {
        self.speakers.iter().any(|speaker| speaker.is_foreign)
    }

    fn say(&mut self, at: SimTime, by: End, said: Said) {
        let way = &mut self.ways[by as usize];
        way.travelling.push_back((way.written, self.messages.len()));
        self.messages.push(message(at, by, said));
    }

    /// So many more bytes have reached the other host.
    pub fn arrived(&mut self, at: SimTime, by: End, bytes: usize) {
        let way = &mut self.ways[by as usize];
        way.arrived += bytes as u64;
        while let Some((_, message)) = way.travelling.pop_front_if(|(end, _)| *end <= way.arrived) {
            self.messages[message].arrived = Some(at);
        }
    }

    /// What is on its way did not get through, and has to be sent again.
    pub fn held_up(&mut self, by: End) {
        for (_, message) in &self.ways[by as usize].travelling {
            self.messages[*message].held_up = true;
        }
    }

    /// The client begins to connect.
    pub fn connects(&mut self, at: SimTime) {
        self.say(
            at,
            End::Client,
            Said {
                call: 0,
                path: "".into(),
                what: What::Connects,
            },
        );
    }

    /// The connection stands.
    pub fn connected(&mut self, at: SimTime) {
        self.arrived(at, End::Client, 0);
    }

    /// This end closes the connection, or gives it up for this reason.
    pub fn closed(&mut self, at: SimTime, by: End, why: Option<String>) {
        // Nothing arrives any more; that this end stops is known at once, there.
        self.messages.push(Message {
            arrived: Some(at),
            ..message(
                at,
                by,
                Said {
                    call: 0,
                    path: "".into(),
                    what: What::Closed(why),
                },
            )
        });
    }

    /// Everything that was said, as it was sent.
    pub fn messages(&self) -> &[Message] {
        &self.messages
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use loona_hpack::Encoder;

    const SETTINGS: &[u8] = &[0, 0, 0, 4, 0, 0, 0, 0, 0];

    fn frame(kind: u8, flags: u8, call: u32, body: &[u8]) -> Vec<u8> {
        let length = (body.len() as u32).to_be_bytes();
        [&length[1..], &[kind, flags], &call.to_be_bytes(), body].concat()
    }

    fn grpc(message: &[u8]) -> Vec<u8> {
        [&[0], &(message.len() as u32).to_be_bytes()[..], message].concat()
    }

    fn headers(encoder: &mut Encoder<'_>, all: &[(&str, &str)]) -> Vec<u8> {
        encoder.encode(
            all.iter()
                .map(|(name, value)| (name.as_bytes(), value.as_bytes())),
        )
    }

    /// A call, its answer, and a second one that is refused.
    fn call() -> (Vec<u8>, Vec<u8>) {
        let (mut ask, mut answer) = (Encoder::new(), Encoder::new());
        let asks = [
            (":method", "POST"),
            (":path", "/kv.KV/Put"),
            ("content-type", "application/grpc"),
        ];
        // The list of headers in two frames, the message in two frames as well, the first of them padded.
        let list = headers(&mut ask, &asks);
        let message = grpc(b"hello");
        let padded = [&[3], &message[..4], &[0; 3]].concat();
        let client = [
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
            SETTINGS.to_vec(),
            frame(1, 0, 1, &list[..3]),
            frame(9, 4, 1, &list[3..]),
            frame(0, 8, 1, &padded),
            frame(0, 1, 1, &message[4..]),
            // By now the headers are known by their numbers.
            frame(1, 4, 3, &headers(&mut ask, &asks)),
            frame(0, 1, 3, &grpc(b"")),
        ];
        let server = [
            SETTINGS.to_vec(),
            frame(
                1,
                4,
                1,
                &headers(
                    &mut answer,
                    &[(":status", "200"), ("content-type", "application/grpc")],
                ),
            ),
            frame(0, 0, 1, &grpc(b"well")),
            frame(1, 5, 1, &headers(&mut answer, &[("grpc-status", "0")])),
            frame(
                1,
                5,
                3,
                &headers(
                    &mut answer,
                    &[
                        (":status", "200"),
                        ("grpc-status", "14"),
                        ("grpc-message", "no%20leader"),
                    ],
                ),
            ),
        ];
        (client.concat(), server.concat())
    }

    fn told(dialogue: &Dialogue) -> Vec<(End, u32, What)> {
        dialogue
            .messages()
            .iter()
            .map(|m| (m.by, m.call, m.what.clone()))
            .collect()
    }

    #[test]
    fn calls_are_read_off_the_bytes_however_they_are_cut() {
        let (client, server) = call();
        for size in [1, 7, 4096] {
            let mut dialogue = Dialogue::default();
            client
                .chunks(size)
                .for_each(|part| dialogue.sent(SimTime(1), End::Client, part));
            server
                .chunks(size)
                .for_each(|part| dialogue.sent(SimTime(2), End::Server, part));
            let expected = vec![
                (End::Client, 1, What::Message(b"hello".into())),
                (End::Client, 3, What::Message(vec![])),
                (End::Server, 1, What::Message(b"well".into())),
                (End::Server, 3, What::Status(14, "no leader".to_string())),
            ];
            assert_eq!(told(&dialogue), expected, "{size} bytes at a time");
            assert!(
                dialogue
                    .messages()
                    .iter()
                    .all(|m| &*m.path == "/kv.KV/Put" && m.arrived.is_none())
            );
        }
    }

    #[test]
    fn a_message_arrives_with_its_last_byte() {
        let (client, _) = call();
        let mut dialogue = Dialogue::default();
        dialogue.sent(SimTime(10), End::Client, &client);
        dialogue.arrived(SimTime(20), End::Client, client.len() - 1);
        assert!(dialogue.messages()[1].arrived.is_none());
        dialogue.held_up(End::Client);
        dialogue.arrived(SimTime(30), End::Client, 1);
        assert_eq!(
            (
                dialogue.messages()[1].arrived,
                dialogue.messages()[1].held_up
            ),
            (Some(SimTime(30)), true)
        );
    }

    #[test]
    fn another_protocol_is_told_as_it_is() {
        let mut dialogue = Dialogue::default();
        dialogue.sent(SimTime(1), End::Client, b"PING\r\n");
        dialogue.sent(SimTime(2), End::Server, b"+PONG\r\n");
        dialogue.closed(SimTime(3), End::Client, None);
        let expected = vec![
            (End::Client, 0, What::Bytes(b"PING\r\n".into())),
            (End::Server, 0, What::Bytes(b"+PONG\r\n".into())),
            (End::Client, 0, What::Closed(None)),
        ];
        assert_eq!(told(&dialogue), expected);
    }

    /// Flips, overwrites, inserts, removes or repeats bytes, one to four times.
    fn mutated(bytes: &[u8], draws: &mut squall_history::SeededStream) -> Vec<u8> {
        let mut bytes = bytes.to_vec();
        for _ in 0..draws.in_range(1..=4) {
            let at = draws.below(bytes.len() as u64) as usize;
            let end = bytes.len().min(at + draws.in_range(1..=12) as usize);
            match draws.below(6) {
                0 => bytes[at] ^= 1 << draws.below(8),
                1 => bytes[at] = draws.bits() as u8,
                2 => bytes[at..end].fill(*draws.pick(&[0, 0x7f, 0x80, 0xff])),
                3 => bytes.insert(at, draws.bits() as u8),
                4 => _ = bytes.drain(at + 1..end),
                _ => bytes.extend_from_within(at..end),
            }
        }
        bytes
    }

    #[test]
    fn mutated_connections_are_decoded_without_panic_however_they_are_split() {
        let mut draws = squall_history::stream(7, "mutations");
        let (client, server) = call();
        let mut with_messages = 0;
        for _ in 0..3_000 {
            let sides = [
                (End::Client, mutated(&client, &mut draws)),
                (End::Server, mutated(&server, &mut draws)),
            ];
            let (mut dialogue, size) = (Dialogue::default(), *draws.pick(&[3, 17, 4096]));
            for (by, bytes) in &sides {
                bytes
                    .chunks(size)
                    .for_each(|part| dialogue.sent(SimTime(1), *by, part));
                dialogue.arrived(SimTime(2), *by, bytes.len());
            }
            assert!(
                dialogue
                    .messages()
                    .iter()
                    .all(|message| message.arrived == Some(SimTime(2))),
                "{sides:?}"
            );
            with_messages += usize::from(
                dialogue
                    .messages()
                    .iter()
                    .any(|message| matches!(message.what, What::Message(_))),
            );
        }
        assert!(
            with_messages > 300,
            "too few inputs get past the framing: {with_messages}"
        );
    }

    #[test]
    fn mutated_header_lists_and_messages_are_decoded_without_panic() {
        let mut draws = squall_history::stream(8, "mutations");
        // The Huffman-coded request of RFC 7541, C.4.1, and a message with every wire type and two levels of nesting.
        let list = [
            0x82, 0x86, 0x84, 0x41, 0x8c, 0xf1, 0xe3, 0xc2, 0xe5, 0xf2, 0x3a, 0x6b, 0xa0, 0xab,
            0x90, 0xf4, 0xff,
        ];
        let message = [
            8, 150, 1, 18, 2, b'h', b'i', 26, 6, 8, 1, 18, 2, 8, 2, 33, 1, 0, 0, 0, 0, 0, 0, 0, 45,
            1, 0, 0, 0,
        ];
        let (mut lists, mut messages) = (0, 0);
        for _ in 0..3_000 {
            lists += usize::from(
                crate::hpack::Lists::default()
                    .read(mutated(&list, &mut draws))
                    .get(":authority")
                    .is_some(),
            );
            messages +=
                usize::from(crate::protobuf::protobuf(&mutated(&message, &mut draws)).is_some());
        }
        assert!(
            (100..2_900).contains(&lists) && (100..2_900).contains(&messages),
            "{lists} lists and {messages} messages decoded"
        );
    }
}
