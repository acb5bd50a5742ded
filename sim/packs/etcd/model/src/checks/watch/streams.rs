//! Checks streams that carry several watches, and assigns each response to its watch.
//!
//! A server handles the requests of a stream in order. It responds to each create request, and to
//! each cancellation of a running watch. It may ignore a progress request, as etcd does while a
//! watch is catching up.

use super::{Violation, WatchKey, WatchState, Watches, violation};
use crate::checks::slack::Slack;
use crate::ops::{
    ClientId, Entry, EntryKind, LeaseId, LeaseOp, Observation, Op, OpId, SimTime, StreamEvent,
    call::{Call, Envelope, WatchCreate, WatchMessage, WatchRequest, WatchStream},
    format_duration,
};
use squall_collections::Lookup;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

/// The longest time for which a stream that was opened after the faults may leave its requests
/// without any response.
const MAX_SILENCE: Duration = Duration::from_millis(4_500);

/// The built-in cluster notifies an idle watch within two intervals of 900 ms. A notification is
/// overdue once the stream has served this many progress requests that were [`ROUND_TRIP_GAP`]
/// apart. Counting responses rather than time allows for a paused or unreachable node.
const MAX_QUIET_ROUND_TRIPS: u32 = 8;
const ROUND_TRIP_GAP: Duration = Duration::from_millis(400);

/// The status codes with which a server must not end a stream, whatever its requests were.
const REJECTION_CODES: [&str; 4] = [
    "invalid-argument",
    "not-found",
    "already-exists",
    "failed-precondition",
];

/// A watch that the server has created and not cancelled.
struct Running<'h> {
    key: WatchKey,
    create: &'h WatchCreate,
    /// The number of progress requests that were sent before the create request.
    earlier_progress_requests: usize,
    /// The number of spaced progress requests that were served since the watch's last response.
    quiet_round_trips: u32,
}

/// A create or cancel request without a response.
struct Pending<'h> {
    op: OpId,
    request: &'h WatchRequest,
    earlier_progress_requests: usize,
}

/// The current stream of one client.
#[derive(Default)]
struct Stream<'h> {
    opened_after_faults: bool,
    pending: VecDeque<Pending<'h>>,
    running: BTreeMap<i64, Running<'h>>,
    /// The ids of the watches that a compaction cancelled. etcd keeps such an id in use until the
    /// client cancels it.
    compacted: BTreeSet<i64>,
    /// The time of each progress request, and the highest revision received before it.
    progress_requests: Vec<(SimTime, u64)>,
    progress_responses: usize,
    /// The time of the last response that counted towards [`MAX_QUIET_ROUND_TRIPS`].
    last_round_trip: SimTime,
    /// The highest revision in a response header.
    revision: u64,
    /// The time since which a request that needs a response has been met with silence.
    silent_since: Option<SimTime>,
    /// The envelope of the response whose content is the next event.
    envelope: Option<&'h Envelope>,
}

/// One response, and the operation that received it.
struct Response<'h> {
    at: SimTime,
    op: OpId,
    client: ClientId,
    prefix: &'h str,
    envelope: &'h Envelope,
    event: &'h StreamEvent,
}

impl Response<'_> {
    fn fail(&self, kind: &'static str, why: &str) -> Result<(), Violation> {
        let Response {
            op, client, event, ..
        } = self;
        let id = self.envelope.id;
        let summary = format!("{client}'s {op} received `{event}` for watch id {id}, {why}");
        Err(violation(kind, self.at, &[*op], summary))
    }
}

