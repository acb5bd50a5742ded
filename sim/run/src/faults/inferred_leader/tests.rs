//! Tests the inference on the traffic of several designs.

use super::model::Model;
use squall_history::{NodeId, SimTime};

/// Plays rounds of steps, 100 ms apart. `1>2` is a message, `1=2` is a large one, `1!` acknowledges a
/// write, `1w` announces a win, and `1x` stops a node.
struct Cluster {
    model: Model,
    now: u64,
    leaders: Vec<u32>,
}

impl Cluster {
    fn new(nodes: u32) -> Cluster {
        let mut model = Model::new(true);
        (1..=nodes).for_each(|id| model.set_running(NodeId(id), true));
        Cluster {
            model,
            now: 0,
            leaders: vec![],
        }
    }

    /// Plays the comma-separated rounds `times` times, and returns all leaders so far.
    fn play(&mut self, times: usize, rounds: &str) -> &[u32] {
        for round in (0..times).flat_map(|_| rounds.split(',')) {
            self.now += 100_000_000;
            let start = SimTime(self.now);
            round
                .split_whitespace()
                .for_each(|step| self.step(step.as_bytes(), start));
        }
        &self.leaders
    }

    fn step(&mut self, step: &[u8], start: SimTime) {
        self.now += 2_000_000;
        let (now, node) = (SimTime(self.now), |at: usize| {
            NodeId((step[at] - b'0').into())
        });
        match step[1] {
            b'>' => self.model.delivered(now, node(0), node(2), 20),
            b'=' => self.model.delivered(now, node(0), node(2), 80),
            b'!' => self.model.acknowledged(now, node(0), start),
            b'w' => self.model.announced(now, node(0)),
            _ => self.model.set_running(node(0), false),
        }
        self.leaders.extend(self.model.leader().map(|id| id.0));
        self.leaders.dedup();
    }
}

#[test]
fn a_follower_that_forwards_all_writes_does_not_lead() {
    let mut cluster = Cluster::new(3);
    assert_eq!(cluster.play(12, "1=2 2=1 2=3 1>2 3>2 2>1 1!"), [2]);
    assert_eq!(cluster.play(20, "3x 1=2 2=1 1>2 2>1 1!"), [2]);
}

#[test]
fn an_election_is_recognized_after_the_first_append() {
    let mut cluster = Cluster::new(3);
    cluster.play(8, "1=2 1=3 2>1 3>1 1!");
    assert_eq!(cluster.play(1, ",,2>3 3>2"), [1], "the vote was denied");
    assert_eq!(cluster.play(1, "3>2 2>3 3>2 2>3"), [1, 3]);
}

#[test]
fn neither_a_coordinator_nor_a_deposed_primary_leads() {
    let (mut cluster, pings) = (Cluster::new(4), "2>1 1=2 3>1 1=3 4>1 1=4 ".repeat(4));
    assert_eq!(cluster.play(10, &format!("{pings}, 2=3 3>2 2!")), [2]);
    assert_eq!(cluster.play(10, &pings), [2]);
    assert_eq!(cluster.play(1, "3=4 4>3 3!"), [2, 3]);
    assert_eq!(cluster.play(20, "2!, 3=4 4>3 3!"), [2, 3]);
}

#[test]
fn a_leaderless_cluster_yields_only_a_guess() {
    let mut cluster = Cluster::new(3);
    let writes = "1=2 1=3 2>1 3>1 1!, 2=1 2=3 1>2 3>2 2!, 3=1 3=2 1>3 2>3 3!";
    assert!(cluster.play(20, writes).is_empty());
    cluster.play(1, "1x 3x");
    assert_eq!(cluster.model.best_guess(), Some(NodeId(2)));
}

#[test]
fn an_announced_win_counts_at_once_and_the_traffic_corrects_a_false_one() {
    let mut cluster = Cluster::new(3);
    let led_by_one = "1=2 1=3 2>1 3>1 1!";
    assert_eq!(cluster.play(12, led_by_one), [1]);
    assert_eq!(cluster.play(1, "3w"), [1, 3]);
    assert_eq!(cluster.play(12, led_by_one), [1, 3, 1]);
    // A candidate that loses makes two round trips too.
    assert_eq!(cluster.play(1, "1x,,2>3 3>2 2>3 3>2"), [1, 3, 1]);
    assert_eq!(cluster.play(1, "3w"), [1, 3, 1, 3]);
}
