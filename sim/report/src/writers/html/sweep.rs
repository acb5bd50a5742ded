//! The page of a sweep: the result and the failures first, then every run and the coverage.

use super::{
    day,
    failure::{ending, failure, link},
    page,
};
use crate::{
    Ending, Group, Meaning, Promise, Sweep,
    plain::{count, flat, one_line},
    recovery::distributions,
    tally::{Brief, Tally},
};
use maud::{Markup, html};

/// How wide and high a run is drawn, and how many stand in a line.
const RUN: usize = 8;
const IN_A_LINE: usize = 120;

/// Of a scenario no more are drawn.
const RUNS_MAX: usize = 2_000;

/// How wide the longest bar is.
const BAR: usize = 300;

/// What a run looks like: the class that gives its colour, and its height, for those who see no colours.
fn look(run: &Brief) -> (&'static str, usize) {
    match (run.meaning, run.verdict) {
        (Meaning::Caught, _) => ("caught", 5),
        (Meaning::Met, _) => ("met", 3),
        (Meaning::Failed, Ending::Invalid) => ("failed", 7),
        (Meaning::Failed, _) => ("no-verdict", 7),
    }
}

fn run(at: usize, seed: &str, run: &Brief) -> Markup {
    let (class, height) = look(run);
    let (x, y) = (
        at % IN_A_LINE * RUN,
        at / IN_A_LINE * (RUN + 2) + RUN - height,
    );
    html! {
        rect class=(class) x=(x) y=(y) width=(RUN - 1) height=(height) { title { "seed " (flat(seed)) ": " (run.verdict.word()) } }
    }
}

/// Every run, in the order of the seeds. Of very many, those that tell something.
fn runs(tally: &Tally) -> Markup {
    let few = tally.len() <= RUNS_MAX;
    let drawn: Vec<(String, &Brief)> = tally
        .runs()
        .filter(|(_, run)| few || run.meaning != Meaning::Met)
        .take(RUNS_MAX)
        .collect();
    let (wide, high) = (
        drawn.len().min(IN_A_LINE) * RUN,
        drawn.len().div_ceil(IN_A_LINE) * (RUN + 2),
    );
    let others = tally.len() - drawn.len();
    html! {
        @if !drawn.is_empty() {
            svg viewBox=(format!("0 0 {wide} {high}")) width=(wide) height=(high) role="group" aria-label=(count(drawn.len() as u64, "run")) {
                @for (at, (seed, brief)) in drawn.iter().enumerate() {
                    @match link(brief.kept.as_deref().filter(|_| brief.verdict != Ending::NonDeterministic), "report.html") {
                        Some(link) => a href=(link) { (run(at, seed, brief)) },
                        None => (run(at, seed, brief)),
                    }
                }
            }
        }
        @if others > 0 { p { (others) " more runs are not drawn" } }
    }
}

/// A length, as a part of the longest.
fn bar(length: f64, longest: f64) -> Markup {
    let width = if longest > 0.0 {
        (length / longest * BAR as f64).round().max(1.0)
    } else {
        1.0
    };
    html! { svg width=(BAR) height="10" aria-hidden="true" { rect class="bar" width=(width) height="10" {} } }
}

/// The most failures that the index lists, so that the first failure stays on the first screen.
const INDEX_MAX: usize = 5;

