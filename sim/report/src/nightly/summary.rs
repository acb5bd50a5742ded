//! Summarizes a sweep as a line of a nightly history.

use super::{
    FORMAT, NightlyFailure, NightlyHistory, NightlyRun, ScenarioTotals, StoredCommand, StoredIssue,
    issue_of,
};
use crate::{
    KnownFailure, SelectedScenario, Sweep,
    bugs::{Bug, BugKey, CauseLine},
    cause::NOT_CAUGHT,
    diagnosis::Origin,
    known::unexplained,
    recovery::leaderless,
    result::{FindingClass, MASKED, RunFinding, RunResult},
    tally::{FullRun, list_systems},
};
use serde_json::json;
use squall_collections::Collect;
use squall_history::Subject;
use std::collections::{BTreeMap, BTreeSet};

/// The runs of one scenario with one tested bug, or the untested ones with one fingerprint.
struct Group<'s> {
    example: &'s RunResult,
    found: NightlyFailure,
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
        let group = self.0.entry(key).or_insert_with(|| {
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
            let found = NightlyFailure {
                scenario: run.result.scenario.clone(),
                fingerprint: fingerprint.to_string(),
                seed: run.result.seed.clone(),
                why: why.to_string(),
                kept: run.result.kept.clone(),
                issue: entry.map(|entry| issue_of(fingerprint, entry)),
                ids: bug.iter().map(BugKey::id).collect(),
                needs: (tested.and_then(|it| it.cause.as_ref()))
                    .map_or_else(BTreeSet::new, |it| it.signature.needs.clone()),
                explanation: lines.map(|line| line.to_string()).collect(),
                bug,
                ..NightlyFailure::default()
            };
            Group {
                example: &run.result,
                found,
                entry,
            }
        });
        if group.found.fingerprint != fingerprint {
            let others = &mut group.found.other_fingerprints;
            others.insert(fingerprint.to_string());
        }
        group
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
            if group.found.count == 0 {
                group.found.is_example = bugs.iter().any(|bug| is_example(bug, result));
                note_reduced_run(sweep, run, &mut group.found);
            }
            group.found.is_distinct |= is_distinct;
            if let Some(whole) = whole {
                group.found.ids.insert(whole.key.id());
                group.found.merged_into = Some(whole.key.clone());
            }
            group.found.count += 1;
            group.found.note_severity(result.severity());
            group.found.masked += u64::from(result.is_masked());
            group.found.ids.insert(id);
            let former = result.findings.first().and_then(RunFinding::former_bug);
            group.found.ids.extend(former.as_ref().map(BugKey::id));
            let renamed = result
                .findings
                .iter()
                .take(1)
                .flat_map(RunFinding::former_findings);
            group
                .found
                .ids
                .extend(renamed.map(|former| former.bug().id()));
            let rest = consequences(result, beyond_cause(result));
            group.found.consequences.extend(rest);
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
                group.found.count += runs.count();
                group
                    .found
                    .note_severity(entry.severity.or(run.result.severity()));
                let masked = &sweep.tally(&run.result.scenario).masked;
                group.found.masked += runs.seeds.intersection(masked).count() as u64;
                if !entry.with.is_empty() && runs.filed.is_empty() {
                    group.found.follows =
                        Some(run.result.bug()).filter(|it| it.signature.is_some());
                }
            }
            let jump =
                (jumps.iter()).find(|it| it.entry == *index && it.scenario == run.result.scenario);
            if let Some(jump) = jump.filter(|_| !runs.filed.is_empty()) {
                group.found.jump = Some(jump.message.clone());
            }
        }
        // A known failure that occurs only with new ones has not been resolved.
        for run in sweep.failed_runs() {
            for it in first_violations(&run.result) {
                let (scenario, severity) = (&run.result.scenario, run.result.severity_of(it));
                let covering = |bug| {
                    it.fingerprints().find_map(|fingerprint| {
                        (sweep.known).covering_bug(scenario, fingerprint, Some(&bug), severity)
                    })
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
                group.found.count += u64::from(group.entry.is_some());
                group.found.masked += u64::from(group.entry.is_some() && run.result.is_masked());
            }
        }
    }
}

