//! Records which sources this build is made from.

use hmac_sha256::Hash as Sha256;
use squall_build::Origin;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

fn main() -> io::Result<()> {
    record_sources(&squall_build::manifest_dir(), &Origin::of_build())
}

/// Records the commit and hashes of the sources and the lock file. Saved runs and sweeps use them to detect a different build.
fn record_sources(package: &Path, origin: &Origin) -> io::Result<()> {
    let workspace = Origin::workspace_of(package);
    let root = workspace.as_deref().unwrap_or(package);
    // A packaged crate sees only its own files. Its lock file has the checksums of the other crates.
    let inputs = match &workspace {
        Some(root) => [crate_dirs(root)?, vec![root.join("Cargo.toml")]].concat(),
        None => ["Cargo.toml", "Cargo.lock", "src"]
            .map(|name| package.join(name))
            .to_vec(),
    };
    let mut files = Vec::new();
    for input in inputs.into_iter().filter(|input| input.exists()) {
        println!("cargo::rerun-if-changed={}", input.display());
        if input.is_dir() {
            collect(&input, &["rs", "proto", "toml", "yaml"], &mut files)?
        } else {
            files.push(input)
        }
    }
    files.sort();
    let mut sha = Sha256::new();
    for file in &files {
        sha.update(
            file.strip_prefix(root)
                .unwrap_or(file)
                .to_string_lossy()
                .as_bytes(),
        );
        sha.update([0]);
        sha.update(fs::read(file)?);
        sha.update([0]);
    }
    let lock = root.join("Cargo.lock");
    println!("cargo::rerun-if-changed={}", lock.display());
    println!("cargo::rustc-env=SQUALL_SOURCE={}", hex(sha.finalize()));
    println!(
        "cargo::rustc-env=SQUALL_LOCK={}",
        hex(Sha256::hash(&fs::read(lock).unwrap_or_default()))
    );
    println!(
        "cargo::rustc-env=SQUALL_ORIGIN_URL={}",
        origin.url.as_deref().unwrap_or_default()
    );
    println!(
        "cargo::rustc-env=SQUALL_COMMIT={}",
        origin.commit.as_deref().unwrap_or("unknown")
    );
    Ok(())
}

/// Returns the directories of the workspace's crates. The example services are separate workspaces and do not affect this binary.
fn crate_dirs(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut dirs = vec![root.join("cluster-under-test")];
    for entry in fs::read_dir(root.join("sim"))? {
        let path = entry?.path();
        if path.is_dir() && !path.ends_with("worked") && !path.ends_with("stranger") {
            dirs.push(path);
        }
    }
    Ok(dirs)
}

/// Collects the files with these extensions below `dir`, skipping tests, build output and symbolic links to directories.
fn collect(dir: &Path, extensions: &[&str], files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let path = entry.path();
        if entry.file_type()?.is_dir() {
            if !path.ends_with("tests") && !path.ends_with("target") {
                collect(&path, extensions, files)?;
            }
        } else if path
            .extension()
            .is_some_and(|extension| extensions.iter().any(|wanted| extension == *wanted))
        {
            files.push(path);
        }
    }
    Ok(())
}

fn hex(hash: [u8; 32]) -> String {
    hash.iter().map(|b| format!("{b:02x}")).collect()
}
