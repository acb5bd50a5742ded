//! The places at which a program sees the host's files.

use crate::program::{INSTALL_DIR, Program};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The host's directories that every program can read.
const SYSTEM_DIRS: [&str; 5] = ["/bin", "/lib", "/lib64", "/sbin", "/usr"];

pub(crate) struct Layout {
    /// The path at which the program sees its executable.
    pub(crate) executable: String,
    /// The host's path for each mount point. Mount points have no trailing slash.
    pub(crate) mounts: BTreeMap<String, PathBuf>,
}

impl Layout {
    pub(crate) fn new(program: &Program) -> Layout {
        let real = program.executable.canonicalize();
        let real = real.as_deref().unwrap_or(&program.executable);
        let dir = real.parent().unwrap_or(Path::new("/"));
        let (installation, bin) =
            match (dir.file_name().and_then(|name| name.to_str()), dir.parent()) {
                (Some(bin @ ("bin" | "sbin")), Some(prefix)) => {
                    ((INSTALL_DIR.to_string(), prefix), bin)
                }
                _ => ((format!("{INSTALL_DIR}/bin"), dir), "bin"),
            };
        let system = SYSTEM_DIRS.map(|dir| (dir.to_string(), Path::new(dir)));
        let own = program.mounts.iter();
        let own = own.map(|(at, path)| (at.trim_end_matches('/').to_string(), path.as_path()));
        let mounts = system.into_iter().chain([installation]).chain(own);
        let name = real.file_name().unwrap_or_default().to_string_lossy();
        Layout {
            executable: format!("{INSTALL_DIR}/{bin}/{name}"),
            mounts: mounts.map(|(at, path)| (at, path.to_path_buf())).collect(),
        }
    }

    /// Returns the host's path for a normalized, absolute `path`, unless no mount contains it.
    pub(crate) fn host_path(&self, path: &str) -> Option<PathBuf> {
        // The longest mount point that contains the path is the last one in the map's order.
        let mut mounts = self.mounts.iter().rev();
        mounts.find_map(|(at, root)| match below(path, at)? {
            "" => Some(root.clone()),
            rest => Some(root.join(rest)),
        })
    }
}

/// Returns the part of `path` below `dir`, which is empty if they are the same.
pub(crate) fn below<'p>(path: &'p str, dir: &str) -> Option<&'p str> {
    match path.strip_prefix(dir.trim_end_matches('/'))? {
        "" => Some(""),
        rest => rest.strip_prefix('/'),
    }
}
