//! Follows operations through the messages between services.
//!
//! These rules only choose what a report shows, and never affect a verdict or a fingerprint.
//!
//! The failing operations are the last four that prove the symptom, or else those of the witness,
//! or else the last that did not succeed. An *exchange* is a request with its responses. An
//! *identifier* is a word with a digit that few requests have. An exchange belongs to an operation
//! in these cases:
//!
//! * Its *trigger* belongs to the operation, as when a proxy forwards the request.
//! * A host on the path sends it while the operation is pending, and it names the key but no
//!   identifier, as when the application removes the key from a cache.
//! * For a write, its response shares an identifier with the operation's requests, as when a
//!   waiting worker receives the task. This starts *background work*.
//! * In the background, it shares an identifier, or has none and is among the next few. That
//!   selects the worker's queries, but not its next task.
//! * It repeats a request from the background, or has an identifier that was returned for the
//!   written value, as when the task runs a second time.
//! * It has a value that a failing operation wrote, as when another read fills a cache with the old
//!   value. The exchange that gave it to the sender belongs too.
//!
//! A trigger is one of the messages that the sender has just received: the one that shares the
//! rarest word with the request, or else one on the same connection, or else the latest. This is a
//! guess, and can be wrong if a service handles several requests for one key at once.
//!
//! The story prefers the exchanges with the values, and omits handshakes and `BEGIN`. Unless the
//! cause was tested, it also has each fault that hit a host within 200 ms after one of these
//! messages.

mod retry;

use crate::{
    narrative::{LineKind, StoryLine},
    values::{find, shorten, written},
};
use squall_collections::{Collect, DynSort};
use squall_history::{CompletedOp, Party, SimTime};
use squall_wire::{Destination, TraceEvent, Traffic, Turn, TurnKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The maximum number of exchanges in a story.
const LINES_MAX: usize = 30;

/// The maximum number of characters shown of a request, and of a response.
const REQUEST_MAX: usize = 130;
const RESPONSE_MAX: usize = 80;

/// The maximum number of requests that have a word, if that word identifies something.
const RARE_MAX: usize = 24;

/// The number of successive requests without an identifier through which background work is followed.
const ANONYMOUS_MAX: u8 = 5;

/// The time within which two writes belong to one request.
const TOGETHER: Duration = Duration::from_millis(2);

/// The longest time that a service is assumed to work on an input before it sends a request, and the
/// number of its latest inputs that are considered.
const REACTION: Duration = Duration::from_millis(100);
const INPUTS_MAX: usize = 16;

/// The delay from which a response in the background ends a wait for new work.
const LONG_POLL: Duration = Duration::from_millis(500);

/// A request and the responses that follow it on its connection, as indexes of events. An attempt to
/// connect that fails is a request too, and an error on the connection is a response.
struct Exchange {
    requests: Vec<usize>,
    responses: Vec<usize>,
    /// The time at which the client began: that of the request, or of the connection made for it.
    began: SimTime,
    /// The message that most likely made the client send the request.
    trigger: Option<usize>,
}

/// The way in which a message belongs to an operation's path.
#[derive(Clone, Copy)]
struct Mark {
    /// True if the operation does not wait for the message.
    is_background: bool,
    /// The number of requests since the last message that had one of the path's identifiers.
    anonymous: u8,
}

struct Graph<'t> {
    traffic: &'t Traffic,
    exchanges: Vec<Exchange>,
    /// The exchange of each request and response.
    owners: BTreeMap<usize, usize>,
    /// The number of requests that have each of the [`words`].
    counts: BTreeMap<&'t str, usize>,
}

/// Returns the words that have a digit.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let all = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    all.filter(|word| word.contains(|c: char| c.is_ascii_digit()))
}

