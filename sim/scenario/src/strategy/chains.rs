//! The strategy of `swarm.chains`. A run is a *backbone* and a few independent *layers*:
//!
//! ```text
//!   backbone   start │ load │ episode │ load │ episode │ load │ restart all │ heal
//!   layer                        x            x x     x
//!   layer                   o        o                   o
//! ```
//!
//! Consecutive seeds take turns among the backbones, as the [`policy`] states. An episode is a round,
//! a fault at a site, or a period of load. All times derive from the calibration, and the result
//! consists of ordinary faults.
//!
//! A power loss of all nodes at the end makes the final reads test the disks, and a change of
//! leader makes them test another replica. Some runs end without either, because a restart can cure
//! a stuck node before liveness is checked.
//!
//! Costs are estimated in system calls, which unlike CPU time are the same on every machine.

mod actions;
mod allowed;
mod assertions;
mod catalog;
mod crashes;
mod deploy;
mod depth;
mod disk_errors;
mod lagging;
mod landings;
mod layers;
mod policy;
mod rounds;
mod sequence;
mod site_turns;
mod sites;
mod stack;
mod stalls;
mod steady;
mod steps;
#[cfg(test)]
mod tests;
mod timeline;

pub(crate) use allowed::allows;
pub(crate) use catalog::layers_of;
pub(super) use catalog::{Turn, order, turns};
pub(super) use policy::{Backbone, Demand, Shape};
pub(crate) use site_turns::combinations;
pub(super) use stack::{StackCases, stack_slots, stack_turn};

use super::{Strategy, settings, warm_up};
use crate::{
    Decoder,
    model::{Chain, Item, Layer, Scenario},
    strategy::Draft,
    yaml::SourceLocation,
};
use landings::ActiveLayer;
use squall_history::SeededStream;
use timeline::Timeline;

/// The most episodes at sites in a run. Steady load has twice as many.
const EPISODES_MAX: usize = 12;

pub(super) struct FocusedChains;

impl Strategy for FocusedChains {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && scenario.swarm_shape.chains.is_some()
    }

    fn check(&self, decoder: &mut Decoder, scenario: &Scenario, place: SourceLocation) {
        catalog::check(decoder, scenario, place);
    }

    /// Draws the faults as well, because they determine the duration.
    fn draw_settings(&self, draft: &mut Draft<'_>) {
        if let Some(main) = main_chain(&draft.plan, draft.nodes, draft.turn) {
            draft.is_focused = main != Chain::Random;
            draw(draft, main);
        }
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let faults = std::mem::take(&mut draft.pending);
        draft.add_sequences(&faults);
    }
}

/// Returns the chain that `seed` concentrates on, or `None` if the scenario has no chains.
fn main_chain(scenario: &Scenario, nodes: u32, seed: u64) -> Option<Chain> {
    let turns = turns(scenario, nodes);
    let round = seed.checked_div(turns.len() as u64)?;
    let count = turns.len() as u64;
    Some(order(turns, round)[(seed % count) as usize])
}

