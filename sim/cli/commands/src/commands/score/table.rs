//! Renders a score as text or Markdown.

use super::{rates, stages, words::count};
use squall_engine::score::{Bound, BugScore, Comparison, FailedRun, Score, ScoreReport, Trial};
use squall_report::escape_markdown;
use tabled::{
    Table,
    builder::Builder,
    settings::{Alignment, Padding, Style, object::Columns},
};

/// The number of errors whose commands are listed. The JSON output has all of them.
const MAX_LISTED_ERRORS: usize = 10;

pub(super) fn text(report: &ScoreReport) -> String {
    let mut table = table(report, printable);
    table.with(Style::empty()).with(Padding::new(0, 2, 0, 0));
    let mut output = String::new();
    for (title, commands) in command_lists(report) {
        output += &format!("{title}:\n{}\n", indented(&commands, "  "));
    }
    for line in table.to_string().lines() {
        output += &format!("{}\n", line.trim_end());
    }
    output + "\n" + &indented(&summary(report), "")
}

pub(super) fn markdown(report: &ScoreReport) -> String {
    let mut table = table(report, escape_markdown);
    let summary: Vec<_> = summary(report)
        .iter()
        .map(|line| escape_markdown(line))
        .collect();
    let mut output = format!(
        "{}\n\n{}",
        table.with(Style::markdown()),
        indented(&summary, "* ")
    );
    for (title, commands) in command_lists(report) {
        // Unlike a fenced block, an indented block cannot be closed by its content.
        output += &format!("\n{title}:\n\n{}", indented(&commands, "    "));
    }
    output
}

/// Returns the runs and the CPU time of a trial, such as `12 runs, 1.50 CPU-s`.
pub(super) fn cost(trial: &Trial) -> String {
    format!(
        "{}, {:.2} CPU-s",
        count(trial.runs as usize, "run"),
        trial.cpu_s
    )
}

fn table(report: &ScoreReport, escape: fn(&str) -> String) -> Table {
    if report.rates.is_some() {
        return rates::table(report, escape);
    }
    let mut header = vec!["bug", "found", "runs", "worst runs", "CPU-s", "worst CPU-s"];
    let has_stages = stages::are_reported(&report.score);
    header.extend(stages::HEADER.iter().filter(|_| has_stages));
    if report.against.is_some() {
        header.extend(["against: found", "runs", "CPU-s", "ratio"]);
    }
    let numeric_columns = 1..header.len();
    header.extend(["checker", "scenario"]);
    let has_classes = !report.score.classes.is_empty();
    header.extend(has_classes.then_some("class"));
    let mut builder = Builder::new();
    builder.push_record(header);
    for (index, bug) in report.score.bugs.iter().enumerate() {
        if bug.trials.is_empty() {
            continue;
        }
        let mut row = vec![
            escape(&bug.name),
            found(bug),
            runs(bug.runs.median),
            runs(bug.runs.worst),
            seconds(bug.cpu_s.median),
            seconds(bug.cpu_s.worst),
        ];
        row.extend(stages::cells(bug).into_iter().filter(|_| has_stages));
        if let Some(against) = &report.against {
            let other = &against.score.bugs[index];
            row.extend([
                found(other),
                runs(other.runs.median),
                seconds(other.cpu_s.median),
                ratio(against, &bug.name),
            ]);
        }
        let detection = bug.typical_detection();
        row.push(escape(
            detection.and_then(FailedRun::checker).unwrap_or("-"),
        ));
        row.push(escape(detection.map_or("-", |run| &run.scenario)));
        row.extend(has_classes.then(|| escape(bug.class.as_deref().unwrap_or("-"))));
        builder.push_record(row);
    }
    let mut table = builder.build();
    table.modify(Columns::new(numeric_columns), Alignment::right());
    table
}

fn found(bug: &BugScore) -> String {
    format!("{}/{}", bug.detections, bug.trials.len())
}

fn runs(runs: Option<f64>) -> String {
    runs.map_or("-".to_string(), |runs| runs.to_string())
}

fn seconds(seconds: Option<f64>) -> String {
    seconds.map_or("-".to_string(), |seconds| format!("{seconds:.2}"))
}

