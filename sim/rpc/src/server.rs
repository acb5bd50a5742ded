//! The server's accept loop.

use crate::{
    options::{ServerOptions, set_user_timeout},
    routes::Routes,
    server_connection,
};
use squall_env::{Env, Listener};
use std::time::Duration;

/// The number of consecutive `accept` failures that are retried, each after a pause.
const ACCEPT_FAILURES_MAX: u32 = 100;
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves `routes` on `listener` until this future is dropped.
///
/// # Errors
/// Returns the last error if `accept` keeps failing.
pub async fn serve<E: Env>(
    mut listener: <E::Net as squall_env::Net>::Listener,
    routes: Routes,
    options: ServerOptions,
) -> std::io::Result<()> {
    let mut failures = 0;
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _peer)) => stream,
            // Errors such as an aborted connection or a lack of file descriptors may be transient.
            Err(e) if failures >= ACCEPT_FAILURES_MAX => return Err(e),
            Err(_) => {
                failures += 1;
                E::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        failures = 0;
        if set_user_timeout::<E::Net>(&stream, options.ping_timeout).is_err() {
            continue;
        }
        // Close connections over the limit at once, to protect the existing ones.
        let Some(permit) = options.stopping.try_acquire(options.connections_max) else {
            continue;
        };
        let (routes, options) = (routes.clone(), options.clone());
        drop(E::spawn(async move {
            let _permit = permit;
            server_connection::connection::<E>(stream, routes, options).await;
        }));
    }
}
