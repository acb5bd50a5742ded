//! The part of the `liveness` checker that requires errors to return to their level without faults.
//!
//! A run whose requests keep failing until the recovery deadline measures them once more, and
//! records an [`ErrorLevel`]. A rerun without faults adds a second one. These are fresh samples, so
//! the choice of the requests does not bias the test.

use crate::{Verdict, Witness, frequent_errors, thresholds::FALSE_ALARM_CHANCE};
use squall_collections::Collect;
use squall_history::{
    ErrorCount, ErrorLevel, ErrorSample, NodeId, Notice, SimTime, View, format_duration,
};
use std::{collections::BTreeSet, time::Duration};

/// The maximum number of keys that a summary names.
const KEYS_SHOWN: usize = 3;

/// Returns a violation if requests fail more often than without faults, which ended at `healed`.
pub(crate) fn check_errors(view: &View<'_>, healed: SimTime) -> Verdict {
    let (mut after, mut control) = (None, None);
    for (_, entry) in view.entries() {
        match entry.what.notice() {
            Some(Notice::Errors(level)) if level.is_control => control = Some(level.clone()),
            Some(Notice::Errors(level)) => after = Some((entry.t, level.clone())),
            _ => {}
        }
    }
    let Some((at, after)) = after else {
        return Verdict::Valid;
    };
    let control = control.filter(|it| it.samples.len() == after.samples.len());
    let levels = Levels { after, control };
    let delay = Duration::from_secs(at.since(healed).as_secs());
    let describe = |group: &[usize]| {
        let (subject, count) = (levels.subject(group), levels.count(group));
        let delay = format_duration(delay);
        format!("{subject} still failed {count} times, {delay} after the faults ended")
    };
    let mut groups = levels.groups();
    groups.retain(|group| levels.is_excessive(group));
    // The largest group describes the failure best, unless a smaller one has all of its errors.
    let rank = |group: &&Vec<usize>| (levels.count(group).errors, -(group.len() as i64));
    let Some(group) = groups.iter().max_by_key(rank) else {
        let all = Vec::from_iter(0..levels.after.samples.len());
        return match levels.control {
            Some(_) => Verdict::Valid,
            None => Verdict::Unknown(format!(
                "{}, but no rerun without faults measured whether that is usual: {}",
                describe(&all),
                levels.errors(&all)
            )),
        };
    };
    let (start, control) = (levels.at_start(group), levels.in_control(group));
    let start = (start.requests > 0).then(|| format!("{start} before the first fault"));
    let control = control.map(|it| format!("{it} in a rerun without faults"));
    let usual = Vec::from_iter(start.into_iter().chain(control)).join(" and ");
    let summary = format!("{}, against {usual}", describe(group));
    let mut witness = Witness::new("lasting-errors", at, vec![], summary);
    witness.details = vec![format!("The errors were: {}", levels.errors(group))];
    witness.with_nodes(levels.failing_nodes(group)).into()
}

/// The measurements of a run. A *group* lists indices of their samples.
struct Levels {
    after: ErrorLevel,
    control: Option<ErrorLevel>,
}

impl Levels {
    fn samples<'l>(&'l self, group: &'l [usize]) -> impl Iterator<Item = &'l ErrorSample> {
        group.iter().map(|index| &self.after.samples[*index])
    }

    fn failing<'l>(&'l self, group: &'l [usize]) -> impl Iterator<Item = &'l ErrorSample> {
        self.samples(group).filter(|it| it.count.errors > 0)
    }

    /// Returns each sample, those of each operation, those of each node, and all of them.
    fn groups(&self) -> Vec<Vec<usize>> {
        let samples = &self.after.samples;
        let select = |keep: &dyn Fn(&ErrorSample) -> bool| {
            Vec::from_iter((0..samples.len()).filter(|index| keep(&samples[*index])))
        };
        let mut groups = BTreeSet::from([select(&|_| true)]);
        for (index, sample) in samples.iter().enumerate() {
            groups.insert(vec![index]);
            groups.insert(select(&|it| it.operation == sample.operation));
            groups.insert(select(&|it| it.node == sample.node));
        }
        Vec::from_iter(groups)
    }

    fn count(&self, group: &[usize]) -> ErrorCount {
        self.samples(group).map(|it| it.count).sum()
    }

    fn in_control(&self, group: &[usize]) -> Option<ErrorCount> {
        let samples = &self.control.as_ref()?.samples;
        Some(group.iter().map(|index| samples[*index].count).sum())
    }

