//! tonic's own transport over the simulated machine's network.

crate::transport::transport!(tonic, keepalive_of);

/// The endpoint's TCP keepalive settings. tonic applies them only in its own connector.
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
