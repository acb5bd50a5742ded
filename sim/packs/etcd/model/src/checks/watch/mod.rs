//! The `watch` checker: watches honour etcd's API guarantees.
//!
//! ```text
//!   revision    4     5     6     7     8
//!   put         a     b     a     -     a
//!   watch a*    |=====from 5: a@6 ... progress 7 | from 8: a@8
//! ```
//!
//! * **Filter**: a watch delivers only the requested keys and kinds of change, from the requested
//!   revision onwards.
//! * **Ordered, unique, atomic**: revisions never decrease, no change is delivered twice, and all
//!   changes of a revision are in one response.
//! * **Bookmarkable**: after a progress notification, no change at or below its revision is
//!   delivered, and no compaction at or below it cancels the watch.
//! * **Reliable, resumable**: between its start and its last event or progress notification, a
//!   watch delivers every change that a write's response or another watch shows.
//! * **Create revision**: version and create revision are consistent, and a key that is recreated
//!   gets a new create revision.
//! * **Previous value**: an event includes the correct previous value, unless that was compacted.
//! * Every delivered value was written by a client, and all watches agree on each change.
//!
//! [`streams`] checks the protocol of a stream with several watches, and assigns each response to its
//! watch.
//!
//! A first pass checks each stream in order. A second pass compares all delivered changes with the
//! writes in the history.
//!
//! The checker cannot detect a missed change that was neither acknowledged nor delivered by any
//! watch. It requires previous values only if nodes report their compactions. A history in which no
//! watch has delivered a change is never valid: see [`silence`].

mod demand;
mod silence;
mod streams;

use crate::checks::slack::Slack;
use crate::checks::{Checker, Verdict, Witness, applies, check_each_shard, writes};
use crate::ops::{
    ChangeKind, ClientId, EntryKind, Observation, Op, OpId, SimTime, StreamEvent, View, WatchEvent,
    abbreviate,
    call::{Call, PRIVATE_PREFIX, WatchCreate},
};
pub(super) use demand::demand;
use squall_collections::{Collect, LookupSet};
use squall_judge::Sink;
use std::collections::BTreeMap;

pub(crate) const CHECKER: Checker = Checker {
    name: "watch",
    client_side: true,
    prefix: true,
    about: "a watch delivers every matching change exactly once and in order; all changes of \
            one revision arrive in the same response",
    applies: &|view| {
        applies(view, |view| view.requests().any(is_watch))
            && (applies(view, silence::has_delivery)
                || check_all(view, |_| Sink::default()) != Verdict::Valid)
    },
    check: &|view| check_all(view, |view| Sink::of(view)),
};

fn is_watch(op: &Op) -> bool {
    matches!(op, Op::Watch { .. }) || matches!(op.call(), Some(Call::Watch(_)))
}

/// The response that has confirmed the creation of a watch.
#[derive(Clone, Copy)]
struct Creation {
    at: SimTime,
    /// The revision that the node had then.
    revision: u64,
}

/// The operation that created a watch, and a number that distinguishes its watches.
type WatchKey = (OpId, usize);

/// The request and the progress of one watch.
struct WatchState<'h> {
    client: ClientId,
    prefix: &'h str,
    /// Whether only the key that equals `prefix` is watched.
    single: bool,
    without: Option<ChangeKind>,
    /// The complete request of a watch that shares its stream. It overrides `single` and `without`.
    create: Option<&'h WatchCreate>,
    /// The first revision to deliver. For a watch without a start revision, it is unknown until the
    /// watch is created.
    from: Option<u64>,
    created: Option<Creation>,
    is_canceled: bool,
    /// Whether a violation of this watch was set aside, after which its state is unknown.
    has_failed: bool,
    /// The revision of the last delivered change.
    delivered: u64,
    /// Whether the last response was a fragment, so that more changes of `delivered` may follow.
    is_in_fragment: bool,
    /// The revision of the last progress notification.
    progress: u64,
    /// The revision and the key of every delivered change.
    changes: LookupSet<(u64, &'h str)>,
}

impl<'h> WatchState<'h> {
    /// Returns the state of an unfiltered watch on `prefix` whose creation is not confirmed yet.
    fn new(client: ClientId, prefix: &'h str, from: Option<u64>) -> WatchState<'h> {
        WatchState {
            client,
            prefix,
            single: false,
            without: None,
            create: None,
            from,
            created: None,
            is_canceled: false,
            has_failed: false,
            delivered: 0,
            is_in_fragment: false,
            progress: 0,
            changes: LookupSet::default(),
        }
    }

    /// Returns whether the watch must deliver a change that sets `key` to `value`.
    fn matches(&self, key: &str, value: Option<&str>) -> bool {
        if let Some(create) = self.create {
            return create.matches(key, value);
        }
        let is_key = if self.single {
            key == self.prefix
        } else {
            key.starts_with(self.prefix)
        };
        is_key && self.without != Some(ChangeKind::of(value))
    }

    /// Describes the watch's keys, filter and client for a violation message.
    fn describe(&self) -> String {
        if let Some(create) = self.create {
            return format!("{create} by {}", self.client);
        }
        let all = if self.single { "" } else { "*" };
        let without = self
            .without
            .map_or(String::new(), |kind| format!(" without {}", kind.as_str()));
        format!("watch {}{all}{without} by {}", self.prefix, self.client)
    }

    /// Returns the lowest revision that the watch may deliver next, given its start revision and
    /// the changes delivered so far. Ignores progress notifications.
    fn next_revision(&self) -> u64 {
        self.from
            .unwrap_or(0)
            .max(self.delivered + u64::from(!self.is_in_fragment))
    }
}

/// A change, and the watch that delivered it first.
struct Delivery<'h> {
    event: &'h WatchEvent,
    by: OpId,
    /// Whether the history shows every value that may have been written to the key.
    has_known_writers: bool,
}

