//! Draws the frames of a storyboard as panels of an SVG image. All sizes are in SVG units.

use crate::{
    names::NodeNames,
    plain::one_line,
    replicas::{Cell, Column, Frame, Row, Storyboard},
};
use maud::{Html, html};

/// The colours of terms, as in `page/style.css`.
const COLOURS: [&str; 8] = [
    "#d9dee3", "#f6c9dd", "#a9d6f5", "#fbd38a", "#b4e4c4", "#d6c6f5", "#f3ee9a", "#f7bfa8",
];
const INK: &str = "#111111";
const SOFT: &str = "#444444";
const VIOLATION: &str = "#c4420a";

/// An upper bound on the average width of a character.
const CHARACTER: usize = 6;
/// The height of a line of text.
const LINE: usize = 14;
/// The height of the columns' headings, which have the first index of a range above its last.
const HEADING: usize = 20;
/// The height of a node's row.
const ROW: usize = 24;
/// The space around a panel's contents, and between panels.
const GAP: usize = 8;
/// The maximum number of characters of a node's name.
const NAME_MAX: usize = 20;

fn text_width(text: &str) -> usize {
    text.chars().count() * CHARACTER
}

fn column_width(frame: &Frame, position: usize) -> usize {
    let cells = frame
        .figure
        .rows
        .iter()
        .map(|row| row.cells[position].text());
    let texts = cells.chain([frame.figure.columns[position].last.to_string()]);
    let widest = texts.map(|text| text_width(&text)).max().unwrap_or(0);
    (widest + GAP).max(24)
}

/// One frame, with the sizes of its parts.
struct Panel<'f> {
    frame: &'f Frame,
    names: &'f NodeNames,
    caption: String,
    /// The left edge of each column, followed by the right edge of the last.
    edges: Vec<usize>,
}

impl<'f> Panel<'f> {
    fn new(position: usize, frame: &'f Frame, names: &'f NodeNames) -> Panel<'f> {
        let mut caption = format!("({}) {}:", Storyboard::letter(position), frame.at);
        caption.extend(
            frame
                .part
                .map(|part| format!(" {}", part.name().to_uppercase())),
        );
        if let Some(node) = frame.node {
            caption.extend(frame.part.map(|_| ':'));
            caption += &format!(" {} {}", names.name(node), names.apply(&frame.text));
        }
        let labels = frame.figure.rows.iter().map(|row| label(row, names));
        let widest = labels.fold(text_width("index"), |all, it| all.max(text_width(&it)));
        let mut edges = vec![GAP + widest + GAP];
        for position in 0..frame.figure.columns.len() {
            edges.push(edges[position] + column_width(frame, position));
        }
        Panel {
            frame,
            names,
            caption,
            edges,
        }
    }

    fn grid_end(&self) -> usize {
        self.edges[self.edges.len() - 1]
    }

    fn least_width(&self) -> usize {
        let rows = self.frame.figure.rows.iter();
        let widest = rows.map(|row| text_width(&row.standing)).max();
        self.grid_end() + widest.unwrap_or(0) + GAP
    }

    fn caption_lines(&self, width: usize) -> Vec<String> {
        let lines = textwrap::wrap(&self.caption, (width - 2 * GAP) / (CHARACTER + 1));
        lines.into_iter().map(String::from).collect()
    }

    fn cell(&self, row: &Row, position: usize, column: Column, top: usize) -> Html {
        let (cell, left) = (row.cells[position], self.edges[position]);
        let width = self.edges[position + 1] - left;
        let fill = cell.colour(COLOURS.len() as u64);
        let emphasis = if self.frame.part.is_some() {
            VIOLATION
        } else {
            INK
        };
        html! {
            @if cell != Cell::Empty {
                rect x=(left + 1) y=(top) width=(width - 2) height=(ROW - 7)
                    fill=(fill.map_or("#ffffff", |it| COLOURS[it])) stroke="#777777"
                    stroke-dasharray=[cell.is_unsynced().then_some("2")] {}
                text x=(left + width / 2) y=(top + 13) text-anchor="middle" { (cell.text()) }
            }
            @if cell.is_committed() {
                rect x=(left) y=(top + ROW - 7) width=(width) height="4" {}
            }
            @if self.frame.concerns(row.node, column) {
                rect x=(left + 1) y=(top) width=(width - 2) height=(ROW - 7) fill="none"
                    stroke=(emphasis) stroke-width="2" {}
            }
        }
    }

    /// Draws the panel at the origin, with room for a caption of `lines` lines.
    fn draw(&self, width: usize, height: usize, lines: usize) -> Html {
        let (figure, is_main) = (&self.frame.figure, self.frame.is_main());
        let is_cited = self.frame.part.is_some();
        let heading = GAP + lines * LINE + HEADING;
        html! {
            rect width=(width) height=(height) rx="4"
                fill=(if is_main { "#fdeee6" } else { "none" })
                stroke=(if is_cited { VIOLATION } else { "#d4d9de" }) {}
            @for (nth, line) in self.caption_lines(width).iter().enumerate() {
                text x=(GAP) y=(4 + (nth + 1) * LINE) font-size="12"
                    font-weight=[is_main.then_some("bold")]
                    fill=[is_cited.then_some(VIOLATION)] { (line) }
            }
            @if !figure.columns.is_empty() { text x=(GAP) y=(heading) fill=(SOFT) { "index" } }
            @for (column, edges) in figure.columns.iter().zip(self.edges.windows(2)) {
                g fill=(SOFT) font-size="9" text-anchor="middle" {
                    @let x = edges[0].midpoint(edges[1]);
                    @if column.first < column.last { text x=(x) y=(heading - 9) { (column.first) "-" } }
                    text x=(x) y=(heading) { (column.last) }
                }
            }
            @for (nth, row) in figure.rows.iter().enumerate() {
                @let (top, weight) = (heading + 5 + nth * ROW, row.is_leader.then_some("bold"));
                text x=(GAP) y=(top + 13) font-weight=[weight] { (label(row, self.names)) }
                @for (position, column) in figure.columns.iter().enumerate() {
                    (self.cell(row, position, *column, top))
                }
                text x=(self.grid_end() + GAP) y=(top + 13) fill=(SOFT) font-weight=[weight] {
                    (self.names.apply(&row.standing))
                }
            }
        }
    }
}

