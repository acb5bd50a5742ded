//! TLS, one-sided and mutual: between members, and for clients.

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

/// A CA of its own, and a certificate for this machine that it signed.
fn files(dir: &Path, name: &str) -> Files {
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
    let write = |what: &str, text: String| {
        let path = dir.join(format!("{name}-{what}.pem"));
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
fn members_and_clients_show_each_other_certificates() {
    let dir = tempfile::tempdir().unwrap();
    let (ours, strangers) = (files(dir.path(), "ours"), files(dir.path(), "stranger"));
    let ports = free_ports(6);
    let member = |i: usize| format!("n{i}=https://{}", ports[i + 2]);
    let whole = [member(1), member(2), member(3)].join(",");
    let nodes: Vec<Process> = (1..=3)
        .map(|i| {
            let child = Command::new(env!("CARGO_BIN_EXE_squall-node"))
                .args([
                    "--name",
                    &format!("n{i}"),
                    "--initial-cluster",
                    &whole,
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
                .arg(&ours.cert)
                .arg("--key")
                .arg(&ours.key)
                .arg("--ca")
                .arg(&ours.ca)
                .arg("--data-dir")
                .arg(dir.path().join(format!("n{i}")))
                .stderr(Stdio::null())
                .spawn()
                .unwrap();
            Process(child)
        })
        .collect();
    let endpoint = format!("https://{}", ports[0]);
    let deadline = 200;
    let greeted = (0..deadline).any(|_| {
        let out = ctl(&endpoint, Some(&ours));
        out.status.success() && String::from_utf8_lossy(&out.stdout).contains("Hello tls") || {
            pause(100);
            false
        }
    });
    assert!(greeted, "{:?}", ctl(&endpoint, Some(&ours)));
    // The members have elected a leader, so they talk to each other.
    let leads = (0..deadline).any(|_| {
        let all: Vec<String> = (0..3).map(|i| format!("https://{}", ports[i])).collect();
        let mut command = Command::new(env!("CARGO_BIN_EXE_squall-ctl"));
        command
            .args(["--endpoints", &all.join(",")])
            .arg("--cert")
            .arg(&ours.cert)
            .arg("--key")
            .arg(&ours.key)
            .arg("--ca")
            .arg(&ours.ca);
        let out = command.arg("describe").output().unwrap();
        String::from_utf8_lossy(&out.stdout)
            .to_lowercase()
            .contains("leader  ")
            || {
                pause(100);
                false
            }
    });
    assert!(leads, "no leader under TLS");
    // Whoever has no certificate, or one that somebody else signed, is not served.
    assert!(!ctl(&endpoint, Some(&strangers)).status.success());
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

/// Asks for JSON over TLS, as who has this certificate or none, and believes whoever this CA signed.
fn post(
    addr: SocketAddr,
    ca: &Path,
    shown: Option<&Files>,
    path: &str,
    body: &str,
) -> io::Result<String> {
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_file(ca).unwrap())
        .unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots);
    let config = match shown {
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
        "POST {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

#[test]
fn json_is_served_under_tls_to_whom_grpc_is() {
    let dir = tempfile::tempdir().unwrap();
    let (ours, strangers) = (files(dir.path(), "ours"), files(dir.path(), "stranger"));
    for wants_certificates in [false, true] {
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
            .arg(&ours.cert)
            .arg("--key")
            .arg(&ours.key);
        if wants_certificates {
            command.arg("--ca").arg(&ours.ca);
        }
        command
            .arg("--data-dir")
            .arg(dir.path().join(format!("{wants_certificates}")))
            .stderr(Stdio::null());
        let _node = Process(command.spawn().unwrap());
        let ask = |shown, path: &str, body: &str| post(ports[0], &ours.ca, shown, path, body);
        let put = r#"{"key":"Zm9v","value":"YmFy"}"#;
        let mut answered = None;
        for _ in 0..200 {
            answered = Some(ask(Some(&ours), "/v3/kv/put", put));
            if answered.as_ref().is_some_and(|answer| {
                answer
                    .as_ref()
                    .is_ok_and(|text| text.starts_with("HTTP/1.1 200 "))
            }) {
                break;
            }
            pause(100);
        }
        let answered = answered.unwrap().unwrap();
        assert!(
            answered.starts_with("HTTP/1.1 200 ") && answered.contains("\"revision\":\"2\""),
            "{answered}"
        );
        // Whoever shows none, or one that somebody else signed, is served only where none is wanted.
        for shown in [None, Some(&strangers)] {
            let answered = ask(shown, "/v3/kv/range", r#"{"key":"Zm9v"}"#);
            match wants_certificates {
                false => assert!(
                    answered
                        .as_ref()
                        .is_ok_and(|text| text.contains("\"value\":\"YmFy\"")),
                    "{answered:?}"
                ),
                true => assert!(
                    answered
                        .as_ref()
                        .is_err_and(|e| e.kind() != io::ErrorKind::WouldBlock),
                    "{answered:?}"
                ),
            }
        }
        // And who believes somebody else does not ask.
        assert!(post(ports[0], &strangers.ca, Some(&ours), "/v3/kv/put", put).is_err());
        let mut plain = TcpStream::connect(ports[0]).unwrap();
        plain
            .write_all(b"POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}")
            .unwrap();
        let mut answered = vec![];
        let _ = plain.read_to_end(&mut answered);
        assert!(
            !answered.starts_with(b"HTTP/"),
            "without TLS nobody is answered"
        );
    }
}
