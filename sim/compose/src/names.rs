//! The host names that Docker derives for a service, and those of its `extra_hosts`.

use crate::read::{Project, Value};
use std::net::IpAddr;

/// The address in `extra_hosts` that means the computer itself, which no node can reach.
pub(crate) const HOST_GATEWAY: &str = "host-gateway";

/// The names that concern one service, apart from the aliases that its file lists.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Names {
    service: String,
    /// The name of the only container, or else the start of each one's name.
    container: String,
    is_numbered: bool,
    networks: Vec<String>,
    /// The names that only this service resolves, with their addresses.
    pub extra_hosts: Vec<(String, IpAddr)>,
}

impl Names {
    pub(crate) fn of(project: &Project, service: &Value) -> Result<Names, String> {
        let mut keys = Vec::from_iter(service.entries_at("networks")?.iter().map(|it| &*it.key));
        if keys.is_empty() {
            keys.push("default");
        }
        let network = |key: &&str| {
            let declared = project.declared("networks", key).ok();
            let name = declared.and_then(|it| it.text_at("name").ok().flatten());
            match (
                name,
                declared.is_some_and(|it| it.flag_at("external", false) == Ok(true)),
            ) {
                (Some(name), _) => name.to_string(),
                (None, true) => key.to_string(),
                (None, false) => format!("{}_{key}", project.name),
            }
        };
        let own = service.text_at("container_name")?;
        let mut extra_hosts = Vec::new();
        for (item, name, address) in extra_hosts_of(service)? {
            if address == HOST_GATEWAY {
                continue;
            }
            let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_graphic());
            let ip = address
                .trim_matches(['[', ']'])
                .parse()
                .ok()
                .filter(|_| is_name);
            let ip = ip.ok_or_else(|| {
                item.expected("a host name and an IP address, as in `db=10.0.0.1`")
            })?;
            extra_hosts.push((name.to_string(), ip));
        }
        Ok(Names {
            service: service.key.clone(),
            container: own
                .map_or_else(|| format!("{}-{}", project.name, service.key), String::from),
            is_numbered: own.is_none(),
            networks: keys.iter().map(network).collect(),
            extra_hosts,
        })
    }

    /// Returns the names of the service's container with this number, which counts from 1.
    pub fn of_container(&self, number: u32) -> Vec<String> {
        let own = if self.is_numbered {
            format!("{}-{number}", self.container)
        } else {
            self.container.clone()
        };
        let networks = self.networks.iter();
        let qualified =
            networks.flat_map(|it| [&self.service, &own].map(|name| format!("{name}.{it}")));
        [own.clone()].into_iter().chain(qualified).collect()
    }
}

/// Returns each item of a service's `extra_hosts`, with its name and its address.
pub(crate) fn extra_hosts_of(service: &Value) -> Result<Vec<(&Value, &str, &str)>, String> {
    let mut all = Vec::new();
    if let Ok(entries) = service.entries_at("extra_hosts") {
        for entry in entries {
            for item in entry.items() {
                all.push((item, entry.key.as_str(), item.text()?));
            }
        }
        return Ok(all);
    }
    for item in service.items_at("extra_hosts") {
        let text = item.text()?;
        let (name, addresses) = text.split_once(['=', ':']).unwrap_or((text, ""));
        all.extend(addresses.split(',').map(|it| (item, name, it)));
    }
    Ok(all)
}
