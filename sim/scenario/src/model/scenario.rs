//! The [`Scenario`] type, which holds a parsed and validated scenario file.

use super::{
    calibration::{Calibration, CalibrationSetting},
    clients::ClientOptions,
    cluster::Cluster,
    crash_points::{CrashPoints, PointList},
    never::Never,
    properties::{Available, Expect, LatencyBound, Liveness, QuorumWrites, Sensitivity},
    regression::Regression,
    schedule::ScheduledFault,
    step::{Item, Step},
    swarm::{Swarm, SwarmShape},
};
use crate::{
    Params, Profile, Service,
    requests::{Cases, RequestsSection, Resend},
    workloads::{COMMANDS, Workload},
};
use squall_history::{ErrorLevel, Event, EventKind, Op};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The event recorded when a run outlasts its `duration` to repeat its early faults.
pub const FAULTS_EXTENDED: Event = Event::custom(&EventKind {
    name: "faults-extended",
    subject: None,
    about: "every fault fired before the service worked, so the period of faults is extended",
});

/// A parsed and validated scenario. [`plan`](crate::plan()) turns it into a [`Plan`](crate::Plan)
/// for one seed.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The scenario's name.
    pub name: String,
    /// A one-sentence description. May be empty.
    pub about: String,
    /// The name of the system under test.
    pub system: String,
    /// The description of the system under test.
    pub service: Arc<Service>,
    /// Whether the file has a `system` key, rather than relying on the default system.
    pub(crate) names_system: bool,
    /// The name of the system file that the scenario must run on, if any.
    pub(crate) system_file: Option<String>,
    /// The value of `node_roles` in the file.
    pub(crate) recorded_roles: Vec<super::recorded_role::RecordedRole>,
    /// The one test that the system file's test program runs.
    pub(crate) test: Option<super::test_name::TestName>,
    /// The system's profile. In a plan, its failover time is the one that the plan records.
    pub(crate) profile: Arc<Profile>,
    /// The values of all parameters of the system file.
    pub(crate) params: Params,
    /// Whether faults and load start at boot, instead of after the system file's `setup`.
    pub(crate) sets_up_during_faults: bool,
    /// The names of the enabled planted bugs.
    pub bugs: Vec<String>,
    /// The cluster's configuration.
    pub cluster: Cluster,
    /// The value of `cluster.cpus`.
    pub(crate) cpus: Option<u32>,
    /// The value of `cluster.network.bandwidth`, in bytes per second.
    pub(crate) bandwidth: Option<u64>,
    /// The workloads, which run concurrently.
    pub workloads: Vec<Box<dyn Workload>>,
    /// The settings shared by the clients of all workloads.
    pub client_options: ClientOptions,
    /// The length of the period with faults and load.
    pub duration: Duration,
    /// The scheduled faults, including those of phases.
    pub faults: Vec<ScheduledFault>,
    /// The event that ends a fault early, by the fault's id.
    pub(crate) endings: BTreeMap<String, Event>,
    /// The `steps` section, whose faults are among `faults`.
    pub(crate) steps: Vec<Item<Step>>,
    /// Whether the faults end after the last step.
    pub(crate) ends_with_steps: bool,
    /// The `calibration` section. It is `None` in a plan.
    pub(crate) calibration: Option<CalibrationSetting>,
    /// The `crash_points` section and, once probes have run, its points. Both are `None` in a plan.
    pub(crate) crash_points: Option<CrashPoints>,
    pub(crate) crash_list: Option<Arc<PointList>>,
    /// The `requests` section and, once a probe has run, its cases. Both are `None` in a plan.
    pub(crate) requests: Option<RequestsSection>,
    pub(crate) cases: Option<Arc<Cases>>,
    /// The requests that a plan sends in place of its workloads.
    pub(crate) resend: Option<Arc<Resend>>,
    /// The places of a test program, once probes have found them.
    pub(crate) places: Option<Arc<super::Places>>,
    /// The random mix of additional faults. It is `None` in a plan, which lists the drawn faults in
    /// `faults`.
    pub swarm: Option<Swarm>,
    /// The keys of `swarm` that shape each run. They have their defaults in a plan.
    pub(crate) swarm_shape: SwarmShape,
    /// The settings that `swarm.chains` must leave as they are.
    pub(crate) stated: super::chains::Stated,
    /// Whether faults may destroy data on more nodes than the system tolerates.
    pub allow_data_loss: bool,
    /// Whether a run can be valid if all its faults fire before the service works.
    pub allow_early_faults: bool,
    /// The names of the gaps that do not keep a sweep from passing.
    pub(crate) allow_untested: Vec<String>,
    /// Whether a run fires its faults again if all of them fired before the service worked.
    pub(crate) repeats_early_faults: bool,
    /// One note for each fault that planning removed because it could destroy too much data while
    /// `allow_data_loss` is false.
    pub dropped: Vec<String>,
    /// The requirement that the system recovers after the faults end.
    pub liveness: Liveness,
    /// Whether `liveness.within` was omitted, and so follows the settings that each seed draws.
    pub(crate) derives_deadline: bool,
    /// The time after `liveness.within` in which a recovery is late, but no violation.
    pub(crate) overtime: Duration,
    /// In a rerun without faults, the requests that kept failing with them. No file has this.
    pub(crate) errors_to_measure: Option<Arc<ErrorLevel>>,
    /// Whether leadership must settle after the faults end.
    pub stable_leader: bool,
    /// The limit on the length of outages, if any.
    pub available: Option<Available>,
    /// The time limit, if any, within which a quorum of connected nodes must serve writes while
    /// faults are active.
    pub quorum_writes: Option<QuorumWrites>,
    /// The `latency_bound` section: the limit on each operation's latency after recovery, if any.
    pub prompt: Option<LatencyBound>,
    /// The names of the checkers to run. If empty, all that apply are run.
    pub checkers: Vec<String>,
    /// The events that must each occur in at least one run when the scenario is run with many
    /// seeds.
    pub sometimes: Vec<Event>,
    /// The events that make a run invalid if they occur.
    pub never: Vec<Never>,
    /// The expected verdict.
    pub expect: Expect,
    /// The `sensitivity` section: a change to the scenario that must make it fail.
    pub bites: Option<Sensitivity>,
    /// A copy of this scenario that has the `sensitivity` change applied and expects a violation.
    pub bitten: Option<Box<Scenario>>,
    /// The seed that the plan was made from. It is only informational, because the plan may have
    /// been edited or shrunk since.
    pub seed: Option<String>,
    /// The timing seed, which drives latencies and scheduling. Every plan has one.
    pub world_seed: Option<u64>,
    /// The timing seed of the setup phase. In a plan, `None` means 0.
    pub(crate) setup_seed: Option<u64>,
    /// The work that clients do in the setup phase.
    pub(crate) warm_up: Option<super::warm_up_section::WarmUp>,
    /// The `regression` section of a plan that is run under several timing seeds.
    pub regression: Option<Regression>,
    /// The changes to power losses with which an experiment tests a cause.
    pub(crate) what_if: super::WhatIf,
}

