//! Isolation levels and the anomalies that violate them.

use crate::call::CallId;

/// An isolation level for [`Options`](crate::Options). [`txn::Level`](crate::txn::Level) has these and more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Isolation {
    /// No dirty writes: G0 is forbidden.
    ReadUncommitted,
    /// And no dirty reads: G1.
    ReadCommitted,
    /// And no skewed reads or lost updates: G-single, G-nonadjacent.
    SnapshotIsolation,
    /// And no skewed writes: G2-item. There is one order of all.
    Serializable,
    /// And that order is each process's own, too. Of single reads and writes, that is sequential consistency.
    StrongSessionSerializable,
    /// And it is the order of real time.
    #[default]
    StrictSerializable,
}

impl Isolation {
    /// All of them, the weakest first.
    pub const ALL: [(Isolation, &'static str); 6] = [
        (Isolation::ReadUncommitted, "read-uncommitted"),
        (Isolation::ReadCommitted, "read-committed"),
        (Isolation::SnapshotIsolation, "snapshot-isolation"),
        (Isolation::Serializable, "serializable"),
        (
            Isolation::StrongSessionSerializable,
            "strong-session-serializable",
        ),
        (Isolation::StrictSerializable, "strict-serializable"),
    ];

    /// The one of this name.
    pub fn from_name(name: &str) -> Option<Isolation> {
        Self::ALL
            .iter()
            .find(|(_, known)| *known == name)
            .map(|(level, _)| *level)
    }
}

/// Behaviour that the isolation level forbids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// Its name: `G0`, `G1a`, `G-single-realtime`, ...
    pub kind: &'static str,
    /// The explanation. A cycle has one line for each edge, followed by one for each inferred version order that it relies on.
    pub steps: Vec<String>,
    /// The transactions involved. Those of a cycle come first, in its order.
    pub calls: Vec<CallId>,
}
