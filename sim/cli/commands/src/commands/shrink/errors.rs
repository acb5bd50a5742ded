//! Collects the candidates that got no verdict, for example because a checker panicked.
//!
//! The shrinker cannot accept such a candidate, but it must not treat it as passing either: the result may not be minimal, and the harness
//! has a bug that its author needs to see.

use squall_engine::Error;
use squall_run::RunError;
use squall_scenario::Plan;
use std::{collections::BTreeMap, fs, path::Path, sync::Mutex};

/// The error of each such candidate, by the text of its plan.
#[derive(Default)]
pub(super) struct CandidateErrors(Mutex<BTreeMap<String, String>>);

impl CandidateErrors {
    /// Runs a candidate. If that fails, records the error and returns `None`.
    pub(super) fn attempt<T>(
        &self,
        plan: &Plan,
        run: impl FnOnce(&Plan) -> Result<T, Error>,
    ) -> Option<T> {
        let error = match run(plan) {
            Ok(result) => return Some(result),
            Err(Error::Run(RunError::Harness(why))) => why,
            Err(other) => other
                .to_string()
                .trim()
                .trim_start_matches("error: ")
                .to_string(),
        };
        self.0
            .lock()
            .expect("this mutex is never poisoned")
            .insert(plan.to_yaml_text(), error);
        None
    }

    /// Fails if any candidate did, after saving the shortest such plan at `path`.
    pub(super) fn report(&self, path: &Path) -> Result<(), Error> {
        let errors = self.0.lock().expect("this mutex is never poisoned");
        let Some((plan, error)) = errors.iter().min_by_key(|(plan, _)| plan.len()) else {
            return Ok(());
        };
        fs::write(path, plan).map_err(Error::io(path))?;
        let (count, path) = (errors.len(), path.display());
        let text = format!(
            "{error}. {count} of the candidates got no verdict, so the result may not be minimal. One is saved as {path}"
        );
        Err(Error::Run(RunError::Harness(text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_engine::Exit;
    use squall_scenario::{plan, testing::parse};

    #[test]
    fn a_candidate_without_a_verdict_is_saved_and_fails_the_command() {
        let plan = plan(
            &parse(
                "x",
                "format: 1\nname: x\nworkloads: [ notes: {} ]\nduration: 1s\n",
            )
            .unwrap(),
            1,
        );
        let dir = tempfile::tempdir().unwrap();
        let (errors, path) = (
            CandidateErrors::default(),
            dir.path().join("plan.error.yaml"),
        );
        assert_eq!(errors.attempt(&plan, |_| Ok(false)), Some(false));
        assert!(errors.report(&path).is_ok() && !path.exists());
        assert_eq!(
            errors.attempt::<bool>(&plan, |_| Err(RunError::Harness(
                "a checker panicked".to_string()
            )
            .into())),
            None
        );
        let failure = errors.report(&path).unwrap_err();
        assert!(
            matches!(failure.exit(), Exit::Harness)
                && failure.to_string().contains("a checker panicked"),
            "{failure}"
        );
        assert_eq!(fs::read_to_string(&path).unwrap(), plan.to_yaml_text());
    }
}
