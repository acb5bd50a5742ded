//! The [`Plan`] type, which is what a run executes.

use crate::{
    model::{PlannedFault, Scenario, ScenarioFile, Spec, WrittenPlan},
    workloads::PlannedWorkload,
};
use squall_history::{ErrorLevel, ExamPart, LossRun};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// A scenario with all random choices resolved, ready to run. A plan dereferences to its
/// [`WrittenPlan`], and is printed in the scenario format.
#[derive(Clone, Debug)]
pub struct Plan {
    written: WrittenPlan,
    nodes: u32,
    workloads: Vec<Box<dyn PlannedWorkload>>,
    faults: Vec<PlannedFault>,
    rerun: Rerun,
}

/// The ways in which a rerun that decides a verdict differs from the original run. They are not
/// printed with the plan.
#[derive(Clone, Debug, Default)]
struct Rerun {
    /// The part that the run has in concluding a trial.
    loss_run: Option<LossRun>,
    /// The requests that kept failing with the faults, which this run measures without them.
    errors_to_measure: Option<Arc<ErrorLevel>>,
}

impl std::ops::Deref for Plan {
    type Target = WrittenPlan;

    fn deref(&self) -> &WrittenPlan {
        &self.written
    }
}

impl Plan {
    /// Takes the number of nodes, the workloads and the faults of `written` in their planned form.
    pub(crate) fn new(
        mut written: WrittenPlan,
        nodes: u32,
        workloads: Vec<Box<dyn PlannedWorkload>>,
        faults: Vec<PlannedFault>,
    ) -> Plan {
        written.original = (written.has_assertions()).then(|| Arc::new(written.spec.clone()));
        Plan {
            written,
            nodes,
            workloads,
            faults,
            rerun: Rerun::default(),
        }
    }

    /// Records the seed that the plan was made from.
    pub(crate) fn made_from(mut self, seed: u64) -> Plan {
        self.written.seed = Some(seed.to_string());
        self
    }

    pub(crate) fn set_origins(&mut self, origins: BTreeMap<String, String>) {
        self.written.origins = origins;
    }

    /// Returns the initial number of nodes.
    pub fn nodes(&self) -> u32 {
        self.nodes
    }

    /// Returns the timing seed, which drives latencies and scheduling.
    pub fn world_seed(&self) -> u64 {
        self.written.world_seed
    }

    /// Returns the plan's faults.
    pub fn planned_faults(&self) -> &[PlannedFault] {
        &self.faults
    }

    /// Returns the plan's workloads.
    pub fn planned_workloads(&self) -> &[Box<dyn PlannedWorkload>] {
        &self.workloads
    }

    /// Returns a copy of the plan with another timing seed.
    pub fn with_world_seed(&self, world_seed: u64) -> Plan {
        let mut plan = self.clone();
        plan.written.world_seed = world_seed;
        plan
    }

    /// Returns the plan in which a late recovery is not waited for.
    pub fn without_overtime(mut self) -> Plan {
        self.written.overtime = Duration::ZERO;
        self
    }

    /// Returns the changes that an experiment has made to the plan's power losses.
    pub fn what_if(&self) -> &crate::model::WhatIf {
        &self.written.what_if
    }

    /// Returns the plan with these changes to its power losses.
    pub fn with_what_if(mut self, what_if: crate::model::WhatIf) -> Plan {
        self.written.what_if = what_if;
        self
    }

    /// Changes one parameter and nothing else.
    ///
    /// # Errors
    /// Fails as [`Spec::set_param`] does.
    pub fn set_param(&mut self, name: &str, value: &str) -> Result<(), String> {
        self.written.set_param(name, value)
    }

    /// Gives the plan's setup phase, if it has one, another timing seed.
    pub fn with_setup_seed(mut self, seed: u64) -> Plan {
        self.written.setup_seed = self.has_setup_phase().then_some(seed);
        self
    }

