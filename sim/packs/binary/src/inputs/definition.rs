//! The other files from which a system file takes its definition, such as Compose files.
//!
//! The hash of the system file covers what they resolve to. As inputs, they name the file that changed.

use crate::file::SystemFile;
use sha2::{Digest, Sha256};
use squall_machine::internal::inputs::{Aspect, HostView, Observation};
use squall_supervisor::internal::withheld_files;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

/// The path of the input whose state lists the files, so that a further one is noticed.
const LIST: &str = "files";

/// The canonical path of each file, by its path from the directory of the system file.
pub(super) struct Definition(BTreeMap<String, PathBuf>);

impl Definition {
    pub(super) fn of(file: &SystemFile) -> Definition {
        let dir = file.dir.join(".").canonicalize().unwrap_or_default();
        let paths = file.document.compose_inputs();
        let paths = paths.filter_map(|it| it.canonicalize().ok().filter(|it| it.is_file()));
        Definition(paths.map(|it| (relative(&it, &dir), it)).collect())
    }
}

fn relative(path: &Path, dir: &Path) -> String {
    let mut bases = dir.ancestors().enumerate();
    match bases.find_map(|(up, base)| Some((up, path.strip_prefix(base).ok()?))) {
        Some((0, rest)) => format!("./{}", rest.display()),
        Some((up, rest)) => format!("{}{}", "../".repeat(up), rest.display()),
        None => path.display().to_string(),
    }
}

impl HostView for Definition {
    fn observe(&self, key: &str) -> Option<Observation> {
        let state = match Aspect::of(key) {
            (Aspect::Definition, LIST) => Vec::from_iter(self.0.keys().cloned()).join(", "),
            (Aspect::Definition, name) => {
                let path = self.0.get(name)?;
                let hash = Sha256::digest(fs::read(path).ok()?);
                match withheld_files().contains(path) {
                    true => format!("checksum {:02x}", hash[0]),
                    false => format!("sha256:{}", hex::encode(hash)),
                }
            }
            _ => return None,
        };
        Some(Observation {
            state,
            file: None,
            stable_since: None,
        })
    }

    fn implied(&self) -> Vec<String> {
        let list = (!self.0.is_empty()).then_some(LIST);
        let names = self.0.keys().map(String::as_str).chain(list);
        names.map(|it| Aspect::Definition.key(it)).collect()
    }
}
