//! Selects the copy of Squall that a new project depends on.

use crate::Error;
use std::path::{Path, PathBuf};
use toml_edit::Value;

/// The git URL and commit of this build. Each is empty if it is unknown.
const ORIGIN_URL: &str = env!("SQUALL_ORIGIN_URL");
const ORIGIN_COMMIT: &str = env!("SQUALL_ORIGIN_COMMIT");

/// The location of the Squall crates that a project depends on.
#[derive(Clone, Debug)]
pub struct Source(Location);

#[derive(Clone, Debug)]
enum Location {
    Git {
        url: String,
        commit: String,
        is_of_this_build: bool,
    },
    Checkout(PathBuf),
}

impl Source {
    /// Selects Squall's crates from the git repository `url` at `commit`. An argument that is
    /// `None` defaults to the repository or commit that this program was built from.
    ///
    /// # Errors
    /// Fails if a value is malformed, or if it is missing and this build has no default for it.
    pub fn git(url: Option<&str>, commit: Option<&str>) -> Result<Source, Error> {
        let known = |value: &'static str| Some(value).filter(|value| !value.is_empty());
        Source::git_or((url, commit), (known(ORIGIN_URL), known(ORIGIN_COMMIT)))
    }

    /// Like [`Source::git`], for a program that has recorded the URL and commit of its own build.
    pub fn git_or(
        (url, commit): (Option<&str>, Option<&str>),
        (own_url, own_commit): (Option<&str>, Option<&str>),
    ) -> Result<Source, Error> {
        let url = url.or(own_url).ok_or(Error::UnknownUrl)?;
        let commit = commit.or(own_commit).ok_or(Error::UnknownCommit)?;
        if commit.len() != 40 || !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(Error::InvalidCommit(commit.to_string()));
        }
        let remote = Path::new(url)
            .canonicalize()
            .map_or(url.to_string(), |dir| dir.display().to_string());
        // A query or fragment would be confused with the one that cargo appends in the lock file.
        let is_usable = |url: &String| !url.contains(['?', '#']) && !url.contains(char::is_control);
        let url = squall_build::portable_url(&remote)
            .filter(is_usable)
            .ok_or_else(|| Error::InvalidUrl(url.to_string()))?;
        Ok(Source(Location::Git {
            url,
            commit: commit.to_ascii_lowercase(),
            is_of_this_build: own_commit.is_some_and(|own| own.eq_ignore_ascii_case(commit)),
        }))
    }

    /// Selects Squall's crates from the local checkout in `dir`.
    ///
    /// # Errors
    /// Fails if `dir` is not the top directory of Squall's sources.
    pub fn path(dir: &Path) -> Result<Source, Error> {
        let checkout = dir
            .canonicalize()
            .ok()
            .filter(|dir| dir.join("sim/harness/Cargo.toml").is_file());
        checkout
            .map(|dir| Source(Location::Checkout(dir)))
            .ok_or_else(|| Error::NoCheckout(dir.to_path_buf()))
    }

    /// Returns the `Cargo.toml` keys (`git` and `rev`, or `path`) that declare a dependency on the
    /// Squall crate in `crate_dir`. The `path` value is relative to `manifest_dir`.
    pub(crate) fn dependency(&self, crate_dir: &str, manifest_dir: &Path) -> String {
        match &self.0 {
            Location::Git { url, commit, .. } => {
                format!("git = {}, rev = \"{commit}\"", Value::from(url))
            }
            Location::Checkout(dir) => {
                format!(
                    "path = {}",
                    Value::from(
                        relative(&dir.join(crate_dir), manifest_dir)
                            .to_string_lossy()
                            .as_ref()
                    )
                )
            }
        }
    }

    /// Returns the `source` line of a Squall crate in a lock file. Path dependencies have none.
    pub(crate) fn lock_line(&self) -> String {
        match &self.0 {
            Location::Git { url, commit, .. } => format!(
                "source = {}\n",
                Value::from(format!("git+{url}?rev={commit}#{commit}"))
            ),
            Location::Checkout(_) => String::new(),
        }
    }

    /// Returns the warnings to show the user about depending on this source.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        let is_local = match &self.0 {
            Location::Git {
                url,
                is_of_this_build,
                ..
            } => {
                if !is_of_this_build {
                    notes.push(
                        "the lock files were generated for the commit that this program \
                         was built from, but the project uses another commit. If a build with \
                         `--locked` fails, build once without that flag."
                            .into(),
                    );
                }
                url.starts_with("file://")
            }
            Location::Checkout(_) => true,
        };
        if is_local {
            notes.push(
                "the project depends on a local copy of Squall. For CI, use `--git URL` \
                 with a repository that CI can reach."
                    .into(),
            );
        }
        notes
    }
}

/// Returns the path from the directory `base` to `target`. Both must be canonical.
fn relative(target: &Path, base: &Path) -> PathBuf {
    let shared = target
        .components()
        .zip(base.components())
        .take_while(|(a, b)| a == b)
        .count();
    let up = base
        .components()
        .skip(shared)
        .map(|_| std::path::Component::ParentDir);
    up.chain(target.components().skip(shared)).collect()
}
