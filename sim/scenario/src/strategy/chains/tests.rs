//! Tests of the plans that chains produce.

mod layers;

use super::{Chain, main_chain, turns};
use crate::{Plan, Scenario, language::Part, plan, testing::parse};
use std::{collections::BTreeSet, time::Duration};

const CALIBRATION: &str = "calibration: { startup: 1s, latency: 20ms, restart: 1s, failover: 1s, sites: [\
     { call: write, path: 'log-*', cause: load, writes: 1 }, \
     { call: rename, path: 'a \"b\": c', cause: load, writes: 300 }, \
     { call: sync, path: vote, cause: failover }, { call: create, path: copy, cause: catch-up }, \
     { call: truncate, path: 'log-*', cause: recovery }, { call: remove, path: pid, cause: shutdown }] }";

fn scenario(keys: &[&str]) -> Scenario {
    let defaults = [
        "duration: 30m",
        "system_file: x",
        "cluster: { nodes: [2, 3, 5] }",
        "workloads: [notes: {}]",
        "swarm: { chains: all }",
    ];
    let is_given = |line: &&str| keys.iter().any(|key| key[..5] == line[..5]);
    let lines: Vec<&str> = defaults
        .into_iter()
        .filter(|line| !is_given(line))
        .chain(keys.iter().copied())
        .collect();
    parse("x", &format!("format: 1\nname: x\n{}\n", lines.join("\n")))
        .unwrap_or_else(|e| panic!("{e}"))
}

fn plans(keys: &[&str], seeds: u64) -> Vec<Plan> {
    let scenario = scenario(keys);
    (0..seeds).map(|seed| plan(&scenario, seed)).collect()
}

fn read_back(seeds: u64) {
    for keys in [
        &[CALIBRATION][..],
        &["duration: 3s"],
        &[
            "swarm: { chains: all, kinds: [partition, clock-jump] }",
            CALIBRATION,
        ],
        &[
            "swarm: { chains: all, kinds: [kill, delay], conditions: [wan, idle], vary: [size, timeouts] }",
        ],
    ] {
        for plan in plans(keys, seeds) {
            let text = plan.to_yaml_text();
            let back = parse("plan", &text).unwrap_or_else(|e| panic!("{e}\n{text}"));
            assert_eq!(Plan::try_from(back).unwrap().to_yaml_text(), text);
        }
    }
}

