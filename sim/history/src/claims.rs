//! The names of the claims that belong to no checker, and the account of a suite's requests.

use serde::{Deserialize, Serialize};

/// The claim that the system has withstood a fault.
pub const FAULTS: &str = "faults";

/// The claim that a pair or a cut of the tests' requests has matched an undisturbed run.
pub const RACES: &str = "races";

/// Like [`RACES`], but only for cuts. A sweep needs it only if it ends before its last seed.
pub const CUTS: &str = "cuts";

/// The start of the claim that a pair or a cut with a sign of a race has none. The endpoint follows.
pub const UNDECIDED: &str = "undecided ";

/// The start of the claim that an entry of a system file's `invariants` holds. Its name follows.
pub const INVARIANT: &str = "invariant/";

/// The start of the claim that some operation of a kind succeeds. The kind follows.
pub const OPERATION: &str = "operation/";

/// The start of the claim that a program reaches an assertion. Its message follows.
pub const ASSERTION: &str = "assertion/";

/// The claim that writes do not keep failing.
pub const WRITES: &str = "writes";

/// The claim that every node which accepts connections responds.
pub const RESPONSES: &str = "responses";

/// The claim that each crash point has a crash with every disk state.
pub const CRASH_POINTS: &str = "crash-points";

/// The claim that most runs are not empty.
pub const MOST_RUNS: &str = "most-runs";

/// The event of a run whose checks of health do not count, and the name of its claim.
pub const HEALTH_SKIPPED: &str = "health-skipped";

/// The event of a run in which no test has passed across an unseen restart.
pub const UNSEEN_RESTARTS_UNTESTED: &str = "unseen-restarts-untested";

/// The claims that only the runs of a scenario can show to be required.
pub const OF_ANY_SCENARIO: [&str; 5] = [WRITES, RESPONSES, CRASH_POINTS, MOST_RUNS, HEALTH_SKIPPED];

/// The part that the requests to one endpoint have in the pairs and cuts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RequestUse {
    /// A pair or a cut sends it.
    Planned,
    /// It reads, and is compared after the pairs and cuts of this endpoint.
    CoveredBy(String),
    /// It cannot show a race, or the scenario exempts it, for this reason.
    Omitted(String),
    /// It may write, but cannot be sent again, for this reason.
    Untested(String),
    /// It may write, but the service has rejected it each time, and changed nothing.
    Rejected,
}

/// The use of everything that the tests have sent, as far as it is known before any run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestAccount {
    /// The use of each endpoint.
    pub endpoints: std::collections::BTreeMap<String, RequestUse>,
    /// The fields of responses whose values are not compared.
    pub ignored_fields: std::collections::BTreeSet<String>,
}
