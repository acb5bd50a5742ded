//! The requests of a suite as templates, and the data that they share.

use super::{
    leaves::{Leaf, has_digit, sent_leaves},
    operations::{self, Operation, Repeated},
    recording::{Call, CallKind, LeftOut, Recorded, Recording, TEST_LENGTH, segments},
    serials::Serials,
    step::{Address, Header, Line, Step},
    variables::{Values, Variable},
    varying::{Exchange, Varying},
};
use crate::{faults::build::whole_micros, model::Prose, values::List};
use squall_history::{OWN_SERVER, matches_method};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

/// The distance up to which requests of one test are paired.
pub(super) const DISTANCE_MAX: usize = 8;

/// The most requests that can use a key without making it a fixture of several tests.
const USERS_MAX: usize = 12;

/// The pauses of a suite that are kept, because it may have waited for background work.
const PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(10)];

/// The first words of the names of methods that only read, although they are sent with `POST`.
const QUERIES: [&str; 10] = [
    "count", "describe", "fetch", "find", "get", "list", "lookup", "query", "range", "search",
];

/// Something by which requests refer to the same data.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Variable(Variable),
    Name(String),
}

#[derive(Clone)]
pub(super) struct Request {
    pub(super) step: Step,
    /// The method and the path, with `*` for each part that differs between executions. An operation
    /// follows `#`.
    pub(super) endpoint: String,
    pub(super) operation: Operation,
    /// False if it is meant to read, even if it has made a change.
    pub(super) is_write: bool,
    /// True if it has changed a file or a dependency in both executions.
    pub(super) has_changes: bool,
    /// The changes to files that both executions have made.
    pub(super) file_calls: BTreeSet<String>,
    pub(super) is_accepted: bool,
    /// True if the scenario excludes the endpoint.
    pub(super) is_exempt: bool,
    pub(super) calls: Vec<Call>,
    pub(super) background: usize,
    pub(super) duration: Duration,
    /// Its index in [`Suite::sent`].
    pub(super) turn: usize,
    /// In a live suite, the parts of it that differ between the executions.
    pub(super) generated: Vec<Leaf>,
    pub(super) needs: BTreeSet<Variable>,
    /// The keys that it sends, and the variables that other requests take from its response.
    pub(super) keys: BTreeSet<Key>,
}

pub(super) struct Suite {
    pub(super) requests: Vec<Request>,
    /// The indexes of the requests that have each key, in order.
    pub(super) users: BTreeMap<Key, Vec<usize>>,
    pub(super) varying: Varying,
    /// For each endpoint, the fields that vary in a script that sends it, as in [`Serials::fields`].
    pub(super) numbered: BTreeMap<String, BTreeSet<String>>,
    /// The requests that the second execution did not repeat.
    pub(super) unmatched: Vec<LeftOut>,
    /// True if every kind of read makes a change, which is then a log or a session and prepares no data.
    pub(super) has_noisy_reads: bool,
    /// True if only the tests themselves can prepare their data, so that scripts take over from them.
    pub(super) is_live: bool,
    /// The values of all parts that the tests have [generated](Request::generated).
    pub(super) generated: BTreeSet<String>,
    /// As in the recording.
    pub(super) sent: Vec<String>,
}

/// Returns what is the same in each execution of a request.
fn outline(request: &Recorded) -> String {
    let parts = request.line.split(['/', '?', '&', '=']);
    let parts = Vec::from_iter(parts.map(|part| {
        if has_digit(part) || part.len() > 24 {
            "*"
        } else {
            part
        }
    }));
    format!("{} {}", parts.join("/"), request.status)
}

/// Returns the requests without those that only poll for the result of the next.
fn without_polls(all: &[Recorded]) -> Vec<&Recorded> {
    let is_poll = |index: usize| {
        let this = &all[index];
        let next = all.get(index + 1);
        this.line.starts_with("GET ")
            && next.is_some_and(|next| (&next.line, &next.headers) == (&this.line, &this.headers))
    };
    Vec::from_iter(
        (0..all.len())
            .filter(|index| !is_poll(*index))
            .map(|index| &all[index]),
    )
}

/// The requests of the first execution, divided by whether the second repeats them.
struct Matching<'r> {
    /// Each repeated request, and its repetition.
    twins: Vec<[&'r Recorded; 2]>,
    unmatched: Vec<LeftOut>,
}

