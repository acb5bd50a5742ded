//! Classifies every key of a Compose file as used, without effect or rejected.

use super::remarks::Remarks;
use crate::read::Value;
use squall_scenario::yaml::suggest;

/// The keys of one kind of mapping. Names are separated by spaces.
pub(super) struct Keys {
    used: &'static str,
    ignored: &'static str,
    /// Groups of keys, each with the reason and the fix.
    rejected: &'static [(&'static str, &'static str)],
    /// The used keys whose values have keys of their own.
    nested: &'static [(&'static str, Shape, &'static Keys)],
}

enum Shape {
    /// A mapping.
    One,
    /// A list of mappings, or of their short forms.
    Listed,
    /// A mapping of mappings.
    Named,
}

const fn keys(used: &'static str, ignored: &'static str) -> Keys {
    Keys {
        used,
        ignored,
        rejected: &[],
        nested: &[],
    }
}

pub(super) const TOP: Keys = Keys {
    nested: &[
        (
            "include",
            Shape::Listed,
            &keys("path project_directory env_file", ""),
        ),
        (
            "networks",
            Shape::Named,
            &keys(
                "",
                "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name",
            ),
        ),
        (
            "volumes",
            Shape::Named,
            &keys("name", "driver driver_opts external labels"),
        ),
        (
            "secrets",
            Shape::Named,
            &keys(
                "file environment",
                "driver driver_opts external labels name template_driver",
            ),
        ),
        (
            "configs",
            Shape::Named,
            &keys(
                "file environment content",
                "external labels name template_driver",
            ),
        ),
    ],
    ..keys("name services", "models version")
};

pub(super) const SERVICE: Keys = Keys {
    used: "build command container_name entrypoint environment expose extra_hosts group_add hostname image init links \
           network_mode platform profiles read_only restart scale stdin_open stop_grace_period stop_signal tmpfs tty user working_dir",
    ignored: "annotations attach blkio_config cap_add cap_drop cgroup cgroup_parent cpu_count cpu_percent \
              cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset develop dns dns_opt \
              dns_search domainname isolation label_file labels logging mac_address mem_limit \
              mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj pids_limit \
              pull_policy pull_refresh_after runtime security_opt shm_size storage_opt sysctls \
              ulimits userns_mode",
    rejected: &[
        (
            "credential_spec device_cgroup_rules devices gpus privileged",
            "a node has no access to the host",
        ),
        (
            "external_links models provider use_api_socket",
            "a simulation has no Docker engine",
        ),
        ("ipc pid uts", "nodes share no namespace"),
        (
            "post_start pre_start pre_stop",
            "use a job or the entry point instead",
        ),
        (
            "volumes_from",
            "mount a named volume in both services instead",
        ),
    ],
    nested: &[
        ("configs", Shape::Named, &GRANT),
        (
            "depends_on",
            Shape::Named,
            &keys("condition required", "restart"),
        ),
        ("deploy", Shape::One, &DEPLOY),
        ("env_file", Shape::Listed, &keys("path required format", "")),
        ("extends", Shape::Listed, &keys("file service", "")),
        (
            "healthcheck",
            Shape::One,
            &keys(
                "disable interval retries start_interval start_period test timeout",
                "",
            ),
        ),
        ("networks", Shape::Named, &NETWORK),
        (
            "ports",
            Shape::Listed,
            &keys(
                "protocol published target",
                "app_protocol host_ip mode name",
            ),
        ),
        ("secrets", Shape::Named, &GRANT),
        ("volumes", Shape::Named, &MOUNT),
        ("x-squall", Shape::One, &keys("cache job skip", "")),
    ],
};

const GRANT: Keys = keys("source target", "gid mode uid");

const DEPLOY: Keys = Keys {
    nested: &[(
        "restart_policy",
        Shape::One,
        &keys("condition", "delay max_attempts window"),
    )],
    ..keys(
        "replicas",
        "endpoint_mode labels mode placement resources rollback_config update_config",
    )
};

const NETWORK: Keys = Keys {
    rejected: &[(
        "ipv4_address ipv6_address link_local_ips",
        "Squall assigns the addresses, so use the service's name",
    )],
    ..keys(
        "aliases",
        "driver_opts gw_priority interface_name mac_address priority",
    )
};

const MOUNT: Keys = Keys {
    nested: &[(
        "volume",
        Shape::One,
        &Keys {
            rejected: &[("subpath", "use a volume of its own")],
            ..keys("", "labels nocopy")
        },
    )],
    ..keys(
        "read_only source target type",
        "bind consistency image tmpfs",
    )
};

/// The values with which a rejected key requests nothing.
const HARMLESS: [&str; 4] = ["", "false", "private", "shareable"];

impl Keys {
    /// Reports the keys of `mapping` that are not used. `prefix` is its path, and `owner` its service.
    pub(super) fn check(&self, mapping: &Value, prefix: &str, owner: &str, remarks: &mut Remarks) {
        for entry in remarks.check(mapping.entries()).unwrap_or_default() {
            let is_in = |names: &str| names.split_whitespace().any(|it| it == entry.key);
            let path = format!("{prefix}{}", entry.key);
            if let Some((_, shape, keys)) = self.nested.iter().find(|it| it.0 == entry.key) {
                let all = match shape {
                    Shape::One => vec![entry],
                    Shape::Listed => entry
                        .items()
                        .iter()
                        .filter(|it| it.as_text().is_none())
                        .collect(),
                    Shape::Named => remarks
                        .check(entry.entries())
                        .unwrap_or_default()
                        .iter()
                        .collect(),
                };
                for it in all {
                    let owner = if owner.is_empty() { &it.key } else { owner };
                    keys.check(it, &format!("{path}."), owner, remarks);
                }
            } else if let Some((_, reason)) = self.rejected.iter().find(|it| is_in(it.0)) {
                if entry
                    .items()
                    .iter()
                    .all(|it| it.as_text().is_some_and(|it| HARMLESS.contains(&it)))
                {
                    remarks.ignore(&path, owner)
                } else {
                    remarks
                        .reject(entry.problem(format!("of `{owner}` is not supported: {reason}")))
                }
            } else if is_in(self.ignored) {
                remarks.ignore(&path, owner);
            } else if entry.key == "x-squall" {
                remarks.reject(entry.problem("must be a key of a service"));
            } else if !is_in(self.used) && !entry.key.starts_with("x-") {
                let known = self
                    .used
                    .split_whitespace()
                    .chain(self.ignored.split_whitespace());
                let known = Vec::from_iter(known.chain(self.nested.iter().map(|it| it.0)));
                remarks.reject(entry.problem(format!(
                    "is not a known key here: {}",
                    suggest(&entry.key, &known)
                )));
            }
        }
    }
}