    fn at_start(&self, group: &[usize]) -> ErrorCount {
        let operations = self.samples(group).map(|it| &it.operation).collect_set();
        let counts = operations.into_iter().map(|it| self.after.at_start.get(it));
        counts.flatten().copied().sum()
    }

    /// Returns whether the group fails significantly more often than usual, and by half at least.
    fn is_excessive(&self, group: &[usize]) -> bool {
        let usual = self
            .in_control(group)
            .unwrap_or_else(|| self.at_start(group));
        let count = self.count(group);
        let scaled = |errors: u32, requests: u32| u128::from(errors) * u128::from(requests);
        2 * scaled(count.errors, usual.requests) >= 3 * scaled(usual.errors, count.requests)
            && count.chance_given(usual) < FALSE_ALARM_CHANCE
    }

    /// Returns the nodes at which the group fails, or none if it fails at all of them.
    fn failing_nodes(&self, group: &[usize]) -> BTreeSet<NodeId> {
        let nodes = self
            .failing(group)
            .flat_map(|sample| &sample.failed_at)
            .copied()
            .collect_set();
        if nodes.len() < self.after.nodes as usize {
            nodes
        } else {
            BTreeSet::new()
        }
    }

    /// Names the operations, the keys and the nodes that fail.
    fn subject(&self, group: &[usize]) -> String {
        let list = |names: BTreeSet<String>| Vec::from_iter(names).join(", ");
        let operations = self.failing(group).map(|it| format!("`{}`", it.operation));
        let mut text = list(operations.collect());
        let keys = self.failing(group).map(|it| it.key.clone());
        let keys = keys.filter(|key| !key.is_empty()).collect_set();
        match keys.len() {
            0 => {}
            1..=KEYS_SHOWN => text += &format!(" of {}", list(keys)),
            count => text += &format!(" of {count} keys"),
        }
        let nodes = self.failing_nodes(group);
        if !nodes.is_empty() {
            text += &format!(
                " on {}",
                list(nodes.iter().map(|it| it.to_string()).collect())
            );
        }
        text
    }

    fn errors(&self, group: &[usize]) -> String {
        let repeat = |it: &ErrorSample| it.count.errors.min(10_000) as usize;
        let failing = self.failing(group);
        frequent_errors(failing.flat_map(|it| std::iter::repeat_n(it.error.as_str(), repeat(it))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::Entry;

    /// Returns a level with one sample for each pair of errors and requests.
    fn level(is_control: bool, counts: &[(u32, u32)], (errors, requests): (u32, u32)) -> Entry {
        let sample = |(index, &(errors, requests))| ErrorSample {
            operation: "write".to_string(),
            key: format!("k{index}"),
            count: ErrorCount { requests, errors },
            failed_at: vec![NodeId(2)],
            error: "HTTP 500".to_string(),
            node: None,
        };
        let level = ErrorLevel {
            is_control,
            samples: counts.iter().enumerate().map(sample).collect(),
            nodes: 3,
            pause_ms: 0,
            at_start: [("write".to_string(), ErrorCount { requests, errors })].into(),
        };
        Entry {
            t: SimTime(0) + Duration::from_secs(200),
            what: Notice::Errors(level).into(),
        }
    }

    #[test]
    fn the_rerun_decides_and_the_start_is_the_fallback() {
        for (after, control, start, expected) in [
            ((40, 400), Some((0, 800)), (0, 0), "invalid"),
            ((40, 400), Some((70, 800)), (0, 500), "valid"),
            ((48, 48), Some((96, 96)), (0, 500), "valid"),
            ((3, 400), Some((0, 800)), (0, 0), "valid"),
            ((48, 48), None, (0, 20), "invalid"),
            ((40, 400), None, (0, 20), "unknown"),
        ] {
            let mut history = vec![level(false, &[after], start)];
            history.extend(control.map(|it| level(true, &[it], start)));
            let verdict = with_listed_nodes(check_errors(&View::new(&history), SimTime(0)));
            assert_eq!(verdict.as_str(), expected, "{after:?} {control:?}");
        }
    }

    #[test]
    fn a_key_that_always_fails_does_not_hide_another() {
        let history = [
            level(false, &[(16, 16), (16, 16), (16, 16)], (0, 9)),
            level(true, &[(32, 32), (0, 32), (32, 32)], (0, 9)),
        ];
        let Verdict::Invalid(witness) =
            with_listed_nodes(check_errors(&View::new(&history), SimTime(0)))
        else {
            panic!("k1 fails only after the faults");
        };
        assert!(witness.summary.contains(" on n2 still failed "));
    }
}
