//! The values of `protocol`, and the packs that implement them.

use super::stores::Store;
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_generic::GenericSuite;
use squall_run::{Suite, protocol::Protocol};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_written, single_entry, words},
    yaml::{Diagnostic, Kind, Node},
};
use std::{ops::Deref, sync::Arc};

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
        /// The commands of Redis, with cluster redirects and Sentinel.
        Redis = "redis",
        /// SQL over PostgreSQL's protocol.
        Postgresql = "postgresql",
        /// SQL over MySQL's protocol.
        Mysql = "mysql",
        /// The object API of S3, with signed requests.
        S3 = "s3",
        /// The protocol of the clients in a Rust harness.
        Custom = "custom",
        /// No built-in client.
        None = "none",
    }
}

impl ProtocolName {
    /// Returns whether this is a service's own API, which another pack implements.
    pub fn is_native(self) -> bool {
        self == ProtocolName::Etcd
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

/// The value of `protocol`: a name, or for a store also `{ NAME: OPTIONS }`.
#[derive(Clone, Debug, PartialEq)]
pub struct ClientProtocol {
    name: ProtocolName,
    /// The options of the built-in client, if the protocol is that of a store.
    pub store: Option<Store>,
}

impl ClientProtocol {
    pub(super) const NONE: ClientProtocol = ClientProtocol {
        name: ProtocolName::None,
        store: None,
    };
}

impl Deref for ClientProtocol {
    type Target = ProtocolName;

    fn deref(&self) -> &ProtocolName {
        &self.name
    }
}

impl Value for ClientProtocol {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let (name, options) = match &node.kind {
            Kind::Map(entries) if entries.len() == 1 => (&entries[0].0, Some(&entries[0].1)),
            _ => (node, None),
        };
        let name = ProtocolName::read(decoder, name)?;
        let store = match (Store::reader(name.name()), options) {
            (Some(read), options) => Some(read(decoder, options)?),
            (None, None) => None,
            (None, Some(options)) => {
                let message = format!("`{}` takes no options", name.name());
                let help = format!("write `protocol: {}`", name.name());
                return decoder.error(Diagnostic::new(options.place, message).help(help));
            }
        };
        Some(ClientProtocol { name, store })
    }

    fn write(&self) -> Yaml {
        match &self.store {
            Some(store) => single_entry(self.name.name(), store.write()),
            None => self.name.write(),
        }
    }

    fn form() -> String {
        "a protocol such as `redis`, or `postgresql: { user: NAME }`".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [ProtocolName::schema(vocabulary), Store::schema(vocabulary)] })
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
