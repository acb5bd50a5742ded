//! The `timeline` format: node states, client outcomes and active faults over the whole run, as
//! text.
//!
//! ```text
//!                0s                                                                 15.2s
//!   n1           ··········LLLLLLLLLLxxxxxx··························
//!   c1           ██████████─────?██████
//!   partition-1        ████████
//! ```

use super::{Format, SavedFiles};
use crate::{
    bands::draw_bands,
    names::NodeNames,
    states::{client_lanes, labelled, node_lanes},
};
use squall_history::{Entry, EntryKind, Observation, Role, SimTime};
use squall_linear::Lanes;
use std::{collections::BTreeSet, fmt::Write as _};

pub(super) const FORMAT: Format = Format {
    for_people: true,
    run: Some(|_, history| write(history, &NodeNames::default())),
    saved_files: SavedFiles::As("timeline.txt", ABOUT),
    ..Format::new("timeline", ABOUT)
};

const ABOUT: &str = "the whole run as text: nodes, leaders and terms, clients, faults";

const NAMES: usize = 23;
const COLUMNS: usize = 84;
const FAULTS_MAX: usize = 60;
const LEADERS_MAX: usize = 100;

/// Draws a timeline with rows for the nodes, clients and faults, then lists the leaders and their
/// terms.
pub(super) fn write(history: &[Entry], names: &NodeNames) -> String {
    let (first, last) = (SimTime(0), history.last().map_or(SimTime(1), |e| e.t));
    let mut lanes = Lanes::new(NAMES, COLUMNS);
    lanes.axis("0s", &last.to_string());
    let states = node_lanes(history, (first, last), COLUMNS, '·');
    for (label, lane, note) in labelled(states, history, (first, last), names) {
        lanes.lane(&label, &lane, &note);
    }
    for (client, lane) in client_lanes(history, last, COLUMNS, &BTreeSet::new()) {
        lanes.lane(&client.to_string(), &lane, "");
    }
    draw_bands(&mut lanes, history, (first, last), FAULTS_MAX, 60, names);
    let mut out = lanes.text();
    let infallible = "writing to a String cannot fail";
    writeln!(
        out,
        "\n  L leader  · running  x down     █ ok  ? unknown  ! failed  ─ pending"
    )
    .expect(infallible);
    writeln!(out, "\n  leaders:").expect(infallible);
    let leaders = history.iter().filter_map(|e| match &e.what {
        EntryKind::Node {
            node,
            saw:
                Observation::Role {
                    term,
                    role: Role::Leader,
                    ..
                },
        } => Some((e.t, names.name(node), *term)),
        _ => None,
    });
    let leaders: Vec<_> = leaders.collect();
    for (at, node, term) in leaders.iter().take(LEADERS_MAX) {
        // A service without terms reports 0.
        let term = if *term == 0 {
            String::new()
        } else {
            format!(" term {term}")
        };
        writeln!(out, "  {:>12}  {node} leads{term}", at.to_string()).expect(infallible);
    }
    if leaders.len() > LEADERS_MAX {
        writeln!(out, "  ... and {} more", leaders.len() - LEADERS_MAX).expect(infallible);
    }
    out
}
