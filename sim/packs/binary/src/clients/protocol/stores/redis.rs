//! The client for Redis and the servers that speak its protocol. It finds the primary as each server
//! directs it: by a cluster's redirect, a sentinel's response, or a replica's `ROLE`.

use super::{response, stream::Stream, suits_a_replica};
use crate::{
    clients::protocol::{http::Network, sender::Attempted},
    file::RedisOptions,
    template::Values,
};
use bytes::{Buf as _, BytesMut};
use redis_protocol::resp2::{
    decode::decode,
    encode::encode,
    types::{OwnedFrame as Frame, Resp2Frame as _},
};
use serde::Serialize;
use serde_json::{Value as Json, json};
use squall_collections::DynSort as _;
use squall_env::LocalInstant;
use squall_generic::{Request, Response, Returns};
use squall_run::retry::AttemptError::{self, Permanent, Retryable, Unknown};
use std::{collections::BTreeMap, net::SocketAddr};

/// The number of servers that one attempt visits.
const VISITS_MAX: usize = 6;

/// The error codes with which a server rejects a command before it starts.
const NOT_STARTED: [&str; 7] = [
    "BUSY",
    "CLUSTERDOWN",
    "CROSSSLOT",
    "DENIED",
    "LOADING",
    "NOAUTH",
    "TRYAGAIN",
];

/// Further such codes, which a script can also get for one of its own commands, after others.
const REJECTED: [&str; 7] = [
    "MASTERDOWN",
    "MISCONF",
    "NOPERM",
    "NOREPLICAS",
    "OOM",
    "READONLY",
    "WRONGTYPE",
];

const CAS_SCRIPT: &str = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end \
    redis.call('SET', KEYS[1], ARGV[2]) return 1";
const RELEASE_SCRIPT: &str =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";
const TRANSFER_SCRIPT: &str = "local from = (redis.call('HGET', KEYS[1], ARGV[1]) or 100) - ARGV[3] \
    local to = (redis.call('HGET', KEYS[1], ARGV[2]) or 100) + ARGV[3] \
    if from < 0 then return 0 end redis.call('HSET', KEYS[1], ARGV[1], from, ARGV[2], to) return 1";
const STEPS_SCRIPT: &str = "local all = {} for i, key in ipairs(KEYS) do all[i] = ARGV[i] == '' and \
    redis.call('LRANGE', key, 0, -1) or redis.call('RPUSH', key, ARGV[i]) end return all";

/// Returns the one command that performs `request`.
pub(crate) fn command(request: &Request) -> Vec<String> {
    // The tag puts all lists into one slot, as a transaction in a cluster requires.
    let list = |key: &str| format!("{{lists}}{key}");
    let number = |name| request.number(name).unwrap_or_default().to_string();
    let words = |all: &[&str]| Vec::from_iter(all.iter().map(|it| it.to_string()));
    let Request {
        key,
        value,
        owner,
        steps,
        ..
    } = request;
    match request.names() {
        ("register", "write") => words(&["SET", key, value]),
        ("register", "cas") => words(&["EVAL", CAS_SCRIPT, "1", key, &request.expected, value]),
        ("register", "delete") => words(&["DEL", key]),
        ("register" | "counter", "read") => words(&["GET", key]),
        ("set", "add") => words(&["SADD", key, value]),
        ("set", "read") => words(&["SMEMBERS", key]),
        ("counter", "increment") => words(&["INCR", key]),
        ("queue", "enqueue") => words(&["RPUSH", key, value]),
        ("queue", "dequeue") => words(&["LPOP", key]),
        ("lock", "acquire") => words(&["SET", key, owner, "NX"]),
        ("lock", "release") => words(&["EVAL", RELEASE_SCRIPT, "1", key, owner]),
        ("list-append", "append") => words(&["RPUSH", &list(key), value]),
        ("list-append", "read") => words(&["LRANGE", &list(key), "0", "-1"]),
        ("list-append", "txn") => {
            let mut all = words(&["EVAL", STEPS_SCRIPT, &steps.len().to_string()]);
            all.extend(steps.iter().map(|it| list(&it.key)));
            all.extend(steps.iter().map(|it| it.value.clone()));
            all
        }
        ("bank", "transfer") => {
            let [from, to, amount] = ["from", "to", "amount"].map(number);
            words(&["EVAL", TRANSFER_SCRIPT, "1", key, &from, &to, &amount])
        }
        ("bank", "read") => words(&["HGETALL", key]),
        (workload, op) => unreachable!("`{workload}` has no operation `{op}`"),
    }
}

