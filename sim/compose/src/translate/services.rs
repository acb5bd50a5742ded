//! Selects the services that become roles, and relates them to each other.

use super::{
    ports::{self, Port},
    remarks::Remarks,
};
use crate::read::{Project, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The user's choices for a translation.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// The profiles to enable, instead of those in `COMPOSE_PROFILES`.
    pub profiles: Vec<String>,
    /// The services that may lose their data.
    pub caches: Vec<String>,
    /// The services that exit when they are done.
    pub jobs: Vec<String>,
    /// The services to leave out.
    pub skipped: Vec<String>,
    /// The published port to which clients connect.
    pub port: Option<u16>,
    /// The command line of the test, if that is the workload.
    pub test: Option<String>,
    /// True if these come from a system file, and not from a command line.
    pub is_stored: bool,
}

impl Choices {
    /// Returns the name by which errors refer to a choice, which has this flag or this key.
    pub(super) fn source(&self, flag: &str, key: &str) -> String {
        if self.is_stored {
            format!("`compose.{key}`")
        } else {
            flag.to_string()
        }
    }
}

pub(super) struct Service<'p> {
    pub(super) name: &'p str,
    pub(super) value: &'p Value,
    pub(super) count: u32,
    pub(super) is_job: bool,
    pub(super) is_cache: bool,
    pub(super) ports: Vec<Port>,
    /// The services to wait for, each with its condition as a system file writes it.
    pub(super) depends_on: BTreeMap<&'p str, &'static str>,
}

/// Returns the services that run, in the order of the files.
pub(super) fn select<'p>(
    project: &'p Project,
    choices: &Choices,
    remarks: &mut Remarks,
) -> Result<Vec<Service<'p>>, String> {
    for (flag, names) in [
        ("--cache".to_string(), &choices.caches),
        ("--job".to_string(), &choices.jobs),
        (choices.source("--skip", "skip"), &choices.skipped),
    ] {
        for name in names {
            project
                .declared("services", name)
                .map_err(|it| format!("{flag}: {it}"))?;
        }
    }
    let (mut all, disabled) = (Vec::new(), disabled(project, choices)?);
    for value in project
        .root
        .entries_at("services")?
        .iter()
        .filter(|it| !disabled.contains(&it.key))
    {
        let is = |key: &str, names: &[String]| {
            value
                .flag_at(&format!("x-squall.{key}"), false)
                .map(|it| it || names.contains(&value.key))
        };
        let count = value
            .get("deploy.replicas")
            .or(value.get("scale"))
            .map_or(Ok(1), Value::number)?;
        if count == 0 || is("skip", &choices.skipped)? {
            remarks.note(format!(
                "`{}` is left out, and no service waits for it.",
                value.key
            ));
            continue;
        }
        let ports = ports::of(value, remarks);
        all.push(Service {
            name: &value.key,
            value,
            count,
            is_job: is("job", &choices.jobs)?,
            is_cache: is("cache", &choices.caches)?,
            ports: remarks.check(ports).unwrap_or_default(),
            depends_on: remarks
                .check(dependencies(project, value, &disabled))
                .unwrap_or_default(),
        });
    }
    if !disabled.is_empty() {
        remarks.note(format!(
            "these services need a --profile, and are left out: {}.",
            disabled.join(", ")
        ));
    }
    let names = BTreeSet::from_iter(all.iter().map(|it| it.name));
    let waits = Vec::from_iter(all.iter().flat_map(|it| it.depends_on.clone()));
    for service in &mut all {
        service.depends_on.retain(|name, _| names.contains(name));
        service.is_job |= waits.contains(&(service.name, "completed"));
    }
    if let Some(it) = all.iter().find(|it| behind(it, &all).contains(it.name)) {
        remarks.reject(
            it.value
                .problem("waits for itself: remove an entry of `depends_on` from the cycle"),
        );
    }
    Ok(all)
}

/// Returns the names of the services whose profiles are not enabled.
fn disabled(project: &Project, choices: &Choices) -> Result<Vec<String>, String> {
    let services = project.root.entries_at("services")?;
    let has = |service: &Value, profile: &str| {
        profile == "*"
            || service
                .items_at("profiles")
                .iter()
                .any(|it| it.as_text() == Some(profile))
    };
    if let Some(unknown) = choices
        .profiles
        .iter()
        .find(|name| !services.iter().any(|it| has(it, name)))
    {
        return Err(format!(
            "{}: no service has the profile {unknown:?}",
            choices.source("--profile", "profiles")
        ));
    }
    let enabled = if choices.profiles.is_empty() {
        project
            .variables
            .get("COMPOSE_PROFILES")
            .unwrap_or_default()
    } else {
        choices.profiles.join(",")
    };
    let is_enabled = |it: &Value| {
        it.items_at("profiles").is_empty() || enabled.split(',').any(|name| has(it, name.trim()))
    };
    Ok(services
        .iter()
        .filter(|it| !is_enabled(it))
        .map(|it| it.key.clone())
        .collect())
}

fn dependencies<'p>(
    project: &Project,
    service: &'p Value,
    disabled: &[String],
) -> Result<BTreeMap<&'p str, &'static str>, String> {
    let mut written = Vec::new();
    for link in service.items_at("links") {
        written.extend(link.text()?.split(':').next().map(|name| (name, link)));
    }
    written.extend(
        service
            .entries_at("depends_on")?
            .iter()
            .map(|it| (it.key.as_str(), it)),
    );
    let mut all = BTreeMap::new();
    for (name, entry) in written {
        if entry.flag_at("required", true)? {
            project
                .declared("services", name)
                .map_err(|it| entry.error(it))?;
            if disabled.iter().any(|it| it == name) {
                return Err(entry.error(format!(
                    "`{}` needs `{name}`: enable its profile with --profile or `compose.profiles`",
                    service.key
                )));
            }
        }
        let condition = match entry.text_at("condition")? {
            None | Some("service_started") => "started",
            Some("service_healthy") => "healthy",
            Some("service_completed_successfully") => "completed",
            Some(_) => {
                let known =
                    "`service_started`, `service_healthy` or `service_completed_successfully`";
                return Err(entry.required("condition")?.expected(known));
            }
        };
        all.insert(name, condition);
    }
    Ok(all)
}

/// Returns the services for which `service` waits, directly or not.
pub(super) fn behind<'p>(service: &Service<'p>, all: &[Service<'p>]) -> BTreeSet<&'p str> {
    let (mut found, mut pending) = (BTreeSet::new(), vec![service]);
    while let Some(next) = pending.pop() {
        pending.extend(
            all.iter()
                .filter(|it| next.depends_on.contains_key(it.name) && found.insert(it.name)),
        );
    }
    found
}
