//! Bundles the example scenarios.

use std::{
    env,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
};
use walkdir::WalkDir;

/// The folders of `scenarios/` that `squall examples` writes.
const EXAMPLES: &[&str] = &[
    "tutorial", "smoke", "nightly", "classics", "canary", "record",
];

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    if env::var_os("CARGO_FEATURE_ETCD").is_some() {
        bundle_examples(&squall_build::manifest_dir().join("scenarios"))?;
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
        for entry in WalkDir::new(scenarios.join(folder)) {
            let path = entry?.into_path();
            let extension = path.extension().unwrap_or_default();
            if extension == "yaml" || extension == "edn" {
                files.push(path);
            }
        }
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
