//! The places at which a program sees the host's files.

use crate::{
    container::{HostedVolume, VolumeKind, VolumeMount},
    host,
    program::{COMMAND_DIR, DATA_DIR, INSTALL_DIR, PROJECT_DIR, Program, Project},
};
use squall_machine::VOLUMES_DIR;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The host's directories that every program can read.
const SYSTEM_DIRS: [&str; 5] = ["/bin", "/lib", "/lib64", "/sbin", "/usr"];

/// The host's public certificates and TLS settings, which every program can read if they exist.
const TLS_FILES: [&str; 7] = [
    "/etc/crypto-policies",
    "/etc/pki/ca-trust",
    "/etc/pki/tls/certs",
    "/etc/pki/tls/openssl.cnf",
    "/etc/ssl/cert.pem",
    "/etc/ssl/certs",
    "/etc/ssl/openssl.cnf",
];

/// The directory in a layout that has the host's files with which shared volumes start.
pub(crate) const SHARED_SEEDS: &str = "/opt/squall/shared";

/// The file name of the library that the Antithesis SDKs load. Squall supplies it in every directory.
pub(crate) const SDK_LIBRARY: &str = "libvoidstar.so";

pub(crate) fn is_sdk_library(path: &str) -> bool {
    path.strip_suffix(SDK_LIBRARY)
        .is_some_and(|dir| dir.is_empty() || dir.ends_with('/'))
}

/// Returns whether the host's files at this mount point are part of the root of the host's programs.
pub(crate) fn is_system_path(at: &str) -> bool {
    SYSTEM_DIRS.contains(&at) || TLS_FILES.contains(&at)
}

/// Returns the path in a layout of the host's files with which `volume` starts. That of a shared volume
/// is the same on all nodes.
pub(crate) fn seed_path(volume: &VolumeMount) -> String {
    match &volume.kind {
        VolumeKind::Shared(name) | VolumeKind::Hosted(HostedVolume { name, .. }) => {
            format!("{SHARED_SEEDS}/{name}")
        }
        VolumeKind::Disk | VolumeKind::Memory => volume.at.trim_end_matches('/').to_string(),
    }
}

/// Returns the directory of a node's disk that holds its volume at the mount point `at`.
pub fn disk_dir(at: &str, has_image: bool) -> String {
    let at = at.trim_end_matches('/');
    match below(at, DATA_DIR) {
        _ if has_image => at.trim_start_matches('/').to_string(),
        Some(rest) => rest.to_string(),
        None => format!("{VOLUMES_DIR}{at}"),
    }
}

/// Returns the host's files that `program` names, with their paths in its layout.
fn given_mounts(program: &Program) -> impl Iterator<Item = (String, &Path)> {
    let own = program.mounts.iter();
    let own = own.map(|(at, path)| (at.trim_end_matches('/').to_string(), path.as_path()));
    let project = program.project.iter().flat_map(|it| {
        let places = it.original_path().into_iter().chain([PROJECT_DIR]);
        places.map(|at| (at.to_string(), it.root.as_path()))
    });
    let volumes = program.container.volumes.iter();
    let seeds = volumes.filter_map(|it| Some((seed_path(it), it.from.as_deref()?)));
    own.chain(project).chain(seeds)
}

/// The host's files around an executable, and the place at which its program sees them.
#[non_exhaustive]
pub struct Installation {
    /// The mount point, and the host's directory.
    pub mount: (String, PathBuf),
    /// The path at which the program sees the directory of its executable.
    pub bin: String,
    executable: PathBuf,
}

