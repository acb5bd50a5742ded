//! Rejects scenarios whose runs would pass without testing what the author intended. Such a
//! scenario waits for an event that cannot occur, has a fault target that matches no host, or has a
//! fault that cannot affect the system.

use crate::{
    Decoder, Profile, Service,
    faults::{self, Family, FaultKind, Requirement, facts::Sends},
    model::{STEP_DUE, ScenarioFile, Spec, Vary, When, WrittenPlan},
    target::{PlannedTarget, Target},
    vocabulary::reason_for,
    yaml::{Diagnostic, SourceLocation},
};
use squall_history::{
    Event, NodeEvent, Op, ReplicaGroup,
    calls::{CallFilter, CallPoint, Callers, FileCall},
};
use std::{collections::BTreeSet, sync::Arc};

/// The fix for an entry that needs something which the scenario lacks.
const MISSING: &str = "remove this entry, or add the missing fault, workload or setting";

/// The fix for a fault that the system rules out.
const UNSUPPORTED: &str = "remove this entry, or choose a fault that the system supports";

/// The reason why an in-process system has no faults on one process, and the fix.
const NO_PROCESSES: &str = "the nodes of an in-process system have no separate processes";
const NEEDS_SYSTEM_FILE: &str = "remove this key, or pass a system file with `--system`";

/// A summary of the faults and operations that a scenario can produce.
struct Reachability {
    service: Arc<Service>,
    profile: Arc<Profile>,
    kinds: Vec<&'static FaultKind>,
    ops: Vec<Op>,
    bugs: bool,
    /// Whether the data is split across several replica groups.
    sharded: bool,
    /// The highest number of a replica group.
    last_group: u64,
    /// Whether the leader is reported or can be inferred.
    has_leader: bool,
    /// Whether there is a timing seed, which marks a plan.
    is_plan: bool,
    /// Whether the swarm has `aimed` sequences.
    is_aimed: bool,
    /// Whether the swarm draws the number of nodes.
    may_resize: bool,
}

impl Reachability {
    fn of(scenario: &ScenarioFile) -> Reachability {
        let mut possible = Reachability::without_search(scenario, scenario.world_seed.is_some());
        let crashes = scenario
            .crash_points
            .iter()
            .filter_map(|_| faults::find("kill"));
        possible.kinds.extend(crashes.chain(scenario.swarm_kinds()));
        possible.bugs |= scenario.sensitivity.is_some();
        possible.is_aimed = scenario.swarm_shape.aimed.is_some();
        possible.may_resize =
            (scenario.swarm.iter()).any(|swarm| swarm.vary.0.contains(&Vary::Size));
        possible
    }

    fn of_plan(plan: &WrittenPlan) -> Reachability {
        Reachability::without_search(plan, true)
    }

    fn without_search(scenario: &Spec, is_plan: bool) -> Reachability {
        let written = scenario.faults.iter().map(|entry| entry.fault.kind());
        let written = BTreeSet::from_iter(written).into_iter();
        let kinds = written.filter_map(faults::find).collect();
        let ops = scenario
            .workloads
            .iter()
            .flat_map(|workload| workload.asks())
            .collect();
        let bugs = !scenario.bugs.is_empty();
        Reachability {
            service: scenario.service.clone(),
            profile: scenario.profile.clone(),
            kinds,
            ops,
            bugs,
            sharded: is_sharded(scenario),
            last_group: scenario.last_group(),
            // A plan for one node may come from a scenario that also has larger clusters.
            has_leader: scenario.can_target_leader()
                || (is_plan && scenario.profile.binary.is_some()),
            is_plan,
            is_aimed: false,
            may_resize: false,
        }
    }

    fn has_fault(&self, families: &[Family]) -> bool {
        self.kinds
            .iter()
            .any(|kind| families.contains(&kind.family))
    }

    fn changes_members(&self) -> bool {
        self.profile.can_change_members() && self.has_fault(&[Family::Membership])
    }

    fn may_add_learner(&self, scenario: &Spec) -> bool {
        self.is_aimed
            || scenario
                .faults
                .iter()
                .any(|scheduled| scheduled.fault.facts().adds_learner)
    }

    /// Returns the events that can occur.
    fn events(&self, scenario: &Spec) -> Vec<Event> {
        let custom = self.service.events.iter().map(|info| info.event);
        let promotion =
            (!scenario.declares(Event::MemberPromoted)).then_some(Event::MemberPromoted);
        let core = Event::ALL.iter().copied().filter(|event| event.is_core());
        let all = core.chain(custom).chain(promotion);
        all.filter(|event| self.why_impossible(*event).is_none())
            .collect()
    }

    fn ends_a_process(&self) -> bool {
        self.kinds.iter().any(|kind| kind.ends_processes)
    }

    fn writes(&self) -> bool {
        self.ops.iter().any(Op::may_write)
    }

