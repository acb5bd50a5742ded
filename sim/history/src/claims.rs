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

/// The claim that a test has passed across an unseen restart.
pub const UNSEEN_RESTARTS: &str = "unseen-restarts";

/// The claim that the cluster serves without the nodes whose loss it is assumed to tolerate.
pub const TOLERANCE: &str = "tolerance";

/// The start of the claim that an action of a system file succeeds. Its name follows.
pub const ACTION: &str = "action/";

/// The start of the claim that a pattern in a swarm's `processes` matches. The pattern follows.
pub const PROCESS: &str = "process/";

/// The start of the claim that a program can use a feature of the file system. The feature follows.
pub const REFUSED: &str = "refused/";

/// The start of the claim that a test of a command is performed. Its name follows.
pub const SKIPPED: &str = "skipped/";

/// The name that accepts all [`SKIPPED`] tests.
pub const ALL_SKIPPED: &str = "skipped";

/// The start of the claim that the regressions of another system file run. That file's name follows.
pub const REGRESSIONS: &str = "regressions/";

/// The claims that only the runs of a scenario can show to be required.
pub const OF_ANY_SCENARIO: [&str; 4] = [WRITES, RESPONSES, CRASH_POINTS, MOST_RUNS];

/// The checks that a run may have to omit. Most are named after the event that marks the omission.
pub const OMITTED_CHECKS: [&str; 14] = [
    "disk-recovery-untested",
    "error-level-skipped",
    "exam/leaders",
    "exam/power-loss",
    "exam/quorum",
    "exam/restart",
    "faults-not-held",
    HEALTH_SKIPPED,
    "isolation-untested",
    "no-peer-messages",
    "restart-without-disk-read",
    TOLERANCE,
    UNSEEN_RESTARTS,
    "volume-without-faults",
];

/// Returns whether `name` accepts something that may be left out of every scenario of a system.
pub fn is_of_system(name: &str) -> bool {
    let has_subject = |start| name.strip_prefix(start).is_some_and(|it| !it.is_empty());
    OMITTED_CHECKS.contains(&name)
        || name == ALL_SKIPPED
        || [ACTION, REFUSED, SKIPPED, REGRESSIONS]
            .into_iter()
            .any(has_subject)
}

/// Returns whether the entry `accepted` of `allow_untested` accepts the claim `name`.
pub fn accepts(accepted: &str, name: &str) -> bool {
    accepted == name || (accepted == ALL_SKIPPED && name.starts_with(SKIPPED))
}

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
