//! Scenarios for [`Harness::test`](crate::Harness::test): from a file, a string or a builder.

mod builder;
mod fault;
mod value;

pub use builder::{ScenarioBuilder, Workload};
pub use fault::{Fault, Target, Trigger};

use std::path::PathBuf;

/// A scenario, and the number of seeds with which a test runs it.
///
/// The three constructors accept the same language, which the manual's scenario reference
/// describes. A scenario is validated when the test runs.
///
/// ```
/// # use squall_harness as squall;
/// use squall::{Fault, Scenario, Target, Trigger, Workload};
/// use std::time::Duration;
///
/// let from_file = Scenario::file("scenarios/faults.yaml").seeds(100);
///
/// let from_text = Scenario::yaml(
///     "
///     format: 1
///     name: pause
///     cluster: { nodes: 3 }
///     workloads: [get-put: { clients: 4 }]
///     duration: 10s
///     faults: [{ at: 2s, pause: { target: n1, for: 1s } }]
///     ",
/// );
///
/// let second = Duration::from_secs(1);
/// let built = Scenario::builder("pause")
///     .workload(Workload::new("get-put").clients(4))
///     .fault(Trigger::At(2 * second), Fault::pause(Target::Node(1), second))
///     .build();
/// ```
#[derive(Clone, Debug)]
pub struct Scenario {
    pub(crate) source: Source,
    pub(crate) seeds: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) enum Source {
    File(PathBuf),
    Text(String),
}

impl Scenario {
    /// Uses a scenario or plan file. Cargo runs tests in their package's directory, so a relative
    /// path starts there.
    pub fn file(path: impl Into<PathBuf>) -> Scenario {
        Scenario {
            source: Source::File(path.into()),
            seeds: None,
        }
    }

    /// Uses a scenario in YAML. The whole text may be indented.
    pub fn yaml(text: impl Into<String>) -> Scenario {
        Scenario {
            source: Source::Text(text.into()),
            seeds: None,
        }
    }

    /// Starts a scenario called `name`, which may contain letters, digits and dashes. By default it
    /// has three nodes and no faults, and lasts ten seconds.
    pub fn builder(name: &str) -> ScenarioBuilder {
        ScenarioBuilder::new(name)
    }

    /// Makes the test run the scenario with seeds 1 to `count`. The default is 20. The environment
    /// variables `SQUALL_SEED` and `SQUALL_SEEDS` override this setting. A scenario that expects a
    /// violation must set its number of seeds with `within_seeds` instead.
    ///
    /// # Panics
    /// Panics if `count` is 0.
    pub fn seeds(mut self, count: u64) -> Scenario {
        assert!(count > 0, "a test needs at least one seed");
        self.seeds = Some(count);
        self
    }
}
