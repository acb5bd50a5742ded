//! Draws the runs of `swarm.chains`.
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
mod messages;
mod pace;
mod replication;
mod settings;
mod steps;
mod storage;
#[cfg(test)]
mod tests;
mod timeline;
mod workloads;

pub(crate) use catalog::check;

use crate::model::{Chain, Scenario, ScheduledFault};
use squall_history::stream;
use timeline::Timeline;

/// The largest number of chains in a run.
const CHAINS_MAX: usize = 12;

/// Returns the chain that `seed` concentrates on, or `None` if the scenario has no chains.
pub(crate) fn main_chain(scenario: &Scenario, nodes: u32, seed: u64) -> Option<Chain> {
    let mut turns = catalog::turns(scenario, nodes);
    let round = seed.checked_div(turns.len() as u64)?;
    stream(round, "swarm order of chains").shuffle(&mut turns);
    // Each chain has a turn before any has its second.
    turns.sort_by_key(|(_, turn)| *turn);
    Some(turns[(seed % turns.len() as u64) as usize].0)
}

/// Draws the settings, the duration and the faults of a run that concentrates on `main`.
pub(crate) fn draw(plan: &mut Scenario, main: Chain, nodes: u32, seed: u64) -> Vec<ScheduledFault> {
    let mut rng = stream(seed, "swarm chain settings");
    let pace = settings::draw(plan, main, nodes, &mut rng);
    let mut others = catalog::turns(plan, nodes);
    others.retain(|(chain, _)| !matches!(chain, Chain::Random | Chain::Soak | Chain::StaleLeader));
    if plan.client_options.sticky.is_some() {
        // Most pinned clients may be rejected, which would waste long bursts.
        others.retain(|(chain, _)| !chain.tests_storage() && *chain != Chain::Race);
    }
    let budget = pace.budget(nodes) * *rng.pick(&[1, 1, 2, 2]) / 2;
    // The scenario's own faults and scripts need the whole run.
    let is_full = !plan.faults.is_empty()
        || !plan.never.is_empty()
        || plan.available.is_some()
        || plan.workloads.iter().any(|it| it.last_at().is_some());
    let mut timeline = Timeline::new(plan, pace, nodes, stream(seed, "swarm chains"));
    timeline.work();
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
        if rng.ratio(
            if matches!(chain, Chain::Clock | Chain::StaleLeader) {
                1
            } else {
                3
            },
            4,
        ) || chain.tests_storage()
        {
            timeline.expose_storage();
        } else if chain == Chain::Clock {
            timeline.step_back_after_restart();
        }
    }
    let end = if is_full {
        plan.duration
    } else {
        timeline.now.min(plan.duration)
    };
    let faults = timeline.finish(end);
    plan.duration = end;
    faults
}
