//! What a store holds, for people: `replay --until`.

use serde_json::{Map, Value, json};
use squall_cluster::{
    mvcc::{Store, range},
    pb::{KeyValue, etcdserverpb::RangeRequest},
};
use std::collections::BTreeMap;

fn words(bytes: &[u8]) -> String {
    squall_history::brief(&String::from_utf8_lossy(bytes))
}

/// The name of the line that a key is a place in, if it is one: `name/<lease in hex>`, which hangs on that lease.
fn line_of(kv: &KeyValue) -> Option<String> {
    let (name, lease) = std::str::from_utf8(&kv.key).ok()?.rsplit_once('/')?;
    (kv.lease != 0 && i64::from_str_radix(lease, 16) == Ok(kv.lease)).then(|| name.to_string())
}

/// The keys, the leases, and who waits in line for what.
pub(crate) fn contents(applied: u64, store: &Store) -> Value {
    let all = RangeRequest {
        key: b"\0".to_vec().into(),
        range_end: b"\0".to_vec().into(),
        ..Default::default()
    };
    let mut kvs = range(store, &all)
        .map(|found| found.kvs)
        .unwrap_or_default();
    let key = |kv: &KeyValue| {
        let mut is = json!({ "value": words(&kv.value), "revision": kv.mod_revision, "version": kv.version });
        if kv.lease != 0 {
            is["lease"] = format!("{:x}", kv.lease).into();
        }
        (words(&kv.key), is)
    };
    let keys: Map<String, Value> = kvs.iter().map(key).collect();
    kvs.sort_by_key(|kv| kv.create_revision);
    let mut lines: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (line, kv) in kvs.iter().filter_map(|kv| Some((line_of(kv)?, kv))) {
        let place = lines.entry(line).or_default();
        place.push(format!(
            "lease {:x} {}",
            kv.lease,
            if place.is_empty() { "has it" } else { "waits" }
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
    if !lines.is_empty() {
        contents["lines"] = json!(lines);
    }
    contents
}