    /// Returns the plan of the setup phase, if there is one. It has no faults. Unless the tests run
    /// in it, it also has no workloads, and the default network and disks.
    pub fn setup_plan(&self) -> Option<Plan> {
        let seed = self
            .has_setup_phase()
            .then(|| self.setup_seed.unwrap_or(0))?;
        let mut plan = self.with_world_seed(seed);
        let default = crate::Cluster::default();
        plan.remove_faults();
        let written = &mut plan.written;
        if self
            .resend()
            .is_none_or(|resend| resend.takeover().is_none())
        {
            plan.workloads = vec![];
            written.workloads = vec![];
            written.cluster.network = default.network;
            written.cluster.disk = default.disk;
        }
        written.bandwidth = None;
        written.quorum_writes = None;
        written.what_if = Default::default();
        Some(plan)
    }

    /// Returns the plan of a further run that concludes a trial. Its period of faults lasts `duration`.
    pub fn for_loss_run(&self, run: LossRun, duration: Duration) -> Plan {
        let mut plan = self.clone();
        if let LossRun::Control(loss) = &run {
            plan.remove_faults();
            plan.set_exam(vec![if loss.has_leader() {
                ExamPart::Leaders
            } else {
                ExamPart::Quorum
            }]);
        }
        plan.rerun.loss_run = Some(run);
        plan.written.duration = duration;
        plan
    }

    /// Returns the plan without the test of errors, so that fewer writes precede its exam.
    pub fn without_error_level(mut self) -> Plan {
        self.written.spec.error_level = false;
        self
    }

    /// Returns the plan of a rerun without faults that ends with the same exam.
    pub fn for_exam_control(&self) -> Plan {
        let mut plan = self.clone();
        plan.remove_faults();
        plan.set_exam(self.exam());
        plan.rerun = Rerun::default();
        plan
    }

    /// Returns the argument of [`Plan::for_loss_run`], if that created this plan.
    pub fn loss_run(&self) -> Option<&LossRun> {
        self.rerun.loss_run.as_ref()
    }

    /// Returns the plan of a rerun without faults, which measures the requests of `level` at its end.
    pub fn for_error_control(&self, level: ErrorLevel) -> Plan {
        let mut plan = self.clone();
        plan.remove_faults();
        plan.rerun = Rerun {
            errors_to_measure: Some(Arc::new(level)),
            ..Rerun::default()
        };
        plan
    }

    /// Returns the argument of [`Plan::for_error_control`], if that created this plan.
    pub fn errors_to_measure(&self) -> Option<&ErrorLevel> {
        self.rerun.errors_to_measure.as_deref()
    }

    /// Returns the plan of a rerun without faults whose clients have the longest timeout. Its load
    /// lasts for at most `duration`.
    pub fn with_patient_clients(&self, duration: Duration) -> Plan {
        let mut plan = self.clone().without_overtime();
        plan.remove_faults();
        plan.rerun = Rerun::default();
        plan.written.duration = self.duration.min(duration);
        plan.written.client_options.timeout = crate::ClientOptions::TIMEOUT_MAX;
        plan
    }

    /// Returns a text for all of the plan but its faults, its steps, its exam, its duration, the patterns
    /// in its `what_if`, and the argument of [`Plan::for_loss_run`].
    pub fn text_without_schedule(&self) -> String {
        let mut plan = self.clone();
        plan.remove_faults();
        let written = &mut plan.written;
        written.endings.clear();
        written.dropped.clear();
        written.duration = Duration::ZERO;
        written.what_if.contents.clear();
        written.what_if.names.clear();
        format!("{} {:?}", plan.to_yaml_text(), self.errors_to_measure())
    }

    fn remove_faults(&mut self) {
        self.faults = vec![];
        self.written.faults = vec![];
        self.written.steps = vec![];
        self.written.exam = None;
    }

    pub(crate) fn set_exam(&mut self, parts: Vec<ExamPart>) {
        self.written.exam = Some(parts);
    }

    /// Converts the plan into the form in which it can be edited.
    pub fn into_written(self) -> WrittenPlan {
        self.written
    }

    /// Converts the plan into a scenario, which yields it for every seed.
    pub fn into_scenario(self) -> Scenario {
        Scenario::from(ScenarioFile::from(self.written))
    }
}

