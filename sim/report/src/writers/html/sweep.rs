//! The page of a sweep: the result and the failures first, then every run and the coverage.

use super::{
    binaries,
    failure::{ending, failure, link},
    format_date, lines, page, remark,
};
use crate::{
    RunStatus, Sweep, TestResult, VerdictCounts,
    bugs::Bug,
    plain::{count, flat, one_line},
    recovery::distributions,
    tally::{RunSummary, ScenarioTally},
};
use maud::{Html, html};
use squall_collections::Collect;
use std::collections::BTreeMap;

/// The size of the mark that represents one run in the chart of runs, in pixels.
const MARK_SIZE: usize = 8;
/// The number of runs in one row of the chart of runs.
const MARKS_PER_ROW: usize = 120;

/// The maximum number of runs drawn for one scenario.
const RUNS_MAX: usize = 2_000;

/// The width of the longest bar, in pixels.
const BAR_WIDTH: usize = 300;

/// Returns the CSS class and the height of a run's mark. The height conveys the result without
/// relying on colour.
fn mark_style(run: &RunSummary) -> (&'static str, usize) {
    match (run.test_result, run.verdict) {
        _ if run.is_known || run.is_empty => ("no-verdict", 5),
        (TestResult::Caught, _) => ("caught", 5),
        (TestResult::Met, _) => ("met", 3),
        (TestResult::Failed, RunStatus::Invalid) => ("failed", 7),
        (TestResult::Failed, _) => ("no-verdict", 7),
    }
}

fn run(at: usize, seed: &str, run: &RunSummary) -> Html {
    let (class, height) = mark_style(run);
    let (x, y) = (
        at % MARKS_PER_ROW * MARK_SIZE,
        at / MARKS_PER_ROW * (MARK_SIZE + 2) + MARK_SIZE - height,
    );
    html! {
        rect class=(class) x=(x) y=(y) width=(MARK_SIZE - 1) height=(height) {
            title { "seed " (flat(seed)) ": " (run.verdict.as_str()) @if run.is_known { " (known)" } }
        }
    }
}

/// Draws a mark for each run, ordered by seed. If there are too many runs, draws only those that
/// failed or in which a checker found a planted bug as expected.
fn runs(tally: &ScenarioTally) -> Html {
    let few = tally.len() <= RUNS_MAX;
    let drawn: Vec<(String, &RunSummary)> = tally
        .runs()
        .filter(|(_, run)| few || (run.test_result != TestResult::Met && !run.is_known))
        .take(RUNS_MAX)
        .collect();
    let (wide, high) = (
        drawn.len().min(MARKS_PER_ROW) * MARK_SIZE,
        drawn.len().div_ceil(MARKS_PER_ROW) * (MARK_SIZE + 2),
    );
    let others = tally.len() - drawn.len();
    html! {
        @if !drawn.is_empty() {
            svg viewBox=(format!("0 0 {wide} {high}")) width=(wide) height=(high) role="group"
                aria-label=(count(drawn.len() as u64, "run")) {
                @for (at, (seed, summary)) in drawn.iter().enumerate() {
                    @let has_page = summary.verdict != RunStatus::NonDeterministic;
                    @match link(summary.saved_dir.as_deref().filter(|_| has_page), "report.html") {
                        Some(link) => a href=(link) { (run(at, seed, summary)) },
                        None => (run(at, seed, summary)),
                    }
                }
            }
        }
        @if others > 0 { p { (others) " more runs are not drawn" } }
    }
}

/// Draws a horizontal bar, scaled relative to `longest`.
fn bar(length: f64, longest: f64) -> Html {
    let width = if longest > 0.0 {
        (length / longest * BAR_WIDTH as f64).round().max(1.0)
    } else {
        1.0
    };
    html! {
        svg width=(BAR_WIDTH) height="10" aria-hidden="true" {
            rect class="bar" width=(width) height="10" {}
        }
    }
}

/// The maximum number of failures in the list at the top of the page. It is small so that the first
/// failure's details are visible without scrolling.
const INDEX_MAX: usize = 5;

/// Lists the bugs, with links to their sections.
fn index(sweep: &Sweep, bugs: &[Bug<'_>]) -> Html {
    let description = |bug: &Bug<'_>| {
        let text = match (bug.cause(), sweep.diagnosis(bug).violation) {
            (Some(cause), _) => &cause.headline(),
            (None, Some(violation)) => violation.rule.as_ref().unwrap_or(&violation.summary),
            (None, None) => ending(bug.example),
        };
        one_line(text, 120)
    };
    html! {
        table class="index" {
            tbody {
                @for (position, bug) in bugs.iter().enumerate().take(INDEX_MAX) {
                    tr {
                        td class="when" { (count(bug.count(), "run")) }
                        td class="when" {
                            a href=(format!("#failure-{}", position + 1)) {
                                code { (one_line(&bug.name(), 60)) }
                            }
                        }
                        td { (description(bug)) }
                    }
                }
            }
        }
        @if bugs.len() > INDEX_MAX {
            p class="note" { "and " (bugs.len() - INDEX_MAX) " more below" }
        }
    }
}

