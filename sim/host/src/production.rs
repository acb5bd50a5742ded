//! The crate's API in production builds, where it forwards to std, tokio and tonic.

pub use std::fs;
pub use tokio::{fs as tokio_fs, net, signal, task};

/// Awaits `main` on the current runtime.
///
/// # Errors
/// Never fails. The `Result` matches the signature in simulations.
pub async fn run<T: Send + 'static>(
    main: impl Future<Output = T> + Send + 'static,
) -> Result<T, String> {
    Ok(main.await)
}

/// Expands to `false`. Planted bugs can be enabled only in simulations.
#[macro_export]
macro_rules! bug {
    ($name:literal $(, $about:literal)? $(,)?) => {
        false
    };
}

/// Returns a future that is ready with `Ok(())`. Failpoints have an effect only in simulations.
#[macro_export]
macro_rules! failpoint {
    ($name:literal $(, $about:literal)? $(,)?) => {
        ::std::future::ready(::std::io::Result::Ok(()))
    };
}

/// Does nothing. Events are recorded only in simulations.
#[macro_export]
macro_rules! sometimes {
    ($name:literal $(, $about:literal)? $(,)?) => {
        ()
    };
}

#[cfg(any(feature = "tonic", feature = "tonic-0-13"))]
macro_rules! transport {
    ($tonic:ident) => {
        use std::{future::Future, net::SocketAddr};
        use $tonic::transport::{Channel, Endpoint, Error, server::Router};

        /// Calls [`Endpoint::connect_lazy`].
        pub fn connect_lazy(endpoint: Endpoint) -> Channel {
            endpoint.connect_lazy()
        }

        /// Calls [`Endpoint::connect`].
        ///
        /// # Errors
        /// Fails if the connection cannot be established.
        pub async fn connect(endpoint: Endpoint) -> Result<Channel, Error> {
            endpoint.connect().await
        }

        /// Calls [`Router::serve`].
        ///
        /// # Errors
        /// Fails if `addr` cannot be bound.
        pub async fn serve(router: Router, addr: SocketAddr) -> Result<(), Error> {
            router.serve(addr).await
        }

        /// Calls [`Router::serve_with_shutdown`].
        ///
        /// # Errors
        /// Fails if `addr` cannot be bound.
        pub async fn serve_with_shutdown(
            router: Router,
            addr: SocketAddr,
            signal: impl Future<Output = ()>,
        ) -> Result<(), Error> {
            router.serve_with_shutdown(addr, signal).await
        }
    };
}

/// Functions that connect gRPC clients and run gRPC servers over tonic's own transport.
#[cfg(feature = "tonic")]
pub mod rpc {
    transport!(tonic);
}

/// Functions that connect gRPC clients and run gRPC servers over the transport of tonic 0.13.
#[cfg(feature = "tonic-0-13")]
pub mod rpc_0_13 {
    transport!(tonic_0_13);
}
