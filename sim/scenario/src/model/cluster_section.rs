//! The `cluster` mapping as it is written: [`Cluster`], and the keys that a
//! [`Spec`](super::Spec) stores outside it because users can construct that struct.

use super::cluster::{Cluster, Network};
use crate::{
    Decoder,
    language::{
        Alias, Argument, Arguments, Check, PlanRng, Value, Visit, arguments, default_arguments,
    },
    values::{ByteRate, Number},
    yaml::Fields,
};
use serde_yaml::Mapping;

arguments! {
    /// The `cluster` mapping of a scenario.
    pub(crate) struct ClusterSection, "`cluster`" {
        /// the settings for any system
        @flat settings: Settings,
        /// the number of CPUs that the programs on each node see, instead of the system file's `cpus`
        cpus: Option<Number<1, 64>>,
    }
    check check_cpus
}

fn check_cpus(args: &ClusterSection, check: &mut Check<'_>) {
    // A plan can be read without its system file, but not run.
    if args.cpus.is_some() && check.capabilities().is_some() && !check.is_plan() {
        check.error("cpus", "`cpus` applies only to binaries").help =
            Some("remove it, or pass `--system FILE`".to_string());
    }
}

impl std::ops::Deref for ClusterSection {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.settings.cluster
    }
}

impl Default for ClusterSection {
    fn default() -> Self {
        default_arguments()
    }
}

arguments! {
    /// The behaviour of network links in the absence of faults.
    pub(crate) struct NetworkSection, "`network`" {
        /// the latency and loss of links
        @flat links: Network,
        /// the bandwidth of every link between two hosts, in each direction. A `bandwidth` fault
        /// can only lower it, and the heal returns to it. If omitted, there is no limit
        bandwidth: Option<ByteRate>,
    }
}

const NETWORK: &str = "network";

/// The keys of [`Cluster`], with a [`NetworkSection`] as `network`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Settings {
    pub(crate) cluster: Cluster,
    pub(crate) bandwidth: Option<ByteRate>,
}

impl Arguments for Settings {
    type Planned = Settings;
    const WHAT: &'static str = Cluster::WHAT;
    const ABOUT: &'static [&'static str] = Cluster::ABOUT;

    fn take(decoder: &mut Decoder, fields: &mut Fields<'_>) -> Option<Self> {
        // `Cluster` finds the key absent, but still lists it in suggestions.
        let network = fields.take_plan_only(NETWORK);
        let cluster = Cluster::take(decoder, fields);
        decoder.key = NETWORK;
        let network = match network {
            Some(node) => NetworkSection::read(decoder, node)?,
            None => default_arguments(),
        };
        Some(Settings {
            cluster: Cluster {
                network: network.links,
                ..cluster?
            },
            bandwidth: network.bandwidth,
        })
    }

    fn put(&self, into: &mut Mapping) {
        self.cluster.put(into);
        if self.bandwidth.is_some() {
            let network = NetworkSection {
                links: self.cluster.network.clone(),
                bandwidth: self.bandwidth,
            };
            into.insert(NETWORK.into(), network.write());
        }
    }

    fn describe(into: &mut Vec<Argument>) {
        Cluster::describe(into);
        for network in into.iter_mut().filter(|field| field.name == NETWORK) {
            network.form = NetworkSection::form();
            network.schema = NetworkSection::schema;
        }
    }

    fn aliases() -> Vec<Alias> {
        Cluster::aliases()
    }

    fn resolve(&self, _rng: &PlanRng) -> Settings {
        self.clone()
    }

    fn fixed(&self) -> Option<Settings> {
        Some(self.clone())
    }

    fn unfix(planned: &Settings) -> Settings {
        planned.clone()
    }

    fn each(&mut self, visit: &mut Visit<'_>) {
        self.cluster.each(visit);
    }

    fn leaner(&self) -> Vec<Settings> {
        let clusters = self.cluster.leaner().into_iter();
        let unlimited = self.bandwidth.map(|_| (self.cluster.clone(), None));
        clusters
            .map(|cluster| (cluster, self.bandwidth))
            .chain(unlimited)
            .map(|(cluster, bandwidth)| Settings { cluster, bandwidth })
            .collect()
    }

    fn check(&self, check: &mut Check<'_>) {
        self.cluster.check(check);
    }
}
