//! Combines an image's configuration with the keys of a system file, by Docker's rules.

use crate::{
    file::{ContainerKeys, NodeKind, StopSignal, Volume, shared_mounts},
    nodes::accounts::Accounts,
};
use squall_image::Image;
use squall_supervisor::{Container, HostedVolume, VolumeKind, VolumeMount, disk_dir, host};
use std::{path::Path, sync::Arc};

/// The search path of an image that sets none.
const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The settings that all programs of one node share.
pub(crate) struct Surroundings {
    pub(crate) container: Container,
    /// The variables of the image, and the defaults for those that it lacks.
    pub(crate) env: Vec<(String, String)>,
}

impl Surroundings {
    /// `dir` is the directory of the system file. An error names the problem and its fix.
    pub(crate) fn new(
        image: Option<Arc<Image>>,
        keys: &ContainerKeys,
        dir: &Path,
    ) -> Result<Surroundings, String> {
        let config = image.as_deref().map(Image::config);
        let user = keys
            .user
            .as_ref()
            .map(|it| &*it.0)
            .or(config.map(|it| &*it.user));
        let groups = Vec::from_iter(keys.groups.iter().flat_map(|it| &it.0).map(|it| &*it.0));
        let (user, home) = Accounts::of(image.as_deref()).find(user.unwrap_or(""), &groups)?;
        let volumes = keys.volumes.0.iter().map(|(at, it)| mount(at, it, dir));
        let mut container = Container {
            files: Vec::new(),
            image: image.clone(),
            user,
            workdir: keys.workdir.as_ref().map(|it| absolute(&it.0)),
            volumes: volumes.collect::<Result<_, _>>()?,
            has_read_only_root: keys.read_only == Some(true),
            has_init: keys.init == Some(true),
            host_name: keys.hostname.as_ref().map(|it| it.0.clone()),
            follows_main_traffic: false,
            stop_signal: keys.stop.as_ref().and_then(|it| Some(it.signal?.0)),
        };
        let Some(config) = config else {
            let env = Vec::new();
            return Ok(Surroundings { container, env });
        };
        container
            .workdir
            .get_or_insert_with(|| absolute(&config.workdir));
        if let (None, Some(name)) = (container.stop_signal, &config.stop_signal) {
            let unknown =
                || format!("the image's stop signal `{name}` is unknown: set `stop.signal`");
            container.stop_signal = Some(StopSignal::parse(name).ok_or_else(unknown)?.0);
        }
        for at in config.volumes.iter().map(|it| absolute(it)) {
            if at != "/" && container.volumes.iter().all(|it| it.at != at) {
                container.volumes.push(empty_volume(at, VolumeKind::Disk));
            }
        }
        let mut env = vec![("PATH".into(), DEFAULT_PATH.into()), ("HOME".into(), home)];
        for (name, value) in &config.env {
            env.retain(|(known, _): &(String, String)| known != name);
            env.push((name.clone(), value.clone()));
        }
        Ok(Surroundings { container, env })
    }

    /// Moves each shared volume of `kind`, which is one of `kinds`, to the disk of its home.
    pub(crate) fn with_homes(mut self, kinds: &[NodeKind], kind: &NodeKind) -> Surroundings {
        for mount in shared_mounts(kinds, kind) {
            let volume = self
                .container
                .volumes
                .iter_mut()
                .find(|it| it.at == mount.at);
            if let Some((volume, home)) = volume.zip(mount.home) {
                volume.kind = VolumeKind::Hosted(HostedVolume {
                    name: mount.name.to_string(),
                    home: (!mount.is_own).then_some(home.node),
                    dir: disk_dir(home.at, home.kind.container.image.is_some()),
                    is_alone: mount.is_alone,
                });
            }
        }
        self
    }

    pub(crate) fn image(&self) -> Option<&Image> {
        self.container.image.as_deref()
    }
}

/// Returns `path` from the root, without `.`, `..` and redundant slashes.
fn absolute(path: &str) -> String {
    let mut parts = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    format!("/{}", parts.join("/"))
}

fn empty_volume(at: String, kind: VolumeKind) -> VolumeMount {
    VolumeMount {
        at,
        kind,
        from: None,
        is_read_only: false,
    }
}

fn mount(at: &str, volume: &Volume, dir: &Path) -> Result<VolumeMount, String> {
    let Some(volume) = volume.stored() else {
        return Ok(empty_volume(at.to_string(), VolumeKind::Memory));
    };
    let from = volume.from.as_ref().map(|source| {
        let path = dir.join(&source.0);
        host::canonicalize(&path)
            .map_err(|error| format!("the volume `{at}` cannot copy {}: {error}", path.display()))
    });
    let shared = volume.shared.as_ref().map(|name| name.0.clone());
    Ok(VolumeMount {
        at: at.to_string(),
        kind: shared.map_or(VolumeKind::Disk, VolumeKind::Shared),
        from: from.transpose()?,
        is_read_only: volume.read_only,
    })
}

/// Returns the words that precede the system file's `args`. `binary` replaces the image's entry point
/// and its command, and `args` only the command.
pub(crate) fn entry_point(image: &Image, binary: Option<&str>, has_args: bool) -> Vec<String> {
    let config = image.config();
    let entry = if config.entrypoint == [""] {
        &[][..]
    } else {
        &config.entrypoint[..]
    };
    match binary {
        Some(binary) => vec![binary.to_string()],
        None if has_args => entry.to_vec(),
        None => [entry, &config.cmd[..]].concat(),
    }
}
