//! The template of one request, and the location of its result in the response.

use super::{
    json::JsonTemplate,
    responses::{Meaning, Responses},
    text::{GENERAL_FIELDS, RequestText},
};
use crate::values::{KeyRule, Map, Pattern, Text};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_generic::{Action, OpSpec, Returns};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written},
    yaml::{Diagnostic, Kind, Node},
};
use std::ops::Deref;

arguments! {
    /// A request.
    pub struct RequestKeys, "a request" {
        /// the method, such as GET
        method: Text,
        /// the path, which may have a query
        path: RequestText,
        /// further headers
        headers: Map<HeaderName, RequestText>,
        /// the body, which is sent as JSON
        json: Option<JsonTemplate>,
        /// the body, which is sent URL-encoded
        form: Option<Map<FormField, RequestText>>,
        /// the body as text
        body: Option<RequestText>,
        /// the location of the result in the response. If omitted, it is the whole body
        value: Option<Extractor>,
        /// for `acquire`, the location of the fencing token in the response
        token: Option<Extractor>,
        /// the meaning of responses to this request
        @flat responses: Responses,
    }
    check check
}

fn is_token(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte);
    !text.is_empty() && text.bytes().all(is_allowed)
}

fn check(request: &RequestKeys, check: &mut Check<'_>) {
    let mut error = |key, message: &str, help: &str| {
        check.error(key, message).help = Some(help.to_string());
    };
    if !is_token(&request.method.0) {
        error(
            "method",
            "this is not an HTTP method",
            "write GET, PUT or POST, for example",
        );
    }
    let path = request.path.source();
    if !path.starts_with('/') {
        let help = "leave out the scheme and the host. The port is `ports.client`";
        error("path", "a path must start with `/`", help);
    }
    if request.bodies() > 1 {
        let key = if request.body.is_some() {
            "body"
        } else {
            "form"
        };
        error(
            key,
            "a request can have only one of `json`, `form` and `body`",
            "remove one",
        );
    }
    let mut values = request.headers.0.iter().map(|(_, value)| value.source());
    if values.any(|value| value.contains(['\r', '\n', '\0'])) {
        error(
            "headers",
            "a header must be a single line",
            "remove the line break",
        );
    }
}

/// A request, written as `METHOD /path` or as a mapping.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestTemplate(Box<RequestKeys>);

impl Deref for RequestTemplate {
    type Target = RequestKeys;

    fn deref(&self) -> &RequestKeys {
        &self.0
    }
}

impl Meaning {
    /// Returns whether a response to this operation can have this meaning. `None` denotes a
    /// setup request.
    pub fn applies_to(self, op: Option<&OpSpec>) -> bool {
        match self {
            Meaning::NotFound => op.is_some_and(|op| {
                op.action != Action::Store
                    || matches!(op.returns, Returns::Applied | Returns::Removal)
            }),
            Meaning::Conflict => {
                op.is_none_or(|op| op.is_conditional() || op.action == Action::Free)
            }
            _ => true,
        }
    }
}

impl RequestKeys {
    /// Returns the number of keys that give a body.
    pub fn bodies(&self) -> usize {
        let given = [
            self.json.is_some(),
            self.form.is_some(),
            self.body.is_some(),
        ];
        given.into_iter().filter(|is_given| *is_given).count()
    }

    fn texts(&self) -> impl Iterator<Item = &RequestText> {
        let form = self.form.iter().flat_map(|form| &form.0);
        let pairs = self.headers.0.iter().chain(form).map(|(_, value)| value);
        let json = self.json.iter().flat_map(JsonTemplate::texts);
        pairs.chain(json).chain(&self.body).chain([&self.path])
    }

