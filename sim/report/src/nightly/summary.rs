//! Summarizes a sweep as a line of a nightly history.

use super::{
    FORMAT, FailureDetails, NightlyFailure, NightlyHistory, NightlyRun, ScenarioTotals,
    StoredCommand, StoredIssue, issue_of,
};
use crate::{
    KnownFailure, Record, SelectedScenario, Sweep,
    bugs::{Bug, BugKey, CauseLine},
    cause::{NO_PANIC, NOT_CAUGHT},
    diagnosis::Origin,
    known::unexplained,
    recovery::leaderless,
    result::{FindingClass, MASKED, RunFinding, RunResult},
    tally::{FullRun, list_systems},
};
use serde_json::json;
use squall_collections::Collect;
use std::collections::{BTreeMap, BTreeSet};

/// The runs of one scenario with one tested bug, or the untested ones with one fingerprint.
struct Group<'s> {
    example: &'s Record,
    fingerprint: &'s str,
    why: &'s str,
    count: u64,
    details: FailureDetails,
    /// The entry that covers all of the runs.
    entry: Option<&'s KnownFailure>,
}

/// The groups of a sweep, by scenario, fingerprint and bug. The fingerprint of a bug is left empty.
#[derive(Default)]
struct Groups<'s>(BTreeMap<(&'s str, &'s str, Option<BugKey>), Group<'s>>);

impl<'s> Groups<'s> {
    /// Returns the group of a failure. A new one has `run` as its example, and a count of 0.
    fn slot(
        &mut self,
        run: &'s FullRun,
        (fingerprint, why): (&'s str, &'s str),
        bug: Option<BugKey>,
        entry: Option<&'s KnownFailure>,
    ) -> &mut Group<'s> {
        let name = if bug.is_some() { "" } else { fingerprint };
        let key = (run.result.scenario.as_str(), name, bug.clone());
        self.0.entry(key).or_insert_with(|| {
            let tested =
                (run.result.findings.iter()).find(|it| it.identities().any(|it| Some(it) == bug));
            let lines = tested
                .iter()
                .flat_map(|it| &it.cause)
                .flat_map(|it| it.lines());
            let hidden = run
                .result
                .notes
                .get(MASKED)
                .map(|it| CauseLine::new("note", it));
            let lines = lines.chain(hidden);
            let details = FailureDetails {
                ids: bug.iter().map(BugKey::id).collect(),
                needs: (tested.and_then(|it| it.cause.as_ref()))
                    .map_or_else(BTreeSet::new, |it| it.signature.needs.clone()),
                explanation: lines.map(|line| line.to_string()).collect(),
                bug,
                ..FailureDetails::default()
            };
            Group {
                example: &run.record,
                fingerprint,
                why,
                count: 0,
                details,
                entry,
            }
        })
    }

    fn of(sweep: &'s Sweep) -> Vec<Group<'s>> {
        let mut groups = Groups::default();
        groups.add_new(sweep);
        groups.add_known(sweep);
        groups.0.into_values().collect()
    }

    fn add_new(&mut self, sweep: &'s Sweep) {
        let (bugs, mut runs) = (sweep.bugs(), Vec::from_iter(sweep.filings()));
        let is_example = |bug: &Bug<'_>, run: &RunResult| std::ptr::eq(bug.example, run);
        let parts = || bugs.iter().flat_map(|bug| bug.merged.iter().chain([bug]));
        runs.sort_by_cached_key(
            |FullRun {
                 result,
                 is_secondary,
                 ..
             }| {
                let is_example = parts().any(|bug| is_example(bug, result));
                (
                    !is_example,
                    result.kept.is_none(),
                    *is_secondary,
                    result.cost(),
                )
            },
        );
        for run in runs {
            let (result, bug) = (&run.result, run.result.bug());
            let has_run =
                |it: &Bug<'_>| it.key == bug && it.runs.iter().any(|it| std::ptr::eq(*it, result));
            let whole = bugs.iter().find(|it| it.merged.iter().any(has_run));
            let is_alike =
                |it: &Bug<'_>| it.is_tested() && it.key.manifestation == bug.manifestation;
            let is_distinct =
                bug.signature.is_none() && parts().any(is_alike) && bugs.iter().any(has_run);
            let (id, tested) = (bug.id(), Some(bug).filter(|it| it.signature.is_some()));
            let group = self.slot(run, (result.group(), result.main_reason()), tested, None);
            if group.count == 0 {
                group.details.is_example = bugs.iter().any(|bug| is_example(bug, result));
                note_reduced_run(sweep, run, &mut group.details);
            }
            group.details.is_distinct |= is_distinct;
            if let Some(whole) = whole {
                group.details.ids.insert(whole.key.id());
                group.details.merged_into = Some(whole.key.clone());
            }
            group.count += 1;
            group.details.masked += u64::from(result.is_masked());
            group.details.ids.insert(id);
            let former = result.findings.first().and_then(RunFinding::former_bug);
            group.details.ids.extend(former.as_ref().map(BugKey::id));
            if group.details.bug.is_some() {
                let rest = consequences(result, unexplained(result));
                group.details.consequences.extend(rest);
            }
        }
    }

    /// Adds the known failures. The count of a new failure leaves out known runs that look alike.
    fn add_known(&mut self, sweep: &'s Sweep) {
        let jumps = sweep.rate_jumps();
        for ((index, fingerprint), runs) in sweep.tallies().flat_map(|tally| &tally.known) {
            let (entry, run) = (&sweep.known.entries[*index], &runs.example);
            let group = self.slot(
                run,
                (fingerprint, &runs.summary),
                entry.bug.clone(),
                Some(entry),
            );
            if group.entry.is_some() {
                group.count += runs.count();
                let masked = &sweep.tally(&run.result.scenario).masked;
                group.details.masked += runs.seeds.intersection(masked).count() as u64;
                if !entry.with.is_empty() && runs.filed.is_empty() {
                    group.details.follows =
                        Some(run.result.bug()).filter(|it| it.signature.is_some());
                }
            }
            let jump =
                (jumps.iter()).find(|it| it.entry == *index && it.scenario == run.result.scenario);
            if let Some(jump) = jump.filter(|_| !runs.filed.is_empty()) {
                group.details.jump = Some(jump.message.clone());
            }
        }
        // A known failure that occurs only with new ones has not been resolved.
        for run in sweep.failed_runs() {
            for it in first_violations(&run.result) {
                let covering = |bug| {
                    sweep
                        .known
                        .covering_bug(&run.result.scenario, &it.fingerprint, Some(&bug))
                };
                let Some(entry) = [it.bug()]
                    .into_iter()
                    .chain(it.identities())
                    .find_map(covering)
                else {
                    continue;
                };
                let group = self.slot(
                    run,
                    (&it.fingerprint, &it.summary),
                    entry.bug.clone(),
                    Some(entry),
                );
                group.count += u64::from(group.entry.is_some());
                group.details.masked += u64::from(group.entry.is_some() && run.result.is_masked());
            }
        }
    }
}