/// Pairs each request of the first execution with the one that repeats it.
fn twins(recording: &Recording) -> Matching<'_> {
    let [first, second] = recording
        .executions
        .each_ref()
        .map(|execution| without_polls(execution));
    // A generated name may lack digits, but then the order and the methods still identify it.
    let method = |request: &&Recorded| {
        (
            request.line.split(' ').next().map(String::from),
            request.status,
        )
    };
    if first.iter().map(method).eq(second.iter().map(method)) && is_same_order(&first, &second) {
        return Matching {
            twins: first.into_iter().zip(second).map(Into::into).collect(),
            unmatched: vec![],
        };
    }
    let mut waiting = BTreeMap::<String, VecDeque<_>>::new();
    for request in second {
        waiting
            .entry(outline(request))
            .or_default()
            .push_back(request);
    }
    let twin = |request: &&'_ Recorded| waiting.get_mut(&outline(request))?.pop_front();
    let twins = Vec::from_iter(first.iter().map(twin));
    let unmatched = first.iter().zip(&twins).filter(|(_, twin)| twin.is_none());
    let left_out = |(request, _): (&&Recorded, _)| LeftOut {
        line: request.line.clone(),
        reason: "a second execution of the tests did not repeat it".to_string(),
        has_changes: request.calls.iter().any(|call| call.kind != CallKind::Read),
    };
    let unmatched = unmatched.map(left_out).collect();
    let pairs = first
        .into_iter()
        .zip(twins)
        .filter_map(|(own, twin)| Some([own, twin?]));
    Matching {
        twins: pairs.collect(),
        unmatched,
    }
}

fn is_same_order(first: &[&Recorded], second: &[&Recorded]) -> bool {
    let depth = |request: &&Recorded| request.line.matches('/').count();
    first.iter().map(depth).eq(second.iter().map(depth))
}

fn step_of(request: &Recorded) -> Step {
    let headers = request.headers.iter().cloned();
    let node = request.to.node;
    let port = request.to.port;
    Step {
        send: Line(request.line.clone()),
        endpoint: None,
        operation: None,
        to: Some(Address(node, port)),
        headers: List(headers.map(|(name, value)| Header(name, value)).collect()),
        body: Prose(request.body.clone()),
        binary: request.is_binary,
        keep: List(vec![]),
        varying: List(vec![]),
        wait: Duration::ZERO,
    }
}

/// Returns the parts of a request that differ between the executions. `step` has its variables.
fn generated(both: [&Recorded; 2], step: &Step) -> Vec<Leaf> {
    let [mut own, twin] =
        both.map(|request| sent_leaves(&request.line, &request.headers, &request.body));
    let twin = BTreeMap::from_iter(twin.into_iter().map(|leaf| (leaf.path, leaf.value)));
    own.retain(|leaf| twin.get(&leaf.path) != Some(&leaf.value) && !leaf.path.ends_with("/host"));
    for body in own.iter_mut().filter(|leaf| leaf.value == both[0].body) {
        body.value.clone_from(&step.body.0);
    }
    own
}

fn endpoint_of([own, twin]: [&Recorded; 2]) -> String {
    let own_segments = segments(&own.line);
    let twin_segments = segments(&twin.line);
    let part = |(index, segment): (usize, &&'_ str)| {
        if twin_segments.get(index) == Some(segment) && segment.parse::<u64>().is_err() {
            segment.to_string()
        } else {
            "*".to_string()
        }
    };
    Vec::from_iter(own_segments.iter().enumerate().map(part)).join("/")
}

/// Returns the endpoint of a request that only one execution has.
pub(super) fn general_endpoint(line: &str) -> String {
    let is_id = |segment: &str| {
        segment.matches(|c: char| c.is_ascii_digit()).count()
            > usize::from(segment.starts_with('v'))
    };
    let parts = segments(line)
        .into_iter()
        .map(|segment| if is_id(segment) { "*" } else { segment });
    Vec::from_iter(parts).join("/")
}

