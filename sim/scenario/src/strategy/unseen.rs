//! The strategy that turns any write-then-read test into a check of durability. With
//! `swarm.chains: all`, every third seed of a system with commands has only unseen restarts.
//!
//! A run gets two to four restarts, depending on their cost. If the load makes the service write a
//! file, about half of them follow the response to such a request.

use super::{Strategy, chains::Shape, pace::Pace, settings};
use crate::{
    SiteCause,
    faults::{
        self,
        build::{self, Kind, LoseUnsynced, Responses, Restart},
    },
    model::{Chain, Chains, Scenario, ScheduledFault, Swarm, When},
    strategy::Draft,
    target::Target,
    values::{Span, span},
};
use squall_history::{
    CommandOp, Event, Schedule, SeededStream,
    calls::{CallFilter, CallPoint, FileCall, Side},
};
use std::time::Duration;

/// The number of consecutive seeds of which one has unseen restarts.
pub(super) const PERIOD: u64 = 3;

/// The numbers of responses that a restart may wait for. A test's first write often follows a few
/// requests that only set up its connection.
const RESPONSES: [u64; 12] = [1, 1, 1, 2, 2, 3, 3, 3, 4, 5, 6, 8];

pub(super) struct UnseenRestarts;

/// Returns whether the swarm may draw faults of this kind.
fn allows(scenario: &Scenario, name: &str) -> bool {
    let is_unlimited = |swarm: &Swarm| swarm.kinds.0.is_empty() && swarm.families.0.is_empty();
    (scenario.swarm.iter().any(is_unlimited)
        || scenario.swarm_kinds().any(|kind| kind.name == name))
        && faults::find(name).is_some_and(|kind| scenario.why_not_drawn(kind).is_none())
}

/// Returns the position of `seed` among those that remain for the chains, if it is one of them.
pub(super) fn chain_turn(seed: u64) -> Option<u64> {
    (seed % PERIOD != PERIOD - 1).then_some(seed - seed / PERIOD)
}

impl Strategy for UnseenRestarts {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some()
            && scenario.swarm_shape.chains == Some(Chains::All)
            && scenario.profile.guarantees.durable
            && !scenario.command_clients().is_empty()
            && !scenario.needs_whole_run()
            && scenario.available.is_none()
            && allows(scenario, Restart::NAME)
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        if let Some(turn) = chain_turn(draft.turn) {
            draft.turn = turn;
            return;
        }
        let mut rng = draft.stream("swarm unseen restarts");
        let pace = settings::draw_open(draft, &Shape::bare(Chain::CrashAfterReply), None, &mut rng);
        draft.plan.swarm_shape.chains = None;
        draft.is_focused = true;
        let restarts = draw(&draft.plan, &pace, draft.nodes, &mut rng);
        draft.pending = restarts.faults;
        draft.plan.duration = restarts.duration;
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        if draft.plan.swarm_shape.chains.is_none() {
            let faults = std::mem::take(&mut draft.pending);
            draft.add_sequences(&faults);
        }
    }
}

/// The restarts of a run, and its duration.
struct Restarts {
    faults: Vec<ScheduledFault>,
    duration: Duration,
}

fn draw(plan: &Scenario, pace: &Pace, nodes: u32, rng: &mut SeededStream) -> Restarts {
    let warm_up = (pace.restart.max(pace.failover) * 3).max(Duration::from_secs(2));
    let restart_cost = pace.restart_cost * u64::from(nodes) + pace.second_cost * warm_up.as_secs();
    // Restarts and executions each get a part of the budget, which a single execution may exceed.
    let budget = pace.budget(nodes).max(pace.operation_cost) / 3;
    let restarts = (budget / restart_cost.max(1)).clamp(2, 4);
    let most = if pace.is_suite {
        restarts + 1
    } else {
        restarts * 3
    };
    let executions = (budget / pace.operation_cost.max(1)).clamp(restarts + 1, most);
    let is_parallel = |command: &&CommandOp| command.phase == Schedule::During;
    let clients = plan.command_clients().len() as u32;
    let cycle = (pace.operation + pace.think).max(Duration::from_millis(1));
    let (rounds, round) = if plan.chosen_commands().iter().any(is_parallel) {
        (executions.div_ceil(clients.into()).max(3), cycle)
    } else {
        (executions, (cycle / clients).max(pace.operation))
    };
    let end = build::whole_micros(pace.startup + round * rounds as u32).min(plan.duration);
    // The last restart needs time to receive its responses.
    let first = pace.startup.min(end / 2);
    let last = end.saturating_sub(round).max(end / 2);
    let restart = |index| {
        let slot = (last - first) / restarts as u32;
        let at = build::whole_micros(first + slot * index + rng.duration(Duration::ZERO, slot));
        let (when, count) = match response_to_write(plan, pace).filter(|_| rng.ratio(1, 2)) {
            Some(event) => (When::once(event, 1, Duration::ZERO, Some(span(at, end))), 1),
            None => (When::At(at), *rng.pick(&RESPONSES)),
        };
        let is_partial = nodes > 1 && rng.ratio(1, 4);
        let fault = Restart {
            power_loss: allows(plan, LoseUnsynced::NAME),
            unseen: true,
            after_responses: Responses {
                min: count,
                max: count,
            },
            warm_up: Some(Span::fixed(build::whole_micros(warm_up))),
            ..Restart::of(if is_partial { Target::One } else { Target::All })
        };
        ScheduledFault::new(None, when, Box::new(fault))
    };
    Restarts {
        faults: (0..restarts as u32).map(restart).collect(),
        duration: end,
    }
}

/// Returns the event for a response that follows a write to the file that changes most often, if
/// the load makes the service write at all.
fn response_to_write(plan: &Scenario, pace: &Pace) -> Option<Event> {
    let writes = pace.sites.iter().filter(|site| {
        site.call == FileCall::Write
            && site.cause == SiteCause::Load
            && site.writes <= 1
            && site.path.is_some()
    });
    // In a stack, the node that writes need not be the one that responds. The restart itself waits for
    // the next response.
    let mut filter = CallFilter::new(if plan.dependencies().is_empty() {
        CallPoint::Reply(Side::After)
    } else {
        CallPoint::File(Side::After, FileCall::Write)
    });
    filter.path = writes.min_by_key(|site| site.writes)?.path.clone();
    Some(filter.into_event())
}