    /// Returns the reason why the event cannot occur, or `None` if it can.
    fn why_impossible(&self, event: Event) -> Option<&'static str> {
        use Family::{Admin, Disk, Failpoint, Membership, Network, Shards};
        let binary = self.profile.binary.as_ref();
        let is_reported = binary.is_some_and(|binary| binary.reported_events.contains(&event));
        let mut declared = self.service.events.iter();
        if !event.is_core()
            && let Some(own) = declared.find(|own| own.event == event)
        {
            return (own.never)(&self.ops);
        }
        let (is_possible, reason) = match event {
            Event::LeaderChanged => (self.has_leader, "this system does not report leaders"),
            Event::ElectionStarted => (
                self.profile.capabilities.leaders,
                "this system does not report leaders",
            ),
            Event::NodeRestarted => (
                self.bugs || self.ends_a_process() || is_reported,
                "no fault in this scenario terminates a node's process",
            ),
            Event::SnapshotBuilt
            | Event::LogPurged
            | Event::SnapshotInstalled
            | Event::LogTruncated => (
                self.profile.capabilities.log || is_reported,
                "this system does not report log or snapshot events",
            ),
            Event::MemberAdded | Event::MemberRemoved if self.profile.has_member_commands() => (
                self.has_fault(&[Membership]),
                "no fault (`grow`, `shrink`, `replace`) changes the membership",
            ),
            Event::MembershipProposed | Event::MembershipTruncated | Event::MemberPromoted
                if self.profile.has_member_commands() =>
            {
                (
                    false,
                    "the commands in `membership` show only when a change is complete",
                )
            }
            Event::MemberAdded
            | Event::MemberRemoved
            | Event::MembershipProposed
            | Event::MembershipTruncated => {
                let changes = self.has_fault(&[Membership, Admin])
                    || self.ops.iter().any(Op::may_change_members);
                (
                    self.profile.capabilities.admin && changes,
                    "no fault (`grow`, `shrink`, `replace`) or workload changes the membership",
                )
            }
            Event::WriteDuringPartition if !self.writes() => (false, "no workload writes"),
            Event::WriteDuringPartition => {
                (self.has_fault(&[Network]), "no fault cuts the network")
            }
            Event::WriteAcknowledged => (self.writes(), "no workload writes"),
            Event::ReadAcknowledged => {
                (self.ops.iter().any(Op::is_plain_read), "no workload reads")
            }
            Event::SendAcknowledged => (
                self.kinds.iter().any(|kind| kind.name == "send"),
                "the scenario has no `send`",
            ),
            Event::SpaceExceeded if !self.writes() => (false, "no workload writes"),
            Event::SpaceExceeded => (
                self.profile.capabilities.durable && self.has_fault(&[Disk, Failpoint]),
                "no fault fills a disk",
            ),
            Event::FailpointHit => (
                !self.service.failpoints.is_empty() && self.has_fault(&[Failpoint]),
                "no fault arms a failpoint",
            ),
            Event::DiskDamaged => {
                let mut kinds = self.kinds.iter();
                let damages = kinds
                    .any(|kind| kind.family == Disk || kind.requires(Requirement::MemberChanges));
                (
                    self.profile.capabilities.durable && damages,
                    "no fault damages a disk",
                )
            }
            Event::NodeRefused => (
                self.bugs || self.ends_a_process(),
                "no fault can cause a fatal error",
            ),
            Event::MemberPromoted => return self.why_impossible(Event::MemberAdded),
            Event::LeaderElected => return self.why_impossible(Event::LeaderChanged),
            Event::LeaderDeposed
            | Event::VoteGranted
            | Event::EntryAppended
            | Event::EntryCommitted => (
                binary.is_none() && self.profile.capabilities.log,
                "this system does not report its votes and entries",
            ),
            Event::StepsCompleted => (true, ""),
            Event::LeaderInferred | Event::Own(_) => {
                (event == STEP_DUE, "this system has no such event")
            }
            Event::ShardMoving | Event::ShardMoved => (
                self.profile.capabilities.shards && self.sharded && self.has_fault(&[Shards]),
                "no fault moves a shard",
            ),
            Event::OutcomeUnknown => (true, ""),
        };
        (!is_possible).then_some(reason)
    }

    /// Like [`Self::why_impossible`], but `event` may also represent calls.
    fn why_never_triggered(&self, scenario: &Spec, event: Event) -> Option<&'static str> {
        if event == Event::StepsCompleted && scenario.steps().is_empty() {
            return Some("the scenario has no `steps`");
        }
        if !self.is_plan && is_of_other_group(event, self.sharded) {
            return Some(
                "only group 0 reports its elections, votes and entries. For another group, select an \
                 acknowledgement or a message",
            );
        }
        let Some(filter) = CallFilter::of(event) else {
            let on = NodeEvent::of(event).map(|node_event| node_event.on);
            let has_only_commands = scenario.command_clients().len() == scenario.clients() as usize;
            if on.is_some() && event.is_acknowledgement() && has_only_commands {
                return Some("no client reports which node has served it");
            }
            return (self.why_impossible(NodeEvent::base(event))).or(self.why_nobody(scenario, on));
        };
        let is_in_process = self.profile.binary.is_none() && scenario.system_file().is_none();
        let needs_disk = filter.path.is_some()
            || !matches!(
                filter.point,
                CallPoint::Send(_) | CallPoint::Reply(_) | CallPoint::Sent
            );
        let is_sync = matches!(filter.point, CallPoint::File(_, FileCall::Sync));
        match filter.point {
            CallPoint::File(..) | CallPoint::Change(_) if is_in_process && !is_sync => {
                Some("an in-process system reports only its syncs and sends")
            }
            CallPoint::Print if filter.path.is_some() => Some("output has no `path`"),
            CallPoint::Print if !scenario.runs_test() && !self.is_plan => {
                Some("only a system file with `test` reports its output")
            }
            CallPoint::Reached if is_in_process => {
                Some("only the programs of a system file report assertions")
            }
            // The plans of swarms must load, whatever they have drawn.
            _ if self.is_plan => None,
            _ if needs_disk && !self.profile.capabilities.durable => {
                Some("this system writes nothing to its disk")
            }
            CallPoint::Send(_) if scenario.cluster.nodes.0 == [1] && !self.changes_members() => {
                Some("a single node has no links to other nodes")
            }
            _ => (self.why_nobody(scenario, filter.on))
                .or(self.why_nobody(scenario, filter.receiving_role())),
        }
    }

    /// Returns the reason why the `on` or the `to` of `event` names a node that no run has.
    fn why_absent(&self, scenario: &Spec, event: Event) -> Option<&'static str> {
        let largest = *scenario.cluster.nodes.0.iter().max()?;
        let filter = CallFilter::of(event);
        let on = NodeEvent::of(event).map(|selected| selected.on);
        let mut named = filter.map_or(vec![], |filter| filter.to.clone());
        let on = on.or(filter.and_then(|filter| filter.on));
        match on {
            Some(Callers::Node(node)) => named.push(node),
            Some(Callers::Nodes(nodes)) => named.extend(nodes),
            _ => {}
        }
        if self.is_plan || self.may_resize || self.changes_members() {
            None
        } else if on == Some(Callers::Followers) && largest == 1 {
            Some("a single node has no followers")
        } else {
            let is_absent = named.iter().any(|node| node.0 > largest);
            is_absent.then_some("it names a node that the cluster does not have")
        }
    }

    /// Returns the reason why no node can be among `callers`.
    fn why_nobody(&self, scenario: &Spec, callers: Option<Callers>) -> Option<&'static str> {
        match callers? {
            Callers::Leader | Callers::Followers => self.why_unmatched(&Target::LEADER),
            Callers::InGroup(role) => self.why_no_group(role.group()),
            Callers::Learners => self.why_impossible(Event::MemberAdded),
            Callers::Named(name) if !scenario.binds(name) => Some("no fault or step has that `as`"),
            _ => None,
        }
    }

    /// Returns the reason why the leader of `group` is never known.
    fn why_no_group(&self, group: ReplicaGroup) -> Option<&'static str> {
        match group {
            _ if !self.profile.capabilities.shards => {
                Some("this system does not report replica groups; write `leader` or `followers`")
            }
            ReplicaGroup::Number(1..) if !self.sharded => {
                Some("the only replica group is 0; set `cluster.shards` to 2 or more")
            }
            ReplicaGroup::Number(number) if number > self.last_group => {
                Some("the replica groups are numbered from 0 to `cluster.shards`")
            }
            ReplicaGroup::Number(_) | ReplicaGroup::OfKey(_) => None,
        }
    }

    /// Returns the reason why the fault target can never match a node or client, or `None` if it
    /// can.
    fn why_unmatched(&self, target: &Target) -> Option<&'static str> {
        match target {
            _ if target.needs_leader() && !self.has_leader => {
                Some("this system does not report leaders")
            }
            Target::Chosen(PlannedTarget::InGroup(role)) => self.why_no_group(role.group()),
            Target::Chosen(PlannedTarget::Holder(_)) => match self.service.holder {
                Some(holder) => self.why_impossible(holder.comes),
                None => Some("this system has no exclusive resource that a client can hold"),
            },
            _ => None,
        }
    }
}