/// The replies that a command can have.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Shape {
    Ok,
    OkOrNil,
    Nil,
    ZeroOrOne,
    Integer,
    TextOrNil,
    Array,
}

impl Shape {
    /// Returns the shape of the reply to the [`command`] of `request`.
    pub(crate) fn of(request: &Request) -> Shape {
        match request.names() {
            (_, "write") => Shape::Ok,
            (_, "acquire") => Shape::OkOrNil,
            (_, "release") => Shape::Nil,
            (_, "cas" | "delete" | "add" | "transfer") => Shape::ZeroOrOne,
            (_, "increment" | "enqueue" | "append") => Shape::Integer,
            ("register" | "counter" | "queue", _) => Shape::TextOrNil,
            _ => Shape::Array,
        }
    }

    /// Fails with a description of this shape, unless `reply` has it.
    fn check(self, reply: &Json) -> Result<(), &'static str> {
        let (fits, expected) = match self {
            Shape::Ok => (*reply == "OK", "OK"),
            Shape::OkOrNil => (*reply == "OK" || reply.is_null(), "OK or nil"),
            Shape::Nil => (reply.is_null(), "nil"),
            Shape::ZeroOrOne => (*reply == 0 || *reply == 1, "0 or 1"),
            Shape::Integer => (reply.is_i64(), "an integer"),
            Shape::TextOrNil => (reply.is_string() || reply.is_null(), "a string or nil"),
            Shape::Array => (reply.is_array(), "an array"),
        };
        if fits { Ok(()) } else { Err(expected) }
    }
}

/// Returns the error codes which show that `command` had no effect.
pub(crate) fn failures(command: &[String]) -> impl Iterator<Item = &'static str> {
    let is_script = command[0] == "EVAL";
    let rejected = REJECTED.into_iter().filter(move |_| !is_script);
    NOT_STARTED.into_iter().chain(rejected)
}

/// Returns the command that logs in, or nothing if there is no password.
pub(crate) fn login(options: &RedisOptions, values: &Values) -> Vec<String> {
    let given = options.user.iter().chain(&options.password);
    let name = options.password.iter().map(|_| "AUTH".to_string());
    name.chain(given.map(|it| it.expand(values))).collect()
}

/// A server's reply, or the text of its error.
type Reply = Result<Json, String>;

/// An error inside an array shows nothing about the command's effect, so it becomes an invalid item.
fn to_json(frame: Frame) -> Json {
    match frame {
        Frame::Error(text) => json!({ "error": text }),
        Frame::SimpleString(bytes) | Frame::BulkString(bytes) => {
            String::from_utf8_lossy(&bytes).into()
        }
        Frame::Integer(number) => number.into(),
        Frame::Array(items) => items.into_iter().map(to_json).collect(),
        Frame::Null => Json::Null,
    }
}

async fn call(stream: &mut Stream, words: &[impl AsRef<str>]) -> Result<Reply, String> {
    let words = words.iter().map(|it| Frame::BulkString(it.as_ref().into()));
    let frame = Frame::Array(words.collect());
    let mut bytes = vec![0; frame.encode_len(false)];
    encode(&mut bytes, &frame, false).expect("the buffer has the frame's length");
    stream.send(&bytes).await?;
    let next = |buffer: &mut BytesMut| {
        let decoded = decode(buffer).map_err(|_| "the response is not in Redis's protocol")?;
        Ok(decoded.map(|(frame, length)| {
            buffer.advance(length);
            frame
        }))
    };
    let frame = stream.receive(next).await?;
    // The next command would take the rest for its own reply.
    if stream.has_unread() {
        return Err("the server sent more than one reply".to_string());
    }
    Ok(match frame {
        Frame::Error(text) => Err(text),
        frame => Ok(to_json(frame)),
    })
}

/// Joins the host and the port in a reply.
fn endpoint(host: &Json, port: &Json) -> Option<String> {
    let port = port.as_u64().or_else(|| port.as_str()?.parse().ok())?;
    Some(format!("{}:{port}", host.as_str()?))
}

