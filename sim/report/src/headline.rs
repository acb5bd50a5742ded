//! States the result of a sweep: its one-line summary, what it rests on, and its warnings.

use crate::{
    ObligationState, Sweep, TestResult,
    plain::{count, flat, one_line},
    remarks::{ENDPOINTS, LIST_MAX, Remark},
    tally::ScenarioTally,
};
use squall_collections::Collect;
use squall_history::{Omission, claims::REFUSED};
use std::collections::BTreeSet;

/// The minimum number of runs for which the summary gives an upper bound on the failure rate. With
/// fewer runs, the bound is too high to be useful.
const RUNS_FOR_BOUND: u64 = 10;

impl Sweep {
    /// Returns one line with the run counts, the CPU time, the systems and, if nothing failed, an upper bound on
    /// the failure rate.
    pub fn summary(&self) -> String {
        let (runs, failed) = (self.runs(), self.failures().len());
        let (known, empty) = (self.known_runs(), self.empty_runs());
        let mut text = format!("{} passed, {failed} failed", runs - failed - known - empty);
        if empty > 0 {
            text.push_str(&format!(", {empty} tested nothing"));
        }
        if known > 0 {
            text.push_str(&format!(", {}", count(known as u64, "known failure")));
        }
        let problems = self.problems();
        for (kind, one, many) in [
            ("rate-jump", "jump in a rate", "jumps in rates"),
            ("mute-canary", "canary not caught", "canaries not caught"),
            ("undecided-canary", "canary undecided", "canaries undecided"),
            ("untested", "scenario untested", "scenarios untested"),
            ("not-run", "scenario not run", "scenarios not run"),
        ] {
            let mut own = Vec::from_iter(problems.iter().filter(|it| it.kind == kind));
            own.dedup_by(|a, b| kind == "untested" && a.scenario == b.scenario);
            match own.len() {
                0 => {}
                n => text.push_str(&format!(", {n} {}", if n == 1 { one } else { many })),
            }
        }
        let findings = self.failed_runs().flat_map(|run| &run.result.findings);
        let causes = findings.filter_map(|it| it.cause.as_ref());
        // Integers make the sum independent of the order of the runs.
        let causes_s = causes.map(|it| (it.cpu_s * 1e3) as u64).sum::<u64>() as f64 / 1e3;
        let cpu =
            self.tallies().map(ScenarioTally::cpu_s).sum::<f64>() + self.other_cpu_s + causes_s;
        let share = if causes_s > 0.0 {
            format!(", {causes_s:.1} of them to find causes")
        } else {
            String::new()
        };
        let reruns = if self.rechecked > 0 {
            format!("; {} rerun to check determinism", self.rechecked)
        } else {
            String::new()
        };
        text += &format!(" ({cpu:.1} CPU-s{share}{reruns}){}", self.on_systems());
        if let Some(why) = &self.cut_short {
            text.push_str(&format!("; cut short: {why}"));
        }
        text.push('.');
        // Crash points are not a random sample.
        let has_bound = failed + known == 0
            && self.crash_sections().next().is_none()
            && problems.is_empty()
            && !self.has_open_obligation();
        let trials = if has_bound { self.samples() } else { 0 };
        if trials >= RUNS_FOR_BOUND {
            // The rule of three (Hanley and Lippman-Hand 1983).
            text.push_str(&format!(
                " Failure rate below {} % at 95 % confidence.",
                two_digits(300.0 / trials as f64)
            ));
        }
        text
    }

    /// Returns the number of runs that are random samples of a scenario and tested something. Canaries
    /// are meant to fail, and plans, regressions, probes, pairs and cuts are not random. Seeds that share
    /// draws count once.
    fn samples(&self) -> u64 {
        let plans = &self.context.plan_files;
        let of_scenario = |name: &str, is_plan: bool| {
            let is_sample = |seed: String| {
                seed.parse::<u64>().is_ok() && !plans.contains_key(&(name.to_string(), seed))
            };
            let runs = self.tally(name).runs().filter(|(_, run)| !run.is_empty);
            let mut seen = BTreeSet::new();
            let independent = runs.filter(|(seed, run)| {
                is_sample(seed.clone()) && run.shared_draws.is_none_or(|draws| seen.insert(draws))
            });
            let samples = independent.count() as u64;
            // A plan can share its name with a scenario.
            let has_seeds = !is_plan || plans.keys().any(|it| it.0 == name);
            let most = u64::from(has_seeds) * self.tally(name).non_canary_runs;
            most.min(samples)
        };
        let all = self.selected.iter().map(|it| (&it.scenario, it.file.1));
        let all = all.into_iter().collect_map().into_iter();
        let all = all.filter(|(name, _)| self.tally(name).basis.endpoints.is_empty());
        all.map(|(name, is_plan)| of_scenario(name, is_plan)).sum()
    }

    /// Returns whether runs other than those of canaries were made, and none of them passed.
    pub(crate) fn no_run_passed(&self) -> bool {
        let tallies = || self.tallies().filter(|it| it.non_canary_runs > 0);
        let mut runs = tallies().flat_map(ScenarioTally::runs);
        tallies().next().is_some()
            && !runs.any(|(_, it)| it.test_result == TestResult::Met && !it.is_empty)
    }

