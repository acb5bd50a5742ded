//! Chooses the failed runs that a sweep repeats with the cure of their bug, to find the bugs that it hides.
//!
//! The cure is the survival of the files whose loss the bug needs. The seed keeps its own record, and the
//! rerun gets another only if it shows a further violation.
//!
//! A violation that may have been a consequence of the masked bug counts as a further one if the
//! rerun still has it. A rerun that has another curable bug is repeated in turn, up to three times.

use super::request::Request;
use crate::{
    Error, Systems,
    diagnose::cause::{Ledger, assumption, surviving},
};
use squall_collections::Collect;
use squall_report::{BugKey, RunFinding, RunResult, TestResult, masked_seed};
use squall_scenario::Plan;
use std::collections::{BTreeMap, BTreeSet};

/// The most runs that wait for a cure. Later ones replace the earliest, unless its cure is known.
const WAITING_MAX: usize = 200;

/// The most reruns that are made together. The first batch has one, and each further one twice as many.
const BATCH_MAX: usize = 16;

/// Returns false for the plans that are never repeated.
fn is_search(plan: &Plan) -> bool {
    plan.regression.is_none() && !plan.runs_test()
}

/// A failed run that has not been repeated with the cure of its own bug.
struct Failure {
    request: Request,
    /// The seed of its rerun, unless it has had enough.
    rerun_seed: Option<String>,
    /// The distinct violations, the main one first.
    violations: Vec<RunFinding>,
    /// True once it has been repeated with the cure of a bug that it only resembles, and failed as before.
    has_resisted: bool,
}

/// The curable bugs that a failed run is suspected of.
enum Suspects {
    /// Experiments have shown that the run has them.
    Tested(Vec<BugKey>),
    /// The cause of the run was not tested, and it only resembles them.
    Guessed(Vec<BugKey>),
}

impl Suspects {
    fn bugs(&self) -> &[BugKey] {
        match self {
            Suspects::Tested(bugs) | Suspects::Guessed(bugs) => bugs,
        }
    }
}

impl Failure {
    fn is_ready(&self, curable: &[BugKey]) -> bool {
        self.rerun_seed.is_some()
            && !curable.is_empty()
            && !self.suspects(curable).bugs().is_empty()
    }

    /// Returns the bugs among `curable` that the run has, or else those that it may have.
    fn suspects(&self, curable: &[BugKey]) -> Suspects {
        let tested = Vec::from_iter(self.violations.iter().map(RunFinding::bug));
        let own = Vec::from_iter(curable.iter().filter(|bug| tested.contains(bug)).cloned());
        let may_guess = own.is_empty() && !self.has_resisted && tested[0].signature.is_none();
        if !may_guess {
            return Suspects::Tested(own);
        }
        let main = &self.violations[0];
        let similar = curable.iter().filter(|bug| main.may_have(bug));
        Suspects::Guessed(similar.cloned().collect())
    }
}

/// A failed run, and the bugs to mask in it.
pub(super) struct Rerun {
    failure: Failure,
    suspects: Suspects,
    /// The assumption of its plan, once that has been made.
    assumption: String,
}

impl Rerun {
    /// Returns the request for the rerun, or `None` if such a plan is not repeated.
    pub(super) fn request(&mut self, systems: &Systems) -> Result<Option<Request>, Error> {
        let origin = &self.failure.request;
        let super::seed::LoadedTask { loaded, plan } = origin.task.load(systems)?;
        let Some(seed) = self.failure.rerun_seed.clone().filter(|_| is_search(&plan)) else {
            return Ok(None);
        };
        let signatures = self.suspects.bugs().iter().flat_map(|bug| &bug.signature);
        let sites = signatures
            .flat_map(|signature| signature.lost_sites())
            .collect_set();
        let mut scenario = surviving(&plan, &sites).into_written();
        scenario.seed = Some(seed.clone());
        let plan = Plan::try_from(scenario).expect("a plan with another name is a plan");
        self.assumption = assumption(&plan).unwrap_or_default();
        let task = origin.task.with_plan(&plan, loaded.source);
        Ok(Some(Request {
            task,
            seed,
            ..origin.clone()
        }))
    }

    /// Returns whether `result`, that of the rerun, has a violation that the masked bugs had hidden.
    pub(super) fn has_uncovered(&self, result: &RunResult) -> bool {
        let own = result
            .distinct_violations()
            .map(RunFinding::manifestation)
            .collect_set();
        // Only the rerun shows whether a guess was right.
        let is_cured = |finding: &&RunFinding| match &self.suspects {
            Suspects::Tested(bugs) => bugs.iter().any(|bug| finding.resembles(bug)),
            Suspects::Guessed(bugs) => {
                !own.contains(finding.manifestation())
                    && bugs.iter().any(|bug| finding.may_have(bug))
            }
        };
        let earlier = &self.failure.violations;
        let cured = Vec::from_iter(earlier.iter().filter(is_cured));
        // A consequence that outlasts the cure of its bug has another cause.
        let others = earlier
            .iter()
            .filter(|finding| !cured.iter().any(|origin| finding.may_result_from(origin)));
        let others = others.map(RunFinding::manifestation).collect_set();
        result.test_result() == TestResult::Failed
            && result.filed_violation().is_some()
            && !own.is_subset(&others)
    }

