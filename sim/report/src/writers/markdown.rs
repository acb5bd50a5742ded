//! The `markdown` format: a table of bugs for a GitHub Actions job summary.

use super::{CheckWriter, Format, RunsWriter};
use crate::{
    CheckedBy, Sweep,
    check::DetailedCheck,
    plain::{escape_markdown, one_line, printable},
};

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| sweep(&Sweep::of_one(report, history, &Default::default()))),
    runs: Some(RunsWriter::Together(sweep)),
    sweep: Some(sweep),
    check: Some(CheckWriter {
        head: None,
        rest: check,
        shows_calls: false,
    }),
    ..Format::new("markdown", "a table of bugs, for a CI job summary")
};

/// The maximum size of the summary in bytes, well below GitHub's limit of 1 MiB.
const SUMMARY_MAX: usize = 256 << 10;

/// The maximum number of characters of a failure reason that the table shows.
const REASON_MAX: usize = 2_000;

/// Shortens and escapes text for a cell of a table.
fn cell(text: &str) -> String {
    escape_markdown(&one_line(&printable(text), REASON_MAX))
}

/// Formats a sweep as a Markdown job summary. Failures that do not fit within the size limit are
/// counted but not listed.
fn sweep(sweep: &Sweep) -> String {
    let mut out = format!(
        "## squall: {}\n\n{}\n\n",
        sweep.word(),
        cell(&sweep.summary())
    );
    out.extend(sweep.no_pass_notice().map(|it| format!("**{it}**\n\n")));
    let bugs = sweep.bugs();
    if !bugs.is_empty() {
        out += "| failure | runs | scenario | seed | reason | bug | cause |\n";
        out += "| --- | --- | --- | --- | --- | --- | --- |\n";
    }
    // Commands are in an indented code block, where no character needs an escape.
    let mut commands = String::new();
    for (i, bug) in bugs.iter().enumerate() {
        let (r, diagnosis) = (bug.example, sweep.diagnosis(bug));
        let notes = r.notes();
        let reason = notes.fold(diagnosis.reason.to_string(), |all, it| {
            format!("{all} ({it})")
        });
        let cells = [
            &bug.name(),
            &bug.count().to_string(),
            &r.scenario,
            &r.seed,
            reason.as_str(),
            &bug.key.id(),
        ]
        .map(cell);
        let cause = diagnosis.lines.iter().map(|line| match line.label {
            "cause" => cell(&line.joined()),
            label => format!("{label}: {}", cell(&line.joined())),
        });
        let cause = Vec::from_iter(cause).join("<br>");
        let row = format!("| {} | {cause} |\n", cells.join(" | "));
        if out.len() + commands.len() + row.len() > SUMMARY_MAX {
            out.push_str(&format!("\nand {} more\n", bugs.len() - i));
            break;
        }
        out.push_str(&row);
        commands.extend(
            diagnosis
                .commands
                .iter()
                .map(|command| format!("    {command}\n")),
        );
    }
    for problem in sweep.problems() {
        let scenario = problem
            .scenario
            .map_or(String::new(), |scenario| format!("{scenario}: "));
        out.push_str(&format!(
            "\n* {}{}\n",
            cell(&scenario),
            cell(&problem.message)
        ));
        commands.extend(problem.command.map(|command| format!("    {command}\n")));
    }
    out.extend(
        sweep
            .warnings()
            .iter()
            .map(|warning| format!("\nWarning: {}\n", cell(warning))),
    );
    for (scenario, it) in sweep.remarks() {
        if out.len() > SUMMARY_MAX {
            break;
        }
        let gap = if out.ends_with("\n\n") { "" } else { "\n" };
        out += &format!("{gap}* {}\n", cell(&it.heading(scenario)));
        let details = it.details.iter();
        out.extend(details.map(|line| format!("  * {}\n", cell(line))));
    }
    for (heading, missed) in sweep.crash_sections() {
        out.push_str(&format!("\n{}\n\n", cell(&heading)));
        out.extend(missed.iter().map(|line| format!("* {}\n", cell(line))));
    }
    if !commands.is_empty() {
        out.push_str(&format!("\nTo reproduce:\n\n{commands}"));
    }
    if let Some((totals, lines)) = sweep.assertion_section(20) {
        out += &format!("\nAssertions: {totals}\n\n");
        out.extend(lines.iter().map(|line| format!("* {}\n", cell(line))));
    }
    for it in sweep.unreached() {
        out += &format!("\nReach of {}:\n\n", cell(it.scenario));
        out.extend(it.lines().iter().map(|line| format!("* {}\n", cell(line))));
    }
    out + &known_failures(sweep)
}

fn known_failures(sweep: &Sweep) -> String {
    let mut out = String::new();
    for group in sweep.known_groups() {
        if out.is_empty() {
            out.push_str("\n| known failure | issue |\n| --- | --- |\n");
        } else if out.len() > SUMMARY_MAX {
            return out + "\nand more\n";
        }
        out.push_str(&format!(
            "| {} | {} |\n",
            cell(&group.title()),
            cell(&group.issue())
        ));
    }
    out
}

/// Returns a table row for each checker, followed by any remarks about the history.
fn check(check: &DetailedCheck<'_>) -> String {
    let mut out = format!(
        "## squall\n\n{}: {}\n\n| checker | verdict | reason |\n| --- | --- | --- |\n",
        cell(&check.file),
        check.verdict()
    );
    for finding in check.findings() {
        let cells = [&finding.checker, finding.verdict.as_str(), &finding.why].map(cell);
        out.push_str(&format!("| {} |\n", cells.join(" | ")));
    }
    if let CheckedBy::Model(by) = &check.by {
        out.extend(
            by.judged
                .remarks
                .iter()
                .map(|remark| format!("\nNote: {}\n", cell(&remark.to_string()))),
        );
    }
    out
}
