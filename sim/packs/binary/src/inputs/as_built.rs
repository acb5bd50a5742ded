//! Remembers what a program's sources contained when it was built, which most compilers do not record.
//!
//! The user's cache has one file for each program's path. A new build, or a `touch` of the program,
//! starts it afresh.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_input::atomic;
use squall_run::BuildInputs;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

const FORMAT: u64 = 1;

/// The known sources of one build of a program.
#[derive(Serialize, Deserialize)]
pub(super) struct AsBuilt {
    build: Build,
    /// The MD5 hash of each source in hexadecimal, by its canonical path.
    pub(super) sources: BTreeMap<PathBuf, String>,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct Build {
    format: u64,
    program: PathBuf,
    hash: String,
    modified: SystemTime,
}

impl AsBuilt {
    /// Returns what is known of `program`, which was written at the time `modified`.
    pub(super) fn load(program: &Path, modified: SystemTime) -> AsBuilt {
        let build = Build {
            format: FORMAT,
            program: program.to_path_buf(),
            hash: BuildInputs::state_of(program),
            modified,
        };
        let stored = place(program).and_then(|path| read(&path));
        let stored = stored.filter(|stored| stored.build == build);
        let sources = stored.map(|stored| stored.sources).unwrap_or_default();
        AsBuilt { build, sources }
    }

    /// Stores this, and forgets the programs that are gone. Without a usable cache, it does nothing.
    pub(super) fn save(&self) -> Option<()> {
        let path = place(&self.build.program)?;
        let dir = path.parent()?;
        fs::create_dir_all(dir).ok()?;
        for other in fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path()) {
            if read(&other).is_some_and(|stored| !stored.build.program.exists()) {
                _ = fs::remove_file(other);
            }
        }
        atomic::write(&path, serde_json::to_string(self).ok()?).ok()
    }
}

fn place(program: &Path) -> Option<PathBuf> {
    let name = Sha256::digest(program.as_os_str().as_encoded_bytes());
    let dir = squall_image::user_cache()?.join("squall/builds");
    Some(dir.join(hex::encode(&name[..16])))
}

fn read(path: &Path) -> Option<AsBuilt> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}
