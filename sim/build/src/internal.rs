//! Items for Squall's own crates. They are not part of the API, and may change in any release.

use crate::Origin;

/// Sets `SQUALL_ORIGIN_URL` and `SQUALL_COMMIT` for the package being built. A missing URL is empty,
/// and a missing commit is `unknown`.
pub fn record(origin: &Origin) {
    let url = origin.url.as_deref().unwrap_or_default();
    println!("cargo::rustc-env=SQUALL_ORIGIN_URL={url}");
    let commit = origin.commit.as_deref().unwrap_or("unknown");
    println!("cargo::rustc-env=SQUALL_COMMIT={commit}");
}

/// Returns whether the profile is `release`, or inherits from it.
pub fn is_release() -> bool {
    std::env::var("PROFILE").is_ok_and(|profile| profile == "release")
}
