//! The `http` protocol: clients send the requests of a system file's templates.

pub(crate) mod connection;
mod extract;
mod network;
mod pool;
mod render;
#[cfg(test)]
mod tests;

pub(super) use network::Network;
pub(super) use pool::Pool;
pub(crate) use render::HttpRequest;
pub(super) use render::sends_numbers;

use super::sender::{Attempted, RequestClient};
use crate::file::{Fields, Http, Meaning, NodeInfo, RequestTemplate};
use connection::HttpResponse;
use serde_json::Value as Json;
use squall_env::LocalInstant;
use squall_generic::{Action, OpSpec, Request, Response, Returns};
use squall_history::ClientId;
use squall_run::retry::AttemptError::{self, Retryable, Unknown};
use squall_scenario::Params;
use std::{collections::BTreeSet, net::SocketAddr, sync::Arc, time::Duration};

/// The number of redirects that one attempt follows.
const REDIRECTS_MAX: usize = 5;

pub(super) struct HttpClient {
    http: Arc<Http>,
    params: Params,
    net: Network,
    client: String,
    request_id: String,
    pool: Pool,
    /// The setup requests that have succeeded, by index and, if they use one, by key.
    prepared: BTreeSet<(usize, String)>,
}

/// A response, with its meaning and a description of the exchange for error messages.
struct Reply {
    meaning: Meaning,
    response: HttpResponse,
    context: String,
}

impl Reply {
    fn describe(&self) -> String {
        format!("{} returned {}", self.context, self.response)
    }
}

impl HttpClient {
    pub(super) fn new(http: Arc<Http>, net: Network, ordinal: u32, params: &Params) -> HttpClient {
        HttpClient {
            http,
            params: params.clone(),
            net,
            client: ClientId(ordinal).to_string(),
            request_id: String::new(),
            pool: Pool::default(),
            prepared: BTreeSet::new(),
        }
    }

    /// Sends the request of `template`, and follows redirects. `op` is `None` for a setup request.
    async fn perform(
        &mut self,
        (template, op): (&RequestTemplate, Option<&OpSpec>),
        fields: &Fields,
        mut address: SocketAddr,
        deadline: LocalInstant,
    ) -> Result<Reply, AttemptError<String>> {
        let http = self.http.clone();
        let mut request = HttpRequest::new(&http, template, op, fields);
        for _ in 0..=REDIRECTS_MAX {
            let response = self
                .pool
                .exchange(&self.net, &request, address, deadline)
                .await?;
            let (status, body) = (response.status, &response.body);
            let meanings = || Meaning::ALL.into_iter().filter(|it| it.applies_to(op));
            let rule = |meaning| {
                let own = template.responses.matches(meaning, status, body);
                own.or_else(|| http.general.responses.matches(meaning, status, body))
            };
            let listed = meanings().find(|meaning| rule(*meaning) == Some(true));
            let default = meanings().find(|it| rule(*it).is_none() && it.is_default_for(status));
            let context = format!("{request} to {address}");
            let is_redirect = listed.is_none() && matches!(status, 301..=303 | 307 | 308);
            if is_redirect {
                let location = response.header("location").unwrap_or_default();
                let target = self.resolve(location, address, &request.path);
                // After a write, any other redirect may point to the result of its success.
                let had_no_effect = op.is_some_and(|op| op.action == Action::Read)
                    || matches!(status, 307 | 308)
                    || (status != 303
                        && target.as_ref().is_some_and(|(to, path)| {
                            to.ip() != address.ip() && *path == request.path
                        }));
                match target {
                    Some(target) if had_no_effect => {
                        (address, request.path) = target;
                        if status == 303 {
                            (request.method, request.body) = ("GET".to_string(), None);
                        }
                        continue;
                    }
                    None if had_no_effect => {
                        return Err(Retryable(format!(
                            "{context} was redirected to `{location}`, which is not a node's \
                             `http://` address"
                        )));
                    }
                    _ => {}
                }
            }
            return Ok(Reply {
                meaning: listed.or(default).unwrap_or(Meaning::Unknown),
                response,
                context,
            });
        }
        let reason = format!("{request} was redirected more than {REDIRECTS_MAX} times");
        Err(Retryable(reason))
    }

