//! Identifies the running build, so that results of different builds are not mixed.

use crate::process;
use sha2::{Digest, Sha256};
use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
    sync::LazyLock,
};

/// The commit of Squall that this library was built from, or `unknown`.
pub const COMMIT: &str = env!("SQUALL_COMMIT");

/// The URL of the git repository that this library was built from. It is empty if unknown.
pub const ORIGIN_URL: &str = env!("SQUALL_ORIGIN_URL");

/// The SHA-256 hash of Squall's `Cargo.lock`.
pub(crate) const LOCK_HASH: &str = env!("SQUALL_LOCK");

/// The SHA-256 hash of all of Squall's sources. It is absent if this crate was built from a
/// package, which cannot see the sources of the other crates.
const SOURCE_HASH: Option<&str> = option_env!("SQUALL_SOURCE");

/// The identity of a build.
#[derive(Debug)]
pub struct BuildInfo {
    /// A SHA-256 hash that differs between builds of different code.
    ///
    /// The `squall` binary derives it from its sources, so it is the same on every machine. Any
    /// other program hashes its own executable.
    pub fingerprint: String,
    /// For `squall`, the commit that it was built from. For a custom harness, the commit that is
    /// checked out in the current directory. It is `unknown` if there is none.
    pub commit: String,
    /// True if `commit` was read from the git checkout in the current directory, and `fingerprint`
    /// is a hash of the executable. In that case, two builds of the same sources can have different
    /// fingerprints.
    pub has_fallback_commit: bool,
}

/// Returns the identity of the running program. The first call may read the whole executable.
pub fn current() -> &'static BuildInfo {
    static CURRENT: LazyLock<BuildInfo> = LazyLock::new(|| {
        let started_as = std::env::args_os().next().unwrap_or_default();
        let is_squall = Path::new(&started_as).ends_with("squall");
        if let Some(fingerprint) = source_fingerprint().filter(|_| is_squall) {
            return BuildInfo {
                fingerprint,
                commit: COMMIT.to_string(),
                has_fallback_commit: false,
            };
        }
        let commit = if is_squall {
            None
        } else {
            checked_out_commit()
        };
        BuildInfo {
            fingerprint: match fs::read(process::executable()) {
                Ok(bytes) => hex::encode(Sha256::digest(bytes)),
                Err(_) => SOURCE_HASH.unwrap_or(LOCK_HASH).to_string(),
            },
            has_fallback_commit: commit.is_some(),
            commit: commit.unwrap_or_else(|| "unknown".to_string()),
        }
    });
    &CURRENT
}

/// Returns a hash that identifies Squall's sources. Returns `None` if this crate was built from a
/// package whose git commit is unknown.
fn source_fingerprint() -> Option<String> {
    // All packages of one version are made from the same commit.
    let release = format!("{} {COMMIT} {LOCK_HASH}", env!("CARGO_PKG_VERSION"));
    let of_release = || (COMMIT != "unknown").then(|| hex::encode(Sha256::digest(release)));
    SOURCE_HASH.map(str::to_string).or_else(of_release)
}

/// Returns the git commit that is checked out in the current directory.
pub fn checked_out_commit() -> Option<String> {
    let output = Command::new("git")
        .args(["rev-parse", "HEAD"])
        .stderr(Stdio::null())
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_string())
        .filter(|commit| !commit.is_empty())
}
