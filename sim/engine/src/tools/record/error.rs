//! The errors that can occur when recording a history from a real cluster.

use squall_history::NodeId;
use std::io;

/// An error that prevented recording a real cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The tokio runtime could not be created.
    #[error("cannot start the async runtime: {0}")]
    Runtime(io::Error),
    /// The scenario makes its clients connect to one specific node, but no endpoint was given for
    /// that node.
    #[error(
        "the scenario's clients must connect to {node}, but --endpoints has no address for that \
         node (number of addresses given: {endpoints})"
    )]
    NoEndpoint {
        /// The node that the scenario's clients must connect to.
        node: NodeId,
        /// The number of endpoints.
        endpoints: u32,
    },
    /// The system has only simulated clients, which cannot connect to a real cluster.
    #[error("the system `{system}` cannot be recorded: it has no client for a real cluster")]
    SimulatedOnly {
        /// The system's name.
        system: &'static str,
    },
    /// The scenario runs commands, which exist only in a simulation.
    #[error(
        "the workload `commands` cannot be recorded: run those tests against the real cluster \
         yourself, or use a workload such as `register`"
    )]
    Commands,
    /// The cluster is not suitable for recording, for example because its store is not empty.
    #[error("{0}")]
    UnsuitableCluster(String),
}
