//! A sequential model of etcd, against which records from etcd's robustness tests are checked. It
//! has keys with revisions and versions, transactions, leases and compaction.

use squall_linear::{Call, Model, OpKind, Value};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub(super) type Record = Call<Request, Response>;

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
    /// A read of the keys as they were at a revision.
    ReadAt(i64, KeyRange),
    /// Discards the revisions below this one.
    Compact(i64),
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
pub(super) struct KeyRange {
    pub(super) start: Arc<str>,
    pub(super) end: Arc<str>,
    pub(super) limit: i64,
    pub(super) keys_only: bool,
}

impl KeyRange {
    pub(super) fn contains(&self, key: &str) -> bool {
        match &*self.end {
            "" => key == &*self.start,
            end => key >= &*self.start && (end == "\0" || key < end),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Operation {
    Range(KeyRange),
    Put {
        key: Arc<str>,
        value: Value,
        lease: i64,
    },
    Delete {
        key: Arc<str>,
    },
}

impl Operation {
    pub(super) fn written_key(&self) -> Option<&Arc<str>> {
        match self {
            Operation::Put { key, .. } | Operation::Delete { key } => Some(key),
            Operation::Range(_) => None,
        }
    }
}

/// The reason why the revision in a read or compaction was not available.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    Compacted,
    Future,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Response {
    /// The store's revision, as reported in the response. A number below 1 means that the revision
    /// is not checked: etcd's robustness tests record one if the revision need not be linearizable.
    pub(super) revision: i64,
    /// Whether one of the transaction's conditions was false.
    pub(super) failed: bool,
    pub(super) results: Vec<OperationResult>,
    pub(super) rejection: Option<Rejection>,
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
    /// The revision of the last compaction, or -1.
    compacted: i64,
    entries: Arc<BTreeMap<Arc<str>, Entry>>,
    leases: Arc<BTreeSet<i64>>,
    /// The revision and index of each of [`Store::past_reads`] whose result differs from what the
    /// store held at that revision. This takes the place of the store's whole past.
    misreads: Vec<(i64, usize)>,
}

impl State {
    fn read(&self, range: &KeyRange) -> OperationResult {
        let mut result = OperationResult::default();
        let from_start = self.entries.range(range.start.clone()..);
        for (key, entry) in from_start.take_while(|(key, _)| range.contains(key)) {
            result.count += 1;
            if range.limit <= 0 || result.count <= range.limit {
                let mut entry = entry.clone();
                if range.keys_only {
                    entry.value = Value::text("");
                }
                result.entries.push((key.clone(), entry));
            }
        }
        result
    }

    fn rejection(&self, request: &Request) -> Option<Rejection> {
        let (revision, max_compacted) = request.named_revision()?;
        if self.compacted > max_compacted {
            return Some(Rejection::Compacted);
        }
        (revision > self.revision).then_some(Rejection::Future)
    }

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
        store: &Store,
    ) -> Option<OperationResult> {
        let mut result = OperationResult::default();
        match operation {
            Operation::Range(range) => result = self.read(range),
            Operation::Put { lease, .. } if *lease != 0 && !self.leases.contains(lease) => {
                return None;
            }
            Operation::Put { key, value, lease } => {
                let version = self
                    .entries
                    .get(key)
                    .map_or(1, |entry| entry.version + i64::from(store.counts_versions));
                Arc::make_mut(&mut self.entries).insert(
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
                if Arc::make_mut(&mut self.entries).remove(key).is_some() {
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
    /// Returns the operations of both branches of a transaction.
    pub(super) fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.branch(false).iter().chain(self.branch(true))
    }

    /// Returns the operations that a transaction runs if its conditions have `failed`, or not.
    pub(super) fn branch(&self, failed: bool) -> &[Operation] {
        let Request::Txn {
            success, failure, ..
        } = self
        else {
            return &[];
        };
        if failed { failure } else { success }
    }

    pub(super) fn conditions(&self) -> &[Condition] {
        let Request::Txn { conditions, .. } = self else {
            return &[];
        };
        conditions
    }

    /// Returns the revision that the request names, and the highest compacted revision with which
    /// it succeeds.
    pub(super) fn named_revision(&self) -> Option<(i64, i64)> {
        match *self {
            Request::ReadAt(revision, _) => Some((revision, revision)),
            Request::Compact(revision) => Some((revision, revision.saturating_sub(1))),
            Request::Txn { .. } | Request::LeaseGrant(_) | Request::LeaseRevoke(_) => None,
        }
    }

    pub(super) fn is_read_only(&self) -> bool {
        matches!(self, Request::Txn { .. } | Request::ReadAt(..))
            && self
                .operations()
                .all(|operation| operation.written_key().is_none())
    }
}

#[derive(Default)]
pub(super) struct Store<'r> {
    /// Whether the model tracks key versions. If false, every key stays at version 1.
    counts_versions: bool,
    /// The history's reads at each revision, with their results.
    past_reads: BTreeMap<i64, Vec<(&'r KeyRange, &'r OperationResult)>>,
}

impl<'r> Store<'r> {
    /// Returns the model for `records` and their subsets.
    pub(super) fn new(records: &'r [Record]) -> Self {
        let mut store = Store::default();
        for Call { input, output, .. } in records {
            store.counts_versions |= input.conditions().iter().any(|it| it.version > 0);
            for result in output.iter().flat_map(|response| &response.results) {
                store.counts_versions |= result.entries.iter().any(|(_, it)| it.version != 0);
                if let Request::ReadAt(revision, range) = input {
                    store
                        .past_reads
                        .entry(*revision)
                        .or_default()
                        .push((range, result));
                }
            }
        }
        store
    }

    /// Compares a state that has just reached its revision with the reads at that revision.
    fn record_misreads(&self, state: &mut State) {
        let reads = self.past_reads.get(&state.revision).into_iter().flatten();
        for (index, (range, result)) in reads.enumerate() {
            if !same_result(&state.read(range), result) {
                state.misreads.push((state.revision, index));
            }
        }
    }

    /// Applies a request that is not rejected. Returns `None` if it cannot have these results.
    fn execute(
        &self,
        state: &mut State,
        request: &Request,
        response: Option<&Response>,
    ) -> Option<()> {
        let next = state.revision + 1;
        match request {
            Request::Txn { conditions, .. } => {
                let failed = !conditions.iter().all(|condition| state.holds(condition));
                let operations = request.branch(failed);
                if response
                    .is_some_and(|it| it.failed != failed || it.results.len() != operations.len())
                {
                    return None;
                }
                for (index, operation) in operations.iter().enumerate() {
                    let result = state.apply(operation, next, self)?;
                    if response.is_some_and(|it| !same_result(&result, &it.results[index])) {
                        return None;
                    }
                }
            }
            Request::LeaseGrant(lease) => _ = Arc::make_mut(&mut state.leases).insert(*lease),
            Request::LeaseRevoke(lease) => {
                Arc::make_mut(&mut state.leases).remove(lease);
                if *lease != 0 && state.entries.values().any(|entry| entry.lease == *lease) {
                    Arc::make_mut(&mut state.entries).retain(|_, entry| entry.lease != *lease);
                    state.revision = next;
                }
            }
            Request::ReadAt(revision, range) => {
                let read = response.map(|response| (range, &response.results[0]));
                let mut misreads = state.misreads.iter().filter(|(at, _)| at == revision);
                if misreads.any(|(at, index)| Some(self.past_reads[at][*index]) == read) {
                    return None;
                }
            }
            Request::Compact(revision) => state.compacted = *revision,
        }
        if state.revision == next {
            self.record_misreads(state);
        }
        Some(())
    }
}

impl Model for Store<'_> {
    type State = State;
    type Input = Request;
    type Output = Response;

    fn init(&self) -> State {
        let mut state = State {
            revision: 1,
            compacted: -1,
            entries: Arc::default(),
            leases: Arc::default(),
            misreads: vec![],
        };
        self.record_misreads(&mut state);
        state
    }

    fn step(
        &self,
        before: &State,
        request: &Request,
        response: Option<&Response>,
    ) -> Option<State> {
        let (mut state, rejection) = (before.clone(), before.rejection(request));
        if rejection != response.and_then(|response| response.rejection) {
            return None;
        }
        if rejection.is_none() {
            self.execute(&mut state, request, response)?;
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
            Request::ReadAt(revision, range) => {
                format!("{} at revision {revision}", show_range(range))
            }
            Request::Compact(revision) => format!("compact to revision {revision}"),
        };
        let Some(response) = response else {
            return text;
        };
        let mut parts: Vec<String> = response
            .failed
            .then(|| "condition false".to_string())
            .into_iter()
            .collect();
        for (index, result) in response.results.iter().enumerate() {
            match request.branch(response.failed).get(index) {
                Some(Operation::Range(_)) | None => parts.push(show_result(result)),
                Some(Operation::Delete { .. }) => parts.push(format!("{} deleted", result.deleted)),
                Some(Operation::Put { .. }) => {}
            }
        }
        parts.extend(response.rejection.map(|rejection| match rejection {
            Rejection::Compacted => "already compacted".to_string(),
            Rejection::Future => "a future revision".to_string(),
        }));
        parts.extend((response.revision > 0).then(|| format!("revision {}", response.revision)));
        if !parts.is_empty() {
            text = format!("{text}: {}", parts.join(", "));
        }
        text
    }
}

fn show_range(KeyRange { start, end, .. }: &KeyRange) -> String {
    match &**end {
        "" => format!("get {}", Value::text(start)),
        end => format!("range {}..{}", Value::text(start), Value::text(end)),
    }
}

fn show_result(result: &OperationResult) -> String {
    let entries = show_entries(result.entries.iter().map(|(key, entry)| (key, entry)));
    if result.count == result.entries.len() as i64 {
        return entries;
    }
    format!("{entries} of {} keys", result.count)
}

fn show_operations(operations: &[Operation]) -> String {
    let show = |operation: &Operation| match operation {
        Operation::Range(range) => show_range(range),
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