/// Returns the name of the primary to use among those that a sentinel has `watched`. The order of its
/// list differs between sentinels, and any choice would leave the others untested without a sign.
fn choose_primary<'n>(
    watched: &'n Json,
    named: Option<&'n str>,
) -> Result<&'n str, AttemptError<String>> {
    let names = (watched.as_array()).and_then(|it| it.iter().map(Json::as_str).collect());
    let mut names: Vec<&str> = names
        .ok_or_else(|| Retryable(format!("the sentinel listed {watched} as its primaries")))?;
    names.dyn_sort();
    let all = names.join(", ");
    match (named, &names[..]) {
        (_, []) => Err(Retryable("the sentinel monitors no primary".to_string())),
        (None, [only]) => Ok(only),
        (Some(name), _) if names.contains(&name) => Ok(name),
        (Some(name), _) => Err(Permanent(format!(
            "`primary` is `{name}`, but the sentinel monitors {all}"
        ))),
        (None, _) => Err(Permanent(format!(
            "the sentinel monitors several primaries ({all}): name one with \
             `protocol: {{ redis: {{ primary: NAME }} }}`"
        ))),
    }
}

/// Returns the host and the port of the primary, unless this server may serve `request` itself.
/// A failover can change a server's role without closing its connections.
async fn referral(
    stream: &mut Stream,
    request: &Request,
    primary: Option<&str>,
) -> Result<Option<String>, AttemptError<String>> {
    let role = match call(stream, &["ROLE"]).await.map_err(Retryable)? {
        // A compatible server without replication may lack this command.
        Err(error) if error.starts_with("ERR") => return Ok(None),
        reply => reply.map_err(Retryable)?,
    };
    // The second name of each role is that of a compatible server.
    let found = match role[0].as_str() {
        Some("master" | "active-replica") => return Ok(None),
        Some("slave" | "replica") if suits_a_replica(request) => {
            // Only a replica in a cluster needs this command, and accepts it.
            _ = call(stream, &["READONLY"]).await.map_err(Retryable)?;
            return Ok(None);
        }
        Some("slave" | "replica") => endpoint(&role[1], &role[2]),
        Some("sentinel") => {
            let name = choose_primary(&role[1], primary)?;
            let reply = call(stream, &["SENTINEL", "GET-MASTER-ADDR-BY-NAME", name]).await;
            let address = reply.flatten().map_err(Retryable)?;
            endpoint(&address[0], &address[1])
        }
        _ => None,
    };
    (found.map(Some)).ok_or_else(|| Retryable(format!("the reply {role} leads to no primary")))
}

/// The result of contacting one server.
enum Visit {
    Served(Json),
    /// The host and the port to contact next, and whether that server expects `ASKING`.
    Referred(String, bool),
}

pub(super) struct RedisClient {
    login: Vec<String>,
    /// The name under which sentinels monitor the primary, if the system file states it.
    primary: Option<String>,
    idle: BTreeMap<SocketAddr, Stream>,
}

impl RedisClient {
    pub(super) fn new(options: &RedisOptions, values: &Values) -> RedisClient {
        RedisClient {
            login: login(options, values),
            primary: options.primary.as_ref().map(|it| it.expand(values)),
            idle: BTreeMap::new(),
        }
    }

    pub(super) fn close(&mut self) {
        self.idle.clear();
    }

