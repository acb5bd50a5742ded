//! The patterns that select requests or responses.

use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written},
    yaml::{Diagnostic, Kind, Node, invalid, suggest},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_collections::Collect;
use squall_history::{MessageFilter, matches_method};
use squall_input::excerpt;

/// The longest pattern, in bytes.
const PATTERN_MAX: usize = 1000;

/// One or more patterns for a gRPC method, or for an HTTP method and path.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Methods(pub(crate) Vec<String>);

/// Splits the name of a message type, such as `VoteResponse`, into its key and its method.
pub(crate) fn side_and_method(name: &str) -> (&'static str, &str) {
    let suffixes = [
        ("Response", "response"),
        ("Reply", "response"),
        ("Request", "request"),
    ];
    for (suffix, side) in suffixes {
        if let Some(method) = name.strip_suffix(suffix)
            && !method.is_empty()
        {
            return (side, method);
        }
    }
    ("request", name)
}

fn read_pattern(decoder: &mut Decoder, node: &Node) -> Option<Vec<String>> {
    const WHAT: &str = "a method or a path";
    let text = decoder.text(node, WHAT)?;
    if node.is_null()
        || text.is_empty()
        || text.len() > PATTERN_MAX
        || text.contains(['[', '{', ',', '|', '?'])
    {
        let help = "write `Vote`, `PUT /kv/*`, `any` or a list; the wildcards are `*` and `**`, and a path has no query";
        return decoder.error(invalid(node, WHAT).help(help));
    }
    let Some(known) = decoder.scope.profile.methods else {
        return Some(vec![text.to_string()]);
    };
    if let Some((_, methods)) = known.synonyms.iter().find(|(synonym, _)| *synonym == text) {
        return Some(methods.iter().map(|method| method.to_string()).collect());
    }
    let all = if decoder.is_plan() {
        vec![]
    } else {
        (known.all)()
    };
    if all.is_empty() || all.iter().any(|method| matches_method(text, method)) {
        return Some(vec![text.to_string()]);
    }
    let names = all.iter().filter_map(|path| path.rsplit('/').next());
    let names = known
        .synonyms
        .iter()
        .map(|(synonym, _)| *synonym)
        .chain(names);
    let names = Vec::from_iter(names.collect_set());
    let (side, method) = side_and_method(text);
    let help = match names.iter().find(|name| name.eq_ignore_ascii_case(text)) {
        Some(name) => format!("methods are case-sensitive: write `{name}`"),
        None if names.contains(&method) => format!("write `{side}: {method}`"),
        None => suggest(text, &names),
    };
    decoder.error(
        Diagnostic::new(
            node.place,
            format!("this system has no method `{}`", excerpt(text)),
        )
        .help(help),
    )
}

impl Value for Methods {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let items = match &node.kind {
            Kind::List(items) if !items.is_empty() => items,
            _ => std::slice::from_ref(node),
        };
        let all = Vec::from_iter(items.iter().map(|item| read_pattern(decoder, item)));
        Some(Methods(
            all.into_iter().collect::<Option<Vec<_>>>()?.concat(),
        ))
    }

    fn write(&self) -> Yaml {
        match &self.0[..] {
            [only] => only.as_str().into(),
            all => all.iter().map(String::as_str).collect(),
        }
    }

    fn form() -> String {
        "a method or path such as `Vote` or `PUT /kv/*`, a list of them, or `any`".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let one = json!({ "type": "string", "minLength": 1 });
        json!({ "anyOf": [one, { "type": "array", "minItems": 1, "items": one }] })
    }
}

arguments! {
    /// A selection of requests or of responses.
    pub(crate) struct Messages, "a selection of messages" {
        /// selects only the requests of these calls
        request: Option<Methods>,
        /// selects only the responses of these calls
        response: Option<Methods>,
    }
    check check
}

fn check(args: &Messages, check: &mut Check<'_>) {
    if args.request.is_some() && args.response.is_some() {
        check
            .error("response", "`request` cannot be combined with `response`")
            .help = Some("write one fault for each".to_string());
    }
}

impl Messages {
    pub(crate) fn of(filter: Option<&MessageFilter>) -> Messages {
        let side = |is_response| {
            filter
                .filter(|filter| filter.is_response == is_response)
                .map(|filter| Methods(filter.patterns.clone()))
        };
        Messages {
            request: side(false),
            response: side(true),
        }
    }

    /// Returns the filter, or `None` if all messages are selected.
    pub(crate) fn filter(&self) -> Option<MessageFilter> {
        let Methods(patterns) = self.response.clone().or(self.request.clone())?;
        Some(MessageFilter {
            is_response: self.response.is_some(),
            patterns,
        })
    }
}
