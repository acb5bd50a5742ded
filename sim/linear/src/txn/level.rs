//! Isolation levels and the rules that each one enforces.

use crate::isolation::Isolation;
use std::fmt;

/// An isolation level. This is a superset of [`Isolation`], and it may gain more levels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Level {
    /// Forbids write cycles (G0) and reads that no execution can produce.
    ReadUncommitted,
    /// Like `ReadUncommitted`, but also forbids aborted reads, intermediate reads and circular
    /// information flow (G1a, G1b, G1c).
    ReadCommitted,
    /// Repeatable read, Adya's level PL-2.99. It differs from serializability only in predicate
    /// reads, which these workloads do not have.
    RepeatableRead,
    /// Each transaction reads from one snapshot, and concurrent transactions do not write the same
    /// key.
    SnapshotIsolation,
    /// Snapshot isolation in which a snapshot includes the earlier transactions of the same
    /// process.
    StrongSessionSnapshotIsolation,
    /// Some serial order of the transactions produces every read.
    Serializable,
    /// Serializable in an order that respects the order of each process's transactions. For single
    /// reads and writes, this is sequential consistency.
    StrongSessionSerializable,
    /// Serializable in an order that respects real time.
    #[default]
    StrictSerializable,
}

/// The set of dependency cycles that an isolation level forbids. Each variant also forbids the
/// cycles of the variants before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Strength {
    Uncommitted,
    Committed,
    Snapshot,
    Serial,
}

/// The order that transactions must respect in addition to their data dependencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Precedence {
    None,
    Process,
    Realtime,
}

/// The rules that an isolation level enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Rules {
    pub(super) strength: Strength,
    pub(super) precedence: Precedence,
}

impl Level {
    /// Every level with its name, ordered so that a weaker level always precedes a stronger one.
    pub const ALL: &[(Level, &'static str)] = &[
        (Level::ReadUncommitted, "read-uncommitted"),
        (Level::ReadCommitted, "read-committed"),
        (Level::RepeatableRead, "repeatable-read"),
        (Level::SnapshotIsolation, "snapshot-isolation"),
        (
            Level::StrongSessionSnapshotIsolation,
            "strong-session-snapshot-isolation",
        ),
        (Level::Serializable, "serializable"),
        (
            Level::StrongSessionSerializable,
            "strong-session-serializable",
        ),
        (Level::StrictSerializable, "strict-serializable"),
    ];

    /// Looks up a level by its name in [`Level::ALL`].
    pub fn from_name(name: &str) -> Option<Level> {
        Self::ALL
            .iter()
            .find(|(_, known)| *known == name)
            .map(|(level, _)| *level)
    }

    pub(super) fn rules(self) -> Rules {
        let (strength, precedence) = match self {
            Level::ReadUncommitted => (Strength::Uncommitted, Precedence::None),
            Level::ReadCommitted => (Strength::Committed, Precedence::None),
            Level::SnapshotIsolation => (Strength::Snapshot, Precedence::None),
            Level::StrongSessionSnapshotIsolation => (Strength::Snapshot, Precedence::Process),
            Level::RepeatableRead | Level::Serializable => (Strength::Serial, Precedence::None),
            Level::StrongSessionSerializable => (Strength::Serial, Precedence::Process),
            Level::StrictSerializable => (Strength::Serial, Precedence::Realtime),
        };
        Rules {
            strength,
            precedence,
        }
    }

    /// Returns the anomalies that a valid verdict does not rule out, for the levels below
    /// serializability.
    pub(super) fn unchecked(self) -> Option<&'static str> {
        match self {
            Level::ReadUncommitted => Some(
                "aborted, intermediate and circular reads (G1), consistency within a transaction, \
                 lost updates, read and write skew, process order, real-time order",
            ),
            Level::ReadCommitted => Some(
                "consistency within a transaction, lost updates, read and write skew, process \
                 order, real-time order",
            ),
            Level::RepeatableRead => {
                Some("predicate reads (phantoms), process order, real-time order")
            }
            Level::SnapshotIsolation => {
                Some("write skew (G2-item), process order, real-time order")
            }
            Level::StrongSessionSnapshotIsolation => Some("write skew (G2-item), real-time order"),
            Level::Serializable | Level::StrongSessionSerializable | Level::StrictSerializable => {
                None
            }
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            Self::ALL
                .iter()
                .find(|(level, _)| level == self)
                .expect("`Level::ALL` lists every level")
                .1,
        )
    }
}

impl From<Isolation> for Level {
    fn from(isolation: Isolation) -> Level {
        match isolation {
            Isolation::ReadUncommitted => Level::ReadUncommitted,
            Isolation::ReadCommitted => Level::ReadCommitted,
            Isolation::SnapshotIsolation => Level::SnapshotIsolation,
            Isolation::Serializable => Level::Serializable,
            Isolation::StrongSessionSerializable => Level::StrongSessionSerializable,
            Isolation::StrictSerializable => Level::StrictSerializable,
        }
    }
}