impl Installation {
    /// Describes the installation of the host's `executable` at `place`, as for [`INSTALL_DIR`].
    pub fn of(executable: &Path, place: &str) -> Installation {
        let executable = installed_path(executable).unwrap_or_else(|| executable.into());
        let dir = executable.parent().unwrap_or(Path::new("/"));
        let (mount, bin) = match (dir.file_name().and_then(|name| name.to_str()), dir.parent()) {
            (Some(bin @ ("bin" | "sbin")), Some(prefix)) => ((place.into(), prefix.into()), bin),
            _ => ((format!("{place}/bin"), dir.into()), "bin"),
        };
        Installation {
            bin: format!("{place}/{bin}"),
            mount,
            executable,
        }
    }

    /// Returns the host's directory that has the executable.
    pub fn dir(&self) -> &Path {
        self.executable.parent().unwrap_or(Path::new("/"))
    }
}

pub(crate) struct Layout {
    /// True if the program sees only the files that it names.
    pub(crate) has_image: bool,
    /// The path at which the program sees its executable.
    pub(crate) executable: String,
    /// Like `executable`, but with the name of the link through which it was given, if any. Some
    /// programs choose their mode by this name.
    pub(crate) command: String,
    /// The host's path for each mount point. Mount points have no trailing slash.
    pub(crate) mounts: BTreeMap<String, PathBuf>,
}

impl Layout {
    pub(crate) fn new(program: &Program) -> Layout {
        if program.container.image.is_some() {
            let executable = program.executable.to_string_lossy().into_owned();
            return Layout {
                has_image: true,
                command: executable.clone(),
                executable,
                mounts: given_mounts(program)
                    .map(|(at, path)| (at, path.into()))
                    .collect(),
            };
        }
        let is_taken = |(at, _): &(String, _)| matches!(below(at, INSTALL_DIR), Some("" | "bin"));
        let place = if program.mounts.iter().any(is_taken) {
            COMMAND_DIR
        } else {
            INSTALL_DIR
        };
        let own = Installation::of(&program.executable, place);
        let (real, dir, bin) = (&*own.executable, own.dir(), &own.bin);
        let installation = (own.mount.0.clone(), own.mount.1.as_path());
        let tls = TLS_FILES
            .into_iter()
            .filter(|path| host::exists(path.as_ref()));
        let system = SYSTEM_DIRS.into_iter().chain(tls);
        let system = system.map(|path| (path.to_string(), Path::new(path)));
        let mounts = system.chain([installation]).chain(given_mounts(program));
        let name = real.file_name().unwrap_or_default().to_string_lossy();
        let executable = format!("{bin}/{name}");
        let mut layout = Layout {
            has_image: false,
            command: executable.clone(),
            executable,
            mounts: mounts.map(|(at, path)| (at, path.to_path_buf())).collect(),
        };
        let link = program.executable.file_name().unwrap_or_default();
        let command = format!("{bin}/{}", link.to_string_lossy());
        match host::canonicalize(&dir.join(link)) {
            Ok(target) if target != real => return layout,
            Ok(_) => {}
            Err(_) => _ = layout.mounts.insert(command.clone(), real.to_path_buf()),
        }
        Layout { command, ..layout }
    }

    /// Returns the path at which the program sees the host's canonical path `real`. The mount that
    /// contains the path `near` is preferred.
    fn visible_path(&self, real: &Path, near: &str) -> Option<String> {
        let mounts = || self.mounts.iter().rev();
        let preferred = mounts().find(|(at, _)| below(near, at).is_some());
        preferred
            .into_iter()
            .chain(mounts())
            .find_map(|(at, root)| {
                let rest = real
                    .strip_prefix(host::canonicalize(root).ok()?)
                    .ok()?
                    .to_str()?;
                Some(format!("{at}/{rest}").trim_end_matches('/').to_string())
            })
    }

    /// Returns `path` with the host's symbolic links resolved, if the program can see their target.
    pub(crate) fn canonical(&self, path: &str) -> String {
        let real = self
            .host_path(path)
            .and_then(|path| host::canonicalize(&path).ok());
        let visible = real.and_then(|real| self.visible_path(&real, path));
        visible.unwrap_or_else(|| path.to_string())
    }

