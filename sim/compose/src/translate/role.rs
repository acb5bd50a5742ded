//! Derives the role of one service.

use super::{clients::Front, remarks::Remarks, services::Service, volumes::Mounts};
use crate::{launch::health_command, read::Value};
use serde_yaml::{Mapping, Value as Yaml};
use squall_scenario::format_duration;
use std::collections::BTreeSet;

/// The parts of a project on which a role depends.
pub(super) struct Context<'a> {
    pub(super) project: &'a str,
    pub(super) services: &'a [Service<'a>],
    pub(super) fronts: &'a [Front<'a>],
    pub(super) mounts: &'a Mounts<'a>,
}

/// The keys of a mapping, without those that are empty.
#[derive(Default)]
struct Keys(Mapping);

impl Keys {
    fn set(&mut self, key: &str, value: impl Into<Yaml>) {
        let value = value.into();
        if !value.as_mapping().is_some_and(Mapping::is_empty)
            && !value.as_sequence().is_some_and(Vec::is_empty)
        {
            self.0.insert(key.into(), value);
        }
    }

    fn maybe(&mut self, key: &str, value: Option<impl Into<Yaml>>) {
        if let Some(value) = value {
            self.set(key, value);
        }
    }
}

/// Returns the name of a service's role. A system file reserves `first` for its placeholders.
pub fn role_name(service: &str) -> &str {
    if service == "first" {
        "first-service"
    } else {
        service
    }
}

/// Returns the service's image, which Compose names after the project if it only has `build`.
pub(super) fn image(project: &str, service: &Value) -> Result<String, String> {
    match (service.text_at("image")?, service.get("build")) {
        (Some(image), _) => Ok(image.to_string()),
        (None, Some(_)) => Ok(format!("{project}-{}", service.key)),
        (None, None) => Err(service.problem("needs `image` or `build`")),
    }
}

/// Returns the name and the keys of the role.
pub(super) fn of(
    service: &Service<'_>,
    context: &Context<'_>,
    remarks: &mut Remarks,
) -> Result<(String, Mapping), String> {
    let (value, mut role) = (service.value, Keys::default());
    check_machine(value, remarks)?;
    role.set("service", service.name);
    let written = value
        .text_at("image")?
        .and_then(|_| value.get("image")?.written.clone());
    role.set("image", written.unwrap_or(image(context.project, value)?));
    role.set("count", service.count);
    role.maybe("job", service.is_job.then_some(true));
    role.maybe("cache", service.is_cache.then_some(true));
    add_ports(&mut role, service, context, remarks)?;
    for (key, written) in [
        ("user", "user"),
        ("workdir", "working_dir"),
        ("hostname", "hostname"),
    ] {
        role.maybe(key, value.text_at(written)?);
    }
    role.set(
        "groups",
        value
            .items_at("group_add")
            .iter()
            .map(Value::text)
            .collect::<Result<Vec<_>, _>>()?,
    );
    role.set("aliases", aliases(service, context.services)?);
    for key in ["init", "read_only"] {
        role.maybe(key, value.flag_at(key, false)?.then_some(true));
    }
    let (volumes, mounts) = context.mounts.of(service.name, remarks);
    role.set("volumes", volumes);
    role.set("mounts", mounts);
    let waits = service
        .depends_on
        .iter()
        .map(|(name, state)| (role_name(name).into(), (*state).into()));
    role.set("depends_on", Mapping::from_iter(waits));
    match value.get("healthcheck") {
        Some(_) if service.is_job => remarks.ignore("healthcheck", service.name),
        _ => role.set("health", health(value)?),
    }
    role.maybe("restart", restart(service, remarks)?);
    let mut stop = Keys::default();
    stop.maybe("signal", value.text_at("stop_signal")?);
    stop.maybe(
        "grace",
        value
            .get("stop_grace_period")
            .map(Value::duration)
            .transpose()?
            .map(format_duration),
    );
    role.set("stop", stop.0);
    Ok((role_name(service.name).to_string(), role.0))
}