fn label(row: &Row, names: &NodeNames) -> String {
    one_line(&names.name(row.node), NAME_MAX)
}

/// Draws `board` in an image that is `width` wide, from `top` down. Also returns its lower edge.
pub(super) fn panels(
    board: &Storyboard,
    names: &NodeNames,
    width: usize,
    top: usize,
) -> (Html, usize) {
    let frames = board.frames.iter().enumerate();
    let panels = Vec::from_iter(frames.map(|(position, it)| Panel::new(position, it, names)));
    let needed = panels.iter().map(Panel::least_width).max().unwrap_or(0);
    let per_row = ((width - GAP) / (needed + GAP)).clamp(1, 3);
    let panel_width = (width - GAP) / per_row - GAP;
    let (mut placed, mut top) = (Vec::new(), top + LINE + GAP);
    let title = top - GAP;
    for row in panels.chunks(per_row) {
        let lines = row.iter().map(|it| it.caption_lines(panel_width).len());
        let lines = lines.max().unwrap_or(0);
        let nodes = row.iter().map(|it| it.frame.figure.rows.len()).max();
        let height = 2 * GAP + lines * LINE + HEADING + nodes.unwrap_or(0) * ROW;
        for (nth, panel) in row.iter().enumerate() {
            let offset = format!("translate({} {top})", GAP + nth * (panel_width + GAP));
            placed.push((offset, panel.draw(panel_width, height, lines)));
        }
        top += height + GAP;
    }
    let image = html! {
        g fill=(INK) {
            text x=(GAP) y=(title) font-size="12" { (board.title()) }
            @for (offset, panel) in &placed { g transform=(offset) { (panel) } }
            text x=(GAP) y=(top + GAP) fill=(SOFT) {
                "A cell is the term of the entries at those indexes. A bar marks committed entries, \
                 a dashed edge unsynced ones, and a thick edge the step. S is a snapshot."
            }
        }
    };
    (image, top + GAP + LINE)
}
