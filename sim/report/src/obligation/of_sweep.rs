//! Decides which claims of a sweep are obligations, and gives each its state.

use super::Obligation;
use crate::{
    RunStatus, SelectedScenario, Sweep,
    account::ClaimRuns,
    coverage::{GoalKind, failing_operations, is_command, sections::Shortfall},
    plain::{count, flat},
    result::{RunResult, claims::ClaimResult},
    tally::ScenarioTally,
    thresholds::{EMPTY_RUNS_PER_TESTED, RUNS_OF_EMPTY_SHARD, RUNS_OF_TYPICAL_OMISSION},
};
use serde_json::{Value, json};
use squall_history::Remedy;
use squall_history::claims::{
    ASSERTION, CRASH_POINTS, CUTS, FAULTS, INVARIANT, MOST_RUNS, OPERATION, RESPONSES, RequestUse,
    UNDECIDED, WRITES,
};
use squall_judge::NEVER_RESPONDED;
use std::collections::{BTreeMap, BTreeSet};

const REJECTED: &str = "it never succeeded in the tests";

/// One line of a scenario's account.
struct ClaimLine<'s> {
    name: String,
    result: ClaimResult,
    tested_runs: u64,
    /// The reason why no run has tested it, if none has.
    shortfall: Option<String>,
    is_required: bool,
    may_be_chance: bool,
    /// The use of the requests to the endpoint with this name.
    request: Option<&'s RequestUse>,
}

impl ClaimLine<'_> {
    /// Returns a required claim that the runs together have failed to test.
    fn missed(name: impl Into<String>, reason: String) -> Self {
        ClaimLine {
            name: name.into(),
            result: ClaimResult::NotTested,
            tested_runs: 0,
            shortfall: Some(reason),
            is_required: true,
            may_be_chance: true,
            request: None,
        }
    }

    fn obligation(&self, tally: &ScenarioTally) -> Option<Obligation> {
        let is_accepted = tally.account.accepts(&self.name);
        (self.is_required || is_accepted).then(|| Obligation {
            may_be_chance: self.may_be_chance,
            ..Obligation::new(&self.name, self.shortfall.clone(), is_accepted)
        })
    }
}

fn reason_of(name: &str, runs: &ClaimRuns, request: Option<&RequestUse>) -> String {
    match (request, &runs.example) {
        (_, Some((seed, reason))) if name.starts_with(UNDECIDED) => {
            format!("in seed {seed}, {}", flat(reason))
        }
        (_, Some((_, reason))) => flat(reason),
        (Some(RequestUse::CoveredBy(other)), _) => format!("it is compared after {other}"),
        (Some(RequestUse::Omitted(reason) | RequestUse::Untested(reason)), _) => flat(reason),
        (Some(RequestUse::Rejected), _) => REJECTED.to_string(),
        (Some(RequestUse::Planned), _) => "none of its pairs and cuts ran".to_string(),
        (None, None) if runs.untested > 0 => "no seed drew it. Run more seeds".to_string(),
        (None, None) if name == FAULTS => "no fault fired".to_string(),
        (None, None) => "it had nothing to check".to_string(),
    }
}

fn with_seed(example: &RunResult, reason: &str) -> String {
    match example.seed.as_str() {
        "" => format!("In the plan, {}", flat(reason)),
        seed => format!("In seed {seed}, {}", flat(reason)),
    }
}

/// Returns the claims about the service's work that the runs of a scenario have failed to test.
fn missed_work(tally: &ScenarioTally) -> Vec<ClaimLine<'static>> {
    let mut all = Vec::new();
    let affected = tally.runs_with_failing_writes;
    if let Some(example) = &tally.writes_example
        && let Some(missed) = example.result.missed_goal(GoalKind::Writes)
        && affected * 2 > tally.count(RunStatus::Valid)
    {
        let example = with_seed(&example.result, &missed.detail);
        let reason = format!("writes kept failing in {affected} of them. {example}");
        all.push(ClaimLine::missed(WRITES, reason));
    }
    let mute = tally.events.get(NEVER_RESPONDED.name());
    if mute.is_some_and(|seen| seen.runs == tally.len() as u64) {
        let reason = "a node accepted connections but never responded. If it is a standby, add a \
            fault that causes a failover, or give its role `clients: false`";
        all.push(ClaimLine::missed(RESPONSES, reason.to_string()));
    }
    // A command has a claim of its own.
    let mut failing = BTreeMap::from_iter(failing_operations(&tally.kinds));
    // A typo in a request makes it fail, however rarely it is sent.
    if tally.account.has_system_file {
        let kinds = tally.kinds.iter().filter(|(_, ops)| ops.ok == 0);
        failing.extend(kinds.map(|(verb, ops)| (verb.as_str(), ops.fail + ops.info)));
    }
    for (verb, attempts) in failing.into_iter().filter(|(verb, _)| !is_command(verb)) {
        let reason = format!(
            "none of {attempts} attempts succeeded. Check that the service supports that operation"
        );
        all.push(ClaimLine::missed(format!("{OPERATION}{verb}"), reason));
    }
    all
}

