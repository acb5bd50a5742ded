//! The lines that a client program reads and prints.

use crate::{clients::protocol::sender::Attempted, file::NodeInfo};
use serde_json::{Map, Value as Json, json};
use squall_generic::{Request, Response, Returns};
use squall_history::NodeId;
use squall_run::retry::AttemptError;
use std::time::Duration;

const OUTCOME_KEYS: [&str; 6] = ["outcome", "value", "error", "token", "id", "node"];

pub(super) fn node(node: &NodeInfo) -> Json {
    let ports = node.ports.iter();
    let ports: Map<String, Json> = ports
        .map(|(name, port)| (name.into(), port.into()))
        .collect();
    json!({
        "name": node.id.to_string(),
        "host": node.ip.to_string(),
        "port": node.ports.client(),
        "ports": ports,
        "role": node.role,
    })
}

/// Returns the line for one attempt at `request`, without its newline.
pub(super) fn operation(
    id: u64,
    request: &Request,
    target: &NodeInfo,
    timeout: Duration,
) -> String {
    let mut line = request.to_json();
    line["id"] = id.into();
    line["node"] = node(target);
    line["timeout_ms"] = (timeout.as_micros().div_ceil(1000) as u64).into();
    line.to_string()
}

/// Returns whether `line` is meant as an outcome, unlike a log line.
pub(super) fn is_outcome(line: &str) -> bool {
    serde_json::from_str::<Json>(line).is_ok_and(|line| line.get("outcome").is_some())
}

/// Parses the outcome of operation number `id`, and returns it with the node that it names. An error
/// describes how the line violates the protocol.
pub(super) fn outcome(
    id: u64,
    request: &Request,
    nodes: &[NodeInfo],
    line: &str,
) -> Result<(Attempted, Option<NodeId>), String> {
    let Ok(Json::Object(fields)) = serde_json::from_str(line) else {
        let problem = "an outcome must be a JSON object on one line, such as {\"outcome\": \"ok\"}. \
                       Print logs to standard error";
        return Err(problem.to_string());
    };
    if let Some(key) = fields.keys().find(|key| !OUTCOME_KEYS.contains(&&key[..])) {
        let (key, known) = (Json::from(&key[..]), OUTCOME_KEYS.join(", "));
        return Err(format!(
            "an outcome has no key {key}: its keys are {known}. Print logs to standard error"
        ));
    }
    let given = |key: &str| fields.get(key).filter(|value| !value.is_null());
    if given("id").is_some_and(|given| given.as_f64() != Some(id as f64)) {
        return Err(format!("that operation's `id` is {id}"));
    }
    let contacted = given("node").map(|name| {
        let is_named =
            |node: &&NodeInfo| *name == node.id.to_string() || *name == node.ip.to_string();
        let node = nodes.iter().find(is_named).map(|node| node.id);
        node.ok_or("`node` must be the `name` or the `host` of a node")
    });
    Ok((result(request, &fields)?, contacted.transpose()?))
}

fn result(request: &Request, fields: &Map<String, Json>) -> Result<Attempted, String> {
    let given = |key: &str| fields.get(key).filter(|value| !value.is_null());
    let error = || match given("error") {
        Some(Json::String(text)) => text.clone(),
        Some(other) => other.to_string(),
        None => "the client program gave no `error`".to_string(),
    };
    match given("outcome").and_then(Json::as_str) {
        // Some languages print an empty string for a field that is not set.
        Some("ok") if given("error").is_some_and(|it| it.as_str() != Some("")) => {
            return Err("an `ok` outcome must have no `error`".to_string());
        }
        Some("ok") => {}
        Some("fail") => return Ok(Err(AttemptError::Retryable(error()))),
        Some("unknown") => return Ok(Err(AttemptError::Unknown(error()))),
        _ => return Err("`outcome` must be \"ok\", \"fail\" or \"unknown\"".to_string()),
    }
    let response = Response::from_json(request, fields.get("value"));
    let response =
        response.map_err(|expected| format!("the outcome needs a `value` that is {expected}"))?;
    let is_grant = request.operation().returns == Returns::Grant;
    match given("token") {
        Some(token) if is_grant && response == Response::Applied(true) => Ok(Ok(
            Response::from_token(token).ok_or("`token` must be an integer")?,
        )),
        _ => Ok(Ok(response)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_success_with_an_error_is_rejected() {
        let read = json!({ "workload": "register", "op": "read" });
        let read: Request = serde_json::from_value(read).unwrap();
        for (error, is_accepted) in [
            (json!(null), true),
            (json!(""), true),
            (json!("eof"), false),
        ] {
            let line = json!({ "outcome": "ok", "value": null, "error": error }).to_string();
            assert_eq!(outcome(1, &read, &[], &line).is_ok(), is_accepted, "{line}");
        }
    }
}
