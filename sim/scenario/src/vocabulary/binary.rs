//! The limits of a system whose nodes are unmodified binaries.

use super::{
    command::{CommandPhase, CommandSpec, Placement},
    guarantees::Guarantees,
    params::{AllowedParams, Params},
    role::{NodeRole, assign_roles},
};
use crate::RoleNodes;
use squall_history::{CommandOp, Event, NodeId, Op};
use std::time::Duration;

/// One of a system file's `invariants`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredInvariant {
    /// The invariant's name.
    pub name: String,
    /// True if every scenario must test it.
    pub is_required: bool,
}

/// The facts about a system file that the parser and the planner need, in addition to the
/// [`Service`](super::Service) of its client protocol.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct BinarySystem {
    /// The `name` in the system file. Plans record it as `system_file`.
    pub name: String,
    /// The name of the service that the binaries replace, as in a scenario's `system` key.
    pub service: &'static str,
    /// The fault kinds that cannot apply, each with the reason.
    pub unsupported_faults: Vec<(&'static str, &'static str)>,
    /// The fault kinds that a swarm draws only if its `kinds` names them, each with the reason.
    pub opt_in_faults: Vec<(&'static str, &'static str)>,
    /// The workload kinds that cannot apply, each with the reason.
    pub unsupported_workloads: Vec<(&'static str, &'static str)>,
    /// The workload kinds whose values the client sends as numbers, so that they cannot be padded.
    pub numeric_workloads: Vec<&'static str>,
    /// The workloads that `workloads: all` selects, each in YAML, such as `set: { keys: 1 }`.
    pub all_workloads: Vec<String>,
    /// The options, in YAML, that a scenario's workloads of a kind have unless they state others.
    pub workload_defaults: Vec<(&'static str, &'static str)>,
    /// Maps an operation to the only kind of workload that sends it, if there is one. A script
    /// with such an operation is rejected if that workload is unsupported.
    pub workload_of: fn(&Op) -> Option<&'static str>,
    /// Returns whether a fault's `process` pattern matches a text, or why the pattern is invalid.
    pub is_match: fn(pattern: &str, text: &str) -> Result<bool, String>,
    /// The service-independent events that nodes cause by themselves, or report in their output.
    pub reported_events: Vec<Event>,
    /// The `cluster` settings that are passed to the binaries, among `heartbeat`,
    /// `election_timeout`, `pre_vote` and `snapshot_every`.
    pub settings: Vec<&'static str>,
    /// Whether the upper bound of the election timeout is passed to the binaries. Otherwise they
    /// draw timeouts from T..2T, where T is the lower bound.
    pub has_election_range: bool,
    /// The shortest election timeout that the binaries accept, in heartbeat intervals.
    pub min_election_heartbeats: u32,
    /// Whether the system file names a second binary to upgrade to.
    pub can_upgrade: bool,
    /// The reason why the nodes cannot get other addresses, if they cannot.
    pub fixed_addresses: Option<&'static str>,
    /// The position in `roles` of the role whose nodes the `membership` commands add and remove.
    pub member_role: Option<usize>,
    /// Whether the nodes get a list of their peers, and so work in a cluster of any size.
    pub lists_peers: bool,
    /// The kinds of node. If empty, all nodes are alike.
    pub roles: Vec<NodeRole>,
    /// The time for which the setup waits for nodes, or `None` if the system file has no `setup`.
    pub setup_wait: Option<Duration>,
    /// Whether the setup ends with a wait for an SDK's setup message, which need not arrive.
    pub expects_setup_message: bool,
    /// The setup steps, actions, checks and `membership` commands, each in their order.
    pub commands: Vec<CommandSpec>,
    /// The `commands`, and those of all test templates.
    pub client_commands: Vec<CommandOp>,
    /// The parameters that scenarios can choose.
    pub params: AllowedParams,
    /// The values that replace the choices of all scenarios and plans.
    pub param_overrides: Params,
    /// Whether a scenario may have no workload.
    pub allows_no_workload: bool,
    /// If the program is a test that runs to completion on one node, the longest stall that a swarm
    /// draws for it.
    pub test_stall: Option<Duration>,
    /// True if the test program starts in a setup phase, and learns of the plan's `test` at time 0.
    pub starts_test_early: bool,
    /// The system file's `invariants`.
    pub invariants: Vec<DeclaredInvariant>,
    /// True if the client cannot perform the liveness probe of a script that accesses nothing.
    pub lacks_default_probe: bool,
    /// The service's guarantees across restarts and disk errors.
    pub guarantees: Guarantees,
    /// The names of the gaps that all scenarios of this system accept.
    pub allow_untested: Vec<String>,
    /// The only parts of the exam that its runs take by default, if they are limited.
    pub exam: Option<Vec<squall_history::ExamPart>>,
}

