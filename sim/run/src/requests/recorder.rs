//! Collects the tests' requests, with the calls that each causes.

use super::encodings::decoded_credentials;
use squall_history::{NodeId, OWN_SERVER, SimTime, Status};
use squall_input::secrets::Secrets;
use squall_machine::RelayedWrite;
use squall_scenario::requests::{Call, CallKind, LeftOut, Recipient, Recorded, Recording};
use squall_wire::{Exchange, Exchanges};
use std::collections::{BTreeMap, VecDeque};

/// The headers that concern one connection or encoding. The sender writes its own.
const DROPPED: [&str; 7] = [
    "accept-encoding",
    "connection",
    "content-length",
    "expect",
    "grpc-accept-encoding",
    "grpc-timeout",
    "transfer-encoding",
];

/// The start of the first message of TLS.
const TLS_HANDSHAKE: [u8; 2] = [0x16, 3];

/// The most calls of one request that are kept.
const CALLS_MAX: usize = 1_000;

struct Connection {
    to: Recipient,
    exchanges: Exchanges,
    /// The times and the indexes of the tests' requests on it. Other requests are calls of their server.
    turns: VecDeque<(SimTime, usize)>,
}

/// The requests of the tests by their turns, each with its server.
#[derive(Default)]
pub(super) struct SentRequests(BTreeMap<usize, (Recipient, Exchange)>);

impl SentRequests {
    /// Takes a request, even if it has no response.
    pub(super) fn recorded(&mut self, turn: usize, secrets: &Secrets) -> Option<Recorded> {
        let (to, exchange) = self.0.remove(&turn)?;
        Some(recorded(turn, to, exchange, secrets))
    }
}

#[derive(Default)]
pub(super) struct RequestRecorder {
    /// The clients' connections.
    connections: BTreeMap<u64, Connection>,
    /// The method and the path of each request of the tests.
    sent: Vec<String>,
    has_other_protocol: bool,
    calls: Vec<(SimTime, Call)>,
    /// The times of the lasting changes that no request waited for.
    background: Vec<SimTime>,
    /// The start of each execution of the tests.
    starts: Vec<SimTime>,
    has_tls: bool,
}

/// Puts a variable in place of each secret, before anything can store the request.
fn without_secrets(mut request: Recorded, secrets: &Secrets) -> Recorded {
    let headers = request
        .headers
        .iter_mut()
        .chain(&mut request.response_headers);
    let headers = headers.filter(|it| it.0 != "host").map(|it| &mut it.1);
    for text in headers.chain([&mut request.line, &mut request.body, &mut request.response]) {
        *text = secrets.to_variables(text);
    }
    request
}

/// Returns an exchange without its calls.
fn recorded(turn: usize, to: Recipient, exchange: Exchange, secrets: &Secrets) -> Recorded {
    let Exchange {
        request, response, ..
    } = exchange;
    let headers = request.headers.into_iter();
    let headers = headers.filter(|it| !DROPPED.contains(&&*it.0));
    let (body, is_binary) = match str::from_utf8(&request.body) {
        Ok(text) if !request.is_verbatim => (text.to_string(), false),
        _ => (request.body.iter().copied().map(char::from).collect(), true),
    };
    let request = Recorded {
        to,
        turn,
        line: request.line,
        headers: headers.map(decoded_credentials).collect(),
        body,
        is_binary,
        background: 0,
        status: exchange.status.unwrap_or(Status::UNANSWERED),
        response: String::from_utf8_lossy(&response.body).into_owned(),
        response_headers: response.headers,
        start: exchange.start.since(SimTime(0)),
        end: exchange.end.since(SimTime(0)),
        calls: vec![],
    };
    without_secrets(request, secrets)
}

impl RequestRecorder {
    pub(super) fn begin_execution(&mut self, at: SimTime) {
        self.starts.push(at);
    }