/// Returns whether `event` exists only for the first replica group, but selects its nodes by their role
/// in another. It would then be about the first group, in spite of what it says.
fn is_of_other_group(event: Event, is_sharded: bool) -> bool {
    const OF_FIRST_GROUP: [Event; 9] = [
        Event::ElectionStarted,
        Event::EntryAppended,
        Event::EntryCommitted,
        Event::LeaderChanged,
        Event::LeaderDeposed,
        Event::LeaderElected,
        Event::MembershipProposed,
        Event::MembershipTruncated,
        Event::VoteGranted,
    ];
    NodeEvent::of(event).is_some_and(|selected| {
        let is_other =
            matches!(selected.on, Callers::InGroup(role) if role.group() != ReplicaGroup::FIRST);
        is_sharded && is_other && OF_FIRST_GROUP.contains(&selected.event)
    })
}

/// Returns whether the cluster has more than one replica group.
pub(crate) fn is_sharded(scenario: &Spec) -> bool {
    scenario.cluster.shards.0 > 1
}

impl Spec {
    /// Returns the highest number of a replica group. With shards, those from 1 on store the keys.
    pub fn last_group(&self) -> u64 {
        if is_sharded(self) {
            self.cluster.shards.0
        } else {
            0
        }
    }

    /// Returns whether `event` is one of the service's own.
    pub fn declares(&self, event: Event) -> bool {
        self.service.events.iter().any(|info| info.event == event)
    }

    /// Returns false if the profile excludes the fault kind with this name.
    pub(crate) fn supports(&self, kind: &str) -> bool {
        reason_for(&self.profile.unsupported_faults, kind).is_none()
    }

    /// Returns the reason why faults of this kind cannot affect the system, or `None` if they can.
    pub(crate) fn why_no_effect(&self, kind: &FaultKind) -> Option<&'static str> {
        let unsupported = reason_for(&self.profile.unsupported_faults, kind.name);
        if kind.requires(Requirement::Actions) {
            let mut actions = self
                .profile
                .binary
                .iter()
                .flat_map(|binary| binary.actions());
            return unsupported.or(actions
                .next()
                .is_none()
                .then_some("this system has no `actions`"));
        }
        if kind.requires(Requirement::MachineCode) && self.profile.binary.is_none() {
            return Some("only the binaries of a system file have threads to stall");
        }
        if kind.requires(Requirement::Dns) && self.profile.binary.is_none() {
            return Some("only the binaries of a system file use DNS");
        }
        unsupported.or_else(|| why_inapplicable(kind.family, self))
    }
}

