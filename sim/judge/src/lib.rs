//! The checker interface, and the checkers that apply to any service.
//!
//! A [`Checker`] tests one property of a history and returns a [`Verdict`]: `valid`, `invalid` with
//! a [`Witness`], or `unknown` with a reason. It receives only a [`View`](squall_history::View), so
//! it cannot depend on the plan or on the effects of faults. A checker that cannot decide must
//! return `unknown`.
//!
//! [`check_history`] runs checkers on a history, and [`check_linearizable`] checks linearizability against a
//! sequential model.
//!
//! # Writing a checker
//!
//! ```
//! use squall_history::{Entry, EntryKind, NodeId, Observation, SimTime, View};
//! use squall_judge::{Checker, Verdict, Witness, check_history};
//!
//! fn check_no_stops(view: &View<'_>) -> Verdict {
//!     for (at, node, observation) in view.observations() {
//!         if *observation == Observation::Stopped {
//!             let witness = Witness::new("stopped", at, vec![], format!("{node} stopped"));
//!             return witness.with_nodes([node]).into();
//!         }
//!     }
//!     Verdict::Valid
//! }
//!
//! static CHECKERS: &[Checker] = &[Checker {
//!     name: "no-stops",
//!     about: "no node ever stops",
//!     client_side: false,
//!     prefix: true,
//!     applies: &|view| view.observations().next().is_some(),
//!     check: &check_no_stops,
//! }];
//!
//! let stop = EntryKind::Node { node: NodeId(1), saw: Observation::Stopped };
//! let history = [stop, EntryKind::End].map(|what| Entry { t: SimTime(5), what });
//! let results = check_history(&history, &[], CHECKERS);
//! assert_eq!(results.violated(), ["no-stops"]);
//! ```

mod anomaly_names;
mod available;
mod checker;
mod disk_errors;
mod dropped_requests;
mod early_faults;
mod empty_run;
mod exam;
mod failing_writes;
mod finding;
mod lasting_errors;
mod leaderless;
mod leadership;
mod livelock;
mod liveness;
mod log_index_map;
mod model;
mod named_model;
mod never;
mod no_panic;
mod no_workload;
mod prompt;
mod quorum;
mod quorum_writes;
mod readiness;
mod registry;
mod replicas_equal;
mod results;
mod scans;
mod sink;
mod slack;
mod stall;
pub mod stored;
mod symptom;
#[cfg(test)]
mod testing;
mod thresholds;
mod tolerance;
mod unwritable;
mod verdict;

pub use anomaly_names::common_name;
pub use available::CLIENTS_IDLE;
pub use checker::{AppliesFn, CheckFn, Checker, PRECONDITION};
pub use early_faults::{EARLY_FAULTS_ALLOWED, EarlyFaults, check_fault_times, find_early_faults};
pub use empty_run::{CONVERGENCE, EARLY_FAULTS, EMPTY_RUN, FAULTS_UNNOTICED, check_empty_run};
pub use exam::histories_for;
pub use failing_writes::{failing_writes, frequent_errors};
pub use finding::Finding;
pub use leadership::{Elections, LEADERSHIP_DUE};
pub use liveness::{
    DELIVERED_LATE, FINAL_READ_FAILED, FINAL_STATE_MISSING, OVERLOADED, RECOVERED_LATE, WAIT_ENDED,
    is_rejection, unreadable::FAULT_FREE,
};
pub use log_index_map::LogIndexMap;
pub use model::{check_linearizable, check_linearizable_with, without_minimization};
pub use named_model::check_with_model;
pub use never::{LEADER_UNSEEN, broken_expectations, held_expectations};
pub use no_panic::{NO_PANIC, finding_of, findings, program_findings, row_of, rows, rule_of};
pub use no_workload::{CHECK_PASSED, NO_WORKLOAD, TEST_EMPTY, TEST_PASSED};
pub use quorum::{
    Demand, Excuse, Outage, QUICK_ERROR, QUORUM_CONNECTED, QUORUM_DISTURBED, QUORUM_DUE,
    QUORUM_INTERVAL, QuorumPeriod, Quorums,
};
pub use readiness::{NEVER_READY, NEVER_RESPONDED, NOT_PROBED, NOT_REJOINED};
pub use registry::{GENERIC_CHECKERS, all_checkers, check_all, check_each, violations_so_far};
pub use results::{CheckResults, check_history};
pub use scans::{acknowledged_writes, error_level};
pub use sink::Sink;
pub use slack::{DEADLINE_SLACK, time_until};
pub use squall_history::{MISSED_PREFIX, NEVER};
pub use stall::{
    FAULTS_ABANDONED, FAULTS_HELD, RESTART_DID_NOT_HELP, RESTART_HELPED, nodes_with_disk_errors,
};
pub use symptom::{Symptom, SymptomKind, symptom_of, symptom_of_model, symptom_of_operation};
pub use tolerance::{LOST_TOLERANCE, NOT_TOLERATED};
pub use verdict::{Blame, Verdict, VerdictKind, Witness, worst_verdict};
