//! An HTTP/1 connection, which frames responses as RFC 9112 specifies. `httparse` does the parsing.
//!
//! A general-purpose client would hide what decides an outcome: whether a request was sent.

use httparse::Status::{Complete, Partial};
use squall_env::ByteStream;
use std::{
    fmt,
    future::poll_fn,
    io::{self, ErrorKind},
    pin::Pin,
    task::Poll,
};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, ReadBuf};

/// The maximum size of a response, in bytes.
pub(crate) const RESPONSE_MAX: usize = 16 << 20;

/// The maximum number of headers in a response.
const HEADERS_MAX: usize = 128;

pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    pub(super) headers: Vec<(String, String)>,
    /// The body. Bytes that are not UTF-8 are replaced.
    pub(crate) body: String,
    /// True if the connection can carry another request.
    pub(super) keeps_alive: bool,
    /// True if only the close of the connection marked the end of the body.
    pub(crate) is_unframed: bool,
}

impl HttpResponse {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers(name).next()
    }

    /// Returns the value of each header called `name`.
    pub(super) fn headers<'r>(&'r self, name: &str) -> impl Iterator<Item = &'r str> {
        let all = self.headers.iter();
        let own = all.filter(move |(known, _)| known.eq_ignore_ascii_case(name));
        own.map(|(_, value)| value.trim())
    }

    /// Returns whether the header `name` lists `token`.
    fn lists(&self, name: &str, token: &str) -> bool {
        let mut tokens = self.headers(name).flat_map(|value| value.split(','));
        tokens.any(|listed| listed.trim().eq_ignore_ascii_case(token))
    }
}

impl fmt::Display for HttpResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let status = http::StatusCode::from_u16(self.status).ok();
        let reason = status.and_then(|status| status.canonical_reason());
        write!(
            f,
            "{} {}",
            self.status,
            reason.unwrap_or("(unknown status)")
        )?;
        match self.body.trim() {
            "" => Ok(()),
            // An error page adds nothing to the status.
            page if page.starts_with("<!") && self.status >= 400 => Ok(()),
            // The sender shortens an error, once it has hidden the secrets in it.
            body => write!(f, ": {body}"),
        }
    }
}

pub(crate) struct Connection {
    stream: Box<dyn ByteStream>,
    /// The bytes of the current response that have arrived.
    buffer: Vec<u8>,
    /// The number of bytes in `buffer` that have been parsed.
    position: usize,
}

fn malformed(problem: impl fmt::Display) -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        format!("the response is not HTTP/1: {problem}"),
    )
}

/// Returns false if `stream` has ended or has data, of which this consumes a byte.
pub(crate) async fn is_silent(stream: &mut Box<dyn ByteStream>) -> bool {
    poll_fn(|cx| {
        let read = Pin::new(&mut *stream).poll_read(cx, &mut ReadBuf::new(&mut [0]));
        Poll::Ready(read.is_pending())
    })
    .await
}

impl Connection {
    pub(crate) fn new(stream: Box<dyn ByteStream>) -> Connection {
        Connection {
            stream,
            buffer: Vec::new(),
            position: 0,
        }
    }

    /// Returns false if the server has closed the idle connection, or has sent more on it.
    pub(super) async fn is_open(&mut self) -> bool {
        is_silent(&mut self.stream).await
    }

    /// Sends a request and reads its response, which has no body if `is_head` is true.
    pub(crate) async fn exchange(
        &mut self,
        request: &[u8],
        is_head: bool,
    ) -> io::Result<HttpResponse> {
        (self.buffer, self.position) = (Vec::new(), 0);
        self.stream.write_all(request).await?;
        let mut response = self.head().await?;
        while response.status < 200 {
            response = self.head().await?;
        }
        let body = if is_head || matches!(response.status, 204 | 304) {
            Vec::new()
        } else if response.lists("transfer-encoding", "chunked") {
            self.chunks().await?
        } else if let Some(length) = response.header("content-length") {
            if response.headers("content-length").any(|it| it != length) {
                return Err(malformed("it has different values of Content-Length"));
            }
            let length = length
                .parse()
                .map_err(|_| malformed("invalid Content-Length"))?;
            self.take(length).await?.to_vec()
        } else {
            (response.keeps_alive, response.is_unframed) = (false, true);
            self.until_closed().await?
        };
        response.keeps_alive &= self.position == self.buffer.len();
        response.body = String::from_utf8_lossy(&body).into_owned();
        Ok(response)
    }

    /// Reads more bytes. Returns false at the end of the stream.
    async fn try_fill(&mut self) -> io::Result<bool> {
        if self.buffer.len() > RESPONSE_MAX {
            return Err(io::Error::other("the response is larger than 16 MiB"));
        }
        self.buffer.reserve(4096);
        Ok(self.stream.read_buf(&mut self.buffer).await? > 0)
    }

    async fn fill(&mut self) -> io::Result<()> {
        if self.try_fill().await? {
            Ok(())
        } else {
            Err(io::Error::other(
                "the connection was closed before the response was complete",
            ))
        }
    }

    async fn take(&mut self, length: usize) -> io::Result<&[u8]> {
        while self.buffer.len() - self.position < length {
            self.fill().await?;
        }
        self.position += length;
        Ok(&self.buffer[self.position - length..self.position])
    }

    async fn until_closed(&mut self) -> io::Result<Vec<u8>> {
        while self.try_fill().await? {}
        Ok(self.buffer.split_off(self.position))
    }

    async fn head(&mut self) -> io::Result<HttpResponse> {
        loop {
            if let Some(response) = self.parse_head()? {
                return Ok(response);
            }
            self.fill().await?;
        }
    }

    fn parse_head(&mut self) -> io::Result<Option<HttpResponse>> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let Complete(length) = head
            .parse(&self.buffer[self.position..])
            .map_err(malformed)?
        else {
            return Ok(None);
        };
        self.position += length;
        let headers = head.headers.iter().map(|header| {
            let value = String::from_utf8_lossy(header.value);
            (header.name.to_string(), value.into_owned())
        });
        let mut response = HttpResponse {
            status: head.code.unwrap_or_default(),
            headers: headers.collect(),
            body: String::new(),
            keeps_alive: false,
            is_unframed: false,
        };
        response.keeps_alive = match head.version {
            Some(0) => response.lists("connection", "keep-alive"),
            _ => !response.lists("connection", "close"),
        };
        Ok(Some(response))
    }

    async fn chunks(&mut self) -> io::Result<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            let size = httparse::parse_chunk_size(&self.buffer[self.position..]);
            match size.map_err(malformed)? {
                Partial => self.fill().await?,
                Complete((length, 0)) => {
                    self.position += length;
                    break;
                }
                Complete((length, size)) => {
                    self.position += length;
                    body.extend(self.take(size as usize).await?);
                    if self.take(2).await? != b"\r\n" {
                        return Err(malformed("a chunk is longer than its size"));
                    }
                }
            }
        }
        while !self.skip_trailers()? {
            self.fill().await?;
        }
        Ok(body)
    }

    /// Returns false if the trailers have not all arrived.
    fn skip_trailers(&mut self) -> io::Result<bool> {
        let mut trailers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let parsed = httparse::parse_headers(&self.buffer[self.position..], &mut trailers);
        let Complete((length, _)) = parsed.map_err(malformed)? else {
            return Ok(false);
        };
        self.position += length;
        Ok(true)
    }
}
