//! Summarizes a store's contents for `replay --until`.

use serde_json::{Map, Value, json};
use squall_cluster::{
    mvcc::{Store, range},
    pb::{KeyValue, etcdserverpb::RangeRequest},
};
use squall_collections::DynSort;
use std::collections::BTreeMap;

fn abbreviate(bytes: &[u8]) -> String {
    squall_history::abbreviate(&String::from_utf8_lossy(bytes))
}

/// Returns the name of the lock or election that `kv` is queued for, if any. A queue entry has the
/// key `name/<lease id in hex>` and is attached to that lease.
fn wait_queue_name(kv: &KeyValue) -> Option<String> {
    let (name, lease) = std::str::from_utf8(&kv.key).ok()?.rsplit_once('/')?;
    (kv.lease != 0 && i64::from_str_radix(lease, 16) == Ok(kv.lease)).then(|| name.to_string())
}

/// Returns the store's keys, leases and the wait queues of its locks and elections.
pub(crate) fn contents(applied: u64, store: &Store) -> Value {
    let all = RangeRequest {
        key: b"\0".to_vec().into(),
        range_end: b"\0".to_vec().into(),
        ..Default::default()
    };
    let mut kvs = range(store, &all)
        .map(|found| found.kvs)
        .unwrap_or_default();
    let describe_key = |kv: &KeyValue| {
        let mut entry = json!({
            "value": abbreviate(&kv.value),
            "revision": kv.mod_revision,
            "version": kv.version,
        });
        if kv.lease != 0 {
            entry["lease"] = format!("{:x}", kv.lease).into();
        }
        (abbreviate(&kv.key), entry)
    };
    let keys: Map<String, Value> = kvs.iter().map(describe_key).collect();
    kvs.dyn_sort_by_key(|kv| kv.create_revision);
    let mut queues: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, kv) in kvs.iter().filter_map(|kv| Some((wait_queue_name(kv)?, kv))) {
        let queue = queues.entry(name).or_default();
        queue.push(format!(
            "lease {:x} {}",
            kv.lease,
            if queue.is_empty() {
                "is the holder"
            } else {
                "is waiting"
            }
        ));
    }
    let leases = store.leases().iter().map(|(id, lease)| {
        (
            format!("{id:x}"),
            json!({ "ttl_s": lease.ttl, "keys": lease.keys.len() }),
        )
    });
    let leases: Map<String, Value> = leases.collect();
    let mut contents = json!({ "applied": applied, "revision": store.revision(), "keys": keys });
    if !leases.is_empty() {
        contents["leases"] = leases.into();
    }
    if !queues.is_empty() {
        contents["lines"] = json!(queues);
    }
    contents
}
