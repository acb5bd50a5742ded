//! Completes roles with their Compose services, without storing secrets.

use super::template::Template;
use super::{
    compose::{ComposeFiles, ComposeService, ServiceTraits},
    document::Document,
    files::DataFile,
    lifecycle::Health,
    nodes::Role,
    topology::Topology,
    values::{HostPath, List},
};
use serde_yaml::Value as Yaml;
use sha2::{Digest, Sha256};
use squall_compose::{FileKind, Files, Launch, Project, Sources, pull_command};
use squall_history::{Dependency, DependencyKind};
use squall_input::secrets::Secrets;
use squall_scenario::{
    language::{Value, default_arguments},
    yaml::{Diagnostic, flow},
};
use squall_supervisor::{ForwardedPort, Program, host, withhold};
use std::path::{Path, PathBuf};

/// The advice for a system file whose roles repeat their services.
pub(super) const FOLLOW_FILES: &str = "to follow the Compose files from now on, remove `checksum`, and keep \
                                       only your own changes under `nodes`, without `service`";

/// Returns the functions that read the host, or the archive that replaces it.
pub(super) fn host_files() -> Files {
    Files {
        kind: |path| {
            host::metadata(path)
                .ok()
                .map(|it| match (it.is_file(), it.is_dir()) {
                    (true, _) => FileKind::File,
                    (_, true) => FileKind::Dir,
                    _ => FileKind::Special,
                })
        },
        absolute: host::absolute,
        open: host::open,
        open_private: |path| {
            withhold(host::canonicalize(path)?);
            host::open(path)
        },
        ..Files::direct()
    }
}

/// Reads the service of each role that has one. `dir` is the directory of the system file, and
/// `resolved` the project from which the roles have been derived, if they have.
pub(super) fn load(
    document: &mut Document,
    dir: &Path,
    resolved: Option<Project>,
) -> Result<(), Diagnostic> {
    let Some(first) = document.services().next() else {
        return Ok(());
    };
    let compose = document.compose.as_ref().ok_or_else(|| {
        Diagnostic::new(first.place, "`service` needs the top-level key `compose`")
            .help("add `compose: { files: [compose.yaml] }`")
    })?;
    let is_resolved = resolved.is_some();
    let files = host_files();
    let load = || Project::load(&sources(compose, &document.name.0, dir), files);
    let project = resolved
        .map_or_else(load, Ok)
        .map_err(|it| Diagnostic::new(first.place, it))?;
    if let Some((current, _)) = (compose.checksum.as_ref())
        .map(|it| (project.checksum(), it))
        .filter(|it| it.0 != it.1.0)
    {
        let message = "the Compose files have changed in a key that the roles repeat, such as `image` or `volumes`";
        return Err(Diagnostic::new(first.place, message).help(format!(
            "{FOLLOW_FILES}. Or make the same change here, and write `checksum: \"{current}\"`"
        )));
    }
    let launches = document
        .services()
        .map(|it| Launch::of(&project, &it.name).map_err(|error| Diagnostic::new(it.place, error)))
        .collect::<Result<Vec<_>, _>>()?;
    // A secret of one service can be substituted into any key of another.
    let secrets = Secrets::of_values(launches.iter().flat_map(|it| &it.secrets));
    let roles = document.nodes.0.iter_mut();
    let roles = roles.filter_map(|(_, role)| Some((role.service.take()?, role)));
    for ((mut service, role), launch) in roles.zip(launches) {
        complete(role, &mut service, launch, &secrets, &project, is_resolved)
            .map_err(|it| Diagnostic::new(service.place, it))?;
        role.service = Some(service);
    }
    Ok(())
}

/// Returns the directory to which Compose's paths are relative, for a system file in `dir`.
pub(super) fn base_dir(dir: &Path) -> PathBuf {
    // Compose removes `..` without following links.
    let is_link =
        dir.file_name().is_some() && host::symlink_metadata(dir).is_ok_and(|it| it.is_symlink());
    let real = is_link.then(|| host::canonicalize(dir).ok()).flatten();
    real.unwrap_or_else(|| dir.to_path_buf())
}

/// Returns the files that `compose` lists in the system file called `name`, which is in `dir`.
pub(super) fn sources(compose: &ComposeFiles, name: &str, dir: &Path) -> Sources {
    let dir = base_dir(dir);
    let paths = |all: &List<HostPath>| Vec::from_iter(all.0.iter().map(|it| dir.join(&it.0)));
    Sources {
        files: paths(&compose.files),
        env_files: paths(&compose.env_files),
        default_name: Some(name.to_string()),
    }
}

