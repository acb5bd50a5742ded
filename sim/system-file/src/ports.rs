//! The `ports` of a node.

use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_run::protocol;
use squall_scenario::{
    Decoder, Number, Vocabulary,
    language::{Value, as_written},
    yaml::{Diagnostic, Node},
};
use std::collections::BTreeMap;

type Port = Number<1, 65_535>;

/// The ports that every node has, with their default numbers.
const DEFAULTS: [(&str, u16); 2] = [("client", 2379), ("peer", 2380)];

/// The ports that a system file gives, by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Ports(BTreeMap<String, u16>);

impl Ports {
    /// Returns every port with its name, including `client` and `peer`.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u16)> {
        let defaults = DEFAULTS.into_iter().filter(|(name, _)| !self.gives(name));
        let given = self.0.iter().map(|(name, port)| (name.as_str(), *port));
        given.chain(defaults)
    }

    /// Returns whether the port was given, as opposed to having its default number.
    pub fn gives(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub fn client(&self) -> u16 {
        self.0.get("client").copied().unwrap_or(DEFAULTS[0].1)
    }

    pub fn peer(&self) -> u16 {
        self.0.get("peer").copied().unwrap_or(DEFAULTS[1].1)
    }

    /// Returns these ports, with another number for `client`.
    pub(super) fn with_client(&self, port: u16) -> Ports {
        self.merged(&Ports([("client".to_string(), port)].into()))
    }

    /// Returns the two ports that a protocol uses.
    pub fn of_protocol(&self) -> protocol::Ports {
        let mut ports = protocol::Ports::default();
        (ports.client, ports.peer) = (self.client(), self.peer());
        ports
    }

    /// Returns these ports, with those of `other` added or replacing them.
    pub(super) fn merged(&self, other: &Ports) -> Ports {
        Ports(self.0.clone().into_iter().chain(other.0.clone()).collect())
    }

    pub(super) fn remove_defaults(&mut self) {
        self.0
            .retain(|name, port| !DEFAULTS.contains(&(name.as_str(), *port)));
    }
}

impl Value for Ports {
    as_written!();

    fn absent() -> Option<Self> {
        Some(Ports::default())
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "`ports`")?;
        let mut ports = BTreeMap::new();
        while let Some((name, place)) = fields.first_remaining() {
            if !super::values::is_identifier(name) {
                let error = Diagnostic::new(place, "this is not a valid name for a port");
                decoder
                    .mistakes
                    .push(error.help(super::values::IDENTIFIER_HELP));
            }
            if let Some(port) = fields.peek(name).and_then(|port| Port::read(decoder, port)) {
                ports.insert(name.to_string(), port.0 as u16);
            }
            fields.discard(name);
        }
        Some(Ports(ports))
    }

    fn write(&self) -> Yaml {
        let ports = self.0.iter();
        let ports = ports.map(|(name, port)| (name.as_str().into(), (*port).into()));
        Yaml::Mapping(ports.collect())
    }

    fn form() -> String {
        "{ client, peer, ... }".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let port = Port::schema(vocabulary);
        json!({
            "type": "object",
            "properties": { "client": port, "peer": port },
            "additionalProperties": port,
        })
    }
}
