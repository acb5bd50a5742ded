//! The pack of a system file.

use crate::{
    error::Error,
    events, executable,
    file::{CpuModelName, Document, SystemFile},
    node::Launcher,
    protocol::{self, Protocol},
    template::Placeholder,
};
use squall_history::{Codec, Event, Ownership, View};
use squall_linear::RawHistory;
use squall_machine::DiskGuarantees;
use squall_run::{
    BoxFuture, Capabilities, Checker, Client, ClientContext, EventInfo, FinalReads, HolderTarget,
    NodeContext, Pack, PackModel, Schema, ServiceEvents,
};
use squall_scenario::{
    BinarySystem,
    faults::{Family, REGISTRY},
    workloads::WorkloadKind,
};
use squall_supervisor::{CpuModel, Program};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

/// Executables to run instead of those that a system file names. Each is a name to search for in
/// `PATH`, or a path with a `/`, relative to the current directory.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Overrides {
    /// The replacement for `binary`.
    pub binary: Option<PathBuf>,
    /// The replacement for `upgrade.binary`.
    pub upgrade_binary: Option<PathBuf>,
}

/// A [`Pack`] whose nodes are the binaries of a system file.
///
/// It has the name of the built-in system with the same client protocol, and takes that system's
/// place.
pub struct BinaryPack {
    launcher: Arc<Launcher>,
    limits: Arc<BinarySystem>,
    about: &'static str,
    events: &'static [EventInfo],
    /// The events that nodes report by name.
    node_events: Vec<Event>,
    /// The hashes of the system file and of its binaries, which are computed on first use.
    environment: OnceLock<BTreeMap<String, String>>,
}

impl BinaryPack {
    /// Creates the pack, and looks for its binaries. It can parse and plan scenarios even if they
    /// are missing: call [`check_runnable`](Self::check_runnable) before running one.
    ///
    /// This leaks the pack's description and event names, because [`Pack`] needs them to be
    /// `'static`.
    pub fn new(file: SystemFile, overrides: &Overrides) -> BinaryPack {
        let programs = programs(&file, overrides);
        let document = file.document;
        let protocol = protocol::by_name(document.protocol);
        let declared = document
            .events
            .0
            .iter()
            .map(|(name, _)| events::declare(name));
        let node_events: Vec<Event> = [events::NODE_READY]
            .into_iter()
            .chain(document.upgrade.as_ref().map(|_| events::NODE_UPGRADED))
            .chain(declared)
            .collect();
        let (own, builtin): (Vec<Event>, Vec<Event>) = node_events
            .iter()
            .partition(|event| matches!(event, Event::Own(_)));
        let events = protocol.pack().events().iter().copied();
        let events: Vec<EventInfo> = events
            .chain(own.into_iter().map(events::always_possible))
            .collect();
        let mut limits = limits(&document, protocol);
        limits.reported_events = builtin;
        let about = document.about.as_ref().map_or_else(
            || format!("the binaries of the system file `{}`", document.name.0),
            |about| about.0.clone(),
        );
        BinaryPack {
            limits: Arc::new(limits),
            about: about.leak(),
            events: events.leak(),
            node_events,
            environment: OnceLock::new(),
            launcher: Arc::new(Launcher {
                document,
                protocol,
                programs,
            }),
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

    fn base(&self) -> &'static dyn Pack {
        self.launcher.protocol.pack()
    }
}

/// Returns the first program and the one to upgrade to, without their arguments and environment.
fn programs(file: &SystemFile, overrides: &Overrides) -> Result<Vec<Program>, String> {
    let (document, search_path) = (&file.document, std::env::var_os("PATH").unwrap_or_default());
    let name = &document.name.0;
    let mut mounts = Vec::new();
    for (mount_point, source) in &document.mounts.0 {
        let path = file.dir.join(&source.0);
        let absolute = path.canonicalize().map_err(|error| {
            format!(
                "the system file `{name}` cannot mount {}: {error}",
                path.display()
            )
        })?;
        mounts.push((mount_point.clone(), absolute));
    }
    let mut binaries = vec![(&document.binary, &overrides.binary, "--node-binary")];
    match &document.upgrade {
        Some(upgrade) => binaries.push((
            &upgrade.binary,
            &overrides.upgrade_binary,
            "--upgrade-binary",
        )),
        None if overrides.upgrade_binary.is_some() => {
            return Err(format!(
                "`--upgrade-binary` has no effect, because the system file `{name}` has no \
                 `upgrade` section"
            ));
        }
        None => {}
    }
    let programs = binaries.into_iter().map(|(written, replacement, flag)| {
        let missing = |problem| {
            format!(
                "the system file `{name}` needs a binary, but {problem}: install it, or pass its \
                 path with `{flag} PATH`"
            )
        };
        let found = match replacement {
            Some(path) => executable::find(path, Path::new(""), &search_path)
                .map_err(|problem| format!("`{flag}`: {problem}")),
            None => executable::find(written.0.as_ref(), &file.dir, &search_path).map_err(missing),
        };
        let mut program = Program::new(found?);
        program.mounts = mounts.clone();
        program.cpus = document.cpus.to_u32();
        program.cpu = match document.cpu_model {
            CpuModelName::Portable => CpuModel::Portable,
            CpuModelName::Host => CpuModel::Host,
        };
        program.disk = DiskGuarantees {
            atomic_sectors: document.disk.atomic_sectors,
            journaled_names: document.disk.journaled_names,
        };
        Ok(program)
    });
    programs.collect()
}

/// Returns the faults, workloads and settings that scenarios can use with the system file.
fn limits(document: &Document, protocol: &dyn Protocol) -> BinarySystem {
    let mut limits = BinarySystem::new(&document.name.0, protocol.pack().name());
    let can_join = [Placeholder::Peers, Placeholder::ClusterState]
        .into_iter()
        .all(|placeholder| document.passes(placeholder));
    let reason = |name: &str, family: Family| match (name, family) {
        (_, Family::Failpoint) => Some("an unmodified binary has no failpoints"),
        (_, Family::Http2) => Some("Squall cannot reach into the HTTP/2 library of a binary"),
        ("grow" | "replace" | "wipe", _) if !can_join => Some(
            "a node can join a running cluster only if the system file uses `{peers}` and \
             `{cluster_state}`",
        ),
        ("transfer-leader" | "compact", _) if document.roles.is_none() => {
            Some("the system file has no `roles`, so the leader is unknown")
        }
        _ => None,
    };
    let kinds = REGISTRY.iter();
    let unsupported = kinds.filter_map(|kind| Some((kind.name, reason(kind.name, kind.family)?)));
    limits.unsupported_faults = unsupported.collect();
    for (setting, placeholder) in [
        ("heartbeat", Placeholder::HeartbeatMs),
        ("election_timeout", Placeholder::ElectionTimeoutMs),
        ("snapshot_every", Placeholder::SnapshotEvery),
        ("pre_vote", Placeholder::PreVote),
    ] {
        limits
            .settings
            .extend(document.passes(placeholder).then_some(setting));
    }
    limits.has_election_range = document.passes(Placeholder::ElectionTimeoutMaxMs);
    limits.min_election_heartbeats = document.min_election_heartbeats.to_u32();
    limits.can_upgrade = document.upgrade.is_some();
    protocol.restrict(document, &mut limits);
    limits
}

impl Pack for BinaryPack {
    fn name(&self) -> &'static str {
        self.base().name()
    }

