//! Tests of system files with roles.

use super::{MINIMAL, pack, parse, scenario};
use crate::{
    BinaryPack, Overrides, SystemFile,
    file::{Boot, Topology},
    nodes::{executable::tests::tree, programs::node_programs},
};
use squall_history::{NodeId, SimTime};
use squall_run::Pack;
use squall_scenario::{
    Cluster, Party, Plan, plan,
    shrink::{Oracle, Steadier, shrink},
};
use std::{collections::BTreeSet, net::Ipv4Addr};

/// Roles for n1, n2 to n4, and n5 to n7.
const FIXED: &str = "nodes: { a: { count: 1 }, b: { count: 3 }, c: { count: 3, clients: false } }";

fn system(keys: &str) -> String {
    format!("{MINIMAL}{keys}\n")
}

/// Returns the plans of the first seeds, each read back from its text.
fn plans(system: &str, extra: &str) -> Vec<Plan> {
    let parse = |source: &str| parse(system, source).unwrap_or_else(|e| panic!("{e}"));
    let scenario = parse(&scenario(extra));
    let reread = |seed| Plan::try_from(parse(&plan(&scenario, seed).to_yaml_text())).unwrap();
    (0..20).map(reread).collect()
}

/// Returns the sets of nodes that the plans' faults name.
fn targets(plans: &[Plan]) -> BTreeSet<String> {
    let faults = plans.iter().flat_map(Plan::planned_faults);
    let named = |parties: Vec<Party>| parties.iter().map(Party::to_string).collect();
    faults.map(|planned| named(planned.fault.named())).collect()
}

#[test]
fn placeholders_describe_the_node_and_every_role() {
    let source = system(
        "ports: { client: 70, admin: 90 }
peers: { each: '{name}:{admin_port}', separator: ' ' }
env: { A: top, B: top }
nodes:
  head: { count: 1 }
  store:
    ports: { admin: 91 }
    env: { B: '{role} {role_index} {role_id} {index} {id} {node_count} {admin_port}' }
    args: ['{peers}', '{other_peers}', '{store.other_peers}', '{tail.peers}', '{store.count}',
           '{head.name} {head.admin_port} {tail.ip} {first.ip} {store.client_port}']
  tail: { count: 2 }",
    );
    let kinds = SystemFile::parse("s.yaml".as_ref(), &source)
        .unwrap()
        .document
        .kinds();
    let topology = Topology::new(&kinds, (1..=5).map(|i| Ipv4Addr::new(10, 0, 0, i).into()));
    let boot = Boot {
        cluster: &Cluster::default(),
        joins: false,
        members: &[],
    };
    let values = topology.node_values(topology.node(NodeId(3)), &kinds[1].peers, &boot);
    let expanded = kinds[1]
        .command_templates(false)
        .map(|text| text.expand(&values));
    assert_eq!(
        expanded.collect::<Vec<_>>(),
        [
            "n1:90 n2:91 n3:91 n4:90 n5:90",
            "n1:90 n2:91 n4:90 n5:90",
            "n2:91",
            "n4:90 n5:90",
            "2",
            "n1 90 10.0.0.4 10.0.0.1 70",
            "top",
            "store 1 2 2 3 5 91",
        ]
    );
}

#[test]
fn a_role_target_selects_only_nodes_of_the_role() {
    let kill = |target: &str| format!("faults: [{{ at: 1s, kill: {{ target: {target} }} }}]");
    let partition =
        |shape: &str| format!("faults: [{{ at: 1s, partition: {{ {shape}, for: 1s }} }}]");
    for (faults, expected) in [
        (kill("{ role: b }"), &["n2n3n4"][..]),
        (kill("b"), &["n2n3n4"]),
        (partition("isolate: c"), &["n5n6n7"]),
        (kill("{ role: c, nodes: one }"), &["n5", "n6", "n7"]),
        (kill("{ role: b, nodes: minority }"), &["n2", "n3", "n4"]),
        (
            kill("{ role: b, nodes: majority }"),
            &["n2n3", "n2n4", "n3n4"],
        ),
        (partition("isolate: { role: c }"), &["n5n6n7"]),
        (
            partition("groups: [[{ role: a }, { role: c, nodes: 1 }]]"),
            &["n1n5", "n1n6", "n1n7"],
        ),
    ] {
        let found = targets(&plans(&system(FIXED), &faults));
        assert_eq!(Vec::from_iter(found), expected, "{faults}");
    }
    let open = system("nodes: { a: {}, b: { count: 1 } }");
    let faults = format!("cluster: {{ nodes: [2, 4] }}\n{}", kill("{ role: b }"));
    assert_eq!(
        Vec::from_iter(targets(&plans(&open, &faults))),
        ["n2", "n4"]
    );
}

