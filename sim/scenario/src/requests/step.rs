//! One request of a plan, with variables for the values that it takes from earlier responses.

use crate::{
    Decoder,
    language::{Value, arguments, as_written},
    model::Prose,
    values::List,
    yaml::Node,
};
use squall_history::NodeId;
use squall_input::secrets::url_encoded;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The parts of the names of headers that identify a user.
const CREDENTIALS: [&str; 6] = ["api-key", "apikey", "auth", "cookie", "token", "x-user"];

/// Implements [`Value`] for a type that is written as one string.
macro_rules! as_line {
    ($name:ty, $form:literal, $read:expr, $write:expr) => {
        impl Value for $name {
            as_written!();

            fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
                let read: fn(&str) -> Option<$name> = $read;
                decoder.parsed(node, $form, |text| read(text).ok_or_else(String::new))
            }

            fn write(&self) -> serde_yaml::Value {
                let write: fn(&$name) -> String = $write;
                write(self).into()
            }

            fn form() -> String {
                $form.to_string()
            }

            fn schema(_vocabulary: &crate::Vocabulary) -> serde_json::Value {
                serde_json::json!({ "type": "string" })
            }
        }
    };
}

/// A node and one of its ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Address(pub NodeId, pub u16);

as_line!(
    Address,
    "an address such as `n1:8080`",
    |text| {
        let (node, port) = text.strip_prefix('n')?.split_once(':')?;
        let node = node.parse().ok().filter(|number| *number > 0)?;
        Some(Address(NodeId(node), port.parse().ok()?))
    },
    |Address(node, port)| format!("{node}:{port}")
);

/// The method and the target of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line(pub String);

as_line!(
    Line,
    "a request such as `GET /users/1`",
    |text| {
        let is_valid = text.split(' ').count() == 2 && !text.contains(char::is_control);
        is_valid.then(|| Line(text.to_string()))
    },
    |Line(text)| text.clone()
);

/// The name of a header in lower case, and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header(pub String, pub String);

as_line!(
    Header,
    "a quoted header such as \"accept: text/plain\"",
    |text| {
        let (name, value) = text
            .split_once(':')
            .filter(|_| !text.contains(['\r', '\n']))?;
        Some(Header(name.trim().to_lowercase(), value.trim().to_string()))
    },
    |Header(name, value)| format!("{name}: {value}")
);

impl Header {
    pub(super) fn is_credential(&self) -> bool {
        let Header(name, _) = self;
        CREDENTIALS.iter().any(|part| name.contains(part))
    }
}

/// The name of a variable, and the path of its value in a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keep(pub String, pub String);

as_line!(
    Keep,
    "a variable such as `id_1 = /id`",
    |text| {
        let (name, path) = text.split_once(" =")?;
        Some(Keep(
            name.to_string(),
            path.strip_prefix(' ').unwrap_or(path).to_string(),
        ))
    },
    |Keep(name, path)| format!("{name} = {path}")
);

arguments! {
    /// A request. `${NAME}` is replaced by a variable, and `${NAME:url}` by its percent-encoded form. `${env.NAME}` is a secret.
    pub struct Step, "a request" {
        /// the method and the target
        send: Line,
        /// the name of its endpoint in reports
        endpoint: Option<Prose>,
        /// the words in it that may select its operation, such as `op=refund`. They distinguish its bugs
        operation: Option<Prose>,
        /// the node and the port, if they are not those of the section
        to: Option<Address>,
        /// the headers besides those of the section. Basic credentials are not yet encoded
        headers: List<Header>,
        /// the body
        body: Prose = Prose(String::new()),
        /// whether each character of the body represents a byte
        binary: bool = false,
        /// the variables that its response sets
        keep: List<Keep>,
        /// the fields of its response that differ between correct runs
        varying: List<Prose>,
        /// the pause after its response
        wait: Duration = Duration::ZERO,
    }
}

