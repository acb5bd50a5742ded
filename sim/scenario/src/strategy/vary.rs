//! The strategy that gives each seed its own size and settings: `swarm.short_runs`,
//! `swarm.vary`, and the conditions of slow hardware.

use super::{Strategy, settings};
use crate::{
    effect::Party,
    faults,
    language::default_arguments,
    model::{Condition, KindCount, Nodes, Scenario, ShortRuns, Vary},
    strategy::Draft,
};
use squall_collections::DynSort;

pub(super) struct VariedSettings;

impl Strategy for VariedSettings {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        shorten(draft);
        let mut words = Vec::from_iter(
            draft
                .plan
                .swarm
                .iter()
                .flat_map(|swarm| swarm.vary.0.clone()),
        );
        // The client timeout depends on the latency and the sync time.
        words.dyn_sort_by_key(|word| (*word >= Vary::ClientTimeout).then_some(*word));
        for word in words {
            let mut rng = draft.stream(&format!("swarm varies {}", word.name()));
            let workloads = draft.plan.workloads.clone();
            settings::varied(word).for_each(|draw| draw(draft, &mut rng));
            if matches!(word, Vary::Clients | Vary::Workloads) && !supports_faults(&draft.plan) {
                draft.plan.workloads = workloads;
            }
            draft.may_lack_causes |= matches!(word, Vary::Workloads | Vary::Mix);
        }
        if draft.plan.swarm_shape.chains.is_none() {
            settings::draw_size(draft, None);
        }
        settings::draw_condition(draft, Condition::Wan);
        settings::draw_condition(draft, Condition::SlowDisks);
        draft.plan.adapt_deadline(&draft.scenario.cluster);
        draft.plan.repeats_early_faults = !draft.plan.allow_early_faults;
        draft.plan.cluster.nodes = Nodes(vec![draft.nodes]);
    }
}

/// Makes the run short and small if `swarm.short_runs` selects this seed.
fn shorten(draft: &mut Draft<'_>) {
    let mut rng = draft.stream("swarm short run");
    let plan = &mut draft.plan.file;
    let default = default_arguments::<ShortRuns>().duration;
    let stretched = plan.stretch_span(default.0);
    let Some(short) = &plan.swarm_shape.short_runs else {
        return;
    };
    let Some(swarm) = &mut plan.swarm else {
        return;
    };
    draft.may_lack_causes = true;
    if !rng.ratio(short.share.numerator.into(), short.share.denominator.into()) {
        return;
    }
    plan.spec.duration = if short.duration == default {
        stretched.draw(&mut rng)
    } else {
        short.duration.0.draw(&mut rng)
    };
    draft.is_short = true;
    draft.nodes = plan.spec.cluster.smallest();
    let fewest = u32::from(plan.swarm_shape.aimed.is_none());
    swarm.pick = KindCount {
        min: fewest,
        max: swarm.pick.max.min(2),
    };
    if plan
        .swarm_shape
        .conditions
        .0
        .contains(&Condition::QuorumFault)
    {
        plan.quorum_writes = None;
    }
    plan.swarm_shape.conditions.0.clear();
}

/// Returns whether the workloads provide the clients and events that the scenario's faults name.
fn supports_faults(plan: &Scenario) -> bool {
    let events = plan.possible_events();
    let is_missing = |party: &Party| matches!(party, Party::Client(id) if id.0 > plan.clients());
    plan.faults.iter().all(|scheduled| {
        !scheduled.when.waits_in_vain(&events)
            && !faults::named(&*scheduled.fault).iter().any(is_missing)
    })
}
