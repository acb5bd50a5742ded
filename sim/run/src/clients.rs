//! The clients of a run, and the commands that take their place.

pub(crate) mod attribution;
pub(crate) mod client_program;
pub(crate) mod command_clients;
pub(crate) mod command_failure;
pub(crate) mod command_host;
pub(crate) mod connect;
pub(crate) mod driver;
pub(crate) mod due_time;
pub(crate) mod following;
pub(crate) mod op_queue;
pub(crate) mod processes;
pub(crate) mod progress;
pub(crate) mod read_back;
pub mod retry;
pub mod router;
pub(crate) mod session;
pub(crate) mod standby;
pub(crate) mod target_tracker;
