//! Finds the failed runs that an earlier process has not repeated with their bug masked.
//!
//! A rerun that shows nothing further gets no record. It is listed in a file instead, which only saves
//! work: a rerun whose line is missing or unreadable is made again.

use super::Runner;
use crate::{
    Error,
    artifacts::SavedRun,
    search::sweep::{
        backlog::drop_unfinished, masks::Masks, records::RecordLog, request::Request,
        schedule::ScheduledRun,
    },
};
use squall_collections::Collect;
use squall_report::{RunResult, masked_seed};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Write,
};

/// The name of that file in the sweep's directory.
const UNRECORDED: &str = "reruns.jsonl";

fn line_of(scenario: &str, seed: &str) -> String {
    serde_json::json!({ "format": 1, "scenario": scenario, "seed": seed }).to_string()
}

/// The scheduled runs by their scenario, and by their seed if they are plans or probes.
type Origins<'r> = BTreeMap<(&'r str, Option<String>), &'r ScheduledRun<'r>>;

impl Runner<'_> {
    /// Lists a rerun that has shown nothing further.
    pub(super) fn note_unrecorded(&self, rerun: &RunResult) {
        let line = line_of(&rerun.scenario, &rerun.seed) + "\n";
        let file = File::options()
            .create(true)
            .append(true)
            .open(self.dir.join(UNRECORDED));
        _ = file.and_then(|mut log| log.write_all(line.as_bytes()));
    }

    /// Returns the failures of earlier processes that have had no rerun, including the known ones.
    pub(super) fn earlier_masks(&self, log: &mut RecordLog) -> Masks {
        let mut masks = Masks::default();
        let ledger = &self.launcher.causes;
        let mut failures = std::mem::take(&mut log.earlier_failures);
        if failures.is_empty() || !ledger.tests_causes() {
            return masks;
        }
        for result in &mut failures {
            if log
                .sweep
                .failed_result(&result.scenario, &result.seed)
                .is_some()
            {
                drop_unfinished(result);
            }
            ledger.note_bugs(result);
        }
        let listed = fs::read_to_string(self.dir.join(UNRECORDED)).unwrap_or_default();
        let listed = listed.lines().collect_set();
        let mut origins = Origins::new();
        for run in self.runs {
            origins.insert(
                (run.scenario(), run.seed.is_none().then(|| run.seed_text())),
                run,
            );
        }
        for result in &failures {
            let is_made = |seed: String| {
                log.sweep.has(&result.scenario, &seed)
                    || listed.contains(line_of(&result.scenario, &seed).as_str())
            };
            if masked_seed(&result.seed, result.is_masked()).is_none_or(is_made) {
                masks.note_rerun(&result.scenario);
                continue;
            }
            match self.earlier_request(&origins, result) {
                Ok(Some(request)) => masks.add(ledger, &request, result),
                Ok(None) => {}
                Err(error) => self.launcher.warn(result, &error),
            }
        }
        masks
    }

    /// Returns the request that gave `result`, unless that is a regression or belongs to another shard.
    fn earlier_request(
        &self,
        origins: &Origins<'_>,
        result: &RunResult,
    ) -> Result<Option<Request>, Error> {
        if result.is_masked() {
            let systems = self.launcher.executor.systems();
            let plan = result
                .kept
                .as_ref()
                .map(|dir| SavedRun::new(dir).load_plan(systems));
            return Ok(plan
                .transpose()?
                .map(|plan| Request::of_plan(&plan, String::new(), None)));
        }
        let find = |seed| origins.get(&(result.scenario.as_str(), seed)).copied();
        let seeded = || find(None).zip(result.seed.parse::<u64>().ok());
        let found = find(Some(result.seed.clone()))
            .map(|run| (run, 0))
            .or_else(seeded);
        let found = found.filter(|(run, _)| self.regression(run).is_none());
        Ok(found.map(|(run, seed)| self.request_for(run, seed)))
    }
}