impl<'t> Graph<'t> {
    fn new(traffic: &'t Traffic) -> Graph<'t> {
        let mut graph = Graph {
            traffic,
            exchanges: Vec::new(),
            owners: BTreeMap::new(),
            counts: BTreeMap::new(),
        };
        graph.pair_messages();
        let mut inputs: BTreeMap<Party, BTreeSet<(SimTime, usize)>> = BTreeMap::new();
        for index in graph.owners.keys() {
            let event = &traffic.events[*index];
            if let (Destination::Host(to), Some(at)) = (event.to, event.arrived) {
                inputs.entry(to).or_default().insert((at, *index));
            }
        }
        for index in 0..graph.exchanges.len() {
            let sender = traffic.events[graph.exchanges[index].requests[0]].from;
            let trigger = inputs.get(&sender).and_then(|it| graph.trigger(index, it));
            graph.exchanges[index].trigger = trigger;
        }
        graph
    }

    fn pair_messages(&mut self) {
        let Traffic { events, turns } = self.traffic;
        let (mut connects, mut latest) = (BTreeMap::new(), BTreeMap::<_, usize>::new());
        for (index, (event, turn)) in events.iter().zip(turns).enumerate() {
            let Some(turn) = turn else { continue };
            let stream = (turn.connection, turn.call);
            let current = latest.get(&stream).copied();
            let pending = current.filter(|it| self.exchanges[*it].responses.is_empty());
            let (is_request, owner) = match turn.kind {
                TurnKind::Connect if event.arrived.is_some() => {
                    connects.insert(turn.connection, event);
                    continue;
                }
                TurnKind::Connect | TurnKind::Request => {
                    let sent = |it: &usize| events[self.exchanges[*it].requests[0]].at;
                    (true, pending.filter(|it| event.at <= sent(it) + TOGETHER))
                }
                TurnKind::Response if current.is_some() => (false, current),
                TurnKind::Close if pending.is_some() && !turn.is_routine => (false, pending),
                TurnKind::Response | TurnKind::Close => continue,
            };
            let owner = owner.unwrap_or_else(|| {
                let is_recent = |it: &&TraceEvent| it.arrived >= Some(event.at - REACTION);
                let connect = connects.remove(&turn.connection).filter(is_recent);
                self.exchanges.push(Exchange {
                    requests: Vec::new(),
                    responses: Vec::new(),
                    began: connect.unwrap_or(event).at,
                    trigger: None,
                });
                self.exchanges.len() - 1
            });
            if is_request {
                self.exchanges[owner].requests.push(index);
                for word in words(&turn.content).collect_set() {
                    *self.counts.entry(word).or_default() += 1;
                }
            } else {
                self.exchanges[owner].responses.push(index);
            }
            self.owners.insert(index, owner);
            latest.insert(stream, owner);
        }
    }

    /// Chooses among the recent `inputs` of an exchange's client. A busy service handles several at
    /// once, so this prefers one that shares a rare word, then one on the same connection, and only
    /// then the latest.
    fn trigger(&self, exchange: usize, inputs: &BTreeSet<(SimTime, usize)>) -> Option<usize> {
        let Exchange {
            requests, began, ..
        } = &self.exchanges[exchange];
        let own = requests
            .iter()
            .flat_map(|it| words(&self.turn(*it).content));
        let own = own.filter(|word| word.len() > 1).collect_set();
        let rank = |input: &usize| {
            let context = &self.exchanges[self.owners[input]].requests;
            let texts = context.iter().chain([input]);
            let all = texts.flat_map(|it| words(&self.turn(*it).content));
            let rarest = all.filter(|it| own.contains(it)).map(|it| self.counts[it]);
            let is_same = self.turn(*input).connection == self.turn(requests[0]).connection;
            (rarest.min().unwrap_or(usize::MAX), !is_same)
        };
        let recent = inputs.range((*began - REACTION, 0)..=(*began, usize::MAX));
        let recent = recent.rev().take(INPUTS_MAX).map(|(_, input)| *input);
        recent.filter(|it| *it < requests[0]).min_by_key(rank)
    }

    fn turn(&self, event: usize) -> &'t Turn {
        let turn = self.traffic.turns[event].as_ref();
        turn.expect("an exchange has only messages on connections")
    }

