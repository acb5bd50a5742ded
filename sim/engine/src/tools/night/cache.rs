//! Decides what a job on a new machine saves from its build, so that later runs do not compile
//! Squall again.

use super::{
    options::JobKind,
    setup::{INSTALL_ROOT, Setup},
    template::{Values, flag},
};
use sha2::{Digest, Sha256};

/// Returns the template values of the job's cache. `CACHE_DIR` is empty if it has none, and
/// `CACHE_KEY` may contain a command substitution unless `PINNED` is set.
pub(super) fn values(setup: &Setup, kind: JobKind) -> Values {
    let Setup {
        build, artifact, ..
    } = setup;
    let is_pull_request = kind == JobKind::PullRequest;
    let workspace = setup.release_dir.trim_end_matches("target/release");
    let mut dir = "";
    let mut key = String::new();
    let mut cached_build = build.clone();
    if setup.is_pinned {
        dir = INSTALL_ROOT;
        let hash = hex::encode(&Sha256::digest(build.as_bytes())[..8]);
        key = format!("squall-install-{hash}");
        cached_build = format!(
            "# The cached program may be missing, or be built for another machine.\n\
             if ! {artifact} --version 2>/dev/null; then\n  rm -rf {dir}\n  {build}\nfi"
        );
    } else if is_pull_request && !setup.release_dir.is_empty() {
        // This cache is large, and would save a scheduled job only a small part of its time.
        dir = setup.release_dir;
        key = format!(
            "squall-target-$({{ rustc -V; git ls-files --stage {workspace}Cargo.lock \
             {workspace}Cargo.toml {workspace}.cargo/config.toml; }} | sha256sum | cut -c-16)"
        );
        cached_build = format!(
            "# Cargo compares timestamps, and the cache may come from a later build of other sources.\n\
             git ls-files -z | xargs -0 touch -ch --\n{build}"
        );
    }
    vec![
        ("CACHE_DIR", dir.to_string()),
        ("CACHE_KEY", key),
        ("CACHED_BUILD", cached_build),
        ("PINNED", flag(setup.is_pinned)),
        ("WARMS_CACHE", flag(is_pull_request && !dir.is_empty())),
        ("WORKSPACE", workspace.to_string()),
    ]
}
