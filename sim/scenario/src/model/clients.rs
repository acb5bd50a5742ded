//! How clients ask, whatever their workloads ask.

use super::{
    cluster::Network,
    demands::{Liveness, Prompt},
};
use crate::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written, nothing_given, schema},
    values::{Number, format_duration},
    yaml::Node,
};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_history::NodeId;
use std::time::Duration;

/// How many links, one after the other, an answer may need: a connection, the way to the leader, a round to a majority, and what was lost once.
const HOPS: u32 = 12;

/// Nobody waits longer for one operation.
const TIMEOUT_MAX: Duration = Duration::from_secs(30);

arguments! {
    /// How clients ask while there may be faults.
    pub struct ClientOptions, "`clients`" {
        /// the only node that clients ask: one of the cluster's, or, with `each`, they are spread over the nodes and each keeps to its one.
        /// Without it a client that is not served goes on to the next node
        sticky: Option<Sticky>,
        /// how long an operation may take: 30s at most, and no more than half of `liveness: { within }`
        timeout: Duration = Duration::from_secs(1),
        /// how often at most an operation is asked again that certainly did not happen; without it, until its time is up
        retries: Option<Number<0, 1_000>>,
    }
    check |it, check| {
        if it.timeout.is_zero() {
            check.wrong("timeout", "`timeout` must be greater than 0").help = Some("for example 1s".to_string());
        }
        if it.timeout > TIMEOUT_MAX {
            check.wrong("timeout", "`timeout` must be at most 30s");
        }
        if it.retries.is_some() && check.gives().is_some_and(|gives| !gives.retries) {
            check.wrong("retries", "this system does not support `retries`").help = Some("remove it".to_string());
        }
    }
}

impl Default for ClientOptions {
    fn default() -> Self {
        nothing_given()
    }
}

impl ClientOptions {
    /// The only node that the client with this number asks, of this many, if it is bound to one.
    pub fn only(&self, client: u32, nodes: u32) -> Option<NodeId> {
        self.sticky.map(|sticky| match sticky {
            Sticky::To(node) => node,
            Sticky::Each => NodeId((client - 1) % nodes + 1),
        })
    }

    /// How clients ask once the faults are over: whoever serves, and with time enough on links like these, and to see what is late.
    pub fn once_healed(network: &Network, prompt: Option<&Prompt>) -> ClientOptions {
        let usual = ClientOptions::default();
        let farthest = network.latency.0.max
            + network
                .zones
                .as_ref()
                .map_or(Duration::ZERO, |zones| zones.between.0.max);
        let patience = prompt.map_or(Duration::ZERO, Prompt::patience);
        ClientOptions {
            timeout: usual.timeout.max(farthest * HOPS).max(patience),
            ..usual
        }
    }

    /// What does not go with the rest of a scenario.
    pub(super) fn misfit(&self, nodes: u32, liveness: &Liveness) -> Option<String> {
        if let Some(Sticky::To(node)) = self.sticky
            && node.0 > nodes
        {
            return Some(format!(
                "`sticky` names {node}, but the last initial node may be n{nodes}"
            ));
        }
        (self.timeout != ClientOptions::default().timeout && self.timeout * 2 > liveness.within).then(|| {
            let (timeout, within) = (format_duration(self.timeout), format_duration(liveness.within));
            format!("`clients.timeout` must be at most half of `liveness.within` ({within}), found {timeout}")
        })
    }
}

/// Whom a client asks that goes to no other node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sticky {
    /// This node, as every client does.
    To(NodeId),
    /// One of its own: clients are spread over the nodes.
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
                    .filter(|id| (1..=9).contains(&id.0) && id.to_string() == text)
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
        schema::pattern("^([nN][1-9]|[eE][aA][cC][hH])$")
    }
}
