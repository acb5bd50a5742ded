//! The parts of a run's page that show the nodes' logs: the figures of the moments that matter, and the
//! place where `page/page.js` draws one for the selected time.

use crate::{
    names::NodeNames,
    plain::one_line,
    replicas::{Cell, Frame, Storyboard},
};
use maud::{Html, html};

/// The number of colours for terms in `page/style.css`.
const COLOURS: u64 = 8;

/// The maximum number of characters shown of a violation's summary.
const SUMMARY_MAX: usize = 400;

fn classes(cell: Cell, is_focus: bool) -> String {
    let colour = cell.colour(COLOURS).map(|colour| format!("t{colour}"));
    let classes = [
        (cell != Cell::Empty).then_some("entry"),
        colour.as_deref(),
        cell.is_committed().then_some("committed"),
        cell.is_unsynced().then_some("unsynced"),
        is_focus.then_some("focus"),
    ];
    Vec::from_iter(classes.into_iter().flatten()).join(" ")
}

fn table(frame: &Frame, names: &NodeNames) -> Html {
    let columns = &frame.figure.columns;
    html! {
        table class="log" {
            thead { tr {
                th scope="col" { @if columns.is_empty() { "node" } @else { "index" } }
                @for column in columns { th scope="col" { (column.heading()) } }
                th scope="col" { "state" }
            } }
            tbody { @for row in &frame.figure.rows {
                tr class=[row.is_leader.then_some("leads")] {
                    th scope="row" { (names.name(row.node)) }
                    @for (cell, column) in row.cells.iter().zip(columns) {
                        td class=(classes(*cell, frame.concerns(row.node, *column))) { (cell.text()) }
                    }
                    td { (names.apply(&row.status)) }
                }
            } }
        }
    }
}

fn legend() -> Html {
    let samples = [
        ("t2 committed", "2", "committed"),
        ("t2", "2", "not committed"),
        ("t2 unsynced", "2", "not synced"),
        ("t2 focus", "2", "the step"),
        ("t2", "2'", "another payload"),
        ("committed", "S", "snapshot"),
        ("", "?", "term not known"),
        ("", "…", "various"),
    ];
    html! {
        p class="note legend" {
            "A cell is the term of its entries."
            @for (classes, text, meaning) in samples {
                " " span class="when" { span class=(format!("entry {classes}")) { (text) } " " (meaning) }
            }
        }
    }
}

/// Renders a figure for each frame.
pub(super) fn storyboard(board: &Storyboard, names: &NodeNames) -> Html {
    html! {
        h2 { (board.title()) }
        div class="frames" { @for (position, frame) in board.frames.iter().enumerate() {
            @let letter = Storyboard::letter(position);
            figure class=[frame.part.map(|_| if frame.is_main() { "guilty" } else { "damage" })] {
                figcaption {
                    button type="button" class="moment" data-at=(frame.at.0 / 1_000)
                        data-letter=(letter) { "(" (letter) ") " (frame.at) }
                    " "
                    @if let Some(part) = frame.part { strong { (part.name()) } ": " }
                    @if let Some(node) = frame.node {
                        strong { (names.name(node)) } " " (names.apply(&frame.text))
                    }
                }
                div class="wide" tabindex="0" role="group" aria-label=(format!("Figure {letter}")) {
                    (table(frame, names))
                }
                @if let Some(summary) = &frame.summary {
                    p class="invalid" { (one_line(summary, SUMMARY_MAX)) }
                }
            }
        } }
        @if board.has_entries() { (legend()) }
    }
}

/// Renders the controls and the empty place for the logs at the selected time.
pub(super) fn selected_time() -> Html {
    html! {
        div class="controls" {
            button type="button" data-do="previousElection" { "Previous election" }
            button type="button" data-do="nextElection" { "Next election" }
            span id="replicas-note" class="note" {}
        }
        div id="replicas" class="frames" {}
    }
}