/// Returns whether the request is meant to read. That only chooses its place in a script, because every
/// request that [may write](Request::may_write) is paired.
fn is_read(step: &Step, endpoint: &str, operation: &Operation, calls: &[Call]) -> bool {
    let name = endpoint
        .rsplit(['/', '#', '.'])
        .next()
        .unwrap_or_default()
        .trim_start_matches('_');
    let is_first_word = |word: &&str| {
        let (start, rest) = name.split_at_checked(word.len()).unwrap_or_default();
        start.eq_ignore_ascii_case(word) && !rest.starts_with(|c: char| c.is_ascii_lowercase())
    };
    let is_query = step.method() == "POST"
        && QUERIES.iter().any(is_first_word)
        && calls
            .iter()
            .all(|call| matches!(call.kind, CallKind::Read | CallKind::File));
    step.is_safe() || operation.is_query || is_query
}

impl Request {
    /// Returns whether it has made a change, or may have made one in memory.
    pub(super) fn may_write(&self) -> bool {
        self.has_changes || !self.step.is_safe()
    }
}

impl Suite {
    pub(super) fn of(recording: &Recording, except: &[Prose]) -> Suite {
        let suite = Suite::with_mode(recording, except, recording.is_fresh);
        // Such tests reset their database, or insert their records without a request.
        let is_prepared_directly = recording.has_other_protocol && suite.users.is_empty();
        if is_prepared_directly && !suite.is_live {
            Suite::with_mode(recording, except, true)
        } else {
            suite
        }
    }

    fn with_mode(recording: &Recording, except: &[Prose], is_live: bool) -> Suite {
        let Matching { twins, unmatched } = twins(recording);
        let mut values = Values::default();
        let mut requests = Vec::new();
        let mut serials = Serials::default();
        let urls = Vec::from_iter(twins.iter().copied().map(endpoint_of));
        let repeated = urls
            .iter()
            .zip(&twins)
            .map(|(endpoint, &[own, twin])| Repeated {
                endpoint,
                own,
                twin,
            });
        let operations = operations::learn(&Vec::from_iter(repeated));
        for (index, operation) in operations.into_iter().enumerate() {
            let both = twins[index];
            let url = &urls[index];
            let [mut step, mut twin] = both.map(step_of);
            step.operation = operation.selector.clone().map(Prose);
            twin.operation.clone_from(&step.operation);
            let endpoint = operation
                .name
                .as_ref()
                .map_or(url.clone(), |name| format!("{url}#{name}"));
            let [files, twin_files] = both.map(|request| {
                let calls = request
                    .calls
                    .iter()
                    .filter(|call| call.kind == CallKind::File);
                BTreeSet::from_iter(calls.map(|call| call.text.clone()))
            });
            // The port of a server that the tests start is not part of their data.
            for step in [&mut step, &mut twin]
                .into_iter()
                .filter(|_| both[0].to.node == OWN_SERVER)
            {
                step.headers.0.retain(|Header(name, _)| name != "host");
            }
            let mut mentions = values.bind(&mut step, &mut twin);
            serials.bind(index, &mut step, &mut mentions.variables);
            let is_write = !is_read(&step, &endpoint, &operation, &both[0].calls);
            values.add(index, &endpoint, both, is_write, &mentions.variables);
            if is_live && is_write && both[0].status.is_success() {
                serials.add(index, &endpoint, both[0]);
            }
            if is_live {
                serials.find_in(both[0]);
            }
            let variables = mentions.variables.iter().cloned().map(Key::Variable);
            requests.push(Request {
                turn: both[0].turn,
                generated: if is_live {
                    generated(both, &step)
                } else {
                    vec![]
                },
                step,
                operation,
                is_write,
                has_changes: both
                    .iter()
                    .all(|request| request.calls.iter().any(|call| call.kind != CallKind::Read)),
                file_calls: &files & &twin_files,
                is_accepted: both[0].status.is_success(),
                is_exempt: except.iter().any(|pattern| {
                    matches_method(&pattern.0, &endpoint) || matches_method(&pattern.0, url)
                }),
                endpoint,
                calls: both[0].calls.clone(),
                // Work that only one execution had belongs to a timer.
                background: both[0].background.min(both[1].background),
                duration: both[0].end.saturating_sub(both[0].start),
                keys: variables
                    .chain(mentions.names.into_iter().map(Key::Name))
                    .collect(),
                needs: mentions.variables,
            });
        }
        let exchanges = requests.iter().zip(&twins).map(|(request, both)| Exchange {
            endpoint: &request.endpoint,
            is_write: request.is_write,
            both: *both,
        });
        let sent = requests.iter().flat_map(|request| &request.needs);
        let varying = Varying::learn(
            &Vec::from_iter(exchanges),
            sent,
            &values,
            recording.is_fresh,
        );
        let reads = || {
            requests
                .iter()
                .filter(|request| !request.is_write && request.is_accepted)
        };
        let has_noisy_reads = reads().all(|request| request.has_changes);
        let generated = requests.iter().flat_map(|request| &request.generated);
        let mut suite = Suite {
            generated: generated.map(|leaf| leaf.value.clone()).collect(),
            requests,
            users: BTreeMap::new(),
            varying,
            numbered: serials.fields,
            unmatched,
            has_noisy_reads,
            is_live,
            sent: recording.sent.clone(),
        };
        suite.note_pauses(&twins);
        suite.index_keys();
        suite
    }

