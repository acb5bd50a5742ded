//! The pack of a system file.

use crate::{
    error::Error,
    file::SystemFile,
    nodes::BinaryNodes,
    programs::Overrides,
    protocol::{self, Ports, Protocol},
};
use squall_history::{Codec, Ownership, View};
use squall_linear::RawHistory;
use squall_run::{
    BoxFuture, Capabilities, Checker, Client, ClientContext, EventInfo, FinalReads, HolderTarget,
    NodeContext, Pack, PackModel, Schema, ServiceEvents,
};
use squall_scenario::{BinarySystem, workloads::WorkloadKind};
use std::{collections::BTreeMap, sync::Arc};

/// A [`Pack`] whose nodes are the binaries of a system file.
///
/// It has the name of the built-in system with the same client protocol, and takes that system's
/// place.
pub struct BinaryPack {
    nodes: BinaryNodes,
    protocol: &'static dyn Protocol,
    about: &'static str,
    events: &'static [EventInfo],
}

impl BinaryPack {
    /// Creates the pack, and looks for its binaries. It can parse and plan scenarios even if they
    /// are missing: call [`check_runnable`](Self::check_runnable) before running one.
    ///
    /// This leaks the pack's description and event names, because [`Pack`] needs them to be
    /// `'static`.
    ///
    /// # Panics
    /// If [`SystemFile::check_has_clients`] fails.
    pub fn new(file: SystemFile, overrides: &Overrides) -> BinaryPack {
        let document = &file.document;
        let protocol = protocol::of(&file);
        let about = document.about.as_ref().map_or_else(
            || format!("the binaries of the system file `{}`", document.name.0),
            |about| about.0.clone(),
        );
        let base = protocol.pack();
        let nodes = BinaryNodes::with_protocol(file, overrides, base.name(), Some(protocol));
        let events: Vec<EventInfo> = base
            .events()
            .iter()
            .copied()
            .chain(nodes.events())
            .collect();
        BinaryPack {
            nodes,
            protocol,
            about: about.leak(),
            events: events.leak(),
        }
    }

    /// Checks that the binaries and mounted paths exist, and that this computer can supervise
    /// programs.
    ///
    /// # Errors
    /// Names the first thing that is missing, and the fix.
    pub fn check_runnable(&self) -> Result<(), Error> {
        self.nodes.check_runnable()?;
        self.protocol.check_runnable().map_err(Error::Missing)
    }

    fn base(&self) -> &'static dyn Pack {
        self.protocol.pack()
    }
}

impl Pack for BinaryPack {
    fn name(&self) -> &'static str {
        self.base().name()
    }

    fn about(&self) -> &'static str {
        self.about
    }

    fn gives(&self) -> Capabilities {
        Capabilities {
            leaders: self.nodes.has_leaders(),
            tuning: self.nodes.has_tuning(),
            log: false,
            shards: false,
            http2: false,
            ..self.base().gives()
        }
    }

    fn binary_system(&self) -> Option<Arc<BinarySystem>> {
        Some(self.nodes.binary_system())
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        self.base().workloads()
    }

    fn checkers(&self) -> &'static [Checker] {
        self.protocol.checkers()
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
        self.nodes.service_events(self.base().service_events())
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
        let mut all = self.nodes.environment();
        all.extend(self.protocol.environment());
        all
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        self.nodes.boot(node)
    }

    fn client(&self, mut client: ClientContext) -> Box<dyn Client> {
        self.nodes.set_client_ports(&mut client.members);
        let first = client
            .members
            .keys()
            .next()
            .expect("a client has a node to contact");
        let ports = Ports::of(self.nodes.topology().node(*first));
        self.protocol.client(&client, ports)
    }
}
