//! Sums up the basis of one run or of many, and words it for every format.

use crate::{
    RunStatus,
    account::Account,
    basis::{EXAMPLE_MAX, Late, TestCounts},
    plain::{count, one_line},
    requests::Endpoints,
    result::RunResult,
    result::claims::LATENESS,
    seed::Seed,
};
use serde_json::{Value, json};
use squall_collections::Collect;
use squall_history::{ExamPart, NodeId, Remedy, claims::SKIPPED};
use std::collections::{BTreeMap, BTreeSet};

/// The label of the remark on pairs and cuts.
pub(crate) const ENDPOINTS: &str = "endpoints";

/// The label of a remark on a pair or a cut that may have shown a bug.
pub(crate) const DOUBTS: &str = "undecided";

/// The most characters of a list of endpoints.
pub(crate) const LIST_MAX: usize = 4_000;

/// The most skipped tests that a remark names.
const SKIPPED_MAX: usize = 3;

/// One statement about what a pass rests on. Its text has no control characters.
pub(crate) struct Remark {
    /// The subject, such as `tests`.
    pub(crate) label: &'static str,
    pub(crate) text: String,
    pub(crate) details: Vec<String>,
    /// True if it says that something was not tested, or not required.
    pub(crate) is_limit: bool,
}

impl Endpoints {
    fn remark(&self) -> Option<Remark> {
        let lists = [("paired", &self.paired), ("cut", &self.cut)]
            .into_iter()
            .filter(|it| !it.1.is_empty());
        let lists = lists.map(|(label, all)| {
            let names = Vec::from_iter(all.iter().map(String::as_str));
            one_line(&format!("{label}: {}", names.join(", ")), LIST_MAX)
        });
        let errors = self.errors.iter().map(|it| {
            one_line(
                &format!("a server error, but no damage: {it}"),
                2 * EXAMPLE_MAX,
            )
        });
        (!self.is_empty()).then(|| Remark {
            label: ENDPOINTS,
            text: format!(
                "{} passed a pair, and {} a cut",
                count(self.paired.len() as u64, "endpoint"),
                self.cut.len()
            ),
            details: lists.chain(errors).collect(),
            is_limit: false,
        })
    }
}

/// Returns the remark that lists these omissions, if there are any.
fn unchecked_remark(reasons: Vec<String>) -> Option<Remark> {
    let mut lines = reasons.iter().map(|reason| one_line(reason, LIST_MAX));
    Some(Remark {
        label: "unchecked",
        text: lines.next()?,
        details: lines.collect(),
        is_limit: true,
    })
}

/// The runs in which one thing was late.
#[derive(Clone, Debug)]
struct LateRuns {
    runs: u64,
    longest_s: f64,
    /// The lowest seed that took `longest_s`.
    seed: Seed,
}

/// The sum of several runs. It does not depend on the order in which they were added.
#[derive(Clone, Debug, Default)]
pub(crate) struct Basis {
    /// The number of runs that had both tests and faults.
    runs: u64,
    /// Each command's totals, and the seed of its example.
    tests: BTreeMap<String, (TestCounts, Option<Seed>)>,
    /// The tests of each command that were skipped throughout some run.
    skipped_tests: BTreeMap<String, BTreeSet<String>>,
    pub(crate) endpoints: Endpoints,
    /// The lowest seed with each doubt about a pair or a cut.
    doubt_seeds: BTreeMap<String, Seed>,
    late: BTreeMap<Late, LateRuns>,
    /// The first of the sets of nodes whose loss the cluster does not survive even without faults.
    untolerated_loss: Option<Vec<NodeId>>,
    /// The claims of the valid runs.
    account: Account,
}

impl Basis {
    /// Returns the remarks on a single run. For a violation, they only name the refused calls, since
    /// the failing code may never run on Linux.
    pub(crate) fn remarks_on(result: &RunResult) -> Vec<Remark> {
        let mut basis = Basis::default();
        if result.verdict == RunStatus::Invalid {
            let refusals = result.refusals().map(|omission| omission.reason);
            return Vec::from_iter(unchecked_remark(refusals.collect()));
        }
        basis.add(&Seed::of(&result.seed), result);
        basis.remarks(true, &|_| false)
    }

