//! The options for checking a history, and their validation.

use super::error::CheckError;
use crate::{Systems, process::rss_mb};
use squall_linear::{
    CheckResult, Effort, InitialState, MODELS, Options, RawHistory, UnsupportedCall,
    txn::{Level, Workload},
};
use std::time::Duration;

/// The default deadline for minimizing a counterexample, in CPU time since the check started.
const DEFAULT_EXPLAIN_DEADLINE: Duration = Duration::from_secs(2);

/// The minimum CPU time that a check allows for minimizing the counterexample, by default.
const MIN_EXPLAIN_TIME: Duration = Duration::from_millis(500);

/// Options for [`check`](fn@crate::check::check).
#[derive(Clone, Debug, Default)]
pub struct CheckOptions {
    /// The system that recorded a Squall history. By default it is the first one that can parse
    /// the operations.
    pub system: Option<String>,
    /// The model to check against. Without one, every applicable checker runs, which requires a
    /// Squall history.
    pub model: Option<String>,
    /// If true, the result for a valid history includes a linearization.
    pub witness: bool,
    /// If true, the reported linearization identifies calls only by number, which avoids the cost
    /// of converting the history to describe them. This applies only when checking against a
    /// system's own model.
    pub omit_call_details: bool,
    /// The CPU time after which the check stops. Time spent parsing the history and minimizing a
    /// counterexample counts towards it.
    pub time_limit: Option<Duration>,
    /// If true, CPU time is counted from the start of the process instead of from the start of the
    /// check.
    pub count_startup_time: bool,
    /// The resident memory of the process, in bytes, at which the check stops.
    pub memory_limit: Option<u64>,
    /// If true, the value of each operation in the history is read as a `[key value]` pair, and
    /// each key is checked separately.
    pub independent: bool,
    /// If true, a read that returned nil has an unknown result, as in Knossos.
    pub skips_nil_reads: bool,
    /// The initial state of the model. By default it is empty.
    pub initial: Option<InitialState>,
    /// The isolation level for transactional models. By default it is strict serializability.
    pub isolation: Option<Level>,
    /// If true, the model `bank` accepts negative balances.
    pub allow_negative_balances: bool,
    /// The CPU time for minimizing a counterexample; [`Duration::MAX`] means no limit. By default,
    /// minimizing continues until the check has used 2 s in total, and for at least 500 ms.
    pub explain_time: Option<Duration>,
    /// The checker for Porcupine's operation records. Without one, such input is rejected.
    pub records_checker: Option<RecordsChecker>,
}

/// A system-specific checker for Porcupine's operation records, which have `Call` and `Return`
/// fields.
#[derive(Clone, Copy, Debug)]
pub struct RecordsChecker {
    /// A description of the input that the checker expects. Error messages insert it after "are
    /// read as".
    pub input: &'static str,
    /// The name of the model that selects this checker.
    pub model: &'static str,
    /// The function that checks Porcupine's operation records and returns the verdict.
    pub check: fn(&RawHistory, &mut Options<'_>) -> Result<CheckResult, UnsupportedCall>,
    /// Rewrites the records as readable calls for reports.
    pub describe: fn(&RawHistory) -> RawHistory,
}

impl CheckOptions {
    /// Returns the effort to spend on minimizing a counterexample. The default, `Effort::Bounded`,
    /// does a fixed amount of work, so every machine that finishes in time finds the same
    /// counterexample.
    pub(super) fn explain_effort(&self) -> Effort {
        match self.explain_time {
            None | Some(DEFAULT_EXPLAIN_DEADLINE) => Effort::Bounded,
            Some(Duration::ZERO) => Effort::Nothing,
            Some(_) => Effort::Full,
        }
    }

    /// Returns the deadline for minimizing a counterexample, given that the violation was found at
    /// `found_after`. Both are CPU times since the check started.
    pub(super) fn explain_deadline(&self, found_after: Duration) -> Duration {
        match self.explain_time {
            Some(time) => found_after.saturating_add(time),
            None => DEFAULT_EXPLAIN_DEADLINE.max(found_after + MIN_EXPLAIN_TIME),
        }
    }

    /// Checks that the model exists and supports every option that is set.
    pub(super) fn validate(&self, systems: &Systems) -> Result<(), CheckError> {
        if let Some(model) = self.model.as_deref() {
            let system_models = systems.all().iter().filter_map(|pack| pack.catalog().model);
            let mut known: Vec<&str> = MODELS.iter().map(|model| model.name).collect();
            known.extend(system_models.map(|model| model.name));
            if !known.contains(&model) {
                let name = model.to_string();
                return Err(CheckError::UnknownModel { name, known });
            }
            if let Some(message) = self.conflict_with(model) {
                return Err(CheckError::InapplicableOption(message));
            }
        }
        if self.memory_limit.is_some() && rss_mb() == 0.0 {
            let message = "--memory-limit is not supported here: the operating system does not \
                           report the memory use of a process";
            return Err(CheckError::InapplicableOption(message.to_string()));
        }
        Ok(())
    }

    /// Describes the first option that does not apply to `model`, if there is one.
    fn conflict_with(&self, model: &str) -> Option<String> {
        let with_initial = MODELS.iter().filter(|model| model.initial);
        let with_initial: Vec<&str> = with_initial.map(|model| model.name).collect();
        let is_register = matches!(model, "register" | "cas-register");
        let is_transactional = Workload::from_name(model).is_some();
        let message = if self.initial.is_some() && !with_initial.contains(&model) {
            let models = with_initial.join(", ");
            format!("the model {model} always starts empty; --initial applies only to {models}")
        } else if self.initial == Some(InitialState::Unknown) && !is_register {
            "`--initial unknown` applies only to the models register and cas-register".into()
        } else if self.isolation.is_some() && !is_transactional {
            "--isolation applies only to the models list-append and rw-register".into()
        } else if self.skips_nil_reads && (is_transactional || model == "multi-register") {
            format!("--nil-means-absent=false does not apply to the transactions of {model}")
        } else if self.explain_time.is_some() && is_transactional {
            format!(
                "--explain does not apply to {model}, which already explains a violation by \
                 showing a dependency cycle"
            )
        } else if self.allow_negative_balances && model != "bank" {
            "--allow-negative-balances applies only to the model bank".into()
        } else if self.witness && model == "set-full" {
            "--witness does not apply to the model `set-full`, which does not search for an order \
             of the calls"
                .into()
        } else {
            return None;
        };
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minimizing_stops_after_two_seconds_in_total_unless_a_time_is_given() {
        let ms = Duration::from_millis;
        let deadline = |explain_time, found_after_ms| {
            let options = CheckOptions {
                explain_time,
                ..Default::default()
            };
            options.explain_deadline(ms(found_after_ms))
        };
        assert_eq!(deadline(None, 10), ms(2000));
        assert_eq!(deadline(None, 1700), ms(2200));
        assert_eq!(deadline(None, 60_000), ms(60_500));
        assert_eq!(deadline(Some(ms(10_000)), 1700), ms(11_700));
        assert_eq!(deadline(Some(Duration::ZERO), 1700), ms(1700));
        assert_eq!(deadline(Some(Duration::MAX), 1000), Duration::MAX);
    }
}
