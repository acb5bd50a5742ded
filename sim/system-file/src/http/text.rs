//! The text of a request, with placeholders for the fields of an operation.
//!
//! Unlike in a command line, braces that do not enclose a name are literal, so JSON needs no
//! escaping.

use base64::{Engine, engine::general_purpose::STANDARD};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_generic::{OpSpec, Returns};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_written},
    yaml::{Diagnostic, Node, suggest},
};

/// The placeholders that every request has.
pub(super) const GENERAL_FIELDS: [&str; 4] = ["key", "node", "client", "request_id"];

/// The prefix of the placeholders for parameters.
const PARAM: &str = "param.";

/// Returns whether placeholders can express an operation. The steps of a transaction are not text.
pub(super) fn has_template(op: &OpSpec) -> bool {
    op.returns != Returns::Steps
}

/// Returns the names of all placeholders.
pub(super) fn placeholders() -> Vec<&'static str> {
    let ops = OpSpec::all().filter(|op| has_template(op));
    let names = ops.flat_map(|op| op.fields).copied().chain(GENERAL_FIELDS);
    Vec::from_iter(std::collections::BTreeSet::from_iter(names))
}

/// The characters that are percent-encoded: all but the unreserved ones of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// The values of the placeholders, as a JSON object.
pub struct Fields(pub Json);

impl Fields {
    /// Returns the value of a placeholder as unescaped text.
    pub fn get(&self, name: &str) -> String {
        match &self.0[name] {
            Json::String(text) => text.clone(),
            number => number.to_string(),
        }
    }
}

/// The way in which a placeholder's value is escaped.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Escape {
    /// The value stays as it is.
    None,
    /// Percent-encoding, for a part of a URL.
    Url,
    /// For the inside of a JSON string.
    Json,
}

