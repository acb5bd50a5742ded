//! Tests of one-way and mutual TLS, between members and for clients.

use crate::support::{Process, free_ports};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair,
};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use std::{
    io::{self, Read, Write},
    net::{IpAddr, SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    sync::Arc,
    time::Duration,
};

struct Files {
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
}

/// Generates a new CA, and a certificate for localhost that it signs.
fn generate_files(dir: &Path, name: &str) -> Files {
    let mut params = CertificateParams::new(vec![]).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
        .distinguished_name
        .push(DnType::CommonName, format!("ca of {name}"));
    let ca = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let mut params = CertificateParams::new(vec!["localhost".to_string()]).unwrap();
    params
        .subject_alt_names
        .push(rcgen::SanType::IpAddress(IpAddr::from([127, 0, 0, 1])));
    params.extended_key_usages = vec![
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    let key = KeyPair::generate().unwrap();
    let cert = params.signed_by(&key, &ca).unwrap();
    let write = |kind: &str, text: String| {
        let path = dir.join(format!("{name}-{kind}.pem"));
        std::fs::write(&path, text).unwrap();
        path
    };
    Files {
        ca: write("ca", ca.pem()),
        cert: write("cert", cert.pem()),
        key: write("key", key.serialize_pem()),
    }
}

fn ctl(endpoint: &str, files: Option<&Files>) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_squall-ctl"));
    command.args(["--endpoints", endpoint]);
    if let Some(Files { ca, cert, key }) = files {
        command
            .arg("--cert")
            .arg(cert)
            .arg("--key")
            .arg(key)
            .arg("--ca")
            .arg(ca);
    }
    command.args(["hello", "tls"]).output().unwrap()
}

#[test]
fn members_and_clients_use_mutual_tls() {
    let dir = tempfile::tempdir().unwrap();
    let (trusted, untrusted) = (
        generate_files(dir.path(), "ours"),
        generate_files(dir.path(), "stranger"),
    );
    let ports = free_ports(6);
    let member = |i: usize| format!("n{i}=https://{}", ports[i + 2]);
    let initial_cluster = [member(1), member(2), member(3)].join(",");
    let nodes: Vec<Process> = (1..=3)
        .map(|i| {
            let child = Command::new(env!("CARGO_BIN_EXE_squall-node"))
                .args([
                    "--name",
                    &format!("n{i}"),
                    "--initial-cluster",
                    &initial_cluster,
                    "--election-ms",
                    "500",
                    "--heartbeat-ms",
                    "50",
                ])
                .args([
                    "--listen-client",
                    &format!("https://{}", ports[i - 1]),
                    "--listen-peer",
                    &format!("https://{}", ports[i + 2]),
                ])
                .arg("--cert")
                .arg(&trusted.cert)
                .arg("--key")
                .arg(&trusted.key)
                .arg("--ca")
                .arg(&trusted.ca)
                .arg("--data-dir")
                .arg(dir.path().join(format!("n{i}")))
                .stderr(Stdio::null())
                .spawn()
                .unwrap();
            Process(child)
        })
        .collect();
    let endpoint = format!("https://{}", ports[0]);
    let attempts = 200;
    let greeted = (0..attempts).any(|_| {
        let out = ctl(&endpoint, Some(&trusted));
        out.status.success() && String::from_utf8_lossy(&out.stdout).contains("Hello tls") || {
            pause(100);
            false
        }
    });
    assert!(greeted, "{:?}", ctl(&endpoint, Some(&trusted)));
    // An elected leader proves that the members can connect to each other.
    let has_leader = (0..attempts).any(|_| {
        let all: Vec<String> = (0..3).map(|i| format!("https://{}", ports[i])).collect();
        let mut command = Command::new(env!("CARGO_BIN_EXE_squall-ctl"));
        command
            .args(["--endpoints", &all.join(",")])
            .arg("--cert")
            .arg(&trusted.cert)
            .arg("--key")
            .arg(&trusted.key)
            .arg("--ca")
            .arg(&trusted.ca);
        let out = command.arg("describe").output().unwrap();
        String::from_utf8_lossy(&out.stdout)
            .to_lowercase()
            .contains("leader  ")
            || {
                pause(100);
                false
            }
    });
    assert!(has_leader, "no leader under TLS");
    // Clients with an untrusted certificate or without TLS are rejected.
    assert!(!ctl(&endpoint, Some(&untrusted)).status.success());
    assert!(
        !ctl(&endpoint.replace("https", "http"), None)
            .status
            .success()
    );
    drop(nodes);
}

#[allow(clippy::disallowed_methods, reason = "a test of real processes")]
fn pause(ms: u64) {
    std::thread::sleep(std::time::Duration::from_millis(ms));
}

/// Posts JSON over TLS, trusting `ca` and presenting `client_cert` if given. Returns the raw
/// response.
fn post(
    addr: SocketAddr,
    ca: &Path,
    client_cert: Option<&Files>,
    path: &str,
    body: &str,
) -> io::Result<String> {
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_file(ca).unwrap())
        .unwrap();
    #[expect(
        deprecated,
        reason = "ring lacks post-quantum algorithms, but builds much faster than aws-lc"
    )]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots);
    let config = match client_cert {
        None => config.with_no_client_auth(),
        Some(Files { cert, key, .. }) => {
            let chain = vec![CertificateDer::from_pem_file(cert).unwrap()];
            config
                .with_client_auth_cert(chain, PrivateKeyDer::from_pem_file(key).unwrap())
                .unwrap()
        }
    };
    let connection = ClientConnection::new(Arc::new(config), addr.ip().into()).unwrap();
    let socket = TcpStream::connect(addr)?;
    socket.set_read_timeout(Some(Duration::from_secs(20)))?;
    let mut stream = StreamOwned::new(connection, socket);
    write!(
        stream,
        "POST {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    )?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

#[test]
fn json_gateway_applies_the_same_tls_rules_as_grpc() {
    let dir = tempfile::tempdir().unwrap();
    let (trusted, untrusted) = (
        generate_files(dir.path(), "ours"),
        generate_files(dir.path(), "stranger"),
    );
    for requires_client_cert in [false, true] {
        let ports = free_ports(2);
        let mut command = Command::new(env!("CARGO_BIN_EXE_squall-node"));
        command.args([
            "--listen-client",
            &format!("https://{}", ports[0]),
            "--listen-peer",
            &format!("https://{}", ports[1]),
        ]);
        command
            .arg("--cert")
            .arg(&trusted.cert)
            .arg("--key")
            .arg(&trusted.key);
        if requires_client_cert {
            command.arg("--ca").arg(&trusted.ca);
        }
        command
            .arg("--data-dir")
            .arg(dir.path().join(format!("{requires_client_cert}")))
            .stderr(Stdio::null());
        let _node = Process(command.spawn().unwrap());
        let send = |client_cert, path: &str, body: &str| {
            post(ports[0], &trusted.ca, client_cert, path, body)
        };
        let put = r#"{"key":"Zm9v","value":"YmFy"}"#;
        let mut result = None;
        for _ in 0..200 {
            result = Some(send(Some(&trusted), "/v3/kv/put", put));
            if result.as_ref().is_some_and(|response| {
                response
                    .as_ref()
                    .is_ok_and(|text| text.starts_with("HTTP/1.1 200 "))
            }) {
                break;
            }
            pause(100);
        }
        let result = result.unwrap().unwrap();
        assert!(
            result.starts_with("HTTP/1.1 200 ") && result.contains("\"revision\":\"2\""),
            "{result}"
        );
        // A client with no certificate or an untrusted one is served only if the node has no
        // `--ca`.
        for client_cert in [None, Some(&untrusted)] {
            let result = send(client_cert, "/v3/kv/range", r#"{"key":"Zm9v"}"#);
            if requires_client_cert {
                assert!(
                    result
                        .as_ref()
                        .is_err_and(|e| e.kind() != io::ErrorKind::WouldBlock),
                    "{result:?}"
                )
            } else {
                assert!(
                    result
                        .as_ref()
                        .is_ok_and(|text| text.contains("\"value\":\"YmFy\"")),
                    "{result:?}"
                )
            }
        }
        // A client that trusts a different CA rejects the server.
        assert!(post(ports[0], &untrusted.ca, Some(&trusted), "/v3/kv/put", put).is_err());
        let mut plain = TcpStream::connect(ports[0]).unwrap();
        plain
            .write_all(b"POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}")
            .unwrap();
        let mut result = vec![];
        let _ = plain.read_to_end(&mut result);
        assert!(
            !result.starts_with(b"HTTP/"),
            "a plaintext request must not get an HTTP response"
        );
    }
}
