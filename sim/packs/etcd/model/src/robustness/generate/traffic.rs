//! Draws requests of every kind that etcd's robustness tests check.

use super::server::{Server, int};
use serde_json::{Value as Json, json};
use squall_history::SeededStream;

pub(super) struct Traffic {
    pub(super) rng: SeededStream,
    pub(super) keys: u64,
    /// The last number that was used as a value or a lease.
    pub(super) serial: i64,
    /// The lease that was granted last, until its revocation is requested.
    pub(super) lease: Option<i64>,
}

fn txn(conditions: Vec<Json>, success: Vec<Json>, failure: Vec<Json>) -> Json {
    json!({"Type": "txn", "Txn": {
        "Conditions": conditions, "OperationsOnSuccess": success, "OperationsOnFailure": failure
    }})
}

fn delete(key: &str) -> Json {
    json!({"Type": "delete-operation", "Delete": {"Key": key}})
}

impl Traffic {
    pub(super) fn request(&mut self, server: &Server) -> Json {
        let recent = (server.revision + 1
            - self.rng.below(server.revision.min(30) as u64 + 1) as i64)
            .max(1);
        match self.rng.below(100) {
            0..32 => json!({"Type": "range", "Range": self.range(0)}),
            32..47 => json!({"Type": "range", "Range": self.range(recent)}),
            47..50 => json!({"Type": "compact", "Compact": {"Revision": recent}}),
            50..55 if self.lease.is_none() => {
                self.serial += 1;
                json!({"Type": "leaseGrant", "LeaseGrant": {"LeaseID": self.serial}})
            }
            _ => self.write(server),
        }
    }

    pub(super) fn write(&mut self, server: &Server) -> Json {
        let key = self.key();
        let plain = |operation| txn(vec![], vec![operation], vec![]);
        match self.rng.below(20) {
            0..2 => plain(delete(&key)),
            2..5 => {
                let get = json!({"Type": "range-operation", "Range": {"Start": key}});
                txn(
                    vec![self.condition(&key, server)],
                    vec![self.put(&key, 0)],
                    vec![get],
                )
            }
            5..7 => {
                let keys: Vec<String> = (0..self.rng.below(3)).map(|_| self.key()).collect();
                let conditions = keys.iter().map(|it| self.condition(it, server)).collect();
                let success = vec![self.put(&key, 0), self.operation(), self.operation()];
                txn(
                    conditions,
                    success,
                    vec![self.operation(), self.operation()],
                )
            }
            7..10 => plain(self.put(&key, self.lease.unwrap_or(0))),
            10..12 if self.lease.is_some() => {
                json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": self.lease.take()}})
            }
            _ => plain(self.put(&key, 0)),
        }
    }

    fn key(&mut self) -> String {
        format!("key{}", self.rng.below(self.keys))
    }

    fn range(&mut self, revision: i64) -> Json {
        let (start, end, limit) = match self.rng.below(10) {
            0 => ("key".to_string(), "kez", 0),
            1 => (self.key(), "kez", self.rng.in_range(1..=3)),
            _ => (self.key(), "", 0),
        };
        json!({"Start": start, "End": end, "Limit": limit, "Revision": revision})
    }

    fn put(&mut self, key: &str, lease: i64) -> Json {
        self.serial += 1;
        let value = json!({"Value": self.serial.to_string()});
        json!({"Type": "put-operation", "Put": {"Key": key, "Value": value, "LeaseID": lease}})
    }

    fn operation(&mut self) -> Json {
        let key = self.key();
        match self.rng.below(3) {
            0 => self.put(&key, 0),
            1 => delete(&key),
            _ => json!({"Type": "range-operation", "Range": self.range(0)}),
        }
    }

    /// Returns a condition that was true a moment ago.
    fn condition(&mut self, key: &str, server: &Server) -> Json {
        let entry = server.get(key, server.revision - self.rng.below(3) as i64);
        match self.rng.below(4) {
            0 => json!({"Key": key, "ExpectedVersion": int(&entry["Version"])}),
            _ => json!({"Key": key, "ExpectedRevision": int(&entry["ModRevision"])}),
        }
    }
}