/// A fault kind that a swarm selects, but never draws.
pub struct OmittedKind {
    /// The name of the kind.
    pub name: &'static str,
    /// The reason why it cannot affect the system or the cluster.
    pub reason: &'static str,
}

impl ScenarioFile {
    /// Returns all fault kinds that the scenario's `swarm` selects, whether or not they apply.
    pub(crate) fn swarm_kinds(&self) -> impl Iterator<Item = &'static FaultKind> {
        let swarm = self.swarm.iter();
        swarm.flat_map(|swarm| [swarm.candidates(), swarm.additions()].concat())
    }

    /// Returns the fault kinds that the scenario's random fault mix (`swarm`) picks from, except
    /// kinds that cannot affect this system or cluster.
    pub fn applicable_swarm_kinds(&self) -> Vec<&'static str> {
        let candidates = self.swarm.iter().flat_map(|swarm| swarm.candidates());
        candidates
            .filter(|kind| self.why_not_drawn(kind).is_none())
            .map(|kind| kind.name)
            .collect()
    }

    /// Returns the fault kinds that the scenario's `swarm` selects but never draws, because they
    /// cannot affect this system or cluster.
    pub fn omitted_swarm_kinds(&self) -> Vec<OmittedKind> {
        self.swarm_kinds()
            // Most systems have no actions, which deserves no note. Chains list them in any case.
            .filter(|kind| {
                !kind.requires(Requirement::Actions)
                    || (self.swarm_names(kind) && self.swarm_shape.chains.is_none())
            })
            .filter_map(|kind| {
                Some(OmittedKind {
                    name: kind.name,
                    reason: self.why_not_drawn(kind)?,
                })
            })
            .collect()
    }

    /// Returns the events that can occur in a run of this scenario.
    pub(crate) fn possible_events(&self) -> Vec<Event> {
        Reachability::of(self).events(self)
    }

    /// Returns a function that gives the reason why an event, which may represent calls, cannot occur
    /// in this scenario.
    pub(crate) fn why_never(&self) -> impl Fn(Event) -> Option<&'static str> {
        let possible = Reachability::of(self);
        move |event| {
            (possible.why_never_triggered(self, event)).or(possible.why_absent(self, event))
        }
    }

    /// Like [`Self::why_never`], for an event on which a verdict depends.
    pub(crate) fn why_uncheckable(&self) -> impl Fn(Event) -> Option<&'static str> {
        // No verdict may depend on an inferred leader.
        let possible = Reachability {
            has_leader: self.profile.capabilities.leaders,
            ..Reachability::of(self)
        };
        move |event| {
            possible
                .why_never_triggered(self, event)
                .or(possible.why_absent(self, event))
                .or(why_too_long(event))
        }
    }

    /// Returns the reason why the scenario's swarm never draws faults of this kind, or `None` if it
    /// may.
    pub(crate) fn why_not_drawn(&self, kind: &FaultKind) -> Option<&'static str> {
        let is_named = self.swarm_names(kind);
        let opt_in = reason_for(&self.profile.opt_in_faults, kind.name);
        let unfit = if kind.includes.iter().any(|other| !self.supports(other)) {
            Some("that would also inject an unsupported fault")
        } else if kind.requires(Requirement::Peers) && !self.may_have_peers() {
            Some("a single node has no links to other nodes")
        } else {
            opt_in.filter(|_| !is_named)
        };
        self.why_no_effect(kind).or(unfit)
    }

    /// Returns whether a swarm's crashes may be power losses. With chains, removing both kinds that
    /// lose unsynced data leaves plain kills.
    pub(crate) fn swarm_cuts_power(&self) -> bool {
        let loses_data = |kind: &FaultKind| {
            ["disk-lose-unsynced", "disk-torn-write"].contains(&kind.name)
                && self.supports(kind.name)
        };
        self.swarm_shape.chains.is_none()
            || !self.profile.capabilities.durable
            || self.swarm_kinds().any(loses_data)
    }

    fn swarm_names(&self, kind: &FaultKind) -> bool {
        let mut named = self.swarm.iter().flat_map(|swarm| &swarm.kinds.0);
        named.any(|name| name.0 == kind.name)
    }

    fn may_have_peers(&self) -> bool {
        self.cluster.nodes.0 != [1]
            || self.profile.can_change_members() && Reachability::of(self).changes_members()
    }
}

impl WrittenPlan {
    /// Returns the events that can occur in a run of this plan.
    pub(crate) fn possible_events(&self) -> Vec<Event> {
        Reachability::of_plan(self).events(self)
    }
}

/// Returns the reason why faults of this family cannot affect the system, or `None` if they can.
fn why_inapplicable(family: Family, scenario: &Spec) -> Option<&'static str> {
    let service = &scenario.service;
    let gives = scenario.profile.capabilities;
    match family {
        Family::Load if scenario.workloads.is_empty() => Some("there is no workload"),
        Family::Shards if !gives.shards => Some("this system has no shards"),
        Family::Shards if !is_sharded(scenario) => {
            Some("there is only one replica group; set `cluster.shards` to 2 or more")
        }
        Family::Membership if scenario.profile.has_member_commands() => None,
        Family::Membership if !gives.admin && scenario.profile.binary.is_some() => {
            Some("the system file has no `membership`, whose commands add and remove nodes")
        }
        Family::Admin | Family::Membership if !gives.admin => {
            Some("this system does not accept administrative requests")
        }
        Family::Failpoint if service.failpoints.is_empty() => Some("this system has no failpoints"),
        Family::Http2 if !gives.http2 => {
            Some("this system does not use HTTP/2 through `squall-rpc`")
        }
        Family::Disk if !gives.durable => Some("this system writes nothing to its disk"),
        _ => None,
    }
}