/// Adds the reduced run that a report shows for `run`, if it has one.
fn note_reduced_run(sweep: &Sweep, run: &FullRun, details: &mut FailureDetails) {
    let mut bug = Bug::single(&run.result, &run.record);
    (bug.is_secondary, details.is_secondary) = (run.is_secondary, run.is_secondary);
    let diagnosis = sweep.diagnosis(&bug);
    let below = |(shown, kept): (&String, &String)| {
        Some(shown.strip_prefix(kept)?.strip_prefix('/')?.to_string())
    };
    details.reduced_run = diagnosis
        .shown
        .as_ref()
        .zip(run.result.kept.as_ref())
        .and_then(below);
    details.reduced_why =
        (diagnosis.origin != Origin::Example).then(|| diagnosis.reason.to_string());
}

/// Returns one violation of each checker: the one under which the run is filed, or else the first.
fn first_violations(result: &RunResult) -> impl Iterator<Item = &RunFinding> {
    let mut seen = BTreeSet::new();
    result
        .violations()
        .filter(move |it| seen.insert(&it.checker))
}

/// Names those of `findings` that may be consequences of the run's main finding: the checks that
/// could not decide, and as `CHECKER/KIND` the violations that are not earlier, independent or crashes.
fn consequences(result: &RunResult, findings: Vec<RunFinding>) -> impl Iterator<Item = String> {
    let main = result.filed_violation();
    let mut first = result.violations().filter(|it| !it.is_later);
    let start = main.and_then(|(checker, _)| first.find(|it| it.checker == checker)?.at_s);
    let independent = result.independent_violations();
    findings.into_iter().filter_map(move |it| match it.class {
        FindingClass::Violation
            if independent
                .iter()
                .any(|own| own.violation() == it.violation()) =>
        {
            None
        }
        FindingClass::Violation => {
            let follows = start.is_some() && it.at_s >= start && it.checker != NO_PANIC;
            (follows && main != Some((&it.checker, &it.kind))).then(|| it.violation())
        }
        FindingClass::Undecided | FindingClass::EmptyRun | FindingClass::EarlyFaults => {
            (it.fingerprint != result.group()).then_some(it.fingerprint)
        }
        FindingClass::NoVerdict => None,
    })
}

