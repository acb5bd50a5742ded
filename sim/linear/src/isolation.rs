//! Isolation levels and the anomalies that violate them.

use crate::call::CallId;

/// An isolation level for [`Options`](crate::Options). [`txn::Level`](crate::txn::Level) is a
/// superset of these levels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Isolation {
    /// Forbids dirty writes (G0).
    ReadUncommitted,
    /// Forbids dirty writes (G0) and dirty reads (G1).
    ReadCommitted,
    /// Forbids dirty writes (G0), dirty reads (G1), read skew and lost updates (G-single,
    /// G-nonadjacent).
    SnapshotIsolation,
    /// Requires the transactions to have a serial order. It forbids write skew (G2-item) and
    /// everything that `SnapshotIsolation` forbids.
    Serializable,
    /// Serializable in an order that respects the order of each process's transactions. For single
    /// reads and writes, this is sequential consistency.
    StrongSessionSerializable,
    /// Serializable in an order that respects real time.
    #[default]
    StrictSerializable,
}

impl Isolation {
    /// Every level with its name, from weakest to strongest.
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

    /// Looks up a level by its name in [`Isolation::ALL`].
    pub fn from_name(name: &str) -> Option<Isolation> {
        Self::ALL
            .iter()
            .find(|(_, known)| *known == name)
            .map(|(level, _)| *level)
    }
}

/// An anomaly found in a history: behaviour that the chosen isolation level forbids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// The anomaly's name, such as `G0`, `G1a` or `G-single-realtime`.
    pub kind: &'static str,
    /// The lines of the explanation. For a dependency cycle there is one line for each edge,
    /// followed by one for each inferred version order that the cycle relies on.
    pub steps: Vec<String>,
    /// The transactions involved. If the anomaly is a cycle, its transactions come first, in cycle
    /// order.
    pub calls: Vec<CallId>,
}
