//! Raft, by openraft, on the ports.

mod applying;
mod beats;
mod committed_first;
pub(crate) mod convert;
mod handle;
mod heartbeats;
mod log_reader;
mod log_store;
mod long;
mod mpsc;
mod mutex;
mod network;
mod oneshot;
mod pipeline;
mod progress;
mod recent;
mod runtime;
mod server;
mod snapshot;
mod state_machine;
mod tell;
mod told;
mod types;
mod watch;
mod wire;

pub(crate) use convert::append_from;
pub(crate) use handle::Raft;
pub(crate) use log_reader::LogReader;
pub(crate) use log_store::{LogSpace, LogStore};
pub(crate) use network::{Peers, Wires};
pub(crate) use progress::Progress;
pub(crate) use server::{Heard, RaftService};
pub(crate) use state_machine::StateMachine;
pub(crate) use told::Told;
pub(crate) use types::{Command, Types};
