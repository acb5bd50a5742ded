//! Runtime support for the clients and servers that `cargo xtask protogen` generates.
//!
//! With tonic's generator, the whole call path is compiled again for each method. Here a message is
//! encoded before tonic sees it, so all methods share that code (ADR 22). The bytes on the wire are
//! the same.

mod client;
mod codec;
mod server;

pub use client::{UnaryFuture, client_streaming, server_streaming, streaming, unary};
pub use codec::CallFuture;
pub use server::Methods;