type Violation = Box<Witness>;

fn violation(kind: &'static str, at: SimTime, ops: &[OpId], summary: String) -> Violation {
    Box::new(Witness::new(kind, at, ops.to_vec(), summary))
}

/// Checks every shard. `sink_of` returns the sink that may set its violations aside.
fn check_all(view: &squall_history::View<'_>, sink_of: fn(&View<'_>) -> Sink) -> Verdict {
    match check_each_shard(view, |view| check(view, sink_of(view))) {
        Verdict::Valid if !applies(view, silence::has_delivery) => {
            check_each_shard(view, silence::check)
        }
        verdict => verdict,
    }
}

fn check(view: &View<'_>, sink: Sink) -> Verdict {
    match Watches::check_streams(view, sink).and_then(|watches| watches.check_against_writes(view))
    {
        Ok(()) => Verdict::Valid,
        Err(witness) => Verdict::Invalid(witness),
    }
}

#[derive(Default)]
struct Watches<'h> {
    by_op: BTreeMap<WatchKey, WatchState<'h>>,
    deliveries: BTreeMap<(u64, &'h str), Delivery<'h>>,
    /// The time of the last stream message.
    last: SimTime,
    /// The highest compaction revision that a node reported, or `None` if none did. Nodes report it
    /// at startup and after each compaction.
    compacted: Option<u64>,
    /// Whether a node reported that the shard being checked moved away from its replica group.
    have_moved: bool,
    sink: Sink,
}

impl<'h> Watches<'h> {
    /// Fails with `violation`, unless the sink accepts it.
    fn report(&self, violation: Violation) -> Result<(), Violation> {
        if self.sink.push_witness(&violation) {
            Ok(())
        } else {
            Err(violation)
        }
    }