    /// Returns the words of a message that only a few requests have.
    fn identifiers_in(&self, event: usize) -> impl Iterator<Item = &'t str> {
        let is_rare = |word: &&str| self.counts.get(word).is_some_and(|it| *it <= RARE_MAX);
        words(&self.turn(event).content).filter(is_rare)
    }

    fn has(&self, events: &[usize], values: &[&str]) -> bool {
        let has = |text: &str| values.iter().any(|value| find(text, value).is_some());
        events.iter().any(|it| has(&self.turn(*it).content))
    }

    /// Returns the messages that `op` led to, and the ids that a service gave to what it wrote. Its
    /// client moved on at the time `ended`.
    fn follow(&self, op: &CompletedOp, ended: SimTime) -> (BTreeMap<usize, Mark>, Vec<&'t str>) {
        let (events, values) = (&self.traffic.events, Vec::from_iter(written(op)));
        // Other operations have these words too.
        let shared = [op.ask.named_keys(), values.clone()].concat();
        let mut marks: BTreeMap<usize, Mark> = BTreeMap::new();
        let (mut known, mut ids) = (BTreeSet::<&str>::new(), Vec::<&str>::new());
        let mut background_requests = BTreeSet::new();
        let start = |is_background| Mark {
            is_background,
            anonymous: 0,
        };
        for (&index, &owner) in &self.owners {
            let (event, exchange) = (&events[index], &self.exchanges[owner]);
            if event.at < op.invoked || (event.at > ended && !op.ask.may_write()) {
                continue;
            }
            let (turn, first) = (self.turn(index), exchange.requests[0]);
            let own = Vec::from_iter(self.identifiers_in(index).filter(|it| !shared.contains(it)));
            let is_related = own.iter().any(|it| known.contains(it));
            // The mark of a message that follows one with the given mark.
            let next = |mark: &Mark, steps: u8| {
                let anonymous = if is_related {
                    0
                } else {
                    mark.anonymous + steps
                };
                if !(mark.is_background || event.at > ended) {
                    Some(start(false))
                } else if is_related || (own.is_empty() && anonymous <= ANONYMOUS_MAX) {
                    Some(Mark {
                        is_background: true,
                        anonymous,
                    })
                } else {
                    None
                }
            };
            let is_request = exchange.requests.contains(&index);
            let mark = match (is_request, event.from, marks.get(&first)) {
                (false, _, Some(mark)) if mark.anonymous > 0 => {
                    let is_prompt = event.at <= events[first].at + LONG_POLL;
                    next(mark, 0).filter(|_| is_related || is_prompt)
                }
                (_, _, Some(mark)) => Some(*mark),
                // A queue hands the work to a consumer.
                (false, _, None) => (is_related && !values.is_empty()).then(|| start(true)),
                (true, Party::Client(client), None) => {
                    (client == op.client && event.at < ended).then(|| start(false))
                }
                (true, Party::Node(_), None) => {
                    let trigger = exchange.trigger.and_then(|it| marks.get(&it));
                    let is_resumed = background_requests.contains(&turn.content)
                        || own.iter().any(|it| ids.contains(it));
                    (trigger.and_then(|it| next(it, 1))).or(is_resumed.then(|| start(true)))
                }
            };
            let Some(mark) = mark else { continue };
            if is_request && mark.is_background && !own.is_empty() && !values.is_empty() {
                background_requests.insert(&turn.content);
            } else if !is_request && self.has(&exchange.requests, &values) {
                ids.extend(own.iter().filter(|it| !known.contains(*it)));
                known.extend(&own);
            }
            // A response may list the work of other operations too.
            if is_request {
                known.extend(own);
            }
            marks.insert(index, mark);
        }
        (marks, ids)
    }

    /// Returns the requests that name only the key of `op`, which the hosts of its `path` sent while it
    /// was pending. They cannot be distinguished from those of concurrent operations on that key.
    fn requests_by_key(
        &self,
        op: &CompletedOp,
        ended: SimTime,
        path: &BTreeMap<usize, Mark>,
    ) -> Vec<&Exchange> {
        let (events, keys) = (&self.traffic.events, op.ask.named_keys());
        let foreground = path.iter().filter(|(_, mark)| !mark.is_background);
        let hosts = Vec::from_iter(foreground.map(|(event, _)| events[*event].to));
        let is_wanted = |exchange: &&Exchange| {
            let (first, requests) = (&events[exchange.requests[0]], &exchange.requests);
            let mut identifiers = requests.iter().flat_map(|it| self.identifiers_in(*it));
            (op.invoked..ended).contains(&first.at)
                && hosts.contains(&Destination::Host(first.from))
                && self.has(requests, &keys)
                && identifiers.all(|it| keys.contains(&it))
        };
        self.exchanges.iter().filter(is_wanted).collect()
    }

    /// Returns the requests between nodes that have one of `values`, as when a cache is filled. If
    /// the sender had just received the value, also returns the exchange in which it did.
    fn carriers(&self, values: &[&str]) -> Vec<&Exchange> {
        let mut found = Vec::new();
        for exchange in &self.exchanges {
            if self.has(&exchange.requests, values) {
                let previous = |it: &&Exchange| Some(&self.exchanges[self.owners[&it.trigger?]]);
                let earlier = std::iter::successors(Some(exchange), previous).skip(1);
                let mut earlier = earlier.take(ANONYMOUS_MAX.into());
                found.extend(earlier.find(|it| self.has(&it.responses, values)));
                found.push(exchange);
            }
        }
        found
    }

    fn text(&self, events: &[usize]) -> String {
        let turns = events.iter().map(|it| self.turn(*it));
        let is_all_routine = turns.clone().all(|it| it.is_routine);
        let shown = turns.filter(|it| is_all_routine || !it.is_routine);
        Vec::from_iter(shown.map(|it| it.content.as_str())).join(" ")
    }

    /// Describes an exchange of which the events `chosen` are on a path. Returns `None` for a client's
    /// own request, for routine, and for a request that only waits for other work.
    fn line(&self, exchange: &Exchange, chosen: &[usize], values: &[&str]) -> Option<StoryLine> {
        let request = &self.traffic.events[exchange.requests[0]];
        let (Party::Node(from), Destination::Host(to)) = (request.from, request.to) else {
            return None;
        };
        let is_response = |it: &usize| !exchange.requests.contains(it);
        let responses = Vec::from_iter(chosen.iter().copied().filter(is_response));
        let is_routine = exchange.requests.iter().all(|it| self.turn(*it).is_routine);
        let response = match (&responses[..], &exchange.responses[..]) {
            (_, []) => "no response".to_string(),
            ([], _) => return None,
            _ if is_routine => return None,
            _ => shorten(&self.text(&responses), values, RESPONSE_MAX),
        };
        let request = shorten(&self.text(&exchange.requests), values, REQUEST_MAX);
        Some(StoryLine {
            at_ns: self.traffic.events[*chosen.first()?].at.0,
            actor: format!("{from} > {to}"),
            text: format!("{request} → {response}"),
            kind: LineKind::Context,
        })
    }
}

