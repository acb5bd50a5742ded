//! Finds the error lines that appear only after faults, and only in few runs of a scenario. They
//! point at code that seldom runs, and never decide a verdict.
//!
//! A lead appears in at most a tenth of the runs with faults, and in at least one run without a
//! violation. It comes from a node whose synced data is intact. Lines that differ only in numbers
//! and ids count as one.

use crate::{
    RunStatus,
    plain::{count, one_line},
    remarks::Remark,
    result::RunResult,
    seed::Seed,
};
use serde_json::{Value, json};
use squall_collections::DynSort;
use squall_history::{ErrorLine, line_template};
use std::collections::BTreeMap;

/// The label of the remark.
pub(crate) const LEADS: &str = "leads";

/// A line is rare if at most one in this many runs with faults has it.
const RARITY: u64 = 10;

/// The number of leads that reports list, and that JSON has.
const LISTED_MAX: usize = 3;
const JSON_MAX: usize = 20;

/// The most characters of a listed line.
const LINE_MAX: usize = 240;

/// The parts of words with which a program reports a state that should be impossible.
const GRAVE: [&str; 7] = [
    "assert",
    "corrupt",
    "fatal",
    "inconsisten",
    "mismatch",
    "nullpointer",
    "panic",
];

/// The runs that have one kind of line.
#[derive(Clone, Debug, Default)]
struct Kind {
    runs: u64,
    /// True if a run has printed it before any fault.
    is_ordinary: bool,
    /// The lowest seed among the runs without a violation, and its line. A failure has its own report.
    example: Option<(Seed, ErrorLine)>,
}

/// A rare line, and the number of runs that have it.
struct Lead<'l> {
    runs: u64,
    seed: &'l Seed,
    line: &'l ErrorLine,
}

/// The error lines of one scenario. They do not depend on the order of its runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Leads {
    runs_with_faults: u64,
    /// The kinds of line, by template.
    kinds: BTreeMap<String, Kind>,
}

impl Leads {
    pub(crate) fn add(&mut self, seed: &Seed, result: &RunResult) {
        let has_faults = result.has_faults();
        self.runs_with_faults += u64::from(has_faults);
        for line in &result.error_lines {
            let kind = self.kinds.entry(line_template(&line.text)).or_default();
            kind.runs += 1;
            kind.is_ordinary |= !(has_faults && line.follows_faults);
            let is_lowest = kind.example.as_ref().is_none_or(|it| *seed < it.0);
            if is_lowest && result.verdict != RunStatus::Invalid {
                kind.example = Some((seed.clone(), line.clone()));
            }
        }
    }

