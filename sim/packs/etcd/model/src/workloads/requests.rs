//! The `requests` key, which selects how much of the API a workload uses.

use squall_scenario::language::words;

words! {
    /// The part of the API that a workload's clients use.
    pub enum Requests, "a set of requests" {
        /// The requests that most applications send.
        Common = "common",
        /// Every field of every request, including invalid requests and badly behaved clients.
        All = "all",
    }
}
