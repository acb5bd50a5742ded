//! Tests what the plans of the general swarms in `scenarios/nightly` cover together.

use squall_etcd::Etcd;
use squall_run::Pack;
use squall_scenario::{
    Capacity, Plan, Scenario, Spec, Vocabulary, faults, parse_with_profiles, plan,
};
use std::{
    collections::BTreeSet,
    fs,
    sync::{Arc, LazyLock},
};

/// The number of seeds of each swarm within which everything must occur.
const SEEDS: u64 = 400;

fn parse(source: &str) -> Result<Scenario, String> {
    let services = vec![Arc::new(squall_run::service(&Etcd))];
    parse_with_profiles("swarm", source, &Vocabulary { services }, &|_| {
        Etcd.profile()
    })
    .map_err(|errors| errors.to_string())
}

static SWARMS: LazyLock<Vec<Scenario>> = LazyLock::new(|| {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/nightly");
    let paths = fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    paths
        .filter(|path| path.is_file())
        .map(|path| parse(&fs::read_to_string(path).unwrap()).unwrap())
        .filter(|scenario| scenario.swarm.is_some())
        .collect()
});

/// Asserts that each of the `missing` pairs is among those that `pairs_of` finds in some plan.
fn assert_covered(
    mut missing: BTreeSet<[String; 2]>,
    pairs_of: fn(&Plan) -> BTreeSet<[String; 2]>,
) {
    assert!(!missing.is_empty());
    for plan in (0..SEEDS).flat_map(|seed| SWARMS.iter().map(move |it| plan(it, seed))) {
        for pair in pairs_of(&plan) {
            missing.remove(&pair);
        }
        if missing.is_empty() {
            return;
        }
    }
    panic!("no swarm has these within {SEEDS} seeds: {missing:?}");
}

fn pairs(faults: BTreeSet<&str>, requests: &BTreeSet<&str>) -> BTreeSet<[String; 2]> {
    let with_requests = |fault| {
        requests
            .iter()
            .map(move |it| [fault, *it].map(String::from))
    };
    faults.into_iter().flat_map(with_requests).collect()
}

/// Returns the kinds of the scenario's workloads and of their operations.
fn requests(scenario: &Spec) -> BTreeSet<&'static str> {
    let workloads = || scenario.workloads.iter();
    let verbs = workloads().flat_map(|it| it.asks()).map(|op| op.verb());
    verbs.chain(workloads().map(|it| it.kind())).collect()
}

#[test]
fn every_fault_kind_meets_every_request_kind() {
    let workloads = Etcd.workloads().iter().map(|kind| kind.name);
    let mut all: BTreeSet<_> = workloads
        .chain(SWARMS.iter().flat_map(|swarm| requests(swarm)))
        .collect();
    all.remove("script");
    let mut kinds: BTreeSet<_> = faults::REGISTRY.iter().map(|kind| kind.name).collect();
    // Two of these apply only to binaries, a plain `grow` includes a promotion, and `send` is load.
    kinds.retain(|kind| !["action", "preempt", "promote", "send"].contains(kind));
    // An exam consists of other kinds.
    kinds.remove("exam");
    // Only binaries use DNS.
    kinds.retain(|kind| !kind.starts_with("dns-"));
    let mut expected = pairs(kinds, &all);
    // A sharded cluster rejects the workloads' compactions, which name no group.
    expected.remove(&["move-shard", "compact"].map(String::from));
    assert_covered(expected, |plan| {
        pairs(
            plan.faults.iter().map(|it| it.fault.kind()).collect(),
            &requests(plan),
        )
    });
}

#[test]
fn every_value_of_every_limit_is_drawn() {
    let values = squall_cluster::Limit::ALL.iter().flat_map(|limit| {
        limit
            .values
            .iter()
            .map(|value| [limit.name.to_string(), value.to_string()])
    });
    assert_covered(values.collect(), |plan| {
        plan.params().clone().into_iter().map(Into::into).collect()
    });
}

#[test]
fn chains_draw_the_limits_but_not_the_switches() {
    let swarm = SWARMS.iter().find(|it| it.name == "swarm-chains").unwrap();
    let plans = Vec::from_iter((0..20).map(|seed| plan(swarm, seed)));
    let values = |name| BTreeSet::from_iter(plans.iter().map(|it| it.params().get(name).cloned()));
    let drawn = [None, Some("10".into()), Some("2".into())];
    assert_eq!(values("append_entries"), drawn.into());
    assert_eq!(values("require_leader"), [None].into());
}

#[test]
fn rounds_draw_the_pre_vote_unless_a_fault_may_wait_for_it() {
    let values = |faults: &str| {
        let head = "format: 1\nname: votes\nduration: 20s\nworkloads: [register: {}]\nswarm: { chains: [election] }";
        let swarm = parse(&format!("{head}\n{faults}")).unwrap();
        BTreeSet::from_iter((0..20).map(|seed| plan(&swarm, seed).cluster.pre_vote))
    };
    assert_eq!(values(""), [false, true].into());
    let own =
        "faults: [{ when: { event: sent, request: PreVote }, pause: { target: n1, for: 10ms } }]";
    assert_eq!(values(own), [true].into());
}

#[test]
fn slow_links_and_disks_are_drawn_together_and_carry_the_load() {
    let swarm = SWARMS.iter().find(|it| it.name == "swarm-slow").unwrap();
    let mut seen = BTreeSet::new();
    for plan in (0..40).map(|seed| plan(swarm, seed)) {
        let has_slow_disks = plan.cluster.disk != swarm.cluster.disk;
        seen.insert((plan.bandwidth().is_some(), has_slow_disks));
        let saved = parse(&plan.to_yaml_text()).unwrap();
        assert_eq!(saved.bandwidth(), plan.bandwidth());
        let burst = u64::from(plan.clients()) * (4 << 10);
        assert!(Capacity::of(&plan).carries(burst, plan.client_options.timeout));
    }
    assert_eq!(seen.len(), 4);
}

#[test]
fn plans_record_only_the_drawn_parameters_and_reject_invalid_ones() {
    let with = |keys| {
        parse(&format!(
            "format: 1\nname: x\nduration: 1s\nworkloads: [kv: {{}}]\n{keys}"
        ))
    };
    let drawn = plan(&with("swarm: { params: [append_bytes] }").unwrap(), 1);
    assert!(drawn.params().keys().eq(["append_bytes"]));
    assert_eq!(
        parse(&drawn.to_yaml_text()).unwrap().params(),
        drawn.params()
    );
    for (keys, error) in [
        ("swarm: { params: [append] }", "no parameter `append`"),
        ("params: { append_bytes: 0 }", "cannot be `0`"),
        (
            "world_seed: 1\nparams: { append_bytes: 0 }",
            "cannot be `0`",
        ),
    ] {
        assert!(with(keys).unwrap_err().contains(error), "{keys}");
    }
}
