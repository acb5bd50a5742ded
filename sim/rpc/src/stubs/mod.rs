//! What the clients and servers stand on that `squall-protogen` writes.
//!
//! tonic's own generator has all of a call compiled anew for each method. Here a message is encoded before tonic sees it, so that methods
//! share that code (ADR 22). The bytes on the wire are the same.

mod client;
mod codec;
mod server;

pub use client::{Answer, client_streaming, server_streaming, streaming, unary};
pub use codec::Calling;
pub use server::Methods;