/// Draws the settings, the duration and the faults of a run that concentrates on `main`.
fn draw(draft: &mut Draft<'_>, main: Chain) {
    let mut rng = draft.stream("swarm chain settings");
    let due = site_turns::due_site(draft, main);
    let shape = Shape::draw(draft, main, due.is_some(), layers_of(&draft.plan));
    settings::draw_size(draft, Some(&shape));
    let pace = settings::draw_open(draft, &shape, due, &mut rng);
    draft.holds_messages = shape.holds_messages;
    let plan = &draft.plan;
    let nodes = draft.nodes;
    let is_full = plan.needs_whole_run() || plan.available.is_some();
    let mut timeline = Timeline::new(plan, pace, nodes, draft.stream("swarm chains"));
    timeline.rotation = warm_up::writes_to_rotation(draft, timeline.pace.cycle());
    timeline.adopt(&shape);
    let layers = Vec::from_iter(shape.layers.iter().map(|rate| {
        let label = format!("swarm layer {}", rate.layer.name());
        ActiveLayer::new(*rate, draft.stream(&label))
    }));
    // Some bugs need many rotations and restarts.
    let is_soak = main == Chain::Soak && layers.is_empty();
    let budget = match (is_full, is_soak) {
        (true, _) => u64::MAX,
        (_, true) => timeline.pace.budget(nodes) * 3,
        _ => timeline.pace.budget(nodes) * *rng.pick(&[1, 1, 2, 2]) / 2,
    };
    if shape.backbone == Backbone::Rounds {
        rounds::play(&mut timeline, main, layers, budget);
    } else {
        timeline.work();
        timeline.layers = layers;
        draw_episodes(&mut timeline, &shape, budget, &mut rng);
    }
    let end = if is_full {
        plan.duration
    } else {
        (timeline.now + timeline.slack).min(plan.duration)
    };
    let size = f64::from(nodes) / f64::from(plan.cluster.smallest());
    draft.cost = timeline.relative_cost() * size;
    let drawn = timeline.finish(end);
    draft.pending = drawn.faults;
    draft.aims = drawn.aims;
    if !drawn.steps.is_empty() {
        draft.plan.steps = drawn.steps.into_iter().map(Item::Single).collect();
        draft.plan.ends_with_steps = !is_full;
    }
    draft.plan.duration = end;
}

/// Adds one episode of `chain`, which is the run's own or one at a site.
fn draw_episode(timeline: &mut Timeline<'_>, chain: Chain, shape: &Shape) {
    use Chain::*;
    timeline.chain = chain.name();
    match chain {
        CrashAtCall => timeline.crash_at_call(),
        CrashInRecovery => timeline.crash_in_recovery(),
        CrashAfterReply => timeline.crash_after_reply(),
        TornWrite => timeline.torn_write(),
        DiskError => timeline.disk_error(),
        LaggingNode => timeline.lagging_node(),
        LongTail => timeline.long_tail(),
        AtAssertion => timeline.at_assertion(),
        Dependency | BetweenCalls => timeline.any_stack_case(chain),
        Stall if shape.backbone == Backbone::Site => timeline.stall_across_rotations(),
        Deploy => timeline.deploy(),
        // The swarm's picked kinds fill this time.
        Random => timeline.wait(timeline.pace.failover * 8),
        _ => timeline.steady(shape.demand, shape.has(Layer::Clocks)),
    }
}

/// Adds episodes until the run has cost `budget` or its time is up. Those at sites are mixed.
fn draw_episodes(timeline: &mut Timeline<'_>, shape: &Shape, budget: u64, rng: &mut SeededStream) {
    use Chain::*;
    let plan = timeline.plan;
    let nodes = timeline.nodes;
    let main = shape.chain;
    if main == Deploy {
        // Any other fault would excuse a dropped request.
        return draw_episode(timeline, main, shape);
    }
    let is_at_site = shape.backbone == Backbone::Site;
    let mut others = Vec::from_iter(turns(plan, nodes).into_iter().map(|turn| turn.chain));
    // Most pinned clients may be rejected, which would waste long bursts.
    let is_pinned = plan.client_options.sticky.is_some();
    others.retain(|chain| is_at_site && !is_pinned && chain.meaning().backbone == Backbone::Site);
    others.retain(|chain| *chain != LongTail && (*chain != TornWrite || timeline.cuts_power()));
    let mut chain = main;
    timeline.lag_across_rotation(main);
    for _ in 0..EPISODES_MAX * (1 + usize::from(shape.backbone == Backbone::Steady)) {
        draw_episode(timeline, chain, shape);
        timeline.work();
        timeline.reach_rotation();
        if timeline.now >= plan.duration || timeline.cost > budget {
            break;
        }
        if nodes > 1 && is_at_site && rng.ratio(1, 2) {
            // A cluster can serve clients long before all its nodes have rejoined.
            timeline.rest(timeline.pace.failover * 2);
            timeline.work();
        }
        let is_other = !others.is_empty() && rng.ratio(1, 4);
        chain = if is_other { *rng.pick(&others) } else { main };
    }
    timeline.end_layers();
    // A restart would cure a node that is stuck.
    if main != Random && (rng.ratio(2, 3) || shape.demand == Demand::Storage) {
        timeline.expose_storage();
    }
}