/// Counts the bugs apart from the failures whose cause is not known.
fn count_bugs(bugs: &[Bug<'_>]) -> String {
    let tested = bugs.iter().filter(|bug| bug.is_tested()).count() as u64;
    match (tested, bugs.len() as u64 - tested) {
        (0, others) => count(others, "distinct failure"),
        (_, 0) => count(tested, "bug"),
        (_, others) => format!(
            "{} and {}",
            count(tested, "bug"),
            count(others, "other failure")
        ),
    }
}

/// Lists the reasons, other than failed runs, why the sweep did not pass.
fn problems(sweep: &Sweep) -> Html {
    html! {
        @for problem in sweep.problems() {
            p {
                strong {
                    @if let Some(scenario) = &problem.scenario { (flat(scenario)) ": " }
                    (flat(&problem.message))
                }
            }
            @if let Some(command) = &problem.command { p class="command" { code { (command) } } }
        }
    }
}

fn assertions(sweep: &Sweep) -> Html {
    html! {
        @if let Some((totals, lines)) = sweep.assertion_section(500) {
            section {
                h2 { "Assertions: " (totals) }
                ul { @for line in lines { li { (line) } } }
            }
        }
    }
}

/// Lists the known failures that occurred, each with an example.
fn known_failures(sweep: &Sweep) -> Html {
    let groups = sweep.known_groups();
    html! {
        @if !groups.is_empty() {
            section {
                h2 { "Known failures" }
                @for group in &groups {
                    p { strong { (flat(&group.title())) } br; (flat(&group.issue())) }
                    p class="note" {
                        @match link(group.sample.example.result.kept.as_deref(), "report.html") {
                            Some(link) => a href=(link) { "Example" },
                            None => "Example",
                        }
                        ": " (one_line(&group.sample.summary, 300))
                    }
                    @if let Some(command) = group.command(sweep) {
                        p class="command" { code { (command) } }
                    }
                }
            }
        }
    }
}

/// Lists the canaries (scenarios with a planted bug) in which the expected checker found the bug.
fn canaries(sweep: &Sweep) -> Html {
    let caught = sweep.caught_canaries();
    html! {
        @if !caught.is_empty() {
            section {
                h2 { "Canaries caught" }
                table { tbody { @for (checker, record) in caught {
                    @let name = format!("{} seed {}", flat(&record.scenario), flat(&record.seed));
                    tr {
                        td class="when" {
                            @if let Some(link) = link(record.kept.as_deref(), "report.html") {
                                a href=(link) { (name) }
                            } @else {
                                (name)
                            }
                        }
                        td class="when" { code { (flat(checker)) } }
                        td {
                            (one_line(record.reasons().get(checker).map_or("", String::as_str), 300))
                        }
                    }
                } } }
            }
        }
    }
}

/// Renders the median and 99th-percentile latency, each averaged over all runs.
fn latencies(tally: &ScenarioTally, slowest: f64) -> Html {
    let of = |sum: u64| sum as f64 / 1e3 / tally.len().max(1) as f64;
    let [median, late] = [tally.p50_us, tally.p99_us].map(of);
    html! {
        (format!("{median:.1} ms, {late:.1} ms")) br;
        (bar(median, slowest)) br;
        (bar(late, slowest))
    }
}

fn scenarios(sweep: &Sweep) -> Html {
    let slowest = sweep
        .tallies()
        .map(|tally| tally.p99_us as f64 / 1e3 / tally.len().max(1) as f64)
        .fold(0.0, f64::max);
    html! {
        table {
            thead {
                tr {
                    th { "scenario" }
                    th { "runs" }
                    th { "CPU" }
                    th { "latency: median, 99th percentile" }
                    th { "each run" }
                }
            }
            tbody {
                @for selected in &sweep.selected {
                    @let tally = sweep.tally(&selected.scenario);
                    tr {
                        td {
                            (flat(&selected.scenario))
                            @if let Some(checker) = &selected.canary {
                                " (canary for " (checker) ")"
                            }
                        }
                        td { (tally.len()) }
                        td class="when" { (format!("{:.1} s", tally.cpu_s())) }
                        td class="when" { (latencies(tally, slowest)) }
                        td { (runs(tally)) }
                    }
                }
            }
        }
    }
}

fn verdict_table(sweep: &Sweep) -> Html {
    // The number of failed runs in each row of a checker that has several, such as `tests`.
    let mut rows = BTreeMap::<_, u64>::new();
    for run in sweep.failed_runs() {
        let split = run.result.violations().filter(|it| it.row() != it.checker);
        for key in split
            .map(|it| (it.checker.as_str(), it.row()))
            .collect_set()
        {
            *rows.entry(key).or_default() += 1;
        }
    }
    html! {
        table {
            thead { tr { th { "checker" } th { "valid" } th { "invalid" } th { "unknown" } } }
            tbody { @for (name, counts) in sweep.verdict_counts() {
                tr {
                    td {
                        (flat(name))
                        @if counts == VerdictCounts::default() { strong { " had nothing to check" } }
                    }
                    @for runs in [counts.valid, counts.invalid, counts.unknown] { td { (runs) } }
                }
                @for ((_, row), runs) in rows.iter().filter(|((checker, _), _)| *checker == name) {
                    tr { td { "of which " (row) } td {} td { (runs) } td {} }
                }
            } }
        }
    }
}

/// Renders a sweep as a complete HTML page.
pub(super) fn write(sweep: &Sweep) -> String {
    let recoveries = distributions(sweep.tallies().map(|tally| &tally.times));
    let longest = recoveries
        .iter()
        .map(|(_, [.., most])| *most)
        .fold(0.0, f64::max);
    let (all, bugs) = (sweep.runs(), sweep.bugs());
    let (at, commit) = sweep.start_and_commit();
    let (word, class) = match sweep.word() {
        "PASS" => ("PASSED", "valid"),
        "FAIL" => ("FAILED", "invalid"),
        word => (word, "unknown"),
    };
    let result = match sweep.failures().len() {
        0 => count(all as u64, "run"),
        failed => format!(
            "{failed} of {}, {}",
            count(all as u64, "run"),
            count_bugs(&bugs)
        ),
    };
    let result = result + &sweep.on_systems();
    let body = html! {
        header {
            h1 { span class=(class) { (word) } " " (result) }
            p class="note" {
                (flat(&sweep.summary()))
                @if at > 0 {
                    " Started " (format_date(at)) " at commit " code { (flat(&commit)) } "."
                }
            }
        }
        main {
            @if let Some(notice) = sweep.no_pass_notice() { p { strong { (notice) } } }
            @if bugs.len() > 1 { (index(sweep, &bugs)) }
            @for (position, bug) in bugs.iter().enumerate() {
                (failure(sweep, position, bug))
                @for note in bug.example.notes() {
                    p { b { "Note: " } (flat(note)) }
                }
            }
            (problems(sweep))
            @for warning in sweep.warnings() { p { b { "Warning: " } (warning) } }
            @for (scenario, it) in sweep.remarks() { (remark(&it.heading(scenario), &it.details)) }
            @for it in sweep.unreached() {
                section {
                    h2 { "Reach of " (flat(it.scenario)) }
                    ul { @for line in it.lines() { li { (line) } } }
                }
            }
            @for (heading, missed) in sweep.crash_sections() {
                section {
                    h2 { (flat(&heading)) }
                    @for line in missed { p { (flat(&line)) } }
                }
            }
            (assertions(sweep))
            (known_failures(sweep))
            (canaries(sweep))
            section {
                h2 { "Runs" }
                p {
                    "One mark per run. Tall: failed. Medium: a known failure or a planted \
                     bug. Short: passed. Point at a mark to see its seed."
                }
                div class="wide" tabindex="0" role="region" aria-label="Runs" { (scenarios(sweep)) }
            }
            section {
                h2 { "Runs by checker and verdict" }
                div class="wide" tabindex="0" role="region" aria-label="Checkers" {
                    (verdict_table(sweep))
                }
            }
            section {
                h2 { "Recovery" }
                table {
                    thead {
                        tr {
                            th { "seconds" }
                            th { "samples" }
                            th { "median" }
                            th { "90th percentile" }
                            th { "longest" }
                            th { "90th percentile as a bar" }
                        }
                    }
                    tbody { @for (what, [times, half, most, longest_time]) in &recoveries {
                        tr {
                            td { (what) }
                            td { (times) }
                            @for time in [half, most, longest_time] {
                                td { (format!("{time:.2}")) }
                            }
                            td { (bar(*most, longest)) }
                        }
                    } }
                }
            }
            @for (kind, counts) in sweep.coverage() {
                section {
                    h2 { "Coverage: runs by " (kind.trim_end_matches('s')) }
                    table { tbody { @for (name, runs) in counts {
                        tr {
                            td { (flat(name)) } td { (runs) } td { (bar(runs as f64, all as f64)) }
                        }
                    } } }
                }
            }
            @if let Some(reached) = &sweep.lines { (lines::section(reached)) }
            (binaries::environment(&sweep.context.environment))
        }
    };
    page(&format!("{word}: {result}"), "'none'", &body)
}