    /// Returns the address and the path of a `Location` in the response from `from` for `path`.
    fn resolve(
        &self,
        location: &str,
        from: SocketAddr,
        path: &str,
    ) -> Option<(SocketAddr, String)> {
        let location = location.split('#').next().filter(|it| !it.is_empty())?;
        let absolute = location.strip_prefix("http://");
        let Some(rest) = absolute.or_else(|| location.strip_prefix("//")) else {
            let base = path.split('?').next()?;
            let prefix = match location.chars().next()? {
                '/' => "",
                '?' => base,
                _ if location.split(['/', '?']).next()?.contains(':') => return None,
                _ => &base[..=base.rfind('/')?],
            };
            return Some((from, format!("{prefix}{location}")));
        };
        let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (host, port) = match authority.rsplit_once(':') {
            Some((host, port)) if !authority.ends_with(']') => (host, port.parse().ok()?),
            _ => (authority, 80),
        };
        let slash = if path.starts_with('/') { "" } else { "/" };
        Some((self.net.node_address(host, port)?, format!("{slash}{path}")))
    }
}

impl RequestClient for HttpClient {
    const ENDS_AT_SERVER: bool = true;

    fn begin_operation(&mut self) {
        // A counter would start again when the client is restarted.
        let now = self.net.now().since(LocalInstant::default());
        self.request_id = format!("{}-{}", self.client, now.as_nanos());
    }

    async fn attempt(&mut self, request: &Request, node: &NodeInfo, limit: Duration) -> Attempted {
        let (http, deadline) = (self.http.clone(), self.net.now() + limit);
        let address = SocketAddr::new(node.ip, node.ports.client());
        let mut fields = Fields(request.to_json());
        fields.0["node"] = node.id.to_string().into();
        fields.0["client"] = self.client.as_str().into();
        for (name, value) in &self.params {
            fields.0[format!("param.{name}")] = value.as_str().into();
        }
        for (index, template) in http.general.setup.0.iter().enumerate() {
            let step = (
                index,
                if template.uses("key") {
                    request.key.clone()
                } else {
                    String::new()
                },
            );
            if self.prepared.contains(&step) {
                continue;
            }
            fields.0["request_id"] = format!("{}-{index}", self.request_id).into();
            let error = match self
                .perform((template, None), &fields, address, deadline)
                .await
            {
                Ok(Reply {
                    meaning: Meaning::Ok | Meaning::Conflict,
                    ..
                }) => {
                    self.prepared.insert(step);
                    continue;
                }
                Ok(reply) => reply.describe(),
                Err(Retryable(error) | Unknown(error) | AttemptError::Permanent(error)) => error,
            };
            return Err(Retryable(format!("setup: {error}")));
        }
        let template = http.template(request);
        let template = template.expect("operations without a template are rejected earlier");
        fields.0["request_id"] = self.request_id.as_str().into();
        let operation = (template, Some(request.operation()));
        let reply = self.perform(operation, &fields, address, deadline).await?;
        match (reply.meaning, request.operation().returns) {
            (Meaning::Fail, _) => Err(Retryable(reply.describe())),
            (Meaning::Unknown, _) => Err(Unknown(reply.describe())),
            (Meaning::Ok, _) => result(request, template, &reply.response)
                .map_err(|problem| Unknown(format!("{}: {problem}", reply.context))),
            (_, Returns::Applied | Returns::Grant) => Ok(Response::Applied(false)),
            (_, Returns::Removal) => Ok(Response::Absent),
            _ => Ok(Response::from_json(request, Some(&Json::Null))
                .expect("null is a valid result of a read, a dequeue and a release")),
        }
    }

    fn close(&mut self) {
        self.pool = Pool::default();
    }
}

/// Returns the result in a successful response, or the reason why it has none.
fn result(
    request: &Request,
    template: &RequestTemplate,
    response: &HttpResponse,
) -> Result<Response, String> {
    let extractor = template.value.as_ref();
    let returns = request.operation().returns;
    let value = match returns {
        Returns::Set | Returns::List | Returns::Counts => extract::list(extractor, response)?,
        Returns::Value | Returns::Count => extract::single(extractor, response)?,
        Returns::Applied | Returns::Grant if extractor.is_some() => {
            extract::flag(extractor, response)?
        }
        _ => Json::Bool(true),
    };
    let several = |key: &str, found: &Json| Response::Malformed {
        problem: format!("`{key}` must select one result, found {found}"),
        may_be_misread: true,
    };
    if value.is_array() && !matches!(returns, Returns::Set | Returns::List | Returns::Counts) {
        return Ok(several("value", &value));
    }
    let result = Response::from_json(request, Some(&value)).map_err(|expected| {
        format!("the result must be {expected}, so check `value`; the response was {response}")
    })?;
    match &template.token {
        Some(extractor) if result == Response::Applied(true) => {
            let token = extract::single(Some(extractor), response)?;
            if token.is_array() {
                return Ok(several("token", &token));
            }
            let problem = || format!("`token` found no integer; the response was {response}");
            Response::from_token(&token).ok_or_else(problem)
        }
        _ => Ok(result),
    }
}
