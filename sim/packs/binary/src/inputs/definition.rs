//! The files and variables from which a system file takes its definition, such as Compose files.
//!
//! The hash of the system file covers what they resolve to. As inputs, they name the file that changed.

use crate::file::SystemFile;
use sha2::{Digest, Sha256};
use squall_machine::inputs::{Aspect, HostView, Observation};
use squall_supervisor::withheld_files;
use std::{
    collections::BTreeMap,
    env, fs,
    path::{Path, PathBuf},
};

/// The path of the input whose state lists the files, so that a further one is noticed.
const LIST: &str = "files";

pub(super) struct Definition {
    /// The canonical path of each file, by its path from the directory of the system file.
    files: BTreeMap<String, PathBuf>,
    /// The hash of the values that no report stores, by `$NAME`.
    secrets: BTreeMap<String, Sha256>,
}

impl Definition {
    pub(super) fn of(file: &SystemFile) -> Definition {
        let dir = file.dir.join(".").canonicalize().unwrap_or_default();
        let paths = file.document.compose_inputs();
        let paths = paths.filter_map(|it| it.canonicalize().ok().filter(|it| it.is_file()));
        let files = paths.map(|it| (relative(&it, &dir), it)).collect();
        let inherited = file.document.test.iter().flat_map(|it| &it.inherit);
        let inherited = (inherited.flat_map(|it| &it.0))
            .map(|name| (name.0.clone(), env::var(&name.0).unwrap_or_default()));
        let mut secrets = BTreeMap::<_, Sha256>::new();
        for (name, value) in file.document.service_secrets().cloned().chain(inherited) {
            // Services may give one name different values.
            let hash = secrets.entry(format!("${name}")).or_default();
            hash.update(Sha256::digest(value));
        }
        Definition { files, secrets }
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
        let (state, secret_hash) = match Aspect::of(key) {
            (Aspect::Definition, LIST) => {
                (Vec::from_iter(self.files.keys().cloned()).join(", "), None)
            }
            // The system's environment has the checksums.
            (Aspect::Definition, name) if self.secrets.contains_key(name) => (
                "secret".to_string(),
                Some(self.secrets[name].clone().finalize()),
            ),
            (Aspect::Definition, name) => {
                let path = self.files.get(name)?;
                let hash = Sha256::digest(fs::read(path).ok()?);
                if withheld_files().contains(path) {
                    (format!("checksum {:02x}", hash[0]), Some(hash))
                } else {
                    (format!("sha256:{}", hex::encode(hash)), None)
                }
            }
            _ => return None,
        };
        Some(Observation {
            state,
            file: None,
            stable_since: None,
            secret_hash: secret_hash.map(Into::into),
        })
    }

    fn implied(&self) -> Vec<String> {
        let list = (!self.files.is_empty()).then_some(LIST);
        let names = self.files.keys().chain(self.secrets.keys());
        let names = names.map(String::as_str).chain(list);
        names.map(|it| Aspect::Definition.key(it)).collect()
    }
}
