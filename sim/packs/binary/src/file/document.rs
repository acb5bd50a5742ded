//! The keys of a system file.

use super::values::{
    EventName, HostPath, List, Map, MemberTemplate, MountPoint, Name, Pattern, RolePattern, Text,
    VariableName,
};
use crate::template::{Placeholder, Template};
use sha2::{Digest, Sha256};
use squall_scenario::{
    Number,
    language::{Check, Value, arguments, canonical, default_arguments, words},
};
use std::time::Duration;

arguments! {
    /// The top-level mapping of a system file.
    pub(crate) struct Document, "a system file" {
        /// the version of the system file format
        format: Number<1, 1>,
        /// the system's name, which plans record as `system_file`
        name: Name,
        /// a one-sentence description
        about: Option<Text>,
        /// the program: a name to search for in `PATH`, or a path with a `/`, relative to this file
        binary: HostPath,
        /// the program's arguments
        args: List<Template>,
        /// the program's environment variables. None are inherited
        env: Map<VariableName, Template>,
        /// the program that nodes run after a `rolling-restart` with `upgrade: true`
        upgrade: Option<Upgrade>,
        /// the protocol that clients speak, which also selects the workloads and checkers
        protocol: ProtocolName,
        /// the workloads that the program serves although they are not part of the protocol
        extensions: List<Extension>,
        /// the ports on which every node listens
        ports: Ports = default_arguments(),
        /// the form of the `{peers}` placeholder
        peers: Peers = default_arguments(),
        /// the shortest election timeout that the program accepts, in heartbeat intervals
        min_election_heartbeats: Number<1, 1_000> = Number(1),
        /// the time between the first start of one initial node and that of the next
        stagger: Duration = Duration::ZERO,
        /// the output line that shows that a node is ready. If omitted, a node is ready once it
        /// responds to a status request
        ready: Option<Pattern>,
        /// the output lines that show a node's Raft role
        roles: Option<Roles>,
        /// the output lines that explain a fatal exit. If a pattern has groups, the message
        /// consists of those that matched
        fatal: List<Pattern>,
        /// events for `when` and `sometimes`, each with the output line that reports it
        events: Map<EventName, Pattern>,
        /// further paths that the program can read, each with its path on the host, relative to
        /// this file
        mounts: Map<MountPoint, HostPath>,
        /// the number of CPUs that the program sees
        cpus: Number<1, 64> = Number(1),
        /// the CPU that the program sees
        cpu_model: CpuModelName = CpuModelName::Portable,
        /// the guarantees of a node's disk beyond those of POSIX
        disk: Disk = default_arguments(),
    }
    check check
}

fn check(document: &Document, check: &mut Check<'_>) {
    if document.min_election_heartbeats.0 > 1 && !document.passes(Placeholder::ElectionTimeoutMs) {
        let key = "min_election_heartbeats";
        check.error(key, format!("`{key}` has no effect here")).help =
            Some("remove it, or use `{election_timeout_ms}` in `args` or `env`".to_string());
    }
}

impl Document {
    /// Returns the arguments and the environment of the first binary, or of the one to upgrade to.
    pub(crate) fn command(&self, upgraded: bool) -> (&[Template], &[(String, Template)]) {
        let upgrade = self.upgrade.as_ref().filter(|_| upgraded);
        let args = upgrade.and_then(|upgrade| upgrade.args.as_ref());
        let env = upgrade.and_then(|upgrade| upgrade.env.as_ref());
        (&args.unwrap_or(&self.args).0, &env.unwrap_or(&self.env).0)
    }

    /// Returns a SHA-256 hash of the values that affect a run. Comments, `about` and paths on the
    /// host are left out.
    pub(crate) fn hash(&self) -> String {
        let mut document = self.clone();
        document.about = None;
        let mounts = document.mounts.0.iter_mut().map(|(_, source)| source);
        let upgrade = document
            .upgrade
            .iter_mut()
            .map(|upgrade| &mut upgrade.binary);
        for path in mounts.chain(upgrade).chain([&mut document.binary]) {
            path.0.clear();
        }
        hex::encode(Sha256::digest(canonical(&document.write())))
    }

    /// Returns whether every binary receives the placeholder's value.
    pub(crate) fn passes(&self, placeholder: Placeholder) -> bool {
        [false, true].into_iter().all(|upgraded| {
            let (args, env) = self.command(upgraded);
            let mut templates = args.iter().chain(env.iter().map(|(_, value)| value));
            templates.any(|template| template.uses(placeholder))
        })
    }
}

arguments! {
    /// The program that nodes are upgraded to.
    pub(crate) struct Upgrade, "`upgrade`" {
        /// the program, in the same form as the first `binary`
        binary: HostPath,
        /// its arguments. If omitted, those of the first binary
        args: Option<List<Template>>,
        /// its environment variables. If omitted, those of the first binary
        env: Option<Map<VariableName, Template>>,
    }
}

arguments! {
    /// The ports of a node.
    pub(crate) struct Ports, "`ports`" {
        /// the port to which clients connect
        client: Number<1, 65_535> = Number(2379),
        /// the port to which other nodes connect
        peer: Number<1, 65_535> = Number(2380),
    }
}

arguments! {
    /// The form of the list of members.
    pub(crate) struct Peers, "`peers`" {
        /// the text for each member, including the node itself
        each: MemberTemplate = MemberTemplate::standard(),
        /// the text between two members
        separator: Text = Text(",".to_string()),
    }
}

arguments! {
    /// The output lines that report changes of a node's role.
    pub(crate) struct Roles, "`roles`" {
        /// the line that a node prints when it becomes the leader
        leader: RolePattern,
        /// the line that a node prints when it starts an election
        candidate: RolePattern,
        /// the line that a node prints when it becomes a follower
        follower: RolePattern,
    }
}

arguments! {
    /// The guarantees of a disk.
    pub(crate) struct Disk, "`disk`" {
        /// whether a power loss keeps or loses each sector as a whole
        atomic_sectors: bool = true,
        /// whether every sync also makes earlier creations, renames and removals durable, as on
        /// ext4
        journaled_names: bool = true,
    }
}

words! {
    /// A client protocol.
    pub(crate) enum ProtocolName, "a client protocol" {
        /// Version 3 of etcd's gRPC API, without TLS.
        Etcd = "etcd",
    }
}

words! {
    /// A workload that needs a service of `squall-node` which etcd lacks.
    pub(crate) enum Extension, "an extension" {
        /// Requests that are applied once, however often they are sent.
        Session = "session",
        /// The greeting service.
        Hello = "hello",
    }
}

words! {
    /// The CPU that a program sees.
    pub(crate) enum CpuModelName, "a CPU model" {
        /// A fixed x86-64-v2 CPU.
        Portable = "portable",
        /// The host's CPU.
        Host = "host",
    }
}
