//! Tests of the decoding of whole requests and responses.

use super::*;
use crate::{framing::http2, hpack::encode_stateless};

fn request(line: &str, kind: &str, body: &str) -> HttpMessage {
    let headers = [("content-type", kind), ("host", "api")];
    HttpMessage {
        line: line.to_string(),
        headers: headers.map(|(a, b)| (a.to_string(), b.to_string())).into(),
        body: body.into(),
        is_verbatim: false,
    }
}

fn summary(all: Exchanges) -> Vec<String> {
    let text = |it: &HttpMessage| String::from_utf8_lossy(&it.body).into_owned();
    let line = |it: Exchange| {
        let (sent, received) = (text(&it.request), text(&it.response));
        format!(
            "{} {sent}: {} {received}",
            it.request.line,
            it.status.unwrap()
        )
    };
    all.close().into_iter().map(line).collect()
}

#[test]
fn http1_exchanges_are_the_same_however_their_bytes_are_split() {
    let dialogue = [
        (Client, request("PUT /a", "text/plain", "abc").encode().unwrap()),
        (Server, b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n".to_vec()),
        (Client, b"HEAD /a HTTP/1.1\r\n\r\nGET /b HTTP/1.1\r\n\r\n".to_vec()),
        (Server, b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nHTTP/1.0 404 No\r\n\r\nuntil the end".to_vec()),
    ];
    for size in [1, 2, 7, 1_000] {
        let mut all = Exchanges::default();
        for (by, bytes) in &dialogue {
            bytes
                .chunks(size)
                .for_each(|it| all.sent(SimTime(1), *by, it));
        }
        let expected = [
            "PUT /a abc: 201 abc",
            "HEAD /a : 200 ",
            "GET /b : 404 until the end",
        ];
        assert_eq!(summary(all), expected, "{size}");
    }
}

#[test]
fn only_the_large_exchange_of_a_connection_is_left_out() {
    let body = "x".repeat(BODY_MAX + 9);
    let chunks = format!("{:x}\r\n{}\r\n", 1 << 16, &body[..1 << 16]).repeat(17);
    for large in [
        format!("Content-Length: {}\r\n\r\n{body}", body.len()),
        format!(
            "Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{body}\r\n0\r\n\r\n",
            body.len()
        ),
        format!("Transfer-Encoding: chunked\r\n\r\n{chunks}0\r\n\r\n"),
    ] {
        let mut all = Exchanges::default();
        for (path, rest) in [("/big", &*large), ("/small", "Content-Length: 2\r\n\r\nok")] {
            all.sent(
                SimTime(1),
                Client,
                format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes(),
            );
            let response = format!("HTTP/1.1 200 OK\r\n{rest}");
            for part in response.as_bytes().chunks(50_000) {
                all.sent(SimTime(2), Server, part);
            }
        }
        let [big, small] = &all.close_all()[..] else {
            panic!("expected two exchanges");
        };
        assert_eq!(
            (&*big.request.line, big.obstacle),
            ("GET /big", Some(TOO_LARGE))
        );
        assert_eq!(
            (&small.response.body[..], small.obstacle),
            (&b"ok"[..], None)
        );
    }
}

#[test]
fn tls_an_upgrade_and_half_a_response_are_no_exchanges() {
    let get = &b"GET / HTTP/1.1\r\n\r\n"[..];
    for (sent, received) in [
        (&b"\x16\x03\x01\x02\x00"[..], &b"\x16\x03\x03"[..]),
        (get, b"HTTP/1.1 101 Switching Protocols\r\n\r\nframes"),
        (get, b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab"),
    ] {
        let mut all = Exchanges::default();
        all.sent(SimTime(1), Client, sent);
        all.sent(SimTime(2), Server, received);
        assert_eq!(summary(all), [""; 0]);
    }
}

#[test]
fn an_encoded_grpc_call_is_decoded_again_unless_it_is_a_stream() {
    let body = r#"{"f1":"key","f2":[1,{"f1":"bytes:ff00"}],"f3":"fixed32:7"}"#;
    let message = http2::encode(http2::DATA, 0, 1, &[0, 0, 0, 0, 2, 8, 5]);
    let sent = format!("POST /kv.Kv/Put {body}");
    for (messages, code, expected) in [
        (1, "0", vec![format!(r#"{sent}: 200 {{"f1":5}}"#)]),
        (0, "6", vec![format!("{sent}: gRPC code 6 ")]),
        (2, "0", vec![]),
    ] {
        let (mut all, call) = (
            Exchanges::default(),
            request("POST /kv.Kv/Put", "application/grpc", body),
        );
        all.sent(SimTime(1), Client, &call.encode().unwrap());
        let block = encode_stateless(&[("grpc-status".into(), code.into())]);
        let trailers = http2::encode(http2::HEADERS, 5, 1, &block);
        all.sent(
            SimTime(2),
            Server,
            &[message.repeat(messages), trailers].concat(),
        );
        assert_eq!(summary(all), expected);
    }
}

const PLAIN: &str = r#"{"id":"aaaaaaaaaaaaaaaaaaaaaaaa"}"#;

/// Returns the exchange whose response has `body`, in chunks of a few bytes.
fn exchange_with(request: &HttpMessage, coding: &str, body: &[u8]) -> Exchange {
    let mut all = Exchanges::default();
    all.sent(SimTime(1), Client, &request.encode().unwrap());
    let head = format!(
        "HTTP/1.1 200 OK\r\nContent-Encoding: {coding}\r\nTransfer-Encoding: chunked\r\n\r\n"
    );
    all.sent(SimTime(2), Server, head.as_bytes());
    for chunk in body.chunks(9).chain([&[][..]]) {
        let size = format!("{:x}\r\n", chunk.len());
        all.sent(
            SimTime(2),
            Server,
            &[size.as_bytes(), chunk, b"\r\n"].concat(),
        );
    }
    all.close_all().remove(0)
}

#[test]
fn a_response_is_the_same_however_it_is_compressed() {
    // Node.js has compressed these.
    for (coding, body) in [
        (
            "gzip",
            "1f8b0800000000000003ab56ca4c51b2524ac401946a014638fb8c21000000",
        ),
        ("deflate", "789cab56ca4c51b2524ac401946a01bf100ba0"),
        ("deflate", "ab56ca4c51b2524ac401946a01"),
        (
            "BR",
            "1b2000f81d0976ec841bc7e04e2942b6576169a5d35792f01308940d08",
        ),
        ("zstd", "28b52ffd2021850000507b226964223a2261227d010035e002"),
    ] {
        let (get, body) = (
            request("GET /", "text/plain", ""),
            hex::decode(body).unwrap(),
        );
        let exchange = exchange_with(&get, coding, &body);
        assert_eq!(exchange.response.body, PLAIN.as_bytes(), "{coding}");
        let half = &body[..body.len() / 2];
        assert_eq!(
            exchange_with(&get, coding, half).response.body,
            half,
            "{coding}"
        );
    }
}

#[test]
fn a_body_that_expands_beyond_the_limit_is_left_out() {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut gzip, &vec![0; BODY_MAX + 1]).unwrap();
    let zstd = "28b52ffda0010010005400001000000100fbff39c002\
        0200100002001000020010000200100002001000020010000200100009000000";
    for (coding, body) in [
        ("gzip", gzip.finish().unwrap()),
        ("br", hex::decode("9b000010f82700e2b14040f7fe01").unwrap()),
        ("zstd", hex::decode(zstd).unwrap()),
    ] {
        let exchange = exchange_with(&request("GET /", "text/plain", ""), coding, &body);
        assert_eq!(exchange.obstacle, Some(TOO_LARGE), "{coding}");
    }
}

#[test]
fn a_request_is_compressed_again_unless_it_was_not_decompressed() {
    for coding in ["gzip", "deflate", "br", "zstd", "gzip, br"] {
        let mut sent = request("POST /", "text/plain", &PLAIN.repeat(3_000));
        sent.headers
            .push(("content-encoding".into(), coding.into()));
        for is_verbatim in [false, true] {
            sent.is_verbatim = is_verbatim;
            let received = exchange_with(&sent, "identity", b"").request;
            assert!(received.body == sent.body, "{coding}");
            assert_eq!(received.is_verbatim, is_verbatim, "{coding}");
        }
    }
}

#[test]
fn a_compressed_grpc_message_is_decoded() {
    let message = compression::encode("gzip", &[8, 5]).unwrap();
    let body = [&[1, 0, 0, 0, message.len() as u8], &message[..]].concat();
    let headers = |name: &str, value: &str, flags| {
        let block = encode_stateless(&[(name.into(), value.into())]);
        http2::encode(http2::HEADERS, flags, 1, &block)
    };
    let response = [
        headers("grpc-encoding", "gzip", 4),
        http2::encode(http2::DATA, 0, 1, &body),
        headers("grpc-status", "0", 5),
    ];
    let mut all = Exchanges::default();
    let call = request("POST /kv.Kv/Get", "application/grpc", "{}");
    all.sent(SimTime(1), Client, &call.encode().unwrap());
    all.sent(SimTime(2), Server, &response.concat());
    assert_eq!(summary(all), [r#"POST /kv.Kv/Get {}: 200 {"f1":5}"#]);
}
