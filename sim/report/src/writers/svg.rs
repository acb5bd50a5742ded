//! The `svg` format: the whole run as one image, for a pull request or a web page.

mod logs;

use super::Format;
use crate::{
    RunReport,
    bands::bands,
    bystanders::bystanders,
    chart::sorted_violations,
    names::NodeNames,
    plain::{one_line, xml},
    replicas::{Storyboard, replay},
    states::{client_lanes, labelled, node_lanes},
};
use maud::{Html, html};
use squall_history::{Entry, SimTime};
use squall_judge::{Verdict, Witness};
use squall_linear::Lanes;

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| write(report, history, &NodeNames::default())),
    ..Format::new(
        "svg",
        "a picture of the whole run: nodes, clients, faults, violations, and the logs behind them",
    )
};

/// The width of the labels to the left of the timeline's rows. All sizes are in SVG units.
const NAMES: usize = 170;
/// The width of one time column.
const COLUMN: usize = 2;
/// The height of one lane, that is, one row of the timeline.
const LANE: usize = 16;
/// The height of the title.
const TITLE: usize = 22;
/// The height of the time axis above the timeline's first row.
const AXIS: usize = 22;

/// The number of time columns.
const COLUMNS: usize = 400;

const FAULTS_MAX: usize = 40;

/// The maximum number of characters in the note on a lane.
const NOTE_MAX: usize = 120;

/// The style in which each symbol of the text timeline is drawn, as (symbol, colour, height,
/// legend). The heights differ so that colour is not the only cue.
const SYMBOLS: [(char, &str, usize, &str); 9] = [
    ('L', "#009e73", 12, "leader"),
    ('C', "#e6c200", 8, "candidate"),
    ('·', "#b8c4ce", 4, "running"),
    ('x', "#444444", 1, "down"),
    ('█', "#0072b2", 10, "ok"),
    ('?', "#e69f00", 14, "unknown"),
    ('!', "#888888", 6, "failed"),
    ('─', "#9ecae1", 2, "pending"),
    ('▓', "#cc79a7", 10, "fault"),
];

pub(super) fn write(report: &RunReport, history: &[Entry], names: &NodeNames) -> String {
    let witnesses = Vec::from_iter(sorted_violations(report).into_iter().map(|it| it.1));
    let board = Storyboard::of(&replay(history), &witnesses).filter(|it| it.is_evidence);
    xml(&picture(report, history, names, board.as_ref()).into_string()) + "\n"
}

/// Splits a row of the text timeline into stretches of equal symbols, as (first column, length,
/// symbol). Blanks are omitted.
fn marks(lane: &str) -> Vec<(usize, usize, char)> {
    let mut marks: Vec<(usize, usize, char)> = Vec::new();
    for (column, symbol) in lane.chars().enumerate() {
        match marks.last_mut() {
            Some((_, many, same)) if *same == symbol => *many += 1,
            _ => marks.push((column, 1, symbol)),
        }
    }
    marks.retain(|(_, _, symbol)| *symbol != ' ');
    marks
}

/// Returns the letters of the frames of `board` with their places on an axis that ends at `last`.
/// Letters that would overlap share a place.
fn letters(board: &Storyboard, last: SimTime) -> Vec<(usize, String)> {
    let mut places: Vec<(usize, String)> = Vec::new();
    for (position, frame) in board.frames.iter().enumerate() {
        let x = NAMES + COLUMN * Lanes::new(0, COLUMNS).column(frame.at.0, 0, last.0);
        let letter = Storyboard::letter(position);
        match places.last_mut() {
            Some((previous, letters)) if x < *previous + 4 * (letters.len() + 1) => {
                letters.push(letter)
            }
            _ => places.push((x, letter.to_string())),
        }
    }
    places
}