impl Escape {
    /// Returns `text` escaped in this way.
    pub fn apply(self, text: &str) -> String {
        match self {
            Escape::None => text.to_string(),
            Escape::Url => utf8_percent_encode(text, RESERVED).to_string(),
            Escape::Json => {
                let quoted = Json::from(text).to_string();
                quoted[1..quoted.len() - 1].to_string()
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Modifier {
    None,
    Base64,
    Number,
}

#[derive(Clone, Debug, PartialEq)]
enum Piece {
    Text(String),
    Field(&'static str, Modifier),
    /// A parameter, with its prefix.
    Param(String, Modifier),
}

/// Text with placeholders such as `{key}` and `{value:base64}`.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestText {
    source: String,
    pieces: Vec<Piece>,
}

/// Splits `text` after a leading `{name}` or `{name:modifier}`, and returns the part in braces.
fn placeholder(text: &str) -> Option<(&str, &str)> {
    let inner = text.strip_prefix('{')?;
    let marks = if inner.starts_with(PARAM) {
        "_:.-"
    } else {
        "_:"
    };
    let end = inner.find(|c: char| !c.is_ascii_alphanumeric() && !marks.contains(c))?;
    let rest = inner[end..].strip_prefix('}')?;
    let is_name = inner.starts_with(|c: char| c.is_ascii_alphabetic());
    is_name.then_some((&inner[..end], rest))
}

fn field(written: &str) -> Result<Piece, (String, String)> {
    let (name, modifier) = written.split_once(':').unwrap_or((written, ""));
    if name.starts_with(PARAM) {
        return Ok(Piece::Param(name.to_string(), parse_modifier(modifier)?));
    }
    let known = placeholders();
    let Some(name) = known.iter().find(|known| **known == name) else {
        let hint = suggest(name, &known);
        let help = format!("write `{{{{{written}}}}}` for literal text, or else: {hint}");
        return Err((format!("there is no placeholder `{{{name}}}` here"), help));
    };
    Ok(Piece::Field(name, parse_modifier(modifier)?))
}

fn parse_modifier(modifier: &str) -> Result<Modifier, (String, String)> {
    match modifier {
        "" => Ok(Modifier::None),
        "base64" => Ok(Modifier::Base64),
        "number" => Ok(Modifier::Number),
        _ => Err((
            format!("there is no modifier `{modifier}`"),
            "use `base64` or `number`".to_string(),
        )),
    }
}

/// Returns the names of the parameters that the texts in `section` use.
pub fn params_in(section: &Yaml) -> Vec<String> {
    let name = |piece| match piece {
        Piece::Param(name, _) => Some(name[PARAM.len()..].to_string()),
        Piece::Text(_) | Piece::Field(..) => None,
    };
    match section {
        Yaml::String(text) => RequestText::parse(text)
            .into_iter()
            .flat_map(|it| it.pieces)
            .filter_map(name)
            .collect(),
        Yaml::Sequence(items) => items.iter().flat_map(params_in).collect(),
        Yaml::Mapping(entries) => entries
            .keys()
            .chain(entries.values())
            .flat_map(params_in)
            .collect(),
        _ => vec![],
    }
}

impl RequestText {
    /// Parses `source`. An error consists of the message and the fix.
    fn parse(source: &str) -> Result<RequestText, (String, String)> {
        let (mut pieces, mut literal, mut rest) = (Vec::new(), String::new(), source);
        while let Some(first) = rest.chars().next() {
            let doubled = rest.strip_prefix('{').and_then(placeholder);
            if let Some((name, after)) = doubled.filter(|(_, after)| after.starts_with('}')) {
                literal += &format!("{{{name}}}");
                rest = &after[1..];
            } else if let Some((name, after)) = placeholder(rest) {
                let before = Some(std::mem::take(&mut literal)).filter(|text| !text.is_empty());
                pieces.extend(before.map(Piece::Text));
                pieces.push(field(name)?);
                rest = after;
            } else {
                literal.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
        pieces.extend((!literal.is_empty()).then_some(Piece::Text(literal)));
        let source = source.to_string();
        Ok(RequestText { source, pieces })
    }

    pub fn source(&self) -> &str {
        &self.source
    }

    /// Returns the names of the placeholders, except for parameters.
    pub(super) fn fields(&self) -> impl Iterator<Item = &'static str> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Field(name, _) => Some(*name),
            Piece::Text(_) | Piece::Param(..) => None,
        })
    }

    /// Returns whether the placeholder `field` has the modifier `number` anywhere in the text.
    pub(super) fn has_number(&self, field: &str) -> bool {
        let mut pieces = self.pieces.iter();
        pieces.any(|it| matches!(it, Piece::Field(name, Modifier::Number) if *name == field))
    }

    /// Returns whether the text is a single placeholder with the modifier `number`.
    pub(super) fn is_number(&self) -> bool {
        matches!(
            self.pieces[..],
            [Piece::Field(_, Modifier::Number) | Piece::Param(_, Modifier::Number)]
        )
    }

    pub fn expand(&self, fields: &Fields, escape: Escape) -> String {
        let value = |name: &str, modifier| match modifier {
            Modifier::Base64 => escape.apply(&STANDARD.encode(fields.get(name))),
            Modifier::None | Modifier::Number => escape.apply(&fields.get(name)),
        };
        let expand = |piece: &Piece| match piece {
            Piece::Text(text) => text.clone(),
            Piece::Field(name, modifier) => value(name, *modifier),
            Piece::Param(name, modifier) => value(name, *modifier),
        };
        self.pieces.iter().map(expand).collect()
    }
}

impl Value for RequestText {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match RequestText::parse(decoder.text(node, &Self::form())?) {
            Ok(text) => Some(text),
            Err((message, help)) => decoder.error(Diagnostic::new(node.place, message).help(help)),
        }
    }

    fn write(&self) -> Yaml {
        self.source.as_str().into()
    }

    fn form() -> String {
        "text with placeholders (quote it if it starts with `{`)".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": ["string", "number", "boolean"] })
    }
}
