//! Changes a node's disk before its program starts.

use crate::{file::NodeKind, template::Values};
use squall_run::{NodeContext, SimDisk};
use squall_supervisor::internal::{Container, VolumeKind};
use std::{io, path::Path};

/// The directory of the disk that holds the changes to a node's root.
const ROOT_LAYER: &str = ".squall-root";

/// Writes the system file's `files` on a new disk, and gives a node whose image has changed a new root.
/// `is_new` is true if the disk has just been emptied.
pub(crate) fn set_up_disk(
    node: &NodeContext,
    (kind, container): (&NodeKind, &Container),
    values: &Values,
    is_new: bool,
) -> io::Result<()> {
    let disk = &node.disk;
    let install = |is_root_only| install_files((kind, container), values, disk, is_root_only);
    match &container.image {
        Some(image) if node.lifecycle.replace_image(image.digest()) && !is_new => {
            disk.uninstall(ROOT_LAYER)?;
            install(true)
        }
        Some(_) if is_new => install(false),
        None if !kind.files.is_empty() && disk.read_dir("")?.is_empty() => install(false),
        _ => Ok(()),
    }
}

/// Writes the system file's `files`, or only those outside volumes.
fn install_files(
    (kind, container): (&NodeKind, &Container),
    values: &Values,
    disk: &SimDisk,
    is_root_only: bool,
) -> io::Result<()> {
    for (key, file) in &kind.files {
        let path = disk_path(container, key.trim_end_matches('/'))?;
        match key.ends_with('/') {
            _ if is_root_only && !Path::new(&path).starts_with(ROOT_LAYER) => {}
            true => disk.install_dir(&path)?,
            false => disk.install_file(&path, &file.expand(values))?,
        }
    }
    Ok(())
}

/// Returns the place on the disk for a key of `files`.
fn disk_path(container: &Container, key: &str) -> io::Result<String> {
    let Some(image) = &container.image else {
        return Ok(key.to_string());
    };
    let resolve = |path: &str| {
        let real = path.rmatch_indices('/').find_map(|(end, _)| {
            let dir = image.resolve(&path[..end])?;
            Some(format!("{}{}", dir.trim_end_matches('/'), &path[end..]))
        });
        real.unwrap_or_else(|| path.to_string())
    };
    let path = resolve(key);
    let volumes = container.volumes.iter();
    let around = volumes.filter(|it| Path::new(&path).starts_with(resolve(&format!("{}/", it.at))));
    match around.max_by_key(|it| it.at.len()) {
        None => Ok(format!("{ROOT_LAYER}{path}")),
        Some(volume) if volume.kind == VolumeKind::Disk => Ok(path[1..].to_string()),
        Some(volume) => Err(io::Error::other(format!(
            "`{key}` is in the volume `{}`, which is not on the node's disk. Use `mounts` instead",
            volume.at
        ))),
    }
}
