//! Translates `volumes`, `tmpfs`, `secrets` and `configs` into the `volumes` and `mounts` of roles.

use super::{remarks::Remarks, services::Service};
use crate::{
    launch::source_of,
    read::{FileKind, Files, Project, Value, clean},
};
use serde_yaml::{Mapping, Value as Yaml};
use std::path::{Path, PathBuf};

/// The directories whose contents belong to a running kernel.
const KERNEL_DIRS: [&str; 3] = ["/dev", "/proc", "/sys"];

#[derive(PartialEq)]
enum Source {
    Anonymous,
    Memory,
    Named(String),
    /// An absolute path on the host.
    Host(PathBuf),
}

struct Mount<'p> {
    service: &'p str,
    /// The number of nodes that have this mount.
    nodes: u32,
    target: String,
    source: Source,
    is_read_only: bool,
}

/// The mounts of all services.
pub(super) struct Mounts<'p> {
    all: Vec<Mount<'p>>,
    files: &'p Files,
    /// Returns a path of the host as the system file must write it.
    show: &'p dyn Fn(&Path) -> String,
}

impl<'p> Mounts<'p> {
    pub(super) fn new(files: &'p Files, show: &'p dyn Fn(&Path) -> String) -> Mounts<'p> {
        Mounts {
            all: Vec::new(),
            files,
            show,
        }
    }

    pub(super) fn add(
        &mut self,
        project: &Project,
        service: &Service<'p>,
        remarks: &mut Remarks,
    ) -> Result<(), String> {
        let mut add = |target: &str, source, is_read_only| {
            let target = clean(target.as_ref()).display().to_string();
            self.all.push(Mount {
                service: service.name,
                nodes: service.count,
                target,
                source,
                is_read_only,
            });
        };
        for entry in service.value.entries_at("volumes")? {
            if let Some(source) = remarks.check(source(project, entry)) {
                add(&entry.key, source, entry.flag_at("read_only", false)?);
            }
        }
        for item in service.value.items_at("tmpfs") {
            let (target, options) = item.text()?.split_once(':').unwrap_or((item.text()?, ""));
            if !target.starts_with('/') {
                return Err(item.expected("an absolute path"));
            }
            if !options.is_empty() {
                remarks.ignore("tmpfs options", service.name);
            }
            add(target, Source::Memory, false);
        }
        for section in ["secrets", "configs"] {
            for grant in service.value.entries_at(section)? {
                if let Some(file) = source_of(project, section, grant)?.get("file") {
                    // The file of a secret has been read already.
                    if section == "configs" && project.files.kind_of(&file.path()?).is_none() {
                        return Err(file.expected("an existing file"));
                    }
                    add(&grant.key, host_source(project, file)?, true);
                }
            }
        }
        Ok(())
    }

    /// Returns the `volumes` and the `mounts` of a service's role.
    pub(super) fn of(&self, service: &str, remarks: &mut Remarks) -> (Mapping, Mapping) {
        let (mut volumes, mut mounts) = (Mapping::new(), Mapping::new());
        for mount in self.all.iter().filter(|it| it.service == service) {
            let target = Yaml::from(mount.target.as_str());
            let volume = match (self.shared_name(mount), self.contents(mount, remarks)) {
                _ if mount.source == Source::Memory => "memory".into(),
                (None, None) if !mount.is_read_only => "disk".into(),
                (None, Some(path)) if mount.is_read_only => {
                    mounts.insert(target, path.into());
                    continue;
                }
                (shared, from) => {
                    let keys = [
                        ("shared", shared.map(Yaml::from)),
                        ("from", from.map(Yaml::from)),
                        ("read_only", mount.is_read_only.then_some(Yaml::Bool(true))),
                    ];
                    Yaml::Mapping(
                        keys.into_iter()
                            .filter_map(|(key, it)| Some((key.into(), it?)))
                            .collect(),
                    )
                }
            };
            volumes.insert(target, volume);
        }
        (volumes, mounts)
    }

    /// Returns the host's path with whose files a mount starts.
    fn contents(&self, mount: &Mount<'_>, remarks: &mut Remarks) -> Option<String> {
        let Source::Host(path) = &mount.source else {
            return None;
        };
        let shown = (self.show)(path);
        let is_missing = self.files.kind_of(path).is_none();
        let mut users = self.all.iter().filter(|other| other.source == mount.source);
        let stays_empty = is_missing && users.all(|other| other.is_read_only);
        for other in self
            .all
            .iter()
            .filter(|it| it.service != mount.service && !it.is_read_only)
        {
            if let Source::Host(written) = &other.source
                && written != path
                && (written.starts_with(path) || path.starts_with(written))
            {
                if stays_empty {
                    remarks.reject(format!(
                        "`{}` would always find {shown} empty: it does not exist, and what `{}` \
                         writes to {} is not shared. Mount exactly {shown} in `{1}` too, or create it",
                        mount.service,
                        other.service,
                        (self.show)(written)
                    ));
                }
                remarks.note(format!("other services do not see what `{}` writes to {}, unless they mount exactly that path.", other.service, (self.show)(written)));
            }
        }
        if is_missing {
            remarks.note(format!(
                "{shown} does not exist, so runs use a new volume until it appears."
            ));
            return None;
        }
        Some(shown)
    }

    /// Returns the name of the shared volume, if several nodes mount the source and one can change it.
    fn shared_name(&self, mount: &Mount<'_>) -> Option<String> {
        let name = short_name(&mount.source)?;
        let users = || self.all.iter().filter(|it| it.source == mount.source);
        if (users().count() == 1 && mount.nodes == 1) || users().all(|it| it.is_read_only) {
            return None;
        }
        let mut namesakes = self
            .all
            .iter()
            .filter(|it| short_name(&it.source).as_ref() == Some(&name));
        Some(match namesakes.position(|it| it.source == mount.source)? {
            0 => name,
            index => format!("{name}--{index}"),
        })
    }
}

