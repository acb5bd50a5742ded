//! A running program's random streams follow the machine's.

use crate::{programs::program, simulation::Node};
use squall_history::SimTime;
use squall_machine::{Machine, MachineConfig};

#[test]
fn reseeding_changes_later_timing_and_entropy() {
    let [plain, first, again, second] = [None, Some(2), Some(2), Some(3)].map(|seed| {
        let (mut config, program) = (MachineConfig::minimal(1), program("clones", "entropy"));
        config.reseed = seed.map(|seed| (SimTime(500_000_000), seed));
        let body = |machine| async move { Node::new(&machine, 1).start(program).finish().await };
        Machine::run(config, body).unwrap().lines
    });
    assert_eq!(first, again);
    for other in [plain, second] {
        let is_same = Vec::from_iter(first.iter().zip(&other).map(|(a, b)| a == b));
        assert_eq!(is_same, [true, true, false, false]);
    }
}