    /// Names the masked bugs in `result`.
    pub(super) fn describe_in(&self, result: &mut RunResult) {
        result.note_hidden_by(
            self.suspects.bugs(),
            &self.failure.request.seed,
            &self.assumption,
        );
    }
}

/// The runs of one scenario whose rerun a limit has prevented.
struct Unmade {
    example: Request,
    count: usize,
}

/// The failed runs of a sweep that a cure may yet apply to.
#[derive(Default)]
pub(super) struct Masks {
    waiting: Vec<Failure>,
    /// The reruns that a limit has prevented, by scenario.
    unmade: BTreeMap<String, Unmade>,
    /// The scenarios that have had a rerun.
    repeated: BTreeSet<String>,
    /// The number of batches so far.
    batches: usize,
    /// False if nothing has changed since the last look for a batch.
    has_changed: bool,
}

impl Masks {
    /// Adds a run if it has failed, even if that failure is known.
    pub(super) fn add(&mut self, ledger: &Ledger, request: &Request, result: &RunResult) {
        let has_violation =
            result.test_result() == TestResult::Failed && result.filed_violation().is_some();
        if has_violation && ledger.tests_causes() && request.task.attempt.is_none() {
            self.wait(
                ledger,
                Failure {
                    request: request.clone(),
                    rerun_seed: masked_seed(&request.seed, result.is_masked()),
                    violations: result.distinct_violations().cloned().collect(),
                    has_resisted: false,
                },
            );
        }
    }

    fn wait(&mut self, ledger: &Ledger, failure: Failure) {
        self.waiting.push(failure);
        if let Some(index) = self.waiting.len().checked_sub(WAITING_MAX + 1)
            && !self.waiting[index].is_ready(&ledger.curable_bugs())
        {
            self.waiting.remove(index);
        }
        self.has_changed = true;
    }

    /// Adopts the cause of the first finding of `tested`.
    pub(super) fn note_cause(&mut self, tested: &RunResult) {
        let is_own = |failure: &&mut Failure| {
            failure.request.scenario == tested.scenario && failure.request.seed == tested.seed
        };
        let own = self
            .waiting
            .iter_mut()
            .filter(is_own)
            .flat_map(|failure| &mut failure.violations);
        for finding in own.filter(|finding| finding.label == tested.findings[0].label) {
            finding.cause.clone_from(&tested.findings[0].cause);
        }
        self.has_changed = true;
    }

    /// Takes back a rerun that has failed just as its run did. If its bug was a guess, the run waits for
    /// its own cause, and this returns true.
    pub(super) fn put_back(&mut self, ledger: &Ledger, mut rerun: Rerun) -> bool {
        let was_guess = matches!(rerun.suspects, Suspects::Guessed(_));
        if was_guess {
            rerun.failure.has_resisted = true;
            self.wait(ledger, rerun.failure);
        }
        was_guess
    }

    /// Takes back reruns that a limit has prevented.
    pub(super) fn give_up(&mut self, reruns: impl IntoIterator<Item = Rerun>) {
        for Rerun { failure, .. } in reruns {
            let scenario = self.unmade.entry(failure.request.scenario.clone());
            let unmade = scenario.or_insert(Unmade {
                example: failure.request,
                count: 0,
            });
            unmade.count += 1;
        }
    }

    /// Notes that `scenario` has had a rerun.
    pub(super) fn note_rerun(&mut self, scenario: &str) {
        self.repeated.insert(scenario.to_string());
    }

    pub(super) fn has_rerun(&self, scenario: &str) -> bool {
        self.repeated.contains(scenario)
    }

    /// Returns the scenarios with runs that have not been repeated although their cure is known, and
    /// the number of those runs.
    pub(super) fn unmade(&mut self, ledger: &Ledger, systems: &Systems) -> BTreeMap<String, usize> {
        loop {
            let batch = self.take(ledger, true);
            if batch.is_empty() {
                break;
            }
            self.give_up(batch);
        }
        let is_due = |request: &Request| {
            let loaded = request.task.load(systems).ok();
            loaded.is_none_or(|task| is_search(&task.plan))
        };
        self.unmade
            .iter()
            .filter(|(_, unmade)| is_due(&unmade.example))
            .map(|(scenario, unmade)| (scenario.clone(), unmade.count))
            .collect()
    }

    /// Takes the next reruns if they fill a batch, or if `is_last` is true because no seed is left.
    pub(super) fn take(&mut self, ledger: &Ledger, is_last: bool) -> Vec<Rerun> {
        if self.waiting.is_empty() || !(std::mem::take(&mut self.has_changed) || is_last) {
            return vec![];
        }
        let curable = ledger.curable_bugs();
        let size = BATCH_MAX.min(1 << self.batches.min(BATCH_MAX));
        let ready = self
            .waiting
            .iter()
            .filter(|failure| failure.is_ready(&curable));
        if !is_last && ready.take(size).count() < size {
            return vec![];
        }
        let rerun = |failure: Failure| Rerun {
            suspects: failure.suspects(&curable),
            failure,
            assumption: String::new(),
        };
        let ready = self
            .waiting
            .extract_if(.., |failure| failure.is_ready(&curable));
        let batch = Vec::from_iter(ready.take(size).map(rerun));
        self.batches += usize::from(!batch.is_empty());
        self.has_changed = !batch.is_empty();
        batch
    }
}
