//! Finds the result of an operation in a response.

use super::connection::HttpResponse;
use crate::file::Extractor;
use base64::{
    Engine,
    engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD},
};
use serde_json::Value as Json;

/// Returns the result as a string, or null if there is none. Several results are returned as a list.
pub(super) fn single(
    extractor: Option<&Extractor>,
    response: &HttpResponse,
) -> Result<Json, String> {
    let mut items = items(extractor, response)?;
    Ok(match items.len() {
        0 | 1 => items.pop().into(),
        _ => items.into(),
    })
}

/// Returns the result as a boolean if it is one. Some services omit a field that is false.
pub(super) fn flag(extractor: Option<&Extractor>, response: &HttpResponse) -> Result<Json, String> {
    let value = single(extractor, response)?;
    Ok(
        match value.as_str().map(str::to_ascii_lowercase).as_deref() {
            Some("true" | "1") => Json::Bool(true),
            Some("false" | "0") => Json::Bool(false),
            None if value.is_null() => Json::Bool(false),
            _ => value,
        },
    )
}

/// Returns the result as a list.
pub(super) fn list(extractor: Option<&Extractor>, response: &HttpResponse) -> Result<Json, String> {
    let members = |item: String| match serde_json::from_str(&item) {
        Ok(Json::Array(members)) => members,
        Ok(object @ Json::Object(_)) => vec![object],
        _ => {
            let words = item.split(|c: char| c.is_whitespace() || c == ',');
            words
                .filter(|word| !word.is_empty())
                .map(Json::from)
                .collect()
        }
    };
    Ok(items(extractor, response)?
        .into_iter()
        .flat_map(members)
        .collect())
}

/// Returns the text of everything that the extractor selects, except what is empty or null.
fn items(extractor: Option<&Extractor>, response: &HttpResponse) -> Result<Vec<String>, String> {
    let mut sources = match extractor.and_then(|it| it.header.as_ref()) {
        Some(name) => response.headers(&name.0).collect(),
        None => vec![response.body.trim_start_matches('\u{feff}').trim()],
    };
    // A proxy may repeat a header.
    sources.dedup();
    let (pointer, mut items) = (extractor.and_then(|it| it.pointer.as_ref()), Vec::new());
    for source in sources {
        match (pointer, serde_json::from_str(source)) {
            (Some(pointer), Ok(document)) => {
                items.extend(select(&document, &pointer.0).into_iter().map(text));
            }
            (Some(_), Err(_)) if !source.is_empty() => {
                return Err(format!(
                    "`pointer` needs JSON, but the response was {response}"
                ));
            }
            (None, Ok(Json::String(content))) => items.push(content),
            _ => items.push(source.to_string()),
        }
    }
    if let Some(regex) = extractor.and_then(|it| it.regex.as_ref()) {
        let matches = items.iter().flat_map(|item| regex.0.captures_iter(item));
        let group = usize::from(regex.0.captures_len() > 1);
        let matches = matches.filter_map(|found| Some(found.get(group)?.as_str().to_string()));
        items = matches.collect();
    }
    items.retain(|item| !["", "null"].contains(&item.trim()));
    if extractor.is_some_and(|it| it.base64) {
        let decoded: Option<Vec<String>> = items.iter().map(|item| decode(item)).collect();
        let problem = || format!("the result is not base64; the response was {response}");
        items = decoded.ok_or_else(problem)?;
    }
    Ok(items.iter().map(|item| item.trim().to_string()).collect())
}

fn text(value: &Json) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_string)
}

/// Evaluates a JSON pointer in which `*` selects every item of an array or an object.
fn select<'j>(document: &'j Json, pointer: &str) -> Vec<&'j Json> {
    let mut selected = vec![document];
    for token in pointer.split('/').skip(1) {
        let children = |value: &'j Json| match (token, value) {
            ("*", Json::Array(items)) => items.iter().collect(),
            ("*", Json::Object(entries)) => entries.values().collect(),
            _ => Vec::from_iter(value.pointer(&format!("/{token}"))),
        };
        selected = selected.into_iter().flat_map(children).collect();
    }
    selected
}

fn decode(encoded: &str) -> Option<String> {
    let encoded = encoded.trim().trim_end_matches('=');
    let bytes = STANDARD_NO_PAD.decode(encoded);
    let bytes = bytes.or_else(|_| URL_SAFE_NO_PAD.decode(encoded)).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}
