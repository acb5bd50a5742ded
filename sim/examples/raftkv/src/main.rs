//! Runs one node as a real process: `raftkvd ID DIR ADDRESS...`. The addresses are those of node 1,
//! node 2 and so on.

use std::{collections::BTreeMap, net::SocketAddr, path::Path};

#[tokio::main]
async fn main() -> Result<(), raftkv::BoxError> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [id, dir, addresses @ ..] = &args[..] else {
        return Err("usage: raftkvd ID DIR ADDRESS...".into());
    };
    let members: BTreeMap<u64, SocketAddr> = (1..)
        .zip(
            addresses
                .iter()
                .map(|addr| addr.parse())
                .collect::<Result<Vec<_>, _>>()?,
        )
        .collect();
    let id = id.parse()?;
    if !members.contains_key(&id) {
        return Err(format!("no address was given for node {id}").into());
    }
    raftkv::Node::start(id, &members, Path::new(dir))
        .await?
        .serve()
        .await
}
