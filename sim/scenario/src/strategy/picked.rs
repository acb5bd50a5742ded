//! The strategy of swarm testing (Groce et al. 2012). Each seed picks only a few kinds of fault, so
//! that other faults cannot hide the bugs that these kinds trigger. Each kind gets its own rate.

mod fault_free;
mod fit;

pub(super) use fit::{ATTEMPTS, draw_process};

use super::Strategy;
use crate::{
    faults::FaultKind,
    language::PlanRng,
    model::{KindCount, Scenario},
    strategy::{Draft, Occurrence},
    values::span,
};
use std::time::Duration;

pub(super) struct PickedKinds;

impl Strategy for PickedKinds {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some()
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let first = draft.faults.len();
        for kind in kinds(draft) {
            if !draft.claimed.contains(&kind.name) {
                draft.faults.extend(repeat(draft, kind));
            }
        }
        let share = draft.plan.swarm_shape.fault_free;
        let duration = draft.plan.duration;
        let drawn = draft.faults.split_off(first);
        let period = |occurrence| fault_free::disrupted_period(occurrence, duration);
        let periods = Vec::from_iter(drawn.iter().map(period));
        let keep = fault_free::select(&periods, share, duration, draft.seed);
        let kept = drawn.into_iter().zip(keep).filter(|(_, is_kept)| *is_kept);
        draft.faults.extend(kept.map(|(occurrence, _)| occurrence));
        draft.may_lack_causes |= share.numerator > 0;
    }
}

/// Returns the kinds that this seed picks. There are none if it concentrates on a chain.
pub(super) fn kinds(draft: &Draft<'_>) -> Vec<&'static FaultKind> {
    let plan = &draft.plan;
    let size = draft.rng(String::new()).size;
    let Some(swarm) = plan.swarm.as_ref().filter(|_| !draft.is_focused) else {
        return vec![];
    };
    let pick = |label: &str, mut kinds: Vec<&'static FaultKind>, count: KindCount| {
        let mut rng = draft.stream(label);
        kinds.retain(|kind| plan.why_not_drawn(kind).is_none());
        if size.nodes == 1 || size.clients == 0 {
            let probe = PlanRng::new(0, String::new(), size);
            kinds.retain(|kind| fit::draw(kind, plan, &probe).is_some());
        }
        rng.shuffle(&mut kinds);
        kinds.truncate(rng.in_range(count.min.into()..=count.max.into()) as usize);
        kinds
    };
    let extra = pick(
        "swarm also",
        swarm.additions(),
        KindCount { min: 0, max: 2 },
    );
    [pick("swarm", swarm.candidates(), swarm.pick), extra].concat()
}

/// Draws faults of this kind throughout the run.
fn repeat(draft: &Draft<'_>, kind: &FaultKind) -> Vec<Occurrence> {
    let plan = &draft.plan;
    let name = kind.name;
    let mut times = draft.stream(&format!("swarm times of {name}"));
    // Mean gaps of 0.3 s to 9.6 s: each doubling is as likely as the next.
    let mean = Duration::from_millis(300 << times.below(6));
    let mean = plan.stretch(mean, plan.duration / 4);
    let limit = (kind.aim.is_costly && plan.swarm_shape.aimed.is_some()).then_some(2);
    let make = |ordinal: u32| {
        let arguments = draft.rng(format!("swarm {name} #{ordinal}"));
        let Some(fault) = fit::draw(kind, plan, &arguments) else {
            panic!("no random `{name}` fault fits {} nodes", draft.nodes);
        };
        fault.plan(&arguments)
    };
    draft.repeat(times, span(mean / 3, mean * 5 / 3), limit, None, make)
}
