//! Translates a Compose project into the roles of a system file.

mod clients;
mod keys;
mod ports;
mod remarks;
mod role;
mod services;
mod volumes;

pub use role::role_name;
pub use services::Choices;

use crate::{
    launch::Launch,
    names::{HOST_GATEWAY, extra_hosts_of},
    read::Project,
};
use remarks::Remarks;
use serde_yaml::Mapping;
use services::Service;
use std::{collections::BTreeSet, path::Path};

const HELP: &str = "To change a service only for Squall, add an override file to `compose.files`, or with a \
                    further --compose. To leave it out, use `compose.skip` or --skip";

/// The result of [`translate`].
pub struct Translation {
    /// The name and the keys of each role.
    pub roles: Vec<(String, Mapping)>,
    /// The number of nodes.
    pub nodes: u32,
    /// The first service that serves clients.
    pub front: String,
    /// The host and the port at which clients reach that service, if it has a port.
    pub address: Option<(String, u16)>,
    /// The services that have `build`, each with its image.
    pub builds: Vec<(String, String)>,
    /// The differences from Docker that the user should know about.
    pub notes: Vec<String>,
}

/// Translates `project`. `show` returns a path of the host as the system file must write it.
///
/// # Errors
/// Returns a line for each key that is invalid or cannot be simulated.
pub fn translate(
    project: &Project,
    choices: &Choices,
    show: &dyn Fn(&Path) -> String,
) -> Result<Translation, String> {
    let mut remarks = Remarks::default();
    keys::TOP.check(&project.root, "", "", &mut remarks);
    let services = services::select(project, choices, &mut remarks)?;
    let mut mounts = volumes::Mounts::new(&project.files, show);
    for service in &services {
        keys::SERVICE.check(service.value, "", service.name, &mut remarks);
        remarks.check(Launch::of(project, service.name));
        let added = mounts.add(project, service, &mut remarks);
        remarks.check(added);
    }
    let fronts = clients::fronts(&services, choices);
    let context = role::Context {
        project: &project.name,
        services: &services,
        fronts: fronts.as_deref().unwrap_or_default(),
        mounts: &mounts,
    };
    let mut roles = Vec::new();
    for service in &services {
        let role = role::of(service, &context, &mut remarks);
        roles.extend(remarks.check(role));
    }
    if !remarks.errors.is_empty() {
        return Err(format!("{}\n{HELP}", remarks.errors.join("\n")));
    }
    let (front, port) = fronts?[0];
    let built = services.iter().filter(|it| it.value.get("build").is_some());
    let builds = built.map(|it| Ok((it.name.to_string(), role::image(&project.name, it.value)?)));
    Ok(Translation {
        roles,
        nodes: services
            .iter()
            .fold(0, |sum, it| it.count.saturating_add(sum)),
        front: front.to_string(),
        address: port.map(|it| {
            it.published
                .map_or((front.into(), it.target), |it| ("localhost".into(), it))
        }),
        builds: builds.collect::<Result<_, String>>()?,
        notes: notes(project, &services, remarks),
    })
}

fn notes(project: &Project, services: &[Service<'_>], mut remarks: Remarks) -> Vec<String> {
    let list = |names: BTreeSet<String>| Vec::from_iter(names).join(", ");
    let unset = list(project.variables.references.borrow().unset.clone());
    if !unset.is_empty() {
        remarks.note(format!(
            "these variables are not set, and count as empty: {unset}."
        ));
    }
    for service in services {
        let hosts = extra_hosts_of(service.value).unwrap_or_default();
        if hosts.iter().any(|it| it.2 == HOST_GATEWAY) {
            remarks.ignore(HOST_GATEWAY, service.name);
        }
        let restart = service.value.text_at("restart").ok().flatten();
        if restart.is_some_and(|it| it.starts_with("on-failure"))
            && !service.is_job
            && service.ports.is_empty()
        {
            remarks.note(format!(
                "if `{0}` is meant to finish, pass --job {0}, or give its role `job: true`.",
                service.name
            ));
        }
        if service.value.flag_at("tty", false) == Ok(true) {
            remarks.note("`tty` keeps standard input open, but no program gets a terminal.".into());
        }
    }
    if !services.iter().any(|it| it.is_cache) {
        remarks.note(
            "no service may lose data that a test has written. If one does by design, as Redis does with its \
             default settings, pass --cache SERVICE, or add `nodes: { SERVICE: { cache: true } }` to system.yaml."
                .into(),
        );
    }
    let networks = services.iter().map(|it| {
        BTreeSet::from_iter(
            it.value
                .entries_at("networks")
                .unwrap_or_default()
                .iter()
                .map(|it| &it.key)
                .filter(|it| *it != "default"),
        )
    });
    if BTreeSet::from_iter(networks).len() > 1 {
        remarks.note("all nodes are on one network, so `networks` isolates nothing.".into());
    }
    let ignored = std::mem::take(&mut remarks.ignored).into_iter();
    let ignored = list(
        ignored
            .map(|(key, owners)| match list(owners) {
                owners if owners.is_empty() => key,
                owners => format!("{key} ({owners})"),
            })
            .collect(),
    );
    if !ignored.is_empty() {
        remarks.note(format!("these keys have no effect: {ignored}."));
    }
    remarks.notes
}
