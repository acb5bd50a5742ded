//! gRPC over the byte streams of an [`Env`](squall_env::Env): real tonic services, HTTP/2 by h2,
//! our own channel, serve loop, deadlines and timers.
//!
//! The bytes on the simulated wire are therefore the bytes of production. What this crate is not: a
//! load balancer, or TLS.

mod body;
mod calls;
mod channel;
mod connection;
mod deadline;
mod options;
pub mod outcome;
mod reply;
mod routes;
mod served;
mod server;
mod shutdown;
mod silence;
pub mod stubs;

pub use calls::{CallObserver, Calls};
pub use channel::Channel;
pub use deadline::{GRPC_TIMEOUT, format_timeout, parse_timeout};
pub use options::{ChannelOptions, ServerOptions};
pub use outcome::{NeverSent, Refusals};
pub use reply::Reply;
pub use routes::{Routes, TonicService};
pub use server::serve;
pub use shutdown::Shutdown;
