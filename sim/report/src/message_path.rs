//! Follows operations through the messages between services.
//!
//! `docs/internals/message-paths.md` describes the rules. They only choose what a report shows.

use crate::{
    narrative::{LineKind, StoryLine},
    values::{find, shorten, written},
};
use squall_history::{CompletedOp, OpEnd, Party, SimTime};
use squall_wire::{
    Destination,
    internal::{Traffic, Turn, TurnKind},
};
use std::{
    cmp::Reverse,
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

/// The time within which two writes, or a new connection and a write, belong together.
const TOGETHER: Duration = Duration::from_millis(2);

/// The delay from which a response in the background ends a wait for new work.
const LONG_POLL: Duration = Duration::from_millis(500);

/// A request and the responses that follow it on its connection, as indexes of events.
struct Exchange {
    requests: Vec<usize>,
    responses: Vec<usize>,
    /// The message that made the client send the request.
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
    /// The words with a digit that only a few requests have.
    identifiers: BTreeSet<&'t str>,
}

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
            identifiers: BTreeSet::new(),
        };
        let (mut connects, mut latest) = (BTreeMap::new(), BTreeMap::<_, usize>::new());
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for (index, (event, turn)) in traffic.events.iter().zip(&traffic.turns).enumerate() {
            let Some(turn) = turn else { continue };
            let stream = (turn.connection, turn.call);
            let current = latest.get(&stream).copied();
            match (turn.kind, current) {
                (TurnKind::Connect, _) => _ = connects.insert(turn.connection, index),
                (TurnKind::Close, _) | (TurnKind::Response, None) => {}
                (TurnKind::Response, Some(current)) => {
                    graph.exchanges[current].responses.push(index);
                    graph.owners.insert(index, current);
                }
                (TurnKind::Request, _) => {
                    for word in BTreeSet::from_iter(words(&turn.content)) {
                        *counts.entry(word).or_default() += 1;
                    }
                    let continued = current.filter(|it| {
                        let exchange = &graph.exchanges[*it];
                        let began = traffic.events[exchange.requests[0]].at;
                        exchange.responses.is_empty() && event.at <= began + TOGETHER
                    });
                    let owner = continued.unwrap_or(graph.exchanges.len());
                    if continued.is_none() {
                        let connect = connects.remove(&turn.connection).filter(|it| {
                            let connected = traffic.events[*it].arrived;
                            connected.is_some_and(|at| event.at <= at + TOGETHER)
                        });
                        graph.exchanges.push(Exchange {
                            requests: Vec::new(),
                            responses: Vec::new(),
                            trigger: graph.cause(connect.unwrap_or(index)),
                        });
                    }
                    graph.exchanges[owner].requests.push(index);
                    graph.owners.insert(index, owner);
                    latest.insert(stream, owner);
                }
            }
        }
        counts.retain(|_, count| *count <= RARE_MAX);
        graph.identifiers = counts.into_keys().collect();
        graph
    }

    /// Returns the latest message among the causes of an event.
    fn cause(&self, event: usize) -> Option<usize> {
        let events = &self.traffic.events;
        let mut causes = std::iter::successors(events[event].because, |it| events[*it].because);
        causes.find(|it| self.owners.contains_key(it))
    }

    fn turn(&self, event: usize) -> &'t Turn {
        let turn = self.traffic.turns[event].as_ref();
        turn.expect("an exchange has only messages on connections")
    }

    fn identifiers_in(&self, event: usize) -> Vec<&'t str> {
        let all = words(&self.turn(event).content);
        all.filter(|it| self.identifiers.contains(it)).collect()
    }

    fn has(&self, events: &[usize], values: &[&str]) -> bool {
        let has = |text: &str| values.iter().any(|value| find(text, value).is_some());
        events.iter().any(|it| has(&self.turn(*it).content))
    }

    /// Returns the messages that `op` led to, and the ids that a service gave to what it wrote.
    fn follow(&self, op: &CompletedOp, until: SimTime) -> (BTreeMap<usize, Mark>, Vec<&'t str>) {
        let (events, values) = (&self.traffic.events, Vec::from_iter(written(op)));
        let ended = match op.end {
            OpEnd::Ok(at, _) | OpEnd::Fail(at) => at,
            OpEnd::Open => until,
        };
        let mut marks: BTreeMap<usize, Mark> = BTreeMap::new();
        let (mut known, mut ids) = (BTreeSet::new(), Vec::new());
        let mut background_requests = BTreeSet::new();
        for (&index, &owner) in &self.owners {
            let (event, exchange) = (&events[index], &self.exchanges[owner]);
            if event.at < op.invoked || (event.at > ended && !op.ask.may_write()) {
                continue;
            }
            let (turn, own) = (self.turn(index), self.identifiers_in(index));
            let is_related = own.iter().any(|it| known.contains(it));
            // The mark of a message that follows one with the given mark.
            let next = |mark: &Mark, steps: u8| {
                let is_background = mark.is_background || event.at > ended;
                let anonymous = if is_related {
                    0
                } else {
                    mark.anonymous + steps
                };
                let is_followed = is_related || (own.is_empty() && anonymous <= ANONYMOUS_MAX);
                (!is_background || is_followed).then_some(Mark {
                    is_background,
                    anonymous: if is_background { anonymous } else { 0 },
                })
            };
            let start = |is_background| Mark {
                is_background,
                anonymous: 0,
            };
            let (first, request) = (exchange.requests[0], marks.get(&exchange.requests[0]));
            let mark = match (turn.kind, event.from, request) {
                (TurnKind::Response, _, Some(mark)) => {
                    let is_new_work = event.at > events[first].at + LONG_POLL && mark.anonymous > 0;
                    match mark.is_background && mark.anonymous > 0 {
                        true => next(mark, 0).filter(|_| is_related || !is_new_work),
                        false => Some(*mark),
                    }
                }
                // A queue hands the work to a consumer that was waiting.
                (TurnKind::Response, _, None) => {
                    let is_caused = self.cause(index).is_some_and(|it| marks.contains_key(&it));
                    (is_caused && is_related && op.ask.may_write()).then(|| start(true))
                }
                (_, _, Some(mark)) => Some(*mark),
                (_, Party::Client(client), None) => {
                    (client == op.client && marks.is_empty()).then(|| start(false))
                }
                (_, Party::Node(_), None) => {
                    let trigger = exchange.trigger.and_then(|it| marks.get(&it));
                    let is_resumed = background_requests.contains(&turn.content)
                        || own.iter().any(|it| ids.contains(it));
                    (trigger.and_then(|it| next(it, 1))).or(is_resumed.then(|| start(true)))
                }
            };
            let Some(mark) = mark else { continue };
            if turn.kind == TurnKind::Request {
                if mark.is_background && !own.is_empty() && !values.is_empty() {
                    background_requests.insert(&turn.content);
                }
            } else if self.has(&exchange.requests, &values) {
                ids.extend(own.iter().filter(|it| !known.contains(*it)));
            }
            // A message in the background may list the work of other operations too.
            if !mark.is_background || turn.kind == TurnKind::Request {
                known.extend(own);
            }
            marks.insert(index, mark);
        }
        (marks, ids)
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
        let responses = &chosen[chosen.partition_point(|it| exchange.requests.contains(it))..];
        let is_routine = exchange.requests.iter().all(|it| self.turn(*it).is_routine);
        let response = match (responses, &exchange.responses[..]) {
            (_, []) => "no response".to_string(),
            ([], _) => return None,
            _ if is_routine => return None,
            _ => shorten(&self.text(responses), values, RESPONSE_MAX),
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
pub(crate) struct MessagePath {
    /// The indexes of their events.
    pub(crate) events: BTreeSet<usize>,
    /// A line for each of the most important exchanges between nodes.
    pub(crate) lines: Vec<StoryLine>,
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
        let mut events = BTreeSet::from_iter(carried.copied());
        for (op, until) in ops {
            let (marks, ids) = graph.follow(op, *until);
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
            let line = graph.line(&graph.exchanges[exchange], &chosen, &values);
            lines.extend(line.map(|line| (!graph.has(&chosen, &values), line)));
        }
        lines.sort_by_key(|(is_minor, line)| (*is_minor, Reverse(line.at_ns)));
        lines.truncate(LINES_MAX);
        let mut lines = Vec::from_iter(lines.into_iter().map(|(_, line)| line));
        lines.sort_by_key(|line| line.at_ns);
        MessagePath { events, lines }
    }
}
