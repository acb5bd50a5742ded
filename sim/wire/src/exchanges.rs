//! Collects the whole requests and responses of HTTP/1 and unary gRPC, and encodes such requests.

mod grpc;
#[cfg(test)]
mod tests;

use crate::{
    ConnectionEnd::{self, Client, Server},
    compression::{self, BODY_MAX, Undecodable},
    framing::{
        Step,
        http1::{Parser, Part},
        http2::PREFACE,
    },
};
use squall_history::{SimTime, Status};
use std::collections::BTreeMap;

const TOO_LARGE: &str = "its request or its response exceeds 1 MiB";
const UNFINISHED: &str = "it is a stream, or had no whole response";

/// A request or a response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HttpMessage {
    /// The method and the target of a request.
    pub line: String,
    /// The headers, with their names in lower case.
    pub headers: Vec<(String, String)>,
    /// The body, decompressed. A gRPC message is in JSON, with keys such as `f1` for its fields.
    pub body: Vec<u8>,
    /// True if the body has not been decompressed, and must not be compressed when it is sent.
    pub is_verbatim: bool,
}

impl HttpMessage {
    /// Returns the value of the first header with this name.
    pub fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|it| it.0 == name);
        found.map(|it| it.1.as_str())
    }

    /// Returns the codings that the headers with this name list, in the order of their application.
    fn codings(&self, name: &str) -> String {
        let named = self.headers.iter().filter(|(own, _)| own == name);
        Vec::from_iter(named.map(|(_, value)| value.as_str())).join(",")
    }

    /// Decompresses the body. One that is damaged or in an unknown coding stays as it is, and so does
    /// a request's unless it is text, because a plan could not show that it is to be compressed again.
    pub(crate) fn decompress(&mut self, by: ConnectionEnd) -> Result<(), Undecodable> {
        self.body = compression::decode(&self.codings("transfer-encoding"), &self.body)?;
        let codings = self.codings("content-encoding");
        self.is_verbatim = compression::compresses(&codings);
        let plain = compression::decode(&codings, &self.body)?;
        if by == Server || str::from_utf8(&plain).is_ok() {
            (self.body, self.is_verbatim) = (plain, false);
        }
        Ok(())
    }

    fn is_grpc(&self) -> bool {
        let kind = self.header("content-type").unwrap_or_default();
        kind == "application/grpc" || kind.starts_with("application/grpc+")
    }

    /// Returns all that a client sends for this request on a new connection, or `None` if its body
    /// is not a gRPC message although it must be.
    pub fn encode(&self) -> Option<Vec<u8>> {
        if self.is_grpc() {
            return grpc::encode(self);
        }
        let mut head = format!("{} HTTP/1.1\r\n", self.line);
        for (name, value) in &self.headers {
            head += &format!("{name}: {value}\r\n");
        }
        let compressed = (!self.is_verbatim)
            .then(|| compression::encode(&self.codings("content-encoding"), &self.body))
            .flatten();
        let body = compressed.as_ref().unwrap_or(&self.body);
        if !body.is_empty() || !self.line.starts_with("GET ") {
            head += &format!("content-length: {}\r\n", body.len());
        }
        Some([head.as_bytes(), b"\r\n", body].concat())
    }
}

/// A request with its response.
#[derive(Clone, Debug, Default)]
pub struct Exchange {
    /// The request.
    pub request: HttpMessage,
    /// The response so far.
    pub response: HttpMessage,
    /// The status, once the response is complete.
    pub status: Option<Status>,
    /// The time at which the request's headers were written.
    pub start: SimTime,
    /// The time at which the response was last written to.
    pub end: SimTime,
    /// The reason why it cannot be sent again, if there is one. Its bodies are then incomplete.
    pub obstacle: Option<&'static str>,
}

/// The messages of one end of an HTTP/1 connection.
struct Sender {
    parser: Parser,
    buffer: Vec<u8>,
    /// The part at the start of the buffer and its length, while some of it has not arrived.
    pending: Option<(usize, Part)>,
    /// The number of further bytes of a part that is too long to keep.
    skipped: usize,
    /// The index of the exchange that the next part belongs to.
    index: u32,
    status: u16,
}

enum Protocol {
    Undecided,
    Http1(Box<[Sender; 2]>),
    Grpc(Box<grpc::Calls>),
    Other,
}

/// The exchanges of one connection. It must receive every write.
pub struct Exchanges {
    protocol: Protocol,
    all: BTreeMap<u32, Exchange>,
}

impl Default for Exchanges {
    fn default() -> Exchanges {
        Exchanges {
            protocol: Protocol::Undecided,
            all: BTreeMap::new(),
        }
    }
}

impl Exchanges {
    /// Follows a write.
    pub fn sent(&mut self, at: SimTime, by: ConnectionEnd, bytes: &[u8]) {
        if let Protocol::Undecided = self.protocol {
            // Only an HTTP/2 server may speak first.
            self.protocol = if by == Server || bytes.starts_with(PREFACE) {
                Protocol::Grpc(Box::default())
            } else {
                Protocol::Http1(Box::new([Client, Server].map(Sender::new)))
            };
        }
        let is_understood = match &mut self.protocol {
            Protocol::Http1(senders) => follow_http1(senders, &mut self.all, (at, by), bytes),
            Protocol::Grpc(calls) => calls.follow(&mut self.all, (at, by), bytes),
            Protocol::Undecided | Protocol::Other => true,
        };
        if !is_understood {
            self.protocol = Protocol::Other;
        }
    }

