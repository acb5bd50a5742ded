//! A key-value store on Raft, with snapshots, quorum reads and forwarding to the leader.
//!
//! Usage: `raft INDEX HTTP_ADDRESS PEER_ADDRESS,...`. The list includes this node, at `INDEX`.

mod api;
mod audit;
mod bug;
mod clock;
mod disk;
mod election;
mod http;
mod leader;
mod log;
mod message;
mod node;
mod peer;
mod replication;
mod rpc;
mod snapshot;
mod store;

use node::Node;
use std::{
    env, io,
    net::{SocketAddr, TcpListener, TcpStream},
    process, thread,
    time::Duration,
};

const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

fn main() -> io::Result<()> {
    bug::select();
    let Some((id, http_address, addresses)) = arguments() else {
        eprintln!("usage: raft INDEX HTTP_ADDRESS PEER_ADDRESS,...");
        process::exit(2);
    };
    let node: &Node = Box::leak(Box::new(Node::recover(id, &addresses)));
    let peers = TcpListener::bind(addresses[id])?;
    let clients = TcpListener::bind(http_address)?;
    for other in (0..addresses.len()).filter(|other| *other != id) {
        thread::spawn(move || peer::send_requests(node, other));
    }
    thread::spawn(|| node.run_election_timer());
    thread::spawn(|| node.run_log_syncs());
    thread::spawn(|| node.run_snapshots());
    thread::spawn(|| accept(peers, node, peer::serve));
    println!("listening on {}", clients.local_addr()?);
    accept(clients, node, api::serve);
    Ok(())
}

fn arguments() -> Option<(usize, SocketAddr, Vec<SocketAddr>)> {
    let [_, id, http, peers] = &env::args().collect::<Vec<_>>()[..] else {
        return None;
    };
    let peers: Vec<_> = peers
        .split(',')
        .map(|peer| peer.parse().ok())
        .collect::<Option<_>>()?;
    let id = id.parse().ok().filter(|id| *id < peers.len())?;
    Some((id, http.parse().ok()?, peers))
}

fn accept(
    listener: TcpListener,
    node: &'static Node,
    serve: fn(&Node, &TcpStream) -> io::Result<()>,
) {
    for stream in listener.incoming().flatten() {
        thread::spawn(move || {
            stream.set_nodelay(true)?;
            stream.set_read_timeout(Some(IDLE_TIMEOUT))?;
            serve(node, &stream)
        });
    }
}
