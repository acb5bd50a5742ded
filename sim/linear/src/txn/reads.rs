//! Resolves each read to a version, and finds the anomalies that need no dependency graph.

use super::{
    level::Strength,
    parse::{NONE, Step, Txns, Workload, elements, error},
    versions::{Read, Versions, Write, WriteIndex},
};
use crate::{conversion::UnsupportedCall, isolation::Anomaly, raw::Value};

/// The maximum number of anomalies reported for one kind.
const EXAMPLES_MAX: usize = 8;

/// The maximum number of list elements in a message.
const ELEMENTS_MAX: usize = 40;

/// The anomalies found so far.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) anomalies: Vec<Anomaly>,
    /// The number of anomalies that were left out because `EXAMPLES_MAX` of their kind had already
    /// been recorded.
    pub(super) omitted: u64,
}

/// The current transaction's accesses to one key.
#[derive(Clone, Copy)]
struct Local<'h> {
    txn: u32,
    /// The transaction's most recent write to the key so far, or `NONE`. `last` is its final write
    /// to the key.
    latest: u32,
    last: u32,
    /// The result of the transaction's previous read of the key, and the value of `latest` at the
    /// time of that read.
    read: Option<(&'h Value, u32)>,
}

impl Local<'_> {
    const UNUSED: Self = Local {
        txn: NONE,
        latest: NONE,
        last: NONE,
        read: None,
    };
}

/// The longest list read from a key, which gives the order of its appends.
#[derive(Clone)]
struct Longest<'h> {
    writes: Vec<u32>,
    txn: u32,
    value: &'h Value,
    /// Whether another read has contradicted this order of appends. A contradiction is reported
    /// only once per key.
    contradicted: bool,
}

struct Resolver<'t, 'h> {
    txns: &'t Txns<'h>,
    strength: Strength,
    versions: Versions,
    index: WriteIndex<'h>,
    findings: Findings,
    /// The transaction being resolved. `cursor` is the index of the next write to process.
    txn: u32,
    cursor: u32,
    longest: Vec<Longest<'h>>,
    /// For each write, the sequence number of the most recent read that returned a list containing
    /// the written value.
    stamps: Vec<u32>,
    stamp: u32,
    /// The committed writes whose values occur in the list that the current read returned.
    list: Vec<u32>,
}

/// Resolves all reads. A read that is itself an anomaly is reported and contributes no
/// dependencies.
pub(super) fn resolve(
    txns: &Txns<'_>,
    strength: Strength,
) -> Result<(Versions, Findings), UnsupportedCall> {
    let (versions, index) = Versions::new(txns)?;
    let (lists, appends) = if txns.workload == Workload::ListAppend {
        (txns.keys.len(), versions.writes.len())
    } else {
        (0, 0)
    };
    let longest = vec![
        Longest {
            writes: vec![],
            txn: NONE,
            value: &Value::Nil,
            contradicted: false
        };
        lists
    ];
    let (findings, stamps) = (Findings::default(), vec![0; appends]);
    let mut resolver = Resolver {
        txns,
        strength,
        versions,
        index,
        findings,
        txn: 0,
        cursor: 0,
        longest,
        stamps,
        stamp: 0,
        list: vec![],
    };
    let mut locals = vec![Local::UNUSED; txns.keys.len()];
    for txn in 0..txns.len() {
        resolver.transaction(txn, &mut locals)?;
    }
    resolver.link_lists();
    if strength >= Strength::Snapshot {
        resolver.link_updates();
    }
    Ok((resolver.versions, resolver.findings))
}

