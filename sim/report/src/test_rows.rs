//! The result of each test of `squall test`.

use crate::escape_line;
use serde::Serialize;
use squall_collections::DynSort;

/// The result of one test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TestVerdict {
    /// The test passed undisturbed, and has no schedules to explore.
    SingleThreaded,
    /// The test passed under enough schedules.
    Pass,
    /// The test passed too, except when a thread was late within the default limit.
    Late,
    /// The test's runner skipped it.
    Skip,
    /// The search ended before the test had its turn.
    #[default]
    Unfinished,
    /// The test is too slow, or cannot be explored.
    Unknown,
    /// A run of the test failed.
    Fail,
}

/// One test in the reports of `squall test`. Its texts are untrusted.
#[derive(Clone, Debug, Default, Serialize)]
pub struct TestRow {
    /// The name that the test's runner lists.
    pub name: String,
    /// The result.
    pub result: TestVerdict,
    /// The extent of the search, or the reason for the result.
    pub summary: String,
    /// The number of finished schedules.
    pub schedules: usize,
    /// The number of further schedules with Go's race detector.
    pub race_schedules: usize,
    /// The number of places that the undisturbed runs reached.
    pub places: usize,
    /// The number of places at which a schedule held a thread.
    pub held_places: usize,
    /// The number of the first failed schedule, counted from 1, or 0 for an undisturbed run.
    pub failed_at: Option<usize>,
    /// The seconds by which one thread must be late, if that failure needs nothing else.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_s: Option<f64>,
    /// The description of that failure.
    pub failure: Option<String>,
    /// Its fingerprint.
    pub fingerprint: Option<String>,
    /// The command that replays it.
    pub replay: Option<String>,
    /// The wall-clock time of all runs.
    pub seconds: f64,
}

impl TestRow {
    /// Formats the rows for a terminal, the failures last. Single-threaded and unfinished tests are
    /// left out.
    pub fn table(rows: &[TestRow]) -> String {
        let mut rows = Vec::from_iter(rows);
        rows.dyn_sort_by_key(|it| it.result);
        let line = |row: &TestRow| {
            let word = match row.result {
                TestVerdict::SingleThreaded | TestVerdict::Unfinished => return None,
                TestVerdict::Pass => "pass",
                TestVerdict::Late => "late",
                TestVerdict::Skip => "skip",
                TestVerdict::Unknown => "unknown",
                TestVerdict::Fail => "fail",
            };
            let (name, summary) = (escape_line(&row.name), escape_line(&row.summary));
            Some(format!("  {word:<8}{name}: {summary}\n"))
        };
        rows.into_iter().filter_map(line).collect()
    }
}
