//! A sequential model of etcd, against which records from etcd's robustness tests are checked. It
//! has keys with revisions and versions, transactions and leases.

use squall_linear::{Model, OpKind, Value};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Request {
    /// A transaction. A plain range request is represented as a transaction with a single
    /// operation.
    Txn {
        conditions: Vec<Condition>,
        success: Vec<Operation>,
        failure: Vec<Operation>,
    },
    LeaseGrant(i64),
    LeaseRevoke(i64),
}

/// A transaction's condition on one key. It compares the key's version if `version` is positive,
/// and otherwise its modification revision. Both are 0 for an absent key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Condition {
    pub(super) key: Arc<str>,
    pub(super) revision: i64,
    pub(super) version: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Operation {
    Range {
        start: Arc<str>,
        end: Arc<str>,
        limit: i64,
        keys_only: bool,
    },
    Put {
        key: Arc<str>,
        value: Value,
        lease: i64,
    },
    Delete {
        key: Arc<str>,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Response {
    /// The store's revision, as reported in the response. A number below 1 means that the revision
    /// is not checked: etcd's robustness tests record one if the revision need not be linearizable.
    pub(super) revision: i64,
    /// Whether one of the transaction's conditions was false.
    pub(super) failed: bool,
    pub(super) results: Vec<OperationResult>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OperationResult {
    pub(super) entries: Vec<(Arc<str>, Entry)>,
    pub(super) count: i64,
    pub(super) deleted: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Entry {
    /// The value's text, or its hash if it is long.
    pub(super) value: Value,
    pub(super) revision: i64,
    /// The key's version, or 0 in the responses of older reports, which do not record it.
    pub(super) version: i64,
    /// The id of the key's lease, or 0 for none. Responses do not record it.
    pub(super) lease: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct State {
    revision: i64,
    entries: BTreeMap<Arc<str>, Entry>,
    leases: BTreeSet<i64>,
}

impl State {
    fn holds(&self, condition: &Condition) -> bool {
        let (revision, version) = self
            .entries
            .get(&condition.key)
            .map_or((0, 0), |entry| (entry.revision, entry.version));
        if condition.version > 0 {
            version == condition.version
        } else {
            revision == condition.revision
        }
    }

    /// Applies one operation of a transaction whose writes get `revision`. Returns `None` if etcd
    /// would reject the transaction.
    fn apply(
        &mut self,
        operation: &Operation,
        revision: i64,
        store: Store,
    ) -> Option<OperationResult> {
        let mut result = OperationResult::default();
        match operation {
            Operation::Range {
                start,
                end,
                limit,
                keys_only,
            } => {
                let in_range = |key: &str| match &**end {
                    "" => key == &**start,
                    "\0" => true,
                    end => key < end,
                };
                for (key, entry) in self
                    .entries
                    .range(start.clone()..)
                    .take_while(|(key, _)| in_range(key))
                {
                    result.count += 1;
                    if *limit <= 0 || result.count <= *limit {
                        let value = if *keys_only {
                            Value::text("")
                        } else {
                            entry.value.clone()
                        };
                        result.entries.push((
                            key.clone(),
                            Entry {
                                value,
                                ..entry.clone()
                            },
                        ));
                    }
                }
            }
            Operation::Put { lease, .. } if *lease != 0 && !self.leases.contains(lease) => {
                return None;
            }
            Operation::Put { key, value, lease } => {
                let version = self
                    .entries
                    .get(key)
                    .map_or(1, |entry| entry.version + i64::from(store.counts_versions));
                self.entries.insert(
                    key.clone(),
                    Entry {
                        value: value.clone(),
                        revision,
                        version,
                        lease: *lease,
                    },
                );
                self.revision = revision;
            }
            Operation::Delete { key } => {
                if self.entries.remove(key).is_some() {
                    (result.deleted, self.revision) = (1, revision);
                }
            }
        }
        Some(result)
    }
}

fn same_result(expected: &OperationResult, observed: &OperationResult) -> bool {
    type KeyValue = (Arc<str>, Entry);
    let same_entry = |((key, entry), (other_key, other)): (&KeyValue, &KeyValue)| {
        (key, &entry.value, entry.revision) == (other_key, &other.value, other.revision)
            && [0, entry.version].contains(&other.version)
    };
    (expected.count, expected.deleted, expected.entries.len())
        == (observed.count, observed.deleted, observed.entries.len())
        && expected
            .entries
            .iter()
            .zip(&observed.entries)
            .all(same_entry)
}

impl Request {
    pub(super) fn is_read_only(&self) -> bool {
        let reads = |operations: &[Operation]| {
            operations
                .iter()
                .all(|operation| matches!(operation, Operation::Range { .. }))
        };
        matches!(self, Request::Txn { success, failure, .. } if reads(success) && reads(failure))
    }
}

#[derive(Clone, Copy)]
pub(super) struct Store {
    /// Whether the model tracks key versions. If false, every key stays at version 1.
    pub(super) counts_versions: bool,
}

impl Model for Store {
    type State = State;
    type Input = Request;
    type Output = Response;

    fn init(&self) -> State {
        State {
            revision: 1,
            entries: BTreeMap::new(),
            leases: BTreeSet::new(),
        }
    }

    fn step(
        &self,
        before: &State,
        request: &Request,
        response: Option<&Response>,
    ) -> Option<State> {
        let (mut state, next) = (before.clone(), before.revision + 1);
        match request {
            Request::Txn {
                conditions,
                success,
                failure,
            } => {
                let failed = !conditions.iter().all(|condition| before.holds(condition));
                let operations = if failed { failure } else { success };
                if response.is_some_and(|response| {
                    response.failed != failed || response.results.len() != operations.len()
                }) {
                    return None;
                }
                for (index, operation) in operations.iter().enumerate() {
                    let result = state.apply(operation, next, *self)?;
                    if response
                        .is_some_and(|response| !same_result(&result, &response.results[index]))
                    {
                        return None;
                    }
                }
            }
            Request::LeaseGrant(lease) => _ = state.leases.insert(*lease),
            Request::LeaseRevoke(lease) => {
                state.leases.remove(lease);
                state
                    .entries
                    .retain(|_, entry| *lease == 0 || entry.lease != *lease);
                if state.entries.len() != before.entries.len() {
                    state.revision = next;
                }
            }
        }
        response
            .is_none_or(|response| response.revision < 1 || response.revision == state.revision)
            .then_some(state)
    }

    fn op_kind(&self, request: &Request, _: Option<&Response>) -> OpKind {
        if request.is_read_only() {
            OpKind::Observes
        } else {
            OpKind::Changes
        }
    }

    /// Returns true if the store is already past the response's revision, since revisions never
    /// decrease.
    fn is_unreachable(&self, state: &State, _: &Request, response: &Response) -> bool {
        (1..state.revision).contains(&response.revision)
    }

    fn show_state(&self, state: &State) -> String {
        format!(
            "{} at revision {}",
            show_entries(state.entries.iter()),
            state.revision
        )
    }

    fn show_call(&self, request: &Request, response: Option<&Response>) -> String {
        let mut text = match request {
            Request::Txn {
                conditions,
                success,
                ..
            } if conditions.is_empty() => show_operations(success),
            Request::Txn {
                conditions,
                success,
                failure,
            } => {
                let condition = |Condition {
                                     key,
                                     revision,
                                     version,
                                 }: &Condition| match version {
                    1.. => format!("version({}) = {version}", Value::text(key)),
                    _ => format!("revision({}) = {revision}", Value::text(key)),
                };
                let conditions: Vec<String> = conditions.iter().map(condition).collect();
                format!(
                    "if {} then {} else {}",
                    conditions.join(" and "),
                    show_operations(success),
                    show_operations(failure)
                )
            }
            Request::LeaseGrant(lease) => format!("grant lease {lease}"),
            Request::LeaseRevoke(lease) => format!("revoke lease {lease}"),
        };
        let Some(response) = response else {
            return text;
        };
        let mut parts: Vec<String> = response
            .failed
            .then(|| "condition false".to_string())
            .into_iter()
            .collect();
        if let Request::Txn {
            success, failure, ..
        } = request
        {
            for (operation, result) in if response.failed { failure } else { success }
                .iter()
                .zip(&response.results)
            {
                match operation {
                    Operation::Range { .. } => parts.push(show_entries(
                        result.entries.iter().map(|(key, entry)| (key, entry)),
                    )),
                    Operation::Delete { .. } => parts.push(format!("{} deleted", result.deleted)),
                    Operation::Put { .. } => {}
                }
            }
        }
        parts.extend((response.revision > 0).then(|| format!("revision {}", response.revision)));
        if !parts.is_empty() {
            text = format!("{text}: {}", parts.join(", "));
        }
        text
    }
}

fn show_operations(operations: &[Operation]) -> String {
    let show = |operation: &Operation| match operation {
        Operation::Range { start, end, .. } if end.is_empty() => {
            format!("get {}", Value::text(start))
        }
        Operation::Range { start, end, .. } => {
            format!("range {}..{}", Value::text(start), Value::text(end))
        }
        Operation::Put { key, value, .. } => format!("put {}={value}", Value::text(key)),
        Operation::Delete { key } => format!("delete {}", Value::text(key)),
    };
    if operations.is_empty() {
        "nothing".into()
    } else {
        operations.iter().map(show).collect::<Vec<_>>().join("; ")
    }
}

fn show_entries<'e>(entries: impl Iterator<Item = (&'e Arc<str>, &'e Entry)>) -> String {
    let entries: Vec<String> = entries
        .map(|(key, entry)| format!("{}={}@{}", Value::text(key), entry.value, entry.revision))
        .collect();
    format!("{{{}}}", entries.join(" "))
}
