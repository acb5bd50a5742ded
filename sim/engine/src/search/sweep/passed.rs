//! Spares a sweep the regressions that have passed with the same code and inputs.
//!
//! Runs are deterministic, so a repeat would give the stored result. It is charged the same work, so
//! the rest of the sweep does not depend on the cache.

use crate::{
    Systems, build_info,
    clock::unix_ms,
    diagnose::cause::Bill,
    lab::{account::Purpose, executor::Executor, work::Cost},
    process::hostname,
    search::cache::Cache,
};
use squall_report::{RunResult, TestResult};
use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

/// The source of [`NOTE`].
const NOTE_SOURCE: &str = "cache";

/// The note in the record of such a regression.
const NOTE: &str = "not repeated: it has passed with the same code and inputs";

/// The stored results of each system's regressions.
#[derive(Default)]
pub(super) struct Passed<'s> {
    caches: BTreeMap<&'static str, Cache<'s>>,
    used: AtomicUsize,
}

/// The result of a regression that has passed before, and the bill for its work.
pub(super) struct StoredPass {
    pub(super) record: RunResult,
    pub(super) bill: Bill,
}

impl<'s> Passed<'s> {
    pub(super) fn open(systems: &'s Systems) -> Passed<'s> {
        let packs = systems.all().iter();
        Passed {
            caches: packs
                .filter_map(|pack| Some((pack.name(), Cache::of_regressions(pack)?)))
                .collect(),
            used: AtomicUsize::new(0),
        }
    }

    /// Returns the result of the regression of `system` with this `key`, and what it is charged.
    pub(super) fn find(
        &self,
        system: &str,
        key: &str,
        executor: &Executor<'_>,
    ) -> Option<StoredPass> {
        let (json, inputs) = self.caches.get(system)?.get(key)?;
        let (mut result, work): (RunResult, u64) = serde_json::from_str(&json).ok()?;
        executor.add_observed(inputs.keys().cloned());
        result.kept = None;
        result.cpu_s = 0.0;
        // Nights are ordered by the time of their first record.
        for made in result.made.iter_mut() {
            made.at = unix_ms();
            made.took_s = 0.0;
            made.twice = false;
            made.machine = hostname().to_string();
            made.commit.clone_from(&build_info::current().commit);
        }
        result
            .notes
            .insert(NOTE_SOURCE.to_string(), NOTE.to_string());
        let mut bill = Bill::default();
        (bill.account).charge(Purpose::Regressions, Cost { cpu_s: 0.0, work });
        self.used.fetch_add(1, Relaxed);
        Some(StoredPass {
            record: result,
            bill,
        })
    }

    /// Stores `result` if it is a pass that needed no experiment.
    pub(super) fn store(
        &self,
        system: &str,
        key: &str,
        result: &RunResult,
        bill: &Bill,
        executor: &Executor<'_>,
    ) {
        let work = bill.account.of(Purpose::Regressions).work;
        if let Some(cache) = self.caches.get(system)
            && result.test_result() != TestResult::Failed
            && work == bill.account.total().work
            && let Ok(json) = serde_json::to_string(&(result, work))
        {
            cache.put(key, &json, &executor.observed(|_| true));
        }
    }

    /// Returns the note on the regressions that were not repeated, if there were any.
    pub(super) fn note(&self) -> Option<String> {
        let subject = match self.used.load(Relaxed) {
            0 => return None,
            1 => "1 regression was not repeated, because it has".to_string(),
            count => format!("{count} regressions were not repeated, because they have"),
        };
        Some(format!(
            "{subject} passed with the same code and inputs (SQUALL_CACHE=0 repeats all)"
        ))
    }
}
