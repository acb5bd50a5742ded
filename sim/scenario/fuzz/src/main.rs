//! Checks that any input is either rejected with a diagnostic or can be planned, and that a printed
//! plan parses back to the same plan.
//!
//! Run it with `cargo-fuzz`: `cd sim/scenario && cargo +nightly fuzz run parse_and_plan
//! ../../scenarios`.

#![no_main]

use libfuzzer_sys::fuzz_target;
use squall_etcd_model::{EVENTS, LEASE_HOLDER, checks, workloads};
use squall_scenario::{Capabilities, Diagnostics, Scenario, Service, Vocabulary, plan};
use std::sync::Arc;

/// Parses a scenario for the etcd system, without its planted bugs and failpoints.
fn parse(name: &str, source: &str) -> Result<Scenario, Diagnostics> {
    let etcd = Service {
        name: "etcd",
        gives: Capabilities::EVERYTHING,
        workloads: workloads::ALL,
        events: EVENTS,
        holder: Some(&LEASE_HOLDER),
        bugs: vec![],
        failpoints: &[],
        checkers: checks::ALL.iter().map(|checker| checker.name).collect(),
    };
    squall_scenario::parse(
        name,
        source,
        &Vocabulary {
            services: vec![Arc::new(etcd)],
        },
    )
}

fuzz_target!(|data: &[u8]| {
    let source = String::from_utf8_lossy(data);
    let scenario = match parse("fuzz", &source) {
        Ok(scenario) => scenario,
        Err(diagnostics) => {
            assert!(!diagnostics.all.is_empty(), "rejected without a diagnostic");
            drop(diagnostics.to_string());
            return;
        }
    };
    for seed in 0..2 {
        let planned = plan(&scenario, seed);
        let text = planned.to_yaml_text();
        let back = parse("plan", &text)
            .unwrap_or_else(|e| panic!("a printed plan was rejected:\n{e}\n{text}"));
        assert!(
            squall_scenario::Plan::try_from(back.clone()).is_ok(),
            "{text}"
        );
        assert_eq!(back.to_yaml_text(), text);
    }
});
