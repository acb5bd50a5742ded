//! Decides the consequence of each claim that no run of a scenario has tested.

use super::{Assessment, Standing};
use crate::{
    SelectedScenario, Sweep,
    account::ClaimRuns,
    coverage::GoalKind,
    plain::{count, flat},
    result::claims::{ClaimResult, describe_gap, how_to_accept},
    thresholds::SEEDS_FOR_SOMETIMES,
};
use serde_json::{Value, json};
use squall_history::claims::{CUTS, FAULTS, INVARIANT, RequestUse, UNDECIDED};
use std::collections::{BTreeMap, BTreeSet};

const REJECTED: &str = "it never succeeded in the tests";

/// One line of a sweep's account.
pub(crate) struct ClaimLine<'s> {
    pub(crate) name: &'s str,
    runs: ClaimRuns,
    /// The use of the requests to the endpoint with this name.
    request: Option<&'s RequestUse>,
    /// True if the scenario or the system file names it, or has the faults that it concerns.
    is_listed: bool,
}

impl ClaimLine<'_> {
    fn reason(&self) -> String {
        match (self.request, &self.runs.example) {
            (_, Some((_, reason))) => flat(reason),
            (Some(RequestUse::CoveredBy(other)), _) => format!("it is compared after {other}"),
            (Some(RequestUse::Omitted(reason) | RequestUse::Untested(reason)), _) => flat(reason),
            (Some(RequestUse::Rejected), _) => REJECTED.to_string(),
            (Some(RequestUse::Planned), _) => "none of its pairs and cuts ran".to_string(),
            (None, None) if self.name == FAULTS => "no fault fired".to_string(),
            (None, None) => "it had nothing to check".to_string(),
        }
    }

    fn may_write(&self) -> bool {
        matches!(
            self.request,
            Some(RequestUse::Planned | RequestUse::Untested(_) | RequestUse::Rejected)
        )
    }

    /// Returns whether a sweep cannot pass without this claim. That includes each recorded write,
    /// unless the sweep is only a sample of the seeds, and another seed would test it.
    fn is_required(&self, has_all_runs: bool) -> bool {
        match self.request {
            Some(RequestUse::Untested(_)) => true,
            Some(RequestUse::Planned) => has_all_runs || self.runs.is_required,
            _ => self.runs.is_required,
        }
    }
}

impl Sweep {
    /// Returns the claims of a scenario: those of its runs, its named checkers and its recorded requests.
    pub(crate) fn claim_lines<'s>(&'s self, selected: &'s SelectedScenario) -> Vec<ClaimLine<'s>> {
        let claims = &self.tally(&selected.scenario).account.claims;
        let requests = self.context.requests.get(&selected.scenario);
        let endpoints = requests.iter().flat_map(|it| it.endpoints.keys());
        let mut listed = BTreeSet::from_iter(selected.checkers.iter().map(String::as_str));
        listed.extend((!selected.faults.is_empty()).then_some(FAULTS));
        let mut names = BTreeSet::from_iter(claims.keys().chain(endpoints).map(String::as_str));
        names.extend(&listed);
        let line = |name| ClaimLine {
            name,
            runs: claims.get(name).cloned().unwrap_or_default(),
            request: requests.and_then(|it| it.endpoints.get(name)),
            is_listed: listed.contains(name) || name.starts_with(INVARIANT),
        };
        names.into_iter().map(line).collect()
    }

    /// Returns whether a claim that no run has tested must keep the sweep from passing. Another shard
    /// may test it, and a sweep that has failed or was interrupted has a better reason.
    pub(crate) fn enforces_claims(&self) -> bool {
        !self.context.is_shard
            && self.context.incomplete.is_none()
            && self.failed_runs().next().is_none()
    }

    fn has_all_runs(&self, selected: &SelectedScenario) -> bool {
        self.tally(&selected.scenario).len() as u64 >= selected.seeds && !self.context.is_shard
    }

    /// Assesses the claims that a scenario requires or names, and its recorded writes.
    pub(super) fn assess_claims<'s>(
        &'s self,
        selected: &'s SelectedScenario,
    ) -> Vec<Assessment<'s>> {
        let (scenario, tally) = (&*selected.scenario, self.tally(&selected.scenario));
        let is_small_sample =
            tally.len() < SEEDS_FOR_SOMETIMES && self.context.swarms.contains_key(scenario);
        // If every run is empty, that is the one reason.
        let is_enforced = self.enforces_claims() && tally.empty_runs() < tally.len();
        let has_all_runs = self.has_all_runs(selected);
        let assess = |line: ClaimLine<'s>| {
            let is_checker = selected.checkers.iter().any(|it| it == line.name);
            let mut message =
                describe_gap(line.name, &count(tally.len() as u64, "run"), &line.reason());
            let standing = if line.runs.tested() > 0 || tally.len() == 0 {
                Standing::Fine
            } else if line.name == CUTS && has_all_runs {
                // The summary has the number of cuts, and each endpoint has its own claim.
                Standing::Fine
            } else if line.is_required(has_all_runs) && is_enforced {
                if let (true, Some((seed, _))) =
                    (line.name.starts_with(UNDECIDED), &line.runs.example)
                {
                    message = format!("in seed {seed}, {message}");
                } else if is_small_sample {
                    message += ". More seeds may test it";
                }
                message += &format!(". {}", how_to_accept(line.name));
                Standing::Untested
            } else if line.name.starts_with(UNDECIDED) || (line.may_write() && !has_all_runs) {
                Standing::Fine
            } else if line.may_write() || tally.len() >= SEEDS_FOR_SOMETIMES {
                Standing::Gap
            } else {
                Standing::Advisory
            };
            Assessment {
                scenario,
                goal: match line.name {
                    FAULTS => GoalKind::AnyFault,
                    _ if is_checker => GoalKind::Checker,
                    _ => GoalKind::Claim,
                },
                name: line.name,
                count: line.runs.tested(),
                standing,
                message,
            }
        };
        let lines = self.claim_lines(selected).into_iter();
        let is_wanted = |it: &ClaimLine<'_>| it.runs.is_required || it.is_listed || it.may_write();
        lines.filter(is_wanted).map(assess).collect()
    }

    /// Returns the account of every scenario that is not a canary.
    pub(crate) fn claims_json(&self) -> Value {
        let mut all = Vec::new();
        for selected in self.selected.iter().filter(|it| it.canary.is_none()) {
            let accepted = &self.tally(&selected.scenario).account.accepted;
            for line in self.claim_lines(selected) {
                let result = match (line.runs.violated, line.runs.held) {
                    (1.., _) => ClaimResult::Violated,
                    (0, 1..) => ClaimResult::Held,
                    (0, 0) => ClaimResult::NotTested,
                };
                let covering = match line.request {
                    Some(RequestUse::CoveredBy(other)) => Some(other),
                    _ => None,
                };
                all.push(json!({
                    "scenario": selected.scenario,
                    "claim": line.name,
                    "result": result,
                    "reason": (result == ClaimResult::NotTested).then(|| line.reason()),
                    "covered_by": covering,
                    "required": line.is_required(self.has_all_runs(selected)),
                    "accepted": accepted.contains(line.name),
                    "tested_runs": line.runs.tested(),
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
