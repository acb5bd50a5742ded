//! Builds a request from its template.

use crate::file::{Escape, Fields, Http, RequestTemplate};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use squall_generic::{OpSpec, Request, WorkloadSpec};
use std::{collections::BTreeMap, fmt, net::SocketAddr};

/// The characters that are encoded if they appear literally in a path.
const NOT_IN_PATH: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'<')
    .add(b'>')
    .add(b'{')
    .add(b'}');

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const TEXT: &str = "text/plain";

#[derive(Clone)]
pub(crate) struct HttpRequest {
    pub(crate) method: String,
    pub(crate) path: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Option<String>,
}

/// Returns whether a body without a declared type is meant as JSON.
fn looks_like_json(source: &str) -> bool {
    let mut marks = source.chars().filter(|c| !c.is_whitespace());
    matches!(
        (marks.next(), marks.next()),
        (Some('[' | '"'), _) | (Some('{'), Some('"' | '}'))
    )
}

/// The placeholders that hold the values of a workload.
const VALUE_FIELDS: [&str; 2] = ["value", "expected"];

/// Returns whether a template of `workload` sends values as numbers: with the modifier `number`, or
/// without quotes in a body of JSON. Such values cannot be padded.
pub(crate) fn sends_numbers(http: &Http, workload: &WorkloadSpec) -> bool {
    workload.operations.iter().any(|op| {
        let Some(template) = http.template(&Request::of(workload, op, "")) else {
            return false;
        };
        let is_json_with = |value: &str| {
            let fields = Fields(VALUE_FIELDS.into_iter().map(|it| (it, value)).collect());
            let request = HttpRequest::new(http, template, Some(op), &fields);
            let is_declared =
                (request.header("content-type")).is_some_and(|it| it.contains("json"));
            let body = request.body.unwrap_or_default();
            let parsed = serde_json::from_str::<serde_json::Value>(&body);
            // A body that is only the value is opaque to many services, whatever its declared type.
            is_declared && parsed.is_ok_and(|it| it.is_array() || it.is_object())
        };
        VALUE_FIELDS.iter().any(|it| template.has_number(it))
            || (is_json_with("1") && !is_json_with("1x"))
    })
}

impl HttpRequest {
    pub(crate) fn new(
        http: &Http,
        template: &RequestTemplate,
        op: Option<&OpSpec>,
        fields: &Fields,
    ) -> HttpRequest {
        let mut request = HttpRequest {
            method: template.method.0.to_ascii_uppercase(),
            path: template.path.expand(fields, Escape::Url),
            headers: Vec::new(),
            body: None,
        };
        // The request's own headers replace the general ones.
        for (name, value) in template.headers.0.iter().chain(&http.general.headers.0) {
            let value = value.expand(fields, Escape::None);
            request.add_default(name, utf8_percent_encode(&value, CONTROLS).to_string());
        }
        let has_value = op.is_some_and(|op| op.fields.contains(&"value"));
        let (body, content_type) = if let Some(json) = &template.json {
            (json.expand(fields), JSON)
        } else if let Some(form) = &template.form {
            let pairs = form.0.iter().map(|(name, value)| {
                let value = Escape::Url.apply(&value.expand(fields, Escape::None));
                format!("{}={value}", Escape::Url.apply(name))
            });
            (pairs.collect::<Vec<_>>().join("&"), FORM)
        } else if let Some(body) = &template.body {
            let default = if looks_like_json(body.source()) {
                JSON
            } else {
                TEXT
            };
            let escape = match request.header("content-type").unwrap_or(default) {
                declared if declared.contains("json") => Escape::Json,
                declared if declared.starts_with(FORM) => Escape::Url,
                _ => Escape::None,
            };
            (body.expand(fields, escape), default)
        } else if has_value && !template.uses("value") {
            (fields.get("value"), TEXT)
        } else {
            return request;
        };
        request.add_default("Content-Type", content_type.to_string());
        request.body = Some(body);
        request
    }

    fn header(&self, name: &str) -> Option<&str> {
        let mut headers = self.headers.iter();
        let found = headers.find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.as_str())
    }

    fn add_default(&mut self, name: &str, value: String) {
        if self.header(name).is_none() {
            self.headers.push((name.to_string(), value));
        }
    }

    /// Returns whether the server must close the connection after this request.
    pub(super) fn closes(&self) -> bool {
        let connection = self.header("connection");
        connection.is_some_and(|value| value.eq_ignore_ascii_case("close"))
    }

    /// Returns the request for an exported script.
    pub(crate) fn to_json(&self) -> serde_json::Value {
        serde_json::json!({
            "method": self.method,
            "path": utf8_percent_encode(&self.path, NOT_IN_PATH).to_string(),
            "headers": BTreeMap::from_iter(self.headers.clone()),
            "body": self.body,
        })
    }

    pub(super) fn encode(&self, address: SocketAddr) -> Vec<u8> {
        let path = utf8_percent_encode(&self.path, NOT_IN_PATH);
        let mut text = format!("{} {path} HTTP/1.1\r\n", self.method);
        if self.header("host").is_none() {
            text += &format!("Host: {address}\r\n");
        }
        for (name, value) in &self.headers {
            text += &format!("{name}: {value}\r\n");
        }
        let body = self.body.as_deref().unwrap_or_default();
        if self.body.is_some() || !["GET", "HEAD"].contains(&self.method.as_str()) {
            text += &format!("Content-Length: {}\r\n", body.len());
        }
        format!("{text}\r\n{body}").into_bytes()
    }
}

impl fmt::Display for HttpRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut path = &self.path[..self.path.floor_char_boundary(80)];
        // The start of a secret would not be hidden, so a cut removes the whole query, or a whole segment.
        if path.len() < self.path.len() {
            let whole_segments = || path.trim_end_matches(|c| c != '/');
            path = path
                .split_once('?')
                .map_or_else(whole_segments, |(before, _)| before);
        }
        write!(f, "{} {path}", self.method)
    }
}