fn ratio(against: &Comparison, bug: &str) -> String {
    let Some(ratio) = against.ratios.iter().find(|ratio| ratio.bug == bug) else {
        return "-".to_string();
    };
    let sign = match ratio.bound {
        Bound::Exact => "",
        Bound::AtMost => "≤ ",
        Bound::AtLeast => "≥ ",
    };
    format!("{sign}{:.3}", ratio.value)
}

fn summary(report: &ScoreReport) -> Vec<String> {
    if report.bases.is_empty() {
        return rates::summary(report);
    }
    let budget = match report.budget_work {
        Some(work) => format!("{work} units of work"),
        None => format!("{} CPU-s", report.budget_s),
    };
    let bases = count(report.bases.len(), "seed base");
    let mut lines = vec![format!("{bases}, {budget} for each bug and base. ")];
    if let Some(detections) = report.rates {
        lines[0] += &format!("A search ends at detection {detections}.");
        lines.extend(rates::summary(report));
    } else {
        lines[0] += "Runs and CPU-s are medians over the bases.";
        lines.extend(totals(&report.score, ""));
        lines.extend(stages::misses(&report.score));
    }
    if let Some(against) = report.against.as_ref().filter(|_| report.rates.is_none()) {
        lines.extend(totals(&against.score, " (against)"));
        lines.extend(against.median_ratio.map(|ratio| {
            let bugs = count(against.ratios.len(), "bug");
            format!("Median ratio of CPU times: {ratio:.3}, over {bugs}.")
        }));
    }
    let controls = report.failed_controls().len();
    if controls > 0 {
        lines.push(format!(
            "{} failed without a planted bug.",
            count(controls, "run")
        ));
    }
    if !report.complete {
        lines.push("Incomplete: only finished trials are counted.".to_string());
    }
    lines
}

fn totals(score: &Score, suffix: &str) -> Vec<String> {
    let summary = &score.summary;
    let median = match summary.median_runs.zip(summary.median_cpu_s) {
        Some((runs, cpu_s)) => format!(" Median runs: {runs}. Median CPU-s: {cpu_s:.2}."),
        None => String::new(),
    };
    let mut lines = vec![
        format!("Scenarios{suffix}: {}", score.scenarios.join(", ")),
        format!(
            "Found{suffix} {} of {} ({} from every base).{median}",
            summary.found,
            count(summary.total, "bug"),
            summary.always_found
        ),
    ];
    lines.extend(score.classes.iter().map(|class| {
        let (found, total) = (class.summary.found, class.summary.total);
        format!("Class {}{suffix}: found {found} of {total}.", class.name)
    }));
    let missed = score
        .bugs
        .iter()
        .filter(|bug| !bug.trials.is_empty() && !bug.is_found());
    let missed: Vec<&str> = missed.map(|bug| bug.name.as_str()).collect();
    if !missed.is_empty() {
        lines.push(format!("Missed{suffix}: {}", missed.join(", ")));
    }
    lines
}

/// Returns the titles and lines of the lists of commands that are not empty.
fn command_lists(report: &ScoreReport) -> Vec<(String, Vec<String>)> {
    let with_status = |run: &FailedRun| {
        let status = run.checker().unwrap_or(run.verdict.as_str());
        format!("{}  # {status}", run.command)
    };
    let detections = report
        .score
        .bugs
        .iter()
        .filter_map(BugScore::typical_detection);
    let errors: Vec<_> = report.trials().flat_map(|trial| &trial.errors).collect();
    let listed = &errors[..errors.len().min(MAX_LISTED_ERRORS)];
    let mut lists: Vec<(String, Vec<String>)> = vec![
        (
            "Detections".to_string(),
            detections.map(|run| run.command.clone()).collect(),
        ),
        (
            format!(
                "Errors, which are not detections ({} of {})",
                listed.len(),
                errors.len()
            ),
            listed.iter().copied().map(with_status).collect(),
        ),
        (
            "Failures without a planted bug".to_string(),
            report
                .failed_controls()
                .into_iter()
                .map(with_status)
                .collect(),
        ),
    ];
    lists.retain(|(_, commands)| !commands.is_empty());
    lists
}

fn indented(lines: &[String], prefix: &str) -> String {
    lines
        .iter()
        .map(|line| format!("{prefix}{}\n", printable(line)))
        .collect()
}

fn printable(text: &str) -> String {
    text.replace(char::is_control, "\u{fffd}")
}
