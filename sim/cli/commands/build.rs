//! Bundles the example scenarios.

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
    println!("cargo::rerun-if-changed=build.rs");
    if env::var_os("CARGO_FEATURE_ETCD").is_some() {
        bundle_examples(&squall_build::manifest_dir().join("scenarios"))?;
    }
    Ok(())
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