/// Returns a name without two dashes in a row, for a source that can be shared.
fn short_name(source: &Source) -> Option<String> {
    let text = match source {
        Source::Anonymous | Source::Memory => return None,
        Source::Named(name) => name.clone(),
        Source::Host(path) => path.file_name()?.to_string_lossy().into_owned(),
    };
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let name = Vec::from_iter(words.filter(|it| !it.is_empty())).join("-");
    Some(if (1..=64).contains(&name.len()) {
        name
    } else {
        "volume".to_string()
    })
}

fn source(project: &Project, entry: &Value) -> Result<Source, String> {
    let kind = entry.required("type")?;
    match (kind.text()?, entry.text_at("source")?) {
        ("tmpfs", _) => Ok(Source::Memory),
        ("bind", _) => host_source(project, entry.required("source")?),
        ("volume", None) => Ok(Source::Anonymous),
        ("volume", Some(name)) => {
            let declared = source_of(project, "volumes", entry)?;
            match declared.get("driver_opts.device") {
                Some(device) => Err(device
                    .problem("is not supported: use a bind mount, a `tmpfs` or a plain volume")),
                None => Ok(Source::Named(
                    declared.text_at("name")?.unwrap_or(name).to_string(),
                )),
            }
        }
        _ => Err(kind.expected("`volume`, `bind` or `tmpfs`")),
    }
}

fn host_source(project: &Project, value: &Value) -> Result<Source, String> {
    let path = clean(&(project.files.absolute)(&value.path()?).map_err(|it| value.error(it))?);
    let is_special = path.extension().is_some_and(|it| it == "sock")
        || path.parent().is_none()
        || KERNEL_DIRS.iter().any(|it| path.starts_with(it))
        || project.files.kind_of(&path) == Some(FileKind::Special);
    if is_special {
        return Err(value.error(format!(
            "{} cannot be mounted: a node has no access to the host's sockets, devices or kernel",
            path.display()
        )));
    }
    Ok(Source::Host(path))
}
