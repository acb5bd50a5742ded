//! The HTML page of one run. If the run has a violation, the page shows that first.
//!
//! The run is embedded as JSON, and `page/page.js` draws it. Without scripts, the page shows the
//! static image from [`svg`].

use super::{
    SCRIPT, binaries,
    failure::{cause_entries, lost_operations, story},
    hash,
    logs::{selected_time, storyboard},
    orders::orders,
    page, remark, svg,
};
use crate::{
    BinaryDetails, FailureSummary, RunReport,
    bystanders::bystanders,
    chart::{Chart, named_chart, sorted_violations},
    failure::Violation,
    moment::node_table,
    names::NodeNames,
    new_lines::NewLines,
    plain::{flat, one_line, reveal_with},
    remarks::Basis,
    replicas::{Samples, Storyboard, replay},
    result::RunResult,
    values::response,
    writers::replay_field,
};
use maud::{Html, html};
use serde::Serialize;
use squall_collections::Collect;
use squall_history::{ClientId, CompletedOp, Entry, OpEnd, SimTime, View, target_nodes};
use squall_judge::{Verdict, Witness, row_of, rows};
use squall_wire::{Destination, TraceEvent};
use std::collections::BTreeSet;

/// The maximum number of characters shown of a log line, or of one line of a violation's details.
const DETAIL_MAX: usize = 600;

/// The number of log lines shown before a violation.
const LOGS_BEFORE: usize = 25;
/// The number of log lines shown after a violation.
const LOGS_AFTER: usize = 5;

/// What `page/page.js` reads.
#[derive(Serialize)]
struct Data {
    #[serde(flatten)]
    chart: Chart,
    replicas: Samples,
    /// The clients that share one lane, until the reader unfolds it.
    bystanders: BTreeSet<ClientId>,
}

/// Returns the data of a run's page, and the moments of its logs that matter.
fn data(report: &RunReport, history: &[Entry], names: &NodeNames) -> (Data, Option<Storyboard>) {
    let (violations, logs) = (sorted_violations(report), replay(history));
    let witnesses = Vec::from_iter(violations.iter().map(|(_, witness)| *witness));
    let board = Storyboard::of(&logs, &witnesses);
    let moments = Vec::from_iter(board.iter().flat_map(|it| &it.frames).map(|it| it.at));
    let mut chart = named_chart(report, history, names);
    let is_evidence = board.as_ref().is_some_and(|board| board.is_evidence);
    if let (true, [first, .., last]) = (is_evidence, &moments[..]) {
        // The timeline at a violation also shows the steps, unless that violation is far from them.
        let margin = last.since(*first) / 10;
        let steps = *first - margin..=*last + margin;
        for (window, witness) in chart.windows.iter_mut().zip(&witnesses) {
            if steps.contains(&witness.at) && witness.ops.is_empty() {
                *window = (steps.start().0 / 1_000, steps.end().0 / 1_000);
            }
        }
    }
    let times = Vec::from_iter(witnesses.iter().map(|witness| witness.at));
    let data = Data {
        chart,
        replicas: Samples::of(&logs, &moments, &times, names),
        bystanders: bystanders(history, &violations),
    };
    (data, board)
}

