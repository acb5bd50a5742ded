//! A replicated key-value service on multi-threaded tokio, axum, reqwest and SQLite.
//!
//! Usage: `sqlkv ADDRESS MEMBER,MEMBER,...`, where the members include `ADDRESS`. Any member
//! serves `GET /kv/KEY` and `PUT /kv/KEY`, and both are linearizable.
//!
//! Setting `SQLKV_BUG=unsynced-commits` enables a planted bug.

mod cluster;
mod store;

use anyhow::{Context, bail, ensure};
use axum::{
    Json, Router,
    extract::{Path, State},
    http::StatusCode,
    routing::get,
};
use cluster::{Cluster, NoQuorum};
use std::{env, net::SocketAddr};
use store::{Store, Versioned};
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
};

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let args: Vec<String> = env::args().skip(1).collect();
    let [address, members] = args.as_slice() else {
        bail!("usage: sqlkv ADDRESS MEMBER,MEMBER,...");
    };
    let parse = |text: &str| {
        text.parse::<SocketAddr>()
            .with_context(|| format!("`{text}` is not an IP address and a port"))
    };
    let address = parse(address)?;
    let mut peers: Vec<_> = members.split(',').map(parse).collect::<Result<_, _>>()?;
    ensure!(peers.contains(&address), "{address} is not a member");
    peers.retain(|peer| *peer != address);
    let unsynced_commits = match env::var("SQLKV_BUG").ok().as_deref() {
        None => false,
        Some("unsynced-commits") => true,
        Some(other) => bail!("SQLKV_BUG must be `unsynced-commits`, but it is `{other}`"),
    };

    let store = Store::open("sqlkv.db", unsynced_commits)?;
    let app = Router::new()
        .route("/kv/{key}", get(read).put(write))
        .with_state(Cluster::new(store.clone(), peers)?)
        .route("/replica/{key}", get(read_replica).put(write_replica))
        .with_state(store);
    let mut terminate = signal(SignalKind::terminate())?;
    let listener = TcpListener::bind(address).await?;
    println!("listening on {address}");
    axum::serve(listener, app)
        .with_graceful_shutdown(async move { _ = terminate.recv().await })
        .await?;
    Ok(())
}

async fn read(
    State(cluster): State<Cluster>,
    Path(key): Path<String>,
) -> Result<String, StatusCode> {
    let unavailable = |NoQuorum| StatusCode::SERVICE_UNAVAILABLE;
    let newest = cluster.newest(&key).await.map_err(unavailable)?;
    let newest = newest.ok_or(StatusCode::NOT_FOUND)?;
    // The value may be on a minority. No later read may return an older one.
    cluster.store(&key, &newest).await.map_err(unavailable)?;
    Ok(newest.value)
}

/// Responds with 503 if nothing was written, and with 504 if the write may have taken effect.
async fn write(
    State(cluster): State<Cluster>,
    Path(key): Path<String>,
    value: String,
) -> StatusCode {
    let Ok(newest) = cluster.newest(&key).await else {
        return StatusCode::SERVICE_UNAVAILABLE;
    };
    let version = newest.map_or(1, |newest| newest.version + 1);
    match cluster.store(&key, &Versioned { version, value }).await {
        Ok(()) => StatusCode::NO_CONTENT,
        Err(NoQuorum) => StatusCode::GATEWAY_TIMEOUT,
    }
}

async fn read_replica(
    State(store): State<Store>,
    Path(key): Path<String>,
) -> Result<Json<Option<Versioned>>, StatusCode> {
    store.get(key).await.map(Json).map_err(internal_error)
}

async fn write_replica(
    State(store): State<Store>,
    Path(key): Path<String>,
    Json(entry): Json<Versioned>,
) -> Result<(), StatusCode> {
    store.put(key, entry).await.map_err(internal_error)
}

fn internal_error(error: anyhow::Error) -> StatusCode {
    eprintln!("error: {error:#}");
    StatusCode::INTERNAL_SERVER_ERROR
}
