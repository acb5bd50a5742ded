//! Implements openraft's storage, network and runtime traits on top of an `Env`.

mod announced_commit;
mod applied_state;
mod beats;
pub(crate) mod convert;
mod handle;
mod heartbeats;
mod large_snapshot;
mod log_reader;
mod log_store;
mod mpsc;
mod mutex;
mod network;
mod oneshot;
mod pipeline;
mod planted;
mod progress;
mod recent;
mod report;
mod runtime;
mod server;
mod snapshot;
mod state_machine;
mod transport;
mod types;
mod watch;

pub(crate) use announced_commit::AnnouncedCommit;
pub(crate) use convert::append_from_pb;
pub(crate) use handle::Raft;
pub(crate) use log_reader::LogReader;
pub(crate) use log_store::{LogSpace, LogStore};
pub(crate) use network::{Connections, NetworkFactory};
pub(crate) use progress::Progress;
pub(crate) use server::{LeaderContact, RaftService};
pub(crate) use state_machine::StateMachine;
pub(crate) use types::{Command, Types};
