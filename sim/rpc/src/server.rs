//! The serve loop.

use crate::{
    options::{ServerOptions, set_user_timeout},
    routes::Routes,
    served,
};
use squall_env::{Env, Listener};
use std::time::Duration;

/// How often accepting may fail in a row, with a pause after each failure.
const ACCEPT_FAILURES_MAX: u32 = 100;
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves `routes` on `listener` until it is dropped, or its accept fails.
pub async fn serve<E: Env>(
    mut listener: <E::Net as squall_env::Net>::Listener,
    routes: Routes,
    options: ServerOptions,
) -> std::io::Result<()> {
    let mut failures = 0;
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _peer)) => stream,
            // A connection that died in the queue, or no file descriptors left: it passes, or does not.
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
        // Refused at the door: those who are in are not to suffer.
        let Some(place) = options.stopping.place(options.connections_max) else {
            continue;
        };
        let (routes, options) = (routes.clone(), options.clone());
        drop(E::spawn(async move {
            let _place = place;
            served::connection::<E>(stream, routes, options).await;
        }));
    }
}
