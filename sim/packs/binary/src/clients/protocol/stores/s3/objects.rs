//! The objects that hold the data of the generic workloads.

use crate::clients::protocol::{
    HttpRequest,
    stores::items::{item, items, to_result},
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value as Json;
use squall_generic::{Request, Returns};
use std::collections::BTreeMap;

/// The characters that a signature requires to be encoded.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The paths in one bucket.
pub(crate) struct Bucket(pub(crate) String);

impl Bucket {
    fn request(&self, method: &str, rest: &str, body: Option<&str>) -> HttpRequest {
        HttpRequest {
            method: method.to_string(),
            path: format!("/{}{rest}", encode(&self.0)),
            headers: Vec::new(),
            body: body.map(String::from),
        }
    }

    pub(crate) fn create(&self) -> HttpRequest {
        self.request("PUT", "", None)
    }

    pub(super) fn object(&self, method: &str, key: &str, body: Option<&str>) -> HttpRequest {
        self.request(method, &format!("/{}", encode(key)), body)
    }

    /// Returns the request for a page of the members of the set `key`.
    pub(super) fn list(&self, key: &str, token: Option<&str>) -> HttpRequest {
        let token = token.map(|it| format!("continuation-token={}&", encode(it)));
        let query = format!(
            "?{}list-type=2&prefix={}%2F",
            token.unwrap_or_default(),
            encode(key)
        );
        self.request("GET", &query, None)
    }

    /// Returns the request that performs `request`, unless that takes a conditional write.
    pub(crate) fn plain(&self, request: &Request) -> Option<HttpRequest> {
        let Request { key, value, .. } = request;
        Some(match request.names() {
            ("register", "read") => self.object("GET", key, None),
            ("register", "write") => self.object("PUT", key, Some(value)),
            ("register", "delete") => self.object("DELETE", key, None),
            ("set", "read") => self.list(key, None),
            ("set", "add") => {
                // A name has at most 1,024 bytes, so it gives only the length of the padding.
                let start = value.trim_end_matches('x');
                let name = format!("{}~{}", encode(start), value.len() - start.len());
                self.request("PUT", &format!("/{}/{name}", encode(key)), Some(value))
            }
            _ => return None,
        })
    }
}

/// Returns the member of a set that the object `name` represents. Any other name is returned as it is.
pub(super) fn member(name: &str) -> String {
    let parts = name.split_once('/').and_then(|it| it.1.rsplit_once('~'));
    let padded = parts.and_then(|(start, padding)| {
        let padding = padding.parse::<u32>().ok().filter(|it| *it <= 1 << 24)?;
        Some(start.to_string() + &"x".repeat(padding as usize))
    });
    padded.unwrap_or_else(|| name.to_string())
}

/// Performs `request` on an object that holds `text`. Returns the new text, if the object changes,
/// and the result. `None` means that the text is invalid.
pub(super) fn apply(request: &Request, text: &str) -> Option<(Option<String>, Json)> {
    let (Request { value, owner, .. }, returns) = (request, request.operation().returns);
    let is_free = text.is_empty() || text.starts_with(',');
    let (new, result) = match request.op {
        "read" => (None, to_result(returns, items(text).collect())),
        "cas" => (
            (text == request.expected).then(|| value.clone()),
            Json::Null,
        ),
        "increment" => {
            let count = items(text).next().map_or(Ok(0), |it| it.parse::<i64>());
            (Some(item(&(count.ok()? + 1).to_string())), Json::Null)
        }
        "append" | "enqueue" => (Some(text.to_string() + &item(value)), Json::Null),
        "dequeue" => (
            text.split_once(',').map(|it| it.1.into()),
            items(text).next().into(),
        ),
        "acquire" => (is_free.then(|| item(owner)), Json::Null),
        // A new text makes the owner's `acquire` fail if that is still on its way.
        "release" => (
            (is_free || text == item(owner)).then(|| format!(",{}", item(owner))),
            Json::Null,
        ),
        "transfer" => {
            let numbers = items(text).map(|it| it.parse().ok());
            let numbers: Vec<i64> = numbers.collect::<Option<_>>()?;
            let mut balances =
                BTreeMap::from_iter(numbers.as_chunks().0.iter().map(|[a, b]| (*a, *b)));
            let [from, to, amount] = ["from", "to", "amount"].map(|it| request.number(it));
            *balances.entry(from?).or_insert(100) -= amount?;
            *balances.entry(to?).or_insert(100) += amount?;
            let new = balances
                .iter()
                .map(|(account, balance)| format!("{account},{balance},"));
            ((balances[&from?] >= 0).then(|| new.collect()), Json::Null)
        }
        op => unreachable!("`{op}` needs no conditional write"),
    };
    Some(match returns {
        Returns::Applied | Returns::Grant => (new.clone(), new.is_some().into()),
        _ => (new, result),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_object_changes_only_if_the_condition_holds() {
        let transfer = |amount| json!({ "workload": "bank", "op": "transfer", "from": 2, "to": 1, "amount": amount });
        let lock = |op| json!({ "workload": "lock", "op": op, "owner": "a" });
        let dequeue = json!({ "workload": "queue", "op": "dequeue" });
        for (mut request, text, new, result) in [
            (transfer(30), "2,30,", Some("1,130,2,0,"), json!(true)),
            (transfer(31), "2,30,", None, json!(false)),
            (lock("acquire"), "", Some("a,"), json!(true)),
            (lock("acquire"), "b,", None, json!(false)),
            (lock("release"), "b,", None, json!(null)),
            (lock("release"), "a,", Some(",a,"), json!(null)),
            (lock("release"), ",b,", Some(",a,"), json!(null)),
            (lock("acquire"), ",b,", Some("a,"), json!(true)),
            (dequeue.clone(), "a%2Cb,c,", Some("c,"), json!("a,b")),
            (dequeue, "", None, json!(null)),
        ] {
            request["key"] = "k".into();
            let request: Request = serde_json::from_value(request).unwrap();
            assert_eq!(
                apply(&request, text),
                Some((new.map(String::from), result)),
                "{request}"
            );
        }
    }
}
