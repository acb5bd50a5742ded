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
//! Consecutive seeds take turns among the chains. All times derive from the calibration, and the
//! result consists of ordinary faults.

mod allowed;
mod assertions;
mod catalog;
mod concurrency;
mod deploy;
mod messages;
mod replication;
mod stack;
mod steps;
mod storage;
#[cfg(test)]
mod tests;
mod timeline;

pub(super) use stack::StackCases;

use super::{Strategy, settings};
use crate::{
    Decoder,
    model::{Chain, Scenario, ScheduledFault},
    plan::Draft,
    yaml::SourceLocation,
};
use squall_history::stream;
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
            draft.pending = draw(draft, main);
        }
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let faults = std::mem::take(&mut draft.pending);
        draft.add_sequences(&faults);
    }
}

/// Returns the chain that `seed` concentrates on, or `None` if the scenario has no chains.
fn main_chain(scenario: &Scenario, nodes: u32, seed: u64) -> Option<Chain> {
    let mut turns = catalog::turns(scenario, nodes);
    let round = seed.checked_div(turns.len() as u64)?;
    stream(round, "swarm order of chains").shuffle(&mut turns);
    // Each chain has a turn before any has its second.
    turns.sort_by_key(|(_, turn)| *turn);
    Some(turns[(seed % turns.len() as u64) as usize].0)
}

/// Draws the settings, the duration and the faults of a run that concentrates on `main`.
fn draw(draft: &mut Draft<'_>, main: Chain) -> Vec<ScheduledFault> {
    let mut rng = draft.stream("swarm chain settings");
    let pace = settings::draw_open(draft, main, &mut rng);
    let (plan, nodes, seed) = (&mut draft.plan, draft.nodes, draft.seed);
    let mut others = catalog::turns(plan, nodes);
    others.retain(|(chain, _)| {
        !matches!(
            chain,
            Chain::Random | Chain::Soak | Chain::StaleLeader | Chain::Deploy
        )
    });
    if plan.client_options.sticky.is_some() {
        // Most pinned clients may be rejected, which would waste long bursts.
        others.retain(|(chain, _)| !chain.tests_storage() && *chain != Chain::Race);
    }
    let budget = pace.budget(nodes) * *rng.pick(&[1, 1, 2, 2]) / 2;
    let is_full = plan.needs_whole_run() || plan.available.is_some();
    let mut timeline = Timeline::new(plan, pace, nodes, stream(seed, "swarm chains"));
    timeline.work();
    if main == Chain::Deploy {
        // Any other fault would excuse a dropped request.
        main.draw(&mut timeline);
        let end = if is_full {
            plan.duration
        } else {
            timeline.now.min(plan.duration)
        };
        let faults = timeline.finish(end);
        plan.duration = end;
        return faults;
    }
    let start = timeline.now;
    let mut chain = main;
    for _ in 0..CHAINS_MAX {
        chain.draw(&mut timeline);
        timeline.work();
        if timeline.now >= plan.duration || (timeline.cost > budget && !is_full) {
            break;
        }
        if nodes > 1 && main != Chain::Random && rng.ratio(1, 2) {
            // A cluster can serve clients long before all its nodes have rejoined.
            timeline.rest(timeline.pace.failover * 2);
            timeline.work();
        }
        let is_other = main != Chain::Random && !others.is_empty() && rng.ratio(1, 4);
        chain = if is_other { rng.pick(&others).0 } else { main };
    }
    if main != Chain::Random {
        timeline.add_background(start);
        // A restart would cure a node that is stuck.
        let may_be_stuck = matches!(chain, Chain::Clock | Chain::StaleLeader);
        if rng.ratio(if may_be_stuck { 1 } else { 3 }, 4) || chain.tests_storage() {
            timeline.expose_storage();
        } else if chain == Chain::Clock {
            timeline.step_back_after_restart();
        }
    }
    let end = match is_full {
        true => plan.duration,
        false => timeline.now.min(plan.duration),
    };
    let faults = timeline.finish(end);
    plan.duration = end;
    faults
}
