//! The three parts of a [`System`](crate::System). A method has the contract of the
//! [`Pack`](crate::Pack) method or the [`Catalog`](crate::Catalog) field with its name.

use crate::{
    catalog::PackModel,
    clients::command_host::{CommandHost, CommandHostContext},
    pack::{BoxFuture, Client, ClientContext, NodeContext, RealContext},
    pack_stages::{Cloning, Unsupported},
    service_events::{FinalReads, NoOp, ServiceEvents},
};
use squall_history::{Codec, Dependency, Event, NodeId, Ownership, View};
use squall_judge::Checker;
use squall_linear::RawHistory;
use squall_scenario::{
    EventInfo, Failpoint, HolderTarget, NamedItem, Profile, workloads::WorkloadKind,
};
use squall_wire::Schema;
use std::{collections::BTreeMap, net::SocketAddr};

/// The servers of a system: how they start, and what faults can do to them.
pub trait Nodes: Send + Sync {
    /// Returns the main future of a node's process, at every boot.
    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>>;

    /// Returns the facts that faults and deadlines are fitted to.
    fn profile(&self) -> Profile;

    /// Returns true for a placeholder, which the nodes of a system file must replace.
    fn needs_system_file(&self) -> bool {
        false
    }

    /// Returns the events that nodes report by name, as `Observation::Reached`.
    fn reported_events(&self) -> Vec<Event> {
        vec![]
    }

    /// Returns the planted bugs that scenarios can enable.
    fn bugs(&self) -> Vec<NamedItem> {
        vec![]
    }

    /// Returns the names of the [`bugs`](Self::bugs) that select a setting instead of a defect.
    fn bug_settings(&self) -> Vec<&'static str> {
        vec![]
    }

    /// Returns the failpoints that faults can arm.
    fn failpoints(&self) -> &'static [Failpoint] {
        &[]
    }

    /// Returns what the nodes depend on besides this build.
    fn dependencies(&self) -> Vec<Dependency> {
        vec![]
    }

    /// Returns the hash of each file of the host that a node's program sees at `path`.
    fn file_hashes(&self, _path: &str) -> Vec<String> {
        vec![]
    }

    /// Prepares to run the `commands` of a system file, inside the process of their host.
    fn command_host(&self, _context: CommandHostContext) -> Option<Box<dyn CommandHost>> {
        None
    }

    /// Changes each address to the port on which its node serves clients, if that differs.
    fn use_client_ports(&self, _members: &mut BTreeMap<NodeId, SocketAddr>) {}

    /// Returns the means of cloning the nodes.
    fn cloning(&self) -> &dyn Cloning {
        &Unsupported
    }

    /// Initializes immutable data that all runs share.
    fn prepare(&self) {}

    /// Returns true if the nodes leave no state in the OS process that a later run could observe.
    fn may_share_process(&self) -> bool {
        false
    }
}

/// The workloads and checkers for one kind of API, whatever implements it.
pub trait Suite: Send + Sync {
    /// Returns the kinds of workload that scenarios can use.
    fn workloads(&self) -> &'static [WorkloadKind];

    /// Returns the checkers. Only the `client_side` ones apply to unmodified binaries.
    fn checkers(&self) -> &'static [Checker];

    /// Returns the codec of the operations, results and stream events in a saved history.
    fn codec(&self) -> Codec;

    /// Creates the tracker that chooses the final reads of one run.
    fn final_reads(&self) -> Box<dyn FinalReads>;

    /// Returns the events that operations can cause.
    fn events(&self) -> &'static [EventInfo] {
        &[]
    }

    /// Returns the fault target for the client that holds an exclusive resource.
    fn holder(&self) -> Option<&'static HolderTarget> {
        None
    }

    /// Creates the detector of [`events`](Self::events) and of the [`holder`](Self::holder).
    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(NoOp)
    }

    /// Returns a function that converts a history for the service-independent models.
    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        |_| None
    }

    /// Returns a function that extracts the periods in which a resource had an owner.
    fn owners(&self) -> fn(&View<'_>) -> Vec<Ownership> {
        |_| vec![]
    }

    /// Returns the rule that a violation of this kind breaks.
    fn rule(&self, _checker: &str, _kind: &str) -> Option<&'static str> {
        None
    }

    /// Returns the linearizability model for `squall check --model`.
    fn model(&self) -> Option<&'static PackModel> {
        None
    }
}

/// The way in which operations reach the nodes. Its clients are usually
/// [`Router`](crate::router::Router)s, so that it implements only one attempt at one node.
pub trait Transport: Send + Sync {
    /// Creates a client, inside that client's simulated process.
    fn client(&self, client: ClientContext) -> Box<dyn Client>;

    /// Creates a client of a real cluster, if the transport supports `squall record`.
    fn connect(&self, _client: RealContext) -> Option<Box<dyn Client>> {
        None
    }

    /// Checks that the real cluster at `endpoints` can be recorded. An error gives the reason.
    fn is_new<'a>(&'a self, _endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    /// Returns the schema of the gRPC messages, for traces.
    fn schema(&self) -> Option<Schema> {
        None
    }

    /// Returns what the clients depend on besides this build.
    fn dependencies(&self) -> Vec<Dependency> {
        vec![]
    }

    /// Returns the hash of each file of the host that a client's program sees at `path`.
    fn file_hashes(&self, _path: &str) -> Vec<String> {
        vec![]
    }

    /// Returns true if the clients run arbitrary code in the simulator's process. Each run then gets
    /// a new process, and [tracks its I/O](crate::Catalog::tracks_io).
    fn runs_user_code(&self) -> bool {
        false
    }
}
