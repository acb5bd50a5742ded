//! The objects that hold the data of the generic workloads.

use super::listing::Cursor;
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

    /// Returns the request for an object that a listing has named.
    pub(super) fn listed(&self, name: &str) -> HttpRequest {
        let path = Vec::from_iter(name.split('/').map(encode)).join("/");
        self.request("GET", &format!("/{path}"), None)
    }

    /// Returns the request for a page of the members of the set `key`.
    pub(super) fn list(&self, key: &str, cursor: Option<&Cursor>) -> HttpRequest {
        // A signature requires the parameters in alphabetical order.
        let start = match cursor {
            None => "list-type=2".to_string(),
            Some(Cursor::Token(it)) => format!("continuation-token={}&list-type=2", encode(it)),
            Some(Cursor::Marker(it)) => format!("marker={}", encode(it)),
        };
        self.request("GET", &format!("?{start}&prefix={}%2F", encode(key)), None)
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

/// Returns the member of the set `key` that the object `name` represents, if it can be one.
pub(super) fn member(key: &str, name: &str) -> Option<String> {
    let own = name.strip_prefix(key)?.strip_prefix('/')?;
    let (start, padding) = own.rsplit_once('~')?;
    let padding = padding.parse::<usize>().ok().filter(|it| *it <= 1 << 24)?;
    Some(start.to_string() + &"x".repeat(padding))
}

/// Returns the balance of each account in `values`, unless one is incomplete or repeated.
fn balances(values: &[String]) -> Option<BTreeMap<i64, i64>> {
    let pairs = values.as_chunks::<2>().0.iter();
    let pairs = pairs.map(|[account, balance]| account.parse().ok().zip(balance.parse().ok()));
    let balances: BTreeMap<i64, i64> = pairs.collect::<Option<_>>()?;
    (balances.len() * 2 == values.len()).then_some(balances)
}

/// Performs `request` on an object that holds `text`. Returns the new text, if the object changes,
/// and the result. `None` means that the text is invalid.
pub(super) fn apply(request: &Request, text: &str) -> Option<(Option<String>, Json)> {
    let (Request { value, owner, .. }, returns) = (request, request.operation().returns);
    // A register holds its value as it is.
    let mut values = match request.workload {
        "register" => Vec::new(),
        _ => items(text)?,
    };
    // A lock has its holder, or an empty item and the owner that released it last.
    let is_free = || match &values[..] {
        [] => Some(true),
        [holder] if !holder.is_empty() => Some(false),
        [holder, _] if holder.is_empty() => Some(true),
        _ => None,
    };
    let (new, result) = match request.op {
        "read" => (None, to_result(returns, values)),
        "cas" => (
            (text == request.expected).then(|| value.clone()),
            Json::Null,
        ),
        "increment" => {
            let count = values.pop().map_or(Ok(0), |it| it.parse::<i64>());
            let count = count.ok().filter(|_| values.is_empty())?;
            (Some(item(&count.checked_add(1)?.to_string())), Json::Null)
        }
        "append" | "enqueue" => (Some(text.to_string() + &item(value)), Json::Null),
        "dequeue" => (
            text.split_once(',').map(|it| it.1.into()),
            values.into_iter().next().into(),
        ),
        "acquire" => (is_free()?.then(|| item(owner)), Json::Null),
        // A new text makes the owner's `acquire` fail if that is still on its way.
        "release" => (
            (is_free()? || text == item(owner)).then(|| format!(",{}", item(owner))),
            Json::Null,
        ),
        "transfer" => {
            let mut balances = balances(&values)?;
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
    fn a_damaged_object_is_never_repaired_by_a_write() {
        for (workload, op, text) in [
            ("counter", "increment", "1,2,"),
            ("queue", "dequeue", "12"),
            ("list-append", "append", "1,2"),
            ("lock", "acquire", "a,b,"),
            ("bank", "transfer", "1,50,2,"),
            ("bank", "transfer", "1,50,1,50,"),
        ] {
            let mut request = json!({ "workload": workload, "op": op });
            if op == "transfer" {
                [request["from"], request["to"], request["amount"]] = [1, 2, 3].map(Json::from);
            }
            let request: Request = serde_json::from_value(request).unwrap();
            assert_eq!(apply(&request, text), None, "{op} on {text}");
        }
    }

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
