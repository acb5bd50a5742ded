//! A correct store that responds in the JSON of etcd's robustness tests. It shares no code with the
//! model, so that each tests the other.

use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};

/// One change of a key: its revision, the key as a read returns it (null if deleted), and its lease.
type Change = (i64, Json, i64);

pub(super) struct Server {
    pub(super) revision: i64,
    compacted: i64,
    keys: BTreeMap<String, Vec<Change>>,
    leases: BTreeSet<i64>,
}

pub(super) fn int(value: &Json) -> i64 {
    value.as_i64().unwrap_or(0)
}

fn text(value: &Json) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Json) -> impl Iterator<Item = &Json> {
    value.as_array().into_iter().flatten()
}

impl Server {
    pub(super) fn new() -> Server {
        Server {
            revision: 1,
            compacted: -1,
            keys: BTreeMap::new(),
            leases: BTreeSet::new(),
        }
    }

    /// Returns a key as it was at `revision`, or null if it was absent.
    pub(super) fn get(&self, key: &str, revision: i64) -> &Json {
        let mut changes = self.keys.get(key).into_iter().flatten();
        changes
            .rfind(|change| change.0 <= revision)
            .map_or(&Json::Null, |change| &change.1)
    }

    pub(super) fn respond(&mut self, request: &Json) -> Json {
        let compacted = || json!({"ClientError": "mvcc: required revision has been compacted"});
        let named = int(&request["Range"]["Revision"]) + int(&request["Compact"]["Revision"]);
        if named > self.revision {
            return json!({"ClientError": "mvcc: required revision is a future revision"});
        }
        match text(&request["Type"]) {
            "range" if (1..self.compacted).contains(&named) => compacted(),
            "range" => {
                let revision = if named > 0 { named } else { self.revision };
                json!({"Range": self.range(&request["Range"], revision), "Revision": self.revision})
            }
            "compact" if named <= self.compacted => compacted(),
            "compact" => {
                self.compacted = named;
                json!({"Compact": {}, "Revision": -1})
            }
            "leaseGrant" => {
                self.leases.insert(int(&request["LeaseGrant"]["LeaseID"]));
                json!({"LeaseGrant": {}, "Revision": self.revision})
            }
            "leaseRevoke" => self.revoke(int(&request["LeaseRevoke"]["LeaseID"])),
            _ => self.txn(&request["Txn"]),
        }
    }

    fn range(&self, options: &Json, revision: i64) -> Json {
        let (start, end) = (text(&options["Start"]), text(&options["End"]));
        let keys = self
            .keys
            .range(start.to_string()..)
            .map(|(key, _)| key.as_str());
        let keys = keys.take_while(|key| *key == start || *key < end);
        let mut found: Vec<&Json> = keys.map(|key| self.get(key, revision)).collect();
        found.retain(|entry| !entry.is_null());
        let count = found.len();
        if let limit @ 1.. = int(&options["Limit"]) {
            found.truncate(limit as usize);
        }
        json!({"KVs": found, "Count": count})
    }

    fn revoke(&mut self, lease: i64) -> Json {
        self.leases.remove(&lease);
        let next = self.revision + 1;
        for changes in self.keys.values_mut() {
            if changes.last().is_some_and(|change| change.2 == lease) {
                changes.push((next, Json::Null, 0));
                self.revision = next;
            }
        }
        json!({"LeaseRevoke": {}, "Revision": self.revision})
    }

    fn txn(&mut self, txn: &Json) -> Json {
        let failed = items(&txn["Conditions"]).any(|condition| {
            let entry = self.get(text(&condition["Key"]), self.revision);
            match int(&condition["ExpectedVersion"]) {
                0 => int(&entry["ModRevision"]) != int(&condition["ExpectedRevision"]),
                version => int(&entry["Version"]) != version,
            }
        });
        let branch = &txn[["OperationsOnSuccess", "OperationsOnFailure"][usize::from(failed)]];
        let mut leases = items(branch).map(|operation| int(&operation["Put"]["LeaseID"]));
        if leases.any(|lease| lease != 0 && !self.leases.contains(&lease)) {
            return json!({"Error": "etcdserver: requested lease not found"});
        }
        let next = self.revision + 1;
        let results: Json = items(branch).map(|it| self.apply(it, next)).collect();
        json!({"Txn": {"Failure": failed, "Results": results}, "Revision": self.revision})
    }

    fn apply(&mut self, operation: &Json, next: i64) -> Json {
        let (put, deleted) = (&operation["Put"], text(&operation["Delete"]["Key"]));
        let (key, entry, result) = match text(&operation["Type"]) {
            "range-operation" => return self.range(&operation["Range"], next),
            "put-operation" => {
                let (key, value) = (text(&put["Key"]), &put["Value"]);
                let version = int(&self.get(key, next)["Version"]) + 1;
                let entry =
                    json!({"Key": key, "Value": value, "ModRevision": next, "Version": version});
                (key, entry, json!({}))
            }
            _ if self.get(deleted, next).is_null() => return json!({"Deleted": 0}),
            _ => (deleted, Json::Null, json!({"Deleted": 1})),
        };
        let changes = self.keys.entry(key.to_string()).or_default();
        changes.push((next, entry, int(&put["LeaseID"])));
        self.revision = next;
        result
    }
}
