//! Majority reads and writes: the two phases of Attiya, Bar-Noy and Dolev's shared register.

use crate::store::{Store, Versioned};
use reqwest::{Client, Url};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::task::JoinSet;

const PEER_TIMEOUT: Duration = Duration::from_millis(400);

/// Fewer than a majority of the members responded.
pub struct NoQuorum;

#[derive(Clone)]
pub struct Cluster {
    store: Store,
    peers: Arc<[Url]>,
    http: Client,
}

impl Cluster {
    pub fn new(store: Store, peers: Vec<SocketAddr>) -> anyhow::Result<Cluster> {
        let base_url = |peer| Url::parse(&format!("http://{peer}/replica"));
        Ok(Cluster {
            store,
            peers: peers.iter().map(base_url).collect::<Result<_, _>>()?,
            http: Client::builder().timeout(PEER_TIMEOUT).build()?,
        })
    }

    /// Returns the newest entry that some majority has for `key`.
    pub async fn newest(&self, key: &str) -> Result<Option<Versioned>, NoQuorum> {
        let mut calls = JoinSet::new();
        for url in self.urls(key) {
            let response = self.http.get(url).send();
            calls.spawn(async { Ok(response.await?.error_for_status()?.json().await?) });
        }
        let (store, key) = (self.store.clone(), key.to_string());
        calls.spawn(async move { store.get(key).await });
        Ok(majority(calls).await?.into_iter().flatten().max())
    }

    /// Returns when a majority has stored `entry` or a newer one.
    pub async fn store(&self, key: &str, entry: &Versioned) -> Result<(), NoQuorum> {
        let mut calls = JoinSet::new();
        for url in self.urls(key) {
            let response = self.http.put(url).json(entry).send();
            calls.spawn(async { Ok(response.await?.error_for_status().map(drop)?) });
        }
        let (store, key, entry) = (self.store.clone(), key.to_string(), entry.clone());
        calls.spawn(async move { store.put(key, entry).await });
        majority(calls).await.map(drop)
    }

    fn urls(&self, key: &str) -> impl Iterator<Item = Url> {
        self.peers.iter().cloned().map(move |mut url| {
            url.path_segments_mut()
                .expect("an HTTP URL has a path")
                .push(key);
            url
        })
    }
}

/// Returns the results of the first majority of `calls` that succeeds. The other calls continue.
async fn majority<T: 'static>(mut calls: JoinSet<anyhow::Result<T>>) -> Result<Vec<T>, NoQuorum> {
    let needed = calls.len() / 2 + 1;
    let mut results = Vec::new();
    while results.len() < needed {
        if let Ok(Ok(result)) = calls.join_next().await.ok_or(NoQuorum)? {
            results.push(result);
        }
    }
    calls.detach_all();
    Ok(results)
}
