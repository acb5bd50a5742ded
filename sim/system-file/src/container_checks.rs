//! Checks that the keys for images, volumes, jobs and the start order fit together.

use super::{
    lifecycle::{Awaited, Condition},
    nodes::NodeKind,
    sections::Restart,
    values::{KeyRule, MountPoint},
};
use squall_scenario::{
    language::Check,
    yaml::{Diagnostic, suggest},
};
use std::collections::BTreeMap;

/// Reports the keys of each role that contradict each other.
pub(super) fn check_containers(kinds: &[NodeKind], check: &mut Check<'_>) {
    let mut sources = BTreeMap::new();
    for kind in kinds {
        let mut error = |key: &str, message: &str, help: &str| {
            let error = match &kind.role {
                Some(role) => check.error("nodes", format!("in the role `{role}`, {message}")),
                None => check.error(key, message),
            };
            error.help = Some(help.to_string());
        };
        if kind.container.image.is_none() {
            check_host_program(kind, &mut error);
        }
        if kind.is_job && matches!(kind.restart, Restart::OnExit | Restart::Always) {
            let help = "write `restart: never` or `restart: on-failure`";
            error("restart", "`restart` would repeat the job forever", help);
        }
        for (at, volume) in &kind.container.volumes.0 {
            if kind.mounts.iter().any(|it| it.0 == *at) {
                let message = format!("`{at}` is in both `volumes` and `mounts`");
                error("volumes", &message, "remove one of them");
            }
            if let Some(volume) = volume.stored()
                && let Some(name) = &volume.shared
                && *sources.entry(&name.0).or_insert(&volume.from) != &volume.from
            {
                let message = format!("the shared volume `{}` has a different `from`", name.0);
                error(
                    "volumes",
                    &message,
                    "give the same one wherever it is mounted",
                );
            }
        }
    }
}

fn check_host_program(kind: &NodeKind, error: &mut impl FnMut(&str, &str, &str)) {
    let (keys, help) = (&kind.container, "remove it, or add `image`");
    if keys.init == Some(true) {
        error("init", "`init` needs an image", help);
    }
    if kind.upgrade.iter().any(|it| it.image.is_some()) {
        error("upgrade", "only an image can be upgraded to an image", help);
    }
    if kind.service.is_none()
        && keys
            .health
            .iter()
            .any(|it| it.0.is_some() && it.words().is_empty())
    {
        error(
            "health",
            "`health` needs the key `run`",
            "name the command of the check",
        );
    }
    if let Some(message) = kind
        .mounts
        .iter()
        .find_map(|it| MountPoint::violation(&it.0))
    {
        error(
            "mounts",
            &message,
            "mount it elsewhere, or copy it with `files`",
        );
    }
}

/// Returns an error for each entry of `depends_on` that can never be met.
pub(super) fn check_start_order(kinds: &[NodeKind]) -> Vec<Diagnostic> {
    let roles = Vec::from_iter(kinds.iter().filter_map(|it| it.role.as_deref()));
    let mut errors = Vec::new();
    for (kind, own) in kinds.iter().zip(&roles) {
        for (name, Awaited(condition, place)) in &kind.depends_on {
            let awaited = kinds.iter().find(|it| it.role.as_ref() == Some(name));
            let (message, help) = match (awaited.map(|it| it.is_job), condition) {
                (None, _) => (format!("there is no role `{name}`"), suggest(name, &roles)),
                (Some(false), Condition::Completed) => (
                    format!("`{name}` never completes, because it is not a job"),
                    "add `job: true` to that role, or write `healthy`".to_string(),
                ),
                (Some(true), Condition::Healthy) => (
                    format!("`{name}` is a job, which has no health"),
                    "write `completed`".to_string(),
                ),
                _ if with_prerequisites(kinds, name).contains(own) => (
                    format!("`{own}` waits for itself through `{name}`"),
                    "remove one dependency of the cycle".to_string(),
                ),
                _ => continue,
            };
            errors.push(Diagnostic::new(*place, message).help(help));
        }
    }
    errors
}

/// Returns `role` and all roles for which it waits, even indirectly.
fn with_prerequisites<'k>(kinds: &'k [NodeKind], role: &'k str) -> Vec<&'k str> {
    let (mut all, mut pending) = (Vec::new(), vec![role]);
    while let Some(role) = pending.pop() {
        if !all.contains(&role) {
            all.push(role);
            let kind = kinds.iter().filter(|it| it.role.as_deref() == Some(role));
            pending.extend(kind.flat_map(|it| &it.depends_on).map(|it| it.0.as_str()));
        }
    }
    all
}
