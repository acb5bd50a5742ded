//! The operations that clients perform.

use serde::{Deserialize, Serialize};
use squall_history::{NodeId, OpRequest, abbreviate};
use std::fmt;

/// The kind of object that a request accesses, which is also the name of its workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
    /// Every workload.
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
        let prefix = match self {
            Workload::Register => "k",
            Workload::ListAppend => "list",
            other => other.name(),
        };
        format!("{prefix}{number}")
    }
}

/// The kind of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
        match self {
            Verb::Read | Verb::Delete | Verb::Increment | Verb::Dequeue => &["key"],
            Verb::Write | Verb::Add | Verb::Enqueue | Verb::Append => &["key", "value"],
            Verb::Cas => &["key", "expected", "value"],
            Verb::Acquire | Verb::Release => &["key", "owner"],
            Verb::Txn => &["steps"],
        }
    }
}

/// The guarantee that the service claims. A weaker guarantee precedes a stronger one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Guarantee {
    /// Reads of a register, set or counter may be stale for a while.
    Eventual,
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
        !matches!(self, Guarantee::Linearizable | Guarantee::Unordered)
    }

    fn applies_to(self, workload: Workload) -> bool {
        use Workload::{Counter, ListAppend, Queue, Register, Set};
        match self {
            Guarantee::Linearizable => true,
            Guarantee::Eventual => matches!(workload, Register | Set | Counter),
            Guarantee::AtLeastOnce | Guarantee::Unordered => workload == Queue,
            _ => workload == ListAppend,
        }
    }
}

/// One step of a transaction: a read of a list, or an append to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Step {
    /// [`Verb::Read`] or [`Verb::Append`].
    pub op: Verb,
    /// The name of the list.
    pub key: String,
    /// The value to append.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value: String,
}

