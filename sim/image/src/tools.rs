//! Has an installed `docker`, `podman` or `skopeo` identify and export an image.

use crate::{
    digest,
    reference::{REMOTE, split_name},
};
use std::{
    fs::File,
    io,
    process::{Command, Stdio},
};

/// The version of an image that a name had when a tool was asked.
pub(crate) struct Offer {
    pub(crate) tool: &'static str,
    /// The tool's name for this version, which no later tag can change.
    pub(crate) id: String,
}

fn run(tool: &str, args: &[&str], output: Stdio) -> io::Result<Vec<u8>> {
    let result = Command::new(tool)
        .args(args)
        .stdin(Stdio::null())
        .stdout(output)
        .output();
    let output = result.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => io::Error::other(format!("{tool} is not installed")),
        _ => io::Error::other(format!("{tool} cannot start: {error}")),
    })?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let (text, status) = (
        String::from_utf8_lossy(&output.stderr),
        output.status.to_string(),
    );
    let reason = text.trim().lines().next_back().unwrap_or(&status);
    Err(io::Error::other(format!("{tool} failed: {reason:.300}")))
}

impl Offer {
    /// Finds the current version of `name`. Only a name with the prefix [`REMOTE`] reaches a registry,
    /// because a third party may have published an image under the name of a local one.
    pub(crate) fn find(name: &str) -> io::Result<Offer> {
        if name.starts_with(REMOTE) {
            let repository = split_name(name).0;
            // skopeo rejects a name that has both a tag and a digest.
            let version = match name.split_once('@') {
                Some((_, version)) => version.to_string(),
                None => digest::of(run("skopeo", &["inspect", "--raw", name], Stdio::piped())?),
            };
            return Ok(Offer {
                tool: "skopeo",
                id: format!("{repository}@{version}"),
            });
        }
        Offer::of_engine("docker", name).or_else(|first| {
            Offer::of_engine("podman", name)
                .map_err(|second| io::Error::other(format!("{first}; {second}")))
        })
    }

    fn of_engine(tool: &'static str, name: &str) -> io::Result<Offer> {
        let output = run(
            tool,
            &["image", "inspect", "--format", "{{.Id}}", name],
            Stdio::piped(),
        )?;
        let id = format!(
            "sha256:{}",
            digest::digits(String::from_utf8_lossy(&output).trim())?
        );
        Ok(Offer { tool, id })
    }

    /// Writes an archive of the image to the empty `file`.
    pub(crate) fn export(&self, file: &File) -> io::Result<()> {
        let args: &[&str] = match self.tool {
            "skopeo" => &[
                "--override-os=linux",
                "--override-arch=amd64",
                "copy",
                "--quiet",
                &self.id,
                "docker-archive:/dev/stdout",
            ],
            _ => &["save", &self.id],
        };
        run(self.tool, args, file.try_clone()?.into()).map(drop)
    }
}
