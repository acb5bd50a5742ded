//! The warm-up: the work that clients do in the setup phase, which many runs share.

use super::{
    calibration::CalibrationSetting, scenario_file::ScenarioFile, spec::Spec, warm_up_section::Load,
};
use crate::{
    Decoder,
    effect::RunSize,
    language::PlanRng,
    values::Span,
    workloads::{OpSource, SharedArgument, Workload, weights},
    yaml::{Diagnostic, Node},
};
use squall_history::{Entry, EntryKind, Event, EventKind, Op, SimTime};
use std::time::Duration;

/// The event recorded after the last write of a warm-up.
pub const WARMED_UP: Event = Event::custom(&EventKind {
    name: "warmed-up",
    subject: None,
    about: "the writes of the warm-up, which precede time 0, are done",
});

/// The client number in the values of a warm-up. No client of a run has it, so they are unique.
pub const WARM_UP_CLIENT: u64 = 999;

/// The warm-up of a plan.
pub struct PlannedWarmUp {
    /// The number of clients that start before time 0.
    pub clients: u32,
    /// The number of writes to acknowledge.
    pub writes: u64,
    /// The source of the writes and of the clients' read.
    pub source: Option<Box<dyn OpSource>>,
}

impl Spec {
    /// Returns the warm-up of a plan. It depends only on its section and on the setup's seed.
    pub fn planned_warm_up(&self) -> Option<PlannedWarmUp> {
        let warm_up = self.warm_up.as_ref()?;
        let size = RunSize {
            nodes: self.cluster.smallest(),
            clients: 1,
            sharded: false,
        };
        let rng = PlanRng::new(self.setup_seed.unwrap_or(0), "warm-up".to_string(), size);
        let name = format!("c{WARM_UP_CLIENT}");
        let source = |load: &Load| Workload::plan(&*load.0, &rng).source(1, &name);
        Some(PlannedWarmUp {
            clients: warm_up.clients.to_u32(),
            writes: warm_up.writes.0,
            source: warm_up.workload.as_ref().map(source),
        })
    }

    /// Returns a text that identifies the warm-up.
    pub fn warm_up_key(&self) -> String {
        format!("{:?}", self.warm_up)
    }

    /// Returns whether clients can work before time 0. Commands may first have to create a schema.
    pub(crate) fn can_warm_up(&self) -> bool {
        self.has_setup_phase() && !self.workloads.is_empty() && self.command_host().is_none()
    }

    /// Returns whether `workload` only stores data. Others may leave state that blocks later
    /// clients, as a lock does, or whose expiry is checked against the time.
    pub(crate) fn stores_data(&self, workload: &dyn Workload) -> bool {
        let accepts =
            |argument: SharedArgument| argument.apply(workload, &self.service, &self.profile);
        let asks = workload.asks();
        let has_values = accepts(SharedArgument::ValueSize(1, 1)).is_some();
        (has_values || accepts(SharedArgument::RotateAfter(1)).is_some())
            && !weights(workload).is_empty()
            && asks.iter().any(Op::is_plain_write)
            && asks.iter().all(|op| op.max_duration().is_zero())
    }

    /// Returns `workload` for one client that does not pause.
    pub(crate) fn alone(&self, mut workload: Box<dyn Workload>) -> Box<dyn Workload> {
        let no_pause = SharedArgument::Think(Span::fixed(Duration::ZERO));
        for argument in [SharedArgument::Clients(1), no_pause] {
            let changed = argument.apply(&*workload, &self.service, &self.profile);
            workload = changed.unwrap_or(workload);
        }
        workload
    }
}

/// Returns the part of a history that follows the writes of its warm-up, if it has any.
pub fn after_warm_up(history: &[Entry]) -> &[Entry] {
    let is_end =
        |entry: &Entry| matches!(entry.what, EntryKind::Event { event, .. } if event == WARMED_UP);
    let mut setup = history.iter().take_while(|entry| entry.t == SimTime(0));
    &history[setup.position(is_end).map_or(0, |end| end + 1)..]
}

/// Reports a `warm_up` that cannot take place. A plan may be read without its system file.
pub(super) fn check(d: &mut Decoder, scenario: &ScenarioFile, tree: &Node) {
    let Some((warm_up, node)) = scenario.warm_up.as_ref().zip(tree.get("warm_up")) else {
        return;
    };
    let has_probes =
        scenario.calibration == Some(CalibrationSetting::Auto) || scenario.crash_points.is_some();
    let stores = |load: &Load| scenario.stores_data(&*load.0);
    let can_write = !has_probes && warm_up.workload.as_ref().is_some_and(stores);
    let is_unknown = d.is_plan() && scenario.profile.binary.is_none();
    let is_idle = warm_up.clients.0 + warm_up.writes.0 == 0;
    if !is_unknown && !is_idle && !(scenario.can_warm_up() && (warm_up.writes.0 == 0 || can_write))
    {
        let error = Diagnostic::new(node.place, "this `warm_up` cannot take place");
        d.mistakes.push(error.help(
            "it needs a system file with `setup` and without `commands`. `writes` also needs a \
             `workload` that stores data, and a scenario without probe runs",
        ));
    }
}
