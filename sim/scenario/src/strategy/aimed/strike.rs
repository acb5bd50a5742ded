//! Draws one fault of a sequence: its kind, and arguments that fit its target and the cluster's
//! timeouts.

use crate::{
    Failpoint,
    faults::{self, AimContext, Fault, FaultKind, Strike, pick_weighted},
    language::Part,
    model::Scenario,
    reachability::is_sharded,
    strategy::picked::draw_process,
    target::{ProcessPattern, Target},
    values::Span,
};
use squall_history::{EventSubject, SeededStream};
use std::time::Duration;

/// The number of faults to draw before giving up on finding one that fits a target.
const ATTEMPTS: usize = 50;

/// One of the swarm's fault kinds, with the factor by which a seed favours it.
struct WeightedKind {
    kind: &'static FaultKind,
    factor: u64,
}

/// The faults that one seed's sequences are made of.
pub(super) struct Strikes<'p> {
    pub(super) context: AimContext<'p>,
    /// A seed that nearly omits a kind, such as `kill`, finds the bugs that this kind would hide.
    kinds: Vec<WeightedKind>,
    processes: &'p [ProcessPattern],
}

/// The position of a fault in its sequence.
#[derive(Clone, Copy)]
pub(super) enum Position {
    First,
    Middle,
    Last,
}

impl<'p> Strikes<'p> {
    pub(super) fn new(plan: &'p Scenario, nodes: u32, rng: &mut SeededStream) -> Strikes<'p> {
        let kinds: Vec<_> = plan
            .swarm_kinds()
            .filter(|kind| plan.why_not_drawn(kind).is_none())
            .map(|kind| WeightedKind {
                kind,
                factor: *rng.pick(&[1, 10, 10, 10, 30, 100]),
            })
            .collect();
        let aimed = plan.swarm_shape.aimed.iter();
        let mut failpoints: Vec<Failpoint> = aimed
            .flat_map(|aimed| &aimed.failpoints.0)
            .map(|point| point.0)
            .collect();
        if failpoints.is_empty() {
            let all = plan.service.failpoints.iter();
            failpoints.extend(all.filter(|point| !point.only_moves || is_sharded(plan)));
        }
        let context = AimContext {
            service: &plan.service,
            profile: &plan.profile,
            has_leaders: plan.profile.capabilities.leaders,
            has_learners: plan.profile.binary.is_none(),
            nodes,
            failover: plan.failover(),
            kinds: kinds.iter().map(|weighted| weighted.kind.name).collect(),
            failpoints,
        };
        Strikes {
            context,
            kinds,
            processes: &plan.swarm_shape.processes.0,
        }
    }

    /// Draws a fault on `target`. `subject` is the kind of host that the triggering event is about.
    /// Returns `None` if no kind of the swarm fits the target.
    pub(super) fn draw(
        &self,
        rng: &mut SeededStream,
        target: Target,
        subject: Option<EventSubject>,
        position: Position,
    ) -> Option<Strike> {
        let at_client = target == Target::SUBJECT && subject == Some(EventSubject::Client);
        let kinds = self.kinds.iter();
        let choices: Vec<_> = kinds
            .map(|WeightedKind { kind, factor }| {
                (*kind, factor * kind.aim.weights[position as usize])
            })
            .collect();
        if choices.is_empty() {
            return None;
        }
        (0..ATTEMPTS).find_map(|_| {
            let kind = *pick_weighted(rng, &choices);
            let mut strike = self.draw_kind(rng, kind, &target)?;
            // The rest of a sequence would wait for events that only a whole node causes.
            if matches!(position, Position::Last) {
                draw_process(&mut *strike.fault, self.processes, rng);
            }
            let fault = &strike.fault;
            let fits_client = fault.takes_clients() && !kind.aim.needs_subset;
            (fault.least_nodes() <= self.context.nodes && (fits_client || !at_client))
                .then_some(strike)
        })
    }

    /// Draws a fault of this kind on `target`, or returns `None` if a few attempts do not fit.
    fn draw_kind(
        &self,
        rng: &mut SeededStream,
        kind: &FaultKind,
        target: &Target,
    ) -> Option<Strike> {
        if kind.aim.needs_subset && *target == Target::All {
            return None;
        }
        (0..4).find_map(|_| (kind.draw_aimed)(rng, &self.context, target))
    }

    /// Draws a fault that degrades all links or disks for `duration`, if the swarm has such a kind.
    pub(super) fn draw_degradation(
        &self,
        rng: &mut SeededStream,
        duration: Duration,
    ) -> Option<Box<dyn Fault>> {
        let name = *rng.pick(faults::DEGRADATIONS);
        let WeightedKind { kind, .. } = self
            .kinds
            .iter()
            .find(|weighted| weighted.kind.name == name)?;
        let mut fault = self.draw_kind(rng, kind, &Target::All)?.fault;
        (*fault).parts(&mut |key, part| {
            if let ("for", Part::Span(span)) = (key, part) {
                *span = Span::fixed(duration);
            }
        });
        Some(fault)
    }
}
