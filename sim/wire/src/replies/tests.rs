//! Tests of how responses are delimited and classified.

use super::*;

const GET: &[u8] = b"GET / HTTP/1.1\r\n\r\n";
const PING: &[u8] = b"*1\r\n$4\r\nPING\r\n";
const STARTUP: &[u8] = b"\0\0\0\x09\0\x03\0\0\0";
const CALL: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x01\x01\x04\0\0\0\x01\x83";

/// Returns the classification of a response that arrives in pieces, and whether it is incomplete.
fn classify(request: &[u8], response: &[u8], piece: usize) -> (Reply, bool) {
    let mut framing = Framing::default();
    assert_eq!(framing.on_sent(request), Sent::Request);
    let all = Vec::from_iter(response.chunks(piece).map(|it| framing.on_received(it)));
    let mut by_precedence = [Reply::ServerError, Reply::Unclassified, Reply::Normal].into_iter();
    let reply = by_precedence.find(|it| all.contains(it));
    (reply.unwrap_or(Reply::None), framing.is_incomplete())
}

#[test]
fn only_codes_classify_a_response() {
    use Reply::{Normal, Unclassified};
    let cases: [(&[u8], &[u8], Reply, bool); 18] = [
        (
            GET,
            b"HTTP/1.1 429 OK\r\nContent-Length: 0\r\n\r\n",
            Reply::ServerError,
            false,
        ),
        (
            GET,
            b"HTTP/1.1 404 timeout\r\nContent-Length: 16\r\n\r\nHTTP/1.1 503\r\n\r\n",
            Normal,
            false,
        ),
        (
            GET,
            b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na",
            Normal,
            true,
        ),
        (
            GET,
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
            Normal,
            true,
        ),
        (
            GET,
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n",
            Normal,
            false,
        ),
        (
            GET,
            b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n",
            Reply::ServerError,
            false,
        ),
        (
            b"HEAD / HTTP/1.1\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
            Normal,
            false,
        ),
        (b"get a\r\n", b"END\r\n", Unclassified, false),
        (PING, b"-LOADING please wait\r\n", Reply::ServerError, false),
        (PING, b"-ERR LOADING\r\n", Normal, false),
        (PING, b"*2\r\n$10\r\n-LOADING\r\n\r\n$-1\r\n", Normal, false),
        (PING, b"*2\r\n:1\r\n", Normal, true),
        (STARTUP, b"E\0\0\0\x0cC57P03\0\0", Reply::ServerError, false),
        (STARTUP, b"E\0\0\0\x0cC23505\0\0Z\0\0\0\x05I", Normal, false),
        (
            b"\0\0\0\x08\x04\xd2\x16\x2f",
            b"S\x16\x03",
            Unclassified,
            false,
        ),
        (CALL, b"\0\0\0\x04\0\0\0\0\0", Reply::None, true),
        (
            CALL,
            b"\0\0\x11\x01\x05\0\0\0\x01\x88\0\x0bgrpc-status\x0214",
            Reply::ServerError,
            false,
        ),
        (
            CALL,
            b"\0\0\x10\x01\x05\0\0\0\x01\x88\0\x0bgrpc-status\x015",
            Normal,
            false,
        ),
    ];
    for (request, response, reply, is_incomplete) in cases {
        for piece in [1, 7, 1000] {
            let found = classify(request, response, piece);
            assert_eq!(found, (reply, is_incomplete), "{}", response.escape_ascii());
        }
    }
}

#[test]
fn the_upkeep_of_an_http2_connection_is_no_request() {
    let mut framing = Framing::default();
    framing.on_sent(CALL);
    assert_eq!(framing.on_sent(b"\0\0\0\x04\x01\0\0\0\0"), Sent::Control);
    let reset = b"\0\0\x04\x03\0\0\0\0\x01\0\0\0\x08";
    assert_eq!(framing.on_sent(reset), Sent::Cancellation);
    assert!(!framing.is_incomplete());
}
