//! Collects the licence texts of the third-party crates that the binaries link.

use crate::shell::{Result, cargo, output};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

/// Returns a list of the dependencies of `packages`, followed by each distinct licence text and the
/// crates that ship it.
pub(crate) fn third_party(packages: &[&str], host: &str) -> Result<String> {
    let mut tree = cargo(&[
        "tree",
        "--locked",
        "--edges",
        "normal,no-proc-macro",
        "--prefix",
        "none",
    ]);
    let tree = output(tree.args(packages.iter().flat_map(|package| ["--package", package])))?;
    let linked: BTreeSet<String> = tree
        .lines()
        .map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" "))
        .collect();
    let metadata: Value = serde_json::from_str(&output(&mut cargo(&[
        "metadata",
        "--locked",
        "--format-version",
        "1",
        "--filter-platform",
        host,
    ]))?)?;

    let mut report = String::from("The binaries include these third-party crates:\n\n");
    let mut crates_by_text: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for package in metadata["packages"]
        .as_array()
        .ok_or("the output of `cargo metadata` has no `packages` list")?
    {
        let field = |name: &str| package[name].as_str().unwrap_or_default();
        let id = format!("{} v{}", field("name"), field("version"));
        if package["source"].is_null() || !linked.contains(&id) {
            continue;
        }
        report += &format!("{id}: {} {}\n", field("license"), field("repository"));
        for text in license_texts(
            Path::new(field("manifest_path"))
                .parent()
                .ok_or("a crate's `manifest_path` has no parent directory")?,
        )? {
            crates_by_text.entry(text).or_default().push(id.clone());
        }
    }
    for (text, crates) in crates_by_text {
        report += &format!("\n{}\n{}\n\n{text}\n", "=".repeat(80), crates.join(", "));
    }
    Ok(report)
}

/// Reads the licence and notice files of a crate, including those of code that it bundles.
fn license_texts(dir: &Path) -> Result<BTreeSet<String>> {
    let mut texts = BTreeSet::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .to_uppercase();
        if path.is_dir() {
            texts.extend(license_texts(&path)?);
        } else if ["LICENSE", "LICENCE", "COPYING", "NOTICE"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
            && !name.ends_with(".RS")
        {
            texts.insert(
                String::from_utf8_lossy(&fs::read(&path)?)
                    .trim()
                    .to_string(),
            );
        }
    }
    Ok(texts)
}
