//! Ranks a plan's faults by their importance for a failure. The ranking uses how often the plan
//! fails without each fault, and with that fault alone.

use crate::lab::experiment::Tally;
use squall_collections::DynSort;

/// The minimum number of runs that must support a conclusion. With fewer, it is reported as
/// uncertain.
const MIN_RUNS_FOR_CONCLUSION: usize = 4;

/// The importance of a fault for a failure. Variants are ordered from most to least important.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultRole {
    /// No run fails without this fault, and every run fails when it is the only fault.
    NeededAndSufficient,
    /// No run fails without the fault.
    Needed,
    /// Every run fails when this is the only fault.
    Sufficient,
    /// Without this fault, some runs still fail and others do not.
    Contributes,
    /// Every run still fails when this fault is removed.
    NotNeeded,
    /// The experiment that removes this fault was not run.
    Untested,
}

/// The results of the experiments with one fault.
#[derive(Clone, Debug)]
pub struct FaultResult {
    /// The fault's identifier and trigger, such as `partition, at 3s`.
    pub name: String,
    /// The results of the runs with all faults except this one.
    pub without: Tally,
    /// The results of the runs with only this fault.
    pub alone: Tally,
}

impl FaultResult {
    /// Returns the importance of this fault, as indicated by the results.
    pub fn role(&self) -> FaultRole {
        match (self.without.none_failed(), self.alone.all_failed()) {
            (true, true) => FaultRole::NeededAndSufficient,
            (true, false) => FaultRole::Needed,
            // Tested first, because a failure that needs no fault also occurs with any one alone.
            (false, _) if self.without.all_failed() => FaultRole::NotNeeded,
            (false, true) => FaultRole::Sufficient,
            (false, false) if self.without.total == 0 => FaultRole::Untested,
            (false, false) => FaultRole::Contributes,
        }
    }

    fn conclusion(&self) -> String {
        let without = self.without.total;
        let alone = self.alone.total;
        let (text, runs) = match self.role() {
            FaultRole::NeededAndSufficient => ("needed, and enough by itself", without),
            FaultRole::Needed => ("needed", without),
            FaultRole::Sufficient => ("enough by itself", alone),
            FaultRole::Contributes => ("makes the failure more likely", without),
            // One failing run proves this.
            FaultRole::NotNeeded => return "not needed".to_string(),
            FaultRole::Untested => return String::new(),
        };
        match runs {
            1 => format!("uncertain: {text} in the one run tried"),
            ..MIN_RUNS_FOR_CONCLUSION => format!("uncertain: {text} in the {runs} runs tried"),
            _ => text.to_string(),
        }
    }
}

/// Sorts the most important fault first. Faults of equal importance keep their order.
pub(super) fn rank(results: &mut [FaultResult]) {
    results.dyn_sort_by_key(|result| {
        let Tally { failed, total } = result.without;
        (result.role(), failed * 1_000 / total.max(1))
    });
}

/// Formats the results as a table, without a final newline.
pub(super) fn table(results: &[FaultResult]) -> String {
    let widths = results.iter().map(|result| result.name.chars().count());
    let width = widths.fold("Fault".len(), usize::max);
    let mut table = format!("Runs that fail:\n{:<width$}  without it  it alone", "Fault");
    for result in results {
        let name = &result.name;
        let without = result.without;
        let alone = result.alone;
        let conclusion = result.conclusion();
        table += format!("\n{name:<width$}  {without:<10}  {alone:<9}  {conclusion}").trim_end();
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(name: &str, without: usize, alone: usize, total: usize) -> FaultResult {
        let tally = |failed| Tally { failed, total };
        FaultResult {
            name: name.to_string(),
            without: tally(without),
            alone: tally(alone),
        }
    }

    #[test]
    fn the_most_important_fault_comes_first() {
        let mut results = [
            result("untried", 0, 0, 0),
            result("idle", 8, 0, 8),
            result("weak", 6, 0, 8),
            result("strong", 2, 0, 8),
            result("needed", 0, 3, 8),
        ];
        rank(&mut results);
        let text = table(&results);
        let rows = text.lines().skip(2);
        let names: Vec<&str> = rows.filter_map(|line| line.split(' ').next()).collect();
        assert_eq!(
            names,
            ["needed", "strong", "weak", "idle", "untried"],
            "{text}"
        );
    }

    #[test]
    fn conclusions_from_few_runs_are_marked_uncertain() {
        assert_eq!(
            result("", 0, 1, 1).conclusion(),
            "uncertain: needed, and enough by itself in the one run tried"
        );
        assert_eq!(result("", 2, 0, 2).conclusion(), "not needed");
        assert_eq!(
            result("", 0, 8, 8).conclusion(),
            "needed, and enough by itself"
        );
        assert_eq!(result("", 8, 8, 8).conclusion(), "not needed");
    }
}
