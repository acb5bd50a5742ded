//! `stop`: processes are asked to end, as in an upgrade or when an orchestrator moves them.

use super::{Acts, Family, Kind, kill::end, to_each};
use crate::{
    Service,
    effect::{ClusterView, Effect, Signal},
    language::{arguments, word_value},
    target::{OfNodes, Target},
    values::Span,
};
use squall_history::SeededStream;
use std::time::Duration;

word_value!(Signal, "a signal", Signal::WORDS);

arguments! {
    /// Asks processes to end in their own way (SIGTERM); whoever has not ended after `grace` is killed.
    pub(crate) struct Stop => Stopping, "a stop" {
        /// whom
        target: OfNodes,
        /// by which signal; a process that does not listen for it ends at once
        signal: Signal = Signal::Terminate,
        /// how long they may take
        grace: Span = Span::millis(2_000, 2_000),
        /// starts them again this long after the end of their grace, however early they ended; without it they stay down until the heal
        restart_after: Option<Span>,
    }
}

impl Kind for Stop {
    const NAME: &'static str = "stop";
    const FAMILY: Family = Family::Process;
    const EXAMPLE: &'static str = "stop: { target: leader, grace: 2s, restart_after: 500ms }";

    fn draw(draws: &mut SeededStream, _service: &Service) -> Self {
        let target = draws
            .pick(&[
                Target::One,
                Target::LEADER,
                Target::LEADER,
                Target::Minority,
                Target::All,
            ])
            .clone();
        // Some are killed on their way out.
        let grace = *draws.pick(&[Span::millis(0, 100), Span::millis(100, 2_000)]);
        Stop {
            target: OfNodes(target),
            signal: Signal::Terminate,
            grace,
            restart_after: Some(Span::millis(0, 1_000)),
        }
    }
}

impl Acts for Stopping {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        to_each(self.target.nodes(view), |node| {
            let ask = (
                Duration::ZERO,
                Effect::Stop {
                    node,
                    signal: self.signal,
                },
            );
            let start = self
                .restart_after
                .map(|after| (self.grace + after, Effect::Boot { node }));
            [ask, (self.grace, end(node, false))]
                .into_iter()
                .chain(start)
                .collect()
        })
    }

    fn max_duration(&self) -> Duration {
        self.grace + self.restart_after.unwrap_or_default()
    }
}