/// Returns the reason why the nodes cannot get other addresses and the fix, or `None` if they can.
fn why_addresses_are_fixed(scenario: &Spec) -> Option<(&'static str, &'static str)> {
    match &scenario.profile.binary {
        Some(binary) => Some((binary.fixed_addresses?, "remove this key")),
        None if scenario.system_file().is_some() => None,
        None => Some((
            "the nodes of an in-process system have fixed addresses",
            NEEDS_SYSTEM_FILE,
        )),
    }
}

/// Returns the reason why a setting cannot vary in this scenario, or `None` if it can.
fn why_constant(vary: Vary, scenario: &Spec) -> Option<&'static str> {
    let any_has = |key: &str| {
        let mut found = false;
        for workload in &scenario.workloads {
            (*workload.boxed()).parts(&mut |name, _| found |= name == key);
        }
        found
    };
    let binary = scenario.profile.binary.as_ref();
    let (can_vary, reason) = match vary {
        Vary::Snapshots => (
            scenario.profile.capabilities.tuning
                && binary.is_none_or(|binary| binary.settings.contains(&"snapshot_every")),
            "this system has no snapshot interval",
        ),
        Vary::Elections => (
            scenario.profile.capabilities.tuning && binary.is_none(),
            "this system does not support `eager_elections`",
        ),
        Vary::Sticky => (
            scenario.available.is_none(),
            "`available` needs clients that try every node",
        ),
        Vary::ValueSize => (any_has("value_size"), "no workload has a `value_size`"),
        Vary::Load => (any_has("think"), "no workload has a `think` time"),
        Vary::Mix => (any_has("mix"), "no workload has a `mix`"),
        Vary::Workloads if scenario.workloads.len() < 2 => (false, "there is only one workload"),
        Vary::Workloads => {
            let mut targets = scenario
                .faults
                .iter()
                .flat_map(|fault| faults::targets(&*fault.fault));
            let needs_clients = |target: Target| match target {
                Target::SomeClients(count) => count > 1,
                Target::Clients => false,
                other => other.includes_clients(),
            };
            (
                !targets.any(needs_clients),
                "a fault targets particular clients, so every workload must run",
            )
        }
        _ => (true, ""),
    };
    (!can_vary).then_some(reason)
}

/// Returns the reason why the clients of `scenario` cannot make these operations.
fn why_unsent(sends: Sends, scenario: &Spec) -> Option<String> {
    let nodes = scenario
        .cluster
        .nodes
        .0
        .iter()
        .max()
        .filter(|_| sends.is_for_all);
    let needed = sends.count * nodes.unwrap_or(&1);
    let found = scenario.senders(sends.is_write).len();
    let verb = if sends.is_write { "write" } else { "read" };
    match scenario.client_options.sticky {
        Some(_) => Some("`sticky` clients cannot choose a node".to_string()),
        None => (found < needed as usize).then(|| {
            format!(
                "it needs a client for each operation, which makes {needed}, but only {found} can \
                 {verb}. Scripts, commands and workloads that wait do not count"
            )
        }),
    }
}

/// Returns the reason why a history cannot hold `event`.
fn why_too_long(event: Event) -> Option<&'static str> {
    (event.name().len() > 100).then_some("a history has at most 100 bytes for the name of an event")
}

/// Returns true if [`check_reachability`] accepts every fault of the scenario.
pub(crate) fn faults_are_reachable(plan: &WrittenPlan) -> bool {
    let mut are_reachable = true;
    let places = vec![SourceLocation::START; plan.faults.len()];
    let mut report = |_: &SourceLocation, _: &str, _: &str, _: &str| are_reachable = false;
    check_faults(plan, &Reachability::of_plan(plan), &places, &mut report);
    are_reachable
}

/// Reports each event under `never` that cannot occur anyway. `places` locates the items of the
/// section, and `step_places` the steps.
pub(crate) fn check_never(
    d: &mut Decoder,
    scenario: &ScenarioFile,
    places: &[SourceLocation],
    step_places: &[SourceLocation],
) {
    let top_level = places
        .iter()
        .zip(scenario.never.iter().map(|never| never.limit().event));
    let steps = step_places.iter().zip(scenario.steps());
    let of_steps =
        steps.flat_map(|(place, step)| step.forbidden().map(move |event| (place, event)));
    // One plan need not be able to produce the events. With `sensitivity`, it is enough that the
    // changed scenario can, which is checked on its own.
    if scenario.forbidden_events().next().is_none()
        || scenario.world_seed.is_some()
        || scenario.sensitivity.is_some()
    {
        return;
    }
    let why_uncheckable = scenario.why_uncheckable();
    for (place, event) in top_level.chain(of_steps) {
        if let Some(reason) = why_uncheckable(event) {
            let text = format!("forbidding `{}` checks nothing: {reason}", event.name());
            d.mistakes.push(Diagnostic::new(*place, text).help(MISSING));
        }
    }
}

