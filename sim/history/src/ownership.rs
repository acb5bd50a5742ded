//! Periods in which a resource, such as a lock, had one owner. They are derived from a history and
//! shown in reports.

use crate::SimTime;

/// A period in which a resource, such as a lock or a shard, had one owner. It is shown in reports
/// and affects no verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ownership {
    /// The resource, such as `lock-1`.
    pub what: String,
    /// The owner, such as `c3`.
    pub owner: String,
    /// The start of the period.
    pub from: SimTime,
    /// The end of the period.
    pub to: SimTime,
}
