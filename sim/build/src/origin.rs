//! Finds the git repository and commit that the sources being built came from.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The git repository and commit of Squall's sources.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// A URL from which cargo can fetch the commit. `None` for packaged crates and source archives.
    pub url: Option<String>,
    /// The full commit hash, if it is known.
    pub commit: Option<String>,
}

impl Origin {
    /// Returns the git repository and commit of the package being built, and tells cargo when to
    /// rerun the build script. A new commit alone reruns it only in a release build.
    ///
    /// The environment variable `SQUALL_GIT_URL` overrides the URL. If the variable is set but
    /// empty, no URL is recorded.
    pub fn of_build() -> Origin {
        let package = crate::manifest_dir();
        let mut origin = match Origin::workspace_of(&package) {
            Some(root) => {
                if is_release() {
                    rerun_after_commits(&root);
                }
                Origin::of_checkout(&root)
            }
            None => Origin {
                url: None,
                commit: packaged_commit(&package),
            },
        };
        println!("cargo::rerun-if-env-changed=SQUALL_GIT_URL");
        if let Ok(url) = env::var("SQUALL_GIT_URL") {
            origin.url = Some(url).filter(|url| !url.is_empty());
        }
        origin
    }

    /// Returns the root of Squall's workspace for a package in `sim/`, or `None` for a packaged
    /// crate.
    pub fn workspace_of(package: &Path) -> Option<PathBuf> {
        let is_packaged = package.join("Cargo.toml.orig").exists();
        let root = package.ancestors().nth(2)?;
        (!is_packaged && root.join("sim/machine/Cargo.toml").exists()).then(|| root.to_path_buf())
    }

    /// Returns the origin of the git checkout whose top directory is `root`.
    ///
    /// The URL is the first of these that applies: the URL given to `cargo install --git`, the URL
    /// of the remote `origin` if that remote has the commit, or the location of the checkout
    /// itself.
    pub fn of_checkout(root: &Path) -> Origin {
        // Sources copied into another project's repository must not report that project's commit.
        if !root.join(".git").exists() {
            return Origin::default();
        }
        let Some(commit) = git(root, &["rev-parse", "HEAD"]) else {
            return Origin::default();
        };
        let remote = git(root, &["config", "--get", "remote.origin.url"]);
        let url = if root.join(".cargo-ok").exists() {
            remote.and_then(|database| fetched_url(&database))
        } else {
            let is_pushed = git(
                root,
                &[
                    "branch",
                    "--remotes",
                    "--contains",
                    "HEAD",
                    "--list",
                    "origin/*",
                ],
            )
            .is_some();
            remote
                .filter(|_| is_pushed)
                .and_then(|url| portable_url(&url))
                .or_else(|| portable_url(&root.display().to_string()))
        };
        Origin {
            url,
            commit: Some(commit),
        }
    }
}

/// Returns whether the profile is `release`, or inherits from it.
pub fn is_release() -> bool {
    env::var("PROFILE").is_ok_and(|profile| profile == "release")
}

/// Makes cargo rerun the build script after a commit or a push.
fn rerun_after_commits(root: &Path) {
    for log in ["logs/HEAD", "logs/refs/remotes/origin"] {
        let path = git(root, &["rev-parse", "--git-path", log]).map(|path| root.join(path));
        if let Some(path) = path.filter(|path| path.exists()) {
            println!("cargo::rerun-if-changed={}", path.display());
        }
    }
}

/// Returns the trimmed output of a git command, or `None` if it fails or prints nothing.
fn git(dir: &Path, args: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .args(args)
        .current_dir(dir)
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_string()).filter(|text| !text.is_empty())
}

/// Reads the commit that `cargo package` recorded.
fn packaged_commit(package: &Path) -> Option<String> {
    let info = fs::read_to_string(package.join(".cargo_vcs_info.json")).ok()?;
    Some(
        info.split_once("\"sha1\"")?
            .1
            .split('"')
            .nth(1)?
            .to_string(),
    )
}

/// Returns the URL of the repository that cargo's local git `database` was fetched from, according
/// to its `FETCH_HEAD`. Cargo clones a git source from this database, not from the real repository.
fn fetched_url(database: &str) -> Option<String> {
    let fetch_head =
        fs::read_to_string(Path::new(database.trim_start_matches("file://")).join("FETCH_HEAD"))
            .ok()?;
    portable_url(url_in_fetch_head(&fetch_head)?)
}

fn url_in_fetch_head(text: &str) -> Option<&str> {
    let description = text.lines().next()?.splitn(3, '\t').nth(2)?;
    Some(
        description
            .split_once("' of ")
            .map_or(description, |(_, url)| url),
    )
}

/// Converts a git remote to a URL that cargo accepts, without credentials. Returns `None` for a
/// relative path.
pub fn portable_url(remote: &str) -> Option<String> {
    if let Some((scheme, rest)) = remote.split_once("://") {
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let authority = match authority.rsplit_once('@') {
            // SSH needs its user name. Elsewhere the user name may be a token.
            Some((user, host)) if scheme == "ssh" => {
                format!("{}@{host}", user.split(':').next().unwrap_or(user))
            }
            Some((_, host)) => host.to_string(),
            None => authority.to_string(),
        };
        return Some(format!(
            "{scheme}://{authority}{}",
            path.replace(' ', "%20")
        ));
    }
    if remote.starts_with('/') {
        let escape = |byte: u8| match byte {
            b'/' | b'.' | b'_' | b'-' | b'+' | b'@' | b'~' => char::from(byte).to_string(),
            _ if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        return Some(format!(
            "file://{}",
            remote.bytes().map(escape).collect::<String>()
        ));
    }
    let (host, path) = remote
        .split_once(':')
        .filter(|(host, _)| !host.contains('/'))?;
    Some(format!("ssh://{host}/{}", path.trim_start_matches('/')))
}

/// Sets `SQUALL_ORIGIN_URL` and `SQUALL_COMMIT` for the package being built. A missing URL is empty,
/// and a missing commit is `unknown`.
pub fn record(origin: &Origin) {
    let url = origin.url.as_deref().unwrap_or_default();
    println!("cargo::rustc-env=SQUALL_ORIGIN_URL={url}");
    let commit = origin.commit.as_deref().unwrap_or("unknown");
    println!("cargo::rustc-env=SQUALL_COMMIT={commit}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remotes_become_urls_without_credentials() {
        for (remote, url) in [
            (
                "https://example.org/a/squall.git",
                Some("https://example.org/a/squall.git"),
            ),
            (
                "https://user:secret@example.org/a@b",
                Some("https://example.org/a@b"),
            ),
            (
                "https://token@example.org/squall",
                Some("https://example.org/squall"),
            ),
            (
                "ssh://git@example.org/squall",
                Some("ssh://git@example.org/squall"),
            ),
            (
                "git@example.org:a/squall.git",
                Some("ssh://git@example.org/a/squall.git"),
            ),
            ("/src/my squall#1", Some("file:///src/my%20squall%231")),
            ("file:///src/squall", Some("file:///src/squall")),
            ("../squall", None),
        ] {
            assert_eq!(portable_url(remote).as_deref(), url, "{remote}");
        }
    }

    #[test]
    fn fetch_head_names_the_repository() {
        assert_eq!(
            url_in_fetch_head("abc\t\thttps://example.org/squall\n"),
            Some("https://example.org/squall")
        );
        assert_eq!(
            url_in_fetch_head("abc\tnot-for-merge\tbranch 'main' of file:///src\nmore"),
            Some("file:///src")
        );
        assert_eq!(url_in_fetch_head(""), None);
    }
}
