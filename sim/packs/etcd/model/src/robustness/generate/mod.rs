//! Generates reports in the format of etcd's robustness tests, for benchmarks and tests.

mod server;
mod traffic;

use serde_json::{Value as Json, json};
use server::{Server, int};
use squall_history::stream;
use traffic::Traffic;

/// The parameters of a generated report.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ReportSpec {
    /// The number of records.
    pub records: usize,
    /// The number of writes that time out, in bursts of one per client. Half of them are never
    /// applied, and a quarter are applied late. Many are overwritten before anything reads them.
    pub timeouts: usize,
    /// The approximate number of calls that overlap. It must be positive.
    pub clients: usize,
    /// The number of keys. It must be positive.
    pub keys: u64,
    /// If true, the last suitable read at a revision misses an acknowledged write, which makes the
    /// report invalid. A very short report may have no such read.
    pub stale_read: bool,
    /// The random seed.
    pub seed: u64,
}

impl Default for ReportSpec {
    fn default() -> Self {
        ReportSpec {
            records: 10_000,
            timeouts: 800,
            clients: 8,
            keys: 10,
            stale_read: false,
            seed: 0,
        }
    }
}

/// The time between two invocations.
const INTERVAL: u64 = 10;

/// Returns the records of a report.
pub fn generate(spec: ReportSpec) -> Vec<Json> {
    let mut rng = stream(spec.seed, "generate");
    let mut traffic = Traffic {
        rng: stream(rng.bits(), "generate"),
        keys: spec.keys,
        serial: 0,
        lease: None,
    };
    let times_out: Vec<bool> = (0..spec.records).map(|call| call < spec.timeouts).collect();
    let mut bursts: Vec<&[bool]> = times_out.chunks(spec.clients).collect();
    rng.shuffle(&mut bursts);
    let (mut server, mut records) = (Server::new(), vec![]);
    let (mut due, latency) = (
        std::collections::BTreeSet::new(),
        INTERVAL * spec.clients as u64,
    );
    for (call, times_out) in bursts.concat().into_iter().enumerate() {
        let now = INTERVAL * (call as u64 + 1);
        while let Some(&(time, earlier)) = due.first().filter(|(time, _)| *time < now) {
            due.remove(&(time, earlier));
            let record: &mut Json = &mut records[earlier];
            apply(&mut server, record);
            if let Some(lease) = record["Input"]["LeaseGrant"]["LeaseID"].as_i64() {
                // A client learns of a lease from the response.
                (traffic.lease, record["Return"]) = (Some(lease), json!(time));
            }
        }
        let applied = now + rng.below(latency);
        let mut record =
            json!({"ClientId": call, "Call": now, "Return": applied + rng.below(latency)});
        if times_out {
            record["Input"] = traffic.write(&server);
            record["Output"] = json!({"Error": "context deadline exceeded"});
            let late = applied + rng.below(10 * latency);
            due.extend(
                rng.pick(&[None, None, Some(applied), Some(late)])
                    .zip(Some(call)),
            );
        } else {
            record["Input"] = traffic.request(&server);
            due.insert((applied, call));
        }
        records.push(record);
    }
    for (_, call) in due {
        apply(&mut server, &mut records[call]);
    }
    if spec.stale_read {
        plant_stale_read(&server, &mut records);
    }
    records
}

fn apply(server: &mut Server, record: &mut Json) {
    let response = server.respond(&record["Input"]);
    if record["Output"].is_null() {
        record["Output"] = response;
    }
}

fn plant_stale_read(server: &Server, records: &mut [Json]) {
    let is_acknowledged = |value: &Json| {
        records.iter().any(|record| {
            record["Input"]["Txn"]["OperationsOnSuccess"][0]["Put"]["Value"] == *value
                && record["Output"]["Error"].is_null()
        })
    };
    let stale = |(call, record): (usize, &Json)| {
        let entry = &record["Output"]["Range"]["KVs"][0];
        let older = server.get(entry["Key"].as_str()?, int(&entry["ModRevision"]) - 1);
        let is_past = int(&record["Input"]["Range"]["Revision"]) > 0;
        (is_past && !older.is_null() && is_acknowledged(&entry["Value"])).then_some((call, older))
    };
    if let Some((call, older)) = records.iter().enumerate().rev().find_map(stale) {
        records[call]["Output"]["Range"]["KVs"][0] = older.clone();
    }
}
