//! Collects what the responses imply about each key at each revision.

use super::{
    keys::{Change, Field, Key, Keys, Test},
    real_time::{created, reported},
    stop::Stop,
};
use crate::robustness::store::{
    Entry, KeyRange, Operation, OperationResult, Record, Request, Response,
};
use squall_collections::DynSort;
use squall_linear::Value;
use std::{collections::BTreeMap, ops::Range};

/// Something that the response of `call` implies about `revision`.
#[derive(Clone, Copy)]
pub(super) struct Fact<T> {
    pub(super) call: usize,
    pub(super) revision: i64,
    pub(super) what: T,
}

impl Fact<()> {
    fn at(call: usize, revision: i64) -> Self {
        Fact {
            call,
            revision,
            what: (),
        }
    }
}

impl<T> Fact<T> {
    fn with<U>(&self, what: U) -> Fact<U> {
        Fact {
            call: self.call,
            revision: self.revision,
            what,
        }
    }
}

/// A requirement on several keys together.
pub(super) enum Joint {
    /// Exactly this many keys exist in the range, apart from the listed ones.
    Count(usize, Range<Key>, Vec<Key>),
    /// At least one of the tests passes.
    Any(Vec<(Key, Test)>),
}

/// A read of what some revision put.
pub(super) struct Sighting<'r> {
    pub(super) call: usize,
    key: &'r str,
    /// The value, unless only keys were read.
    value: Option<&'r Value>,
}

impl Sighting<'_> {
    pub(super) fn is_result_of(&self, operations: &[Operation]) -> bool {
        let writes_key = |it: &&Operation| it.written_key().is_some_and(|key| &**key == self.key);
        matches!(operations.iter().rfind(writes_key),
            Some(Operation::Put { value, .. }) if self.value.is_none_or(|read| read == value))
    }

    pub(super) fn describe(&self) -> String {
        let value = self.value.map(|value| format!("={value}"));
        format!("{}{}", Value::text(self.key), value.unwrap_or_default())
    }
}

pub(super) struct Evidence<'r> {
    pub(super) records: &'r [Record],
    pub(super) keys: Keys<'r>,
    /// The call that claims each revision.
    pub(super) writers: BTreeMap<i64, usize>,
    /// The distinct sightings of each modification revision.
    pub(super) sightings: BTreeMap<i64, Vec<Sighting<'r>>>,
    /// The acknowledged changes of each key, in revision order.
    pub(super) changes: Vec<Vec<Fact<Change>>>,
    pub(super) joints: Vec<Fact<Joint>>,
    tests: Vec<Vec<Fact<Test>>>,
    /// Runs of several keys that a range did not return.
    absences: Vec<Fact<Range<Key>>>,
}

/// The writes of a transaction to one key so far.
#[derive(Default)]
struct OwnWrite<'r> {
    /// The last value, or `None` after a deletion.
    value: Option<&'r Value>,
    /// The number of puts since the last deletion.
    puts: i64,
    was_deleted: bool,
}

type OwnWrites<'r> = BTreeMap<Key, OwnWrite<'r>>;

/// Fails unless the response of `call` fits its own request.
fn require(fits: bool, call: usize) -> Result<(), Stop> {
    let why = "no store gives this response to this request";
    fits.then_some(())
        .ok_or_else(|| Stop::contradiction(call, call, why.to_string()))
}

impl<'r> Evidence<'r> {
    pub(super) fn collect(records: &'r [Record]) -> Result<Self, Stop> {
        let keys = Keys::new(records);
        let mut evidence = Evidence {
            records,
            writers: BTreeMap::new(),
            sightings: BTreeMap::new(),
            changes: vec![vec![]; keys.count()],
            joints: vec![],
            tests: vec![vec![]; keys.count()],
            absences: vec![],
            keys,
        };
        for (call, record) in records.iter().enumerate() {
            if let Some(response) = record
                .output
                .as_ref()
                .filter(|_| reported(record).is_some())
            {
                evidence.add(call, response)?;
            }
        }
        for changes in &mut evidence.changes {
            changes.dyn_sort_by_key(|change| change.revision);
        }
        evidence.check_sightings()?;
        Ok(evidence)
    }

