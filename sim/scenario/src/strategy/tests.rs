//! Tests of the registry and of the settings table. `SlowStart` is the example of a new strategy in
//! docs/extending.md.

use super::{REGISTRY, Strategy};
use crate::{
    Plan, Scenario, Target, Vary, When, faults::build, model::ScheduledFault, plan,
    planning::plan_with, strategy::Draft, testing::parse,
};
use std::{collections::BTreeSet, time::Duration};

/// Pauses one node while the others start.
struct SlowStart;

impl Strategy for SlowStart {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && scenario.allow_early_faults
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let millis = draft.stream("slow start").in_range(100..=900);
        let pause = build::pause(&Target::One, Duration::from_millis(millis));
        let fault = ScheduledFault::new(Some("slow-start"), When::At(Duration::ZERO), pause);
        draft.add(&fault, "slow start");
    }
}

fn scenario(keys: &str) -> Scenario {
    let text = format!("format: 1\nname: x\nworkloads: [notes: {{}}]\nduration: 10s\n{keys}\n");
    parse("x", &text).unwrap_or_else(|e| panic!("{e}"))
}

#[test]
fn a_registered_strategy_adds_its_faults_and_changes_nothing_else() {
    let extended = [REGISTRY, &[&SlowStart]].concat();
    let unused = scenario("swarm: { aimed: {} }");
    let used = scenario("swarm: { aimed: {} }\nallow_early_faults: true");
    let mut pauses = BTreeSet::new();
    for seed in 0..5 {
        assert_eq!(
            plan_with(&extended, &unused, seed).to_yaml_text(),
            plan(&unused, seed).to_yaml_text()
        );
        let text = plan_with(&extended, &used, seed).to_yaml_text();
        let plan_again = Plan::try_from(parse("plan", &text).unwrap()).unwrap();
        let mut rest = plan_again.into_written();
        let index = rest
            .faults
            .iter()
            .position(|scheduled| scheduled.id.as_deref() == Some("slow-start"));
        pauses.insert(rest.faults.remove(index.unwrap()).fault.label());
        assert_eq!(rest.to_yaml_text(), plan(&used, seed).to_yaml_text());
    }
    assert!(pauses.len() > 1, "{pauses:?}");
}

#[test]
fn every_word_of_vary_has_one_row_in_the_table() {
    for (word, vary) in Vary::WORDS {
        assert_eq!(super::settings::varied(*vary).count(), 1, "{word}");
    }
}

#[test]
fn chains_leave_a_setting_to_the_preset_that_the_scenario_chooses() {
    let latencies = |keys: &str| {
        let scenario = scenario(&format!("swarm: {{ chains: [clock]{keys} }}"));
        let longest = |seed| plan(&scenario, seed).cluster.network.latency.0.max;
        BTreeSet::from_iter((0..12).map(longest))
    };
    let of_chains = Duration::from_micros(400);
    assert!(latencies("").contains(&of_chains));
    assert!(!latencies(", vary: [latency]").contains(&of_chains));
    assert!(!latencies(", conditions: [wan]").contains(&of_chains));
}