/// Replaces each variable in `text` for which `value` has a replacement, given its name and suffix.
pub(super) fn replace(text: &str, value: &mut dyn FnMut(&str, &str) -> Option<String>) -> String {
    let mut parts = text.split("${");
    let mut all = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let replaced = part.split_once('}').and_then(|(inner, rest)| {
            let name = inner.strip_suffix(":url").unwrap_or(inner);
            Some(value(name, &inner[name.len()..])? + rest)
        });
        all += &replaced.unwrap_or_else(|| format!("${{{part}"));
    }
    all
}

impl Step {
    /// Returns the method.
    pub fn method(&self) -> &str {
        self.send.0.split(' ').next().unwrap_or_default()
    }

    /// Returns whether the method is read-only.
    pub fn is_safe(&self) -> bool {
        ["GET", "HEAD", "OPTIONS", "PROPFIND", "REPORT"].contains(&self.method())
    }

    /// Returns the name of the endpoint.
    pub fn name(&self) -> &str {
        self.endpoint
            .as_ref()
            .map_or(&self.send.0, |endpoint| &endpoint.0)
    }

    /// Returns the endpoint and the names of the parameters and top-level fields, such as
    /// `PATCH /cards/* (color)`, and then its `operation`.
    pub fn shape(&self) -> String {
        let shape = self.shape_of_fields();
        match &self.operation {
            Some(Prose(operation)) => format!("{shape} {operation}"),
            None => shape,
        }
    }

    /// A name with a digit is probably data, and is left out.
    fn shape_of_fields(&self) -> String {
        let body = replace(&self.body.0, &mut |_, _| Some("0".into()));
        let object = serde_json::from_str::<serde_json::Map<_, _>>(&body);
        let form = if object.is_ok() || self.binary {
            ""
        } else {
            &body
        };
        let query = self.send.0.split_once('?').map_or("", |(_, query)| query);
        let pairs = query.split('&').chain(form.split('&'));
        let parameters = pairs.filter_map(|pair| Some(pair.split_once('=')?.0));
        let fields = object.iter().flat_map(|fields| fields.keys());
        let is_name = |name: &&str| {
            name.chars()
                .all(|character| character.is_ascii_alphabetic() || "_-.[]".contains(character))
        };
        let names =
            BTreeSet::from_iter(fields.map(String::as_str).chain(parameters).filter(is_name));
        if names.is_empty() {
            return self.name().to_string();
        }
        format!("{} ({})", self.name(), Vec::from_iter(names).join(" "))
    }

    /// Returns false if both requests have credentials in their headers, and those differ.
    pub fn has_user_of(&self, other: &Step) -> bool {
        let [own, other] = [self, other].map(|step| {
            step.headers
                .0
                .iter()
                .filter(|header| header.is_credential())
        });
        let [own, other] =
            [own, other].map(|all| BTreeSet::from_iter(all.map(|Header(_, value)| value)));
        own == other || own.is_empty() || other.is_empty()
    }

    /// Returns the line, the values of the headers, and the body.
    pub(super) fn texts(&mut self) -> impl Iterator<Item = &mut String> {
        let headers = self.headers.0.iter_mut().map(|Header(_, value)| value);
        [&mut self.send.0]
            .into_iter()
            .chain(headers)
            .chain([&mut self.body.0])
    }

    /// Returns the request with the values of its variables, or `None` if one has no value.
    pub fn filled(&self, variables: &BTreeMap<String, Option<String>>) -> Option<Step> {
        let mut step = self.clone();
        let mut is_complete = true;
        for text in step.texts() {
            *text = replace(text, &mut |name, suffix| {
                let value = variables.get(name)?.as_deref();
                is_complete &= value.is_some();
                Some(if suffix.is_empty() {
                    value?.into()
                } else {
                    url_encoded(value?)
                })
            });
        }
        is_complete.then_some(step)
    }
}
