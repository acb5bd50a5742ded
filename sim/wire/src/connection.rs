//! Decodes both directions of a connection, and tracks when each message was sent and delivered.

use crate::{
    http2::{Calls, Decoded, FrameDecoder},
    message::{ConnectionEnd, Message, MessageKind},
};
use squall_history::SimTime;
use std::{collections::VecDeque, ops::Range};

/// The byte counts and in-flight messages for one direction of a connection.
#[derive(Default)]
struct Direction {
    written: u64,
    arrived: u64,
    /// The messages that have been sent but have not arrived. Each is a pair of the byte offset at
    /// which the message ends and its index in `messages`.
    in_flight: VecDeque<(u64, usize)>,
    /// The same for the messages that have reached the other host.
    landed: Vec<(u64, usize)>,
}

fn message(sent: SimTime, by: ConnectionEnd, Decoded { call, path, what }: Decoded) -> Message {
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

/// A decoder that turns the traffic of one connection into [`Message`]s.
pub struct ConnectionDecoder {
    decoders: [FrameDecoder; 2],
    directions: [Direction; 2],
    calls: Calls,
    messages: Vec<Message>,
}

impl Default for ConnectionDecoder {
    fn default() -> Self {
        ConnectionDecoder {
            decoders: [
                FrameDecoder::new(ConnectionEnd::Client),
                FrameDecoder::new(ConnectionEnd::Server),
            ],
            directions: Default::default(),
            calls: Calls::default(),
            messages: vec![],
        }
    }
}

impl ConnectionDecoder {
    /// Records that the endpoint `by` wrote `bytes`, and decodes any messages that those bytes
    /// complete.
    pub fn sent(&mut self, at: SimTime, by: ConnectionEnd, bytes: &[u8]) {
        let side = by as usize;
        self.directions[side].written += bytes.len() as u64;
        let mut decoded = if self.is_other_protocol() {
            vec![]
        } else {
            self.decoders[side].feed(bytes, &mut self.calls)
        };
        if self.is_other_protocol() {
            decoded.push((
                Decoded {
                    call: 0,
                    path: "".into(),
                    what: MessageKind::Bytes(bytes.to_vec()),
                },
                0,
            ));
        }
        for (decoded, following) in decoded {
            self.push_message(at, by, decoded, following);
        }
    }

    /// Returns whether the connection uses a protocol other than HTTP/2.
    fn is_other_protocol(&self) -> bool {
        self.decoders
            .iter()
            .any(|decoder| decoder.is_other_protocol)
    }

    fn push_message(&mut self, at: SimTime, by: ConnectionEnd, decoded: Decoded, following: usize) {
        let direction = &mut self.directions[by as usize];
        direction
            .in_flight
            .push_back((direction.written - following as u64, self.messages.len()));
        self.messages.push(message(at, by, decoded));
    }

    /// Records that `bytes` more bytes from the endpoint `by` have reached its peer.
    pub fn arrived(&mut self, at: SimTime, by: ConnectionEnd, bytes: usize) {
        let direction = &mut self.directions[by as usize];
        direction.arrived += bytes as u64;
        while let Some((end, message)) = direction
            .in_flight
            .pop_front_if(|(end, _)| *end <= direction.arrived)
        {
            self.messages[message].arrived = Some(at);
            direction.landed.push((end, message));
        }
    }

    /// Corrects the arrival of the messages that end within `bytes`, because a fault has kept them
    /// from the receiving process or has released them.
    pub fn diverted(&mut self, by: ConnectionEnd, bytes: Range<u64>, arrived: Option<SimTime>) {
        let landed = &self.directions[by as usize].landed;
        let index = |offset| landed.partition_point(|(end, _)| *end <= offset);
        for (_, message) in landed
            .iter()
            .take(index(bytes.end))
            .skip(index(bytes.start))
        {
            self.messages[*message].arrived = arrived;
        }
    }

    /// Marks all in-flight messages from the endpoint `by` as needing retransmission.
    pub fn mark_retransmitted(&mut self, by: ConnectionEnd) {
        for (_, message) in &self.directions[by as usize].in_flight {
            self.messages[*message].held_up = true;
        }
    }

    /// Records that the client started to connect.
    pub fn connecting(&mut self, at: SimTime) {
        self.push_message(
            at,
            ConnectionEnd::Client,
            Decoded {
                call: 0,
                path: "".into(),
                what: MessageKind::Connects,
            },
            0,
        );
    }

    /// Records that the connection was established.
    pub fn connected(&mut self, at: SimTime) {
        self.arrived(at, ConnectionEnd::Client, 0);
    }

    /// Records that the endpoint `by` closed the connection, or aborted it for the reason `why`.
    pub fn closed(&mut self, at: SimTime, by: ConnectionEnd, why: Option<String>) {
        // A close is a local event, so it counts as delivered at once.
        self.messages.push(Message {
            arrived: Some(at),
            ..message(
                at,
                by,
                Decoded {
                    call: 0,
                    path: "".into(),
                    what: MessageKind::Closed(why),
                },
            )
        });
    }

    /// Returns the decoded messages in the order in which they were sent.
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

    /// Returns the client's and the server's bytes for one successful call and one rejected call.
    fn call() -> (Vec<u8>, Vec<u8>) {
        let (mut client_encoder, mut server_encoder) = (Encoder::new(), Encoder::new());
        let request_headers = [
            (":method", "POST"),
            (":path", "/kv.KV/Put"),
            ("content-type", "application/grpc"),
        ];
        // The headers and the message each span two frames, and the first DATA frame is padded.
        let list = headers(&mut client_encoder, &request_headers);
        let message = grpc(b"hello");
        let padded = [&[3], &message[..4], &[0; 3]].concat();
        let client = [
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
            SETTINGS.to_vec(),
            frame(1, 0, 1, &list[..3]),
            frame(9, 4, 1, &list[3..]),
            frame(0, 8, 1, &padded),
            frame(0, 1, 1, &message[4..]),
            // The second call's headers refer to the HPACK dynamic table.
            frame(1, 4, 3, &headers(&mut client_encoder, &request_headers)),
            frame(0, 1, 3, &grpc(b"")),
        ];
        let server = [
            SETTINGS.to_vec(),
            frame(
                1,
                4,
                1,
                &headers(
                    &mut server_encoder,
                    &[(":status", "200"), ("content-type", "application/grpc")],
                ),
            ),
            frame(0, 0, 1, &grpc(b"well")),
            frame(
                1,
                5,
                1,
                &headers(&mut server_encoder, &[("grpc-status", "0")]),
            ),
            frame(
                1,
                5,
                3,
                &headers(
                    &mut server_encoder,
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

    fn decoded_messages(connection: &ConnectionDecoder) -> Vec<(ConnectionEnd, u32, MessageKind)> {
        connection
            .messages()
            .iter()
            .map(|m| (m.by, m.call, m.what.clone()))
            .collect()
    }

    #[test]
    fn decodes_calls_for_any_chunk_size() {
        let (client, server) = call();
        for size in [1, 7, 4096] {
            let mut connection = ConnectionDecoder::default();
            client
                .chunks(size)
                .for_each(|part| connection.sent(SimTime(1), ConnectionEnd::Client, part));
            server
                .chunks(size)
                .for_each(|part| connection.sent(SimTime(2), ConnectionEnd::Server, part));
            let expected = vec![
                (
                    ConnectionEnd::Client,
                    1,
                    MessageKind::Message(b"hello".into()),
                ),
                (ConnectionEnd::Client, 3, MessageKind::Message(vec![])),
                (
                    ConnectionEnd::Server,
                    1,
                    MessageKind::Message(b"well".into()),
                ),
                (
                    ConnectionEnd::Server,
                    3,
                    MessageKind::Status(14, "no leader".to_string()),
                ),
            ];
            assert_eq!(
                decoded_messages(&connection),
                expected,
                "{size} bytes at a time"
            );
            assert!(
                connection
                    .messages()
                    .iter()
                    .all(|m| &*m.path == "/kv.KV/Put" && m.arrived.is_none())
            );
        }
    }

    #[test]
    fn a_message_arrives_with_its_last_byte() {
        let (client, _) = call();
        let mut connection = ConnectionDecoder::default();
        connection.sent(SimTime(10), ConnectionEnd::Client, &client);
        connection.arrived(SimTime(20), ConnectionEnd::Client, client.len() - 1);
        assert!(connection.messages()[1].arrived.is_none());
        connection.mark_retransmitted(ConnectionEnd::Client);
        connection.arrived(SimTime(30), ConnectionEnd::Client, 1);
        assert_eq!(
            (
                connection.messages()[1].arrived,
                connection.messages()[1].held_up
            ),
            (Some(SimTime(30)), true)
        );
    }

    #[test]
    fn reports_other_protocols_as_raw_bytes() {
        let mut connection = ConnectionDecoder::default();
        connection.sent(SimTime(1), ConnectionEnd::Client, b"PING\r\n");
        connection.sent(SimTime(2), ConnectionEnd::Server, b"+PONG\r\n");
        connection.closed(SimTime(3), ConnectionEnd::Client, None);
        let expected = vec![
            (
                ConnectionEnd::Client,
                0,
                MessageKind::Bytes(b"PING\r\n".into()),
            ),
            (
                ConnectionEnd::Server,
                0,
                MessageKind::Bytes(b"+PONG\r\n".into()),
            ),
            (ConnectionEnd::Client, 0, MessageKind::Closed(None)),
        ];
        assert_eq!(decoded_messages(&connection), expected);
    }

    /// Flips, overwrites, inserts, removes or repeats bytes, one to four times.
    fn mutated(bytes: &[u8], rng: &mut squall_history::SeededStream) -> Vec<u8> {
        let mut bytes = bytes.to_vec();
        for _ in 0..rng.in_range(1..=4) {
            let at = rng.below(bytes.len() as u64) as usize;
            let end = bytes.len().min(at + rng.in_range(1..=12) as usize);
            match rng.below(6) {
                0 => bytes[at] ^= 1 << rng.below(8),
                1 => bytes[at] = rng.bits() as u8,
                2 => bytes[at..end].fill(*rng.pick(&[0, 0x7f, 0x80, 0xff])),
                3 => bytes.insert(at, rng.bits() as u8),
                4 => _ = bytes.drain(at + 1..end),
                _ => bytes.extend_from_within(at..end),
            }
        }
        bytes
    }

    #[test]
    fn mutated_connections_are_decoded_without_panic_however_they_are_split() {
        let mut rng = squall_history::stream(7, "mutations");
        let (client, server) = call();
        let mut with_messages = 0;
        for _ in 0..3_000 {
            let sides = [
                (ConnectionEnd::Client, mutated(&client, &mut rng)),
                (ConnectionEnd::Server, mutated(&server, &mut rng)),
            ];
            let (mut connection, size) = (ConnectionDecoder::default(), *rng.pick(&[3, 17, 4096]));
            for (by, bytes) in &sides {
                bytes
                    .chunks(size)
                    .for_each(|part| connection.sent(SimTime(1), *by, part));
                connection.arrived(SimTime(2), *by, bytes.len());
            }
            assert!(
                connection
                    .messages()
                    .iter()
                    .all(|message| message.arrived == Some(SimTime(2))),
                "{sides:?}"
            );
            with_messages += usize::from(
                connection
                    .messages()
                    .iter()
                    .any(|message| matches!(message.what, MessageKind::Message(_))),
            );
        }
        assert!(
            with_messages > 300,
            "too few inputs get past the framing: {with_messages}"
        );
    }

    #[test]
    fn mutated_header_lists_and_messages_are_decoded_without_panic() {
        let mut rng = squall_history::stream(8, "mutations");
        // The Huffman-coded request of RFC 7541, C.4.1, and a message with every wire type and two
        // levels of nesting.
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
                crate::hpack::HeaderDecoder::default()
                    .decode(mutated(&list, &mut rng))
                    .get(":authority")
                    .is_some(),
            );
            messages += usize::from(
                crate::protobuf::format_protobuf(&mutated(&message, &mut rng)).is_some(),
            );
        }
        assert!(
            (100..2_900).contains(&lists) && (100..2_900).contains(&messages),
            "{lists} lists and {messages} messages decoded"
        );
    }
}
