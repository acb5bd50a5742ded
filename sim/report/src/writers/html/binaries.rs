//! The sections of a page that show the output and the identity of unmodified binaries.

use crate::{
    binaries::BinaryDetails,
    plain::{count, flat, one_line},
    stacks::{StackLimits, format_stacks, title},
};
use maud::{Html, html};
use squall_history::{Party, SimTime};
use squall_wire::TraceEvent;
use std::collections::BTreeMap;

/// The maximum number of lines shown for one node.
const LINES_MAX: usize = 300;
/// The number of those lines that follow the violation, if the output is cut.
const LINES_AFTER: usize = 50;
/// The maximum number of characters shown of one line.
const LINE_MAX: usize = 600;

/// Renders each node's output. Long output is cut to the lines around `violation`, or else to the
/// last lines.
pub(super) fn output(details: &BinaryDetails, violation: Option<SimTime>) -> Html {
    let mut by_node: BTreeMap<Party, Vec<&TraceEvent>> = BTreeMap::new();
    for line in &details.output {
        by_node.entry(line.from).or_default().push(line);
    }
    html! {
        @if !by_node.is_empty() {
            section {
                h2 { "Node output" }
                @for (node, lines) in &by_node {
                    (node_output(*node, details, lines, violation.unwrap_or(SimTime::MAX)))
                }
            }
        }
    }
}

fn node_output(node: Party, details: &BinaryDetails, lines: &[&TraceEvent], at: SimTime) -> Html {
    let split = lines.partition_point(|line| line.at <= at);
    let end = (split + LINES_AFTER).max(LINES_MAX).min(lines.len());
    let start = end.saturating_sub(LINES_MAX);
    html! {
        details {
            summary {
                @match details.role_of(node).filter(|_| details.names().is_empty()) {
                    Some(role) => { (node) " (" (flat(role)) ")" }
                    None => (details.names().label(node)),
                }
                ": " (count(lines.len() as u64, "line"))
            }
            @if end - start < lines.len() {
                p class="note" {
                    "Only lines " (start + 1) " to " (end) " are shown. A saved run has the rest in "
                    code { "nodes/" (node) ".log" } "."
                }
            }
            table class="output" { tbody { @for line in &lines[start..end] {
                tr class=[(line.at > at).then_some("later")] {
                    td class="when" { (line.at) }
                    td class="when" { (flat(&line.about)) }
                    td { code { (one_line(&line.text, LINE_MAX)) } }
                }
            } } }
        }
    }
}

/// Renders the stacks of each program. Only the first is expanded.
pub(super) fn stacks(details: &BinaryDetails) -> Html {
    html! {
        @if !details.stacks.is_empty() {
            section {
                h2 { "Stacks" }
                @for (index, dump) in details.stacks.iter().enumerate() {
                    @let text = format_stacks(std::slice::from_ref(dump), StackLimits::NONE);
                    details open[index == 0] {
                        summary { (title(dump, &details.names())) }
                        pre tabindex="0" { @for line in text.split_inclusive('\n').skip(1) { (line) } }
                    }
                }
            }
        }
    }
}

/// Renders the hashes and versions on which the runs depend.
pub(super) fn environment(environment: &BTreeMap<String, String>) -> Html {
    html! {
        @if !environment.is_empty() {
            section {
                h2 { "Environment" }
                table class="output" { tbody { @for (key, value) in environment {
                    tr { td class="when" { (flat(key)) } td { code { (flat(value)) } } }
                } } }
            }
        }
    }
}