/// The streams of all clients.
#[derive(Default)]
pub(super) struct Streams<'h> {
    ops: Lookup<OpId, (ClientId, &'h WatchStream)>,
    by_client: BTreeMap<ClientId, Stream<'h>>,
    is_sharded: bool,
    slack: Slack,
    is_healed: bool,
    has_clock_faults: bool,
    /// The key and the lease of each put in progress.
    puts: Lookup<OpId, (&'h str, LeaseId)>,
    /// The lease that each acknowledged put gave its key, by revision and key.
    written_leases: Lookup<(u64, &'h str), (LeaseId, OpId)>,
    /// The revision, key and lease of each delivered change, and when and where it was received.
    delivered_leases: Vec<((u64, &'h str), LeaseId, SimTime, OpId)>,
}

impl<'h> Streams<'h> {
    pub(super) fn new(is_sharded: bool, slack: Slack) -> Streams<'h> {
        Streams {
            is_sharded,
            slack,
            ..Default::default()
        }
    }

    /// Processes the next entry of the history. Returns true if it is an event of such a stream.
    pub(super) fn consume(
        &mut self,
        entry: &'h Entry,
        watches: &mut Watches<'h>,
    ) -> Result<bool, Violation> {
        match &entry.what {
            EntryKind::Invoke { client, op, ask } => match (ask, ask.call()) {
                (Op::Put { key, .. }, _) => _ = self.puts.insert(*op, (key, LeaseId(0))),
                (Op::Lease(LeaseOp::Attach { key, lease, .. }), _) => {
                    self.puts.insert(*op, (key, *lease));
                }
                (_, Some(Call::Watch(stream))) => _ = self.ops.insert(*op, (*client, stream)),
                _ => {}
            },
            EntryKind::Ok { op, position, .. } => {
                if let Some(((key, lease), revision)) = self.puts.remove(op).zip(*position) {
                    self.written_leases.insert((revision, key), (lease, *op));
                }
                self.check_silence(entry.t, *op)?;
            }
            EntryKind::Healed { .. } => self.is_healed = true,
            EntryKind::Node {
                saw: Observation::ClockBound { off_ppm: 1.., .. },
                ..
            } => self.has_clock_faults = true,
            EntryKind::Heard { op, heard } if self.ops.contains_key(op) => {
                watches.last = entry.t;
                self.on_event(entry.t, *op, heard, watches)?;
                return Ok(true);
            }
            _ => {}
        }
        Ok(false)
    }

    /// Checks, at the end of an operation, that its stream has not stalled.
    fn check_silence(&self, at: SimTime, op: OpId) -> Result<(), Violation> {
        let stream = self
            .ops
            .get(&op)
            .and_then(|(client, _)| self.by_client.get(client));
        let stream = stream.filter(|stream| stream.opened_after_faults);
        match stream.and_then(|stream| stream.silent_since) {
            Some(since) if at.since(since) >= self.slack.step(MAX_SILENCE) => {
                let summary = format!(
                    "the watch stream of {op} was opened after the faults ended, but left its \
                     requests without a response for {}",
                    format_duration(at.since(since))
                );
                Err(violation("no-response", at, &[op], summary))
            }
            _ => Ok(()),
        }
    }

    fn on_event(
        &mut self,
        at: SimTime,
        op: OpId,
        event: &'h StreamEvent,
        watches: &mut Watches<'h>,
    ) -> Result<(), Violation> {
        let (client, request) = self.ops[&op];
        let stream = self.by_client.entry(client).or_default();
        let StreamEvent::Watching(message) = event else {
            let Some(envelope) = stream.envelope.take() else {
                return Ok(());
            };
            if let StreamEvent::Events { events, .. } = event {
                let leases = events.iter().zip(&envelope.leases);
                self.delivered_leases.extend(
                    leases.map(|(event, lease)| ((event.revision, &*event.key), *lease, at, op)),
                );
            }
            let response = Response {
                at,
                op,
                client,
                prefix: &request.prefix,
                envelope,
                event,
            };
            stream.on_response(&response, self.is_sharded, watches)?;
            let is_built_in = watches.compacted.is_some();
            return if is_built_in && !self.has_clock_faults && !watches.have_moved {
                stream.check_notifications(&response)
            } else {
                Ok(())
            };
        };
        match &**message {
            WatchMessage::Opened => {
                *stream = Stream {
                    opened_after_faults: self.is_healed,
                    ..Default::default()
                }
            }
            WatchMessage::Sent(request) => stream.on_request(at, op, request, watches),
            WatchMessage::Received(envelope) => stream.envelope = Some(envelope),
            WatchMessage::Ended { code } => {
                stream.silent_since = None;
                if REJECTION_CODES.contains(&&**code)
                    || (code == "ok" && stream.opened_after_faults)
                {
                    let summary = format!(
                        "the server ended the watch stream of {op} with the status `{code}`"
                    );
                    return Err(violation("stream-ended", at, &[op], summary));
                }
            }
        }
        Ok(())
    }

    /// Checks that each event has the lease of the put that it reports.
    pub(super) fn check_leases(&self) -> Result<(), Violation> {
        for (change, lease, at, op) in &self.delivered_leases {
            if let Some((written, by)) = self.written_leases.get(change).filter(|it| it.0 != *lease)
            {
                let (revision, key) = change;
                let summary = format!(
                    "{op} received {key} at revision {revision} with lease {lease}, but {by} wrote \
                     it with lease {written}"
                );
                return Err(violation("wrong-value", *at, &[*op, *by], summary));
            }
        }
        Ok(())
    }
}

impl<'h> Stream<'h> {
    fn on_request(
        &mut self,
        at: SimTime,
        op: OpId,
        request: &'h WatchRequest,
        watches: &Watches<'h>,
    ) {
        let needs_response = match request {
            WatchRequest::Create(_) => true,
            WatchRequest::Cancel { id } => self.running.contains_key(id),
            WatchRequest::Progress => {
                self.progress_requests.push((at, self.revision));
                // Only the built-in cluster, which reports its compactions, always responds.
                watches.compacted.is_some() && !self.running.is_empty()
            }
            WatchRequest::Empty | WatchRequest::CloseSend => false,
        };
        if needs_response {
            self.silent_since.get_or_insert(at);
        }
        if matches!(
            request,
            WatchRequest::Create(_) | WatchRequest::Cancel { .. }
        ) {
            self.pending.push_back(Pending {
                op,
                request,
                earlier_progress_requests: self.progress_requests.len(),
            });
        }
    }

    fn pending_creates(&self) -> impl Iterator<Item = (usize, &'h WatchCreate)> {
        let requests = self.pending.iter().map(|pending| pending.request);
        requests
            .enumerate()
            .filter_map(|(i, request)| match request {
                WatchRequest::Create(create) => Some((i, create)),
                _ => None,
            })
    }

    fn on_response(
        &mut self,
        response: &Response<'h>,
        is_sharded: bool,
        watches: &mut Watches<'h>,
    ) -> Result<(), Violation> {
        let Response {
            envelope, event, ..
        } = *response;
        let is_notification = matches!(event, StreamEvent::Progress { .. }) && envelope.id != -1;
        let is_canceled = matches!(event, StreamEvent::Canceled { .. });
        let has_events = matches!(event, StreamEvent::Events { .. });
        if envelope.header.is_none()
            || (envelope.has_cancel_details && !is_canceled)
            || ((envelope.fragment || !envelope.leases.is_empty()) && !has_events)
        {
            return response.fail(
                "malformed",
                "with a missing header or fields that do not apply",
            );
        }
        if envelope.created {
            self.on_created(response, is_sharded, watches)?;
        } else if envelope.id == -1 && !is_canceled && !has_events {
            self.on_progress(response, watches)?;
        } else {
            self.on_watch_response(response, watches)?;
        }
        if !is_canceled {
            self.revision = self
                .revision
                .max(envelope.header.map_or(0, |it| it.revision));
        }
        if !is_notification || watches.have_moved {
            let is_cancelling = |pending: &Pending<'_>| match pending.request {
                WatchRequest::Cancel { id } => self.running.contains_key(id),
                _ => true,
            };
            self.silent_since = self
                .pending
                .iter()
                .any(is_cancelling)
                .then_some(response.at);
        }
        Ok(())
    }

    /// Handles the response to the oldest create request.
    fn on_created(
        &mut self,
        response: &Response<'h>,
        is_sharded: bool,
        watches: &mut Watches<'h>,
    ) -> Result<(), Violation> {
        let Some((position, create)) = self.pending_creates().next() else {
            return response.fail("created-twice", "but every create request had its response");
        };
        let pending = self
            .pending
            .remove(position)
            .expect("the position was just found");
        let id = response.envelope.id;
        let is_in_use = |id: &i64| self.running.contains_key(id);
        if let StreamEvent::Canceled { moved, why, .. } = response.event {
            let is_duplicate =
                create.id != 0 && (is_in_use(&create.id) || self.compacted.contains(&create.id));
            let may_span_shards =
                !create.key.starts_with(response.prefix) || create.range_end == "\0";
            let is_justified = create.is_empty_range()
                || is_duplicate
                || (is_sharded && may_span_shards)
                || (*moved && watches.have_moved);
            return if is_justified && id == -1 && !why.is_empty() {
                Ok(())
            } else {
                response.fail("wrong-create", &format!("in response to `{create}`"))
            };
        }
        for earlier in self.pending.drain(..position) {
            if let WatchRequest::Cancel { id } = earlier.request
                && self.running.contains_key(id)
            {
                let why = format!("but no response to the earlier cancellation of watch id {id}");
                return response.fail("no-response", &why);
            }
        }
        if create.is_empty_range() {
            return response.fail(
                "wrong-create",
                &format!("but `{create}` has an empty range"),
            );
        }
        if self.running.contains_key(&id) {
            return response.fail("wrong-create", "but a running watch has that id");
        }
        if id < 0 || (create.id != 0 && create.id != id) {
            return response.fail("wrong-create", &format!("in response to `{create}`"));
        }
        let key = (pending.op, watches.by_op.len());
        let from = Some(create.start_revision).filter(|from| *from != 0);
        let watch = WatchState {
            create: Some(create),
            ..WatchState::new(response.client, response.prefix, from)
        };
        watches.by_op.insert(key, watch);
        self.compacted.remove(&id);
        let running = Running {
            key,
            create,
            earlier_progress_requests: pending.earlier_progress_requests,
            quiet_round_trips: 0,
        };
        self.running.insert(id, running);
        watches.on_response(response.at, key, response.event)
    }

    /// Handles the response to a progress request, which applies to all watches.
    fn on_progress(
        &mut self,
        response: &Response<'h>,
        watches: &mut Watches<'h>,
    ) -> Result<(), Violation> {
        // If the server ignored some requests, this is the response to a later one.
        let Some((sent, floor)) = self.progress_requests.get(self.progress_responses).copied()
        else {
            return response.fail("unrequested", "but every progress request had its response");
        };
        self.progress_responses += 1;
        let revision = response.envelope.header.map_or(0, |it| it.revision);
        if revision < floor && !watches.have_moved {
            let why = format!("although it had received revision {floor} before its request");
            return response.fail("progress-regressed", &why);
        }
        let is_spaced = sent >= self.last_round_trip + ROUND_TRIP_GAP;
        if is_spaced {
            self.last_round_trip = response.at;
        }
        for watch in self.running.values_mut() {
            // etcd may create a watch before it sends the response to an earlier request.
            if watch.earlier_progress_requests < self.progress_responses {
                watch.quiet_round_trips += u32::from(is_spaced);
                check_complete(response, watch.key, watches)?;
                watches.on_response(response.at, watch.key, response.event)?;
            }
        }
        Ok(())
    }

    /// Handles events, a progress notification or a cancellation for one watch.
    fn on_watch_response(
        &mut self,
        response: &Response<'h>,
        watches: &mut Watches<'h>,
    ) -> Result<(), Violation> {
        let Response {
            envelope, event, ..
        } = *response;
        let id = envelope.id;
        if let StreamEvent::Canceled {
            compacted: 0,
            moved: false,
            ..
        } = event
            && let Some(position) =
                (self.pending.iter()).position(|it| *it.request == WatchRequest::Cancel { id })
            && (self.running.remove(&id).is_some() || self.compacted.remove(&id))
        {
            self.pending.remove(position);
            return Ok(());
        }
        // After a move, a progress request gets a response for each watch, even a requested one.
        let is_relayed = watches.have_moved && matches!(event, StreamEvent::Progress { .. });
        let Some(watch) = self.running.get_mut(&id) else {
            return if is_relayed {
                Ok(())
            } else {
                response.fail("response-after-cancel", "but no running watch has that id")
            };
        };
        watch.quiet_round_trips = 0;
        let (key, create) = (watch.key, watch.create);
        let unrequested = match event {
            StreamEvent::Events { .. } if envelope.fragment && !create.fragment => Some("fragment"),
            StreamEvent::Events { events, .. } if !create.prev_kv => events
                .iter()
                .any(|it| it.before.is_some())
                .then_some("prev_kv"),
            StreamEvent::Progress { .. } if !create.progress_notify && !is_relayed => {
                Some("progress_notify")
            }
            _ => None,
        };
        if let Some(option) = unrequested {
            return response.fail(
                "unrequested",
                &format!("but `{create}` does not set `{option}`"),
            );
        }
        if !matches!(event, StreamEvent::Events { .. }) {
            check_complete(response, key, watches)?;
        }
        watches.on_response(response.at, key, event)?;
        if let Some(watch) = watches.by_op.get_mut(&key) {
            watch.is_in_fragment = envelope.fragment;
        }
        if let StreamEvent::Canceled { compacted, .. } = event {
            self.running.remove(&id);
            self.compacted.extend((*compacted > 0).then_some(id));
        }
        Ok(())
    }

    /// Checks that no idle watch with `progress_notify` is overdue for a notification.
    fn check_notifications(&self, response: &Response<'h>) -> Result<(), Violation> {
        let mut watches = self.running.values();
        match watches
            .find(|it| it.create.progress_notify && it.quiet_round_trips >= MAX_QUIET_ROUND_TRIPS)
        {
            Some(watch) => {
                let why = format!("but `{}` is overdue for a notification", watch.create);
                response.fail("no-response", &why)
            }
            None => Ok(()),
        }
    }
}

/// Checks that the last response of a watch was not a fragment.
fn check_complete(
    response: &Response<'_>,
    key: WatchKey,
    watches: &Watches<'_>,
) -> Result<(), Violation> {
    if watches.by_op[&key].is_in_fragment {
        response.fail("atomic", "instead of the rest of a fragmented response")
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::checks::{Verdict, watch::check};
    use crate::ops::{
        ClientId, Entry, EntryKind, LeaseId, NodeId, Observation, Op, OpId, Output, PrevKeyValue,
        SimTime, StreamEvent, View, WatchEvent,
        call::{Call, Envelope, Header, WatchCreate, WatchMessage, WatchRequest, WatchStream},
    };

    /// Checks a stream's script, whose steps are 500 ms apart. Puts of `a` and `b` have revisions 3
    /// and 4. The requests are `create ID OPTIONS`, `cancel ID` and `progress?`. The responses are
    /// `created ID`, `rejected`, `canceled ID`, `event ID KEY OPTIONS` and `progress ID REVISION`.
    fn verdict(script: &str) -> &'static str {
        let (client, op) = (ClientId(1), OpId(9));
        let mut kinds = vec![EntryKind::Node {
            node: NodeId(1),
            saw: Observation::Forgot { before: 0 },
        }];
        for (revision, key) in [(3, "a"), (4, "b")] {
            let (op, key, value) = (OpId(revision), key.to_string(), "v".to_string());
            let (ask, output) = (Op::Put { key, value }, Output::Done);
            let position = Some(revision);
            kinds.push(EntryKind::Invoke { client, op, ask });
            kinds.push(EntryKind::Ok {
                op,
                output,
                position,
            });
        }
        let ask = Op::from(Call::Watch(WatchStream {
            prefix: String::new(),
            continues: false,
            steps: vec![],
            duration_ms: 1,
            drain_ms: 0,
            keep_open: false,
        }));
        kinds.push(EntryKind::Invoke { client, op, ask });
        let mut history: Vec<Entry> = kinds
            .into_iter()
            .map(|what| Entry {
                t: SimTime(0),
                what,
            })
            .collect();
        for (step, line) in (1..).zip(script.split("; ")) {
            let words: Vec<&str> = line.split(' ').collect();
            let has = |word| words.contains(&word);
            let id: i64 = words.get(1).and_then(|id| id.parse().ok()).unwrap_or(-1);
            let heard = |heard| EntryKind::Heard { op, heard };
            let message = |message| heard(StreamEvent::Watching(Box::new(message)));
            let sent = |request| vec![message(WatchMessage::Sent(request))];
            let received = |revision, event: StreamEvent| {
                let has_events = matches!(event, StreamEvent::Events { .. });
                let envelope = Envelope {
                    header: Some(Header {
                        revision,
                        ..Default::default()
                    }),
                    id,
                    created: has("created") || has("rejected"),
                    fragment: has("fragment"),
                    has_cancel_details: false,
                    leases: vec![LeaseId(has("leased").into()); has_events.into()],
                };
                vec![message(WatchMessage::Received(envelope)), heard(event)]
            };
            let canceled = StreamEvent::Canceled {
                compacted: 0,
                why: "reason".into(),
                moved: false,
            };
            let kinds = match words[..] {
                ["healed"] => {
                    let healed = EntryKind::Healed {
                        within: 1,
                        nodes: vec![],
                    };
                    vec![healed, message(WatchMessage::Opened)]
                }
                ["idle"] => vec![],
                ["done"] => vec![EntryKind::Ok {
                    op,
                    output: Output::Done,
                    position: None,
                }],
                ["ended", code] => vec![message(WatchMessage::Ended { code: code.into() })],
                ["create", ..] => sent(WatchRequest::Create(WatchCreate {
                    key: "a".into(),
                    range_end: if has("empty") { "a" } else { "c" }.into(),
                    start_revision: if has("future") { 99 } else { 3 },
                    id,
                    fragment: has("fragment"),
                    progress_notify: has("notify"),
                    ..Default::default()
                })),
                ["cancel", _] => sent(WatchRequest::Cancel { id }),
                ["progress?"] => sent(WatchRequest::Progress),
                ["created", ..] => received(2, StreamEvent::Created { revision: 2 }),
                ["rejected"] | ["canceled", _] => received(2, canceled),
                ["progress", _, revision] => {
                    let revision = revision.parse().unwrap();
                    received(revision, StreamEvent::Progress { revision })
                }
                ["event", _, key, ..] => {
                    let revision = if key == "a" { 3 } else { 4 };
                    let before = PrevKeyValue {
                        value: "v".into(),
                        revision: 2,
                        created: 2,
                        version: 1,
                    };
                    let events = vec![WatchEvent {
                        key: key.into(),
                        value: Some("v".into()),
                        revision,
                        created: revision,
                        version: 1,
                        before: has("previous").then_some(before),
                    }];
                    received(
                        4,
                        StreamEvent::Events {
                            revision: 4,
                            events,
                        },
                    )
                }
                _ => panic!("{line}"),
            };
            let t = SimTime(step * 500_000_000);
            history.extend(kinds.into_iter().map(|what| Entry { t, what }));
        }
        match check(&View::new(&history), squall_judge::Sink::default()) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    #[test]
    fn classifies_streams_with_two_watches() {
        let two = "create 0; create 7; created 0; created 7";
        for (script, expect) in [
            (
                "cancel 0; canceled 0; event 7 a; event 7 b; progress?; progress -1 4",
                "valid",
            ),
            (
                "cancel 0; canceled 0; progress?; progress -1 4",
                "missed-event",
            ),
            ("cancel 0; event 0 a; canceled 0", "valid"),
            ("cancel 0; canceled 0; event 0 a", "response-after-cancel"),
            ("cancel 0; canceled 7", "spurious-cancel"),
            ("cancel 5; canceled 5", "response-after-cancel"),
            (
                "cancel 0; cancel 0; canceled 0; canceled 0",
                "response-after-cancel",
            ),
            ("cancel 5; create 5; created 5", "valid"),
            ("cancel 7; create 5; created 5", "no-response"),
            ("cancel 7; create 7; canceled 7; created 7", "valid"),
            ("cancel 7; canceled 7; create 7; rejected", "wrong-create"),
            ("create 7; rejected", "valid"),
            ("create 7; created 7", "wrong-create"),
            ("create 0; created 7", "wrong-create"),
            ("create 5; created 1", "wrong-create"),
            ("create 5 empty; rejected", "valid"),
            ("create 5 empty; created 5", "wrong-create"),
            ("created 1", "created-twice"),
            ("create 5; created 5 fragment", "malformed"),
            ("event 0 a previous", "unrequested"),
            ("event 0 a fragment", "unrequested"),
            ("event 0 a leased", "wrong-value"),
            ("progress 0 2", "unrequested"),
            ("progress -1 2", "unrequested"),
            ("event 0 a; progress?; progress -1 2", "progress-regressed"),
            ("ended unavailable", "valid"),
            ("cancel 5; ended not-found", "stream-ended"),
        ] {
            assert_eq!(verdict(&format!("{two}; {script}")), expect, "{script}");
        }
    }

    #[test]
    fn classifies_fragments_and_silence() {
        let idle = "idle; ".repeat(9);
        let round_trips = "; progress?; progress -1 4".repeat(8);
        let fragment = "create 1 fragment; created 1; event 1 a fragment";
        for (script, expect) in [
            (
                format!("{fragment}; event 1 b; progress?; progress -1 4"),
                "valid",
            ),
            (format!("{fragment}; progress?; progress -1 4"), "atomic"),
            (
                "progress?; create 1; created 1; progress -1 4; event 1 a".into(),
                "valid",
            ),
            (format!("create 1; {idle}done"), "valid"),
            (format!("healed; create 1; {idle}done"), "no-response"),
            (format!("healed; create 1; created 1; {idle}done"), "valid"),
            (
                format!("healed; create 1; created 1; progress?; {idle}done"),
                "no-response",
            ),
            (
                "healed; create 1; created 1; ended ok".into(),
                "stream-ended",
            ),
            (format!("create 1 future; created 1{round_trips}"), "valid"),
            (
                format!("create 1 future notify; created 1{round_trips}"),
                "no-response",
            ),
        ] {
            assert_eq!(verdict(&script), expect, "{script}");
        }
    }
}
