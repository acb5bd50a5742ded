//! Identifies the running build, so that results of different builds are not mixed.

use crate::{process, stamp::Stamp};
use sha2::{Digest, Sha256};
use std::{
    fs,
    process::{Command, Stdio},
    sync::LazyLock,
};

/// The commit of Squall that this library was built from, or `unknown`. Outside release builds, it
/// can be an earlier commit of the same checkout.
pub const COMMIT: &str = env!("SQUALL_COMMIT");

/// The URL of the git repository that this library was built from. It is empty if unknown.
pub const ORIGIN_URL: &str = env!("SQUALL_ORIGIN_URL");

/// The SHA-256 hash of Squall's `Cargo.lock`.
pub(crate) const LOCK_HASH: &str = env!("SQUALL_LOCK");

/// The Cargo profile and its optimisation level, on which the cost of a run depends.
pub(crate) const PROFILE: &str = env!("SQUALL_PROFILE");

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
        let stamp = Stamp::of_binary();
        if let Some(stamp) = stamp
            && let Some(fingerprint) = source_fingerprint(stamp)
        {
            return BuildInfo {
                fingerprint,
                commit: stamp.commit.to_string(),
                has_fallback_commit: false,
            };
        }
        let commit = if stamp.is_some() {
            None
        } else {
            checked_out_commit()
        };
        BuildInfo {
            fingerprint: match fs::read(process::executable()) {
                Ok(bytes) => hex::encode(Sha256::digest(bytes)),
                Err(_) => LOCK_HASH.to_string(),
            },
            has_fallback_commit: commit.is_some(),
            commit: commit.unwrap_or_else(|| "unknown".to_string()),
        }
    });
    &CURRENT
}

/// Returns a hash that identifies Squall's sources. Returns `None` if this crate was built from a
/// package whose git commit is unknown.
fn source_fingerprint(stamp: Stamp) -> Option<String> {
    // All packages of one version are made from the same commit.
    let release = format!("{} {} {LOCK_HASH}", env!("CARGO_PKG_VERSION"), stamp.commit);
    let of_release = || {
        stamp
            .known_commit()
            .map(|_| hex::encode(Sha256::digest(release)))
    };
    stamp.sources.map(str::to_string).or_else(of_release)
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
