//! The [`Spec`] type, which holds what a scenario and its plans have in common.

use super::{
    clients::ClientOptions,
    cluster::Cluster,
    never::Never,
    properties::{Available, Expect, LatencyBound, Liveness, QuorumWrites},
    regression::Regression,
    schedule::ScheduledFault,
    step::{Item, Step},
};
use crate::{
    Params, Profile, Service,
    requests::Resend,
    workloads::{COMMANDS, Workload},
};
use squall_history::{Event, EventKind, ExamPart, Op};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The event recorded when a run outlasts its `duration` to repeat its early faults.
pub const FAULTS_EXTENDED: Event = Event::custom(&EventKind {
    name: "faults-extended",
    subject: None,
    about: "every fault fired before the service worked, so the period of faults is extended",
});

/// The description of a run: its system, cluster, clients and faults, and the properties to check.
///
/// A [`ScenarioFile`](crate::ScenarioFile) adds the sections that search, and a
/// [`WrittenPlan`](crate::WrittenPlan) adds a timing seed. Both dereference to this type.
#[derive(Clone, Debug)]
pub struct Spec {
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
    /// The system's profile, with the failover time that the file records or that probes measured.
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
    /// The name in the scenario of each of its own faults and steps, by their ids in a plan. It is not
    /// printed with the plan.
    pub(crate) origins: BTreeMap<String, String>,
    /// The `steps` section, whose faults are among `faults`.
    pub(crate) steps: Vec<Item<Step>>,
    /// Whether the faults end after the last step.
    pub(crate) ends_with_steps: bool,
    /// The requests that a plan sends in place of its workloads.
    pub(crate) resend: Option<Arc<Resend>>,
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
    /// The time after `liveness.within` in which a recovery is late, but no violation.
    pub(crate) overtime: Duration,
    /// Whether leadership must settle after the faults end.
    pub stable_leader: bool,
    /// Whether errors must return to their level without faults.
    pub error_level: bool,
    /// The value of the key `exam`. See [`Spec::exam`].
    pub(crate) exam: Option<Vec<ExamPart>>,
    /// The limit on the length of outages, if any.
    pub available: Option<Available>,
    /// The time limit, if any, within which a quorum of connected nodes must serve writes while
    /// faults are active.
    pub quorum_writes: Option<QuorumWrites>,
    /// The `latency_bound` section: the limit on each operation's latency after recovery, if any.
    pub latency_bound: Option<LatencyBound>,
    /// The names of the checkers to run. If empty, all that apply are run.
    pub checkers: Vec<String>,
    /// The events that must each occur in at least one run when the scenario is run with many
    /// seeds.
    pub sometimes: Vec<Event>,
    /// The events that make a run invalid if they occur.
    pub never: Vec<Never>,
    /// The expected verdict.
    pub expect: Expect,
    /// The seed that the plan was made from. The plan may have been edited or shrunk since, so
    /// the seed does not reproduce it. A run still derives some choices from it, such as the nodes
    /// that it loses.
    pub seed: Option<String>,
    /// The timing seed of the setup phase. Planning derives an omitted one, and a run takes it as 0.
    pub(crate) setup_seed: Option<u64>,
    /// See [`Spec::has_ticks`].
    pub(crate) ticks: bool,
    /// See [`Spec::leader_line`].
    pub(crate) leader_line: Option<String>,
    /// The work that clients do in the setup phase.
    pub(crate) warm_up: Option<super::warm_up_section::WarmUp>,
    /// The `regression` section of a plan that is run under several timing seeds.
    pub regression: Option<Regression>,
}

impl Spec {
    /// Returns the profile of the system under test.
    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    /// Returns the timing seed of the setup phase, which the runs of many seeds share, if there is one.
    pub fn shared_setup(&self) -> Option<u64> {
        self.setup_seed
    }

    /// Returns `cluster.network.bandwidth` in bytes per second, or `None` if links have no limit.
    pub fn bandwidth(&self) -> Option<u64> {
        self.bandwidth
    }

    /// Returns the requests that a plan sends in place of its workloads, if it does.
    pub fn resend(&self) -> Option<&Resend> {
        self.resend.as_deref()
    }

    /// Returns the time after `liveness.within` in which a recovery is late, but no violation.
    pub fn overtime(&self) -> Duration {
        self.overtime
    }

    /// Returns whether a run has the ticks at which it can become a checkpoint.
    pub fn has_ticks(&self) -> bool {
        self.ticks && self.can_branch()
    }

    /// Tests, pairs and cuts are varied from their start, and the built-in systems are cheap.
    pub(crate) fn can_branch(&self) -> bool {
        self.system_file.is_some() && !self.runs_test() && self.resend.is_none()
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
            let is_wanted = |op: &Op| {
                if is_write {
                    op.is_plain_write()
                } else {
                    !op.may_write()
                }
            };
            let is_fixed = workload.last_at().is_some() || workload.kind() == COMMANDS.name;
            let can_send = |client: &u32| {
                let ops = workload.asks_of(*client);
                ops.iter().any(is_wanted) && ops.iter().all(|op| op.max_duration().is_zero())
            };
            if !is_fixed {
                let clients = (1..=workload.clients()).filter(can_send);
                all.extend(clients.map(|client| last + client));
            }
            last += workload.clients();
        }
        all
    }

    /// Returns the total number of clients of all workloads.
    pub fn clients(&self) -> u32 {
        self.workloads.iter().map(|w| w.clients()).sum()
    }

    /// Returns whether the scenario runs on a built-in system only because it is the default: it has
    /// no `system` key, and was not parsed for a system file.
    pub fn uses_default_system(&self) -> bool {
        !self.names_system && self.system_file().is_none()
    }
}