    /// Checks each watch's stream by itself, and collects the delivered changes.
    fn check_streams(view: &View<'h>, sink: Sink) -> Result<Watches<'h>, Violation> {
        let mut watches = Watches {
            sink,
            ..Watches::default()
        };
        let mut streams = streams::Streams::new(view.is_shard(), Slack::of(view.entries()));
        for (_, entry) in view.entries() {
            if streams.consume(entry, &mut watches)? {
                continue;
            }
            match &entry.what {
                EntryKind::Invoke {
                    client,
                    op,
                    ask:
                        Op::Watch {
                            prefix,
                            from,
                            single,
                            without,
                            ..
                        },
                } => {
                    let watch = WatchState {
                        single: *single,
                        without: *without,
                        ..WatchState::new(*client, prefix, *from)
                    };
                    watches.by_op.insert((*op, 0), watch);
                }
                EntryKind::Node {
                    saw: Observation::Forgot { before: revision },
                    ..
                } => watches.compacted = watches.compacted.max(Some(*revision)),
                EntryKind::Node {
                    saw: Observation::Shard { here: false, .. },
                    ..
                } => watches.have_moved = true,
                EntryKind::Heard {
                    op,
                    heard: response,
                } => {
                    watches.last = entry.t;
                    watches.on_response(entry.t, (*op, 0), response)?;
                }
                _ => {}
            }
        }
        streams.check_leases()?;
        Ok(watches)
    }

    fn on_response(
        &mut self,
        at: SimTime,
        key: WatchKey,
        response: &'h StreamEvent,
    ) -> Result<(), Violation> {
        self.check_response(at, key, response).or_else(|violation| {
            self.by_op
                .entry(key)
                .and_modify(|watch| watch.has_failed = true);
            self.report(violation)
        })
    }

    fn check_response(
        &mut self,
        at: SimTime,
        key: WatchKey,
        response: &'h StreamEvent,
    ) -> Result<(), Violation> {
        // Ignore the observe streams of elections.
        let Some(watch) = self.by_op.get_mut(&key).filter(|watch| !watch.has_failed) else {
            return Ok(());
        };
        let op = key.0;
        let label = format!("{op} ({})", watch.describe());
        let fail =
            |kind, summary: String| Err(violation(kind, at, &[op], format!("{label} {summary}")));
        if watch.is_canceled {
            return fail(
                "response-after-cancel",
                format!("received a response after it was canceled: {response}"),
            );
        }
        match response {
            StreamEvent::Created { .. } if watch.created.is_some() => {
                return fail("created-twice", "was created twice".to_string());
            }
            StreamEvent::Created { revision } => {
                watch.created = Some(Creation {
                    at,
                    revision: *revision,
                });
                watch.from.get_or_insert(revision + 1);
            }
            // etcd addresses a requested progress notification to the stream (watch id -1). Unlike
            // events, it is not held back until the created response, so it does not apply to this
            // watch yet.
            StreamEvent::Progress { .. } if watch.created.is_none() => {}
            StreamEvent::Events { .. } if watch.created.is_none() => {
                return fail(
                    "event-before-created",
                    format!("received events before its creation was confirmed: {response}"),
                );
            }
            StreamEvent::Progress { revision } => {
                // A notification may be older than a change that was already delivered, because
                // etcd queues them separately. So compare only with earlier notifications.
                if *revision < watch.progress {
                    let before = watch.progress;
                    return fail(
                        "progress-regressed",
                        format!(
                            "received a progress notification for revision {revision} after one \
                             for revision {before}"
                        ),
                    );
                }
                watch.progress = *revision;
            }
            // After a shard move, the new group delivers the remaining changes.
            StreamEvent::Canceled { moved: true, .. } if self.have_moved => {
                watch.is_canceled = true
            }
            StreamEvent::Canceled { compacted, .. } => {
                watch.is_canceled = true;
                if *compacted == 0 && watch.created.is_some() {
                    return fail(
                        "spurious-cancel",
                        format!("was canceled, but not because of a compaction: {response}"),
                    );
                }
                if *compacted > 0 && *compacted <= watch.next_revision() {
                    let next = watch.next_revision();
                    let text = format!(
                        "was canceled by a compaction at revision {compacted}, although the \
                         next revision that it needed was {next}"
                    );
                    return fail("spurious-cancel", text);
                }
                if let Some(highest) = self.compacted.filter(|highest| compacted > highest) {
                    let text = format!(
                        "was canceled by a compaction at revision {compacted}, but no node has \
                         compacted beyond revision {highest}"
                    );
                    return fail("spurious-cancel", text);
                }
                // The watch still needed a compacted revision, so its progress notification was
                // premature.
                if *compacted > 0 && *compacted <= watch.progress {
                    let progress = watch.progress;
                    let text = format!(
                        "was canceled by a compaction at revision {compacted}, after a progress \
                         notification for revision {progress}"
                    );
                    return fail("event-after-progress", text);
                }
            }
            StreamEvent::Events { revision, events } => {
                self.on_events(at, key, *revision, events)?
            }
            StreamEvent::Observing | StreamEvent::Leader { .. } | StreamEvent::Watching(_) => {}
        }
        Ok(())
    }

    /// Checks the changes in one response whose header revision is `header`.
    fn on_events(
        &mut self,
        at: SimTime,
        key: WatchKey,
        header: u64,
        events: &'h [WatchEvent],
    ) -> Result<(), Violation> {
        let op = key.0;
        let watch = self
            .by_op
            .get_mut(&key)
            .expect("the operation must belong to a known watch");
        let label = format!("{op} ({})", watch.describe());
        let before = watch.delivered;
        for event in events {
            let change = format!("{} at revision {}", event.key, event.revision);
            let fail = |kind, why: String| {
                Err(violation(
                    kind,
                    at,
                    &[op],
                    format!("{label} received {change}, {why}"),
                ))
            };
            if !watch.matches(&event.key, event.value.as_deref()) {
                return fail(
                    "filter",
                    "which does not match the watch's key or filter".to_string(),
                );
            }
            if let Some(from) = watch.from.filter(|from| event.revision < *from) {
                return fail(
                    "filter",
                    format!("although the watch starts at revision {from}"),
                );
            }
            if event.revision <= watch.progress {
                return fail(
                    "event-after-progress",
                    format!(
                        "after a progress notification for revision {}",
                        watch.progress
                    ),
                );
            }
            if event.revision > header {
                return fail(
                    "event-newer-than-header",
                    format!("in a response with header revision {header}"),
                );
            }
            if !watch.changes.insert((event.revision, &event.key)) {
                return fail("unique", "for the second time".to_string());
            }
            if event.revision == before && !watch.is_in_fragment {
                return fail(
                    "atomic",
                    "although an earlier response had other changes of that revision".to_string(),
                );
            }
            if event.revision < watch.delivered {
                return fail("ordered", format!("after revision {}", watch.delivered));
            }
            watch.delivered = event.revision;
            if let Some(why) = metadata_error(event) {
                return fail("versions", why);
            }
            let existed = event.value.is_none() || event.version > 1;
            if existed
                && watch.create.is_none_or(|create| create.prev_kv)
                && event.before.is_none()
                && self.compacted.is_some_and(|floor| event.revision > floor)
            {
                return fail("missing-prev-kv", "without its previous value".to_string());
            }
            let known = self
                .deliveries
                .entry((event.revision, &event.key))
                .or_insert(Delivery {
                    event,
                    by: op,
                    has_known_writers: event.key.starts_with(watch.prefix)
                        && !event.key.starts_with(PRIVATE_PREFIX),
                });
            // Keep the event with the previous value, so that the value is checked.
            if known.event.before.is_none()
                && known.event.value == event.value
                && (known.event.created, known.event.version) == (event.created, event.version)
            {
                (known.event, known.by) = (event, op);
            }
            let same = |t: &WatchEvent| (t.value.clone(), t.created, t.version);
            let has_other_previous = event.before.is_some() && known.event.before != event.before;
            if same(known.event) != same(event) || has_other_previous {
                let (by, other) = (known.by, known.event);
                return Err(violation(
                    "disagreement",
                    at,
                    &[by, op],
                    match (&event.before, &other.before) {
                        (Some(this), Some(that)) if this != that => format!(
                            "{label} received {event} with the previous value {this}, but {by} \
                             received the previous value {that}"
                        ),
                        _ => format!("{label} received {event}, but {by} received {other}"),
                    },
                ));
            }
        }
        Ok(())
    }

    /// Checks the changes that all watches delivered against each other and against the writes.
    fn check_against_writes(&self, view: &View<'h>) -> Result<(), Violation> {
        let ops = view.ops();
        let mut written: BTreeMap<(u64, String), (Option<String>, OpId)> = BTreeMap::new();
        let mut possible: LookupSet<(String, String)> = LookupSet::default();
        for op in ops {
            if let Some(revision) = op.position {
                written.extend(
                    writes::acknowledged(op)
                        .into_iter()
                        .map(|(key, value)| ((revision, key), (value, op.id))),
                );
            }
            possible.extend(writes::possible(op));
        }
        for ((revision, key), delivery) in &self.deliveries {
            let Delivery { event, by, .. } = delivery;
            let holds = |value: &Option<String>| {
                value.as_deref().map_or("(deleted)".to_string(), abbreviate)
            };
            let change = format!(
                "{by} received {key} = {} at revision {revision}",
                holds(&event.value)
            );
            if let Some((value, op)) = written.get(&(*revision, key.to_string()))
                && *value != event.value
            {
                self.report(violation(
                    "wrong-value",
                    self.last,
                    &[*by, *op],
                    format!("{change}, but {op} wrote {}", holds(value)),
                ))?;
            }
            let value = event
                .value
                .iter()
                .chain(event.before.as_ref().map(|b| &b.value));
            if let Some(value) = value
                .filter(|_| delivery.has_known_writers)
                .find(|value| !possible.contains(&(key.to_string(), (*value).clone())))
            {
                self.report(violation(
                    "invented",
                    self.last,
                    &[*by],
                    format!("{change}, but no operation wrote {}", abbreviate(value)),
                ))?;
            }
            if let Some(before) = &event.before
                && let Some(at) = self.change_between(&written, key, before.revision, *revision)
            {
                let text = format!(
                    "{change} with a previous value from revision {}, but revision {at} also \
                     changed the key",
                    before.revision
                );
                self.report(violation("wrong-prev-kv", self.last, &[*by], text))?;
            }
            if let Some(before) = &event.before
                && let Some(known) = self.deliveries.get(&(before.revision, key))
                && known.event.value.as_ref() != Some(&before.value)
            {
                let text = format!(
                    "{change} with the previous value {before}, but {} received a different \
                     value for that earlier revision",
                    known.by
                );
                self.report(violation(
                    "wrong-prev-kv",
                    self.last,
                    &[*by, known.by],
                    text,
                ))?;
            }
        }
        self.check_create_revisions(&written)?;
        self.check_no_gaps(&written)
    }

    /// Checks that a key that is written after its deletion has a new create revision.
    fn check_create_revisions(
        &self,
        written: &BTreeMap<(u64, String), (Option<String>, OpId)>,
    ) -> Result<(), Violation> {
        let event = self
            .deliveries
            .iter()
            .filter(|(_, known)| known.event.value.is_none())
            .map(|((at, key), known)| ((*key, *at), known.by));
        let done = written
            .iter()
            .filter(|(_, (value, _))| value.is_none())
            .map(|((at, key), (_, op))| ((key.as_str(), *at), *op));
        let deleted: BTreeMap<(&str, u64), OpId> = event.chain(done).collect_map();
        for ((revision, key), Delivery { event, by, .. }) in self
            .deliveries
            .iter()
            .filter(|(_, known)| known.event.value.is_some())
        {
            if let Some(((_, at), op)) = deleted
                .range((*key, event.created)..(*key, *revision))
                .next()
            {
                let text = format!(
                    "{by} received {key} at revision {revision} with create revision {}, but \
                     {op} shows that the key was deleted at revision {at}",
                    event.created
                );
                self.report(violation("is-create", self.last, &[*by, *op], text))?;
            }
        }
        Ok(())
    }

    /// Returns a revision strictly between `after` and `before` at which `key` is known to have
    /// changed.
    fn change_between(
        &self,
        written: &BTreeMap<(u64, String), (Option<String>, OpId)>,
        key: &str,
        after: u64,
        before: u64,
    ) -> Option<u64> {
        (after + 1..before.min(after + 10_000)).find(|r| {
            self.deliveries.contains_key(&(*r, key)) || written.contains_key(&(*r, key.to_string()))
        })
    }

    fn check_no_gaps(
        &self,
        written: &BTreeMap<(u64, String), (Option<String>, OpId)>,
    ) -> Result<(), Violation> {
        let known = self
            .deliveries
            .iter()
            .map(|(change, known)| (*change, (known.event.value.as_deref(), known.by)));
        let mut all: BTreeMap<(u64, &str), (Option<&str>, OpId)> = known.collect_map();
        all.extend(written.iter().map(|((revision, key), (value, op))| {
            ((*revision, key.as_str()), (value.as_deref(), *op))
        }));
        for ((id, _), watch) in &self.by_op {
            let Some(from) = watch
                .from
                .filter(|_| watch.created.is_some() && !watch.has_failed)
            else {
                continue;
            };
            let complete = watch.delivered.saturating_sub(watch.is_in_fragment.into());
            let upto = complete.max(watch.progress);
            if upto < from {
                continue;
            }
            let due = all
                .range((from, "")..(upto + 1, ""))
                .filter(|((_, key), (value, _))| watch.matches(key, *value));
            let mut due = due.filter(|(change, _)| !watch.changes.contains(change));
            if let Some(((revision, key), (_, by))) = due.next() {
                let label = format!("{id} ({}, from {from})", watch.describe());
                let text = format!(
                    "{label} reached revision {upto}, but missed the change to {key} at \
                     revision {revision} (see {by})"
                );
                self.report(violation("missed-event", self.last, &[*id, *by], text))?;
            }
        }
        Ok(())
    }
}

/// Describes the inconsistency between an event's revisions and versions, if there is one.
fn metadata_error(event: &WatchEvent) -> Option<String> {
    let WatchEvent {
        revision,
        created,
        version,
        before,
        ..
    } = event;
    if let Some(before) = before
        && before.revision >= *revision
    {
        return Some(format!(
            "with a previous value from revision {}",
            before.revision
        ));
    }
    if event.value.is_none() {
        return (*created != 0 || *version != 0).then(|| {
            format!("as a deletion with create revision {created} and version {version}")
        });
    }
    if *version == 0
        || *created == 0
        || created > revision
        || (*version == 1) != (created == revision)
    {
        return Some(format!(
            "with inconsistent create revision {created} and version {version}"
        ));
    }
    let fits = before
        .as_ref()
        .is_none_or(|b| b.created == *created && b.version + 1 == *version);
    (!fits).then(|| {
        let before = before.as_ref().map_or(String::new(), |before| {
            format!(", which do not follow from {before}")
        });
        format!("with create revision {created} and version {version}{before}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{Entry, NodeId, Output, PrevKeyValue};

    /// Checks a script with these steps:
    ///
    /// * `put 3 a v`, `del 3 a`: a write that is acknowledged at revision 3.
    /// * `try a v`: a put with an unknown outcome.
    /// * `watch 1 a 3`, `watch 1 a now`: the invocation of watch 1.
    /// * `created 1 2`: the created response, at revision 2.
    /// * `events 1 4 a=v@3 b=-@4`: events in a response with header revision 4.
    /// * `progress 1 5`: a progress notification.
    /// * `end 1 7`, `moved 1`: a cancellation by a compaction or by a shard move.
    /// * `leaves 7`: a node reports that shard 7 left its group.
    /// * `close 1 500`: the end of watch 1, 500 ms after the previous step.
    fn verdict(script: &str) -> &'static str {
        verdict_with(script, &Sink::default())
    }

    fn verdict_with(script: &str, sink: &Sink) -> &'static str {
        let check_typed = |view: &View<'_>| check(view, Sink::of(view));
        kind_of(sink.check(&history_of(script), |view| {
            View::with_typed(view, check_typed).unwrap()
        }))
    }

    fn kind_of(verdict: Verdict) -> &'static str {
        match verdict {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    fn history_of(script: &str) -> Vec<squall_history::Entry> {
        let mut history = Vec::new();
        let mut now = SimTime(1);
        let mut next = 100;
        let mut versions: BTreeMap<String, Vec<(u64, String)>> = BTreeMap::new();
        for line in script.split("; ") {
            let words: Vec<&str> = line.split(' ').collect();
            let id = |w: &str| OpId(w.parse().unwrap());
            let n = |w: &str| w.parse::<u64>().unwrap();
            let receive = |op: &str, receive| {
                vec![EntryKind::Heard {
                    op: id(op),
                    heard: receive,
                }]
            };
            let kinds = match words[..] {
                ["put", revision, key, value] => {
                    next += 1;
                    let request = Op::Put {
                        key: key.into(),
                        value: value.into(),
                    };
                    let done = EntryKind::Ok {
                        op: OpId(next),
                        output: Output::Done,
                        position: Some(n(revision)),
                    };
                    vec![
                        EntryKind::Invoke {
                            client: ClientId(9),
                            op: OpId(next),
                            ask: request,
                        },
                        done,
                    ]
                }
                ["try", key, value] => {
                    next += 1;
                    vec![EntryKind::Invoke {
                        client: ClientId(9),
                        op: OpId(next),
                        ask: Op::Put {
                            key: key.into(),
                            value: value.into(),
                        },
                    }]
                }
                ["watch", op, prefix, from, ref how @ ..] => {
                    let without = how.iter().find_map(|how| match *how {
                        "-puts" => Some(ChangeKind::Puts),
                        "-deletes" => Some(ChangeKind::Deletes),
                        _ => None,
                    });
                    let (from, single) = (from.parse().ok(), how.contains(&"single"));
                    let request = Op::Watch {
                        prefix: prefix.into(),
                        from,
                        duration_ms: 1,
                        progress: true,
                        single,
                        without,
                    };
                    vec![EntryKind::Invoke {
                        client: ClientId(1),
                        op: id(op),
                        ask: request,
                    }]
                }
                ["created", op, revision] => receive(
                    op,
                    StreamEvent::Created {
                        revision: n(revision),
                    },
                ),
                ["close", op, millis] => {
                    now.0 += n(millis) * 1_000_000;
                    vec![EntryKind::Ok {
                        op: id(op),
                        output: Output::Watched { next: 0 },
                        position: None,
                    }]
                }
                ["compact", revision] => vec![EntryKind::Node {
                    node: NodeId(1),
                    saw: Observation::Forgot {
                        before: n(revision),
                    },
                }],
                // An event with explicit metadata and no previous value.
                ["bare", op, change] => {
                    let (key, rest) = change.split_once('=').unwrap();
                    let numbers: Vec<u64> = rest
                        .split('@')
                        .skip(1)
                        .flat_map(|n| n.split(','))
                        .map(n)
                        .collect();
                    let value =
                        Some(rest.split('@').next().unwrap().to_string()).filter(|v| v != "-");
                    let [revision, created, version] = numbers[..] else {
                        panic!("{line}")
                    };
                    receive(
                        op,
                        StreamEvent::Events {
                            revision,
                            events: vec![WatchEvent {
                                key: key.into(),
                                value,
                                revision,
                                created,
                                version,
                                before: None,
                            }],
                        },
                    )
                }
                ["del", revision, key] => {
                    next += 1;
                    let done = EntryKind::Ok {
                        op: OpId(next),
                        output: Output::Deleted { count: 1 },
                        position: Some(n(revision)),
                    };
                    vec![
                        EntryKind::Invoke {
                            client: ClientId(9),
                            op: OpId(next),
                            ask: Op::Delete { key: key.into() },
                        },
                        done,
                    ]
                }
                ["progress", op, revision] => receive(
                    op,
                    StreamEvent::Progress {
                        revision: n(revision),
                    },
                ),
                ["end", op, compacted] => receive(
                    op,
                    StreamEvent::Canceled {
                        compacted: n(compacted),
                        why: String::new(),
                        moved: false,
                    },
                ),
                ["moved", op] => receive(
                    op,
                    StreamEvent::Canceled {
                        compacted: 0,
                        why: String::new(),
                        moved: true,
                    },
                ),
                ["leaves", shard] => {
                    let observation = Observation::Shard {
                        shard: n(shard),
                        epoch: 2,
                        here: false,
                        holds: 0,
                    };
                    vec![EntryKind::Node {
                        node: NodeId(1),
                        saw: observation,
                    }]
                }
                ["events", op, revision, ref changes @ ..] => {
                    let to_event = |change: &&str| {
                        let (key, rest) = change.split_once('=').unwrap();
                        let (value, at) = rest.split_once('@').unwrap();
                        let of_key = versions.entry(key.to_string()).or_default();
                        if of_key.iter().all(|(r, _)| *r != n(at)) {
                            of_key.push((n(at), value.to_string()));
                        }
                        let index = of_key.iter().position(|(r, _)| *r == n(at)).unwrap();
                        let made = of_key[..index]
                            .iter()
                            .rposition(|(_, v)| v == "-")
                            .map_or(0, |i| i + 1);
                        let (created, version) = (of_key[made].0, (index - made + 1) as u64);
                        let before = (index > made).then(|| PrevKeyValue {
                            value: of_key[index - 1].1.clone(),
                            revision: of_key[index - 1].0,
                            created,
                            version: version - 1,
                        });
                        let value = (value != "-").then(|| value.to_string());
                        let (created, version) = if value.is_some() {
                            (created, version)
                        } else {
                            (0, 0)
                        };
                        WatchEvent {
                            key: key.into(),
                            value,
                            revision: n(at),
                            created,
                            version,
                            before,
                        }
                    };
                    receive(
                        op,
                        StreamEvent::Events {
                            revision: n(revision),
                            events: changes.iter().map(to_event).collect(),
                        },
                    )
                }
                _ => panic!("{line}"),
            };
            history.extend(kinds.into_iter().map(|what| Entry { t: now, what }));
        }
        Vec::from_iter(history.into_iter().map(Entry::untyped))
    }

    #[test]
    fn watches_that_deliver_nothing_are_never_valid() {
        let thrice = |steps: &str| {
            let watches = ["1", "2", "3"].map(|id| steps.replace('#', id));
            format!("put 3 a x; {}", watches.join("; "))
        };
        let starved = thrice("watch # a 3; created # 3; close # 500");
        for (script, expected) in [
            (starved.clone(), Some("unknown")),
            (
                starved.clone() + "; watch 4 a 3; created 4 3; events 4 3 a=x@3",
                Some("valid"),
            ),
            (
                starved + "; watch 4 a 3; created 4 3; progress 4 3",
                Some("missed-event"),
            ),
            // These have tested nothing, but are no sign of a bug.
            (thrice("watch # a 3; created # 3; close # 50"), None),
            (thrice("watch # a 3; created # 2; close # 500"), None),
            (
                thrice("watch # b 3; created # 3; progress # 3; close # 500"),
                None,
            ),
        ] {
            let history = history_of(&script);
            let view = squall_history::View::new(&history);
            let found = (CHECKER.applies)(&view).then(|| kind_of((CHECKER.check)(&view)));
            assert_eq!(found, expected, "{script}");
        }
    }

    #[test]
    fn a_violation_of_one_watch_hides_none_of_another() {
        let script = "put 3 a x; put 4 a y; watch 1 a 3; created 1 4; events 1 4 a=x@3; \
            events 1 4 a=x@3; progress 1 4; watch 2 a 3; created 2 4; progress 2 4";
        let sink = Sink::new("watch", 9);
        assert_eq!(verdict_with(script, &sink), "valid");
        assert_eq!(
            Vec::from_iter(sink.take().iter().map(|finding| finding.kind)),
            ["unique", "missed-event"]
        );
    }

    #[test]
    fn classifies_watch_histories() {
        for (script, expect) in [
            (
                "watch 1 a now; created 1 2; put 3 a x; events 1 3 a=x@3; put 4 b y; put 5 a z; \
                 events 1 5 a=z@5; progress 1 9",
                "valid",
            ),
            (
                "put 2 a x; watch 1 a 2; created 1 2; events 1 2 a=x@2",
                "valid",
            ),
            (
                "try a x; watch 1 a 2; created 1 2; events 1 2 a=x@2; put 3 a y; events 1 3 a=y@3",
                "valid",
            ),
            ("watch 1 a now; created 1 2; events 1 3 a=x@3", "invented"),
            (
                "put 3 b x; watch 1 a 2; created 1 2; events 1 3 b=x@3",
                "filter",
            ),
            (
                "put 3 a x; watch 1 a 4; created 1 4; events 1 4 a=x@3",
                "filter",
            ),
            (
                "put 3 a x; put 4 a y; watch 1 a 3; created 1 4; events 1 4 a=x@3 a=y@4",
                "valid",
            ),
            (
                "put 3 a x; put 4 a y; watch 1 a 3; created 1 4; events 1 4 a=x@3; \
                 events 1 4 a=x@3",
                "unique",
            ),
            (
                "try a x; try ab y; watch 1 a 3; created 1 3; events 1 3 a=x@3; events 1 3 ab=y@3",
                "atomic",
            ),
            (
                "try a x; try ab y; watch 1 a 3; created 1 3; events 1 3 a=x@3 ab=y@3",
                "valid",
            ),
            (
                "put 3 a x; put 4 ab y; watch 1 a 3; created 1 4; events 1 4 ab=y@4; \
                 events 1 4 a=x@3",
                "ordered",
            ),
            (
                "put 3 a x; watch 1 a 3; created 1 3; progress 1 3; events 1 3 a=x@3",
                "event-after-progress",
            ),
            (
                "put 3 a x; watch 1 a 3; created 1 3; progress 1 2; events 1 3 a=x@3",
                "valid",
            ),
            (
                "put 3 a x; watch 1 a 3; created 1 3; events 1 3 a=x@3; progress 1 2",
                "valid",
            ),
            (
                "put 3 a x; put 4 ab y; watch 1 a 3 single; created 1 4; events 1 3 a=x@3; \
                 progress 1 4",
                "valid",
            ),
            (
                "put 3 a x; put 4 ab y; watch 1 a 3 single; created 1 4; events 1 3 a=x@3; \
                 events 1 4 ab=y@4",
                "filter",
            ),
            (
                "put 3 a x; put 4 ab y; watch 1 ab 3 single; created 1 4; progress 1 4",
                "missed-event",
            ),
            (
                "put 3 a x; del 4 a; watch 1 a 3 -deletes; created 1 4; events 1 3 a=x@3; \
                 progress 1 4",
                "valid",
            ),
            (
                "put 3 a x; del 4 a; watch 1 a 3 -deletes; created 1 4; events 1 3 a=x@3; \
                 events 1 4 a=-@4",
                "filter",
            ),
            (
                "put 3 a x; del 4 a; watch 1 a 3 -puts; created 1 4; progress 1 4",
                "missed-event",
            ),
            (
                "watch 1 a 3; created 1 3; progress 1 5; progress 1 4",
                "progress-regressed",
            ),
            ("watch 1 a 3; created 1 3; end 1 0", "spurious-cancel"),
            ("watch 1 a 3; created 1 3; moved 1", "spurious-cancel"),
            ("watch 1 a 3; created 1 3; leaves 7; moved 1", "valid"),
            (
                "put 3 a x; put 4 a y; watch 1 a 3; created 1 5; events 1 3 a=x@3; \
                 events 1 5 a=z@5; \
                 try a z",
                "wrong-prev-kv",
            ),
            (
                "put 3 a x; put 4 a y; watch 1 a 3; created 1 4; events 1 4 a=y@4",
                "missed-event",
            ),
            (
                "put 3 a x; watch 1 a 3; created 1 4; progress 1 4",
                "missed-event",
            ),
            ("put 3 a x; watch 1 a 4; created 1 4; progress 1 4", "valid"),
            ("put 3 a x; watch 1 a 3; created 1 4", "valid"),
            (
                "try a x; watch 1 a 2; created 1 4; watch 2 a 2; created 2 4; events 1 4 a=x@3; \
                 progress 2 4",
                "missed-event",
            ),
            (
                "put 3 a x; watch 1 a 2; created 1 4; events 1 3 a=y@3; try a y",
                "wrong-value",
            ),
            (
                "try a x; try a y; watch 1 a 2; created 1 4; watch 2 a 2; created 2 4; \
                 events 1 3 a=x@3; events 2 3 a=y@3",
                "disagreement",
            ),
            (
                "put 3 a x; watch 1 a 2; created 1 4; events 1 2 a=x@3",
                "event-newer-than-header",
            ),
            ("watch 1 a 2; created 1 9; end 1 7", "valid"),
            ("watch 1 a 8; created 1 9; end 1 7", "spurious-cancel"),
            ("watch 1 a 7; created 1 9; end 1 7", "spurious-cancel"),
            (
                "compact 6; watch 1 a 2; created 1 9; end 1 7",
                "spurious-cancel",
            ),
            ("watch 1 a 5; created 1 5; bare 1 a=-@5,3,2", "versions"),
            ("watch 1 a 2; created 1 9; progress 1 6; end 1 9", "valid"),
            // etcd issue 15220: the compaction reveals a premature progress notification.
            (
                "watch 1 a 2; created 1 9; progress 1 9; end 1 7",
                "event-after-progress",
            ),
            (
                "watch 1 a 2; created 1 9; progress 1 7; end 1 7",
                "event-after-progress",
            ),
            (
                "put 8 a x; watch 1 a 2; created 1 9; events 1 8 a=x@8; progress 1 9; end 1 7",
                "spurious-cancel",
            ),
            (
                "watch 1 a 2; created 1 9; end 1 7; progress 1 9",
                "response-after-cancel",
            ),
            (
                "put 3 a x; watch 1 a 2; events 1 3 a=x@3",
                "event-before-created",
            ),
            // A progress notification may overtake the created response and the events buffered
            // behind it.
            (
                "put 3 a x; watch 1 a 2; progress 1 9; created 1 9; events 1 9 a=x@3",
                "valid",
            ),
            // The previous value is required only if nodes report compactions and it is not
            // compacted.
            (
                "put 3 a x; watch 1 a 5; created 1 5; try a y; bare 1 a=y@5,3,2",
                "valid",
            ),
            (
                "compact 2; put 3 a x; watch 1 a 5; created 1 5; try a y; bare 1 a=y@5,3,2",
                "missing-prev-kv",
            ),
            (
                "compact 5; put 3 a x; watch 1 a 5; created 1 5; try a y; bare 1 a=y@5,3,2",
                "valid",
            ),
            (
                "compact 2; put 3 a x; watch 1 a 3; created 1 5; bare 1 a=x@3,3,1",
                "valid",
            ),
            (
                "compact 2; put 3 a x; watch 1 a 5; created 1 5; del 5 a; bare 1 a=-@5,0,0",
                "missing-prev-kv",
            ),
            // A recreated key must have a new create revision.
            (
                "put 3 a x; del 4 a; watch 1 a 5; created 1 5; try a y; bare 1 a=y@5,3,2",
                "is-create",
            ),
            (
                "put 3 a x; del 4 a; watch 1 a 5; created 1 5; try a y; bare 1 a=y@5,5,1",
                "valid",
            ),
            (
                "put 3 a x; watch 1 a 3; created 1 6; events 1 3 a=x@3; events 1 4 a=-@4; try a y; \
                 bare 1 a=y@6,3,2",
                "is-create",
            ),
            (
                "put 3 a x; watch 1 a 3; created 1 6; events 1 3 a=x@3; events 1 4 a=-@4; try a y; \
                 bare 1 a=y@6,6,1",
                "valid",
            ),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }

    #[test]
    fn detects_inconsistent_event_metadata() {
        let event = |revision, created, version, before: Option<(u64, u64, u64)>| WatchEvent {
            key: "k".into(),
            value: Some("v".into()),
            revision,
            created,
            version,
            before: before.map(|(revision, created, version)| PrevKeyValue {
                value: "w".into(),
                revision,
                created,
                version,
            }),
        };
        for (event, fits) in [
            (event(5, 5, 1, None), true),
            (event(5, 3, 2, Some((3, 3, 1))), true),
            (event(5, 3, 2, None), true),
            (event(5, 3, 1, None), false),
            (event(5, 5, 2, None), false),
            (event(5, 6, 2, None), false),
            (event(5, 3, 3, Some((3, 3, 1))), false),
            (event(5, 5, 1, Some((3, 3, 1))), false),
            (event(5, 3, 2, Some((5, 3, 1))), false),
        ] {
            assert_eq!(metadata_error(&event).is_none(), fits, "{event:?}");
        }
    }
}