/// Renders the client operations that `witness` lists as evidence of a violation.
fn operations(history: &[Entry], witness: &Witness, names: &NodeNames) -> Html {
    let (wanted, nodes) = (witness.ops.iter().collect_set(), target_nodes(history));
    let view = View::new(history);
    let ops: Vec<&CompletedOp> = view
        .ops()
        .iter()
        .filter(|op| wanted.contains(&op.id))
        .collect();
    html! {
        (orders(view.ops(), witness))
        table {
            thead {
                tr {
                    th { "id" }
                    th { "invoked" }
                    th { "client" }
                    th { "operation" }
                    th { "node" }
                    th { "response" }
                    th { "completed" }
                }
            }
            tbody {
                @for op in &ops {
                    tr {
                        td { (op.id) }
                        td class="when" { (op.invoked) }
                        td { (op.client) }
                        td { code { (flat(&op.ask.to_string())) } }
                        td { @if let Some(node) = nodes.get(&op.id) { (names.name(node)) } @else { "?" } }
                        @match &op.end {
                            OpEnd::Ok(at, output) => {
                                td { code { (flat(&response(op, output, &ops))) } }
                                td class="when" { (at) }
                            }
                            OpEnd::Fail(at) => { td { "failed" } td class="when" { (at) } }
                            OpEnd::Open => { td { "unknown outcome" } td {} }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the name of a violation, its rule and its summary. `position` is its index in
/// [`sorted_violations`].
fn heading(violation: &Violation, position: usize) -> Html {
    let row = row_of(&violation.checker, &violation.kind);
    html! {
        h2 {
            @if row != violation.checker { (row) ": " }
            code { (flat(&violation.checker)) "/" (flat(&violation.kind)) }
            " at " (SimTime(violation.at_ns)) " "
            button type="button" class="jump" data-at=(position) hidden { "Show on the timeline" }
        }
        @if let Some(rule) = &violation.rule { p { "Rule broken: " b { (flat(rule)) } } }
        p { strong { (flat(violation.reason())) } }
    }
}

/// Renders the evidence for a violation: the details in `witness`, then the operations involved. If
/// no operations are involved, shows the state of the nodes at the time of the violation instead.
fn evidence(history: &[Entry], checker: &str, witness: &Witness, names: &NodeNames) -> Html {
    html! {
        @for line in &witness.details { p class="detail" { (one_line(line, DETAIL_MAX)) } }
        @if witness.ops.is_empty() {
            pre tabindex="0" role="region"
                aria-label=(format!("Node states at the violation of the {checker} checker")) {
                (node_table(history, witness.at, names))
            }
        } @else {
            div class="wide" tabindex="0" role="region"
                aria-label=(format!("The operations that violate {checker}")) {
                (operations(history, witness, names))
            }
        }
    }
}

fn new_lines(lines: &NewLines, names: &NodeNames) -> Html {
    html! {
        section {
            h2 { (lines.title()) }
            pre tabindex="0" { @for row in lines.rows(names) { (flat(&row)) "\n" } }
        }
    }
}

/// Renders the log lines just before and after the time `at`.
fn logs(trace: &[TraceEvent], at: SimTime, names: &NodeNames) -> Html {
    let logs: Vec<&TraceEvent> = trace
        .iter()
        .filter(|trace| trace.to == Destination::Log)
        .collect();
    let split = logs.partition_point(|log| log.at <= at);
    let shown = &logs[split.saturating_sub(LOGS_BEFORE)..logs.len().min(split + LOGS_AFTER)];
    html! {
        @if !shown.is_empty() {
            section {
                h2 { "Logs around the violation" }
                table id="logs" { tbody { @for log in shown {
                    tr class=[(log.at > at).then_some("later")] {
                        td class="when" { (log.at) }
                        td class="when" { (names.name(log.from)) }
                        td class="when" { (flat(&log.about)) }
                        td { code { (one_line(&log.text, DETAIL_MAX)) } }
                    }
                } } }
            }
        }
    }
}

fn timeline(report: &RunReport, history: &[Entry], names: &NodeNames, data: &Data) -> Html {
    html! {
        noscript { (svg::picture(report, history, names, None)) }
        div class="interactive" hidden {
            div class="controls" {
                button type="button" data-do="in" { "Zoom in" }
                button type="button" data-do="out" { "Zoom out" }
                button type="button" data-do="back" { "Earlier" }
                button type="button" data-do="on" { "Later" }
                button type="button" data-do="all" { "Whole run" }
                label {
                    "Filter " input id="filter" type="search" placeholder="a key, n2, c7, failed";
                }
                @if !data.bystanders.is_empty() {
                    label { input id="unfold" type="checkbox"; " A lane for every client" }
                }
            }
            p id="key" {}
            canvas id="chart" role="img"
                aria-label="Nodes, clients and faults over time. \
                            The tables below have the same data." {}
            p id="folded" class="note" {}
            label class="time" {
                "State at " output id="clock" {}
                input id="slider" type="range" min="0" max="1000" value="0";
            }
            p id="states" {}
            p id="chosen" aria-live="polite" {}
            ol id="led" hidden {}
            @if !data.replicas.is_empty() { (selected_time()) }
        }
    }
}

fn tables(has_messages: bool) -> Html {
    html! {
        section class="interactive" hidden {
            h2 {
                @if has_messages { "Events and messages " } @else { "Events " }
                small { "around the selected time" }
            }
            div class="wide" tabindex="0" role="region" aria-label="Events" {
                table {
                    thead { tr { th { "time" } th { "node" } th { "event" } } } tbody id="told" {}
                }
            }
            h2 { "Operations " small id="count" {} }
            p class="note" {
                "A suffix such as @7 is the response's position in the service's order of changes."
                @if has_messages {
                    " Arrows are messages, and a cross marks a lost message. Zoom in to see the \
                     arrows. Select an operation to see the messages that led to its response."
                }
            }
            div class="wide" tabindex="0" role="region" aria-label="Operations" {
                table {
                    thead {
                        tr {
                            th { "invoked" }
                            th { "duration" }
                            th { "client" }
                            th { "operation" }
                            th { "node" }
                            th { "response" }
                        }
                    }
                    tbody id="ops" {}
                }
            }
        }
    }
}

/// Returns the HTML page of a run. Unlike the `html` format, this also describes each violated rule
/// in plain words, taken from `summary`.
pub fn run_page(report: &RunReport, history: &[Entry], summary: &FailureSummary) -> String {
    run_page_detailed(report, history, summary, &BinaryDetails::default())
}

/// Like [`run_page`], but also shows the output and the identity of unmodified binaries.
pub(in super::super) fn run_page_detailed(
    report: &RunReport,
    history: &[Entry],
    summary: &FailureSummary,
    details: &BinaryDetails,
) -> String {
    let witnesses = sorted_violations(report);
    let locate = |violation: &Violation| {
        witnesses
            .iter()
            .position(|(checker, _)| *checker == violation.checker)
    };
    let violations: Vec<(&Violation, usize)> = summary
        .violations
        .iter()
        .filter_map(|v| Some((v, locate(v)?)))
        .collect();
    let hints = details.hints();
    let names = &hints.names;
    let (data, board) = data(report, history, names);
    let (evidence_board, context_board) = match &board {
        Some(board) if board.is_evidence => (Some(board), None),
        other => (None, other.as_ref()),
    };
    let json = serde_json::to_string(&data).expect("charts serialize to JSON");
    // Escape the data so that it cannot close its script element.
    let json = reveal_with(&json, r"\\u").replace('<', "\\u003c");
    let title =
        flat(&format!("{}{}", report.scenario, report.seed_suffix())) + &details.on_system();
    let rows = rows(&report.verdicts, history);
    let word = report.verdict().as_str();
    let log_lines = if details.output.is_empty() {
        &report.told
    } else {
        &details.output
    };
    let violated_at = violations.first().map(|(first, _)| SimTime(first.at_ns));
    let body = html! {
        header {
            h1 { span class=(word) { (word) } " " (title) }
            @if let Some(replay) = &report.replay {
                p class="command" {
                    (replay_field::element(replay))
                    " " button type="button" id="copy" hidden { "Copy" }
                }
            }
        }
        main {
            section {
                @if let Some((violation, position)) = violations.first() {
                    (heading(violation, *position))
                }
                @for (row, verdict) in &rows {
                    @if let Verdict::Unknown(why) = verdict {
                        p class="note" {
                            code { (row) } " is unknown: " (one_line(why, DETAIL_MAX))
                        }
                    }
                    // The checker's own violation has a section.
                    @if let Verdict::Invalid(witness) = verdict {
                        @if witnesses.iter().all(|(_, shown)| *shown != &**witness) {
                            p class="note" {
                                code { (row) } " is also invalid, at " (witness.at) ": "
                                (one_line(&witness.summary, DETAIL_MAX))
                            }
                        }
                    }
                }
                @for it in Basis::remarks_on(&RunResult::of(report, history)) {
                    (remark(&format!("{}: {}", it.label, it.text), &it.details))
                }
                @if let Some(roles) = details.role_list() {
                    p class="note" { "Roles: " (roles) }
                }
                @if let Some(board) = evidence_board { (storyboard(board, names)) }
                (timeline(report, history, names, &data))
            }
            @for (nth, (violation, position)) in violations.iter().enumerate() {
                section {
                    @if nth == 0 {
                        h2 { "What happened" }
                    } @else {
                        (heading(violation, *position))
                    }
                    @if nth == 0 { (story(&hints.story(&violation.story))) }
                    (evidence(history, &violation.checker, witnesses[*position].1, names))
                }
                @if nth == 0 {
                    section { h2 { "Cause" } dl { (cause_entries(&violation.cause_lines())) } }
                    @if let Some(lost) = summary.lost_operations() { (lost_operations(lost)) }
                    @if let Some(lines) = &hints.new_lines { (new_lines(lines, names)) }
                    (logs(log_lines, SimTime(violation.at_ns), names))
                }
            }
            @if let Some(board) = context_board { section { (storyboard(board, names)) } }
            (binaries::stacks(details))
            (binaries::output(details, violated_at))
            (tables(!report.told.is_empty()))
            (binaries::environment(&details.environment))
        }
        script type="application/json" id="data" { (Html::from_already_escaped(json)) }
        script { (Html::from_already_escaped_const(SCRIPT)) }
    };
    page(&format!("{word}: {title}"), &hash(SCRIPT), &body)
}