    /// Returns the tests that `key` must pass, in revision order.
    pub(super) fn tests(&self, key: Key) -> Vec<Fact<Test>> {
        let mut tests = self.tests[key].clone();
        let absences = self.absences.iter().filter(|it| it.what.contains(&key));
        tests.extend(absences.map(|it| it.with(Test::exists(false))));
        tests.dyn_sort_by_key(|test| test.revision);
        tests
    }

    fn add(&mut self, call: usize, response: &'r Response) -> Result<(), Stop> {
        let after = Fact::at(call, response.revision);
        match &self.records[call].input {
            Request::Txn { .. } => self.add_txn(after, response)?,
            Request::ReadAt(revision, range) => {
                self.add_range(
                    Fact::at(call, *revision),
                    range,
                    &response.results[0],
                    &OwnWrites::new(),
                )?;
            }
            Request::LeaseRevoke(lease) => {
                for key in self.keys.attached_to(*lease) {
                    self.tests[key].push(after.with(Test(Field::Lease, *lease, false)));
                }
                if let Some(key) = self.keys.of_lease(*lease) {
                    self.changes[key].push(after.with(Change::Put { lease: 0 }));
                }
            }
            Request::LeaseGrant(_) | Request::Compact(_) => {}
        }
        Ok(())
    }

    fn add_txn(&mut self, after: Fact<()>, response: &'r Response) -> Result<(), Stop> {
        let (call, record, mut before) = (after.call, &self.records[after.call], after);
        let operations = record.input.branch(response.failed);
        require(operations.len() == response.results.len(), call)?;
        if let Some(revision) = created(record) {
            before.revision -= 1;
            if let Some(other) = self.writers.insert(revision, call) {
                let why = format!("two writes created revision {revision}");
                return Err(Stop::contradiction(call, other, why));
            }
        }
        self.add_conditions(before, &record.input, response.failed);
        let mut own = OwnWrites::new();
        for (operation, result) in operations.iter().zip(&response.results) {
            self.add_operation(before, operation, result, &mut own)?;
            if let Some((key, change)) = self.keys.change(operation)
                && (change != Change::Delete || result.deleted > 0)
            {
                self.changes[key].push(after.with(change));
            }
        }
        Ok(())
    }

    /// Adds what a result implies about the store `before` the operation's transaction.
    fn add_operation(
        &mut self,
        before: Fact<()>,
        operation: &'r Operation,
        result: &'r OperationResult,
        own: &mut OwnWrites<'r>,
    ) -> Result<(), Stop> {
        let deleted = match operation {
            Operation::Range(range) => {
                self.add_range(before, range, result, own)?;
                false
            }
            Operation::Put { key, value, lease } => {
                let write = own.entry(self.keys.named(key)).or_default();
                (write.value, write.puts) = (Some(value), write.puts + 1);
                if !self
                    .keys
                    .may_be_granted(*lease, self.records[before.call].returned)
                {
                    let why = format!("no request can have granted lease {lease} by then");
                    return Err(Stop::impossible(before.call, why));
                }
                if let Some(key) = self.keys.of_lease(*lease) {
                    self.tests[key].push(before.with(Test::exists(false)));
                }
                false
            }
            Operation::Delete { key } => {
                let key = self.keys.named(key);
                let earlier = own.insert(
                    key,
                    OwnWrite {
                        was_deleted: true,
                        ..OwnWrite::default()
                    },
                );
                if earlier.is_none() {
                    self.tests[key].push(before.with(Test::exists(result.deleted > 0)));
                }
                earlier.map_or(result.deleted > 0, |write| write.value.is_some())
            }
        };
        require(result.deleted == i64::from(deleted), before.call)
    }

    fn add_conditions(&mut self, at: Fact<()>, request: &Request, failed: bool) {
        let tests = request
            .conditions()
            .iter()
            .map(|it| self.keys.test(it, !failed));
        if failed && tests.len() != 1 {
            self.joints.push(at.with(Joint::Any(tests.collect())));
        } else {
            tests.for_each(|(key, test)| self.tests[key].push(at.with(test)));
        }
    }

