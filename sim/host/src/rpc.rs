//! Runs tonic's transport over the simulated network.

crate::transport::transport!(tonic, keepalive_of);

/// Returns the endpoint's TCP keepalive settings, which tonic applies only in its built-in
/// connector.
fn keepalive_of(endpoint: &Endpoint) -> Option<Keepalive> {
    let (idle, interval, retries) = (
        endpoint.get_tcp_keepalive(),
        endpoint.get_tcp_keepalive_interval(),
        endpoint.get_tcp_keepalive_retries(),
    );
    let default = Keepalive::default();
    (idle.is_some() || interval.is_some() || retries.is_some()).then(|| Keepalive {
        idle: idle.unwrap_or(default.idle),
        interval: interval.unwrap_or(default.interval),
        retries: retries.unwrap_or(default.retries),
    })
}
