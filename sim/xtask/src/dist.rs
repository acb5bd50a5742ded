//! `cargo xtask dist`: builds the release tarball and wheel.

use crate::{
    licenses,
    shell::{Result, cargo, copy, output, remove_dir, root, target_dir, write},
    wheel,
};
use squall_build::Origin;
use std::process::Command;

/// The packages to build, and their binaries.
const PACKAGES: &[(&str, &[&str])] = &[
    ("squall", &["squall"]),
    ("squall-server", &["squall-node", "squall-ctl"]),
];

/// Each shell, and the path under `share/` at which it looks for completions.
const COMPLETIONS: &[(&str, &str)] = &[
    ("bash", "bash-completion/completions/squall"),
    ("zsh", "zsh/site-functions/_squall"),
    ("fish", "fish/vendor_completions.d/squall.fish"),
];

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The repository that projects written by `squall init` depend on [default: the remote
    /// `origin`, unless it is local]
    #[arg(long, value_name = "URL")]
    git: Option<String>,
}

pub(crate) fn run(args: &Args) -> Result {
    let url = match &args.git {
        Some(url) => Some(
            squall_build::portable_url(url)
                .ok_or_else(|| format!("--git: {url:?} is not a git URL"))?,
        ),
        // A path on the build machine is useless to the tarball's users.
        None => Origin::of_checkout(root())
            .url
            .filter(|url| !url.starts_with("file://")),
    };
    if url.is_none() {
        eprintln!(
            "warning: no git remote has this commit, so users of this build must pass --git or \
             --path to `squall init`. To set a default, rerun this command with --git URL"
        );
    }
    let target = target_dir()?;
    let dist = target.join("dist");
    let host = output(Command::new("rustc").args(["--print", "host-tuple"]))?;
    let name = format!("squall-{}-{}", env!("CARGO_PKG_VERSION"), host.trim());
    let stage = dist.join(&name);
    remove_dir(&stage)?;

    // Separate builds keep the server's features, such as tokio's multi-thread runtime, out of the
    // simulator.
    for (package, binaries) in PACKAGES {
        output(
            cargo(&["build", "--release", "--locked", "--package", package])
                .env("SQUALL_GIT_URL", url.as_deref().unwrap_or("")),
        )?;
        for binary in *binaries {
            copy(
                &target.join("release").join(binary),
                &stage.join("bin").join(binary),
            )?;
        }
    }
    for (shell, path) in COMPLETIONS {
        write(
            &stage.join("share").join(path),
            &output(Command::new(stage.join("bin/squall")).args(["completions", shell]))?,
        )?;
    }
    let docs = stage.join("share/doc/squall");
    for file in ["README.md", "CHANGELOG.md", "LICENSE-APACHE", "LICENSE-MIT"] {
        copy(&root().join(file), &docs.join(file))?;
    }
    let packages: Vec<&str> = PACKAGES.iter().map(|(package, _)| *package).collect();
    write(
        &docs.join("LICENSE-THIRD-PARTY"),
        &licenses::third_party(&packages, host.trim())?,
    )?;

    let tarball = dist.join(format!("{name}.tar.gz"));
    output(
        Command::new("tar")
            .args([
                "--sort=name",
                "--owner=0",
                "--group=0",
                "--numeric-owner",
                "-czf",
            ])
            .arg(&tarball)
            .arg(&name)
            .current_dir(&dist),
    )?;
    let wheel = wheel::pack(&stage.join("bin/squall"), &docs, &dist)?;
    remove_dir(&stage)?;
    // Scripts take standard output as the tarball's path.
    eprintln!("{}", wheel.display());
    println!("{}", tarball.display());
    Ok(())
}