    async fn connect(
        &mut self,
        net: &Network,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Result<Stream, String> {
        if let Some(mut idle) = self.idle.remove(&address)
            && idle.resume(deadline).await
        {
            return Ok(idle);
        }
        let mut stream = Stream::connect(net, address, deadline).await?;
        if !self.login.is_empty() {
            // A server without a password, as many sentinels are, responds with `ERR`.
            match call(&mut stream, &self.login).await {
                Ok(Err(error)) if error.starts_with("ERR") => {}
                Ok(Ok(_)) => {}
                Ok(Err(error)) | Err(error) => {
                    return Err(format!("cannot log in to {address}: {error}"));
                }
            }
        }
        Ok(stream)
    }

    async fn visit(
        &mut self,
        (net, request): (&Network, &Request),
        (address, is_asking): (SocketAddr, bool),
        deadline: LocalInstant,
    ) -> Result<Visit, AttemptError<String>> {
        let command = command(request);
        let describe = |error: String| format!("{} on {address}: {error}", command[0]);
        let mut stream = (self.connect(net, address, deadline).await).map_err(Retryable)?;
        let referral = referral(&mut stream, request, self.primary.as_deref()).await;
        let referral = referral.map_err(|error| match error {
            Retryable(error) => Retryable(format!("ROLE on {address}: {error}")),
            other => other,
        });
        if let Some(primary) = referral? {
            self.idle.insert(address, stream);
            return Ok(Visit::Referred(primary, false));
        }
        if is_asking {
            let reply = call(&mut stream, &["ASKING"]).await;
            reply.flatten().map_err(|it| Retryable(describe(it)))?;
        }
        let reply = call(&mut stream, &command).await;
        let reply = reply.map_err(|it| Unknown(describe(it)))?;
        self.idle.insert(address, stream);
        let error = match reply {
            Ok(value) => return Ok(Visit::Served(value)),
            Err(error) => error,
        };
        match Vec::from_iter(error.split(' '))[..] {
            [code @ ("MOVED" | "ASK"), _, target] => {
                Ok(Visit::Referred(target.to_string(), code == "ASK"))
            }
            [code, ..] if failures(&command).any(|it| it == code) => {
                Err(Retryable(describe(error)))
            }
            _ => Err(Unknown(describe(error))),
        }
    }

    pub(super) async fn attempt(
        &mut self,
        net: &Network,
        request: &Request,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Attempted {
        let mut next = (address, false);
        for _ in 0..VISITS_MAX {
            let (target, is_asking) = match self.visit((net, request), next, deadline).await? {
                Visit::Served(value) => return Ok(result(request, &value)),
                Visit::Referred(target, is_asking) => (target, is_asking),
            };
            let found = target.rsplit_once(':').and_then(|(host, port)| match host {
                "" => Some(SocketAddr::new(next.0.ip(), port.parse().ok()?)),
                host => net.node_address(host, port.parse().ok()?),
            });
            let problem = || format!("{} refers to `{target}`, which is not a node", next.0);
            next = (found.ok_or_else(|| Retryable(problem()))?, is_asking);
        }
        Err(Retryable(format!(
            "{VISITS_MAX} servers in a row referred to another"
        )))
    }
}

fn result(request: &Request, value: &Json) -> Response {
    // A transaction has the list for each read, and its new length for each append.
    let steps = request.steps.iter().enumerate().map(|(index, step)| {
        let shape = match step.op {
            "read" => Shape::Array,
            _ => Shape::Integer,
        };
        (shape, &value[index])
    });
    for (shape, reply) in [(Shape::of(request), value)].into_iter().chain(steps) {
        if let Err(expected) = shape.check(reply) {
            return Response::malformed(format!("the reply must be {expected}, found {reply}"));
        }
    }
    match request.operation().returns {
        Returns::Applied | Returns::Grant => Response::Applied(*value == 1 || *value == "OK"),
        Returns::Removal if *value == 0 => Response::Absent,
        _ => response(request, value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_of_another_shape_is_malformed() {
        let error = json!({ "error": "LOADING" });
        for (workload, op, right, wrong) in [
            ("register", "write", json!("OK"), json!("QUEUED")),
            ("register", "read", json!(null), json!(["1", "2"])),
            ("register", "cas", json!(0), json!(null)),
            ("register", "delete", json!(1), json!(2)),
            ("set", "add", json!(1), json!("OK")),
            ("set", "read", json!([]), json!(null)),
            ("set", "read", json!(["1"]), json!(["1", error])),
            ("counter", "increment", json!(3), json!(null)),
            ("counter", "read", json!("3"), json!("three")),
            ("lock", "acquire", json!(null), json!(1)),
            ("lock", "release", json!(null), json!("OK")),
            (
                "bank",
                "read",
                json!(["1", "9"]),
                json!(["1", "9", "1", "8"]),
            ),
            ("list-append", "txn", json!([2]), json!([null])),
        ] {
            let mut request = json!({ "workload": workload, "op": op });
            if op == "txn" {
                request["steps"] = json!([{ "op": "append", "key": "k", "value": "1" }]);
            }
            let request: Request = serde_json::from_value(request).unwrap();
            let found = [right, wrong]
                .map(|reply| matches!(result(&request, &reply), Response::Malformed { .. }));
            assert_eq!(found, [false, true], "{workload} {op}");
        }
    }
}
