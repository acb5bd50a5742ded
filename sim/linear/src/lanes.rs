//! Text timelines, used to draw operations, nodes and faults.

use crate::{
    call::{CallId, NEVER},
    raw::{RawCall, RawHistory},
};
use std::{collections::BTreeSet, fmt::Write};

/// A text timeline. Each line is a lane with a name, a drawing over time and a note.
///
/// ```
/// use squall_linear::Lanes;
///
/// let mut lanes = Lanes::new(6, 10);
/// lanes.axis("0s", "9s");
/// lanes.lane("put", &lanes.bar(0, 3, false), "ok");
/// lanes.lane("get", &lanes.bar(2, 9, true), "unknown");
/// lanes.lane("crash", &lanes.band(1, 4), "");
/// assert_eq!(lanes.text(), "
///           0s      9s
///   put     ├──┤        ok
///   get       ├┄┄┄┄┄┄┄  unknown
///   crash    ████
/// ".trim_start_matches('\n'));
/// ```
#[derive(Clone, Debug)]
pub struct Lanes {
    names: usize,
    columns: usize,
    text: String,
}

impl Lanes {
    /// Creates an empty timeline. `names` is the width of the lane names in characters, and
    /// `columns` is the width of the time axis.
    pub fn new(names: usize, columns: usize) -> Lanes {
        Lanes {
            names,
            columns,
            text: String::new(),
        }
    }

    /// Returns the width of the time axis in columns.
    pub fn columns(&self) -> usize {
        self.columns
    }

    /// Returns the column for the time `at` on an axis from `first` to `last`. Times outside that
    /// range are clamped to it.
    pub fn column(&self, at: u64, first: u64, last: u64) -> usize {
        let (edge, whole) = (
            self.columns.saturating_sub(1),
            last.saturating_sub(first).max(1),
        );
        let column = u128::from(at.saturating_sub(first)) * edge as u128 / u128::from(whole);
        usize::try_from(column).map_or(edge, |column| column.min(edge))
    }

    /// Draws an interval between two columns. If `open` is true, the line is dashed to show that
    /// the interval's end is unknown.
    pub fn bar(&self, from: usize, to: usize, open: bool) -> String {
        let (line, end) = if open { ('┄', '┄') } else { ('─', '┤') };
        self.paint(from, to, |i| match i {
            _ if from == to => '┼',
            i if i == from => '├',
            i if i == to => end,
            _ => line,
        })
    }

    /// Draws a solid band between two columns, such as for an active fault.
    pub fn band(&self, from: usize, to: usize) -> String {
        self.paint(from, to, |_| '█')
    }

    fn paint(&self, from: usize, to: usize, with: impl Fn(usize) -> char) -> String {
        (0..self.columns)
            .map(|i| {
                if (from..=to).contains(&i) {
                    with(i)
                } else {
                    ' '
                }
            })
            .collect()
    }

    /// Adds a line that labels both ends of the time axis.
    pub fn axis(&mut self, first: &str, last: &str) {
        let between = self
            .columns
            .saturating_sub(first.chars().count() + last.chars().count());
        self.lane("", &format!("{first}{}{last}", " ".repeat(between)), "");
    }

    /// Adds a lane. A long name is truncated, and control characters become spaces.
    pub fn lane(&mut self, name: &str, lane: &str, note: &str) {
        let name = shortened(name, self.names);
        // A width in a format string is limited to 16 bits.
        let padding = " ".repeat(self.names.saturating_sub(name.chars().count()));
        let line = format!("  {name}{padding}  {lane}  {note}").replace(char::is_control, " ");
        self.text.push_str(line.trim_end());
        self.text.push('\n');
    }

    /// Adds a line such as "... and 3 more calls", where `what` names the omitted items. Does
    /// nothing if `count` is 0.
    pub fn more(&mut self, count: usize, what: &str) {
        if count > 0 {
            let _ = writeln!(self.text, "  ... and {count} more {what}");
        }
    }

    /// Returns the finished timeline.
    pub fn text(self) -> String {
        self.text
    }
}

/// Returns `text`, cut to `width` characters.
fn shortened(text: &str, width: usize) -> String {
    if text.chars().nth(width).is_some() {
        text.chars()
            .take(width.saturating_sub(1))
            .chain(['…'])
            .collect()
    } else {
        text.to_string()
    }
}

/// The maximum width of a call's description, in characters. `PROCESS_WIDTH` is the same limit for
/// the name of its process.
const CALL_WIDTH: usize = 200;
const PROCESS_WIDTH: usize = 40;

/// The maximum number of calls to draw. Every call makes the timeline wider.
const CALLS_MAX: usize = 60;

