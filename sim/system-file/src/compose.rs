//! The values of `compose`, `service` and `publish`.

use super::values::{HostPath, KeyRule, List, Text};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_compose::Names;
use squall_scenario::{
    Decoder, Number, Vocabulary,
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
        /// whether a single file with a standard name is followed by its override file, if that exists
        override_file: bool = true,
        /// the profiles to enable. If omitted, those in `COMPOSE_PROFILES`
        profiles: List<Text>,
        /// the services to leave out
        skip: List<Text>,
        /// the port that selects the service to which clients connect
        port: Option<Number<1, 65_535>>,
        /// for roles with a `service`, the checksum of the keys that they repeat. It is an error if
        /// those change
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
    /// The files from which it has been read, and the paths that would have changed it if they existed.
    pub(super) inputs: Vec<PathBuf>,
    /// The keys that saved runs record, in YAML.
    pub(super) record: Option<String>,
    pub(super) traits: ServiceTraits,
}

/// The properties of a service for which a role has no key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceTraits {
    pub names: Names,
    /// True if standard input stays open.
    pub has_open_input: bool,
    /// The shell command that builds the image, if it has one.
    pub build: Option<String>,
    /// The shell command that downloads the image otherwise.
    pub pull: Option<String>,
}

impl Value for ComposeService {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(ComposeService {
            name: decoder.text(node, &Self::form())?.to_string(),
            place: node.place,
            secrets: Vec::new(),
            inputs: Vec::new(),
            record: None,
            traits: ServiceTraits::default(),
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
