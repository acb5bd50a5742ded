//! The entry points of the parser. They are not generic, so that only this crate compiles it.

use super::{compose_roles, document::Document, validate};
use serde_json::json;
use squall_scenario::{Diagnostics, Vocabulary, language::Value, parse_expanded};
use std::path::Path;

/// Parses and validates the system file called `name`, whose paths are relative to `dir`.
pub fn parse(name: &str, dir: &Path, source: &str) -> Result<Document, Box<Diagnostics>> {
    let complete = |document: &mut Document, project| validate::complete(document, dir, project);
    parse_expanded(
        name,
        source,
        |tree| compose_roles::expand(tree, dir),
        complete,
    )
    .map_err(Box::new)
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