/// Gives `role` the values of its service for which it has none of its own.
fn complete(
    role: &mut Role,
    service: &mut ComposeService,
    launch: Launch,
    secrets: &Secrets,
    project: &Project,
    is_resolved: bool,
) -> Result<(), String> {
    let literal = |text: &String| Template::literal(text).shown_as(&secrets.hide(text));
    if let Some(image) = &mut role.container.image {
        image.0 = project.substitute(&service.name, &image.0)?;
    }
    service.record =
        record(role, &service.name, &launch, is_resolved).map(|it| secrets.hide(&it).into_owned());
    let build = project.build_command(&[&service.name]);
    let image = role.container.image.as_ref().filter(|_| build.is_none());
    service.traits = ServiceTraits {
        names: launch.names,
        has_open_input: launch.has_open_input,
        pull: image.map(|it| pull_command(&it.0)),
        build,
    };
    if role.binary.is_none() {
        role.binary = launch.program.map(HostPath);
        let own = role.args.take().map(|it| it.0);
        let command = own.or(launch.command.map(|it| it.iter().map(literal).collect()));
        let leading = Vec::from_iter(launch.entry_args.iter().map(literal));
        role.args = command.map(|it| List([leading, it].concat()));
    }
    for (name, value) in &launch.env {
        if role.env.0.iter().all(|it| it.0 != *name) {
            role.env.0.push((name.clone(), literal(value)));
        }
    }
    for (path, text) in &launch.files {
        if role.files.0.iter().all(|it| it.0 != *path) {
            role.files.0.push((
                path.clone(),
                DataFile::of_text(literal(text), service.place),
            ));
        }
    }
    if let Some([program, args @ ..]) = launch.health.as_deref().filter(|_| !role.job)
        && let Health(Some(keys)) = role
            .container
            .health
            .get_or_insert(Health(Some(default_arguments())))
    {
        let words = [Template::literal(program)]
            .into_iter()
            .chain(args.iter().map(literal));
        keys.run.get_or_insert(List(words.collect()));
    }
    service.secrets = launch.secrets.into_iter().collect();
    service.inputs = [
        project.inputs.clone(),
        launch.inputs,
        project.absent_inputs(),
    ]
    .concat();
    Ok(())
}

/// Returns the keys of a role that its system file does not show, before it has variables and commands.
fn record(role: &Role, service: &str, launch: &Launch, is_resolved: bool) -> Option<String> {
    let mut role = role.clone();
    let mounts = role.mounts.0.iter_mut().map(|it| &mut it.1);
    for path in mounts
        .chain(role.container.host_paths())
        .filter(|it| it.0.starts_with('/'))
    {
        path.0 = format!(".../{}", path.0.rsplit('/').next().unwrap_or_default());
    }
    let mut keys = role
        .write()
        .as_mapping()
        .filter(|_| is_resolved)
        .cloned()
        .unwrap_or_default();
    // The system file has these, and they may name its secrets or its paths.
    for key in ["binary", "args", "env", "files", "prepare", "upgrade"] {
        keys.shift_remove(key);
    }
    keys.extend(is_resolved.then(|| ("service".into(), service.into())));
    let volumes = keys.get_mut("volumes").and_then(Yaml::as_mapping_mut);
    for volume in volumes.into_iter().flat_map(|it| it.values_mut()) {
        if volume.as_mapping().is_some_and(|it| it.is_empty()) {
            *volume = "disk".into();
        }
    }
    let hosts = launch.names.extra_hosts.iter();
    let hosts = Vec::from_iter(hosts.map(|(name, ip)| Yaml::from(format!("{name}={ip}"))));
    keys.extend((!hosts.is_empty()).then(|| ("extra_hosts".into(), hosts.into())));
    keys.extend(
        launch
            .has_open_input
            .then(|| ("stdin_open".into(), true.into())),
    );
    (!keys.is_empty()).then(|| flow(&keys.into()))
}

impl Document {
    fn services(&self) -> impl Iterator<Item = &ComposeService> {
        self.nodes.0.iter().filter_map(|it| it.1.service.as_ref())
    }

    /// Returns the name and the text of each value of a service that must not be recorded.
    pub fn service_secrets(&self) -> impl Iterator<Item = &(String, String)> {
        self.services().flat_map(|it| &it.secrets)
    }

    /// Returns the files from which services have been read, and the paths that were sought in vain.
    pub fn compose_inputs(&self) -> impl Iterator<Item = PathBuf> {
        self.services().flat_map(|it| it.inputs.clone())
    }

    /// Returns the keys that each role has got from its service, without secrets or absolute paths.
    pub fn resolved_roles(&self) -> impl Iterator<Item = (&str, &str)> {
        let roles = self.nodes.0.iter();
        roles.filter_map(|(name, role)| Some((&**name, role.service.as_ref()?.record.as_deref()?)))
    }

    /// Returns a checksum of each secret. One byte reveals most changes, but not the value.
    pub fn secret_checksums(&self) -> impl Iterator<Item = Dependency> {
        self.services().flat_map(|service| {
            service.secrets.iter().map(|(name, text)| {
                let checksum = format!("checksum {:02x}", Sha256::digest(text)[0]);
                Dependency::new(
                    DependencyKind::File,
                    format!("{} variable {name}", service.name),
                    checksum,
                )
            })
        })
    }

    /// Makes the published ports work for the main program of a client's host in the current run.
    pub fn publish_to(&self, program: &mut Program) {
        let (topology, mut all) = (Topology::current(self), Vec::new());
        for (index, (_, role)) in self.nodes.0.iter().enumerate() {
            let nodes = topology.nodes.iter().filter(|it| it.kind == index);
            all.extend(role.publish.0.iter().filter_map(|(published, target)| {
                Some(ForwardedPort {
                    local: published.parse().ok()?,
                    nodes: nodes.clone().map(|it| it.id).collect(),
                    remote: target.0 as u16,
                })
            }));
        }
        program.forwarded_ports = all;
    }
}
