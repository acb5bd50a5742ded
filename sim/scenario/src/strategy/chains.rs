//! The strategy of `swarm.chains`.
//!
//! A chain is a short sequence of faults that tests one mechanism, such as recovery or failover. A
//! run has a few chains, with time to make progress between them, and ends with restarts that expose
//! what the nodes have stored:
//!
//! ```text
//!   start │ load │ chain │ load │ chain │ load │ restart all │ new leader │ heal
//! ```
//!
//! The chains that replace leaders play [`rounds`] instead.
//!
//! Consecutive seeds take turns among the chains. All times derive from the calibration, and the
//! result consists of ordinary faults.
//!
//! A power loss of all nodes at the end makes the final reads test the disks, and a change of
//! leader makes them test another replica. Some runs end without either, because a restart can cure
//! a stuck node before liveness is checked.
//!
//! One run in six has kills in place of all its power losses, so that a bug which every power loss
//! exposes cannot hide the others. Costs are estimated in system calls, which unlike CPU time are
//! the same on every machine.

mod actions;
mod allowed;
mod assertions;
mod catalog;
mod concurrency;
mod crashes;
mod deploy;
mod depth;
mod disk_errors;
mod lagging;
mod messages;
mod rounds;
mod sequence;
mod site_turns;
mod sites;
mod stack;
mod steps;
#[cfg(test)]
mod tests;
mod timeline;

pub(crate) use allowed::allows;
pub(super) use catalog::{Turn, order, turns};
pub(crate) use site_turns::combinations;
pub(super) use stack::{StackCases, stack_slots, stack_turn};

use super::{Strategy, settings, warm_up};
use crate::{
    Decoder,
    model::{Chain, Item, Scenario},
    strategy::Draft,
    yaml::SourceLocation,
};
use squall_history::SeededStream;
use timeline::Timeline;

/// The largest number of chains in a run.
const CHAINS_MAX: usize = 12;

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
    settings::draw_size(draft, Some(main));
    let due = site_turns::due_site(draft, main);
    let pace = settings::draw_open(draft, main, due, &mut rng);
    draft.chain = Some(main);
    let plan = &draft.plan;
    let nodes = draft.nodes;
    let is_full = plan.needs_whole_run() || plan.available.is_some();
    let mut timeline = Timeline::new(plan, pace, nodes, draft.stream("swarm chains"));
    timeline.rotation = warm_up::writes_to_rotation(draft, timeline.pace.cycle());
    // A bug that every power loss exposes would otherwise hide all others.
    if main != Chain::TornWrite && rng.ratio(1, 6) {
        timeline.keep_power();
    }
    let budget = if is_full {
        u64::MAX
    } else {
        timeline.pace.budget(nodes) * *rng.pick(&[1, 1, 2, 2]) / 2
    };
    match main {
        _ if main.has_rounds() => rounds::play(&mut timeline, main, budget),
        // Any other fault would excuse a dropped request.
        Chain::Deploy => {
            timeline.work();
            main.draw(&mut timeline);
        }
        _ => draw_several(&mut timeline, main, budget, &mut rng),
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

/// Repeats `main`, mixed with other chains, until the run has cost `budget` or its time is up.
fn draw_several(timeline: &mut Timeline<'_>, main: Chain, budget: u64, rng: &mut SeededStream) {
    use Chain::*;
    let plan = timeline.plan;
    let nodes = timeline.nodes;
    let mut others = turns(plan, nodes);
    let has_actions = others.iter().any(|turn| turn.chain == Action);
    others.retain(|turn| !matches!(turn.chain, Random | Soak | Deploy | LongTail));
    others.retain(|turn| !turn.chain.has_rounds());
    others.retain(|turn| turn.chain != TornWrite || timeline.cuts_power());
    if plan.client_options.sticky.is_some() {
        // Most pinned clients may be rejected, which would waste long bursts.
        others.retain(|turn| !turn.chain.tests_storage() && turn.chain != Race);
    }
    timeline.work();
    let start = timeline.now;
    let mut chain = main;
    timeline.lag_across_rotation(main);
    for _ in 0..CHAINS_MAX {
        let begun = timeline.now;
        chain.draw(timeline);
        if has_actions && chain != Random && rng.ratio(1, 5) {
            timeline.add_action_since(begun);
        }
        timeline.work();
        timeline.reach_rotation();
        if timeline.now >= plan.duration || timeline.cost > budget {
            break;
        }
        if nodes > 1 && main != Random && rng.ratio(1, 2) {
            // A cluster can serve clients long before all its nodes have rejoined.
            timeline.rest(timeline.pace.failover * 2);
            timeline.work();
        }
        let is_other = main != Random && !others.is_empty() && rng.ratio(1, 4);
        chain = if is_other {
            rng.pick(&others).chain
        } else {
            main
        };
    }
    if main != Random {
        timeline.add_background(start);
        // A restart would cure a node that is stuck.
        if rng.ratio(if chain == Clock { 1 } else { 3 }, 4) || chain.tests_storage() {
            timeline.expose_storage();
        } else if chain == Clock {
            timeline.step_back_after_restart();
        }
    }
}
