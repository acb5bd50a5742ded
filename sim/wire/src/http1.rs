//! Parses an HTTP/1 request or response from the bytes of a single socket write.

use crate::{
    ConnectionEnd, HttpMessage,
    exchanges::headers_of,
    framing::{
        Step,
        http1::{Parser, Part},
    },
};

/// Parses an HTTP/1 message. Returns a summary of its first line, such as `GET /path` or `200 OK`,
/// and as much of the body as `bytes` contains, decompressed if it is whole. Returns `None` if the
/// first line or the headers are incomplete or invalid.
pub(crate) fn parse(bytes: &[u8]) -> Option<(String, Vec<u8>)> {
    let mut parser = Parser::new(if bytes.starts_with(b"HTTP/1") {
        ConnectionEnd::Server
    } else {
        ConnectionEnd::Client
    });
    let Step::Next(_, Part::Head { line, body, .. }) = parser.parse(bytes) else {
        return None;
    };
    let (head, mut rest) = bytes.split_at(body);
    let mut message = HttpMessage {
        headers: headers_of(head),
        ..HttpMessage::default()
    };
    if !parser.is_incomplete() || parser.ends_at_close() {
        message.body = rest.to_vec();
    } else {
        while let Step::Next(len, Part::Chunk(chunk)) = parser.parse(rest) {
            let content = &rest[chunk.start..chunk.end.min(rest.len())];
            message.body.extend(content);
            rest = rest.get(len..).unwrap_or_default();
        }
    }
    // A body that cannot be decompressed is shown as it is.
    _ = message.decompress(ConnectionEnd::Server);
    Some((line, message.body))
}

/// Parses a later part of a chunked body, as in a streamed response. Returns the content of each
/// chunk, or `None` unless `bytes` consists of whole chunks. An empty chunk ends the body.
pub(crate) fn chunks(mut bytes: &[u8]) -> Option<Vec<&[u8]>> {
    let mut chunks = Vec::new();
    while bytes.first().is_some_and(u8::is_ascii_hexdigit) {
        let Step::Next(_, Part::Chunk(chunk)) = Parser::of_chunks().parse(bytes) else {
            return None;
        };
        chunks.push(bytes.get(chunk.clone())?);
        bytes = bytes[chunk.end..].strip_prefix(b"\r\n")?;
    }
    (bytes.is_empty() && !chunks.is_empty()).then_some(chunks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_and_responses_are_recognized_with_their_bodies() {
        for (bytes, line, body) in [
            (
                "GET /kv/a?x=1 HTTP/1.1\r\nhost: n1\r\n\r\n",
                "GET /kv/a?x=1",
                "",
            ),
            (
                "PUT /kv/a HTTP/1.0\r\ncontent-length: 9\r\n\r\npart",
                "PUT /kv/a",
                "part",
            ),
            ("HTTP/1.1 204\r\n\r\n", "204", ""),
            (
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\
                 \r\n",
                "200 OK",
                "abc",
            ),
            (
                "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nffffffffffffffff\r\nab",
                "200 OK",
                "ab",
            ),
        ] {
            assert_eq!(
                parse(bytes.as_bytes()),
                Some((line.to_string(), body.into()))
            );
        }
    }

    #[test]
    fn rejects_other_protocols_and_partial_heads() {
        for bytes in [
            "",
            "GET a\r\n",
            "PING\r\n",
            "HTTP/1.1 200 OK\r\nho",
            "PRI * HTTP/2.0\r\n\r\n",
        ] {
            assert_eq!(parse(bytes.as_bytes()), None, "{bytes:?}");
        }
    }
}
