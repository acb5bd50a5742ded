//! Tests of what each end receives through a proxy.

use super::*;
use crate::framing::http2::{DATA, END_STREAM, HEADERS, RST_STREAM, WINDOW_UPDATE, encode};
use loona_hpack::{Decoder, Encoder};
use std::time::Duration;

/// A connection on which one fault selects the messages with the given numbers.
struct Connection {
    proxy: Proxy,
    treatment: Treatment,
    selected: &'static [usize],
    started: Vec<String>,
    completed: usize,
    piece: usize,
    received: [Vec<u8>; 2],
    encoders: [Encoder<'static>; 2],
    decoders: [Decoder<'static>; 2],
}

impl Connection {
    fn new(treatment: Treatment, selected: &'static [usize], piece: usize) -> Connection {
        Connection {
            proxy: Proxy::default(),
            treatment,
            selected,
            started: vec![],
            completed: 0,
            piece,
            received: Default::default(),
            encoders: Default::default(),
            decoders: Default::default(),
        }
    }

    fn http2(treatment: Treatment, selected: &'static [usize], piece: usize) -> Connection {
        let mut it = Connection::new(treatment, selected, piece);
        it.send(Server, &encode(4, 0, 0, &[]));
        it.send(Client, PREFACE);
        assert_eq!(std::mem::take(&mut it.received)[0], PREFACE);
        it
    }

    fn send(&mut self, by: ConnectionEnd, bytes: &[u8]) {
        let mut decide = |name: &str| {
            self.started.push(name.to_string());
            self.selected.contains(&self.started.len()).then_some(Fate {
                fault: 0,
                treatment: self.treatment,
            })
        };
        self.completed += self.proxy.sent(by, bytes, &mut decide).len();
        for piece in bytes.chunks(self.piece) {
            self.proxy.arrived(by, piece);
            self.forward(0, false);
        }
    }

    fn forward(&mut self, now: u64, has_ended: bool) -> Forwarded {
        let out = self.proxy.forward(SimTime(now), &|_| has_ended);
        (0..2).for_each(|end| self.received[end].extend(&out.bytes[end]));
        out
    }

    fn headers(&mut self, by: ConnectionEnd, call: u32, flags: u8, fields: &[(&str, &str)]) {
        let block = self.encoders[by as usize]
            .encode(fields.iter().map(|it| (it.0.as_bytes(), it.1.as_bytes())));
        self.send(by, &encode(HEADERS, flags | 4, call, &block));
    }

    fn open(&mut self, call: u32) {
        self.headers(
            Client,
            call,
            0,
            &[("content-type", "application/grpc"), (":path", "/a.B/C")],
        );
    }

    /// Removes and describes the frames that have come from `by`.
    fn frames(&mut self, by: ConnectionEnd) -> Vec<String> {
        let (bytes, mut all) = (&mut self.received[by as usize], vec![]);
        while let Some((frame, content)) = Frame::whole(bytes) {
            bytes.drain(..frame.len);
            let text = match frame.kind {
                HEADERS => String::from_utf8(
                    self.decoders[by as usize]
                        .decode(&content)
                        .unwrap()
                        .pop()
                        .unwrap()
                        .1,
                )
                .unwrap(),
                DATA => content
                    .iter()
                    .filter(|it| it.is_ascii_alphabetic())
                    .map(|it| char::from(*it))
                    .collect(),
                RST_STREAM => format!("reset {}", content[3]),
                WINDOW_UPDATE => format!("window {}", content[3]),
                other => panic!("a frame of type {other}"),
            };
            all.push(format!("{} {text}", frame.stream));
        }
        assert!(bytes.is_empty());
        all
    }
}

/// Returns a DATA frame with one gRPC message for each letter.
fn data(call: u32, letters: &str) -> Vec<u8> {
    encode(
        DATA,
        0,
        call,
        &Vec::from_iter(letters.bytes().flat_map(|it| [0, 0, 0, 0, 1, it])),
    )
}

#[test]
fn other_calls_overtake_a_held_message_and_their_headers_stay_valid() {
    for piece in [1, 7, 1000] {
        let mut it = Connection::http2(Treatment::Hold, &[2], piece);
        for (call, letters) in [(1, "abc"), (3, "d")] {
            it.open(call);
            it.send(Server, &data(call, letters));
            // The second block refers to the table entry that the first one creates.
            it.headers(Server, call, END_STREAM, &[("grpc-status", "0")]);
        }
        assert_eq!(it.frames(Server), ["1 a", "3 d", "3 0"]);
        it.forward(0, true);
        assert_eq!(it.frames(Server), ["1 bc", "1 0"]);
        assert_eq!(
            (it.started, it.completed),
            (vec!["/a.B/C".to_string(); 4], 4)
        );
    }
}

#[test]
fn an_arrival_does_not_visit_the_messages_that_are_held() {
    let mut it = Connection::http2(Treatment::Hold, &[], 1000);
    let questions = std::cell::Cell::new(0);
    let has_ended = |_| questions.replace(questions.get() + 1) == usize::MAX;
    let (fault, treatment) = (0, Treatment::Hold);
    for call in (1..400).step_by(2) {
        it.open(call);
        let bytes = data(call, "a");
        (it.proxy).sent(Server, &bytes, &mut |_| Some(Fate { fault, treatment }));
        it.proxy.arrived(Server, &bytes);
        let out = it.proxy.forward(SimTime(0), &has_ended);
        assert!(out.bytes[Server as usize].is_empty());
    }
    assert!((200..800).contains(&questions.get()), "{questions:?}");
}

#[test]
fn a_dropped_message_takes_the_rest_of_its_call_and_returns_its_window() {
    let mut it = Connection::http2(Treatment::Drop, &[2, 4], 3);
    for (call, letters) in [(1, "abc"), (3, "d"), (5, "e")] {
        it.open(call);
        it.send(Client, &data(call, letters));
    }
    it.send(Client, &encode(RST_STREAM, 0, 3, &[0, 0, 0, 8]));
    assert_eq!(
        it.frames(Client),
        [
            "1 /a.B/C",
            "1 a",
            "3 /a.B/C",
            "5 /a.B/C",
            "5 e",
            "3 reset 8"
        ]
    );
    assert_eq!(it.frames(Server), ["0 window 12", "0 window 6"]);
    assert!(!it.forward(0, true).is_broken);
    it.send(Client, &data(1, "f"));
    assert_eq!(it.frames(Client), ["1 reset 2"]);
    assert_eq!(it.frames(Server), ["1 reset 2", "0 window 6"]);
}

#[test]
fn a_call_whose_response_is_lost_never_ends_with_no_error() {
    let mut it = Connection::http2(Treatment::Drop, &[1], 1000);
    it.open(1);
    it.send(Server, &data(1, "a"));
    it.send(Server, &encode(RST_STREAM, 0, 1, &[0; 4]));
    assert_eq!(it.frames(Server), [""; 0]);
    it.forward(0, true);
    assert_eq!(it.frames(Server), ["1 reset 2"]);
}

#[test]
fn half_a_frame_arrives_before_the_end_of_an_undisturbed_stream() {
    let mut it = Connection::http2(Treatment::Drop, &[], 1000);
    it.send(Client, &data(1, "a")[..11]);
    it.proxy.closed(Client);
    assert_eq!(it.forward(0, false).bytes[0], data(1, "a")[..11]);
}

#[test]
fn a_cancellation_frees_the_stream_and_the_window_of_a_held_request() {
    let mut it = Connection::http2(Treatment::Hold, &[1], 1000);
    it.open(1);
    it.send(Client, &data(1, "a"));
    it.send(Client, &encode(RST_STREAM, 0, 1, &[0, 0, 0, 8]));
    assert_eq!(it.frames(Client), ["1 /a.B/C", "1 reset 8"]);
    assert_eq!(it.frames(Server), ["0 window 6"]);
    assert!(!it.proxy.is_withholding(Client));
}

#[test]
fn plain_http2_calls_open_in_order_and_an_unopened_one_is_reset_only_at_the_client() {
    for (treatment, during, after, replies) in [
        (Treatment::Hold, &[][..], &["1 /a?q", "3 /b"][..], &[][..]),
        (Treatment::Drop, &["3 /b"], &[], &["1 reset 2"]),
    ] {
        let mut it = Connection::http2(treatment, &[1], 5);
        for (call, path) in [(1, "/a?q"), (3, "/b")] {
            it.headers(
                Client,
                call,
                END_STREAM,
                &[("x", "y"), (":method", "GET"), (":path", path)],
            );
        }
        assert_eq!(it.started, ["GET /a", "GET /b"]);
        assert_eq!(it.frames(Client), during);
        it.forward(0, true);
        assert_eq!(it.frames(Client), after);
        assert_eq!(it.frames(Server), replies);
    }
}

#[test]
fn an_http1_response_has_the_name_of_its_request_and_delays_what_follows_it() {
    let mut it = Connection::new(Treatment::Delay(Duration::from_nanos(9)), &[4], 4);
    it.send(
        Client,
        b"HEAD /a HTTP/1.1\r\n\r\nPUT /b?c HTTP/1.1\r\ncontent-length: 2\r\n\r\nx",
    );
    assert_eq!(it.completed, 1);
    it.send(Client, b"y");
    let first = b"HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\n";
    let second =
        b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n";
    let both = [&first[..], second].concat();
    both.chunks(11).for_each(|part| it.send(Server, part));
    assert_eq!(
        it.started,
        ["HEAD /a", "PUT /b", "HEAD /a", "PUT /b", "PUT /b"]
    );
    assert_eq!(it.forward(8, false).due, Some(SimTime(9)));
    assert_eq!(
        (&it.received[1][..], it.proxy.backlog(Server)),
        (&first[..], second.len())
    );
    it.forward(9, false);
    assert_eq!((&it.received[1], it.completed), (&both, 5));
}

#[test]
fn another_protocol_never_skips_bytes() {
    let mut it = Connection::new(Treatment::Drop, &[2], 2);
    for write in ["PING", "two", "three"] {
        it.send(Client, write.as_bytes());
    }
    assert!(it.proxy.is_withholding(Client) && !it.forward(0, false).is_broken);
    assert!(it.forward(0, true).is_broken);
    assert_eq!(it.received[0], b"PING");
}

#[test]
fn bytes_pass_after_a_connection_leaves_http() {
    for response in ["HTTP/1.1 101 OK\r\n\r\n", "-ERR unknown\r\n"] {
        let mut it = Connection::new(Treatment::Drop, &[], 3);
        it.send(Client, b"GET / HTTP/1.1\r\n\r\n");
        it.send(Server, response.as_bytes());
        it.send(Client, b"PING");
        assert!(it.received[0].ends_with(b"\nPING") && it.received[1] == response.as_bytes());
    }
}

#[test]
fn a_stranded_request_reaches_the_server_after_its_client_was_reset() {
    let mut it = Connection::new(Treatment::Strand, &[1], 1000);
    it.send(Client, b"PUT /a HTTP/1.1\r\nContent-Length: 2\r\n\r\nx");
    assert!(!it.proxy.is_severed());
    it.send(Client, b"y");
    assert!(it.proxy.is_severed() && it.received[0].is_empty());
    let due = it.forward(5, true).due.unwrap();
    assert!(it.received[0].starts_with(b"PUT /a") && it.received[0].ends_with(b"xy"));
    it.send(Server, b"HTTP/1.1 204 No Content\r\n\r\n");
    assert!(it.received[1].is_empty());
    assert!(!it.forward(due.0 - 1, true).is_broken && it.forward(due.0, true).is_broken);
}

#[test]
fn a_request_that_is_incomplete_at_the_end_of_its_fault_is_only_held() {
    let mut it = Connection::new(Treatment::Strand, &[1], 1000);
    it.send(Client, b"PUT /a HTTP/1.1\r\nContent-Length: 2\r\n\r\nx");
    assert!(!it.forward(5, true).resets_client);
    it.send(Client, b"y");
    assert!(!it.proxy.is_severed() && it.received[0].ends_with(b"xy"));
}

#[test]
fn a_request_is_one_message_and_is_stranded_whole_however_it_is_chunked() {
    let earlier = "GET /b HTTP/1.1\r\n\r\n";
    let request = "POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n\
        1\r\na\r\n2\r\nbc\r\n0\r\nDigest: d\r\n\r\n";
    let all = format!("{earlier}{request}");
    for end in earlier.len()..all.len() {
        let mut it = Connection::new(Treatment::Strand, &[2], 1000);
        it.send(Client, &all.as_bytes()[..end]);
        assert!(!it.proxy.is_severed(), "after {:?}", &all[..end]);
        it.send(Client, &all.as_bytes()[end..]);
        assert!(it.proxy.is_severed(), "after {:?}", &all[..end]);
        it.forward(5, true);
        assert_eq!(it.received[0], all.as_bytes());
        assert_eq!(it.started, ["GET /b", "POST /a"]);
        assert_eq!(it.completed, 2);
    }
}

#[test]
fn the_end_of_another_call_does_not_sever_a_stranded_request() {
    let mut it = Connection::http2(Treatment::Strand, &[1], 1000);
    it.headers(Client, 1, 0, &[(":method", "PUT"), (":path", "/a")]);
    it.headers(
        Client,
        3,
        END_STREAM,
        &[(":method", "GET"), (":path", "/b")],
    );
    assert!(!it.proxy.is_severed());
    it.send(Client, &encode(DATA, END_STREAM, 1, b"body"));
    assert!(it.proxy.is_severed());
}