    /// Makes each write wait for as long as the suite did until its next write.
    fn note_pauses(&mut self, twins: &[[&Recorded; 2]]) {
        let mut next_write = twins.last().map_or(Duration::ZERO, |pair| pair[0].start);
        let mut busy = Duration::ZERO;
        for (request, [recorded, _]) in self.requests.iter_mut().zip(twins).rev() {
            busy += request.duration;
            if request.is_write {
                let pause = next_write.saturating_sub(recorded.start + std::mem::take(&mut busy));
                if pause >= PAUSES[0] {
                    request.step.wait = whole_micros(pause.min(PAUSES[1]));
                }
                next_write = recorded.start;
            }
        }
    }

    fn index_keys(&mut self) {
        let needs = self
            .requests
            .iter()
            .flat_map(|request| request.needs.clone());
        for variable in Vec::from_iter(needs) {
            self.requests[variable.producer]
                .keys
                .insert(Key::Variable(variable));
        }
        for (index, request) in self.requests.iter().enumerate() {
            for key in &request.keys {
                self.users.entry(key.clone()).or_default().push(index);
            }
        }
    }

    /// Returns whether `key` belongs to one test, and not to the whole suite as a shared login does.
    pub(super) fn is_local(&self, key: &Key) -> bool {
        let users = self.users.get(key).map_or(&[][..], Vec::as_slice);
        (users.first().zip(users.last())).is_some_and(|(first, last)| last - first <= TEST_LENGTH)
    }

    /// Returns the local keys of the request with this index that another request has too.
    pub(super) fn local_keys(&self, index: usize) -> impl Iterator<Item = &Key> {
        let keys = self.requests[index].keys.iter();
        keys.filter(|key| self.users[*key].len() > 1 && self.is_local(key))
    }

    /// Returns whether one request has the other's path as the start of its own.
    fn are_nested(&self, a: usize, b: usize) -> bool {
        let [own, other] = [a, b].map(|index| segments(&self.requests[index].step.send.0));
        let parts = own[1..].iter().zip(&other[1..]);
        parts
            .filter(|(own, other)| !own.is_empty() && !other.is_empty())
            .all(|(a, b)| a == b)
    }

    /// Returns whether two requests have a local key in common. The data of a live suite often has
    /// fixed names, so nearby requests with nested paths count too.
    pub(super) fn share_data(&self, a: usize, b: usize) -> bool {
        let mut keys = self.local_keys(a);
        keys.any(|key| self.requests[b].keys.contains(key))
            || (self.is_live && a.abs_diff(b) <= DISTANCE_MAX && self.are_nested(a, b))
    }

    /// Returns whether two requests share data that few others use, or if one has the other's path as
    /// the start of its own.
    pub(super) fn are_close(&self, a: usize, b: usize) -> bool {
        let is_rare = |key: &&Key| self.users[*key].len() <= USERS_MAX;
        (self.local_keys(a).filter(is_rare)).any(|key| self.requests[b].keys.contains(key))
            || (self.are_nested(a, b) && self.share_data(a, b))
    }

    /// Returns whether the request has no local key, so that its data is unknown.
    pub(super) fn is_unplaced(&self, index: usize) -> bool {
        self.local_keys(index).next().is_none()
    }
}