    pub(crate) fn add(&mut self, seed: &Seed, result: &RunResult) {
        self.runs += u64::from(!result.tests.is_empty());
        for (command, counts) in &result.tests {
            let (sum, example_seed) = self.tests.entry(command.clone()).or_default();
            sum.passed_across_fault += counts.passed_across_fault;
            sum.explained_by_outage += counts.explained_by_outage;
            if counts.example.is_some() && example_seed.as_ref().is_none_or(|it| seed < it) {
                (sum.example, *example_seed) = (counts.example.clone(), Some(seed.clone()));
            }
        }
        for (command, tests) in &result.skipped_tests {
            let all = self.skipped_tests.entry(command.clone()).or_default();
            all.extend(tests.iter().cloned());
        }
        self.endpoints.add(&result.endpoints);
        self.account.add(seed, result);
        let lost = &result.untolerated_loss;
        if !lost.is_empty() && self.untolerated_loss.as_ref().is_none_or(|it| lost < it) {
            self.untolerated_loss = Some(lost.clone());
        }
        for (&late, &seconds) in &result.late_s {
            let all = self.late.entry(late).or_insert_with(|| LateRuns {
                runs: 0,
                longest_s: seconds,
                seed: seed.clone(),
            });
            all.runs += 1;
            if (seconds, &all.seed) > (all.longest_s, seed) {
                (all.longest_s, all.seed) = (seconds, seed.clone());
            }
        }
    }

    /// Adds the reason why a pair or a cut is undecided.
    pub(crate) fn add_doubt(&mut self, seed: &Seed, doubt: &str) {
        self.endpoints.doubts.insert(doubt.to_string());
        let lowest = self.doubt_seeds.entry(doubt.to_string());
        let lowest = lowest.or_insert_with(|| seed.clone());
        *lowest = seed.min(&*lowest).clone();
    }

    fn doubt_remarks(&self) -> impl Iterator<Item = Remark> {
        self.doubt_seeds.iter().map(|(doubt, seed)| Remark {
            label: DOUBTS,
            text: one_line(&format!("in seed {seed}, {doubt}"), LIST_MAX),
            details: vec![],
            is_limit: false,
        })
    }

    /// Returns the number of tests that passed across a fault, and of explained failures.
    fn totals(&self) -> (u64, u64) {
        let sum = |of: fn(&TestCounts) -> u64| self.tests.values().map(|it| of(&it.0)).sum();
        (
            sum(|it| it.passed_across_fault),
            sum(|it| it.explained_by_outage),
        )
    }

    fn test_remark(&self, is_single_run: bool) -> Option<Remark> {
        let (passed, explained) = self.totals();
        let mut text = match passed {
            0 => "none passed across a fault, so only recovery was checked".to_string(),
            _ => format!("{passed} passed across a fault"),
        };
        text += &format!("; an outage explained {}", count(explained, "failure"));
        if !is_single_run {
            text += &format!(" ({})", count(self.runs, "valid run"));
        }
        let example = |(command, (counts, seed)): (&String, &(TestCounts, Option<Seed>))| {
            let (example, explained) = (counts.example.as_ref()?, counts.explained_by_outage);
            let seed = seed.as_ref().filter(|_| !is_single_run);
            let seed = seed.map_or(String::new(), |seed| format!(" in seed {seed}"));
            let line = format!("{command}: {explained} explained, such as{seed}: {example}");
            Some(one_line(&line, 2 * EXAMPLE_MAX))
        };
        (self.runs > 0).then(|| Remark {
            label: "tests",
            text,
            is_limit: passed == 0,
            details: self.tests.iter().filter_map(example).collect(),
        })
    }

    fn skipped_test_remark(&self, lists: &dyn Fn(&str) -> bool) -> Option<Remark> {
        let mut all = self.skipped_tests.iter().flat_map(|(command, tests)| {
            tests
                .iter()
                .filter(|test| !lists(&format!("{SKIPPED}{test}")))
                .map(move |test| one_line(&format!("{test} in `{command}`"), EXAMPLE_MAX))
        });
        let first = Vec::from_iter(all.by_ref().take(SKIPPED_MAX)).join(", ");
        let more = if all.next().is_some() {
            " and more"
        } else {
            ""
        };
        (!first.is_empty()).then(|| Remark {
            label: "skipped",
            text: format!("{first}{more} (a command has only its own `env` and `mounts`)"),
            details: vec![],
            is_limit: true,
        })
    }

    /// Describes the omissions of the runs, except those that the report `lists` elsewhere.
    fn omission_remark(&self, is_single_run: bool, lists: &dyn Fn(&str) -> bool) -> Option<Remark> {
        let mut parts = Vec::new();
        for (name, runs) in &self.account.claims {
            let is_omitted = !matches!(runs.remedy, None | Some(Remedy::Tested));
            let is_listed = lists(name) || name.starts_with(SKIPPED);
            if let Some((_, reason)) = runs.example.as_ref().filter(|_| is_omitted && !is_listed) {
                parts.push(if is_single_run {
                    reason.clone()
                } else {
                    format!("in {}, {reason}", count(runs.untested, "valid run"))
                });
            }
        }
        unchecked_remark(parts)
    }

