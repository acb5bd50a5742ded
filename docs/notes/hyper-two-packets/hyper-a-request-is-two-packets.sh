#!/bin/sh
# hyper's HTTP/2 client sends the head of a request first, and its body once that is gone, even where all of it is there from the beginning:
# two packets (and two TLS records) for each gRPC call of a few bytes. h2 below it sends the same request as one: it gives a stream no room
# before its head is sent, and hyper waits for room. tonic's channel is hyper's client. One would expect one packet.
#
# Needs: cargo, and a registry with hyper. Fails when the behaviour changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/src"
cat > "$dir/Cargo.toml" <<'TOML'
[package]
name = "packets"
version = "0.0.0"
edition = "2024"

[dependencies]
bytes = "=1.12.2"
h2 = "=0.4.20"
http = "=1.5.0"
http-body-util = "=0.1.4"
hyper = { version = "=1.12.0", features = ["client", "http2", "server"] }
hyper-util = { version = "=0.1.21", features = ["tokio"] }
tokio = { version = "=1.54.1", features = ["full"] }
TOML
cat > "$dir/src/main.rs" <<'RUST'
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use std::{io, pin::Pin, sync::{Arc, atomic::{AtomicUsize, Ordering::Relaxed}}, task::{Context, Poll}, time::Duration};
use tokio::{io::{AsyncRead, AsyncWrite, ReadBuf}, net::{TcpListener, TcpStream}};

/// Counts what is written: each time is a packet, where it is small and nobody waits for more (TCP_NODELAY).
struct Counted(TcpStream, Arc<AtomicUsize>);

impl AsyncRead for Counted {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buf)
    }
}

impl AsyncWrite for Counted {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.0).poll_write(cx, buf);
        if written.is_ready() { self.1.fetch_add(1, Relaxed); }
        written
    }
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> { Pin::new(&mut self.0).poll_flush(cx) }
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> { Pin::new(&mut self.0).poll_shutdown(cx) }
}

fn post() -> http::request::Builder { Request::post("http://localhost/") }

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            let echo = service_fn(|request: Request<hyper::body::Incoming>| async {
                let whole = request.into_body().collect().await?.to_bytes();
                Ok::<_, hyper::Error>(Response::new(Full::new(whole)))
            });
            tokio::spawn(hyper::server::conn::http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), echo));
        }
    });
    let dial = || async {
        let (stream, packets) = (TcpStream::connect(address).await.unwrap(), Arc::new(AtomicUsize::new(0)));
        stream.set_nodelay(true).unwrap();
        (Counted(stream, packets.clone()), packets)
    };
    // Until the settings are exchanged, and whatever an answer brings about is sent.
    let settled = || tokio::time::sleep(Duration::from_millis(100));

    let (stream, packets) = dial().await;
    let (mut client, connection) = hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    settled().await;
    let before = packets.load(Relaxed);
    for _ in 0..10 {
        client.send_request(post().body(Full::new(Bytes::from_static(b"ten bytes!"))).unwrap()).await.unwrap();
    }
    println!("hyper: {} packets for 10 requests", packets.load(Relaxed) - before);

    let (stream, packets) = dial().await;
    let (client, connection) = h2::client::handshake(stream).await.unwrap();
    tokio::spawn(connection);
    let mut client = client.ready().await.unwrap();
    settled().await;
    let before = packets.load(Relaxed);
    for _ in 0..10 {
        let (answer, mut body) = client.send_request(post().body(()).unwrap(), false).unwrap();
        body.send_data(Bytes::from_static(b"ten bytes!"), true).unwrap();
        answer.await.unwrap();
    }
    println!("h2:    {} packets for 10 requests", packets.load(Relaxed) - before);
}
RUST
echo "hyper 1.12.0, h2 0.4.20"
(cd "$dir" && cargo run --quiet 2>"$dir/log") > "$dir/out" || { cat "$dir/log"; exit 1; }
cat "$dir/out"
grep -q '^hyper: 20 packets' "$dir/out" && grep -q '^h2:    10 packets' "$dir/out" || {
    echo "CHANGED: a request is no longer two packets"
    exit 1
}
