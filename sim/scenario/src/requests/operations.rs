//! Distinguishes the operations that share one URL, as those of GraphQL and JSON-RPC do.
//!
//! Those two protocols state their operation. For any other, a word in a request *selects* it if both
//! executions send it and the service never stores or returns it, so that it cannot be data.

use super::{
    leaves::{leaves, pattern_of},
    recording::Recorded,
    selectors,
};
use serde_json::{Map, Value};
use squall_input::secrets::suggests_credential;
use std::collections::{BTreeMap, BTreeSet};

/// The most characters of a word that selects an operation.
const WORD_MAX: usize = 80;

/// The starts of the names of headers that describe a client or an encoding.
const GENERAL_HEADERS: [&str; 7] = [
    "accept",
    "content-",
    "cookie",
    "host",
    "origin",
    "referer",
    "user-agent",
];

/// The operation of a request, beyond its method and its path.
#[derive(Clone, Default)]
pub(super) struct Operation {
    /// The name, if its endpoint serves several operations.
    pub(super) name: Option<String>,
    /// True for a query in GraphQL.
    pub(super) is_query: bool,
    /// The words that may select other code, by their fields.
    pub(super) words: BTreeMap<String, String>,
    /// The further text that [distinguishes its bugs](selectors), such as `op=refund`.
    pub(super) selector: Option<String>,
}

/// A request in both executions.
pub(super) struct Repeated<'r> {
    pub(super) endpoint: &'r str,
    pub(super) own: &'r Recorded,
    pub(super) twin: &'r Recorded,
}

/// An operation as its protocol states it.
#[derive(PartialEq)]
struct Stated {
    name: String,
    /// True if it only reads.
    is_query: bool,
}

/// An accepted request to an endpoint, with its [`behaviour`].
struct Sample<'o> {
    operation: &'o Operation,
    behaviour: String,
}

fn object(request: &Recorded) -> Map<String, Value> {
    serde_json::from_str(&request.body).unwrap_or_default()
}

/// Returns the first field that a GraphQL document selects, and whether it is a query.
fn graphql(document: &str) -> Option<Stated> {
    let lines = document
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    let mut outline = String::new();
    let mut parentheses = 0_i32;
    let mut braces = 0_i32;
    // The outline has the words outside parentheses and nested selections.
    for character in Vec::from_iter(lines).join(" ").chars() {
        parentheses += i32::from(character == '(') - i32::from(character == ')');
        let depth = braces + i32::from(character == '{' && parentheses == 0);
        braces = depth - i32::from(character == '}' && parentheses == 0);
        if parentheses == 0 && depth <= 1 {
            outline.push(character);
        }
    }
    let mut definitions = outline
        .split('}')
        .filter_map(|definition| definition.split_once('{'));
    let (head, fields) =
        definitions.find(|(head, _)| !head.trim_start().starts_with("fragment"))?;
    let is_in_name = |character: char| character.is_ascii_alphanumeric() || character == '_';
    let is_query = match head
        .trim_start()
        .split(|character| !is_in_name(character))
        .next()?
    {
        "" | "query" => true,
        "mutation" => false,
        _ => return None,
    };
    let (first, rest) = fields.trim_start().split_at(
        fields
            .trim_start()
            .find(|character| !is_in_name(character))
            .unwrap_or(fields.trim_start().len()),
    );
    let name = match rest.trim_start().strip_prefix(':') {
        Some(aliased) => aliased
            .trim_start()
            .split(|character| !is_in_name(character))
            .next()?,
        None => first,
    };
    (!name.is_empty()).then(|| Stated {
        name: name.to_string(),
        is_query,
    })
}

fn is_word(text: &str) -> bool {
    text.len() <= WORD_MAX
        && text.starts_with(|character: char| character.is_ascii_alphabetic())
        && text
            .chars()
            .all(|character| character.is_ascii_alphanumeric() || "_-.:/".contains(character))
}

/// Returns the operation that the request's protocol states.
fn stated(request: &Recorded) -> Option<Stated> {
    let body = object(request);
    let word = |key: &str| body.get(key)?.as_str().filter(|text| is_word(text));
    let is_call = body.contains_key("params") || body.contains_key("jsonrpc");
    let named = word("method").filter(|_| is_call).or(word("operationName"));
    let document = body.get("query").and_then(Value::as_str).and_then(graphql);
    document.or(named.map(|name| Stated {
        name: name.to_string(),
        is_query: false,
    }))
}

