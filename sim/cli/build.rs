//! Checks the compiler flags, records which sources this build is made from, and bundles the example scenarios.

use hmac_sha256::Hash as Sha256;
use squall_build::Origin;
use std::{
    env,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
};

/// The folders of `scenarios/` that `squall examples` writes.
const EXAMPLES: &[&str] = &[
    "tutorial", "smoke", "nightly", "classics", "canary", "record",
];

fn main() -> io::Result<()> {
    let package = squall_build::manifest_dir();
    let origin = Origin::of_build();
    if !squall_build::has_madsim() {
        squall_build::fail(&squall_build::install_advice(&origin, &package));
        return Ok(());
    }
    set_link_args();
    record_sources(&package, &origin)?;
    if env::var_os("CARGO_FEATURE_ETCD").is_some() {
        bundle_examples(&package.join("scenarios"))?;
    }
    Ok(())
}

fn set_link_args() {
    println!("cargo::rerun-if-env-changed=SQUALL_SYMBOLS");
    let var = |name: &str| env::var(name).unwrap_or_default();
    if var("CARGO_CFG_TARGET_OS") != "linux" {
        return;
    }
    // Symbols would be a third of a release binary. Cargo's `strip` has no effect on a package with a profile override.
    if var("PROFILE") == "release" && var("SQUALL_SYMBOLS").is_empty() {
        println!("cargo::rustc-link-arg-bins=-s");
    }
    // Restores full RELRO, which .cargo/config.toml turns off.
    println!("cargo::rustc-link-arg-bins=-Wl,-z,now");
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

/// Writes `examples.rs`, a table of the path and contents of each example scenario.
///
/// In a checkout `scenarios` is a symbolic link, which `cargo package` replaces with the files.
fn bundle_examples(scenarios: &Path) -> io::Result<()> {
    let mut files = Vec::new();
    for folder in EXAMPLES {
        println!(
            "cargo::rerun-if-changed={}",
            scenarios.join(folder).display()
        );
        collect(&scenarios.join(folder), &["yaml", "edn"], &mut files)?;
    }
    files.sort();
    let mut table = String::new();
    for file in &files {
        let name = file.strip_prefix(scenarios).unwrap_or(file);
        _ = writeln!(table, "({name:?}, include_str!({file:?})),");
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    fs::write(out.join("examples.rs"), format!("&[\n{table}]"))
}

fn hex(hash: [u8; 32]) -> String {
    hash.iter().map(|b| format!("{b:02x}")).collect()
}