    fn add_range(
        &mut self,
        at: Fact<()>,
        range: &KeyRange,
        result: &'r OperationResult,
        own: &OwnWrites<'_>,
    ) -> Result<(), Stop> {
        let limit = if range.limit > 0 {
            range.limit
        } else {
            i64::MAX
        };
        require(
            result.entries.len() as i64 == result.count.min(limit),
            at.call,
        )?;
        let mut rest = self.keys.within(range);
        for (name, entry) in &result.entries {
            let key = self.keys.named(name);
            require(rest.contains(&key), at.call)?;
            self.add_count(at, 0, rest.start..key, own)?;
            rest.start = key + 1;
            let value = (!range.keys_only).then_some(&entry.value);
            match own.get(&key) {
                Some(write) => {
                    require(
                        write
                            .value
                            .is_some_and(|put| value.is_none_or(|read| read == put)),
                        at.call,
                    )?;
                    self.add_own_entry(at, key, entry, write)?;
                }
                None => self.add_entry(
                    at,
                    key,
                    entry,
                    Sighting {
                        call: at.call,
                        key: name,
                        value,
                    },
                )?,
            }
        }
        self.add_count(at, result.count as usize - result.entries.len(), rest, own)
    }

    fn add_entry(
        &mut self,
        at: Fact<()>,
        key: Key,
        entry: &Entry,
        sighting: Sighting<'r>,
    ) -> Result<(), Stop> {
        let (read, modified) = (at.revision, entry.revision);
        if !(2..=read).contains(&modified) {
            let why = format!("at revision {read}, no key has modification revision {modified}");
            return Err(Stop::contradiction(at.call, at.call, why));
        }
        self.tests[key].push(at.with(Test(Field::Revision, modified, true)));
        if entry.version != 0 {
            self.tests[key].push(at.with(Test(Field::Version, entry.version, true)));
        }
        let known = self.sightings.entry(modified).or_default();
        if !known
            .iter()
            .any(|it| (it.key, it.value) == (sighting.key, sighting.value))
        {
            known.push(sighting);
        }
        Ok(())
    }

    /// Adds a transaction's read of its own put, which reveals only the earlier version.
    fn add_own_entry(
        &mut self,
        before: Fact<()>,
        key: Key,
        entry: &Entry,
        write: &OwnWrite<'_>,
    ) -> Result<(), Stop> {
        if write.was_deleted {
            require([0, write.puts].contains(&entry.version), before.call)?;
        } else if entry.version != 0 {
            let earlier = entry.version.saturating_sub(write.puts);
            self.tests[key].push(before.with(Test(Field::Version, earlier, true)));
        }
        require(entry.revision == before.revision + 1, before.call)
    }

    /// Adds that exactly `count` of `keys` exist after the transaction's `own` writes.
    fn add_count(
        &mut self,
        at: Fact<()>,
        count: usize,
        keys: Range<Key>,
        own: &OwnWrites<'_>,
    ) -> Result<(), Stop> {
        let own = own.range(keys.clone());
        let put = own
            .clone()
            .filter(|(_, write)| write.value.is_some())
            .count();
        let (written, mut start) = (own.map(|(key, _)| *key), keys.start);
        if count > put {
            self.joints
                .push(at.with(Joint::Count(count - put, keys, written.collect())));
            return Ok(());
        }
        for end in written.chain([keys.end]) {
            match end - start {
                0 => {}
                1 => self.tests[start].push(at.with(Test::exists(false))),
                _ => self.absences.push(at.with(start..end)),
            }
            start = end + 1;
        }
        require(count == put, at.call)
    }

    fn check_sightings(&self) -> Result<(), Stop> {
        for (revision, &writer) in &self.writers {
            let Record {
                input, output, id, ..
            } = &self.records[writer];
            let operations = input.branch(output.as_ref().is_some_and(|it| it.failed));
            let mut sightings = self.sightings.get(revision).into_iter().flatten();
            if let Some(wrong) = sightings.find(|it| !it.is_result_of(operations)) {
                let read = wrong.describe();
                let why = format!("call {id} created revision {revision}, and did not put {read}");
                return Err(Stop::contradiction(wrong.call, writer, why));
            }
        }
        Ok(())
    }
}