impl ScenarioTally {
    /// Describes the runs that have tested nothing, if there are any.
    fn describe_empty_runs(&self) -> Option<String> {
        let example = &self.empty_example.as_ref()?.result;
        let reason = with_seed(example, example.main_reason());
        let runs = count(self.len() as u64, "run");
        let empty = self.empty_runs();
        Some(format!("{empty} of {runs} tested nothing. {reason}"))
    }
}

impl Sweep {
    /// Returns the claims of a scenario: those of its runs, its named checkers and its recorded requests.
    fn claim_lines<'s>(&'s self, selected: &'s SelectedScenario) -> Vec<ClaimLine<'s>> {
        let tally = self.tally(&selected.scenario);
        let claims = &tally.account.claims;
        let requests = self.context.requests.get(&selected.scenario);
        let endpoints = requests.iter().flat_map(|account| account.endpoints.keys());
        let names = claims.keys().chain(endpoints).chain(&selected.checkers);
        let mut names = BTreeSet::from_iter(names.map(String::as_str));
        names.extend((!selected.faults.is_empty()).then_some(FAULTS));
        let has_all_runs = tally.len() as u64 >= selected.seeds && !self.context.is_shard;
        let is_plan = selected.file.1;
        let is_strict = self.context.strict && !is_plan;
        let line = |name: &str| {
            let runs = claims.get(name).cloned().unwrap_or_default();
            let request = requests.and_then(|account| account.endpoints.get(name));
            let is_excused = !matches!(runs.remedy, None | Some(Remedy::Tested | Remedy::None));
            let is_typical = is_excused && runs.untested >= RUNS_OF_TYPICAL_OMISSION;
            let tested_runs = tally.account.tested_runs(&runs);
            let is_required = match request {
                Some(RequestUse::Untested(_)) => true,
                // Otherwise the sweep is a sample of the seeds, and another would test it.
                Some(RequestUse::Planned) => has_all_runs || runs.is_required,
                Some(RequestUse::Rejected) => is_strict,
                // Each endpoint then has its own claim.
                _ if name == CUTS && has_all_runs => false,
                // No other run of a plan can make up for an excused check.
                _ if is_plan && is_excused => false,
                // Only some scenarios cause the lines of an optional invariant.
                _ if is_strict && name.starts_with(INVARIANT) => {
                    runs.is_required || !self.has_tested_anywhere(name)
                }
                _ => runs.is_required,
            };
            ClaimLine {
                name: name.to_string(),
                result: match runs.result() {
                    ClaimResult::Violated => ClaimResult::Violated,
                    _ if tested_runs > 0 => ClaimResult::Held,
                    _ => ClaimResult::NotTested,
                },
                tested_runs,
                shortfall: (tested_runs == 0).then(|| reason_of(name, &runs, request)),
                is_required,
                may_be_chance: !runs.is_lasting() && !is_typical,
                request,
            }
        };
        let mut all = Vec::from_iter(names.into_iter().map(line));
        // A plan is one run, which may have been reduced to the failure that it guards against.
        if !is_plan {
            all.extend(missed_work(tally));
            all.extend(self.missed_crash_points(&selected.scenario));
        }
        let tested = if tally.has_faults() {
            tally.runs_with_tested_faults
        } else {
            tally.len() - tally.empty_runs()
        };
        if is_strict && tally.empty_runs() >= tested.max(1) * EMPTY_RUNS_PER_TESTED {
            let reason = tally.describe_empty_runs();
            all.extend(reason.map(|reason| ClaimLine::missed(MOST_RUNS, reason)));
        }
        all
    }

    fn has_tested_anywhere(&self, name: &str) -> bool {
        let mut all = self
            .tallies()
            .filter_map(|tally| tally.account.claims.get(name));
        all.any(|runs| runs.tested() > 0)
    }