/// Lists the failures, with links to their sections.
fn index(sweep: &Sweep, groups: &[Group<'_>]) -> Markup {
    html! {
        table class="index" { tbody { @for (position, group) in groups.iter().enumerate().take(INDEX_MAX) {
            @let violation = sweep.diagnosis(group).violation;
            tr {
                td class="when" { (count(group.count, "run")) }
                td class="when" { a href=(format!("#failure-{}", position + 1)) { code { (one_line(&group.fingerprint, 60)) } } }
                td { (one_line(violation.map_or(ending(group.cheapest), |v| v.rule.as_ref().unwrap_or(&v.summary)), 120)) }
            }
        } } }
        @if groups.len() > INDEX_MAX { p class="note" { "and " (groups.len() - INDEX_MAX) " more below" } }
    }
}

/// Lists why the sweep fails, apart from failed runs.
fn problems(sweep: &Sweep) -> Markup {
    html! {
        @for problem in sweep.problems() {
            p { strong { @if let Some(scenario) = &problem.scenario { (flat(scenario)) ": " } (flat(&problem.message)) } }
            @if let Some(command) = &problem.command { p class="command" { code { (command) } } }
        }
    }
}

/// Lists the canaries that failed as expected.
fn canaries(sweep: &Sweep) -> Markup {
    let caught = sweep.caught_canaries();
    html! {
        @if !caught.is_empty() {
            section {
                h2 { "Canaries caught" }
                table { tbody { @for (checker, record) in caught {
                    @let name = format!("{} seed {}", flat(&record.scenario), flat(&record.seed));
                    tr {
                        td class="when" { @if let Some(link) = link(record.kept.as_deref(), "report.html") { a href=(link) { (name) } } @else { (name) } }
                        td class="when" { code { (flat(checker)) } }
                        td { (one_line(record.reasons.get(checker).map_or("", String::as_str), 300)) }
                    }
                } } }
            }
        }
    }
}

/// How long answers took, on average over all runs.
fn answers(tally: &Tally, slowest: f64) -> Markup {
    let of = |sum: u64| sum as f64 / 1e3 / tally.len().max(1) as f64;
    let [median, late] = [tally.p50_us, tally.p99_us].map(of);
    html! { (format!("{median:.1} ms, {late:.1} ms")) br; (bar(median, slowest)) br; (bar(late, slowest)) }
}

fn scenarios(sweep: &Sweep) -> Markup {
    let slowest = sweep
        .tallies()
        .map(|tally| tally.p99_us as f64 / 1e3 / tally.len().max(1) as f64)
        .fold(0.0, f64::max);
    html! {
        table {
            thead { tr { th { "scenario" } th { "runs" } th { "CPU" } th { "latency: median, 99th percentile" } th { "each run" } } }
            tbody {
                @for selected in &sweep.selected {
                    @let tally = sweep.tally(&selected.scenario);
                    tr {
                        td { (flat(&selected.scenario)) @if let Some(checker) = &selected.canary { " (canary for " (checker) ")" } }
                        td { (tally.len()) }
                        td class="when" { (format!("{:.1} s", tally.cpu_s())) }
                        td class="when" { (answers(tally, slowest)) }
                        td { (runs(tally)) }
                    }
                }
            }
        }
    }
}

fn promises(sweep: &Sweep) -> Markup {
    html! {
        table {
            thead { tr { th { "checker" } th { "valid" } th { "invalid" } th { "unknown" } } }
            tbody { @for (name, promise) in sweep.promises() {
                tr {
                    td { (flat(name)) @if promise == Promise::default() { strong { " had nothing to check" } } }
                    @for runs in [promise.held, promise.broken, promise.undecided] { td { (runs) } }
                }
            } }
        }
    }
}

/// Returns the page.
pub(super) fn write(sweep: &Sweep) -> String {
    let recoveries = distributions(sweep.tallies().map(|tally| &tally.times));
    let longest = recoveries
        .iter()
        .map(|(_, [.., most])| *most)
        .fold(0.0, f64::max);
    let (all, groups, gaps) = (sweep.runs(), sweep.groups(), sweep.coverage_gaps());
    let (at, commit) = sweep.made();
    let (word, class) = if sweep.passed() {
        ("PASSED", "valid")
    } else {
        ("FAILED", "invalid")
    };
    let result = match sweep.failures().len() {
        0 => count(all as u64, "run"),
        failed => format!(
            "{failed} of {}, {}",
            count(all as u64, "run"),
            count(groups.len() as u64, "distinct failure")
        ),
    };
    let body = html! {
        header {
            h1 { span class=(class) { (word) } " " (result) }
            p class="note" {
                (flat(&sweep.summary()))
                @if at > 0 { " Started " (day(at)) " at commit " code { (flat(&commit)) } "." }
            }
        }
        main {
            @if groups.len() > 1 { (index(sweep, &groups)) }
            @for (position, group) in groups.iter().enumerate() { (failure(sweep, position, group)) }
            (problems(sweep))
            @for warning in sweep.warnings() { p { b { "Warning: " } (warning) } }
            @if !gaps.is_empty() {
                section { h2 { "Coverage gaps" } @for (scenario, gap) in &gaps { p { (flat(scenario)) ": " (flat(gap)) } } }
            }
            (canaries(sweep))
            section {
                h2 { "Runs" }
                p { "One mark per run. Tall: failed. Medium: a canary was caught. Short: passed. Point at a mark to see its seed." }
                div class="wide" tabindex="0" role="region" aria-label="Runs" { (scenarios(sweep)) }
            }
            section {
                h2 { "Runs by checker and verdict" }
                div class="wide" tabindex="0" role="region" aria-label="Checkers" { (promises(sweep)) }
            }
            section {
                h2 { "Recovery" }
                table {
                    thead { tr { th { "seconds" } th { "samples" } th { "median" } th { "90th percentile" } th { "longest" } th { "90th percentile as a bar" } } }
                    tbody { @for (what, [times, half, most, longest_time]) in &recoveries {
                        tr {
                            td { (what) }
                            td { (times) }
                            @for time in [half, most, longest_time] { td { (format!("{time:.2}")) } }
                            td { (bar(*most, longest)) }
                        }
                    } }
                }
            }
            @for (kind, counts) in sweep.coverage() {
                section {
                    h2 { "Coverage: runs by " (kind.trim_end_matches('s')) }
                    table { tbody { @for (name, runs) in counts {
                        tr { td { (flat(name)) } td { (runs) } td { (bar(runs as f64, all as f64)) } }
                    } } }
                }
            }
        }
    };
    page(&format!("{word}: {result}"), "'none'", &body)
}
