//! The parameters of the built-in cluster and its clients.

use squall_cluster::Limit;
use squall_scenario::{AllowedParams, Params};

/// Makes clients send etcd's `hasleader` metadata with every request.
pub(crate) const REQUIRE_LEADER: &str = "require_leader";

/// Makes clients send some KV requests with a deadline that expires on the server.
pub(crate) const SHORT_DEADLINES: &str = "short_deadlines";

/// Returns all parameters, with their values.
pub(crate) fn allowed() -> AllowedParams {
    let switches = [REQUIRE_LEADER, SHORT_DEADLINES]
        .map(|name| (name.to_string(), vec![false.to_string(), true.to_string()]));
    let limits = Limit::ALL.iter().map(|limit| {
        let values = limit.values.iter().map(usize::to_string);
        (limit.name.to_string(), values.collect())
    });
    let all: AllowedParams = switches.into_iter().chain(limits).collect();
    all.varying(Limit::ALL.iter().map(|limit| limit.name.to_string()))
}

/// Returns whether the Boolean parameter `name` is true.
pub(crate) fn is_on(params: &Params, name: &str) -> bool {
    params
        .get(name)
        .is_some_and(|value| value.eq_ignore_ascii_case("true"))
}
