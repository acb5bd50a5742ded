//! The behaviour of TCP that depends on time, on restarts or on a second node.

use crate::{
    programs::program,
    simulation::{Node, run, run_twice, simulate},
};
use squall_effect::{LinkChange, Probability};
use squall_supervisor::Exit;
use std::{collections::BTreeSet, time::Duration};

/// Returns the offsets at which reads end, over several responses from another node.
fn read_ends(response: &str, faults: Vec<LinkChange>) -> BTreeSet<usize> {
    let server = program("tcp", &format!("respond {response}"));
    let client = program("tcp", "read_responses");
    let output = simulate(1, async move |node| {
        node.machine.split_streams();
        let other = Node::new(&node.machine, 2);
        for fault in faults {
            node.machine.shape(other.host, node.host, fault);
        }
        other.start_until_ready(server).await;
        node.start(client).finish().await
    });
    assert_eq!(output.exit, Exit::Code(0));
    output.lines.iter().map(|it| it.parse().unwrap()).collect()
}

#[test]
fn large_write_is_split_between_packets() {
    let loss = LinkChange::Loss(Probability {
        numerator: 1,
        denominator: 4,
    });
    for faults in [vec![], vec![LinkChange::Bandwidth(1 << 20), loss]] {
        let mut ends = read_ends("1 30000", faults.clone());
        assert_eq!(ends, read_ends("1 30000", faults));
        assert_eq!(ends.pop_last(), Some(30_000));
        assert!(
            ends.len() > 3 && ends.iter().all(|end| end % 1_448 == 0),
            "{ends:?}"
        );
    }
}

#[test]
fn small_writes_can_arrive_separately_but_are_never_split() {
    assert_eq!(read_ends("2 700", vec![]), [700, 1_400].into());
}

#[test]
fn reset_discards_only_the_data_beyond_the_congestion_window() {
    assert_eq!(read_ends("1 30000 reset", vec![]).last(), Some(&14_480));
}

#[test]
fn time_wait_outlives_a_process_but_not_a_minute_or_a_power_loss() {
    for (first_to_close, power_loss, seconds, result) in [
        ("server", false, 59, "bind = Address already in use"),
        ("server", false, 61, "bind = 0"),
        ("server", true, 1, "bind = 0"),
        ("client", false, 1, "bind = 0"),
    ] {
        let program = program("tcp", &format!("serve_once {first_to_close}"));
        let output = simulate(1, async move |node| {
            node.start(program.clone()).finish().await;
            node.machine.end_process(node.host, power_loss);
            node.sleep(Duration::from_secs(seconds)).await;
            node.start(program).finish().await
        });
        assert_eq!(output.lines, [result]);
    }
}

#[test]
fn options_set_the_simulated_time_that_calls_take() {
    let tenths_of_seconds = [
        "accept = 0",
        "user timeout = 15",
        "two retries = 70",
        "deferred = 30",
        "more = 2",
        "corked = 2",
        "uncorked = 0",
        "linger = 20",
    ];
    assert_eq!(
        run_twice(1, &program("tcp", "timeouts")).lines,
        tenths_of_seconds
    );
}

#[test]
fn call_log_shows_the_ready_descriptors() {
    let log = run(1, &program("streams", "poll_and_select")).1.join("\n");
    for result in ["= 2 ready [4 POLLOUT, 30 POLLNVAL]", "= 1 ready [3 POLLIN]"] {
        assert!(log.contains(result), "{log}");
    }
}
