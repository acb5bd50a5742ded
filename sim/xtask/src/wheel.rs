//! Packs the `squall` binary as a Python wheel, which contains no Python code.

use crate::shell::{Result, output};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use sha2::{Digest as _, Sha256};
use std::{
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::Command,
};
use zip::{ZipWriter, write::SimpleFileOptions};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const LICENSES: [&str; 3] = ["LICENSE-APACHE", "LICENSE-MIT", "LICENSE-THIRD-PARTY"];

/// Writes a wheel into `dist`, and returns its path. `docs` has the README and the licences.
pub(crate) fn pack(binary: &Path, docs: &Path, dist: &Path) -> Result<PathBuf> {
    let (name, tag) = (format!("squall-{VERSION}"), tag(binary)?);
    let info = format!("{name}.dist-info");
    let wheel = format!(
        "Wheel-Version: 1.0\nGenerator: squall-xtask\nRoot-Is-Purelib: false\nTag: {tag}\n"
    );
    let script = format!("{name}.data/scripts/squall");
    let mut files = vec![
        (script.clone(), fs::read(binary)?),
        (format!("{info}/METADATA"), metadata(docs)?.into()),
        (format!("{info}/WHEEL"), wheel.into()),
    ];
    for license in LICENSES {
        files.push((
            format!("{info}/licenses/{license}"),
            fs::read(docs.join(license))?,
        ));
    }
    let mut record = format!("{info}/RECORD,,\n");
    for (path, bytes) in &files {
        let hash = URL_SAFE_NO_PAD.encode(Sha256::digest(bytes));
        record += &format!("{path},sha256={hash},{}\n", bytes.len());
    }
    files.push((format!("{info}/RECORD"), record.into()));

    let target = dist.join(format!("{name}-{tag}.whl"));
    let mut zip = ZipWriter::new(File::create(&target)?);
    for (path, bytes) in files {
        let mode = if path == script { 0o755 } else { 0o644 };
        zip.start_file(path, SimpleFileOptions::default().unix_permissions(mode))?;
        zip.write_all(&bytes)?;
    }
    zip.finish()?;
    Ok(target)
}

fn metadata(docs: &Path) -> Result<String> {
    Ok(format!(
        "Metadata-Version: 2.4\nName: squall\nVersion: {VERSION}\n\
         Summary: Deterministic chaos testing for distributed systems\n\
         License-Expression: {}\n{}Description-Content-Type: text/markdown\n\n{}",
        env!("CARGO_PKG_LICENSE"),
        LICENSES
            .map(|file| format!("License-File: {file}\n"))
            .concat(),
        fs::read_to_string(docs.join("README.md"))?
    ))
}

/// Returns the tag that makes pip refuse a machine whose glibc is too old for `binary`.
fn tag(binary: &Path) -> Result<String> {
    let versions = output(Command::new("readelf").arg("--version-info").arg(binary))?;
    let minor = versions
        .split_whitespace()
        .filter_map(|word| {
            word.strip_prefix("GLIBC_2.")?
                .split('.')
                .next()?
                .parse::<u32>()
                .ok()
        })
        .max()
        .ok_or("a wheel can be built only on Linux with glibc")?;
    Ok(format!(
        "py3-none-manylinux_2_{minor}_{}",
        std::env::consts::ARCH
    ))
}
