//! The values of `compose`, `service` and `publish`.

use super::values::{HostPath, KeyRule, List, Text};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written},
    yaml::{Node, SourceLocation},
};
use std::path::PathBuf;

arguments! {
    /// The files of a Compose project.
    pub struct ComposeFiles, "`compose`" {
        /// the Compose files, relative to this file. Later ones override earlier ones
        files: List<HostPath>,
        /// the files with the variables for substitution. If omitted, `.env` beside the first file
        env_files: List<HostPath>,
        /// the checksum of the keys that the roles repeat. It is an error if those change
        checksum: Option<Text>,
    }
}

/// The value of `service`.
#[derive(Clone, Debug, PartialEq)]
pub struct ComposeService {
    pub(super) name: String,
    pub(super) place: SourceLocation,
    /// The name and the text of each value to hide, once the service has been read.
    pub(super) secrets: Vec<(String, String)>,
    /// The files from which it has been read.
    pub(super) inputs: Vec<PathBuf>,
}

impl Value for ComposeService {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(ComposeService {
            name: decoder.text(node, &Self::form())?.to_string(),
            place: node.place,
            secrets: Vec::new(),
            inputs: Vec::new(),
        })
    }

    fn write(&self) -> Yaml {
        self.name.as_str().into()
    }

    fn form() -> String {
        "the name of a service".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": "string", "minLength": 1 })
    }
}

/// The keys of `publish`.
#[derive(Clone, Debug, PartialEq)]
pub struct PublishedPort;

impl KeyRule for PublishedPort {
    const WHAT: &str = "`publish`";

    fn violation(key: &str) -> Option<String> {
        let is_port = key.parse::<u16>().is_ok() && !key.starts_with(['0', '+']);
        (!is_port).then(|| "a published port must be a number from 1 to 65535".to_string())
    }
}
