//! Fits a scenario to a system file, and reports the parts that its binaries cannot honour.

use super::{cluster::Cluster, scenario_file::ScenarioFile, spec::Spec};
use crate::{
    BinarySystem, Decoder,
    values::{SampledSpan, Span, format_duration},
    vocabulary::reason_for,
    workloads::{Workload, value_size},
    yaml::{Diagnostic, Kind, Node},
};
use std::time::Duration;

/// A `cluster` setting that the binaries cannot honour.
struct Conflict {
    key: &'static str,
    message: String,
    help: String,
}

impl BinarySystem {
    /// Returns the shortest election timeout that the binaries accept with the cluster's heartbeat.
    fn shortest_election(&self, cluster: &Cluster) -> Duration {
        cluster
            .heartbeat
            .saturating_mul(self.min_election_heartbeats)
    }

    /// Raises the election timeout to the shortest one that the binaries accept, if it is shorter.
    pub(crate) fn raise_election_timeout(&self, cluster: &mut Cluster) {
        let min = self.shortest_election(cluster);
        if self.settings.contains(&"election_timeout") && cluster.election_timeout.0.min < min {
            let max = min.saturating_mul(2);
            cluster.election_timeout = SampledSpan(Span { min, max });
        }
    }

    /// Returns whether the binaries can honour all settings of `cluster`.
    pub(crate) fn supports(&self, cluster: &Cluster) -> bool {
        self.conflicts(cluster, |_| false).is_empty()
            && self.accepts_size(cluster.smallest())
            && self.misplaced_command(cluster.smallest()).is_none()
    }

    /// Returns the reason why the client cannot perform `workload`, if there is one.
    pub(crate) fn why_unsupported(&self, workload: &dyn Workload) -> Option<&'static str> {
        let ops = workload.asks();
        let features = ops.iter().filter_map(self.workload_of);
        let mut kinds = [workload.kind()].into_iter().chain(features);
        kinds.find_map(|kind| reason_for(&self.unsupported_workloads, kind))
    }

    /// Returns whether `workload` pads values that the client sends as numbers.
    pub(crate) fn pads_numbers(&self, workload: &dyn Workload) -> bool {
        self.numeric_workloads.contains(&workload.kind()) && value_size(workload) > 0
    }

    /// Returns the settings that the binaries cannot honour. A setting with its default value
    /// counts only if `is_given` returns true for its key.
    fn conflicts(&self, cluster: &Cluster, is_given: impl Fn(&str) -> bool) -> Vec<Conflict> {
        let default = Cluster::default();
        let name = &self.name;
        let mut all = Vec::new();
        let mut report = |key, message: String, help: String| {
            all.push(Conflict { key, message, help });
        };
        for (key, placeholder, is_default) in [
            (
                "heartbeat",
                "heartbeat_ms",
                cluster.heartbeat == default.heartbeat,
            ),
            (
                "election_timeout",
                "election_timeout_ms",
                cluster.election_timeout == default.election_timeout,
            ),
            ("pre_vote", "pre_vote", cluster.pre_vote == default.pre_vote),
            (
                "snapshot_every",
                "snapshot_every",
                cluster.snapshot_every == default.snapshot_every,
            ),
        ] {
            if !self.settings.contains(&key) && (is_given(key) || !is_default) {
                let other = match key {
                    "election_timeout" => ". To lengthen outages instead, set `failover` there",
                    _ => "",
                };
                report(
                    key,
                    format!("the system file `{name}` does not pass `{key}` to its nodes"),
                    format!(
                        "remove this setting, or use `{{{placeholder}}}` in the system file{other}"
                    ),
                );
            }
        }
        if self.settings.contains(&"election_timeout") {
            let timeouts = cluster.election_timeouts();
            let shortest = self.shortest_election(cluster);
            if timeouts.min < shortest {
                report(
                    "election_timeout",
                    format!(
                        "the system file `{name}` needs an `election_timeout` of at least {} \
                         heartbeats ({}), found {}",
                        self.min_election_heartbeats,
                        format_duration(shortest),
                        format_duration(timeouts.min)
                    ),
                    "raise `election_timeout`, or lower `heartbeat`".to_string(),
                );
            } else if !self.has_election_range && timeouts.max != timeouts.min.saturating_mul(2) {
                report(
                    "election_timeout",
                    format!(
                        "the nodes of the system file `{name}` draw election timeouts from T..2T"
                    ),
                    format!(
                        "write `election_timeout: {}`",
                        format_duration(timeouts.min)
                    ),
                );
            }
        }
        for key in ["eager_elections", "prompt_elections"] {
            if is_given(key) && !cluster.eager_elections {
                report(
                    key,
                    format!(
                        "the nodes of the system file `{name}` always count the election timeout \
                         from the last heartbeat"
                    ),
                    "remove this setting".to_string(),
                );
            }
        }
        if cluster.shards != default.shards {
            report(
                "shards",
                format!("the system file `{name}` has no shards"),
                "remove this setting".to_string(),
            );
        }
        all
    }
}

/// If the scenario has a system file, raises a default election timeout that is too short for it,
/// and reports the settings and workloads that the binaries do not support. `tree` is the
/// scenario's source.
pub(super) fn fit(d: &mut Decoder, scenario: &mut ScenarioFile, tree: &Node) {
    let Some(binary) = scenario.profile.binary.clone() else {
        return;
    };
    super::roles::check(d, scenario, &binary, tree);
    let section = tree.get("cluster");
    let setting = |key: &str| section?.get(key).filter(|node| !node.is_explicit_null());
    if setting("election_timeout").is_none() {
        let before = scenario.cluster.clone();
        binary.raise_election_timeout(&mut scenario.cluster);
        scenario.adapt_deadline(&before);
    }
    for conflict in binary.conflicts(&scenario.cluster, |key| setting(key).is_some()) {
        let place = setting(conflict.key).or(section).unwrap_or(tree).place;
        d.mistakes
            .push(Diagnostic::new(place, conflict.message).help(conflict.help));
    }
    let list = tree.get("workloads").unwrap_or(tree);
    for (index, workload) in scenario.workloads.iter().enumerate() {
        // A plan that has such values repeats its run, in which they were sent as text.
        let padding = (!d.is_plan() && binary.pads_numbers(&**workload))
            .then_some("its requests send values as numbers, so it must have no `value_size`");
        if let Some(reason) = binary.why_unsupported(&**workload).or(padding) {
            let (place, help) = match &list.kind {
                Kind::List(items) => (items[index].place, "remove this workload"),
                _ => (list.place, "change its `workload_options` there"),
            };
            let message = format!(
                "this `{}` workload cannot run on the system file `{}`: {reason}",
                workload.kind(),
                binary.name
            );
            d.mistakes.push(Diagnostic::new(place, message).help(help));
        }
    }
}

impl Spec {
    /// Returns the `name` of the system file that the scenario was parsed for or, if it is a plan,
    /// was made for. Returns `None` if it runs on a system that is compiled into the program.
    pub fn system_file(&self) -> Option<&str> {
        self.system_file.as_deref()
    }

    /// Returns whether the system file's program is a test that runs to completion.
    pub fn runs_test(&self) -> bool {
        self.profile
            .binary
            .as_ref()
            .is_some_and(|binary| binary.test_stall.is_some())
    }

    /// Returns the number of CPUs of each node, if the scenario overrides the system file's.
    pub fn cpus(&self) -> Option<u32> {
        self.cpus
    }

    /// Returns whether a fault upgrades nodes to the second binary of a system file.
    pub fn upgrades(&self) -> bool {
        self.faults.iter().any(|entry| entry.fault.facts().upgrades)
    }
}
