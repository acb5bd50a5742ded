//! Collects the candidates that got no verdict, for example because a checker panicked or the
//! candidate's YAML could not be parsed.
//!
//! The shrinker cannot accept such a candidate, but it must not treat it as passing either: the
//! result may not be minimal, and the harness has a bug that its author needs to see.

use crate::Error;
use squall_input::atomic;
use squall_report::RunStatus;
use squall_run::RunError;
use squall_scenario::Plan;
use std::{collections::BTreeMap, path::Path, sync::Mutex};

/// The error message of each candidate without a verdict, keyed by the candidate's YAML.
#[derive(Default)]
pub(super) struct CandidateErrors(Mutex<BTreeMap<String, String>>);

impl CandidateErrors {
    /// Returns the value of `result`, which comes from running `candidate`. If it is an error,
    /// returns `None`, and records the error unless a node failed to start or the run was cut short.
    pub(super) fn record<T>(&self, candidate: &Plan, result: Result<T, Error>) -> Option<T> {
        let message = match result {
            Ok(value) => return Some(value),
            Err(Error::Interrupted) => return None,
            // The plan that is being shrunk did start, so this candidate has removed something that
            // the service needs, such as a node.
            Err(Error::Aborted(aborted)) if aborted.is_startup => return None,
            Err(Error::Unfinished { status, .. }) if status != RunStatus::Crashed => return None,
            Err(Error::Run(RunError::Harness(message))) => message,
            Err(other) => {
                let text = other.to_string();
                text.trim().trim_start_matches("error: ").to_string()
            }
        };
        let mut errors = self.0.lock().expect("this mutex is never poisoned");
        errors.insert(candidate.to_yaml_text(), message);
        None
    }

    /// Returns an error if any candidate plan could not be checked, after saving the shortest such
    /// plan at `path`.
    pub(super) fn check(&self, path: &Path) -> Result<(), Error> {
        let errors = self.0.lock().expect("this mutex is never poisoned");
        let Some((plan, error)) = errors.iter().min_by_key(|(plan, _)| plan.len()) else {
            return Ok(());
        };
        atomic::write(path, plan).map_err(Error::io(path))?;
        Err(Error::harness(format!(
            "{error}. {} of the candidate plans could not be checked, so the shrunk plan may not \
             be minimal. One of those candidates is saved as {}",
            errors.len(),
            path.display()
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Exit;
    use squall_scenario::{plan, testing::parse};

    #[test]
    fn candidate_without_a_verdict_is_saved_and_reported() {
        let yaml = "format: 1\nname: x\nworkloads: [ notes: {} ]\nduration: 1s\n";
        let plan = plan(&parse("x", yaml).unwrap(), 1);
        let unparsable = Error::Worker {
            exit: Exit::Scenario,
            message: "error: unknown key\n".to_string(),
        };
        for (error, message) in [
            (Error::harness("a checker panicked"), "a checker panicked"),
            (unparsable, "unknown key"),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("plan.error.yaml");
            let errors = CandidateErrors::default();
            assert_eq!(errors.record(&plan, Ok(false)), Some(false));
            assert!(errors.check(&path).is_ok() && !path.exists());
            assert_eq!(errors.record::<bool>(&plan, Err(error)), None);
            let reported = errors.check(&path).unwrap_err();
            assert_eq!(reported.exit(), Exit::Harness);
            assert!(reported.to_string().contains(message), "{reported}");
            assert_eq!(std::fs::read_to_string(&path).unwrap(), plan.to_yaml_text());
        }
    }
}
