//! Records the commit, the profile and the hash of the lock file. The `squall` binary adds the hash
//! of the sources, so that an edit elsewhere does not rebuild this crate.

use hmac_sha256::Hash as Sha256;
use squall_build::Origin;
use std::{env, fs};

fn main() {
    let package = squall_build::manifest_dir();
    let workspace = Origin::workspace_of(&package);
    let lock = workspace.unwrap_or(package).join("Cargo.lock");
    println!("cargo::rerun-if-changed={}", lock.display());
    let lock_hash = hex::encode(Sha256::hash(&fs::read(lock).unwrap_or_default()));
    println!("cargo::rustc-env=SQUALL_LOCK={lock_hash}");

    squall_build::record(&Origin::of_build());
    let profile = ["PROFILE", "OPT_LEVEL"].map(|name| env::var(name).unwrap_or_default());
    println!("cargo::rustc-env=SQUALL_PROFILE={}", profile.join(" "));
}
