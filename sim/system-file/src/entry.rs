//! The entry points of the parser. They are not generic, so that only this crate compiles it.

use super::{compose_roles, document::Document, secrets::Written, validate};
use serde_json::json;
use squall_input::secrets::Secrets;
use squall_scenario::{Diagnostics, Vocabulary, language::Value, parse_expanded, yaml::Node};
use std::path::Path;

/// Parses and validates the system file called `name`, whose paths are relative to `dir`. Also returns
/// the secrets of the system.
pub fn parse(
    name: &str,
    dir: &Path,
    source: &str,
) -> Result<(Document, Secrets), Box<Diagnostics>> {
    let mut written = Written::default();
    let expand = |tree: &mut Node| {
        written.read(source, tree).map_err(|error| vec![error])?;
        compose_roles::expand(tree, dir)
    };
    let complete = |document: &mut Document, project| validate::complete(document, dir, project);
    let mut document = parse_expanded(name, source, expand, complete)
        .map_err(|errors| Box::new(errors.hiding(&written.own_secrets())))?;
    let secrets = written.protect(&mut document, dir);
    Ok((document, secrets))
}

/// Returns the JSON Schema of system files.
pub fn schema() -> serde_json::Value {
    let mut schema = Document::schema(&Vocabulary::default());
    schema["patternProperties"] =
        json!({ "^x-": { "description": "ignored; use it to define YAML anchors" } });
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = "a squall system file".into();
    schema
}