    /// Returns whether the only request on the connection has its response, or cannot get one.
    pub fn is_over(&self) -> bool {
        matches!(self.protocol, Protocol::Other) || self.all.values().all(|it| it.status.is_some())
    }

    /// Ends the connection, and returns the exchanges that have a whole response.
    pub fn close(self) -> Vec<Exchange> {
        Vec::from_iter(
            self.close_all()
                .into_iter()
                .filter(|it| it.obstacle.is_none()),
        )
    }

    /// Like [`Exchanges::close`], and also returns the others, each with its obstacle.
    pub fn close_all(mut self) -> Vec<Exchange> {
        if let Protocol::Http1(senders) = &self.protocol
            && let [_, server] = &**senders
            && server.parser.ends_at_close()
            && server.status >= 200
            && let Some(last) = self.all.get_mut(&server.index)
        {
            last.status = Some(Status(server.status));
        }
        for exchange in self.all.values_mut() {
            let results = [
                exchange.request.decompress(Client),
                exchange.response.decompress(Server),
            ];
            if results.contains(&Err(Undecodable::TooLarge)) {
                exchange.obstacle = Some(TOO_LARGE);
            }
            exchange.obstacle = exchange
                .obstacle
                .or(exchange.status.is_none().then_some(UNFINISHED));
            if let Some(path) = exchange.request.header(":path") {
                exchange.request.line = format!("POST {path}");
            }
        }
        Vec::from_iter(
            self.all
                .into_values()
                .filter(|it| !it.request.line.is_empty()),
        )
    }
}

impl Sender {
    fn new(by: ConnectionEnd) -> Sender {
        Sender {
            parser: Parser::new(by),
            buffer: Vec::new(),
            pending: None,
            skipped: 0,
            index: 0,
            status: 0,
        }
    }
}

/// Returns the headers of the HTTP/1 message at the start of `bytes`, with their names in lower case.
pub(crate) fn headers_of(bytes: &[u8]) -> Vec<(String, String)> {
    let text = String::from_utf8_lossy(bytes);
    let lines = text.lines().skip(1).take_while(|line| !line.is_empty());
    let fields = lines.filter_map(|line| line.split_once(':'));
    Vec::from_iter(fields.map(|(name, value)| (name.to_lowercase(), value.trim().to_string())))
}

/// Returns false if the connection has left the protocol.
fn follow_http1(
    [client, server]: &mut [Sender; 2],
    all: &mut BTreeMap<u32, Exchange>,
    (at, by): (SimTime, ConnectionEnd),
    bytes: &[u8],
) -> bool {
    let (this, other) = match by {
        Client => (client, server),
        Server => (server, client),
    };
    let skipped = this.skipped.min(bytes.len());
    this.skipped -= skipped;
    this.buffer.extend(&bytes[skipped..]);
    while !this.buffer.is_empty() {
        let step = this.pending.take().map(|(len, part)| Step::Next(len, part));
        let (len, part) = match step.unwrap_or_else(|| this.parser.parse(&this.buffer)) {
            Step::Next(len, part) => (len, part),
            Step::Incomplete => return this.buffer.len() <= BODY_MAX,
            Step::Unknown => return false,
        };
        let exchange = all.entry(this.index).or_default();
        if by == Client && exchange.request.line.is_empty() && exchange.start == SimTime(0) {
            exchange.start = at;
        }
        if len > BODY_MAX {
            exchange.obstacle = Some(TOO_LARGE);
            this.skipped = len.saturating_sub(this.buffer.len());
        } else if len > this.buffer.len() {
            this.pending = Some((len, part));
            break;
        }
        let message = match by {
            Client => &mut exchange.request,
            Server => &mut exchange.response,
        };
        let bytes = Vec::from_iter(this.buffer.drain(..len - this.skipped));
        match part {
            Part::Head {
                status: Some(101), ..
            } => return false,
            Part::Head {
                status: Some(..200),
                ..
            } => continue,
            Part::Head { line, status, body } => {
                if by == Client {
                    other.parser.expect_response(line.starts_with("HEAD "));
                }
                (message.line, this.status) = (line, status.unwrap_or(0));
                (message.headers, message.body) =
                    (headers_of(&bytes[..body]), bytes[body..].into());
            }
            Part::Chunk(content) => message.body.extend(bytes.get(content).unwrap_or_default()),
            Part::Rest => message.body.extend(bytes),
            Part::Trailer => {}
        }
        if message.body.len() > BODY_MAX {
            (message.body, exchange.obstacle) = (vec![], Some(TOO_LARGE));
        }
        exchange.end = at;
        if !this.parser.is_incomplete() {
            exchange.status = exchange
                .status
                .or((by == Server).then_some(Status(this.status)));
            this.index += 1;
        }
    }
    true
}
