//! The nodes of a system file, apart from their clients.

use crate::{
    error::Error,
    events,
    file::{Document, NodeKind, ProtocolName, Restart, SystemFile, Topology},
    node::Launcher,
    programs::{Overrides, node_programs},
    protocol::Protocol,
};
use squall_history::{Event, NodeId};
use squall_run::{BoxFuture, EventInfo, NodeContext, ServiceEvents};
use squall_scenario::{
    BinarySystem, NodeRole,
    faults::{Family, REGISTRY},
};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, OnceLock},
};

/// The part of a [`Pack`](squall_run::Pack) that runs the binaries of a system file as nodes. The
/// pack adds clients, workloads and checkers.
pub struct BinaryNodes {
    launcher: Arc<Launcher>,
    limits: Arc<BinarySystem>,
    /// The events that nodes report by name.
    events: Vec<Event>,
    /// The hashes of the system file and of its binaries, which are computed on first use.
    environment: OnceLock<BTreeMap<String, String>>,
}

impl BinaryNodes {
    /// Looks for the binaries of `file`, which are to be the nodes of the pack called `service`.
    /// Call [`check_runnable`](Self::check_runnable) before booting one.
    ///
    /// This leaks the names of the file's events, because packs need them to be `'static`.
    pub fn new(file: SystemFile, overrides: &Overrides, service: &'static str) -> BinaryNodes {
        BinaryNodes::with_protocol(file, overrides, service, None)
    }

    pub(crate) fn with_protocol(
        file: SystemFile,
        overrides: &Overrides,
        service: &'static str,
        protocol: Option<&'static dyn Protocol>,
    ) -> BinaryNodes {
        let kinds = file.document.kinds();
        let programs = node_programs(&file, &kinds, overrides);
        let mut events = vec![events::NODE_READY];
        if kinds.iter().any(|kind| kind.upgrade.is_some()) {
            events.push(events::NODE_UPGRADED);
        }
        if kinds.iter().any(|kind| kind.restart != Restart::Never) {
            events.push(events::NODE_EXITED);
        }
        for (name, _) in kinds.iter().flat_map(|kind| &kind.events) {
            if events.iter().all(|known| known.name() != name) {
                events.push(events::declare(name));
            }
        }
        let mut limits = limits(&file.document, &kinds, service);
        let builtin = events
            .iter()
            .filter(|event| !matches!(event, Event::Own(_)));
        limits.reported_events = builtin.copied().collect();
        if events.contains(&events::NODE_EXITED) {
            limits.reported_events.push(Event::NodeRestarted);
        }
        if let Some(protocol) = protocol {
            protocol.restrict(&file.document, &mut limits);
        }
        BinaryNodes {
            launcher: Arc::new(Launcher {
                document: file.document,
                kinds,
                protocol,
                programs,
            }),
            limits: Arc::new(limits),
            events,
            environment: OnceLock::new(),
        }
    }

    /// Checks that the binaries and mounted paths exist, and that this computer can supervise
    /// programs.
    ///
    /// # Errors
    /// Names the first thing that is missing, and the fix.
    pub fn check_runnable(&self) -> Result<(), Error> {
        if let Err(reason) = &self.launcher.programs {
            return Err(Error::Missing(reason.clone()));
        }
        let requirements = squall_supervisor::check_requirements().into_iter();
        let mut essential = requirements.filter(|requirement| requirement.is_essential);
        match essential.find_map(|requirement| requirement.problem) {
            Some(problem) => Err(Error::Unavailable(problem)),
            None => Ok(()),
        }
    }

    /// Returns the roles, and the faults and settings that scenarios can use.
    pub fn binary_system(&self) -> Arc<BinarySystem> {
        self.limits.clone()
    }

    /// Returns whether the nodes' output shows which of them is the leader.
    pub fn has_leaders(&self) -> bool {
        self.launcher.kinds.iter().any(|kind| kind.roles.is_some())
    }

    /// Returns whether the binaries receive all the `cluster` settings that a swarm varies together.
    pub fn has_tuning(&self) -> bool {
        let varied = ["heartbeat", "election_timeout", "snapshot_every"];
        varied
            .iter()
            .all(|setting| self.limits.settings.contains(setting))
    }

    /// Returns the events that the nodes report, other than the built-in ones.
    pub fn events(&self) -> impl Iterator<Item = EventInfo> {
        let custom = self
            .events
            .iter()
            .filter(|event| matches!(event, Event::Own(_)));
        custom.copied().map(events::always_possible)
    }

