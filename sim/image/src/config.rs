//! An image's configuration.

use serde::{Deserialize, de::IgnoredAny};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    time::Duration,
};

/// The settings with which an image's program starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// The start of the command line.
    pub entrypoint: Vec<String>,
    /// The rest of the command line.
    pub cmd: Vec<String>,
    /// The environment variables.
    pub env: Vec<(String, String)>,
    /// The user as `NAME|ID[:GROUP]`, or an empty string.
    pub user: String,
    /// The working directory, or an empty string.
    pub workdir: String,
    /// The mount points of volumes, as they were written.
    pub volumes: Vec<String>,
    /// The name or the number of the signal that stops the program.
    pub stop_signal: Option<String>,
    /// The TCP ports, in ascending order.
    pub exposed_ports: Vec<u16>,
    /// The health check, unless it is absent or disabled.
    pub health: Option<Health>,
}

/// A health check. `None` stands for Docker's default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// `CMD` and a command line, or `CMD-SHELL` and a script.
    pub test: Vec<String>,
    /// The words that precede a script, if the image replaces `/bin/sh -c`.
    pub shell: Option<Vec<String>>,
    /// The time between checks.
    pub interval: Option<Duration>,
    /// The time after which a check fails.
    pub timeout: Option<Duration>,
    /// The initial time in which failures do not count.
    pub start_period: Option<Duration>,
    /// The time between checks in that period.
    pub start_interval: Option<Duration>,
    /// The number of consecutive failures that make the program unhealthy.
    pub retries: Option<u32>,
}

/// The only platform whose programs can run.
pub(crate) const PLATFORM: &str = "linux/amd64";

/// The stored form of a configuration.
#[derive(Deserialize)]
pub(crate) struct Document {
    os: String,
    architecture: String,
    config: Option<Settings>,
    rootfs: Layers,
}

#[derive(Deserialize)]
struct Layers {
    diff_ids: Option<Vec<String>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    stop_signal: Option<String>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    healthcheck: Option<Check>,
    shell: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Check {
    test: Option<Vec<String>>,
    interval: Option<u64>,
    timeout: Option<u64>,
    start_period: Option<u64>,
    start_interval: Option<u64>,
    retries: Option<u32>,
}

impl Check {
    fn into_health(self, shell: Option<Vec<String>>) -> Option<Health> {
        let duration = |nanos: Option<u64>| nanos.filter(|it| *it > 0).map(Duration::from_nanos);
        Some(Health {
            test: self
                .test
                .filter(|it| it.first().is_some_and(|kind| kind != "NONE"))?,
            shell: shell.filter(|it| !it.is_empty()),
            interval: duration(self.interval),
            timeout: duration(self.timeout),
            start_period: duration(self.start_period),
            start_interval: duration(self.start_interval),
            retries: self.retries.filter(|it| *it > 0),
        })
    }
}

impl Document {
    pub(crate) fn parse(json: &[u8]) -> io::Result<Document> {
        serde_json::from_slice(json)
            .map_err(|error| io::Error::other(format!("the configuration is malformed: {error}")))
    }

    pub(crate) fn platform(&self) -> String {
        format!("{}/{}", self.os, self.architecture)
    }

    /// Returns the digests of the uncompressed layers, from the lowest.
    pub(crate) fn layers(&self) -> &[String] {
        self.rootfs.diff_ids.as_deref().unwrap_or_default()
    }

    pub(crate) fn into_config(self) -> Config {
        let settings = self.config.unwrap_or_default();
        let variables = settings
            .env
            .iter()
            .flatten()
            .filter_map(|it| it.split_once('='));
        let ports = settings.exposed_ports.unwrap_or_default().into_keys();
        let ports = ports.filter_map(|it| it.trim_end_matches("/tcp").parse::<u16>().ok());
        Config {
            entrypoint: settings.entrypoint.unwrap_or_default(),
            cmd: settings.cmd.unwrap_or_default(),
            env: variables
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
            user: settings.user.unwrap_or_default(),
            workdir: settings.working_dir.unwrap_or_default(),
            volumes: settings.volumes.unwrap_or_default().into_keys().collect(),
            stop_signal: settings.stop_signal.filter(|it| !it.is_empty()),
            exposed_ports: BTreeSet::from_iter(ports).into_iter().collect(),
            health: settings
                .healthcheck
                .and_then(|it| it.into_health(settings.shell)),
        }
    }
}