fn check_machine(service: &Value, remarks: &mut Remarks) -> Result<(), String> {
    let name = &service.key;
    if name
        .strip_prefix(['n', 'c', 'N', 'C'])
        .is_some_and(|it| it.parse::<u32>().is_ok())
    {
        return Err(service.problem("is the name of a simulated host: rename the service"));
    }
    for (key, allowed, reason) in [
        (
            "network_mode",
            &["bridge", "default"][..],
            "each node has its own address",
        ),
        (
            "platform",
            &["linux", "linux/amd64", "linux/x86_64"][..],
            "nodes run linux/amd64",
        ),
    ] {
        match service.text_at(key)? {
            Some(text) if allowed.contains(&text) => remarks.ignore(key, name),
            Some(text) => {
                return Err(service.required(key)?.error(format!(
                    "`{key}: {text}` of `{name}` is not supported: {reason}"
                )));
            }
            None => {}
        }
    }
    Ok(())
}

fn add_ports(
    role: &mut Keys,
    service: &Service<'_>,
    context: &Context<'_>,
    remarks: &mut Remarks,
) -> Result<(), String> {
    if service.is_job {
        if !service.ports.is_empty() {
            remarks.ignore("ports", service.name);
        }
        return Ok(());
    }
    let front = context.fronts.iter().find(|it| it.0 == service.name);
    role.maybe("clients", front.is_none().then_some(false));
    // A worker often inherits `expose` from a server, so only a published port shows readiness.
    let own = service
        .ports
        .iter()
        .copied()
        .find(|it| it.published.is_some());
    let mut ports = Keys::default();
    ports.maybe(
        "client",
        front.and_then(|it| it.1).or(own).map(|it| it.target),
    );
    role.set("ports", ports.0);
    let earlier = context
        .services
        .iter()
        .take_while(|it| it.name != service.name);
    let taken = BTreeSet::from_iter(
        earlier
            .filter(|it| !it.is_job)
            .flat_map(|it| &it.ports)
            .filter_map(|it| it.published),
    );
    let mut publish = Mapping::new();
    for (published, target) in service
        .ports
        .iter()
        .filter_map(|it| Some((it.published?, it.target)))
    {
        let previous = publish.insert(published.into(), target.into());
        if taken.contains(&published) || previous.is_some_and(|it| it != target) {
            return Err(service.value.required("ports")?.error(format!(
                "the port {published} is published twice: change one"
            )));
        }
    }
    role.set("publish", publish);
    Ok(())
}

fn aliases<'p>(service: &Service<'p>, all: &[Service<'p>]) -> Result<Vec<&'p str>, String> {
    let mut names = BTreeSet::from([service.name]);
    names.extend(service.value.text_at("container_name")?);
    for network in service.value.entries_at("networks")? {
        for alias in network.items_at("aliases") {
            names.insert(alias.text()?);
        }
    }
    let links = all.iter().flat_map(|it| it.value.items_at("links"));
    let links = links.filter_map(|it| it.as_text()?.split_once(':'));
    names.extend(links.filter(|it| it.0 == service.name).map(|it| it.1));
    names.remove(role_name(service.name));
    Ok(names.into_iter().collect())
}

fn health(service: &Value) -> Result<Yaml, String> {
    if health_command(service)?.is_some_and(|it| it.is_empty()) {
        return Ok("none".into());
    }
    // To Docker, 0 means the default.
    let mut keys = Keys::default();
    for key in ["interval", "timeout", "start_period", "start_interval"] {
        let time = service
            .get(&format!("healthcheck.{key}"))
            .map(Value::duration)
            .transpose()?;
        keys.maybe(key, time.filter(|it| !it.is_zero()).map(format_duration));
    }
    let retries = service
        .get("healthcheck.retries")
        .map(Value::number)
        .transpose()?;
    keys.maybe("retries", retries.filter(|it| *it > 0));
    Ok(keys.0.into())
}

fn restart(service: &Service<'_>, remarks: &mut Remarks) -> Result<Option<&'static str>, String> {
    let value = service.value;
    let Some(policy) = value
        .get("deploy.restart_policy.condition")
        .or(value.get("restart"))
    else {
        return Ok(None);
    };
    match policy.text()? {
        "" | "no" | "none" | "false" => Ok(None),
        "always" | "unless-stopped" | "any" if !service.is_job => Ok(Some("always")),
        "always" | "unless-stopped" | "any" | "on-failure" => Ok(Some("on-failure")),
        text if text.starts_with("on-failure:") => {
            remarks.ignore("restart limit", service.name);
            Ok(Some("on-failure"))
        }
        _ => Err(policy.expected("`no`, `always`, `on-failure` or `unless-stopped`")),
    }
}