/// Draws the calls with these IDs as a timeline, one call per line, labelled by `describe`.
///
/// The timeline shows the order of invocations and returns, not their times. Unknown IDs are
/// skipped, and only the last 60 calls are drawn.
pub fn draw_calls(
    history: &RawHistory,
    ids: &[CallId],
    describe: impl Fn(&RawCall) -> String,
) -> String {
    let mut calls: Vec<(CallId, &RawCall)> = ids
        .iter()
        .filter_map(|id| Some((*id, history.call(*id)?)))
        .collect();
    let earlier = calls.len().saturating_sub(CALLS_MAX);
    calls.drain(..earlier);
    let positions: BTreeSet<usize> = calls
        .iter()
        .flat_map(|(_, c)| [c.invoked, c.returned])
        .filter(|position| *position != NEVER)
        .collect();
    let step = (72 / positions.len().max(1)).clamp(2, 6);
    let column = |position: usize| positions.range(..position).count() * step;
    let name = |(id, call): &(CallId, &RawCall)| {
        format!(
            "{id}  {} by {}",
            shortened(&describe(call), CALL_WIDTH),
            shortened(&call.process.to_string(), PROCESS_WIDTH)
        )
    };
    let names: Vec<String> = calls.iter().map(name).collect();
    let longest = names
        .iter()
        .map(|name| name.chars().count())
        .max()
        .unwrap_or(0);
    let mut drawn = Lanes::new(longest, positions.len() * step + 1);
    drawn.more(earlier, "before these");
    for ((_, call), name) in calls.iter().zip(names) {
        let (to, open) = if call.returned == NEVER {
            (positions.len() * step, true)
        } else {
            (column(call.returned), false)
        };
        let bar = drawn.bar(column(call.invoked), to, open);
        drawn.lane(&name, &bar, "");
    }
    drawn.text()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::formats;

    #[test]
    fn draws_calls_in_time_order() {
        let text = "{:process 0, :type :invoke, :f :write, :value 1}\n\
                    {:process 1, :type :invoke, :f :read, :value nil}\n\
                    {:process 1, :type :ok, :f :read, :value 1}\n\
                    {:process 0, :type :info, :f :write, :value 1}\n";
        let (_, history) = formats::read(text, Default::default()).unwrap();
        let shown = draw_calls(&history, &[CallId(1), CallId(2)], |call| {
            call.kind.to_string()
        });
        assert_eq!(
            shown,
            "  1  write by 0  ├┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄\n  2  read by 1         ├─────┤\n"
        );
    }

    #[test]
    fn draws_only_the_last_of_many_calls() {
        let call = |i| {
            format!(
                "{{:process 0, :type :invoke, :f :write, :value {i}}}\n\
                 {{:process 0, :type :ok, :f :write, :value {i}}}\n"
            )
        };
        let (_, history) =
            formats::read(&(1..=100).map(call).collect::<String>(), Default::default()).unwrap();
        let ids: Vec<CallId> = history.calls.iter().map(|call| call.id).collect();
        let shown = draw_calls(&history, &ids, |call| call.kind.to_string());
        assert!(
            shown.starts_with("  ... and 40 more before these\n"),
            "{shown}"
        );
        assert_eq!(shown.lines().count(), 61);
        assert!(
            shown.lines().all(|line| line.chars().count() < 300),
            "{shown}"
        );
    }

    #[test]
    fn a_wide_value_is_shortened_and_a_wide_column_is_allowed() {
        let text = "{:process 0, :type :invoke, :f :read, :value nil}\n\
                    {:process 0, :type :ok, :f :read, :value 1}\n";
        let (_, history) = formats::read(text, Default::default()).unwrap();
        let shown = draw_calls(&history, &[CallId(1)], |_| "é\n".repeat(70_000));
        assert!(
            shown.lines().count() == 1
                && shown.chars().count() < 300
                && shown.contains("… by 0  ├"),
            "{shown}"
        );
        let mut wide = Lanes::new(70_000, 1);
        wide.lane("a", "x", "");
        assert_eq!(wide.text().len(), 70_006);
    }

    #[test]
    fn scales_and_clamps_times() {
        let lanes = Lanes::new(4, 11);
        assert_eq!(
            [0, 100, 150, 199, 200, 900].map(|at| lanes.column(at, 100, 200)),
            [0, 0, 5, 9, 10, 10]
        );
        assert_eq!(
            [lanes.column(7, 7, 7), lanes.column(u64::MAX, 0, u64::MAX)],
            [0, 10]
        );
        assert_eq!(Lanes::new(4, 0).column(5, 0, 9), 0);
    }

    #[test]
    fn trims_lines_and_counts_omitted_lanes() {
        let mut lanes = Lanes::new(4, 5);
        lanes.lane("a-long-name", &lanes.bar(2, 2, false), "");
        lanes.lane("\n", &lanes.band(0, 9), "two\nlines\u{1b}[31m");
        lanes.more(0, "lanes");
        lanes.more(3, "lanes");
        assert_eq!(
            lanes.text(),
            "  a-l…    ┼\n        █████  two lines [31m\n  ... and 3 more lanes\n"
        );
    }
}
