//! Draws the parameters in `swarm.params` and, with chains, those that the system marks as varied.

use super::{Strategy, warm_up::is_fresh};
use crate::{model::Scenario, strategy::Draft};
use squall_history::stream;

pub(super) struct VariedParams;

impl Strategy for VariedParams {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        let is_fresh = is_fresh(draft);
        let scenario = draft.scenario;
        let plan = &mut draft.plan;
        let profile = &scenario.profile;
        let shape = &scenario.swarm_shape;
        // Other values would need another setup phase, so the seeds that share one draw the same.
        let warm_up = plan.warm_up.as_ref().map(|warm_up| warm_up.writes.0);
        let messages = draft.holds_messages;
        let setup = format!("{:?}", (draft.nodes, plan.cpus, warm_up, messages));
        let (seed, kind) = plan
            .setup_seed
            .map_or((draft.seed, ""), |setup_seed| (setup_seed, &setup));
        for (name, _, others) in profile.allowed_params().varied() {
            // The two usual setups differ, so that any few seeds have the default and another value.
            let is_varied = stream(seed, &format!("varied param {name}")).ratio(1, 2) != is_fresh;
            let mut rng = stream(seed, &format!("varied param {name} {kind}"));
            let is_open = shape.chains.is_some() && !scenario.stated.has(&format!("params.{name}"));
            if is_open && !profile.overrides_param(name) && is_varied {
                plan.params.insert(name.clone(), rng.pick(others).clone());
            }
        }
        for name in shape.params.0.iter().map(|name| &name.0) {
            if !profile.overrides_param(name)
                && let values @ [_, ..] = profile.allowed_params().values(name)
            {
                let value = stream(draft.seed, &format!("swarm param {name}")).pick(values);
                plan.params.insert(name.clone(), value.clone());
            }
        }
    }
}
