//! States what becomes of each request that the tests have sent, and why a suite has no pair or cut.

use super::{
    recording::{LeftOut, Recording},
    suite::{Suite, general_endpoint},
};
use crate::model::Prose;
use squall_history::{
    claims::{RequestAccount, RequestUse},
    matches_method,
};
use std::collections::{BTreeMap, BTreeSet};

const EXEMPT: &str = "`except` covers it";

const FAILING: &str = "that command fails without any fault, so it may have left out requests";

const NO_SOCKET: &str = "the tests sent no HTTP or gRPC request through a socket. A test client, \
    such as that of Django or Flask, calls the application directly. Switch them to a live server \
    (see docs/guides/your-tests.md#a-test-client-without-sockets)";

/// Returns whether a `pattern` of `except` matches a request that cannot be sent again.
pub(super) fn covers(pattern: &str, request: &LeftOut) -> bool {
    let path = request.line.split('?').next().unwrap_or_default();
    matches_method(pattern, path) || matches_method(pattern, &general_endpoint(&request.line))
}

/// The endpoints that the scripts send.
#[derive(Default)]
pub(super) struct Uses {
    /// Those of the pairs and the cuts.
    pub(super) planned: BTreeSet<String>,
    /// Those that show a result, each with the first endpoint whose result that is.
    pub(super) observers: BTreeMap<String, String>,
}

/// Returns the use of every request in `recording`.
pub(super) fn of(
    recording: &Recording,
    suite: &Suite,
    uses: &Uses,
    except: &[Prose],
) -> RequestAccount {
    let mut endpoints = BTreeMap::new();
    let mut requests = Vec::from_iter(&suite.requests);
    // The most informative request of an endpoint comes last.
    requests.sort_by_key(|request| (request.is_accepted, request.may_write()));
    for request in requests {
        let name = &request.endpoint;
        let usage = match uses.observers.get(name) {
            _ if request.is_exempt => RequestUse::Omitted(EXEMPT.into()),
            Some(write) if !request.may_write() => RequestUse::CoveredBy(write.clone()),
            _ if uses.planned.contains(name) => RequestUse::Planned,
            Some(write) if !request.has_changes => RequestUse::CoveredBy(write.clone()),
            None if !request.may_write() => {
                RequestUse::Omitted("it made no change, and shows the data of no write".into())
            }
            _ if !request.is_accepted && !request.has_changes => RequestUse::Rejected,
            _ if !request.is_accepted => {
                RequestUse::Untested("it never succeeded in the tests".into())
            }
            _ => RequestUse::Untested("its data cannot be prepared".into()),
        };
        endpoints.insert(name.clone(), usage);
    }
    let exempt = suite.requests.iter().filter(|request| request.is_exempt);
    let exempt = BTreeSet::from_iter(exempt.map(|request| &request.endpoint));
    let unmatched = suite.unmatched.iter().map(|request| (request, false));
    for (request, is_unusual) in
        unmatched.chain(recording.left_out.iter().map(|request| (request, true)))
    {
        let name = general_endpoint(&request.line);
        let reason = request.reason.clone();
        if request.line.starts_with("GET ") && !request.has_changes {
            endpoints.entry(name).or_insert(RequestUse::Omitted(reason));
            continue;
        } else if except.iter().any(|pattern| covers(&pattern.0, request)) {
            endpoints
                .entry(name)
                .or_insert(RequestUse::Omitted(EXEMPT.into()));
            continue;
        }
        // A pair of small requests does not cover a large one or a stream.
        let name = match endpoints.get(&name) {
            Some(RequestUse::Planned) if is_unusual => format!("{name} (some requests)"),
            Some(RequestUse::Planned | RequestUse::Untested(_)) => continue,
            _ if exempt.contains(&name) => continue,
            Some(_) if !request.has_changes => continue,
            _ => name,
        };
        endpoints.insert(name, RequestUse::Untested(reason));
    }
    // Without any pair, the run of the tests reports their failure.
    for command in recording.failed[0]
        .iter()
        .filter(|_| !uses.planned.is_empty())
    {
        endpoints.insert(command.clone(), RequestUse::Untested(FAILING.into()));
    }
    RequestAccount {
        endpoints,
        ignored_fields: (suite.varying.all().chain(suite.numbered.values().flatten()))
            .cloned()
            .collect(),
    }
}

/// Returns the one reason why `recording` has yielded no pair or cut, and the next step.
pub(super) fn why_none(recording: &Recording, suite: &Suite) -> String {
    let mut writes = suite
        .requests
        .iter()
        .filter(|request| request.may_write() && request.is_accepted);
    let reason = match recording.has_failed() {
        [true, _] => "the tests fail without any fault. `squall run` shows their output",
        [false, true] if recording.is_fresh => {
            "the tests fail without any fault if they run a little later, with other random numbers"
        }
        _ if recording.sent.is_empty() && !recording.has_tls => NO_SOCKET,
        _ if recording.executions[0].is_empty() => match recording.left_out.first() {
            Some(first) => {
                return format!("no request can be sent again, because {}", first.reason);
            }
            None if recording.has_tls => "the tests use TLS. Let them connect without it",
            None => "the tests use neither HTTP/1 nor unary gRPC. Remove `requests`",
        },
        _ if writes.clone().next().is_some() && writes.all(|request| request.is_exempt) => {
            "`except` covers every write of the tests. Narrow it"
        }
        _ if !suite.unmatched.is_empty() => {
            "a second execution of the tests did not repeat their writes. Make both send the same \
             kinds of request"
        }
        _ => match suite.requests.iter().find(|request| request.is_write) {
            Some(first) if !first.is_accepted => {
                return format!(
                    "the service accepted no write of the tests, such as {}. Make a test require \
                     its success, and `squall run` shows the service's output",
                    first.endpoint
                );
            }
            _ => "no write of the tests succeeded. Add a test that changes data",
        },
    };
    reason.to_string()
}