/// Adds the reduced run that a report shows for `run`, if it has one.
fn note_reduced_run(sweep: &Sweep, run: &FullRun, found: &mut NightlyFailure) {
    let mut bug = Bug::single(&run.result);
    bug.is_secondary = run.is_secondary;
    found.is_secondary = run.is_secondary;
    let diagnosis = sweep.diagnosis(&bug);
    let below = |(shown, kept): (&String, &String)| {
        Some(shown.strip_prefix(kept)?.strip_prefix('/')?.to_string())
    };
    found.reduced_run = diagnosis
        .shown
        .as_ref()
        .zip(run.result.kept.as_ref())
        .and_then(below);
    found.reduced_why = (diagnosis.origin != Origin::Example).then(|| diagnosis.reason.to_string());
}

/// Returns one violation of each checker: the one under which the run is filed, or else the first.
fn first_violations(result: &RunResult) -> impl Iterator<Item = &RunFinding> {
    let mut seen = BTreeSet::new();
    result
        .violations()
        .filter(move |it| seen.insert(&it.checker))
}

/// Returns the findings of a run that an entry with the cause of its main violation would not cover.
fn beyond_cause(result: &RunResult) -> Vec<RunFinding> {
    let mut rest = unexplained(result);
    // The next sweep tests the cause, which can then explain these.
    if let Some(main) = result.findings.first()
        && main.bug().signature.is_none()
    {
        rest.retain(|other| {
            other.manifestation() != main.manifestation() && !other.may_follow(main)
        });
    }
    rest
}

/// Returns the fingerprint of a violation, or its leading parts if the rest varies between the runs
/// of one bug.
fn name_of(violation: &RunFinding) -> String {
    if matches!(violation.subject, Some(Subject::State(_))) {
        violation.violation()
    } else {
        violation.fingerprint.clone()
    }
}

/// Names those of `findings` that have no entry of their own in a report. Nobody can mark them, so
/// marking the run's main finding must.
fn consequences(result: &RunResult, findings: Vec<RunFinding>) -> impl Iterator<Item = String> {
    let main = result.filed_violation().and(result.findings.first());
    let listed = main.into_iter().chain(result.independent_violations());
    let listed = listed.map(name_of).collect_set();
    findings.into_iter().filter_map(move |it| match it.class {
        FindingClass::Violation => {
            Some(name_of(&it)).filter(|name| main.is_some() && !listed.contains(name))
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
        let found = Groups::of(sweep).into_iter().map(|group| {
            let example = group.example;
            let is_masked = sweep.tally(&example.scenario).is_masked(&example.seed);
            let replay = || sweep.replay_command(example).filter(|_| is_masked);
            NightlyFailure {
                file: file(&example.scenario),
                command: sweep.rerun_command(example).or_else(replay),
                ..group.found
            }
        });
        let missed = sweep
            .missed_canaries()
            .into_iter()
            .map(|canary| NightlyFailure {
                scenario: canary.scenario.clone(),
                file: file(&canary.scenario),
                fingerprint: NOT_CAUGHT.to_string(),
                count: 1,
                seed: sweep.context.first_seed.to_string(),
                why: format!("the planted bug was not found in {} seeds", canary.seeds),
                command: sweep.canary_command(canary),
                issue: sweep
                    .known_miss(canary)
                    .map(|entry| issue_of(NOT_CAUGHT, entry)),
                ..NightlyFailure::default()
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
    /// Serializes `night`, which summarizes `sweep`, as one line of JSON without a trailing newline.
    pub fn line(night: &NightlyRun, sweep: &Sweep) -> String {
        let mut line = json!({ "night": night });
        let mut commands = vec![];
        let mut issues = vec![];
        for (index, found) in night.found.iter().enumerate() {
            let stored = &mut line["night"]["found"][index];
            stored["standard_fingerprint"] = found.fingerprint.as_str().into();
            let has_place = found.bug.as_ref().is_some_and(|bug| !bug.is_former());
            if has_place && !found.needs.is_empty() {
                stored["cause"]["needs"] = json!(found.needs);
            }
            commands.extend(found.command.clone().map(|arguments| StoredCommand {
                scenario: found.scenario.clone(),
                fingerprint: found.fingerprint.clone(),
                seed: found.distinguishing_seed(),
                arguments,
            }));
            issues.extend(found.issue.clone().map(|issue| StoredIssue {
                scenario: found.scenario.clone(),
                seed: found.distinguishing_seed(),
                issue,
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
