//! The text report of a sweep: a table and what the result rests on, then the failures, and the result in
//! the last line.

use super::brief;
use crate::{
    RunStatus, SelectedScenario, Sweep,
    binaries::executable_lines,
    bugs::{Bug, CauseLine, screen},
    diagnosis::Origin,
    plain::{count, flat, one_line},
    recovery::distributions,
    stacks::{StackLimits, format_stacks},
    tally::ScenarioTally,
};
use squall_collections::DynSort;
use squall_history::Event;
use std::collections::BTreeMap;
use tabled::{builder::Builder, settings::Style};

/// The maximum width of a table, in characters. If the terminal is narrower, its width is used
/// instead, down to 60 characters.
const COLUMNS: usize = 100;

fn columns(sweep: &Sweep) -> usize {
    sweep.columns.unwrap_or(COLUMNS).clamp(60, COLUMNS)
}

/// Formats a sweep as text, with empty lines between the sections.
pub(in super::super) fn sweep(sweep: &Sweep, wide: bool) -> String {
    let mut sections = vec![table(sweep, wide) + "\n" + &masked_legend(sweep)];
    if sweep.show_coverage {
        sections.push(recovery(sweep));
        for (what, all) in sweep
            .coverage()
            .into_iter()
            .filter(|(_, all)| !all.is_empty())
        {
            let all: Vec<String> = all
                .iter()
                .map(|(name, runs)| format!("{} {runs}", flat(name)))
                .collect();
            sections.push(format!(
                "{what} (number of runs):\n{}",
                wrapped(&all, columns(sweep) - 2)
            ));
        }
    }
    sections.extend(if sweep.is_brief {
        vec![canaries(sweep), known_failures(sweep), brief::limits(sweep)]
    } else {
        details(sweep)
    });
    let bugs = sweep.bugs();
    sections.extend(bugs.iter().map(|bug| failure(sweep, bug)));
    sections.push(overlap(&bugs));
    let mut problems = String::new();
    for problem in sweep.problems() {
        let word = problem.word();
        let scenario = problem
            .scenario
            .map_or(String::new(), |scenario| format!("{scenario}: "));
        problems.push_str(&format!(
            "{word}  {}{}\n",
            flat(&scenario),
            flat(&problem.message)
        ));
        problems.extend(problem.command.map(|command| format!("  {command}\n")));
    }
    sections.extend([problems, no_pass(sweep), flat(&sweep.headline()) + "\n"]);
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Explains the `+` in the table, if it has one.
fn masked_legend(sweep: &Sweep) -> String {
    match sweep
        .tallies()
        .map(ScenarioTally::masked_runs)
        .sum::<usize>()
    {
        0 => String::new(),
        runs => format!(
            " + counts {} of failed seeds that showed a further violation with their bug masked\n",
            count(runs as u64, "rerun")
        ),
    }
}

/// Explains why the entries of `bugs` list more runs than have failed, if they do.
fn overlap(bugs: &[Bug<'_>]) -> String {
    let mut entries = BTreeMap::<_, u64>::new();
    let groups = bugs
        .iter()
        .flat_map(|it| [Some(it), it.untested.as_deref()]);
    for run in groups.flatten().flat_map(|it| &it.runs) {
        *entries.entry((&run.scenario, &run.seed)).or_default() += 1;
    }
    match entries.values().filter(|it| **it > 1).count() {
        0 => String::new(),
        1 => "1 run has several violations, and counts for each.\n".to_string(),
        runs => format!("{runs} runs have several violations, and count for each.\n"),
    }
}

/// Returns all sections between the table and the bugs.
fn details(sweep: &Sweep) -> Vec<String> {
    vec![
        executable_lines(&sweep.context.environment),
        crash_points(sweep),
        canaries(sweep),
        known_failures(sweep),
        unreached(sweep),
        sweep.describe_assertions().unwrap_or_default(),
        remarks(sweep),
        warnings(sweep),
    ]
}

fn warnings(sweep: &Sweep) -> String {
    sweep
        .warnings()
        .iter()
        .map(|it| format!("warning: {it}\n"))
        .collect()
}

fn no_pass(sweep: &Sweep) -> String {
    sweep.no_pass_notice().map_or(String::new(), |it| it + "\n")
}

fn unreached(sweep: &Sweep) -> String {
    let mut out = String::new();
    for it in sweep.unreached() {
        out += &format!(
            "reach of {}: {}\n",
            flat(it.scenario),
            it.lines().join("\n  ")
        );
    }
    out
}

fn remarks(sweep: &Sweep) -> String {
    let all = sweep.remarks().into_iter();
    all.map(|(scenario, it)| it.to_text(scenario)).collect()
}

fn crash_points(sweep: &Sweep) -> String {
    let mut out = String::new();
    for (heading, missed) in sweep.crash_sections() {
        out.push_str(&format!("{}\n", flat(&heading)));
        out.extend(missed.iter().map(|line| format!("  {}\n", flat(line))));
    }
    out
}

fn known_failures(sweep: &Sweep) -> String {
    let mut out = String::new();
    for group in sweep.known_groups() {
        out.push_str(&format!("KNOWN  {}\n", flat(&group.title())));
        out.push_str(&field("issue", &group.issue()));
        out.extend(group.command(sweep).map(|command| format!("  {command}\n")));
    }
    out
}

fn canaries(sweep: &Sweep) -> String {
    let (caught, all) = (
        sweep.caught_canaries(),
        sweep
            .selected
            .iter()
            .filter(|selected| selected.canary.is_some())
            .count(),
    );
    let mut out = String::new();
    for (checker, record) in caught.iter().filter(|_| !brief::is_condensed(sweep)) {
        out.push_str(&format!(
            "{}: canary caught by `{}` at seed {}\n",
            flat(&record.scenario),
            flat(checker),
            flat(&record.seed)
        ));
        out.extend(
            sweep
                .replay_command(record)
                .map(|command| format!("  {command}\n")),
        );
    }
    out.extend((all > 0).then(|| format!("{} of {all} canaries caught\n", caught.len())));
    out
}

/// Formats a labelled value without truncating it. Continuation lines get a prefix, so that a CI
/// runner cannot mistake them for commands.
fn field(label: &str, value: &str) -> String {
    let lines: Vec<String> = value.trim_end().lines().map(flat).collect();
    format!(
        "  {:<8}{}\n",
        format!("{label}:"),
        lines.join("\n          | ")
    )
}

/// Describes one bug.
fn failure(sweep: &Sweep, bug: &Bug<'_>) -> String {
    let (record, diagnosis) = (bug.example, sweep.diagnosis(bug));
    let mut out = format!(
        "FAIL  {}: {}, such as {} seed {}\n",
        flat(&bug.name()),
        count(bug.count(), "run"),
        flat(&record.scenario),
        flat(&record.seed)
    );
    out.extend((!bug.key.is_of_request()).then(|| field("bug", &bug.key.id())));
    if sweep.is_brief {
        let rule = diagnosis.violation.and_then(|it| it.rule.as_ref());
        let rule = rule.filter(|_| {
            bug.finding()
                .is_some_and(|it| it.symptom.is_none() && it.subject.is_none())
        });
        let mut lines = Vec::from_iter(rule.map(|it| CauseLine::new("rule", it)));
        lines.push(brief::reason(record, diagnosis.reason));
        lines.extend(record.notes().map(|it| CauseLine::new("note", it)));
        lines.extend(diagnosis.brief);
        out += &screen::fitted(lines, screen::LINES_MAX - 3);
        out.extend(diagnosis.next.map(|it| format!("  {it}\n")));
        return out;
    }
    out.extend(
        diagnosis
            .violation
            .and_then(|violation| violation.rule.as_ref())
            .map(|rule| field("rule", rule)),
    );
    // A crash's reason is its standard error. In a checker's reason, a line break is part of a key
    // or a value.
    let is_checked = matches!(record.verdict, RunStatus::Invalid | RunStatus::Unknown);
    let mut reason = (diagnosis.reason).replace('\n', if is_checked { "\\n" } else { "\n" });
    if diagnosis.reason != record.main_reason() {
        reason += match diagnosis.origin {
            Origin::Example => "",
            Origin::Cause => " (in the run with only the needed faults)",
            Origin::Shrunk => " (in the shrunk run)",
        };
    }
    out += &field("reason", &reason);
    out.extend(bug.describe_symptoms().map(|it| field("seen", &it)));
    out.extend(record.notes().map(|note| field("note", note)));
    if !diagnosis.stacks.is_empty() {
        out += &field(
            "stacks",
            &format_stacks(&diagnosis.stacks, StackLimits::SWEEP),
        );
    }
    out.extend(diagnosis.lines.iter().map(ToString::to_string));
    out.extend(bug.other_violations().map(|it| field("also", &it)));
    out.extend(diagnosis.commands.iter().map(|it| format!("  {it}\n")));
    out
}

/// Summarizes several runs of one scenario in one line, which follows their bugs.
pub(super) fn runs(sweep: &Sweep) -> String {
    let sum = |of: &dyn Fn(&ScenarioTally) -> f64| sweep.tallies().map(of).sum::<f64>() + 0.0;
    let mut happened: BTreeMap<&str, u64> = BTreeMap::new();
    for (event, seen) in sweep.tallies().flat_map(|tally| &tally.events) {
        *happened.entry(event).or_default() += seen.total;
    }
    // Service-independent events come first, in declaration order.
    let general = |event: &&str| {
        Event::ALL
            .iter()
            .position(|known| known.is_core() && known.name() == *event)
            .unwrap_or(usize::MAX)
    };
    let mut coverage: Vec<(&str, u64)> = happened.into_iter().filter(|(_, n)| *n > 0).collect();
    coverage.dyn_sort_by_key(|(event, _)| general(event));
    let coverage: Vec<String> = coverage
        .into_iter()
        .map(|(event, n)| format!("{event} {n}"))
        .collect();
    let names: Vec<&str> = sweep.selected.iter().map(|s| s.scenario.as_str()).collect();
    let warnings = warnings(sweep);
    let points = crash_points(sweep) + &sweep.describe_assertions().unwrap_or_default();
    let remarks = remarks(sweep);
    let (executables, events) = if sweep.is_brief {
        Default::default()
    } else {
        (
            executable_lines(&sweep.context.environment),
            format!("; {}", flat(&coverage.join(", "))),
        )
    };
    let bugs = String::from_iter(sweep.bugs().iter().map(|bug| failure(sweep, bug) + "\n"));
    let no_pass = no_pass(sweep);
    format!(
        "{bugs}{warnings}{no_pass}{executables}{points}{remarks}{}: {}, {:.0} operations, {:.0} simulated seconds in {:.1} CPU-seconds{}{events}\n",
        flat(&names.join(", ")),
        count(sweep.runs() as u64, "run"),
        sum(&|tally| tally.ok as f64),
        sum(&|tally| tally.sim_ms as f64 / 1e3),
        sum(&ScenarioTally::cpu_s),
        sweep.on_systems(),
    )
}

fn table(sweep: &Sweep, wide: bool) -> String {
    let mut table = Builder::default();
    let narrow = [
        "scenario",
        "seeds",
        "valid",
        "invalid",
        "unknown",
        "no verdict",
        "ops",
        "CPU-s",
    ];
    let more = ["sim s", "faults", "p50 ms", "p99 ms", "no leader s"];
    table.push_record(
        narrow
            .iter()
            .chain(if wide { &more[..] } else { &[] })
            .copied(),
    );
    let rows = if brief::is_condensed(sweep) && !wide {
        vec![&sweep.selected[..]]
    } else {
        Vec::from_iter(sweep.selected.chunks(1))
    };
    for scenarios in rows {
        table.push_record(row(sweep, scenarios, wide));
    }
    table.build().with(Style::blank()).to_string()
}

/// Returns the cells of the table's row with the totals of `scenarios`.
fn row(sweep: &Sweep, scenarios: &[SelectedScenario], wide: bool) -> Vec<String> {
    let tallies = || {
        scenarios
            .iter()
            .map(|selected| sweep.tally(&selected.scenario))
    };
    let total = |of: &dyn Fn(&ScenarioTally) -> u64| tallies().map(of).sum::<u64>();
    let runs = total(&|tally| tally.len() as u64);
    let mean = |of: &dyn Fn(&ScenarioTally) -> u64| total(of) as f64 / 1e3 / runs.max(1) as f64;
    let counts = [RunStatus::Valid, RunStatus::Invalid, RunStatus::Unknown]
        .map(|verdict| total(&|tally| tally.count(verdict) as u64));
    let name = match scenarios {
        [only] if only.canary.is_some() => format!("{} (canary)", only.scenario),
        [only] => only.scenario.clone(),
        all => count(all.len() as u64, "scenario"),
    };
    // The name gets the width that the other columns leave.
    let width = if wide {
        34
    } else {
        (columns(sweep) - 66).max(12)
    };
    let seeds: u64 = scenarios.iter().map(|selected| selected.seeds).sum();
    let mut row = vec![
        one_line(&name, width),
        match total(&|tally| tally.masked_runs() as u64) {
            0 => format!("{runs}/{seeds}"),
            masked => format!("{}/{seeds}+{masked}", runs - masked),
        },
    ];
    row.extend(counts.map(|runs| runs.to_string()));
    row.push((runs - counts.iter().sum::<u64>()).to_string());
    row.push(total(&|tally| tally.ok).to_string());
    row.push(format!(
        "{:.1}",
        tallies().map(ScenarioTally::cpu_s).sum::<f64>()
    ));
    if wide {
        row.push(format!("{:.0}", total(&|tally| tally.sim_ms) as f64 / 1e3));
        let faults = total(&|tally| tally.faults.values().map(|seen| seen.total).sum());
        row.push(faults.to_string());
        row.push(format!("{:.1}", mean(&|tally| tally.p50_us)));
        row.push(format!("{:.1}", mean(&|tally| tally.p99_us)));
        row.push(format!("{:.2}", mean(&|tally| tally.leaderless_ms)));
    }
    row
}

/// Joins `words` with commas, and wraps them into indented lines of at most `columns` characters.
fn wrapped(words: &[String], columns: usize) -> String {
    let (mut out, mut line) = (String::new(), String::new());
    for (i, word) in words.iter().enumerate() {
        let word = if i + 1 == words.len() {
            word.clone()
        } else {
            format!("{word}, ")
        };
        if line.len() + word.trim_end().len() > columns {
            out.push_str(&format!("  {}\n", line.trim_end()));
            line.clear();
        }
        line.push_str(&word);
    }
    out + &format!("  {line}\n")
}

/// Formats the recovery times over all runs, or returns an empty string if there are no samples.
fn recovery(sweep: &Sweep) -> String {
    let times = distributions(sweep.tallies().map(|tally| &tally.times));
    if times.is_empty() {
        return String::new();
    }
    let lines = times.into_iter().map(|(name, [n, p50, p90, max])| {
        format!("  {name:<34} p50 {p50:.2} s, p90 {p90:.2} s, longest {max:.2} s (n = {n:.0})\n")
    });
    format!("recovery:\n{}", lines.collect::<String>())
}