    /// Returns the path at which the program sees the interpreter that a `#!` line names.
    /// Installers such as pip write the host's path there, which may be mounted elsewhere.
    pub(crate) fn interpreter(&self, name: &str) -> String {
        let translated = || {
            let path = Some(Path::new(name)).filter(|path| path.is_absolute())?;
            let real = host::canonicalize(path.parent()?)
                .ok()?
                .join(path.file_name()?);
            self.visible_path(&real, &self.command)
        };
        match self.host_path(name) {
            _ if self.has_image => None,
            Some(file) if host::exists(&file) => None,
            _ => translated(),
        }
        .unwrap_or_else(|| name.to_string())
    }

    /// Returns whether the mount that contains `path` shows the host's path `real` at another place.
    pub(crate) fn is_moved_with(&self, path: &str, real: &Path) -> bool {
        let mount = self
            .mounts
            .iter()
            .rfind(|(at, _)| below(path, at).is_some());
        mount.is_some_and(|(at, root)| real.starts_with(root) && root != Path::new(at))
    }

    /// Returns the host's path for a normalized, absolute `path`, unless no mount contains it.
    pub(crate) fn host_path(&self, path: &str) -> Option<PathBuf> {
        if is_sdk_library(path) {
            return None;
        }
        // The longest mount point that contains the path is the last one in the map's order.
        let mut mounts = self.mounts.iter().rev();
        mounts.find_map(|(at, root)| match below(path, at)? {
            "" => Some(root.clone()),
            rest => Some(root.join(rest)),
        })
    }
}

/// Returns the canonical path of `executable`. The interpreter of a Python virtual environment is a
/// link that must stay in its environment, so that it finds the packages there.
fn installed_path(executable: &Path) -> Option<PathBuf> {
    let absolute = host::absolute(executable).ok()?;
    let dir = host::canonicalize(absolute.parent()?).ok()?;
    if host::exists(&dir.with_file_name("pyvenv.cfg")) {
        Some(dir.join(absolute.file_name()?))
    } else {
        host::canonicalize(&absolute).ok()
    }
}

/// Returns the names that the copy of `project` gets from the directory at `path`, which is below
/// [`PROJECT_DIR`]. They are joined by slashes.
pub(crate) fn project_listing(project: &Project, path: &str) -> Option<String> {
    let dir = Path::new(below(path, PROJECT_DIR)?);
    let mut names = host::list(&project.root.join(dir)).ok()?;
    names.retain(|name| {
        let path = dir.join(name);
        !project.excluded.iter().any(|it| path == Path::new(it))
            && !is_reports(&project.root.join(path))
    });
    Some(names.join("/"))
}

/// Returns the part of `path` below `dir`, which is empty if they are the same.
pub(crate) fn below<'p>(path: &'p str, dir: &str) -> Option<&'p str> {
    match path.strip_prefix(dir.trim_end_matches('/'))? {
        "" => Some(""),
        rest => rest.strip_prefix('/'),
    }
}

/// Returns whether the host's directory `dir` holds Squall's saved runs and nothing else. It appears
/// in a project between two runs that must be the same.
pub(crate) fn is_reports(dir: &Path) -> bool {
    let is_ours = |name: &String| {
        ["runs", "latest", "tests"].contains(&name.as_str()) || name.starts_with('.')
    };
    // `reports` stays visible if it also has other files, such as JUnit XML.
    if ["reports/runs", "reports/latest"]
        .iter()
        .any(|it| dir.ends_with(it))
    {
        let names = dir
            .parent()
            .and_then(|it| host::list(it).ok())
            .unwrap_or_default();
        return ["runs", "latest"]
            .iter()
            .all(|own| names.iter().any(|it| it == own));
    }
    dir.ends_with("reports")
        && host::metadata(&dir.join("runs")).is_ok_and(|it| it.is_dir())
        && host::list(dir).is_ok_and(|names| names.iter().all(is_ours))
}