/// Reports events that cannot occur, fault targets that can never match a host, and faults that
/// cannot affect the system.
///
/// Errors point to these source locations: `swarm` locates the `swarm` section, `sometimes` locates
/// each event in the `sometimes` list, and `places` locates each fault.
pub(crate) fn check_reachability(
    d: &mut Decoder,
    scenario: &ScenarioFile,
    swarm: Option<SourceLocation>,
    sometimes: &[SourceLocation],
    places: &[SourceLocation],
) {
    let possible = Reachability::of(scenario);
    let mut report = |place: &SourceLocation, what: &str, reason: &str, help: &str| {
        let error = Diagnostic::new(*place, format!("{what}: {reason}"));
        d.mistakes.push(error.help(help));
    };
    // A plan inherits `sometimes` from its scenario, where it applies to all seeds together. One
    // plan need not be able to produce those events.
    let is_plan = scenario.world_seed.is_some();
    for (node, event) in sometimes
        .iter()
        .zip(&scenario.sometimes)
        .filter(|_| !is_plan)
    {
        if let Some(reason) = possible
            .why_never_triggered(scenario, *event)
            .or(possible.why_absent(scenario, *event))
            .or(why_too_long(*event))
        {
            let what = format!("`{}` can never happen here", event.name());
            report(node, &what, reason, MISSING);
        }
    }
    check_faults(scenario, &possible, places, &mut report);
    check_swarm(scenario, &possible, swarm, &mut report);
}

/// Reports an error, given its location, its statement, the reason and the help.
type Report<'r> = dyn FnMut(&SourceLocation, &str, &str, &str) + 'r;

/// Reports the faults that can never fire or have no effect. `places` has the location of each.
fn check_faults(
    scenario: &Spec,
    possible: &Reachability,
    places: &[SourceLocation],
    report: &mut Report<'_>,
) {
    let binary = scenario.profile.binary.as_ref();
    let is_in_process = binary.is_none() && scenario.system_file().is_none();
    let is_plan = possible.is_plan;
    for (place, fault) in places.iter().zip(&scenario.faults) {
        let waited_for = if let When::On(trigger) = &fault.when {
            Some(trigger.event)
        } else {
            None
        };
        if let Some((event, reason)) = waited_for
            .into_iter()
            .chain(fault.fault.facts().until.filter(|_| !is_plan))
            .find_map(|event| Some((event, possible.why_never_triggered(scenario, event)?)))
        {
            let what = format!(
                "this fault waits for `{}`, which can never happen here",
                event.name()
            );
            report(place, &what, reason, MISSING);
        }
        if let Some(reason) = faults::targets(&*fault.fault)
            .iter()
            .find_map(|target| possible.why_unmatched(target))
            // A swarm draws roles for any system, and its plans must load.
            .filter(|_| !is_plan)
        {
            let what = "this fault's target can never match";
            report(place, what, reason, MISSING);
        }
        let sent = fault.fault.facts().sends.filter(|_| !is_plan);
        if let Some(reason) = sent.and_then(|send| why_unsent(send, scenario)) {
            report(place, "`send` cannot work here", &reason, MISSING);
        }
        if fault.fault.facts().upgrades && binary.is_some_and(|binary| !binary.can_upgrade) {
            let reason = "the system file has no `upgrade` section";
            report(place, "`upgrade` has no effect here", reason, MISSING);
        }
        if fault.fault.facts().changes_address
            && let Some((reason, help)) = why_addresses_are_fixed(scenario)
        {
            report(place, "`address` is not supported here", reason, help);
        }
        if fault.fault.facts().adds_learner && scenario.profile.has_member_commands() {
            let reason = "the commands in `membership` add only full members";
            report(
                place,
                "`learner` is not supported here",
                reason,
                "remove this key",
            );
        }
        if fault.fault.facts().process.is_some() && is_in_process {
            report(
                place,
                "`process` is not supported here",
                NO_PROCESSES,
                NEEDS_SYSTEM_FILE,
            );
        }
        if fault.fault.kind() == faults::PROMOTE && !is_plan && !possible.may_add_learner(scenario)
        {
            let help = "add an earlier fault with `grow: { learner: true }`";
            let reason = "no fault adds a member that stays a learner";
            report(place, "`promote` has no effect here", reason, help);
        }
        let kind = faults::find(fault.fault.kind());
        if let Some(reason) = kind.and_then(|kind| scenario.why_no_effect(kind)) {
            let what = format!("`{}` has no effect here", fault.fault.kind());
            report(place, &what, reason, UNSUPPORTED);
        }
    }
}