    fn missed_crash_points(&self, scenario: &str) -> Option<ClaimLine<'static>> {
        let (covered, total) = self.covered_crash_points(scenario)?;
        let reason = if total == 0 {
            "no crash point was found, because the probe changed no file".to_string()
        } else if covered < total && self.context.strict {
            format!("only {covered} of {total} were covered. Raise `--budget` or `--count`")
        } else {
            return None;
        };
        Some(ClaimLine::missed(CRASH_POINTS, reason))
    }

    /// Returns the obligations of a scenario that has runs. A canary has only its planted bug to find.
    pub fn obligations(&self, selected: &SelectedScenario) -> Vec<Obligation> {
        let tally = self.tally(&selected.scenario);
        if selected.canary.is_some() || tally.len() == 0 {
            return vec![];
        }
        if let Some(reason) = self.why_all_empty(&selected.scenario) {
            return vec![Obligation::new(&selected.scenario, Some(reason), false)];
        }
        let lines = self.claim_lines(selected).into_iter();
        lines.filter_map(|line| line.obligation(tally)).collect()
    }

    /// Returns the reason why a scenario has only empty runs, if it has. No name can accept that.
    pub(crate) fn why_all_empty(&self, scenario: &str) -> Option<String> {
        let tally = self.tally(scenario);
        let may_be_chance = self.context.is_shard && tally.len() < RUNS_OF_EMPTY_SHARD;
        let reason = tally.describe_empty_runs();
        reason.filter(|_| tally.empty_runs() == tally.len() && !may_be_chance)
    }

    /// Returns the obligations that belong to no single scenario.
    pub fn common_obligations(&self) -> Vec<Obligation> {
        let omitted = self.context.omissions.iter().map(|omission| {
            let is_accepted = self.is_accepted_anywhere(&omission.name);
            Obligation {
                may_be_chance: false,
                ..Obligation::new(&omission.name, Some(flat(&omission.reason)), is_accepted)
            }
        });
        omitted.chain(self.assertion_obligations()).collect()
    }

    fn is_accepted_anywhere(&self, name: &str) -> bool {
        self.tallies().any(|tally| tally.account.accepts(name))
    }

    /// Returns the obligations that `--strict` adds for the assertions that no run has satisfied. One
    /// message is one obligation in all scenarios.
    fn assertion_obligations(&self) -> Vec<Obligation> {
        let properties = self.assertions.properties.iter();
        let missed = properties.filter_map(|(message, property)| {
            let reason = match Shortfall::of(property.0).filter(|_| self.context.strict)? {
                Shortfall::Failed => return None,
                Shortfall::NeverSent => "no program sent it. Check the `when` that names it",
                Shortfall::NeverTrue => {
                    "it was never true. Add a load or a fault that makes it true"
                }
                Shortfall::NeverReached => {
                    "it was never reached. Add a load or a fault that reaches it"
                }
            };
            let reason = match property.1.as_str() {
                "" => reason.to_string(),
                location => format!("at {}, {reason}", flat(location)),
            };
            let name = format!("{ASSERTION}{message}");
            let is_accepted = self.is_accepted_anywhere(&name);
            Some(Obligation::new(&name, Some(reason), is_accepted))
        });
        missed.collect()
    }

    /// Returns whether any obligation is open, even if the sweep leaves the decision to a merge.
    pub(crate) fn has_open_obligation(&self) -> bool {
        let own = self
            .selected
            .iter()
            .flat_map(|selected| self.obligations(selected));
        own.chain(self.common_obligations())
            .any(|obligation| obligation.is_open())
    }

    /// Returns whether an open obligation must keep the sweep from passing. Another shard may test it,
    /// and a sweep that has a failure or was interrupted has a better reason.
    pub(crate) fn enforces_obligations(&self) -> bool {
        !self.context.is_shard
            && self.context.incomplete.is_none()
            && self.failed_runs().next().is_none()
    }

    /// Returns the account of every scenario that is not a canary.
    pub(crate) fn claims_json(&self) -> Value {
        let mut all = Vec::new();
        for selected in self
            .selected
            .iter()
            .filter(|selected| selected.canary.is_none())
        {
            let tally = self.tally(&selected.scenario);
            for line in self.claim_lines(selected) {
                let covering = match line.request {
                    Some(RequestUse::CoveredBy(other)) => Some(other),
                    _ => None,
                };
                all.push(json!({
                    "scenario": selected.scenario,
                    "claim": line.name,
                    "state": line.obligation(tally).map(|obligation| obligation.state),
                    "result": line.result,
                    "reason": line.shortfall,
                    "covered_by": covering,
                    "required": line.is_required,
                    "accepted": tally.account.accepts(&line.name),
                    "tested_runs": line.tested_runs,
                }));
            }
        }
        all.into()
    }

    /// Returns the lines on the recorded requests that no pair or cut sends, and on the ignored fields.
    pub(crate) fn request_lines(&self, scenario: &str) -> Vec<String> {
        let Some(account) = self.context.requests.get(scenario) else {
            return vec![];
        };
        let claims = &self.tally(scenario).account.claims;
        let mut groups = BTreeMap::<String, Vec<&str>>::new();
        for (endpoint, usage) in &account.endpoints {
            let label = match usage {
                _ if claims.get(endpoint).is_some_and(|it| it.tested() > 0) => continue,
                RequestUse::Planned if claims.contains_key(endpoint) => continue,
                RequestUse::Planned => "not reached".to_string(),
                RequestUse::CoveredBy(_) => "compared after those".to_string(),
                RequestUse::Rejected => format!("not tested, because {REJECTED}"),
                RequestUse::Omitted(reason) | RequestUse::Untested(reason) => {
                    format!("not tested, because {reason}")
                }
            };
            groups.entry(label).or_default().push(endpoint);
        }
        let ignored = account.ignored_fields.iter().map(String::as_str);
        let ignored = ("ignored fields".to_string(), Vec::from_iter(ignored));
        let all = groups.into_iter().chain([ignored]);
        all.filter(|(_, names)| !names.is_empty())
            .map(|(label, names)| format!("{label}: {}", names.join(", ")))
            .collect()
    }
}
