//! Follows the calls that a request causes, and stops it at one of them.
//!
//! The calls of a request are those that the nodes which serve it make before its response. All
//! others are background work, such as that of a worker, of which only lasting changes count.
//!
//! A server that the tests start shares their host. While it serves a request, the messages from that
//! host to any other port are its calls.

use super::{
    abridge::{abridged, shortened},
    changes::{Changes, Origin},
    gate::{FAULT, Gate, Sent, Stage},
    recorder::{RequestRecorder, SentRequests},
    story::{Story, file_text},
};
use squall_history::{
    NodeId, OWN_SERVER, ResendRecord, SimTime,
    calls::{FileCall, NodeCall},
};
use squall_input::secrets::Secrets;
use squall_machine::{HostId, Interceptor, Machine, RelayedWrite};
use squall_scenario::requests::{Call, CallKind, Interruption, Recording, Resend};
use squall_wire::{
    CallDecoder, CallEffect, Change,
    ConnectionEnd::{Client, Server},
    Fate, Treatment,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::Notify;

/// The most characters of a call that a recording or a report's headline has.
const TEXT_MAX: usize = 80;

/// An interruption that has not happened yet.
struct Aim {
    how: Interruption,
    /// The number of further calls that count, up to the wanted one.
    remaining: u64,
    counts_reads: bool,
    is_background: bool,
    hold: Duration,
    /// The connection and the name of the call whose reply is wanted, once it has been made.
    awaited: Option<(u64, String, Hit)>,
}

/// The call at which a request has been stopped.
#[derive(Clone)]
pub(super) struct Hit {
    pub(super) caller: NodeId,
    pub(super) text: String,
    /// The connection and the effect of a call to a dependency, and its whole text.
    pub(super) call: Option<(u64, CallKind, String)>,
}

#[derive(Default)]
struct State {
    decoders: BTreeMap<u64, CallDecoder>,
    /// The name of the clients' latest request.
    request: String,
    /// True until that has a response.
    is_pending: bool,
    /// True once that has caused a call with another name.
    has_called: bool,
    /// The nodes that have received that request, directly or from a proxy.
    servers: BTreeSet<NodeId>,
    /// Those, and the nodes that they have called with HTTP or gRPC.
    callers: BTreeSet<NodeId>,
    aim: Option<Aim>,
    hit: Option<Hit>,
    /// The number of calls that have made a change while a request was served.
    change_count: u64,
    /// True while other clients read, whose calls must stay out of the story.
    is_crowded: bool,
    story: Story,
    changes: Changes,
    recorder: Option<RequestRecorder>,
    gate: Gate,
    /// The port that has received the clients' latest request.
    port: u16,
    /// The local ports of the requests that the plan itself is sending.
    own_ports: BTreeSet<u16>,
    /// The connections from the clients' host whose last message was a call.
    calling: BTreeSet<u64>,
}

pub(crate) struct CallTap {
    nodes: u32,
    pub(super) secrets: Secrets,
    state: Mutex<State>,
    pub(super) has_hit: Notify,
    /// This is notified when the tests of a takeover send a request, or end.
    pub(super) has_tests_moved: Notify,
}

impl State {
    /// Follows a request that a client sends to `node`.
    fn begin_request(&mut self, node: NodeId, name: &str) {
        if !self.story.is_running[1] && !self.is_crowded {
            (self.servers, self.callers) = Default::default();
        }
        (self.request, self.is_pending) = (name.to_string(), true);
        self.has_called = false;
        self.servers.insert(node);
        self.callers.insert(node);
    }

    fn is_waited_for(&self) -> bool {
        self.is_pending || self.story.is_running.contains(&true)
    }

    /// Returns whether a message from the clients' host to `callee` is a call, as opposed to a request.
    fn is_call(&self, write: &RelayedWrite<'_>, name: &str, callee: NodeId) -> bool {
        let is_serving = self.is_waited_for() && self.servers.contains(&OWN_SERVER);
        let is_elsewhere = callee != OWN_SERVER || write.server.port() != self.port;
        !self.own_ports.contains(&write.client_port)
            && (name.is_empty() || (is_serving && is_elsewhere))
    }

    /// Counts a call, and returns the interruption if it is the wanted one.
    fn count(&mut self, kind: CallKind, is_background: bool) -> Option<Interruption> {
        let aim = self
            .aim
            .as_mut()
            .filter(|it| it.remaining > 0 && it.is_background == is_background)?;
        aim.remaining -= u64::from(aim.counts_reads || kind != CallKind::Read);
        (aim.remaining == 0).then_some(aim.how)
    }

    fn note(&mut self, at: SimTime, connection: Option<u64>, call: Call) {
        let Call {
            kind,
            ref text,
            is_guess,
        } = call;
        self.change_count += u64::from(kind != CallKind::Read && !is_guess);
        if self.is_crowded && kind == CallKind::Read {
            return;
        }
        if let Some(recorder) = &mut self.recorder {
            let text = shortened(text, TEXT_MAX);
            recorder.add_call(at, Call { text, ..call });
        } else if self.story.is_running.contains(&true) {
            self.story.call(connection, kind, text);
        }
    }
}

impl CallTap {
    pub(crate) fn new(nodes: u32, secrets: Secrets) -> CallTap {
        CallTap {
            nodes,
            secrets,
            state: Mutex::default(),
            has_hit: Notify::new(),
            has_tests_moved: Notify::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("this mutex is never poisoned")
    }

    /// Records the requests of an execution of the tests that starts now on `host`.
    pub(super) fn follow_tests(&self, machine: &Machine, host: Option<HostId>) {
        host.inspect(|host| machine.follow_own_server(*host));
        let mut state = self.lock();
        let recorder = state.recorder.get_or_insert_default();
        recorder.begin_execution(machine.elapsed());
    }

    /// Returns whether the tests have sent no request to a node.
    pub(super) fn has_only_own_server(&self) -> bool {
        let state = self.lock();
        state
            .recorder
            .as_ref()
            .is_some_and(RequestRecorder::has_only_own_server)
    }

    /// Ends the recording, and returns its requests.
    pub(super) fn take_requests(&self) -> SentRequests {
        let mut state = self.lock();
        state.is_pending = false;
        let recorder = state.recorder.take();
        recorder
            .map(|mut it| it.take_requests())
            .unwrap_or_default()
    }

    pub(super) fn with_gate<T>(&self, access: impl FnOnce(&mut Gate) -> T) -> T {
        access(&mut self.lock().gate)
    }

    /// Compares the progress of the tests with the request at which `resend` takes over from them.
    pub(crate) fn progress(&self, resend: &Resend) -> Option<std::cmp::Ordering> {
        Some(self.lock().gate.progress(resend.takeover()?))
    }

    pub(super) fn end_tests(&self, has_failed: bool) {
        self.with_gate(|gate| {
            gate.stage = Stage::Ended;
            gate.has_failed = has_failed;
        });
        self.has_tests_moved.notify_one();
    }

    /// Sets whether a local port belongs to a request of the plan.
    pub(super) fn set_own_port(&self, port: u16, is_own: bool) {
        let ports = &mut self.lock().own_ports;
        _ = if is_own {
            ports.insert(port)
        } else {
            ports.remove(&port)
        };
    }

    pub(super) fn take_recording(&self) -> Recording {
        let recorder = self.lock().recorder.take();
        recorder
            .map(|it| it.finish(&self.secrets))
            .unwrap_or_default()
    }

    /// Makes the interruption of `resend` wait for its call. A thread is held for `hold`.
    pub(super) fn aim(&self, resend: &Resend, hold: Duration) {
        self.lock().story.has_background = resend.background;
        self.lock().story.is_cut = resend.with.is_none();
        self.lock().aim = resend.interrupt.map(|how| Aim {
            how,
            remaining: resend.call.0,
            counts_reads: resend.count_reads,
            is_background: resend.background,
            hold: hold + resend.linger,
            awaited: None,
        });
    }

    /// Cancels the interruption, and returns its call if it has happened.
    pub(super) fn disarm(&self) -> Option<Hit> {
        let mut state = self.lock();
        state.aim = None;
        state.hit.take()
    }

    pub(super) fn with_story<T>(&self, access: impl FnOnce(&mut Story) -> T) -> T {
        access(&mut self.lock().story)
    }

    /// Adds the calls of the requests, and their changes, to `record`.
    pub(super) fn write_to(&self, record: &mut ResendRecord) {
        let state = self.lock();
        [record.calls, record.main_calls] = state.story.to_lines();
        state.changes.write_to(record);
        let stores = std::mem::take(&mut record.stores).into_iter();
        record.stores = stores
            .map(|(kind, count)| (self.secrets.hide(&kind).into_owned(), count))
            .collect();
    }

    pub(super) fn change_count(&self) -> u64 {
        self.lock().change_count
    }

    pub(super) fn set_crowded(&self, is_crowded: bool) {
        self.lock().is_crowded = is_crowded;
    }

    /// Sets whether changes count even while neither request is running.
    pub(super) fn follow_changes(&self, is_following: bool) {
        self.lock().changes.is_following = is_following;
    }

    fn fire(&self, state: &mut State, hit: Hit) {
        (state.aim, state.hit) = (None, Some(hit));
        self.has_hit.notify_one();
    }

    /// Returns the time for which the thread that is about to make `call` must be held.
    pub(crate) fn delay(&self, node: NodeId, call: &NodeCall) -> Option<Duration> {
        let (NodeCall::File(call, paths), state) = (call, &mut *self.lock()) else {
            return None;
        };
        let is_due = |it: &&Aim| it.remaining == 1 && it.how == Interruption::HoldCall;
        let hold = state.aim.as_ref().filter(is_due)?.hold;
        state.servers.contains(&node).then_some(())?;
        let text = file_text(*call, paths);
        self.fire(
            state,
            Hit {
                caller: node,
                text,
                call: None,
            },
        );
        Some(hold)
    }

    /// Follows a call that is about to be made. Returns true if its node must be stopped for a kill.
    pub(crate) fn before_call(&self, now: SimTime, node: NodeId, call: &NodeCall) -> bool {
        let (NodeCall::File(call, paths), state) = (call, &mut *self.lock()) else {
            return false;
        };
        if !state.servers.contains(&node) {
            return false;
        }
        let (kind, change) = match call {
            FileCall::Sync => (CallKind::Sync, None),
            FileCall::Remove => (CallKind::File, Some(Change::Removal)),
            FileCall::Write | FileCall::Rename | FileCall::Truncate | FileCall::Create => {
                (CallKind::File, Some(Change::doubtful(call.name())))
            }
        };
        if let Some(change) = change {
            let origin = Origin::of(state.story.is_running);
            state.changes.add(None, change, origin);
        }
        state.changes.add_file_call(*call, paths);
        if !state.is_waited_for() {
            return false;
        }
        let text = file_text(*call, paths);
        if state.count(kind, false) != Some(Interruption::Kill) {
            let (text, is_guess) = (text.to_string(), false);
            state.note(
                now,
                None,
                Call {
                    kind,
                    text,
                    is_guess,
                },
            );
            return false;
        }
        self.fire(
            state,
            Hit {
                caller: node,
                text,
                call: None,
            },
        );
        true
    }

    /// Follows a message from `caller` to `callee`, and returns the interruption that applies to it.
    fn call(
        &self,
        (at, connection, bytes): (SimTime, u64, &[u8]),
        name: &str,
        [caller, callee]: [NodeId; 2],
    ) -> Option<Interruption> {
        let state = &mut *self.lock();
        let decoder = state.decoders.entry(connection).or_default();
        let decoded = decoder.call(name, bytes);
        if state.callers.contains(&caller) && (name != state.request || state.has_called) {
            let origin = Origin {
                is_running: state.story.is_running,
                may_be_forwarded: name == state.request,
            };
            for (id, change) in decoded.changes {
                state.changes.add(Some((connection, id)), change, origin);
            }
        }
        state.changes.settle(connection, decoder.take_outcomes());
        let kind = match decoded.effect? {
            CallEffect::Read => CallKind::Read,
            CallEffect::Staged => CallKind::Staged,
            CallEffect::Lasting => CallKind::Lasting,
        };
        let text = self.secrets.hide(&decoded.text).into_owned();
        let how = if state.is_waited_for() && state.callers.contains(&caller) {
            state.callers.extend((!name.is_empty()).then_some(callee));
            // A proxy only passes the request on, unless it has first made calls of its own.
            if name == state.request && state.servers.insert(callee) && !state.has_called {
                return None;
            }
            state.has_called |= name != state.request;
            let how = state.count(kind, false);
            // A held call joins the story when it is released.
            if how != Some(Interruption::HoldCall) {
                let (text, is_guess) = (text.clone(), decoded.is_guess);
                state.note(
                    at,
                    Some(connection),
                    Call {
                        kind,
                        text,
                        is_guess,
                    },
                );
            }
            how
        } else {
            // Between two requests, the changes from the tests' host are those of their fixtures.
            (kind == CallKind::Lasting && !decoded.is_poll && caller != OWN_SERVER).then_some(())?;
            state
                .recorder
                .iter_mut()
                .for_each(|it| it.add_background(at));
            state
                .story
                .background(connection, &format!("in the background, {caller}: {text}"));
            state.count(kind, true)
        };
        let (how, short) = (how?, abridged(&text, TEXT_MAX));
        let hit = Hit {
            caller,
            text: short,
            call: Some((connection, kind, text)),
        };
        if matches!(how, Interruption::HoldReply | Interruption::LoseReply) {
            state.aim.as_mut()?.awaited = Some((connection, name.to_string(), hit));
            return None;
        }
        self.fire(state, hit);
        Some(how)
    }

    fn reply(&self, write: &RelayedWrite<'_>, name: &str) -> Option<Interruption> {
        let state = &mut *self.lock();
        let decoder = state.decoders.entry(write.connection).or_default();
        if let Some(text) = decoder.reply(name, write.bytes) {
            state
                .story
                .result(write.connection, &self.secrets.hide(&text));
        }
        let outcomes = decoder.take_outcomes();
        state.changes.settle(write.connection, outcomes);
        let aim = state.aim.as_mut()?;
        let (.., hit) = aim
            .awaited
            .take_if(|it| it.0 == write.connection && it.1 == name)?;
        let how = aim.how;
        self.fire(state, hit);
        Some(how)
    }

    /// Follows a request from the clients' host, and returns the fault that must hold it.
    fn request(&self, write: &RelayedWrite<'_>, name: &str, node: NodeId) -> Option<usize> {
        let state = &mut *self.lock();
        state.calling.remove(&write.connection);
        state.begin_request(node, name);
        state.port = write.server.port();
        if state.own_ports.contains(&write.client_port) {
            return None;
        }
        // The name of a gRPC call has no method.
        let name = format!("{}{name}", if name.starts_with('/') { "POST " } else { "" });
        let name = self.secrets.to_variables(&name);
        (state.recorder.iter_mut()).for_each(|it| it.add_request(write, &name));
        let fault = state.gate.admit(Sent {
            name,
            server: write.server,
            connection: write.connection,
        })?;
        self.has_tests_moved.notify_one();
        Some(fault)
    }

    /// Follows a message from the clients' host that is not a request.
    fn call_of_tests(
        &self,
        write: &RelayedWrite<'_>,
        name: &str,
        callee: NodeId,
    ) -> Option<Interruption> {
        let mut state = self.lock();
        state.calling.insert(write.connection);
        let recorder = state.recorder.iter_mut().filter(|_| name.is_empty());
        recorder.for_each(|it| it.add_other_message(callee));
        drop(state);
        let message = (write.at, write.connection, write.bytes);
        self.call(message, name, [OWN_SERVER, callee])
    }

    fn nodes_of(&self, write: &RelayedWrite<'_>) -> [Option<NodeId>; 2] {
        [write.link.0, write.link.1].map(|it| it.node(self.nodes).ok())
    }
}

impl Interceptor for CallTap {
    fn wrote(&self, write: &RelayedWrite<'_>) {
        if let (Client, [None, node]) | (Server, [node, None]) = (write.by, self.nodes_of(write))
            && let Some(recorder) = &mut self.lock().recorder
        {
            recorder.wrote(node.unwrap_or(OWN_SERVER), write);
        }
    }

    fn closed(&self, connection: u64) {
        let state = &mut *self.lock();
        if let Some(decoder) = state.decoders.get_mut(&connection) {
            decoder.close();
            state.changes.settle(connection, decoder.take_outcomes());
        }
        if state.gate.close(connection) {
            self.has_tests_moved.notify_one();
        }
    }

    fn select(&self, write: &RelayedWrite<'_>, name: &str) -> Option<Fate> {
        let how = match (write.by, self.nodes_of(write)) {
            (Client, [Some(caller), Some(callee)]) => self.call(
                (write.at, write.connection, write.bytes),
                name,
                [caller, callee],
            )?,
            (Server, [Some(_), Some(_)]) => self.reply(write, name)?,
            (Client, [None, node]) => {
                let node = node.unwrap_or(OWN_SERVER);
                if !self.lock().is_call(write, name, node) {
                    let (fault, treatment) = (self.request(write, name, node)?, Treatment::Hold);
                    return Some(Fate { fault, treatment });
                }
                self.call_of_tests(write, name, node)?
            }
            (Server, [_, None]) if self.lock().calling.contains(&write.connection) => {
                self.reply(write, name)?
            }
            (Server, [_, None]) => {
                self.lock().is_pending = false;
                return None;
            }
            _ => return None,
        };
        let treatment = if how.is_cut() {
            Treatment::Drop
        } else {
            Treatment::Hold
        };
        Some(Fate {
            fault: FAULT,
            treatment,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::parse_value;

    #[test]
    fn a_call_with_the_name_of_the_request_counts_unless_it_comes_first() {
        let script = "{ to: 'n1:80', request: { send: POST /a }, interrupt: lose-call }";
        for (earlier, expected) in [(None, None), (Some("GET /b"), Some(Interruption::LoseCall))] {
            let tap = CallTap::new(3, Secrets::default());
            let call = |name: &str, callee| {
                let message = format!("{name} HTTP/1.1\r\n\r\n");
                let write = (SimTime(0), u64::from(callee), message.as_bytes());
                tap.call(write, name, [NodeId(1), NodeId(callee)])
            };
            tap.aim(&parse_value("script", script).unwrap(), Duration::ZERO);
            tap.with_story(|it| it.is_running = [true; 2]);
            tap.lock().begin_request(NodeId(1), "POST /a");
            assert_eq!(earlier.and_then(|it| call(it, 2)), None);
            assert_eq!(call("POST /a", 3), expected, "after {earlier:?}");
            let mut record = ResendRecord::default();
            tap.write_to(&mut record);
            assert_eq!(record.stores.contains_key("POST /a"), earlier.is_some());
            assert_eq!(record.fewest_changes, 0);
        }
    }
}
