//! Experiments of which each depends on the results of the earlier ones.
//!
//! No experiment runs twice. A procedure that ran out of budget can therefore start again later, and
//! reaches the same point without a run.

use super::work::{self, Cost};
use crate::Error;
use std::sync::Arc;

/// The most runs in one series, however large the budget is.
pub(crate) const RUNS_MAX: usize = 200;

/// The reason why an experiment has no result. It proves nothing then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Halt {
    /// The budget allows no further run.
    Exhausted,
    /// The run ended with an error, which the series holds.
    Aborted,
    Interrupted,
}

/// The result `V` of each change `K`.
pub(crate) struct Series<K, V> {
    done: Vec<(K, Option<Arc<V>>)>,
    pub(crate) cost: Cost,
    /// The first error, which the owner must report.
    pub(crate) error: Option<Error>,
}

impl<K, V> Default for Series<K, V> {
    fn default() -> Self {
        Series {
            done: Vec::new(),
            cost: Cost::default(),
            error: None,
        }
    }
}

impl<K: PartialEq, V> Series<K, V> {
    /// Returns the result of `change`. If it is new and `may_start` agrees, `execute` returns that
    /// result and its CPU-seconds.
    pub(crate) fn run(
        &mut self,
        change: K,
        may_start: impl FnOnce() -> bool,
        execute: impl FnOnce() -> Result<(V, f64), Error>,
    ) -> Result<Arc<V>, Halt> {
        if let Some((_, result)) = self.done.iter().find(|(done, _)| *done == change) {
            return result.clone().ok_or(Halt::Aborted);
        } else if self.done.len() >= RUNS_MAX || !may_start() {
            return Err(Halt::Exhausted);
        }
        let result = self.count(execute).map(Arc::new);
        if !matches!(result, Err(Halt::Interrupted)) {
            self.done.push((change, result.clone().ok()));
        }
        result
    }

    /// Executes a run, and notes its cost or its error.
    pub(crate) fn count<T>(
        &mut self,
        execute: impl FnOnce() -> Result<(T, f64), Error>,
    ) -> Result<T, Halt> {
        let (result, spent) = work::metered(execute);
        self.cost.work += spent.own;
        if let Ok((_, cpu_s)) | Err(Error::Unfinished { cpu_s, .. }) = &result {
            self.cost.cpu_s += cpu_s;
        }
        match result {
            Ok((value, _)) => Ok(value),
            Err(Error::Interrupted) => Err(Halt::Interrupted),
            Err(error) => {
                self.error.get_or_insert(error);
                Err(Halt::Aborted)
            }
        }
    }

    pub(crate) fn results(&self) -> impl Iterator<Item = (&K, &Arc<V>)> {
        self.done
            .iter()
            .filter_map(|(change, result)| Some((change, result.as_ref()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_runs_once_and_the_first_error_is_kept() {
        let mut series = Series::default();
        for (change, may_start, result, expected) in [
            ('a', false, Ok(1), Err(Halt::Exhausted)),
            ('a', true, Ok(2), Ok(2)),
            ('a', false, Ok(3), Ok(2)),
            ('b', true, Err(Error::Interrupted), Err(Halt::Interrupted)),
            ('b', true, Err(Error::harness("first")), Err(Halt::Aborted)),
            ('b', true, Ok(4), Err(Halt::Aborted)),
            ('c', true, Err(Error::harness("second")), Err(Halt::Aborted)),
        ] {
            let found = series.run(change, || may_start, || result.map(|value| (value, 1.5)));
            assert_eq!(found.map(|value| *value), expected);
        }
        assert_eq!(series.cost.cpu_s, 1.5);
        assert!(series.error.unwrap().to_string().contains("first"));
    }
}