#[test]
fn a_swarm_keeps_the_size_and_aims_at_roles() {
    let all = plans(&system(FIXED), "swarm: { kinds: [pause], vary: [size] }");
    assert!(all.iter().all(|plan| plan.nodes() == 7));
    assert!(
        all.iter()
            .all(|plan| !plan.to_yaml_text().contains("leader"))
    );
    assert!(targets(&all).is_superset(&["n2n3n4".into(), "n5n6n7".into()].into()));
    let single = system("nodes: { a: { count: 1 } }");
    for (system, size) in [(system(FIXED), 7), (single, 1)] {
        let all = plans(&system, "swarm: { pick: 9, vary: [size] }");
        assert!(all.iter().all(|plan| plan.nodes() == size));
        assert!(!targets(&all).is_empty());
    }
}

#[test]
fn each_role_has_its_own_damage_budget() {
    let flip = |node| format!("{{ at: 1s, disk: {{ bitflip: {{ target: n{node} }} }} }}");
    let faults = format!("faults: [{}]", [1, 2, 3, 5].map(flip).join(", "));
    assert_eq!(
        Vec::from_iter(targets(&plans(&system(FIXED), &faults))),
        ["n2", "n5"]
    );
}

#[test]
fn an_override_replaces_the_binary_of_the_roles_that_it_names() {
    let (_guard, dir) = tree(&["top", "own", "new"].map(|name| (name, "\x7fELF")));
    let source =
        system("nodes: { a: {}, b: { count: 1, binary: ./own } }").replace("server", "./top");
    let file = SystemFile::parse(&dir.join("s.yaml"), &source).unwrap();
    let binaries = |role: Option<&str>| {
        let mut overrides = Overrides::default();
        match role {
            Some(role) => _ = overrides.role_binaries.insert(role.into(), dir.join("new")),
            None => overrides.binary = Some(dir.join("new")),
        }
        let programs = node_programs(&file, &file.document.kinds(), &overrides)?.into_iter();
        Ok::<Vec<_>, String>(
            programs
                .map(|role| role.first.main.program.executable)
                .collect(),
        )
    };
    assert_eq!(binaries(None).unwrap(), [dir.join("new"), dir.join("own")]);
    assert_eq!(
        binaries(Some("b")).unwrap(),
        [dir.join("top"), dir.join("new")]
    );
    assert!(
        binaries(Some("x"))
            .unwrap_err()
            .contains("there is no role `x`")
    );
    let environment = BinaryPack::new(file, &Overrides::default()).environment();
    assert!(environment.contains_key("a executable") && environment.contains_key("b executable"));
}

#[test]
fn the_hash_covers_the_contents_of_a_copied_file() {
    let (_guard, dir) = tree(&[("a", "id {id}"), ("b", "id {id}"), ("c", "id {index}")]);
    let hash = |name: &str| {
        let keys = format!(
            "nodes: {{ x: {{ files: {{ f: {{ from: {} }} }} }} }}",
            dir.join(name).display()
        );
        pack(&system(&keys)).environment()["system file"].clone()
    };
    assert_eq!(hash("a"), hash("b"));
    assert_ne!(hash("a"), hash("c"));
}

/// An oracle that records every candidate and rejects it, so that the shrinker tries all its steps.
#[derive(Default)]
struct Recorder(Vec<Plan>);

impl Oracle for Recorder {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        self.0.extend_from_slice(candidates);
        None
    }
    fn width(&self) -> usize {
        1
    }
    fn is_spent(&self) -> bool {
        self.0.len() > 300
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, _plan: &Plan) -> usize {
        1
    }
    fn steadier(&mut self, _than: &Plan, _candidates: &[Plan]) -> Option<Steadier> {
        None
    }
    fn trials(&self) -> usize {
        1
    }
    fn demand(&mut self, _score: usize) {}
}

#[test]
fn shrinking_keeps_every_node_in_its_role() {
    let faults = "faults: [{ every: 200ms, pause: { target: n6, for: 10ms } }]";
    let (plan, mut oracle) = (plans(&system(FIXED), faults).remove(0), Recorder::default());
    shrink(&plan, &[], SimTime(4_000_000_000), &mut oracle);
    assert!(oracle.0.iter().all(|candidate| candidate.nodes() == 7));
    assert_eq!(Vec::from_iter(targets(&oracle.0)), ["n6"]);
}
