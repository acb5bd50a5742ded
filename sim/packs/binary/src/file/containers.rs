//! Describes a system file's containers to the user.

use super::{SystemFile, shared_mounts};
use std::collections::BTreeSet;

/// Returns the name of each role, with the keys that it gets from Compose files, in YAML.
pub fn resolved_roles(file: &SystemFile) -> Vec<(String, String)> {
    let roles = file.document.resolved_roles();
    roles
        .map(|(name, keys)| (name.to_string(), keys.to_string()))
        .collect()
}

/// Returns a warning if the roles are copies of Compose services that have changed since.
pub fn stale_copy_warning(file: &SystemFile) -> Option<String> {
    file.document.stale_copy_warning(&file.dir)
}

/// Returns a note on each volume that a role can write, although its disk faults do not reach it.
pub fn volume_notes(file: &SystemFile) -> Vec<String> {
    let (kinds, mut notes) = (file.document.kinds(), BTreeSet::new());
    for kind in &kinds {
        for mount in shared_mounts(&kinds, kind)
            .iter()
            .filter(|it| it.lacks_faults)
        {
            let (name, role) = (mount.name, kind.role.as_deref().unwrap_or_default());
            notes.insert(match mount.home.and_then(|it| it.kind.role.as_ref()) {
                Some(home) => format!(
                    "the volume `{name}` has the disk faults of `{home}`, but not those of `{role}`, \
                     which can also write to it."
                ),
                None => format!("the volume `{name}` has no disk faults, because no single node has it on its disk."),
            });
        }
    }
    Vec::from_iter(notes)
}