    /// Returns the rare lines: the grave ones first, and then the rarest.
    fn rare(&self) -> Vec<Lead<'_>> {
        let is_rare = |it: &&Kind| !it.is_ordinary && it.runs * RARITY <= self.runs_with_faults;
        let rare = self.kinds.values().filter(is_rare);
        let mut all = Vec::from_iter(rare.filter_map(|kind| {
            let ((seed, line), runs) = (kind.example.as_ref()?, kind.runs);
            Some(Lead { runs, seed, line })
        }));
        all.dyn_sort_by_key(|it| {
            let text = it.line.text.to_ascii_lowercase();
            let is_grave = GRAVE.iter().any(|word| text.contains(word));
            (!is_grave, it.runs, it.line.at)
        });
        all
    }

    /// Lists the best leads. One problem often prints several lines, so each has another seed.
    pub(crate) fn remark(&self) -> Option<Remark> {
        let (all, mut listed) = (self.rare(), Vec::<&Lead<'_>>::new());
        for lead in &all {
            if listed.len() < LISTED_MAX && listed.iter().all(|it| it.seed != lead.seed) {
                listed.push(lead);
            }
        }
        let row = |Lead { runs, seed, line }: &Lead<'_>| {
            let (runs, at) = (count(*runs, "run"), line.at.as_secs_f64());
            let text = format!(
                "seed {seed} ({runs}), {at:.3}s {}| {}",
                line.node, line.text
            );
            one_line(&text, LINE_MAX)
        };
        let more = if listed.len() < all.len() {
            format!(", of which {} shown", listed.len())
        } else {
            String::new()
        };
        (!all.is_empty()).then(|| Remark {
            label: LEADS,
            text: format!(
                "{} after faults{more} (to make one a violation, list it in `events` and `never`)",
                count(all.len() as u64, "rare error line")
            ),
            details: listed.into_iter().map(row).collect(),
            is_limit: false,
        })
    }

    /// Adds the key `leads` to a scenario's object, if it has any.
    pub(crate) fn write_json(&self, scenario: &mut Value) {
        let object = |Lead { runs, seed, line }: &Lead<'_>| {
            let (seed, node, at_s) = (seed.to_string(), line.node, line.at.as_secs_f64());
            json!({ "text": line.text, "runs": runs, "seed": seed, "node": node, "at_s": at_s })
        };
        let all = self.rare();
        if !all.is_empty() {
            scenario[LEADS] = all.iter().take(JSON_MAX).map(object).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{NodeId, SimTime};

    /// A seed, and a line that its run prints after a fault.
    type Row<'a> = (u64, &'a str);

    fn leads(runs: u64, rows: &[Row<'_>], change: impl Fn(u64, &mut RunResult)) -> Leads {
        let mut leads = Leads::default();
        for seed in (0..runs).rev() {
            let mut result = RunResult::without_verdict("s", "", RunStatus::Valid, String::new());
            result.faults.insert("kill".to_string(), 1);
            let own = rows.iter().filter(|it| it.0 == seed);
            result.error_lines.extend(own.map(|(_, text)| ErrorLine {
                node: NodeId(2),
                at: SimTime(1_500_000_000),
                text: text.to_string(),
                follows_faults: true,
            }));
            change(seed, &mut result);
            leads.add(&Seed::number(seed), &result);
        }
        leads
    }

    fn listed(leads: Leads) -> Vec<String> {
        leads.remark().map_or(vec![], |it| it.details)
    }

    #[test]
    fn a_lead_is_rare_follows_faults_and_has_a_run_without_a_violation() {
        let rows = [(4, "error in page 7"), (9, "error in page 81")];
        let first = ["seed 4 (2 runs), 1.500s n2| error in page 7"];
        assert_eq!(listed(leads(20, &rows, |_, _| {})), first);
        assert!(listed(leads(19, &rows, |_, _| {})).is_empty());
        let in_seed_9 = |change: fn(&mut RunResult)| {
            listed(leads(40, &rows, |seed, result| {
                if seed == 9 {
                    change(result);
                }
            }))
        };
        assert!(in_seed_9(|it| it.faults.clear()).is_empty());
        assert!(in_seed_9(|it| it.error_lines[0].follows_faults = false).is_empty());
        assert_eq!(in_seed_9(|it| it.verdict = RunStatus::Invalid), first);
        assert!(listed(leads(40, &rows, |_, it| it.verdict = RunStatus::Invalid)).is_empty());
    }

    #[test]
    fn few_leads_are_listed_the_gravest_first_and_one_for_each_seed() {
        let rows = [
            (1, "error a"),
            (1, "error b"),
            (2, "error c\u{1b}[2J"),
            (3, "error d"),
            (4, "index is corrupt"),
            (5, "index is corrupt"),
        ];
        let leads = leads(20, &rows, |_, _| {});
        let expected = [
            "seed 4 (2 runs), 1.500s n2| index is corrupt",
            "seed 1 (1 run), 1.500s n2| error a",
            "seed 2 (1 run), 1.500s n2| error c [2J",
        ];
        let remark = leads.remark().unwrap();
        assert_eq!(remark.details, expected);
        assert!(
            remark
                .text
                .starts_with("5 rare error lines after faults, of which 3")
        );
        let mut scenario = json!({});
        leads.write_json(&mut scenario);
        assert_eq!(scenario[LEADS].as_array().unwrap().len(), 5);
    }
}
