//! Reads YAML files, or single values in them, without a vocabulary.

use crate::{Decoder, Diagnostic, Diagnostics, language, yaml};

/// Parses a YAML file that is not a scenario, such as a system file, with the same diagnostics.
/// Top-level keys that start with `x-` are ignored, so that they can hold anchors.
///
/// # Errors
/// Returns all errors in the file, each with its location.
pub fn parse_value<V: language::Value>(name: &str, source: &str) -> Result<V, Diagnostics> {
    parse_value_with(name, source, |_| Vec::new())
}

/// Like [`parse_value`], but passes a valid value to `complete`, which may change it and returns
/// any further errors.
///
/// # Errors
/// Returns all errors in the file, each with its location.
pub fn parse_value_with<V: language::Value>(
    name: &str,
    source: &str,
    complete: impl FnOnce(&mut V) -> Vec<yaml::Diagnostic>,
) -> Result<V, Diagnostics> {
    parse_expanded(name, source, |_| Ok(()), |value, ()| complete(value))
}

/// Returns the value that the plan in `source` records for a parameter, ignoring `--set`.
pub fn recorded_param(source: &str, name: &str) -> Option<String> {
    let tree = yaml::document_tree("", source).ok()?;
    Some(tree.get("params")?.get(name)?.as_text()?.to_string())
}

/// Decodes one part of a file.
///
/// # Errors
/// Returns all errors in that part.
pub fn decode_node<V: language::Value>(node: &yaml::Node) -> Result<V, Vec<Diagnostic>> {
    let mut decoder = Decoder::default();
    match V::read(&mut decoder, node) {
        Some(value) if decoder.mistakes.is_empty() => Ok(value),
        _ => {
            yaml::name_keys(&mut decoder.mistakes, node);
            Err(decoder.mistakes)
        }
    }
}

/// Like [`parse_value_with`], but `expand` first adds values to the tree.
/// `complete` receives its result.
///
/// # Errors
/// Returns the errors of the first step that has any.
pub fn parse_expanded<V: language::Value, T>(
    name: &str,
    source: &str,
    expand: impl FnOnce(&mut yaml::Node) -> Result<T, Vec<Diagnostic>>,
    complete: impl FnOnce(&mut V, T) -> Vec<Diagnostic>,
) -> Result<V, Diagnostics> {
    let source = &*squall_input::normalize(source);
    let failed = |errors| Diagnostics::new(name, source, errors);
    let mut tree = yaml::document_tree(name, source)?;
    let expansion = expand(&mut tree).map_err(failed)?;
    let mut value = decode_node(&tree).map_err(failed)?;
    match complete(&mut value, expansion) {
        errors if errors.is_empty() => Ok(value),
        errors => Err(failed(errors)),
    }
}

/// Returns the value of a top-level key of a YAML file, without checking the rest of the file.
/// Returns `None` if the file is not YAML, lacks the key, or has a list or a mapping there.
pub fn top_level_text(source: &str, key: &str) -> Option<String> {
    let tree = yaml::document_tree("", &squall_input::normalize(source)).ok()?;
    let value = tree.get(key).filter(|value| !value.is_null())?;
    value.as_text().map(str::to_string)
}

/// Returns whether a YAML file has a value for a top-level key, without checking the rest of the file.
pub fn has_top_level_key(source: &str, key: &str) -> bool {
    let tree = yaml::document_tree("", &squall_input::normalize(source));
    tree.is_ok_and(|tree| tree.get(key).is_some_and(|value| !value.is_null()))
}

/// Decodes the contents of a scenario or plan file to text for [`parse`](crate::parse()). They
/// must be UTF-8, or UTF-16 with a byte order mark, and are decompressed first if `name` ends in
/// `.gz`.
///
/// # Errors
/// If the bytes are not text, or are or expand to more than a scenario may hold.
pub fn decode(name: &str, bytes: Vec<u8>) -> Result<String, Diagnostics> {
    let report = |error: squall_input::Error, source: &str| {
        let (line, column) = error.position().unwrap_or((1, 1));
        let place = yaml::SourceLocation {
            line,
            column,
            length: 1,
        };
        Diagnostics::new(
            name,
            source,
            vec![Diagnostic::new(place, error.to_string())],
        )
    };
    let path = std::path::Path::new(name);
    let decoded = squall_input::bounded::check(&bytes, yaml::SOURCE_MAX)
        .map_err(squall_input::Error::Io)
        .and_then(|()| squall_input::decompress(path, bytes, yaml::SOURCE_MAX as u64))
        .and_then(squall_input::decode_lossy)
        .map_err(|error| report(error, ""))?;
    decoded
        .check_valid()
        .map_err(|error| report(error, &decoded.text))?;
    Ok(squall_input::normalize_owned(decoded.text))
}