/// An operation. The fields that [`Verb::fields`] does not list are empty.
///
/// Checkers see only the history, so each request also records how it is to be checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Request {
    /// The kind of object.
    pub workload: Workload,
    /// The kind of operation.
    pub op: Verb,
    /// The name of the object.
    #[serde(default, skip_serializing_if = "is_default")]
    pub key: String,
    /// The value that a compare-and-swap requires.
    #[serde(default, skip_serializing_if = "is_default")]
    pub expected: String,
    /// The value to store.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value: String,
    /// The name under which a lock is held.
    #[serde(default, skip_serializing_if = "is_default")]
    pub owner: String,
    /// The steps of a transaction.
    #[serde(default, skip_serializing_if = "is_default")]
    pub steps: Vec<Step>,
    /// The guarantee to check, which must be the same for all requests of a workload.
    #[serde(default, skip_serializing_if = "is_default")]
    pub guarantee: Guarantee,
    /// The time that the final reads have to agree and to reflect every write, in milliseconds. If it
    /// is 0, each key is read once, and replicas are not compared.
    #[serde(default, skip_serializing_if = "is_default")]
    pub settle_ms: u32,
    /// The only node to contact. The final reads set this to compare replicas.
    #[serde(default, skip_serializing_if = "is_default")]
    pub replica: Option<NodeId>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Request {
    /// Creates a linearizable request whose other fields are empty.
    pub fn new(workload: Workload, op: Verb, key: impl Into<String>) -> Request {
        Request {
            workload,
            op,
            key: key.into(),
            expected: String::new(),
            value: String::new(),
            owner: String::new(),
            steps: Vec::new(),
            guarantee: Guarantee::default(),
            settle_ms: 0,
            replica: None,
        }
    }

    /// Creates a request with this one's workload and guarantee.
    pub(crate) fn sibling(&self, op: Verb, key: impl Into<String>) -> Request {
        Request {
            guarantee: self.guarantee,
            settle_ms: self.settle_ms,
            ..Request::new(self.workload, op, key)
        }
    }

    /// Returns the verb, key and value of each step, or of the request if it is not a transaction.
    pub(crate) fn accesses(&self) -> impl Iterator<Item = (Verb, &str, &str)> {
        let own = (self.op != Verb::Txn).then_some((self.op, &*self.key, &*self.value));
        let steps = self.steps.iter();
        own.into_iter()
            .chain(steps.map(|step| (step.op, &*step.key, &*step.value)))
    }

    /// Returns the operation that inspects `key`, in the same form as this request. A queue and a
    /// lock have no read, so it is a dequeue, or a release by an owner that holds nothing.
    pub(crate) fn inspection(&self, key: &str) -> Request {
        match (self.workload, self.op) {
            (Workload::Queue, _) => self.sibling(Verb::Dequeue, key),
            (Workload::Lock, _) => Request {
                owner: "0".to_string(),
                ..self.sibling(Verb::Release, key)
            },
            (_, Verb::Txn) => self.transaction(Verb::Read, key, String::new()),
            _ => self.sibling(Verb::Read, key),
        }
    }

    /// Creates a transaction of one step, with this request's guarantee.
    pub(crate) fn transaction(&self, op: Verb, key: &str, value: String) -> Request {
        let key = key.to_string();
        Request {
            steps: vec![Step { op, key, value }],
            ..self.sibling(Verb::Txn, "")
        }
    }

    /// Checks that the fields fit together, and returns the first error.
    pub(crate) fn validate(&self) -> Result<(), String> {
        let (workload, op) = (self.workload.name(), self.op.name());
        if !self.workload.verbs().contains(&self.op) {
            let known: Vec<&str> = self.workload.verbs().iter().map(|op| op.name()).collect();
            let known = known.join(", ");
            return Err(format!("`{workload}` has no `{op}`: use one of {known}"));
        }
        for (field, is_empty) in [
            ("key", self.key.is_empty()),
            ("expected", self.expected.is_empty()),
            ("value", self.value.is_empty()),
            ("owner", self.owner.is_empty()),
            ("steps", self.steps.is_empty()),
            ("replica", self.replica.is_none()),
        ] {
            match (self.op.fields().contains(&field), is_empty) {
                (true, true) => return Err(format!("`{op}` needs `{field}`")),
                (false, false) => return Err(format!("`{op}` takes no `{field}`")),
                _ => {}
            }
        }
        for step in &self.steps {
            let request = Request {
                value: step.value.clone(),
                ..self.sibling(step.op, &step.key)
            };
            if step.op == Verb::Txn {
                return Err("a step must be a `read` or an `append`".to_string());
            }
            request.validate()?;
        }
        if !self.guarantee.applies_to(self.workload) {
            return Err(format!("this `guarantee` does not apply to `{workload}`"));
        }
        if self.settle_ms > 0 && !self.guarantee.allows_stale_reads() {
            return Err("`settle_ms` needs a `guarantee` that allows stale reads".to_string());
        }
        Ok(())
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, (op, key, value)) in self.accesses().enumerate() {
            let separator = if i == 0 { "" } else { "; " };
            write!(f, "{separator}{} {}", op.name(), abbreviate(key))?;
            if op == Verb::Cas {
                write!(f, " {} ->", abbreviate(&self.expected))?;
            }
            if !value.is_empty() {
                write!(f, " {}", abbreviate(value))?;
            }
        }
        if let Some(node) = self.replica {
            write!(f, " on {node}")?;
        }
        match self.owner.is_empty() {
            true => Ok(()),
            false => write!(f, " as {}", abbreviate(&self.owner)),
        }
    }
}

impl OpRequest for Request {
    fn verb(&self) -> &'static str {
        self.op.name()
    }

    fn may_write(&self) -> bool {
        self.accesses().any(|(op, ..)| op != Verb::Read)
    }

    /// A dequeue or a release may succeed without changing anything.
    fn changes_stored_state(&self) -> bool {
        self.may_write() && !matches!(self.op, Verb::Dequeue | Verb::Release)
    }
}
