//! Support for the build scripts of Squall's crates.
//!
//! This crate depends only on `shlex`, so a build script can report a missing `--cfg madsim`
//! flag within seconds.

mod origin;
mod package;

pub use origin::{Origin, is_release, portable_url, record};
pub use package::manifest_dir;

use std::env;

/// Returns whether `--cfg madsim` is set for this build.
pub fn has_madsim() -> bool {
    env::var_os("CARGO_CFG_MADSIM").is_some()
}

/// Fails the build with `message`, which cargo prints line by line.
pub fn fail(message: &str) {
    for line in message.lines() {
        println!("cargo::error={line}");
    }
}

/// Returns the error message for a build of `squall` without `--cfg madsim`. The message includes
/// the `cargo install` command for the sources being built.
pub fn install_advice(origin: &Origin, package_dir: &std::path::Path) -> String {
    let source = match &origin.url {
        Some(url) => format!("--git {} squall", shell_quote(url)),
        None => format!("--path {}", shell_quote(&package_dir.display().to_string())),
    };
    format!(
        "Squall must be built with `--cfg madsim`. To install it, run:\n    \
         RUSTFLAGS=\"--cfg madsim\" cargo install --locked {source}\n\
         In a checkout, run cargo in the top directory with RUSTFLAGS unset, so that \
         .cargo/config.toml applies."
    )
}

/// Quotes `word` for a POSIX shell, unless it needs no quotes.
pub fn shell_quote(word: &str) -> String {
    let quoter = shlex::Quoter::new().allow_nul(true);
    let quoted = quoter.quote(word).expect("only a NUL can be rejected");
    quoted.into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn install_advice_names_the_source() {
        let git = Origin {
            url: Some("https://example.org/squall.git".to_string()),
            commit: None,
        };
        let command = "RUSTFLAGS=\"--cfg madsim\" cargo install --locked --git \
            https://example.org/squall.git squall\n";
        assert!(install_advice(&git, Path::new("/src")).contains(command));
        let unpacked = install_advice(&Origin::default(), Path::new("/it's here"));
        assert!(
            unpacked.contains(r#"--locked --path "/it's here""#),
            "{unpacked}"
        );
    }
}