impl Scenario {
    /// Returns the profile of the system under test.
    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    /// Returns the service's measurements, or `None` if they are neither stated nor measured yet.
    pub fn calibration(&self) -> Option<&Calibration> {
        self.calibration.as_ref()?.known()
    }

    /// Returns `cluster.network.bandwidth` in bytes per second, or `None` if links have no limit.
    pub fn bandwidth(&self) -> Option<u64> {
        self.bandwidth
    }

    /// Removes the faults, and makes a run measure the requests of `level` at its end.
    pub fn into_control(mut self, level: ErrorLevel) -> Scenario {
        self.faults = vec![];
        self.steps = vec![];
        self.errors_to_measure = Some(Arc::new(level));
        self
    }

    /// Returns this scenario without its faults, its search and the events that need those.
    pub fn without_faults(&self) -> Scenario {
        Scenario {
            faults: vec![],
            steps: vec![],
            swarm: None,
            swarm_shape: SwarmShape::default(),
            calibration: None,
            crash_points: None,
            crash_list: None,
            requests: None,
            cases: None,
            sets_up_during_faults: false,
            sometimes: vec![],
            never: vec![],
            ..self.clone()
        }
    }

    /// Returns the argument of [`into_control`](Self::into_control).
    pub fn errors_to_measure(&self) -> Option<&ErrorLevel> {
        self.errors_to_measure.as_deref()
    }

    /// Returns the requests that a plan sends in place of its workloads, if it does.
    pub fn resend(&self) -> Option<&Resend> {
        self.resend.as_deref()
    }

    /// Replaces those requests.
    pub fn with_resend(mut self, resend: Resend) -> Scenario {
        self.resend = Some(Arc::new(resend));
        self
    }

    /// Returns the time after `liveness.within` in which a recovery is late, but no violation.
    pub fn overtime(&self) -> Duration {
        self.overtime
    }

    /// Returns whether a run fires its faults again if all of them fired before the service worked.
    pub fn repeats_early_faults(&self) -> bool {
        self.repeats_early_faults
    }

    /// Returns whether the scenario's own faults, `never` or scripts need its whole `duration`.
    pub(crate) fn needs_whole_run(&self) -> bool {
        let has_script = self
            .workloads
            .iter()
            .any(|workload| workload.last_at().is_some());
        has_script || !self.faults.is_empty() || !self.steps.is_empty() || !self.never.is_empty()
    }

    /// Returns the numbers of the clients that `send` can give a write, or else a read. Others wait
    /// in their operations, or have fixed ones.
    pub fn senders(&self, is_write: bool) -> Vec<u32> {
        let mut all = Vec::new();
        let mut last = 0;
        for workload in &self.workloads {
            let ops = workload.asks();
            let is_wanted = |op: &Op| {
                if is_write {
                    op.is_plain_write()
                } else {
                    !op.may_write()
                }
            };
            let is_fixed = workload.last_at().is_some() || workload.kind() == COMMANDS.name;
            if !is_fixed
                && ops.iter().any(is_wanted)
                && ops.iter().all(|op| op.max_duration().is_zero())
            {
                all.extend(last + 1..=last + workload.clients());
            }
            last += workload.clients();
        }
        all
    }

    /// Returns the total number of clients of all workloads.
    pub fn clients(&self) -> u32 {
        self.workloads.iter().map(|w| w.clients()).sum()
    }
}

impl Scenario {
    /// Returns whether the scenario runs on a built-in system only because it is the default: it has
    /// no `system` key, and was not parsed for a system file.
    pub fn uses_default_system(&self) -> bool {
        !self.names_system && self.system_file().is_none()
    }
}
