//! Watch streams that last longer than one operation, or that carry several watches.
//!
//! If a stream breaks, the client resumes its watches on a new one for the rest of the duration.

use super::PlannedWatch;
use crate::{
    ops::{
        Answer, Op, Output, SeededStream,
        call::{Body, Call, WatchCreate, WatchProgress, WatchRequest, WatchStep, WatchStream},
        stream,
    },
    workloads::{Requests, calls::Weights, random::op_stream},
};
use squall_collections::DynSort;
use squall_scenario::workloads::OpTiming;
use std::time::Duration;

/// The longest operation, in milliseconds. A longer watch continues in the next operation.
const PERIOD_MS: u64 = 1_000;

/// The interval between regular progress requests, in milliseconds.
const PROGRESS_MS: u64 = 450;

/// The time for which a stream's last operation waits for outstanding responses, in milliseconds.
const DRAIN_MS: u64 = 200;

/// The time for which a probe waits for outstanding responses, in milliseconds. It is long enough
/// for the checker to report a stream that has stalled.
const PROBE_DRAIN_MS: u64 = 5_000;

/// The number of running watches at which a stream creates no more.
const MAX_WATCHES: usize = 4;

/// The furthest in the past that a watch may start, in revisions.
const MAX_LOOKBACK: u64 = 200;

/// The largest id that both the client and the server may choose.
const MAX_SHARED_ID: u64 = 5;

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Create,
    CreateDuplicate,
    CreateEmptyRange,
    Cancel,
    CancelUnknown,
    Progress,
    Empty,
}

const ACTIONS: [(Action, u64); 7] = [
    (Action::Create, 8),
    (Action::CreateDuplicate, 3),
    (Action::CreateEmptyRange, 1),
    (Action::Cancel, 8),
    (Action::CancelUnknown, 3),
    (Action::Progress, 3),
    (Action::Empty, 1),
];

#[derive(Clone, Copy, PartialEq)]
enum Keys {
    Prefix,
    Single,
    Range,
    FromKey,
    All,
    /// The same keys as another watch of the stream.
    Same,
}

const KEYS: [(Keys, u64); 6] = [
    (Keys::Prefix, 4),
    (Keys::Single, 6),
    (Keys::Range, 4),
    (Keys::FromKey, 1),
    (Keys::All, 1),
    (Keys::Same, 5),
];

#[derive(Clone, Copy, PartialEq)]
enum Start {
    Now,
    Recent,
    Past,
    Future,
    Oldest,
    NearCompaction,
}

const STARTS: [(Start, u64); 6] = [
    (Start::Now, 6),
    (Start::Recent, 5),
    (Start::Past, 2),
    (Start::Future, 3),
    (Start::Oldest, 1),
    (Start::NearCompaction, 4),
];

#[derive(Clone, Copy, PartialEq)]
enum Flag {
    NoPut,
    NoDelete,
    PrevKv,
    ProgressNotify,
    Fragment,
    OwnId,
    CloseSend,
    /// The client drops the stream without waiting for responses.
    Drop,
}

/// The chance of each flag in percent, before the workload's seed scales it.
const FLAGS: [(Flag, u64); 8] = [
    (Flag::NoPut, 8),
    (Flag::NoDelete, 8),
    (Flag::PrevKv, 20),
    (Flag::ProgressNotify, 18),
    (Flag::Fragment, 12),
    (Flag::OwnId, 16),
    (Flag::CloseSend, 5),
    (Flag::Drop, 6),
];

/// Returns the exclusive end of the keys that start with `prefix`.
fn prefix_end(prefix: &str) -> String {
    let mut start = prefix.chars();
    let next = start.next_back().and_then(|last| (last..=char::MAX).nth(1));
    next.map_or("\0".to_string(), |next| format!("{}{next}", start.as_str()))
}

/// The requests of one operation.
#[derive(Default)]
struct Script {
    steps: Vec<WatchStep>,
    /// The watches that should be running, with the ids that they should have.
    watches: Vec<WatchCreate>,
    /// The id that the server should choose next.
    next_id: i64,
    /// Whether the last create request may be rejected.
    is_after_doubtful: bool,
}

impl Script {
    fn push(&mut self, at_ms: u64, request: WatchRequest) {
        let pipelined = true;
        self.steps.push(WatchStep {
            at_ms,
            pipelined,
            request,
        });
    }

