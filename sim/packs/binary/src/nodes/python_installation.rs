//! Finds the directories that a Python interpreter needs at their paths on the host.

use crate::nodes::interpreter::entry_starting_with;
use serde_json::Value as Json;
use squall_supervisor::host;
use std::path::{Path, PathBuf};

/// Returns `PREFIX` for `PREFIX/bin/program`, if it is a Python installation or a virtual environment.
pub(crate) fn prefix_of(program: &Path) -> Option<&Path> {
    let prefix = program
        .parent()
        .filter(|it| it.ends_with("bin"))?
        .parent()?;
    packages(prefix).map(|_| prefix)
}

pub(crate) fn is_virtual(prefix: &Path) -> bool {
    host::is_file(&prefix.join("pyvenv.cfg"))
}

fn packages(prefix: &Path) -> Option<PathBuf> {
    let lib = prefix.join("lib");
    Some(
        lib.join(entry_starting_with(&lib, "python")?)
            .join("site-packages"),
    )
}

/// Returns the directory of `pip install --user`, if it has packages.
pub(crate) fn user_base() -> Option<PathBuf> {
    Some(Path::new(&host::variable("HOME")?).join(".local")).filter(|it| packages(it).is_some())
}

/// Returns `prefix`, the installation from which it was created, and its editable packages.
pub(crate) fn directories(prefix: &Path) -> Vec<PathBuf> {
    let config = host::read_to_string(&prefix.join("pyvenv.cfg")).unwrap_or_default();
    let settings = config.lines().filter_map(|line| line.split_once('='));
    let homes = settings
        .filter(|it| it.0.trim() == "home")
        .map(|it| Path::new(it.1.trim()).join("python3"));
    let interpreters = homes.chain(host::canonicalize(&prefix.join("bin/python3")));
    let mut all = vec![prefix.to_path_buf()];
    all.extend(interpreters.filter_map(|it| prefix_of(&it).map(Path::to_path_buf)));
    all.extend(packages(prefix).iter().flat_map(|it| editable_sources(it)));
    all.retain(|it| it.is_absolute() && host::metadata(it).is_ok_and(|it| it.is_dir()));
    all
}

/// Returns the lines of the `.pth` files in `packages`, and the origins of packages with import hooks.
fn editable_sources(packages: &Path) -> Vec<PathBuf> {
    let names = host::list(packages).unwrap_or_default();
    let has_hooks = names.iter().any(|it| it.contains("editable"));
    let read = |path: &str| host::read_to_string(&packages.join(path)).unwrap_or_default();
    let mut all = Vec::new();
    for name in names {
        if name.ends_with(".pth") {
            all.extend(read(&name).lines().map(|it| PathBuf::from(it.trim_end())));
        } else if has_hooks
            && name.ends_with(".dist-info")
            && let Ok(origin) =
                serde_json::from_str::<Json>(&read(&format!("{name}/direct_url.json")))
            && origin["dir_info"]["editable"] == true
        {
            all.extend(
                origin["url"]
                    .as_str()
                    .and_then(|it| it.strip_prefix("file://"))
                    .map(PathBuf::from),
            );
        }
    }
    all
}
