//! The operations that clients perform.

use crate::spec::{Action, Guarantee, OpSpec, Returns, WorkloadSpec};
use serde_json::{Value as Json, json};
use squall_history::{NodeId, abbreviate};
use std::{collections::BTreeMap, fmt};

/// One step of a transaction: a read of a list, or an append to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Step {
    /// The name of the operation: `read` or `append`.
    pub op: &'static str,
    /// The name of the list.
    pub key: String,
    /// The value to append.
    pub value: String,
}

/// An operation. The fields that [`OpSpec::fields`] does not list are empty.
///
/// Checkers see only the history, so each request also records how it is to be checked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Request {
    /// The name of the workload, such as `set`.
    pub workload: &'static str,
    /// The name of the operation, such as `add`.
    pub op: &'static str,
    /// The name of the object.
    pub key: String,
    /// The value that a compare-and-swap requires.
    pub expected: String,
    /// The value to store.
    pub value: String,
    /// The name under which a lock is held.
    pub owner: String,
    /// The steps of a transaction.
    pub steps: Vec<Step>,
    /// The guarantee to check, which must be the same for all requests of a workload.
    pub guarantee: Guarantee,
    /// The time that the final reads have to agree and to reflect every write, in milliseconds. If it
    /// is 0, each key is read once, and replicas are not compared.
    pub settle_ms: u32,
    /// True if `settle_ms` is a deadline although it has the default value.
    pub(crate) settle_stated: bool,
    /// The only node to contact. The final reads set this to compare replicas.
    pub replica: Option<NodeId>,
    /// The further fields that the operation declares.
    pub(crate) numbers: BTreeMap<&'static str, u32>,
}

impl Request {
    /// Creates a linearizable request whose other fields are empty.
    pub fn of(workload: &WorkloadSpec, op: &OpSpec, key: impl Into<String>) -> Request {
        Request {
            workload: workload.name,
            op: op.name,
            key: key.into(),
            expected: String::new(),
            value: String::new(),
            owner: String::new(),
            steps: Vec::new(),
            guarantee: Guarantee::default(),
            settle_ms: 0,
            settle_stated: false,
            replica: None,
            numbers: BTreeMap::new(),
        }
    }

    /// Returns the names of the workload and the operation, such as `("set", "add")`.
    pub fn names(&self) -> (&'static str, &'static str) {
        (self.workload, self.op)
    }

