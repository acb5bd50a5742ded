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