    /// Follows a write between a client and `node`.
    pub(super) fn wrote(&mut self, node: NodeId, write: &RelayedWrite<'_>) {
        if !self.starts.is_empty() {
            self.has_tls |= !self.connections.contains_key(&write.connection)
                && write.bytes.starts_with(&TLS_HANDSHAKE);
            let new = || Connection {
                to: Recipient {
                    node,
                    port: write.server.port(),
                },
                exchanges: Exchanges::default(),
                turns: VecDeque::new(),
            };
            let connection = self.connections.entry(write.connection).or_insert_with(new);
            connection.exchanges.sent(write.at, write.by, write.bytes);
        }
    }

    /// Follows the start of a request of the tests.
    pub(super) fn add_request(&mut self, write: &RelayedWrite<'_>, name: &str) {
        if let Some(connection) = self.connections.get_mut(&write.connection) {
            connection.turns.push_back((write.at, self.sent.len()));
        }
        self.sent.push(name.to_string());
    }

    /// Follows a message from the tests to `node` that is neither HTTP nor gRPC.
    pub(super) fn add_other_message(&mut self, node: NodeId) {
        self.has_other_protocol |= node != OWN_SERVER;
    }

    pub(super) fn has_only_own_server(&self) -> bool {
        let mut used = self.connections.values().filter(|it| !it.turns.is_empty());
        used.all(|request| request.to.node == OWN_SERVER)
    }

    pub(super) fn take_requests(&mut self) -> SentRequests {
        let mut all = SentRequests::default();
        for mut connection in std::mem::take(&mut self.connections).into_values() {
            for exchange in connection.exchanges.close_all() {
                let turns = &mut connection.turns;
                turns.drain(..turns.partition_point(|it| it.0 < exchange.start));
                let is_own = |it: &mut (SimTime, usize)| it.0 <= exchange.end.max(exchange.start);
                if let Some((_, turn)) = turns.pop_front_if(is_own) {
                    all.0.insert(turn, (connection.to, exchange));
                }
            }
        }
        all
    }

    pub(super) fn add_call(&mut self, at: SimTime, call: Call) {
        self.calls.push((at, call));
    }

    pub(super) fn add_background(&mut self, at: SimTime) {
        self.background.push(at);
    }

    pub(super) fn finish(mut self, secrets: &Secrets) -> Recording {
        let mut recording = Recording {
            sent: std::mem::take(&mut self.sent),
            has_other_protocol: self.has_other_protocol,
            has_tls: self.has_tls,
            ..Recording::default()
        };
        let mut all = Vec::new();
        for (turn, (to, exchange)) in self.take_requests().0 {
            match exchange.obstacle {
                Some(reason) => recording.left_out.push(LeftOut {
                    line: secrets.to_variables(&exchange.request.line),
                    reason: reason.to_string(),
                    has_changes: self
                        .calls_between(exchange.start, exchange.end)
                        .any(|it| it.kind != CallKind::Read),
                }),
                None => all.push(((turn, to), exchange)),
            }
        }
        let is_write = |it: &&Exchange| !it.request.line.starts_with("GET ");
        let writes = Vec::from_iter(
            all.iter()
                .map(|it| &it.1)
                .filter(is_write)
                .map(|it| it.start),
        );
        for ((turn, to), exchange) in all {
            let next = writes.get(writes.partition_point(|it| *it <= exchange.start));
            let [from, to_next] = [exchange.start, next.copied().unwrap_or(SimTime::MAX)]
                .map(|time| self.background.partition_point(|it| *it < time));
            let is_second = self.starts.get(1).is_some_and(|it| exchange.start >= *it);
            let calls = self.calls_between(exchange.start, exchange.end);
            recording.executions[usize::from(is_second)].push(Recorded {
                background: to_next - from,
                calls: calls.take(CALLS_MAX).cloned().collect(),
                ..recorded(turn, to, exchange, secrets)
            });
        }
        recording
    }

    fn calls_between(&self, start: SimTime, end: SimTime) -> impl Iterator<Item = &Call> {
        let later = &self.calls[self.calls.partition_point(|it| it.0 < start)..];
        later
            .iter()
            .take_while(move |it| it.0 <= end)
            .map(|it| &it.1)
    }
}