    /// Adds a create request. One that may be rejected is never in flight with another, because a
    /// rejection does not name its request and may overtake earlier responses.
    fn create(&mut self, at_ms: u64, create: WatchCreate, prefix: &str) {
        let is_taken = |id| self.watches.iter().any(|it: &WatchCreate| it.id == id);
        let is_valid = !create.is_empty_range() && (create.id == 0 || !is_taken(create.id));
        let may_span_shards = !create.key.starts_with(prefix) || create.range_end == "\0";
        let is_doubtful = !is_valid || may_span_shards || (1..1 << 32).contains(&create.id);
        let mut id = create.id;
        if is_valid && id == 0 {
            id = (self.next_id..i64::MAX)
                .find(|id| !is_taken(*id))
                .unwrap_or(0);
            self.next_id = id + 1;
        }
        self.watches.extend(is_valid.then(|| WatchCreate {
            id,
            ..create.clone()
        }));
        self.steps.push(WatchStep {
            at_ms,
            pipelined: !is_doubtful && !self.is_after_doubtful,
            request: WatchRequest::Create(create),
        });
        self.is_after_doubtful = is_doubtful;
    }
}

pub(in crate::workloads) struct Source {
    workload: PlannedWatch,
    client: u32,
    ordinal: u64,
    /// The rest of the current watch's duration, in milliseconds.
    remaining_ms: u64,
    /// The result of the last operation, with the highest revisions of all operations.
    last: WatchProgress,
    /// The id that the server should choose next on the open stream.
    next_id: i64,
    actions: Weights<Action>,
    keys: Weights<Keys>,
    starts: Weights<Start>,
    flags: Weights<Flag>,
}

impl Source {
    pub(in crate::workloads) fn new(workload: PlannedWatch, client: u32) -> Source {
        let seed = workload.seed;
        Source {
            workload,
            client,
            ordinal: 0,
            remaining_ms: 0,
            last: WatchProgress::default(),
            next_id: 0,
            actions: Weights::draw(seed, "watch actions", &ACTIONS),
            keys: Weights::draw(seed, "watch keys", &KEYS),
            starts: Weights::draw(seed, "watch starts", &STARTS),
            flags: Weights::draw(seed, "watch flags", &FLAGS),
        }
    }

    fn prefix(&self) -> &str {
        &self.workload.prefix.0
    }

    fn uses_all(&self) -> bool {
        self.workload.requests == Requests::All
    }

    /// Returns a watch on the whole prefix from the last known revision.
    fn plain_watch(&self) -> WatchCreate {
        WatchCreate {
            key: self.prefix().to_string(),
            range_end: prefix_end(self.prefix()),
            start_revision: self.last.revision,
            prev_kv: true,
            progress_notify: self.workload.progress,
            ..Default::default()
        }
    }

    fn random_watch(&self, script: &Script, rng: &mut SeededStream) -> WatchCreate {
        let plain = self.plain_watch();
        let key = |n: u64| format!("{}{n}", self.prefix());
        let first = rng.in_range(1..=4);
        let keys = self
            .keys
            .pick(rng, |it| it != Keys::Same || !script.watches.is_empty());
        let (key, range_end) = match keys.unwrap_or(Keys::Prefix) {
            Keys::Prefix => (plain.key, plain.range_end),
            Keys::Single => (key(first), String::new()),
            Keys::Range => (key(first), key(first + rng.in_range(1..=3))),
            Keys::FromKey => (key(first), "\0".to_string()),
            Keys::All => (rng.pick(&["", "\0"]).to_string(), "\0".to_string()),
            Keys::Same => {
                let other = rng.pick(&script.watches);
                (other.key.clone(), other.range_end.clone())
            }
        };
        let WatchProgress {
            revision,
            compacted,
            ..
        } = self.last;
        let start = self
            .starts
            .pick(rng, |it| it != Start::NearCompaction || compacted > 0);
        let start_revision = match start.unwrap_or(Start::Now) {
            Start::Now => 0,
            Start::Recent => (revision + 2).saturating_sub(rng.below(5)).max(1),
            Start::Past => revision.saturating_sub(rng.below(MAX_LOOKBACK)).max(1),
            Start::Future => revision + (1 << rng.in_range(2..=10)) + rng.below(4),
            Start::Oldest => 1,
            Start::NearCompaction => (compacted + rng.below(3) - 1).max(1),
        };
        let id = match (self.flags.occurs(rng, Flag::OwnId), rng.ratio(1, 2)) {
            (false, _) => 0,
            (true, true) => rng.in_range(1..=MAX_SHARED_ID),
            (true, false) => rng.bits() >> 2 | 1 << 32,
        };
        let mut has = |flag| self.flags.occurs(rng, flag);
        WatchCreate {
            key,
            range_end,
            start_revision,
            id: id as i64,
            no_put: has(Flag::NoPut),
            no_delete: has(Flag::NoDelete),
            prev_kv: has(Flag::PrevKv),
            progress_notify: self.workload.progress && has(Flag::ProgressNotify),
            fragment: has(Flag::Fragment),
        }
    }