    /// Returns the sentence with which a report states that no run passed. A report of a single
    /// failure needs none.
    pub fn no_pass_notice(&self) -> Option<String> {
        let (known, failed) = (self.known_runs() as u64, self.failures().len() as u64);
        let consequence = match known {
            _ if !self.no_run_passed() || (known == 0 && self.runs() < 2) => return None,
            0 if failed == 0 => "The sweep has tested nothing.".to_string(),
            0 => "Failures this frequent hide rarer bugs.".to_string(),
            _ => format!(
                "Known failures account for {}, and can hide new bugs.",
                count(known, "run")
            ),
        };
        Some(format!("NO RUN PASSED. {consequence}"))
    }

    /// Returns `PASS`, `FAIL`, or `UNKNOWN` if nothing has failed but something was not tested. A sweep
    /// that succeeds although no run has passed is `KNOWN` if it has known failures, and otherwise `EMPTY`.
    pub(crate) fn word(&self) -> &'static str {
        let problems = self.problems();
        if !self.failures().is_empty() || problems.iter().any(|it| it.word() == "FAIL") {
            "FAIL"
        } else if !problems.is_empty() {
            "UNKNOWN"
        } else if !self.no_run_passed() {
            "PASS"
        } else if self.known_runs() > 0 {
            "KNOWN"
        } else {
            "EMPTY"
        }
    }

    /// Returns that word, followed by the summary.
    pub(crate) fn headline(&self) -> String {
        format!("{}  {}", self.word(), self.summary())
    }

    /// Returns the remarks on the valid runs of each scenario, with its name.
    pub(crate) fn remarks(&self) -> Vec<(&str, Remark)> {
        let mut all = Vec::<(&str, Remark)>::new();
        for name in self.ordinary_scenarios() {
            // Several plans can share a name.
            if all.iter().all(|(listed, _)| *listed != name) {
                let gaps = self.listed_gaps(|scenario| scenario == name);
                let lists = |claim: &str| gaps.contains(claim) || claim.starts_with(REFUSED);
                let mut remarks = self.tally(name).basis.sweep_remarks(&lists);
                if let Some(remark) = remarks.iter_mut().find(|it| it.label == ENDPOINTS) {
                    let lines = self.request_lines(name);
                    remark
                        .details
                        .extend(lines.iter().map(|it| one_line(it, LIST_MAX)));
                }
                remarks.extend(self.tally(name).leads.remark());
                all.extend(remarks.into_iter().map(|it| (name, it)));
            }
        }
        all
    }

    /// Returns the warnings that are shown whether or not the sweep passed, each with the number of
    /// affected runs.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let accepted = self.accepted_gaps().into_iter();
        let accepted =
            accepted.map(|it| format!("{it} was not tested, which the scenario accepts"));
        self.general_warnings()
            .into_iter()
            .chain(accepted)
            .collect()
    }

    /// Returns the warnings that do not concern one scenario's obligations.
    pub(crate) fn general_warnings(&self) -> Vec<String> {
        let gaps = self.listed_gaps(|_| true);
        let mut refusals = self.refusals();
        refusals.retain(|omission| !gaps.contains(&omission.name));
        let known_misses = self.missed_canaries().into_iter().filter_map(|canary| {
            let (name, entry) = (&canary.scenario, self.known_miss(canary)?);
            let (link, day) = (&entry.link, entry.last_day());
            Some(flat(&format!(
                "the canary {name} was not caught, which is known: {link} (until {day})"
            )))
        });
        let general = refusals.into_iter().map(|omission| flat(&omission.reason));
        general.chain(known_misses).collect()
    }

    /// Returns the calls for storing data that Squall has refused in any run.
    pub fn refusals(&self) -> Vec<Omission> {
        let claims = self.tallies().flat_map(|tally| &tally.account.claims);
        let refused = claims.filter(|(name, runs)| runs.is_lasting() && name.starts_with(REFUSED));
        let all = refused.filter_map(|(name, runs)| {
            let (_, reason) = runs.example.as_ref()?;
            Some(Omission::lasting(name, reason))
        });
        Vec::from_iter(all.collect_set())
    }

    /// Returns the names that the report lists as open or accepted for the scenarios that `is_wanted`.
    fn listed_gaps(&self, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<String> {
        let wanted = self.selected.iter().filter(|it| is_wanted(&it.scenario));
        let obligations = wanted.flat_map(|selected| self.obligations(selected));
        let is_enforced = self.enforces_obligations();
        let listed = obligations.filter(|obligation| match obligation.state {
            ObligationState::Tested => false,
            ObligationState::Accepted => true,
            ObligationState::Open => is_enforced,
        });
        listed.map(|obligation| obligation.name).collect_set()
    }

    /// Returns the gaps that the scenarios accept, as `scenario: name`.
    pub(crate) fn accepted_gaps(&self) -> Vec<String> {
        let mut all = Vec::new();
        for selected in &self.selected {
            let own = self.obligations(selected).into_iter();
            let accepted = own.filter(|obligation| obligation.state == ObligationState::Accepted);
            let scenario = &selected.scenario;
            all.extend(accepted.map(|gap| flat(&format!("{scenario}: {}", gap.name))));
        }
        all
    }
}

/// Rounds a positive number up to two significant digits.
fn two_digits(x: f64) -> String {
    let decimals = (1 - x.log10().floor() as i32).max(0);
    let scale = 10_f64.powi(decimals);
    format!(
        "{:.*}",
        decimals as usize,
        (x * scale - 1e-9).ceil() / scale
    )
}
