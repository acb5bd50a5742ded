//! Tests the topology on the traffic of several designs.

use super::Topology;
use crate::{NodeRole, vocabulary::assign_roles};
use squall_history::{ClientId, NodeId, Party};

/// Returns whether the system is a stack, and the roles that have peers.
///
/// A role is its name, its count, its program, and `+` if it serves clients. In `traffic`, `1>2` is a
/// call with a longer response, `1=2` one with a longer request, and `1!` a response to a client.
fn learn(roles: &str, traffic: &str) -> (bool, String) {
    let roles = Vec::from_iter(roles.split(", ").map(|text| {
        let words = Vec::from_iter(text.split(' '));
        NodeRole::new(words[0], words[1].parse().ok(), words.len() > 3).with_program(words[2])
    }));
    let mut topology = Topology::of(assign_roles(&roles, 9));
    for step in traffic.split(' ').map(str::as_bytes) {
        let node = |at: usize| NodeId((step[at] - b'0').into());
        if step[1] == b'!' {
            topology.add_data(node(0), Party::Client(ClientId(1)), 10);
            continue;
        }
        let response = if step[1] == b'>' { 30 } else { 10 };
        topology.add_call(node(0), node(2));
        topology.add_data(node(0), Party::Node(node(2)), 20);
        topology.add_data(node(2), Party::Node(node(0)), response);
    }
    let replicas = Vec::from_iter(topology.replicas()).join(" ");
    (topology.is_stack(), replicas)
}

#[test]
fn a_chain_of_services_has_no_peers_even_if_they_share_a_program() {
    let roles = "proxy 1 a +, web 2 a, worker 1 a, db 1 a, queue 1 a";
    let traffic = "1>2 1>3 2>5 3>5 2=6 4>6 4>5 1!";
    assert_eq!(learn(roles, traffic), (true, String::new()));
}

#[test]
fn the_replicas_of_a_stack_are_peers() {
    let pair = "web 1 app +, primary 1 db, standby 1 db, worker 1 app";
    let peers = (true, "primary standby".to_string());
    assert_eq!(learn(pair, "1>2 3>2 4>2 1!"), peers);
    assert_eq!(learn(pair, "1>2 1>3 3>2 1!"), peers);
    assert_eq!(learn(pair, "1>2 2=3 3=2 1!"), peers);
    assert_eq!(learn(pair, "1>3 3>2 1!"), (true, String::new()));
    let cluster = learn("web 1 app +, db 3 db", "1>2 2=3 2=4 1!");
    assert_eq!(cluster, (true, "db".to_string()));
}

#[test]
fn a_cluster_with_helpers_is_no_stack() {
    for (roles, traffic) in [
        ("primary 1 db +, standby 1 other", "2>1 1!"),
        ("broker 3 a +, coordinator 1 b", "1>4 2>4 2>1 1!"),
        ("primary 1 a +, replica 1 a +, monitor 1 a +", "3>1 3>2 3!"),
    ] {
        assert!(!learn(roles, traffic).0, "{roles}");
    }
}
