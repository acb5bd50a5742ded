//! Applies the grace periods of nodes that have their own, instead of those that faults have planned.

use crate::faults::{interpreter::Interpreter, overlap::Firing};
use squall_effect::Effect;
use squall_history::{NodeId, SimTime};
use std::{collections::BTreeMap, time::Duration};

/// The interval at which a delayed kill checks whether its node has exited.
const POLL: Duration = Duration::from_millis(20);

/// The end of the grace period of each node that an occurrence of a fault has signalled.
#[derive(Default)]
pub(crate) struct GracePeriods(BTreeMap<(Firing, NodeId), SimTime>);

impl GracePeriods {
    /// Advances the kills among a fault's `effects` that would follow the end of a grace period.
    pub(crate) fn shorten(interpreter: &Interpreter, effects: &mut [(Duration, Effect)]) {
        let mut ends = BTreeMap::new();
        for (at, effect) in effects {
            if let Effect::Stop { node, .. } = effect {
                let grace = interpreter.membership.state(*node).stop_grace;
                ends.extend(grace.map(|it| (*node, *at + it)));
            } else if let Effect::Kill { node, .. } = effect
                && let Some(end) = ends.remove(node)
            {
                *at = end.min(*at);
            }
        }
    }

    /// Notes that `firing` signals `node` now.
    pub(crate) fn begin(&mut self, interpreter: &Interpreter, firing: Firing, node: NodeId) {
        let grace = interpreter.membership.state(node).stop_grace;
        self.0
            .extend(grace.map(|it| ((firing, node), interpreter.context.now() + it)));
    }

    /// Returns the time by which a due kill must be delayed, if its node may still shut down.
    pub(crate) fn delay(
        &self,
        interpreter: &Interpreter,
        kill: (Firing, NodeId),
    ) -> Option<Duration> {
        let (end, machine) = (*self.0.get(&kill)?, &interpreter.context.machine);
        (machine.now() < end && machine.was_signalled(machine.node(kill.1)))
            .then(|| end.since(machine.now()).min(POLL))
    }
}
