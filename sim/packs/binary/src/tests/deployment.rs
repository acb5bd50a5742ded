//! Tests of `membership`, and of the scenarios with deployment faults that a system file accepts.

use super::{MINIMAL, parse};
use crate::SystemFile;
use squall_scenario::plan;

const PLAIN: &str = "format: 1\nname: plain\nbinary: server\nchecks: { ok: { run: [ok] } }\n";

fn scenario(keys: &str) -> String {
    format!("format: 1\nname: x\nduration: 20s\nworkloads: []\n{keys}\n")
}

#[test]
fn errors_in_membership_have_a_location() {
    let two = "nodes: { a: { count: 1 }, b: { count: 1 } }\n";
    for (roles, keys, expected) in [
        ("", "{}", "needs `add` or `remove`"),
        (
            "",
            "{ add: { run: [a, '{member.nme}'] } }",
            "did you mean `member.name`?",
        ),
        (
            "",
            "{ add: { run: [a], on: member, when: before-start } }",
            "before its start",
        ),
        (
            "",
            "{ remove: { run: [a], on: leader } }",
            "an inferred leader",
        ),
        ("", "{ role: a, add: { run: [a] } }", "there is no role `a`"),
        (
            two,
            "{ role: c, add: { run: [a] } }",
            "there is no role `c`",
        ),
        (two, "{ add: { run: [a] } }", "needs `role`"),
        (
            "nodes: { a: {}, b: { count: 1 } }\n",
            "{ role: a, add: { run: [a] } }",
            "must then be the last",
        ),
        (
            "nodes: { a: { count: 1 }, b: {} }\n",
            "{ role: a, add: { run: [a] } }",
            "only its own role",
        ),
        (
            "nodes: { member: {} }\n",
            "{ add: { run: [a] } }",
            "the name `member`",
        ),
        (
            "nodes: { a: { count: 1, job: true }, b: {} }\n",
            "{ role: a, add: { run: [a] } }",
            "of a job",
        ),
        (
            "protocol: etcd\n",
            "{ add: { run: [a] } }",
            "through its own API",
        ),
        (
            "actions: { a: { run: [a, '{member.ip}'] } }\n",
            "{ add: { run: [a] } }",
            "no placeholder `{member.ip}`",
        ),
    ] {
        let source = format!("{PLAIN}{roles}membership: {keys}\n");
        let error = SystemFile::parse("s.yaml".as_ref(), &source).unwrap_err();
        let error = error.to_string();
        assert!(
            error.contains(expected) && error.contains("s.yaml:"),
            "{source}{error}"
        );
    }
}

#[test]
fn a_fault_that_a_system_lacks_names_what_it_needs() {
    let adds = "membership: { add: { run: [a] } }";
    let removes = "membership: { remove: { run: [a] } }";
    let restart = "restart: { target: one, address: new }";
    for (keys, fault, expected) in [
        ("", "grow: {}", "has no `membership`"),
        (
            adds,
            "shrink: { target: one }",
            "has no `membership.remove`",
        ),
        (
            adds,
            "replace: { target: one }",
            "has no `membership.remove`",
        ),
        (removes, "grow: {}", "has no `membership.add`"),
        (adds, "promote: {}", "only full members"),
        (
            "image: app\nfiles: { /conf: '{ip}' }",
            restart,
            "the `files` of an image",
        ),
    ] {
        let scenario = scenario(&format!("faults: [{{ at: 1s, {fault} }}]"));
        let error = parse(&format!("{PLAIN}{keys}\n"), &scenario).unwrap_err();
        assert!(error.contains(expected), "{keys} {fault}: {error}");
    }
    let with_etcd = super::scenario(&format!("faults: [{{ at: 1s, {restart} }}]"));
    let error = parse(MINIMAL, &with_etcd).unwrap_err();
    assert!(error.contains("`address` is not supported here"), "{error}");
}

#[test]
fn swarm_addresses_change_only_the_addresses_of_drawn_restarts() {
    let plans = |more: &str| {
        let keys = format!(
            "faults: [{{ id: own, at: 1s, restart: {{ target: n1 }} }}]
swarm: {{ kinds: [kill, stop, restart, rolling-restart, pause]{more} }}"
        );
        let scenario = parse(PLAIN, &scenario(&keys)).unwrap();
        Vec::from_iter((0..20).map(|seed| plan(&scenario, seed)))
    };
    let mut changed = 0;
    for (plain, moving) in plans("").iter().zip(plans(", addresses: [new, reused]")) {
        assert_eq!(plain.faults.len(), moving.faults.len());
        for (before, after) in plain.faults.iter().zip(&moving.faults) {
            let is_moving = after.fault.facts().changes_address;
            assert!(!is_moving || after.id.as_deref() != Some("own"));
            let without = after.fault.weaker().filter(|_| is_moving);
            assert!(
                *without.unwrap_or(after.fault.clone()) == *before.fault,
                "{after:?}"
            );
        }
        changed += u32::from(plain.faults != moving.faults);
    }
    assert!((3..=15).contains(&changed), "{changed}");
}
