//! The `clients` section: settings shared by the clients of all workloads.

use super::{
    cluster::Network,
    properties::{LatencyBound, Liveness},
};
use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written, default_arguments, schema},
    values::{Number, format_duration},
    yaml::Node,
};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_history::NodeId;
use std::time::Duration;

/// The number of one-way network trips to allow for one operation. It covers connecting, forwarding
/// to the leader, replicating to a majority and one retransmission.
const HOPS_PER_OPERATION: u32 = 12;

arguments! {
    /// The settings that clients use from the start of the run until all faults end.
    pub struct ClientOptions, "`clients`" {
        /// the node that clients are pinned to: a node name pins all clients to that node, and
        /// `each` assigns them to the nodes round-robin. If omitted, a client whose request fails
        /// tries the next node
        sticky: Option<Sticky>,
        /// the timeout of one operation; at most 30s and at most half of `liveness.within`
        timeout: Duration = Duration::from_secs(1),
        /// the maximum number of retries of an operation that certainly had no effect. If omitted,
        /// it is retried until it times out
        retries: Option<Number<0, 1_000>>,
    }
    check check_client_options
}

fn check_client_options(args: &ClientOptions, check: &mut Check<'_>) {
    if args.timeout.is_zero() {
        check
            .error("timeout", "`timeout` must be greater than 0")
            .help = Some("for example 1s".to_string());
    }
    if args.timeout > ClientOptions::TIMEOUT_MAX {
        check.error("timeout", "`timeout` must be at most 30s");
    }
    if args.retries.is_some() && check.capabilities().is_some_and(|system| !system.retries) {
        check
            .error("retries", "this system does not support `retries`")
            .help = Some("remove it".to_string());
    }
}

impl Default for ClientOptions {
    fn default() -> Self {
        default_arguments()
    }
}

impl ClientOptions {
    /// The longest allowed operation timeout.
    pub const TIMEOUT_MAX: Duration = Duration::from_secs(30);

    /// Returns the node that `client` (counted from 1) is pinned to in a cluster of `nodes` nodes,
    /// or `None` if clients are not pinned.
    pub fn sticky_node(&self, client: u32, nodes: u32) -> Option<NodeId> {
        self.sticky.map(|sticky| match sticky {
            Sticky::To(node) => node,
            Sticky::Each => NodeId((client - 1) % nodes + 1),
        })
    }

    /// Returns the settings that clients use after all faults have ended. Clients may then use any
    /// node. The timeout allows for the latency of `network`. It also exceeds the latency bound
    /// `prompt`, if given, so that a violation of the bound can be observed.
    pub fn after_heal(network: &Network, latency_bound: Option<&LatencyBound>) -> ClientOptions {
        let default = ClientOptions::default();
        let client_timeout = latency_bound.map_or(Duration::ZERO, LatencyBound::client_timeout);
        ClientOptions {
            timeout: default
                .timeout
                .max(ClientOptions::network_allowance(network))
                .max(client_timeout),
            ..default
        }
    }

    /// Returns the time that one operation may spend on the links of `network`.
    pub(crate) fn network_allowance(network: &Network) -> Duration {
        let between_zones = network.zones.as_ref().map(|zones| zones.between.0.max);
        (network.latency.0.max + between_zones.unwrap_or_default()) * HOPS_PER_OPERATION
    }

    /// Returns an error message if these settings conflict with the cluster size or with
    /// `liveness`.
    pub(super) fn conflict(&self, nodes: u32, liveness: &Liveness) -> Option<String> {
        if let Some(Sticky::To(node)) = self.sticky
            && node.0 > nodes
        {
            return Some(format!(
                "`sticky` names {node}, but with some seeds the cluster starts with only the \
                 nodes up to n{nodes}"
            ));
        }
        (self.timeout != ClientOptions::default().timeout && self.timeout * 2 > liveness.within)
            .then(|| {
                let timeout = format_duration(self.timeout);
                let within = format_duration(liveness.within);
                format!(
                    "`clients.timeout` must be at most half of `liveness.within` ({within}), \
                 found {timeout}"
                )
            })
    }
}

/// The way in which clients are pinned to nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sticky {
    /// All clients use this node.
    To(NodeId),
    /// Clients are assigned to the nodes round-robin.
    Each,
}

const FORM: &str = "a node such as n1, or `each`";

impl Value for Sticky {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.scalar(node, FORM, |text| {
            match text.to_ascii_lowercase().as_str() {
                "each" => Some(Sticky::Each),
                text => text
                    .strip_prefix('n')
                    .and_then(|id| id.parse().ok())
                    .map(NodeId)
                    .filter(|id| {
                        (1..=super::limits::NODES_MAX).contains(&id.0) && id.to_string() == text
                    })
                    .map(Sticky::To),
            }
        })
    }

    fn write(&self) -> Yaml {
        match self {
            Sticky::To(node) => node.to_string().into(),
            Sticky::Each => "each".into(),
        }
    }

    fn form() -> String {
        FORM.to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        schema::pattern("^([nN][1-9][0-9]?|[eE][aA][cC][hH])$")
    }
}