    /// Returns a detector of the nodes' events, which passes all other entries to `of_clients`.
    pub fn service_events(&self, of_clients: Box<dyn ServiceEvents>) -> Box<dyn ServiceEvents> {
        Box::new(events::Detector {
            of_nodes: self.events.clone(),
            of_protocol: of_clients,
        })
    }

    /// Returns the hashes of the system file and of its programs.
    pub fn environment(&self) -> BTreeMap<String, String> {
        let compute = || {
            let launcher = &self.launcher;
            let mut all = BTreeMap::from([("system file".to_string(), launcher.document.hash())]);
            for (kind, programs) in launcher
                .kinds
                .iter()
                .zip(launcher.programs.iter().flatten())
            {
                let role: String = kind.role.iter().map(|role| format!("{role} ")).collect();
                let upgrade = programs.upgrade.iter().map(|it| (it, true, "upgrade "));
                for (launch, upgraded, step) in upgrade.chain([(&programs.first, false, "")]) {
                    for (key, value) in launch.fingerprint(kind.command(upgraded).0) {
                        // All programs run on the same computer.
                        let is_shared = ["cpu", "kernel"].contains(&key.as_str());
                        let key = if is_shared {
                            key
                        } else {
                            format!("{role}{step}{key}")
                        };
                        all.insert(key, value);
                    }
                }
            }
            all
        };
        self.environment.get_or_init(compute).clone()
    }

    /// Returns the main future of a node's process, which runs its program.
    pub fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(self.launcher.clone().boot(node))
    }

    /// Sets each address to its node's client port.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub fn set_client_ports(&self, members: &mut BTreeMap<NodeId, SocketAddr>) {
        let topology = self.topology();
        for (id, address) in members {
            address.set_port(topology.node(*id).ports.client());
        }
    }

    pub(crate) fn topology(&self) -> Topology {
        Topology::current(&self.launcher.document)
    }
}

/// Returns the roles, and the faults and settings that scenarios can use with the system file.
fn limits(document: &Document, kinds: &[NodeKind], service: &'static str) -> BinarySystem {
    let mut limits = BinarySystem::new(&document.name.0, service);
    let roles = kinds.iter().filter_map(|kind| {
        Some(NodeRole::new(
            kind.role.as_ref()?,
            kind.count,
            kind.serves_clients,
        ))
    });
    limits.roles = roles.collect();
    let (is_etcd, has_roles) = (
        document.protocol == ProtocolName::Etcd,
        !limits.roles.is_empty(),
    );
    let can_join = document.passes("peers") && document.passes("cluster_state");
    let has_leaders = kinds.iter().any(|kind| kind.roles.is_some());
    let reason = |name: &str, family: Family| match (name, family) {
        (_, Family::Failpoint) => Some("an unmodified binary has no failpoints"),
        (_, Family::Http2) => Some("Squall cannot reach into the HTTP/2 library of a binary"),
        _ if !is_etcd => None,
        ("wipe", _) | (_, Family::Membership) if has_roles => {
            Some("the members of a cluster with roles cannot change")
        }
        ("grow" | "replace" | "wipe", _) if !can_join => Some(
            "a node can join a running cluster only if the system file uses `{peers}` and \
             `{cluster_state}`",
        ),
        ("transfer-leader" | "compact", _) if !has_leaders => {
            Some("the system file has no `roles`, so the leader is unknown")
        }
        _ => None,
    };
    let faults = REGISTRY.iter();
    let unsupported = faults.filter_map(|kind| Some((kind.name, reason(kind.name, kind.family)?)));
    limits.unsupported_faults = unsupported.collect();
    if !is_etcd {
        limits.opt_in_faults.push((
            "wipe",
            "few services allow a node to return with an empty disk; name it in `swarm.kinds` if \
             this one does",
        ));
    }
    for (setting, placeholder) in [
        ("heartbeat", "heartbeat_ms"),
        ("election_timeout", "election_timeout_ms"),
        ("snapshot_every", "snapshot_every"),
        ("pre_vote", "pre_vote"),
    ] {
        limits
            .settings
            .extend(document.passes(placeholder).then_some(setting));
    }
    limits.has_election_range = document.passes("election_timeout_max_ms");
    limits.min_election_heartbeats = document.min_election_heartbeats.to_u32();
    limits.can_upgrade = kinds.iter().any(|kind| kind.upgrade.is_some());
    limits
}