impl BinarySystem {
    /// Describes a system that supports all faults and workloads of `service`, but no `cluster`
    /// settings and no upgrade.
    pub fn new(name: impl Into<String>, service: &'static str) -> BinarySystem {
        BinarySystem {
            name: name.into(),
            service,
            unsupported_faults: Vec::new(),
            opt_in_faults: Vec::new(),
            exam: None,
            unsupported_workloads: Vec::new(),
            numeric_workloads: Vec::new(),
            all_workloads: Vec::new(),
            workload_defaults: Vec::new(),
            workload_of: |_| None,
            is_match: |pattern, text| Ok(text.contains(pattern)),
            reported_events: Vec::new(),
            settings: Vec::new(),
            has_election_range: false,
            min_election_heartbeats: 1,
            can_upgrade: false,
            fixed_addresses: None,
            member_role: None,
            lists_peers: false,
            roles: Vec::new(),
            setup_wait: None,
            expects_setup_message: false,
            commands: Vec::new(),
            client_commands: Vec::new(),
            params: AllowedParams::default(),
            param_overrides: Params::new(),
            allows_no_workload: false,
            test_stall: None,
            starts_test_early: false,
            invariants: Vec::new(),
            lacks_default_probe: false,
            guarantees: Guarantees::default(),
            allow_untested: Vec::new(),
        }
    }

    /// Returns the names of the test templates.
    pub fn templates(&self) -> Vec<&str> {
        let mut names = Vec::from_iter(self.client_commands.iter().filter_map(CommandOp::template));
        names.dedup();
        names
    }

    pub(crate) fn actions(&self) -> impl Iterator<Item = &CommandSpec> {
        self.commands
            .iter()
            .filter(|command| command.phase == CommandPhase::Action)
    }

    /// Returns a command whose node a cluster of `size` nodes lacks, and that node.
    pub(crate) fn misplaced_command(&self, size: u32) -> Option<(&CommandSpec, NodeId)> {
        self.commands.iter().find_map(|command| match command.on {
            Placement::Node(node) if node.0 > size => Some((command, node)),
            _ => None,
        })
    }

    /// Returns the size of the smallest cluster that has a node of every role.
    pub(crate) fn smallest_size(&self) -> u32 {
        let of_roles: u32 = self.roles.iter().map(|role| role.count.unwrap_or(1)).sum();
        of_roles.max(self.test_stall.is_some().into())
    }

    /// Returns whether the roles determine the size of the cluster.
    pub(crate) fn has_fixed_size(&self) -> bool {
        self.test_stall.is_some()
            || (!self.roles.is_empty() && self.roles.iter().all(|role| role.count.is_some()))
    }

    /// Returns whether the roles fit a cluster of `size` nodes.
    pub(crate) fn accepts_size(&self, size: u32) -> bool {
        size == self.smallest_size() || (size > self.smallest_size() && !self.has_fixed_size())
    }

    /// Returns whether clients may contact `node` in a cluster of `size` nodes.
    pub(crate) fn serves_clients(&self, node: NodeId, size: u32) -> bool {
        let roles = assign_roles(&self.roles, size);
        roles
            .iter()
            .all(|RoleNodes { role, nodes }| role.serves_clients || !nodes.contains(&node))
    }
}

/// Returns the reason that a list gives for a kind of fault or workload, if it has that kind.
pub(crate) fn reason_for(all: &[(&'static str, &'static str)], kind: &str) -> Option<&'static str> {
    let found = all.iter().find(|(name, _)| *name == kind);
    found.map(|(_, reason)| *reason)
}