    /// Names the parts of the exam that the valid runs have taken, if any goes beyond the quorum.
    fn exam_remark(&self) -> Option<Remark> {
        let taken = |part: ExamPart| Some((part, self.account.claims.get(&part.claim())?.tested()));
        let mut parts = Vec::from_iter(ExamPart::ALL.into_iter().filter_map(taken));
        parts.retain(|(_, runs)| *runs > 0);
        let describe = |(part, runs): &(ExamPart, u64)| format!("{} in {runs}", part.name());
        let text = Vec::from_iter(parts.iter().map(describe)).join(", ");
        (parts.iter().any(|(part, _)| *part != ExamPart::Quorum)).then(|| Remark {
            label: ExamPart::KIND,
            text: format!("{text} of {}", count(self.account.valid, "valid run")),
            details: vec![],
            is_limit: false,
        })
    }

    fn lateness_remark(&self) -> Option<Remark> {
        let (seed, reason) = self.account.claims.get(LATENESS)?.example.as_ref()?;
        Some(Remark {
            label: LATENESS,
            text: one_line(&format!("in seed {seed}, {reason}"), LIST_MAX),
            details: vec![],
            is_limit: true,
        })
    }

    fn remarks(&self, is_single_run: bool, lists: &dyn Fn(&str) -> bool) -> Vec<Remark> {
        let late = self.late.iter().map(|(late, all)| {
            let slowest = late.describe(all.longest_s);
            let (runs, seed) = (count(all.runs, "valid run"), &all.seed);
            let text = if is_single_run {
                slowest
            } else {
                format!("{runs}; at worst, in seed {seed}, {slowest}")
            };
            Remark {
                label: if is_single_run { "late" } else { late.label() },
                text: one_line(&format!("{text} ({})", late.advice()), 2 * EXAMPLE_MAX),
                details: vec![],
                is_limit: true,
            }
        });
        let tests = self.test_remark(is_single_run);
        let all = tests
            .into_iter()
            .chain(self.skipped_test_remark(lists))
            .chain(self.endpoints.remark())
            .chain(self.doubt_remarks())
            .chain(late);
        let all = all.chain(self.lateness_remark());
        // The report of a single run has more details.
        let all = all.chain(self.exam_remark().filter(|_| !is_single_run));
        all.chain(self.omission_remark(is_single_run, lists))
            .collect()
    }

    /// Returns the remarks on the runs of one scenario of a sweep, whose report `lists` some claims
    /// elsewhere.
    pub(crate) fn sweep_remarks(&self, lists: &dyn Fn(&str) -> bool) -> Vec<Remark> {
        self.remarks(false, lists)
    }

    /// Adds the keys `tests`, `skipped_tests`, `endpoints`, `late` and `untolerated_loss` to a scenario's object, if they apply.
    pub(crate) fn write_json(&self, scenario: &mut Value) {
        if self.runs > 0 {
            let (passed, explained) = self.totals();
            let commands = self.tests.iter().map(|(command, (counts, seed))| {
                let mut object = json!(counts);
                if let Some(seed) = seed {
                    object["seed"] = seed.to_string().into();
                }
                (command.as_str(), object)
            });
            scenario["tests"] = json!({
                "runs": self.runs,
                "passed_across_fault": passed,
                "explained_by_outage": explained,
                "only_recovery_checked": passed == 0,
                "commands": Value::from_iter(commands),
            });
        }
        if !self.skipped_tests.is_empty() {
            scenario["skipped_tests"] = json!(self.skipped_tests);
        }
        if !self.endpoints.is_empty() {
            scenario["endpoints"] = json!(self.endpoints);
        }
        if let Some(lost) = &self.untolerated_loss {
            scenario["untolerated_loss"] = json!(lost);
        }
        if !self.late.is_empty() {
            let late = self.late.iter().map(|(late, all)| {
                let seed = all.seed.to_string();
                let all = json!({ "runs": all.runs, "max_s": all.longest_s, "seed": seed });
                (late, all)
            });
            scenario["late"] = json!(late.into_iter().collect_map());
        }
    }
}

impl Remark {
    /// Returns the first line of a remark on `scenario`.
    pub(crate) fn heading(&self, scenario: &str) -> String {
        let scenario = one_line(scenario, EXAMPLE_MAX);
        format!("{} in {scenario}: {}", self.label, self.text)
    }

    /// Returns the heading and the indented details, each with a line break.
    pub(crate) fn to_text(&self, scenario: &str) -> String {
        let details = self.details.iter().map(|line| format!("  {line}\n"));
        format!("{}\n{}", self.heading(scenario), String::from_iter(details))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_doubt_is_listed_once_with_its_lowest_seed() {
        let mut basis = Basis::default();
        for seed in [10, 9, 11] {
            basis.add_doubt(&Seed::number(seed), "x");
        }
        let texts = Vec::from_iter(basis.doubt_remarks().map(|it| it.text));
        assert_eq!(texts, ["in seed 9, x"]);
    }
}
