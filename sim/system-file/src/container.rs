//! The keys that give a node the root, user, names and volumes of a container.

use super::{
    lifecycle::{Health, Stop},
    values::{HostName, HostPath, KeyRule, List, Map, NodePath, Text, UserName, is_absolute},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written, default_arguments, schema},
    yaml::{Kind, Node},
};

arguments! {
    /// The keys that the top level and the roles share with a container's configuration.
    pub struct ContainerKeys, "a container" {
        /// the node's root and default program: a name, or the path of an archive or an OCI layout
        image: Option<HostPath>,
        /// the user, optionally with `:GROUP`. If omitted, the image's
        user: Option<UserName>,
        /// the user's further groups
        groups: Option<List<UserName>>,
        /// the working directory. If omitted, the image's, or else `/data`
        workdir: Option<NodePath>,
        /// the name that a node reports as its own, instead of one such as `n1`
        hostname: Option<HostName>,
        /// further names that resolve to these nodes
        aliases: Option<List<HostName>>,
        /// whether an init process runs the image's program, and forwards signals to it
        init: Option<bool>,
        /// whether only volumes are writable
        read_only: Option<bool>,
        /// the volumes, by mount point, in addition to those that the image declares
        volumes: Map<VolumePath, Volume>,
        /// the signal and the grace period of a graceful stop
        stop: Option<Stop>,
        /// the command that shows that a node is ready. If omitted, the image's
        health: Option<Health>,
    }
}

impl ContainerKeys {
    /// Returns these keys of a role, completed with the top-level `defaults`.
    pub(super) fn or(self, defaults: ContainerKeys) -> ContainerKeys {
        let mut volumes = defaults.volumes;
        volumes
            .0
            .retain(|(at, _)| self.volumes.0.iter().all(|it| it.0 != *at));
        volumes.0.extend(self.volumes.0);
        ContainerKeys {
            image: self.image.or(defaults.image),
            user: self.user.or(defaults.user),
            groups: self.groups.or(defaults.groups),
            workdir: self.workdir.or(defaults.workdir),
            hostname: self.hostname.or(defaults.hostname),
            aliases: self.aliases.or(defaults.aliases),
            init: self.init.or(defaults.init),
            read_only: self.read_only.or(defaults.read_only),
            volumes,
            stop: self.stop.or(defaults.stop),
            health: self.health.or(defaults.health),
        }
    }

    /// Returns the names that resolve to the nodes, apart from that of their role.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        let aliases = self.aliases.iter().flat_map(|it| &it.0);
        self.hostname.iter().chain(aliases).map(|it| &it.0)
    }

    /// Returns the image's reference and the sources of the volumes.
    pub(super) fn host_paths(&mut self) -> impl Iterator<Item = &mut HostPath> {
        let sources = self.volumes.0.iter_mut().filter_map(|(_, it)| match it {
            Volume::Stored(options) => options.from.as_mut(),
            Volume::Memory => None,
        });
        sources.chain(&mut self.image)
    }
}

/// The keys of `volumes`.
#[derive(Clone, Debug, PartialEq)]
pub struct VolumePath;

impl KeyRule for VolumePath {
    const WHAT: &str = "`volumes`";

    fn violation(key: &str) -> Option<String> {
        let message = "a volume's mount point must be an absolute path without `.`, `..` or a \
                       final `/`, such as `/var/lib/service`";
        (!is_absolute(key)).then(|| message.to_string())
    }
}

arguments! {
    /// A volume that survives restarts.
    pub struct StoredVolume, "a volume" {
        /// the name under which nodes share the volume. If omitted, it is on the node's disk
        shared: Option<Text>,
        /// the file or directory, relative to this file, of which the volume starts as a copy
        from: Option<HostPath>,
        /// whether these nodes can only read the volume
        read_only: bool = false,
    }
}

/// A value of `volumes`.
#[derive(Clone, Debug, PartialEq)]
pub enum Volume {
    /// A volume on a node's disk.
    Stored(StoredVolume),
    /// A volume in memory, which a restart empties.
    Memory,
}

impl Volume {
    /// Returns the volume's settings, unless it is in memory.
    pub fn stored(&self) -> Option<&StoredVolume> {
        match self {
            Volume::Stored(options) => Some(options),
            Volume::Memory => None,
        }
    }
}

impl Value for Volume {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::Map(_) = node.kind {
            return StoredVolume::read(decoder, node).map(Volume::Stored);
        }
        if decoder.word(
            node,
            "a kind of volume",
            &[("disk", true), ("memory", false)],
        )? {
            Some(Volume::Stored(default_arguments()))
        } else {
            Some(Volume::Memory)
        }
    }

    fn write(&self) -> Yaml {
        self.stored().map_or("memory".into(), Value::write)
    }

    fn form() -> String {
        format!("`disk`, `memory` or {}", StoredVolume::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [schema::words(["disk", "memory"]), StoredVolume::schema(vocabulary)] })
    }
}
