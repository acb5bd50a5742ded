//! Prepares edits to the files of an existing Cargo project. Comments and formatting are preserved.

use crate::{Error, files::File, template::ALIAS};
use std::{fs, io, path::Path};
use toml_edit::{Array, DocumentMut, Item, Value};

/// Returns the project's Cargo configuration with the `cargo harness` alias added, or `None` if it
/// already has the alias.
pub(crate) fn add_alias(root: &Path) -> Result<Option<File>, Error> {
    // Cargo prefers the file without an extension if both exist.
    let path = Some(root.join(".cargo/config"))
        .filter(|legacy| legacy.exists())
        .unwrap_or_else(|| root.join(".cargo/config.toml"));
    let mut config = read(&path)?;
    let invalid = |message: &str| Error::Toml(path.clone(), message.to_string());
    let aliases = config
        .entry("alias")
        .or_insert(toml_edit::table())
        .as_table_like_mut()
        .ok_or_else(|| invalid("`alias` must be a table"))?;
    match aliases.get("harness") {
        Some(alias) if alias.as_str() == Some(ALIAS) => return Ok(None),
        Some(_) => {
            return Err(invalid(
                "the alias `harness` is already defined, so nothing was written. Rename the \
                    existing alias and try again",
            ));
        }
        None => aliases.insert("harness", toml_edit::value(ALIAS)),
    };
    Ok(Some(File {
        path,
        contents: config.to_string(),
    }))
}

/// Returns the manifest of the workspace that contains `dir`, edited to exclude `dir`. Returns
/// `None` if no pattern in the workspace's `members` could match `dir`.
///
/// The edit is needed because Cargo rejects a workspace with a member that is itself a workspace.
pub(crate) fn exclude_from_workspace(dir: &Path) -> Result<Option<File>, Error> {
    for root in dir.ancestors().skip(1) {
        let path = root.join("Cargo.toml");
        let mut manifest = read(&path)?;
        let Some(workspace) = manifest
            .get_mut("workspace")
            .and_then(Item::as_table_like_mut)
        else {
            continue;
        };
        let relative = dir.strip_prefix(root).unwrap_or(dir).to_string_lossy();
        let entries = |key: &str| {
            workspace
                .get(key)
                .and_then(Item::as_array)
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
        };
        let may_match = |member: &str| {
            member
                .trim_start_matches("./")
                .split_once(['*', '?', '['])
                .is_some_and(|(head, _)| relative.starts_with(head))
        };
        if !entries("members").any(may_match)
            || entries("exclude").any(|excluded| dir.starts_with(root.join(excluded)))
        {
            return Ok(None);
        }
        let excluded = workspace
            .entry("exclude")
            .or_insert(toml_edit::value(Array::new()))
            .as_array_mut();
        excluded
            .ok_or_else(|| {
                Error::Toml(
                    path.clone(),
                    "`workspace.exclude` must be an array".to_string(),
                )
            })?
            .push(relative.as_ref());
        return Ok(Some(File {
            path,
            contents: manifest.to_string(),
        }));
    }
    Ok(None)
}

/// Parses a TOML file. A missing file is an empty document.
fn read(path: &Path) -> Result<DocumentMut, Error> {
    match fs::read_to_string(path) {
        Ok(text) => text.parse().map_err(|error: toml_edit::TomlError| {
            Error::Toml(path.to_path_buf(), error.to_string())
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(DocumentMut::new()),
        Err(error) => Err(Error::io(path)(error)),
    }
}
