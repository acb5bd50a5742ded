//! Runs the transport of tonic 0.13 over the simulated network.

crate::transport::transport!(tonic_0_13, keepalive_of);

/// Returns the endpoint's TCP keepalive settings, which tonic applies only in its built-in
/// connector.
fn keepalive_of(endpoint: &Endpoint) -> Option<Keepalive> {
    endpoint.get_tcp_keepalive().map(|idle| Keepalive {
        idle,
        ..Keepalive::default()
    })
}
