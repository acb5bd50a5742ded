//! gRPC clients and servers over the byte streams of an [`Env`](squall_env::Env).
//!
//! [`Channel`] is the client's transport, and [`serve`] runs a server for a set of [`Routes`].
//! [`outcome::classify`] decides whether a failed request can have taken effect.
//!
//! Services are real tonic services and HTTP/2 comes from h2, so a simulation sends the same bytes
//! as production. Only connection management, deadlines and timers are implemented here. There is
//! no load balancing and no TLS.
//!
//! The server accepts only POST, and applies `grpc-timeout` to the whole call, including streams.
//! Stream resets map to the specified status codes, and a failed connection is `Unavailable`.
//!
//! A timeout that only limits opening a call cannot use `grpc-timeout`, which would end a
//! long-lived stream. The channel sends its default deadline, and any timeout when `whole_answers`
//! is off, as `squall-response-timeout`. Other servers ignore that header; the client still
//! enforces the limit.
//!
//! Both ends set `TCP_USER_TIMEOUT` to 20 s, or to the ping timeout if that is longer.

mod body;
mod calls;
mod channel;
mod connection;
mod deadline;
mod keepalive;
mod options;
pub mod outcome;
mod pacer;
mod reply;
mod routes;
mod server;
mod server_connection;
mod shutdown;
pub mod stubs;

pub use calls::{CallObserver, Calls};
pub use channel::Channel;
pub use deadline::{GRPC_TIMEOUT, format_timeout, parse_timeout};
pub use options::{ChannelOptions, ServerOptions};
pub use outcome::{NeverSent, RejectionRules};
pub use pacer::Pacing;
pub use reply::Reply;
pub use routes::{Routes, TonicService};
pub use server::serve;
pub use shutdown::Shutdown;
