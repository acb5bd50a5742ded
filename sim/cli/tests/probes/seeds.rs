//! Checks that every seed keeps its plan, by the digests of the plans of the scenarios in
//! `seeds.yaml`. A seed with another plan no longer reproduces the failure that a user has recorded.

use crate::support::{self, root};
use serde::Deserialize;
use serde_json::json;
use sha2::{Digest, Sha256};
use squall_history::{NodeId, calls::FileCall};
use squall_scenario::{
    BinarySystem, Capabilities, EventInfo, NodeRole, Plan, Scenario, Vocabulary, faults, plan,
    probe::{self, Observed},
};
use std::{collections::BTreeMap, fs, sync::Arc, time::Duration};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    /// The numbers of seeds in the default test and in the exhaustive one.
    seeds: (u64, u64),
    /// If omitted, the scenario runs on a built-in system.
    system: Option<System>,
    scenario: serde_yaml::Value,
}

/// The facts about a system file that planning depends on.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct System {
    has_leaders: bool,
    is_test: bool,
    /// Whether its probes acknowledge no write.
    is_silent: bool,
    /// The name and the count of each role, and whether it serves clients.
    roles: Vec<(String, Option<u32>, bool)>,
    unsupported: Vec<String>,
    workloads: Vec<String>,
}

impl System {
    fn parse(&self, name: &str, text: &str) -> Scenario {
        const EVENTS: &[EventInfo] = &[EventInfo {
            event: squall_run::TEST_PASSED,
            never: |_| None,
        }];
        let mut service = squall_run::service(&squall_generic::Generic);
        service.gives = Capabilities {
            leaders: self.has_leaders,
            durable: true,
            retries: true,
            ..Capabilities::NOTHING
        };
        service.events = if self.is_test { EVENTS } else { &[] };
        let mut binary = BinarySystem::new("store", service.name);
        binary.test_stall = self.is_test.then_some(Duration::from_millis(8));
        binary.allows_no_workload = self.is_test;
        binary.all_workloads.clone_from(&self.workloads);
        for (role, count, serves_clients) in &self.roles {
            let role = NodeRole::new(role, *count, *serves_clients);
            binary.roles.push(role);
        }
        for kind in &self.unsupported {
            let name = faults::find(kind).unwrap().name;
            binary.unsupported_faults.push((name, "it is unsupported"));
        }
        let services = vec![Arc::new(service)];
        squall_scenario::testing::parse_for_binaries(
            name,
            text,
            &Vocabulary { services },
            &Arc::new(binary),
        )
        .unwrap_or_else(|error| panic!("{error}"))
    }

    /// Returns the result of every probe: steady writes, a rotation, and a recovery at 3 s.
    fn observed(&self) -> Observed {
        let at = |millis: u64| Duration::from_nanos(millis * 1_000_000 + 1_234);
        let count = if self.is_silent { 0 } else { 400 };
        let writes = Vec::from_iter((0..count).map(|i| (at(500 + i * 10), at(507 + i * 10))));
        let changes = [
            (600, 1, FileCall::Write, "log", false),
            (900, 1, FileCall::Sync, "log", false),
            (950, 1, FileCall::Rename, "snapshot", false),
            (990, 1, FileCall::Write, "log", false),
            (3_050, 1, FileCall::Truncate, "log", true),
            (3_060, 1, FileCall::Sync, "log", true),
        ];
        let changes = changes.map(|(time, node, call, path, in_recovery)| {
            json!({
                "at": at(time), "node": NodeId(node), "site": (call, path),
                "in_recovery": in_recovery,
            })
        });
        let fault = (at(3_000), self.has_leaders.then_some(NodeId(1)));
        serde_json::from_value(json!({
            "successes": Vec::from_iter(writes.iter().map(|it| it.1)),
            "writes": writes,
            "failed_writes": [],
            "changes": changes,
            "prints": [2, 4],
            "end": at(5_000),
            "is_unsafe": false,
            "effects": { "last": fault, "idle": fault, "lag": fault },
            "system_calls": [(at(5_000), 20_000)],
            "has_inferred_leader": false,
        }))
        .unwrap()
    }
}

impl Case {
    /// Returns the plans of the scenario's probes, its stored measurements, and the plans of `seeds`.
    fn plans(&self, name: &str, seeds: u64) -> String {
        let text = serde_yaml::to_string(&self.scenario).unwrap();
        let text = format!("format: 1\nname: {name}\n{text}");
        let mut all = String::new();
        let scenario = match &self.system {
            None => support::parse(name, &text).unwrap_or_else(|error| panic!("{error}")),
            Some(system) => {
                let mut scenario = system.parse(name, &text);
                let mut measured = scenario.clone();
                _ = probe::measure(&mut measured, &mut |probe: &Plan, _: &probe::Stop| {
                    all += &probe.to_yaml_text();
                    Ok(system.observed())
                });
                let stored = serde_json::to_string(&measured.measurements().unwrap_or_default());
                let stored = stored.unwrap();
                let measurements = serde_json::from_str(&stored).unwrap();
                scenario.set_measurements(&measurements).unwrap();
                all += &format!("{stored}\n");
                scenario
            }
        };
        all.extend((0..seeds).map(|seed| plan(&scenario, seed).to_yaml_text()));
        // These keys follow from the system, and no seed draws them.
        let lines = all.split_inclusive('\n');
        lines
            .filter(|it| !it.starts_with("node_roles:") && !it.starts_with("ticks:"))
            .collect()
    }
}

fn compare(file: &str, count: fn(&Case) -> u64) {
    let dir = root().join("sim/cli/tests/probes");
    let cases = fs::read_to_string(dir.join("seeds.yaml")).unwrap();
    let cases: BTreeMap<String, Case> = serde_yaml::from_str(&cases).unwrap();
    let saved = fs::read_to_string(dir.join(file)).unwrap_or_default();
    let mut digests = String::new();
    for (name, case) in cases.iter().filter(|(_, case)| count(case) > 0) {
        let plans = case.plans(name, count(case));
        let digest = String::from_iter(Sha256::digest(&plans).iter().map(|it| format!("{it:02x}")));
        digests += &format!("{name} {} {}\n", count(case), &digest[..16]);
        if let Some(copies) = std::env::var_os("SQUALL_PLANS") {
            fs::write(std::path::Path::new(&copies).join(name), plans).unwrap();
        }
    }
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        return fs::write(dir.join(file), digests).unwrap();
    }
    assert!(
        digests == saved,
        "seeds have other plans than {file} records. To compare the plans of two commits, set \
         SQUALL_PLANS to a directory.\nfound:\n{digests}\nexpected:\n{saved}"
    );
}

#[test]
fn seeds_keep_their_plans() {
    compare("seeds.digests", |case| case.seeds.0);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_many_seeds_keep_their_plans() {
    compare("seeds.full.digests", |case| case.seeds.1);
}
