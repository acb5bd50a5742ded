//! Completes roles with their Compose services, without storing secrets.

use super::template::Template;
use super::{
    compose::{ComposeFiles, ComposeService},
    document::Document,
    files::DataFile,
    lifecycle::Health,
    nodes::Role,
    topology::Topology,
    values::{HostPath, List},
};
use sha2::{Digest, Sha256};
use squall_compose::internal::{Files, Launch, Project, Sources};
use squall_history::{Dependency, DependencyKind};
use squall_scenario::{language::default_arguments, yaml::Diagnostic};
use squall_supervisor::{
    Program, host,
    internal::{Secrets, forward_ports, withhold},
};
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

const FILES: Files = Files {
    is_file: host::is_file,
    open: host::open,
    open_private: |path| {
        withhold(host::canonicalize(path)?);
        host::open(path)
    },
};

/// Reads the service of each role that has one. `dir` is the directory of the system file.
pub(super) fn load(document: &mut Document, dir: &Path) -> Result<(), Diagnostic> {
    let Some(first) = document.services().next() else {
        return Ok(());
    };
    let compose = document.compose.as_ref().ok_or_else(|| {
        Diagnostic::new(first.place, "`service` needs the top-level key `compose`")
            .help("add `compose: { files: [compose.yaml] }`")
    })?;
    let project =
        project(compose, &document.name.0, dir).map_err(|it| Diagnostic::new(first.place, it))?;
    let current = project.checksum();
    if compose.checksum.as_ref().is_some_and(|it| it.0 != current) {
        let message = "the Compose files have changed in a key that the roles repeat, such as `image` or `volumes`";
        return Err(Diagnostic::new(first.place, message).help(format!(
            "make the same change here, and write `checksum: \"{current}\"` in `compose`. To see the \
             new roles, repeat `squall init` with another directory"
        )));
    }
    for (_, role) in &mut document.nodes.0 {
        if let Some(mut service) = role.service.take() {
            complete(role, &mut service, &project)
                .map_err(|it| Diagnostic::new(service.place, it))?;
            role.service = Some(service);
        }
    }
    Ok(())
}

fn project(compose: &ComposeFiles, name: &str, dir: &Path) -> Result<Project, String> {
    // Compose removes `..` without following links.
    let is_link =
        dir.file_name().is_some() && host::symlink_metadata(dir).is_ok_and(|it| it.is_symlink());
    let real = is_link.then(|| host::canonicalize(dir).ok()).flatten();
    let dir = real.as_deref().unwrap_or(dir);
    let paths = |all: &List<HostPath>| Vec::from_iter(all.0.iter().map(|it| dir.join(&it.0)));
    let sources = Sources {
        files: paths(&compose.files),
        env_files: paths(&compose.env_files),
        default_name: Some(name.to_string()),
    };
    Project::load(&sources, FILES)
}

/// Gives `role` the values of its service for which it has none of its own.
fn complete(
    role: &mut Role,
    service: &mut ComposeService,
    project: &Project,
) -> Result<(), String> {
    let launch = Launch::of(project, &service.name)?;
    let secrets = Secrets::of_texts(launch.secrets.iter());
    let literal = |text: &String| Template::literal(text).shown_as(&secrets.hide(text));
    if let Some(image) = &mut role.container.image {
        image.0 = project.substitute(&service.name, &image.0)?;
    }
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
    service.inputs = [project.inputs.clone(), launch.inputs].concat();
    Ok(())
}

impl Document {
    fn services(&self) -> impl Iterator<Item = &ComposeService> {
        self.nodes.0.iter().filter_map(|it| it.1.service.as_ref())
    }

    /// Returns the name and the text of each value of a service that must not be recorded.
    pub fn secrets(&self) -> impl Iterator<Item = &(String, String)> {
        self.services().flat_map(|it| &it.secrets)
    }

    /// Returns the files from which services have been read.
    pub fn compose_inputs(&self) -> impl Iterator<Item = PathBuf> {
        self.services().flat_map(|it| it.inputs.clone())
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
            let first = topology.nodes.iter().find(|it| it.kind == index);
            all.extend(role.publish.0.iter().filter_map(|(published, target)| {
                Some((
                    published.parse::<u16>().ok()?,
                    SocketAddr::new(first?.ip, target.0 as u16),
                ))
            }));
        }
        forward_ports(program, all);
    }
}
