//! The commands with which a job installs a wheel or a tarball of Squall.

use squall_report::CommandLine;
use std::path::{Component, Path};

/// A file that `cargo xtask dist` has built.
pub(super) struct Release<'t> {
    location: &'t str,
    sha256: Option<&'t str>,
    pub(super) is_url: bool,
}

impl Release<'_> {
    /// Parses the value of `--release`. Only a job that `is_local` can read files outside the project.
    pub(super) fn parse(text: &str, is_local: bool) -> Result<Release<'_>, &'static str> {
        let parts = text.split_once("#sha256=");
        let (location, sha256) =
            parts.map_or((text, None), |(location, hash)| (location, Some(hash)));
        if sha256
            .is_some_and(|hash| hash.len() != 64 || !hash.bytes().all(|b| b.is_ascii_hexdigit()))
        {
            return Err("`#sha256=` must be followed by 64 hexadecimal digits");
        }
        if !location.ends_with(".whl") && !location.ends_with(".tar.gz") {
            return Err(
                "expected the URL or path of a .whl or .tar.gz file from `cargo xtask dist`",
            );
        }
        let path = Path::new(location);
        let is_in_project = path
            .components()
            .all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let is_url = match location.split_once("://") {
            Some((_, rest))
                if rest
                    .split('/')
                    .next()
                    .is_some_and(|host| host.contains('@')) =>
            {
                return Err("the job file would contain the URL's credentials. Remove them");
            }
            Some(("https", _)) => true,
            Some(("http", _)) if sha256.is_some() => true,
            Some(_) => return Err("a URL must use https, or http with `#sha256=HASH`"),
            None if !path.is_file() => return Err("this file does not exist"),
            None if is_local || is_in_project => false,
            None => {
                return Err(
                    "the job runs on another machine. Pass a URL, or a relative path in the project",
                );
            }
        };
        Ok(Release {
            location,
            sha256,
            is_url,
        })
    }

    /// Returns the lines of a script that writes `bin/squall` below `root`.
    pub(super) fn install_commands(&self, root: &str) -> String {
        let location = CommandLine::quote(self.location);
        let file = format!("{root}/release");
        let fetch = if self.is_url {
            format!(
                "curl --fail --silent --show-error --location --retry 3 --output {file} {location}"
            )
        } else {
            format!("cp -f -- {location} {file}")
        };
        // Unlike pip, unzip is in every default image.
        let extract = if self.location.ends_with(".whl") {
            format!("unzip -p {file} '*.data/scripts/squall'")
        } else {
            format!("tar -xzOf {file} --wildcards '*/bin/squall'")
        };
        let mut lines = vec![format!("mkdir -p {root}/bin"), fetch];
        lines.extend(
            self.sha256
                .map(|hash| format!("echo '{hash} *{file}' | sha256sum --check --quiet")),
        );
        lines.push(format!("{extract} >{root}/unpacked"));
        lines.push(format!("install {root}/unpacked {root}/bin/squall"));
        lines.join("\n")
    }
}
