//! Items for Squall's own crates. They are not part of the API, and may change in any release.

use crate::Origin;
pub use crate::origin::is_release;

/// Sets `SQUALL_ORIGIN_URL` and `SQUALL_COMMIT` for the package being built. A missing URL is empty,
/// and a missing commit is `unknown`.
pub fn record(origin: &Origin) {
    let url = origin.url.as_deref().unwrap_or_default();
    println!("cargo::rustc-env=SQUALL_ORIGIN_URL={url}");
    let commit = origin.commit.as_deref().unwrap_or("unknown");
    println!("cargo::rustc-env=SQUALL_COMMIT={commit}");
}
