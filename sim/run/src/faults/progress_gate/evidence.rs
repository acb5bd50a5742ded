//! Follows a growing history, to find out whether writes keep failing without a fault.

use crate::thresholds::STUCK_FAILURES_MIN;
use squall_history::{
    Effect, EffectChange as Change, EffectResult, Entry, EntryKind, Observation, Op, OpId, Party,
    SimTime,
};
use squall_judge::is_rejection;
use std::{collections::BTreeMap, time::Duration};

/// A fault that has started on these hosts, and has not ended.
struct Active {
    fault: String,
    on: Vec<Party>,
    is_pause: bool,
}

/// The facts since the last successful write. Commands count as writes, and so do reads if the
/// workloads never write.
#[derive(Default)]
pub(super) struct Evidence {
    counts_reads: bool,
    /// The time after which an operation without a response is as suspicious as several failures.
    hang: Duration,
    /// The number of history entries that have been read.
    read: usize,
    /// The writes in flight, each with the time of its invocation and whether it is a command.
    pending: BTreeMap<OpId, (SimTime, bool)>,
    active: Vec<Active>,
    /// The last time at which a fault, or the start or exit of a process, changed anything.
    changed: SimTime,
    /// The time of the last change that calls for a recovery, unless a later write has succeeded.
    disrupted: Option<SimTime>,
    /// The times of the failed writes that [`account`](Self::account) has yet to count.
    uncounted: Vec<(SimTime, usize)>,
    accounted: SimTime,
    /// The failed writes that were invoked while no fault was active.
    failures: usize,
    /// The total time without an active fault.
    pub(super) quiet: Duration,
    pub(super) last_success: Option<SimTime>,
    pub(super) last_failure: SimTime,
    is_cluster: bool,
    has_seen_fault: bool,
    /// True if a command has failed after a fault. Commands are slow, so none may have passed before.
    has_failed_command: bool,
}

impl Evidence {
    pub(super) fn new(counts_reads: bool, is_cluster: bool, hang: Duration) -> Evidence {
        Evidence {
            counts_reads,
            is_cluster,
            hang,
            ..Evidence::default()
        }
    }

    /// Reads the entries that `history` has gained.
    pub(super) fn read(&mut self, history: &[Entry]) {
        for entry in history.iter().skip(self.read) {
            match &entry.what {
                EntryKind::Invoke { op, ask, .. } if self.counts(ask) => {
                    self.pending.insert(*op, (entry.t, ask.is_command()));
                }
                EntryKind::Ok { op, .. } => {
                    if let Some((invoked, _)) = self.pending.remove(op) {
                        self.disrupted.take_if(|at| *at <= invoked);
                        self.last_success = Some(entry.t);
                        self.forget(entry.t);
                    }
                }
                EntryKind::Fail { op, code, .. } => self.failed(*op, Some(&**code), entry.t),
                EntryKind::Info { op, .. } => self.failed(*op, None, entry.t),
                EntryKind::Effect(effect) => self.affected(effect, entry.t),
                EntryKind::Node {
                    node,
                    saw: Observation::Booted { .. },
                } => {
                    let host = [Party::Node(*node)];
                    self.active.retain(|it| !(it.is_pause && it.on == host));
                    (self.changed, self.disrupted) = (entry.t, Some(entry.t));
                }
                _ => {}
            }
        }
        self.read = history.len();
    }

    fn counts(&self, op: &Op) -> bool {
        op.is_plain_write() || op.is_command() || (self.counts_reads && op.max_duration().is_zero())
    }

    fn failed(&mut self, op: OpId, code: Option<&str>, at: SimTime) {
        let Some((invoked, is_command)) = self.pending.remove(&op) else {
            return;
        };
        let took = at.since(invoked);
        if is_command || !code.is_some_and(|code| is_rejection(code, took)) {
            let weight = if is_command || took >= self.hang {
                STUCK_FAILURES_MIN
            } else {
                1
            };
            self.uncounted.push((invoked, weight));
            self.last_failure = at;
            self.has_failed_command |= is_command && self.has_seen_fault;
        }
    }

    fn affected(&mut self, effect: &Effect, at: SimTime) {
        use EffectResult::{Applied, Armed, NotHit, Started, Stopped};
        let is_own = |it: &Active| it.fault == effect.fault.id && it.on == effect.on;
        let own = self.active.iter().position(is_own);
        let starts = match (&effect.change, effect.result) {
            (Change::Load { .. }, _) => return,
            // A boot has its own entry, unless the process was already running.
            (Change::Boot, _) if matches!(effect.on[..], [Party::Node(_)]) => return,
            // The machine shows whether a process is running.
            (
                Change::Kill
                | Change::PowerLoss { .. }
                | Change::Stop { .. }
                | Change::Wipe
                | Change::Boot,
                _,
            ) => None,
            // A second change by the same fault restores the clock.
            (Change::Clock { .. }, Applied) => Some(own.is_none()),
            (_, Started | Armed) => Some(true),
            (_, Stopped | NotHit) => Some(false),
            _ => None,
        };
        match (starts, own) {
            (Some(true), _) => self.active.push(Active {
                fault: effect.fault.id.clone(),
                on: effect.on.clone(),
                is_pause: effect.change == Change::Pause,
            }),
            (Some(false), Some(index)) => _ = self.active.remove(index),
            _ if effect.had_no_effect() => return,
            _ => {}
        }
        (self.changed, self.has_seen_fault) = (at, true);
        if self.is_cluster && !matches!(effect.change, Change::Disk { .. }) {
            self.disrupted = Some(at);
        }
    }

    /// Counts the time and the failures since the last change, if no fault has been active since.
    /// Call this before each fault starts.
    pub(super) fn account(&mut self, now: SimTime, is_quiet: bool) {
        let failed = self.uncounted.drain(..).filter(|it| it.0 >= self.changed);
        if is_quiet {
            self.failures += failed.map(|(_, weight)| weight).sum::<usize>();
            self.quiet += now.since(self.changed.max(self.accounted));
        }
        self.accounted = now;
    }

    /// Discards the failures up to `now`.
    pub(super) fn forget(&mut self, now: SimTime) {
        self.uncounted.clear();
        (self.failures, self.quiet, self.accounted) = (0, Duration::ZERO, now);
    }

    pub(super) fn has_active_faults(&self) -> bool {
        !self.active.is_empty()
    }

    pub(super) fn has_pending_writes(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Returns whether a restart or a failover may be in progress.
    pub(super) fn may_be_recovering(&self) -> bool {
        self.disrupted.is_some()
    }

    /// Returns whether writes succeeded earlier, but now keep failing or hang.
    pub(super) fn is_failing(&self, now: SimTime) -> bool {
        let Some(success) = self.last_success else {
            return self.has_failed_command && self.failures >= STUCK_FAILURES_MIN;
        };
        // A command may run for a long time by design.
        let hangs = |&(invoked, is_command): &(SimTime, bool)| {
            !is_command && now.since(invoked.max(self.changed).max(success)) >= self.hang
        };
        self.failures >= STUCK_FAILURES_MIN || self.pending.values().any(hangs)
    }
}
