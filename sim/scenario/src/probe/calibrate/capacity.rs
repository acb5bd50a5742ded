//! The probes that find how large values, and how many keys, a service is made for.

use super::{AT_ONCE, Draft, Observed, Probes, SECOND, Stop, after_writes, sites};
use crate::{
    Plan, Span,
    model::FailedProbe,
    plan,
    workloads::SharedArgument::{self, Clients, Keys, Think, ValueSize},
    yaml::flow,
};
use std::{collections::BTreeSet, time::Duration};

/// The sizes of values to try, in bytes.
const VALUE_SIZES: [u64; 3] = [16 << 10, 2 << 10, 256];

/// A number of keys that only a service with a fixed set of keys cannot hold.
const MANY_KEYS: u32 = 24;

/// The default numbers of keys of the workloads.
const FEW_KEYS: [u32; 2] = [5, 1];

/// The most attempts to have a small write succeed before a large one.
const HEAD_STARTS: u64 = 6;

/// The violations that a load causes by itself if the service rejects it.
const CLIENTS_UNSERVED: [&str; 2] = ["liveness/not-served", "liveness/lasting-errors"];

/// The violation if the recovery's write, which repeats the last one, is for a rejected key.
const NO_WRITES: &str = "liveness/no-writes";

/// The system whose workloads a system file can give options to.
const GENERIC: &str = "generic";

/// The way in which a load did not work.
enum Unfit {
    /// The service rejected it, with this evidence, and continued to serve.
    Rejected(String),
    /// It broke the service.
    Broke(Box<Breakage>),
}

/// The outcome of a checked run.
struct Checked {
    result: Result<Observed, Unfit>,
    /// False if the run ended without any acknowledged write.
    has_written: bool,
}

/// A probe that broke the service.
struct Breakage {
    plan: Plan,
    /// The violation.
    kind: String,
    /// True if the service stopped serving, and neither crashed nor returned wrong data.
    is_outage: bool,
    /// True if the verdict is unknown.
    is_undecided: bool,
}

/// The smallest size of values that breaks the service.
struct BreakingSize {
    size: u64,
    breakage: Box<Breakage>,
}

/// A small number of keys that works, and the way in which more fail.
struct KeyLimit {
    keys: u32,
    unfit: Unfit,
}

impl Probes<'_, '_> {
    /// Limits the runs to the values and keys that the service accepts. A load that breaks it is a
    /// bug, which its probe reports. The runs include that load too, unless it would only stop them.
    pub(super) fn capacity(&mut self) {
        // Commands choose their own keys and values.
        if self.has_commands() && self.base.0.workloads.len() == 1 {
            return;
        }
        if let Some(KeyLimit { keys, unfit }) = self.many_keys() {
            self.base = self.with_open(&self.base, Keys(keys));
            match unfit {
                Unfit::Rejected(reason) => {
                    self.values.max_keys = Some(keys);
                    self.note(format!(
                        "`keys` is limited to {keys}, because with {MANY_KEYS} {reason}"
                    ));
                }
                Unfit::Broke(breakage) => {
                    self.values.max_keys = breakage.is_outage.then_some(keys);
                    self.report(&format!("{MANY_KEYS} keys"), &breakage, Keys(keys));
                }
            }
        }
        if let Some(BreakingSize { size, breakage }) = self.large_values() {
            let limit = ValueSize(0, self.values.max_value_size);
            self.report(&format!("values of {size} bytes"), &breakage, limit);
            if !breakage.is_outage {
                self.values.max_value_size = size;
            }
        }
    }

    /// Records that `load` broke the service, which works within `limit`.
    fn report(&mut self, load: &str, breakage: &Breakage, limit: SharedArgument) {
        let Draft(scenario) = &self.base;
        let (key, _) = limit.entry();
        let value = match limit {
            ValueSize(_, 0) => "0".to_string(),
            ValueSize(_, max) => format!("0..{max}"),
            _ => {
                let (_, value) = limit.entry();
                flow(&value)
            }
        };
        let open = scenario.workloads.iter().filter(|workload| {
            let changed = limit.apply(&***workload, &scenario.service, &scenario.profile);
            changed.is_some() && !self.is_stated(workload.kind(), key)
        });
        let entries = open.map(|workload| format!("{}: {{ {key}: {value} }}", workload.kind()));
        let entries = Vec::from_iter(BTreeSet::from_iter(entries)).join(", ");
        // `workload_options` applies only to `workloads: all`, and only to the generic workloads.
        let has_options = !scenario.stated.is_written("workloads") && scenario.system == GENERIC;
        let place = if has_options {
            format!("in the system file: `workload_options: {{ {entries} }}`")
        } else {
            format!("in the scenario: `workloads: [{entries}]`")
        };
        let about = format!(
            "{load} break the service ({}). If it need not support them, declare its limit {place}",
            breakage.kind
        );
        self.record(&key.replace('_', "-"), breakage, about);
    }