    fn about(&self) -> &'static str {
        self.about
    }

    fn gives(&self) -> Capabilities {
        // A swarm varies these settings together, so the binaries must receive all of them.
        let varied = ["heartbeat", "election_timeout", "snapshot_every"];
        Capabilities {
            leaders: self.launcher.document.roles.is_some(),
            tuning: varied
                .iter()
                .all(|setting| self.limits.settings.contains(setting)),
            log: false,
            shards: false,
            http2: false,
            ..self.base().gives()
        }
    }

    fn binary_system(&self) -> Option<Arc<BinarySystem>> {
        Some(self.limits.clone())
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        self.base().workloads()
    }

    fn checkers(&self) -> &'static [Checker] {
        self.launcher.protocol.checkers()
    }

    fn dialect(&self) -> Codec {
        self.base().dialect()
    }

    fn events(&self) -> &'static [EventInfo] {
        self.events
    }

    fn holder(&self) -> Option<&'static HolderTarget> {
        self.base().holder()
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(events::Detector {
            of_nodes: self.node_events.clone(),
            of_protocol: self.base().service_events(),
        })
    }

    fn leftovers(&self) -> Box<dyn FinalReads> {
        self.base().leftovers()
    }

    fn schema(&self) -> Option<Schema> {
        self.base().schema()
    }

    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        self.base().calls()
    }

    fn owners(&self) -> fn(&View<'_>) -> Vec<Ownership> {
        self.base().owners()
    }

    fn rule(&self, checker: &str, kind: &str) -> Option<&'static str> {
        self.base().rule(checker, kind)
    }

    fn model(&self) -> Option<&'static PackModel> {
        self.base().model()
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn runs_binaries(&self) -> bool {
        true
    }

    fn environment(&self) -> BTreeMap<String, String> {
        let compute = || {
            let hash = self.launcher.document.hash();
            let mut all = BTreeMap::from([("system file".to_string(), hash)]);
            for (program, prefix) in self
                .launcher
                .programs
                .iter()
                .flatten()
                .zip(["", "upgrade "])
            {
                let entries = squall_supervisor::fingerprint(program).into_iter();
                all.extend(entries.map(|(key, value)| (format!("{prefix}{key}"), value)));
            }
            // Both programs run on the same computer.
            all.retain(|key, _| !["upgrade cpu", "upgrade kernel"].contains(&key.as_str()));
            all
        };
        self.environment.get_or_init(compute).clone()
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(self.launcher.clone().boot(node))
    }

    fn client(&self, mut client: ClientContext) -> Box<dyn Client> {
        let ports = self.launcher.ports();
        client
            .members
            .values_mut()
            .for_each(|address| address.set_port(ports.client));
        self.launcher.protocol.client(&client, ports)
    }
}
