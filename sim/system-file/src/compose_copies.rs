//! Finds the ways in which roles that repeat their Compose services are stale, although the `checksum`
//! matches. They may be deliberate, so they are only warnings.

use super::{
    compose_roles::{node_of, relative_to},
    compose_services::{FOLLOW_FILES, sources},
    document::Document,
    nodes::Role,
};
use squall_compose::{Choices, Files, Project, clean, translate};
use squall_scenario::{decode_node, language::Value};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The keys of a role that are copies, each with the keys of a service from which it comes.
const COPIES: [(&str, &[&str]); 12] = [
    ("count", &["scale", "deploy.replicas"]),
    ("publish", &["ports"]),
    ("user", &["user"]),
    ("groups", &["group_add"]),
    ("workdir", &["working_dir"]),
    ("hostname", &["hostname"]),
    ("aliases", &["container_name", "networks"]),
    ("init", &["init"]),
    ("read_only", &["read_only"]),
    ("health", &["healthcheck"]),
    ("restart", &["restart", "deploy.restart_policy"]),
    ("stop", &["stop_signal", "stop_grace_period"]),
];

const MOUNT_KEYS: [&str; 4] = ["volumes", "tmpfs", "configs", "secrets"];

impl Document {
    /// Returns a warning if a system file in `dir` has a `checksum`, and its roles no longer are what
    /// Compose would run.
    pub fn stale_copy_warning(&self, dir: &Path) -> Option<String> {
        let compose = self.compose.as_ref().filter(|it| it.checksum.is_some())?;
        let sources = sources(compose, &self.name.0, dir);
        let ignored = Files::direct().override_of(&sources.files);
        let mut reasons = Vec::from_iter(ignored.map(|it| format!("it ignores {}", it.display())));
        if let Ok(project) = Project::load(&sources, Files::direct()) {
            reasons.extend(self.differences(&project, dir).unwrap_or_default());
        }
        (!reasons.is_empty()).then(|| {
            let (name, reasons) = (&self.name.0, reasons.join("; "));
            let text = format!("the system file `{name}` is stale: {reasons}; {FOLLOW_FILES}");
            text.replace(char::is_control, "\u{fffd}")
        })
    }

    fn differences(&self, project: &Project, dir: &Path) -> Option<Vec<String>> {
        let roles = || {
            self.nodes
                .0
                .iter()
                .filter_map(|(name, it)| Some((name, it, it.service.as_ref()?)))
        };
        let is_skipped = |name: &String| roles().all(|it| it.2.name != *name);
        let choices = Choices {
            profiles: vec!["*".into()],
            jobs: roles()
                .filter(|it| it.1.job)
                .map(|it| it.2.name.clone())
                .collect(),
            skipped: project.services().into_iter().filter(is_skipped).collect(),
            test: Some(String::new()),
            ..Choices::default()
        };
        let current = match translate(project, &choices, &relative_to(dir)) {
            Ok(translation) => translation.roles,
            Err(errors) => return Some(errors.lines().take(1).map(String::from).collect()),
        };
        let mut reasons = Vec::new();
        for (name, own, service) in roles() {
            let is_variable = |keys: &[&str]| {
                keys.iter()
                    .any(|it| project.depends_on_variable(&service.name, it))
            };
            let Some((_, keys)) = current.iter().find(|it| it.1["service"] == *service.name) else {
                reasons.extend(
                    is_variable(COPIES[0].1).then(|| format!("a variable has disabled `{name}`")),
                );
                continue;
            };
            let current: Role = decode_node(&node_of(&keys.clone().into(), service.place)).ok()?;
            let [old, new] = [own, &current].map(copied_keys);
            for (key, _) in COPIES
                .iter()
                .filter(|it| is_variable(it.1) && old.get(it.0) != new.get(it.0))
            {
                reasons.push(format!("a variable has changed `{key}` of `{name}`"));
            }
            let old = mount_sources(own, dir);
            for (at, source) in mount_sources(&current, dir) {
                match (old.get(at), source) {
                    (Some(None), Some(path)) => reasons.push(format!(
                        "`{name}` does not mount {}, which now exists",
                        path.display()
                    )),
                    (old, source) if old != Some(&source) && is_variable(&MOUNT_KEYS) => {
                        reasons.push(format!("a variable has changed `{at}` of `{name}`"))
                    }
                    _ => {}
                }
            }
        }
        Some(reasons)
    }
}

/// Returns the keys of a role, without the command of its health check.
fn copied_keys(role: &Role) -> serde_yaml::Value {
    let mut role = role.clone();
    if let Some(keys) = role.container.health.as_mut().and_then(|it| it.0.as_mut()) {
        keys.run = None;
    }
    (role.container.health)
        .take_if(|it| it.0 == Some(squall_scenario::language::default_arguments()));
    role.write()
}

/// Returns each mount point of a role of a system file in `dir`, with the host's path if it has one.
fn mount_sources<'r>(role: &'r Role, dir: &Path) -> BTreeMap<&'r str, Option<PathBuf>> {
    let volumes = role.container.volumes.0.iter();
    let volumes = volumes.map(|(at, it)| (at, it.stored().and_then(|it| it.from.as_ref())));
    let all = volumes.chain(role.mounts.0.iter().map(|(at, path)| (at, Some(path))));
    let mut sources = BTreeMap::new();
    sources.extend(all.map(|(at, path)| (at.as_str(), path.map(|it| clean(&dir.join(&it.0))))));
    sources
}
