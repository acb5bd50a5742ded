//! Bundles the example scenarios, and the system files with their scripts.

use std::{
    env,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
};
use walkdir::WalkDir;

/// The folders of `scenarios/` that `squall examples` writes.
const EXAMPLES: &[&str] = &[
    "tutorial", "smoke", "nightly", "classics", "canary", "record", "binaries",
];

/// The extensions of the files to bundle.
const EXTENSIONS: &[&str] = &["yaml", "edn", "py", "sh", "txt", "conf", "patch"];

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    if env::var_os("CARGO_FEATURE_CLUSTER").is_some() {
        let package = squall_build::manifest_dir();
        bundle(&package.join("scenarios"), EXAMPLES, "examples.rs")?;
        bundle(&package.join("systems"), &[""], "systems.rs")?;
    }
    Ok(())
}

/// Writes the file `table_name`, a table of the path and contents of each file in some `folders` of
/// `root`.
///
/// In a checkout `root` is a symbolic link, which `cargo package` replaces with the files.
fn bundle(root: &Path, folders: &[&str], table_name: &str) -> io::Result<()> {
    let mut files = Vec::new();
    for folder in folders {
        let entries = WalkDir::new(root.join(folder)).into_iter();
        // A checkout may have the libraries of a Python client installed next to it.
        // The benchmarks need their sources, which are not bundled.
        let skipped = ["site-packages", "benchmark", "real-bugs", "mutants"];
        for entry in entries.filter_entry(|e| !skipped.iter().any(|name| e.file_name() == *name)) {
            let path = entry?.into_path();
            // Cargo watches a directory with all its contents, and the root has the benchmarks and
            // their documentation. Only a release build notices a new entry there by itself.
            if path != root || squall_build::is_release() {
                println!("cargo::rerun-if-changed={}", path.display());
            }
            let extension = path.extension().unwrap_or_default();
            if EXTENSIONS.iter().any(|known| extension == *known)
                || path == root.join("schema.json")
                || path.ends_with("tickets/.env")
            {
                files.push(path);
            }
        }
    }
    files.sort();
    let mut table = String::new();
    for file in &files {
        let name = file.strip_prefix(root).unwrap_or(file);
        _ = writeln!(table, "({name:?}, include_str!({file:?})),");
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    fs::write(out.join(table_name), format!("&[\n{table}]"))
}