/// Renders the run as an SVG element that a page can embed, with the frames of `board` above it.
pub(super) fn picture(
    report: &RunReport,
    history: &[Entry],
    names: &NodeNames,
    board: Option<&Storyboard>,
) -> Html {
    let (first, last) = (
        SimTime(0),
        history.last().map_or(SimTime(1), |entry| entry.t),
    );
    let scale = Lanes::new(0, COLUMNS);
    let faults = bands(history, first, last);
    let band = |from: SimTime, to: SimTime| {
        let [from, to] = [from, to].map(|at| scale.column(at.0, first.0, last.0));
        (0..COLUMNS)
            .map(|column| {
                if (from..=to).contains(&column) {
                    '▓'
                } else {
                    ' '
                }
            })
            .collect::<String>()
    };
    let nodes = node_lanes(history, (first, last), COLUMNS, 'C');
    let nodes = labelled(nodes, history, (first, last), names).into_iter();
    let folded = bystanders(history, &sorted_violations(report));
    let clients = client_lanes(history, last, COLUMNS, &folded).into_iter();
    let clients = clients.map(|(client, lane)| {
        if folded.contains(&client) {
            (
                format!("{} uninvolved clients", folded.len()),
                lane,
                String::new(),
            )
        } else {
            (client.to_string(), lane, String::new())
        }
    });
    let active = faults
        .iter()
        .take(FAULTS_MAX)
        .map(|(fault, text, from, to)| {
            let note = (!names.is_empty()).then(|| names.apply(text));
            (
                one_line(fault, 26),
                band(*from, *to),
                note.unwrap_or_default(),
            )
        });
    let lanes: Vec<(String, String, String)> = nodes.chain(clients).chain(active).collect();
    let more = faults.len().saturating_sub(FAULTS_MAX);
    let violations: Vec<(usize, &Witness)> = report
        .verdicts
        .iter()
        .filter_map(|(_, verdict)| {
            if let Verdict::Invalid(witness) = verdict {
                Some(&**witness)
            } else {
                None
            }
        })
        .map(|witness| {
            (
                NAMES + COLUMN * scale.column(witness.at.0, first.0, last.0),
                witness,
            )
        })
        .collect();
    let width = NAMES + COLUMN * COLUMNS + 10;
    let panels = board.map(|board| logs::panels(board, names, width, TITLE));
    let top = panels.as_ref().map_or(TITLE, |(_, bottom)| *bottom) + AXIS;
    let lowest = top + lanes.len() * LANE;
    let title = format!(
        "{}{}: {}",
        one_line(&report.scenario, 60),
        one_line(&report.seed_suffix(), 37),
        report.verdict().as_str()
    );
    html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox=(format!("0 0 {width} {}", lowest + 46))
            role="img" aria-label=(title)
            font-family="system-ui, sans-serif" font-size="11" {
            rect width="100%" height="100%" fill="#ffffff" {}
            text x="6" y="16" font-size="13" font-weight="bold" fill="#111111" { (title) }
            @if let Some((panels, _)) = &panels { (panels) }
            @for (x, letters) in board.map(|board| letters(board, last)).unwrap_or_default() {
                text x=(x) y=(top - 2) fill="#111111" text-anchor="middle" { (letters) }
            }
            text x=(NAMES) y=(top - 10) fill="#444444" { "0s" }
            text x=(width - 10) y=(top - 10) fill="#444444" text-anchor="end" { (last) }
            @for (at, (name, lane, note)) in lanes.iter().enumerate() {
                text x="6" y=(top + at * LANE + 12) fill="#111111" { (name) }
                @for (column, many, symbol) in marks(lane) {
                    @let style = SYMBOLS.iter().find(|(known, ..)| *known == symbol);
                    @if let Some((_, colour, height, _)) = style {
                        rect x=(NAMES + column * COLUMN) y=(top + at * LANE + (LANE - height) / 2)
                            width=(many * COLUMN) height=(height)
                            fill=(colour) {}
                    }
                }
                @if !note.is_empty() {
                    text x=(width - 12) y=(top + at * LANE + 12) fill="#111111" text-anchor="end" {
                        (one_line(note, NOTE_MAX))
                    }
                }
            }
            @for (x, witness) in &violations {
                line x1=(x) x2=(x) y1=(top) y2=(lowest) stroke="#c4420a" stroke-width="1.5" {
                    title { (one_line(&witness.summary, 300)) }
                }
            }
            @for (at, (_, colour, height, what)) in SYMBOLS.iter().enumerate() {
                rect x=(6 + at * 105) y=(lowest + 12 + (LANE - height) / 2) width="10"
                    height=(height) fill=(colour) {}
                text x=(20 + at * 105) y=(lowest + 24) fill="#444444" { (what) }
            }
            @if !violations.is_empty() {
                text x="6" y=(lowest + 40) fill="#c4420a" { "A red line marks a violation." }
            }
            @if more > 0 {
                text x=(width - 10) y=(lowest + 40) fill="#444444" text-anchor="end" {
                    "and " (more) " more faults"
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_equal_symbols_form_one_mark() {
        assert_eq!(marks("··LLL x"), [(0, 2, '·'), (2, 3, 'L'), (6, 1, 'x')]);
        assert_eq!(marks("  "), []);
        let known = |symbol: char| SYMBOLS.iter().any(|(known, ..)| *known == symbol);
        assert!(
            "LC·x█?!─▓".chars().all(known),
            "every lane symbol has a style"
        );
    }
}
