//! The interface of a workload: its operations, their fields and their results.

use serde::{Deserialize, Serialize};

/// The interface of a workload.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WorkloadSpec {
    /// The name that scenarios, system files and client programs use.
    pub name: &'static str,
    /// The plural of the objects that it accesses, such as `sets`.
    pub objects: &'static str,
    /// Its operations, in the order of the weights in `mix`.
    pub operations: &'static [&'static OpSpec],
    /// The operation of the final reads, which also tests whether a client is being served.
    pub(crate) inspection: &'static OpSpec,
    pub(crate) key_prefix: &'static str,
    /// The guarantees that it can check besides [`Guarantee::Linearizable`].
    pub(crate) guarantees: &'static [Guarantee],
}

impl WorkloadSpec {
    /// Returns the workload's operation with this name.
    pub fn operation(&self, name: &str) -> Option<&'static OpSpec> {
        self.operations.iter().copied().find(|op| op.name == name)
    }

    /// Returns the name of the key with this number. No two workloads share a key.
    pub fn key(&self, number: u64) -> String {
        format!("{}{number}", self.key_prefix)
    }

    /// Returns all [features](crate::Request::features) that the workload's requests may need.
    pub fn features(&self) -> impl Iterator<Item = &'static str> + use<> {
        let optional = self.operations.iter().filter(|op| op.optional.is_some());
        optional.map(|op| op.name).chain([self.name, self.objects])
    }

    /// Returns the workload's position in the registry.
    pub(crate) fn index(&self) -> usize {
        let index = WorkloadSpec::all().position(|workload| workload.name == self.name);
        index.expect("every workload is registered")
    }

    /// Returns the operation that a request names. In an invalid one, it is another workload's.
    pub(crate) fn resolve(&self, name: &str) -> &'static OpSpec {
        let other = || OpSpec::all().find(|op| op.name == name);
        self.operation(name)
            .or_else(other)
            .expect("every operation is registered")
    }
}

/// One kind of operation.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OpSpec {
    /// The name that scripts, system files and client programs use.
    pub name: &'static str,
    /// A description for the schema, with the fields in braces.
    pub about: &'static str,
    /// The fields of its requests. Those that [`Request`](crate::Request) does not declare are
    /// [numbers](crate::Request::number).
    pub fields: &'static [&'static str],
    /// Its effect on its object.
    pub action: Action,
    /// The form of its result.
    pub returns: Returns,
    /// If HTTP templates may lack this operation, the error for a workload that then uses it.
    pub optional: Option<&'static str>,
    /// For a conditional operation: the number of rejections that show a misconfigured client if
    /// no attempt takes effect, and what a rejection means.
    pub(crate) rejections: Option<(usize, &'static str)>,
}

impl OpSpec {
    /// Returns the operations of all workloads.
    pub fn all() -> impl Iterator<Item = &'static OpSpec> + Clone {
        WorkloadSpec::all()
            .flat_map(|workload| workload.operations)
            .copied()
    }

    /// Describes an operation that stores `value` in `key` and has no result.
    pub(crate) const fn write(name: &'static str, about: &'static str) -> OpSpec {
        OpSpec {
            name,
            about,
            fields: &["key", "value"],
            action: Action::Store,
            returns: Returns::Nothing,
            optional: None,
            rejections: None,
        }
    }

    /// Describes the operation `read`.
    pub(crate) const fn read(returns: Returns, about: &'static str) -> OpSpec {
        OpSpec {
            fields: &["key"],
            action: Action::Read,
            returns,
            ..OpSpec::write("read", about)
        }
    }

    /// Returns whether the result shows the contents of the object.
    pub fn observes(&self) -> bool {
        matches!(self.action, Action::Read | Action::Take)
    }

    /// Returns whether the result is true or false, depending on a condition.
    pub fn is_conditional(&self) -> bool {
        matches!(self.returns, Returns::Applied | Returns::Grant)
    }

    pub(crate) fn is_locking(&self) -> bool {
        self.returns == Returns::Grant || self.action == Action::Free
    }
}

/// The effect of an operation on its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Action {
    /// Leaves it unchanged.
    Read,
    /// Changes it.
    Store,
    /// Removes and returns a value, if there is one.
    Take,
    /// Ends a [grant](Returns::Grant), if `owner` has one.
    Free,
}

/// The form of an operation's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Returns {
    /// No result.
    Nothing,
    /// No result, but a service may report that there was nothing to remove.
    Removal,
    /// One value, or none.
    Value,
    /// An integer.
    Count,
    /// An integer for each of several names.
    Counts,
    /// Values in order.
    List,
    /// Values in any order.
    Set,
    /// Whether the operation took effect.
    Applied,
    /// Whether `owner` now has exclusive use of the object, optionally with a fencing token.
    Grant,
    /// A result for each step of a transaction.
    Steps,
}

/// The guarantee that the service claims. A weaker guarantee precedes a stronger one.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Guarantee {
    /// Reads of a register, set or counter may be stale for a while.
    Eventual,
    /// A read of a register, set or counter reflects every write that completed before it began.
    ReadAfterWrite,
    /// A queue delivers every value, in any order and possibly more than once.
    AtLeastOnce,
    /// A queue is linearizable, but may deliver any of its values.
    Unordered,
    /// The isolation level of this name.
    ReadUncommitted,
    /// The isolation level of this name.
    ReadCommitted,
    /// The isolation level of this name.
    RepeatableRead,
    /// The isolation level of this name.
    SnapshotIsolation,
    /// The isolation level of this name.
    StrongSessionSnapshotIsolation,
    /// The isolation level of this name.
    Serializable,
    /// The isolation level of this name.
    StrongSessionSerializable,
    /// Linearizability. For a queue this includes FIFO order, and for transactions it is strict
    /// serializability.
    #[default]
    Linearizable,
}

impl Guarantee {
    /// Returns whether a read may miss a write that completed before it began.
    pub(crate) fn allows_stale_reads(self) -> bool {
        !self.orders_operations() && self != Guarantee::ReadAfterWrite
    }

    /// Returns whether operations must appear to take effect one at a time.
    pub(crate) fn orders_operations(self) -> bool {
        matches!(self, Guarantee::Linearizable | Guarantee::Unordered)
    }
}