    fn fields(&self) -> impl Iterator<Item = &'static str> {
        self.texts().flat_map(RequestText::fields)
    }

    /// Returns whether the placeholder `field` has the modifier `number` anywhere in the request.
    pub fn has_number(&self, field: &str) -> bool {
        self.texts().any(|text| text.has_number(field))
    }

    pub fn uses(&self, field: &str) -> bool {
        self.fields().any(|name| name == field)
    }

    /// Checks that the request fits an operation, or a setup request if `op` is `None`. Errors are
    /// reported at `key`.
    pub(super) fn check_for(&self, op: Option<&OpSpec>, key: &str, check: &mut Check<'_>) {
        let mut error = |message: String, help: &str| {
            check.error(key, message).help = Some(help.to_string());
        };
        let own = op.map_or(&[][..], |op| op.fields);
        let is_known = |name: &&str| own.contains(name) || GENERAL_FIELDS.contains(name);
        if let Some(name) = self.fields().find(|name| !is_known(name)) {
            error(format!("`{{{name}}}` has no value in `{key}`"), "remove it");
        }
        for name in own.iter().filter(|name| **name != "key") {
            let is_default_body = *name == "value" && self.bodies() == 0;
            if !self.uses(name) && !is_default_body {
                let help = "add it to the path, a header or the body";
                error(format!("`{key}` must use `{{{name}}}`"), help);
            }
        }
        let has_result = op.is_some_and(|op| op.observes() || op.is_conditional());
        let has_token = op.is_some_and(|op| op.returns == Returns::Grant);
        let (not_found, conflict) = (&self.responses.not_found, &self.responses.conflict);
        for (name, is_given, applies) in [
            ("value", self.value.is_some(), has_result),
            ("token", self.token.is_some(), has_token),
            (
                "not_found",
                not_found.is_some(),
                Meaning::NotFound.applies_to(op),
            ),
            (
                "conflict",
                conflict.is_some(),
                Meaning::Conflict.applies_to(op),
            ),
        ] {
            if is_given && !applies {
                error(format!("`{name}` has no effect in `{key}`"), "remove it");
            }
        }
    }
}

impl Value for RequestTemplate {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let scalar = |text: &str| Node {
            place: node.place,
            kind: Kind::Scalar(text.to_string()),
        };
        let keys = match &node.kind {
            Kind::Scalar(line) => {
                let Some((method, path)) = line.split_once(' ') else {
                    let error = Diagnostic::new(node.place, "a request needs a method and a path");
                    return decoder.error(error.help("for example `GET /kv/{key}`"));
                };
                let entries = [("method", method), ("path", path.trim())];
                let entries = entries.map(|(key, value)| (scalar(key), scalar(value)));
                let mapping = Node {
                    place: node.place,
                    kind: Kind::Map(entries.into()),
                };
                RequestKeys::read(decoder, &mapping)
            }
            _ => RequestKeys::read(decoder, node),
        };
        Some(RequestTemplate(Box::new(keys?)))
    }

    fn write(&self) -> Yaml {
        self.0.write()
    }

    fn form() -> String {
        "a request: `METHOD /path`, or a mapping".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let line = json!({ "type": "string", "pattern": "^\\S+ +/" });
        json!({ "anyOf": [line, RequestKeys::schema(vocabulary)] })
    }
}

arguments! {
    /// The location of a result in a response. The keys apply in order.
    pub struct Extractor, "the location of a result" {
        /// the response header to use instead of the body
        header: Option<Text>,
        /// a JSON pointer such as `/data/0/value`, in which `*` selects every item
        pointer: Option<Text>,
        /// a regular expression. The result is its first group, or else the whole match
        regex: Option<Pattern>,
        /// whether the result is in base64
        base64: bool = false,
    }
    check check_extractor
}

fn check_extractor(extractor: &Extractor, check: &mut Check<'_>) {
    let pointer = extractor.pointer.as_ref().map_or("", |pointer| &pointer.0);
    if !pointer.is_empty() && !pointer.starts_with('/') {
        let fixed = pointer.trim_start_matches(['$', '.']).replace('.', "/");
        let error = check.error("pointer", "a JSON pointer must start with `/`");
        error.help = Some(format!("for example `/{fixed}`"));
    }
}

/// The keys of `headers`.
#[derive(Clone, Debug, PartialEq)]
pub struct HeaderName;

impl KeyRule for HeaderName {
    const WHAT: &str = "`headers`";

    fn violation(key: &str) -> Option<String> {
        if !is_token(key) {
            return Some("this is not a valid name for a header".to_string());
        }
        let mut framing = ["content-length", "transfer-encoding"].iter();
        let is_framing = framing.any(|name| key.eq_ignore_ascii_case(name));
        is_framing.then(|| format!("Squall frames the body itself: remove `{key}`"))
    }
}

/// The keys of `form`.
#[derive(Clone, Debug, PartialEq)]
pub struct FormField;

impl KeyRule for FormField {
    const WHAT: &str = "`form`";

    fn violation(key: &str) -> Option<String> {
        let message = "the name of a field cannot have placeholders: use `body` instead";
        key.contains('{').then(|| message.to_string())
    }
}
