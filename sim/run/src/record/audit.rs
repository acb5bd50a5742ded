//! Checks the structure of a recorded history. A failure is a bug in the simulator, not in the
//! system under test.

use squall_history::{Entry, EntryKind, OpId, SimTime};

/// The phases of a run, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Faults,
    Recovery,
    FinalReads,
    Ended,
}

/// Asserts that time never goes back, that the phases follow each other, and that each operation
/// ends at most once and only after its invocation. The history may be incomplete.
pub(crate) fn assert_well_formed(history: &[Entry]) {
    let (mut time, mut phase) = (SimTime(0), Phase::Faults);
    // Operations are numbered from 1 in order of invocation.
    let mut has_ended: Vec<bool> = Vec::new();
    for (index, Entry { t, what }) in history.iter().enumerate() {
        assert!(
            *t >= time,
            "history entry {index} is at {t}, before its predecessor at {time}"
        );
        assert!(
            phase != Phase::Ended,
            "history entry {index} follows the end of the run"
        );
        time = *t;
        let mut advance = |from: Phase, to: Phase| {
            assert!(
                phase == from,
                "history entry {index} starts the phase {to:?} after {phase:?}, expected {from:?}"
            );
            phase = to;
        };
        let invocations = has_ended.len() as u64;
        let position = |op: &OpId| {
            assert!(
                (1..=invocations).contains(&op.0),
                "history entry {index} refers to {op}, which has not been invoked"
            );
            op.0 as usize - 1
        };
        match what {
            EntryKind::Invoke { op, .. } => {
                let expected = OpId(invocations + 1);
                assert!(
                    *op == expected,
                    "history entry {index} invokes {op}, expected {expected}"
                );
                has_ended.push(false);
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let had_ended = std::mem::replace(&mut has_ended[position(op)], true);
                assert!(!had_ended, "history entry {index} ends {op} a second time");
            }
            EntryKind::Heard { op, .. } => _ = position(op),
            EntryKind::Healed { .. } => advance(Phase::Faults, Phase::Recovery),
            EntryKind::FinalReads => advance(Phase::Recovery, Phase::FinalReads),
            EntryKind::End => advance(Phase::FinalReads, Phase::Ended),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Untyped};

    fn invoke(op: u64) -> EntryKind {
        EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: Untyped("put".into()).into(),
        }
    }

    fn unknown(op: u64) -> EntryKind {
        EntryKind::Info {
            op: OpId(op),
            why: String::new(),
        }
    }

    fn audit<const N: usize>(entries: [(u64, EntryKind); N]) {
        assert_well_formed(&entries.map(|(t, what)| Entry {
            t: SimTime(t),
            what,
        }));
    }

    #[test]
    fn accepts_incomplete_history() {
        audit([(1, invoke(1)), (1, invoke(2)), (2, unknown(1))]);
    }

    #[test]
    #[should_panic(expected = "before its predecessor")]
    fn rejects_time_going_back() {
        audit([(2, invoke(1)), (1, unknown(1))]);
    }

    #[test]
    #[should_panic(expected = "has not been invoked")]
    fn rejects_outcome_without_invocation() {
        audit([(1, invoke(1)), (2, unknown(2))]);
    }

    #[test]
    #[should_panic(expected = "a second time")]
    fn rejects_second_outcome() {
        audit([(1, invoke(1)), (2, unknown(1)), (3, unknown(1))]);
    }

    #[test]
    #[should_panic(expected = "starts the phase FinalReads")]
    fn rejects_final_reads_before_heal() {
        audit([(1, EntryKind::FinalReads)]);
    }
}