/// The messages that belong to some operations.
#[derive(Default)]
pub(crate) struct MessagePath {
    /// The indexes of their events.
    pub(crate) events: BTreeSet<usize>,
    /// A line for each of the most important exchanges between nodes.
    pub(crate) lines: Vec<StoryLine>,
    /// The last request between nodes that was interrupted and then repeated, and its repetition.
    pub(crate) retry: Vec<StoryLine>,
}

impl MessagePath {
    /// Follows each of `ops`, which are given with the time at which its client moved on.
    pub(crate) fn of(traffic: &Traffic, ops: &[(&CompletedOp, SimTime)]) -> MessagePath {
        let graph = Graph::new(traffic);
        let mut values = Vec::from_iter(ops.iter().flat_map(|(op, _)| written(op)));
        let carriers = graph.carriers(&values);
        let carriers = carriers
            .iter()
            .take_while(|_| carriers.len() <= 2 * RARE_MAX);
        let carried = carriers.flat_map(|it| it.requests.iter().chain(&it.responses));
        let mut events = carried.copied().collect_set();
        for (op, ended) in ops {
            let (marks, ids) = graph.follow(op, *ended);
            for exchange in graph.requests_by_key(op, *ended, &marks) {
                events.extend(exchange.requests.iter().chain(&exchange.responses));
            }
            events.extend(marks.into_keys());
            values.extend(ids);
        }
        let mut by_exchange: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for event in &events {
            let chosen = by_exchange.entry(graph.owners[event]).or_default();
            chosen.push(*event);
        }
        let mut lines = Vec::new();
        for (exchange, chosen) in by_exchange {
            let exchange = &graph.exchanges[exchange];
            let mut responses = exchange.responses.iter().map(|it| graph.turn(*it).kind);
            let is_minor =
                responses.any(|it| it == TurnKind::Response) && !graph.has(&chosen, &values);
            let line = graph.line(exchange, &chosen, &values);
            lines.extend(line.map(|line| (is_minor, line)));
        }
        lines.dyn_sort_by_key(|(is_minor, line)| (*is_minor, line.at_ns));
        lines.truncate(LINES_MAX);
        let mut lines = Vec::from_iter(lines.into_iter().map(|(_, line)| line));
        lines.dyn_sort_by_key(|line| line.at_ns);
        let retry = graph.last_retry();
        MessagePath {
            events,
            lines,
            retry,
        }
    }
}