    /// Returns the description of the workload.
    pub fn spec(&self) -> &'static WorkloadSpec {
        WorkloadSpec::named(self.workload).expect("every workload is registered")
    }

    /// Returns the description of the operation.
    pub fn operation(&self) -> &'static OpSpec {
        self.spec().resolve(self.op)
    }

    /// Returns a numeric field, or `None` if the operation has no such field.
    pub fn number(&self, field: &str) -> Option<i64> {
        self.numbers.get(field).copied().map(i64::from)
    }

    /// Returns `workload`, `op` and the operation's fields, as a client program receives them.
    pub fn to_json(&self) -> Json {
        let mut all = json!(self);
        let fields = ["workload", "op"].iter().chain(self.operation().fields);
        fields.map(|field| (*field, all[field].take())).collect()
    }

    /// Returns the names of what a client must support to perform this request, the most specific
    /// first: an optional operation, several objects, and the workload.
    pub fn features(&self) -> impl Iterator<Item = &'static str> + use<> {
        let (workload, op) = (self.spec(), self.operation());
        let objects = (self.key != workload.key(1)).then_some(workload.objects);
        let optional = op.optional.map(|_| op.name);
        optional.into_iter().chain(objects).chain([workload.name])
    }

    /// Creates a request with this one's workload and guarantee.
    pub(crate) fn sibling(&self, op: &OpSpec, key: impl Into<String>) -> Request {
        Request {
            guarantee: self.guarantee,
            settle_ms: self.settle_ms,
            settle_stated: self.settle_stated,
            ..Request::of(self.spec(), op, key)
        }
    }

    /// Returns the operation, key and value of each step, or else of the request itself.
    pub(crate) fn accesses(&self) -> impl Iterator<Item = (&'static OpSpec, &str, &str)> {
        let op = self.operation();
        let own = (op.returns != Returns::Steps).then_some((op, &*self.key, &*self.value));
        let op_of = |step: &Step| self.spec().resolve(step.op);
        let steps = self.steps.iter();
        steps
            .map(move |step| (op_of(step), &*step.key, &*step.value))
            .chain(own)
    }

    /// Returns the operation that inspects `key`, in the same form as this request.
    pub(crate) fn inspection(&self, key: &str) -> Request {
        let mut request = self.sibling(self.spec().inspection, key);
        if request.operation().action == Action::Free {
            // This owner never holds anything.
            request.owner = "0".to_string();
        }
        match self.operation().returns {
            Returns::Steps => self.with_steps([request]),
            _ => request,
        }
    }

    /// Returns a transaction like this one that performs `requests`.
    pub(crate) fn with_steps(&self, requests: impl IntoIterator<Item = Request>) -> Request {
        let step = |Request { op, key, value, .. }| Step { op, key, value };
        Request {
            steps: requests.into_iter().map(step).collect(),
            ..self.sibling(self.operation(), "")
        }
    }

    /// Returns the names of the fields that are not empty, apart from those of the guarantee.
    pub(crate) fn given_fields(&self) -> impl Iterator<Item = &'static str> {
        let given = [
            ("key", !self.key.is_empty()),
            ("expected", !self.expected.is_empty()),
            ("value", !self.value.is_empty()),
            ("owner", !self.owner.is_empty()),
            ("steps", !self.steps.is_empty()),
            ("replica", self.replica.is_some()),
        ];
        let names = given
            .into_iter()
            .filter_map(|(name, is_given)| is_given.then_some(name));
        names.chain(self.numbers.keys().copied())
    }

    /// Checks that the fields fit together, and returns the first error.
    pub(crate) fn validate(&self) -> Result<(), String> {
        let ((workload, op), spec) = (self.names(), self.spec());
        let given: Vec<&str> = self.given_fields().collect();
        let needed = self.operation().fields;
        if let Some(field) = needed.iter().find(|field| !given.contains(field)) {
            return Err(format!("`{op}` needs `{field}`"));
        }
        if let Some(field) = given.iter().find(|field| !needed.contains(field)) {
            return Err(format!("`{op}` takes no `{field}`"));
        }
        for step in &self.steps {
            let op = spec.operation(step.op).filter(|it| it.name != op);
            let op = op.ok_or("a step must be a `read` or an `append`")?;
            let mut request = self.sibling(op, &step.key);
            request.value.clone_from(&step.value);
            request.validate()?;
        }
        if self.guarantee != Guarantee::Linearizable && !spec.guarantees.contains(&self.guarantee) {
            return Err(format!("this `guarantee` does not apply to `{workload}`"));
        }
        if self.settle_ms > 0 && !self.guarantee.allows_stale_reads() {
            return Err("`settle_ms` needs a `guarantee` that allows stale reads".to_string());
        }
        if self.settle_stated && self.settle_ms == 0 {
            return Err("`settle_stated` needs `settle_ms`".to_string());
        }
        Ok(())
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, (op, key, value)) in self.accesses().enumerate() {
            let separator = if i == 0 { "" } else { "; " };
            write!(f, "{separator}{} {}", op.name, abbreviate(key))?;
            if !self.expected.is_empty() {
                write!(f, " {} ->", abbreviate(&self.expected))?;
            }
            if !value.is_empty() {
                write!(f, " {}", abbreviate(value))?;
            }
        }
        for field in self.operation().fields {
            if let Some(number) = self.number(field) {
                write!(f, " {field} {number}")?;
            }
        }
        if self.owner.is_empty() {
            Ok(())
        } else {
            write!(f, " as {}", abbreviate(&self.owner))
        }
    }
}