    fn add_random_step(&self, script: &mut Script, at_ms: u64, rng: &mut SeededStream) {
        let running = script.watches.len();
        let action = self.actions.pick(rng, |action| match action {
            Action::Create => running < MAX_WATCHES,
            Action::CreateDuplicate => script.watches.iter().any(|it| it.id != 0),
            Action::Cancel => running > 1,
            Action::Progress => self.workload.progress,
            _ => true,
        });
        let mut watch = self.random_watch(script, rng);
        match action.filter(|_| running > 1).unwrap_or(Action::Create) {
            Action::Create => {}
            Action::CreateDuplicate => {
                let ids = script.watches.iter().map(|it| it.id).filter(|id| *id != 0);
                watch.id = *rng.pick(&ids.collect::<Vec<_>>());
            }
            Action::CreateEmptyRange => {
                watch.key = format!("{}3", self.prefix());
                watch.range_end = format!("{}{}", self.prefix(), rng.in_range(2..=3));
            }
            Action::Cancel => {
                let id = script.watches.remove(rng.below(running as u64) as usize).id;
                let times = if rng.ratio(1, 4) { 2 } else { 1 };
                return (0..times).for_each(|_| script.push(at_ms, WatchRequest::Cancel { id }));
            }
            Action::CancelUnknown => {
                let is_unused = |id: &i64| script.watches.iter().all(|it| it.id != *id);
                let id = (rng.below(MAX_SHARED_ID + 2) as i64 - 1..i64::MAX).find(is_unused);
                return script.push(
                    at_ms,
                    WatchRequest::Cancel {
                        id: id.unwrap_or(-1),
                    },
                );
            }
            Action::Progress => return script.push(at_ms, WatchRequest::Progress),
            Action::Empty => return script.push(at_ms, WatchRequest::Empty),
        }
        script.create(at_ms, watch, self.prefix());
    }

    /// Returns the requests for the next `duration_ms`. The first ones resume the watches that the
    /// last operation had, if `resumes` is set.
    fn script(
        &self,
        resumes: bool,
        continues: bool,
        duration_ms: u64,
        rng: &mut SeededStream,
    ) -> Script {
        let mut script = Script::default();
        if continues {
            (script.watches, script.next_id) = (self.last.running.clone(), self.next_id);
        }
        let broken = self.last.running.iter().filter(|_| !continues);
        for watch in broken
            .chain(&self.last.interrupted)
            .take(MAX_WATCHES)
            .filter(|_| resumes)
        {
            script.create(
                0,
                WatchCreate {
                    id: 0,
                    ..watch.clone()
                },
                self.prefix(),
            );
        }
        if script.watches.is_empty() {
            let first = if self.uses_all() {
                self.random_watch(&script, rng)
            } else {
                self.plain_watch()
            };
            script.create(0, first, self.prefix());
        }
        let count = if self.uses_all() {
            rng.in_range(2..=10)
        } else {
            0
        };
        // Half of the requests directly follow another one.
        let mut times: Vec<u64> = vec![];
        for _ in 0..count {
            let previous = times.last().copied().unwrap_or(0);
            times.push(if rng.ratio(1, 2) {
                previous
            } else {
                rng.below(duration_ms)
            });
        }
        let regular = (0..duration_ms)
            .step_by(PROGRESS_MS as usize)
            .filter(|_| self.workload.progress);
        let mut times: Vec<(u64, bool)> = (times.into_iter().map(|at| (at, false)))
            .chain(regular.map(|at| (at, true)))
            .collect();
        times.dyn_sort();
        for (at_ms, is_regular) in times {
            if is_regular {
                script.push(at_ms, WatchRequest::Progress)
            } else {
                self.add_random_step(&mut script, at_ms, rng)
            }
        }
        script
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        let is_new = self.remaining_ms == 0;
        if is_new {
            self.remaining_ms = (self.workload.duration.0.draw(&mut rng).as_millis() as u64).max(1);
        }
        let duration_ms = self.remaining_ms.min(PERIOD_MS);
        let (continues, keep_open) = (self.last.is_open, self.remaining_ms > duration_ms);
        let resumes = !is_new || !self.uses_all() || rng.ratio(1, 2);
        let mut script = self.script(resumes, continues, duration_ms, &mut rng);
        self.next_id = script.next_id;
        let mut ends_with =
            |flag| self.uses_all() && !keep_open && self.flags.occurs(&mut rng, flag);
        if ends_with(Flag::CloseSend) {
            script.steps.retain(|step| step.at_ms <= duration_ms / 2);
            script.push(duration_ms / 2, WatchRequest::CloseSend);
        }
        let drains = self.workload.progress && !keep_open && !ends_with(Flag::Drop);
        let pause = if continues { 0 } else { rng.in_range(5..=100) };
        let op = Call::Watch(WatchStream {
            prefix: self.prefix().to_string(),
            continues,
            steps: script.steps,
            duration_ms,
            drain_ms: if drains { DRAIN_MS } else { 0 },
            keep_open,
        });
        Some((OpTiming::AfterLast(Duration::from_millis(pause)), op.into()))
    }

