//! The sections that can appear both at the top level of a system file and in a role.

use super::template::Template;
use super::values::{HostPath, List, Map, RolePattern, Text, VariableName};
use squall_scenario::{
    FAULT_KINDS,
    language::{arguments, word_value, words},
};

arguments! {
    /// The program that nodes are upgraded to.
    pub struct Upgrade, "`upgrade`" {
        /// the program, in the same form as the first `binary`
        binary: Option<HostPath>,
        /// the image. A node keeps its volumes, and loses its other changes
        image: Option<HostPath>,
        /// its arguments. If omitted, those of the first binary
        args: Option<List<Template>>,
        /// its environment variables. If omitted, those of the first binary
        env: Option<Map<VariableName, Template>>,
    }
    check |upgrade, check| {
        if upgrade.binary.is_none() && upgrade.image.is_none() {
            check.error("binary", "`upgrade` needs the key `binary` or `image`");
        }
    }
}

arguments! {
    /// The form of a list of nodes.
    pub struct Peers, "`peers`" {
        /// the text for each node
        each: Template = Template::parse_file("{name}=http://{ip}:{peer_port}"),
        /// the text between two nodes
        separator: Text = Text(",".to_string()),
    }
}

arguments! {
    /// The output lines that report whether a node is the leader.
    pub struct Roles, "`leadership`" {
        /// the line that a node prints when it becomes the leader
        leader: RolePattern,
        /// the line that a node prints when it starts an election
        candidate: Option<RolePattern>,
        /// the line that a node prints when it becomes a follower
        follower: Option<RolePattern>,
    }
}

arguments! {
    /// The guarantees of a disk.
    pub struct Disk, "`disk`" {
        /// whether a power loss keeps or loses each sector as a whole
        atomic_sectors: bool = true,
        /// whether every sync also makes earlier creations, renames and removals durable, and
        /// appends survive in order, as on ext4
        journaled_names: bool = true,
    }
}

words! {
    /// The CPU that a program sees.
    pub enum CpuModelName, "a CPU model" {
        /// A fixed x86-64-v2 CPU.
        Portable = "portable",
        /// A fixed x86-64-v3 CPU, which adds AVX2, BMI2 and FMA.
        Level3 = "x86-64-v3",
        /// The host's CPU.
        Host = "host",
    }
}

words! {
    /// The exits after which a node's program is started again, as an init system would do.
    pub enum Restart, "a restart policy" {
        /// None: an exit that no fault explains is a violation.
        Never = "never",
        /// An exit with any code. A crash or an uncaught exception is still a violation.
        OnExit = "on-exit",
        /// Any exit. A crash or an error that no outage explains is still a violation.
        Always = "always",
        /// Like `always`, but not after the code 0.
        OnFailure = "on-failure",
    }
}

/// The name of a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FaultName(pub &'static str);

word_value!(
    FaultName,
    "a kind of fault",
    Vec::from_iter(FAULT_KINDS.iter().map(|it| (it.name, FaultName(it.name))))
);