/// The error returned when a scenario cannot be converted to a plan because it still has random
/// choices. The error lists the parts that depend on a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotAPlan(Vec<String>);

/// The maximum number of parts that the error message lists.
const LISTED_MAX: usize = 4;

impl std::fmt::Display for NotAPlan {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let more = self.0.len().saturating_sub(LISTED_MAX);
        let more = if more > 0 {
            format!(", and {more} more")
        } else {
            String::new()
        };
        write!(
            f,
            "not resolved yet: {}{more}",
            self.0[..self.0.len().min(LISTED_MAX)].join(", ")
        )
    }
}

impl std::error::Error for NotAPlan {}

impl TryFrom<Scenario> for Plan {
    type Error = NotAPlan;

    fn try_from(scenario: Scenario) -> Result<Plan, NotAPlan> {
        let is_calibrated = scenario.awaits_calibration() || scenario.calibration().is_some();
        let sections = [
            scenario.world_seed.is_none().then_some("`world_seed`"),
            scenario.swarm.is_some().then_some("`swarm`"),
            is_calibrated.then_some("`calibration`"),
            scenario.crash_points.is_some().then_some("`crash_points`"),
            scenario.requests.is_some().then_some("`requests`"),
        ];
        let unresolved = sections.into_iter().flatten().map(str::to_string).collect();
        let parts = PlannedParts::of(&scenario, unresolved)?;
        let world_seed = scenario
            .world_seed
            .expect("a missing timing seed is unresolved");
        Ok(parts.into_plan(WrittenPlan::of(scenario.file, world_seed)))
    }
}

impl TryFrom<WrittenPlan> for Plan {
    type Error = NotAPlan;

    /// An assertion of a step is dropped if the edit has changed what it depends on.
    fn try_from(mut written: WrittenPlan) -> Result<Plan, NotAPlan> {
        if let Some(original) = written.original.take() {
            written.drop_unfounded_assertions(&original);
        }
        Ok(PlannedParts::of(&written, Vec::new())?.into_plan(written))
    }
}

/// The parts of a [`Spec`] that have a planned form.
struct PlannedParts {
    nodes: u32,
    workloads: Vec<Box<dyn PlannedWorkload>>,
    faults: Vec<PlannedFault>,
}

impl PlannedParts {
    /// Fails if `written` has a random choice, or if `unresolved` names one outside of it.
    fn of(written: &Spec, mut unresolved: Vec<String>) -> Result<PlannedParts, NotAPlan> {
        let sizes = &written.cluster.nodes.0;
        if sizes.len() != 1 {
            unresolved.insert(0, "`cluster.nodes`".to_string());
        }
        if !written.has_planned_steps() {
            unresolved.push("`steps`".to_string());
        }
        let mut faults = Vec::new();
        for (i, fault) in written.faults.iter().enumerate() {
            match (&fault.id, fault.start(), fault.fault.planned()) {
                (Some(id), Some(start), Some(planned)) => {
                    faults.push(PlannedFault {
                        id: id.clone(),
                        bind: fault.bind.clone(),
                        start,
                        fault: planned,
                    });
                }
                (None, ..) => unresolved.push(format!("the id of `faults[{i}]`")),
                (Some(id), None, _) => unresolved.push(format!("the start of the fault `{id}`")),
                (Some(id), Some(_), None) => {
                    unresolved.push(format!("the arguments of the fault `{id}`"))
                }
            }
        }
        let mut workloads = Vec::new();
        for workload in &written.workloads {
            match workload.planned() {
                Some(planned) => workloads.push(planned),
                None => unresolved.push(format!(
                    "the arguments of the workload `{}`",
                    workload.kind()
                )),
            }
        }
        if !unresolved.is_empty() {
            return Err(NotAPlan(unresolved));
        }
        Ok(PlannedParts {
            nodes: sizes[0],
            workloads,
            faults,
        })
    }

    fn into_plan(self, written: WrittenPlan) -> Plan {
        Plan::new(written, self.nodes, self.workloads, self.faults)
    }
}