    /// Returns a short stream that resumes the watches, and waits for all its responses.
    fn probe(&self) -> Op {
        const DURATION_MS: u64 = 50;
        let mut rng = stream(
            self.workload.seed,
            &format!("{} probe {}", self.client, self.ordinal),
        );
        let mut script = self.script(true, false, DURATION_MS, &mut rng);
        // etcd ignores progress requests while a watch has not reached its start revision.
        for step in &mut script.steps {
            if let WatchRequest::Create(create) = &mut step.request {
                create.start_revision = create.start_revision.min(self.last.revision);
            }
        }
        Op::from(Call::Watch(WatchStream {
            prefix: self.prefix().to_string(),
            continues: false,
            steps: script.steps,
            duration_ms: DURATION_MS,
            drain_ms: if self.workload.progress {
                PROBE_DRAIN_MS
            } else {
                0
            },
            keep_open: false,
        }))
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        let body = response.output.reply().map(|reply| &reply.body);
        let (Some(Call::Watch(op)), Some(Body::Watched(progress))) = (op.call(), body) else {
            return;
        };
        // The period in which a stream breaks is repeated, unless it was the last.
        if progress.is_open || !op.keep_open {
            self.remaining_ms = self.remaining_ms.saturating_sub(op.duration_ms);
        }
        self.last = WatchProgress {
            revision: progress.revision.max(self.last.revision),
            compacted: progress.compacted.max(self.last.compacted),
            ..progress.clone()
        };
    }

    fn unanswered(&mut self, _op: &Op) {
        self.last.is_open = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ops::call::Reply, workloads::watch::Watch};
    use squall_scenario::{
        RunSize,
        language::{Arguments as _, PlanRng, default_arguments},
        values::{SampledSpan, Span},
        workloads::Source as _,
    };

    #[test]
    fn long_watch_keeps_its_stream_and_resumes_after_a_break() {
        let watch = Watch {
            duration: SampledSpan(Span::millis(60_000, 60_000)),
            ..default_arguments()
        };
        let size = RunSize {
            nodes: 3,
            clients: 1,
            sharded: false,
        };
        let mut source = Source::new(watch.resolve(&PlanRng::new(1, "w".into(), size)), 1);
        let running = WatchCreate {
            start_revision: 42,
            ..source.plain_watch()
        };
        let mut period = |is_open| {
            let (_, op) = source.next().unwrap();
            let body = Body::Watched(WatchProgress {
                is_open,
                running: vec![running.clone()],
                ..Default::default()
            });
            source.answered(&op, &Output::from(Reply { header: None, body }).into());
            let Some(Call::Watch(op)) = op.call().cloned() else {
                panic!("{op}")
            };
            assert!(op.keep_open);
            let starts = op.steps.iter().filter_map(|step| match &step.request {
                WatchRequest::Create(create) => Some(create.start_revision),
                _ => None,
            });
            (op.continues, starts.collect::<Vec<u64>>())
        };
        assert_eq!(period(true), (false, vec![0]));
        assert_eq!(period(false), (true, vec![]));
        assert_eq!(period(true), (false, vec![42]));
    }
}
