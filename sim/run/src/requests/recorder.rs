//! Collects the tests' requests in a probe, with the calls that each causes.

use super::encodings::{body_text, decoded_credentials};
use squall_collections::internal::DynSort;
use squall_history::{NodeId, SimTime};
use squall_input::internal::secrets::Secrets;
use squall_machine::internal::RelayedWrite;
use squall_scenario::internal::requests::{Call, CallKind, LeftOut, Recorded, Recording};
use squall_wire::internal::{Exchange, Exchanges};
use std::collections::BTreeMap;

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

#[derive(Default)]
pub(super) struct RequestRecorder {
    /// The clients' connections, each with its server.
    connections: BTreeMap<u64, ((NodeId, u16), Exchanges)>,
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

impl RequestRecorder {
    pub(super) fn begin_execution(&mut self, at: SimTime) {
        self.starts.push(at);
    }

    /// Follows a write between a client and `node`.
    pub(super) fn wrote(&mut self, node: NodeId, write: &RelayedWrite<'_>) {
        if !self.starts.is_empty() {
            self.has_tls |= !self.connections.contains_key(&write.connection)
                && write.bytes.starts_with(&TLS_HANDSHAKE);
            let new = || ((node, write.port), Exchanges::default());
            let (_, exchanges) = self.connections.entry(write.connection).or_insert_with(new);
            exchanges.sent(write.at, write.by, write.bytes);
        }
    }

    pub(super) fn add_call(&mut self, at: SimTime, call: Call) {
        self.calls.push((at, call));
    }

    pub(super) fn add_background(&mut self, at: SimTime) {
        self.background.push(at);
    }

    pub(super) fn finish(mut self, secrets: &Secrets) -> Recording {
        let mut recording = Recording {
            has_traffic: !self.connections.is_empty(),
            has_tls: self.has_tls,
            ..Recording::default()
        };
        let mut all = Vec::new();
        for (to, exchanges) in std::mem::take(&mut self.connections).into_values() {
            for exchange in exchanges.close_all() {
                match exchange.obstacle {
                    Some(reason) => recording.left_out.push(LeftOut {
                        line: secrets.to_variables(&exchange.request.line),
                        reason: reason.to_string(),
                        has_changes: self
                            .calls_between(exchange.start, exchange.end)
                            .any(|it| it.kind != CallKind::Read),
                    }),
                    None => all.push((to, exchange)),
                }
            }
        }
        all.dyn_sort_by_key(|it| it.1.start);
        let is_write = |it: &&Exchange| !it.request.line.starts_with("GET ");
        let writes = Vec::from_iter(
            all.iter()
                .map(|it| &it.1)
                .filter(is_write)
                .map(|it| it.start),
        );
        for (to, exchange) in all {
            let next = writes.get(writes.partition_point(|it| *it <= exchange.start));
            let [from, to_next] = [exchange.start, next.copied().unwrap_or(SimTime::MAX)]
                .map(|time| self.background.partition_point(|it| *it < time));
            let is_second = self.starts.get(1).is_some_and(|it| exchange.start >= *it);
            let recorded = self.recorded(to, exchange, to_next - from);
            recording.executions[usize::from(is_second)]
                .extend(recorded.map(|it| without_secrets(it, secrets)));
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

    fn recorded(
        &self,
        to: (NodeId, u16),
        exchange: Exchange,
        background: usize,
    ) -> Option<Recorded> {
        let Exchange {
            request,
            response,
            status,
            start,
            end,
            ..
        } = exchange;
        let calls = self.calls_between(start, end).take(CALLS_MAX);
        let headers = request
            .headers
            .into_iter()
            .filter(|it| !DROPPED.contains(&&*it.0));
        let (body, is_binary) = match String::from_utf8(request.body) {
            Ok(text) => (text, false),
            Err(error) => (
                error.as_bytes().iter().copied().map(char::from).collect(),
                true,
            ),
        };
        Some(Recorded {
            to,
            line: request.line,
            headers: headers.map(decoded_credentials).collect(),
            body,
            is_binary,
            background,
            status: status?,
            response: body_text(&response),
            response_headers: response.headers,
            start: start.since(SimTime(0)),
            end: end.since(SimTime(0)),
            calls: calls.cloned().collect(),
        })
    }
}
