//! The table of `explain`: how often the failure reproduces without each fault, and with that fault alone.

use super::lab::{Lab, TRIALS_FOR_CLAIM, Tally};
use squall_run::Otherwise;
use squall_scenario::{Plan, Start, format_duration, shrink::with_faults};
use std::fmt::Write as _;

/// What the experiments show about a fault. The table is in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    NeededAndSufficient,
    Needed,
    Sufficient,
    Contributes,
    NotNeeded,
    Untested,
}

struct Row {
    name: String,
    without: Tally,
    alone: Tally,
}

impl Row {
    fn role(&self) -> Role {
        match (self.without.never(), self.alone.always()) {
            (true, true) => Role::NeededAndSufficient,
            (true, false) => Role::Needed,
            (false, true) if !self.without.always() => Role::Sufficient,
            // A failure that needs no fault also occurs with any one fault alone.
            (false, _) if self.without.always() => Role::NotNeeded,
            (false, _) if self.without.of == 0 => Role::Untested,
            (false, _) => Role::Contributes,
        }
    }

    fn conclusion(&self) -> String {
        let (text, trials) = match self.role() {
            Role::NeededAndSufficient => (
                "needed, and enough by itself",
                self.without.of.min(self.alone.of),
            ),
            Role::Needed => ("needed", self.without.of),
            Role::Sufficient => ("enough by itself", self.alone.of),
            Role::Contributes => ("makes it more likely", self.without.of),
            Role::NotNeeded => ("not needed", self.without.of),
            Role::Untested => return String::new(),
        };
        match trials {
            1 => format!("uncertain: {text} in the one run tried"),
            few if few < TRIALS_FOR_CLAIM => format!("uncertain: {text} in the {few} runs tried"),
            _ => text.to_string(),
        }
    }
}

/// Formats the rows, the most important fault first. Equal ones stay in the order of the plan.
fn table(mut rows: Vec<Row>) -> String {
    rows.sort_by_key(|row| {
        (
            row.role(),
            row.without.failed * 1_000 / row.without.of.max(1),
        )
    });
    let width = rows
        .iter()
        .map(|row| row.name.chars().count())
        .max()
        .unwrap_or(0)
        .max("Fault".len());
    let mut out = format!(
        "Runs that fail:\n{:<width$}  without it  it alone\n",
        "Fault"
    );
    for row in &rows {
        let line = format!(
            "{:<width$}  {:<10}  {:<9}  {}",
            row.name,
            row.without,
            row.alone,
            row.conclusion()
        );
        _ = writeln!(out, "{}", line.trim_end());
    }
    out
}

/// Runs the experiments under the timing seeds in `worlds`, and prints the table.
pub(super) fn print(lab: &mut Lab<'_>, plan: &Plan, worlds: &[u64]) {
    let faults = plan.planned_faults();
    if faults.is_empty() {
        println!("\nThe plan has no faults, so the failure needs none.");
        return;
    }
    let mut rows = Vec::new();
    for (i, fault) in faults.iter().enumerate() {
        let mut run_with = |keep: &dyn Fn(usize) -> bool| {
            // A fault that others refer to cannot be left out by itself.
            let changed = with_faults(plan, keep);
            let trial = |world: &u64| {
                Some((
                    changed.as_ref()?.with_world_seed(*world),
                    Otherwise::default(),
                ))
            };
            lab.tally(&worlds.iter().filter_map(trial).collect::<Vec<_>>())
        };
        let without = run_with(&|other| other != i);
        let alone = if faults.len() == 1 {
            Tally {
                failed: worlds.len(),
                of: worlds.len(),
            }
        } else {
            run_with(&|other| other == i)
        };
        let when = match &fault.start {
            Start::At(at) => format!("at {}", format_duration(*at)),
            Start::On(wait) => format!("on {}", wait.event.name()),
        };
        rows.push(Row {
            name: format!("{}, {when}", fault.id),
            without,
            alone,
        });
    }
    print!("\n{}", table(rows));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(name: &str, without: usize, alone: usize, of: usize) -> Row {
        Row {
            name: name.to_string(),
            without: Tally {
                failed: without,
                of,
            },
            alone: Tally { failed: alone, of },
        }
    }

    #[test]
    fn the_most_important_fault_comes_first() {
        let rows = vec![
            row("untried", 0, 0, 0),
            row("idle", 8, 0, 8),
            row("weak", 6, 0, 8),
            row("strong", 2, 0, 8),
            row("needed", 0, 3, 8),
        ];
        let text = table(rows);
        let names: Vec<&str> = text
            .lines()
            .skip(2)
            .filter_map(|line| line.split(' ').next())
            .collect();
        assert_eq!(
            names,
            ["needed", "strong", "weak", "idle", "untried"],
            "{text}"
        );
    }

    #[test]
    fn few_runs_prove_nothing() {
        assert_eq!(
            row("", 0, 1, 1).conclusion(),
            "uncertain: needed, and enough by itself in the one run tried"
        );
        assert_eq!(
            row("", 2, 0, 2).conclusion(),
            "uncertain: not needed in the 2 runs tried"
        );
        assert_eq!(
            row("", 0, 8, 8).conclusion(),
            "needed, and enough by itself"
        );
        assert_eq!(row("", 8, 8, 8).conclusion(), "not needed");
    }
}
