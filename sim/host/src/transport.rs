//! A macro that runs tonic's transport over the simulated network, instantiated once for each
//! supported version of tonic.

macro_rules! transport {
    ($tonic:ident, $keepalive_of:ident) => {
        use crate::{
            net::{TcpListener, TcpStream},
            tcp::{Keepalive, set_keepalive},
        };
        use hyper_util::rt::TokioIo;
        use std::{error::Error, future::Future, io, net::SocketAddr};
        use $tonic::transport::{
            Channel, Endpoint, Uri,
            server::{Connected, Router, TcpConnectInfo},
        };

        impl Connected for TcpStream {
            type ConnectInfo = TcpConnectInfo;

            fn connect_info(&self) -> TcpConnectInfo {
                TcpConnectInfo {
                    local_addr: self.local_addr().ok(),
                    remote_addr: self.peer_addr().ok(),
                }
            }
        }

        async fn connect_to(
            uri: Uri,
            keepalive: Option<Keepalive>,
        ) -> io::Result<TokioIo<TcpStream>> {
            let default_port = if uri.scheme_str() == Some("https") {
                443
            } else {
                80
            };
            let stream = TcpStream::connect((
                uri.host().unwrap_or_default(),
                uri.port_u16().unwrap_or(default_port),
            ))
            .await?;
            // tonic also ignores invalid settings, which leave keepalive enabled with the kernel's
            // defaults.
            if keepalive.is_some() && set_keepalive(&stream, keepalive).is_err() {
                set_keepalive(&stream, Some(Keepalive::default()))?;
            }
            Ok(TokioIo::new(stream))
        }

        /// Returns a channel to `endpoint` that connects over the simulated network on first use,
        /// like [`Endpoint::connect_lazy`].
        pub fn connect_lazy(endpoint: Endpoint) -> Channel {
            let keepalive = $keepalive_of(&endpoint);
            endpoint.connect_with_connector_lazy(tower::service_fn(move |uri| {
                connect_to(uri, keepalive)
            }))
        }

        /// Connects to `endpoint` over the simulated network and returns the channel, like
        /// [`Endpoint::connect`].
        ///
        /// # Errors
        /// Fails if the connection cannot be established.
        pub async fn connect(endpoint: Endpoint) -> Result<Channel, $tonic::transport::Error> {
            let keepalive = $keepalive_of(&endpoint);
            endpoint
                .connect_with_connector(tower::service_fn(move |uri| connect_to(uri, keepalive)))
                .await
        }

        /// Serves `router` at `addr` on the simulated network, like [`Router::serve`].
        ///
        /// # Errors
        /// Fails if `addr` cannot be bound, or if tonic's server fails.
        pub async fn serve(
            router: Router,
            addr: SocketAddr,
        ) -> Result<(), Box<dyn Error + Send + Sync>> {
            serve_with_shutdown(router, addr, std::future::pending()).await
        }

        /// Serves `router` at `addr` on the simulated network until `signal` completes, like
        /// [`Router::serve_with_shutdown`].
        ///
        /// # Errors
        /// Fails if `addr` cannot be bound, or if tonic's server fails.
        pub async fn serve_with_shutdown(
            router: Router,
            addr: SocketAddr,
            signal: impl Future<Output = ()>,
        ) -> Result<(), Box<dyn Error + Send + Sync>> {
            let listener = TcpListener::bind(addr).await?;
            let incoming = futures_util::stream::unfold(listener, |listener| async move {
                let accepted = listener.accept().await.map(|(stream, _)| stream);
                Some((accepted, listener))
            });
            Ok(router
                .serve_with_incoming_shutdown(incoming, signal)
                .await?)
        }
    };
}

pub(crate) use transport;
