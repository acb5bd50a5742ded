//! Divides a response or a request into single values, each with a path.

use serde_json::Value;

/// The last part of the path of a list's length.
const LENGTH: &str = "#";

/// The start of the paths of a request's values.
const SENT: &str = "sent/";

/// The length from which a word of a text is a value, even without a digit.
const WORD_MAX: usize = 16;

/// A value in a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leaf {
    /// Its place, such as `/items/[0]/id` or `header/etag`. In a text that is not JSON, the two words
    /// before a value give its place.
    pub path: String,
    /// Its text.
    pub value: String,
}

/// Adds a value, and the last part of it if it is a URL that ends with an id.
fn push(all: &mut Vec<Leaf>, path: String, value: String) {
    let last = value
        .rsplit_once('/')
        .map(|(_, segment)| segment.to_string());
    all.extend(last.filter(|segment| has_digit(segment)).map(|value| Leaf {
        path: format!("{path}/~last"),
        value,
    }));
    all.push(Leaf { path, value });
}

pub(super) fn has_digit(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Returns whether a key of an object is probably an id or a time.
fn is_generated(key: &str) -> bool {
    has_digit(key) && (key.len() >= 8 || !key.contains(char::is_alphabetic))
}

fn walk(path: String, value: &Value, all: &mut Vec<Leaf>) {
    let mut length = |len: usize| push(all, format!("{path}/{LENGTH}"), len.to_string());
    match value {
        Value::Array(items) => {
            length(items.len());
            for (index, item) in items.iter().enumerate() {
                walk(format!("{path}/[{index}]"), item, all);
            }
        }
        Value::Object(fields) => {
            if fields.keys().any(|key| is_generated(key)) {
                length(fields.len());
            }
            for (key, field) in fields {
                walk(format!("{path}/{}", key.replace('/', "~")), field, all);
            }
        }
        Value::String(text) => push(all, path, text.clone()),
        other => push(all, path, other.to_string()),
    }
}

/// Returns the values in the body of a response.
pub fn leaves(body: &str) -> Vec<Leaf> {
    let mut all = Vec::new();
    if let Ok(json) = serde_json::from_str(body) {
        walk(String::new(), &json, &mut all);
        return all;
    }
    let words = body.split(|c: char| c.is_whitespace() || "\"'<>,;()".contains(c));
    let mut context = ["", ""];
    for word in words.filter(|word| !word.is_empty()) {
        if has_digit(word) || word.len() >= WORD_MAX {
            let path = format!("text/{}", context.join(" ").trim().replace('/', "~"));
            push(&mut all, path, word.to_string());
        } else {
            context = [context[1], word];
            push(&mut all, "words".to_string(), word.to_string());
        }
    }
    all
}

/// Returns the values in the headers of a response that a client may send back.
pub fn header_leaves(headers: &[(String, String)]) -> Vec<Leaf> {
    let mut all = Vec::new();
    // The last of several cookies with one name counts, and a search finds the first.
    for (name, value) in headers.iter().rev() {
        let cookie = value
            .split(';')
            .next()
            .and_then(|pair| pair.split_once('='));
        match (name.as_str(), cookie) {
            ("set-cookie", Some((name, value))) => {
                push(&mut all, format!("cookie/{name}"), value.to_string());
            }
            ("content-length" | "date", _) => {}
            _ => push(&mut all, format!("header/{name}"), value.clone()),
        }
    }
    all
}

/// Returns the values in a request. A body that is neither JSON nor a form is one value.
pub fn sent_leaves(line: &str, headers: &[(String, String)], body: &str) -> Vec<Leaf> {
    let mut all = Vec::new();
    let mut add = |path: String, value: &str| {
        let path = format!("{SENT}{path}");
        let value = value.to_string();
        all.push(Leaf { path, value });
    };
    let (path, query) = line.split_once('?').unwrap_or((line, ""));
    for (index, part) in path.split('/').enumerate().skip(1) {
        add(format!("path/{index}"), part);
    }
    let mut lists = vec![("query", query, '&')];
    let mut is_form = false;
    for (name, value) in headers {
        add(format!("header/{name}"), value);
        is_form |= name == "content-type" && value.contains("urlencoded");
        lists.extend((name == "cookie").then_some(("cookie", &**value, ';')));
    }
    match serde_json::from_str::<Value>(body) {
        Ok(_) => {
            (leaves(body).iter()).for_each(|leaf| add(format!("body{}", leaf.path), &leaf.value))
        }
        Err(_) if is_form => lists.push(("form", body, '&')),
        Err(_) => add("body".to_string(), body),
    }
    for (place, text, separator) in lists {
        for (name, value) in text
            .split(separator)
            .filter_map(|pair| pair.split_once('='))
        {
            add(format!("{place}/{}", name.trim()), value);
        }
    }
    all
}

/// Returns `path` without indexes, and with `*` for generated keys.
pub fn pattern_of(path: &str) -> String {
    let parts = path.split('/').filter(|part| !part.starts_with('['));
    Vec::from_iter(parts.map(|part| if is_generated(part) { "*" } else { part })).join("/")
}

/// Returns the name of the field that has `pattern`, or `None` for the length of a list. The numbered
/// fields of gRPC have no meaning outside their message, so they are named by their whole pattern.
pub fn field_of(pattern: &str) -> Option<&str> {
    let pattern = pattern.trim_end_matches("/~last");
    let is_numbered = |part: &str| {
        part.strip_prefix('f')
            .is_some_and(|digits| digits.parse::<u32>().is_ok())
    };
    match pattern.rsplit('/').find(|part| *part != "*")? {
        LENGTH => None,
        "" => Some("/"),
        name if is_numbered(name) => Some(pattern),
        name => Some(name),
    }
}

/// Returns whether `pattern` is `parent` or a part of it.
pub fn is_at_or_below(pattern: &str, parent: &str) -> bool {
    (pattern.strip_prefix(parent)).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
