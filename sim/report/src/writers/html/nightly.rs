//! The HTML page for nightly runs, which shows each distinct failure and several metrics over time.

use super::{format_date, page};
use crate::{
    Finding, KnownIssue, NightlyHistory, NightlyRun,
    nightly::{BugRow, Track, bug_rows},
    plain::printable,
};
use maud::{Html, html};

/// The maximum number of nightly runs that are drawn.
const NIGHTS_MAX: usize = 60;

/// The width of one nightly run in a chart, in pixels.
const NIGHTLY_RUN_WIDTH: usize = 9;

/// The number of most recent nightly runs that a scenario must be absent from before its failures
/// are greyed out.
const STALE_AFTER: usize = 3;

/// Draws the latest of `all` nightly runs in which a scenario of the bug ran.
fn over_time(
    history: &NightlyHistory,
    all: &[NightlyRun],
    row: &BugRow<'_>,
    tracks: &[Track<'_>],
) -> Html {
    let first = all.len().saturating_sub(NIGHTS_MAX);
    let nights = &all[first..];
    let failed = |at: usize| {
        let mut ran = row
            .scenarios
            .iter()
            .filter_map(|it| nights[at].scenarios.get(*it));
        let found = row
            .members
            .iter()
            .filter_map(|it| tracks[*it].failure_in(first + at));
        ran.any(|it| it.runs > 0)
            .then(|| found.fold(0, |sum, it| it.count.saturating_add(sum)))
    };
    html! {
        svg width=(nights.len() * NIGHTLY_RUN_WIDTH) height="10" role="img"
            aria-label="Failures by nightly run" {
            @for (at, night) in nights.iter().enumerate() {
                @let is_complete = history.missing(night).is_none();
                @if let Some(failed) = failed(at).filter(|n| *n > 0 || is_complete) {
                    @let (class, height) = if failed > 0 { ("failed", 9) } else { ("met", 3) };
                    rect class=(class) x=(at * NIGHTLY_RUN_WIDTH) y=(10 - height)
                        width=(NIGHTLY_RUN_WIDTH - 1) height=(height) {
                        title {
                            (format_date(night.at)) ", commit " (printable(&night.commit)) ": "
                            (failed) " runs"
                        }
                    }
                }
            }
        }
    }
}

fn findings_table(
    history: &NightlyHistory,
    nights: &[NightlyRun],
    (rows, tracks): (&[BugRow<'_>], &[Track<'_>]),
) -> Html {
    html! {
        table {
            thead {
                tr {
                    th { "finding" }
                    th { "scenario" }
                    th { "status" }
                    th { "runs" }
                    th { "first, last seen" }
                    th { "history" }
                    th { "reproduce" }
                }
            }
            tbody {
                @for row in rows {
                    @let finding = &row.finding;
                    @let recent = &nights[nights.len().saturating_sub(STALE_AFTER)..];
                    @let has_run = |name: &&str| recent.iter().any(|it| it.scenarios.contains_key(*name));
                    @let stale = !row.scenarios.iter().any(has_run);
                    tr class=(if stale || !finding.status.is_seen() { "later" } else { "" }) {
                        td {
                            code { (printable(&finding.last.fingerprint)) }
                            @if let Some(bug) = row.bug {
                                ", bug " code { (printable(&bug.id())) }
                            }
                            br;
                            (printable(&finding.last.why))
                            @for cause in row.bug.iter().flat_map(|bug| &bug.signature) {
                                br; "Cause: " (printable(&cause.headline()))
                            }
                        }
                        td {
                            (printable(&row.scenarios.join(", ")))
                            @if stale { " (has not run recently)" }
                        }
                        td {
                            @let status = finding.status.as_str();
                            @if finding.status.is_seen() { strong { (status) } } @else { (status) }
                            @if let Some(known) = finding.known {
                                br; "known: " (printable(&known.link))
                            } @else if let Some(jump) = &finding.last.jump {
                                br; (printable(jump))
                            }
                        }
                        td { (finding.count) }
                        td {
                            (date_and_commit(finding.nights.0))
                            @if finding.nights.0.at != finding.nights.1.at {
                                br; (date_and_commit(finding.nights.1))
                            }
                        }
                        td { (over_time(history, nights, row, tracks)) }
                        td {
                            code { (history.command(finding).to_string()) }
                            @if let Some((run, sweep)) = links(finding) {
                                br; a href=(run) { "run" } ", " a href=(sweep) { "sweep" }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn date_and_commit(night: &NightlyRun) -> Html {
    html! { (format_date(night.at)) ", " code { (short(&night.commit)) } }
}

/// Returns links to two HTML reports: that of the latest saved run with this failure, and that of
/// the sweep that contained the run. Both are relative to the nightly history file.
fn links(finding: &Finding<'_>) -> Option<(String, String)> {
    let kept = finding.last.kept.as_deref()?;
    let sweep = kept.rsplitn(3, '/').nth(2)?;
    // The path is untrusted, so reject anything that could be a URL with a scheme.
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+ ".contains(c);
    kept.chars().all(is_plain).then(|| {
        (
            format!("{kept}/report.html"),
            format!("{sweep}/report.html"),
        )
    })
}

fn short(commit: &str) -> String {
    printable(commit.get(..10).unwrap_or(commit))
}

/// Renders a table row with a line chart of `values`, scaled from 0 to their maximum.
fn trend(name: &str, values: &[f64]) -> Html {
    let highest = values.iter().copied().fold(0.0, f64::max);
    let point = |(at, value): (usize, &f64)| {
        let y = if highest > 0.0 {
            38.0 - value / highest * 36.0
        } else {
            38.0
        };
        format!("{},{y:.1}", at * NIGHTLY_RUN_WIDTH + NIGHTLY_RUN_WIDTH / 2)
    };
    let points: Vec<String> = values.iter().enumerate().map(point).collect();
    let last = values.last().copied().unwrap_or(0.0);
    let format_value = |value: f64| {
        if value >= 100.0 || value.fract() == 0.0 {
            format!("{value:.0}")
        } else {
            format!("{value:.2}")
        }
    };
    html! {
        tr {
            td { (name) }
            td class="when" { (format_value(last)) }
            td class="when" { (format_value(highest)) }
            td {
                svg width=(values.len().max(2) * NIGHTLY_RUN_WIDTH) height="40" aria-hidden="true" {
                    polyline class="trend" points=(points.join(" ")) {}
                }
            }
        }
    }
}

impl NightlyHistory {
    /// Renders the history of nightly runs as an HTML page. `now` is in milliseconds since 1970.
    pub fn page(&self, now: u64) -> String {
        let (nights, known) = self.sorted();
        render(self, &nights, &known, now)
    }
}

fn render(
    history: &NightlyHistory,
    nights: &[NightlyRun],
    known: &[KnownIssue],
    now: u64,
) -> String {
    let (findings, tracks): (Vec<_>, Vec<_>) = history
        .tracked_findings(nights, known, now)
        .into_iter()
        .unzip();
    let rows = bug_rows(history, nights, &findings);
    let shown = &nights[nights.len().saturating_sub(NIGHTS_MAX)..];
    let of = |value: &dyn Fn(&NightlyRun) -> f64| shown.iter().map(value).collect::<Vec<f64>>();
    let runs =
        |night: &NightlyRun| night.scenarios.values().map(|ran| ran.runs).sum::<u64>() as f64;
    let cpu = |night: &NightlyRun| night.scenarios.values().map(|ran| ran.cpu_s).sum::<f64>();
    let caught = |night: &NightlyRun| {
        let canaries: Vec<bool> = night
            .scenarios
            .values()
            .filter_map(|ran| ran.caught)
            .collect();
        100.0 * canaries.iter().filter(|caught| **caught).count() as f64
            / canaries.len().max(1) as f64
    };
    let trends: [(&str, Vec<f64>); 6] = [
        ("runs", of(&runs)),
        (
            "failed runs",
            of(&|night| night.found.iter().map(|found| found.count).sum::<u64>() as f64),
        ),
        (
            "runs per CPU-second",
            of(&|night| runs(night) / cpu(night).max(0.001)),
        ),
        (
            "kinds of events and faults",
            of(&|night| night.coverage as f64),
        ),
        (
            "seconds without a leader (90th percentile)",
            of(&|night| night.leaderless_s),
        ),
        ("canaries caught (%)", of(&caught)),
    ];
    let open = rows
        .iter()
        .filter(|row| row.finding.status.is_seen())
        .count();
    let with_missing = |night| Some((night, history.missing(night)?));
    let incomplete = Vec::from_iter(shown.iter().rev().filter_map(with_missing));
    let body = html! {
        header {
            h1 { "Nightly runs" }
            p {
                "Nightly runs: " (nights.len()) ". Findings: " (rows.len()) ", of which " (open)
                " occurred in the latest nightly run."
            }
        }
        main {
            @if !incomplete.is_empty() {
                section {
                    h2 { "Incomplete nightly runs" }
                    ul {
                        @for (night, missing) in &incomplete {
                            li { (date_and_commit(night)) ": " (printable(missing)) }
                        }
                    }
                }
            }
            section {
                h2 { "Findings" }
                div class="wide" tabindex="0" role="region" aria-label="Findings" {
                    (findings_table(history, nights, (&rows, &tracks)))
                }
            }
            section {
                h2 { "Trends" }
                table {
                    thead { tr { th { "" } th { "last" } th { "highest" } th { "over time" } } }
                    tbody { @for (name, values) in &trends { (trend(name, values)) } }
                }
            }
        }
    };
    page("Squall: nightly runs", "'none'", &body)
}
