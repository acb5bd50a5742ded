//! Lists the crash points of a test program: one before every file call, one after every later line of
//! output, and one after the exit.

use super::{
    draft::shared_run,
    noted::Noted,
    observed::ChangeSite,
    observed::{Observed, Runner, Stop},
};
use crate::{
    Scenario,
    model::{Cue, Occurrence, Point, PointList},
    planning::plan,
};
use squall_history::{
    NodeId,
    calls::{CallFilter, CallPoint, Side},
};
use std::time::Duration;

const POINTS_MAX: usize = 100_000;

/// Returns the scenario's crash points, and notes about what they cannot test.
pub(super) fn list(scenario: &Scenario, run: &mut Runner<'_>) -> Noted<PointList> {
    let mut list = scenario.empty_point_list();
    let observed = match run(&plan(&shared_run(scenario), 0), &Stop::default()) {
        Ok(observed) => observed,
        Err(reason) => return Noted::aborted(list, &reason),
    };
    let all = points(&observed);
    if all.len() > POINTS_MAX {
        let note = format!(
            "the program has {} crash points, but the limit is {POINTS_MAX}. Give it less work",
            all.len()
        );
        return Noted {
            value: list,
            notes: vec![note],
        };
    }
    list.total = all.len() as u64;
    list.points = (0..).zip(all).collect();
    let note = output_note(&observed).filter(|_| list.total > 0);
    Noted {
        value: list,
        notes: Vec::from_iter(note.map(String::from)),
    }
}

/// Explains why the check cannot learn from the output which writes were acknowledged.
fn output_note(run: &Observed) -> Option<&'static str> {
    match run.prints.first() {
        None => Some(
            "the program printed nothing to standard output, so $SQUALL_OUTPUT is empty and the \
             check cannot detect the loss of an acknowledged write",
        ),
        Some(&calls) => (calls == run.changes.len()).then_some(
            "the program printed nothing until its last file call. If its lines acknowledge \
             earlier writes, flush each one, or the check cannot know of them",
        ),
    }
}

fn point(name: String, at: Duration, trigger: Cue) -> Point {
    let only = Occurrence {
        at,
        node: NodeId(1),
        trigger: Some(trigger),
        after: None,
    };
    Point {
        name,
        occurrences: vec![only],
    }
}

fn points(run: &Observed) -> Vec<Point> {
    let mut all = Vec::new();
    let mut prints = (1..)
        .zip(&run.prints)
        .skip_while(|(_, print)| **print == 0)
        .peekable();
    for (number, change) in (1..).zip(&run.changes) {
        let ChangeSite { call, path } = &change.site;
        let name = format!("before file call {number}, {} `{path}`", call.name());
        all.push(point(
            name,
            change.at,
            Cue::Call(
                CallFilter::new(CallPoint::Change(Side::Before)),
                number as u32,
            ),
        ));
        while let Some((count, _)) = prints.next_if(|(_, print)| **print == number) {
            all.push(point(
                format!("after output {count}"),
                change.at,
                Cue::Call(CallFilter::new(CallPoint::Print), count),
            ));
        }
    }
    if !all.is_empty() {
        all.push(point("after the exit".to_string(), run.end, Cue::Exit));
    }
    all
}
