//! TLS configuration, using rustls. A node presents the same certificate as a server and as a
//! client. If a CA is configured, clients must present a certificate too (mutual TLS).

use rustls::{
    ClientConfig, RootCertStore, ServerConfig,
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// The paths of the PEM files that configure TLS.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The certificate, followed by any intermediate certificates.
    pub cert: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
    /// The CA that must have signed the other side's certificate. Without it, clients need no
    /// certificate, and servers are verified against the certificates in `cert`.
    pub ca: Option<PathBuf>,
}

/// An error from [`Tls::load`].
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is unreadable or does not contain the expected PEM data.
    #[error("{0}: {1}")]
    File(PathBuf, rustls_pki_types::pem::Error),
    /// A file contains no certificate.
    #[error("{0}: no certificate found")]
    Empty(PathBuf),
    /// rustls rejected a certificate or the key, for example because they do not match.
    #[error("invalid certificate or key: {0}")]
    Config(#[from] rustls::Error),
    /// The CA cannot be used to verify clients.
    #[error("invalid CA: {0}")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
}

/// The TLS configurations for incoming and outgoing connections.
pub struct Tls {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let found = read.map_err(|e| TlsError::File(path.to_path_buf(), e))?;
    if found.is_empty() {
        Err(TlsError::Empty(path.to_path_buf()))
    } else {
        Ok(found)
    }
}

impl Tls {
    /// Loads the certificates and the key from `files`.
    pub fn load(files: &TlsFiles) -> Result<Tls, TlsError> {
        let chain = certificates(&files.cert)?;
        let key = PrivateKeyDer::from_pem_file(&files.key)
            .map_err(|e| TlsError::File(files.key.clone(), e))?;
        let mut roots = RootCertStore::empty();
        for certificate in certificates(files.ca.as_ref().unwrap_or(&files.cert))? {
            roots.add(certificate)?;
        }
        #[expect(
            deprecated,
            reason = "ring lacks post-quantum algorithms, but builds much faster than aws-lc"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let server = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()?;
        let server = match &files.ca {
            Some(_) => {
                let verifier: Arc<dyn ClientCertVerifier> =
                    WebPkiClientVerifier::builder_with_provider(
                        Arc::new(roots.clone()),
                        provider.clone(),
                    )
                    .build()?;
                server.with_client_cert_verifier(verifier)
            }
            None => server.with_no_client_auth(),
        };
        let mut server = server.with_single_cert(chain.clone(), key.clone_key())?;
        // Prefer HTTP/1.1: a client that offers both protocols wants JSON, since gRPC offers only
        // h2.
        server.alpn_protocols = vec![b"http/1.1".to_vec(), b"h2".to_vec()];
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        let mut client = client.with_client_auth_cert(chain, key)?;
        client.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Tls {
            server: Arc::new(server),
            client: Arc::new(client),
        })
    }

    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        self.server.clone().into()
    }

    pub(crate) fn connector(&self) -> TlsConnector {
        self.client.clone().into()
    }
}
