//! The enums that named workloads and operations in release eedefd9c. Programs may match them
//! exhaustively, so they never gain variants. [`WorkloadSpec`] replaces them.

use crate::{
    request::Request,
    spec::{OpSpec, WorkloadSpec},
};
use serde::{Deserialize, Serialize};

/// One of the first six workloads. [`WorkloadSpec`] covers all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// A single value.
    Register,
    /// A set that only grows.
    Set,
    /// A number that only grows.
    Counter,
    /// A queue.
    Queue,
    /// A lock with named owners.
    Lock,
    /// A list that only grows.
    ListAppend,
}

impl Workload {
    /// Every variant.
    pub const ALL: [Workload; 6] = [
        Workload::Register,
        Workload::Set,
        Workload::Counter,
        Workload::Queue,
        Workload::Lock,
        Workload::ListAppend,
    ];

    /// Returns the name that scenarios and client programs use.
    pub const fn name(self) -> &'static str {
        match self {
            Workload::Register => "register",
            Workload::Set => "set",
            Workload::Counter => "counter",
            Workload::Queue => "queue",
            Workload::Lock => "lock",
            Workload::ListAppend => "list-append",
        }
    }

    /// Returns the workload's operations.
    pub fn verbs(self) -> &'static [Verb] {
        match self {
            Workload::Register => &[Verb::Read, Verb::Write, Verb::Cas, Verb::Delete],
            Workload::Set => &[Verb::Add, Verb::Read],
            Workload::Counter => &[Verb::Increment, Verb::Read],
            Workload::Queue => &[Verb::Enqueue, Verb::Dequeue],
            Workload::Lock => &[Verb::Acquire, Verb::Release],
            Workload::ListAppend => &[Verb::Append, Verb::Read, Verb::Txn],
        }
    }

    /// Returns the name of the key with this number. No two workloads share a key.
    pub fn key(self, number: u64) -> String {
        self.spec().key(number)
    }

    fn spec(self) -> &'static WorkloadSpec {
        WorkloadSpec::named(self.name()).expect("every variant names a workload")
    }
}

/// An operation of a [`Workload`]. [`OpSpec`] covers those of all workloads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verb {
    /// Reads a whole object.
    Read,
    /// Sets a register to `value`.
    Write,
    /// Sets a register to `value` if it holds `expected`.
    Cas,
    /// Empties a register.
    Delete,
    /// Adds `value` to a set.
    Add,
    /// Adds 1 to a counter.
    Increment,
    /// Adds `value` to a queue.
    Enqueue,
    /// Removes a value from a queue.
    Dequeue,
    /// Takes a lock for `owner` if it is free.
    Acquire,
    /// Frees a lock if `owner` holds it.
    Release,
    /// Appends `value` to a list.
    Append,
    /// Performs `steps` as one transaction.
    Txn,
}

impl Verb {
    /// Returns the name that scripts and client programs use.
    pub fn name(self) -> &'static str {
        match self {
            Verb::Read => "read",
            Verb::Write => "write",
            Verb::Cas => "cas",
            Verb::Delete => "delete",
            Verb::Add => "add",
            Verb::Increment => "increment",
            Verb::Enqueue => "enqueue",
            Verb::Dequeue => "dequeue",
            Verb::Acquire => "acquire",
            Verb::Release => "release",
            Verb::Append => "append",
            Verb::Txn => "txn",
        }
    }

    /// Returns the fields of a [`Request`] that this operation needs.
    pub fn fields(self) -> &'static [&'static str] {
        Workload::Register.spec().resolve(self.name()).fields
    }
}

impl Request {
    /// Like [`Request::of`], for the workloads that [`Workload`] lists.
    pub fn new(workload: Workload, op: Verb, key: impl Into<String>) -> Request {
        Request {
            op,
            ..Request::of(workload.spec(), workload.spec().inspection, key)
        }
    }
}

/// Returns the variants that denote an operation, if there are any.
pub(crate) fn variants(workload: &WorkloadSpec, op: &OpSpec) -> Option<(Workload, Verb)> {
    let workload = Workload::ALL
        .into_iter()
        .find(|it| it.name() == workload.name)?;
    let verb = workload.verbs().iter().find(|it| it.name() == op.name)?;
    Some((workload, *verb))
}
