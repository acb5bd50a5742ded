//! Checks that the build uses `--cfg madsim`, which the simulator requires. Also records the commit
//! and the hash of the sources, which saved runs and sweeps use to detect a different build.

use hmac_sha256::Hash as Sha256;
use squall_build::Origin;
use std::{
    fs, io,
    path::{Path, PathBuf},
};
use walkdir::{DirEntry, WalkDir};

/// The extensions of the files that affect the binary.
const SOURCE_EXTENSIONS: [&str; 7] = ["rs", "proto", "toml", "yaml", "py", "sh", "txt"];

/// The directory of `sim/` that holds the example services, which are separate workspaces.
const EXAMPLES_DIR: &str = "examples";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    let (package, origin) = (squall_build::manifest_dir(), Origin::of_build());
    if !squall_build::has_madsim() {
        squall_build::fail(&squall_build::install_advice(&origin, &package));
        return Ok(());
    }
    // A packaged crate cannot see the sources of the others. `SQUALL_SOURCE` is then left unset, and
    // the program uses its version and commit instead.
    if let Some(root) = Origin::workspace_of(&package) {
        println!("cargo::rustc-env=SQUALL_SOURCE={}", hash_sources(&root)?);
    }
    squall_build::record(&origin);
    Ok(())
}

/// Hashes the path and contents of every source file in the workspace, except tests.
fn hash_sources(root: &Path) -> io::Result<String> {
    let is_skipped = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        let is_build_output =
            name == "target" && entry.path().with_file_name("Cargo.toml").exists();
        is_build_output || name == "tests" || name == "tests.rs" || name.ends_with("_tests.rs")
    };
    let mut files = Vec::new();
    for input in inputs(root)?.into_iter().filter(|input| input.exists()) {
        for entry in WalkDir::new(input)
            .into_iter()
            .filter_entry(|e| !is_skipped(e))
        {
            let entry = entry?;
            let extension = entry.path().extension().unwrap_or_default();
            if !entry.file_type().is_dir() && SOURCE_EXTENSIONS.iter().any(|e| extension == *e) {
                files.push(entry.into_path());
            }
        }
    }
    files.sort();
    let mut hasher = Sha256::new();
    for file in &files {
        // Watching a directory would include its tests. A new file matters only once another one
        // refers to it.
        println!("cargo::rerun-if-changed={}", file.display());
        let name = file.strip_prefix(root).unwrap_or(file);
        hasher.update(name.to_string_lossy().as_bytes());
        hasher.update([0]);
        hasher.update(fs::read(file)?);
        hasher.update([0]);
    }
    Ok(hasher.finalize().map(|byte| format!("{byte:02x}")).concat())
}

/// Returns the workspace's manifest and the directories of its crates.
fn inputs(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut inputs = vec![root.join("Cargo.toml"), root.join("cluster-under-test")];
    for entry in fs::read_dir(root.join("sim"))? {
        let path = entry?.path();
        if path.is_dir() && !path.ends_with(EXAMPLES_DIR) {
            inputs.push(path);
        }
    }
    Ok(inputs)
}
