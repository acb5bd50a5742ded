//! The probes that find how large values, and how many keys, a service is made for.

use super::{AT_ONCE, Draft, Observed, Probes, SECOND, Stop, after_writes, sites};
use crate::workloads::SharedArgument::{Clients, Keys, ValueSize};
use std::time::Duration;

/// The sizes of values to try, in bytes.
const VALUE_SIZES: [u64; 3] = [16 << 10, 2 << 10, SMALLEST_SIZE];
const SMALLEST_SIZE: u64 = 256;

/// A number of keys that only a service with a fixed set of keys cannot hold.
const MANY_KEYS: u32 = 24;

/// The default numbers of keys of the workloads.
const FEW_KEYS: [u32; 2] = [5, 1];

/// The way in which a load did not work.
#[derive(Clone, PartialEq)]
enum Unfit {
    /// The service refused it, with this evidence.
    Rejected(String),
    /// The service accepted it, and then failed a check.
    Mishandled,
    Crashed,
}

impl Probes<'_, '_> {
    /// Limits the runs to the values and keys that the service accepts. A load that it accepts and
    /// then mishandles is a bug, so the runs include it.
    pub(super) fn capacity(&mut self) {
        // Commands choose their own keys and values.
        if self.has_commands() && self.base.0.workloads.len() == 1 {
            return;
        }
        let keys = self.many_keys();
        if let Some((keys, _)) = keys {
            self.base = self.base.with(Keys(keys));
        }
        let damaged = self.large_values();
        let has_tiny_values = damaged == Some((SMALLEST_SIZE, Unfit::Mishandled));
        match keys {
            Some((keys, Unfit::Mishandled)) if has_tiny_values => {
                self.values.max_keys = Some(keys);
                return self.note(format!(
                    "the service seems to have a few small, fixed slots: it mishandles both \
                     {MANY_KEYS} keys and values of {SMALLEST_SIZE} bytes. `keys` is limited to {keys}, \
                     and values are not padded. To see the violations, state the workload's `keys` \
                     or `value_size`"
                ));
            }
            Some((keys, Unfit::Rejected(reason))) => {
                self.values.max_keys = Some(keys);
                self.note(format!(
                    "`keys` is limited to {keys}, because with {MANY_KEYS} {reason}"
                ));
            }
            Some((keys, _)) => self.note(format!(
                "{MANY_KEYS} keys cause a violation, so runs include them. If the service need not \
                 support them, state `keys: {keys}` in the system file's `workload_options`"
            )),
            None => {}
        }
        if let Some((size, _)) = damaged {
            self.values.max_value_size = size;
            self.note(format!(
                "values of {size} bytes cause a violation, so runs include them. If the service need \
                 not support them, state a smaller `value_size` in the system file's `workload_options`"
            ));
        }
    }

    /// Returns whether the scenario or the system file states `key` for every workload.
    fn is_stated(&self, key: &str) -> bool {
        let Draft(scenario) = &self.base;
        let mut kinds = scenario.workloads.iter().map(|it| it.kind());
        kinds.all(|kind| scenario.stated.has(&format!("workloads.{kind}.{key}")))
    }

    /// Returns a run in which one client of each workload writes, up to this total.
    fn sequential(&self, writes: u64) -> Draft {
        let mut draft = self.busy().with(Clients(1));
        draft.0.workloads.retain(|it| it.last_at().is_none());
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
        let end = draft.0.duration;
        let stop = Stop {
            is_checked: true,
            ..self.stop(end)
        };
        let run = (self.run)(&draft.plan(), &stop).map_err(Unfit::Rejected)?;
        let violation = run.failed_checker.as_deref().map(|checker| match checker {
            "no-panic" => Unfit::Crashed,
            _ => Unfit::Mishandled,
        });
        if run.is_unsafe {
            return violation.map_or(Ok(run), Err);
        }
        // After `end`, the run tests the recovery with a write that has no padding.
        let first = run.acknowledged(1).filter(|at| *at < end);
        let first = first.ok_or_else(|| Unfit::Rejected("no write succeeded".to_string()))?;
        match run
            .failed_writes
            .iter()
            .filter(|start| **start > first)
            .count()
        {
            failed if failed * 20 > run.writes.len() => {
                Err(Unfit::Rejected(format!("{failed} writes failed")))
            }
            // If no accepted value comes back intact, the verdict is unknown.
            _ => violation.map_or(Ok(run), Err),
        }
    }

    /// Finds the largest values that the service accepts, and the sites that only they reach.
    /// Returns the smallest size that it accepts but does not handle, if there is one.
    fn large_values(&mut self) -> Option<(u64, Unfit)> {
        let has_rotated =
            self.values.sites.is_empty() || sites::cycle(&self.values.sites).is_some();
        let base = self.sequential(if has_rotated {
            20
        } else {
            self.affordable_writes().min(150)
        });
        if self.is_stated("value_size")
            || base.with(ValueSize(1, 1)).0.workloads == base.with(ValueSize(2, 2)).0.workloads
        {
            return None;
        }
        let (mut note, mut damaged) = (None, None);
        for size in VALUE_SIZES {
            match self.run_checked(&base.with(ValueSize(size, size))) {
                Ok(run) => {
                    self.values.max_value_size = size;
                    sites::add_load(&mut self.values.sites, &run, base.0.duration, size);
                    break;
                }
                Err(Unfit::Rejected(reason)) => {
                    note = Some(format!("values of {size} bytes are not used: {reason}"));
                }
                Err(unfit) => damaged = Some((size, unfit)),
            }
        }
        self.notes.extend(note);
        // A failure that unpadded values cause too has nothing to do with their size.
        damaged.filter(|(size, _)| *size > SMALLEST_SIZE || self.run_checked(&base).is_ok())
    }

    /// If only a few keys work, returns their number and the way in which more fail.
    fn many_keys(&mut self) -> Option<(u32, Unfit)> {
        let base = self.sequential(u64::from(MANY_KEYS) * 2);
        if !self.has_chains || self.is_stated("keys") {
            return None;
        }
        let unfit = self.run_checked(&base.with(Keys(MANY_KEYS))).err()?;
        let works = |keys: &u32| self.run_checked(&base.with(Keys(*keys))).is_ok();
        Some((FEW_KEYS.into_iter().find(works)?, unfit))
    }
}