impl<'h> Resolver<'_, 'h> {
    fn transaction(&mut self, txn: u32, locals: &mut [Local<'h>]) -> Result<(), UnsupportedCall> {
        let txns = self.txns;
        self.txn = txn;
        for write in self.versions.writes[self.cursor as usize..]
            .iter()
            .take_while(|write| write.txn == txn)
        {
            locals[write.key as usize] = Local {
                txn,
                last: write.last,
                ..Local::UNUSED
            };
        }
        for step in txns.steps_of(txn) {
            let local = &mut locals[step.key as usize];
            if local.txn != txn {
                *local = Local {
                    txn,
                    ..Local::UNUSED
                };
            }
            if step.writes {
                local.latest = self.cursor;
                self.cursor += 1;
                continue;
            }
            let version = match txns.workload {
                Workload::RwRegister => self.register(step, local),
                Workload::ListAppend => {
                    let Some(list) = elements(step.value) else {
                        let what = format!(
                            "read {} from key {}; expected a list or nil",
                            step.value, txns.keys[step.key as usize]
                        );
                        return Err(error(txns.call(txn), what));
                    };
                    self.list(step, list, local)
                }
            };
            let update = if local.last == local.latest {
                NONE
            } else {
                local.last
            };
            self.versions.reads.extend(version.map(|version| Read {
                txn,
                version,
                update,
            }));
            local.read = Some((step.value, local.latest));
        }
        Ok(())
    }

    fn report(&mut self, kind: &'static str, txns: &[u32], text: impl FnOnce(&Self) -> String) {
        if self
            .findings
            .anomalies
            .iter()
            .filter(|anomaly| anomaly.kind == kind)
            .count()
            == EXAMPLES_MAX
        {
            self.findings.omitted += 1;
            return;
        }
        let mut calls: Vec<_> = txns.iter().map(|txn| self.txns.id(*txn)).collect();
        calls.dedup();
        let steps = vec![text(self)];
        self.findings.anomalies.push(Anomaly { kind, steps, calls });
    }

    /// Reports `read`, a read by the current transaction, as an anomaly and returns `None`. `other`
    /// is the other transaction involved, if there is one.
    fn reject<T>(
        &mut self,
        kind: &'static str,
        read: &Step<'h>,
        other: Option<u32>,
        problem: impl FnOnce(&Self) -> String,
    ) -> Option<T> {
        self.report(kind, &[other.unwrap_or(self.txn), self.txn], |this| {
            let (reader, key) = (this.txns.id(this.txn), this.txns.keys[read.key as usize]);
            format!(
                "call {reader} read {} from key {key}, but {}",
                abbreviate(read.value),
                problem(this)
            )
        });
        None
    }

    /// Finds the write of a value that was read, and checks that the reader may observe it.
    fn source(&mut self, read: &Step<'h>, value: &'h Value) -> Option<u32> {
        let wrote = self.txns.workload.wrote();
        let Some(&id) = self.index.get(&(read.key, value)) else {
            return self.reject("unwritten", read, None, |_| {
                format!("no transaction {wrote} {value}")
            });
        };
        let writer = self.versions.writes[id as usize].txn;
        if writer == self.txn && id >= self.cursor {
            return self.reject("future-read", read, None, |_| {
                format!("the same transaction {wrote} {value} only after that read")
            });
        }
        if !self.versions.committed[writer as usize] && self.strength >= Strength::Committed {
            if self.txns.is_aborted(writer) {
                return self.reject("G1a", read, Some(writer), |this| {
                    format!(
                        "call {}, which {wrote} {value}, aborted",
                        this.txns.id(writer)
                    )
                });
            }
            self.versions.committed[writer as usize] = true;
        }
        Some(id)
    }

    /// Returns `version`, or reports an intermediate read (G1b) and returns `None`. A read is
    /// intermediate if another transaction wrote `version` and later wrote the same key again. Read
    /// uncommitted allows such reads.
    fn unless_intermediate(&mut self, read: &Step<'h>, version: u32) -> Option<u32> {
        match self.versions.writes.get(version as usize).copied() {
            Some(write)
                if write.txn != self.txn
                    && write.last != version
                    && self.strength >= Strength::Committed =>
            {
                self.reject("G1b", read, Some(write.txn), |this| {
                    let (writer, last) = (
                        this.txns.id(write.txn),
                        this.versions.value(this.txns, write.last),
                    );
                    format!(
                        "that value is an intermediate state of call {writer}; call {writer} later \
                         {} {last}",
                        this.txns.workload.wrote()
                    )
                })
            }
            _ => Some(version),
        }
    }

    fn register(&mut self, read: &Step<'h>, local: &Local<'h>) -> Option<u32> {
        let version = if *read.value == Value::Nil {
            self.versions.initial(read.key)
        } else {
            self.source(read, read.value)?
        };
        let own = (local.latest != NONE).then(|| self.versions.value(self.txns, local.latest));
        if let Some(expected) = own.or(local.read.map(|(value, _)| value))
            && expected != read.value
            && self.strength >= Strength::Snapshot
        {
            let verb = if own.is_some() { "written" } else { "read" };
            return self.reject("internal", read, None, |_| {
                format!("it had just {verb} {expected}")
            });
        }
        let version = self.unless_intermediate(read, version)?;
        // A read of the transaction's own write, or of an uncommitted one, creates no dependency.
        let orders = |write: &Write| {
            write.txn != self.txn
                && write.last == version
                && self.versions.committed[write.txn as usize]
        };
        self.versions
            .writes
            .get(version as usize)
            .is_none_or(orders)
            .then_some(version)
    }

    fn list(&mut self, read: &Step<'h>, list: &'h [Value], local: &Local<'h>) -> Option<u32> {
        self.stamp += 1;
        self.list.clear();
        for value in list {
            let id = self.source(read, value)?;
            let write = self.versions.writes[id as usize];
            if std::mem::replace(&mut self.stamps[id as usize], self.stamp) == self.stamp {
                return self.reject("duplicate-elements", read, None, |_| {
                    format!("{value} was appended only once")
                });
            }
            if write.previous != NONE && self.stamps[write.previous as usize] != self.stamp {
                return self.reject("reordered-appends", read, Some(write.txn), |this| {
                    let previous = this.versions.value(this.txns, write.previous);
                    format!(
                        "call {} appended {previous} before {value}",
                        this.txns.id(write.txn)
                    )
                });
            }
            if self.versions.committed[write.txn as usize] {
                self.list.push(id);
            }
        }
        if self.strength >= Strength::Snapshot && !self.is_consistent(list, local) {
            return self.reject("internal", read, None, |_| {
                "that list contradicts the same transaction's earlier reads and appends".to_string()
            });
        }
        let version = self.unless_intermediate(
            read,
            self.list
                .last()
                .copied()
                .unwrap_or(self.versions.initial(read.key)),
        )?;
        let longest = &mut self.longest[read.key as usize];
        if self
            .list
            .iter()
            .zip(&longest.writes)
            .any(|(ours, theirs)| ours != theirs)
        {
            let (other, value) = (longest.txn, longest.value);
            if std::mem::replace(&mut longest.contradicted, true) {
                return None;
            }
            return self.reject("incompatible-order", read, Some(other), |this| {
                format!(
                    "call {} read {}, and neither list is a prefix of the other",
                    this.txns.id(other),
                    abbreviate(value)
                )
            });
        }
        if self.list.len() > longest.writes.len() {
            longest
                .writes
                .extend_from_slice(&self.list[longest.writes.len()..]);
            (longest.txn, longest.value) = (self.txn, read.value);
        }
        Some(version)
    }

    /// Returns whether a list consists of the transaction's previous read, if any, followed by its
    /// appends since then.
    fn is_consistent(&self, mut list: &[Value], local: &Local<'h>) -> bool {
        let mut own = local.latest;
        while own != local.read.map_or(NONE, |(_, latest)| latest) {
            match list.split_last() {
                Some((last, rest)) if last == self.versions.value(self.txns, own) => list = rest,
                _ => return false,
            }
            own = self.versions.writes[own as usize].previous;
        }
        local
            .read
            .is_none_or(|(previous, _)| elements(previous) == Some(list))
    }

    /// Links the appends to each key into a version chain, in the order of the longest list read
    /// from that key.
    fn link_lists(&mut self) {
        for (key, longest) in (0..).zip(std::mem::take(&mut self.longest)) {
            let mut version = self.versions.initial(key);
            for write in longest.writes {
                self.versions.link(version, write);
                version = write;
            }
            // If the list ends in the middle of a transaction, the rest of that transaction comes
            // next.
            if let Some(last) = self
                .versions
                .writes
                .get(version as usize)
                .map(|write| write.last)
                .filter(|last| *last != version)
            {
                self.versions.link(version, last);
            }
        }
    }

    /// If a transaction read a version and then wrote the same key, records that write as the
    /// version's successor. Reports a lost update if two transactions did so for the same version.
    fn link_updates(&mut self) {
        let reads = std::mem::take(&mut self.versions.reads);
        let updates = || reads.iter().filter(|read| read.update != NONE);
        let (mut updaters, mut lost) = (
            vec![NONE; self.versions.next.len()],
            vec![false; self.txns.keys.len()],
        );
        for read in updates() {
            let (other, key) = (
                std::mem::replace(&mut updaters[read.version as usize], read.txn),
                self.versions.key(read.version),
            );
            if other != NONE
                && other != read.txn
                && !std::mem::replace(&mut lost[key as usize], true)
            {
                self.report("lost-update", &[other, read.txn], |this| {
                    let (txns, value) = (this.txns, this.versions.value(this.txns, read.version));
                    let version = match txns.workload {
                        Workload::ListAppend if *value == Value::Nil => {
                            "the empty list".to_string()
                        }
                        Workload::ListAppend => format!("the list ending in {value}"),
                        Workload::RwRegister => value.to_string(),
                    };
                    let (first, second, key) =
                        (txns.id(other), txns.id(read.txn), txns.keys[key as usize]);
                    format!(
                        "calls {first} and {second} both read {version} from key {key}, and both \
                         {} to it",
                        txns.workload.wrote()
                    )
                });
            }
        }
        for read in updates() {
            if !lost[self.versions.key(read.version) as usize] {
                self.versions.link(read.version, read.update);
            }
        }
        self.versions.reads = reads;
    }
}

/// Formats a value, keeping only the end of a long list.
fn abbreviate(value: &Value) -> String {
    match value {
        Value::List(list) if list.len() > ELEMENTS_MAX => {
            let end: Vec<String> = list[list.len() - ELEMENTS_MAX..]
                .iter()
                .map(ToString::to_string)
                .collect();
            format!("[… {}] ({} elements)", end.join(" "), list.len())
        }
        _ => value.to_string(),
    }
}