impl NightlyRun {
    /// Summarizes a sweep. `file` maps a scenario's name to the path of its file.
    pub fn of(sweep: &Sweep, file: impl Fn(&str) -> String) -> NightlyRun {
        let (at, commit) = sweep.start_and_commit();
        let ran = |s: &SelectedScenario| {
            let tally = sweep.tally(&s.scenario);
            let totals = ScenarioTotals {
                runs: tally.seeds() as u64,
                cpu_s: tally.cpu_s(),
                caught: s.canary.is_some().then(|| sweep.is_caught(&s.scenario)),
            };
            (s.scenario.clone(), totals)
        };
        let found = Groups::of(sweep).into_iter().map(|group| NightlyFailure {
            scenario: group.example.scenario.clone(),
            file: file(&group.example.scenario),
            fingerprint: group.fingerprint.to_string(),
            count: group.count,
            seed: group.example.seed.clone(),
            why: group.why.to_string(),
            kept: group.example.kept.clone(),
        });
        let missed = sweep.missed_canaries().into_iter().map(|s| NightlyFailure {
            scenario: s.scenario.clone(),
            file: file(&s.scenario),
            fingerprint: NOT_CAUGHT.to_string(),
            count: 1,
            seed: sweep.context.first_seed.to_string(),
            why: format!("the planted bug was not found in {} seeds", s.seeds),
            kept: None,
        });
        NightlyRun {
            format: FORMAT,
            at,
            commit,
            digest: sweep.records_digest(),
            scenarios: sweep.selected.iter().map(ran).collect(),
            found: found.chain(missed).collect(),
            coverage: sweep.coverage().iter().map(|(_, all)| all.len()).sum(),
            leaderless_s: leaderless(sweep.tallies().map(|tally| &tally.times)),
        }
    }
}

impl NightlyHistory {
    /// Serializes `night` as one line of JSON, without a trailing newline. The line includes the
    /// cause of each failure and the command that reproduces it, which are derived from `sweep`.
    pub fn line(night: &NightlyRun, sweep: &Sweep) -> String {
        let (groups, mut line) = (Groups::of(sweep), json!({ "night": night }));
        let (mut commands, mut issues) = (vec![], vec![]);
        for (index, found) in night.found.iter().enumerate() {
            let NightlyFailure {
                scenario,
                fingerprint,
                seed,
                ..
            } = found;
            let group = groups.iter().find(|it| {
                (&it.example.scenario, &it.example.seed) == (scenario, seed)
                    && it.fingerprint == fingerprint
            });
            let stored = &mut line["night"]["found"][index];
            stored["standard_fingerprint"] = fingerprint.as_str().into();
            let details = json!(group.map(|it| &it.details));
            for (key, value) in details.as_object().into_iter().flatten() {
                stored[key] = value.clone();
            }
            if let Some(group) = group.filter(|it| {
                it.details.bug.as_ref().is_some_and(|it| !it.is_former())
                    && !it.details.needs.is_empty()
            }) {
                stored["cause"]["needs"] = json!(group.details.needs);
            }
            let canary = sweep.selected.iter().find(|it| it.scenario == *scenario);
            let (arguments, entry) = match group {
                Some(group) => {
                    let replay = || {
                        sweep
                            .replay_command(group.example)
                            .filter(|_| sweep.tally(scenario).is_masked(seed))
                    };
                    (
                        sweep.rerun_command(group.example).or_else(replay),
                        group.entry,
                    )
                }
                None => (
                    canary.and_then(|it| sweep.canary_command(it)),
                    sweep.known.covering_all(scenario, fingerprint),
                ),
            };
            // Only tested bugs can share a fingerprint with another element.
            let seed = group
                .and_then(|it| it.details.bug.as_ref())
                .map(|_| seed.clone());
            commands.extend(arguments.map(|arguments| StoredCommand {
                scenario: scenario.clone(),
                fingerprint: fingerprint.clone(),
                seed: seed.clone(),
                arguments,
            }));
            issues.extend(entry.map(|entry| StoredIssue {
                scenario: scenario.clone(),
                seed,
                issue: issue_of(found, entry),
            }));
        }
        line["night"]["commands"] = json!(commands);
        line["night"]["issues"] = json!(issues);
        let results = || sweep.filings().map(|run| &run.result);
        let consequences = results().flat_map(|it| {
            consequences(it, it.findings.clone()).map(move |kind| (&it.scenario, it.group(), kind))
        });
        line["night"]["consequences"] = json!(consequences.into_iter().collect_set());
        let known = sweep.tallies().flat_map(|tally| tally.known.values());
        let violations = results()
            .chain(known.map(|runs| &runs.example.result))
            .flat_map(|it| first_violations(it).map(|found| (&it.scenario, &found.fingerprint)));
        line["night"]["violations"] = json!(violations.into_iter().collect_set());
        let systems = night
            .scenarios
            .keys()
            .filter_map(|name| Some((name, list_systems(&sweep.tally(name).systems)?)));
        line["night"]["systems"] = json!(systems.into_iter().collect_map());
        if let Some(missing) = &sweep.context.incomplete {
            line["night"]["incomplete"] = missing.as_str().into();
        }
        line.to_string()
    }
}