/// Returns the names and the texts of the request's parameters, top-level fields and own headers.
fn fields(request: &Recorded) -> BTreeMap<String, String> {
    let body = object(request);
    let query = request.line.split_once('?').map_or("", |(_, query)| query);
    let form = if body.is_empty() { &request.body } else { "" };
    let pairs = query
        .split('&')
        .chain(form.split('&'))
        .filter_map(|pair| pair.split_once('='));
    let members = body
        .iter()
        .map(|(name, value)| (&**name, value.as_str().unwrap_or_default()));
    let headers = request
        .headers
        .iter()
        .map(|(name, value)| (&**name, value.trim_matches('"')));
    let headers =
        headers.filter(|(name, _)| !GENERAL_HEADERS.iter().any(|start| name.starts_with(start)));
    let all = pairs.chain(members).chain(headers);
    all.map(|(name, value)| (name.to_string(), value.to_string()))
        .collect()
}

/// Returns the parts of a request and of its effects that do not depend on its data.
fn behaviour(request: &Recorded) -> String {
    let patterns =
        |body: &str| BTreeSet::from_iter(leaves(body).iter().map(|leaf| pattern_of(&leaf.path)));
    let names = Vec::from_iter(fields(request).into_keys());
    let mut kinds = Vec::from_iter(request.calls.iter().map(|call| call.kind));
    kinds.dedup();
    format!(
        "{names:?} {:?} {:?} {kinds:?}",
        patterns(&request.body),
        patterns(&request.response)
    )
}

/// Returns the operation of each request.
pub(super) fn learn(requests: &[Repeated<'_>]) -> Vec<Operation> {
    let mut data = BTreeSet::new();
    for Repeated { own: request, .. } in requests {
        data.extend(leaves(&request.response).into_iter().map(|leaf| leaf.value));
        let calls = request
            .calls
            .iter()
            .flat_map(|call| call.text.split([' ', ',', '(', ')', '\'', '"']));
        data.extend(calls.map(String::from));
    }
    let operation = |Repeated { own, twin, .. }: &Repeated<'_>| {
        let mut words = fields(own);
        let repeated = fields(twin);
        words.retain(|name, word| {
            is_word(word)
                && repeated.get(name) == Some(word)
                && !data.contains(word)
                && !suggests_credential(name)
        });
        let agreed = stated(own).filter(|operation| stated(twin).as_ref() == Some(operation));
        Operation {
            is_query: agreed.as_ref().is_some_and(|stated| stated.is_query),
            name: agreed.map(|stated| stated.name),
            words,
            selector: None,
        }
    };
    let mut all = Vec::from_iter(requests.iter().map(operation));
    let mut by_endpoint = BTreeMap::<&str, Vec<usize>>::new();
    for (index, request) in requests.iter().enumerate() {
        if !request.own.line.starts_with("GET ") && all[index].name.is_none() {
            by_endpoint.entry(request.endpoint).or_default().push(index);
        }
    }
    for indexes in by_endpoint.values() {
        let accepted = indexes
            .iter()
            .filter(|index| requests[**index].own.status.is_success());
        let accepted = Vec::from_iter(accepted.map(|index| Sample {
            operation: &all[*index],
            behaviour: behaviour(requests[*index].own),
        }));
        if let Some(field) = selector(&accepted) {
            for index in indexes {
                all[*index].name = all[*index].words.get(&field).cloned();
            }
        }
    }
    let sent = requests
        .iter()
        .zip(&all)
        .map(|(request, operation)| selectors::Sent {
            url: request.endpoint,
            name: operation.name.as_deref(),
            both: [request.own, request.twin],
        });
    let selectors = selectors::find(&Vec::from_iter(sent), &data);
    for (operation, selector) in all.iter_mut().zip(selectors) {
        operation.selector = selector;
    }
    all
}

/// Returns the field that all requests to an endpoint have, and with whose word their behaviour changes.
fn selector(requests: &[Sample<'_>]) -> Option<String> {
    let selects = |field: &&String| {
        let mut behaviours = BTreeMap::<&str, BTreeSet<&str>>::new();
        for Sample {
            operation,
            behaviour,
        } in requests
        {
            let Some(word) = operation.words.get(*field) else {
                return false;
            };
            behaviours.entry(word).or_default().insert(behaviour);
        }
        let first = behaviours.values().next();
        behaviours
            .values()
            .any(|other| first.is_some_and(|first| first.is_disjoint(other)))
    };
    requests
        .first()?
        .operation
        .words
        .keys()
        .find(selects)
        .cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_graphql_operation_is_its_first_field() {
        for (document, expected) in [
            ("{ balance(id: 1) { total } }", Some(("balance", true))),
            (
                "# a {\nquery Q($f: F = {a: 1}) { mine: account { id } }",
                Some(("account", true)),
            ),
            (
                "fragment F on A { id b { c } } mutation{withdraw(a:{b:1}){...F}}",
                Some(("withdraw", false)),
            ),
            ("mutation { reset }", Some(("reset", false))),
            ("select {a} from b", None),
            ("{\"match\": 1}", None),
        ] {
            let found = graphql(document);
            assert_eq!(
                found
                    .as_ref()
                    .map(|stated| (&*stated.name, stated.is_query)),
                expected,
                "{document}"
            );
        }
    }
}
