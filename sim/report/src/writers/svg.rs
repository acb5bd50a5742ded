//! `svg`: the whole run as one picture, to be put into a pull request or a page.

use super::Format;
use crate::{
    RunReport,
    bands::bands,
    plain::{one_line, xml},
    states::{client_lanes, node_lanes},
};
use maud::{Markup, html};
use squall_history::{Entry, SimTime};
use squall_judge::{Verdict, Witness};
use squall_linear::Lanes;

pub(super) const FORMAT: Format = Format {
    run: Some(write),
    ..Format::new(
        "svg",
        "a picture of the whole run: nodes, clients, faults, and violations",
    )
};

/// How wide the names are, and a column of time; how high a lane is, and what stands above the first one. In the picture's own units.
const NAMES: usize = 170;
const COLUMN: usize = 2;
const LANE: usize = 16;
const TOP: usize = 44;

/// How many columns time has.
const COLUMNS: usize = 400;

const FAULTS_MAX: usize = 40;

/// What a lane's signs look like: colour, height, and what they mean. They differ in height, too, for those who see no colours.
const SIGNS: [(char, &str, usize, &str); 9] = [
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

fn write(report: &RunReport, history: &[Entry]) -> String {
    xml(&picture(report, history).into_string()) + "\n"
}

/// What stands in a lane: from which column on, how many, which sign.
fn marks(lane: &str) -> Vec<(usize, usize, char)> {
    let mut marks: Vec<(usize, usize, char)> = Vec::new();
    for (column, sign) in lane.chars().enumerate() {
        match marks.last_mut() {
            Some((_, many, same)) if *same == sign => *many += 1,
            _ => marks.push((column, 1, sign)),
        }
    }
    marks.retain(|(_, _, sign)| *sign != ' ');
    marks
}

/// The picture, as an element of a page.
pub(super) fn picture(report: &RunReport, history: &[Entry]) -> Markup {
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
    let nodes = node_lanes(history, (first, last), COLUMNS, 'C')
        .into_iter()
        .map(|(node, lane)| (node.to_string(), lane));
    let clients = client_lanes(history, last, COLUMNS)
        .into_iter()
        .map(|(client, lane)| (client.to_string(), lane));
    let in_force = faults
        .iter()
        .take(FAULTS_MAX)
        .map(|(fault, _, from, to)| (one_line(fault, 26), band(*from, *to)));
    let lanes: Vec<(String, String)> = nodes.chain(clients).chain(in_force).collect();
    let more = faults.len().saturating_sub(FAULTS_MAX);
    let broken: Vec<(usize, &Witness)> = report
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
    let (width, lowest) = (NAMES + COLUMN * COLUMNS + 10, TOP + lanes.len() * LANE);
    let title = format!(
        "{}{}: {}",
        one_line(&report.scenario, 60),
        one_line(&report.comma_seed(), 37),
        report.verdict().word()
    );
    html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox=(format!("0 0 {width} {}", lowest + 46)) role="img" aria-label=(title)
            font-family="system-ui, sans-serif" font-size="11" {
            rect width="100%" height="100%" fill="#ffffff" {}
            text x="6" y="16" font-size="13" font-weight="bold" fill="#111111" { (title) }
            text x=(NAMES) y=(TOP - 10) fill="#444444" { "0s" }
            text x=(width - 10) y=(TOP - 10) fill="#444444" text-anchor="end" { (last) }
            @for (at, (name, lane)) in lanes.iter().enumerate() {
                text x="6" y=(TOP + at * LANE + 12) fill="#111111" { (name) }
                @for (column, many, sign) in marks(lane) {
                    @if let Some((_, colour, height, _)) = SIGNS.iter().find(|(known, ..)| *known == sign) {
                        rect x=(NAMES + column * COLUMN) y=(TOP + at * LANE + (LANE - height) / 2) width=(many * COLUMN) height=(height)
                            fill=(colour) {}
                    }
                }
            }
            @for (x, witness) in &broken {
                line x1=(x) x2=(x) y1=(TOP - 6) y2=(lowest) stroke="#c4420a" stroke-width="1.5" {
                    title { (one_line(&witness.summary, 300)) }
                }
            }
            @for (at, (_, colour, height, what)) in SIGNS.iter().enumerate() {
                rect x=(6 + at * 105) y=(lowest + 12 + (LANE - height) / 2) width="10" height=(height) fill=(colour) {}
                text x=(20 + at * 105) y=(lowest + 24) fill="#444444" { (what) }
            }
            @if !broken.is_empty() { text x="6" y=(lowest + 40) fill="#c4420a" { "A red line marks a violation." } }
            @if more > 0 { text x=(width - 10) y=(lowest + 40) fill="#444444" text-anchor="end" { "and " (more) " more faults" } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_the_same_next_to_each_other_is_one_mark() {
        assert_eq!(marks("··LLL x"), [(0, 2, '·'), (2, 3, 'L'), (6, 1, 'x')]);
        assert_eq!(marks("  "), []);
        let known = |sign: char| SIGNS.iter().any(|(known, ..)| *known == sign);
        assert!(
            "LC·x█?!─▓".chars().all(known),
            "every sign of a lane has a look"
        );
    }
}
