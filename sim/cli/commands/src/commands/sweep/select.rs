//! What a sweep runs, in which order: regressions first, then seed by seed, every scenario.

use super::{item::Chosen, state::Asked};
use sha2::{Digest, Sha256};
use squall_engine::{Error, Systems, scenario::load};
use squall_scenario::{Expect, Plan, Scenario};
use std::path::PathBuf;

/// The scenarios of a sweep.
pub(super) struct Selection {
    scenarios: Vec<(PathBuf, Scenario)>,
}

/// Where `squall keep` puts what must not happen again, if it is there.
pub(super) fn regressions() -> Vec<PathBuf> {
    let dir = PathBuf::from("scenarios/regressions");
    if dir.is_dir() { vec![dir] } else { vec![] }
}

/// The first seed of a text: the same text, the same seeds, wherever.
pub(super) fn first_seed(text: &str) -> u64 {
    let hash = Sha256::digest(text.as_bytes());
    // Room for a sweep behind it, and readable.
    u64::from_be_bytes(hash[..8].try_into().expect("eight bytes")) >> 24
}

/// Whether nothing of it is left to a seed.
fn is_plan(scenario: &Scenario) -> bool {
    Plan::try_from(scenario.clone()).is_ok()
}

impl Selection {
    pub(super) fn new(asked: &Asked, systems: &Systems) -> Result<Selection, Error> {
        let mut scenarios: Vec<(PathBuf, Scenario)> = Vec::new();
        for (path, _) in &asked.files {
            let scenario = load(path, &asked.bugs, systems)?.scenario;
            // Several plans of one scenario may stand side by side, if the same is expected of them.
            let alike = |other: &Scenario| {
                is_plan(other)
                    && is_plan(&scenario)
                    && other.seed != scenario.seed
                    && other.expect == Expect::Valid
                    && scenario.expect == Expect::Valid
                    && other.sometimes == scenario.sometimes
            };
            let twin = scenarios
                .iter()
                .find(|(_, other)| other.name == scenario.name && !alike(other));
            if let Some((other, _)) = twin {
                let text = format!(
                    "{} and {} are both named `{}`: change the `name` of one, or sweep them separately",
                    other.display(),
                    path.display(),
                    scenario.name
                );
                return Err(Error::Usage(text));
            }
            scenarios.push((path.clone(), scenario));
        }
        Ok(Selection { scenarios })
    }

    /// What is known of them without their texts.
    pub(super) fn chosen(&self, systems: &Systems) -> Vec<Chosen> {
        let chosen = |(path, s): &(PathBuf, Scenario)| Chosen {
            path: path.clone(),
            plan: is_plan(s).then(|| s.seed.clone().unwrap_or_default()),
            within_seeds: if let Expect::Violation { within_seeds, .. } = s.expect {
                Some(within_seeds)
            } else {
                None
            },
            expected: squall_engine::scenario::expectations(s, path, 0),
            may_share_process: systems
                .get(&s.system)
                .is_ok_and(|pack| pack.may_share_process()),
        };
        self.scenarios.iter().map(chosen).collect()
    }
}
