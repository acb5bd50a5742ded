//! The workloads that generate operations for an etcd-style service.

mod calls;
mod hello;
mod kv;
mod kv_api;
mod lease;
mod membership;
mod random;
mod register;
mod requests;
mod script;
mod session;
mod shard;
mod steps;
mod values;
mod wait_queue;
mod watch;

pub use requests::Requests;
pub use script::SYNTAX as SCRIPT_SYNTAX;
use squall_scenario::workloads::WorkloadKind;

/// All workloads, in the order in which the documentation lists them.
pub static ALL: &[WorkloadKind] = &[
    WorkloadKind::of::<register::Register>(),
    WorkloadKind::of::<kv::Kv>(),
    WorkloadKind::of::<kv::Txn>(),
    WorkloadKind::of::<session::Session>(),
    WorkloadKind::of::<watch::Watch>(),
    WorkloadKind::of::<shard::Shard>(),
    WorkloadKind::of::<lease::Lease>(),
    WorkloadKind::of::<wait_queue::Lock>(),
    WorkloadKind::of::<wait_queue::Election>(),
    WorkloadKind::of::<membership::Membership>(),
    WorkloadKind::of::<hello::Hello>(),
    WorkloadKind::script(&script::SYNTAX),
];

#[cfg(test)]
mod tests {
    use crate::{EVENTS, LEASE_HOLDER, checks};
    use squall_scenario::{Capabilities, Service, Vocabulary};
    use std::sync::Arc;

    /// Returns the plan of a scenario with one workload as YAML, or the scenario's diagnostics.
    fn plan_text(workload: &str) -> Result<String, String> {
        let etcd = Service {
            name: "etcd",
            gives: Capabilities::EVERYTHING,
            workloads: super::ALL,
            events: EVENTS,
            holder: Some(&LEASE_HOLDER),
            bugs: vec![],
            failpoints: &[],
            checkers: checks::ALL.iter().map(|checker| checker.name).collect(),
        };
        let vocabulary = Vocabulary {
            services: vec![Arc::new(etcd)],
        };
        let source =
            format!("format: 1\nname: aliases\nduration: 5s\nworkloads:\n  - {workload}\n");
        squall_scenario::parse("aliases", &source, &vocabulary)
            .map(|scenario| squall_scenario::plan(&scenario, 1).to_yaml_text())
            .map_err(|diagnostics| diagnostics.to_string())
    }

    #[test]
    fn both_spellings_of_a_key_give_the_same_plan() {
        let once = "script: { ops: [{ at: 1s, once: { op: { delete: k }, ARGS } }] }";
        let txn = "script: { ops: [{ at: 1s, txn: { compare: [{ key: k, ARGS }], \
            then: [{ delete: k }] } }] }";
        for (template, original, standard, value) in [
            ("watch: { ARGS }", "lasts", "duration", "1s"),
            (once, "anew", "new_session", "true"),
            (once, "answers", "responses", "2"),
            (txn, "holds", "equals", "v"),
        ] {
            let plan = |args: String| plan_text(&template.replace("ARGS", &args));
            let expected = plan(format!("{original}: {value}")).unwrap();
            assert!(
                expected.contains(&format!("{standard}: {value}")),
                "plans must use `{standard}`:\n{expected}"
            );
            assert_eq!(plan(format!("{standard}: {value}")), Ok(expected));

            let error = plan(format!("{original}: {value}, {standard}: {value}")).unwrap_err();
            assert!(error.contains(&format!("`{standard}`")), "{error}");
        }
    }

    #[test]
    fn plans_mention_requests_only_if_set() {
        for name in [
            "watch",
            "lease",
            "lock",
            "election",
            "session",
            "membership",
        ] {
            let plan = |args| plan_text(&format!("{name}: {{ {args} }}")).unwrap();
            assert_eq!(plan("requests: common"), plan(""));
            assert!(plan("requests: all").contains("requests: all"), "{name}");
        }
    }
}
