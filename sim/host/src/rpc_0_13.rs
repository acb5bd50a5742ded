//! The transport of tonic 0.13 over the simulated machine's network.

crate::transport::transport!(tonic_0_13, keepalive_of);

/// The endpoint's TCP keepalive settings. tonic applies them only in its own connector.
fn keepalive_of(endpoint: &Endpoint) -> Option<Keepalive> {
    endpoint.get_tcp_keepalive().map(|idle| Keepalive {
        idle,
        ..Keepalive::default()
    })
}