    fn record(&mut self, name: &str, breakage: &Breakage, about: String) {
        let Breakage { plan, kind, .. } = breakage;
        match FailedProbe::new(self.scenario, name, plan, kind, about.clone()) {
            Some(probe) => self.values.failed_probes.push(probe),
            None => self.note(about),
        }
    }

    /// Returns whether the scenario or the system file states `key` for the workloads of this kind.
    fn is_stated(&self, kind: &str, key: &str) -> bool {
        (self.base.0.stated).is_written(&format!("workloads.{kind}.{key}"))
    }

    /// Sets an argument of each workload that accepts it and does not state it.
    fn with_open(&self, draft: &Draft, argument: SharedArgument) -> Draft {
        let mut changed = draft.with(argument);
        for (new, old) in changed.0.workloads.iter_mut().zip(&draft.0.workloads) {
            if self.is_stated(old.kind(), argument.entry().0) {
                new.clone_from(old);
            }
        }
        changed
    }

    /// Returns whether the two values of an argument give different loads.
    fn can_vary(&self, arguments: [SharedArgument; 2]) -> bool {
        let [one, other] = arguments.map(|argument| self.with_open(&self.base, argument));
        one.0.workloads != other.0.workloads
    }

    /// Returns a run in which one client of each workload writes, up to this total.
    fn sequential(&self, writes: u64) -> Draft {
        let mut draft = self.busy().with(Clients(1));
        draft
            .0
            .workloads
            .retain(|workload| workload.last_at().is_none());
        draft.0.set_calibration(self.values.clone());
        let load = (self.values.latency + Duration::from_millis(1)) * writes as u32 * 2;
        draft.0.duration = draft
            .0
            .duration
            .min(self.values.startup * 2 + load + SECOND / 4);
        draft.idle(after_writes("idle", writes, AT_ONCE), draft.0.duration);
        draft
    }

    /// Runs `draft`, and fails unless the service accepts its writes and returns them.
    fn run_checked(&mut self, draft: &Draft) -> Result<Observed, Unfit> {
        self.check(draft.plan()).result
    }

    /// Like [`Self::run_checked`], for a `load` that is larger than the `plain` one.
    fn try_load(&mut self, plain: &Draft, load: &Draft) -> Result<Observed, Unfit> {
        let Checked {
            result,
            has_written,
        } = self.check(load.plan());
        if has_written || !matches!(result, Err(Unfit::Rejected(_))) {
            return result;
        }
        // Not even a small write succeeded afterwards, so the first large one may have jammed the
        // service. That is a violation only in a run in which writes have worked before.
        let pause = Span::fixed(self.values.latency * 2);
        let mut both = load.with(Think(pause));
        both.0.workloads.splice(..0, plain.0.workloads.clone());
        for seed in 0..HEAD_STARTS {
            let checked = self.check(plan(&both.0, seed));
            if let Err(Unfit::Broke(breakage)) = checked.result
                && !breakage.is_undecided
            {
                return Err(Unfit::Broke(breakage));
            }
            if checked.has_written {
                break;
            }
        }
        result
    }

    /// Runs `plan` to its end, and assesses the run.
    fn check(&mut self, plan: Plan) -> Checked {
        match (self.run)(&plan, &Stop::checked()) {
            Ok(run) => {
                let has_written = !run.writes.is_empty();
                Checked {
                    result: self.assess(plan, run),
                    has_written,
                }
            }
            Err(reason) => Checked {
                result: Err(Unfit::Rejected(reason)),
                has_written: true,
            },
        }
    }

    fn assess(&self, plan: Plan, run: Observed) -> Result<Observed, Unfit> {
        let end = plan.duration;
        let rejection = rejection(&run, end);
        let started = self.values.startup * 2;
        // After `end`, the run tests the recovery with a write that has no padding.
        let serves = run.writes_from(end).next().is_some();
        let kind = match (run.failure(), rejection) {
            (Some(kind), Some(reason)) if serves && CLIENTS_UNSERVED.contains(&&*kind) => {
                return Err(Unfit::Rejected(reason));
            }
            (Some(kind), Some(reason)) if kind == NO_WRITES && resumes_writes(&run, started) => {
                return Err(Unfit::Rejected(reason));
            }
            (Some(kind), _) => kind,
            (None, Some(reason)) => return Err(Unfit::Rejected(reason)),
            // If no accepted value comes back intact, the verdict is unknown.
            (None, None) => match &run.failed_checker {
                Some(checker) => format!("unknown/{checker}"),
                None => return Ok(run),
            },
        };
        Err(Unfit::Broke(Box::new(Breakage {
            plan,
            kind,
            is_outage: run.failure().is_some() && !run.is_unsafe,
            is_undecided: run.failure().is_none(),
        })))
    }