/// Reports the parts of the swarm at the location `swarm` that have no effect.
fn check_swarm(
    scenario: &ScenarioFile,
    possible: &Reachability,
    swarm: Option<SourceLocation>,
    report: &mut Report<'_>,
) {
    let is_in_process = scenario.profile.binary.is_none() && scenario.system_file().is_none();
    if let (Some(swarm), Some(place)) = (&scenario.swarm, swarm) {
        let reasons: Vec<Option<&str>> = swarm
            .candidates()
            .iter()
            .map(|kind| scenario.why_not_drawn(kind))
            .collect();
        if let Some(Some(reason)) = reasons
            .first()
            .filter(|_| reasons.iter().all(Option::is_some))
        {
            let what = "no fault of this swarm has any effect here";
            report(&place, what, reason, UNSUPPORTED);
        }
        let aimed = scenario.swarm_shape.aimed.iter();
        for event in aimed.flat_map(|aimed| &aimed.events.0) {
            if let Some(reason) = possible.why_impossible(*event) {
                let what = format!("`{}` can never happen here", event.name());
                report(&place, &what, reason, MISSING);
            }
        }
        let mut aimed = scenario.swarm_shape.aimed.iter();
        if aimed.any(|aimed| !aimed.failpoints.0.is_empty())
            && !scenario.swarm_kinds().any(|kind| {
                kind.family == Family::Failpoint && scenario.why_not_drawn(kind).is_none()
            })
        {
            let what = "`failpoints` has no effect here".to_string();
            report(
                &place,
                &what,
                "the swarm does not draw the kind `failpoint`",
                MISSING,
            );
        }
        if !scenario.swarm_shape.processes.0.is_empty() {
            let what = "`processes` has no effect here";
            let mut drawn = scenario
                .swarm_kinds()
                .filter(|kind| scenario.why_not_drawn(kind).is_none());
            if is_in_process {
                report(&place, what, NO_PROCESSES, NEEDS_SYSTEM_FILE);
            } else if !drawn.any(|kind| faults::ON_ONE_PROCESS.contains(&kind.name)) {
                report(
                    &place,
                    what,
                    "the swarm draws no `kill`, `stop` or `pause`",
                    MISSING,
                );
            }
        }
        if !scenario.swarm_shape.addresses.0.is_empty() {
            let what = "`addresses` has no effect here";
            let mut drawn = scenario.applicable_swarm_kinds().into_iter();
            if let Some((reason, help)) = why_addresses_are_fixed(scenario) {
                report(&place, what, reason, help);
            } else if !drawn.any(|kind| faults::WITH_ADDRESS.contains(&kind)) {
                let reason = "the swarm draws no `kill`, `restart`, `stop` or `rolling-restart`";
                report(&place, what, reason, MISSING);
            }
        }
        for vary in &swarm.vary.0 {
            if let Some(reason) = why_constant(*vary, scenario) {
                let what = format!("`vary: [{}]` has no effect here", vary.name());
                report(&place, &what, reason, MISSING);
            }
        }
        let gives = scenario.profile.capabilities;
        if swarm.vary.0.contains(&Vary::Timeouts) && !gives.tuning && !gives.durable {
            let reason = "this system has no configurable timeouts and does not use its disk";
            report(
                &place,
                "`vary: [timeouts]` has no effect here",
                reason,
                MISSING,
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Capabilities, Scenario,
        testing::{parse, service},
    };

    /// Returns a scenario for the stub system, with these capabilities.
    fn stub(workloads: &str, faults: &str, gives: Capabilities) -> Scenario {
        let text = format!(
            "format: 1\nname: x\nduration: 5s\ncluster: {{ nodes: 3, shards: 2 }}\n\
             workloads: [{workloads}]\nfaults: [{faults}]\n"
        );
        let mut scenario = parse("x.yaml", &text).unwrap_or_else(|reason| panic!("{reason}"));
        let failpoints = if gives == Capabilities::NOTHING {
            &[]
        } else {
            service().failpoints
        };
        scenario.service = Arc::new(Service {
            gives,
            failpoints,
            ..service()
        });
        scenario.profile = Arc::new(Profile::new(gives, None));
        scenario
    }

    fn possible(workloads: &str, faults: &str, gives: Capabilities) -> Reachability {
        Reachability::of(&stub(workloads, faults, gives))
    }

    fn never(workloads: &str, faults: &str, gives: Capabilities) -> Vec<&'static str> {
        let possible = possible(workloads, faults, gives);
        let all = Event::ALL
            .iter()
            .copied()
            .filter(|event| event.is_core())
            .chain(possible.service.events.iter().map(|own| own.event));
        all.filter(|event| possible.why_impossible(*event).is_some())
            .map(|event| event.name())
            .collect()
    }

    #[test]
    fn events_are_possible_only_with_a_cause() {
        let reads = "notes: { clients: 1, write: false }";
        let bare = never(reads, "", Capabilities::EVERYTHING);
        let expect = "node-restarted membership-proposed membership-truncated member-added \
             member-removed write-during-partition write-acknowledged space-exceeded \
             failpoint-hit disk-damaged \
                      node-refused shard-moving shard-moved note-kept";
        assert_eq!(bare.join(" "), expect);
        let all = "notes: { clients: 1 }";
        let faults = "{ at: 1s, partition: { isolate: one, for: 1s } }, { at: 1s, disk: { full: { \
             target: one, for: 1s } } }, { at: 1s, grow: {} }, { at: 1s, move-shard: {} }, \
                      { at: 2s, failpoint: { target: one, point: before-sync, action: kill, \
                      for: 1s } }";
        assert_eq!(
            never(all, faults, Capabilities::EVERYTHING),
            Vec::<&str>::new()
        );
        let expect = "leader-changed election-started snapshot-built snapshot-installed \
             log-truncated membership-proposed membership-truncated log-purged member-added \
             member-removed \
                      space-exceeded failpoint-hit disk-damaged shard-moving shard-moved";
        assert_eq!(never(all, faults, Capabilities::NOTHING).join(" "), expect);
        assert!(
            never(
                reads,
                "{ at: 1s, pause: { target: one, for: 1s } }",
                Capabilities::EVERYTHING
            )
            .contains(&"node-restarted")
        );
        // Each event becomes possible through a single fault or workload.
        for (workloads, faults, event) in [
            (all, "", "write-acknowledged"),
            (all, "", "note-kept"),
            (reads, "{ at: 1s, kill: { target: one } }", "node-restarted"),
            (reads, "{ at: 1s, grow: {} }", "member-added"),
            (reads, "{ at: 1s, wipe: { target: one } }", "disk-damaged"),
        ] {
            assert!(
                !never(workloads, faults, Capabilities::EVERYTHING).contains(&event),
                "{workloads} {faults} {event}"
            );
        }
    }

    #[test]
    fn targets_and_families_need_capabilities() {
        let reads = "notes: { clients: 1, write: false }";
        let all = possible(reads, "", Capabilities::EVERYTHING);
        let none = possible(reads, "", Capabilities::NOTHING);
        let keeper = Target::Chosen(PlannedTarget::Holder("keeper"));
        for (target, here, there) in [
            (Target::LEADER, true, false),
            (Target::One, true, true),
            (keeper, false, false),
        ] {
            assert_eq!(
                (
                    all.why_unmatched(&target).is_none(),
                    none.why_unmatched(&target).is_none()
                ),
                (here, there),
                "{target:?}"
            );
        }
        for (family, there) in [
            (Family::Admin, false),
            (Family::Membership, false),
            (Family::Failpoint, false),
            (Family::Disk, false),
            (Family::Network, true),
            (Family::Shards, false),
            (Family::Http2, false),
        ] {
            assert_eq!(
                (
                    why_inapplicable(family, &stub(reads, "", Capabilities::EVERYTHING)),
                    why_inapplicable(family, &stub(reads, "", Capabilities::NOTHING)).is_none()
                ),
                (None, there),
                "{family:?}"
            );
        }
    }

    #[test]
    fn rejects_unsupported_settings() {
        let parse_error = |cluster: &str, more: &str, gives: Capabilities| {
            let text = format!(
                "format: 1\nname: x\nduration: 5s\ncluster: {{ {cluster} }}\n\
                 workloads: [{{ notes: {{}} }}]\n{more}"
            );
            let service = Service {
                gives,
                failpoints: &[],
                ..service()
            };
            crate::parse(
                "x.yaml",
                &text,
                &crate::Vocabulary {
                    services: vec![Arc::new(service)],
                },
            )
            .err()
            .map(|reason| reason.to_string())
        };
        for (cluster, key) in [
            ("heartbeat: 200ms", "heartbeat"),
            ("election_timeout: 1s..2s", "election_timeout"),
            ("prompt_elections: true", "eager_elections"),
            ("pre_vote: false", "pre_vote"),
            ("snapshot_every: 7", "snapshot_every"),
            ("disk: { sync: 9ms }", "disk"),
        ] {
            let message = parse_error(cluster, "", Capabilities::NOTHING)
                .unwrap_or_else(|| panic!("{cluster} was accepted"));
            assert!(
                message.contains(&format!("this system does not support `{key}`")),
                "{message}"
            );
            assert_eq!(parse_error(cluster, "", Capabilities::EVERYTHING), None);
        }
        // A setting with its default value is always accepted.
        assert_eq!(
            parse_error(
                "nodes: 3, heartbeat: 100ms, pre_vote: true",
                "",
                Capabilities::NOTHING
            ),
            None
        );
        let swarm = "swarm: { families: [network], vary: [timeouts] }\n";
        assert!(
            parse_error("nodes: 3", swarm, Capabilities::NOTHING)
                .is_some_and(|reason| reason.contains("`vary: [timeouts]` has no effect here"))
        );
        assert_eq!(
            parse_error(
                "nodes: 3",
                swarm,
                Capabilities {
                    durable: true,
                    ..Capabilities::NOTHING
                }
            ),
            None
        );
    }

    #[test]
    fn snapshot_events_need_the_log_capability() {
        let parse_error = |gives: Capabilities| {
            let text = "format: 1\nname: x\nduration: 5s\nworkloads: [{ notes: {} }]\n\
                 sometimes: [snapshot-built]\n";
            let service = Service { gives, ..service() };
            crate::parse(
                "x.yaml",
                text,
                &crate::Vocabulary {
                    services: vec![Arc::new(service)],
                },
            )
            .err()
            .map(|reason| reason.to_string())
        };
        assert!(
            parse_error(Capabilities {
                log: false,
                ..Capabilities::EVERYTHING
            })
            .is_some_and(|reason| reason.contains("log or snapshot events"))
        );
        assert_eq!(parse_error(Capabilities::EVERYTHING), None);
    }

    #[test]
    fn rejects_swarm_without_applicable_faults() {
        let parse_error = |families: &str, service: Service| {
            let text = format!(
                "format: 1\nname: x\nduration: 5s\nworkloads: [{{ notes: {{}} }}]\n\
                 swarm: {{ families: {families} }}\n"
            );
            crate::parse(
                "x.yaml",
                &text,
                &crate::Vocabulary {
                    services: vec![Arc::new(service)],
                },
            )
            .err()
            .map(|reason| reason.to_string())
        };
        let minimal_system = || Service {
            gives: Capabilities::NOTHING,
            failpoints: &[],
            ..service()
        };
        assert!(
            parse_error("[failpoint, disk]", minimal_system())
                .is_some_and(|reason| reason.contains("no fault of this swarm has any effect here"))
        );
        assert_eq!(
            (
                parse_error("[failpoint, network]", minimal_system()),
                parse_error("[failpoint, disk]", service())
            ),
            (None, None)
        );
    }
}
