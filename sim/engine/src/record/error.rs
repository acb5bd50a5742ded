//! The errors of recording.

use squall_history::NodeId;
use std::io;

/// An error that prevented recording a real cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The tokio runtime could not be created.
    #[error("cannot start the async runtime: {0}")]
    Runtime(io::Error),
    /// The scenario pins its clients to a node that has no endpoint.
    #[error("the scenario pins its clients to {node}, but --endpoints lists only {endpoints}")]
    NoEndpoint {
        /// The node to which the clients are pinned.
        node: NodeId,
        /// The number of endpoints.
        endpoints: u32,
    },
    /// The system's pack has no client for real connections.
    #[error("the system `{system}` cannot be recorded: its clients are simulated only")]
    SimulatedOnly {
        /// The system's name.
        system: &'static str,
    },
    /// The pack rejected the cluster, for example because its store is not empty.
    #[error("{0}")]
    UnsuitableCluster(String),
}