    /// Finds the largest values that the service accepts, and the sites that only they reach.
    /// Returns the smallest size that breaks it, if there is one.
    fn large_values(&mut self) -> Option<BreakingSize> {
        let has_rotated =
            self.values.sites.is_empty() || sites::cycle(&self.values.sites).is_some();
        let base = self.sequential(if has_rotated {
            20
        } else {
            self.affordable_writes().min(150)
        });
        if !self.can_vary([ValueSize(1, 1), ValueSize(2, 2)]) {
            return None;
        }
        let mut note = None;
        let mut broken = None;
        for size in VALUE_SIZES {
            match self.try_load(&base, &self.with_open(&base, ValueSize(size, size))) {
                Ok(run) => {
                    self.values.max_value_size = size;
                    sites::add_load(&mut self.values.sites, &run, base.0.duration, size);
                    break;
                }
                Err(Unfit::Rejected(reason)) => {
                    note = Some(format!("values of {size} bytes are not used: {reason}"));
                }
                Err(Unfit::Broke(breakage)) => broken = Some(BreakingSize { size, breakage }),
            }
        }
        self.notes.extend(note);
        // A failure that unpadded values cause too has nothing to do with their size.
        if broken.is_some()
            && self.values.max_value_size == 0
            && let Err(Unfit::Broke(breakage)) = self.run_checked(&base)
        {
            self.report_plain_load(&breakage);
            return None;
        }
        let BreakingSize { size, breakage } = broken?;
        // Damage is certain once some smaller values come back intact.
        if breakage.is_undecided
            && let Err(Unfit::Broke(mixed)) =
                self.run_checked(&self.with_open(&base, ValueSize(0, size)))
            && !mixed.is_undecided
        {
            return Some(BreakingSize {
                size,
                breakage: mixed,
            });
        }
        Some(BreakingSize { size, breakage })
    }

    /// Records that the workloads break the service with no fault and no special load.
    fn report_plain_load(&mut self, breakage: &Breakage) {
        let seed = |probe: &FailedProbe| probe.seed == "probe-writes";
        if !breakage.is_undecided && !self.values.failed_probes.iter().any(seed) {
            let about = format!(
                "writes without faults break the service ({})",
                breakage.kind
            );
            self.record("writes", breakage, about);
        }
    }

    /// If only a few keys work, returns their number and the way in which more fail.
    fn many_keys(&mut self) -> Option<KeyLimit> {
        let base = self.sequential(u64::from(MANY_KEYS) * 2);
        if !self.has_chains || !self.can_vary([Keys(1), Keys(MANY_KEYS)]) {
            return None;
        }
        let many = self.with_open(&base, Keys(MANY_KEYS));
        let unfit = self
            .try_load(&self.with_open(&base, Keys(1)), &many)
            .err()?;
        let works = |keys: &u32| (self.run_checked(&self.with_open(&base, Keys(*keys)))).is_ok();
        match (FEW_KEYS.into_iter().find(works), unfit) {
            (Some(keys), unfit) => return Some(KeyLimit { keys, unfit }),
            (None, Unfit::Broke(breakage)) => self.report_plain_load(&breakage),
            (None, Unfit::Rejected(_)) => {}
        }
        None
    }
}

/// Returns the evidence that the service rejected the writes before `end`, if it did.
fn rejection(run: &Observed, end: Duration) -> Option<String> {
    let Some(first) = run.acknowledged(1).filter(|at| *at < end) else {
        return Some("no write succeeded".to_string());
    };
    let failed = run
        .failed_writes
        .iter()
        .filter(|time| **time > first)
        .count();
    (failed * 20 > run.writes.len()).then(|| format!("{failed} writes failed"))
}

/// Returns whether a write succeeded after one had failed in a service that had `started`.
fn resumes_writes(run: &Observed, started: Duration) -> bool {
    let failure = run.failed_writes.iter().find(|time| **time > started);
    failure.is_some_and(|at| run.writes_from(*at).next().is_some())
}
