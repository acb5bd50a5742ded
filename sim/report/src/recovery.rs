//! Aggregates recovery times over many runs.

use serde_json::{Value, json};
use squall_collections::DynSort;
use squall_history::Recovery;

/// The measured recovery times in milliseconds, with one list for each kind in [`KINDS`].
#[derive(Clone, Debug, Default)]
pub(crate) struct RecoveryTimes([Vec<u32>; 3]);

/// A kind of recovery time.
struct Kind {
    /// The name in human-readable reports.
    label: &'static str,
    /// The key in the JSON report.
    key: &'static str,
}

const KINDS: [Kind; 3] = [
    Kind {
        label: "without a leader",
        key: "leaderless",
    },
    Kind {
        label: "first write after the faults end",
        key: "first_write",
    },
    Kind {
        label: "longest wait per client",
        key: "longest_client_wait",
    },
];

impl RecoveryTimes {
    /// Returns the statistics of each kind that was measured.
    pub(crate) fn to_json(&self) -> Value {
        let mut all = json!({});
        for (index, kind) in KINDS.iter().enumerate() {
            if let Some([n, p50, p90, max]) = spread([self].into_iter(), index) {
                all[kind.key] = json!({ "n": n, "p50_s": p50, "p90_s": p90, "max_s": max });
            }
        }
        all
    }

    pub(crate) fn add(&mut self, run: &Recovery) {
        let ms = |s: &f64| (s * 1e3).round() as u32;
        let [leaderless, first_write, longest_gaps] = &mut self.0;
        leaderless.extend(run.leaderless.iter().map(ms));
        first_write.extend(run.first_write.iter().map(ms));
        longest_gaps.extend(run.longest_gaps.iter().map(ms));
    }
}

/// Returns the count, median, 90th percentile and maximum of the recovery times labelled
/// `KINDS[kind]`, or `None` if there are none. Times are in seconds.
fn spread<'t>(all: impl Iterator<Item = &'t RecoveryTimes>, kind: usize) -> Option<[f64; 4]> {
    let mut times: Vec<u32> = all
        .flat_map(|times| times.0[kind].iter().copied())
        .collect();
    times.dyn_sort();
    let at =
        |percent: usize| f64::from(times[(times.len() * percent / 100).min(times.len() - 1)]) / 1e3;
    (!times.is_empty()).then(|| [times.len() as f64, at(50), at(90), at(100)])
}

/// Returns the label and the statistics (see [`spread`]) of each kind of recovery time that was
/// measured at least once.
pub(crate) fn distributions<'t>(
    all: impl Iterator<Item = &'t RecoveryTimes> + Clone,
) -> Vec<(&'static str, [f64; 4])> {
    KINDS
        .into_iter()
        .enumerate()
        .filter_map(|(index, kind)| Some((kind.label, spread(all.clone(), index)?)))
        .collect()
}

/// Returns the 90th percentile of the lengths of all periods without a leader, in seconds.
pub(crate) fn leaderless<'t>(all: impl Iterator<Item = &'t RecoveryTimes>) -> f64 {
    spread(all, 0).map_or(0.0, |[_, _, p90, _]| p90)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omits_recovery_times_without_samples() {
        let mut times = RecoveryTimes::default();
        times.add(&Recovery {
            leaderless: vec![4.0, 2.0],
            first_write: None,
            longest_gaps: vec![1.0, 6.0, 2.0],
        });
        let json = times.to_json();
        let keys = Vec::from_iter(json.as_object().unwrap().keys());
        assert_eq!(keys, ["leaderless", "longest_client_wait"]);
        assert_eq!(json["longest_client_wait"]["max_s"], 6.0);
        let lines = distributions([&times].into_iter());
        assert_eq!(
            lines,
            [
                ("without a leader", [2.0, 4.0, 4.0, 4.0]),
                ("longest wait per client", [3.0, 2.0, 6.0, 6.0])
            ]
        );
    }
}
