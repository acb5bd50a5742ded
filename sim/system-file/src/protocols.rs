//! The values of `protocol`, and the packs that implement them.

use squall_generic::GenericSuite;
use squall_run::{Suite, protocol::Protocol};
use squall_scenario::language::words;
use std::sync::Arc;

/// The protocols that other packs implement.
const REGISTERED: &[&dyn Protocol] = &[
    #[cfg(feature = "etcd")]
    &squall_etcd::EtcdProtocol,
];

words! {
    /// A client protocol.
    pub enum ProtocolName, "a client protocol" {
        /// Version 3 of etcd's gRPC API, without TLS.
        Etcd = "etcd",
        /// A client program that reads operations and prints outcomes, as lines of JSON.
        JsonLines = "json-lines",
        /// HTTP/1.1 without TLS, with a template for each request.
        Http = "http",
        /// The protocol of the clients in a Rust harness.
        Custom = "custom",
        /// No built-in client.
        None = "none",
    }
}

impl ProtocolName {
    /// Returns whether this is a service's own API, which another pack implements.
    pub fn is_native(self) -> bool {
        match self {
            ProtocolName::Etcd => true,
            ProtocolName::JsonLines
            | ProtocolName::Http
            | ProtocolName::Custom
            | ProtocolName::None => false,
        }
    }

    /// Returns the implementation of a native protocol, if this build has it.
    pub fn registered(self) -> Option<&'static dyn Protocol> {
        REGISTERED
            .iter()
            .copied()
            .find(|it| it.name() == self.name())
    }

    /// Returns the workloads and the checkers of the protocol.
    pub fn suite(self) -> Arc<dyn Suite> {
        self.registered()
            .map_or(Arc::new(GenericSuite), Protocol::suite)
    }
}

words! {
    /// A workload that needs a service of `squall-node` which etcd lacks.
    pub enum Extension, "an extension" {
        /// Requests that are applied once, however often they are sent.
        Session = "session",
        /// The greeting service.
        Hello = "hello",
    }
}
