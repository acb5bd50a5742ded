//! Names, interfaces, IPv6 and UDP between nodes, and the effects of faults on them.

use crate::{
    programs::program,
    simulation::{Node, run_twice, simulate},
};
use squall_effect::{ClockChange, LinkChange, Probability};
use std::time::Duration;

fn lines_of(case: &str) -> Vec<String> {
    run_twice(1, &program("cluster", case)).lines
}

/// Starts `server` on n2, applies `fault` to n1 and n2, and returns the output of `client` on n1.
fn client_output(
    server: &str,
    client: &str,
    fault: impl FnOnce(&Node, &Node) + Send + 'static,
) -> Vec<String> {
    let (server, client) = (program("cluster", server), program("cluster", client));
    simulate(1, async move |node| {
        let other = Node::new(&node.machine, 2);
        other.start_until_ready(server).await;
        fault(&node, &other);
        node.start(client).finish().await.lines
    })
}

#[test]
fn node_names_resolve_and_other_names_fail_at_once() {
    let unknown = "unknown.test: Name or service not known";
    assert_eq!(
        lines_of("resolve n1 c1 localhost unknown.test"),
        [
            "10.0.0.1 n1",
            "fd00::1 n1",
            "10.0.1.1 c1",
            "fd00::1:1 c1",
            "127.0.0.1 localhost",
            "::1 ip6-localhost",
            unknown,
            unknown,
            "is quick = 1"
        ]
    );
}

#[test]
fn node_finds_its_own_addresses() {
    assert_eq!(
        lines_of("interfaces"),
        [
            "lo 1 127.0.0.1 255.0.0.0",
            "eth0 2 10.0.0.1 255.255.0.0",
            "lo 1 ::1 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff",
            "eth0 2 fd00::1 ffff:ffff:ffff:ffff::",
            "10.0.0.1"
        ]
    );
}

#[test]
fn wildcard_serves_both_families_unless_it_is_v6_only() {
    for (server, v4) in [
        ("serve 0", "::ffff:10.0.0.1"),
        ("serve 1", "Connection refused"),
    ] {
        let output = client_output(server, "query_n2", |_, _| {});
        assert_eq!(output, [v4, "fd00::1", v4, "fd00::1"]);
    }
}

#[test]
fn link_faults_apply_to_datagrams() {
    fn responses(to: &str, fault: impl FnOnce(&Node, &Node) + Send + 'static) -> u32 {
        let output = client_output("serve 0", &format!("count_responses {to}"), fault);
        output[0].parse().unwrap()
    }
    let half = Probability {
        numerator: 1,
        denominator: 2,
    };
    let under = |change| {
        responses("10.0.0.2", move |a, b| {
            a.machine.shape(a.host, b.host, change)
        })
    };
    assert_eq!(responses("10.0.255.255", |_, _| {}), 50);
    assert_eq!(
        responses("10.0.0.2", |a, b| a.machine.cut(b.host, a.host)),
        0
    );
    assert!((60..90).contains(&under(LinkChange::Duplicate(half))));
    let lossy = under(LinkChange::Loss(half));
    assert!((10..40).contains(&lossy));
    assert_eq!(lossy, under(LinkChange::Loss(half)));
}

#[test]
fn socket_file_is_stale_after_a_kill() {
    let program = program("cluster", "bind_path");
    simulate(1, async move |node| {
        for [connect, bind] in [
            ["No such file or directory", "0"],
            ["Connection refused", "Address already in use"],
        ] {
            let mut running = node.start(program.clone());
            running.expect(&format!("connect = {connect}")).await;
            running.expect(&format!("bind = {bind}")).await;
            node.machine.end_process(node.host, false);
        }
    });
}

#[test]
fn wall_clock_jump_moves_timer_descriptors() {
    let program = program("cluster", "wall_timers");
    let output = simulate(1, async move |node| {
        let running = node.start_until_ready(program).await;
        node.sleep(Duration::from_secs(60)).await;
        node.machine
            .change_clock(node.host, ClockChange::Wall(3_000_000_000_000));
        running.finish().await
    });
    assert_eq!(
        output.lines,
        ["read = Operation canceled", "read = 8", "minutes = 10"]
    );
}

#[test]
fn io_uring_is_unavailable() {
    assert_eq!(lines_of("io_uring"), ["setup = Function not implemented"]);
}
