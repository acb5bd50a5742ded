//! The facts about a system's nodes that faults and deadlines are fitted to.

use super::{
    binary::BinarySystem, guarantees::Guarantees, named::Capabilities, params::AllowedParams,
    role::assign_roles,
};
use squall_effect::budget::Tolerance;
use squall_history::{ExamPart, NodeId};
use std::{collections::BTreeMap, ops::RangeInclusive, sync::Arc, time::Duration};

/// Everything that the planner and the damage budget know about a system's nodes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Profile {
    /// The optional features that the system supports.
    pub capabilities: Capabilities,
    /// The longest time that the system normally needs to resume service after losing a node.
    /// Random outages and default deadlines scale with it. It is clamped to
    /// [`FAILOVER_RANGE`](Self::FAILOVER_RANGE). If `None`, it follows `cluster.election_timeout`.
    pub failover: Option<Duration>,
    /// The failures that the cluster, or each role, tolerates. At least one node must survive.
    pub tolerance: Tolerance,
    /// True if `tolerance` is a claim of the system, and not only the default.
    pub states_tolerance: bool,
    /// The roles with a tolerance of their own, by name. It may cover all of a role's nodes.
    pub role_tolerance: BTreeMap<String, Tolerance>,
    /// The format of the bytes on the system's connections.
    pub framing: Framing,
    /// The fault kinds that cannot apply, each with the reason.
    pub unsupported_faults: Vec<(&'static str, &'static str)>,
    /// The fault kinds that a swarm draws only if its `kinds` names them, each with the reason.
    pub opt_in_faults: Vec<(&'static str, &'static str)>,
    /// The parameters of a system that has no system file. Plans omit those that are not set.
    pub params: AllowedParams,
    /// The service's guarantees across restarts and disk errors.
    pub guarantees: Guarantees,
    /// The only parts of the exam that its runs take by default, if they are limited.
    pub exam: Option<Vec<ExamPart>>,
    /// The system file, if the nodes are binaries.
    pub binary: Option<Arc<BinarySystem>>,
    /// The system's gRPC methods, if all of them are known.
    pub(crate) methods: Option<&'static KnownMethods>,
}

/// The gRPC methods of a system.
#[derive(Debug)]
pub struct KnownMethods {
    /// Returns the path of every method.
    pub all: fn() -> Vec<String>,
    /// The sets of methods between nodes that swarms select. Each entry is equally likely.
    pub drawn: &'static [&'static [&'static str]],
    /// Names that users may expect, each with the methods that it selects.
    pub synonyms: &'static [(&'static str, &'static [&'static str])],
}

impl Profile {
    /// Declares all of the system's gRPC methods, which `lint` then checks.
    pub fn set_methods(&mut self, methods: &'static KnownMethods) {
        self.methods = Some(methods);
    }

    /// The valid failover times.
    pub const FAILOVER_RANGE: RangeInclusive<Duration> =
        Duration::from_millis(10)..=Duration::from_secs(600);

    /// Describes a system that tolerates the failure of a minority. Its framing follows
    /// [`Capabilities::http2`], and its `guarantees` and lists of faults are those of `binary`.
    pub fn new(capabilities: Capabilities, binary: Option<Arc<BinarySystem>>) -> Profile {
        let file = binary.as_deref();
        Profile {
            capabilities,
            failover: None,
            tolerance: Tolerance::Minority,
            states_tolerance: false,
            role_tolerance: BTreeMap::new(),
            framing: if capabilities.http2 {
                Framing::Http2
            } else {
                Framing::Opaque
            },
            unsupported_faults: file.map_or(vec![], |file| file.unsupported_faults.clone()),
            opt_in_faults: file.map_or(vec![], |file| file.opt_in_faults.clone()),
            params: AllowedParams::default(),
            guarantees: file.map(|file| file.guarantees.clone()).unwrap_or_default(),
            exam: file.and_then(|file| file.exam.clone()),
            binary,
            methods: None,
        }
    }

    /// Returns whether a graceful restart of `node`, in a cluster of `size` nodes, is guaranteed to
    /// drop no request.
    pub fn restarts_gracefully(&self, node: NodeId, size: u32) -> bool {
        let roles = self.binary.as_ref().map_or(&[][..], |binary| &binary.roles);
        let roles = assign_roles(roles, size);
        let role = roles.iter().find(|group| group.nodes.contains(&node));
        let name = role.map(|group| group.role.name.as_str());
        self.guarantees.graceful_restarts.covers(name)
    }

    /// Returns whether a system file's commands change the cluster's membership.
    pub fn has_member_commands(&self) -> bool {
        let mut commands = self.binary.iter().flat_map(|binary| &binary.commands);
        commands.any(|command| command.phase.changes_members())
    }

    /// Returns whether faults can change the cluster's membership.
    pub(crate) fn can_change_members(&self) -> bool {
        self.capabilities.admin || self.has_member_commands()
    }

    /// Returns whether `--set` fixes the parameter `name`.
    pub(crate) fn overrides_param(&self, name: &str) -> bool {
        let mut binary = self.binary.iter();
        binary.any(|binary| binary.param_overrides.contains_key(name))
    }

    /// Returns the parameters of the system file if there is one, and otherwise the system's own.
    pub(crate) fn allowed_params(&self) -> &AllowedParams {
        self.binary
            .as_ref()
            .map_or(&self.params, |binary| &binary.params)
    }
}

impl Default for Profile {
    /// Returns the profile of an in-process system with all capabilities.
    fn default() -> Profile {
        Profile::new(Capabilities::EVERYTHING, None)
    }
}

/// The format of the bytes on a system's connections, which determines what `corrupt` does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Framing {
    /// Any protocol. A corrupted segment fails its TCP checksum, and is retransmitted.
    #[default]
    Opaque,
    /// HTTP/2 on every connection. A corrupted segment arrives with a bit flipped in its first
    /// byte, which normally belongs to a frame's length.
    Http2,
}