#[test]
fn plans_can_be_read_back() {
    read_back(32);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_plans_can_be_read_back() {
    read_back(500);
}

#[test]
fn links_flap_no_faster_than_a_plan_allows() {
    let fast = "calibration: { startup: 1ms, latency: 100us, restart: 1ms, failover: 1ms }";
    let swarm = "swarm: { chains: [failover], kinds: [partition, flap] }";
    let faults = Vec::from_iter(
        plans(&[fast, swarm], 30)
            .iter()
            .flat_map(|plan| plan.faults.clone()),
    );
    assert!(
        faults
            .iter()
            .any(|scheduled| scheduled.fault.kind() == "flap")
    );
    assert!(faults.iter().all(|scheduled| scheduled.fault.is_sound()));
}

#[test]
fn the_first_seeds_try_every_backbone() {
    let scenario = scenario(&[]);
    let count = BTreeSet::from_iter(turns(&scenario, 3).iter().map(|turn| turn.chain)).len();
    assert!(count > 8, "{count}");
    let tried: BTreeSet<_> = (0..count as u64)
        .map(|seed| main_chain(&scenario, 3, seed))
        .collect();
    assert_eq!(tried.len(), count);
}

#[test]
fn chains_use_only_the_swarms_kinds() {
    let plans = plans(&["swarm: { chains: all, kinds: [partition, pause] }"], 30);
    let kinds: BTreeSet<_> = plans
        .iter()
        .flat_map(|plan| &plan.faults)
        .map(|scheduled| scheduled.fault.kind())
        .collect();
    assert_eq!(kinds, ["partition", "pause"].into());
}

#[test]
fn without_the_kinds_that_lose_data_crashes_are_plain_kills() {
    let cuts_power = |kinds: &str| {
        let kinds =
            format!("kill, restart, pause, crash-loop, failpoint, partition, disk-io-error{kinds}");
        let swarm = format!("swarm: {{ chains: all, aimed: {{}}, kinds: [{kinds}] }}");
        let text: String = plans(&[&swarm, CALIBRATION], 60)
            .iter()
            .map(|plan| plan.with_exam(vec![]).to_yaml_text())
            .collect();
        assert!(text.contains("kill:"));
        [
            "power_loss: true",
            "power-loss",
            "lose-unsynced",
            "torn-write",
        ]
        .map(|word| text.contains(word))
    };
    assert_eq!(cuts_power(""), [false; 4]);
    assert!(cuts_power(", disk-torn-write")[0]);
}

#[test]
fn an_error_can_hit_a_read_and_precede_a_graceful_stop() {
    let swarm = "swarm: { chains: [disk-error], kinds: [kill, stop, disk-io-error] }";
    let texts = Vec::from_iter(
        plans(&[swarm, CALIBRATION], 20)
            .iter()
            .map(|plan| plan.to_yaml_text()),
    );
    assert!(texts.iter().any(|text| text.contains("operations: [read]")));
    assert!(
        texts
            .iter()
            .any(|text| text.contains("io-error:") && text.contains("stop:"))
    );
}

/// Returns the start, the shortest latency and the length of each slow disk.
fn slow_disks(plan: &Plan) -> Vec<[Duration; 3]> {
    let slow = plan
        .faults
        .iter()
        .filter(|scheduled| scheduled.fault.kind() == "disk-slow");
    let times = |scheduled: &crate::ScheduledFault| {
        let mut all = [scheduled.when.earliest(); 3];
        (*scheduled.fault.boxed()).parts(&mut |key, part| match (key, part) {
            ("latency", Part::Span(span)) => all[1] = span.min,
            ("for", Part::Span(span)) => all[2] = span.min,
            _ => {}
        });
        all
    };
    slow.map(times).collect()
}

#[test]
fn a_slow_disk_lasts_as_long_as_the_sync_that_it_stalls() {
    let swarm = "swarm: { chains: [stall, late-messages], kinds: [disk-slow, delay] }";
    let all = Vec::from_iter(plans(&[swarm, CALIBRATION], 20).iter().flat_map(slow_disks));
    assert!(all.iter().any(|[_, latency, _]| latency.as_secs() > 1));
    assert!(all.iter().all(|[_, latency, length]| latency <= length));
}

#[test]
fn the_power_fails_before_a_long_sync_ends() {
    let swarm = "swarm: { chains: [torn-write], kinds: [kill, disk-slow, disk-torn-write] }";
    let mut count = 0;
    for plan in plans(&[swarm, CALIBRATION], 20) {
        let long = slow_disks(&plan)
            .into_iter()
            .filter(|times| times[1].as_secs() > 10);
        for [start, _, length] in long {
            let period = start + Duration::from_secs(5)..start + length;
            let mut kills = plan
                .faults
                .iter()
                .filter(|scheduled| scheduled.fault.kind() == "kill");
            assert!(kills.any(|kill| period.contains(&kill.when.earliest())));
            count += 1;
        }
    }
    assert!(count > 0);
}

#[test]
fn administrative_requests_are_common_and_meet_faults() {
    let swarm = "swarm: { chains: all, kinds: [kill, partition, transfer-leader] }";
    let has = |plan: &Plan, kind| {
        plan.faults
            .iter()
            .any(|scheduled| scheduled.fault.kind() == kind)
    };
    let plans = plans(&[swarm], 80);
    let both = plans
        .iter()
        .filter(|plan| has(plan, "transfer-leader") && has(plan, "partition"));
    let count = both.count();
    assert!(count * 5 >= plans.len(), "{count}");
}

#[test]
fn only_runs_that_can_use_them_get_more_nodes() {
    let sizes = |chains| {
        let swarm = format!("swarm: {{ {chains}conditions: [more-nodes] }}");
        let plans = plans(&["cluster: { nodes: 3 }", "duration: 5s", &swarm], 20);
        Vec::from_iter(BTreeSet::from_iter(plans.iter().map(Plan::nodes)))
    };
    assert_eq!(sizes(""), [3, 5]);
    assert_eq!(sizes("chains: [failover], "), [3, 5]);
    assert_eq!(sizes("chains: [soak], "), [3]);
}

#[test]
fn an_outline_agrees_with_its_plan() {
    let scenario = scenario(&[CALIBRATION]);
    let outliner = crate::Outliner::new(scenario.clone());
    for seed in 0..40 {
        let outline = outliner.outline(seed);
        let plan = plan(&scenario, seed);
        assert_eq!(
            Some(outline.chain),
            main_chain(&scenario, 3, seed).map(Chain::name)
        );
        assert!(
            outliner
                .seeds_of(outline.chain, 0..40)
                .any(|found| found == seed)
        );
        let features = outline
            .features
            .unwrap_or_else(|| ["power-loss".into()].into());
        let mut needs = plan.faults.iter().map(|scheduled| scheduled.fault.need());
        assert!(features.contains("power-loss") || needs.all(|need| need != "power-loss"));
    }
}

#[test]
fn stated_settings_stay_and_the_others_vary() {
    let settings = |keys| {
        let plans = plans(keys, 20);
        let distinct =
            |of: fn(&Plan) -> String| plans.iter().map(of).collect::<BTreeSet<_>>().len();
        [
            distinct(|plan| plan.clients().to_string()),
            distinct(|plan| format!("{:?}", plan.client_options.timeout)),
            distinct(|plan| format!("{:?}", plan.cluster.disk)),
        ]
    };
    assert!(settings(&[]).iter().all(|count| *count > 1));
    // These are the defaults.
    let stated = [
        "workloads: [notes: { clients: 5 }]",
        "clients: { timeout: 1s }",
        "cluster: { disk: { sync: 2ms } }",
    ];
    assert_eq!(settings(&stated), [1, 1, 1]);
}

#[test]
fn outages_outlast_the_measured_failover() {
    let slow = CALIBRATION.replace("failover: 1s", "failover: 20s");
    for plan in plans(
        &[
            &slow,
            "cluster: { nodes: 3 }",
            "swarm: { chains: [next-leader], kinds: [partition] }",
        ],
        5,
    ) {
        let longest = plan
            .planned_faults()
            .iter()
            .map(|planned| planned.fault.max_duration())
            .max();
        assert!(longest > Some(Duration::from_secs(20)), "{longest:?}");
    }
}

#[test]
fn the_scenarios_own_faults_keep_the_whole_duration() {
    let keys = [
        "duration: 200s",
        "faults: [{ id: own, at: 199s, pause: { target: c5, for: 1s } }]",
    ];
    for plan in plans(&keys, 3) {
        assert_eq!((plan.duration.as_secs(), plan.clients()), (200, 5));
    }
}

#[test]
fn a_cluster_writes_past_its_rotation_often_while_a_follower_is_away() {
    let plans = plans(
        &[
            "cluster: { nodes: 3 }",
            "swarm: { chains: [crash-after-reply], kinds: [kill, partition, load-spike] }",
            "calibration: { startup: 1s, latency: 20ms, restart: 1s, failover: 1s, sites: [\
             { call: rename, path: snapshot, cause: load, writes: 100 }] }",
        ],
        100,
    );
    let mut long = 0;
    let mut away = 0;
    for plan in plans {
        // Only a long burst limits its failed writes, and this chain has none of its own.
        if let Some((before, _)) = plan.to_yaml_text().split_once("max_failed_writes") {
            let previous = before.rsplit("- id: ").nth(1).unwrap();
            long += 1;
            away += usize::from(previous.contains("isolate: { follower"));
        }
    }
    assert!(away >= 5 && long > away, "{away} of {long}");
}

const ROUNDS: &str = "swarm: { chains: [failover, stale-leader, next-leader, election] }";

#[test]
fn rounds_wait_for_events_and_end_each_removal() {
    for plan in plans(&[ROUNDS, CALIBRATION, "cluster: { nodes: 3 }"], 20) {
        assert!(plan.ends_with_steps());
        assert!(plan.faults.iter().all(|scheduled| scheduled.when.is_step()));
        let steps = plan.steps();
        let text = plan.to_yaml_text();
        assert!(text.contains("when: leader-elected"), "{text}");
        let ended = BTreeSet::from_iter(steps.iter().flat_map(|step| &step.ends));
        let faults = plan.planned_faults().iter();
        for fault in
            faults.filter(|scheduled| scheduled.fault.max_duration() >= Duration::from_secs(12))
        {
            assert!(ended.contains(&fault.id), "{} in {text}", fault.id);
        }
    }
}

#[test]
fn rounds_aim_at_a_candidate_because_an_inferred_leader_is_known_late() {
    let mut scenario = scenario(&[ROUNDS, CALIBRATION]);
    std::sync::Arc::make_mut(&mut scenario.profile)
        .capabilities
        .leaders = false;
    let text = String::from_iter((0..10).map(|seed| plan(&scenario, seed).to_yaml_text()));
    assert!(text.contains("event: after-send, to: { as: candidate }"));
    assert!(text.contains("isolate: { as: candidate }"));
}

#[test]
fn rounds_wait_for_the_winner_if_the_calibration_has_its_line() {
    let calibration = CALIBRATION.replace("sites:", "leader_line: has won, sites:");
    let mut scenario = scenario(&[ROUNDS, &calibration]);
    let profile = std::sync::Arc::make_mut(&mut scenario.profile);
    profile.capabilities.leaders = false;
    profile.binary = Some(crate::BinarySystem::new("x", "x").into());
    for text in (0..10).map(|seed| plan(&scenario, seed).to_yaml_text()) {
        assert!(text.contains("\nleader_line: has won\n"), "{text}");
        assert!(!text.contains("isolate: { as: candidate }"), "{text}");
    }
}

#[test]
fn rounds_send_single_operations_only_if_clients_can_choose_a_node() {
    let sends = |clients| {
        let plans = plans(&[ROUNDS, clients], 5);
        let mut faults = plans.iter().flat_map(|plan| &plan.faults);
        faults.any(|scheduled| scheduled.fault.kind() == "send")
    };
    assert!(sends("clients: { timeout: 1s }"));
    assert!(!sends("clients: { sticky: each }"));
}

#[test]
fn a_scenario_keeps_its_own_steps() {
    let steps = "steps: [{ id: own, after: 1s, pause: { target: n1, for: 1s } }]";
    for plan in plans(&[steps, "duration: 20s"], 40) {
        assert_eq!(
            Vec::from_iter(plan.steps().iter().map(|step| &*step.id)),
            ["own-1"]
        );
        let due = plan
            .faults
            .iter()
            .filter(|scheduled| scheduled.when.is_step());
        assert_eq!(due.count(), 1);
    }
}

#[test]
fn rounds_that_cannot_send_get_a_steady_load() {
    let swarm = "swarm: { chains: [stale-leader], kinds: [kill, partition] }";
    for plan in plans(&[swarm, CALIBRATION], 20) {
        let first = plan
            .steps()
            .into_iter()
            .take_while(|step| step.wait.is_none());
        let idle: Duration = first.map(|step| step.after.max).sum();
        assert!(idle < Duration::from_secs(6), "{}", plan.to_yaml_text());
    }
}

#[test]
fn rounds_leave_the_ids_of_a_scenario_alone() {
    let own = "faults: [{ id: partition, every: 1s, partition: { isolate: one, for: 10ms } }]";
    for plan in plans(&[ROUNDS, own, "duration: 30s"], 5) {
        let text = plan.to_yaml_text();
        assert!(
            !text.contains("-again") && text.contains("round-"),
            "{text}"
        );
    }
}
