//! Parses an HTTP/1 request or response from the bytes of a single socket write.

use httparse::{EMPTY_HEADER, Header, Request, Response, Status};

/// The maximum number of headers in a recognized message.
const HEADERS_MAX: usize = 100;

/// Parses an HTTP/1 message. Returns a summary of its first line, such as `GET /path` or `200 OK`,
/// and as much of the body as `bytes` contains. Returns `None` if the first line or the headers are
/// incomplete or invalid.
pub(crate) fn parse(bytes: &[u8]) -> Option<(String, Vec<u8>)> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    if bytes.starts_with(b"HTTP/1") {
        let mut response = Response::new(&mut headers);
        let Ok(Status::Complete(head)) = response.parse(bytes) else {
            return None;
        };
        let line = format!("{} {}", response.code?, response.reason?);
        Some((
            line.trim_end().to_string(),
            body(response.headers, &bytes[head..]),
        ))
    } else {
        let mut request = Request::new(&mut headers);
        let Ok(Status::Complete(head)) = request.parse(bytes) else {
            return None;
        };
        Some((
            format!("{} {}", request.method?, request.path?),
            body(request.headers, &bytes[head..]),
        ))
    }
}

/// Parses a later part of a chunked body, as in a streamed response. Returns the content of each
/// chunk, or `None` unless `bytes` consists of whole chunks. An empty chunk ends the body.
pub(crate) fn chunks(mut bytes: &[u8]) -> Option<Vec<&[u8]>> {
    let mut chunks = Vec::new();
    while bytes.first().is_some_and(u8::is_ascii_hexdigit) {
        let Ok(Status::Complete((start, size))) = httparse::parse_chunk_size(bytes) else {
            return None;
        };
        let (chunk, rest) = bytes[start..].split_at_checked(usize::try_from(size).ok()?)?;
        chunks.push(chunk);
        bytes = rest.strip_prefix(b"\r\n")?;
    }
    (bytes.is_empty() && !chunks.is_empty()).then_some(chunks)
}

/// Removes the framing of a chunked body.
fn body(headers: &[Header<'_>], mut rest: &[u8]) -> Vec<u8> {
    let is_chunked = |header: &Header<'_>| {
        header.name.eq_ignore_ascii_case("transfer-encoding")
            && header.value.eq_ignore_ascii_case(b"chunked")
    };
    if !headers.iter().any(is_chunked) {
        return rest.to_vec();
    }
    let mut body = Vec::new();
    while let Ok(Status::Complete((start, size))) = httparse::parse_chunk_size(rest) {
        let (chunk, after) = rest[start..].split_at(
            usize::try_from(size)
                .unwrap_or(usize::MAX)
                .min(rest.len() - start),
        );
        body.extend_from_slice(chunk);
        rest = after.strip_prefix(b"\r\n").unwrap_or_default();
    }
    body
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
