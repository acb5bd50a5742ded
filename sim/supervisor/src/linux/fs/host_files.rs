//! The host's files, as a program sees them through its layout.
//!
//! A symbolic link resolves inside the node. The host's programs also depend on links that lead through
//! files which they cannot see, such as `/etc/alternatives`. Such a link is shortened if they can see its
//! final target, and otherwise appears as that target.

use super::{bytecode, mounts::KERNEL_DIRS};
use crate::{
    host::{self, Metadata},
    layout::{Layout, below, is_reports},
    linux::objects::errno_of,
    program::{DATA_DIR, PROJECT_DIR},
};
use nix::errno::Errno;
use std::{
    cell::RefCell,
    collections::BTreeMap,
    path::{Path, PathBuf},
};

#[derive(Clone)]
pub(super) enum HostEntry {
    /// A regular file or a directory, with its canonical path on the host.
    Real(PathBuf, Metadata),
    Link(String),
}

/// The entries that one boot of a program has found, by their paths in its layout.
#[derive(Default)]
pub(super) struct HostFiles(RefCell<BTreeMap<String, HostEntry>>);

/// Returns whether `path` belongs to the kernel, so that the host's must stay out of reach.
fn is_of_kernel(path: &Path) -> bool {
    KERNEL_DIRS.iter().any(|dir| path.starts_with(dir)) && !path.starts_with("/dev/shm")
}

/// Returns the absolute form of the `target` of the link at `path`, without resolving other links.
fn normalize(path: &str, target: &str) -> String {
    let mut result = PathBuf::new();
    for component in Path::new(path).with_file_name(target).components() {
        match component {
            std::path::Component::ParentDir => _ = result.pop(),
            _ => result.push(component),
        }
    }
    result.to_string_lossy().into_owned()
}

impl HostFiles {
    /// Looks up `path`. `is_generated` returns whether the node has a file of its own at a path.
    pub(super) fn find(
        &self,
        layout: &Layout,
        path: &str,
        is_generated: &dyn Fn(&str) -> bool,
    ) -> Result<HostEntry, Errno> {
        if let Some(known) = self.0.borrow().get(path) {
            return Ok(known.clone());
        }
        let on_host = layout
            .host_path(path)
            .filter(|_| !bytecode::is_hidden(path));
        let on_host = on_host.ok_or(Errno::ENOENT)?;
        let metadata = host::symlink_metadata(&on_host).map_err(errno_of)?;
        let (dir, name) = path.rsplit_once('/').unwrap_or_default();
        let entry = if layout.mounts.contains_key(path) {
            followed(&on_host)?
        } else if metadata.is_symlink() {
            link(layout, path, &on_host, is_generated)?
        } else {
            match self.find(layout, dir, is_generated)? {
                HostEntry::Real(dir, _) => visible(dir.join(name), metadata)?,
                HostEntry::Link(_) => followed(&on_host)?,
            }
        };
        self.0.borrow_mut().insert(path.to_string(), entry.clone());
        Ok(entry)
    }
}

fn visible(real: PathBuf, metadata: Metadata) -> Result<HostEntry, Errno> {
    if is_of_kernel(&real) || is_reports(&real) || !(metadata.is_file() || metadata.is_dir()) {
        Err(Errno::ENOENT)
    } else {
        Ok(HostEntry::Real(real, metadata))
    }
}

fn followed(on_host: &Path) -> Result<HostEntry, Errno> {
    let real = host::canonicalize(on_host).map_err(errno_of)?;
    visible(real, host::metadata(on_host).map_err(errno_of)?)
}

/// Returns what the program sees of the host's link `on_host`, which it finds at `path`.
fn link(
    layout: &Layout,
    path: &str,
    on_host: &Path,
    is_generated: &dyn Fn(&str) -> bool,
) -> Result<HostEntry, Errno> {
    let target = host::read_link(on_host).map_err(errno_of)?;
    let inside = normalize(path, &target);
    if layout.has_image || is_of_kernel(inside.as_ref()) || is_generated(&inside) {
        return Ok(HostEntry::Link(target));
    }
    let Ok(real) = host::canonicalize(on_host) else {
        return Ok(HostEntry::Link(target));
    };
    let real_of = |path: &str| host::canonicalize(&layout.host_path(path)?).ok();
    let is_kept = real_of(&inside).is_some_and(|found| {
        if target.starts_with('/') {
            // A link within an installation moves with it.
            found != real || !layout.is_moved_with(path, target.as_ref())
        } else {
            found == real
        }
    });
    if is_kept {
        return Ok(HostEntry::Link(target));
    }
    let shortened = layout.canonical(path);
    if shortened == path || real_of(&shortened) != Some(real) {
        return followed(on_host);
    }
    let in_copy = below(&shortened, PROJECT_DIR).map(|rest| format!("{DATA_DIR}/{rest}"));
    Ok(HostEntry::Link(in_copy.unwrap_or(shortened)))
}
