//! Decides a history from the revisions in its responses.
//!
//! Every linearization is in revision order, so the only question is which request created each
//! *gap*: a revision that no response claims.
//!
//! 1. [`real_time`] checks that revisions and compactions never go back.
//! 2. [`evidence`] collects what the responses imply about each key at each revision.
//! 3. [`gaps`] lists the ways to fill each gap. A read of a gap's value usually leaves one.
//! 4. [`graph`] follows each key through the gaps, and removes the ways that contradict it.
//! 5. [`search`] chooses among the rest.
//! 6. [`order`] turns the choices into a linearization.
//!
//! The first five steps use only conditions that every linearization meets, so their violations are
//! real. They omit a few, such as the time of a lease's grant, so the linearization counts only if
//! the sequential model accepts it.

mod evidence;
mod gaps;
mod graph;
mod joint;
mod keys;
mod order;
mod real_time;
mod search;
mod stop;

pub(super) use stop::{Stop, Violation};

use super::store::{Record, Store};
use squall_linear::{CallId, frontier::Watchdog, replay};

/// Returns a linearization of `records`, which must be in order of invocation, or `None` if the
/// revisions do not decide the history.
pub(super) fn linearize(
    records: &[Record],
    watchdog: Watchdog<'_>,
) -> Result<Option<Vec<CallId>>, Stop> {
    let mut meter = stop::Meter::new(watchdog);
    let floors = real_time::check(records)?;
    let evidence = evidence::Evidence::collect(records)?;
    let mut gaps = gaps::Gaps::find(&evidence, &floors, &mut meter)?;
    let graphs = graph::narrow(&evidence, &mut gaps, &mut meter)?;
    let choices = search::fill(&evidence, &gaps, &graphs, &mut meter)?;
    let order = order::build(records, &gaps.writers(&choices));
    Ok(replay(&Store::new(records), records, &order)
        .is_ok()
        .then_some(order))
}
